//! The build script, which compiles the model to Rust.

fn main() {
    let directory = std::env::var("CARGO_MANIFEST_DIR").expect("Cargo runs this script");
    println!("cargo::metadata=models={directory}");

    mpcal_build::build("replica.tla");
}
