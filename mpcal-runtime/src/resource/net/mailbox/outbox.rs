//! The sending side of mailboxes: a queue of outgoing messages for each remote mailbox.
//!
//! An [`Outbox`] numbers its messages and sends them within the receiver's sliding window. Unless delivery is relaxed,
//! the outbox keeps each message for retransmission until it is acknowledged.
//!
//! A reliable message that is too large for its receiver waits here, because a durable step that failed would fail
//! again after each restart. Only hand-wired mailboxes with a configured limit fail the step.

mod draining;
mod messages;
mod progress;
mod sending;
mod synchronous;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};

use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use self::draining::DrainGoal;
use self::messages::Messages;
pub(super) use self::sending::{SendStatus, Target};
use self::synchronous::Receipts;
use super::erased::Write;
use super::meter::LinkMeter;
use super::notify::MailboxNotify;
use super::payload::{
    BulkStage, ByteLimits, LARGE, OversizePolicy, Payload, Transfer, is_configured,
};
use super::persistence::{
    LOCAL_SENDER, MailboxStore, RecoveredMailbox, StoredMessages, Watermarks,
};
use super::types::Outgoing;
use super::wire;
use super::{Delivery, MailboxConfig};
use crate::base::error::{Abort, Error, StepResult};
use crate::health::DropCause;
use crate::host::log_warning;
use crate::measure::Gauge;
use crate::resource::local::waiters::Waiters;
use crate::txn::cell::{Cell, CellHeader, Decision};
use crate::value::check_nesting;
use crate::wal::{ChangeEmitter, Entry, FlushBarrier, LoggedResource, Wal};

const OVERSIZE_REMEDY: &str = "raise `max_frame` or `max_message` on both nodes";

/// The queue of outgoing messages for one remote mailbox.
pub(super) struct Outbox {
    core: Arc<CellHeader>,
    queue: Mutex<SendQueue>,
    capacity: usize,
    /// The number of messages at which the outbox last refused one. A `BoundedLink` sets it below `capacity`.
    full_at: AtomicUsize,
    /// This node's maximum frame size in bytes.
    max_frame: usize,
    /// This node's limit in bytes on a message in chunks, or 0 if it sends no chunks.
    chunked_size: usize,
    /// The size in bytes of the queued messages at which the outbox is full.
    max_queued: Option<usize>,
    policy: OversizePolicy,
    /// `true` if the receiver reported a configured limit on messages in its latest handshake.
    is_receiver_limited: AtomicBool,
    /// `true` if a dropped oversized message has been logged since that handshake.
    has_warned: AtomicBool,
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
    /// The sequence number of the last message that the log had when the outbox was opened.
    last_recovered: u64,
    /// The sequence number of the last message that the receiver had in its latest handshake.
    arrived: AtomicU64,
    /// `true` if the receiver's port has refused a connection since that handshake.
    is_refused: AtomicBool,
    /// The tasks that wait for a [`DrainGoal`].
    empty: Waiters,
    /// The gauge that reports the number of queued messages.
    length: Gauge,
    meter: Arc<LinkMeter>,
    /// The outbox's storage in the write-ahead log, or `None` if the outbox is not durable.
    store: Option<MailboxStore>,
    /// The state of synchronous sends, or `None` if a step commits without waiting for its receiver.
    receipts: Option<Receipts>,
}

/// The messages that an outbox still holds, oldest first.
///
/// A message normally stays until the receiver acknowledges it. With relaxed (at-most-once) delivery, it is removed as
/// soon as it is sent.
struct SendQueue {
    messages: Messages,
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
    /// The size in bytes of the largest message that fits in one frame of the current connection.
    max_payload: usize,
    /// `true` if the connected receiver accepts messages in chunks.
    accepts_chunks: bool,
    /// The progress of the message `next`, if it is being sent in chunks.
    transfer: Option<Transfer>,
    /// The bulk message that has left `messages` and is not completely sent yet.
    bulk: Option<BulkStage>,
    /// The value of `first` at the last [observation](Outbox::observe_stall), and the time at which it was first seen.
    observed: Option<(u64, Instant)>,
}

/// The messages that a running critical section has sent to one remote mailbox. They enter the outbox only when the
/// section commits.
#[derive(Default)]
pub(super) struct OutboxStaging {
    messages: Vec<Payload>,
    /// The number of those messages that belong to a batch.
    batched_count: usize,
    marks: FlushBarrier,
    committed: bool,
    /// The sequence number of a synchronous message, which enters the outbox before its section commits.
    awaited: Option<u64>,
    /// The sequence number that this message gets unless another section sends first.
    expected: Option<u64>,
}

impl Outbox {
    /// Creates an outbox that is durable if `store` is `Some`, and that starts with the messages recovered from the
    /// log.
    pub(super) fn new(
        config: &MailboxConfig,
        limits: ByteLimits,
        name: String,
        (length, meter): (Gauge, Arc<LinkMeter>),
        store: Option<MailboxStore>,
        recovered: RecoveredMailbox,
    ) -> Self {
        let taken = recovered.taken.get(&LOCAL_SENDER).copied().unwrap_or(0);
        let mut messages = Messages::default();
        for message in recovered.messages.into_values().flatten() {
            messages.push(Payload::Ready(message), FlushBarrier::default());
        }

        // Any recovered message may have been sent before the restart, so its acknowledgement must be accepted.
        let next = taken + 1 + messages.len() as u64;
        let chunked_size = limits.chunked_size(config);
        Self {
            core: CellHeader::for_io(),
            queue: Mutex::new(SendQueue {
                messages,
                first: taken + 1,
                next,
                completed: 0,
                oversized: None,
                has_untranslatable: false,
                max_payload: 0,
                accepts_chunks: false,
                transfer: None,
                bulk: None,
                observed: None,
            }),
            capacity: config.outbox_capacity.max(1),
            full_at: AtomicUsize::new(config.outbox_capacity.max(1)),
            max_frame: config.max_frame,
            chunked_size,
            max_queued: limits.max_queued,
            policy: limits.policy(config),
            is_receiver_limited: AtomicBool::new(false),
            has_warned: AtomicBool::new(false),
            max_message: AtomicUsize::new(
                config
                    .max_frame
                    .saturating_sub(wire::OVERHEAD)
                    .max(chunked_size),
            ),
            length,
            meter,
            name,
            delivery: config.delivery,
            // `attach` replaces this notifier with that of the mailbox's node.
            notify: Mutex::new((Arc::new(MailboxNotify::new(1)), 0)),
            has_connected: AtomicBool::new(false),
            last_recovered: next - 1,
            arrived: AtomicU64::new(0),
            is_refused: AtomicBool::new(false),
            empty: Waiters::default(),
            store,
            receipts: None,
        }
    }

    /// Makes each send wait for its receiver if `is_synchronous` is `true`.
    pub(super) fn synchronous(mut self, is_synchronous: bool) -> Self {
        self.receipts = is_synchronous.then(Receipts::default);
        self
    }

    /// Buffers the message of `write` in `staged`, to be queued for sending when the critical section commits.
    ///
    /// If the outbox is full or has `bound` messages, the section blocks. With relaxed (at-most-once) delivery, the
    /// message is dropped instead.
    pub(super) fn send(
        &self,
        staged: &mut OutboxStaging,
        write: Write<'_>,
        bound: usize,
    ) -> StepResult<()> {
        let Write {
            message,
            is_bulk,
            is_batched,
            ..
        } = write;
        if self.receipts.is_some() {
            self.require_connection()?;
            staged.expected = Some(self.next_sequence());
        }

        let (length, oversized, is_heavy) = {
            let queue = self.queue.lock();
            (queue.messages.len(), queue.oversized, self.is_heavy(&queue))
        };
        if let Some(size) = oversized.filter(|_| !self.holds_oversized()) {
            return Err(self.too_large(size));
        }

        let total = length + staged.messages.len();
        let counted = if is_batched {
            length
        } else {
            total - staged.batched_count
        };
        if total >= bound || counted >= self.capacity || is_heavy {
            self.full_at
                .store(self.capacity.min(bound), Ordering::Relaxed);
            return if self.delivery.is_reliable() {
                Err(Abort::Retry)
            } else {
                Ok(())
            };
        }

        let payload = if is_bulk {
            Payload::Bulk(message.take_encoder())
        } else if self.delivery.is_reliable() {
            check_nesting(|| self.reliable_payload(message))??
        } else {
            self.relaxed_payload(message)
        };
        staged.messages.push(payload);
        staged.batched_count += usize::from(is_batched);
        Ok(())
    }

    fn reliable_payload(&self, message: &dyn Outgoing) -> StepResult<Payload> {
        let Some(encoded) = message.encode_bounded(usize::MAX) else {
            let name = &self.name;
            let text =
                format!("cannot encode a message to mailbox {name}: check its `Serialize` impl");
            return Err(Error::Resource(text).into());
        };

        let is_oversized = encoded.len() > self.max_message.load(Ordering::Relaxed);
        if is_oversized && !self.holds_oversized() {
            return Err(self.too_large(encoded.len()));
        }
        Ok(Payload::Ready(encoded.into()))
    }

    fn relaxed_payload(&self, message: &mut dyn Outgoing) -> Payload {
        if let Some(encoded) = message.encode_bounded(LARGE) {
            return Payload::Ready(encoded.into());
        }

        // Measuring takes a pass over the message, which only a limit in bytes justifies.
        let size = self.max_queued.and_then(|_| message.encoded_size());
        Payload::Large(message.take_encoder(), size.unwrap_or(LARGE))
    }

    /// Returns the number of messages in `staged`.
    pub(super) fn staged_count(staged: &OutboxStaging) -> usize {
        staged.messages.len()
    }

    /// Returns the sequence number of the next message to be queued.
    pub(super) fn next_sequence(&self) -> u64 {
        let queue = self.queue.lock();
        queue.first + queue.messages.len() as u64
    }

    /// Returns `true` if a reliable message that is too large waits, and `false` if it fails its critical section.
    fn holds_oversized(&self) -> bool {
        match self.policy {
            OversizePolicy::Fail => false,
            OversizePolicy::Hold => true,
            OversizePolicy::FollowReceiver => !self.is_receiver_limited.load(Ordering::Relaxed),
        }
    }

    fn too_large(&self, size: usize) -> Abort {
        let name = &self.name;
        let most = self.max_message.load(Ordering::Relaxed);
        let message = format!(
            "a message of {size} bytes to mailbox {name} is too large, at most {most} bytes are allowed: raise \
             `max_frame` on both nodes, or `max_message`"
        );
        Error::Resource(message).into()
    }

    /// Returns `true` if the messages in `queue` exceed the limit in bytes.
    fn is_heavy(&self, queue: &SendQueue) -> bool {
        let queued = queue.messages.byte_count();
        self.max_queued.is_some_and(|most| queued > most)
    }

    /// Queues a serialized message, or returns `false` if it is too large or the outbox is full. This method is for code
    /// that runs outside critical sections.
    pub(super) fn post(&self, encoded: Vec<u8>, marks: &FlushBarrier) -> bool {
        let size = encoded.len();
        let most = self.max_message.load(Ordering::Relaxed);
        if size > most {
            // A protocol that retransmits would otherwise wait forever without a sign.
            if !self.has_warned.swap(true, Ordering::Relaxed) {
                let name = &self.name;
                log_warning(&format!(
                    "dropped a message of {size} bytes to mailbox {name}, because the connection carries at most \
                     {most}: {OVERSIZE_REMEDY}"
                ));
            }
            self.meter.count_drops(DropCause::TooLarge, 1);
            return false;
        }

        {
            let mut queue = self.queue.lock();
            if queue.messages.len() >= self.capacity || self.is_heavy(&queue) {
                self.meter.count_drops(DropCause::FullOutbox, 1);
                return false;
            }
            queue
                .messages
                .push(Payload::Ready(encoded.into()), marks.clone());
            self.length.set(queue.messages.len() as f64);
        }
        self.mark_ready();
        true
    }

    /// Returns `false` if this outbox is durable, and neither this run nor an earlier one can have sent the message
    /// `sequence`. The log is then an old copy.
    pub(super) fn may_have_sent(&self, sequence: u64) -> bool {
        // Messages that were queued since the start do not count until a connection exists. Otherwise they would hide
        // the numbers that the log has lost.
        let last = if self.has_connected.load(Ordering::SeqCst) {
            self.next_sequence() - 1
        } else {
            self.last_recovered
        };
        self.store.is_none() || sequence <= last
    }

    /// Returns the last acknowledged message of a durable outbox, if the receiver now has only the earlier ones up to
    /// `arrived`. The receiver then has an old copy of its log. One that has no message accepts any sequence number.
    pub(super) fn acknowledged_beyond(&self, arrived: u64) -> Option<u64> {
        let acknowledged = self.queue.lock().first - 1;
        (self.store.is_some() && arrived != 0 && arrived < acknowledged).then_some(acknowledged)
    }

    /// Prepares the outbox to send over a new connection, starting with the first message that the receiver lacks.
    ///
    /// `known` is the receiver's report of the last messages that it has received and consumed. `max_frame` is the
    /// receiver's maximum frame size in bytes, and `max_message` is its limit on a message in chunks, or 0.
    pub(super) fn resume(&self, known: wire::ResumePoint, max_frame: usize, max_message: usize) {
        let max_payload = self.max_frame.min(max_frame).saturating_sub(wire::OVERHEAD);
        self.max_message.store(
            max_payload.max(max_message.min(self.chunked_size)),
            Ordering::Relaxed,
        );
        self.is_receiver_limited
            .store(is_configured(max_frame, max_message), Ordering::Relaxed);
        self.has_warned.store(false, Ordering::Relaxed);

        self.record_connection(known.arrived);
        let sent = self.queue.lock().next - 1;
        self.acknowledge(known.taken.min(sent));
        let mut queue = self.queue.lock();
        (queue.oversized, queue.has_untranslatable, queue.transfer) = (None, false, None);
        (queue.max_payload, queue.accepts_chunks) = (max_payload, max_message > 0);
        let end = queue.first + queue.messages.len() as u64;
        queue.next = known.arrived.saturating_add(1).clamp(queue.first, end);
        drop(queue);

        self.resume_synchronous(known.arrived);
    }

    /// Returns the number of messages that were acknowledged or, with relaxed delivery, sent.
    pub(super) fn completed(&self) -> u64 {
        self.queue.lock().completed
    }

    /// Returns `true` if the message with this sequence number has been sent.
    pub(super) fn has_sent(&self, sequence: u64) -> bool {
        sequence < self.queue.lock().next
    }

    /// Removes all messages up to and including `sequence`, and wakes the critical sections that wait for space.
    pub(super) fn acknowledge(&self, sequence: u64) {
        let mut queue = self.queue.lock();
        let count = sequence
            .saturating_add(1)
            .saturating_sub(queue.first)
            .min(queue.messages.len() as u64);
        queue.messages.remove_oldest(count as usize);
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

    /// Makes this outbox the one at `position` in the list of the peer that `notify` belongs to.
    pub(super) fn attach(&self, notify: &Arc<MailboxNotify>, position: u32) {
        *self.notify.lock() = (notify.clone(), position);
    }

    fn mark_ready(&self) {
        let (notify, position) = &*self.notify.lock();
        notify.mark_ready(*position);
    }

    pub(super) fn is_sending_bulk(&self) -> bool {
        self.queue.lock().bulk.is_some()
    }

    pub(super) fn is_empty(&self) -> bool {
        let queue = self.queue.lock();
        queue.messages.is_empty() && queue.bulk.is_none()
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
        if let Some(receipts) = &self.receipts {
            receipts.connection_lost();
        }
        if self.delivery == Delivery::Relaxed {
            let mut queue = self.queue.lock();
            let count = queue.messages.len() as u64 + u64::from(queue.bulk.is_some());
            self.meter.count_drops(DropCause::Disconnected, count);

            queue.first += queue.messages.len() as u64;
            queue.messages = Messages::default();
            (queue.next, queue.transfer, queue.bulk) = (queue.first, None, None);
            self.record_length(0);
        }
    }

    /// Logs the last acknowledgement of a durable outbox, and returns the number of messages that remain.
    pub(super) fn log_watermark(&self) -> usize {
        let _guard = self.core.outside_change();
        let queue = self.queue.lock();
        if let Some(store) = self.store.as_ref().filter(|_| queue.completed > 0) {
            let mut delta = store.delta();
            delta.taken(LOCAL_SENDER, queue.first - 1);
            store.wal().append(&[delta.into_entry()]);
            store.mark_stored();
        }
        queue.messages.len()
    }

    /// Returns the outbox's durable state: the last acknowledged sequence number and the queued messages.
    fn content(&self) -> (Watermarks, StoredMessages) {
        let queue = self.queue.lock();
        let messages = queue
            .messages
            .payloads()
            .filter_map(|message| message.ready().cloned())
            .collect();
        (
            Watermarks::from([(LOCAL_SENDER, queue.first - 1)]),
            StoredMessages::from([(LOCAL_SENDER, messages)]),
        )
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

    fn validate(&self, staged: &OutboxStaging, _: u64) -> bool {
        // A section only appends, so it never conflicts. Concurrent sections may together exceed the capacity, by at
        // most the number of messages that they send. Only a synchronous send runs again if another has come first,
        // because the step log already has its time and its message's number.
        let expected = staged.expected.filter(|_| staged.awaited.is_none());
        expected.is_none_or(|sequence| sequence == self.next_sequence())
    }

    fn log(&self, staged: &OutboxStaging) -> Option<&Wal> {
        self.store
            .as_ref()
            .filter(|_| !staged.messages.is_empty())
            .map(MailboxStore::wal)
    }

    fn journal(&self, staged: &mut OutboxStaging) -> Option<(Wal, Entry)> {
        let store = self
            .store
            .as_ref()
            .filter(|_| !staged.messages.is_empty())?;
        let queue = self.queue.lock();
        let mut delta = store.delta();
        if queue.first > 1 {
            delta.taken(LOCAL_SENDER, queue.first - 1);
        }
        let next = queue.first + queue.messages.len() as u64;
        let messages = staged.messages.iter().filter_map(Payload::ready);
        (next..)
            .zip(messages)
            .for_each(|(number, message)| delta.sent(LOCAL_SENDER, number, message));
        Some((store.wal().clone(), delta.into_entry()))
    }

    fn decision(&self, staged: &OutboxStaging) -> Decision {
        let is_sending = !staged.messages.is_empty() || staged.awaited.is_some();
        if self.receipts.is_some() && is_sending {
            Decision::Elsewhere
        } else {
            Decision::Here
        }
    }

    fn intend(&self, _: &mut OutboxStaging, records: &[(Wal, Entry)]) -> StepResult<()> {
        // The message leaves before the commit, so a crash could undo writes that its receiver depends on.
        if records.is_empty() {
            return Ok(());
        }
        let message = format!(
            "a step that writes durable state cannot send a synchronous message to mailbox {}: send it in the next \
             step of a volatile process, or use reliable delivery",
            self.name
        );
        Err(Error::Resource(message).into())
    }

    fn poll_decision(
        &self,
        staged: &mut OutboxStaging,
        only_read: bool,
        cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        match &self.receipts {
            Some(receipts) if !only_read => self.poll_receipt(receipts, staged, cx),
            Some(_) | None => Poll::Ready(Ok(())),
        }
    }

    fn withdraw(&self, staged: &mut OutboxStaging) -> bool {
        staged.awaited.is_none()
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
        for message in staged.messages.drain(..) {
            queue.messages.push(message, marks.clone());
        }
        self.length.set(queue.messages.len() as f64);
    }

    fn committed(&self, staged: &mut OutboxStaging) {
        if staged.committed {
            self.mark_ready();
        }
    }

    fn clear(&self, staged: &mut OutboxStaging) {
        staged.messages.clear();
        *staged = OutboxStaging {
            messages: std::mem::take(&mut staged.messages),
            ..OutboxStaging::default()
        };
    }
}
