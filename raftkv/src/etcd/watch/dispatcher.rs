//! The index of all watches on a server, which finds the watches that a change concerns.
//!
//! Each range is filed under the longest prefix that all its keys share. The ranges that contain a key are therefore
//! found with one lookup for each prefix length in use, however many watches there are.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::raft::{Blob, Store};
use crate::state::{self, LocalStore};
use crate::store::KeyRange;

/// For each watch id, an interval that covers all revisions with unreported changes to the watch's keys.
pub(super) type Due = BTreeMap<i64, RangeInclusive<i64>>;

/// The notifier of all watch streams on a server.
pub(in crate::etcd) struct Dispatcher {
    state: LocalStore,
    index: Mutex<Index>,
}

/// The notifications for one stream.
#[derive(Default)]
pub(super) struct Inbox {
    due: Mutex<Due>,
    /// The signal that `due` is no longer empty.
    pub filled: Notify,
}

/// The watches of one range, by the address of their inbox and their id.
type Watches = HashMap<(usize, i64), Arc<Inbox>>;

struct Index {
    /// The store up to whose revision all inboxes have been notified.
    store: Arc<Store>,
    by_prefix: HashMap<Vec<u8>, HashMap<KeyRange, Watches>>,
    /// The number of prefixes of each length.
    lengths: BTreeMap<usize, usize>,
}

impl Dispatcher {
    pub(in crate::etcd) fn new(state: LocalStore) -> Self {
        let index = Index {
            store: Arc::new(state.now()),
            by_prefix: HashMap::new(),
            lengths: BTreeMap::new(),
        };
        Self {
            state,
            index: Mutex::new(index),
        }
    }

    /// Dispatches each change of the store, and never returns.
    pub(in crate::etcd) async fn run(self: Arc<Self>) {
        let mut state = self.state.clone();
        loop {
            self.catch_up();
            state.changed().await;
        }
    }

    /// Dispatches the changes that this server has applied so far.
    pub(super) fn catch_up(&self) {
        let mut index = self.index.lock();
        let previous = index.advance(self.state.now());
        drop(index);
        // After a compaction this frees the history, which can take long.
        drop(previous);
    }

    /// Returns the store as of the last dispatch.
    pub(super) fn store(&self) -> Arc<Store> {
        self.index.lock().store.clone()
    }

    /// Empties `inbox`. Returns its notifications, and the revision up to which they are complete.
    pub(super) fn collect(&self, inbox: &Inbox) -> (Due, i64) {
        let index = self.index.lock();
        let due = std::mem::take(&mut *inbox.due.lock());
        (due, state::revision(&index.store))
    }

    /// Starts to notify `inbox` of the changes in `range` that follow the returned store, which is the current one.
    pub(super) fn subscribe(&self, inbox: &Arc<Inbox>, id: i64, range: &KeyRange) -> Arc<Store> {
        self.catch_up();
        let Index {
            store,
            by_prefix,
            lengths,
        } = &mut *self.index.lock();
        let prefix = shared_prefix(range);
        #[allow(clippy::mutable_key_type, reason = "a key's bytes never change")]
        let ranges = by_prefix.entry(prefix.to_vec()).or_insert_with(|| {
            *lengths.entry(prefix.len()).or_default() += 1;
            HashMap::new()
        });
        ranges
            .entry(range.clone())
            .or_default()
            .insert((Arc::as_ptr(inbox).addr(), id), inbox.clone());
        store.clone()
    }

    /// Ends a subscription, and discards its notifications.
    pub(super) fn unsubscribe(&self, inbox: &Arc<Inbox>, id: i64, range: &KeyRange) {
        let Index {
            by_prefix, lengths, ..
        } = &mut *self.index.lock();
        inbox.due.lock().remove(&id);
        let prefix = shared_prefix(range);
        let Some(ranges) = by_prefix.get_mut(prefix) else {
            return;
        };
        let Some(watches) = ranges.get_mut(range) else {
            return;
        };
        watches.remove(&(Arc::as_ptr(inbox).addr(), id));
        if watches.is_empty() {
            ranges.remove(range);
        }
        if ranges.is_empty() {
            by_prefix.remove(prefix);
            lengths.entry(prefix.len()).and_modify(|count| *count -= 1);
            lengths.retain(|_, count| *count > 0);
        }
    }
}

impl Index {
    /// Notifies the watches of the changes up to the revision of `store`. Returns the previous store.
    fn advance(&mut self, store: Store) -> Arc<Store> {
        let revisions = state::revision(&self.store) + 1..=state::revision(&store);
        if !revisions.is_empty() && !self.by_prefix.is_empty() {
            for (watches, revisions) in self.concerned(&store, revisions) {
                for ((_, id), inbox) in watches {
                    extend(&mut inbox.due.lock(), *id, revisions.clone());
                    inbox.filled.notify_one();
                }
            }
        }
        std::mem::replace(&mut self.store, Arc::new(store))
    }

    /// Returns the watches of each range that changed in `revisions`, with the first and last such revision.
    fn concerned(
        &self,
        store: &Store,
        revisions: RangeInclusive<i64>,
    ) -> Vec<(&Watches, RangeInclusive<i64>)> {
        let mut concerned = HashMap::new();
        for revision in revisions.clone() {
            let Some(delta) = state::delta(store, revision) else {
                // A snapshot has replaced the revision, so any key may have changed.
                return self
                    .by_prefix
                    .values()
                    .flat_map(HashMap::values)
                    .map(|all| (all, revisions.clone()))
                    .collect();
            };
            for key in delta.steps.iter().flat_map(|step| step.keys()) {
                self.for_each_containing(&key, |watches| {
                    concerned
                        .entry(std::ptr::from_ref(watches))
                        .or_insert((watches, revision, revision))
                        .2 = revision;
                });
            }
        }
        concerned
            .into_values()
            .map(|(watches, first, last)| (watches, first..=last))
            .collect()
    }

    fn for_each_containing<'i>(&'i self, key: &Blob, mut visit: impl FnMut(&'i Watches)) {
        let buckets = self
            .lengths
            .range(..=key.len())
            .filter_map(|(length, _)| self.by_prefix.get(&key[..*length]));
        buckets
            .flatten()
            .filter(|(range, _)| range.contains(key))
            .for_each(|(_, watches)| visit(watches));
    }
}

/// Adds `revisions`, which follow those that are due already, to the watch `id`.
pub(super) fn extend(due: &mut Due, id: i64, revisions: RangeInclusive<i64>) {
    due.entry(id)
        .and_modify(|earlier| *earlier = *earlier.start()..=*revisions.end())
        .or_insert(revisions);
}

/// Returns a prefix of all keys in `range`. For the range of all keys with some prefix, it is that prefix.
fn shared_prefix(range: &KeyRange) -> &[u8] {
    let Some(end) = range.end() else { return &[] };
    let common = range
        .from
        .iter()
        .zip(end.iter())
        .take_while(|(a, b)| a == b)
        .count();
    let ends_at_next_byte = matches!((range.from.get(common), &end[common..]), (Some(a), [b]) if a.checked_add(1) == Some(*b));
    &range.from[..common + usize::from(ends_at_next_byte)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::blob;

    #[test]
    fn every_key_of_a_range_starts_with_its_shared_prefix() {
        let bytes = [0, 1, 2, 255];
        let keys = bytes
            .iter()
            .flat_map(|a| bytes.map(|b| blob(&[*a, b])))
            .chain(bytes.map(|a| blob(&[a])));
        let keys: Vec<_> = keys.collect();
        for from in &keys {
            let ranges = keys
                .iter()
                .cloned()
                .map(Some)
                .chain([None])
                .map(|to| KeyRange::new(from.clone(), to));
            for range in ranges.chain([KeyRange::single(from.clone())]) {
                let mut inside = keys.iter().filter(|key| range.contains(key));
                assert!(
                    inside.all(|key| key.starts_with(shared_prefix(&range))),
                    "{range:?}"
                );
            }
        }
        assert_eq!(
            shared_prefix(&KeyRange::new(blob(b"/pods/"), Some(blob(b"/pods0")))),
            b"/pods/"
        );
    }
}
