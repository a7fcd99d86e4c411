//! `cargo xtask corpus`: runs the tests that need external checkouts or programs, which `cargo test` reports as
//! ignored. The steps in [`targets`], which compare the model checker with TLC, run only if they are named.
//!
//! A test is included if it is marked `#[ignore = "needs X and Y: cargo xtask
//! corpus"]`, where X and Y are listed in [`inputs`].

mod inputs;
mod targets;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use serde_json::Value;

use self::inputs::Inputs;
use self::targets::Step;
use crate::repository::{copy_environment, entries, root, suite_cargo};

/// The interval between progress reports on the running tests.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);

/// The arguments of `cargo xtask corpus`.
#[derive(clap::Args)]
pub(crate) struct Corpus {
    /// Run only these steps, and the tests whose function name contains one of the other strings
    ///
    /// The steps are examples, tlc-tests, mutations, speed, large, liveness, liveness-memory, etcd-trace, own-models,
    /// seeded-bugs, planted-bugs, long-searches and reduced-examples. They measure the model checker, mostly against TLC, can take hours,
    /// and run only if they are named.
    #[arg(value_name = "FILTER")]
    filters: Vec<String>,
    /// The directory that contains the checkouts; the environment variables that the tests read take precedence
    #[arg(long, value_name = "DIRECTORY", default_value = "target/corpus")]
    checkouts: PathBuf,
    /// The time limit for TLC on each published model; models that take longer are not compared
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// The number of tests or models that run at once; the steps that measure time run one model at a time
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: u16,
    #[command(flatten)]
    options: targets::Options,
}

/// A map from the name of each corpus test function to the inputs that it needs.
type CorpusTests = BTreeMap<String, Vec<String>>;

/// A corpus test and the command that runs it.
struct Test {
    name: String,
    command: Command,
}

/// A corpus test whose process has been started.
struct RunningTest {
    name: String,
    child: Child,
    log: PathBuf,
    start: Instant,
}

impl Corpus {
    /// Runs the selected tests, and then the selected steps.
    pub(crate) fn run(&self) -> Result<()> {
        let mut steps = Vec::new();
        let mut filters = Vec::new();
        for word in &self.filters {
            match Step::from_str(word, false) {
                Ok(step) => steps.push(step),
                Err(_) => filters.push(word.as_str()),
            }
        }
        if steps.is_empty() || !filters.is_empty() {
            self.run_tests(&filters)?;
        }
        if steps.is_empty() {
            return Ok(());
        }
        targets::run(&steps, &self.options, &self.checkouts, self.jobs.into())
    }

    /// Checks the inputs, builds the tests that match `filters` and runs them.
    fn run_tests(&self, filters: &[&str]) -> Result<()> {
        let mut marked = CorpusTests::new();
        for directory in entries("")?
            .iter()
            .filter(|path| path.join("Cargo.toml").is_file() || path.ends_with("examples"))
        {
            find_marked(directory, &mut marked)?;
        }
        marked.retain(|name, _| {
            filters.is_empty() || filters.iter().any(|filter| name.contains(filter))
        });
        ensure!(!marked.is_empty(), "no corpus test matches {filters:?}");
        let inputs = Inputs::find(&self.checkouts, marked.values().flatten())?;
        let mut tests = build(&marked, &inputs)?;
        for test in &mut tests {
            test.command.env("PUBLIC_SECONDS", self.seconds.to_string());
        }
        // The published algorithms take longest, so they start first.
        tests.sort_by_key(|test| !test.name.contains("published"));
        run_all(tests, self.jobs.into())
    }
}

/// Adds the corpus tests found in the Rust files under `directory` to `marked`.
fn find_marked(directory: &Path, marked: &mut CorpusTests) -> Result<()> {
    for path in entries(directory)? {
        // `compat` holds copies of earlier releases.
        if path.is_dir() && !path.ends_with("target") && !path.ends_with("tests/compat") {
            find_marked(&path, marked)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            marked.extend(marked_in(&String::from_utf8_lossy(&fs::read(&path)?)));
        }
    }
    Ok(())
}

fn marked_in(source: &str) -> CorpusTests {
    let mut marked = CorpusTests::new();
    let mut lines = source.lines().map(str::trim);
    while let Some(line) = lines.next() {
        let reason = line
            .strip_prefix("#[ignore = \"needs ")
            .and_then(|rest| rest.strip_suffix(": cargo xtask corpus\"]"));
        let Some(reason) = reason else { continue };
        let needs = reason
            .split([' ', ','])
            .filter(|word| !matches!(*word, "" | "and"))
            .map(str::to_owned)
            .collect();
        let name = lines.find_map(|line| Some(line.split_once("fn ")?.1.split_once('(')?.0));
        marked.extend(name.map(|name| (name.to_owned(), needs)));
    }
    marked
}

/// Builds the tests as `cargo xtask test --all` does, and returns those that are listed in `marked`.
fn build(marked: &CorpusTests, inputs: &Inputs) -> Result<Vec<Test>> {
    let mut build =
        suite_cargo("test --workspace --locked --no-run --message-format=json-render-diagnostics");
    let output = build
        .env("TLA2TOOLS_JAR", inputs.jar())
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    ensure!(output.status.success(), "the tests do not compile");
    let mut tests = Vec::new();
    let mut missing = marked.clone();
    for line in String::from_utf8(output.stdout)?.lines() {
        let artifact: Value = serde_json::from_str(line)?;
        let program = artifact["executable"]
            .as_str()
            .filter(|_| artifact["profile"]["test"] == true);
        let (Some(program), Some(manifest)) = (program, artifact["manifest_path"].as_str()) else {
            continue;
        };
        let list = Command::new(program)
            .args(["--list", "--ignored"])
            .output()
            .context("cannot list the tests")?;
        for name in String::from_utf8(list.stdout)?
            .lines()
            .filter_map(|line| line.strip_suffix(": test"))
        {
            let function = name.rsplit("::").next().unwrap_or(name);
            let Some(needs) = marked.get(function) else {
                continue;
            };
            missing.remove(function);
            let mut command = Command::new(program);
            command.args(["--ignored", "--exact", "--nocapture", name]);

            // A test that runs cargo with other profile settings would build the workspace a second time.
            copy_environment(&build, &mut command);

            // An inherited `TLA_LIBRARY` would shadow the modules that other tests provide themselves.
            command
                .env_remove(inputs::LIBRARY)
                .envs(inputs.variables(needs));
            command.current_dir(Path::new(manifest).with_file_name(""));
            tests.push(Test {
                name: name.to_owned(),
                command,
            });
        }
    }
    ensure!(
        missing.is_empty(),
        "these corpus tests are not in any test binary: {:?}",
        missing.keys()
    );
    Ok(tests)
}

/// Runs the tests, `job_count` at a time, and prints each result as soon as its test finishes.
fn run_all(tests: Vec<Test>, job_count: usize) -> Result<()> {
    let logs = root().join("target/corpus-logs");
    fs::create_dir_all(&logs)?;
    let start = Instant::now();
    let total = tests.len();
    println!(
        "running {total} tests; their output is in {}",
        logs.display()
    );
    let mut waiting = tests.into_iter();
    let mut running = Vec::<RunningTest>::new();
    let mut done_count = 0;
    let mut failed = Vec::new();
    let mut reported = start;
    while done_count < total {
        for Test { name, mut command } in waiting.by_ref().take(job_count - running.len()) {
            let log = logs.join(name.replace("::", "-")).with_extension("log");
            let file = File::create(&log)?;
            let child = command
                .stdin(Stdio::null())
                .stdout(file.try_clone()?)
                .stderr(file)
                .spawn()?;
            running.push(RunningTest {
                name,
                child,
                log,
                start: Instant::now(),
            });
        }
        sleep(Duration::from_millis(100));
        for mut test in std::mem::take(&mut running) {
            let Some(status) = test.child.try_wait()? else {
                running.push(test);
                continue;
            };
            done_count += 1;
            let verdict = if status.success() { "ok" } else { "FAILED" };
            println!(
                "[{done_count}/{total}] {} ... {verdict} ({} s)",
                test.name,
                test.start.elapsed().as_secs()
            );
            if !status.success() {
                println!("{}", last_lines(&test.log, 20)?);
                failed.push(test.name);
            }
        }
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Instant::now();
            for test in &running {
                println!(
                    "        {} ({} s): {:.100}",
                    test.name,
                    test.start.elapsed().as_secs(),
                    last_lines(&test.log, 1)?
                );
            }
        }
    }
    println!(
        "{} passed, {} failed in {} s",
        total - failed.len(),
        failed.len(),
        start.elapsed().as_secs()
    );
    ensure!(failed.is_empty(), "failed: {}", failed.join(", "));
    Ok(())
}

fn last_lines(log: &Path, count: usize) -> Result<String> {
    let bytes = fs::read(log)?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<_> = text.lines().collect();
    Ok(lines[lines.len().saturating_sub(count)..].join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_corpus_test_and_its_inputs() {
        let source = "#[test]\n#[ignore = \"needs A and B: cargo xtask corpus\"]\nasync fn one() {}\n#[ignore]\nfn two() {}";
        assert_eq!(
            marked_in(source),
            [("one".to_owned(), vec!["A".to_owned(), "B".to_owned()])].into()
        );
    }

    #[test]
    fn every_input_that_a_test_needs_is_known() {
        let mut marked = CorpusTests::new();
        ["tests", "examples", "raftkv"]
            .iter()
            .for_each(|directory| find_marked(&root().join(directory), &mut marked).unwrap());
        assert!(marked.len() > 10, "{marked:?}");
        for (test, needs) in &marked {
            assert!(
                needs.iter().all(|name| inputs::is_known(name)),
                "{test} needs {needs:?}: see corpus/inputs.rs"
            );
        }
    }
}
