//! Finite TLA+ sets, as persistent ordered sets.
//!
//! A set whose elements have [ordinals](Data::ordinal) from 0 to 63, such as small integers or enum variants, is a
//! 64-bit bitset. Any other set is a persistent sorted collection.

mod positions;

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(crate) use self::positions::Difference;
use super::changes::{Change, Changes, Parts};
use crate::Data;
use crate::persistent::iter;
use crate::persistent::sorted::Sorted;

/// A finite TLA+ set, which iterates in ascending order.
///
/// The set is persistent: cloning is cheap, and modifying a clone leaves the original unchanged.
///
/// # Examples
///
/// ```
/// use mpcal_values::{Data, Set};
///
/// let mut servers = Set::<i64>::from([3, 1]);
/// servers.insert(2);
/// let alive = servers.difference(&Set::from([1]));
///
/// assert!(servers.contains(&1));
/// assert_eq!(alive.to_value().to_string(), "{2, 3}");
/// ```
#[derive(Clone)]
pub struct Set<T: Data>(Repr<T>);

#[derive(Clone)]
enum Repr<T: Data> {
    /// A bitset, for elements that map to the integers 0 to 63, such as small numbers or enum variants. Bit `n` is set
    /// if the element that maps to `n` is present. A new set starts in this form.
    Word(u64),
    /// The general form, for elements of any type: a sorted collection.
    Sorted(Sorted<T>),
}

/// Returns the single bit that represents `item` in a set that is stored as a 64-bit bitset. Returns `None` if no bit
/// can represent `item`, as for the integer 64.
fn bit<T: Data>(item: &T) -> Option<u64> {
    let n = item.ordinal().filter(|n| (0..64).contains(n))?;
    T::at_ordinal(n)?;
    Some(1 << n)
}

impl<T: Data> Set<T> {
    /// Creates the empty set.
    #[must_use]
    pub fn new() -> Self {
        Self(Repr::Word(0))
    }

    /// Returns the number of elements.
    #[must_use]
    pub fn len(&self) -> usize {
        match &self.0 {
            Repr::Word(word) => word.count_ones() as usize,
            Repr::Sorted(sorted) => sorted.list().len(),
        }
    }

    /// Returns `true` if the set has no elements.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns `true` if `item` is an element of the set.
    #[must_use]
    pub fn contains(&self, item: &T) -> bool {
        match &self.0 {
            Repr::Word(word) => bit(item).is_some_and(|bit| word & bit != 0),
            Repr::Sorted(_) => self.search(item).is_ok(),
        }
    }

    /// Returns the memory address of the set's elements. [`crate::Address`] uses it to recognize a set without
    /// comparing elements. A bitset has no allocation, so its bits serve as the address.
    pub(crate) fn address(&self) -> [usize; 2] {
        match &self.0 {
            Repr::Word(word) => [0, *word as usize],
            Repr::Sorted(sorted) => {
                // A position in a chunk fits into one byte.
                let [address, start, len] = sorted.list().address();
                [address, len << 8 | start]
            }
        }
    }

    /// Iterates over the elements in ascending order.
    pub fn iter(&self) -> Iter<'_, T> {
        match &self.0 {
            Repr::Word(word) => Iter::Word(Bits(*word)),
            Repr::Sorted(sorted) => Iter::Sorted(sorted.list().iter()),
        }
    }

    /// Iterates in ascending order over the elements from `from` up to, but excluding, `to`. If `to` is `None`, the
    /// range has no upper bound.
    ///
    /// Finding the range, counting it and skipping elements from its front take logarithmic time.
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_values::Set;
    ///
    /// let ids: Set<i64> = (0..1000).map(|n| 10 * n).collect();
    /// assert!(ids.range(&95, None).take(3).eq(&[100, 110, 120]));
    /// assert_eq!(ids.range(&0, Some(&500)).len(), 50);
    /// assert_eq!(ids.range(&0, Some(&500)).next_back(), Some(&490));
    /// ```
    pub fn range(&self, from: &T, to: Option<&T>) -> Iter<'_, T> {
        self.iter_between(|item| item < from, |item| to.is_some_and(|to| item >= to))
    }

    /// Iterates in ascending order over the elements that follow `last`, or over all if it is `None`.
    ///
    /// Use it for paging: `last` is the end of the previous page, and need not be in the set any more.
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_values::Set;
    ///
    /// let ids: Set<i64> = [10, 20, 30, 40].into_iter().collect();
    /// assert!(ids.after(None).take(2).eq(&[10, 20]));
    /// assert!(ids.after(Some(&20)).eq(&[30, 40]));
    /// assert!(ids.after(Some(&35)).eq(&[40]));
    /// ```
    pub fn after(&self, last: Option<&T>) -> Iter<'_, T> {
        self.iter_between(|item| Some(item) <= last, |_| false)
    }

    /// Adds `item` to the set.
    pub fn insert(&mut self, item: T) {
        if let (Repr::Word(word), Some(bit)) = (&mut self.0, bit(&item)) {
            *word |= bit;
        } else if let Err(at) = self.search(&item) {
            self.insert_at(at, item);
        }
    }

    /// Adds an item that probably exceeds all elements, as when a set is decoded.
    fn insert_ascending(&mut self, item: T) {
        if let Err(at) = self.search_from_end(&item) {
            self.insert_at(at, item);
        }
    }

    /// Removes `item` from the set, if it is present.
    pub fn remove(&mut self, item: &T) {
        if let Repr::Word(word) = &mut self.0 {
            *word &= !bit(item).unwrap_or(0);
        } else if let Ok(at) = self.search(item) {
            self.remove_at(at);
        }
    }

    /// Returns the union of the two sets, `S \cup T`.
    #[must_use]
    pub fn union(&self, other: &Self) -> Self {
        match (&self.0, &other.0) {
            (Repr::Word(a), Repr::Word(b)) => Self(Repr::Word(a | b)),
            _ => {
                let (small, large) = if self.len() < other.len() {
                    (self, other)
                } else {
                    (other, self)
                };
                let mut both = large.clone();
                for x in small.iter() {
                    both.insert(x.clone());
                }
                both
            }
        }
    }

    /// Returns the intersection of the two sets, `S \cap T`.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        match (&self.0, &other.0) {
            (Repr::Word(a), Repr::Word(b)) => Self(Repr::Word(a & b)),
            _ if other.len() < self.len() => other.intersection(self),
            _ => self.iter().filter(|x| other.contains(x)).cloned().collect(),
        }
    }

    /// Returns the elements of `self` that are not in `other`, `S \ T`.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        match (&self.0, &other.0) {
            (Repr::Word(a), Repr::Word(b)) => Self(Repr::Word(a & !b)),
            (Repr::Sorted(..), _) if other.len() < self.len() => {
                let mut rest = self.clone();
                other.iter().for_each(|x| rest.remove(x));
                rest
            }
            _ => self
                .iter()
                .filter(|x| !other.contains(x))
                .cloned()
                .collect(),
        }
    }
}

/// Methods that compute the difference between two versions of a set, and that apply such a diff. Sets share the diff
/// format of functions: each element is a key with the value `()`.
impl<T: Data> Set<T> {
    /// Calls `each` with every element that only one of the two sets has. Skips what they share in memory.
    #[doc(hidden)]
    pub fn changed_keys(&self, earlier: &Self, mut each: impl FnMut(&T)) {
        self.compare_with(earlier, &mut |difference| match difference {
            Difference::Kept(_) => {}
            Difference::Added(element, _) | Difference::Removed(element) => each(element),
        });
    }

    /// Writes the delta from `earlier` to `self` into `sink`.
    pub(crate) fn diff_elements(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        // Clearing a set need not list its elements.
        let earlier = earlier.filter(|earlier| earlier.is_empty() || !self.is_empty());
        sink.entries(earlier.is_none());
        let Some(earlier) = earlier else {
            return self.iter().for_each(|x| sink.entry(x, Some(&())));
        };

        self.compare_with(earlier, &mut |difference| match difference {
            Difference::Kept(_) => {}
            Difference::Added(element, _) => sink.entry(element, Some(&())),
            Difference::Removed(element) => sink.entry(element, None::<&()>),
        });
    }

    /// Updates this set by adding and removing the elements that the delta `change` lists. Returns `None` if `change`
    /// is not a `Change::Entries` or cannot be decoded.
    pub(crate) fn apply_elements(&mut self, change: Change<impl Parts>) -> Option<()> {
        let Change::Entries { anew, mut changed } = change else {
            return None;
        };
        if anew {
            *self = Self::new();
        }
        while !changed.is_empty() {
            match changed.entry()? {
                (item, Some(())) => self.insert_ascending(item),
                (item, None) => self.remove(&item),
            }
        }
        Some(())
    }
}

/// An iterator over the elements of a set, in ascending order.
#[derive(Clone)]
#[non_exhaustive]
pub enum Iter<'s, T: Data> {
    #[doc(hidden)]
    Word(Bits),
    #[doc(hidden)]
    Sorted(iter::Iter<'s, (T, ())>),
}

impl<'s, T: Data> Iterator for Iter<'s, T> {
    type Item = &'s T;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Iter::Word(bits) => T::at_ordinal(bits.next()?),
            Iter::Sorted(sorted) => Some(&sorted.next()?.0),
        }
    }

    fn nth(&mut self, skipped: usize) -> Option<Self::Item> {
        match self {
            Iter::Word(bits) => T::at_ordinal(bits.nth(skipped)?),
            Iter::Sorted(sorted) => Some(&sorted.nth(skipped)?.0),
        }
    }

    fn count(self) -> usize {
        self.len()
    }

    fn last(mut self) -> Option<Self::Item> {
        self.next_back()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        match self {
            Iter::Word(bits) => bits.size_hint(),
            Iter::Sorted(sorted) => sorted.size_hint(),
        }
    }
}

impl<T: Data> DoubleEndedIterator for Iter<'_, T> {
    fn next_back(&mut self) -> Option<Self::Item> {
        match self {
            Iter::Word(Bits(word)) => {
                let highest = word.checked_ilog2()?;
                *word ^= 1 << highest;
                T::at_ordinal(highest.into())
            }
            Iter::Sorted(sorted) => Some(&sorted.next_back()?.0),
        }
    }
}

impl<T: Data> ExactSizeIterator for Iter<'_, T> {}

/// An iterator over the positions of the 1 bits in a `u64`, lowest first. It enumerates a set that is stored as a
/// bitset.
#[doc(hidden)]
#[derive(Clone)]
pub struct Bits(u64);

impl Iterator for Bits {
    type Item = i64;
    fn next(&mut self) -> Option<i64> {
        let n = self.0.trailing_zeros();
        self.0 &= self.0.wrapping_sub(1);
        (n < 64).then_some(i64::from(n))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.0.count_ones() as usize;
        (left, Some(left))
    }
}

impl<T: Data> Default for Set<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Data> PartialEq for Set<T> {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Repr::Word(a), Repr::Word(b)) => a == b,
            (Repr::Sorted(a), Repr::Sorted(b)) if a.list().tree.is_same(&b.list().tree) => true,
            _ => self.len() == other.len() && self.common_prefix(other) == self.len(),
        }
    }
}

impl<T: Data> Eq for Set<T> {}

impl<T: Data> Ord for Set<T> {
    /// Compares by size, then element by element.
    fn cmp(&self, other: &Self) -> Ordering {
        if self.len() != other.len() {
            return self.len().cmp(&other.len());
        }
        self.compare_elements(other).0
    }
}

impl<T: Data> PartialOrd for Set<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Data> Hash for Set<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        for x in self.iter() {
            x.hash(state);
        }
    }
}

impl<T: Data> fmt::Debug for Set<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

impl<T: Data, const N: usize> From<[T; N]> for Set<T> {
    fn from(items: [T; N]) -> Self {
        items.into_iter().collect()
    }
}

impl<T: Data> FromIterator<T> for Set<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut set = Self::new();
        for x in items {
            set.insert_ascending(x);
        }
        set
    }
}

impl<T: Data> Serialize for Set<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de, T: Data> Deserialize<'de> for Set<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        Vec::<T>::deserialize(deserializer).map(|items| items.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(items: impl IntoIterator<Item = i64>) -> Set<i64> {
        items.into_iter().collect()
    }

    #[test]
    fn ranges_match_those_of_btree_set() {
        let mut patched = set((0..5_000).map(|n| 3 * n));
        let _shared = patched.clone();
        patched.insert(40);
        patched.remove(&9);

        let bounds = [-1, 0, 9, 10, 40, 63, 64, 14_997, 20_000];
        for items in [set([]), set([0, 9, 10, 63]), patched] {
            let expected: std::collections::BTreeSet<_> = items.iter().copied().collect();
            for from in bounds {
                assert!(items.range(&from, None).eq(expected.range(from..)));
                assert!(items.after(Some(&from)).eq(expected.range(from + 1..)));
                for to in bounds {
                    let inside = expected.range(from..to.max(from));
                    assert_eq!(items.range(&from, Some(&to)).len(), inside.clone().count());
                    assert!(items.range(&from, Some(&to)).rev().eq(inside.rev()));
                }
            }
        }
    }

    #[test]
    fn a_deferred_edit_can_replace_the_last_key_of_a_leaf_by_a_shorter_one() {
        let pod = |number: usize| crate::Str::from(format!("registry/pods/{number:05}"));
        let mut names = Set::new();
        for name in (0..32)
            .map(|n| format!("a{n:02}").into())
            .chain((0..5_000).map(pod))
        {
            names.insert(name);
        }

        for number in 0..40 {
            let mut edited = names.clone();
            edited.remove(&pod(number));
            edited.insert("b".into());
            edited.apply_deferred_edits();
            assert!(edited.iter().is_sorted() && edited.iter().all(|name| edited.contains(name)));

            names.remove(&pod(number));
            names.apply_deferred_edits();
        }
    }

    #[test]
    fn bitset_and_sorted_representations_are_equal() {
        let mut sorted = set([-1, 3, 70]);
        sorted.remove(&-1);
        sorted.remove(&70);
        assert!(matches!(
            (&sorted.0, &set([3]).0),
            (Repr::Sorted(..), Repr::Word(8))
        ));
        assert_eq!(sorted, set([3]));
        assert_eq!(sorted.cmp(&set([3])), Ordering::Equal);
        let hash = |s: &Set<i64>| {
            let mut hasher = std::collections::hash_map::DefaultHasher::new();
            s.hash(&mut hasher);
            hasher.finish()
        };
        assert_eq!(hash(&sorted), hash(&set([3])));
    }

    #[test]
    fn iter_between_selects_a_range_from_either_end() {
        for elements in [
            set([]),
            set((0..64).step_by(3)),
            set((-900..900).step_by(3)),
        ] {
            for (low, high) in [
                (-999, 999),
                (3, 63),
                (4, 5),
                (40, 10),
                (-500, 7),
                (950, 999),
            ] {
                let found = elements.iter_between(|n| *n < low, |n| *n > high);
                let expected: Vec<_> = elements
                    .iter()
                    .filter(|n| (low..=high).contains(*n))
                    .collect();
                assert_eq!(found.clone().collect::<Vec<_>>(), expected);
                assert!(found.rev().eq(expected.into_iter().rev()));
            }
        }
    }

    #[test]
    fn operations_work_across_representations() {
        let small = set(0..=63);
        let large = set(60..=66);
        assert_eq!(small.union(&large), set(0..=66));
        assert_eq!(large.union(&small), set(0..=66));
        assert_eq!(small.intersection(&large), set(60..=63));
        assert_eq!(large.intersection(&small), set(60..=63));
        assert_eq!(large.difference(&small), set(64..=66));
        assert_eq!(small.difference(&large), set(0..=59));
        assert!(small.contains(&63) && !small.contains(&64) && !small.contains(&-1));
        assert_eq!(set([]).iter().count(), 0);
    }
}
