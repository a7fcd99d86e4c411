//! The result of a run, printable as text or JSON.

use std::fmt;
use std::time::Duration;

use mpcal_runtime::Counters;
use serde::Serialize;

/// The clients' statistics for one run.
#[derive(Serialize)]
pub struct Report {
    /// The number of times that the lock was taken.
    operations: i64,
    /// The number of updates that the unprotected counter lost. It is zero if mutual exclusion held.
    pub lost: i64,
    seconds: f64,
    operations_per_second: f64,
    /// The number of critical sections that the clients committed.
    steps: u64,
    /// The number of attempts at a critical section that had to wait and retry.
    retries: u64,
}

impl Report {
    /// Creates a report from the number of lock acquisitions, `operations`, and the counter's final value, `counted`.
    pub fn new(operations: i64, counted: i64, elapsed: Duration, counters: Counters) -> Self {
        let seconds = elapsed.as_secs_f64();
        Self {
            operations,
            lost: operations - counted,
            seconds,
            operations_per_second: operations as f64 / seconds,
            steps: counters.commits,
            retries: counters.retries,
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            operations,
            lost,
            seconds,
            operations_per_second,
            steps,
            retries,
        } = self;
        writeln!(
            f,
            "the lock was taken {operations} times in {seconds:.3} s: {operations_per_second:.0} times a second"
        )?;
        writeln!(
            f,
            "the clients made {steps} steps and had to wait {retries} times"
        )?;
        write!(f, "the unprotected counter lost {lost} updates")
    }
}
