//! The progress of incomplete messages, by which a protocol can tell a slow link from a silent peer.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::host;

/// The inbound progress of one connection.
pub(super) struct Inflow {
    /// The serialized indices of the peer's mailboxes.
    mailboxes: Vec<Vec<u8>>,
    last_partial_read: Mutex<Option<Instant>>,
}

impl Inflow {
    /// Records that bytes have arrived, and that they end within a frame.
    pub(super) fn record_partial_read(&self) {
        *self.last_partial_read.lock() = Some(host::now());
    }
}

/// The inbound progress of an endpoint's open connections.
#[derive(Default)]
pub(super) struct Inflows(Mutex<Vec<Weak<Inflow>>>);

impl Inflows {
    /// Tracks a connection with the host of `mailboxes`, until the result is dropped.
    pub(super) fn register(&self, mailboxes: Vec<Vec<u8>>) -> Arc<Inflow> {
        let inflow = Arc::new(Inflow {
            mailboxes,
            last_partial_read: Mutex::default(),
        });

        let mut inflows = self.0.lock();
        inflows.retain(|inflow| inflow.strong_count() > 0);
        inflows.push(Arc::downgrade(&inflow));
        inflow
    }

    pub(super) fn last_partial_read(&self, mailbox: &[u8]) -> Option<Instant> {
        let inflows = self.0.lock();
        inflows
            .iter()
            .filter_map(Weak::upgrade)
            .filter(|inflow| inflow.mailboxes.iter().any(|hosted| hosted == mailbox))
            .filter_map(|inflow| *inflow.last_partial_read.lock())
            .max()
    }
}
