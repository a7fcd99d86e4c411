//! `cargo xtask test`: the test suite, in two tiers.
//!
//! The first tier is a few test executables that need only Rust. The second is everything else. Both builds select the
//! whole workspace and differ only in their targets, so cargo resolves the same features and compiles nothing twice.

mod build;
mod jobs;
mod targets;
mod totals;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::time::Instant;

use anyhow::{ensure, Context, Result};

use self::build::{Build, TestExecutable};
use self::jobs::Job;
pub(crate) use self::targets::integration_tests;
use self::targets::Tiers;
use self::totals::Totals;
use crate::repository::{command, suite_cargo};
use crate::{compat, stand_in, tools};

/// The arguments of cargo for every run of the suite. `--no-fail-fast` makes a single log show every failure.
pub(crate) const ARGUMENTS: &str = "test --workspace --locked --no-fail-fast";

/// The arguments of cargo that the builds of both tiers share.
const BUILD: &str = "build --workspace --locked --profile test --keep-going";

/// The targets of the second tier. The programs are those that `tests/src/programs.rs` would otherwise build while
/// other tests wait for it.
const ALL_TESTS: &str = "--tests --examples --bin dqueue --bin locksvc --bin proxy";

/// The further targets that Clippy must see. A binary without integration tests is compiled only as its unit tests.
const ONLY_LINTED: &str = "--lib --benches";

/// The integration tests that take longest. They start first, so that the run does not end with one job on its own.
const LONGEST: [&str; 5] = [
    "tests/tests/checker/main.rs",
    "tests/tests/compiler/main.rs",
    "tests/deployment/tests/deployment/main.rs",
    "raftkv/tests/etcd/main.rs",
    "raftkv/tests/simulated.rs",
];

/// The tests that `cargo test` ignores because they need a tool: the tool, the start of an executable's source path,
/// and its filter.
const TOOL_TESTS: [(Tool, &str, &str); 7] = [
    (Tool::Z3, "mpcal-prove/", "--skip=corpus --skip=slow"),
    (Tool::Z3, "mpcal-build/tests/compat.rs", "proof"),
    (Tool::Z3, "mpcal-build/tests/configuration.rs", "proofs::"),
    (Tool::Git, "mpcal-build/tests/crates.rs", "imports_from_git"),
    (Tool::Openssl, "raftkv/tests/etcd/", "certificates::"),
    (
        Tool::Etcdctl,
        "raftkv/tests/etcd/",
        "--exact session::etcdctl_session_matches_the_documentation",
    ),
    (
        Tool::Tlc,
        "tests/tests/compiler/",
        "--exact syntax::a_corpus_is_parsed_as_sany_parses_it",
    ),
];

/// An external program that some tests of the second tier need.
#[derive(Clone, Copy, Debug)]
enum Tool {
    Etcdctl,
    Git,
    Openssl,
    Tlc,
    Z3,
}

/// The tools that were found or downloaded.
#[derive(Default)]
struct Available {
    jar: Option<OsString>,
    z3: Option<PathBuf>,
    path_with_etcdctl: Option<OsString>,
    has_git: bool,
    has_openssl: bool,
}

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub(crate) struct Suite {
    /// Run the second tier as well: all other tests, and the doctests
    #[arg(long)]
    pub(crate) all: bool,
    /// Fail if TLC, z3, git or openssl is not available
    #[arg(long, requires = "all")]
    pub(crate) require_tlc: bool,
    /// Compile with Clippy. With `--all`, this covers the steps `lints`, `docs` and `compat` of `ci` in one build
    #[arg(long)]
    pub(crate) lint: bool,
}

impl Suite {
    /// Runs the selected tiers and prints the totals. A failed test stops neither tier.
    pub(crate) fn run(&self) -> Result<()> {
        let tiers = Tiers::read()?;
        let mut totals = Totals::default();
        let available = if self.all {
            self.find_tools(&mut totals)?
        } else {
            totals.left_out.push(tiers.describe_second());
            Available::default()
        };

        let mut build = self.first_tier(&tiers, &available, &mut totals)?;
        if self.all {
            let complete = self.second_tier(&tiers, &available, &mut totals)?;
            complete.warn_unless_reused(&build);
            build = complete;
        }

        // Cargo repeats the warnings of fresh crates, so the last build has all of them.
        if self.lint && build.warning_count > 0 {
            totals.failed_jobs.push("Clippy".to_owned());
        }

        println!("\n{totals}");
        ensure!(
            totals.failed_jobs.is_empty(),
            "these failed: {}",
            totals.failed_jobs.join(", ")
        );
        Ok(())
    }

    fn first_tier(
        &self,
        tiers: &Tiers,
        available: &Available,
        totals: &mut Totals,
    ) -> Result<Build> {
        let mut cargo = self.cargo(available, BUILD);
        cargo.args(
            tiers
                .first
                .iter()
                .map(|target| format!("--test={}", target.name)),
        );
        let build = Build::run(cargo)?;

        let executables = build.executables(&tiers.first)?;
        let jobs = executables.iter().map(|test| self.job(available, test));
        run_tier("first", &build, jobs.collect(), totals);
        Ok(build)
    }

    fn second_tier(
        &self,
        tiers: &Tiers,
        available: &Available,
        totals: &mut Totals,
    ) -> Result<Build> {
        let only_linted = if self.lint { ONLY_LINTED } else { "" };
        let build =
            Build::run(self.cargo(available, &format!("{BUILD} {ALL_TESTS} {only_linted}")))?;
        build.warn_of_duplicates();

        let mut doctests = self.cargo(available, &format!("{ARGUMENTS} --doc"));
        stand_in::install(&mut doctests, "doctests")?;
        doctests.env(stand_in::MERGE_DOCTESTS, "1");

        let mut executables = build.executables(&tiers.second)?;
        let (longest, others): (Vec<_>, Vec<_>) = executables
            .iter()
            .partition(|test| LONGEST.contains(&test.source.as_str()));

        let mut jobs = vec![Job::doctests(doctests)];
        jobs.extend(longest.iter().map(|test| self.job(available, test)));
        if self.lint {
            let cargo = self.cargo(available, "");
            jobs.push(Job::new("docs and compat", |_| compat::check_api(cargo)));
        }
        jobs.extend(others.iter().map(|test| self.job(available, test)));

        // The first tier's executables also have tests that need tools.
        executables.extend(build.executables(&tiers.first)?);
        jobs.extend(self.tool_jobs(available, &executables)?);

        run_tier("second", &build, jobs, totals);
        Ok(build)
    }

    /// Finds or downloads the tools, and notes in `totals` which are missing.
    fn find_tools(&self, totals: &mut Totals) -> Result<Available> {
        let jar = totals.unless_missing("TLC", jar());
        let z3 = totals.unless_missing("z3", tools::z3());
        let [has_git, has_openssl] = ["git", "openssl"].map(|name| {
            let version = command(name, "version")
                .output()
                .context("it is not on the PATH");
            totals.unless_missing(name, version).is_some()
        });
        ensure!(
            !self.require_tlc || totals.left_out.is_empty(),
            "cannot run {}",
            totals.left_out.join(", or ")
        );

        // Only systems with apt can download etcdctl, so it is never required.
        let path_with_etcdctl = totals.unless_missing("etcdctl", tools::path_with_etcdctl());
        Ok(Available {
            jar,
            z3,
            path_with_etcdctl,
            has_git,
            has_openssl,
        })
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

    fn job(&self, available: &Available, test: &TestExecutable) -> Job {
        Job::tests(&test.source, test.command(&self.cargo(available, "")))
    }

    /// Returns a job for each of the [`TOOL_TESTS`] whose tool is available.
    fn tool_jobs(&self, available: &Available, executables: &[TestExecutable]) -> Result<Vec<Job>> {
        let mut jobs = Vec::new();
        for (tool, start, filter) in TOOL_TESTS {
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
            let name = format!("{start} with {tool:?}").to_lowercase();
            jobs.push(Job::ignored_tests(&name, commands.collect()));
        }
        Ok(jobs)
    }
}

impl Available {
    /// Sets the variables that only the tests of `tool` need. Returns `false` if the tool is missing.
    fn provide(&self, tool: Tool, command: &mut Command) -> Result<bool> {
        Ok(match tool {
            Tool::Etcdctl => {
                command.envs(self.path_with_etcdctl.iter().map(|path| ("PATH", path)));
                self.path_with_etcdctl.is_some()
            }
            Tool::Tlc => {
                // The standard modules in the jar are enough input to compare the parser with SANY.
                if let Some(jar) = &self.jar {
                    command.env("TLA_CORPUS", tools::standard_modules(jar.as_ref())?);
                }
                self.jar.is_some()
            }
            Tool::Git => self.has_git,
            Tool::Openssl => self.has_openssl,
            Tool::Z3 => self.z3.is_some(),
        })
    }
}

fn run_tier(name: &str, build: &Build, jobs: Vec<Job>, totals: &mut Totals) {
    let start = Instant::now();
    jobs::run_all(jobs, totals);

    let times = format!(
        "{name} tier: built in {} s, tested in {} s",
        build.duration.as_secs(),
        start.elapsed().as_secs()
    );
    println!("== {times}");
    totals.times.push(times);
}

/// Returns the path of `tla2tools.jar`, or `Err` if Java is missing or the jar cannot be downloaded.
pub(crate) fn jar() -> Result<OsString> {
    // Without a JDK, macOS has a `java` that starts and fails.
    let java = command("java", "-version").output();
    ensure!(
        java.is_ok_and(|output| output.status.success()),
        "Java is not installed"
    );
    Ok(tools::jar()?.into())
}
