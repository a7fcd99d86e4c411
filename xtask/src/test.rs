//! `cargo xtask test`: the test suite, with the external tools that can be found or downloaded.

mod build;
mod jobs;

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;

use anyhow::{ensure, Context, Result};

use self::build::Build;
use self::jobs::Job;
use crate::repository::suite_cargo;
use crate::{compat, stand_in, tools};

/// The arguments of cargo for every run of the suite. `--no-fail-fast` makes a single log show every failure.
pub(crate) const ARGUMENTS: &str = "test --workspace --locked --no-fail-fast";

/// The arguments of cargo that compile the source of every target, in the way that the tests need it. A binary without
/// integration tests is compiled only as its unit tests.
const BUILD_ALL: &str =
    "build --workspace --lib --tests --benches --examples --locked --profile test --keep-going";

/// The integration tests that take longest. They start first, so that the run does not end with one job on its own.
const LONGEST: [&str; 5] = [
    "tests/tests/checker/main.rs",
    "tests/tests/compiler/main.rs",
    "tests/deployment/tests/deployment/main.rs",
    "raftkv/tests/etcd/main.rs",
    "raftkv/tests/simulated.rs",
];

/// The ignored test that compares the parser with SANY. The standard modules in the jar are enough input for it.
const PARSER_TEST: &str = "syntax::a_corpus_is_parsed_as_sany_parses_it";

/// The ignored test that runs the `etcdctl` session of raftkv's manual.
const ETCDCTL_TEST: &str = "session::etcdctl_session_matches_the_documentation";

/// The tests that are ignored because they need a solver: the start of an executable's source path, and its filter.
const SOLVER_TESTS: [(&str, &str); 3] = [
    ("mpcal-prove/", "--skip=corpus --skip=slow"),
    ("mpcal-build/tests/compat.rs", "proof"),
    ("mpcal-build/tests/configuration.rs", "proofs::"),
];

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub(crate) struct Suite {
    /// Fail if TLC or z3 is not available
    #[arg(long)]
    pub(crate) require_tlc: bool,
    /// Also run the steps `lints`, `docs` and `compat` of `ci`, which is faster than running them separately
    #[arg(long)]
    pub(crate) lint: bool,
}

impl Suite {
    /// Runs the test suite. Without Java, the tests that need TLC are reported as ignored.
    pub(crate) fn run(&self) -> Result<()> {
        let jar = match jar() {
            Ok(jar) => Some(jar),
            Err(error) if self.require_tlc => return Err(error),
            Err(error) => {
                println!("the tests that compare with TLC will be ignored: {error:#}");
                None
            }
        };
        let jar = jar.as_deref();

        let z3 = match tools::z3() {
            Ok(z3) => Some(z3),
            Err(error) if self.require_tlc => return Err(error),
            Err(error) => {
                println!("the tests that need a solver will be ignored: {error:#}");
                None
            }
        };

        let build = if self.lint {
            Build::run(self.cargo(jar, BUILD_ALL))?
        } else {
            Build::run(self.cargo(jar, &format!("{ARGUMENTS} --no-run")))?
        };
        build.warn_of_duplicates();

        let mut jobs = self.regular_jobs(jar, z3.as_deref(), &build)?;
        if let Some(jar) = jar {
            jobs.extend(self.tool_jobs(jar)?);
        }
        jobs::run_all(jobs)?;

        ensure!(
            !self.lint || build.warning_count == 0,
            "Clippy reported warnings before the tests"
        );
        Ok(())
    }

    /// Returns a cargo command. All have the same environment, because a difference would rebuild the workspace.
    fn cargo(&self, jar: Option<&OsStr>, arguments: &str) -> Command {
        let mut cargo = suite_cargo(arguments);
        match jar {
            Some(jar) => cargo.env("TLA2TOOLS_JAR", jar),
            None => cargo.env_remove("TLA2TOOLS_JAR"),
        };
        if self.lint {
            cargo.env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver");
        }
        cargo
    }

    /// Returns the jobs that together run what `cargo test --workspace` runs, the [`SOLVER_TESTS`], and the API
    /// check of `--lint`.
    fn regular_jobs(
        &self,
        jar: Option<&OsStr>,
        z3: Option<&Path>,
        build: &Build,
    ) -> Result<Vec<Job>> {
        let mut executables = build.executables();
        executables.sort_by_key(|test| {
            (
                !LONGEST.contains(&test.source.as_str()),
                test.source.clone(),
            )
        });

        let mut doctests = self.cargo(jar, &format!("{ARGUMENTS} --doc"));
        stand_in::install(&mut doctests, "doctests")?;
        doctests.env(stand_in::MERGE_DOCTESTS, "1");

        let cargo = self.cargo(jar, "");
        let mut jobs = vec![Job::command("doctests", doctests)];
        for test in executables {
            let command = || {
                let mut command = test.command(&cargo);
                command.envs(z3.map(|path| ("MPCAL_Z3", path)));
                command
            };
            jobs.push(Job::command(&test.source, command()));

            let selection = SOLVER_TESTS
                .iter()
                .find(|(start, _)| test.source.starts_with(start));
            if let Some((_, filter)) = z3.and(selection) {
                let mut ignored = command();
                ignored.arg("--ignored").args(filter.split(' '));
                jobs.push(Job::command(&format!("{} with z3", test.source), ignored));
            }
        }

        if self.lint {
            jobs.push(Job::new("docs and compat", || compat::check_api(cargo)));
        }
        Ok(jobs)
    }

    /// Returns the jobs of the ignored tests whose inputs can be downloaded.
    fn tool_jobs(&self, jar: &OsStr) -> Result<Vec<Job>> {
        let ignored = |binary: &str, name: &str, variable: &str, value: OsString| {
            let arguments = format!("{ARGUMENTS} --test {binary} -- --ignored --exact {name}");
            let mut test = self.cargo(Some(jar), &arguments);
            test.env(variable, value);
            Job::single_test(name, test)
        };

        let modules = tools::standard_modules(jar.as_ref())?;
        let mut jobs = vec![ignored(
            "compiler",
            PARSER_TEST,
            "TLA_CORPUS",
            modules.into(),
        )];

        match tools::path_with_etcdctl() {
            Ok(path) => jobs.push(ignored("etcd", ETCDCTL_TEST, "PATH", path)),
            Err(error) => println!(
                "{ETCDCTL_TEST} stays ignored, because `etcdctl` cannot be downloaded: {error:#}"
            ),
        }
        Ok(jobs)
    }
}

/// Returns the path of `tla2tools.jar`, or `Err` if Java is missing or the jar cannot be downloaded.
pub(crate) fn jar() -> Result<OsString> {
    Command::new("java")
        .arg("-version")
        .output()
        .context("Java is not installed")?;
    Ok(tools::jar()?.into())
}
