//! [`Deadline`], the time limit for encoding one step or one invariant.
//!
//! It counts the thread's CPU time where the system reports that, so a result does not depend on the machine's load.

use std::time::{Duration, Instant};

/// The limit as a multiple of the time for one obligation. A step has many obligations.
const TIMEOUT_FACTOR: u32 = 4;

/// The interval at which the CPU time is read. Most formulas are done before the first reading.
const READING_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Deadline {
    limit: Duration,
    /// The time of the latest reading, and the thread's CPU time then.
    read_at: Instant,
    reading: Option<Duration>,
    used: Duration,
}

impl Deadline {
    /// Starts the time for a proof whose obligations each have `timeout`.
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            limit: timeout
                .max(Duration::from_secs(1))
                .saturating_mul(TIMEOUT_FACTOR),
            read_at: Instant::now(),
            reading: None,
            used: Duration::ZERO,
        }
    }

    /// Adds the time since the latest reading.
    pub(super) fn update(&mut self) {
        let elapsed = self.read_at.elapsed();
        if elapsed < READING_INTERVAL {
            return;
        }

        let reading = thread_time();
        self.used += reading.map_or(elapsed, |now| {
            now.saturating_sub(self.reading.unwrap_or(now))
        });
        self.reading = reading;
        self.read_at = Instant::now();
    }

    /// Grants the full time again, for the next step of a relation.
    pub(super) fn renew(&mut self) {
        // The encoder has skipped terms after the deadline, and must still find itself exhausted at the end.
        if !self.has_passed() {
            self.used = Duration::ZERO;
        }
    }

    pub(super) fn has_passed(&self) -> bool {
        self.used > self.limit
    }
}

/// Returns the CPU time of this thread, or `None` on other systems than Linux.
fn thread_time() -> Option<Duration> {
    let status = std::fs::read_to_string("/proc/thread-self/stat").ok()?;
    let (_, after_name) = status.rsplit_once(')')?;

    // These fields are `utime` and `stime`, in hundredths of a second.
    let fields = after_name.split_whitespace().skip(11).take(2);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(10 * ticks?))
}

#[cfg(test)]
mod tests {
    use super::{Deadline, Duration};

    #[test]
    fn only_a_deadline_that_has_not_passed_is_renewed() {
        for (seconds, has_passed) in [(3, false), (5, true)] {
            let mut deadline = Deadline::new(Duration::from_secs(1));
            deadline.used = Duration::from_secs(seconds);
            deadline.renew();
            deadline.used += Duration::from_secs(3);
            assert_eq!(deadline.has_passed(), has_passed);
        }
    }
}
