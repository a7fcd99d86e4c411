//! The build script: compiles the MPCal model and etcd's protobuf definitions to Rust.

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

use prost_build::{Config, Service, ServiceGenerator};

const PROTOS: [&str; 4] = ["etcd.proto", "lock.proto", "election.proto", "health.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    mpcal_build::build("raftkv.tla");
    compile_protos()
}

/// Generates the messages, clients and servers, and writes the descriptors that the JSON gateway reads.
fn compile_protos() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.open_files(PROTOS)?;
    fs::write(
        PathBuf::from(env::var("OUT_DIR")?).join("descriptors.bin"),
        compiler.encode_file_descriptor_set(),
    )?;
    let descriptors = compiler.include_source_info(true).file_descriptor_set();
    Ok(Config::new()
        .bytes(["."])
        .service_generator(Box::new(Services))
        .compile_fds(descriptors)?)
}

/// The generator of gRPC clients and servers.
///
/// Trait methods get default bodies, so that a new method does not break the trait's implementations. That would remove
/// the associated stream types that `Watch` and `Lease` have been released with, so those two get none.
struct Services;

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let has_defaults = !["Watch", "Lease"].contains(&service.name.as_str());
        let mut generator = tonic_prost_build::configure()
            .generate_default_stubs(has_defaults)
            .service_generator();
        generator.generate(service, code);
        generator.finalize(code);
    }
}
