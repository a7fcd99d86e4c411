//! The sliding window of a coordinator's requests for the chunks of one node.
//!
//! Requesting chunks ahead keeps the round-trip time from limiting a copy. But a node gives up if its socket stays full
//! for a few heartbeats, which a slow link or a slow disk of the coordinator would cause. The window therefore doubles in
//! each round trip while the chunks arrive promptly, and shrinks otherwise.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use super::CHUNK_BYTES;
use super::protocol::FileEntry;

/// The number of chunks that are requested at first.
const FIRST_SIZE: usize = 16;

/// The greatest number of requested chunks. A node holds only one in memory, because it waits for its socket.
const MAX_SIZE: usize = 256;

/// The chunks of a node's files that have yet to arrive.
pub(super) struct Window {
    /// The index of each file, and its number of chunks that have not been requested, which is positive.
    unrequested: VecDeque<(usize, u64)>,
    /// The time of each unanswered request.
    requested_at: VecDeque<Instant>,
    size: usize,
    /// The time within which a chunk counts as prompt.
    delay_limit: Duration,
}

impl Window {
    pub(super) fn new(files: &[FileEntry], delay_limit: Duration) -> Self {
        let chunk_counts = files
            .iter()
            .map(|file| file.length.div_ceil(CHUNK_BYTES as u64));
        let unrequested = chunk_counts.enumerate().filter(|(_, count)| *count > 0);
        Self {
            unrequested: unrequested.collect(),
            requested_at: VecDeque::new(),
            size: FIRST_SIZE,
            delay_limit,
        }
    }

    /// Returns the index of the file whose next chunk the caller must request, or `None` if no request is due.
    pub(super) fn next_request(&mut self, now: Instant) -> Option<usize> {
        if self.requested_at.len() >= self.size {
            return None;
        }

        let (index, count) = self.unrequested.pop_front()?;
        if count > 1 {
            self.unrequested.push_front((index, count - 1));
        }
        self.requested_at.push_back(now);
        Some(index)
    }

    /// Notes that the oldest requested chunk has arrived.
    pub(super) fn record_arrival(&mut self, now: Instant) {
        let requested_at = self.requested_at.pop_front();
        let is_prompt = requested_at.is_some_and(|time| now - time <= self.delay_limit);
        let size = if is_prompt {
            self.size + 1
        } else {
            self.size - 1
        };
        self.size = size.clamp(1, MAX_SIZE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host;

    const MILLISECOND: Duration = Duration::from_millis(1);

    fn window(lengths: &[u64]) -> Window {
        let entry = |length: &u64| FileEntry {
            path: Vec::new(),
            length: *length,
            last_record: None,
        };
        let files = Vec::from_iter(lengths.iter().map(entry));
        Window::new(&files, 1000 * MILLISECOND)
    }

    /// Simulates the copy of 1,600 chunks. Returns its duration, and the longest wait for a chunk.
    fn copy(round_trip: Duration, chunk_time: Duration) -> (Duration, Duration) {
        let mut window = window(&[100 << 20]);
        let start = host::now();
        let mut now = start;
        let mut longest = Duration::ZERO;
        loop {
            while window.next_request(now).is_some() {}
            let Some(&requested_at) = window.requested_at.front() else {
                return (now - start, longest);
            };

            now = now.max(requested_at + round_trip) + chunk_time;
            longest = longest.max(now - requested_at);
            window.record_arrival(now);
        }
    }

    #[test]
    fn each_chunk_is_requested_once_and_in_order() {
        let mut window = window(&[1, 0, 2 << 16, (1 << 16) + 1]);
        let requests = std::iter::from_fn(|| window.next_request(host::now()));
        assert_eq!(Vec::from_iter(requests), [0, 2, 2, 3, 3]);
    }

    #[test]
    fn a_long_round_trip_does_not_limit_a_copy() {
        let (duration, _) = copy(30 * MILLISECOND, Duration::ZERO);
        assert!(duration < 400 * MILLISECOND, "{duration:?}");
    }

    #[test]
    fn a_slow_link_gets_a_short_queue() {
        let (_, longest) = copy(MILLISECOND, 100 * MILLISECOND);
        assert!(longest < 3000 * MILLISECOND, "{longest:?}");
    }
}
