//! The workload: increments the counter and checks the numbers that come back.

use std::collections::HashSet;

use anyhow::{Result, ensure};
use parking_lot::Mutex;

use crate::member::increment;
use crate::model::MemberHandle;

/// A record of the numbers that the counter has handed out.
pub struct Ledger {
    counts: i64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    requested: i64,
    numbers: HashSet<i64>,
    newest: i64,
}

impl Ledger {
    /// Creates an empty ledger for a workload of `counts` increments.
    pub fn new(counts: i64) -> Self {
        Self {
            counts,
            state: Mutex::default(),
        }
    }

    /// Returns the largest number handed out so far.
    pub fn newest(&self) -> i64 {
        self.state.lock().newest
    }

    /// Returns `true` if all increments have been requested.
    #[cfg(test)]
    pub fn is_done(&self) -> bool {
        self.state.lock().requested == self.counts
    }

    /// Increments the counter at `member` and returns `true`. Returns `false` if the workload has no increments left.
    ///
    /// Fails if the counter returns a wrong number. The number must be unique, must exceed every number seen before the
    /// request, and must not exceed the number of requests so far.
    pub async fn count(&self, member: &MemberHandle) -> Result<bool> {
        let known = {
            let mut state = self.state.lock();
            if state.requested == self.counts {
                return Ok(false);
            }
            state.requested += 1;
            state.newest
        };
        let number = increment(member).await?;
        let mut state = self.state.lock();
        ensure!(
            state.numbers.insert(number),
            "number {number} was handed out twice"
        );
        ensure!(
            number > known,
            "the counter returned {number} after it had returned {known}"
        );
        ensure!(
            number <= state.requested,
            "the counter returned {number} after only {} requests",
            state.requested
        );
        state.newest = state.newest.max(number);
        Ok(true)
    }
}
