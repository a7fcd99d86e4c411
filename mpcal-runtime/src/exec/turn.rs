//! Cooperative scheduling: the limits on how long a busy driver runs before it yields to other tasks.
//!
//! A *turn* lasts from a wake-up or a yield to the next sleep or yield. The tasks that carry an archetype's output may
//! share its thread. If it finished a long backlog before they ran, its peers would be idle meanwhile.

use std::time::Duration;

use tokio::time::Instant;

/// The maximum number of attempts in a turn, committed or blocked.
const MAX_ATTEMPTS: u32 = 128;
/// The time after which a commit ends a turn that is timed.
const MAX_DURATION: Duration = Duration::from_micros(600);
/// One in this many turns is timed. Reading the clock in every turn would slow down archetypes with fast steps.
const SAMPLE_INTERVAL: u32 = 64;
/// The number of turns that are all timed after one has lasted too long.
const TIMED_AFTER_OVERRUN: u32 = 256;

/// A driver's current turn.
pub(super) struct Turn {
    /// The clock, or `None` if steps take no time, as in a simulation.
    clock: Option<fn() -> Instant>,
    number: u32,
    attempt_count: u32,
    /// The start of the turn, if it is timed.
    start: Option<Instant>,
    timed_count: u32,
}

impl Turn {
    pub(super) fn new(clock: Option<fn() -> Instant>) -> Self {
        Self {
            clock,
            number: 0,
            attempt_count: 0,
            start: None,
            timed_count: 0,
        }
    }

    /// Begins the next turn.
    #[inline]
    pub(super) fn restart(&mut self) {
        (self.number, self.attempt_count) = (self.number.wrapping_add(1), 0);
        let is_timed = self.timed_count > 0 || self.number.is_multiple_of(SAMPLE_INTERVAL);
        self.timed_count = self.timed_count.saturating_sub(1);
        self.start = self.clock.filter(|_| is_timed).map(|now| now());
    }

    /// Counts an attempt. Returns `true` if the turn is over.
    #[inline]
    pub(super) fn count_attempt(&mut self, has_committed: bool) -> bool {
        self.attempt_count += 1;
        if let (true, Some(start), Some(now)) = (has_committed, self.start, self.clock) {
            if now() - start >= MAX_DURATION {
                self.timed_count = TIMED_AFTER_OVERRUN;
                return true;
            }
        }
        self.attempt_count >= MAX_ATTEMPTS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of commits in each of 200 turns, if a step takes `step`.
    async fn turn_lengths(step: Duration) -> Vec<u32> {
        let mut turn = Turn::new(Some(crate::host::now));
        let mut lengths = Vec::new();
        for _ in 0..200 {
            turn.restart();
            for commits in 1.. {
                tokio::time::advance(step).await;
                if turn.count_attempt(true) {
                    lengths.push(commits);
                    break;
                }
            }
        }
        lengths
    }

    #[tokio::test(start_paused = true)]
    async fn slow_steps_end_a_turn_early_once_they_are_sampled() {
        let lengths = turn_lengths(MAX_DURATION / 2).await;
        assert!(
            lengths[SAMPLE_INTERVAL as usize..]
                .iter()
                .all(|length| *length == 2),
            "{lengths:?}"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn fast_steps_run_up_to_the_limit_on_attempts() {
        let lengths = turn_lengths(Duration::from_micros(1)).await;
        assert!(
            lengths.iter().all(|length| *length == MAX_ATTEMPTS),
            "{lengths:?}"
        );
    }
}
