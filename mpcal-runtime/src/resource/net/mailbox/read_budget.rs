//! The amount that a connection may read before it yields to other tasks.
//!
//! On a busy runtime, every task gets a turn between two turns of the connection. A fixed amount would fall behind
//! thousands of senders, and each message would wait behind a full window. The budget therefore grows with the time
//! for which a backlog has waited for its turn.

use std::time::Duration;

use tokio::time::Instant;

use crate::host::now;

/// The limits of one batch, which is small enough to be in the CPU cache when its messages are consumed.
const BATCH_FRAMES: usize = 256;
const BATCH_BYTES: usize = 1 << 17;

/// A turn reads one batch for each such time that it has waited, and at least one.
const WAIT_PER_BATCH: Duration = Duration::from_millis(2);
const MAX_BATCHES: usize = 64;

#[derive(Default)]
pub(super) struct ReadBudget {
    /// The end of the previous turn, if that used up its budget.
    exhausted_at: Option<Instant>,
}

impl ReadBudget {
    /// Starts a turn, and returns its limits on frames and on bytes.
    pub(super) fn renew(&mut self) -> (usize, usize) {
        let batch_count = self.exhausted_at.take().map_or(1, |since| {
            let earned = (now() - since).div_duration_f64(WAIT_PER_BATCH) as usize;
            earned.clamp(1, MAX_BATCHES)
        });
        (batch_count * BATCH_FRAMES, batch_count * BATCH_BYTES)
    }

    /// Ends a turn that has reached a limit.
    pub(super) fn exhaust(&mut self) {
        self.exhausted_at = Some(now());
    }
}
