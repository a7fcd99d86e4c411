//! Tests of `mpcal-build verify --compiled` on the model that `mpcal-build init` creates.
//!
//! The checker binary for that model is built with the tests, and a shell script that prints its path replaces cargo.
//! `cargo xtask compare-tlc` covers other models, with the real cargo.

#![cfg(unix)]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use mpcal_test_support::CommandExt;
use mpcal_tests::page::{Page, list};
use mpcal_tests::{mpcal_build, root, text};
use serde_json::json;

const CONSTANTS: &str = "CONSTANTS NumWorkers = 2 Rounds = 3 defaultInitValue = defaultInitValue\n";

/// The model's directory. It must be spelled as in the build script, because the generated Rust contains the path.
const INIT: &str = "../mpcal-build/src/cli/init";

fn verify(directory: &Path, config: &str, arguments: &str) -> (Option<i32>, String) {
    verify_module(
        directory,
        config,
        &format!("{arguments} {INIT}/counter.tla"),
    )
}

/// Runs `mpcal-build verify` and returns its exit code and its output up to the elapsed time.
///
/// `HERE` in `arguments` stands for `directory`.
fn verify_module(directory: &Path, config: &str, arguments: &str) -> (Option<i32>, String) {
    fs::write(
        directory.join("counter.cfg"),
        format!("{CONSTANTS}{config}\n"),
    )
    .expect("the file can be written");
    let output = mpcal_build("verify --threads 1 --config")
        .arg(directory.join("counter.cfg"))
        .args(
            arguments
                .split_whitespace()
                .map(|word| word.replace("HERE", &directory.display().to_string())),
        )
        .env("CARGO", directory.join("cargo"))
        .env("CARGO_TARGET_DIR", directory)
        .run_in(root().join("tests"));
    (
        output.status.code(),
        text(&output)
            .split(", in ")
            .next()
            .unwrap_or_default()
            .to_owned(),
    )
}

/// Creates a directory with a fake `cargo` script that reports the prebuilt checker binary as its build artifact.
fn with_fake_cargo() -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let cargo = directory.path().join("cargo");
    let built = json!({ "executable": env!("CARGO_BIN_EXE_first-verified") });
    fs::write(&cargo, format!("#!/bin/sh\necho '{built}'\n")).expect("the file can be written");
    fs::set_permissions(cargo, fs::Permissions::from_mode(0o755))
        .expect("the script can be made executable");
    directory
}

#[test]
fn compiled_code_and_interpreter_agree() {
    let directory = with_fake_cargo();
    for (config, code) in [
        ("PROPERTY NothingIsLost Termination", 0),
        ("INIT Init NEXT Next PROPERTY NothingIsLost", 1),
    ] {
        let compiled = verify(directory.path(), config, "--compiled");
        assert_eq!(
            compiled,
            (Some(code), verify(directory.path(), config, "").1)
        );
    }
}

#[test]
fn crashes_are_checked_after_the_compiled_code() {
    let directory = with_fake_cargo();
    let [compiled, interpreted] = ["--compiled --crashes 1", "--crashes 1"]
        .map(|flags| verify(directory.path(), "PROPERTY NothingIsLost", flags));

    assert_eq!((compiled.0, interpreted.0), (Some(0), Some(0)));
    assert!(
        compiled.1.ends_with("50 distinct, depth 9"),
        "{}",
        compiled.1
    );
}

#[test]
fn invariants_of_an_extending_module_are_checked() {
    let directory = with_fake_cargo();
    let module =
        "---- MODULE MC ----\nEXTENDS counter\nLow == counter <= 6\nLower == counter < 6\n====\n";
    fs::write(directory.path().join("MC.tla"), module).expect("the file can be written");
    for (config, code) in [("INVARIANT Low", 0), ("INVARIANT Lower", 1)] {
        let verify = |flag| {
            verify_module(
                directory.path(),
                config,
                &format!("{flag} --include {INIT} HERE/MC.tla"),
            )
        };
        assert_eq!(verify("--compiled"), (Some(code), verify("").1));
    }
}

#[test]
fn compiled_code_and_interpreter_write_the_same_page() {
    let directory = with_fake_cargo();
    let module = "---- MODULE MC ----\nEXTENDS counter\nLow == counter < 4\n====\n";
    fs::write(directory.path().join("MC.tla"), module).expect("the file can be written");
    let [compiled, interpreted] = ["--compiled", ""].map(|flag| {
        let arguments = format!("{flag} --include {INIT} --html HERE/run{flag}.html HERE/MC.tla");
        assert_eq!(
            verify_module(directory.path(), "INVARIANT Low", &arguments).0,
            Some(1)
        );
        Page::read(&directory.path().join(format!("run{flag}.html"))).0
    });
    assert!(
        list(&compiled["steps"])
            .iter()
            .any(|step| step["branches"].is_array()),
        "{compiled}"
    );
    assert!(compiled["outcome"]["explanation"].is_array());
    assert_eq!(
        (&compiled["steps"], &compiled["outcome"]),
        (&interpreted["steps"], &interpreted["outcome"])
    );
}

#[test]
fn a_compiled_search_resumes_only_with_compiled_code() {
    let directory = with_fake_cargo();
    let verify = |arguments: &str| {
        verify(
            directory.path(),
            "",
            &format!("--checkpoint HERE/kept {arguments}"),
        )
        .1
    };
    assert!(verify("--compiled --max-states 10").contains(" 15 distinct"));
    assert!(verify("--resume").contains("was written by a search of the compiled code"));
    assert_eq!(
        verify("--compiled --resume"),
        "42 states generated, 25 distinct, depth 9"
    );
}

#[test]
fn model_errors_are_reported_before_cargo_runs() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let (code, output) = verify(directory.path(), "INVARIANT Missing", "--compiled");
    assert!(
        code == Some(1) && output.contains("no operator `Missing`"),
        "{output}"
    );
    let (code, output) = verify(directory.path(), "", "--compiled");
    assert!(
        code == Some(2) && output.contains("`--compiled` needs cargo"),
        "{output}"
    );
}

#[test]
fn a_stale_checker_binary_is_rejected() {
    let (code, output) = verify(
        with_fake_cargo().path(),
        "CONSTANT Rounds = 4",
        "--compiled",
    );
    assert!(
        code == Some(2) && output.contains("has changed while"),
        "{output}"
    );
}

#[test]
fn variables_of_tail_calling_procedures_cannot_be_checked() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let block =
        "variables x = 0; procedure F(u) { f: call G(); return; } procedure G() { g: return; }
        process (p = 1) { a: call F(7); b: x := 1; }";
    let model = format!(
        "---- MODULE m ----\nEXTENDS Sequences\n(* --mpcal M {{ {block} }} *)\nP == x = 1 => u[1] # 7\n====\n"
    );
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    fs::write(directory.path().join("m.cfg"), "INVARIANT P").expect("the file can be written");
    let output = text(
        &mpcal_build("verify --compiled m.tla")
            .env("CARGO", "false")
            .env("CARGO_TARGET_DIR", directory.path())
            .run_in(directory.path()),
    );
    assert!(
        output.contains("it refers to the state of the procedure F, which ends in a call"),
        "{output}"
    );
}
