//! Per-sender accounting, which makes the inbox of a standard link behave like one queue for each sender.

use std::any::Any;
use std::collections::btree_map::{BTreeMap, Entry};

use super::{AnyQueue, LOCAL_SENDER, QueueStaging, QueueState};
use crate::base::error::{Abort, StepResult};
use crate::txn::wait_list::Awaits;

/// The number of queued messages of each sender that has any. A queue with a shared capacity counts nothing.
#[derive(Default)]
pub(super) struct SenderCounts(Option<BTreeMap<u64, usize>>);

impl SenderCounts {
    pub(super) fn add(&mut self, sender: u64) {
        if let Some(counts) = &mut self.0 {
            *counts.entry(sender).or_default() += 1;
        }
    }

    pub(super) fn remove(&mut self, sender: u64) {
        let Some(Entry::Occupied(mut count)) = self.0.as_mut().map(|counts| counts.entry(sender))
        else {
            return;
        };
        *count.get_mut() -= 1;
        if *count.get() == 0 {
            count.remove();
        }
    }

    /// Returns the number of messages from `sender`, or `None` if the senders share the capacity.
    pub(super) fn get(&self, sender: u64) -> Option<usize> {
        self.0
            .as_ref()
            .map(|counts| counts.get(&sender).copied().unwrap_or(0))
    }

    /// Returns an upper bound on the number of senders that have messages.
    pub(super) fn max_senders(&self) -> usize {
        self.0.as_ref().map_or(usize::MAX, BTreeMap::len)
    }
}

impl QueueState {
    /// Returns the number of messages that the section's process has in the queue once the section commits.
    pub(super) fn own_count(&self, staged: &QueueStaging) -> usize {
        let is_own = |position: &usize| {
            self.messages
                .get(*position)
                .is_none_or(|entry| entry.sender == staged.sender)
        };
        let consumed = staged.positions().filter(is_own).count();
        let queued = self
            .counts
            .get(staged.sender)
            .unwrap_or(self.messages.len());

        (queued + staged.delivered.len()).saturating_sub(consumed)
    }
}

impl AnyQueue {
    /// Makes the capacity apply to each sender, instead of to all of them together.
    pub(in crate::resource) fn separate_senders(&self) {
        let state = &mut *self.state.lock();
        if state.counts.0.is_none() {
            state.counts.0 = Some(BTreeMap::new());
            state
                .messages
                .iter()
                .for_each(|entry| state.counts.add(entry.sender));
        }
    }

    /// Returns the sender id for the next message of the local `process`. `is_alone` is `true` if no other process of
    /// the node uses the link.
    ///
    /// A log stores messages under [`LOCAL_SENDER`] if the process was alone, or if an earlier release wrote them. A
    /// process must not overtake those, so it queues behind them.
    pub(in crate::resource) fn sender_id(&self, process: u64, is_alone: bool) -> u64 {
        if self.store.is_none() {
            return process;
        }

        let state = self.state.lock();
        let has_messages = |sender| state.counts.get(sender) != Some(0);
        if !has_messages(process) && (is_alone || has_messages(LOCAL_SENDER)) {
            LOCAL_SENDER
        } else {
            process
        }
    }

    /// Stages the message in `slot`, or blocks the section if its sender has reached `bound` or the capacity. A durable
    /// queue needs the `encoded` message too.
    ///
    /// The messages of a batch do not count towards the capacity until they are committed, or a large batch could
    /// never be sent.
    pub(in crate::resource) fn deliver_own(
        &self,
        staged: &mut QueueStaging,
        slot: &mut dyn Any,
        encoded: Option<Vec<u8>>,
        bound: usize,
        is_batched: bool,
    ) -> StepResult<()> {
        let total = self.state.lock().own_count(staged);
        let exempt = if is_batched {
            staged.delivered.len()
        } else {
            staged.batched_count
        };
        if total >= bound || total.saturating_sub(exempt) >= self.capacity {
            // The queue's free space says nothing about the share of this sender.
            staged.observe_end(Awaits::Change);
            return Err(Abort::Retry);
        }

        staged.is_per_sender = true;
        staged.batched_count += usize::from(is_batched);
        staged.delivered.push(self.new_buffer, slot);
        staged.encoded.extend(encoded.map(Into::into));
        Ok(())
    }
}
