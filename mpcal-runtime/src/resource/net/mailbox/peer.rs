//! The outboxes for one remote node.

use std::sync::Arc;

use super::notify::MailboxNotify;
use super::outbox::Outbox;
use crate::host::Address;

/// The sending side's state for one remote node: its address, and an outbox for each mailbox that the node hosts. At
/// most one connection at a time sends the messages in these outboxes.
pub(super) struct Peer {
    pub(super) address: Address,
    /// One outbox for each mailbox that the peer hosts. Each is paired with the mailbox's serialized index, the `i` in
    /// a model's `network[i]`.
    pub(super) outboxes: Vec<(Vec<u8>, Arc<Outbox>)>,
    pub(super) notify: Arc<MailboxNotify>,
    /// The lock that lets only one connection at a time send messages to this peer. The sending connection holds it.
    pub(super) send_lock: Arc<tokio::sync::Mutex<()>>,
}

impl Peer {
    pub(super) fn has_messages(&self) -> bool {
        self.outboxes.iter().any(|(_, outbox)| !outbox.is_empty())
    }

    /// Returns a counter that grows whenever messages get through to this peer. The reconnect loop uses it to decide
    /// whether to reset its backoff.
    ///
    /// The counter is the number of acknowledged messages. Relaxed delivery has no acknowledgements, so there it is the
    /// number of sent messages.
    pub(super) fn progress(&self) -> u64 {
        self.outboxes
            .iter()
            .map(|(_, outbox)| outbox.completed())
            .sum()
    }

    /// Notifies every outbox that the connection broke or could not be established.
    pub(super) fn connection_lost(&self) {
        self.outboxes
            .iter()
            .for_each(|(_, outbox)| outbox.connection_lost());
    }
}
