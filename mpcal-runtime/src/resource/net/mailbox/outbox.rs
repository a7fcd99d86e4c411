//! The sending side of mailboxes: a queue of outgoing messages for each remote mailbox, grouped by peer.
//!
//! An [`Outbox`] numbers its messages and sends them within the receiver's sliding window. Unless delivery is relaxed,
//! the outbox keeps each message for retransmission until it is acknowledged.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;

use super::notify::MailboxNotify;
use super::persistence::{MailboxStore, RecoveredMailbox, Watermarks, LOCAL_SENDER};
use super::schema::Translator;
use super::wire::{self, Frame};
use super::{Delivery, MailboxConfig, Message};
use crate::base::error::{Abort, Error, StepResult};
use crate::host::{log_warning, run_apart, Address};
use crate::measure::{self, Gauge};
use crate::resource::local::waiters::Waiters;
use crate::txn::cell::{Cell, CellHeader};
use crate::wal::{ChangeEmitter, Entry, FlushBarrier, LoggedResource, Wal};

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
        self.outboxes.iter().map(|(_, outbox)| outbox.queue.lock().completed).sum()
    }

    /// Notifies every outbox that the connection broke or could not be established.
    pub(super) fn connection_lost(&self) {
        self.outboxes.iter().for_each(|(_, outbox)| outbox.connection_lost());
    }
}

/// The state of an outbox that a stopping node waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DrainGoal {
    /// The outbox is empty, or its receiver has been connected at least once.
    Connected,
    /// Every message has been acknowledged or, with relaxed delivery, sent.
    Empty,
}

/// The queue of outgoing messages for one remote mailbox.
pub(super) struct Outbox {
    core: Arc<CellHeader>,
    queue: Mutex<SendQueue>,
    capacity: usize,
    /// This node's maximum frame size in bytes.
    max_frame: usize,
    /// The size in bytes of the largest message that this outbox can send. It must satisfy the limits of both this node
    /// and the receiving node. The receiving node reports its limit when a connection is established.
    max_message: AtomicUsize,
    /// The mailbox's index in TLA+ notation, for error messages.
    pub(super) name: String,
    delivery: Delivery,
    /// The notifier that wakes the connection to the receiving node when this outbox has messages to send, and the
    /// index of this outbox in that node's `Peer::outboxes`. Both change if the mailbox gets another address.
    notify: Mutex<(Arc<MailboxNotify>, u32)>,
    /// `true` if a connection to the receiver has ever been established.
    has_connected: AtomicBool,
    /// The tasks that wait for the outbox to become empty, or for its first connection.
    empty: Waiters,
    /// The gauge that reports the number of queued messages.
    length: Gauge,
    /// The outbox's storage in the write-ahead log, or `None` if the outbox is not durable.
    store: Option<MailboxStore>,
}

/// The messages that an outbox still holds, oldest first.
///
/// A message normally stays until the receiver acknowledges it. With relaxed (at-most-once) delivery, it is removed as
/// soon as it is sent.
struct SendQueue {
    messages: VecDeque<(Payload, FlushBarrier)>,
    /// The sequence number of the oldest message in the queue.
    first: u64,
    /// The sequence number of the next message to send.
    next: u64,
    /// The number of messages that this outbox has finished with. A message counts once it is acknowledged or, with
    /// relaxed (at-most-once) delivery, once it is sent.
    completed: u64,
    /// The size in bytes of the next message to send, if that message is too large for the receiver. Later messages
    /// cannot be sent until a new connection reports a higher limit.
    oversized: Option<usize>,
    /// `true` if the type of the connected receiver could not hold a message. Unless delivery is relaxed, that message
    /// and all later ones wait for a new connection.
    has_untranslatable: bool,
}

/// The content of a message in an outbox: its serialized bytes, or a placeholder if it has not been serialized.
enum Payload {
    Ready(Bytes),
    /// A large message that has not been serialized yet, as a closure that serializes it.
    ///
    /// The closure runs when the message is due to be sent, so that the critical section does not wait for it.
    Large(Box<dyn FnOnce() -> Option<Vec<u8>> + Send>),
    /// A placeholder for a large message while a background thread serializes it.
    Encoding,
    /// A placeholder for a large message whose serialization failed, so that it cannot be sent.
    Unsendable,
}

impl Payload {
    fn ready(&self) -> Option<&Bytes> {
        match self {
            Self::Ready(bytes) => Some(bytes),
            _ => None,
        }
    }
}

/// The size in bytes above which a message is encoded in the background if delivery is relaxed. A message of this size
/// takes about 1 ms to encode.
const LARGE: usize = 1 << 20;

/// The messages that a running critical section has sent to one remote mailbox. They enter the outbox only when the
/// section commits.
#[derive(Default)]
pub(super) struct OutboxStaging {
    messages: Vec<Payload>,
    marks: FlushBarrier,
    committed: bool,
}

/// The result of asking an outbox to write its messages to a connection's output buffer. It tells the connection why
/// the outbox stopped writing.
pub(super) enum SendStatus {
    /// The outbox cannot send more for now. Either no message is ready, or flow control requires it to wait for the
    /// receiver's acknowledgements.
    Idle,
    /// The output buffer is full, and more messages are ready.
    More,
    /// The next message depends on write-ahead log records that are not on disk yet. The barrier identifies those
    /// records.
    AwaitingFlush(FlushBarrier),
}

impl Outbox {
    /// Creates an outbox that keeps its messages in memory only. `position` is its index in the peer's list of
    /// outboxes.
    pub(super) fn new(config: &MailboxConfig, notify: &Arc<MailboxNotify>, position: u32, name: String) -> Self {
        Self::with_store(config, notify, position, name, None, RecoveredMailbox::default())
    }

    /// Creates an outbox that is durable if `store` is `Some`, and that starts with the messages recovered from the
    /// log.
    pub(super) fn with_store(
        config: &MailboxConfig,
        notify: &Arc<MailboxNotify>,
        position: u32,
        name: String,
        store: Option<MailboxStore>,
        recovered: RecoveredMailbox,
    ) -> Self {
        let taken = recovered.taken.get(&LOCAL_SENDER).copied().unwrap_or(0);
        let messages: VecDeque<_> =
            recovered.messages.into_iter().map(|message| (Payload::Ready(message), FlushBarrier::default())).collect();
        // Any recovered message may have been sent before the restart, so its acknowledgement must be accepted.
        let next = taken + 1 + messages.len() as u64;
        Self {
            core: CellHeader::new(),
            queue: Mutex::new(SendQueue {
                messages,
                first: taken + 1,
                next,
                completed: 0,
                oversized: None,
                has_untranslatable: false,
            }),
            capacity: config.outbox_capacity.max(1),
            max_frame: config.max_frame,
            max_message: AtomicUsize::new(config.max_frame.saturating_sub(wire::OVERHEAD)),
            length: measure::outbox(name.clone()),
            name,
            delivery: config.delivery,
            notify: Mutex::new((notify.clone(), position)),
            has_connected: AtomicBool::new(false),
            empty: Waiters::default(),
            store,
        }
    }

    /// Buffers `message` in `staged`, to be queued for sending when the critical section commits.
    ///
    /// If the outbox is full, the section blocks. With relaxed (at-most-once) delivery, the message is dropped instead.
    pub(super) fn send<M: Message>(&self, staged: &mut OutboxStaging, message: &M) -> StepResult<()> {
        let (length, oversized) = {
            let queue = self.queue.lock();
            (queue.messages.len(), queue.oversized)
        };
        if let Some(size) = oversized {
            return Err(self.too_large(size));
        }
        if length + staged.messages.len() >= self.capacity {
            return if self.delivery.is_reliable() { Err(Abort::Retry) } else { Ok(()) };
        }
        let most = self.max_message.load(Ordering::Relaxed);
        let is_reliable = self.delivery.is_reliable();
        let limit = if is_reliable { usize::MAX } else { LARGE };
        staged.messages.push(match wire::encode_bounded(message, limit) {
            Some(encoded) if is_reliable && encoded.len() > most => {
                return Err(self.too_large(encoded.len()));
            }
            Some(encoded) => Payload::Ready(encoded.into()),
            None if is_reliable => {
                let text = format!("cannot encode a message to mailbox {}: check its `Serialize` impl", self.name);
                return Err(Error::Resource(text).into());
            }
            None => {
                let message = message.clone();
                Payload::Large(Box::new(move || wire::encode_bounded(&message, usize::MAX)))
            }
        });
        Ok(())
    }

    fn too_large(&self, size: usize) -> Abort {
        let (name, most) = (&self.name, self.max_message.load(Ordering::Relaxed));
        let message = format!(
            "a message of {size} bytes to mailbox {name} is too large, at most {most} bytes are allowed: raise \
             `max_frame` on both nodes"
        );
        Error::Resource(message).into()
    }

    /// Queues a message, or returns `false` if the message is too large or the outbox is full. This method is for code
    /// that runs outside critical sections.
    pub(super) fn post(&self, message: &impl Message, marks: &FlushBarrier) -> bool {
        let encoded = wire::encode(message);
        {
            let mut queue = self.queue.lock();
            if queue.messages.len() >= self.capacity || encoded.len() > self.max_message.load(Ordering::Relaxed) {
                return false;
            }
            queue.messages.push_back((Payload::Ready(encoded.into()), marks.clone()));
            self.length.set(queue.messages.len() as f64);
        }
        self.mark_ready();
        true
    }

    /// Checks that this outbox agrees with `point`, the receiver's report of the last message that it has received.
    /// Only a durable outbox is checked.
    ///
    /// A mismatch means that one of the two nodes runs with an old copy of its write-ahead log. The message in `Err`
    /// says which node.
    pub(super) fn check(&self, point: wire::ResumePoint) -> Result<(), String> {
        let queue = self.queue.lock();
        let last = queue.first - 1 + queue.messages.len() as u64;
        if self.store.is_none() {
            Ok(())
        } else if point.arrived > last {
            Err(format!(
                "peer has received message {} for mailbox {}, which is not in this node's log: restart this node \
                 with its latest log, not an old copy",
                point.arrived, self.name
            ))
        } else if point.arrived != 0 && point.arrived + 1 < queue.first {
            Err(format!(
                "peer acknowledged message {} for mailbox {} but only has messages up to {}: restart the peer with \
                 its latest log, not an old copy",
                queue.first - 1,
                self.name,
                point.arrived
            ))
        } else {
            Ok(())
        }
    }

    /// Prepares the outbox to send over a new connection, starting with the first message that the receiver lacks.
    ///
    /// `known` is the receiver's report of the last messages that it has received and consumed. `max_frame` is the
    /// receiver's maximum frame size in bytes.
    pub(super) fn resume(&self, known: wire::ResumePoint, max_frame: usize) {
        let most = self.max_frame.min(max_frame).saturating_sub(wire::OVERHEAD);
        self.max_message.store(most, Ordering::Relaxed);
        self.has_connected.store(true, Ordering::SeqCst);
        self.empty.wake();
        let sent = self.queue.lock().next - 1;
        self.acknowledge(known.taken.min(sent));
        let mut queue = self.queue.lock();
        (queue.oversized, queue.has_untranslatable) = (None, false);
        let end = queue.first + queue.messages.len() as u64;
        queue.next = known.arrived.saturating_add(1).clamp(queue.first, end);
    }

    /// Appends frames for the next messages to `out`, until `out` holds at least `limit` bytes.
    ///
    /// `to` is the index of the destination in the receiver's list of inboxes. At most `window` messages may be sent
    /// but unacknowledged. `translator` converts the messages if the receiver has another message type.
    pub(super) fn write_frames(
        self: &Arc<Self>,
        to: u32,
        window: u64,
        limit: usize,
        translator: Option<&Translator>,
        out: &mut BytesMut,
    ) -> SendStatus {
        let mut queue = self.queue.lock();
        let queue = &mut *queue;
        loop {
            let at = (queue.next - queue.first) as usize;
            let full = self.delivery.is_reliable() && (at as u64 >= window || queue.has_untranslatable);
            let Some((payload, marks)) = queue.messages.get_mut(at).filter(|_| !full) else { return SendStatus::Idle };
            marks.prune();
            if !marks.is_empty() {
                return SendStatus::AwaitingFlush(marks.clone());
            }
            if out.len() >= limit {
                return SendStatus::More;
            }
            if self.is_encoding(queue.next, payload) {
                return SendStatus::Idle;
            }
            let most = self.max_message.load(Ordering::Relaxed);
            match payload.ready() {
                Some(payload) if payload.len() <= most => {
                    match translator.map(|translator| translator.translate(payload, most)).transpose() {
                        Ok(translated) => {
                            let payload = translated.as_deref().unwrap_or(payload);
                            wire::put(out, &Frame::Message { to, sequence: queue.next, extension: &[], payload });
                        }
                        Err(reason) => {
                            if !std::mem::replace(&mut queue.has_untranslatable, true) {
                                self.warn_untranslatable(&reason);
                            }
                            if self.delivery.is_reliable() {
                                return SendStatus::Idle;
                            }
                        }
                    }
                }
                Some(payload) if self.delivery.is_reliable() => {
                    queue.oversized = Some(payload.len());
                    return SendStatus::Idle;
                }
                // With relaxed delivery, a message that cannot be sent is dropped.
                payload => {
                    let (mailbox, size) = (&self.name, payload.map(Bytes::len));
                    tracing::error!(
                        mailbox,
                        size,
                        most,
                        "dropped a message that is too large or cannot be encoded: raise `max_frame` on both nodes"
                    );
                }
            }
            queue.next += 1;
            if self.delivery == Delivery::Relaxed {
                queue.messages.pop_front();
                queue.first += 1;
                queue.completed += 1;
                self.record_length(queue.messages.len());
            }
        }
    }

    fn warn_untranslatable(&self, reason: &str) {
        let (name, fate) = (&self.name, if self.delivery.is_reliable() { "wait" } else { "of a new kind are dropped" });
        log_warning(&format!(
            "messages to mailbox {name} {fate} until its node runs this version of the model: {reason}"
        ));
    }

    /// Returns `true` if a queued message cannot be sent yet because it is being serialized in the background.
    ///
    /// If `payload` is a large message whose serialization has not begun, this call starts it. The connection's task is
    /// woken when the serialization ends.
    fn is_encoding(self: &Arc<Self>, sequence: u64, payload: &mut Payload) -> bool {
        let encode = match std::mem::replace(payload, Payload::Encoding) {
            Payload::Large(encode) => encode,
            other => {
                *payload = other;
                return matches!(payload, Payload::Encoding);
            }
        };
        let outbox = self.clone();
        let spawned = run_apart("mpcal-message", async move {
            let encoded = encode().map_or(Payload::Unsendable, |bytes| Payload::Ready(bytes.into()));
            let mut queue = outbox.queue.lock();
            let at = sequence.checked_sub(queue.first).and_then(|at| usize::try_from(at).ok());
            if let Some((payload, _)) = at.and_then(|at| queue.messages.get_mut(at)) {
                *payload = encoded;
            }
            drop(queue);
            outbox.mark_ready();
        });
        spawned.is_ok()
    }

    /// Returns `true` if the message with this sequence number has been sent.
    pub(super) fn has_sent(&self, sequence: u64) -> bool {
        sequence < self.queue.lock().next
    }

    /// Removes all messages up to and including `sequence`, and wakes the critical sections that wait for space.
    pub(super) fn acknowledge(&self, sequence: u64) {
        let mut queue = self.queue.lock();
        let count = sequence.saturating_add(1).saturating_sub(queue.first).min(queue.messages.len() as u64);
        queue.messages.drain(..count as usize);
        queue.first += count;
        queue.completed += count;
        queue.next = queue.next.max(queue.first);
        let length = queue.messages.len();
        drop(queue);
        self.record_length(length);
        if count > 0 {
            let _guard = self.core.outside_change();
            self.core.changed();
        }
    }

    /// Waits until the outbox has reached `goal`.
    pub(super) async fn reach(&self, goal: DrainGoal) {
        let is_connected = || goal == DrainGoal::Connected && self.has_connected.load(Ordering::SeqCst);
        self.empty.until(|| (self.is_empty() || is_connected()).then_some(())).await;
    }

    /// Makes this outbox the one at `position` in the list of the peer that `notify` belongs to.
    pub(super) fn attach(&self, notify: &Arc<MailboxNotify>, position: u32) {
        *self.notify.lock() = (notify.clone(), position);
    }

    fn mark_ready(&self) {
        let (notify, position) = &*self.notify.lock();
        notify.mark_ready(*position);
    }

    fn is_empty(&self) -> bool {
        self.queue.lock().messages.is_empty()
    }

    /// Updates the length gauge after messages were removed, and wakes the tasks that wait for an empty outbox.
    fn record_length(&self, length: usize) {
        self.length.set(length as f64);
        if length == 0 {
            self.empty.wake();
        }
    }

    /// Handles the loss of the connection. A relaxed outbox drops its messages; other outboxes keep them to retransmit.
    pub(super) fn connection_lost(&self) {
        if self.delivery == Delivery::Relaxed {
            let mut queue = self.queue.lock();
            queue.first += queue.messages.len() as u64;
            queue.messages.clear();
            queue.next = queue.first;
            self.record_length(0);
        }
    }

    /// Returns the outbox's durable state: the last acknowledged sequence number and the queued messages.
    fn content(&self) -> (Watermarks, Vec<Bytes>) {
        let queue = self.queue.lock();
        let messages = queue.messages.iter().filter_map(|(message, _)| message.ready().cloned()).collect();
        (Watermarks::from([(LOCAL_SENDER, queue.first - 1)]), messages)
    }
}

impl LoggedResource for Outbox {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        let (taken, messages) = self.content();
        self.store.as_ref()?.snapshot(taken, messages)
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        if let Some(store) = &self.store {
            let (taken, messages) = self.content();
            store.release(taken, messages);
        }
    }
}

impl Cell for Outbox {
    type Staged = OutboxStaging;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn validate(&self, _: &OutboxStaging, _: u64) -> bool {
        // A section only appends, so it never conflicts. Concurrent sections may together exceed the capacity, by at
        // most the number of messages that they send.
        true
    }

    fn log(&self, staged: &OutboxStaging) -> Option<&Wal> {
        self.store.as_ref().filter(|_| !staged.messages.is_empty()).map(MailboxStore::wal)
    }

    fn journal(&self, staged: &mut OutboxStaging) -> Option<(Wal, Entry)> {
        let store = self.store.as_ref().filter(|_| !staged.messages.is_empty())?;
        let queue = self.queue.lock();
        let mut delta = store.delta();
        if queue.first > 1 {
            delta.taken(LOCAL_SENDER, queue.first - 1);
        }
        let next = queue.first + queue.messages.len() as u64;
        let messages = staged.messages.iter().filter_map(Payload::ready);
        (next..).zip(messages).for_each(|(number, message)| delta.sent(number, message));
        Some((store.wal().clone(), delta.into_entry()))
    }

    fn depends(&self, staged: &mut OutboxStaging, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn commit(&self, staged: &mut OutboxStaging) {
        let marks = std::mem::take(&mut staged.marks);
        staged.committed = !staged.messages.is_empty();
        if let Some(store) = self.store.as_ref().filter(|_| staged.committed) {
            store.mark_stored();
        }
        let mut queue = self.queue.lock();
        queue.messages.extend(staged.messages.drain(..).map(|m| (m, marks.clone())));
        self.length.set(queue.messages.len() as f64);
    }

    fn committed(&self, staged: &mut OutboxStaging) {
        if staged.committed {
            self.mark_ready();
        }
    }

    fn clear(&self, staged: &mut OutboxStaging) {
        staged.messages.clear();
        *staged = OutboxStaging { messages: std::mem::take(&mut staged.messages), ..OutboxStaging::default() };
    }
}
