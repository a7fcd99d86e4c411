//! `cargo xtask fuzz deployments`: builds and runs the fuzzer in `tests/deployment-fuzz`, also against mutants.

use std::ffi::OsStr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::mutants::{self, MutantOutcome};
use crate::repository::{built, cargo, command, root, run};

/// Builds both the program and the library, which the program links its batches with.
const BUILD: &str = "build --quiet --locked --package mpcal-deployment-fuzz";

const PROGRAM: &str = "fuzz-deployments";

/// The program's exit code if it has found a difference.
const DIFFERENCE: i32 = 1;

/// The limits of one run of the fuzzer.
pub(crate) struct Deployments {
    pub(crate) seed: u64,
    pub(crate) model_count: u64,
    pub(crate) seconds: u64,
}

impl Deployments {
    /// Runs the fuzzer. Returns `Err` if it finds an unreported difference.
    pub(crate) fn run(&self) -> Result<()> {
        run(&mut cargo(BUILD))?;
        run(&mut self.command(&built(OsStr::new(PROGRAM))))
    }

    /// Runs the fuzzer against each mutant that one of `parts` selects. Returns `Err` if one survives.
    pub(super) fn run_mutants(&self, parts: &[String]) -> Result<()> {
        mutants::run_with(parts, |selections| {
            if run(mutants::in_copy(&mut cargo(BUILD))).is_err() {
                return Ok(MutantOutcome::DoesNotCompile);
            }

            let mut fuzzer =
                self.command(&root().join(mutants::TARGET).join("debug").join(PROGRAM));
            let status = fuzzer
                .args(selections)
                .status()
                .context("cannot run the fuzzer")?;
            if status.code() == Some(DIFFERENCE) {
                return Ok(MutantOutcome::Killed("the fuzzer".to_owned()));
            }

            ensure!(
                status.success(),
                "the fuzzer failed without finding a difference: {status}"
            );
            Ok(MutantOutcome::Survived(None))
        })
    }

    fn command(&self, program: &Path) -> Command {
        command(
            program,
            &format!("{} {} {}", self.seed, self.model_count, self.seconds),
        )
    }
}
