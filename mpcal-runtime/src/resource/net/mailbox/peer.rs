//! The outboxes for one remote node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::notify::MailboxNotify;
use super::outbox::Outbox;
use crate::health::OutboxStatus;
use crate::host::{self, Address};

/// The time for which a failure counts although nothing is sent. The peer may have returned meanwhile.
const FAILURE_MEMORY: Duration = Duration::from_secs(60);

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
    is_connected: AtomicBool,
    failure: Mutex<Option<Failure>>,
}

/// The failed attempts to reach a peer since its last connection.
struct Failure {
    began_at: Instant,
    last_at: Instant,
    error: String,
}

impl Peer {
    pub(super) fn new(address: Address, outboxes: Vec<(Vec<u8>, Arc<Outbox>)>) -> Self {
        let notify = Arc::new(MailboxNotify::new(outboxes.len()));
        for (position, (_, outbox)) in (0..).zip(&outboxes) {
            outbox.attach(&notify, position);
        }

        Self {
            address,
            outboxes,
            notify,
            send_lock: Arc::default(),
            is_connected: AtomicBool::new(false),
            failure: Mutex::new(None),
        }
    }

    /// Records a completed handshake, which ends any failure.
    pub(super) fn record_connection(&self) {
        self.is_connected.store(true, Ordering::Relaxed);
        *self.failure.lock() = None;
    }

    /// Records the start of an attempt to connect.
    pub(super) fn record_attempt(&self) {
        for (_, outbox) in &self.outboxes {
            outbox.record_attempt();
        }
    }

    /// Records that the attempt has failed. Returns `true` if the peer has exited as it announced, which is no failure.
    pub(super) fn record_failed_attempt(&self) -> bool {
        let mut has_exited = true;
        for (_, outbox) in &self.outboxes {
            has_exited &= outbox.record_failed_attempt();
        }

        if has_exited {
            *self.failure.lock() = None;
        }
        has_exited
    }

    /// Records that the peer has not been usable since `began_at`.
    pub(super) fn record_failure(&self, began_at: Instant, error: String) {
        let now = host::now();
        let mut failure = self.failure.lock();
        let recent = failure
            .take()
            .filter(|it| now - it.last_at < FAILURE_MEMORY);
        *failure = Some(Failure {
            began_at: recent.map_or(began_at, |earlier| earlier.began_at),
            last_at: now,
            error,
        });
    }

    /// Describes the connection, and leaves the fields of the queue at their defaults.
    pub(super) fn status(&self) -> OutboxStatus {
        let has_messages = self.has_messages();
        let mut status = OutboxStatus {
            is_connected: self.is_connected.load(Ordering::Relaxed),
            ..OutboxStatus::default()
        };

        if let Some(failure) = &*self.failure.lock() {
            // Without messages there are no attempts, so the failure is known to last only until the last one.
            let now = host::now();
            let end = if has_messages { now } else { failure.last_at };
            if now - end < FAILURE_MEMORY {
                status.failure = Some((end - failure.began_at, failure.error.clone()));
                status.failure_age = now - end;
            }
        }
        status
    }

    pub(super) fn has_messages(&self) -> bool {
        self.outboxes.iter().any(|(_, outbox)| !outbox.is_empty())
    }

    /// Returns `true` if there are messages to send, or if a synchronous send waits for a connection.
    pub(super) fn needs_connection(&self) -> bool {
        let is_wanted = |(_, outbox): &(_, Arc<Outbox>)| outbox.wants_connection();
        self.has_messages() || self.outboxes.iter().any(is_wanted)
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
        self.is_connected.store(false, Ordering::Relaxed);
        self.outboxes
            .iter()
            .for_each(|(_, outbox)| outbox.connection_lost());
    }
}
