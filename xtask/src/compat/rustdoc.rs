//! Rustdoc's JSON descriptions of the published libraries.
//!
//! `cargo doc` would check every dependency again. For the working tree, this module therefore runs `cargo test --doc`,
//! which reuses the build of the tests, with this program in the place of rustdoc. The program passes cargo's arguments
//! on to the real rustdoc, but asks for JSON instead of running the doctests.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result, ensure};

use super::{cargo_in, target};
use crate::repository::{published, run};

/// The name of each library, with the file that describes it.
pub(crate) type Files = Vec<(String, PathBuf)>;

/// The environment variable that makes this program act as rustdoc. Its value is the output directory.
pub(crate) const OUTPUT: &str = "XTASK_RUSTDOC_OUTPUT";

const JSON: &str =
    "-Zunstable-options --output-format=json --document-private-items --document-hidden-items";

/// Describes the libraries of the working tree, with warnings as errors. `cargo` has no arguments yet.
pub(crate) fn current(mut cargo: Command) -> Result<Files> {
    let output = target().join("doc");
    if output.exists() {
        fs::remove_dir_all(&output)?;
    }
    fs::create_dir_all(&output)?;

    cargo.env("RUSTDOC", crate::stand_in::copy("json")?);
    cargo.args(["test", "--workspace", "--doc", "--locked", "--quiet"]);
    run(cargo.env(OUTPUT, &output))?;
    Ok(files(published()?, &output))
}

/// Describes the libraries of an exported commit.
pub(super) fn exported(workspace: &Path) -> Result<Files> {
    let mut names = published()?;
    names.retain(|name| workspace.join(name).is_dir());
    let mut doc = cargo_in(workspace);
    // Cargo cannot tell the crates of an exported commit from the current ones, so they must not share a directory.
    doc.env("CARGO_TARGET_DIR", workspace.join("target"))
        .env("RUSTC_BOOTSTRAP", "1");
    doc.args(["doc", "--lib", "--no-deps", "--all-features"]);
    doc.args(names.iter().map(|name| format!("--package={name}")));
    run(doc.env("RUSTDOCFLAGS", format!("{JSON} --cap-lints=allow")))?;
    Ok(files(names, &workspace.join("target/doc")))
}

fn files(names: Vec<String>, directory: &Path) -> Files {
    let file = |name: &str| {
        directory
            .join(name.replace('-', "_"))
            .with_extension("json")
    };
    names
        .into_iter()
        .map(|name| (name.clone(), file(&name)))
        .collect()
}

/// Returns the names of the Cargo features of the package in `directory`.
pub(super) fn features(directory: &Path) -> Result<Vec<String>> {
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
