//! Synchronous sends: a step commits only once its message is in the receiver's inbox.
//!
//! The step reserves its cells, as for a replicated variable, and then queues its message and waits for a receipt. No
//! effect of the step is visible before the message arrives, and none can be undone afterwards. The arrival is thus the
//! step's linearization point, and each inbox has the order of a single queue.

use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};

use bytes::BytesMut;
use parking_lot::Mutex;

use super::{Outbox, OutboxStaging};
use crate::base::error::{Abort, StepResult};
use crate::resource::net::mailbox::wire::{self, Frame};

/// The additional state of a synchronous outbox.
#[derive(Default)]
pub(super) struct Receipts(Mutex<ReceiptState>);

#[derive(Default)]
struct ReceiptState {
    is_connected: bool,
    /// `true` if a step is blocked until there is a connection.
    wants_connection: bool,
    /// The sequence number of the last message whose receipt the current connection has requested.
    requested: u64,
    /// The sequence number of the last message whose step may commit.
    settled: u64,
    /// The waker of the waiting step. That step has reserved the outbox, so there is only one.
    waker: Option<Waker>,
}

impl Receipts {
    /// Lets the steps that sent the messages up to `sequence` commit.
    fn settle(&self, sequence: u64) {
        let mut state = self.0.lock();
        state.settled = state.settled.max(sequence);
        let waker = state.waker.take();
        drop(state);

        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Appends a request for a receipt to `out`, unless the message `last_sent` already has one.
    pub(super) fn request(&self, to: u32, last_sent: u64, out: &mut BytesMut) {
        let mut state = self.0.lock();
        if last_sent > state.requested {
            state.requested = last_sent;
            let sequence = last_sent;
            wire::put(out, &Frame::ReceiptRequest { to, sequence });
        }
    }

    pub(super) fn connection_lost(&self) {
        self.0.lock().is_connected = false;
    }
}

impl Outbox {
    /// Blocks a synchronous send while the receiver is unreachable, so that the step can take another branch.
    pub(super) fn require_connection(&self) -> StepResult<()> {
        let Some(receipts) = &self.receipts else {
            return Ok(());
        };

        let mut state = receipts.0.lock();
        if state.is_connected {
            return Ok(());
        }
        state.wants_connection = true;
        drop(state);

        self.mark_ready();
        Err(Abort::Retry)
    }

    /// Returns `true` if a synchronous send is blocked until there is a connection.
    pub(in super::super) fn wants_connection(&self) -> bool {
        let receipts = self.receipts.as_ref();
        receipts.is_some_and(|receipts| receipts.0.lock().wants_connection)
    }

    /// Wakes the synchronous sends for a new connection, whose receiver has the messages up to `arrived`.
    pub(super) fn resume_synchronous(&self, arrived: u64) {
        let Some(receipts) = &self.receipts else {
            return;
        };

        let arrived = arrived.min(self.next_sequence() - 1);
        let mut state = receipts.0.lock();
        state.is_connected = true;
        state.wants_connection = false;
        state.requested = arrived;
        drop(state);
        receipts.settle(arrived);

        let _guard = self.core.outside_change();
        self.core.changed();
    }

    /// Lets the steps that sent the messages up to `sequence` commit, if the outbox is synchronous.
    pub(in super::super) fn record_receipt(&self, sequence: u64) {
        if let Some(receipts) = &self.receipts {
            receipts.settle(sequence);
        }
    }

    /// Queues the message in `staged` at the first call, and then polls for its receipt.
    pub(super) fn poll_receipt(
        &self,
        receipts: &Receipts,
        staged: &mut OutboxStaging,
        cx: &Context<'_>,
    ) -> Poll<StepResult<()>> {
        let sequence = match staged.awaited {
            Some(sequence) => sequence,
            None => self.queue_early(staged)?,
        };
        staged.awaited = Some(sequence);

        let mut state = receipts.0.lock();
        if state.settled >= sequence {
            return Poll::Ready(Ok(()));
        }
        state.waker = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Queues the message of a step that has not committed yet, and returns its sequence number.
    fn queue_early(&self, staged: &mut OutboxStaging) -> StepResult<u64> {
        // This is the last chance to block. A message that waited for space would keep the step's cells reserved.
        self.require_connection()?;
        let mut queue = self.queue.lock();
        if queue.messages.len() >= self.capacity {
            self.full_at.store(self.capacity, Ordering::Relaxed);
            return Err(Abort::Retry);
        }

        for message in staged.messages.drain(..) {
            queue.messages.push(message, staged.marks.clone());
        }
        let length = queue.messages.len();
        let sequence = queue.first + length as u64 - 1;
        drop(queue);

        self.record_length(length);
        self.mark_ready();
        Ok(sequence)
    }
}
