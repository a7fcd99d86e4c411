//! `cargo xtask nightly`: the checks that are too slow for CI.
//!
//! First the whole suite runs at full size. Then the randomized tests run in rounds, each with the next seed and with
//! larger workloads, until the time limit.

use std::ffi::OsString;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{bail, ensure, Context, Result};
use clap::ValueEnum;

use crate::fuzz::Deployments;
use crate::repository::{copy_environment, root, suite_cargo};
use crate::{ci, compat, install, test, tools};

/// The variable that selects the full size of the tests. Changing it rebuilds `mpcal-tests`, so every run sets it.
const NIGHTLY: &str = "MPCAL_NIGHTLY";

/// The further variables of the full-size suite.
const FULL_SIZE: [(&str, &str); 2] = [("ALL_NAMES", "1"), ("SEEDS", "700")];

/// The cargo arguments that select the slow tests outside `mpcal-tests`, which are ignored and in a module `slow`.
const SLOW: &str = "--test crates -- --ignored slow::";

/// The cargo arguments that select the prover's tests, and show the progress of the randomized ones.
const PROOFS: &str = "--test prove -- --ignored --skip=corpus --nocapture";

/// The variables that set the first seed of the randomized tests.
const SEEDS: [&str; 3] = ["SEED", "MPCAL_SEED", "RANDOM_SEED"];

/// The workloads of one round. tests/README.md describes the variables.
///
/// Simulations keep their own numbers of seeds. One seed of raftkv's can take ten seconds, so a common number would
/// exceed [`HANG_LIMIT`].
const WORKLOADS: [(&str, &str); 10] = [
    ("ANSWERS", "200000"),
    ("CRASHES", "200"),
    ("DEATHS", "200"),
    ("KILLS", "40"),
    ("RANDOM_MODELS", "20"),
    ("REQUESTS", "5000"),
    ("SCHEDULES", "2000"),
    ("SCHEMA_EDITS", "1000"),
    ("SECTIONS", "200000"),
    ("SEEDS", "2000"),
];

/// The cargo arguments that select the randomized tests.
const RANDOMIZED: [&str; 4] = [
    "--lib --bins",
    "--test library -- accounts:: schema_edits:: serializability:: wakeups::",
    "--test simulated --test etcd",
    "--test runtime --test checker --test replicas -- crashes:: members:: outbox:: durable:: reduced:: simulated:: raftkv::random_walks",
];

/// The distance between the first seeds of two rounds, which exceeds the number of seeds that any test uses in one.
const SEEDS_PER_ROUND: u64 = 10_000;

/// The number of models for the deployment fuzzer, which gets at most a quarter of the remaining time.
const FUZZED_MODELS: u64 = 1000;

/// The exit code of `timeout` when the time limit has expired.
const TIMED_OUT: i32 = 124;

/// The exit code of a shell that cannot find a command.
const NOT_FOUND: i32 = 127;

/// The time after which one selection of a round is considered to hang.
const HANG_LIMIT: Duration = Duration::from_secs(45 * 60);

const OUT_OF_TIME: &str = "the time limit was reached first: raise `--minutes`";

/// The arguments of `cargo xtask nightly`.
#[derive(clap::Args)]
pub(crate) struct Nightly {
    /// The seed of the first round [default: derived from the clock, and printed]
    #[arg(long)]
    seed: Option<u64>,
    /// The time limit for all tests
    #[arg(long, default_value_t = 240)]
    minutes: u32,
    /// Run only these parts [default: all]
    #[arg(conflicts_with = "rounds_only")]
    parts: Vec<Part>,
    /// The same as the part `rounds`
    #[arg(long, hide = true)]
    rounds_only: bool,
}

/// A part of the nightly run.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Part {
    /// The test suite at full size
    Suite,
    /// The slow tests that build crates
    Crates,
    /// The examples of earlier releases
    Frozen,
    /// The step `light` of `cargo xtask ci`
    Light,
    /// The API documentation of the whole workspace
    Docs,
    /// `cargo xtask install`
    Install,
    /// The prover's tests at full size, with random models and mutants
    Proofs,
    /// The deployment fuzzer
    Deployments,
    /// The randomized tests, until the time limit
    Rounds,
}

/// The settings that all parts share.
struct Run {
    deadline: Instant,
    first_seed: u64,
    jar: OsString,
}

impl Nightly {
    /// Runs the parts in order. A failure does not stop the others, since a run takes hours.
    pub(crate) fn run(&self) -> Result<()> {
        let clock = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let run = Run {
            deadline: Instant::now() + Duration::from_secs(u64::from(self.minutes) * 60),
            first_seed: self.seed.unwrap_or(clock.as_secs()),
            jar: test::jar()?,
        };
        let parts = match &self.parts[..] {
            [] if self.rounds_only => &[Part::Rounds],
            [] => Part::value_variants(),
            parts => parts,
        };

        let mut failed = Vec::new();
        for part in parts {
            let name = format!("{part:?}").to_lowercase();
            let start = Instant::now();
            println!("== {name}");
            match run.part(*part) {
                Ok(()) => println!("== {name} passed in {} s", start.elapsed().as_secs()),
                Err(error) => {
                    println!("== {name} FAILED: {error:#}");
                    failed.push(name);
                }
            }
        }

        ensure!(
            failed.is_empty(),
            "to repeat the failed parts: cargo xtask nightly --seed {} {}",
            run.first_seed,
            failed.join(" ")
        );
        Ok(())
    }
}

impl Run {
    fn seconds_left(&self) -> u64 {
        self.deadline
            .saturating_duration_since(Instant::now())
            .as_secs()
    }

    fn tests(&self, selection: &str) -> Command {
        let mut tests = suite_cargo(&format!("{} {selection}", test::ARGUMENTS));
        tests.env("TLA2TOOLS_JAR", &self.jar).env(NIGHTLY, "1");
        tests
    }

    fn part(&self, part: Part) -> Result<()> {
        ensure!(self.seconds_left() > 0, OUT_OF_TIME);
        match part {
            Part::Suite => self.finish(self.tests("").envs(FULL_SIZE)),
            Part::Crates => self.finish(&self.tests(SLOW)),
            Part::Frozen => compat::run_examples(),
            Part::Light => ci::check(&[ci::Step::Light]),
            Part::Docs => ci::workspace_docs(),
            Part::Install => install::check(&[]),
            Part::Proofs => self.proofs(),
            Part::Deployments => {
                let fuzzer = Deployments {
                    seed: self.first_seed,
                    model_count: FUZZED_MODELS,
                    seconds: self.seconds_left() / 4,
                };
                fuzzer.run()
            }
            Part::Rounds => self.rounds(),
        }
    }

    /// Runs the prover's tests. The random models and the mutants each get at most a quarter of the remaining time.
    fn proofs(&self) -> Result<()> {
        let mut tests = self.tests(PROOFS);
        tests
            .env("MPCAL_Z3", tools::z3()?)
            .env("SEED", self.first_seed.to_string())
            .env("PROOF_SECONDS", (self.seconds_left() / 4).to_string());
        self.finish(&tests)
    }

    fn finish(&self, tests: &Command) -> Result<()> {
        ensure!(run_until(self.deadline, tests)?, OUT_OF_TIME);
        Ok(())
    }

    /// Runs rounds until the deadline or the first failure.
    fn rounds(&self) -> Result<()> {
        for round in 0.. {
            let seed = self.first_seed.wrapping_add(round * SEEDS_PER_ROUND);
            let repeat = format!("to repeat this round: cargo xtask nightly rounds --seed {seed}");
            println!(
                "== round {} with seed {seed}, {} minutes left",
                round + 1,
                self.seconds_left() / 60
            );

            for selection in RANDOMIZED {
                let mut tests = self.tests(selection);
                tests
                    .envs(WORKLOADS)
                    .envs(SEEDS.map(|name| (name, seed.to_string())));

                let limit = self.deadline.min(Instant::now() + HANG_LIMIT);
                if !run_until(limit, &tests).with_context(|| repeat.clone())? {
                    ensure!(limit == self.deadline, "a test hangs; {repeat}");
                    ensure!(round > 0, OUT_OF_TIME);
                    println!(
                        "== time limit reached: {round} complete rounds from seed {}, no failure",
                        self.first_seed
                    );
                    return Ok(());
                }
            }
        }
        unreachable!("the deadline ends the rounds")
    }
}

/// Runs a command that must succeed. Returns `false` if it was stopped at the deadline.
fn run_until(deadline: Instant, command: &Command) -> Result<bool> {
    let seconds = deadline.saturating_duration_since(Instant::now()).as_secs();
    if seconds == 0 {
        return Ok(false);
    }
    // `timeout` signals its own process group, so the servers that tests have started end too. The shell stays in the
    // terminal's group and forwards Ctrl-C to it.
    let mut limited = Command::new("sh");
    limited.args([
        "-c",
        r#"timeout "$@" & trap 'kill $!' INT TERM; wait $!"#,
        "sh",
    ]);
    limited
        .arg(seconds.to_string())
        .arg(command.get_program())
        .args(command.get_args())
        .current_dir(root());
    copy_environment(command, &mut limited);

    match limited.status().context("cannot run `sh`")?.code() {
        Some(NOT_FOUND) => bail!("cannot run `timeout`, which is part of GNU coreutils"),
        Some(0) => Ok(true),
        Some(TIMED_OUT) => Ok(false),
        _ => bail!("a test failed: see the output above"),
    }
}
