//! TLA+ functions with a finite domain, as persistent ordered maps.
//!
//! The values are stored in a persistent list, and an index maps each key to a position in that list. If the keys have
//! consecutive [ordinals](Data::ordinal), such as `1..n` or all variants of an enum, the index is just the first
//! ordinal. Otherwise it is a sorted map from keys to positions. That map is generic only over the key type, and a
//! model has few key types, so there is little code to monomorphize.

mod range;

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::changes::{Change, Changes, DirtyKeys, Parts};
use crate::persistent::chunks;
use crate::persistent::list::List;
use crate::persistent::sorted::Sorted;
use crate::{Data, Eval, EvalError, Set};

/// A TLA+ function with a finite domain: a persistent map that iterates in key order.
///
/// Cloning is cheap, and modifying a clone leaves the original unchanged.
///
/// # Examples
///
/// ```
/// use mpcal_values::Function;
///
/// let mut votes: Function<i64, bool> = [(1, false), (2, false)].into_iter().collect();
/// let before = votes.clone();
/// votes.insert(2, true);
///
/// assert_eq!(votes.get(&2), Some(&true));
/// assert_eq!(before.get(&2), Some(&false));
/// assert!(votes.at(&3).is_err()); // 3 is not in the domain
/// ```
#[derive(Clone)]
pub struct Function<K: Data, V: Data> {
    index: KeyIndex<K>,
    /// The function's values. `index` maps each key to the position of its value in this list. The value of a removed
    /// key may stay in the list, unused.
    values: List<V>,
    dirty: DirtyKeys<K>,
}

/// A lookup structure that finds the value for a key. A function stores its values in one list, and this structure maps
/// each key to an index into that list.
#[derive(Clone)]
enum KeyIndex<K: Data> {
    /// The compact form, for consecutive keys such as `3..7`. It stores only the first key, as an integer (see
    /// `Data::ordinal`). The index of a key's value is the distance from the first key.
    Dense(i64),
    /// The general form, for keys that need not be consecutive. It is a sorted map from each key to an index into the
    /// function's list of values.
    Sorted(Sorted<K, usize>),
}

impl<K: Data> KeyIndex<K> {
    /// Returns the position at which the function's list of values stores the value for `key`.
    ///
    /// For consecutive keys, the position is computed by subtracting the first key, without a check against the last
    /// key. It may therefore be past the end of the list.
    fn position(&self, key: &K) -> Option<usize> {
        match self {
            KeyIndex::Dense(first) => usize::try_from(key.ordinal()?.checked_sub(*first)?).ok(),
            KeyIndex::Sorted(sorted) => sorted.get(key).copied(),
        }
    }
}

impl<K: Data, V: Data> Function<K, V> {
    /// Creates the function with an empty domain.
    #[must_use]
    pub fn new() -> Self {
        Self {
            index: KeyIndex::Dense(0),
            values: List::new(),
            dirty: DirtyKeys::UNTRACKED,
        }
    }

    /// Creates the function that maps only `key`, to `value`.
    pub(crate) fn unit(key: K, value: V) -> Self {
        let index = match key.ordinal().filter(|n| K::from_ordinal(*n).is_some()) {
            Some(first) => KeyIndex::Dense(first),
            None => KeyIndex::Sorted(Sorted::unit(key, 0)),
        };
        Self {
            index,
            values: List::unit(value),
            dirty: DirtyKeys::UNTRACKED,
        }
    }

    /// Creates a function from its domain and one value for each key, in key order.
    pub(crate) fn from_domain(domain: &Set<K>, values: Vec<V>) -> Self {
        if values.is_empty() {
            return Self::new();
        }
        let ordinal = |key: &K| key.ordinal().filter(|n| K::from_ordinal(*n).is_some());
        let first = domain.iter().next().and_then(ordinal);
        let is_at =
            |first: i64, at, key| ordinal(key).and_then(|n| n.checked_sub(first)) == Some(at);
        let index = match first.filter(|first| {
            (0..)
                .zip(domain.iter())
                .all(|(at, key)| is_at(*first, at, key))
        }) {
            Some(first) => KeyIndex::Dense(first),
            None => {
                let mut sorted = Sorted::new();
                for (at, key) in domain.iter().enumerate() {
                    sorted.insert(key.clone(), at);
                }
                KeyIndex::Sorted(sorted)
            }
        };
        Self {
            index,
            values: values.into(),
            dirty: DirtyKeys::UNTRACKED,
        }
    }

    /// Creates a function from an existing key index, which lets records with the same fields share one index. `places`
    /// maps each key to the position of its value in `values`.
    pub(crate) fn with_index(places: Sorted<K, usize>, values: List<V>) -> Self {
        Self {
            index: KeyIndex::Sorted(places),
            values,
            dirty: DirtyKeys::UNTRACKED,
        }
    }

    /// Returns the number of keys in the domain.
    #[must_use]
    pub fn len(&self) -> usize {
        match &self.index {
            KeyIndex::Dense(_) => self.values.len(),
            KeyIndex::Sorted(sorted) => sorted.len(),
        }
    }

    /// Returns `true` if the domain is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the memory addresses of the function's keys and of its values. [`crate::Address`] uses them to recognize
    /// a function without comparing its entries.
    pub(crate) fn address(&self) -> ([usize; 2], [usize; 3]) {
        let index = match &self.index {
            KeyIndex::Dense(first) => [0, *first as usize],
            KeyIndex::Sorted(sorted) => [1, sorted.address()],
        };
        (index, self.values.address())
    }

    /// Iterates over the keys and their values, in key order.
    pub fn iter(&self) -> Iter<'_, K, V> {
        match &self.index {
            KeyIndex::Dense(first) => Iter::From(*first, self.values.iter()),
            KeyIndex::Sorted(sorted) => Iter::Sorted(sorted.iter(), &self.values),
        }
    }

    /// Iterates over the domain in ascending order.
    pub fn keys(&self) -> impl Iterator<Item = K> + '_ {
        self.iter().map(|(k, _)| k)
    }

    /// Returns the domain as a set.
    pub(crate) fn domain(&self) -> Set<K> {
        match &self.index {
            KeyIndex::Dense(_) => self.keys().collect(),
            KeyIndex::Sorted(sorted) => Set::from_sorted(sorted.keys()),
        }
    }

    /// Iterates over the values in key order.
    pub fn values(&self) -> impl Iterator<Item = &V> + '_ {
        self.iter().map(|(_, v)| v)
    }

    /// Returns the function restricted to the keys in the half-open range `from..to`.
    ///
    /// Only the entries in the range are visited.
    #[must_use]
    pub fn between(&self, from: &K, to: &K) -> Self {
        match &self.index {
            KeyIndex::Dense(first) => {
                let entry = |at: usize| {
                    Some((
                        K::from_ordinal(first.wrapping_add(at as i64))?,
                        self.values.get(at)?,
                    ))
                };
                let mut start = 0;
                let mut end = self.len();
                while start < end {
                    let middle = usize::midpoint(start, end);
                    match entry(middle).is_some_and(|(key, _)| key < *from) {
                        true => start = middle + 1,
                        false => end = middle,
                    }
                }
                let entries = (start..self.len())
                    .map_while(entry)
                    .take_while(|(key, _)| key < to);
                entries.map(|(key, value)| (key, value.clone())).collect()
            }
            KeyIndex::Sorted(sorted) => {
                let entries = sorted.range(from, to);
                entries
                    .filter_map(|(key, at)| Some((key.clone(), self.values.get(*at)?.clone())))
                    .collect()
            }
        }
    }

    /// Returns the value for `key`, or `None` if `key` is not in the domain.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        self.values.get(self.index.position(key)?)
    }

    /// Returns a mutable reference to the value for `key`, or `None` if `key` is not in the domain.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let position = self.index.position(key)?;
        self.dirty.record(key, self.values.len());
        self.values.get_mut(position)
    }

    /// Sets the value for `key`, and adds `key` to the domain if necessary.
    pub fn insert(&mut self, key: K, value: V) {
        if let Some(existing) = self.get_mut(&key) {
            *existing = value;
            return;
        }
        let at = self.values.len();
        self.dirty.record(&key, at);
        let ordinal = key.ordinal().filter(|n| K::from_ordinal(*n).is_some());
        // The index stays dense if the key is the only one, or directly follows or precedes the existing keys.
        match (&mut self.index, ordinal) {
            (KeyIndex::Dense(first), Some(n)) if at == 0 => *first = n,
            (KeyIndex::Dense(first), Some(n))
                if n.checked_sub(*first) == i64::try_from(at).ok() => {}
            (KeyIndex::Dense(first), Some(n)) if n.checked_add(1) == Some(*first) => {
                *first = n;
                let mut values = List::new();
                values.push_back(value);
                values.append(&self.values);
                self.values = values;
                return;
            }
            (KeyIndex::Dense(_), _) => self.make_index_sorted().insert(key, at),
            (KeyIndex::Sorted(sorted), _) => sorted.insert(key, at),
        }
        self.values.push_back(value);
    }

    /// Removes `key` from the domain, if it is present.
    pub fn remove(&mut self, key: &K) {
        let Some(at) = self
            .index
            .position(key)
            .filter(|at| *at < self.values.len())
        else {
            return;
        };
        self.dirty.record(key, self.values.len());
        match &mut self.index {
            KeyIndex::Dense(first) if at == 0 => {
                *first = first.wrapping_add(1);
                self.values.skip(1);
            }
            KeyIndex::Dense(_) if at + 1 == self.values.len() => self.values.truncate(at),
            KeyIndex::Dense(_) => self.make_index_sorted().remove(key),
            KeyIndex::Sorted(sorted) => sorted.remove(key),
        }
        // Removal can leave a stale value in the list. Compact the list once stale values outnumber live ones.
        if self.values.len() > 2 * self.len() {
            let dirty = std::mem::replace(&mut self.dirty, DirtyKeys::UNTRACKED);
            *self = self.iter().map(|(k, v)| (k, v.clone())).collect();
            self.dirty = dirty;
        }
    }

    /// Returns the map from each key to the position of its value, so that the caller can modify it.
    ///
    /// A function with consecutive keys, such as `1..n`, stores only its first key. In that case the map is built
    /// first.
    fn make_index_sorted(&mut self) -> &mut Sorted<K, usize> {
        if let KeyIndex::Dense(_) = self.index {
            let mut sorted = Sorted::new();
            for (at, key) in self.keys().enumerate() {
                sorted.insert(key, at);
            }
            self.index = KeyIndex::Sorted(sorted);
        }
        let KeyIndex::Sorted(sorted) = &mut self.index else {
            unreachable!("a dense index was converted above")
        };
        sorted
    }

    /// Evaluates `self @@ other`: the union of both functions, with the value from `self` for keys that both define.
    #[must_use]
    pub fn merge(mut self, mut other: Self) -> Self {
        if self.len() <= other.len() {
            for (k, v) in self.iter() {
                other.insert(k, v.clone());
            }
            return other;
        }
        for (k, v) in other.iter() {
            if self.get(&k).is_none() {
                self.insert(k, v.clone());
            }
        }
        self
    }

    /// Starts recording which keys are modified in this function and its later clones. A diff against the current
    /// version then needs to visit only those keys.
    pub(crate) fn mark(&mut self) {
        self.dirty.mark();
    }

    /// Evaluates the function application `f[key]`.
    ///
    /// # Errors
    /// Fails if `key` is not in the domain.
    pub fn at(&self, key: &K) -> Eval<&V> {
        self.get(key).ok_or_else(|| not_in_domain(key))
    }

    /// Returns a mutable reference to `f[key]`.
    ///
    /// # Errors
    /// Fails if `key` is not in the domain.
    pub fn at_mut(&mut self, key: &K) -> Eval<&mut V> {
        self.get_mut(key).ok_or_else(|| not_in_domain(key))
    }
}

impl<K: Data, V: Data> Function<K, V> {
    /// Writes the delta from `earlier` to `self` into `sink`.
    ///
    /// If both functions have tracked their changes since the same version, only the modified keys are visited.
    /// Otherwise the functions are compared in full: by a merge join if both store their keys in a sorted map, or else
    /// by looking up every key.
    pub(crate) fn diff_entries(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        sink.entries(earlier.is_none());
        let Some(earlier) = earlier else {
            return self.iter().for_each(|(k, v)| sink.entry(&k, Some(v)));
        };
        if let Some(keys) = self.dirty.possibly_different(&earlier.dirty) {
            return keys.into_iter().for_each(|k| sink.entry(k, self.get(k)));
        }
        if let (KeyIndex::Sorted(ours), KeyIndex::Sorted(theirs)) = (&self.index, &earlier.index) {
            let equal = self.values.equal_positions(&earlier.values);
            return ours.merge_join(theirs, |k, new_position, old_position| {
                let is_unchanged = new_position == old_position
                    && new_position.is_some_and(|at| equal.get(*at) == Some(&true));
                let value = new_position.and_then(|at| self.values.get(*at));
                if !is_unchanged
                    && (value.is_none()
                        || value != old_position.and_then(|at| earlier.values.get(*at)))
                {
                    sink.entry(k, value);
                }
            });
        }
        let is_new = |k: &K, v: &V| earlier.get(k) != Some(v);
        self.iter()
            .filter(|(k, v)| is_new(k, v))
            .for_each(|(k, v)| sink.entry(&k, Some(v)));
        earlier
            .keys()
            .filter(|k| self.get(k).is_none())
            .for_each(|k| sink.entry(&k, None::<&V>));
    }

    /// Updates this function by inserting, replacing and removing the entries that the delta `change` lists. Returns
    /// `None` if `change` is not a `Change::Entries` or cannot be decoded.
    pub(crate) fn apply_entries(&mut self, change: Change<impl Parts>) -> Option<()> {
        let Change::Entries { anew, mut changed } = change else {
            return None;
        };
        if anew {
            *self = Self::new();
        }
        while !changed.is_empty() {
            match changed.entry()? {
                (key, Some(value)) => self.insert(key, value),
                (key, None) => self.remove(&key),
            }
        }
        Some(())
    }
}

/// An iterator over the keys and values of a function, in key order.
#[non_exhaustive]
pub enum Iter<'f, K: Data, V: Data> {
    /// The iterator for a function with consecutive keys, such as `1..n`, which computes the keys by counting. The
    /// first field is the next key as an integer. The second field yields the values.
    #[doc(hidden)]
    From(i64, chunks::Iter<'f, V>),
    #[doc(hidden)]
    Sorted(chunks::Iter<'f, (K, usize)>, &'f List<V>),
}

impl<'f, K: Data, V: Data> Iterator for Iter<'f, K, V> {
    type Item = (K, &'f V);

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Iter::From(next, values) => {
                let value = values.next()?;
                let key = K::from_ordinal(*next)?;
                *next = next.wrapping_add(1);
                Some((key, value))
            }
            Iter::Sorted(index, values) => {
                let (key, at) = index.next()?;
                Some((key.clone(), values.get(*at)?))
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        match self {
            Iter::From(_, values) => values.size_hint(),
            Iter::Sorted(places, _) => places.size_hint(),
        }
    }
}

#[cold]
fn not_in_domain<K: Data>(key: &K) -> EvalError {
    EvalError(format!(
        "{} is not in the domain of the function",
        key.to_value()
    ))
}

impl<K: Data, V: Data> Default for Function<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Data, V: Data> PartialEq for Function<K, V> {
    fn eq(&self, other: &Self) -> bool {
        if self.len() != other.len() {
            return false;
        }
        match (&self.index, &other.index) {
            (KeyIndex::Dense(a), KeyIndex::Dense(b)) => {
                return (a == b || self.is_empty()) && self.values == other.values
            }
            (KeyIndex::Sorted(a), KeyIndex::Sorted(b)) if a.ptr_eq(b) => {
                // Unequal lists prove nothing if they contain stale values, because those may be the only difference.
                let is_equal = self.values == other.values;
                if is_equal || (self.values.len() == a.len() && other.values.len() == b.len()) {
                    return is_equal;
                }
            }
            _ => {}
        }
        // Explicit loops, here and below, generate less code per type than iterator adapters.
        let mut others = other.iter();
        for entry in self.iter() {
            if others.next() != Some(entry) {
                return false;
            }
        }
        others.next().is_none()
    }
}

impl<K: Data, V: Data> Eq for Function<K, V> {}

impl<K: Data, V: Data> Ord for Function<K, V> {
    /// Compares by the size of the domain, then entry by entry, key before value.
    fn cmp(&self, other: &Self) -> Ordering {
        let mut order = self.len().cmp(&other.len());
        let mut entries = self.iter();
        let mut others = other.iter();
        while let (Ordering::Equal, Some(a), Some(b)) = (order, entries.next(), others.next()) {
            order = a.cmp(&b);
        }
        order
    }
}

impl<K: Data, V: Data> PartialOrd for Function<K, V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<K: Data, V: Data> Hash for Function<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        for entry in self.iter() {
            entry.hash(state);
        }
    }
}

impl<K: Data, V: Data> fmt::Debug for Function<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Data, V: Data> FromIterator<(K, V)> for Function<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(items: I) -> Self {
        let mut function = Self::new();
        for (k, v) in items {
            function.insert(k, v);
        }
        function
    }
}

impl<K: Data, V: Data> Serialize for Function<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Binary formats need the length before the entries.
        use serde::ser::SerializeMap;
        let mut map = serializer.serialize_map(Some(self.len()))?;
        for (k, v) in self.iter() {
            map.serialize_entry(&k, v)?;
        }
        map.end()
    }
}

impl<'de, K: Data, V: Data> Deserialize<'de> for Function<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        deserializer.deserialize_map(FunctionVisitor(PhantomData))
    }
}

/// The serde visitor that builds a [`Function`] from a map.
struct FunctionVisitor<K, V>(PhantomData<fn() -> (K, V)>);

impl<'de, K: Data, V: Data> Visitor<'de> for FunctionVisitor<K, V> {
    type Value = Function<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a function, as a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut function = Function::new();
        while let Some((k, v)) = map.next_entry()? {
            function.insert(k, v);
        }
        Ok(function)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(entries: impl IntoIterator<Item = (i64, i64)>) -> Function<i64, i64> {
        entries.into_iter().collect()
    }

    #[test]
    fn dense_and_sorted_representations_are_equal() {
        let dense = of([(2, 20), (3, 30), (1, 10)]);
        let sorted = of([(1, 10), (3, 30), (2, 20)]);
        assert!(matches!(
            (&dense.index, &sorted.index),
            (KeyIndex::Dense(1), KeyIndex::Sorted(_))
        ));
        assert_eq!(dense, sorted);
        assert_eq!(dense.cmp(&sorted), Ordering::Equal);
        assert_eq!(
            dense.iter().collect::<Vec<_>>(),
            [(1, &10), (2, &20), (3, &30)]
        );
        assert_eq!(Function::<i64, i64>::new(), of([]));
    }

    #[test]
    fn extreme_integers_work_as_keys() {
        let mut f = of([(i64::MAX, 40)]);
        f.insert(i64::MIN, 10);
        assert_eq!(
            f.iter().collect::<Vec<_>>(),
            [(i64::MIN, &10), (i64::MAX, &40)]
        );
        assert_eq!(f.get(&0), None);
        let mut f = of([(i64::MIN, 10)]);
        f.insert(i64::MIN, 20);
        assert_eq!(
            (f.len(), f.get(&i64::MIN), f.get(&i64::MAX)),
            (1, Some(&20), None)
        );
    }

    #[test]
    fn merge_prefers_the_left_value_where_both_are_defined() {
        let f = of([(5, 50)]);
        let g = of([(4, 60), (5, 60)]);
        assert_eq!(f.clone().merge(g.clone()), of([(4, 60), (5, 50)]));
        assert_eq!(g.clone().merge(f), g);
        assert_eq!(of([(9, 70)]).merge(g), of([(4, 60), (5, 60), (9, 70)]));
    }

    #[test]
    fn remove_matches_btree_map() {
        // The index starts dense, becomes sorted when gaps appear, and may become dense again.
        let mut f: Function<i64, i64> = (0..200).map(|n| (n, 10 * n)).collect();
        let mut entries: std::collections::BTreeMap<i64, i64> =
            f.iter().map(|(k, v)| (k, *v)).collect();
        let saved = (f.clone(), entries.clone());
        for key in [0, 199, 5]
            .into_iter()
            .chain((0..200).step_by(3))
            .chain(150..260)
            .chain((0..40).rev())
        {
            f.remove(&key);
            entries.remove(&key);
            if key % 7 == 0 {
                f.insert(1000 - key, key);
                entries.insert(1000 - key, key);
            }
            assert!(f.iter().eq(entries.iter().map(|(k, v)| (*k, v))), "{key}");
            assert_eq!(f, entries.clone().into_iter().collect());
            assert_eq!((f.len(), f.get(&key)), (entries.len(), None));
            assert!(f.values.len() <= 2 * f.len());
        }
        assert!(
            saved.0.iter().eq(saved.1.iter().map(|(k, v)| (*k, v))),
            "the clone must be unchanged"
        );
    }

    #[test]
    fn between_returns_a_half_open_key_range() {
        for f in [
            of([(2, 20), (3, 30), (4, 40)]),
            of([(4, 40), (2, 20), (9, 90), (3, 30)]),
        ] {
            assert_eq!(f.between(&3, &5), of([(3, 30), (4, 40)]));
            for (from, to) in (-1..8).flat_map(|from| [(from, 4), (from, 99)]) {
                let inside = f.iter().filter(|(key, _)| (from..to).contains(key));
                assert_eq!(
                    f.between(&from, &to),
                    inside.map(|(key, value)| (key, *value)).collect()
                );
            }
            assert_eq!(f.between(&5, &1), of([]));
        }
    }

    #[test]
    fn equality_ignores_the_values_of_removed_keys() {
        // The last key is alone in its chunk of the index, so after its removal both functions share all chunks.
        let last = 2 * chunks::CHUNK as i64;
        let mut f = of((0..=last).step_by(2).map(|key| (key, 0)));
        let mut g = f.clone();
        g.insert(last, 1);
        f.remove(&last);
        g.remove(&last);
        assert_eq!(f, g);
        g.insert(0, 1);
        assert_ne!(f, g);
    }
}
