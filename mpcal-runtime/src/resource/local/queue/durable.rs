//! The sequence numbers of a durable queue's messages, and the queue's state in the write-ahead log.

use std::any::Any;

use parking_lot::Mutex;

use super::{AnyQueue, QueueStaging, QueueState};
use crate::resource::net::mailbox::persistence::{StoredMessages, Watermarks};
use crate::wal::{ChangeEmitter, LoggedResource};

impl QueueState {
    /// Returns the progress that a durable queue must log when a section consumes messages.
    ///
    /// The result maps the sender of each of those messages to the highest sequence number consumed from that sender.
    pub(super) fn watermarks_after(&self, staged: &QueueStaging) -> Watermarks {
        let mut watermarks = Watermarks::new();
        for position in staged.positions() {
            self.advance(&mut watermarks, staged, position);
        }
        watermarks
    }

    /// Raises `watermarks` to the message at `position`, and returns the message's sender and sequence number.
    fn advance(
        &self,
        watermarks: &mut Watermarks,
        staged: &QueueStaging,
        position: usize,
    ) -> (u64, u64) {
        let entry = self.messages.get(position);
        let (sender, number) = match entry.and_then(|entry| entry.origin.as_ref()) {
            Some((origin, number)) => (origin.sender(), *number),
            None => {
                // Beyond the queued messages, the section consumes messages that it has sent itself.
                let sender = entry.map_or(staged.sender, |entry| entry.sender);
                let last = watermarks.get(&sender).or(self.last.get(&sender));
                (sender, last.map_or(1, |last| last + 1))
            }
        };

        watermarks.insert(sender, number);
        (sender, number)
    }
}

impl AnyQueue {
    /// Returns the slots of the queued messages that a section has received. Each comes with its sender and its sequence
    /// number, which stay the same after a restart.
    pub(in crate::resource) fn received(
        &self,
        staged: &QueueStaging,
    ) -> Vec<((u64, u64), Box<dyn Any + Send>)> {
        let state = self.state.lock();
        let mut watermarks = Watermarks::new();
        let numbered = |position| {
            let origin = state.advance(&mut watermarks, staged, position);
            (position < state.messages.len()).then(|| (origin, state.contents.boxed(position)))
        };
        staged.positions().filter_map(numbered).collect()
    }

    /// Returns the state that the log stores: each sender's watermark, and the queued messages of local senders.
    fn content(&self) -> (Watermarks, StoredMessages) {
        let state = self.state.lock();
        let mut messages = StoredMessages::new();
        for entry in state.messages.iter().filter(|entry| entry.origin.is_none()) {
            messages
                .entry(entry.sender)
                .or_default()
                .push_back(entry.encoded.clone());
        }
        (state.last.clone(), messages)
    }
}

impl LoggedResource for AnyQueue {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        let (taken, messages) = self.content();
        self.store.as_ref()?.snapshot(taken, messages)
    }
}

impl Drop for AnyQueue {
    fn drop(&mut self) {
        if let Some(store) = &self.store {
            let (taken, messages) = self.content();
            store.release(taken, messages);
        }
    }
}
