//! Subscriptions to single indices of a resource, such as one timer in a table.
//!
//! A cell's wait list says only that something has changed. A subscription says which index, so a process that waits
//! for many of them need not examine the others.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Waker;

use parking_lot::Mutex;

use crate::value::Data;

/// The subscriptions of one waiter. Dropping it cancels them.
pub struct Subscriber {
    waker: Waker,
    subscriptions: Vec<Box<dyn Send>>,
}

impl Subscriber {
    pub(super) fn new(waker: Waker) -> Self {
        Self {
            waker,
            subscriptions: Vec::new(),
        }
    }

    /// Returns `true` if nothing can wake this subscriber.
    pub(super) fn is_empty(&self) -> bool {
        self.subscriptions.is_empty()
    }
}

/// The subscriptions to one resource, by index and by a unique number. Each is woken at most once.
#[derive(Clone)]
pub(crate) struct Subscriptions<K>(Arc<Mutex<BTreeMap<(K, u64), Waker>>>);

impl<K: Data> Subscriptions<K> {
    pub(crate) fn new() -> Self {
        Self(Arc::default())
    }

    /// Subscribes to `index`. Call this before reading the state at `index`, or a wake-up in between would be lost.
    pub(crate) fn add(&self, index: &K, subscriber: &mut Subscriber) {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let key = (index.clone(), NEXT.fetch_add(1, Ordering::Relaxed));

        self.0.lock().insert(key.clone(), subscriber.waker.clone());
        subscriber.subscriptions.push(Box::new(Subscription {
            table: self.clone(),
            key,
        }));
    }

    /// Wakes the subscribers of `index`. Call this after the state at `index` has changed.
    pub(crate) fn wake(&self, index: &K) {
        let keys = (index.clone(), 0)..=(index.clone(), u64::MAX);
        for (_, waker) in self.0.lock().extract_if(keys, |_, _| true) {
            waker.wake();
        }
    }

    /// Wakes the subscribers of all indices.
    pub(crate) fn wake_all(&self) {
        let wakers = std::mem::take(&mut *self.0.lock());
        wakers.into_values().for_each(Waker::wake);
    }
}

/// A guard that removes its entry from a table.
struct Subscription<K: Data> {
    table: Subscriptions<K>,
    key: (K, u64),
}

impl<K: Data> Drop for Subscription<K> {
    fn drop(&mut self) {
        self.table.0.lock().remove(&self.key);
    }
}
