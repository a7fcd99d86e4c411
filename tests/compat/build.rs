//! Compiles the models of the tests.

use std::path::PathBuf;
use std::{env, fs};

fn main() {
    mpcal_build::build("builders.tla");
    mpcal_build::build("stored.tla");

    // The frozen models cannot be corrected, so their warnings are not shown.
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    println!("cargo::rerun-if-changed=13e1d832/writer/models");
    for name in ["locks", "standard_macros", "survey"] {
        let compiled =
            mpcal_build::Config::new().compile_file(format!("13e1d832/writer/models/{name}.tla"));
        let rust = compiled.expect("a released model compiles").rust;
        fs::write(out_dir.join(name).with_extension("rs"), rust)
            .expect("the directory is writable");
    }
}
