//! The steps of `cargo xtask corpus` that hold the model checker to its targets for reach, correctness and speed.
//!
//! Each step runs executables on a copy of a checkout, prints one line per model, and ends with its figures and misses.
//! A missed correctness target fails the task. A missed speed target is only reported, because times vary.

mod catalog;
mod checkers;
mod etcd_trace;
mod examples;
mod junit;
mod liveness;
mod long_searches;
mod model;
mod mutate;
mod mutations;
mod outcome;
mod own_models;
mod patch;
mod planted_bugs;
mod ratios;
mod reductions;
mod replay;
mod seeded_bugs;
mod session;
mod simulation;
mod speed;
mod tlc_tests;
mod tokens;

use std::path::Path;

use anyhow::{Result, ensure};

pub(super) use self::session::Options;
use self::session::Session;
use super::inputs::{
    self, COMMUNITY, EXAMPLES, KAFKA_SPECS, LIBRARY, OVERRIDES, PGO, PINGCAP_SPECS, RAFT,
    RAFT_SPECS, TLA_MC, TLAPLUS,
};

/// A comparison that yields rows of the table of targets.
#[derive(Clone, Copy, clap::ValueEnum)]
pub(super) enum Step {
    Examples,
    TlcTests,
    Mutations,
    Speed,
    Large,
    Liveness,
    LivenessMemory,
    EtcdTrace,
    OwnModels,
    SeededBugs,
    PlantedBugs,
    LongSearches,
    ReducedExamples,
}

impl Step {
    /// Returns the names of the inputs that the step needs.
    fn needs(self) -> &'static [&'static str] {
        match self {
            Self::Examples | Self::Mutations | Self::Large | Self::Liveness => {
                &[EXAMPLES, LIBRARY, OVERRIDES, COMMUNITY]
            }
            Self::TlcTests => &[TLAPLUS, LIBRARY, OVERRIDES, COMMUNITY],
            Self::Speed => &[EXAMPLES, LIBRARY, OVERRIDES, COMMUNITY, TLA_MC],
            Self::EtcdTrace => &[RAFT, LIBRARY, OVERRIDES, COMMUNITY],
            Self::OwnModels => &[PGO],
            Self::SeededBugs | Self::LongSearches => &[
                RAFT_SPECS,
                KAFKA_SPECS,
                PINGCAP_SPECS,
                LIBRARY,
                OVERRIDES,
                COMMUNITY,
            ],
            Self::LivenessMemory | Self::PlantedBugs | Self::ReducedExamples => &[],
        }
    }
}

/// Runs the steps, and prints the table of targets.
pub(super) fn run(
    steps: &[Step],
    options: &Options,
    checkouts: &Path,
    job_count: usize,
) -> Result<()> {
    let paths = inputs::locate(
        checkouts,
        steps.iter().flat_map(|step| step.needs()).copied(),
    )?;
    let session = Session::new(options, paths, job_count)?;
    let mut rows = Vec::new();
    for step in steps {
        let step_rows = match step {
            Step::Examples => vec![examples::run(&session)?],
            Step::TlcTests => vec![tlc_tests::run(&session)?],
            Step::Mutations => vec![mutations::run(&session)?],
            Step::Speed => vec![speed::run(&session)?],
            Step::Large => vec![speed::run_large(&session)?],
            Step::Liveness => vec![liveness::run(&session)?],
            Step::LivenessMemory => vec![liveness::run_memory(&session)?],
            Step::EtcdTrace => vec![etcd_trace::run(&session)?],
            Step::OwnModels => vec![own_models::run(&session)?],
            Step::SeededBugs => seeded_bugs::run(&session)?,
            Step::PlantedBugs => planted_bugs::run(&session)?,
            Step::LongSearches => long_searches::run(&session)?,
            Step::ReducedExamples => vec![reductions::run(&session)?],
        };
        for row in step_rows {
            println!("\n{}: {}\n", row.subject, row.measured);
            rows.push(row);
        }
    }
    println!("| what | target | measured | met |\n| --- | --- | --- | --- |");
    for row in &rows {
        let met = if row.is_correct && row.is_fast {
            "yes"
        } else {
            "no"
        };
        println!(
            "| {} | {} | {} | {met} |",
            row.subject, row.target, row.measured
        );
    }
    if !options.only.is_empty() {
        println!(
            "These figures cover only the models that match {:?}.",
            options.only
        );
    }
    let missed: Vec<_> = rows
        .iter()
        .filter(|row| !row.is_correct)
        .map(|row| row.subject)
        .collect();
    ensure!(
        missed.is_empty(),
        "a correctness target is missed for {}",
        missed.join("; ")
    );
    Ok(())
}
