//! `cargo xtask mutants`: mutation testing. Injects the bugs listed in `mutants.toml` one at a time, and checks that a
//! test detects each of them.
//!
//! The mutations are applied only to a copy of the sources.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{ensure, Context, Result};
use serde::Deserialize;

use crate::repository::{cargo, command, root};

const LIST: &str = "xtask/mutants.toml";

/// The directory for the copy of the sources. It is preserved between runs, so that the next run compiles little.
const SOURCES: &str = "target/mutants/sources";
/// The cargo target directory for the copy of the sources. It is also preserved between runs.
pub(crate) const TARGET: &str = "target/mutants/target";

/// The time limit for a test, in seconds. A mutant may make a test run forever.
const LIMIT: u32 = 180;
/// The additional time that a test gets for each simulation seed, in seconds.
const LIMIT_PER_SEED: u32 = 10;

/// The arguments of `cargo xtask mutants`.
#[derive(clap::Args)]
pub(crate) struct Mutants {
    /// Run only the mutants whose name or file contains one of these strings [default: all]
    #[arg(value_name = "NAME-PART")]
    parts: Vec<String>,
    /// Skip this many of the selected mutants, to continue an interrupted run
    #[arg(long, value_name = "N", default_value_t = 0)]
    skip: usize,
}

#[derive(Deserialize)]
struct List {
    mutant: Vec<Mutant>,
}

/// A deliberate bug: a text replacement in one source file, and the test that must detect it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Mutant {
    /// A description of the bug.
    name: String,
    file: PathBuf,
    /// The text to replace, which must occur exactly once in `file`.
    text: String,
    /// The replacement for `text`.
    becomes: String,
    /// The `cargo test` arguments that select the test that must detect the bug.
    found_by: String,
    /// The texts that a generated model needs to expose the bug, if the deployment fuzzer can detect it.
    fuzzed_with: Option<Vec<String>>,
    /// The number of seeds for a simulation test, if detecting the bug takes more than the default.
    seeds: Option<u32>,
    /// The reason why no test can detect the bug, if the mutant is expected to survive.
    survives: Option<String>,
}

/// The result of testing a mutant.
pub(crate) enum MutantOutcome {
    /// A test detected the mutant. The string names the test.
    Killed(String),
    /// No test detected the mutant. The string is the reason from `mutants.toml`, if that is expected.
    Survived(Option<String>),
    DoesNotCompile,
    /// The test fails without the mutant too, so it cannot detect anything.
    BrokenTest,
}

impl Mutants {
    /// Tests the selected mutants. Returns `Err` if a mutant does not compile or survives without a documented reason.
    pub(crate) fn run(&self) -> Result<()> {
        let mutants = self.selected()?;
        copy_sources()?;

        let broken = broken_tests(&mutants)?;
        test_each(&mutants, |mutant| {
            if broken.contains(mutant.found_by.as_str()) {
                return Ok(MutantOutcome::BrokenTest);
            }
            mutant.build_and_test()
        })
    }

    fn selected(&self) -> Result<Vec<Mutant>> {
        let List {
            mutant: mut mutants,
        } = toml::from_str(&fs::read_to_string(root().join(LIST))?).context(LIST)?;
        let is_in = |part: &String, mutant: &Mutant| {
            mutant.name.contains(part) || mutant.file.to_string_lossy().contains(part)
        };
        mutants.retain(|mutant| {
            self.parts.is_empty() || self.parts.iter().any(|part| is_in(part, mutant))
        });
        ensure!(
            !mutants.is_empty(),
            "no mutant in {LIST} has a name or file that contains any of {:?}",
            self.parts
        );
        ensure!(
            self.skip < mutants.len(),
            "`--skip {}` leaves none of the {} mutants",
            self.skip,
            mutants.len()
        );
        Ok(mutants.split_off(self.skip))
    }
}

/// Tests the mutants whose name or file contains one of `parts` with the fuzzer `test`, which takes the selections of
/// their models.
pub(crate) fn run_with(
    parts: &[String],
    test: impl Fn(&[String]) -> Result<MutantOutcome>,
) -> Result<()> {
    let mut mutants = Mutants {
        parts: parts.to_vec(),
        skip: 0,
    }
    .selected()?;
    mutants.retain(|mutant| mutant.fuzzed_with.is_some());
    ensure!(
        !mutants.is_empty(),
        "none of these mutants has `fuzzed-with` in {LIST}"
    );

    copy_sources()?;
    mutants
        .iter()
        .try_for_each(|mutant| mutant.mutated().map(drop))?;

    let selection = |mutant: &Mutant| mutant.fuzzed_with.as_deref().unwrap_or_default().join("\n");
    let selections: Vec<_> = mutants.iter().map(selection).collect();

    println!("without a mutant:");
    ensure!(
        matches!(test(&selections)?, MutantOutcome::Survived(_)),
        "the test does not pass without a mutant"
    );
    test_each(&mutants, |mutant| test(&[selection(mutant)]))
}

fn test_each(mutants: &[Mutant], test: impl Fn(&Mutant) -> Result<MutantOutcome>) -> Result<()> {
    let mut outcomes = Vec::new();
    let started = Instant::now();
    for (n, mutant) in mutants.iter().enumerate() {
        let outcome = mutant.test(&test).with_context(|| mutant.name.clone())?;
        println!("{}/{} {}: {outcome}", n + 1, mutants.len(), mutant.name);
        outcomes.push(outcome);
    }
    println!(
        "\n{}\nin {} min",
        table(mutants, &outcomes),
        started.elapsed().as_secs().div_ceil(60)
    );
    ensure!(
        outcomes.iter().all(MutantOutcome::is_acceptable),
        "a mutant survived or could not be tested: add a test, or fix {LIST}"
    );
    Ok(())
}

/// Returns the tests that do not pass on the unmodified sources, and prints their output. Returns `Err` if a mutation
/// does not apply.
fn broken_tests(mutants: &[Mutant]) -> Result<BTreeSet<&str>> {
    let mut tests = BTreeSet::new();
    for mutant in mutants {
        mutant.mutated()?;
        tests.insert(mutant.found_by.as_str());
    }

    let mut broken = BTreeSet::new();
    for test in tests {
        println!("without a mutant: cargo test {test}");
        let output = capture(&mut cargo_test(test, None))?;
        if !(output.success && output.text.contains(" ... ok")) {
            println!("FAILED, or selected no test:\n{}", output.text);
            broken.insert(test);
        }
    }
    Ok(broken)
}

impl Mutant {
    /// Returns the text of the mutant's file before and after the mutation.
    fn mutated(&self) -> Result<(String, String)> {
        let text = fs::read_to_string(root().join(SOURCES).join(&self.file))
            .with_context(|| self.name.clone())?;
        let count = text.matches(&self.text).count();
        ensure!(
            count == 1,
            "{}: `text` occurs {count} times in {}, but must occur once",
            self.name,
            self.file.display()
        );
        let mutated = text.replace(&self.text, &self.becomes);
        Ok((text, mutated))
    }

    /// Applies the mutation to the copy of the sources, runs the test, and restores the file.
    fn test(&self, test: impl Fn(&Self) -> Result<MutantOutcome>) -> Result<MutantOutcome> {
        let path = root().join(SOURCES).join(&self.file);
        let (text, mutated) = self.mutated()?;
        fs::write(&path, mutated)?;
        let outcome = test(self);
        fs::write(&path, text)?;
        outcome
    }

    fn build_and_test(&self) -> Result<MutantOutcome> {
        let built = capture(cargo_test(&self.found_by, None).arg("--no-run"))?;
        if !built.success {
            eprintln!("{}", built.text);
            return Ok(MutantOutcome::DoesNotCompile);
        }
        let output = capture(&mut cargo_test(&self.found_by, self.seeds))?;
        if output.success {
            return Ok(MutantOutcome::Survived(self.survives.clone()));
        }
        let failed = output
            .text
            .lines()
            .filter_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"));
        let failed: Vec<_> = failed.filter_map(|name| name.rsplit("::").next()).collect();
        // If no test is reported as failed, the test binary timed out or crashed.
        let aborted = || format!("`{}`, which hangs or crashes", self.found_by);
        let by = if failed.is_empty() {
            aborted()
        } else {
            failed.join(", ")
        };
        let seed = output
            .text
            .lines()
            .find(|line| line.starts_with("seed ") && line.contains(" fails after "));
        Ok(match seed {
            Some(seed) => MutantOutcome::Killed(format!("{by}: {seed}")),
            // A simulation that timed out has not detected the bug.
            None if self.seeds.is_some() && failed.is_empty() => {
                MutantOutcome::Survived(self.survives.clone())
            }
            None => MutantOutcome::Killed(by),
        })
    }
}

impl MutantOutcome {
    fn is_acceptable(&self) -> bool {
        matches!(self, Self::Killed(_) | Self::Survived(Some(_)))
    }
}

impl fmt::Display for MutantOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Killed(by) => write!(f, "killed by {by}"),
            Self::Survived(Some(reason)) => write!(f, "survives: {reason}"),
            Self::Survived(None) => f.write_str("SURVIVED"),
            Self::DoesNotCompile => f.write_str("DOES NOT COMPILE"),
            Self::BrokenTest => f.write_str("THE TEST DOES NOT PASS WITHOUT THE MUTANT"),
        }
    }
}

fn table(mutants: &[Mutant], outcomes: &[MutantOutcome]) -> String {
    let width = mutants
        .iter()
        .map(|mutant| mutant.name.len())
        .max()
        .unwrap_or_default();
    let lines = mutants
        .iter()
        .zip(outcomes)
        .map(|(mutant, outcome)| format!("{:width$}  {outcome}\n", mutant.name));
    lines.collect()
}

/// Returns a `cargo test` command that runs full-size tests in the copy of the sources, with a time limit.
fn cargo_test(arguments: &str, seeds: Option<u32>) -> Command {
    let limit = LIMIT + LIMIT_PER_SEED * seeds.unwrap_or(0);
    let mut test = cargo("test --locked --config");
    test.arg(format!(
        "target.'cfg(unix)'.runner=['timeout', '--signal=KILL', '{limit}']"
    ));
    test.args(arguments.split_whitespace());
    // By default the slow tests check only a sample of their inputs, which may miss the mutant.
    test.env("MPCAL_NIGHTLY", "1").env("SEEDS", "700");
    // A mutant changes one function, and release builds are not incremental by default.
    test.env("CARGO_INCREMENTAL", "1");
    if let Some(seeds) = seeds {
        test.env("MPCAL_SIMULATIONS", seeds.to_string())
            .env("MPCAL_SHRINKING", "0");
    }
    in_copy(&mut test);
    test
}

/// Makes a cargo command work on the copy of the sources.
pub(crate) fn in_copy(cargo: &mut Command) -> &mut Command {
    cargo
        .current_dir(root().join(SOURCES))
        .env("CARGO_TARGET_DIR", root().join(TARGET))
}

struct CapturedOutput {
    success: bool,
    text: String,
}

/// Runs a command and captures its output. A non-zero exit status is not an error.
fn capture(command: &mut Command) -> Result<CapturedOutput> {
    let output = command.output().context("cannot run cargo")?;
    let text = [output.stdout, output.stderr]
        .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        .concat();
    Ok(CapturedOutput {
        success: output.status.success(),
        text,
    })
}

/// Synchronizes the copy of the sources with the repository, which also undoes a mutation left by an interrupted run.
/// Unchanged files are not written, so that cargo does not recompile them.
fn copy_sources() -> Result<()> {
    let copy = root().join(SOURCES);
    fs::create_dir_all(&copy)?;
    for name in files(root(), "ls-files -z --cached --others --exclude-standard")? {
        let from = root().join(&name);
        let to = copy.join(&name);
        if from.is_file() && fs::read(&from)? != fs::read(&to).unwrap_or_default() {
            fs::create_dir_all(to.parent().context("a file is in a directory")?)?;
            fs::copy(&from, &to)?;
        }
    }
    let copied = files(&copy, "--work-tree=. ls-files -z --cached --others")?;
    for name in copied
        .iter()
        .filter(|name| !root().join(name).is_file() && copy.join(name).is_file())
    {
        fs::remove_file(copy.join(name))?;
    }
    Ok(())
}

/// Runs git with `arguments` in `directory`, and returns the NUL-separated paths that it prints.
fn files(directory: &Path, arguments: &str) -> Result<Vec<PathBuf>> {
    let listed = command("git", arguments)
        .current_dir(directory)
        .output()
        .context("cannot run git")?;
    ensure!(
        listed.status.success(),
        "git {arguments}: {}",
        String::from_utf8_lossy(&listed.stderr)
    );
    let names = String::from_utf8(listed.stdout)?;
    Ok(names.split_terminator('\0').map(PathBuf::from).collect())
}
