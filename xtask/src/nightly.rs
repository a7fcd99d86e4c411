//! `cargo xtask nightly`: the checks that are too slow for CI.
//!
//! First the whole suite runs at full size. Then the randomized tests run in rounds, each with the next seed and with
//! larger workloads, until the time limit.

use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{bail, ensure, Context, Result};

use crate::fuzz::Deployments;
use crate::repository::{copy_environment, root, suite_cargo};
use crate::{ci, compat, install, test};

/// The variable that selects the full size of the tests. Changing it rebuilds `mpcal-tests`, so every run sets it.
const NIGHTLY: &str = "MPCAL_NIGHTLY";

/// The further variables of the full-size suite.
const FULL_SIZE: [(&str, &str); 2] = [("ALL_NAMES", "1"), ("SEEDS", "700")];

/// The cargo arguments that select the slow tests outside `mpcal-tests`, which are ignored and in a module `slow`.
const SLOW: &str = "--test crates -- --ignored slow::";

/// The variables that set the first seed of the randomized tests.
const SEEDS: [&str; 3] = ["SEED", "MPCAL_SEED", "RANDOM_SEED"];

/// The workloads of one round. tests/README.md describes the variables.
const WORKLOADS: [(&str, &str); 11] = [
    ("ANSWERS", "200000"),
    ("CRASHES", "200"),
    ("DEATHS", "200"),
    ("KILLS", "40"),
    ("MPCAL_SIMULATIONS", "100"),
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
    "--test runtime --test checker -- crashes:: members:: outbox:: durable:: reduced:: simulated::",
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

/// The arguments of `cargo xtask nightly`.
#[derive(clap::Args)]
pub(crate) struct Nightly {
    /// The seed of the first round [default: derived from the clock, and printed]
    #[arg(long)]
    seed: Option<u64>,
    /// The time limit for all tests
    #[arg(long, default_value_t = 240)]
    minutes: u32,
    /// Skip the full-size suite and run only the randomized rounds, for instance to repeat a failed round
    #[arg(long)]
    rounds_only: bool,
}

impl Nightly {
    /// Runs the full-size suite and then the rounds. Stops at the first failure.
    pub(crate) fn run(&self) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(u64::from(self.minutes) * 60);
        let first_seed = self.seed.unwrap_or_else(|| {
            SystemTime::UNIX_EPOCH
                .elapsed()
                .unwrap_or_default()
                .as_secs()
        });
        let jar = test::jar()?;
        let tests = |selection: &str| {
            let mut tests = suite_cargo(&format!("{} {selection}", test::ARGUMENTS));
            tests.env("TLA2TOOLS_JAR", &jar).env(NIGHTLY, "1");
            tests
        };
        if !self.rounds_only {
            println!("== the suite at full size");
            let has_finished = run_until(deadline, tests("").envs(FULL_SIZE))?
                && run_until(deadline, &tests(SLOW))?;
            ensure!(
                has_finished,
                "the suite did not finish in {} minutes: raise `--minutes`",
                self.minutes
            );
            compat::run_examples()?;
            ci::check(&[ci::Step::Light])?;
            ci::workspace_docs()?;
            install::check(&[])?;

            println!("== generated deployments");
            let seconds = deadline.saturating_duration_since(Instant::now()).as_secs() / 4;
            Deployments {
                seed: first_seed,
                model_count: FUZZED_MODELS,
                seconds,
            }
            .run()?;
        }
        for round in 0.. {
            let seed = first_seed.wrapping_add(round * SEEDS_PER_ROUND);
            let minutes_left = deadline.saturating_duration_since(Instant::now()).as_secs() / 60;
            println!(
                "== round {} with seed {seed}, {minutes_left} minutes left",
                round + 1
            );
            for selection in RANDOMIZED {
                let mut tests = tests(selection);
                tests
                    .envs(WORKLOADS)
                    .envs(SEEDS.map(|name| (name, seed.to_string())));
                let repeat = || {
                    format!("to repeat this round: cargo xtask nightly --rounds-only --seed {seed}")
                };
                let limit = deadline.min(Instant::now() + HANG_LIMIT);
                if !run_until(limit, &tests).with_context(repeat)? {
                    ensure!(limit == deadline, "a test hangs; {}", repeat());
                    ensure!(
                        round > 0,
                        "no round finished in {} minutes: raise `--minutes`",
                        self.minutes
                    );
                    println!("== time limit reached: {round} complete rounds from seed {first_seed}, no failure");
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
