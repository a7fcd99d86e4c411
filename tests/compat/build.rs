//! Compiles the models of the tests.

use std::path::PathBuf;
use std::{env, fs};

fn main() {
    mpcal_build::build("builders.tla");
    mpcal_build::build("stored.tla");
    mpcal_build::build("symbols.tla");

    // The frozen models cannot be corrected, so their warnings are not shown.
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    for (release, name) in [
        ("13e1d832", "locks"),
        ("13e1d832", "standard_macros"),
        ("13e1d832", "survey"),
        ("c482939a", "depot"),
        ("fe91360a", "votes"),
    ] {
        println!("cargo::rerun-if-changed={release}/writer/models");
        let compiled =
            mpcal_build::Config::new().compile_file(format!("{release}/writer/models/{name}.tla"));
        let rust = compiled.expect("a released model compiles").rust;
        fs::write(out_dir.join(name).with_extension("rs"), rust)
            .expect("the directory is writable");
    }
}
