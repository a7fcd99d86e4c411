//! The ways in which `verify` can search a specification, all of which must reach TLC's verdict.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use serde_json::Value;

use super::generate::Case;
use super::outcome::Outcome;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Route {
    OneThread,
    Threads,
    Processes,
    DepthFirst,
    Spilling,
    Resuming,
    /// The plain engine on the translation of an MPCal model.
    Translation,
}

pub(super) struct RouteResult {
    pub(super) route: Route,
    pub(super) outcome: Outcome,
    /// `true` if the report warns that TLC may differ.
    pub(super) has_warning: bool,
    pub(super) has_resumed: bool,
}

impl Route {
    pub(super) fn applies_to(self, case: &Case) -> bool {
        self != Self::Translation || case.is_mpcal
    }

    /// Checks the specification in `directory`, and leaves the output there.
    pub(super) fn run(self, checker: &Path, directory: &Path) -> Result<RouteResult> {
        let flags = match self {
            Self::OneThread => "--threads 1",
            Self::Threads => "--threads 3",
            Self::Processes => "--threads 1 --processes 2",
            Self::DepthFirst => "--depth-first 1000000",
            Self::Spilling => "--threads 1 --memory 1",
            Self::Resuming => "--threads 1 --checkpoint saved --max-states 3",
            Self::Translation => "--threads 1 --as-tla",
        };
        let first = self.verify(checker, directory, flags)?;

        if self == Self::Resuming && first.outcome == Outcome::Inconclusive {
            let second = self.verify(
                checker,
                directory,
                "--threads 1 --checkpoint saved --resume",
            )?;
            return Ok(RouteResult {
                has_resumed: true,
                ..second
            });
        }
        Ok(first)
    }

    fn verify(self, checker: &Path, directory: &Path, flags: &str) -> Result<RouteResult> {
        let arguments = format!("verify --message-format json --max-time 120 {flags} M.tla");
        let mut command = Command::new(checker);
        // Clearing huge pages is a large part of so short a run.
        command.env("MIMALLOC_ALLOW_THP", "0");

        let output = command
            .args(arguments.split(' '))
            .current_dir(directory)
            .output()?;
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();

        // One constraint breaks the symmetry on purpose. TLC trusts it, whereas `verify` may refute it and leave it out.
        let notes = String::from_utf8_lossy(&output.stderr).into_owned();
        let has_false_symmetry =
            notes.contains("false-symmetry") || notes.contains("could not be established");
        fs::write(
            directory.join(format!("{self:?}.txt")),
            [output.stdout, output.stderr].concat(),
        )?;

        let mut warnings = report["warnings"].as_array().into_iter().flatten();
        let has_warning = warnings.any(|warning| {
            matches!(
                warning["code"].as_str(),
                Some("tlc-difference" | "choose-order")
            )
        });
        let outcome = Outcome::of_verify(output.status.code(), &report);
        Ok(RouteResult {
            route: self,
            outcome,
            has_warning: has_warning || has_false_symmetry,
            has_resumed: false,
        })
    }
}

impl RouteResult {
    /// Returns `true` if the result is TLC's. A search in another order than TLC's may find another failure first.
    pub(super) fn agrees_with(&self, expected: Outcome, case: &Case) -> bool {
        let has_tlc_order = self.route == Route::OneThread && !case.is_mpcal;
        self.outcome == expected
            || (!has_tlc_order && self.outcome.is_failure() && expected.is_failure())
    }
}
