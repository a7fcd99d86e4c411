//! Ordered indexes on sets and functions, for the searches that their own order does not help.
//!
//! The compiler supplies a *key function*, which depends only on one element. It gives the element a *group*, which a
//! search selects by equality, and integer *ranks*, by which a search limits or orders the group. It may also exclude
//! the element. The first search builds the index, and from then on the collection [carries](crate::persistent::derived)
//! it from version to version.
//!
//! An index only saves time. Whenever it cannot answer, the search fails with an empty error, and generated code evaluates
//! the written expression instead. Every real error is thus reported by that expression.

mod admission;
mod entries;

use std::any::Any;
use std::cell::Cell;

pub use self::admission::build_indexes_eagerly;
use self::entries::{Entry, OrderedIndex};
pub use crate::persistent::derived::IndexSlot;
use crate::persistent::sorted::Sorted;
use crate::{Data, Eval, EvalError, Function, Set};

/// The size below which a scan is cheaper than maintaining an index.
const MIN_INDEXED_LEN: usize = 128;

/// The number of elements that a scan visits in the time of one lookup.
const SCAN_SPEEDUP: usize = 64;

/// A function that returns the group and the ranks of an element, or `None` if no search wants the element.
pub type KeyFunction<C, G, const N: usize> =
    fn(&<C as Indexable>::Key, &<C as Indexable>::Value) -> Eval<Option<(G, [i64; N])>>;

/// A collection that can have indexes. The values of a set are `()`.
pub trait Indexable: Any {
    /// The type of the elements.
    type Key: Data;
    /// The type of the elements' values.
    type Value: Data;

    /// Returns the elements.
    fn elements(&self) -> &Set<Self::Key>;

    /// Returns the value of `key`, if that is an element.
    fn value_of(&self, key: &Self::Key) -> Option<&Self::Value>;

    /// Returns the element and its value at a position that is within bounds.
    fn entry_at(&self, at: usize) -> (&Self::Key, &Self::Value);

    /// Iterates over the elements and their values, in ascending order.
    fn entries(&self) -> impl Iterator<Item = (&Self::Key, &Self::Value)>;

    /// Returns the place of the indexes, unless the collection is tiny.
    fn slot(&self) -> Option<&IndexSlot>;
}

impl<T: Data> Indexable for Set<T> {
    type Key = T;
    type Value = ();

    fn elements(&self) -> &Self {
        self
    }

    fn value_of(&self, key: &T) -> Option<&()> {
        self.contains(key).then_some(&())
    }

    fn entry_at(&self, at: usize) -> (&T, &()) {
        (self.get(at).expect("the position is within bounds"), &())
    }

    fn entries(&self) -> impl Iterator<Item = (&T, &())> {
        self.iter().map(|element| (element, &()))
    }

    fn slot(&self) -> Option<&IndexSlot> {
        self.index_slot()
    }
}

impl<K: Data, V: Data> Indexable for Function<K, V> {
    type Key = K;
    type Value = V;

    fn elements(&self) -> &Set<K> {
        self.key_set()
    }

    fn value_of(&self, key: &K) -> Option<&V> {
        self.get(key)
    }

    fn entry_at(&self, at: usize) -> (&K, &V) {
        let entry = self.key_set().get(at).zip(self.value_tree().get(at));
        entry.expect("the position is within bounds")
    }

    fn entries(&self) -> impl Iterator<Item = (&K, &V)> {
        self.key_set().iter().zip(self.values())
    }

    fn slot(&self) -> Option<&IndexSlot> {
        self.index_slot()
    }
}

fn unavailable<T>() -> Eval<T> {
    Err(EvalError(String::new()))
}

/// Returns a loop over the elements of `collection` that `key` puts into `group`, by ascending ranks and then in the
/// collection's order. Calls with one `id` must pass equivalent key functions.
///
/// Fails if the collection is small, or if `key` fails for one of its elements.
pub fn scan_index<C: Indexable, G: Data, const N: usize>(
    collection: &C,
    id: u64,
    key: KeyFunction<C, G, N>,
    group: G,
) -> Eval<IndexScan<C::Key, G, N>> {
    let len = collection.elements().len();
    let Some(slot) = collection.slot().filter(|_| len >= MIN_INDEXED_LEN) else {
        return unavailable();
    };

    let mut indexes = slot.lock();
    let mut typed = indexes
        .iter_mut()
        .filter_map(|index| (&mut **index as &mut dyn Any).downcast_mut::<OrderedIndex<C, G, N>>());
    let entries = match typed.find(|index| index.id == id) {
        Some(index) => index.search(collection),
        None if admission::admits(id) => {
            let mut index = OrderedIndex::build(collection, id, key);
            let entries = index.search(collection);
            indexes.push(Box::new(index));
            entries
        }
        None => None,
    };
    drop(indexes);

    let Some(entries) = entries else {
        return unavailable();
    };
    Ok(IndexScan {
        start: entries.partition_point(&|entry| entry.group < group),
        end: entries.partition_point(&|entry| entry.group <= group),
        entries,
        limit: len / SCAN_SPEEDUP + SCAN_SPEEDUP,
    })
}

/// A loop over a range of an index. Its methods are those of a [`Scan`](super::Scan).
pub struct IndexScan<K, G, const N: usize> {
    entries: Sorted<Entry<K, G, N>>,
    start: usize,
    end: usize,
    /// The number of elements after which the loop gives up, because a scan of the collection is faster.
    limit: usize,
}

impl<K: Data, G: Data, const N: usize> IndexScan<K, G, N> {
    fn candidates(&self) -> impl Iterator<Item = &Entry<K, G, N>> {
        let entries = self.entries.list().range(self.start..self.end);
        entries.map(|(entry, ())| entry)
    }

    fn is_too_long(&self) -> bool {
        self.end - self.start > self.limit
    }

    /// Keeps the elements whose first rank passes `test`, which must hold from some rank upwards.
    pub fn from(mut self, test: impl Fn(&i64) -> Eval<bool>) -> Eval<Self> {
        self.start = self.boundary(&test, false)?;
        Ok(self)
    }

    /// Keeps the elements whose first rank passes `test`, which must hold up to some rank.
    pub fn up_to(mut self, test: impl Fn(&i64) -> Eval<bool>) -> Eval<Self> {
        self.end = self.boundary(&test, true)?;
        Ok(self)
    }

    /// Returns the first position at which the monotonic `test` does not give `leading`.
    fn boundary(&self, test: &dyn Fn(&i64) -> Eval<bool>, leading: bool) -> Eval<usize> {
        let Some(first) = self.candidates().next() else {
            return Ok(self.start);
        };
        let (last, ()) = self.entries.list().at(self.end - 1);

        // The arithmetic of a test can overflow, and then does so at one of the ends.
        let outcomes = [test(&first.ranks[0])?, test(&last.ranks[0])?];
        if outcomes == [leading; 2] {
            return Ok(self.end);
        }

        // Other entries are not tested, because their ranks may overflow.
        let has_failed = Cell::new(false);
        let position = self.entries.partition_point(&|entry| {
            if entry <= first || entry >= last {
                return entry < first || (entry == first && outcomes[0] == leading);
            }
            let outcome = test(&entry.ranks[0]);
            has_failed.set(has_failed.get() || outcome.is_err());
            outcome == Ok(leading)
        });
        if has_failed.get() {
            return unavailable();
        }
        Ok(position)
    }

    /// Returns the number of elements, without visiting them.
    #[must_use]
    pub fn cardinality(&self) -> i64 {
        (self.end - self.start) as i64
    }

    /// Returns the first entry that passes `test`.
    fn find(
        &self,
        test: &mut dyn FnMut(&K) -> Eval<bool>,
    ) -> Eval<Option<(usize, &Entry<K, G, N>)>> {
        for (offset, entry) in self.candidates().take(self.limit).enumerate() {
            if test(&entry.element)? {
                return Ok(Some((offset, entry)));
            }
        }
        if self.is_too_long() {
            return unavailable();
        }
        Ok(None)
    }

    /// Evaluates `\E`.
    pub fn exists(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<bool> {
        Ok(self.find(&mut test)?.is_some())
    }

    /// Evaluates `\A`.
    pub fn for_all(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<bool> {
        Ok(!self.exists(|element| Ok(!test(element)?))?)
    }

    /// Returns the first element that passes `test`. Fails if there is none.
    pub fn choose(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<K> {
        let found = self.find(&mut test)?;
        found.map_or_else(unavailable, |(_, entry)| Ok(entry.element.clone()))
    }

    /// Chooses like [`choose`](Self::choose), but fails if another element with the same ranks passes `test`.
    pub fn choose_unique(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<K> {
        let Some((offset, best)) = self.find(&mut test)? else {
            return unavailable();
        };

        let later = self.candidates().skip(offset + 1);
        for (count, rival) in later
            .take_while(|rival| rival.ranks == best.ranks)
            .enumerate()
        {
            if count == self.limit || test(&rival.element)? {
                return unavailable();
            }
        }
        Ok(best.element.clone())
    }

    /// Returns the number of elements that pass `test`.
    pub fn count(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<i64> {
        Ok(self.select(&mut test)?.len() as i64)
    }

    /// Returns the set of the elements that pass `test`.
    pub fn filter(self, mut test: impl FnMut(&K) -> Eval<bool>) -> Eval<Set<K>> {
        let mut selected = self.select(&mut test)?;
        selected.sort_unstable();
        Ok(selected.into_iter().cloned().collect())
    }

    fn select(&self, test: &mut dyn FnMut(&K) -> Eval<bool>) -> Eval<Vec<&K>> {
        if self.is_too_long() {
            return unavailable();
        }

        let mut selected = Vec::new();
        for entry in self.candidates() {
            if test(&entry.element)? {
                selected.push(&entry.element);
            }
        }
        Ok(selected)
    }
}

#[cfg(test)]
mod tests;
