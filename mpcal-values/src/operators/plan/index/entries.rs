//! The contents of an index, and their maintenance.
//!
//! An edit hands out a `&mut` to a value, so the new key is not known until later. The index notes the element with its
//! old key, and catches up after the commit, when its own tree is unshared too, or else at the next search.

use std::any::Any;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::Arc;

use super::admission::{self, USEFUL_SEARCH_COUNT};
use super::{Indexable, KeyFunction};
use crate::persistent::derived::{Index, Target};
use crate::persistent::sorted::{Key, Sorted};
use crate::{Data, SortPrefix};

/// The number of noted changes at which an index catches up during a step.
const MAX_PENDING: usize = 8;

/// An element with its key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry<K, G, const N: usize> {
    pub(super) group: G,
    pub(super) ranks: [i64; N],
    pub(super) element: K,
}

impl<K: Data, G: Data, const N: usize> Key for Entry<K, G, N> {
    fn prefix(&self) -> SortPrefix<'_> {
        if size_of::<G>() > 0 {
            return self.group.sort_prefix();
        }

        let unsigned = |rank: &i64| rank.abs_diff(i64::MIN);
        let (high, low) = match (&self.ranks[..], self.element.sort_prefix()) {
            ([], prefix) => return prefix,
            ([first, second, ..], _) => (unsigned(first), unsigned(second).into()),
            ([only], SortPrefix::Bytes(bytes)) => return SortPrefix::Ranked(unsigned(only), bytes),
            ([only], SortPrefix::Number(number)) => (unsigned(only), number.min(u64::MAX.into())),
            ([only], SortPrefix::Unknown | SortPrefix::Ranked(..)) => (unsigned(only), 0),
        };
        SortPrefix::Number(u128::from(high) << 64 | low)
    }
}

/// The result of the key function. `Ok(None)` also stands for an element that is absent.
type Outcome<G, const N: usize> = Result<Option<(G, [i64; N])>, ()>;

/// An index of a collection of the type `C`.
pub(super) struct OrderedIndex<C: Indexable, G, const N: usize> {
    pub(super) id: u64,
    key: KeyFunction<C, G, N>,
    entries: Sorted<Entry<C::Key, G, N>>,
    /// The number of elements for which the key function fails.
    failure_count: usize,
    /// The changed elements, each with the outcome that `entries` and `failure_count` still reflect.
    pending: Vec<(C::Key, Outcome<G, N>)>,
    /// The number of searches in all versions of this index, up to [`USEFUL_SEARCH_COUNT`].
    search_count: Arc<AtomicU32>,
}

impl<C: Indexable, G: Data, const N: usize> OrderedIndex<C, G, N> {
    pub(super) fn build(collection: &C, id: u64, key: KeyFunction<C, G, N>) -> Self {
        let mut failure_count = 0;
        let mut keyed = Vec::new();
        for (element, value) in collection.entries() {
            match key(element, value) {
                Ok(Some(key)) => keyed.push((key, element)),
                Ok(None) => {}
                Err(_) => failure_count += 1,
            }
        }

        // The sort is stable, so elements with one key keep their order.
        keyed.sort_by(|left, right| left.0.cmp(&right.0));
        let mut entries = Sorted::new();
        for ((group, ranks), element) in keyed {
            let entry = Entry {
                group,
                ranks,
                element: element.clone(),
            };
            entries.insert(entries.list().len(), entry);
        }

        Self {
            id,
            key,
            entries,
            failure_count,
            pending: Vec::new(),
            search_count: Arc::default(),
        }
    }

    /// Returns the current entries, or `None` if the key function fails for an element.
    pub(super) fn search(&mut self, collection: &C) -> Option<Sorted<Entry<C::Key, G, N>>> {
        let is_young = self.search_count.load(Ordering::Relaxed) < USEFUL_SEARCH_COUNT;
        if is_young && self.search_count.fetch_add(1, Ordering::Relaxed) + 1 == USEFUL_SEARCH_COUNT
        {
            admission::record_success(self.id);
        }

        self.apply_pending(collection);
        (self.failure_count == 0).then(|| self.entries.clone())
    }

    fn outcome(&self, collection: &C, element: &C::Key) -> Outcome<G, N> {
        let value = collection.value_of(element);
        value.map_or(Ok(None), |value| (self.key)(element, value).map_err(drop))
    }

    fn apply_pending(&mut self, collection: &C) {
        while let Some((element, old)) = self.pending.pop() {
            let new = self.outcome(collection, &element);
            if new == old {
                continue;
            }
            self.failure_count += usize::from(new.is_err());
            self.failure_count -= usize::from(old.is_err());

            // The old entry is present and the new one is absent, so the search tells which to do.
            for (group, ranks) in [old, new].into_iter().flatten().flatten() {
                let entry = Entry {
                    group,
                    ranks,
                    element: element.clone(),
                };
                match self.entries.search(&entry) {
                    Ok(at) => self.entries.remove(at),
                    Err(at) => self.entries.insert(at, entry),
                }
            }
        }
    }
}

impl<C: Indexable, G: Data, const N: usize> Index for OrderedIndex<C, G, N> {
    fn boxed_clone(&self) -> Box<dyn Index> {
        Box::new(Self {
            entries: self.entries.clone(),
            pending: self.pending.clone(),
            search_count: self.search_count.clone(),
            ..*self
        })
    }

    fn before_change(&mut self, collection: &dyn Any, target: Target<'_>) -> bool {
        let Some(collection) = collection.downcast_ref::<C>() else {
            return false;
        };
        if self.pending.len() == MAX_PENDING {
            self.apply_pending(collection);
        }

        let (element, old) = match target {
            Target::Existing(at) => {
                let (element, value) = collection.entry_at(at);
                (element, (self.key)(element, value).map_err(drop))
            }
            Target::New(element) => {
                let element = element.downcast_ref();
                (
                    element.expect("a key has the type of its collection"),
                    Ok(None),
                )
            }
        };
        if self.pending.iter().all(|(noted, _)| noted != element) {
            self.pending.push((element.clone(), old));
        }
        true
    }

    fn catch_up(&mut self, collection: &dyn Any) {
        if let Some(collection) = collection.downcast_ref() {
            self.apply_pending(collection);
            drop(self.entries.tree_mut().compact());
        }
    }
}
