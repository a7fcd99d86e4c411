//! Support for building the examples and running them as child processes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::OnceLock;

use serde_json::Value;

use crate::root;
use crate::tier::{is_nightly, scale};

/// The examples that are built as programs in CI.
///
/// `cargo test` builds a package's programs only if the package has an integration test, which among these only raftkv
/// has. Each other example is therefore compiled a second time here, which takes several seconds.
const CI_EXAMPLES: [&str; 4] = ["dqueue", "locksvc", "proxy", "raftkv"];

/// Returns the sorted names of all examples that are programs, whether or not they are built.
///
/// `saga` and `scheduler` are left out. Each has a generated node's command line instead of a workload, and tests of its own.
#[must_use]
pub fn names() -> Vec<String> {
    let programs = crate::example_directories()
        .into_iter()
        .filter(|directory| directory.join("src/main.rs").is_file());
    programs
        .filter(|directory| !matches!(crate::name(directory), "saga" | "scheduler"))
        .map(|directory| crate::name(&directory).to_owned())
        .collect()
}

/// Returns a command for the cargo executable that runs the tests.
#[must_use]
pub fn cargo() -> Command {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Remove the variables that cargo set for this test crate. They would make cargo rebuild some crates here, and
    // rebuild them again on the next build outside the tests.
    let ours = |name: &str| {
        ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"]
            .iter()
            .any(|start| name.starts_with(start))
    };
    for (name, _) in std::env::vars_os().filter(|(name, _)| ours(&name.to_string_lossy())) {
        cargo.env_remove(name);
    }
    cargo
}

/// Builds the examples once and returns cargo's JSON message for each program and library.
fn artifacts() -> &'static [Value] {
    static BUILT: OnceLock<Vec<Value>> = OnceLock::new();
    BUILT.get_or_init(|| {
        let mut build = cargo();
        // Select the whole workspace, so that cargo reuses the artifacts that it built for the tests.
        // With any example, cargo also enables the features of dev-dependencies, as it does for the tests.
        build.args([
            "build",
            "--workspace",
            "--example=keystrokes",
            "--quiet",
            "--locked",
            "--message-format=json",
        ]);
        let selected = names()
            .into_iter()
            .filter(|name| is_nightly() || CI_EXAMPLES.contains(&name.as_str()));
        build.args(selected.map(|name| format!("--bin={name}")));
        let output = build
            .current_dir(root())
            .stderr(Stdio::inherit())
            .output()
            .expect("cargo runs");
        assert!(output.status.success(), "the examples do not compile");
        let lines = String::from_utf8(output.stdout).expect("cargo prints UTF-8");
        lines
            .lines()
            .map(|line| serde_json::from_str(line).expect("cargo prints JSON"))
            .collect()
    })
}

/// Returns the path of the `.rlib` of a crate that the examples depend on.
pub(crate) fn library(name: &str) -> &'static Path {
    let matching = artifacts()
        .iter()
        .filter(|artifact| artifact["target"]["name"] == name);
    let mut files = matching
        .flat_map(|artifact| artifact["filenames"].as_array())
        .flatten()
        .flat_map(Value::as_str);
    Path::new(
        files
            .find(|file| file.ends_with(".rlib"))
            .expect("the examples depend on the crate"),
    )
}

/// Returns the executable of each example by name, and builds the examples on the first call.
///
/// Unless the suite runs at full size, only a few examples are built and returned.
///
/// # Panics
/// If the examples do not compile.
pub fn executables() -> &'static BTreeMap<String, PathBuf> {
    static FOUND: OnceLock<BTreeMap<String, PathBuf>> = OnceLock::new();
    let executable = |artifact: &Value| {
        let path = artifact["executable"].as_str()?;
        let name = artifact["target"]["name"].as_str()?;
        let is_example = crate::example_directories()
            .iter()
            .any(|directory| directory.ends_with(name));

        // mpcal-raft has a Cargo example with the name of one of these programs.
        let is_program = artifact["target"]["kind"][0] == "bin";
        (is_example && is_program).then(|| (name.to_owned(), PathBuf::from(path)))
    };
    FOUND.get_or_init(|| {
        let found: BTreeMap<_, _> = artifacts().iter().filter_map(executable).collect();
        assert!(
            found.len() >= scale(CI_EXAMPLES.len(), names().len()),
            "cargo built only {found:?}"
        );
        found
    })
}

/// Returns a command that runs `example` with the whitespace-separated `arguments`.
#[must_use]
pub fn command(example: &str, arguments: &str) -> Command {
    let mut command = Command::new(&executables()[example]);
    command
        .args(arguments.split_whitespace())
        .stdin(Stdio::null());
    command
}

/// Runs `example` to completion and returns its output.
///
/// # Panics
/// If the example cannot be started.
#[must_use]
pub fn run(example: &str, arguments: &str) -> Output {
    command(example, arguments)
        .output()
        .expect("the example starts")
}

/// Returns the first of 16 consecutive free loopback ports, which is enough for any example.
///
/// # Panics
/// If no such range is free.
#[must_use]
pub fn base_port() -> u16 {
    mpcal_test_support::free_ports(16)
}
