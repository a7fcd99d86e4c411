//! `cargo xtask nightly`: the checks that are too slow for CI.
//!
//! First the test executables run at full size. Then the randomized tests run in rounds, each with the next seed and with
//! larger workloads, until the time limit. Each part's result is stored by commit, so a later run resumes with the
//! parts that are still due.

mod results;

use std::fmt;
use std::num::NonZeroU64;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;

use self::results::{Outcome, Results};
use crate::fuzz::Deployments;
use crate::repository::{copy_environment, root, suite_cargo};
use crate::{alerts, ci, install, test, tools, upgrades};

/// The variable that selects the full size of the tests. Changing it rebuilds `mpcal-tests`, so every run sets it.
const NIGHTLY: &str = "MPCAL_NIGHTLY";

/// The further variables of the full-size suite.
const FULL_SIZE: [(&str, &str); 2] = [("ALL_NAMES", "1"), ("SEEDS", "700")];

/// The parts that each run the integration test of their name. Together they take too long to repeat as one part.
const LONG_TESTS: [Part; 4] = [
    Part::Compiler,
    Part::Checker,
    Part::Replicas,
    Part::Simulated,
];

/// The cargo arguments that select the slow tests outside `mpcal-tests`, which are ignored and in a module `slow`.
const SLOW: &str = "--test crates -- --ignored slow::";

/// The cargo arguments that select the prover's tests, and show the progress of the randomized ones.
const PROOFS: &str = "--test prove -- --ignored --skip=corpus --nocapture";

/// The cargo arguments that select the metamorphic tests, and show their progress.
const METAMORPHIC: &str = "--test configuration -- metamorphic:: --nocapture";

/// The cargo arguments that select the tests of `verify --reduce`, with the one on all models of the repository.
const REDUCTIONS: &str =
    "--test configuration -- reductions:: --include-ignored --skip=corpus --nocapture";

/// The cargo arguments that select the fuzzer of `convert --distribute`, with its comparison with TLC.
const CONVERSIONS: &str =
    "--test configuration -- distribute::judge:: --include-ignored --nocapture";

/// The cargo arguments that select the schedules of faults for replicated nodes, in the simulator and in real processes.
const FAILOVERS: &str = "--test node_simulations --test node_processes -- schedules::";

/// The variables that set the first seed of the randomized tests.
const SEEDS: [&str; 3] = ["SEED", "MPCAL_SEED", "RANDOM_SEED"];

/// The workloads of one round. The tests' headers and tests/README.md describe the variables.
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
const RANDOMIZED: [&str; 7] = [
    "--lib --bins",
    "--test library -- accounts:: schema_edits:: serializability:: wakeups::",
    "--test simulated --test etcd",
    "--test runtime --test checker -- crashes:: members:: outbox:: durable:: simulated::",
    "--test checker -- reduced::",
    "--test checker -- raftkv::random_walks",
    "--test replicas -- congestion:: members:: simulated:: sites:: upgrades::",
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

/// The time that must be left to start a part which shrinks to fit. With less, its passing would mean little.
const MIN_CAMPAIGN: Duration = Duration::from_secs(20 * 60);

/// The error of a part that neither passed nor failed.
#[derive(Debug)]
struct OutOfTime;

impl fmt::Display for OutOfTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("too little time was left: run it again, or raise `--minutes`")
    }
}

/// The arguments of `cargo xtask nightly`.
#[derive(clap::Args)]
pub(crate) struct Nightly {
    /// The seed of the first round [default: that of a part's recorded failure, or else derived from the clock]
    #[arg(long)]
    seed: Option<u64>,
    /// The time limit for all tests
    #[arg(long, default_value_t = 480)]
    minutes: u32,
    /// The number of rounds after which the part `rounds` ends [default: as many as the time limit allows]
    #[arg(long, value_name = "COUNT")]
    max_rounds: Option<NonZeroU64>,
    /// List the results for this commit and the parts that are due, and run nothing
    #[arg(long)]
    due: bool,
    /// Run these parts, even if they have passed [default: those that are due]
    #[arg(conflicts_with = "rounds_only")]
    parts: Vec<Part>,
    /// The same as the part `rounds`
    #[arg(long, hide = true)]
    rounds_only: bool,
}

/// A part of the nightly run.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Part {
    /// The test suite at full size, except for the doctests and the next four parts
    Suite,
    /// The cross-crate tests of the compiler at full size
    Compiler,
    /// The cross-crate tests of the checker at full size
    Checker,
    /// The clusters of mpcal-raft at full size
    Replicas,
    /// The simulations of raftkv at full size
    Simulated,
    /// The slow tests that build crates
    Crates,
    /// Rolling upgrades from the executables of the last release
    Upgrades,
    /// The alert rules and the metrics, with promtool and Prometheus
    Alerts,
    /// The step `light` of `cargo xtask ci`
    Light,
    /// The step `platforms` of `cargo xtask ci`
    Platforms,
    /// Clippy on the comparison with openraft
    Openraft,
    /// The API documentation of the whole workspace
    Docs,
    /// `cargo xtask install`
    Install,
    /// The prover's tests at full size, with random models and mutants
    Proofs,
    /// The comparison of engines, reports, TLC and the prover on 2,000 generated models
    Metamorphic,
    /// The comparison of searches with and without `--reduce`, on 2,000 generated models and on the repository's
    Reductions,
    /// The comparison of verdicts before and after `convert --distribute`, on 5,000 generated algorithms
    Conversions,
    /// Replicated nodes under schedules of faults: 2,000 in the simulator, and 100 in real processes
    Failovers,
    /// The deployment fuzzer
    Deployments,
    /// The randomized tests, until the time limit
    Rounds,
}

impl Part {
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// The settings of one part.
struct Run {
    deadline: Instant,
    first_seed: u64,
    max_rounds: u64,
}

impl Nightly {
    /// Runs the selected parts, and lists the results for this commit.
    pub(crate) fn run(&self) -> Result<()> {
        let mut results = Results::load(results::current_file())?;
        if results.file.is_none() {
            println!("the working tree is not a clean commit, so no result is read or stored");
        }

        let all = Part::value_variants().iter().copied();
        let parts: Vec<Part> = match &self.parts[..] {
            _ if self.due => Vec::new(),
            [] if self.rounds_only => vec![Part::Rounds],
            [] => all
                .clone()
                .filter(|part| results.is_due(&part.name()))
                .collect(),
            parts => parts.to_vec(),
        };
        let unfinished = self.run_parts(&parts, &mut results)?;

        for name in all.map(Part::name) {
            println!("{name:12} {}", results.describe(&name));
        }
        ensure!(
            unfinished.is_empty(),
            "to repeat the parts that did not pass: cargo xtask nightly {}",
            unfinished.join(" ")
        );
        Ok(())
    }

    /// Runs `parts` in order, and returns the names of those that did not pass. A failure does not stop the others,
    /// since a run takes hours.
    fn run_parts(&self, parts: &[Part], results: &mut Results) -> Result<Vec<String>> {
        let clock = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let deadline = Instant::now() + Duration::from_secs(u64::from(self.minutes) * 60);

        let mut unfinished = Vec::new();
        for part in parts {
            // With a new seed, a failed part could pass although nothing was fixed.
            let name = part.name();
            let seed = self.seed.or(results.failed_seed(&name));
            let mut run = Run {
                deadline,
                first_seed: seed.unwrap_or(clock.as_secs()),
                max_rounds: self.max_rounds.map_or(u64::MAX, NonZeroU64::get),
            };

            println!("== {name}");
            let start = Instant::now();
            let result = run.part(*part);
            let outcome = Outcome {
                passed: result.is_ok(),
                seed: run.first_seed,
                seconds: start.elapsed().as_secs(),
            };

            if let Err(error) = result {
                println!("== {name} did not pass: {error:#}");
                unfinished.push(name.clone());
                if error.is::<OutOfTime>() {
                    continue;
                }
            }

            if results.file.is_some() && results.file != results::current_file() {
                println!("the working tree has changed, so no further result is stored");
                results.file = None;
            }
            results.record(&name, outcome)?;
            println!("== {name} {}", results.describe(&name));
        }
        Ok(unfinished)
    }
}

impl Run {
    fn seconds_left(&self) -> u64 {
        self.deadline
            .saturating_duration_since(Instant::now())
            .as_secs()
    }

    /// Returns the time for one randomized campaign: a quarter of what is left.
    fn campaign_seconds(&self) -> Result<u64> {
        ensure!(self.seconds_left() >= MIN_CAMPAIGN.as_secs(), OutOfTime);
        Ok(self.seconds_left() / 4)
    }

    fn tests(selection: &str) -> Result<Command> {
        let mut tests = suite_cargo(&format!("{} {selection}", test::ARGUMENTS));
        tests.env("TLA2TOOLS_JAR", test::jar()?).env(NIGHTLY, "1");
        Ok(tests)
    }

    fn part(&mut self, part: Part) -> Result<()> {
        ensure!(self.seconds_left() > 0, OutOfTime);
        match part {
            Part::Suite => self.suite(),
            Part::Compiler | Part::Checker | Part::Replicas | Part::Simulated => {
                self.finish(Self::tests("--test")?.arg(part.name()).envs(FULL_SIZE))
            }
            Part::Crates => self.finish(&Self::tests(SLOW)?),
            Part::Upgrades => {
                let programs = upgrades::build_old_programs()?;
                self.finish(Self::tests(upgrades::TESTS)?.env("OLD_PROGRAMS", programs))
            }
            Part::Alerts => alerts::check(),
            Part::Light => ci::check(&[ci::Step::Light]),
            Part::Platforms => ci::check(&[ci::Step::Platforms]),
            Part::Openraft => ci::lint_openraft(),
            Part::Docs => ci::workspace_docs(),
            Part::Install => install::check(&[]),
            Part::Proofs => self.proofs(),
            Part::Metamorphic => self.metamorphic(),
            Part::Reductions => self.reductions(),
            Part::Conversions => self.conversions(),
            Part::Failovers => self.failovers(),
            Part::Deployments => {
                let fuzzer = Deployments {
                    seed: self.first_seed,
                    model_count: FUZZED_MODELS,
                    seconds: self.campaign_seconds()?,
                };
                fuzzer.run()
            }
            Part::Rounds => self.rounds(),
        }
    }

    fn suite(&self) -> Result<()> {
        let mut names = test::integration_tests()?;
        for part in LONG_TESTS {
            names.remove(&part.name());
        }

        let mut tests = Self::tests("--lib --bins")?;
        tests.args(names.iter().map(|name| format!("--test={name}")));
        self.finish(tests.envs(FULL_SIZE))
    }

    /// Runs the prover's tests. The random models and the mutants each get at most a quarter of the remaining time.
    fn proofs(&self) -> Result<()> {
        let mut tests = Self::tests(PROOFS)?;
        tests
            .env("MPCAL_Z3", tools::z3()?)
            .env("SEED", self.first_seed.to_string())
            .env("PROOF_SECONDS", self.campaign_seconds()?.to_string());
        self.finish(&tests)
    }

    fn metamorphic(&self) -> Result<()> {
        let mut tests = Self::tests(METAMORPHIC)?;
        tests
            .env("MPCAL_Z3", tools::z3()?)
            .env("SEED", self.first_seed.to_string())
            .env("METAMORPHIC_MODELS", "2000")
            .env("METAMORPHIC_SECONDS", self.campaign_seconds()?.to_string());
        self.finish(&tests)
    }

    fn reductions(&self) -> Result<()> {
        let mut tests = Self::tests(REDUCTIONS)?;
        tests
            .env("SEED", self.first_seed.to_string())
            .env("REDUCTION_MODELS", "2000")
            .env("REDUCTION_STATES", "200000")
            .env("REDUCTION_SECONDS", self.campaign_seconds()?.to_string());
        self.finish(&tests)
    }

    fn conversions(&self) -> Result<()> {
        let mut tests = Self::tests(CONVERSIONS)?;
        tests
            .env("SEED", self.first_seed.to_string())
            .env("CONVERSION_MODELS", "5000")
            .env("CONVERSION_SECONDS", self.campaign_seconds()?.to_string());
        self.finish(&tests)
    }

    fn failovers(&self) -> Result<()> {
        let mut tests = Self::tests(FAILOVERS)?;
        tests
            .env("SEED", self.first_seed.to_string())
            .env("MPCAL_SEED", self.first_seed.to_string())
            .env("MPCAL_SIMULATIONS", "1000")
            .env("NODE_SCHEDULES", "100")
            .env("NODE_SCHEDULES_AT_ONCE", "2");
        self.finish(&tests)
    }

    fn finish(&self, tests: &Command) -> Result<()> {
        ensure!(run_until(self.deadline, tests)?, OutOfTime);
        Ok(())
    }

    /// Runs rounds until the deadline, `max_rounds` or the first failure. Leaves the last round's seed in `first_seed`,
    /// so that a resumed run starts with the round that failed.
    fn rounds(&mut self) -> Result<()> {
        let initial_seed = self.first_seed;
        for round in 0..self.max_rounds {
            let seed = initial_seed.wrapping_add(round * SEEDS_PER_ROUND);
            self.first_seed = seed;
            let repeat = format!("to repeat this round: cargo xtask nightly rounds --seed {seed}");
            println!(
                "== round {} with seed {seed}, {} minutes left",
                round + 1,
                self.seconds_left() / 60
            );

            for selection in RANDOMIZED {
                let mut tests = Self::tests(selection)?;
                tests
                    .envs(WORKLOADS)
                    .envs(SEEDS.map(|name| (name, seed.to_string())));

                let limit = self.deadline.min(Instant::now() + HANG_LIMIT);
                if !run_until(limit, &tests).with_context(|| repeat.clone())? {
                    ensure!(limit == self.deadline, "a test hangs; {repeat}");
                    ensure!(round > 0, OutOfTime);
                    println!(
                        "== time limit reached: {round} complete rounds from seed {initial_seed}, no failure"
                    );
                    return Ok(());
                }
            }
        }
        Ok(())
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
