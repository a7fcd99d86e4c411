//! Compiles the models of the examples of 0.1.1, except raftkv.

use std::fs;
use std::path::{Path, PathBuf};

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(directory).expect("the frozen directory exists");
    entries.map(|entry| entry.expect("the frozen directory is readable").path())
}

fn main() {
    for example in
        entries("../b166118/examples".as_ref()).filter(|example| !example.ends_with("raftkv"))
    {
        let script = fs::read_to_string(example.join("build.rs")).unwrap_or_default();
        for file in script
            .split('"')
            .filter(|literal| literal.ends_with(".tla"))
        {
            mpcal_build::build(example.join(file));
        }
    }
}
