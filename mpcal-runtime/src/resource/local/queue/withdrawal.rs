//! Messages that their sender can take back, such as the request of a caller that has given up.

use std::any::Any;

use super::{AnyQueue, LOCAL_SENDER, QueueEntry};
use crate::txn::cell::SectionScope;

/// The id of a withdrawable message in its queue.
#[derive(Clone, Copy, Debug)]
pub(in crate::resource) struct Ticket(u64);

impl AnyQueue {
    /// Sends a message from outside a critical section. If the queue is full, leaves the message in `slot` and returns
    /// `None`.
    pub(in crate::resource) fn try_push_withdrawable(&self, slot: &mut dyn Any) -> Option<Ticket> {
        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        if state.messages.len() >= self.capacity {
            return None;
        }

        state.last_ticket += 1;
        let number = state.last_ticket;
        let entry = QueueEntry {
            number,
            ..QueueEntry::new(LOCAL_SENDER)
        };
        let length = state.push(entry, slot);
        drop(state);
        self.changed(length);
        Some(Ticket(number))
    }

    /// Sends a message like [`try_push_withdrawable`](Self::try_push_withdrawable), waiting while the queue is full. The
    /// future is cancel safe.
    pub(in crate::resource) async fn push_withdrawable(
        &self,
        slot: &mut (dyn Any + Send + Sync),
    ) -> Ticket {
        if let Some(ticket) = self.try_push_withdrawable(slot) {
            return ticket;
        }

        // Each change wakes all waiters, so thousands of callers must not be waiters at once.
        let waiting = async {
            let _turn = self.turnstile.lock().await;
            self.waiters
                .until(|| self.try_push_withdrawable(slot))
                .await
        };
        Box::pin(waiting).await
    }

    /// Removes a message, and returns `true`, unless a critical section has read it.
    ///
    /// Removing it from a section that has not committed would waste that step. Under overload, the first message is always
    /// about to expire, so no step would ever commit.
    pub(in crate::resource) fn withdraw(&self, Ticket(number): Ticket) -> bool {
        if SectionScope::is_entered() {
            return false;
        }

        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        let read_count = state.read_until.saturating_sub(state.taken) as usize;
        let position = state
            .messages
            .iter()
            .position(|entry| entry.number >= number);
        let is_unread = |at: &usize| *at >= read_count && state.messages[*at].number == number;
        let Some(position) = position.filter(is_unread) else {
            return false;
        };

        state.messages.remove(position);
        state.contents.discard(position);
        state.counts.remove(LOCAL_SENDER);
        let length = state.messages.len();
        drop(state);
        self.changed(length);
        true
    }
}
