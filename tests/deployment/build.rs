//! Compiles every model in `models` to Rust.

use std::fs;

fn main() {
    println!("cargo::rerun-if-changed=models");
    for entry in fs::read_dir("models").expect("the folder exists") {
        let path = entry.expect("the folder is readable").path();
        if path.extension().is_some_and(|extension| extension == "tla") {
            mpcal_build::build(path);
        }
    }
}
