//! A queue of checks that run on several threads.
//!
//! Cargo runs one test executable at a time, and many of those wait for timers or end with a single long test. Running
//! a few at once keeps the cores busy.

use std::fs::{self, File};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use anyhow::{ensure, Context, Result};

use crate::repository::target_directory;

/// The fewest jobs that run at once. Each job starts a thread for every core, so many more would make tests time out.
const MIN_WORKERS: usize = 2;

/// A named check.
pub(super) struct Job {
    name: String,
    check: Box<dyn FnOnce() -> Result<()> + Send>,
}

impl Job {
    /// Returns a job that calls `check`.
    pub(super) fn new(name: &str, check: impl FnOnce() -> Result<()> + Send + 'static) -> Self {
        Self {
            name: name.to_owned(),
            check: Box::new(check),
        }
    }

    /// Returns a job that runs a command which must succeed.
    pub(super) fn command(name: &str, command: Command) -> Self {
        let log = log_path(name);
        Self::new(name, move || run_buffered(command, &log).map(drop))
    }

    /// Returns a job that runs exactly one test. Cargo would report a filter that matches no test as a success.
    pub(super) fn single_test(name: &str, command: Command) -> Self {
        let log = log_path(name);
        Self::new(name, move || {
            let output = run_buffered(command, &log)?;
            ensure!(output.contains(" 1 passed"), "there is no such test");
            Ok(())
        })
    }

    /// Runs the check and prints its result. Returns the job's name if it fails.
    fn run(self) -> Option<String> {
        let start = Instant::now();
        let result = (self.check)();
        let seconds = start.elapsed().as_secs();

        match &result {
            Ok(()) => println!("== {} passed in {seconds} s", self.name),
            Err(error) => println!("== {} FAILED in {seconds} s: {error:#}", self.name),
        }
        result.is_err().then_some(self.name)
    }
}

/// Starts the jobs in order, and waits for all of them. Returns `Err` with the name of each job that failed.
pub(super) fn run_all(jobs: Vec<Job>) -> Result<()> {
    let core_count = thread::available_parallelism().map_or(1, NonZero::get);
    let worker_count = MIN_WORKERS.max(core_count / 4);

    let queue = Mutex::new(jobs.into_iter());
    let next = || queue.lock().expect("no job runs under the lock").next();
    let work = || -> Vec<String> { std::iter::from_fn(next).filter_map(Job::run).collect() };

    let failed: Vec<String> = thread::scope(|scope| {
        let workers: Vec<_> = (0..worker_count).map(|_| scope.spawn(work)).collect();
        workers
            .into_iter()
            .flat_map(|worker| worker.join().expect("a job does not panic"))
            .collect()
    });
    ensure!(failed.is_empty(), "these failed: {}", failed.join(", "));
    Ok(())
}

/// Returns the file for the output of the job `name`, which also shows how far a hanging job has got.
fn log_path(name: &str) -> PathBuf {
    let file = format!("{}.log", name.replace(['/', ':'], "-"));
    target_directory().join("test-logs").join(file)
}

/// Runs a command that must succeed. Prints its output in one piece, so that jobs do not interleave, and returns it.
fn run_buffered(mut command: Command, log: &Path) -> Result<String> {
    // Reading from a pipe would never end if a test left a server running.
    fs::create_dir_all(log.parent().context("a log is in a directory")?)?;
    let file = File::create(log)?;
    command
        .stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file);
    let status = command.status().context("cannot start the command")?;

    let output = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    print!("{output}");

    ensure!(status.success(), "{status}");
    Ok(output)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repository::cargo;

    #[test]
    fn every_failed_job_is_reported() {
        let jobs = vec![
            Job::command("first", cargo("--no-such-flag")),
            Job::command("second", cargo("--version")),
            Job::single_test("third", cargo("--version")),
        ];

        let error = run_all(jobs).unwrap_err().to_string();
        let reported = ["first", "second", "third"].map(|name| error.contains(name));
        assert_eq!(reported, [true, false, true], "{error}");
    }
}
