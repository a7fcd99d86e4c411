//! Mistakes that somebody could make here, one at a time, and whether the tests notice. In: the list in `mutants.toml`.
//! Sources are changed in a copy only.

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

/// The copy of the sources, and what is built of it. Both stay, so that the next run compiles little.
const SOURCES: &str = "target/mutants/sources";
const TARGET: &str = "target/mutants/target";

/// How many seconds a test may take, because a mutant may make it run forever; and how many more for each seed.
const LIMIT: u32 = 60;
const LIMIT_PER_SEED: u32 = 10;

#[derive(clap::Args)]
pub struct Mutants {
    /// Only mutants with this in their name or their file; all if there is nothing here
    #[arg(value_name = "NAME-PART")]
    parts: Vec<String>,
}

#[derive(Deserialize)]
struct List {
    mutant: Vec<Mutant>,
}

/// A mistake.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Mutant {
    /// What is wrong.
    name: String,
    file: PathBuf,
    /// What is there once.
    text: String,
    /// What is there instead.
    becomes: String,
    /// The test that must notice: what `cargo test` is given.
    found_by: String,
    /// How many seeds a simulation gets to notice, if it needs more than usual.
    seeds: Option<u32>,
    /// Why no test can.
    survives: Option<String>,
}

/// What became of a mutant.
enum Fate {
    Found(String),
    Survived(Option<String>),
    DoesNotCompile,
}

impl Mutants {
    /// Tries the mutants; fails if one survives without a reason.
    pub fn run(&self) -> Result<()> {
        let mutants = self.chosen()?;
        copy_sources()?;
        check(&mutants)?;
        let (mut fates, started) = (Vec::new(), Instant::now());
        for (n, mutant) in mutants.iter().enumerate() {
            let fate = mutant.fate().with_context(|| mutant.name.clone())?;
            println!("{}/{} {}: {fate}", n + 1, mutants.len(), mutant.name);
            fates.push(fate);
        }
        println!("\n{}\nin {} min", table(&mutants, &fates), started.elapsed().as_secs().div_ceil(60));
        ensure!(fates.iter().all(Fate::is_fine), "the tests miss something, or {LIST} is wrong");
        Ok(())
    }

    fn chosen(&self) -> Result<Vec<Mutant>> {
        let List { mutant: mut mutants } = toml::from_str(&fs::read_to_string(root().join(LIST))?).context(LIST)?;
        let is_in =
            |part: &String, mutant: &Mutant| mutant.name.contains(part) || mutant.file.to_string_lossy().contains(part);
        mutants.retain(|mutant| self.parts.is_empty() || self.parts.iter().any(|part| is_in(part, mutant)));
        ensure!(!mutants.is_empty(), "no mutant in {LIST} has such a name or file");
        Ok(mutants)
    }
}

/// Fails now, and not after an hour, if the list is wrong, or a test fails without any mutant.
fn check(mutants: &[Mutant]) -> Result<()> {
    mutants.iter().try_for_each(|mutant| mutant.mutated().map(drop))?;
    for test in mutants.iter().map(|mutant| &mutant.found_by).collect::<BTreeSet<_>>() {
        println!("without a mutant: cargo test {test}");
        let output = said(&mut cargo_test(test, None))?;
        ensure!(output.is_good && output.text.contains(" ... ok"), "it does not pass:\n{}", output.text);
    }
    Ok(())
}

impl Mutant {
    /// The text of its file before and after.
    fn mutated(&self) -> Result<(String, String)> {
        let text = fs::read_to_string(root().join(SOURCES).join(&self.file)).with_context(|| self.name.clone())?;
        let count = text.matches(&self.text).count();
        ensure!(count == 1, "{}: its text is {count} times in {}, not once", self.name, self.file.display());
        let mutated = text.replace(&self.text, &self.becomes);
        Ok((text, mutated))
    }

    /// Makes the mistake in the copy, and takes it back.
    fn fate(&self) -> Result<Fate> {
        let path = root().join(SOURCES).join(&self.file);
        let (text, mutated) = self.mutated()?;
        fs::write(&path, mutated)?;
        let fate = self.tested();
        fs::write(&path, text)?;
        fate
    }

    fn tested(&self) -> Result<Fate> {
        let built = said(cargo_test(&self.found_by, None).arg("--no-run"))?;
        if !built.is_good {
            eprintln!("{}", built.text);
            return Ok(Fate::DoesNotCompile);
        }
        let tested = said(&mut cargo_test(&self.found_by, self.seeds))?;
        if tested.is_good {
            return Ok(Fate::Survived(self.survives.clone()));
        }
        let failed = tested.text.lines().filter_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"));
        let failed: Vec<_> = failed.filter_map(|name| name.rsplit("::").next()).collect();
        // It did not come to the end of a test.
        let ended = || format!("`{}`, which hangs or dies", self.found_by);
        let by = if failed.is_empty() { ended() } else { failed.join(", ") };
        let seed = tested.text.lines().find(|line| line.starts_with("seed ") && line.contains(" fails after "));
        Ok(match seed {
            Some(seed) => Fate::Found(format!("{by}: {seed}")),
            // A simulation that has run out of time has found nothing.
            None if self.seeds.is_some() && failed.is_empty() => Fate::Survived(self.survives.clone()),
            None => Fate::Found(by),
        })
    }
}

impl Fate {
    fn is_fine(&self) -> bool {
        matches!(self, Self::Found(_) | Self::Survived(Some(_)))
    }
}

impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Found(by) => write!(f, "found by {by}"),
            Self::Survived(Some(reason)) => write!(f, "survives: {reason}"),
            Self::Survived(None) => f.write_str("SURVIVED"),
            Self::DoesNotCompile => f.write_str("DOES NOT COMPILE"),
        }
    }
}

fn table(mutants: &[Mutant], fates: &[Fate]) -> String {
    let width = mutants.iter().map(|mutant| mutant.name.len()).max().unwrap_or_default();
    let lines = mutants.iter().zip(fates).map(|(mutant, fate)| format!("{:width$}  {fate}\n", mutant.name));
    lines.collect()
}

/// Runs tests of the copy.
fn cargo_test(arguments: &str, seeds: Option<u32>) -> Command {
    let limit = LIMIT + LIMIT_PER_SEED * seeds.unwrap_or(0);
    let mut test = cargo("test --locked --config");
    test.arg(format!("target.'cfg(unix)'.runner=['timeout', '--signal=KILL', '{limit}']"));
    test.args(arguments.split_whitespace());
    if let Some(seeds) = seeds {
        test.env("SIMULATIONS", seeds.to_string()).env("SHRINKING", "0");
    }
    test.current_dir(root().join(SOURCES)).env("CARGO_TARGET_DIR", root().join(TARGET));
    test
}

struct Said {
    is_good: bool,
    text: String,
}

/// Runs a command that need not end well.
fn said(command: &mut Command) -> Result<Said> {
    let output = command.output().context("cannot run cargo")?;
    let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
    Ok(Said { is_good: output.status.success(), text })
}

/// Makes the copy what the repository is, also after a run that was interrupted. What is equal is not written, or it would
/// be compiled anew.
fn copy_sources() -> Result<()> {
    let copy = root().join(SOURCES);
    fs::create_dir_all(&copy)?;
    for name in files(root(), "ls-files -z --cached --others --exclude-standard")? {
        let (from, to) = (root().join(&name), copy.join(&name));
        if from.is_file() && fs::read(&from)? != fs::read(&to).unwrap_or_default() {
            fs::create_dir_all(to.parent().context("a file is in a directory")?)?;
            fs::copy(&from, &to)?;
        }
    }
    let own = files(&copy, "--work-tree=. ls-files -z --cached --others")?;
    for name in own.iter().filter(|name| !root().join(name).is_file() && copy.join(name).is_file()) {
        fs::remove_file(copy.join(name))?;
    }
    Ok(())
}

/// The names of files that git lists.
fn files(directory: &Path, arguments: &str) -> Result<Vec<PathBuf>> {
    let listed = command("git", arguments).current_dir(directory).output().context("cannot run git")?;
    ensure!(listed.status.success(), "git {arguments}: {}", String::from_utf8_lossy(&listed.stderr));
    let names = String::from_utf8(listed.stdout)?;
    Ok(names.split_terminator('\0').map(PathBuf::from).collect())
}
