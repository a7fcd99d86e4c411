//! Selective receive: taking the oldest message of any one sender, instead of the queue's first message.
//!
//! The standard links of a model let a read choose its sender. If a step rejects the first message, the real inbox must
//! offer the other senders' messages too, or the process would block where the model does not. A section receives
//! selectively only after an ordinary attempt has blocked, so other reads pay nothing for it.
//!
//! Plain `Mailboxes` stay first in, first out, like the mapping macro that they stand for.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use smallvec::SmallVec;

use super::{AnyQueue, QueueStaging, QueueState};
use crate::base::error::{Abort, StepResult};
use crate::txn::section::Section;
use crate::txn::wait_list::Awaits;

impl QueueStaging {
    /// Returns the positions of the messages that the section consumes, in the order in which it received them.
    /// Positions beyond the queued messages are those of the section's own uncommitted messages.
    pub(super) fn positions(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.taken - self.selected.len()).chain(self.selected.iter().copied())
    }

    fn has_taken(&self, position: usize) -> bool {
        position < self.taken - self.selected.len() || self.selected.contains(&position)
    }
}

impl QueueState {
    /// Returns the position of each sender's oldest message that the section has not received yet, oldest first.
    fn heads(&self, staged: &QueueStaging) -> SmallVec<usize, 8> {
        let most = self
            .counts
            .max_senders()
            .saturating_add(staged.delivered.len());

        let mut seen = BTreeSet::new();
        let mut heads = SmallVec::new();
        for position in 0..self.messages.len() + staged.delivered.len() {
            if heads.len() == most {
                break;
            }
            let sender = match self.messages.get(position) {
                Some(entry) => entry.sender,
                None => staged.sender,
            };
            if !staged.has_taken(position) && seen.insert(sender) {
                heads.push(position);
            }
        }
        heads
    }

    /// Removes the messages that a committing section has consumed.
    pub(super) fn remove_taken(&mut self, staged: &mut QueueStaging) {
        for position in staged.positions() {
            self.counts.remove(self.messages[position].sender);
        }

        // Remove from the back, so that the remaining positions stay valid.
        staged.selected.sort_unstable();
        for position in staged.selected.iter().rev() {
            self.messages.remove(*position);
            self.contents.discard(*position);
        }
        for _ in staged.selected.len()..staged.taken {
            self.messages.pop_front();
            self.contents.discard(0);
        }
        self.taken += staged.taken as u64;
    }
}

impl AnyQueue {
    /// Receives the oldest message of any one sender into `slot`. Blocks the section if there is no message.
    pub(in crate::resource) fn receive_from_any(
        self: &Arc<Self>,
        section: &mut Section,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        if section.is_selective() {
            let staged = section.stage(self);
            let count = self.state.lock().heads(staged).len();
            let choice = section.either(count.max(1));
            let staged = section.stage(self);
            // The choice ranges over the senders seen here, so a new sender must wake a section that blocks.
            staged.awaits = Some(Awaits::Change);
            return self.receive_head(staged, choice, slot);
        }
        let staged = section.stage(self);
        if self.receive_first(staged, slot)? {
            section.allow_selection();
        }
        Ok(())
    }

    /// Receives the message at index `choice` among the senders' oldest messages.
    pub(super) fn receive_head(
        &self,
        staged: &mut QueueStaging,
        choice: usize,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        let state = self.state.lock();
        staged.seen_taken.get_or_insert(state.taken);
        let Some(&position) = state.heads(staged).get(choice) else {
            staged.observe_end(Awaits::Message);
            return Err(Abort::Retry);
        };
        match state.messages.get(position) {
            Some(message) => {
                staged.last_received = Some((message.sender, message.number));
                state.contents.copy(position, slot);
            }
            None => {
                staged.observe_end(Awaits::Change);
                staged.delivered.copy(position - state.messages.len(), slot);
            }
        }
        staged.taken += 1;
        staged.selected.push(position);
        Ok(())
    }
}
