//! The contents of an index, and their maintenance.
//!
//! The index notes each changed element with its old key, and catches up after the commit, when its own tree is unshared
//! too, or else at the next search. If the edit hands out a `&mut` to a value, the new key is looked up only then.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use smallvec::SmallVec;

use super::admission::{self, USEFUL_SEARCH_COUNT};
use super::{Indexable, KeyFunction};
use crate::persistent::derived::{Index, Target};
use crate::persistent::entries::Entries;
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

/// Inserts an entry. The leaves of [`Entries`] hold their keys inline, which saves each search a cache miss.
fn insert<E: Key>(entries: &mut Sorted<E>, at: usize, entry: E) {
    if Entries::<E, ()>::IS_SUITABLE {
        Entries::insert(entries.tree_mut(), at, entry, ());
    } else {
        entries.insert(at, entry);
    }
}

fn remove<E: Key>(entries: &mut Sorted<E>, at: usize) {
    if Entries::<E, ()>::IS_SUITABLE {
        Entries::<E, ()>::remove(entries.tree_mut(), at);
    } else {
        entries.remove(at);
    }
}

/// The result of the key function. `Ok(None)` also stands for an element that is absent.
type Outcome<G, const N: usize> = Result<Option<(G, [i64; N])>, ()>;

/// A changed element that an index does not reflect yet.
#[derive(Clone)]
struct Pending<K, G, const N: usize> {
    element: K,
    /// The outcome that the index reflects.
    old: Outcome<G, N>,
    /// The current outcome, or `None` if it must be looked up in the collection.
    new: Option<Outcome<G, N>>,
}

/// An index of a collection of the type `C`.
pub(super) struct OrderedIndex<C: Indexable, G, const N: usize> {
    pub(super) id: u64,
    key: KeyFunction<C, G, N>,
    entries: Sorted<Entry<C::Key, G, N>>,
    /// The number of elements for which the key function fails.
    failure_count: usize,
    pending: SmallVec<Pending<C::Key, G, N>, 1>,
    /// The number of searches in all versions of this index, or `None` once it has reached [`USEFUL_SEARCH_COUNT`].
    search_count: Option<Arc<AtomicU32>>,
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
            let end = entries.list().len();
            insert(&mut entries, end, entry);
        }

        Self {
            id,
            key,
            entries,
            failure_count,
            pending: SmallVec::new(),
            search_count: Some(Arc::default()),
        }
    }

    /// Returns the current entries, or `None` if the key function fails for an element.
    pub(super) fn search(&mut self, collection: &C) -> Option<Sorted<Entry<C::Key, G, N>>> {
        if let Some(search_count) = &self.search_count {
            let count = search_count.fetch_add(1, Ordering::Relaxed) + 1;
            if count == USEFUL_SEARCH_COUNT {
                admission::record_success(self.id);
            }
            if count >= USEFUL_SEARCH_COUNT {
                self.search_count = None;
            }
        }

        self.apply_pending(collection);
        (self.failure_count == 0).then(|| self.entries.clone())
    }

    fn outcome(&self, collection: &C, element: &C::Key) -> Outcome<G, N> {
        let value = collection.value_of(element);
        value.map_or(Ok(None), |value| (self.key)(element, value).map_err(drop))
    }

    fn apply_pending(&mut self, collection: &C) {
        while let Some(Pending { element, old, new }) = self.pending.pop() {
            let new = new.unwrap_or_else(|| self.outcome(collection, &element));
            if new == old {
                continue;
            }
            self.failure_count += usize::from(new.is_err());
            self.failure_count -= usize::from(old.is_err());

            let mut element = element;
            if let Ok(Some((group, ranks))) = old {
                let entry = Entry {
                    group,
                    ranks,
                    element,
                };
                let at = self.entries.search(&entry);
                remove(&mut self.entries, at.expect("the index has the old entry"));
                element = entry.element;
            }
            if let Ok(Some((group, ranks))) = new {
                let entry = Entry {
                    group,
                    ranks,
                    element,
                };
                let at = self.entries.search(&entry);
                insert(
                    &mut self.entries,
                    at.expect_err("the new entry is absent"),
                    entry,
                );
            }
        }
    }
}

impl<C: Indexable, G: Data, const N: usize> Index for OrderedIndex<C, G, N> {
    fn boxed_clone(&self) -> Box<dyn Index> {
        Box::new(Self {
            entries: self.entries.clone(),
            pending: match self.pending.is_empty() {
                true => SmallVec::new(),
                false => self.pending.clone(),
            },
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

        let outcome = |element, value| (self.key)(element, value).map_err(drop);
        let (element, old, new) = match target {
            Target::Edited(at) | Target::Removed(at) => {
                let (element, value) = collection.entry_at(at);
                let new = matches!(target, Target::Removed(_)).then_some(Ok(None));
                (element, outcome(element, value), new)
            }
            Target::Added(element, value) => {
                let typed = element.downcast_ref().zip(value.downcast_ref());
                let (element, value) = typed.expect("an entry has the types of its collection");
                (element, Ok(None), Some(outcome(element, value)))
            }
        };

        match self
            .pending
            .iter_mut()
            .find(|noted| noted.element.cmp(element).is_eq())
        {
            Some(noted) => noted.new = new,
            None => self.pending.push(Pending {
                element: element.clone(),
                old,
                new,
            }),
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
