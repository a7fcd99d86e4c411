//! The step `seeded-bugs`: compares simulation with TLC's on bugs that are seeded in published specifications.
//!
//! A checker's result for a bug is its median run, so it finds a bug if more than half of the seeds do. TLC's misses
//! take most of the time, so its remaining seeds are skipped once they cannot change its result.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;

use super::catalog::Catalog;
use super::model::Model;
use super::ratios::Ratios;
use super::session::{Row, Session, print_list};
use super::simulation::Simulation;
use super::speed::provenance;
use crate::compare_tlc::median;

const DEFAULT_SECONDS: u64 = 120;

/// The longest run on a specification without a bug.
const CONTROL_LIMIT: Duration = Duration::from_secs(20);

/// The runs of both checkers on one model, one for each seed.
struct Comparison {
    name: String,
    ours: Vec<Simulation>,
    tlc: Vec<Simulation>,
}

impl Comparison {
    fn measure(
        session: &Session<'_>,
        model: &Model,
        seeds: impl Iterator<Item = u64>,
        limit: Duration,
    ) -> Result<Self> {
        let mut comparison = Self {
            name: model.name.clone(),
            ours: Vec::new(),
            tlc: Vec::new(),
        };

        for seed in seeds {
            let mut ours = Simulation::ours(&session.checkers, model, seed, limit)?;
            ours.confirm_failure(session, model)?;
            println!("{}, seed {seed}: {ours}", model.name);
            comparison.ours.push(ours);

            if !comparison.has_tlc_missed(session) {
                let tlc = Simulation::tlc(&session.checkers, model, seed, limit)?;
                println!("{}, seed {seed}, TLC: {tlc}", model.name);
                comparison.tlc.push(tlc);
            }
        }
        Ok(comparison)
    }

    /// Returns `true` if TLC has missed the bug with most seeds, or with all of the first `--tlc-misses`.
    fn has_tlc_missed(&self, session: &Session<'_>) -> bool {
        let miss_count = self.tlc.iter().filter(|run| run.is_clean()).count();
        let is_majority = 2 * miss_count > session.seeds().count();
        let is_given_up =
            miss_count == self.tlc.len() && session.options.tlc_misses == Some(miss_count as u64);
        is_majority || is_given_up
    }

    fn runs(&self) -> impl Iterator<Item = &Simulation> {
        self.ours.iter().chain(&self.tlc)
    }
}

pub(super) fn run(session: &Session<'_>) -> Result<Vec<Row>> {
    let catalog = Catalog::read()?;
    let limit = session.limit(DEFAULT_SECONDS);

    // Seed all bugs first, so that an edit that no longer applies fails at once.
    let mut bugs = Vec::new();
    for bug in &catalog.bugs {
        bugs.push((bug, catalog.mutant(session, bug)?));
    }
    session.select(&mut bugs, |(bug, _)| &bug.name)?;

    // Runs that find a bug can be too short to time steps, so the rates come from the originals.
    let specs: BTreeSet<_> = bugs.iter().map(|(bug, _)| &bug.spec).collect();
    let mut sound_specs = BTreeSet::new();
    let mut rates = Ratios::default();
    for spec in specs {
        let original = catalog.original(session, spec)?;
        let seeds = session.seeds().take(1);
        let control = Comparison::measure(session, &original, seeds, limit.min(CONTROL_LIMIT))?;
        if !control.runs().all(Simulation::is_clean) {
            continue;
        }

        sound_specs.insert(spec);
        let tlc_rate = control.tlc[0].steps_per_second();
        if tlc_rate > 0.0 {
            rates.push(spec, control.ours[0].steps_per_second() / tlc_rate);
        }
    }

    let mut comparisons = Vec::new();
    let mut invalid = Vec::new();
    for (bug, model) in &bugs {
        if !sound_specs.contains(&bug.spec) {
            invalid.push(format!("{}: the unmodified specification fails", bug.name));
            continue;
        }

        let comparison = Comparison::measure(session, model, session.seeds(), limit)?;
        let failure = comparison.runs().find_map(|run| run.failure.clone());
        match failure {
            Some(failure) => invalid.push(format!("{}: {failure}", bug.name)),
            None => comparisons.push(comparison),
        }
    }

    print_table(&comparisons);
    print_list("Invalid bugs", &invalid);
    Ok(vec![
        detection_row(&comparisons, invalid.len()),
        length_row(&comparisons),
        Row {
            subject: "steps a second on the unmodified specifications",
            target: "never below TLC's",
            measured: rates.median_and_lowest(),
            is_correct: true,
            is_fast: rates.all(|ratio| ratio >= 1.0),
        },
    ])
}

fn median_run(runs: &[Simulation]) -> &Simulation {
    median(runs.iter().collect(), |run| run.seconds_to_find())
}

fn print_table(comparisons: &[Comparison]) {
    let cells = |runs: &[Simulation]| {
        let found_count = runs.iter().filter(|run| run.trace_length.is_some()).count();
        format!("{found_count} of {} | {}", runs.len(), median_run(runs))
    };

    println!("\n| bug | mpcal-build finds | median run | TLC finds | median run |");
    println!("{}|", "| --- ".repeat(5));
    for Comparison { name, ours, tlc } in comparisons {
        println!("| {name} | {} | {} |", cells(ours), cells(tlc));
    }
}

fn detection_row(comparisons: &[Comparison], invalid_count: usize) -> Row {
    let is_found = |runs: &[Simulation]| median_run(runs).trace_length.is_some();
    let (easy, hard): (Vec<_>, Vec<_>) = comparisons.iter().partition(|bug| is_found(&bug.tlc));
    let easy_found_count = easy.iter().filter(|bug| is_found(&bug.ours)).count();
    let hard_found_count = hard.iter().filter(|bug| is_found(&bug.ours)).count();

    let mut speedups = Ratios::default();
    for bug in &easy {
        let our_seconds = median_run(&bug.ours).seconds_to_find();
        let tlc_seconds = median_run(&bug.tlc).seconds_to_find();
        speedups.push(&bug.name, tlc_seconds / our_seconds);
    }

    let tlc_runs = comparisons.iter().flat_map(|bug| &bug.tlc);
    Row {
        subject: "seeded bugs",
        target: "all that TLC finds, at a median of 20 × its speed; half of those that it misses",
        measured: format!(
            "{easy_found_count} of the {} that TLC finds: {}; {hard_found_count} of the {} that it misses; \
             {invalid_count} invalid; {}",
            easy.len(),
            speedups.median_and_lowest(),
            hard.len(),
            provenance(tlc_runs.map(|run| &run.outcome))
        ),
        is_correct: invalid_count == 0,
        is_fast: easy_found_count == easy.len()
            && speedups.median().is_none_or(|ratio| ratio >= 20.0)
            && 2 * hard_found_count >= hard.len(),
    }
}

/// Compares our longest counterexample for each bug with the shortest of any run. The true minimum may be lower.
fn length_row(comparisons: &[Comparison]) -> Row {
    // Shrinking keeps the kind of a finding, and an evaluation error may need more steps than a violation.
    let length = |run: &Simulation| run.trace_length.filter(|_| !run.is_undefined);

    let mut ratios = Ratios::default();
    for bug in comparisons {
        let longest = bug.ours.iter().filter_map(length).max();
        let shortest = bug.runs().filter_map(length).min();
        if let Some((longest, shortest)) = longest.zip(shortest) {
            ratios.push(&bug.name, longest as f64 / shortest as f64);
        }
    }

    Row {
        subject: "shrunk counterexamples",
        target: "at most 1.5 × the shortest that any run found",
        measured: ratios.median_and_highest(),
        is_correct: true,
        is_fast: ratios.all(|ratio| ratio <= 1.5),
    }
}
