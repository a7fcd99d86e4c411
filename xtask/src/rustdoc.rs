//! The check that rustdoc has no warnings about the published libraries.
//!
//! `cargo doc` would check every dependency again. This module therefore runs `cargo test --doc`,
//! which reuses the build of the tests, with this program in the place of rustdoc. The program passes cargo's arguments
//! on to the real rustdoc, but asks for JSON, which is quicker to write than HTML, instead of running the doctests.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result, ensure};

use crate::repository::{published, run, target_directory};

/// The environment variable that makes this program act as rustdoc. Its value is the output directory.
pub(crate) const OUTPUT: &str = "XTASK_RUSTDOC_OUTPUT";

const JSON: &str =
    "-Zunstable-options --output-format=json --document-private-items --document-hidden-items";

/// Documents the published libraries, with warnings as errors. `cargo` has no arguments yet.
///
/// With the environment of the last test run, this builds nothing.
pub(crate) fn check(mut cargo: Command) -> Result<()> {
    let output = target_directory().join("rustdoc");
    if output.exists() {
        fs::remove_dir_all(&output)?;
    }
    fs::create_dir_all(&output)?;

    cargo.env("RUSTDOC", crate::stand_in::copy("json")?);
    cargo.args(["test", "--workspace", "--doc", "--locked", "--quiet"]);
    run(cargo.env(OUTPUT, &output))
}

/// Returns the names of the Cargo features of the package in `directory`.
fn features(directory: &Path) -> Result<Vec<String>> {
    let manifest: toml::Table = fs::read_to_string(directory.join("Cargo.toml"))?.parse()?;
    let features = manifest.get("features").and_then(toml::Value::as_table);
    Ok(features
        .into_iter()
        .flat_map(toml::Table::keys)
        .cloned()
        .collect())
}

/// Runs rustdoc with the arguments that cargo has passed for a crate's doctests, and writes JSON to `output`.
pub(crate) fn stand_in(output: OsString) -> Result<()> {
    let package = env::var("CARGO_PKG_NAME").context("cargo names the package")?;
    if !published()?.contains(&package) {
        return Ok(());
    }
    let mut rustdoc = Command::new("rustdoc");
    let mut arguments = env::args_os().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.to_str() {
            Some("--test") => {}
            Some("--test-args" | "--test-run-directory") => _ = arguments.next(),
            _ => _ = rustdoc.arg(argument),
        }
    }
    // The workspace enables every feature that has dependencies, but not the others.
    let directory = env::var_os("CARGO_MANIFEST_DIR").context("cargo names the directory")?;
    rustdoc.args(
        features(directory.as_ref())?
            .iter()
            .map(|feature| format!("--cfg=feature=\"{feature}\"")),
    );
    // The JSON format is unstable.
    rustdoc
        .env("RUSTC_BOOTSTRAP", "1")
        .args(JSON.split(' '))
        .args(["-Dwarnings", "--out-dir"])
        .arg(output);
    ensure!(rustdoc.status()?.success(), "cannot document {package}");
    Ok(())
}
