//! A persistent sorted list, which holds the elements of a set or the keys of a function.
//!
//! A search reads the separators of a branch only if their [sort prefixes](super::prefix) tie with the key's, which saves
//! two cache misses on each level.

use std::cmp::Ordering;
use std::ops::Range;

use super::chunk::{Chunk, Item};
use super::list::List;
use super::node::{Branch, ItemType, Node};
use super::prefix::SortPrefix;
use super::tree::Tree;

/// The length from which the keys of a list are unlikely to be in the processor's caches.
const MIN_UNCACHED_LEN: usize = 1 << 14;

/// An item of a sorted list.
pub(crate) trait Key: Item + Ord {
    fn prefix(&self) -> SortPrefix<'_>;
}

/// A list of keys in ascending order, whose branches hold separators for searching.
///
/// Each key is paired with `()`, because that item type is part of the public [`SetIter`](crate::parts::SetIter).
#[derive(Clone)]
pub(crate) struct Sorted<K>(List<(K, ())>);

impl<K: Key> Sorted<K> {
    const ITEM_TYPE: ItemType = ItemType {
        separate: Some(separate::<K>),
        ..List::<(K, ())>::ITEM_TYPE
    };

    pub(crate) fn new() -> Self {
        Self(List::new())
    }

    pub(crate) fn list(&self) -> &List<(K, ())> {
        &self.0
    }

    /// Returns the tree for an edit that keeps its order and its separators.
    pub(crate) fn tree_mut(&mut self) -> &mut Tree {
        &mut self.0.tree
    }

    /// Returns `Ok` with the position of `key`, or `Err` with the position at which it belongs.
    pub(crate) fn search(&self, key: &K) -> Result<usize, usize> {
        let (leaf, start) = self.leaf_for(key);
        let in_base = match binary_search(leaf.items(), |other: &K| other.cmp(key)) {
            Ok(offset) => Ok(start + offset),
            Err(offset) => Err(start + offset),
        };
        match &self.0.tree {
            Tree::Plain(_) => in_base,
            Tree::Patched(tree) => tree.correct(in_base, &|item| first_key::<K>(item).cmp(key)),
        }
    }

    /// Returns the value for `key`, in a tree of [`Entries`](super::entries::Entries).
    pub(crate) fn value<V: Item>(&self, key: &K) -> Option<&V> {
        let patched = match &self.0.tree {
            Tree::Plain(_) => None,
            Tree::Patched(tree) => Some(tree),
        };
        if let Some(entry) = patched.and_then(|tree| tree.find(&|item| first_key::<K>(item) == key))
        {
            return entry.items().first();
        }

        let (leaf, start) = self.leaf_for(key);
        let offset = binary_search(leaf.items(), |other: &K| other.cmp(key)).ok()?;
        if patched.is_some_and(|tree| tree.replaces(start + offset)) {
            return None;
        }
        leaf.items().get(offset)
    }

    /// Returns the number of keys that satisfy `test`. They must precede all others, even keys that were just removed.
    pub(crate) fn partition_point(&self, test: &dyn Fn(&K) -> bool) -> usize {
        let (leaf, start) = descend(
            self.0.tree.base(),
            SortPrefix::Unknown,
            &|separators, tied| count_leading(&separators.items()[tied], test),
        );
        let in_base = start + count_leading(leaf.items(), test);

        let Tree::Patched(tree) = &self.0.tree else {
            return in_base;
        };
        let compare = |item: &Node| side_of(test(first_key(item)));
        let (Ok(count) | Err(count)) = tree.correct(Err(in_base), &compare);
        count
    }

    /// Returns the leaf of the unpatched tree in which `key` belongs, and its position.
    #[inline]
    fn leaf_for(&self, key: &K) -> (&Node, usize) {
        if let Tree::Plain(leaf @ Node::Leaf { .. }) = &self.0.tree {
            super::visits::record(1);
            return (leaf, 0);
        }

        let prefix = key.prefix();
        let (leaf, start) =
            descend(
                self.0.tree.base(),
                prefix,
                &|separators, tied| match binary_search(&separators.items()[tied], |other: &K| {
                    other.cmp(key)
                }) {
                    Ok(index) => index + 1,
                    Err(index) => index,
                },
            );

        // A binary search would wait for one cache miss after another. These reads overlap.
        let is_indirect = prefix.bytes().len() > size_of::<K>();
        if is_indirect && self.0.len() >= MIN_UNCACHED_LEN {
            for (other, ()) in leaf.items::<(K, ())>() {
                if let Some(last) = other.prefix().bytes().last() {
                    std::hint::black_box(*last);
                }
            }
        }
        (leaf, start)
    }

    /// Inserts a new key at the position that a search has returned for it.
    pub(crate) fn insert(&mut self, at: usize, key: K) {
        self.0.insert_as(at, (key, ()), &Self::ITEM_TYPE);
    }

    pub(crate) fn remove(&mut self, at: usize) {
        self.0.remove_as(at, &Self::ITEM_TYPE);
    }

    pub(crate) fn slice(&self, range: Range<usize>) -> Self {
        Self(self.0.slice_as(range, &Self::ITEM_TYPE))
    }
}

fn first_key<K: Key>(leaf: &Node) -> &K {
    &leaf.items::<(K, ())>()[0].0
}

/// Replaces the separators of the `changed` children. The children before and after those already have theirs.
pub(super) fn separate<K: Key>(branch: &mut Branch, changed: Range<usize>) {
    let chunk = branch
        .separators
        .get_or_insert_with(|| Chunk::new(Vec::<(K, ())>::new()));
    let old_count = chunk.items::<(K, ())>().len();
    let keys = chunk.make_mut::<(K, ())>(0..old_count).as_mut_vec();

    // The first child has no separator.
    let first = changed.start.max(1);
    let later_count = branch.children.len() - changed.end;
    let replaced = first - 1..old_count - later_count;
    keys.drain(replaced.clone());
    keys.reserve_exact(changed.end - first);
    for index in first..changed.end {
        let (leaf, _) = branch.children[index].leaf_at(0);
        keys.insert(index - 1, (first_key::<K>(leaf).clone(), ()));
    }

    let prefixes = &mut branch.sort_prefixes;
    let inserted = first - 1..changed.end - 1;
    prefixes.splice(replaced, inserted, keys.len(), &|at| keys[at].0.prefix());
}

/// Returns the leaf in which a key belongs, and its position. `count_passed` returns the number of separators in a
/// range that do not exceed the key.
fn descend<'t>(
    root: &'t Node,
    key: SortPrefix<'_>,
    count_passed: &dyn Fn(&Chunk, Range<usize>) -> usize,
) -> (&'t Node, usize) {
    super::visits::record(1);
    let abbreviation = key.abbreviate(0);

    let mut node = root;
    let mut position = 0;
    while let Node::Branch { branch, .. } = node {
        let children = &branch.children[..];
        let prefixes = &branch.sort_prefixes.abbreviations[..children.len() - 1];
        let mut index = 0;
        match branch.sort_prefixes.ties(key, abbreviation) {
            Err(follows_all) => index = usize::from(follows_all) * prefixes.len(),
            Ok((lowest, highest)) => {
                while index < prefixes.len() && prefixes[index] < lowest {
                    index += 1;
                }
                let mut end = index;
                while end < prefixes.len() && prefixes[end] <= highest {
                    end += 1;
                }
                if end > index {
                    let separators = branch.separators.as_ref();
                    let separators = separators.expect("a sorted tree has separators");
                    index += count_passed(separators, index..end);
                }
            }
        }

        position += children[..index].iter().map(Node::len).sum::<usize>();
        node = &children[index];
    }
    (node, position)
}

/// Returns the order of a key relative to a partition point.
fn side_of(is_before: bool) -> Ordering {
    match is_before {
        true => Ordering::Less,
        false => Ordering::Greater,
    }
}

fn count_leading<K>(keys: &[(K, ())], test: &dyn Fn(&K) -> bool) -> usize {
    let (Ok(count) | Err(count)) = binary_search(keys, |key| side_of(test(key)));
    count
}

fn binary_search<K>(keys: &[(K, ())], compare: impl Fn(&K) -> Ordering) -> Result<usize, usize> {
    let mut from = 0;
    let mut to = keys.len();
    while from < to {
        let middle = usize::midpoint(from, to);
        match compare(&keys[middle].0) {
            Ordering::Equal => return Ok(middle),
            Ordering::Less => from = middle + 1,
            Ordering::Greater => to = middle,
        }
    }
    Err(from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searches_match_a_sorted_vec_after_random_edits() {
        let mut rng = fastrand::Rng::with_seed(1);
        // Large keys make the leaves short and the tree high.
        let padding = (0, 0, 0, 0, 0, 0);
        let item = |key: i64| (key, padding, padding);
        let mut sorted = Sorted::<(i64, _, _)>::new();
        let mut keys = Vec::<i64>::new();
        let mut saved = (sorted.clone(), keys.clone());

        for _ in 0..3_000 {
            let first = rng.i64(-2_000..2_000);
            let is_insertion = rng.bool();
            for key in (first..).step_by(rng.usize(1..9)).take(rng.usize(..80)) {
                let count = sorted.partition_point(&|probe| {
                    let is_patched = matches!(sorted.list().tree, Tree::Patched(_));
                    let is_current = keys.binary_search(&probe.0).is_ok();
                    assert!(is_current || is_patched, "a stale separator");
                    probe.0 < key
                });
                let found = sorted.search(&item(key));
                assert_eq!(count, found.unwrap_or_else(|at| at));
                assert_eq!(found, keys.binary_search(&key));

                match (found, is_insertion) {
                    (Err(at), true) => {
                        sorted.insert(at, item(key));
                        keys.insert(at, key);
                    }
                    (Ok(at), false) => {
                        sorted.remove(at);
                        keys.remove(at);
                    }
                    _ => {}
                }
            }

            match rng.usize(..60) {
                0 => {
                    let middle = keys.len() / 2;
                    let range = rng.usize(..=middle)..rng.usize(middle..=keys.len());
                    sorted = sorted.slice(range.clone());
                    keys = keys[range].to_vec();
                }
                1 => (sorted, keys) = saved.clone(),
                2..=9 => saved = (sorted.clone(), keys.clone()),
                _ => {}
            }
            assert!(sorted.list().iter().map(|(key, ())| &key.0).eq(&keys));
        }
    }
}
