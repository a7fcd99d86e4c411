//! The observation of an outbox that does not drain. It costs the senders nothing, because the observer keeps the time.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Outbox;
use crate::health::OutboxStatus;
use crate::host;

impl Outbox {
    /// Returns the time for which the observations have found the same oldest message, or `None` if there is none.
    pub(in super::super) fn observe_stall(&self) -> Option<Duration> {
        let mut queue = self.queue.lock();
        if queue.messages.is_empty() {
            return None;
        }

        let now = host::now();
        let first = queue.first;
        let earlier = queue.observed.filter(|(oldest, _)| *oldest == first);
        let (_, since) = *queue.observed.insert(earlier.unwrap_or((first, now)));
        Some(now - since)
    }

    /// Describes the queue. A full outbox that keeps moving is ordinary backpressure, so only a `stall` counts.
    pub(in super::super) fn status(&self, stall: Option<Duration>) -> OutboxStatus {
        let queue = self.queue.lock();
        let queued = queue.messages.len();
        let is_full = queued >= self.full_at.load(Ordering::Relaxed) || self.is_heavy(&queue);
        OutboxStatus {
            mailbox: self.name.clone(),
            queued,
            stalled_for: stall.unwrap_or_default(),
            full_for: stall.filter(|_| is_full),
            ..OutboxStatus::default()
        }
    }
}
