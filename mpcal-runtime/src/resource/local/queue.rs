//! A bounded, transactional FIFO queue: the basis of channels and of mailbox inboxes.
//!
//! Critical sections stage their receives and sends, which take effect when they commit. Code outside sections, such as
//! the application or a connection, changes the queue directly.

mod durable;
mod selective;
mod senders;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use self::senders::SenderCounts;
use super::waiters::Waiters;
use crate::base::error::{Abort, StepResult};
use crate::measure::Gauge;
use crate::resource::net::mailbox::persistence::{self, MailboxStore, LOCAL_SENDER};
use crate::txn::cell::{Cell, CellHeader};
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
pub(in crate::resource) struct Queue<M> {
    core: Arc<CellHeader>,
    state: Mutex<QueueState<M>>,
    capacity: usize,
    /// The tasks outside critical sections that wait for a message or for space.
    waiters: Waiters,
    /// The gauge that reports the number of queued messages.
    length: Gauge,
    /// The queue's storage in the write-ahead log, or `None` if the queue is not durable.
    store: Option<MailboxStore>,
}

struct QueueState<M> {
    messages: VecDeque<QueueEntry<M>>,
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
}

struct QueueEntry<M> {
    content: M,
    /// The id of the sender. A selective receive keeps the order of the messages that have the same id.
    sender: u64,
    /// The sender's sequence number for the message, which identifies it in the step log, or 0 if it has none.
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

impl<M> QueueEntry<M> {
    fn new(content: M, sender: u64) -> Self {
        Self {
            content,
            sender,
            number: 0,
            encoded: Bytes::new(),
            marks: FlushBarrier::default(),
            origin: None,
        }
    }
}

/// A critical section's uncommitted receives from, and sends to, a queue.
#[derive(Debug)]
pub(in crate::resource) struct QueueStaging<M> {
    /// The number of messages that the section has received.
    taken: usize,
    /// The positions of those messages that were received selectively. The others are the queue's first messages.
    selected: Vec<usize>,
    /// The sender id of the messages in `delivered`.
    pub(in crate::resource) sender: u64,
    /// `true` if only the messages of `sender` count towards the capacity.
    is_per_sender: bool,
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
    delivered: Vec<M>,
    /// The serialized form of each message in `delivered`, to be written to the write-ahead log. Empty if the queue is
    /// not durable.
    encoded: Vec<Bytes>,
    /// The write-ahead log records that the critical section depends on. Its sent messages and its acknowledgements are
    /// held back from the outside world until these records are on disk.
    marks: FlushBarrier,
}

impl<M> Default for QueueStaging<M> {
    fn default() -> Self {
        Self {
            taken: 0,
            selected: Vec::new(),
            sender: LOCAL_SENDER,
            is_per_sender: false,
            first_number: 0,
            last_received: None,
            seen_taken: None,
            seen_end: false,
            awaits: None,
            delivered: Vec::new(),
            encoded: Vec::new(),
            marks: FlushBarrier::default(),
        }
    }
}

impl<M> QueueStaging<M> {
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

impl<M: Clone + Send + Sync + 'static> Queue<M> {
    pub(in crate::resource) fn new(capacity: usize) -> Self {
        Self::measured(capacity, Gauge::noop())
    }

    /// Creates a volatile queue that reports its length to a gauge.
    pub(in crate::resource) fn measured(capacity: usize, length: Gauge) -> Self {
        Self::with_store(
            capacity,
            length,
            None,
            persistence::Watermarks::new(),
            Vec::new(),
        )
    }

    /// Creates a queue from the state that was recovered from the write-ahead log. The queue is durable if `store` is
    /// `Some`.
    ///
    /// `last` has the last consumed sequence number of each sender. `recovered` yields the unconsumed messages, each
    /// with its sender and its serialized form.
    pub(in crate::resource) fn with_store(
        capacity: usize,
        length: Gauge,
        store: Option<MailboxStore>,
        last: persistence::Watermarks,
        recovered: Vec<(u64, M, Bytes)>,
    ) -> Self {
        let mut messages = VecDeque::new();
        let mut delivered = last.clone();
        for (sender, message, encoded) in recovered {
            messages.push_back(QueueEntry {
                encoded,
                ..QueueEntry::new(message, sender)
            });
            *delivered.entry(sender).or_default() += 1;
        }

        let state = Mutex::new(QueueState {
            messages,
            taken: 0,
            last,
            delivered,
            counts: SenderCounts::default(),
        });
        Self {
            core: CellHeader::new(),
            state,
            capacity: capacity.max(1),
            waiters: Waiters::default(),
            length,
            store,
        }
    }

    /// Returns the sequence number of the last message from `sender` that was consumed from this queue. Returns 0 if no
    /// such message was consumed, or if the queue is not durable.
    pub(in crate::resource) fn last_of(&self, sender: u64) -> u64 {
        self.state.lock().last.get(&sender).copied().unwrap_or(0)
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

    /// Receives the next message on behalf of a critical section. Blocks the section if there is no message.
    pub(in crate::resource) fn receive(&self, staged: &mut QueueStaging<M>) -> StepResult<M> {
        if staged.selected.is_empty() {
            self.receive_first(staged).map(|(message, _)| message)
        } else {
            self.receive_head(staged, 0)
        }
    }

    /// Receives the next message for a section that has received none selectively. The flag is `true` if another
    /// sender may have a message behind it.
    fn receive_first(&self, staged: &mut QueueStaging<M>) -> StepResult<(M, bool)> {
        let state = self.state.lock();
        staged.seen_taken.get_or_insert(state.taken);
        if let Some(message) = state.messages.get(staged.taken) {
            staged.taken += 1;
            staged.last_received = Some((message.sender, message.number));
            let has_others = staged.taken < state.messages.len() && state.counts.max_senders() > 1;
            return Ok((message.content.clone(), has_others || staged.has_sent()));
        }
        staged.observe_end(Awaits::Message);
        // The section's own uncommitted messages come after all queued messages.
        let position = staged.taken - state.messages.len().min(staged.taken);
        match staged.delivered.get(position) {
            Some(message) => {
                let message = message.clone();
                staged.taken += 1;
                Ok((message, false))
            }
            None => Err(Abort::Retry),
        }
    }

    /// Adds `message` to `staged`, a critical section's uncommitted changes to this queue. If the queue is full,
    /// returns `Abort::Retry`, which blocks the section.
    pub(in crate::resource) fn deliver(
        &self,
        staged: &mut QueueStaging<M>,
        message: M,
    ) -> StepResult<()> {
        let length = self.state.lock().messages.len() + staged.delivered.len();
        if length >= self.capacity + staged.taken {
            staged.observe_end(Awaits::Space);
            return Err(Abort::Retry);
        }
        staged.delivered.push(message);
        Ok(())
    }

    /// Sends a message on behalf of a critical section, like [`deliver`](Self::deliver), but to a durable queue.
    /// `encoded` is the serialized message, which the commit writes to the write-ahead log.
    pub(in crate::resource) fn deliver_durable(
        &self,
        staged: &mut QueueStaging<M>,
        message: M,
        encoded: Vec<u8>,
    ) -> StepResult<()> {
        self.deliver(staged, message)?;
        staged.encoded.push(encoded.into());
        Ok(())
    }

    pub(in crate::resource) fn length(&self, staged: &mut QueueStaging<M>) -> i64 {
        staged.observe_end(Awaits::Change);
        // The result can be wrong if another section has consumed the same messages, but this section is then retried.
        (self.state.lock().messages.len() + staged.delivered.len()) as i64 - staged.taken as i64
    }

    /// Sends a message, waiting while the queue is full. This method is for code that runs outside critical sections.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the message was not sent.
    pub(in crate::resource) async fn send(&self, message: M) {
        let mut waiting = Some(message);
        let put = || match self.try_push(waiting.take()?) {
            Ok(()) => Some(()),
            Err(message) => {
                waiting = Some(message);
                None
            }
        };
        self.waiters.until(put).await;
    }

    /// Appends a message that has arrived from another node. `number` is the message's sequence number, and `origin` is
    /// notified when the message is consumed.
    ///
    /// The queue's capacity is not checked, because flow control already limits the messages from each remote sender.
    pub(in crate::resource) fn push(
        &self,
        message: M,
        sender: u64,
        origin: Arc<dyn MessageOrigin>,
        number: u64,
    ) {
        let _guard = self.core.outside_change();
        let message = QueueEntry {
            origin: Some((origin, number)),
            number,
            ..QueueEntry::new(message, sender)
        };
        let mut state = self.state.lock();
        state.counts.add(sender);
        state.messages.push_back(message);
        let length = state.messages.len();
        drop(state);
        self.changed(length);
    }

    /// Sends a message without waiting, or returns the message as `Err` if the queue is full. This method is for code
    /// that runs outside critical sections.
    pub(in crate::resource) fn try_push(&self, message: M) -> Result<(), M> {
        self.try_push_from(message, LOCAL_SENDER, 0, None, self.capacity)
    }

    /// Like [`try_push`](Self::try_push), for the unacknowledged message `number` from the node `sender`. The queue
    /// keeps `origin` until the message is consumed. If each sender has its own capacity, `max_total` limits their sum.
    pub(in crate::resource) fn try_push_from(
        &self,
        message: M,
        sender: u64,
        number: u64,
        origin: Option<Arc<dyn MessageOrigin>>,
        max_total: usize,
    ) -> Result<(), M> {
        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        let total = state.messages.len();
        if state.counts.get(sender).unwrap_or(total) >= self.capacity
            || total >= max_total.max(self.capacity)
        {
            return Err(message);
        }

        state.counts.add(sender);
        let origin = origin.map(|origin| (origin, 0));
        state.messages.push_back(QueueEntry {
            origin,
            number,
            ..QueueEntry::new(message, sender)
        });
        let length = state.messages.len();
        drop(state);
        self.changed(length);
        Ok(())
    }

    /// Receives the first message, waiting until there is one. This method is for code that runs outside critical
    /// sections.
    ///
    /// The method also waits until the write-ahead log records that the message depends on are on disk. The caller
    /// therefore never sees a message that a crash could undo.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, no message was received.
    pub(in crate::resource) async fn take(&self) -> M {
        loop {
            let first = self.waiters.until(|| match self.try_take() {
                Some(message) => Some(Ok(message)),
                None => self
                    .state
                    .lock()
                    .messages
                    .front()
                    .map(|first| Err(first.marks.clone())),
            });
            match first.await {
                Ok(message) => return message,
                Err(marks) => marks.flushed().await,
            }
        }
    }

    /// Receives the first message without waiting. Returns `None` if the queue is empty, or if the message depends on
    /// log records that are not on disk yet. This method is for code that runs outside critical sections.
    pub(in crate::resource) fn try_take(&self) -> Option<M> {
        let _guard = self.core.outside_change();
        let mut state = self.state.lock();
        let first = state.messages.front_mut()?;
        first.marks.prune();
        if !first.marks.is_empty() {
            return None;
        }
        let message = state.messages.pop_front()?;
        state.counts.remove(message.sender);
        state.taken += 1;
        let length = state.messages.len();
        drop(state);
        self.changed(length);
        if let Some((origin, number)) = &message.origin {
            origin.on_consumed(*number, &FlushBarrier::default());
        }
        Some(message.content)
    }
}

impl<M: Clone + Send + Sync + 'static> Cell for Queue<M> {
    type Staged = QueueStaging<M>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn validate(&self, staged: &QueueStaging<M>, seen: u64) -> bool {
        if staged.seen_end {
            return self.core.version() == seen;
        }
        let state = self.state.lock();
        // Other senders may have used up the space for this section's messages.
        let fits = || match staged.is_per_sender {
            true => state.own_count(staged) <= self.capacity,
            false => state.messages.len() + staged.delivered.len() <= self.capacity + staged.taken,
        };
        // Messages that arrived behind the consumed ones do not conflict with this section.
        staged.seen_taken.is_none_or(|taken| state.taken == taken)
            && (staged.delivered.is_empty() || fits())
    }

    fn awaits(&self, staged: &QueueStaging<M>) -> Awaits {
        staged.awaits.unwrap_or(Awaits::Change)
    }

    fn log(&self, staged: &QueueStaging<M>) -> Option<&Wal> {
        self.store
            .as_ref()
            .filter(|_| staged.has_changes())
            .map(MailboxStore::wal)
    }

    fn journal(&self, staged: &mut QueueStaging<M>) -> Option<(Wal, Entry)> {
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

    fn depends(&self, staged: &mut QueueStaging<M>, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn commit(&self, staged: &mut QueueStaging<M>) {
        let changed = staged.has_changes();
        let length = {
            let mut state = self.state.lock();
            let marks = std::mem::take(&mut staged.marks);
            if let Some(store) = self.store.as_ref().filter(|_| changed) {
                let watermarks = state.watermarks_after(staged);
                state.last.extend(watermarks);
                *state.delivered.entry(staged.sender).or_default() += staged.encoded.len() as u64;
                store.mark_stored();
            }
            if !staged.delivered.is_empty() {
                let mut encoded = staged.encoded.drain(..);
                for (number, content) in (staged.first_number..).zip(staged.delivered.drain(..)) {
                    let encoded = encoded.next().unwrap_or_default();
                    let entry = QueueEntry::new(content, staged.sender);
                    state.counts.add(staged.sender);
                    state.messages.push_back(QueueEntry {
                        number,
                        encoded,
                        marks: marks.clone(),
                        ..entry
                    });
                }
            }
            for (origin, number) in staged
                .positions()
                .filter_map(|position| state.messages[position].origin.as_ref())
            {
                origin.on_consumed(*number, &marks);
            }
            state.remove_taken(staged);
            state.messages.len()
        };
        if changed {
            self.changed(length);
        }
    }

    fn clear(&self, staged: &mut QueueStaging<M>) {
        staged.delivered.clear();
        *staged = QueueStaging {
            delivered: std::mem::take(&mut staged.delivered),
            ..QueueStaging::default()
        };
    }
}
