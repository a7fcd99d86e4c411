//! The messages in an outbox, with a running total of their sizes.

use std::collections::VecDeque;

use crate::resource::net::mailbox::payload::Payload;
use crate::wal::FlushBarrier;

/// A queue of messages, each with the log records that must be on disk before it is sent.
#[derive(Default)]
pub(super) struct Messages {
    /// A payload changes while it is sent, so each entry keeps the size with which it was counted.
    entries: VecDeque<(Payload, FlushBarrier, usize)>,
    byte_count: usize,
}

impl Messages {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn byte_count(&self) -> usize {
        self.byte_count
    }

    pub(super) fn payloads(&self) -> impl Iterator<Item = &Payload> {
        self.entries.iter().map(|(payload, ..)| payload)
    }

    pub(super) fn get_mut(&mut self, at: usize) -> Option<(&mut Payload, &mut FlushBarrier)> {
        let (payload, barrier, _) = self.entries.get_mut(at)?;
        Some((payload, barrier))
    }

    pub(super) fn push(&mut self, payload: Payload, barrier: FlushBarrier) {
        let size = payload.size();
        self.byte_count += size;
        self.entries.push_back((payload, barrier, size));
    }

    /// Removes the `count` oldest messages, which must exist.
    pub(super) fn remove_oldest(&mut self, count: usize) {
        for (.., size) in self.entries.drain(..count) {
            self.byte_count -= size;
        }
    }
}
