//! A queue of checks that run on several threads.
//!
//! Cargo runs one test executable at a time, and many of those wait for timers or end with a single long test. Running
//! a few at once keeps the cores busy.

use std::io::{self, Read};
use std::num::NonZero;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use anyhow::{ensure, Context, Result};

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
        Self::new(name, || run_buffered(command).map(drop))
    }

    /// Returns a job that runs exactly one test. Cargo would report a filter that matches no test as a success.
    pub(super) fn single_test(name: &str, command: Command) -> Self {
        Self::new(name, || {
            let output = run_buffered(command)?;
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

/// Runs a command that must succeed. Prints its output in one piece, so that jobs do not interleave, and returns it.
fn run_buffered(mut command: Command) -> Result<String> {
    // One pipe keeps standard output and standard error in order.
    let (mut reader, writer) = io::pipe()?;
    command
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer);
    let mut child = command.spawn().context("cannot start the command")?;

    // The command owns the pipe's writing ends, which would keep the reader waiting.
    drop(command);
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes)?;
    let output = String::from_utf8_lossy(&bytes).into_owned();
    print!("{output}");

    let status = child.wait()?;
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
