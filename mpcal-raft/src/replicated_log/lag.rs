//! The detection of a replica that works, but falls behind the load.
//!
//! Such a replica answers each request after its caller has given up, and the retries add to the load. The node samples
//! the replica's counters once a second, so the measurement costs a step nothing.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::{Problem, ProblemKind};

/// The delay that counts as a problem. It exceeds an election.
const MAX_DELAY: Duration = Duration::from_secs(5);

/// The time without a read or an append after which a process is idle. A model may read its log only on demand.
const IDLE_TIME: Duration = Duration::from_secs(3);

/// The number of samples that a queue keeps. A longer delay may be underestimated.
const MAX_SAMPLES: usize = 3600;

/// The numbers of entries that have passed each stage.
#[derive(Clone, Copy)]
pub(super) struct Counts {
    pub appended: i64,
    /// The number of this replica's appends that are committed.
    pub committed: i64,
    /// The number of committed entries of all replicas, or 0 if this one does not read.
    pub readable: i64,
    pub read: i64,
}

/// The memory of one replica's inspections.
#[derive(Default)]
pub(super) struct LagMonitor {
    commits: QueueDelay,
    reads: QueueDelay,
    /// The process's latest number of appends and reads, and the time at which it was first seen.
    activity: Option<(i64, Instant)>,
}

impl LagMonitor {
    /// Takes the `counts` of the replica `name`, and returns its problem.
    pub(super) fn inspect(&mut self, name: &str, counts: Counts, now: Instant) -> Option<Problem> {
        let access_count = counts.appended + counts.read;
        self.activity.take_if(|(count, _)| *count != access_count);
        let (_, active_at) = *self.activity.get_or_insert((access_count, now));
        if now - active_at >= IDLE_TIME {
            self.reads = QueueDelay::default();
        }

        let commit_delay = self.commits.observe(counts.appended, counts.committed, now);
        let read_delay = self.reads.observe(counts.readable, counts.read, now);
        let delay = commit_delay.max(read_delay);
        if delay < MAX_DELAY {
            return None;
        }

        let seconds = delay.as_secs();
        let message = if commit_delay > read_delay {
            format!(
                "{} appends of `{name}` have waited for up to {seconds} s to be committed; check that a majority of the \
                 replicas runs, and their disks, or lower the load",
                counts.appended - counts.committed
            )
        } else {
            format!(
                "`{name}` reads its log {seconds} s late, with {} entries unread; unless it is catching up after a \
                 restart, lower the load, and let retries wait longer than that",
                counts.readable - counts.read
            )
        };
        Some(Problem::new(ProblemKind::LaggingReplica, name, message).with_age(delay))
    }
}

/// The age of the oldest item in a queue, from samples of the number of items that have entered it.
#[derive(Default)]
struct QueueDelay(VecDeque<(i64, Instant)>);

impl QueueDelay {
    /// Takes the numbers of items that have `entered` and `left` the queue, and returns the age.
    fn observe(&mut self, entered: i64, left: i64, now: Instant) -> Duration {
        let samples = &mut self.0;
        let has_grown = samples.back().is_none_or(|(count, _)| *count < entered);
        if has_grown && samples.len() < MAX_SAMPLES {
            samples.push_back((entered, now));
        }

        while samples.pop_front_if(|(count, _)| *count <= left).is_some() {}
        samples.front().map_or(Duration::ZERO, |(_, at)| now - *at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Inspects a replica for 20 s, whose `counts` depend on the second. Returns the last problem's message.
    fn last_problem(counts: impl Fn(i64) -> [i64; 4]) -> Option<String> {
        let start = mpcal_runtime::host::now();
        let mut monitor = LagMonitor::default();
        let mut problem = None;
        for second in 0..=20 {
            let [appended, committed, readable, read] = counts(second);
            let counts = Counts {
                appended,
                committed,
                readable,
                read,
            };
            let now = start + Duration::from_secs(second.cast_unsigned());
            problem = monitor.inspect("log[1]", counts, now);
        }
        problem.map(|problem| problem.message)
    }

    #[test]
    fn a_reader_that_is_outrun_lags() {
        let message = last_problem(|t| [100 * t, 100 * t, 100 * t, 50 * t]).unwrap();
        assert!(message.contains("9 s late, with 1000 entries"), "{message}");
    }

    #[test]
    fn appends_that_are_not_committed_lag() {
        let message = last_problem(|_| [7, 4, 4, 4]).unwrap();
        assert!(message.starts_with("3 appends of `log[1]`"), "{message}");
    }

    #[test]
    fn a_busy_or_an_idle_replica_does_not_lag() {
        let busy = |t| [1000 * t + 900, 1000 * t + 500, 1000 * t + 500, 1000 * t];
        assert_eq!(last_problem(busy), None);
        assert_eq!(last_problem(|t| [0, 0, 100 * t, 0]), None);
    }
}
