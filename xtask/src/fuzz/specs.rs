//! `cargo xtask fuzz specs`: compares `verify` with a recent TLC on random specifications, on every route of the search.
//!
//! The specifications combine constraints, views and symmetry, and most have one planted evaluation error.

mod generate;
mod grammar;
mod outcome;
mod routes;
mod tlc;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use mpcal_test_support::Campaign;

use self::generate::Case;
use self::outcome::Outcome;
pub(super) use self::routes::Route;
use self::routes::RouteResult;
use self::tlc::Tlc;
use crate::repository::{cargo, run, target_directory};

/// The variable that names the jar of a recent TLC.
pub(super) const JAR_VARIABLE: &str = "RECENT_TLA2TOOLS_JAR";

/// The settings of one run of the fuzzer.
pub(super) struct Specs {
    pub(super) seed: u64,
    pub(super) count: u64,
    pub(super) seconds: u64,
    /// The `mpcal-build` to test, or `None` to build one.
    pub(super) checker: Option<PathBuf>,
    pub(super) routes: Vec<Route>,
}

/// The two checkers, and the number of specifications with each property so far.
struct Comparison {
    checker: PathBuf,
    routes: Vec<Route>,
    tlc: Tlc,
    campaign: Campaign,
}

impl Specs {
    /// Runs the fuzzer. Returns `Err` if it finds a difference that `verify` does not warn of.
    pub(super) fn run(&self) -> Result<()> {
        let jar = std::env::var_os(JAR_VARIABLE).with_context(|| {
            format!("set {JAR_VARIABLE} to the tla2tools.jar of the newest tlaplus/tlaplus")
        })?;
        let checker = match &self.checker {
            Some(checker) => std::path::absolute(checker)?,
            None => {
                run(&mut cargo(
                    "build --quiet --locked --release --package mpcal-build",
                ))?;
                target_directory().join("release/mpcal-build")
            }
        };

        let scratch = target_directory().join(format!("fuzz/specs-{}", self.seed));
        let tlc = Tlc::new(std::path::absolute(jar)?, scratch.join("java"));
        let mut comparison = Comparison {
            checker,
            routes: self.routes.clone(),
            tlc,
            campaign: Campaign::new(self.seed, self.count, self.seconds),
        };
        let mut difference_count = 0;

        for seed in comparison.campaign.seeds() {
            let directory = scratch.join(seed.to_string());
            let difference = comparison.compare(&Case::generate(seed), &directory);
            match difference.with_context(|| format!("cannot check {}", directory.display()))? {
                Some(difference) => {
                    println!("{}: {difference}", directory.display());
                    difference_count += 1;
                }
                None => fs::remove_dir_all(&directory)?,
            }
        }

        println!("{}", comparison.campaign);
        println!("{difference_count:>8} differences without a warning");
        ensure!(difference_count == 0, "`verify` differs from TLC");
        Ok(())
    }
}

impl Comparison {
    fn count(&mut self, property: impl Into<String>) {
        self.campaign.record(property);
    }

    /// Checks `case` in `directory`, and describes the differences from TLC that have no warning.
    fn compare(&mut self, case: &Case, directory: &Path) -> Result<Option<String>> {
        self.write(case, directory)?;
        let routes = self.routes.iter().filter(|route| route.applies_to(case));
        let results: Vec<_> = routes
            .map(|route| route.run(&self.checker, directory))
            .collect::<Result<_>>()?;

        let mut expected = self.tlc.check(directory)?;
        let is_silent = |result: &RouteResult, expected| {
            !result.agrees_with(expected, case) && !result.has_warning
        };
        if results.iter().any(|result| is_silent(result, expected)) {
            // Only TLC's own command can confirm a difference, since a shared JVM retains state.
            expected = self.tlc.check_alone(directory)?;
            self.count("checked again on a new JVM");
        }
        ensure!(
            expected != Outcome::Inconclusive,
            "TLC has no verdict: see tlc.txt"
        );

        self.count("specifications");
        self.count(format!("verdict: {}", expected.name()));
        for feature in &case.features {
            self.count(format!("with {feature}"));
        }
        for result in &results {
            self.count(format!("route: {:?}", result.route));
        }
        if results.iter().any(|result| result.has_resumed) {
            self.count("stopped at a checkpoint and resumed");
        }
        if results
            .iter()
            .any(|result| result.has_warning && !result.agrees_with(expected, case))
        {
            self.count("differences with a warning");
        }

        let differing = results.iter().filter(|result| is_silent(result, expected));
        let differing: Vec<_> = differing
            .map(|result| format!("{:?} {:?}", result.route, result.outcome))
            .collect();
        Ok((!differing.is_empty())
            .then(|| format!("TLC {expected:?}, but {}", differing.join(", "))))
    }

    fn write(&self, case: &Case, directory: &Path) -> Result<()> {
        if directory.exists() {
            fs::remove_dir_all(directory)?;
        }
        fs::create_dir_all(directory)?;
        fs::write(directory.join("M.tla"), &case.module)?;
        fs::write(directory.join("M.cfg"), &case.configuration)?;

        if case.is_mpcal {
            let translated = Command::new(&self.checker)
                .args(["tla", "M.tla"])
                .current_dir(directory)
                .output()?;
            ensure!(
                translated.status.success(),
                "{}",
                String::from_utf8_lossy(&translated.stderr)
            );
        }
        Ok(())
    }
}
