//! Delta-state CRDTs: join-semilattices whose states converge when merged in any order, any number of times.
//!
//! References: Shapiro, Preguiça, Baquero and Zawirski, *A comprehensive study of convergent and commutative replicated
//! data types* (2011). For deltas: Almeida, Shoker and Baquero, *Delta state replicated data types* (2018).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::value::{Data, Eval, EvalError, Function, Schema, Set};
use crate::wal::Layout;

/// The unique id of a CRDT replica. A restarted replica keeps its id only if it also keeps its state.
pub type ReplicaId = u64;

/// A delta-state conflict-free replicated data type (CRDT).
///
/// An implementation must satisfy these laws:
///
/// - `merge` is commutative, associative and idempotent.
/// - Merging a delta into the state that it was computed from gives a state with the target content.
/// - Merging a delta into another replica that has all earlier changes is equivalent to merging the whole state.
///
/// # Examples
/// ```
/// use mpcal_runtime::resource::{Crdt, GrowOnlyCounter};
///
/// // Replicas 1 and 2 concurrently count from 0, to 3 and to 4.
/// let mut counter = GrowOnlyCounter::default();
/// let first = counter.delta(1, &3).unwrap();
/// let second = counter.delta(2, &4).unwrap();
///
/// assert!(counter.merge(&first) && counter.merge(&second));
/// assert!(!counter.merge(&first), "merging is idempotent");
/// assert_eq!(counter.content(), Ok(7));
/// ```
pub trait Crdt:
    Clone + Debug + Default + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// The value that the model reads and writes.
    type Content: Data;

    /// Returns the value that this state represents.
    ///
    /// # Errors
    /// Fails if the value does not fit its type, as when a counter overflows `i64`.
    fn content(&self) -> Eval<Self::Content>;

    /// Returns a delta, attributed to `replica`, that changes this state's content to `target` when merged.
    ///
    /// # Errors
    /// Fails if the CRDT does not allow the change, such as decrementing a grow-only counter.
    fn delta(&self, replica: ReplicaId, target: &Self::Content) -> Eval<Self>;

    /// Merges another replica's state or delta into this state. Returns `true` if this state changed.
    fn merge(&mut self, other: &Self) -> bool;

    /// Describes the encoding of this CRDT's state. The write-ahead log uses the description to convert a stored state
    /// after the model's types have changed.
    ///
    /// The result has two parts. The layout says where the model's values, such as the elements of a set, are in the
    /// encoded bytes. The schemas give the types of those values.
    ///
    /// If this function returns `None`, the log refuses a stored state once the type of the content has changed.
    #[doc(hidden)]
    #[must_use]
    fn stored_layout() -> Option<(Layout, Vec<Option<Schema>>)> {
        None
    }
}

/// A grow-only counter (G-Counter). Each replica increments its own count, and the value is the sum of all counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrowOnlyCounter(BTreeMap<ReplicaId, u64>);

/// Merges `others` into `counts` by keeping the larger count of each replica. A missing count is 0. Returns `true` if
/// `counts` changed.
fn merge_max(counts: &mut BTreeMap<ReplicaId, u64>, others: &BTreeMap<ReplicaId, u64>) -> bool {
    let mut grown = false;
    for (replica, count) in others {
        if *count > counts.get(replica).copied().unwrap_or(0) {
            counts.insert(*replica, *count);
            grown = true;
        }
    }
    grown
}

impl GrowOnlyCounter {
    fn sum(&self) -> u128 {
        self.0.values().map(|count| u128::from(*count)).sum()
    }

    fn plus(&self, replica: ReplicaId, amount: u64) -> Eval<Self> {
        let before = self.0.get(&replica).copied().unwrap_or(0);
        let after = before.checked_add(amount).ok_or_else(too_large)?;
        Ok(Self(
            (amount > 0)
                .then_some((replica, after))
                .into_iter()
                .collect(),
        ))
    }
}

fn too_large() -> EvalError {
    EvalError("CRDT counter overflow: the value does not fit in a 64-bit integer".to_owned())
}

impl Crdt for GrowOnlyCounter {
    type Content = i64;

    fn content(&self) -> Eval<i64> {
        i64::try_from(self.sum()).map_err(|_| too_large())
    }

    fn delta(&self, replica: ReplicaId, target: &i64) -> Eval<Self> {
        let current = self.content()?;
        let amount = target
            .checked_sub(current)
            .and_then(|more| u64::try_from(more).ok());
        let amount = amount.ok_or_else(|| {
            EvalError(format!(
                "a grow-only counter cannot decrease from {current} to {target}: use `PnCounter`"
            ))
        })?;
        self.plus(replica, amount)
    }

    fn merge(&mut self, other: &Self) -> bool {
        merge_max(&mut self.0, &other.0)
    }
}

/// A counter that supports increments and decrements (PN-Counter), built from two grow-only counters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PnCounter {
    up: GrowOnlyCounter,
    down: GrowOnlyCounter,
}

impl Crdt for PnCounter {
    type Content = i64;

    fn content(&self) -> Eval<i64> {
        let up = i128::try_from(self.up.sum());
        let down = i128::try_from(self.down.sum());
        let sum = up
            .ok()
            .zip(down.ok())
            .and_then(|(up, down)| i64::try_from(up - down).ok());
        sum.ok_or_else(too_large)
    }

    fn delta(&self, replica: ReplicaId, target: &i64) -> Eval<Self> {
        let by = target.checked_sub(self.content()?).ok_or_else(too_large)?;
        let mut delta = Self::default();
        if by >= 0 {
            delta.up = self.up.plus(replica, by.unsigned_abs())?;
        } else {
            delta.down = self.down.plus(replica, by.unsigned_abs())?;
        }
        Ok(delta)
    }

    fn merge(&mut self, other: &Self) -> bool {
        let up = self.up.merge(&other.up);
        self.down.merge(&other.down) || up
    }
}

/// The unique id of one addition of an element to a set: the replica that added the element, and that replica's
/// sequence number for the addition.
type Dot = (ReplicaId, u64);

/// The record of all insertions that a replica of an add-wins set has seen, including insertions of elements that were
/// later removed.
///
/// A merge uses the record to tell an element that was removed from an element that has not arrived yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct CausalContext {
    /// A version vector. An entry `(replica, n)` means that the first `n` additions by `replica` have all been
    /// observed.
    up_to: BTreeMap<ReplicaId, u64>,
    /// The insertions that were seen out of order. Each stays here until all earlier insertions by the same replica
    /// have been seen, and then moves into the version vector `up_to`.
    beyond: BTreeSet<Dot>,
}

impl CausalContext {
    fn has(&self, dot: &Dot) -> bool {
        self.up_to.get(&dot.0).is_some_and(|last| dot.1 <= *last) || self.beyond.contains(dot)
    }

    fn add(&mut self, dot: Dot) -> bool {
        !self.has(&dot) && self.beyond.insert(dot)
    }

    /// Shrinks the record of observed additions, by moving entries from the out-of-order set `beyond` into the version
    /// vector `up_to` once no gap precedes them.
    ///
    /// For example, if `up_to` has 3 for a replica and `beyond` has that replica's additions 4 and 6, then `up_to`
    /// becomes 4 and only 6 stays in `beyond`.
    fn compact(&mut self) {
        let Self { up_to, beyond } = self;
        beyond.retain(|(replica, number)| {
            let last = up_to.get(replica).copied().unwrap_or(0);
            if *number == last + 1 {
                up_to.insert(*replica, *number);
            }
            *number > last + 1
        });
    }

    fn merge(&mut self, other: &Self) -> bool {
        let mut changed = merge_max(&mut self.up_to, &other.up_to);
        for dot in &other.beyond {
            changed |= self.add(*dot);
        }
        self.compact();
        changed
    }

    fn next(&self, replica: ReplicaId) -> Dot {
        let beyond = self
            .beyond
            .range((replica, 0)..=(replica, u64::MAX))
            .next_back()
            .map_or(0, |dot| dot.1);
        (
            replica,
            self.up_to.get(&replica).copied().unwrap_or(0).max(beyond) + 1,
        )
    }
}

/// An add-wins observed-remove set (OR-Set).
///
/// A removal cancels only the additions that its replica has observed. An element that is added and removed
/// concurrently therefore stays in the set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct AddWinsSet<T: Data> {
    /// The elements of the set. Each maps to the unique ids of the insertions that added it. Removing an element drops
    /// the ids that the removing replica has seen.
    #[serde(deserialize_with = "super::equal_keys::unite")]
    elements: BTreeMap<T, BTreeSet<Dot>>,
    seen: CausalContext,
}

impl<T: Data> Default for AddWinsSet<T> {
    fn default() -> Self {
        Self {
            elements: BTreeMap::new(),
            seen: CausalContext::default(),
        }
    }
}

impl<T: Data> Crdt for AddWinsSet<T> {
    type Content = Set<T>;

    fn content(&self) -> Eval<Set<T>> {
        Ok(self.elements.keys().cloned().collect())
    }

    fn delta(&self, replica: ReplicaId, target: &Set<T>) -> Eval<Self> {
        let mut delta = Self::default();
        let mut dot = self.seen.next(replica);
        for element in target
            .iter()
            .filter(|element| !self.elements.contains_key(*element))
        {
            delta
                .elements
                .insert(element.clone(), BTreeSet::from([dot]));
            delta.seen.add(dot);
            dot.1 += 1;
        }
        for (_, dots) in self
            .elements
            .iter()
            .filter(|(element, _)| !target.contains(element))
        {
            delta.seen.beyond.extend(dots);
        }
        delta.seen.compact();
        Ok(delta)
    }

    fn merge(&mut self, other: &Self) -> bool {
        let mut changed = false;
        let Self { elements, seen } = self;
        // A dot that the other state has observed but no longer holds was removed there.
        elements.retain(|element, dots| {
            let theirs = other.elements.get(element);
            let before = dots.len();
            dots.retain(|dot| theirs.is_some_and(|t| t.contains(dot)) || !other.seen.has(dot));
            changed |= dots.len() < before;
            !dots.is_empty()
        });
        for (element, theirs) in &other.elements {
            for dot in theirs.iter().filter(|dot| !seen.has(dot)) {
                changed |= elements.entry(element.clone()).or_default().insert(*dot);
            }
        }
        seen.merge(&other.seen) || changed
    }

    fn stored_layout() -> Option<(Layout, Vec<Option<Schema>>)> {
        const DOTS: Layout =
            Layout::Map(&Layout::Fields(&[Layout::Number; 2]), &Layout::Fields(&[]));
        Some((
            Layout::Fields(&[Layout::Map(&Layout::Payload, &DOTS), Layout::Rest]),
            vec![T::schema()],
        ))
    }
}

/// The timestamp of a write: a Lamport clock, and the writing replica to break ties.
type Stamp = (u64, ReplicaId);

/// A last-writer-wins map, which keeps the write with the highest Lamport timestamp for each key.
///
/// The replica with the larger id wins a tie. Removing a key counts as a write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct LastWriterWinsMap<K: Data, V: Data> {
    #[serde(deserialize_with = "super::equal_keys::keep_greatest")]
    entries: BTreeMap<K, (Stamp, Option<V>)>,
    /// The highest Lamport clock value that this state has seen.
    clock: u64,
}

impl<K: Data, V: Data> Default for LastWriterWinsMap<K, V> {
    fn default() -> Self {
        Self {
            entries: BTreeMap::new(),
            clock: 0,
        }
    }
}

impl<K: Data, V: Data> Crdt for LastWriterWinsMap<K, V> {
    type Content = Function<K, V>;

    fn content(&self) -> Eval<Function<K, V>> {
        let present = self
            .entries
            .iter()
            .filter_map(|(key, (_, value))| Some((key.clone(), value.clone()?)));
        Ok(present.collect())
    }

    fn delta(&self, replica: ReplicaId, target: &Function<K, V>) -> Eval<Self> {
        let stamp = (self.clock + 1, replica);
        let mut entries = BTreeMap::new();
        for (key, value) in target.iter() {
            if self
                .entries
                .get(&key)
                .and_then(|(_, current)| current.as_ref())
                != Some(value)
            {
                entries.insert(key, (stamp, Some(value.clone())));
            }
        }
        for (key, (_, current)) in &self.entries {
            if current.is_some() && target.get(key).is_none() {
                entries.insert(key.clone(), (stamp, None));
            }
        }
        Ok(Self {
            entries,
            clock: stamp.0,
        })
    }

    fn merge(&mut self, other: &Self) -> bool {
        let mut changed = other.clock > self.clock;
        self.clock = self.clock.max(other.clock);
        for (key, theirs) in &other.entries {
            match self.entries.get_mut(key) {
                // A replica uses each clock value once, so equal timestamps mean the same write.
                Some(ours) if ours.0 >= theirs.0 => {}
                Some(ours) => {
                    ours.clone_from(theirs);
                    changed = true;
                }
                None => {
                    self.entries.insert(key.clone(), theirs.clone());
                    changed = true;
                }
            }
        }
        changed
    }

    fn stored_layout() -> Option<(Layout, Vec<Option<Schema>>)> {
        const ENTRY: Layout = Layout::Fields(&[
            Layout::Number,
            Layout::Number,
            Layout::Optional(&Layout::Payload),
        ]);
        Some((
            Layout::Fields(&[Layout::Map(&Layout::Key, &ENTRY), Layout::Rest]),
            vec![V::schema(), K::schema()],
        ))
    }
}

/// A last-writer-wins set, in which the latest addition or removal of an element decides its membership.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct LastWriterWinsSet<T: Data>(LastWriterWinsMap<T, bool>);

impl<T: Data> Default for LastWriterWinsSet<T> {
    fn default() -> Self {
        Self(LastWriterWinsMap::default())
    }
}

impl<T: Data> Crdt for LastWriterWinsSet<T> {
    type Content = Set<T>;

    fn content(&self) -> Eval<Set<T>> {
        Ok(self
            .0
            .content()?
            .iter()
            .map(|(element, _)| element.clone())
            .collect())
    }

    fn delta(&self, replica: ReplicaId, target: &Set<T>) -> Eval<Self> {
        let target = target
            .iter()
            .map(|element| (element.clone(), true))
            .collect();
        self.0.delta(replica, &target).map(Self)
    }

    fn merge(&mut self, other: &Self) -> bool {
        self.0.merge(&other.0)
    }

    fn stored_layout() -> Option<(Layout, Vec<Option<Schema>>)> {
        const ENTRY: Layout = Layout::Fields(&[
            Layout::Number,
            Layout::Number,
            Layout::Optional(&Layout::Number),
        ]);
        Some((
            Layout::Fields(&[Layout::Map(&Layout::Payload, &ENTRY), Layout::Rest]),
            vec![T::schema()],
        ))
    }
}
