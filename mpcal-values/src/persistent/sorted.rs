//! A persistent sorted list, which holds the elements of a set or the keys of a function.

use std::cmp::Ordering;
use std::ops::Range;

use super::chunk::{Chunk, Item};
use super::list::List;
use super::node::{ItemType, Node};

/// A list of keys in ascending order, whose branches hold separators for searching.
///
/// Each key is paired with `()`, because that item type is part of the public [`SetIter`](crate::parts::SetIter).
#[derive(Clone)]
pub(crate) struct Sorted<K>(List<(K, ())>);

impl<K: Item + Ord> Sorted<K> {
    const ITEM_TYPE: ItemType = ItemType {
        first_items: Some(Self::first_keys),
        ..List::<(K, ())>::ITEM_TYPE
    };

    fn first_keys(nodes: &[Node]) -> Chunk {
        let mut keys = Vec::with_capacity(nodes.len());
        for node in nodes {
            let (leaf, _) = node.leaf_at(0);
            keys.push(leaf.items::<(K, ())>()[0].clone());
        }
        Chunk::new(keys)
    }

    pub(crate) fn new() -> Self {
        Self(List::new())
    }

    pub(crate) fn list(&self) -> &List<(K, ())> {
        &self.0
    }

    /// Returns `Ok` with the position of a key for which `compare` returns `Equal`, or else `Err` with the number of
    /// keys for which it returns `Less`.
    pub(crate) fn search_by(&self, compare: impl Fn(&K) -> Ordering) -> Result<usize, usize> {
        super::visits::record(1);
        let mut node = self.0.root();
        let mut position = 0;
        while let Node::Branch { branch, .. } = node {
            let separators = branch.separators.as_ref();
            let separators = separators.expect("a sorted tree has separators");
            let index = match binary_search(separators.items(), &compare) {
                Ok(index) => index + 1,
                Err(index) => index,
            };

            for skipped in &branch.children[..index] {
                position += skipped.len();
            }
            node = &branch.children[index];
        }

        match binary_search(node.items(), &compare) {
            Ok(offset) => Ok(position + offset),
            Err(offset) => Err(position + offset),
        }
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

fn binary_search<K>(keys: &[(K, ())], compare: &impl Fn(&K) -> Ordering) -> Result<usize, usize> {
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
        let mut sorted = Sorted::<[usize; 9]>::new();
        let mut keys = Vec::<usize>::new();
        let mut saved = (sorted.clone(), keys.clone());

        for _ in 0..3_000 {
            let first = rng.usize(..4_000);
            let is_insertion = rng.bool();
            for key in (first..).step_by(rng.usize(1..9)).take(rng.usize(..80)) {
                let found = sorted.search_by(|probe| {
                    assert!(keys.binary_search(&probe[0]).is_ok(), "a stale separator");
                    probe[0].cmp(&key)
                });
                assert_eq!(found, keys.binary_search(&key));

                match (found, is_insertion) {
                    (Err(at), true) => {
                        sorted.insert(at, [key; 9]);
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
            assert!(sorted.list().iter().map(|(key, ())| &key[0]).eq(&keys));
        }
    }
}
