//! A bounded, transactional FIFO queue: the basis of channels and of mailbox inboxes.
//!
//! Critical sections stage their receives and sends, which take effect when they commit. Code outside sections, such as
//! the application or a connection, changes the queue directly.
//!
//! [`AnyQueue`] has all the logic, and is compiled once. It keeps the messages in a typed [`Buffer`], in the same order as
//! their metadata. [`Queue`] is its typed handle.

mod buffer;
mod durable;
mod selective;
mod senders;
mod typed;
mod withdrawal;

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use self::buffer::{Buffer, StagedMessages};
pub(in crate::resource) use self::buffer::{NewBuffer, message_in, new_buffer};
use self::senders::SenderCounts;
pub(in crate::resource) use self::typed::Queue;
pub(in crate::resource) use self::withdrawal::Ticket;
use super::waiters::Waiters;
use crate::base::error::{Abort, StepResult};
use crate::measure::Gauge;
use crate::resource::net::mailbox::persistence::{self, LOCAL_SENDER, MailboxStore};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::section::Section;
use crate::txn::wait_list::{Availability, Awaits};
use crate::wal::{Entry, FlushBarrier, Wal};

/// A hook that the queue calls when a message from another node is consumed, so that the network layer can acknowledge
/// the message to its sender.
pub(in crate::resource) trait MessageOrigin: Send + Sync {
    /// Reports that this sender's messages were consumed, up to and including the sequence number `number`.
    ///
    /// The acknowledgement must wait until the write-ahead log records that `marks` identifies are on disk.
    fn on_consumed(&self, number: u64, marks: &FlushBarrier);

    /// Returns the id of the remote sender. A durable mailbox uses the id to log how far it has consumed that sender's
    /// messages.
    fn sender(&self) -> u64;
}

/// A bounded FIFO queue that both critical sections and ordinary async code can send to and receive from.
///
/// Its methods pass messages in [slots](buffer).
pub(in crate::resource) struct AnyQueue {
    core: Arc<CellHeader>,
    state: Mutex<QueueState>,
    new_buffer: NewBuffer,
    capacity: usize,
    /// The tasks outside critical sections that wait for a message or for space.
    waiters: Waiters,
    /// The lock for which all but one of the senders of withdrawable messages wait while the queue is full.
    turnstile: tokio::sync::Mutex<()>,
    /// The gauge that reports the number of queued messages.
    length: Gauge,
    /// The queue's storage in the write-ahead log, or `None` if the queue is not durable.
    store: Option<MailboxStore>,
}

struct QueueState {
    messages: VecDeque<QueueEntry>,
    /// The content of each entry of `messages`.
    contents: Box<dyn Buffer>,
    /// The total number of messages ever consumed from the queue. Critical sections use it to detect conflicts.
    ///
    /// A critical section notes the total at its first receive. If the total differs when the section commits, another
    /// consumer has taken the same message, and the section is retried.
    taken: u64,
    /// For each sender, the sequence number of its last message that was consumed from this queue. After a restart,
    /// these numbers prevent a message from being delivered twice. Only a durable queue maintains them.
    last: persistence::Watermarks,
    /// For each local sender, the last sequence number that was assigned. Only a durable queue maintains them.
    delivered: persistence::Watermarks,
    counts: SenderCounts,
    /// The value that `taken` has once all the messages that sections have read are consumed.
    read_until: u64,
    last_ticket: u64,
}

/// The metadata of a queued message.
struct QueueEntry {
    /// The id of the sender. A selective receive keeps the order of the messages that have the same id.
    sender: u64,
    /// The sender's sequence number for the message, which identifies it in the step log, or its [`Ticket`], or 0.
    number: u64,
    /// The serialized message, for the write-ahead log. Only a durable queue needs it, and only for a message from a
    /// local sender. It is empty otherwise.
    encoded: Bytes,
    /// The write-ahead log records that the message depends on. Code outside critical sections may receive the message
    /// only once these records are on disk.
    marks: FlushBarrier,
    /// For a message from another node, the hook that acknowledges the message once it is consumed, and the message's
    /// sequence number. `None` if no acknowledgement is needed.
    origin: Option<(Arc<dyn MessageOrigin>, u64)>,
}

impl QueueEntry {
    fn new(sender: u64) -> Self {
        Self {
            sender,
            number: 0,
            encoded: Bytes::new(),
            marks: FlushBarrier::default(),
            origin: None,
        }
    }
}

/// A critical section's uncommitted receives from, and sends to, a queue.
#[derive(Default)]
pub(in crate::resource) struct QueueStaging {
    /// The number of messages that the section has received.
    taken: usize,
    /// The positions of those messages that were received selectively. The others are the queue's first messages.
    selected: Vec<usize>,
    /// The sender id of the messages in `delivered`. The default, 0, is [`LOCAL_SENDER`].
    pub(in crate::resource) sender: u64,
    /// `true` if only the messages of `sender` count towards the capacity.
    is_per_sender: bool,
    /// The number of messages in `delivered` that belong to a batch.
    batched_count: usize,
    /// The sequence number of the first message in `delivered`.
    first_number: u64,
    /// The sender and the sequence number of the queued message that the section received last.
    pub(in crate::resource) last_received: Option<(u64, u64)>,
    /// The number of messages that had ever been consumed from the queue when this critical section first tried to
    /// receive.
    ///
    /// If that number changes before the commit, another consumer has taken the same messages, and the section is
    /// retried.
    seen_taken: Option<u64>,
    /// `true` if the critical section depends on the queue's exact length, for example because it found the queue empty
    /// or full. Any change to the queue before the commit then forces a retry.
    seen_end: bool,
    /// The change to the queue that a blocked critical section is waiting for, such as a new message or free space.
    /// `None` if the section is not waiting for this queue.
    awaits: Option<Awaits>,
    delivered: StagedMessages,
    /// The serialized form of each message in `delivered`, to be written to the write-ahead log. Empty if the queue is
    /// not durable.
    encoded: Vec<Bytes>,
    /// The write-ahead log records that the critical section depends on. Its sent messages and its acknowledgements are
    /// held back from the outside world until these records are on disk.
    marks: FlushBarrier,
}

impl QueueStaging {
    /// Returns the sequence number of the message that the section sent last. The section's messages are numbered
    /// consecutively, and its first one gets the number `unused`.
    pub(in crate::resource) fn number_last_sent(&mut self, unused: u64) -> u64 {
        if self.delivered.len() == 1 {
            self.first_number = unused;
        }
        self.first_number + self.delivered.len().saturating_sub(1) as u64
    }

    /// Records that the critical section depends on the queue's exact length, for example because it found the queue
    /// empty or full.
    ///
    /// `awaits` is the event that should wake the section if it blocks, such as the arrival of a message.
    fn observe_end(&mut self, awaits: Awaits) {
        self.seen_end = true;
        let is_same = self.awaits.is_none_or(|previous| previous == awaits);
        self.awaits = Some(if is_same { awaits } else { Awaits::Change });
    }

    pub(in crate::resource) fn has_sent(&self) -> bool {
        !self.delivered.is_empty()
    }

    fn has_changes(&self) -> bool {
        self.taken > 0 || !self.delivered.is_empty()
    }
}

impl AnyQueue {
    /// Creates a volatile queue without a gauge.
    pub(in crate::resource) fn volatile(new_buffer: NewBuffer, capacity: usize) -> Arc<Self> {
        Arc::new(Self::new(new_buffer, capacity, Gauge::noop()))
    }

    /// Creates a volatile queue that reports its length to a gauge.
    pub(in crate::resource) fn new(new_buffer: NewBuffer, capacity: usize, length: Gauge) -> Self {
        let state = Mutex::new(QueueState {
            messages: VecDeque::new(),
            contents: new_buffer(),
            taken: 0,
            last: persistence::Watermarks::new(),
            delivered: persistence::Watermarks::new(),
            counts: SenderCounts::default(),
            read_until: 0,
            last_ticket: 0,
        });
        Self {
            core: CellHeader::for_io(),
            state,
            new_buffer,
            capacity: capacity.max(1),
            waiters: Waiters::default(),
            turnstile: tokio::sync::Mutex::new(()),
            length,
            store: None,
        }
    }

    /// Makes a new queue durable, with the state that was recovered from the write-ahead log.
    ///
    /// `last` has the last consumed sequence number of each sender. `recovered` has the slots of the unconsumed messages,
    /// each with its sender and its serialized form.
    pub(in crate::resource) fn with_store(
        mut self,
        store: MailboxStore,
        last: persistence::Watermarks,
        recovered: Vec<(u64, Box<dyn Any + Send>, Bytes)>,
    ) -> Self {
        let state = self.state.get_mut();
        state.delivered.clone_from(&last);
        state.last = last;
        for (sender, mut slot, encoded) in recovered {
            let entry = QueueEntry {
                encoded,
                ..QueueEntry::new(sender)
            };
            state.push(entry, &mut *slot);
            *state.delivered.entry(sender).or_default() += 1;
        }

        self.store = Some(store);
        self
    }

    /// Returns the sequence number of the last message from `sender` that was consumed from this queue. Returns 0 if no
    /// such message was consumed, or if the queue is not durable.
    pub(in crate::resource) fn last_of(&self, sender: u64) -> u64 {
        self.state.lock().last.get(&sender).copied().unwrap_or(0)
    }

    /// Returns an empty slot, for a caller that does not know the type of the messages.
    pub(in crate::resource) fn empty_slot(&self) -> Box<dyn Any> {
        self.state.lock().contents.empty_slot()
    }

    pub(in crate::resource) fn message_count(&self) -> usize {
        self.state.lock().messages.len()
    }

    /// Returns the number of messages that have ever been consumed.
    pub(in crate::resource) fn taken_count(&self) -> u64 {
        self.state.lock().taken
    }

    /// Announces that the queue now holds `length` messages. Updates the length metric, and wakes the critical sections
    /// and async tasks that wait for a message or for space.
    fn changed(&self, length: usize) {
        self.length.set(length as f64);
        self.core.changed_with(Availability {
            messages: length,
            space: self.capacity.saturating_sub(length),
        });
        self.waiters.wake();
    }

    /// Receives the next message into `slot`, on behalf of `section`. Blocks the section if there is no message.
    pub(in crate::resource) fn receive(
        self: &Arc<Self>,
        section: &mut Section,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        let staged = section.stage(self);
        if staged.selected.is_empty() {
            self.receive_first(staged, slot).map(drop)
        } else {
            self.receive_head(staged, 0, slot)
        }
    }

    /// Receives the next message for a section that has received none selectively. Returns `true` if another sender may
    /// have a message behind it.
    fn receive_first(&self, staged: &mut QueueStaging, slot: &mut dyn Any) -> StepResult<bool> {
        let mut state = self.state.lock();
        staged.seen_taken.get_or_insert(state.taken);
        let read_count = state.messages.len().min(staged.taken + 1);
        state.read_until = state.read_until.max(state.taken + read_count as u64);
        if let Some(message) = state.messages.get(staged.taken) {
            state.contents.copy(staged.taken, slot);
            staged.taken += 1;
            staged.last_received = Some((message.sender, message.number));
            let has_others = staged.taken < state.messages.len() && state.counts.max_senders() > 1;
            return Ok(has_others || staged.has_sent());
        }
        staged.observe_end(Awaits::Message);

        // The section's own uncommitted messages come after all queued messages.
        let position = staged.taken - state.messages.len().min(staged.taken);
        if position >= staged.delivered.len() {
            return Err(Abort::Retry);
        }
        staged.delivered.copy(position, slot);
        staged.taken += 1;
        Ok(false)
    }

    /// Sends the message in `slot` on behalf of `section`. Blocks the section if the queue is full.
    pub(in crate::resource) fn deliver(
        self: &Arc<Self>,
        section: &mut Section,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        self.deliver_staged(section.stage(self), slot, None)
    }

    /// Adds a message to `staged`, like [`deliver`](Self::deliver). A durable queue needs the `encoded` message too, which
    /// the commit writes to the write-ahead log.
    pub(in crate::resource) fn deliver_staged(
        &self,
        staged: &mut QueueStaging,
        slot: &mut dyn Any,
        encoded: Option<Vec<u8>>,
    ) -> StepResult<()> {
        let length = self.state.lock().messages.len() + staged.delivered.len();
        if length >= self.capacity + staged.taken {
            staged.observe_end(Awaits::Space);
            return Err(Abort::Retry);
        }

        staged.delivered.push(self.new_buffer, slot);
        staged.encoded.extend(encoded.map(Into::into));
        Ok(())
    }

    pub(in crate::resource) fn length(&self, staged: &mut QueueStaging) -> i64 {
        staged.observe_end(Awaits::Change);
        // The result can be wrong if another section has consumed the same messages, but this section is then retried.
        (self.state.lock().messages.len() + staged.delivered.len()) as i64 - staged.taken as i64
    }

    /// Sends a message from outside a critical section, waiting while the queue is full. The future is cancel safe.
    async fn push_waiting(&self, slot: &mut (dyn Any + Send + Sync)) {
        self.waiters
            .until(|| self.try_push(slot).then_some(()))
            .await;
    }

    /// Appends a message that has arrived from another node. `number` is the message's sequence number, and `origin` is
    /// notified when the message is consumed.
    ///
    /// The queue's capacity is not checked, because flow control already limits the messages from each remote sender.
    pub(in crate::resource) fn push(
        &self,
        slot: &mut dyn Any,
        sender: u64,
        origin: Arc<dyn MessageOrigin>,
        number: u64,
    ) {
        let _guard = self.core.outside_change();
        let entry = QueueEntry {
            origin: Some((origin, number)),
            number,
            ..QueueEntry::new(sender)
        };
        let length = self.state.lock().push(entry, slot);
        self.changed(length);
    }

    /// Sends a message from outside a critical section. If the queue is full, leaves the message in `slot` and returns
    /// `false`.
    fn try_push(&self, slot: &mut dyn Any) -> bool {
        self.try_push_from(slot, LOCAL_SENDER, 0, None, self.capacity)
    }

    /// Like [`try_push`](Self::try_push), for the unacknowledged message `number` from the node `sender`. The queue
    /// keeps `origin` until the message is consumed. If each sender has its own capacity, `max_total` limits their sum.
    pub(in crate::resource) fn try_push_from(
        &self,
        slot: &mut dyn Any,
        sender: u64,
        number: u64,
        origin: Option<Arc<dyn MessageOrigin>>,
        max_total: usize,
    ) -> bool {
        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        let total = state.messages.len();
        if state.counts.get(sender).unwrap_or(total) >= self.capacity
            || total >= max_total.max(self.capacity)
        {
            return false;
        }

        let entry = QueueEntry {
            origin: origin.map(|origin| (origin, 0)),
            number,
            ..QueueEntry::new(sender)
        };
        let length = state.push(entry, slot);
        drop(state);
        self.changed(length);
        true
    }

    /// Waits until [`try_take`](Self::try_take) succeeds. The future is cancel safe.
    async fn take_waiting(&self, slot: &mut (dyn Any + Send + Sync)) {
        loop {
            let first = self.waiters.until(|| {
                if self.try_take(slot) {
                    return Some(Ok(()));
                }
                let state = self.state.lock();
                state.messages.front().map(|first| Err(first.marks.clone()))
            });
            match first.await {
                Ok(()) => return,
                Err(marks) => marks.flushed().await,
            }
        }
    }

    /// Consumes and drops every message, and never completes.
    pub(in crate::resource) async fn discard_messages(&self) {
        loop {
            let first_marks = || Some(self.state.lock().messages.front()?.marks.clone());
            let marks = self.waiters.until(first_marks).await;
            marks.flushed().await;
            self.try_take(&mut *self.empty_slot());

            // A sender on another thread can keep the queue from ever being empty.
            tokio::task::yield_now().await;
        }
    }

    /// Consumes the first message outside a critical section, and moves it to `slot`. Returns `false` if the queue
    /// is empty, or if the message depends on log records that are not on disk yet.
    pub(in crate::resource) fn try_take(&self, slot: &mut dyn Any) -> bool {
        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        let Some(first) = state.messages.front_mut() else {
            return false;
        };
        first.marks.prune();
        if !first.marks.is_empty() {
            return false;
        }

        let message = state.messages.pop_front().expect("the queue has a message");
        state.contents.pop(slot);
        state.counts.remove(message.sender);
        state.taken += 1;
        let length = state.messages.len();
        drop(state);

        self.changed(length);
        if let Some((origin, number)) = &message.origin {
            origin.on_consumed(*number, &FlushBarrier::default());
        }
        true
    }
}

impl QueueState {
    /// Appends the message in `slot`, and returns the new length.
    fn push(&mut self, entry: QueueEntry, slot: &mut dyn Any) -> usize {
        self.counts.add(entry.sender);
        self.contents.push(slot);
        self.messages.push_back(entry);
        self.messages.len()
    }
}

impl Cell for AnyQueue {
    type Staged = QueueStaging;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn validate(&self, staged: &QueueStaging, seen: u64) -> bool {
        if staged.seen_end {
            return self.core.version() == seen;
        }
        let state = self.state.lock();
        // Other senders may have used up the space for this section's messages.
        let fits = || match staged.is_per_sender {
            true => state.own_count(staged).saturating_sub(staged.batched_count) <= self.capacity,
            false => state.messages.len() + staged.delivered.len() <= self.capacity + staged.taken,
        };
        // Messages that arrived behind the consumed ones do not conflict with this section.
        staged.seen_taken.is_none_or(|taken| state.taken == taken)
            && (staged.delivered.is_empty() || fits())
    }

    fn awaits(&self, staged: &QueueStaging) -> Awaits {
        staged.awaits.unwrap_or(Awaits::Change)
    }

    fn log(&self, staged: &QueueStaging) -> Option<&Wal> {
        self.store
            .as_ref()
            .filter(|_| staged.has_changes())
            .map(MailboxStore::wal)
    }

    fn journal(&self, staged: &mut QueueStaging) -> Option<(Wal, Entry)> {
        let store = self.store.as_ref().filter(|_| staged.has_changes())?;
        let mut delta = store.delta();
        let state = self.state.lock();
        let first = state
            .delivered
            .get(&staged.sender)
            .map_or(1, |last| last + 1);
        (first..)
            .zip(&staged.encoded)
            .for_each(|(number, message)| delta.sent(staged.sender, number, message));
        state
            .watermarks_after(staged)
            .into_iter()
            .for_each(|(sender, number)| delta.taken(sender, number));
        Some((store.wal().clone(), delta.into_entry()))
    }

    fn depends(&self, staged: &mut QueueStaging, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn commit(&self, staged: &mut QueueStaging) {
        if !staged.has_changes() {
            return;
        }

        let length = {
            let mut state = self.state.lock();
            if let Some(store) = &self.store {
                let watermarks = state.watermarks_after(staged);
                state.last.extend(watermarks);
                *state.delivered.entry(staged.sender).or_default() += staged.encoded.len() as u64;
                store.mark_stored();
            }
            if !staged.delivered.is_empty() {
                let mut encoded = staged.encoded.drain(..);
                for number in (staged.first_number..).take(staged.delivered.len()) {
                    state.counts.add(staged.sender);
                    state.messages.push_back(QueueEntry {
                        number,
                        encoded: encoded.next().unwrap_or_default(),
                        marks: staged.marks.clone(),
                        ..QueueEntry::new(staged.sender)
                    });
                }
                staged.delivered.move_to(&mut *state.contents);
            }
            for (origin, number) in staged
                .positions()
                .filter_map(|position| state.messages[position].origin.as_ref())
            {
                origin.on_consumed(*number, &staged.marks);
            }
            state.remove_taken(staged);
            state.messages.len()
        };
        self.changed(length);
    }

    fn clear(&self, staged: &mut QueueStaging) {
        staged.delivered.clear();
        *staged = QueueStaging {
            delivered: std::mem::take(&mut staged.delivered),
            ..QueueStaging::default()
        };
    }
}
