//! The generated Rust that `mpcal-raft` ships, so that its users do not build the compiler.

use std::process::Command;

use mpcal_tests::{check_blessed, root, text};

const HEADER: &str = "//! The Rust code for `replica.tla`. `cargo xtask bless` updates this file.";

#[test]
fn the_raft_server_is_current() {
    let package = root().join("mpcal-raft");
    let compiled = mpcal_build::Config::new()
        .compile_file(package.join("replica.tla"))
        .unwrap();

    let expected = format!("{HEADER}\n\n{}", compiled.rust);
    check_blessed(&package.join("src/model/generated.rs"), &expected);
}

#[test]
fn mpcal_raft_builds_without_the_compiler() {
    let arguments = "tree --offline --locked --package mpcal-raft --all-features --edges no-dev";
    let output = Command::new(env!("CARGO"))
        .args(arguments.split(' '))
        .current_dir(root())
        .output()
        .unwrap();

    let tree = text(&output);
    assert!(tree.contains("mpcal-runtime v"), "{tree}");
    assert!(!tree.contains("mpcal-compiler v"), "{tree}");
}
