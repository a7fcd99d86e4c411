//! The test driver: runs a simulation with many seeds, checks that runs are deterministic, and shrinks and reports the
//! first failure.

use std::env;
use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::mem::discriminant;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use super::page::{self, PageOptions};
use super::{Failure, Run, Simulation, Trace};

/// The interval between determinism checks. The first seed and every 16th seed after it run twice, and must produce
/// equal traces.
const DETERMINISM_CHECK_INTERVAL: u64 = 16;

/// The maximum number of times that a failed simulation is rerun with fewer faults, in search of a minimal failing
/// case.
const MAX_SHRINK_ATTEMPTS: usize = 200;
/// The default time limit for minimizing a failed simulation, which is done by rerunning it with fewer faults. The
/// environment variable `MPCAL_SHRINKING` overrides the limit.
const DEFAULT_SHRINK_TIME: Duration = Duration::from_secs(60);

/// The number of events that a failure report lists if there is a page with the whole run.
const REPORTED_EVENTS: usize = 10;

/// Statistics over all runs of a successful [`check`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckSummary {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The number of faults that the runs injected according to their plans. A `Fault::Ambush` can crash or partition
    /// nodes many times, but counts as one fault.
    pub faults: u64,
    /// The total simulated time of all runs.
    pub simulated: Duration,
    /// The total wall-clock time.
    pub elapsed: Duration,
}

impl fmt::Display for CheckSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seeds,
            faults,
            simulated,
            elapsed,
        } = self;
        let hours = simulated.as_secs_f64() / 3600.0;
        let ratio = simulated.as_secs_f64() / elapsed.as_secs_f64();
        write!(
            f,
            "{seeds} seeds, {faults} faults, {hours:.1} h in {elapsed:.1?}, {ratio:.0} times as fast as real time"
        )
    }
}

/// Runs a simulation test once for each seed from 1 to `seeds`, and returns statistics about the runs.
///
/// The closure `run` receives a new [`Simulation`], adds the nodes, and returns the result of [`Simulation::run`].
///
/// # Environment variables
///
/// | variable | effect |
/// | --- | --- |
/// | `MPCAL_SEED` | Sets the first seed. |
/// | `MPCAL_SIMULATIONS` | Overrides `seeds`, the number of seeds to run. |
/// | `MPCAL_FAULTS` | Runs further seeds until this many faults have been injected in total. |
/// | `MPCAL_SIMULATION_SEED` | Runs only this seed, to reproduce a failure. |
/// | `MPCAL_SIMULATION_FAULTS` | Injects only the random faults with these comma-separated indices in the plan. |
/// | `MPCAL_SHRINKING` | Sets the time limit for shrinking a fault plan, in seconds. The default is 60. |
/// | `MPCAL_SIMULATION_PAGES` | Sets the directory for the page of a failed run. The default is `target/simulations`. |
/// | `MPCAL_SIMULATION_STEPS` | Sets how many of the last steps that page shows. The default is 20,000, and 0 writes no page. |
///
/// Each variable also works without the prefix `MPCAL_`.
///
/// # Panics
/// If a run fails. The message shows the run's last events, its seed, the shrunk fault plan, a command that
/// reproduces the failure, and the path of an HTML page with the run's sequence diagram. Also panics if two
/// runs with the same seed differ, or if a variable has an invalid value.
pub fn check<T>(seeds: u64, run: impl Fn(Simulation) -> Run<T>) -> CheckSummary {
    // Earlier releases read these variables without the prefix.
    let variable = |name: &str| {
        env::var(format!("MPCAL_{name}"))
            .or_else(|_| env::var(name))
            .ok()
    };
    let number = |name: &str| {
        variable(name).map(|text| {
            text.parse::<u64>()
                .unwrap_or_else(|e| panic!("invalid number `{text}` in MPCAL_{name}: {e}"))
        })
    };
    let only = variable("SIMULATION_FAULTS").map(|text| {
        let indices = text.split(',').filter(|index| !index.is_empty());
        indices
            .map(|index| {
                index.parse().unwrap_or_else(|e| {
                    panic!("invalid fault index `{index}` in MPCAL_SIMULATION_FAULTS: {e}")
                })
            })
            .collect::<Vec<usize>>()
    });
    let one = number("SIMULATION_SEED");
    let (first, min_seeds) = one.map_or(
        (
            number("SEED").unwrap_or(1),
            number("SIMULATIONS").unwrap_or(seeds),
        ),
        |seed| (seed, 1),
    );
    let faults = number("FAULTS").filter(|_| one.is_none()).unwrap_or(0);
    let mut checked = CheckSummary::default();
    let mut progress = SeedProgress::new();
    let start = Instant::now();
    for seed in first.. {
        // If no run has injected a fault, further seeds might never reach the goal for faults.
        if checked.seeds >= min_seeds && (checked.faults >= faults || checked.faults == 0) {
            break;
        }
        let new_simulation = || Simulation {
            only: only.clone(),
            ..Simulation::new(seed)
        };
        let result = run(new_simulation());
        checked.seeds += 1;
        checked.faults += (result.plan.0.len() + result.permanent_faults.len()) as u64;
        checked.simulated += result.simulated;
        checked.elapsed = start.elapsed();
        if result.outcome.is_err() {
            let smallest = shrink(
                &run,
                result,
                number("SHRINKING").map_or(DEFAULT_SHRINK_TIME, Duration::from_secs),
            );
            let directory = variable("SIMULATION_PAGES").map(PathBuf::from);
            let max_steps = number("SIMULATION_STEPS").unwrap_or(page::DEFAULT_STEPS);
            panic!("{}", report(&run, &smallest, directory, max_steps));
        }
        if (seed - first).is_multiple_of(DETERMINISM_CHECK_INTERVAL)
            && run(new_simulation()).trace != result.trace
        {
            let [one, other] = [(); 2].map(|()| {
                run(Simulation {
                    trace: Trace::unbounded(),
                    ..new_simulation()
                })
                .trace
            });
            let difference = one.first_difference(&other).unwrap_or(
                "an unknown event (the difference did not recur in two further runs)".to_owned(),
            );
            panic!("seed {seed} is not deterministic: two runs differ at {difference}");
        }
        progress.update(&checked, min_seeds, faults);
    }
    checked
}

/// Minimizes a failing run by rerunning its seed with fewer faults. Returns the run with the fewest faults that still
/// fails in the same way. Stops searching after the time `limit`.
///
/// The method is delta debugging: each pass tries to remove groups of consecutive faults, and the next pass halves the
/// group size.
fn shrink<T>(run: &impl Fn(Simulation) -> Run<T>, mut smallest: Run<T>, limit: Duration) -> Run<T> {
    let start = Instant::now();
    let mut attempts = 0;
    let mut size = smallest.fault_indices.len().div_ceil(2);
    while size > 0 {
        let mut at = 0;
        let before = smallest.fault_indices.len();
        while at < smallest.fault_indices.len() {
            attempts += 1;
            if attempts > MAX_SHRINK_ATTEMPTS || start.elapsed() >= limit {
                return smallest;
            }
            let mut fewer = smallest.fault_indices.clone();
            fewer.drain(at..(at + size).min(fewer.len()));
            let attempt = run(Simulation {
                only: Some(fewer),
                ..Simulation::new(smallest.seed)
            });
            match (&smallest.outcome, &attempt.outcome) {
                (Err(one), Err(other)) if is_same_failure(one, other) => smallest = attempt,
                _ => at += size,
            }
        }
        // Repeat the pass over single faults while it succeeds, because removing one fault can make another redundant.
        size = if size == 1 && smallest.fault_indices.len() < before {
            1
        } else {
            size / 2
        };
    }
    smallest
}

/// Returns `true` if two failures count as the same for shrinking.
///
/// Both must be the same variant of `Failure`. Two invariant violations must also name the same invariant. Two failures
/// with a message must agree on its first three words. Numbers and later words are ignored, because they vary between
/// runs.
fn is_same_failure(one: &Failure, other: &Failure) -> bool {
    let signature = |failure: &Failure| match failure {
        Failure::Invariant(name, _) => vec![name.clone()],
        Failure::Node(_, text) | Failure::Unchecked(text) | Failure::Scene(text) => {
            let words = text
                .split(|c: char| !c.is_alphabetic())
                .filter(|word| !word.is_empty());
            words.take(3).map(str::to_owned).collect()
        }
        Failure::NoProgress(_) => Vec::new(),
    };
    discriminant(one) == discriminant(other) && signature(one) == signature(other)
}

/// Writes the page of the run `failed` with at most `max_steps` steps to `directory`, and returns the failure report.
fn report<T>(
    run: &impl Fn(Simulation) -> Run<T>,
    failed: &Run<T>,
    directory: Option<PathBuf>,
    max_steps: u64,
) -> String {
    let Run {
        seed,
        fault_indices,
        outcome,
        trace,
        simulated,
        ..
    } = failed;
    let failure = match outcome {
        Err(Failure::NoProgress(limit)) if !failed.permanent_faults.is_empty() => {
            format!("workload did not finish within {limit:?} after the core had healed")
        }
        Err(failure) => failure.to_string(),
        Ok(_) => String::new(),
    };
    let faults = format!(
        "{}fault plan after shrinking:\n{}",
        permanent_faults(failed),
        schedule(failed)
    );
    let fault_indices: Vec<_> = fault_indices.iter().map(ToString::to_string).collect();
    let command = format!(
        "MPCAL_SIMULATION_SEED={seed} MPCAL_SIMULATION_FAULTS={} {}",
        fault_indices.join(","),
        test_command()
    );
    let summary = format!(
        "seed {seed} fails after {:.3}s: {failure}\n{faults}to reproduce: {command}",
        simulated.as_secs_f64()
    );
    let options = PageOptions {
        directory,
        max_steps,
        failure,
        faults,
        command,
    };
    let (event_count, page) = match (max_steps > 0).then(|| page::write(run, failed, options)) {
        Some(Ok(path)) => (
            REPORTED_EVENTS,
            format!("to see the run, open {}\n", path.display()),
        ),
        Some(Err(error)) => (
            usize::MAX,
            format!("cannot write the page of the run: {error}\n"),
        ),
        None => (usize::MAX, String::new()),
    };
    let events = trace.to_string();
    let events: Vec<_> = events.split_inclusive('\n').collect();
    format!(
        "last events of the run:\n{}{page}{summary}",
        events[events.len().saturating_sub(event_count)..].concat()
    )
}

/// Formats the core and the permanent faults of a run. The text is empty if the run has no such fault.
fn permanent_faults<T>(run: &Run<T>) -> String {
    if run.permanent_faults.is_empty() {
        return String::new();
    }
    let lines: Vec<_> = run
        .permanent_faults
        .iter()
        .map(|(at, fault)| format!("  {:>7.3}s  {fault}\n", at.as_secs_f64()))
        .collect();
    format!(
        "core: {}\npermanent faults:\n{}",
        run.core.join(", "),
        lines.concat()
    )
}

/// Formats the faults and upgrades of a run in chronological order, one per line.
fn schedule<T>(run: &Run<T>) -> String {
    if run.upgrades.is_empty() {
        return run.plan.to_string();
    }
    let faults = run
        .plan
        .0
        .iter()
        .map(|(at, fault)| (*at, fault.to_string()));
    let mut events: Vec<_> = faults
        .chain(
            run.upgrades
                .iter()
                .map(|upgrade| (upgrade.at, upgrade.to_string())),
        )
        .collect();
    events.sort_by_key(|(at, _)| *at);
    let lines: Vec<_> = events
        .iter()
        .map(|(at, event)| format!("  {:>7.3}s  {event}\n", at.as_secs_f64()))
        .collect();
    lines.concat()
}

/// Returns the `cargo test` command that runs the current test. Cargo provides the package name, and the test harness
/// names the thread after the test.
fn test_command() -> String {
    let package =
        env::var("CARGO_PKG_NAME").map_or_else(|_| String::new(), |name| format!(" -p {name}"));
    match thread::current().name().filter(|name| *name != "main") {
        Some(name) => format!("cargo test{package} -- --exact {name}"),
        None => format!("cargo test{package}"),
    }
}

/// A progress reporter on standard error. On a terminal it updates one line every second; otherwise it prints a line
/// every minute.
struct SeedProgress {
    is_terminal: bool,
    last: Instant,
    /// `true` if a progress line is on the terminal and still needs its newline.
    needs_newline: bool,
}

impl Drop for SeedProgress {
    fn drop(&mut self) {
        if self.needs_newline {
            let _ = writeln!(io::stderr());
        }
    }
}

impl SeedProgress {
    fn new() -> Self {
        Self {
            is_terminal: io::stderr().is_terminal(),
            last: Instant::now(),
            needs_newline: false,
        }
    }

    fn update(&mut self, checked: &CheckSummary, seeds: u64, faults: u64) {
        let (seconds, start, end) = if self.is_terminal {
            (1, "\r", " ")
        } else {
            (60, "", "\n")
        };
        if self.last.elapsed().as_secs() >= seconds {
            (self.last, self.needs_newline) = (Instant::now(), self.is_terminal);
            let goal = if faults == 0 {
                format!("{seeds} seeds")
            } else {
                format!("{seeds} seeds and {faults} faults")
            };
            // Progress output is best-effort, so ignore a closed terminal.
            let _ = write!(io::stderr(), "{start}{checked} (goal: {goal}){end}");
        }
    }
}
