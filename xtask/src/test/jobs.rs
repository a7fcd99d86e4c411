//! A queue of checks that run on several threads.
//!
//! Cargo runs one test executable at a time, and many of those wait for timers or end with a single long test. Running
//! a few at once keeps the cores busy.

use std::fs::{self, File};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::cpu;
use super::totals::{Counts, Totals};
use crate::repository::target_directory;

/// The fewest jobs that run at once. Each job starts a thread for every core, so many more would make tests time out.
const MIN_WORKERS: usize = 2;

/// The tests and the CPU time of a job so far.
#[derive(Default)]
struct Tally {
    counts: Counts,
    cpu_time: Duration,
}

/// A function that runs a check and fills in its tally, even if some tests fail.
type Check = Box<dyn FnOnce(&mut Tally) -> Result<()> + Send>;

/// A named check.
pub(super) struct Job {
    name: String,
    check: Check,
}

impl Job {
    /// Returns a job that calls `check`.
    fn new(name: &str, check: impl FnOnce(&mut Tally) -> Result<()> + Send + 'static) -> Self {
        Self {
            name: name.to_owned(),
            check: Box::new(check),
        }
    }

    /// Returns a job that runs a program which must succeed.
    pub(super) fn program(name: &str, command: Command) -> Self {
        let log = log_path(name);
        Self::new(name, move |tally| {
            let (status, _) = run_buffered(command, &log, tally)?;
            ensure!(status.success(), "{status}");
            Ok(())
        })
    }

    /// Returns a job that runs a test executable.
    pub(super) fn tests(name: &str, command: Command) -> Self {
        let log = log_path(name);
        Self::new(name, move |tally| run_executable(command, &log, tally))
    }

    /// Returns a job that runs tests which other jobs report as ignored.
    pub(super) fn ignored_tests(name: &str, commands: Vec<Command>) -> Self {
        let log = log_path(name);
        Self::new(name, move |tally| {
            let result = commands
                .into_iter()
                .try_for_each(|command| run_executable(command, &log, tally));
            let counts = &mut tally.counts;
            counts.ignored = -(counts.passed + counts.failed);
            result?;

            // A filter that matches nothing would otherwise pass.
            ensure!(counts.passed > 0, "there is no such test");
            Ok(())
        })
    }

    /// Returns a job that runs `cargo test --doc`, which prints a result for each crate.
    pub(super) fn doctests(cargo: Command) -> Self {
        Self::new("doctests", |tally| {
            let (status, output) = run_buffered(cargo, &log_path("doctests"), tally)?;
            for result in output.lines().filter_map(Counts::parse) {
                tally.counts += result;
            }

            ensure!(status.success(), "{status}");
            ensure!(tally.counts.passed > 0, "no doctest ran");
            Ok(())
        })
    }

    /// Runs the check, prints its result and adds it to `totals`.
    fn run(self, totals: &Mutex<&mut Totals>) {
        let start = Instant::now();
        let mut tally = Tally::default();
        let result = (self.check)(&mut tally);
        let seconds = start.elapsed().as_secs();

        let mut totals = totals.lock().expect("no job runs under the lock");
        totals.counts += tally.counts;
        totals.cpu.add(&self.name, tally.cpu_time);
        match result {
            Ok(()) => println!("== {} passed in {seconds} s", self.name),
            Err(error) => {
                println!("== {} FAILED in {seconds} s: {error:#}", self.name);
                totals.failed_jobs.push(self.name);
            }
        }
    }
}

/// Starts the jobs in order, waits for all of them, and adds their results to `totals`.
pub(super) fn run_all(jobs: Vec<Job>, totals: &mut Totals) {
    let core_count = thread::available_parallelism().map_or(1, NonZero::get);
    let worker_count = MIN_WORKERS.max(core_count / 4);

    let queue = Mutex::new(jobs.into_iter());
    let next = || queue.lock().expect("no job runs under the lock").next();
    let totals = Mutex::new(totals);

    thread::scope(|scope| {
        for _ in 0..worker_count {
            scope.spawn(|| std::iter::from_fn(next).for_each(|job| job.run(&totals)));
        }
    });
}

/// Returns the file for the output of the job `name`, which also shows how far a hanging job has got.
fn log_path(name: &str) -> PathBuf {
    let file = format!("{}.log", name.replace(['/', ':'], "-"));
    target_directory().join("test-logs").join(file)
}

/// Runs a test executable that must succeed, and adds its tests to `tally`.
fn run_executable(command: Command, log: &Path, tally: &mut Tally) -> Result<()> {
    let (status, output) = run_buffered(command, log, tally)?;

    // Earlier results are those of child processes: some tests run their executable again.
    let result = output.lines().rev().find_map(Counts::parse);
    tally.counts += result.unwrap_or_default();

    ensure!(status.success(), "{status}");
    ensure!(result.is_some(), "the tests exited without a result");
    Ok(())
}

/// Runs a command, and adds its CPU time to `tally`. Prints its output in one piece, so that jobs do not interleave,
/// and returns it.
fn run_buffered(
    mut command: Command,
    log: &Path,
    tally: &mut Tally,
) -> Result<(ExitStatus, String)> {
    // Reading from a pipe would never end if a test left a server running.
    fs::create_dir_all(log.parent().context("a log is in a directory")?)?;
    let file = File::create(log)?;
    command
        .stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file);
    let child = command.spawn().context("cannot start the command")?;
    let (status, cpu_time) = cpu::wait(child)?;
    tally.cpu_time += cpu_time;

    let output = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    print!("{output}");
    Ok((status, output))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repository::cargo;

    /// Returns a command that runs one test of this executable.
    fn test(name: &str) -> Command {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.arg(name);
        command
    }

    #[test]
    fn a_job_fails_unless_its_tests_run_and_pass() {
        let jobs = vec![
            Job::tests("failing", cargo("--no-such-flag")),
            Job::tests("passing", test("only_result_lines_are_counted")),
            Job::tests("silent", cargo("--version")),
            Job::ignored_tests("unmatched", vec![test("no_such_test")]),
        ];

        let mut totals = Totals::default();
        run_all(jobs, &mut totals);

        totals.failed_jobs.sort();
        assert_eq!(totals.failed_jobs, ["failing", "silent", "unmatched"]);
        assert_eq!(totals.counts.passed, 1);
    }
}
