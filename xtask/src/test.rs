//! `cargo xtask test`: builds the selected part of the test suite, runs it, and prints the totals.
//!
//! `schedule` says which tests a run has. Every build selects the whole workspace and differs only in its targets, so
//! cargo resolves the same features for all of them.

mod build;
mod cpu;
mod jobs;
mod schedule;
mod targets;
mod tools;
mod totals;
pub(crate) mod wrapper;

use std::process::Command;
use std::time::Instant;

use anyhow::{Result, ensure};

use self::build::{Build, TestExecutable};
use self::jobs::Job;
pub(crate) use self::schedule::shard_of_head;
use self::schedule::{SHARD_COUNT, Selection};
pub(crate) use self::targets::integration_tests;
use self::targets::{Target, Targets};
use self::tools::Available;
pub(crate) use self::tools::jar;
use self::totals::Totals;
use crate::repository::{command, copy_environment, disable_optimization, suite_cargo};
use crate::stand_in;

/// The arguments of cargo for every run of the suite. `--no-fail-fast` makes a single log show every failure.
pub(crate) const ARGUMENTS: &str = "test --workspace --locked --no-fail-fast";

/// The arguments of cargo that all builds share.
const BUILD: &str = "build --workspace --locked --profile test --keep-going --timings";

/// The targets of a run with the second tier, of which `wrapper` links only the selected tests. The programs are those
/// that `tests/src/programs.rs` would otherwise build while other tests wait for it.
const ALL_TESTS: &str = "--tests --bin dqueue --bin locksvc --bin proxy";

/// The further targets that Clippy must see. A binary without integration tests is compiled only as its unit tests.
const ONLY_LINTED: &str = "--lib --benches";

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub(crate) struct Suite {
    /// Run the second tier as well: its core and all shards
    #[arg(long, group = "second_tier")]
    pub(crate) all: bool,
    /// Run the core of the second tier and one shard as well, as CI does. `cargo xtask shard` prints CI's choice
    #[arg(long, group = "second_tier", value_name = "NUMBER")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=i64::from(SHARD_COUNT)))]
    pub(crate) shard: Option<u8>,
    /// Fail if TLC, z3, git or openssl is not available
    #[arg(long, requires = "second_tier")]
    pub(crate) require_tlc: bool,
    /// Compile with Clippy. With `--all` or `--shard`, this also lints the tests that do not run, and covers the steps
    /// `lints` and `docs` of `ci`
    #[arg(long)]
    pub(crate) lint: bool,
}

impl Suite {
    /// Runs the selected tests and prints the totals. A failed test does not stop the others.
    pub(crate) fn run(&self) -> Result<()> {
        let selection = self.selection();
        let mut totals = Totals::default();
        let available = match selection {
            Selection::FirstTier => Available::default(),
            Selection::WithShard(_) | Selection::All => {
                Available::find(self.require_tlc, &mut totals)?
            }
        };
        totals.left_out.extend(selection.left_out());

        let Targets {
            mut tests,
            examples,
        } = Targets::read()?;
        tests.retain(|target| selection.arguments(&target.source).is_some());
        tests.sort_by_key(|target| schedule::rank(&target.source));

        let build = self.build(&available, &tests, &examples)?;
        build.warn_of_duplicates();
        if self.lint && build.warning_count > 0 {
            totals.failed_jobs.push("Clippy".to_owned());
        }

        let start = Instant::now();
        let executables = build.executables(&tests)?;
        jobs::run_all(self.jobs(&available, &executables)?, &mut totals);

        if !build.cpu.total().is_zero() {
            println!("\nCPU time of the build jobs:\n{}", build.cpu);
            println!("CPU time of the test jobs:\n{}", totals.cpu);
        }
        println!(
            "built in {} s ({} s of CPU time), tested in {} s ({} s of CPU time)",
            build.duration.as_secs(),
            build.cpu.total().as_secs(),
            start.elapsed().as_secs(),
            totals.cpu.total().as_secs()
        );
        println!("{totals}");
        ensure!(
            totals.failed_jobs.is_empty(),
            "these failed: {}",
            totals.failed_jobs.join(", ")
        );
        Ok(())
    }

    fn selection(&self) -> Selection {
        match self.shard {
            Some(number) => Selection::WithShard(number),
            None if self.all => Selection::All,
            None => Selection::FirstTier,
        }
    }

    fn build(&self, available: &Available, tests: &[Target], examples: &[String]) -> Result<Build> {
        let selection = self.selection();
        let mut cargo = self.cargo(available, BUILD);
        if selection == Selection::FirstTier {
            // These tests explore only small models, which takes less time than optimizing the checker.
            disable_optimization(&mut cargo);
            cargo.args(tests.iter().map(|test| format!("--test={}", test.name)));
        } else {
            cargo.args(ALL_TESTS.split(' '));
            if self.lint {
                cargo.args(ONLY_LINTED.split(' '));
            }

            cargo.args(examples.iter().map(|name| format!("--example={name}")));
        }
        Build::run(cargo, tests)
    }

    /// Returns the jobs in the order in which they should start.
    fn jobs(&self, available: &Available, executables: &[TestExecutable]) -> Result<Vec<Job>> {
        let selection = self.selection();
        let cargo = self.cargo(available, "");
        let mut jobs = Vec::new();
        for test in executables {
            let mut command = test.command(&cargo);
            command.args(selection.arguments(&test.source).unwrap_or_default());
            jobs.push(Job::tests(&test.source, command));
        }
        if selection == Selection::FirstTier {
            return Ok(jobs);
        }

        // Only the first executable can take longer than these jobs, and most of them use one thread.
        let mut long_jobs = Vec::new();
        if self.lint {
            let mut docs = command(stand_in::copy("docs")?, "ci docs");
            copy_environment(&cargo, &mut docs);
            long_jobs.push(Job::program("docs", docs));
        }
        let doctests = self.cargo(available, &format!("{ARGUMENTS} --doc"));
        long_jobs.push(Job::doctests(doctests));
        long_jobs.extend(self.tool_jobs(available, executables)?);

        jobs.splice(1..1, long_jobs);
        Ok(jobs)
    }

    /// Returns a cargo command. All have the same environment, because a difference would rebuild the workspace. The
    /// jar affects only the build of `mpcal-tests`, which is in the second tier.
    fn cargo(&self, available: &Available, arguments: &str) -> Command {
        let mut cargo = suite_cargo(arguments);
        match &available.jar {
            Some(jar) => cargo.env("TLA2TOOLS_JAR", jar),
            None => cargo.env_remove("TLA2TOOLS_JAR"),
        };
        cargo.envs(available.z3.iter().map(|path| ("MPCAL_Z3", path)));
        if self.lint {
            cargo.env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver");
        }
        cargo
    }

    /// Returns a job for each selected set of tests that needs a tool, if that tool is available.
    fn tool_jobs(&self, available: &Available, executables: &[TestExecutable]) -> Result<Vec<Job>> {
        let mut jobs = Vec::new();
        for (tool, start, filter) in self.selection().tool_tests() {
            let mut cargo = self.cargo(available, "");
            if !available.provide(tool, &mut cargo)? {
                continue;
            }

            let selected = executables
                .iter()
                .filter(|test| test.source.starts_with(start));
            let commands = selected.map(|test| {
                let mut command = test.command(&cargo);
                command.arg("--ignored").args(filter.split(' '));
                command
            });
            let name = tool.job_name(start);
            jobs.push(Job::ignored_tests(&name, commands.collect()));
        }
        Ok(jobs)
    }
}
