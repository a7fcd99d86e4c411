//! `cargo xtask test`: the test suite, with the external tools that can be found or downloaded.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::process::{Command, Output, Stdio};

use anyhow::{ensure, Context, Result};
use serde_json::Value;

use crate::repository::{cargo, run};
use crate::{compat, tools};

/// The arguments of cargo for every run of the suite. `--no-fail-fast` makes a single log show every failure.
pub(crate) const ARGUMENTS: &str = "test --workspace --locked --no-fail-fast";

/// The arguments of cargo that compile the source of every target, in the way that the tests need it. A binary without
/// integration tests is compiled only as its unit tests.
const BUILD_ALL: &str =
    "build --workspace --lib --tests --benches --examples --locked --profile test --keep-going --message-format=json";

/// The trybuild test, which compiles its dependencies a second time.
const UI_TEST: &str = "compile_errors_match_the_snapshots";

/// The ignored test that compares the parser with SANY. The standard modules in the jar are enough input for it.
const PARSER_TEST: &str = "syntax::a_corpus_is_parsed_as_sany_parses_it";

/// The ignored test that runs the `etcdctl` session of raftkv's manual.
const ETCDCTL_TEST: &str = "session::etcdctl_session_matches_the_documentation";

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub(crate) struct Suite {
    /// Fail if TLC is not available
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
        // Every cargo command gets the same environment, because a difference would rebuild the workspace.
        let cargo = |arguments: &str| {
            let mut cargo = cargo(arguments);
            cargo
                .env_remove("TLA2TOOLS_JAR")
                .envs(jar.iter().map(|jar| ("TLA2TOOLS_JAR", jar)));
            cargo.envs(
                self.lint
                    .then_some(("RUSTC_WORKSPACE_WRAPPER", "clippy-driver")),
            );
            cargo
        };
        let build = match self.lint {
            true => build_without_warnings(cargo(BUILD_ALL)),
            false => run(&mut cargo(&format!("{ARGUMENTS} --no-run"))),
        };
        // Cargo runs one test binary at a time, and many use only one core. The checks that do not depend on timing
        // therefore run beside them.
        let (regular, (output, others)) = std::thread::scope(|scope| {
            let others = scope.spawn(|| self.run_beside(&cargo, jar.as_deref()));
            let regular = run(&mut cargo(&format!(
                "{ARGUMENTS} --tests -- --skip {UI_TEST}"
            )));
            (
                regular,
                others.join().expect("running a command does not panic"),
            )
        });
        print!("{output}");
        build.and(regular).and(others)
    }

    /// Runs the checks that overlap with the test binaries. Returns their output, and the first error.
    fn run_beside(
        &self,
        cargo: &dyn Fn(&str) -> Command,
        jar: Option<&OsStr>,
    ) -> (String, Result<()>) {
        let mut output = String::new();
        let test = |selection: &str| cargo(&format!("{ARGUMENTS} {selection}"));
        let mut results = vec![
            run_single(
                &mut test(&format!("--test ui -- --exact {UI_TEST}")),
                UI_TEST,
                &mut output,
            ),
            capture(&mut test("--doc"), &mut output),
            if self.lint {
                compat::check_api(cargo(""))
            } else {
                Ok(())
            },
        ];
        if let Some(jar) = jar {
            let mut ignored = |binary: &str, name: &str, variable: &str, value: OsString| {
                let mut test = test(&format!("--test {binary} -- --ignored --exact {name}"));
                run_single(test.env(variable, value), name, &mut output)
            };
            let modules = tools::standard_modules(jar.as_ref());
            results.push(modules.and_then(|modules| {
                ignored("compiler", PARSER_TEST, "TLA_CORPUS", modules.into())
            }));
            match tools::path_with_etcdctl() {
                Ok(path) => results.push(ignored("etcd", ETCDCTL_TEST, "PATH", path)),
                Err(error) => {
                    output +=
                        &format!("{ETCDCTL_TEST} stays ignored, because `etcdctl` cannot be downloaded: {error:#}\n")
                }
            }
        }
        (output, results.into_iter().collect())
    }
}

/// Runs a cargo build that prints JSON messages. Prints each warning and error, and fails if there is one.
fn build_without_warnings(mut build: Command) -> Result<()> {
    let output = build
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let messages = messages.collect::<Result<Vec<_>, _>>()?;
    let problems: BTreeSet<&str> = messages
        .iter()
        .filter_map(|line| line["message"]["rendered"].as_str())
        .collect();
    problems.iter().for_each(|problem| println!("{problem}"));
    ensure!(
        output.status.success() && problems.is_empty(),
        "Clippy reported the problems above"
    );
    Ok(())
}

/// Returns the path of `tla2tools.jar`, or `Err` if Java is missing or the jar cannot be downloaded.
pub(crate) fn jar() -> Result<OsString> {
    Command::new("java")
        .arg("-version")
        .output()
        .context("Java is not installed")?;
    Ok(tools::jar()?.into())
}

/// Runs a command that must succeed, and appends everything that it prints to `output`.
fn capture(command: &mut Command, output: &mut String) -> Result<()> {
    let Output {
        status,
        stdout,
        stderr,
    } = command.output().context("cannot run cargo")?;
    output.extend(
        [stderr, stdout]
            .iter()
            .map(|bytes| String::from_utf8_lossy(bytes)),
    );
    ensure!(
        status.success(),
        "cargo failed with the arguments {:?}",
        command.get_args().collect::<Vec<_>>()
    );
    Ok(())
}

/// Runs a command that selects the test `name`. Fails if no test has that name, which cargo would report as a success.
fn run_single(test: &mut Command, name: &str, output: &mut String) -> Result<()> {
    let start = output.len();
    capture(test, output)?;
    ensure!(
        output[start..].contains(" 1 passed"),
        "there is no test {name}"
    );
    Ok(())
}
