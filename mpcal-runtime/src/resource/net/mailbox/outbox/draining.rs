//! The waits of a stopping node for the messages in an outbox.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Delivery, Outbox};
use crate::host;

/// The time for which a node waits for acknowledgements before it asks for a receipt.
const RECEIPT_DELAY: Duration = Duration::from_secs(1);

/// The state of an outbox that a stopping node waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DrainGoal {
    /// The outbox is empty, or its receiver has been connected at least once. With reliable delivery, every message
    /// has also arrived in the inbox, unless the receiver has exited.
    HandedOver,
    /// Every message has been acknowledged or, with relaxed delivery, sent.
    Empty,
}

impl Outbox {
    /// Waits until the outbox has reached `goal`.
    pub(in super::super) async fn reach(&self, goal: DrainGoal) {
        let is_reached =
            || self.is_empty() || goal == DrainGoal::HandedOver && self.is_handed_over();
        let reached = || self.empty.until(|| is_reached().then_some(()));
        if goal == DrainGoal::Empty || self.delivery != Delivery::Reliable {
            return reached().await;
        }

        // An earlier receipt or refusal is stale if the receiver has since restarted behind a partition. The model
        // checker explores a loss only if the receiver is down at some time after the sender has finished.
        self.arrived.store(0, Ordering::SeqCst);
        self.is_refused.store(false, Ordering::SeqCst);

        // A receiver acknowledges only the messages that it consumes. Its handshake reports those that have arrived.
        let mut delay = RECEIPT_DELAY;
        while host::timeout(delay, reached()).await.is_err() {
            self.notify.lock().0.request_reconnect();

            // A new connection sends a large message from its start, so each one gets more time.
            delay = delay.saturating_mul(2);
        }
    }

    /// Returns `true` if the outbox has reliable messages for a receiver that has never connected, does not answer
    /// or fails the handshake.
    ///
    /// A receiver that has connected and then closed its port does not count: a crash looks like a normal exit, after
    /// which unread messages are no fault.
    pub(in super::super) fn has_unconfirmed(&self) -> bool {
        self.delivery == Delivery::Reliable && !self.is_empty() && !self.is_handed_over()
    }

    /// Drops the queued messages as if the receiver had acknowledged them.
    pub(in super::super) fn abandon(&self) {
        self.acknowledge(u64::MAX);
        let mut queue = self.queue.lock();
        (queue.transfer, queue.oversized) = (None, None);
    }

    fn is_handed_over(&self) -> bool {
        if self.expects_exit() {
            return true;
        }
        if !self.has_connected.load(Ordering::SeqCst) {
            return false;
        }

        let has_receipt = self.arrived.load(Ordering::SeqCst) >= self.next_sequence() - 1;
        self.delivery != Delivery::Reliable || has_receipt || self.is_refused.load(Ordering::SeqCst)
    }

    /// Records a new connection, whose receiver has all messages up to the sequence number `arrived`.
    pub(super) fn record_connection(&self, arrived: u64) {
        self.arrived.store(arrived, Ordering::SeqCst);
        self.is_refused.store(false, Ordering::SeqCst);
        self.has_connected.store(true, Ordering::SeqCst);
        self.empty.wake();
    }

    /// Records that the receiver's port has refused a connection.
    pub(in super::super) fn record_refusal(&self) {
        self.is_refused.store(true, Ordering::SeqCst);
        self.empty.wake();

        // The receiver's inbox is gone, so a synchronous message counts as having arrived just before that.
        self.record_receipt(self.next_sequence() - 1);
        self.confirm_exit();
    }
}
