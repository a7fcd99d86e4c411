//! A persistent sorted list, which holds the elements of a set or the keys of a function.
//!
//! A search reads the separators of a branch only if their [sort prefixes](super::prefix) tie with the key's, which saves
//! two cache misses on each level.

use std::cmp::Ordering;
use std::hint::black_box;
use std::ops::Range;

use super::chunk::{Chunk, Item};
use super::hint::{self, Location, Path};
use super::list::List;
use super::node::{Branch, ItemType, Node};
use super::prefix::SortPrefix;
use super::tree::Tree;

/// The length from which the keys of a list are unlikely to be in the processor's caches.
pub(crate) const MIN_UNCACHED_LEN: usize = 1 << 14;

/// The size of a cache line in bytes.
const CACHE_LINE: usize = 64;

/// The length in bytes of the longest string that has no allocation of its own.
const MAX_INLINE_LEN: usize = 23;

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
        let (Location { start, .. }, in_leaf) = self.search_base(key);
        let in_base = match in_leaf {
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

        let (Location { leaf, start }, in_leaf) = self.search_base(key);
        let offset = in_leaf.ok()?;
        if patched.is_some_and(|tree| tree.replaces(start + offset)) {
            return None;
        }
        leaf.items().get(offset)
    }

    /// Returns the number of keys that satisfy `test`. They must precede all others, even keys that were just removed.
    pub(crate) fn partition_point(&self, test: &dyn Fn(&K) -> bool) -> usize {
        super::visits::record(1);
        let root = self.0.tree.base();
        let (Location { leaf, start }, _) =
            descend(root, SortPrefix::Unknown, &|separators, tied| {
                count_leading(&separators.items()[tied], test)
            });
        let in_base = start + count_leading(leaf.items(), test);

        let Tree::Patched(tree) = &self.0.tree else {
            return in_base;
        };
        let compare = |item: &Node| side_of(test(first_key(item)));
        let (Ok(count) | Err(count)) = tree.correct(Err(in_base), &compare);
        count
    }

    /// Searches the unpatched tree. Returns the leaf in which `key` belongs, and the result of a search of that leaf.
    fn search_base(&self, key: &K) -> (Location<'_>, Result<usize, usize>) {
        super::visits::record(1);
        let search = |keys: &[(K, ())]| binary_search(keys, |other| other.cmp(key));

        let root = self.0.tree.base();
        if root.height() == 0 {
            return (
                Location {
                    leaf: root,
                    start: 0,
                },
                search(root.items()),
            );
        }

        let prefix = key.prefix();
        let tag = prefix.tag();
        if let Some((location, offset)) = hint::recall(root, tag)
            && let Some(found) = confirm(location.leaf.items(), offset, key)
        {
            return (location, found);
        }

        let (location, path) = descend(root, prefix, &|separators, tied| match search(
            &separators.items()[tied],
        ) {
            Ok(index) => index + 1,
            Err(index) => index,
        });
        let keys = location.leaf.items();
        if root.len() >= MIN_UNCACHED_LEN {
            prefetch(keys, prefix);
        }

        let found @ (Ok(offset) | Err(offset)) = search(keys);
        hint::record(root, tag, path, offset);
        (location, found)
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

/// Returns the result of a search of `keys` for `key`, if one or two comparisons show that it is `offset`.
///
/// A key beyond either end of the leaf may belong in another leaf, so it is not confirmed.
fn confirm<K: Key>(keys: &[(K, ())], offset: usize, key: &K) -> Option<Result<usize, usize>> {
    match keys.get(offset)?.0.cmp(key) {
        Ordering::Equal => Some(Ok(offset)),
        Ordering::Greater if keys[..offset].last()?.0 < *key => Some(Err(offset)),
        Ordering::Greater | Ordering::Less => None,
    }
}

/// Loads keys like the one with `prefix` into the processor's cache. A binary search would wait for one cache miss after
/// another, but these reads overlap.
fn prefetch<K: Key>(keys: &[(K, ())], prefix: SortPrefix<'_>) {
    let is_indirect = prefix.bytes().len() > MAX_INLINE_LEN;
    let stride = match is_indirect {
        true => 1,
        false => CACHE_LINE.div_ceil(size_of::<K>().max(1)),
    };

    // A plain loop generates less code per type than iterator adapters.
    let mut at = 0;
    while at < keys.len() {
        black_box(keys[at].0.prefix().touch());
        at += stride;
    }
}

/// Returns the leaf in which a key belongs, and its path. `count_passed` returns the number of separators
/// in a range that do not exceed the key.
fn descend<'t>(
    root: &'t Node,
    key: SortPrefix<'_>,
    count_passed: &dyn Fn(&Chunk, Range<usize>) -> usize,
) -> (Location<'t>, Path) {
    let abbreviation = key.abbreviate(0);

    let mut node = root;
    let mut start = 0;
    let mut path = Path::default();
    while let Node::Branch { branch, height, .. } = node {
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

        start += children[..index].iter().map(Node::len).sum::<usize>();
        path.add(*height, index);
        node = &children[index];
    }
    (Location { leaf: node, start }, path)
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
    fn a_repeated_search_sees_the_edits_in_between() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut sorted = Sorted::<i64>::new();
        let mut keys = Vec::new();

        // Only the watched key is searched, so each search starts from the hint of the previous one.
        for watched in (0..40).map(|round| 100 * round) {
            for _ in 0..500 {
                let key = watched + rng.i64(-150..150);
                match keys.binary_search(&key) {
                    Ok(at) => {
                        sorted.remove(at);
                        keys.remove(at);
                    }
                    Err(at) => {
                        sorted.insert(at, key);
                        keys.insert(at, key);
                    }
                }
                assert_eq!(sorted.search(&watched), keys.binary_search(&watched));
            }
        }
    }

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
