//! [`Seq`], the persistent TLA+ sequence, and [`Slot`], a variable that may be uninitialized.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{self, AtomicU64};

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::changes::{Change, Changes, Parts};
use crate::persistent::list::List;
use crate::{Data, Eval, EvalError, fail};

/// A TLA+ sequence `<<a, b, c>>`, indexed from 1.
///
/// The sequence is persistent: cloning is cheap, and modifying a clone leaves the original unchanged.
///
/// # Examples
///
/// ```
/// use mpcal_values::{Data, Seq};
///
/// let mut queue = Seq::<i64>::from([10, 20]);
/// queue.push(30);
///
/// assert_eq!(queue.at(1), Ok(&10));
/// assert!(queue.at(0).is_err());
/// assert_eq!(queue.pop_front(), Some(10));
/// assert_eq!(queue.to_value().to_string(), "<<20, 30>>");
/// ```
#[derive(Clone)]
pub struct Seq<T: Data> {
    items: List<T>,
    /// `None` if changes are not tracked, as for most sequences. The indirection keeps those small.
    origin: Option<Arc<Origin>>,
}

/// A record of how a sequence relates to an earlier version of itself. It lets a diff skip the unchanged items.
///
/// The earlier version, called the *baseline*, is the sequence as it was at the last call of [`Seq::mark`]. The current
/// sequence starts with `baseline[dropped..dropped + kept]`.
#[derive(Clone, Copy)]
struct Origin {
    /// The id of the earlier version of the sequence that `dropped` and `kept` refer to.
    mark: u64,
    dropped: usize,
    kept: usize,
}

/// Returns a unique id for a baseline. Clones inherit the id, so sequences with the same id have the same baseline.
fn new_mark() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, atomic::Ordering::Relaxed)
}

impl Origin {
    /// Returns the change-tracking record for the slice `from..to` of the current sequence. The result says which items
    /// of the sequence's earlier version remain in that slice.
    fn part(self, from: usize, to: usize) -> Self {
        let kept = self.kept.min(to);
        let dropped = kept.min(from);
        Self {
            dropped: self.dropped + dropped,
            kept: kept - dropped,
            ..self
        }
    }
}

/// A variable that may be uninitialized. The uninitialized state corresponds to PlusCal's `defaultInitValue`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Slot<T> {
    /// The state of a variable that was declared without an initial value and has not been assigned.
    #[default]
    Uninit,
    /// The value of an initialized variable.
    Value(T),
}

impl<T> Slot<T> {
    /// Returns the variable's value.
    ///
    /// # Errors
    /// Fails if the variable is uninitialized.
    pub fn get(&self) -> Eval<&T> {
        match self {
            Slot::Value(value) => Ok(value),
            Slot::Uninit => fail(crate::UNASSIGNED),
        }
    }

    /// Assigns `value` to the variable, which initializes it if necessary. Returns a reference to the stored value.
    pub fn insert(&mut self, value: T) -> &T {
        *self = Slot::Value(value);
        match self {
            Slot::Value(value) => value,
            Slot::Uninit => unreachable!("the slot was assigned above"),
        }
    }

    /// Returns a mutable reference to the variable's value.
    ///
    /// # Errors
    /// Fails if the variable is uninitialized.
    pub fn get_mut(&mut self) -> Eval<&mut T> {
        match self {
            Slot::Value(value) => Ok(value),
            Slot::Uninit => fail(crate::UNASSIGNED),
        }
    }
}

impl<T: Data> Ord for Slot<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Slot::Value(a), Slot::Value(b)) => a.cmp(b),
            (Slot::Uninit, Slot::Uninit) => Ordering::Equal,
            (Slot::Uninit, Slot::Value(_)) | (Slot::Value(_), Slot::Uninit) => {
                self.to_value().cmp(&other.to_value())
            }
        }
    }
}

impl<T: Data> PartialOrd for Slot<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: PartialEq> Slot<T> {
    /// Returns `true` if the variable is initialized and equal to `value`.
    #[must_use]
    pub fn holds(&self, value: &T) -> bool {
        matches!(self, Slot::Value(own) if own == value)
    }
}

impl<T> From<T> for Slot<T> {
    fn from(value: T) -> Self {
        Slot::Value(value)
    }
}

impl<T: Data> Seq<T> {
    /// Creates the empty sequence `<<>>`.
    #[must_use]
    pub fn new() -> Self {
        Self::from(List::new())
    }

    /// Returns the number of items.
    #[must_use]
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Returns `true` if the sequence has no items.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.len() == 0
    }

    /// Returns a key that identifies the sequence by its location in memory, for use in a [`crate::Address`]. Two live
    /// sequences with the same key are equal.
    pub(crate) fn address(&self) -> [usize; 3] {
        self.items.address()
    }

    pub(crate) fn list(&self) -> &List<T> {
        &self.items
    }

    /// Returns the items for arbitrary modification, which ends change tracking.
    pub(crate) fn list_mut(&mut self) -> &mut List<T> {
        self.origin = None;
        &mut self.items
    }

    pub(crate) fn compact_tree(&mut self) {
        // A sequence has no indexes of its own.
        drop(self.items.tree.compact());
    }

    /// Iterates over the items in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> + '_ {
        self.items.iter()
    }

    /// Returns the item at the 1-based `index`.
    ///
    /// # Errors
    /// Fails if `index` is not in `1..Len(s)`.
    pub fn at(&self, index: i64) -> Eval<&T> {
        let found = usize::try_from(index)
            .ok()
            .and_then(|i| i.checked_sub(1))
            .and_then(|i| self.items.get(i));
        found.ok_or_else(|| EvalError(format!("index {index} is outside 1..{}", self.items.len())))
    }

    /// Returns a mutable reference to the item at the 1-based `index`.
    ///
    /// # Errors
    /// Fails if `index` is not in `1..Len(s)`.
    pub fn at_mut(&mut self, index: i64) -> Eval<&mut T> {
        let length = self.items.len();
        let at = usize::try_from(index).ok().and_then(|i| i.checked_sub(1));
        self.track_part(0, at.unwrap_or(0));
        at.and_then(|at| self.items.get_mut(at))
            .ok_or_else(|| EvalError(format!("index {index} is outside 1..{length}")))
    }

    /// Appends `item` to the end of the sequence.
    pub fn push(&mut self, item: T) {
        self.items.push_back(item);
    }

    /// Appends all items of `other`, like `s \o t` in TLA+.
    pub fn append(&mut self, other: &Self) {
        self.items.append(&other.items);
    }

    /// Removes and returns the first item, or returns `None` if the sequence is empty.
    pub fn pop_front(&mut self) -> Option<T> {
        self.track_part(1, self.items.len());
        let head = self.items.get(0)?.clone();
        self.items.remove(0);
        Some(head)
    }

    /// Returns the subsequence in the 0-based, half-open range `from..to`.
    ///
    /// # Panics
    /// Panics unless `from <= to && to <= self.len()`.
    #[must_use]
    pub fn part(&self, from: usize, to: usize) -> Self {
        let len = self.len();
        assert!(
            from <= to && to <= len,
            "the range {from}..{to} is invalid for a sequence of length {len}"
        );
        if to - from == len {
            return self.clone();
        }
        Self {
            items: self.items.slice(from..to),
            origin: self
                .origin
                .as_ref()
                .map(|origin| Arc::new(origin.part(from, to))),
        }
    }

    /// Notes that only the items in the range `from..to` stay intact, and that they now start the sequence.
    fn track_part(&mut self, from: usize, to: usize) {
        if let Some(origin) = &mut self.origin {
            *Arc::make_mut(origin) = origin.part(from, to);
        }
    }

    /// Starts tracking changes, so that a later diff against the current contents is cheap.
    ///
    /// As the sequence is modified, it records which range of the current items is still intact. The diff then does not
    /// have to compare those items.
    pub fn mark(&mut self) {
        if self
            .origin
            .as_ref()
            .is_none_or(|origin| origin.dropped > 0 || origin.kept != self.items.len())
        {
            self.origin = Some(Arc::new(Origin {
                mark: new_mark(),
                dropped: 0,
                kept: self.items.len(),
            }));
        }
    }
}

impl<T: Data> Seq<T> {
    /// Reports to `sink` how `self` differs from `earlier`, a previous version of the sequence: which old items remain,
    /// and which items were appended. Reports nothing if the sequence is unchanged.
    pub(crate) fn diff_items(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        let (dropped, kept) = earlier.map_or((0, 0), |earlier| earlier.retained_in(self));
        if earlier
            .is_some_and(|earlier| dropped == 0 && kept == earlier.len() && kept == self.len())
        {
            return;
        }
        sink.items(dropped, kept);
        self.items
            .range(kept..self.len())
            .for_each(|x| sink.item(x));
    }

    /// Updates the sequence from a decoded diff: keeps a range of the current items and appends the new ones.
    ///
    /// Returns `None` if `change` is not a diff of a sequence, if its range is out of bounds, or if an item cannot be
    /// decoded.
    pub(crate) fn apply_items(&mut self, change: Change<impl Parts>) -> Option<()> {
        let Change::Items {
            dropped,
            kept,
            mut added,
        } = change
        else {
            return None;
        };
        if kept == 0 {
            *self = Self::new();
        } else if kept < self.len() {
            let end = dropped.checked_add(kept).filter(|end| *end <= self.len())?;
            *self = self.part(dropped, end);
        } else if (dropped, kept) != (0, self.len()) {
            return None;
        }
        while !added.is_empty() {
            self.push(added.value()?);
        }
        Some(())
    }
}

impl<T: Data> Seq<T> {
    /// Finds a run of items that survived from `self` to a later version, `other`, so that a diff can omit them.
    ///
    /// Returns `(dropped, kept)`, which means that `other` starts with the items `dropped..dropped + kept` of `self`,
    /// counted from 0.
    ///
    /// Takes constant time if `other` was derived from `self` after [`mark`](Self::mark). Otherwise `dropped` is 0 and
    /// `kept` is the length of the common prefix.
    #[must_use]
    pub fn retained_in(&self, other: &Self) -> (usize, usize) {
        match (&self.origin, &other.origin) {
            (Some(ours), Some(theirs)) if ours.mark == theirs.mark && ours.dropped == 0 => (
                theirs.dropped.min(self.len()),
                ours.kept.saturating_sub(theirs.dropped).min(theirs.kept),
            ),
            _ => (0, self.common_prefix(other)),
        }
    }

    /// Returns the length of the longest common prefix. Chunks that both sequences share in memory are skipped without
    /// comparing their items.
    #[must_use]
    pub fn common_prefix(&self, other: &Self) -> usize {
        self.items.common_prefix(&other.items)
    }
}

impl<T: Data> From<List<T>> for Seq<T> {
    fn from(items: List<T>) -> Self {
        Self {
            items,
            origin: None,
        }
    }
}

impl<T: Data> PartialEq for Seq<T> {
    fn eq(&self, other: &Self) -> bool {
        self.items == other.items
    }
}

impl<T: Data> Eq for Seq<T> {}

impl<T: Data> Hash for Seq<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        for x in self.iter() {
            x.hash(state);
        }
    }
}

impl<T: Data> Serialize for Seq<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de, T: Data> Deserialize<'de> for Seq<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        deserializer.deserialize_seq(SeqVisitor(PhantomData))
    }
}

/// The serde visitor that builds a [`Seq`].
struct SeqVisitor<T>(PhantomData<fn() -> T>);

impl<'de, T: Data> Visitor<'de> for SeqVisitor<T> {
    type Value = Seq<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Seq<T>, A::Error> {
        let mut sequence = Seq::new();
        while let Some(item) = items.next_element()? {
            sequence.push(item);
        }
        Ok(sequence)
    }
}

impl<T: Data> Default for Seq<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Data> Ord for Seq<T> {
    /// Compares by length, then item by item. A TLA+ sequence is a function with domain `1..n`, and `Function` sorts
    /// such functions in the same order.
    fn cmp(&self, other: &Self) -> Ordering {
        if self.len() != other.len() {
            return self.len().cmp(&other.len());
        }
        self.items.compare_prefix(&other.items, self.len()).0
    }
}

impl<T: Data> PartialOrd for Seq<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Data> fmt::Debug for Seq<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.items.iter()).finish()
    }
}

impl<T: Data, const N: usize> From<[T; N]> for Seq<T> {
    fn from(items: [T; N]) -> Self {
        let mut items = items.into_iter();
        match N {
            1 => items
                .next()
                .map(|item| List::unit(item).into())
                .unwrap_or_default(),
            _ => items.collect(),
        }
    }
}

impl<T: Data> FromIterator<T> for Seq<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Self::from(items.into_iter().collect::<List<T>>())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks change tracking against random edits of a sequence. The items that `retained_in` reports as unchanged
    /// must be a prefix of the edited sequence.
    #[test]
    fn marked_sequence_tracks_the_retained_range() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut kept = 0;
        let mut front = 0;
        for _ in 0..2000 {
            let mut saved: Seq<i64> = (0..rng.i64(0..200)).collect();
            saved.mark();
            let mut changed = saved.clone();
            for _ in 0..rng.i64(0..6) {
                match rng.i64(0..6) {
                    0 => changed.push(rng.i64(0..3)),
                    1 => changed.append(&(0..rng.i64(0..80)).collect()),
                    2 if !changed.is_empty() => {
                        *changed.at_mut(rng.i64(1..=changed.len() as i64)).unwrap() = 1000
                    }
                    3 => changed = changed.part(0, rng.usize(..=changed.len())),
                    4 => changed = changed.part(rng.usize(..=changed.len()).min(3), changed.len()),
                    5 => drop(changed.pop_front()),
                    _ => {}
                }
            }
            let (dropped, retained) = saved.retained_in(&changed);
            let left = saved.iter().skip(dropped).take(retained);
            assert!(
                left.eq(changed.iter().take(retained)),
                "{changed:?} lacks {retained} items from {dropped} of {saved:?}"
            );
            assert!(dropped + retained <= saved.len() && retained <= changed.len());
            (kept, front) = (kept + retained, front + dropped);
        }
        assert!(
            kept > 50_000 && front > 1000,
            "too few tracked items: {kept} kept, {front} dropped"
        );
    }

    #[test]
    fn part_panics_if_the_range_is_invalid() {
        for (len, from, to) in [
            (0, 0, 1),
            (3, 0, 4),
            (3, 4, 4),
            (3, 2, 1),
            (65, 0, 200),
            (64, 0, 66),
            (100, 0, 101),
        ] {
            let part =
                std::panic::catch_unwind(|| (0..len).collect::<Seq<i64>>().part(from, to).len());
            assert!(
                part.is_err(),
                "{from}..{to} of {len} items has the length {part:?}"
            );
        }
    }
}
