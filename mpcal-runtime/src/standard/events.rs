//! The resource of `Events`, which copies each event into the buffers of its key's subscribers.
//!
//! A commit appends its events under its commit locks, so every buffer is in commit order. It *releases* them after all
//! its cells have changed, and a subscriber takes a released event once the step's records are on disk. A write never
//! blocks and never conflicts: a subscriber whose buffer is full is removed instead.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::error::{Error, StepResult};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Data;
use crate::wal::{FlushBarrier, FlushWatch};

/// The number of keys for which the table of subscribers always keeps its memory.
const RETAINED_KEYS: usize = 64;

/// The publishing end of the events of the type `E`, with keys of the type `K`. Clones have the same subscribers.
#[derive(Clone)]
pub(crate) struct EventPublisher<K, E>(pub(crate) Arc<EventCell<K, E>>);

/// The cell whose version counts the commits that have published events.
pub(crate) struct EventCell<K, E> {
    header: Arc<CellHeader>,
    /// The number of events that a subscriber's buffer holds.
    pub(crate) capacity: usize,
    subscribers: Mutex<SubscriberTable<K, E>>,
}

struct SubscriberTable<K, E> {
    /// The buffers of each key that has subscribers, by their ids.
    by_key: HashMap<K, BTreeMap<u64, Arc<EventBuffer<E>>>>,
    next_id: u64,
}

impl<K: Data, E> SubscriberTable<K, E> {
    fn remove(&mut self, key: &K, id: u64) {
        let Some(buffers) = self.by_key.get_mut(key) else {
            return;
        };
        buffers.remove(&id);
        if buffers.is_empty() {
            self.by_key.remove(key);
        }

        let needed = self.by_key.len().max(RETAINED_KEYS);
        if self.by_key.capacity() > 8 * needed {
            self.by_key.shrink_to(2 * needed);
        }
    }
}

/// The events that one subscriber has not taken yet.
pub(crate) struct EventBuffer<E> {
    queue: Mutex<EventQueue<E>>,
    /// The signal that further events are released.
    pub(crate) released: Notify,
}

struct EventQueue<E> {
    events: VecDeque<(E, FlushWatch)>,
    /// The number of events that the subscriber has taken so far.
    taken_count: u64,
    /// The number of events that have been released so far, including the taken ones.
    released_count: u64,
    /// `true` if the event after the last of `events` did not fit.
    has_overflowed: bool,
}

/// The result of an attempt to take an event.
pub(crate) enum NextEvent<E> {
    Ready(E),
    /// The next event waits for these records.
    Unflushed(FlushWatch),
    Absent,
    /// The next event did not fit into the buffer.
    Lost,
}

impl<E: Data> EventBuffer<E> {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            queue: Mutex::new(EventQueue {
                events: VecDeque::new(),
                taken_count: 0,
                released_count: 0,
                has_overflowed: false,
            }),
            released: Notify::new(),
        })
    }

    /// Appends and releases an event that the leader has released. Returns `false` if the buffer is full.
    #[cfg(feature = "replicas")]
    pub(crate) fn relay(&self, event: &E, capacity: usize) -> bool {
        let count = self.push(event, &FlushWatch::default(), capacity);
        count.map(|count| self.release(count)).is_some()
    }

    /// Records that an event did not fit into the leader's buffer.
    #[cfg(feature = "replicas")]
    pub(crate) fn overflow(&self) {
        self.queue.lock().has_overflowed = true;
        self.released.notify_one();
    }

    pub(crate) fn take(&self) -> NextEvent<E> {
        let mut queue = self.queue.lock();
        let is_released = queue.taken_count < queue.released_count;
        let is_ready = |(_, watch): &mut (E, FlushWatch)| is_released && watch.is_flushed();
        if let Some((event, _)) = queue.events.pop_front_if(is_ready) {
            queue.taken_count += 1;
            return NextEvent::Ready(event);
        }

        match queue.events.front() {
            Some((_, watch)) if is_released => NextEvent::Unflushed(watch.clone()),
            None if queue.has_overflowed => NextEvent::Lost,
            Some(_) | None => NextEvent::Absent,
        }
    }

    /// Appends an event, and returns the number of events so far. Returns `None` if the buffer is full.
    fn push(&self, event: &E, watch: &FlushWatch, capacity: usize) -> Option<u64> {
        let mut queue = self.queue.lock();
        if queue.events.len() >= capacity {
            queue.has_overflowed = true;
            return None;
        }
        queue.events.push_back((event.clone(), watch.clone()));
        Some(queue.taken_count + queue.events.len() as u64)
    }

    /// Releases the first `count` events.
    fn release(&self, count: u64) {
        let mut queue = self.queue.lock();
        queue.released_count = queue.released_count.max(count);
        drop(queue);
        self.released.notify_one();
    }
}

/// A subscriber's entry in the table, which is removed when this guard is dropped.
pub(crate) struct Registration<K: Data, E> {
    /// The cell refers to the node's log, which must close even if the program keeps a subscription.
    cell: Weak<EventCell<K, E>>,
    key: K,
    id: u64,
}

impl<K: Data, E> Drop for Registration<K, E> {
    fn drop(&mut self) {
        if let Some(cell) = self.cell.upgrade() {
            cell.subscribers.lock().remove(&self.key, self.id);
        }
    }
}

impl<K: Data, E: Data> EventCell<K, E> {
    /// Adds a subscriber, whose buffer gets the events for `key` that are committed from now on.
    pub(crate) fn register(self: &Arc<Self>, key: &K) -> (Registration<K, E>, Arc<EventBuffer<E>>) {
        let buffer = EventBuffer::new();
        let mut subscribers = self.subscribers.lock();
        let id = subscribers.next_id;
        subscribers.next_id += 1;
        let buffers = subscribers.by_key.entry(key.clone()).or_default();
        buffers.insert(id, buffer.clone());
        drop(subscribers);

        let registration = Registration {
            cell: Arc::downgrade(self),
            key: key.clone(),
            id,
        };
        (registration, buffer)
    }

    pub(crate) fn subscriber_count(&self) -> usize {
        let subscribers = self.subscribers.lock();
        subscribers.by_key.values().map(BTreeMap::len).sum()
    }
}

/// The events of one critical section.
pub(crate) struct StagedEvents<K, E> {
    events: Vec<(K, E)>,
    watch: FlushWatch,
    /// The buffers to which the commit has appended, each with the count to release.
    appended: Vec<(Arc<EventBuffer<E>>, u64)>,
}

impl<K, E> Default for StagedEvents<K, E> {
    fn default() -> Self {
        Self {
            events: Vec::new(),
            watch: FlushWatch::default(),
            appended: Vec::new(),
        }
    }
}

impl<K: Data, E: Data> Cell for EventCell<K, E> {
    type Staged = StagedEvents<K, E>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn validate(&self, _: &Self::Staged, _: u64) -> bool {
        // A section reads nothing from this cell.
        true
    }

    fn depends(&self, staged: &mut Self::Staged, barrier: &FlushBarrier) {
        staged.watch = barrier.watch();
    }

    fn commit(&self, staged: &mut Self::Staged) {
        let mut subscribers = self.subscribers.lock();
        for (key, event) in &staged.events {
            let mut lagging = Vec::new();
            for (id, buffer) in subscribers.by_key.get(key).into_iter().flatten() {
                match buffer.push(event, &staged.watch, self.capacity) {
                    Some(count) => staged.appended.push((buffer.clone(), count)),
                    None => lagging.push(*id),
                }
            }
            for id in lagging {
                subscribers.remove(key, id);
            }
        }
        drop(subscribers);

        // A subscriber that is just taking its snapshot detects the commit by the version.
        self.header.changed();
    }

    fn committed(&self, staged: &mut Self::Staged) {
        for (buffer, count) in staged.appended.drain(..) {
            buffer.release(count);
        }
    }

    fn clear(&self, staged: &mut Self::Staged) {
        staged.events.clear();
        staged.watch = FlushWatch::default();
    }
}

impl<K: Data, E: Data> EventPublisher<K, E> {
    /// Creates a publisher whose subscribers each buffer `capacity` events, and at least one.
    pub(crate) fn new(capacity: usize) -> Self {
        Self(Arc::new(EventCell {
            header: CellHeader::new(),
            capacity: capacity.max(1),
            subscribers: Mutex::new(SubscriberTable {
                by_key: HashMap::new(),
                next_id: 0,
            }),
        }))
    }
}

impl<K: Data, E: Data> MappingMacro for EventPublisher<K, E> {
    type Index = K;
    type Read = E;
    type Write = E;

    fn read(&mut self, _: &mut Section, _: &K) -> StepResult<E> {
        let message =
            "cannot read a variable that is mapped via `Events`: only subscribers receive events";
        Err(Error::Resource(message.to_owned()).into())
    }

    fn write(&mut self, section: &mut Section, key: &K, event: E) -> StepResult<()> {
        section.stage(&self.0).events.push((key.clone(), event));
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
