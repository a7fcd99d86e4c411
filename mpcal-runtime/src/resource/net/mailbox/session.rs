//! The receiving side of mailboxes: per-sender sequence numbers for deduplication, flow control and acknowledgement.
//!
//! A process may reconnect while messages from its previous connection are still in flight. Connections are therefore
//! numbered, and the number acts as a fencing token: only the latest connection may deliver messages, register for
//! wake-ups and acknowledge. Each of these operations runs while the session's connection number is locked.
//!
//! On a standard link, the same holds across a restart of the process. A checked crash may cut a sender's queue but never
//! reorders it, so a message that is still in flight from the previous run must not arrive after one from the new run.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Context;

use parking_lot::Mutex;

use super::notify::MailboxNotify;
use super::wire::ResumePoint;
use crate::resource::local::queue::MessageOrigin;
use crate::wal::FlushBarrier;

/// The maximum number of remote processes for which a node keeps a session, that is, a record of the messages received
/// from the process.
pub(super) const MAX_SESSIONS: usize = 4096;

/// The table of this node's sessions, oldest first. A session is the record of the messages that were received from one
/// remote process.
#[derive(Default)]
pub(super) struct Sessions(VecDeque<Arc<ReceiverSession>>);

impl Sessions {
    /// Returns `true` if a connected peer has yet to be told of a message that this node has consumed.
    pub(super) fn owe_acknowledgements(&self) -> bool {
        let connected = self
            .0
            .iter()
            .filter(|session| Arc::strong_count(session) > 1);
        connected
            .flat_map(|session| &session.sources)
            .any(|source| {
                let state = source.state.lock();
                state.flushing.is_some()
                    || state.taken > source.acknowledged.load(Ordering::Relaxed)
            })
    }

    /// Records that `current` is a run of `sender`, and keeps the open connections of its other runs from delivering.
    ///
    /// This needs no order of the runs. A run that has crashed cannot complete another handshake, and a live one whose
    /// connection is superseded connects again.
    pub(super) fn supersede_other_runs(&self, current: &ReceiverSession, sender: u64) {
        current.sender.get_or_init(|| sender);
        for session in &self.0 {
            if session.id != current.id && session.sender.get() == Some(&sender) {
                session.connect();
            }
        }
    }

    /// Returns the session of the remote process `id`, which records the messages received from that process. Creates
    /// the session if necessary. Returns `None` if the table is full and every session is still in use.
    ///
    /// `taken` initializes a new session. For each inbox, it yields the sequence number of the last message that was
    /// consumed from the process, according to the write-ahead log.
    pub(super) fn get(
        &mut self,
        id: u64,
        taken: impl ExactSizeIterator<Item = u64>,
        message_count: &Arc<AtomicUsize>,
    ) -> Option<Arc<ReceiverSession>> {
        if let Some(session) = self.0.iter().find(|s| s.id == id) {
            return Some(session.clone());
        }
        if self.0.len() >= MAX_SESSIONS {
            // Evict the oldest session that has no connection and no messages in an inbox. Evicting any other session
            // could deliver messages twice.
            let idle = self
                .0
                .iter()
                .position(|s| Arc::strong_count(s) == 1 && s.is_idle())?;
            self.0.remove(idle);
        }
        let notify = Arc::new(MailboxNotify::new(taken.len()));
        let source = |(position, taken)| {
            let state = Mutex::new(SourceState {
                arrived: taken,
                taken,
                ..SourceState::default()
            });
            Arc::new(InboundStream {
                state,
                notify: notify.clone(),
                acknowledged: AtomicU64::new(taken),
                sender: id,
                position,
                message_count: message_count.clone(),
            })
        };
        let sources = (0u32..).zip(taken).map(source).collect();
        let fresh = Arc::new(ReceiverSession {
            id,
            sender: OnceLock::new(),
            connections: Mutex::new(0),
            sources,
            notify,
        });
        self.0.push_back(fresh.clone());
        Some(fresh)
    }
}

/// This node's record of the messages that it has received from one remote process. The record outlives a connection,
/// so that duplicates are still detected after the process reconnects.
pub(super) struct ReceiverSession {
    id: u64,
    /// The id that all runs of the remote process share, if it is known.
    sender: OnceLock<u64>,
    /// A counter of the connections from the remote process. Connections are numbered from 1, so the counter also
    /// identifies the latest connection.
    connections: Mutex<u64>,
    /// The remote process's message streams: one for each local inbox, in the order of the list of local inboxes.
    pub(super) sources: Vec<Arc<InboundStream>>,
    /// The notifier that wakes the task that serves the remote process's connection. The task is woken when there are
    /// consumed messages to acknowledge, and when a newer connection replaces its own.
    notify: Arc<MailboxNotify>,
}

impl ReceiverSession {
    /// Records that the remote process has opened a new connection, and returns the number assigned to that connection.
    /// The process's earlier connections may no longer deliver messages.
    pub(super) fn connect(&self) -> u64 {
        let mut connections = self.connections.lock();
        *connections += 1;
        let number = *connections;
        drop(connections);
        self.notify.wake();
        number
    }

    /// Runs the callback `act`, unless the peer has reconnected and so replaced the connection with id `connection`.
    /// Returns the callback's result, or `None` if the connection was replaced.
    ///
    /// No newer connection can be registered while the callback runs.
    pub(super) fn if_current<T>(&self, connection: u64, act: impl FnOnce(&Self) -> T) -> Option<T> {
        let connections = self.connections.lock();
        (*connections == connection).then(|| act(self))
    }

    /// Registers a connection's task to be woken when there are consumed messages to acknowledge.
    ///
    /// `connection` is the connection's serial number. Returns `false` if the same process has since opened a newer
    /// connection.
    pub(super) fn register(&self, connection: u64, cx: &Context<'_>) -> bool {
        self.if_current(connection, |session| session.notify.register(cx))
            .is_some()
    }

    /// Finds the inboxes with newly consumed messages, and adds their indices to `positions`. Does nothing if a newer
    /// connection has superseded `connection`.
    pub(super) fn take_ready(&self, connection: u64, positions: &mut Vec<u32>) {
        self.if_current(connection, |session| session.notify.take_ready(positions));
    }

    fn is_idle(&self) -> bool {
        self.sources
            .iter()
            .all(|source| source.state.lock().is_idle())
    }
}

/// The stream of messages from one remote process to one local inbox.
pub(super) struct InboundStream {
    state: Mutex<SourceState>,
    /// The sequence number of the last acknowledgement that a connection has sent.
    acknowledged: AtomicU64,
    notify: Arc<MailboxNotify>,
    /// The id of the remote process that sends this stream's messages. It equals the id of that process's
    /// `ReceiverSession`.
    sender: u64,
    /// The index of this stream's destination inbox in the node's list of local inboxes.
    position: u32,
    /// A node-wide count of the messages from other nodes that are waiting in local inboxes. All streams share this
    /// counter.
    message_count: Arc<AtomicUsize>,
}

#[derive(Default)]
struct SourceState {
    /// The sequence number of the last message that was added to the inbox.
    arrived: u64,
    /// The sequence number up to which this node may acknowledge messages to the sender. An archetype has consumed all
    /// of those messages from the inbox.
    taken: u64,
    /// A pending acknowledgement that is waiting for the disk.
    ///
    /// It holds the sequence number of a consumed message, and a barrier for the write-ahead log records that must be
    /// on disk before that message is acknowledged.
    flushing: Option<(u64, FlushBarrier)>,
    /// A second pending acknowledgement, for messages that were consumed while the one in `flushing` was waiting for
    /// the disk.
    ///
    /// It holds the sequence number of the latest such message, and the log positions that must be on disk before that
    /// message is acknowledged.
    next_flush: Option<(u64, FlushBarrier)>,
    /// The number of messages from this sender that are still waiting in the inbox.
    waiting: u64,
}

impl SourceState {
    fn is_idle(&self) -> bool {
        self.waiting == 0 && self.flushing.is_none()
    }
}

/// The classification of an arriving message by its sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arrival {
    /// The message has the expected sequence number, so the caller must add it to the inbox.
    Next,
    /// A message that was already received, and was retransmitted because the connection broke.
    Duplicate,
    /// A message that skips a sequence number or has the invalid number 0, which is a protocol violation.
    OutOfOrder { expected: u64 },
    /// A message that would give its sender more than `window` messages in the inbox. The sender has ignored flow
    /// control, which is a protocol violation.
    WindowExceeded { window: u64 },
}

impl InboundStream {
    pub(super) fn record_acknowledged(&self, sequence: u64) {
        self.acknowledged.store(sequence, Ordering::Relaxed);
    }

    /// Checks the sequence number of a message that has arrived with reliable or durable delivery. If it is the
    /// expected number, records the arrival.
    ///
    /// `window` is the maximum number of messages that the inbox may hold from this sender. After [`Arrival::Next`],
    /// the caller must add the message to the inbox before handling another message.
    pub(super) fn arrive(&self, sequence: u64, window: u64) -> Arrival {
        let mut state = self.state.lock();
        if state.arrived != 0 && sequence <= state.arrived {
            return Arrival::Duplicate;
        }
        let gap = state.arrived != 0 && sequence != state.arrived + 1;
        if gap || sequence == 0 {
            return Arrival::OutOfOrder {
                expected: state.arrived + 1,
            };
        }
        if state.waiting >= window {
            return Arrival::WindowExceeded { window };
        }
        state.arrived = sequence;
        state.waiting += 1;
        self.message_count.fetch_add(1, Ordering::Relaxed);
        Arrival::Next
    }

    /// Records the arrival of a message with relaxed (at-most-once) delivery.
    ///
    /// Returns `true` if the message should be delivered, that is, if its sequence number is higher than all earlier
    /// ones.
    pub(super) fn arrive_relaxed(&self, sequence: u64) -> bool {
        let mut state = self.state.lock();
        let fresh = sequence > state.arrived;
        state.arrived = state.arrived.max(sequence);
        fresh
    }

    /// Returns the sequence number of the last message that arrived.
    pub(super) fn arrived(&self) -> u64 {
        self.state.lock().arrived
    }

    /// Returns the sequence numbers of the last message that arrived and of the last message that may be acknowledged.
    /// The sender uses them to resume this stream on a new connection.
    pub(super) fn resume_point(&self) -> ResumePoint {
        let (taken, _) = self.ack_point();
        ResumePoint {
            arrived: self.state.lock().arrived,
            taken,
        }
    }

    /// Returns the highest sequence number that may be acknowledged now.
    ///
    /// Later messages may have been consumed too, but cannot be acknowledged until the write-ahead log is flushed. In
    /// that case, the second result holds the log positions to wait for.
    pub(super) fn ack_point(&self) -> (u64, Option<FlushBarrier>) {
        let mut state = self.state.lock();
        while let Some((sequence, mut marks)) = state.flushing.take() {
            marks.prune();
            if !marks.is_empty() {
                state.flushing = Some((sequence, marks.clone()));
                return (state.taken, Some(marks));
            }
            state.taken = sequence;
            state.flushing = state.next_flush.take();
        }
        (state.taken, None)
    }
}

impl MessageOrigin for InboundStream {
    fn sender(&self) -> u64 {
        self.sender
    }

    fn on_consumed(&self, number: u64, marks: &FlushBarrier) {
        {
            let mut state = self.state.lock();
            state.waiting = state.waiting.saturating_sub(1);
            match (&state.flushing, marks.is_empty()) {
                (None, true) => state.taken = number,
                (None, false) => state.flushing = Some((number, marks.clone())),
                (Some(_), _) => {
                    // This acknowledgement will also cover the older messages, so it must wait for their log positions
                    // too.
                    let mut all = marks.clone();
                    state
                        .next_flush
                        .iter()
                        .for_each(|(_, marks)| all.merge(marks));
                    state.next_flush = Some((number, all));
                }
            }
        }
        self.message_count.fetch_sub(1, Ordering::Relaxed);
        self.notify.mark_ready(self.position);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that only a peer's latest connection is notified of consumed messages. An older connection may be dead
    /// but not closed yet, and its acknowledgements would never arrive.
    #[test]
    fn only_the_last_connection_is_notified_of_consumed_messages() {
        let session = Sessions::default()
            .get(1, [0].into_iter(), &Arc::default())
            .expect("the session table is empty");
        let [old, new] = [session.connect(), session.connect()];
        session.notify.mark_ready(0);
        let mut positions = Vec::new();
        session.take_ready(old, &mut positions);
        assert!(positions.is_empty());
        session.take_ready(new, &mut positions);
        assert_eq!(positions, [0]);
    }
}
