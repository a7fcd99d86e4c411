//! `cargo xtask mutants`: mutation testing. Activates the bugs listed in `mutants.toml` one at a time, and checks that
//! a test detects each of them.
//!
//! Most mutants are *switched*: one build contains them all, and each costs only a test run. The others are *rebuilt*.

mod executable;
mod list;
mod outcome;
mod sources;
mod switches;
mod trial;

use std::collections::btree_map::{BTreeMap, Entry};
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use self::executable::Executable;
use self::list::{LIST, Mutant};
pub(crate) use self::outcome::MutantOutcome;
use self::sources::is_switched;
pub(crate) use self::sources::{TARGET, in_copy};

/// The arguments of `cargo xtask mutants`.
#[derive(clap::Args)]
pub(crate) struct Mutants {
    /// Run only the mutants whose name or file contains one of these strings [default: all]
    #[arg(value_name = "NAME-PART")]
    parts: Vec<String>,
    /// Run only the mutants whose `found-by` starts with this, such as "-p mpcal-runtime --lib"
    #[arg(long, value_name = "START", allow_hyphen_values = true)]
    found_by: Option<String>,
    /// Run only the mutants that share one build
    #[arg(long, conflicts_with = "rebuilt")]
    switched: bool,
    /// Run only the mutants that each need a build
    #[arg(long)]
    rebuilt: bool,
    /// Skip this many of the selected mutants, to continue an interrupted run
    #[arg(long, value_name = "N", default_value_t = 0)]
    skip: usize,
}

impl Mutants {
    /// Tests the selected mutants. Returns `Err` if a mutant does not compile or survives without a documented reason.
    pub(crate) fn run(&self) -> Result<()> {
        let all = list::read()?;
        let mutants = self.select(&all)?;

        // Unselected mutants get switches too, so that another selection reuses the build.
        sources::copy_with_switches(&all)?;

        let executables = build(&mutants)?;
        let executable = |mutant: &Mutant| &executables[&mutant.found_by.target];

        let mut limits = BTreeMap::new();
        for mutant in &mutants {
            if let Entry::Vacant(limit) = limits.entry((&mutant.found_by, mutant.seeds)) {
                println!("without a mutant: cargo test {}", mutant.found_by);
                limit.insert(trial::baseline(executable(mutant), mutant)?);
            }
        }

        test_each(&mutants, |mutant| {
            match limits[&(&mutant.found_by, mutant.seeds)] {
                Some(limit) if is_switched(mutant) => {
                    trial::switched(executable(mutant), mutant, limit)
                }
                Some(limit) => trial::rebuilt(executable(mutant), mutant, limit),
                None => Ok(MutantOutcome::BrokenTest),
            }
        })
    }

    fn select<'a>(&self, all: &'a [Mutant]) -> Result<Vec<&'a Mutant>> {
        let start = self.found_by.as_deref().unwrap_or_default();
        let mut mutants: Vec<_> = all
            .iter()
            .filter(|mutant| mutant.matches(&self.parts))
            .filter(|mutant| mutant.found_by.to_string().starts_with(start))
            .collect();
        if self.switched || self.rebuilt {
            mutants.retain(|mutant| is_switched(mutant) == self.switched);
        }

        ensure!(
            !mutants.is_empty(),
            "no mutant in {LIST} matches these arguments"
        );
        ensure!(
            self.skip < mutants.len(),
            "`--skip {}` leaves none of the {} mutants",
            self.skip,
            mutants.len()
        );

        // Rebuilt mutants come last, because each of them overwrites the shared executables.
        mutants.sort_by_cached_key(|mutant| !is_switched(mutant));
        Ok(mutants.split_off(self.skip))
    }
}

/// Builds the tests of `mutants`, and returns the executable of each target.
fn build(mutants: &[&Mutant]) -> Result<BTreeMap<String, Executable>> {
    let mut executables = BTreeMap::new();
    for mutant in mutants {
        let executable = match executables.entry(mutant.found_by.target.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                println!("building {}", entry.key());
                let executable = Executable::build(entry.key())?.with_context(|| {
                    format!("the build failed: if a mutant is the cause, correct it in {LIST} or set `rebuild = true`")
                })?;
                entry.insert(executable)
            }
        };

        // A simulation's failing seed is repeated without the mutant, which must not take another build.
        if mutant.seeds.is_some() {
            executable.preserve()?;
        }
    }
    Ok(executables)
}

/// Tests the mutants whose name or file contains one of `parts` with the fuzzer `test`, which takes the selections of
/// their models. The sources have no switches, so `test` must build them each time.
pub(crate) fn run_with(
    parts: &[String],
    test: impl Fn(&[String]) -> Result<MutantOutcome>,
) -> Result<()> {
    let all = list::read()?;
    let mutants: Vec<_> = all
        .iter()
        .filter(|mutant| mutant.matches(parts) && mutant.fuzzed_with.is_some())
        .collect();
    ensure!(
        !mutants.is_empty(),
        "no mutant with `fuzzed-with` in {LIST} matches {parts:?}"
    );

    sources::copy(&BTreeMap::new())?;

    let selection = |mutant: &Mutant| mutant.fuzzed_with.as_deref().unwrap_or_default().join("\n");
    let selections: Vec<_> = mutants.iter().copied().map(selection).collect();

    println!("without a mutant:");
    ensure!(
        matches!(test(&selections)?, MutantOutcome::Survived(_)),
        "the test does not pass without a mutant"
    );
    test_each(&mutants, |mutant| {
        sources::with_applied(mutant, || test(&[selection(mutant)]))
    })
}

fn test_each(mutants: &[&Mutant], test: impl Fn(&Mutant) -> Result<MutantOutcome>) -> Result<()> {
    let mut outcomes = Vec::new();
    let started = Instant::now();
    for (n, mutant) in mutants.iter().enumerate() {
        let outcome = test(mutant).with_context(|| mutant.name.clone())?;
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

fn table(mutants: &[&Mutant], outcomes: &[MutantOutcome]) -> String {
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
