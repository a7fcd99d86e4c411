//! Cooperative scheduling: the limits on how long a busy driver runs before it yields to other tasks.
//!
//! A *turn* lasts from a wake-up or a yield to the next sleep or yield. The tasks that carry an archetype's output may
//! share its thread. If it finished a long backlog before they ran, its peers would be idle meanwhile. On an
//! overloaded thread, however, short turns would starve the driver, so a long wait earns a long turn.

use std::cell::Cell;
use std::time::Duration;

use tokio::time::Instant;

/// The maximum number of attempts in a turn, committed or blocked.
const MAX_ATTEMPTS: u32 = 128;
/// The maximum number of attempts while the turn's log records wait for a common fsync. Most of its output cannot leave
/// before that fsync, and each yield would cost another one.
const MAX_BATCHED_ATTEMPTS: u32 = 512;
/// The time after which a commit ends a turn that is timed.
const MAX_DURATION: Duration = Duration::from_micros(600);
/// The time by which such a turn is extended while its log records wait for a common fsync.
const BATCH_EXTENSION: Duration = Duration::from_micros(400);
/// The wait after a yield from which the thread counts as overloaded. The next turn may then last as long as the wait.
const LONG_WAIT: Duration = Duration::from_millis(10);
/// One in this many turns is timed. Reading the clock in every turn would slow down archetypes with fast steps.
const SAMPLE_INTERVAL: u32 = 64;
/// The number of turns that are all timed after one has lasted too long.
const TIMED_AFTER_OVERRUN: u32 = 256;

thread_local! {
    /// The time of this thread's latest commit in a timed turn. A wait counts only from then on, because drivers would
    /// otherwise lengthen each other's turns without end.
    static LAST_COMMIT: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// A driver's current turn.
pub(super) struct Turn {
    /// The clock, or `None` if steps take no time, as in a simulation.
    clock: Option<fn() -> Instant>,
    number: u32,
    attempt_count: u32,
    /// The end of the turn, if it is timed.
    deadline: Option<Instant>,
    /// The time at which the turn was found to be past its deadline.
    overrun_at: Option<Instant>,
    timed_count: u32,
}

impl Turn {
    pub(super) fn new(clock: Option<fn() -> Instant>) -> Self {
        Self {
            clock,
            number: 0,
            attempt_count: 0,
            deadline: None,
            overrun_at: None,
            timed_count: 0,
        }
    }

    /// Begins the next turn.
    #[inline]
    pub(super) fn restart(&mut self) {
        (self.number, self.attempt_count) = (self.number.wrapping_add(1), 0);
        let is_timed = self.timed_count > 0 || self.number.is_multiple_of(SAMPLE_INTERVAL);
        self.timed_count = self.timed_count.saturating_sub(1);

        self.deadline = self.clock.filter(|_| is_timed).map(|clock| {
            let now = clock();
            let wait = self
                .overrun_at
                .take()
                .map(|yielded| now - LAST_COMMIT.get().unwrap_or(yielded).max(yielded));
            now + wait
                .filter(|wait| *wait >= LONG_WAIT)
                .unwrap_or(MAX_DURATION)
        });
    }

    /// Counts an attempt. `is_batched` is `true` if log records are deferred. Returns `true` if the turn is over.
    #[inline]
    pub(super) fn count_attempt(&mut self, has_committed: bool, is_batched: bool) -> bool {
        let (max_attempts, extension) = match is_batched {
            true => (MAX_BATCHED_ATTEMPTS, BATCH_EXTENSION),
            false => (MAX_ATTEMPTS, Duration::ZERO),
        };

        self.attempt_count += 1;
        if let (true, Some(deadline), Some(clock)) = (has_committed, self.deadline, self.clock) {
            let now = clock();
            LAST_COMMIT.set(Some(now));
            if now >= deadline + extension {
                self.overrun_at = Some(now);
                self.timed_count = TIMED_AFTER_OVERRUN;
                return true;
            }
        }
        self.attempt_count >= max_attempts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes a turn in which each step takes `step`, and returns its number of commits.
    async fn take(turn: &mut Turn, step: Duration) -> u32 {
        turn.restart();
        loop {
            tokio::time::advance(step).await;
            if turn.count_attempt(true, false) {
                return turn.attempt_count;
            }
        }
    }

    /// Returns the number of commits in each of 200 turns, if a step takes `step` and a yield takes `wait`.
    async fn turn_lengths(step: Duration, wait: Duration) -> Vec<u32> {
        let mut turn = Turn::new(Some(crate::host::now));
        let mut lengths = Vec::new();
        for _ in 0..200 {
            tokio::time::advance(wait).await;
            lengths.push(take(&mut turn, step).await);
        }
        lengths
    }

    #[tokio::test(start_paused = true)]
    async fn one_stall_lengthens_one_turn() {
        let mut turns = [0; 3].map(|_| Turn::new(Some(crate::host::now)));
        for _ in 0..SAMPLE_INTERVAL {
            for turn in &mut turns {
                take(turn, LONG_WAIT / 10).await;
            }
        }

        tokio::time::advance(2 * LONG_WAIT).await;
        let mut lengths = Vec::new();
        for at in 0..6 {
            lengths.push(take(&mut turns[at % 3], LONG_WAIT / 10).await);
        }
        assert_eq!(lengths, [20, 1, 1, 1, 1, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_steps_end_a_turn_early_once_they_are_sampled() {
        let lengths = turn_lengths(MAX_DURATION / 2, LONG_WAIT / 2).await;
        assert!(
            lengths[SAMPLE_INTERVAL as usize..]
                .iter()
                .all(|length| *length == 2),
            "{lengths:?}"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_wait_earns_a_turn_of_the_same_length() {
        let lengths = turn_lengths(LONG_WAIT / 10, 2 * LONG_WAIT).await;
        let sampled = &lengths[SAMPLE_INTERVAL as usize..];
        assert!(sampled.iter().all(|length| *length == 20), "{lengths:?}");
    }

    #[test]
    fn a_long_turn_ends_once_its_records_are_no_longer_deferred() {
        let mut turn = Turn::new(None);
        assert!((0..MAX_ATTEMPTS).all(|_| !turn.count_attempt(true, true)));
        assert!(turn.count_attempt(true, false));

        turn.restart();
        assert!((1..MAX_BATCHED_ATTEMPTS).all(|_| !turn.count_attempt(true, true)));
        assert!(turn.count_attempt(true, true));
    }

    #[tokio::test(start_paused = true)]
    async fn fast_steps_run_up_to_the_limit_on_attempts() {
        let lengths = turn_lengths(Duration::from_micros(1), Duration::ZERO).await;
        assert!(
            lengths.iter().all(|length| *length == MAX_ATTEMPTS),
            "{lengths:?}"
        );
    }
}
