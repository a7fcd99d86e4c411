//! Runs of a mutant's test, without the mutant and with it.

use std::fs::{self, File};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::executable::Executable;
use super::list::Mutant;
use super::outcome::MutantOutcome;
use super::{sources, switches};
use crate::repository::root;

/// The directory for the output of each run.
const LOGS: &str = "target/mutants/logs";

/// The time limit for a test without a mutant.
const BASELINE_LIMIT: Duration = Duration::from_secs(600);
/// The additional time that it gets for each simulation seed.
const LIMIT_PER_SEED: Duration = Duration::from_secs(10);

/// A mutant's test hangs if it takes this many times as long as without the mutant, plus [`GRACE`].
const SLOWDOWN: u32 = 5;
const GRACE: Duration = Duration::from_secs(60);

/// A test that takes this long to fail may have missed a deadline.
const SLOW_FAILURE: Duration = Duration::from_secs(5);

/// Runs the test of `mutant` with all switches off. Returns the time limit for its mutants, or `None` unless it passes.
pub(super) fn baseline(executable: &Executable, mutant: &Mutant) -> Result<Option<Duration>> {
    let limit = BASELINE_LIMIT + LIMIT_PER_SEED * mutant.seeds.unwrap_or(0);
    let run = run_without(executable, mutant, limit)?;

    if !run.is_success || run.tests("ok").is_empty() {
        println!("FAILED, or selected no test:\n{}", run.output);
        return Ok(None);
    }
    Ok(Some(run.duration * SLOWDOWN + GRACE))
}

/// Tests a mutant that is already compiled, by turning on its switch.
pub(super) fn switched(
    executable: &Executable,
    mutant: &Mutant,
    limit: Duration,
) -> Result<MutantOutcome> {
    let marker = root().join(sources::MARKER);
    if marker.exists() {
        fs::remove_file(&marker)?;
    }

    let run = run_test(executable, mutant, &mutant.name, limit)?;
    if !marker.exists() {
        return Ok(MutantOutcome::NotReached);
    }

    // A machine that has become busy since the baseline also causes timeouts, so repeat the baseline.
    let may_be_timeout = !run.is_success && run.duration >= SLOW_FAILURE;
    if may_be_timeout && !run_without(executable, mutant, limit)?.is_success {
        return Ok(MutantOutcome::BrokenTest);
    }
    Ok(run.outcome(mutant))
}

/// Tests a mutant in a separate build.
pub(super) fn rebuilt(mutant: &Mutant, limit: Duration) -> Result<MutantOutcome> {
    let build_and_run = |name: &str| {
        Executable::build(&mutant.found_by.target)?
            .map(|executable| run_test(&executable, mutant, name, limit))
            .transpose()
    };
    let Some(run) = sources::with_applied(mutant, || build_and_run(&mutant.name))? else {
        return Ok(MutantOutcome::DoesNotCompile);
    };

    // The baseline may have run hours ago, under another load.
    let has_timed_out = run.duration >= limit;
    if has_timed_out && !build_and_run("baseline")?.is_some_and(|run| run.is_success) {
        return Ok(MutantOutcome::BrokenTest);
    }
    Ok(run.outcome(mutant))
}

fn run_without(executable: &Executable, mutant: &Mutant, limit: Duration) -> Result<Run> {
    run_test(
        executable,
        mutant,
        &format!("baseline {}", mutant.found_by),
        limit,
    )
}

/// Runs the test of `mutant`. `name` is the name of the log, and turns on the switch of that name if there is one.
fn run_test(executable: &Executable, mutant: &Mutant, name: &str, limit: Duration) -> Result<Run> {
    let mut test = executable.command(limit);
    test.arg(&mutant.found_by.filter)
        .env(switches::VARIABLE, name);
    if let Some(seeds) = mutant.seeds {
        test.env("MPCAL_SIMULATIONS", seeds.to_string())
            .env("MPCAL_SHRINKING", "0");
    }
    Run::of(&mut test, name)
}

/// A finished run of a test executable.
struct Run {
    is_success: bool,
    duration: Duration,
    output: String,
}

impl Run {
    /// Runs `command` with its output in the log `name`. A non-zero exit status is not an error.
    fn of(command: &mut Command, name: &str) -> Result<Self> {
        let logs = root().join(LOGS);
        fs::create_dir_all(&logs)?;
        let log = logs.join(name.replace(|c: char| !c.is_alphanumeric(), "-") + ".log");

        // Reading from a pipe would never end if a test left a server running.
        let file = File::create(&log)?;
        command
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file);
        let start = Instant::now();
        let status = command.status().context("cannot run `timeout`")?;

        Ok(Self {
            is_success: status.success(),
            duration: start.elapsed(),
            output: String::from_utf8_lossy(&fs::read(log)?).into_owned(),
        })
    }

    /// Returns the names of the tests that ended with `result`.
    fn tests(&self, result: &str) -> Vec<&str> {
        self.output
            .lines()
            .filter_map(|line| line.strip_prefix("test ")?.split_once(" ... "))
            .filter(|(_, ending)| ending.starts_with(result))
            .filter_map(|(path, _)| path.rsplit("::").next())
            .collect()
    }

    /// Returns `true` if the executable timed out or crashed before a test failed.
    fn is_aborted(&self) -> bool {
        !self.is_success && self.tests("FAILED").is_empty()
    }

    fn outcome(&self, mutant: &Mutant) -> MutantOutcome {
        let survived = MutantOutcome::Survived(mutant.survives.clone());
        if self.is_success {
            return survived;
        }

        let by = if self.is_aborted() {
            format!("`{}`, which hangs or crashes", mutant.found_by)
        } else {
            self.tests("FAILED").join(", ")
        };
        let mut lines = self.output.lines();
        match lines.find(|line| line.starts_with("seed ") && line.contains(" fails after ")) {
            Some(seed) => MutantOutcome::Killed(format!("{by}: {seed}")),
            // A simulation that timed out has not detected the bug.
            None if mutant.seeds.is_some() && self.is_aborted() => survived,
            None => MutantOutcome::Killed(by),
        }
    }
}
