//! The two layouts of a function's values: a list of their own, or the leaves of the domain.
//!
//! A constructor shares its domain, and builds only the list. A function that grows by insertion switches to
//! [`Entries`] at a fixed size, so the switch takes constant time even in a step that is rolled back and repeated.

use std::borrow::Cow;

use super::{Function, dense_from};
use crate::persistent::derived::{IndexSlot, Indexes, Target};
use crate::persistent::entries::Entries;
use crate::persistent::list::List;
use crate::persistent::sorted::{MIN_UNCACHED_LEN, Sorted};
use crate::persistent::tree::Tree;
use crate::{Data, Schema, Set};

/// The size at which a growing function moves its values into the leaves of its domain.
const SWITCH_LEN: usize = 128;

/// The number of values whose cache misses overlap in a long loop.
const PREFETCHED_COUNT: usize = 64;

// Each test of `IS_SUITABLE` saves rustc from compiling the second layout for the types that never have it.
impl<K: Data, V: Data> Function<K, V> {
    /// Returns the tree that holds the values.
    #[inline]
    pub(crate) fn value_tree(&self) -> &Tree {
        match &self.values {
            Some(values) => &values.tree,
            None => &self.keys.sorted().list().tree,
        }
    }

    pub(crate) fn value_list(&self) -> Cow<'_, List<V>> {
        match &self.values {
            Some(values) => Cow::Borrowed(values),
            None => Cow::Owned(List::of(self.value_tree().clone())),
        }
    }

    /// Returns the value for `key`, or `None` if `key` is not in the domain.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        if Entries::<K, V>::IS_SUITABLE && self.values.is_none() {
            return self.keys.sorted().value(key);
        }
        self.value_tree().get(self.search(key).ok()?)
    }

    /// Loads the next few values into the processor's cache, for a loop over all of them that has reached the position
    /// `at`. The loop would otherwise wait for the contents of one value after another.
    pub(super) fn prefetch_values(&self, at: usize) {
        if !at.is_multiple_of(PREFETCHED_COUNT) || self.len() < MIN_UNCACHED_LEN {
            return;
        }

        let end = self.len().min(at + PREFETCHED_COUNT);
        for value in self.value_tree().range::<V>(at..end) {
            std::hint::black_box(value.sort_prefix().touch());
        }
    }

    fn value_tree_mut(&mut self) -> &mut Tree {
        match &mut self.values {
            Some(values) => &mut values.tree,
            None => self.keys.tree_mut(),
        }
    }

    pub(crate) fn index_slot(&self) -> Option<&IndexSlot> {
        self.value_tree().index_slot()
    }

    /// Takes out the indexes for an edit of `target`, after which they must be attached again.
    #[inline]
    fn indexes_for(&mut self, target: Target<'_>) -> Option<Indexes> {
        let mut indexes = self.value_tree_mut().take_indexes()?;
        indexes.before_change(self, target);
        Some(indexes)
    }

    #[inline]
    fn attach(&mut self, indexes: Option<Indexes>) {
        if indexes.is_some() {
            self.value_tree_mut().attach(indexes);
        }
    }

    /// Returns the value at a position that is within bounds.
    pub(super) fn value_mut(&mut self, at: usize) -> &mut V {
        self.track_change(at, true);
        let indexes = self.indexes_for(Target::Edited(at));
        self.untracked_value_mut(at, indexes)
    }

    fn untracked_value_mut(&mut self, at: usize, indexes: Option<Indexes>) -> &mut V {
        if Entries::<K, V>::IS_SUITABLE && self.values.is_none() {
            return Entries::<K, V>::value_mut(self.keys.tree_mut(), at, indexes);
        }
        self.list_mut().at_mut(at, indexes)
    }

    /// Inserts a new key at the position that a search has returned for it.
    pub(super) fn insert_entry(&mut self, at: usize, key: K, value: V) {
        self.track_change(at, false);
        let indexes = self.indexes_for(Target::Added(&key, &value));
        if Entries::<K, V>::IS_SUITABLE && self.len() == SWITCH_LEN {
            self.switch_layout();
        }

        if Entries::<K, V>::IS_SUITABLE && self.values.is_none() {
            Entries::insert(self.keys.tree_mut(), at, key, value);
        } else {
            self.keys.insert_at(at, key);
            self.list_mut().insert(at, value);
            self.dense_from = dense_from(&self.keys);
        }
        self.attach(indexes);
    }

    /// Removes the entry at a position that is within bounds.
    pub(super) fn remove_entry(&mut self, at: usize) {
        self.track_change(at, false);
        let indexes = self.indexes_for(Target::Removed(at));

        if Entries::<K, V>::IS_SUITABLE && self.values.is_none() {
            Entries::<K, V>::remove(self.keys.tree_mut(), at);
        } else {
            self.keys.remove_at(at);
            self.list_mut().remove(at);

            // A removal between two keys leaves a gap.
            let is_at_end = at == 0 || at == self.len();
            self.dense_from = is_at_end.then(|| dense_from(&self.keys)).flatten();
        }
        self.attach(indexes);
    }

    pub(crate) fn compact_trees(&mut self) {
        self.keys.compact_tree();
        if self.value_tree().is_shared() {
            return;
        }

        let mut indexes = self.value_tree_mut().compact();
        if let Some(at) = self.take_edited().filter(|_| V::HAS_NESTED_DELTAS) {
            self.untracked_value_mut(at, None).apply_deferred_edits();
        }
        if let Some(indexes) = &mut indexes {
            indexes.catch_up(self);
        }
        self.attach(indexes);
    }

    fn list_mut(&mut self) -> &mut List<V> {
        self.values.as_mut().expect("the values have a list")
    }

    #[cold]
    fn switch_layout(&mut self) {
        if self.values.is_none() || !Entries::<K, V>::has_distinct_types() {
            return;
        }

        // A domain keeps the values in its leaves alive. After `f[k] := DOMAIN f`, each version of the function would
        // therefore keep all earlier ones alive.
        if V::schema().as_ref().is_none_or(can_hold_domain) {
            return;
        }

        let mut entries = Sorted::new();
        for (key, value) in self.iter() {
            let at = entries.list().len();
            Entries::insert(entries.tree_mut(), at, key, value.clone());
        }

        self.keys = Set::from_sorted(entries);
        self.values = None;
        self.dense_from = None;
    }
}

fn can_hold_domain(schema: &Schema) -> bool {
    match schema {
        Schema::Value | Schema::Set(_) | Schema::Function(_) => true,
        Schema::Bool | Schema::Int | Schema::Str | Schema::Model | Schema::Constant(_) => false,
        Schema::Seq(item) => can_hold_domain(item),
        Schema::Tuple(parts) | Schema::OneOf(parts) => parts.iter().any(can_hold_domain),
        Schema::Record(fields, _) => fields.iter().any(|(_, field)| can_hold_domain(field)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::Str;

    #[test]
    fn large_functions_match_btree_map_across_commits_and_rollbacks() {
        // The sort prefixes of these keys are distinct, partly tied, behind shared bytes, all tied, and mixed.
        compare(|n| Str::from(n.to_string()), |n| n);
        compare(|n| (n / 700 - 2, Str::from(n.to_string())), |n| (n, n));
        compare(|n| Str::from(format!("{n:030}")), |n| n);
        compare(|n| Str::from(format!("{n:090}")), |n| n);
        compare(
            |n| Str::from(format!("{}/{n}", "ab".repeat(n as usize % 9))),
            |n| n,
        );
        compare(|n| (n - 2_000, 0, 0, 0, 0), |n| (n, 0, 0, 0, 0));
    }

    #[test]
    fn values_of_the_type_of_a_stored_key_stay_distinct_from_the_keys() {
        let text = |n: i64| Str::from(n.to_string());
        let function: Function<_, _> = (0..500).map(|n| (text(n), (text(-n), ()))).collect();
        assert_eq!(function.get(&text(300)), Some(&(text(-300), ())));
    }

    #[test]
    fn only_values_that_cannot_hold_a_domain_share_its_leaves() {
        let keys = || (0..500).map(|n| Str::from(n.to_string()));
        let counts: Function<_, i64> = keys().map(|key| (key, 0)).collect();
        let domains: Function<_, _> = keys().map(|key| (key, (true, counts.domain()))).collect();
        assert!(counts.values.is_none());
        assert!(domains.values.is_some());
    }

    #[test]
    fn a_committed_update_copies_no_branch() {
        let text = |n: i64| Str::from(format!("{n:05}"));
        let mut function: Function<_, _> = (0..10_000).map(|n| (text(n), n)).collect();
        let address = function.address();

        let before = function.clone();
        function.insert(text(5_000), -1);
        assert_eq!(before.get(&text(5_000)), Some(&5_000));
        assert_ne!(function.address(), address);

        drop(before);
        function.apply_deferred_edits();
        assert_eq!(function.get(&text(5_000)), Some(&-1));
        assert_eq!(function.address(), address);
    }

    #[test]
    fn a_committed_update_of_an_inner_function_copies_no_branch() {
        let inner: Function<i64, i64> = (0..50_000).map(|n| (n, n)).collect();
        let mut outer = Function::unit(Str::from("tenant"), inner);
        let inner_address =
            |outer: &Function<_, Function<_, _>>| outer.values().next().unwrap().address();
        let address = inner_address(&outer);

        let before = outer.clone();
        outer
            .get_mut(&Str::from("tenant"))
            .unwrap()
            .insert(25_000, -1);
        drop(before);
        outer.apply_deferred_edits();
        assert_eq!(inner_address(&outer), address);
    }

    /// Runs random steps on a function and a `BTreeMap`.
    fn compare<K: Data, V: Data>(key: fn(i64) -> K, value: fn(i64) -> V) {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut map: BTreeMap<_, _> = (0..5_000).map(|n| (key(2 * n), value(n))).collect();
        let mut function: Function<_, _> = map.clone().into_iter().collect();
        let mut patched_count = 0;

        for round in 0..2_000 {
            let before = function.clone();
            let mut replaced = BTreeMap::new();
            let spread = [8, 60, 10_000][rng.usize(..3)];
            let first = rng.i64(0..=10_000 - spread);
            let removal_share = rng.f32();
            for _ in 0..rng.usize(..9) {
                let key = key(first + rng.i64(0..spread));
                let old = if rng.f32() < removal_share {
                    function.remove(&key);
                    map.remove(&key)
                } else {
                    function.insert(key.clone(), value(round));
                    map.insert(key.clone(), value(round))
                };
                assert_eq!(function.get(&key), map.get(&key));
                replaced.entry(key).or_insert(old);
            }
            patched_count += usize::from(matches!(function.value_tree(), Tree::Patched(_)));

            replaced.retain(|key, old| old.as_ref() != map.get(key));
            let mut changed = Vec::new();
            function.changed_keys(&before, |key| changed.push(key.clone()));
            assert!(changed.iter().eq(replaced.keys()));
            assert_eq!(function == before, replaced.is_empty());
            if round % 100 == 0 {
                assert_views_match(&function, &map, &key(first), &key(rng.i64(0..10_000)));
            }

            match rng.usize(..4) {
                0 => {
                    function = before;
                    for (key, old) in replaced {
                        map.remove(&key);
                        map.extend(old.map(|old| (key, old)));
                    }
                }
                1 => {}
                _ => {
                    drop(before);
                    function.apply_deferred_edits();
                }
            }
        }
        assert!(patched_count > 500);

        map.keys().for_each(|key| function.remove(key));
        function.insert(key(1), value(1));
        assert_eq!(function, Function::unit(key(1), value(1)));
    }

    /// Checks a range, and edits of the domain and of the list of values, which must not affect the function.
    fn assert_views_match<K: Data, V: Data>(
        function: &Function<K, V>,
        map: &BTreeMap<K, V>,
        a: &K,
        b: &K,
    ) {
        let (from, to) = (a.min(b), a.max(b));
        let inside = map.range(from..to).map(|(key, value)| (key.clone(), value));
        assert!(function.between(from, to).iter().eq(inside));

        let mut domain = function.domain();
        let mut keys: std::collections::BTreeSet<_> = map.keys().collect();
        domain.insert(a.clone());
        keys.insert(a);
        domain.remove(b);
        keys.remove(b);
        assert!(domain.iter().rev().eq(keys.into_iter().rev()));

        let at = map.range(..a).count();
        let mut list = function.value_list().into_owned();
        let mut values: Vec<_> = map.values().collect();
        list.insert(at, values[0].clone());
        values.insert(at, values[0]);
        list.append(&function.value_list());
        assert!(list.iter().eq(values.into_iter().chain(map.values())));

        assert_eq!(function.len(), map.len());
        assert!(
            map.iter()
                .all(|(key, value)| function.get(key) == Some(value))
        );
    }
}
