//! `cargo xtask ci`: the checks that must pass before a change is merged.

use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result};
use clap::ValueEnum;

use crate::repository::{self, cargo, command, root, run, suite_cargo};
use crate::tools;

/// The comparison with openraft, which is a separate workspace.
const OPENRAFT: &str = "mpcal-raft/benches/openraft";

/// A step of the CI pipeline.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Step {
    /// Check the formatting with rustfmt
    Format,
    /// Run Clippy, with warnings as errors
    Lints,
    /// Check the API documentation of the published crates, including its links
    Docs,
    /// Build the book (its code samples and links are checked by the tests)
    Book,
    /// Run all tests, including those that compare models against TLC
    Tests,
    /// Lint the run page's source and test the page in a browser, which needs Node.js and Chromium
    Page,
    /// Check that the command compiles as users install it, that build scripts' dependencies compile without it, and
    /// that the crates can be packaged
    Light,
    /// Type-check the published crates for macOS and Windows, which needs rustup's targets or micromamba
    Platforms,
}

/// Runs the given steps in order and stops at the first failure. Runs all steps if `steps` is empty.
pub(crate) fn check(steps: &[Step]) -> Result<()> {
    for step in if steps.is_empty() {
        Step::value_variants()
    } else {
        steps
    } {
        let name = step.name();
        let start = Instant::now();
        println!("\n== {name}");
        step.run()
            .with_context(|| format!("step `{name}` failed"))?;
        println!("== {name} passed in {} s", start.elapsed().as_secs());
    }
    Ok(())
}

impl Step {
    fn name(self) -> String {
        self.to_possible_value()
            .expect("no step is hidden")
            .get_name()
            .to_owned()
    }

    fn run(self) -> Result<()> {
        match self {
            Self::Format => format(),
            Self::Lints => lints(),
            Self::Docs => crate::rustdoc::check(suite_cargo("")),
            Self::Book => run(command(tools::mdbook()?, "build docs").env("RUST_LOG", "warn")),
            Self::Tests => crate::test::Suite {
                all: true,
                shard: None,
                require_tlc: true,
                lint: false,
            }
            .run(),
            Self::Page => crate::page::Page::default().run(),
            Self::Platforms => crate::platforms::check(),
            Self::Light => light(),
        }
    }
}

fn format() -> Result<()> {
    run(&mut cargo("fmt --all --check"))?;

    // `--all` would follow the dependency on mpcal-raft, and check the main workspace again.
    let mut openraft =
        cargo("fmt --check --package openraft-comparison --package openraft-adapter");
    run(openraft.current_dir(root().join(OPENRAFT)))
}

/// Runs Clippy on the comparison with openraft.
pub(crate) fn lint_openraft() -> Result<()> {
    let mut clippy = repository::cargo_in(&root().join(OPENRAFT));
    run(clippy.args(["clippy", "--workspace", "--", "-D", "warnings"]))
}

fn lints() -> Result<()> {
    run(unoptimized("clippy --workspace --all-targets --locked").args(["--", "-D", "warnings"]))
}

/// Returns a cargo command that builds the MPCal crates without optimization.
///
/// This suits steps in which the MPCal compiler runs only in build scripts: optimizing it would take longer than those
/// scripts run.
fn unoptimized(arguments: &str) -> Command {
    let mut cargo = cargo(arguments);
    repository::disable_optimization(&mut cargo);
    cargo
}

/// Builds the HTML documentation of every library in the workspace, with warnings as errors.
pub(crate) fn workspace_docs() -> Result<()> {
    // Skip the binaries and the crates that exist only to lint generated code: their API documentation has no readers.
    let mut doc = unoptimized(
        "doc --workspace --no-deps --locked --quiet --exclude mpcal-edition2021 --exclude mpcal-edition2024",
    );
    for example in repository::examples()?
        .iter()
        .filter(|example| !example.join("src/lib.rs").is_file())
    {
        doc.arg("--exclude")
            .arg(example.file_name().context("an example has a name")?);
    }
    run(doc.env("RUSTDOCFLAGS", "-D warnings"))
}

/// Checks each crate on its own with the feature sets that users select, then packages the published crates.
fn light() -> Result<()> {
    // `mpcal-macros` also covers `mpcal-build` without default features, as a build script uses it.
    for krate in [
        "mpcal-build",
        "mpcal-check --no-default-features",
        "mpcal-macros",
        "mpcal-raft",
        "mpcal-raft --all-features",
        "mpcal-values",
    ] {
        run(repository::cargo_in(root())
            .args(format!("check --locked --package {krate}").split(' ')))?;
    }
    // The crates are packaged in one command, because they depend on each other.
    let mut package = cargo("package --quiet --no-verify --allow-dirty");
    for krate in repository::published()? {
        package.arg("--package").arg(krate);
    }
    run(&mut package)
}
