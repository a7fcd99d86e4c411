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

/// A mutant's test hangs if it takes this many times as long as without the mutant, plus [`GRACE`].
const SLOWDOWN: u32 = 5;
const GRACE: Duration = Duration::from_secs(60);

/// A test that takes this long to fail may have missed a deadline.
const SLOW_FAILURE: Duration = Duration::from_secs(5);

/// Runs the test of `mutant` with all switches off. Returns the time limit for its mutants, or `None` unless it passes.
///
/// A simulation runs only its default seeds here. The further seeds that a mutant needs are checked after its failure.
pub(super) fn baseline(executable: &Executable, mutant: &Mutant) -> Result<Option<Duration>> {
    let run = run_without(executable, mutant, None, BASELINE_LIMIT)?;
    if !run.is_success || run.tests("ok").is_empty() {
        println!("FAILED, or selected no test:\n{}", run.output);
        return Ok(None);
    }

    let factor = SLOWDOWN + mutant.seeds.unwrap_or(0);
    Ok(Some(run.duration * factor + GRACE))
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

    let run = run_test(executable, mutant, &mutant.name, mutant.seeds, limit)?;
    if !marker.exists() {
        return Ok(MutantOutcome::NotReached);
    }

    // A machine that has become busy since the baseline also causes timeouts, so repeat the baseline.
    let may_be_timeout = !run.is_success && run.duration >= SLOW_FAILURE;
    let seed_count = run.seeds_to_confirm(mutant);
    if (may_be_timeout || seed_count.is_some())
        && !run_without(executable, mutant, seed_count, limit)?.is_success
    {
        return Ok(MutantOutcome::BrokenTest);
    }
    Ok(run.outcome(mutant))
}

/// Tests a mutant in a separate build. For a simulation, `original` must be [preserved](Executable::preserve).
pub(super) fn rebuilt(
    original: &Executable,
    mutant: &Mutant,
    limit: Duration,
) -> Result<MutantOutcome> {
    let build_and_run = |name: &str| {
        Executable::build(&mutant.found_by.target)?
            .map(|executable| run_test(&executable, mutant, name, mutant.seeds, limit))
            .transpose()
    };
    let Some(run) = sources::with_applied(mutant, || build_and_run(&mutant.name))? else {
        return Ok(MutantOutcome::DoesNotCompile);
    };

    let is_confirmed = match run.seeds_to_confirm(mutant) {
        Some(seed_count) => run_without(original, mutant, Some(seed_count), limit)?.is_success,
        // A timeout may be due to load, since the baseline may have run hours ago.
        None if run.duration >= limit => {
            build_and_run("baseline")?.is_some_and(|run| run.is_success)
        }
        None => true,
    };
    if !is_confirmed {
        return Ok(MutantOutcome::BrokenTest);
    }
    Ok(run.outcome(mutant))
}

fn run_without(
    executable: &Executable,
    mutant: &Mutant,
    seed_count: Option<u32>,
    limit: Duration,
) -> Result<Run> {
    run_test(
        executable,
        mutant,
        &format!("baseline {}", mutant.found_by),
        seed_count,
        limit,
    )
}

/// Runs the test of `mutant`. `name` is the name of the log, and turns on the switch of that name if there is one.
fn run_test(
    executable: &Executable,
    mutant: &Mutant,
    name: &str,
    seed_count: Option<u32>,
    limit: Duration,
) -> Result<Run> {
    let mut test = executable.command(limit);
    test.arg(&mutant.found_by.filter)
        .env(switches::VARIABLE, name);
    if let Some(seed_count) = seed_count {
        test.env("MPCAL_SIMULATIONS", seed_count.to_string())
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

    /// Returns the line in which a simulation reports its failing seed.
    fn simulation_failure(&self) -> Option<&str> {
        let mut lines = self.output.lines();
        lines.find(|line| line.starts_with("seed ") && line.contains(" fails after "))
    }

    /// Returns the number of seeds that must pass without `mutant` before this run counts as a kill. Returns `None` if
    /// the run passed, or if the baseline has covered its seeds.
    fn seeds_to_confirm(&self, mutant: &Mutant) -> Option<u32> {
        let seed_count = mutant.seeds.filter(|_| !self.is_success)?;
        let failing_seed: Option<u32> = self
            .simulation_failure()
            .and_then(|line| line.split(' ').nth(1)?.parse().ok());

        // `MPCAL_SEED` can make 0 the first seed.
        Some(failing_seed.map_or(seed_count, |seed| seed_count.min(seed.saturating_add(1))))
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
        match self.simulation_failure() {
            Some(seed) => MutantOutcome::Killed(format!("{by}: {seed}")),
            // A simulation that timed out has not detected the bug.
            None if mutant.seeds.is_some() && self.is_aborted() => survived,
            None => MutantOutcome::Killed(by),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seeds_to_confirm(setting: &str, is_success: bool, output: &str) -> Option<u32> {
        let entry = "name = 'a'\nfile = 'a'\ntext = 'a'\nbecomes = 'b'\nfound-by = '-p a --lib b'";
        let mutant = toml::from_str(&format!("{entry}\n{setting}")).unwrap();
        let run = Run {
            is_success,
            duration: Duration::ZERO,
            output: output.to_owned(),
        };
        run.seeds_to_confirm(&mutant)
    }

    #[test]
    fn a_kill_is_confirmed_through_the_failing_seed() {
        let failure = "running 1 test\nseed 5 fails after 6s: invariant A is violated";

        assert_eq!(seeds_to_confirm("seeds = 100", false, failure), Some(6));
        assert_eq!(seeds_to_confirm("seeds = 100", false, "a panic"), Some(100));
        assert_eq!(seeds_to_confirm("seeds = 100", true, ""), None);
        assert_eq!(seeds_to_confirm("", false, failure), None);
    }
}
