//! Synchronous sends: a step commits only once its message is in the receiver's inbox.
//!
//! The step reserves its cells, as for a replicated variable, and then queues its message and waits for a receipt. No
//! effect of the step is visible before the message arrives, and none can be undone afterwards. The arrival is thus the
//! step's linearization point, and each inbox has the order of a single queue.
//!
//! A closed port does not tell a receiver that has finished from one that is yet to start or restart, so a send waits
//! unless the receiver has [announced its exit](Outbox::expect_exit). Even then the outbox tries to connect for each
//! message, in case the receiver runs again, and takes the refusal for the receipt.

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
    exit: Option<Exit>,
}

/// A receiver's announcement that its processes have terminated, and what the outbox has observed since.
struct Exit {
    /// The run of the receiver that has made the announcement.
    session: u64,
    /// The sequence number of the last message that was queued when the latest attempt to connect began.
    attempted: u64,
    /// `true` if the receiver's port has refused that attempt.
    is_refused: bool,
    /// `true` if the last attempt that ended has failed without a refusal. The receiver's host may be gone, so steps
    /// commit at once. It may also run again behind a partition, so their messages stay queued.
    is_unreachable: bool,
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
        if state.is_connected || state.exit.is_some() {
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

    /// Records that the receiver's run `session` will read no more messages, and wakes the sends that wait for it.
    pub(in super::super) fn expect_exit(&self, session: u64) {
        let Some(receipts) = &self.receipts else {
            return;
        };

        let mut state = receipts.0.lock();
        state.wants_connection = false;
        state.exit = Some(Exit {
            session,
            attempted: 0,
            is_refused: false,
            is_unreachable: false,
        });
        drop(state);

        self.empty.wake();
        let _guard = self.core.outside_change();
        self.core.changed();
    }

    /// Returns `true` if the receiver has announced its exit, and is not known to have restarted.
    pub(super) fn expects_exit(&self) -> bool {
        self.update_exit(|_| ()).is_some()
    }

    /// Applies `update` to the receiver's announced exit. Returns `None` if there is none.
    fn update_exit<T>(&self, update: impl FnOnce(&mut Exit) -> T) -> Option<T> {
        self.receipts.as_ref()?.0.lock().exit.as_mut().map(update)
    }

    /// Records a handshake with the receiver's run `session`, which cancels the exit of any other run.
    pub(in super::super) fn record_session(&self, session: u64) {
        if let Some(receipts) = &self.receipts {
            let mut state = receipts.0.lock();
            state.exit.take_if(|exit| exit.session != session);
        }
    }

    /// Records the start of an attempt to connect.
    pub(in super::super) fn record_attempt(&self) {
        if self.expects_exit() {
            let last = self.next_sequence() - 1;
            self.update_exit(|exit| (exit.attempted, exit.is_refused) = (last, false));
        }
    }

    /// Discards the messages that a refusal shows to have no reader. A later message may reach a restarted receiver.
    pub(super) fn confirm_exit(&self) {
        let attempted = self.update_exit(|exit| {
            exit.is_refused = true;
            exit.attempted
        });
        if let Some(attempted) = attempted {
            self.acknowledge(attempted);
        }
    }

    /// Records that the attempt to connect has failed. Returns `true` if it has confirmed an announced exit.
    pub(in super::super) fn record_failed_attempt(&self) -> bool {
        let is_refused = self.update_exit(|exit| {
            exit.is_unreachable = !exit.is_refused;
            exit.is_refused
        });
        if is_refused == Some(false) {
            self.record_receipt(self.next_sequence() - 1);
        }
        is_refused == Some(true)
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
        let is_unreachable = state.exit.as_ref().is_some_and(|exit| exit.is_unreachable);
        if state.settled >= sequence || is_unreachable {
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
