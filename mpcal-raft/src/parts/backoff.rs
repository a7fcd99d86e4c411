//! The exponential backoff of a server's election timeout after elections that achieve nothing.
//!
//! On a node that is short of CPU time or has a slow disk, votes can arrive after the candidate has given up, in every
//! term. A longer timeout lets an election finish. Heartbeats keep their interval, because a peer may not have backed
//! off. A partition causes no backoff: a server that cannot reach a majority never gets past its pre-vote.

use std::time::Duration;

use tokio::time::Instant;

const GROWTH: u32 = 4;
const MAX_TIMEOUT: Duration = Duration::from_secs(10);
/// The time without an election after which the factor is halved. It outlasts the longest election.
const HALF_LIFE: Duration = Duration::from_secs(25);

pub(super) struct Backoff {
    timeout: Duration,
    factor: u32,
    /// The time of the last election or halving.
    changed_at: Instant,
    /// The term of the last election, and the server's applied index at its start.
    last_election: Option<(i64, i64)>,
    failure_count: u32,
}

impl Backoff {
    pub(super) fn new(timeout: Duration, now: Instant) -> Self {
        Self {
            timeout,
            factor: 1,
            changed_at: now,
            last_election: None,
            failure_count: 0,
        }
    }

    /// Returns the factor by which the timeout is prolonged.
    pub(super) fn factor(&mut self, now: Instant) -> u32 {
        if self.factor > 1 && now - self.changed_at >= HALF_LIFE {
            self.factor /= 2;
            self.changed_at = now;
        }
        self.factor
    }

    /// Records the election for `term`. Returns the new timeout if that has grown.
    pub(super) fn observe_election(
        &mut self,
        term: i64,
        applied: i64,
        now: Instant,
    ) -> Option<Duration> {
        if self
            .last_election
            .is_some_and(|(last_term, _)| term <= last_term)
        {
            return None;
        }

        // Every leader begins with an entry, so a term in which none was committed has failed.
        let previous = self.last_election.replace((term, applied));
        let has_failed = previous.is_some_and(|(_, applied_before)| applied_before == applied);
        self.failure_count = if has_failed {
            self.failure_count.saturating_add(1)
        } else {
            0
        };
        self.changed_at = now;

        // A single failure is usually a split vote.
        let limit = MAX_TIMEOUT.div_duration_f64(self.timeout) as u32;
        if self.failure_count < 2 || self.factor >= limit {
            return None;
        }
        self.factor = limit.min(GROWTH * self.factor);
        Some(self.factor * self.timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeated_failures_prolong_the_timeout_and_only_for_a_while() {
        let now = Instant::now();
        let mut backoff = Backoff::new(Duration::from_secs(1), now);

        let elections = [
            (1, 0),
            (2, 0),
            (3, 1),
            (4, 1),
            (4, 1),
            (5, 1),
            (6, 1),
            (7, 2),
        ];
        let factors = elections.map(|(term, applied)| {
            backoff.observe_election(term, applied, now);
            backoff.factor(now)
        });
        assert_eq!(factors, [1, 1, 1, 1, 1, 4, 10, 10]);

        let factors =
            [24, 25, 50, 75, 999].map(|seconds| backoff.factor(now + Duration::from_secs(seconds)));
        assert_eq!(factors, [10, 5, 2, 1, 1]);
    }
}
