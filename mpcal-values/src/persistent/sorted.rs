//! A persistent sorted map made of copy-on-write chunks, used for sets and for the key index of functions.

use std::cmp::Ordering;
use std::marker::PhantomData;

use super::chunks::{Chunk, Chunks, Item, Iter, CHUNK};

/// A persistent sorted map from keys to payloads, stored in non-empty chunks.
///
/// A set stores its elements as keys, with the payload `()`. A TLA+ function keeps its values in a separate list, and
/// each key's payload is an index into that list.
#[derive(Clone)]
pub(crate) struct Sorted<K, P> {
    chunks: Chunks,
    len: usize,
    entries: PhantomData<fn() -> (K, P)>,
}

impl<K: Item + Ord, P: Item> Sorted<K, P> {
    pub(crate) fn new() -> Self {
        Self {
            chunks: Chunks::new(),
            len: 0,
            entries: PhantomData,
        }
    }

    pub(crate) fn unit(key: K, payload: P) -> Self {
        Self {
            chunks: Chunks::One(Chunk::one((key, payload))),
            len: 1,
            entries: PhantomData,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns a number that identifies the map by its location in memory, for use in a [`crate::Address`]. Two live
    /// maps with the same number are equal.
    pub(crate) fn address(&self) -> usize {
        self.chunks.address()
    }

    pub(crate) fn iter(&self) -> Iter<'_, (K, P)> {
        Iter::new(self.entries(0), &self.chunks, self.len)
    }

    /// Returns the keys of this map as a set, which is represented as a map from each key to `()`.
    pub(crate) fn keys(&self) -> Sorted<K, ()> {
        let mut chunks = Chunks::new();
        for at in 0..self.chunks.len() {
            chunks.insert(
                at,
                Chunk::new(
                    self.entries(at)
                        .iter()
                        .map(|(key, _)| (key.clone(), ()))
                        .collect(),
                ),
            );
        }
        Sorted {
            chunks,
            len: self.len,
            entries: PhantomData,
        }
    }

    /// Returns `true` if both maps consist of the same allocations, which implies that they are equal.
    pub(crate) fn ptr_eq(&self, other: &Self) -> bool {
        self.len == other.len && self.chunks.ptr_eq(&other.chunks)
    }

    /// Returns the index of the chunk where `key` belongs, and either `Ok` with the key's position in that chunk or
    /// `Err` with its insertion point.
    fn find(&self, key: &K) -> (usize, Result<usize, usize>) {
        let chunk = match &self.chunks {
            Chunks::One(_) => 0,
            chunks => chunks
                .partition_point(|chunk| chunk.items::<(K, P)>()[0].0 <= *key)
                .saturating_sub(1),
        };
        (chunk, binary_search(self.entries(chunk), key))
    }

    fn entries(&self, chunk: usize) -> &[(K, P)] {
        self.chunks.get(chunk).map_or(&[], |chunk| chunk.items())
    }

    pub(crate) fn get(&self, key: &K) -> Option<&P> {
        let (chunk, at) = self.find(key);
        Some(&self.entries(chunk)[at.ok()?].1)
    }

    /// Iterates over the entries whose keys are in the half-open range `from..to`.
    pub(crate) fn range<'s>(
        &'s self,
        from: &K,
        to: &'s K,
    ) -> impl Iterator<Item = &'s (K, P)> + 's {
        self.iter_from(from).take_while(move |(key, _)| key < to)
    }

    /// Returns the chunk and the position in it of the first key that is not less than `key`.
    fn lower_bound(&self, key: &K) -> (usize, usize) {
        let (chunk, at) = self.find(key);
        (chunk, at.unwrap_or_else(|at| at))
    }

    /// Iterates over the entries whose keys are not less than `from`.
    pub(crate) fn iter_from<'s>(&'s self, from: &K) -> impl Iterator<Item = &'s (K, P)> + 's {
        let (first, at) = self.lower_bound(from);
        (first..self.chunks.len())
            .flat_map(|chunk| self.entries(chunk))
            .skip(at)
    }

    /// Returns the number of keys from `from` up to, but excluding, `to`, or up to the end if `to` is `None`.
    pub(crate) fn count(&self, from: &K, to: Option<&K>) -> usize {
        let (first, skipped) = self.lower_bound(from);
        let (last, taken) = to.map_or((self.chunks.len(), 0), |to| self.lower_bound(to));
        if first > last {
            return 0;
        }
        ((first..last)
            .map(|chunk| self.entries(chunk).len())
            .sum::<usize>()
            + taken)
            .saturating_sub(skipped)
    }

    /// Walks both maps together in key order, like a full outer join. For each key, calls `each` with the key, its
    /// value in `self` and its value in `other`. A value is `None` if that map lacks the key.
    ///
    /// If the maps share a chunk in memory, its keys are still visited, but need no comparisons.
    pub(crate) fn merge_join<'s>(
        &'s self,
        other: &'s Self,
        mut each: impl FnMut(&'s K, Option<&P>, Option<&P>),
    ) {
        let mut ours = self.iter();
        let mut theirs = other.iter();
        let mut a = &[][..];
        let mut b = &[][..];
        loop {
            if a.is_empty() {
                a = ours.next_slice().unwrap_or_default();
            }
            if b.is_empty() {
                b = theirs.next_slice().unwrap_or_default();
            }
            let order = match (a.first(), b.first()) {
                (None, None) => return,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                _ if std::ptr::eq(a, b) => {
                    a.iter()
                        .for_each(|(key, payload)| each(key, Some(payload), Some(payload)));
                    (a, b) = (&[], &[]);
                    continue;
                }
                (Some((ours, _)), Some((theirs, _))) => ours.cmp(theirs),
            };
            let own = a.first().filter(|_| order.is_le());
            let other = b.first().filter(|_| order.is_ge());
            if let Some((key, _)) = own.or(other) {
                each(
                    key,
                    own.map(|(_, payload)| payload),
                    other.map(|(_, payload)| payload),
                );
            }
            a = &a[usize::from(own.is_some())..];
            b = &b[usize::from(other.is_some())..];
        }
    }

    /// Adds an entry that maps `key` to `payload`. Does nothing if `key` is already present.
    pub(crate) fn insert(&mut self, key: K, payload: P) {
        if let (at_chunk, Err(at)) = self.find(&key) {
            self.insert_at(at_chunk, at, key, payload);
        }
    }

    /// Inserts like [`insert`](Self::insert), but with a single comparison if `key` is the greatest key.
    pub(crate) fn push(&mut self, key: K, payload: P) {
        let at_chunk = self.chunks.len().saturating_sub(1);
        match self.entries(at_chunk) {
            entries @ [.., (last, _)] if *last < key => {
                self.insert_at(at_chunk, entries.len(), key, payload)
            }
            _ => self.insert(key, payload),
        }
    }

    fn insert_at(&mut self, at_chunk: usize, at: usize, key: K, payload: P) {
        self.len += 1;
        let Some(chunk) = self.chunks.get_mut(at_chunk) else {
            return self.chunks.insert(0, Chunk::one((key, payload)));
        };
        if chunk.items::<(K, P)>().len() < CHUNK {
            return chunk.vec_mut(CHUNK).insert(at, (key, payload));
        }
        // Split the full chunk in half, unless the key goes at its end: ascending insertions then leave full chunks
        // behind.
        let half = if at == CHUNK { CHUNK } else { CHUNK / 2 };
        let entries = chunk.vec_mut(CHUNK);
        let mut rest = entries.split_off(half);
        if at <= half && half < CHUNK {
            entries.insert(at, (key, payload));
        } else {
            rest.insert(at - half, (key, payload));
        }
        self.chunks.insert(at_chunk + 1, Chunk::new(rest));
    }

    pub(crate) fn remove(&mut self, key: &K) {
        let (at_chunk, Ok(at)) = self.find(key) else {
            return;
        };
        self.len -= 1;
        let Some(chunk) = self.chunks.get_mut(at_chunk) else {
            return;
        };
        let entries = chunk.vec_mut::<(K, P)>(CHUNK);
        entries.remove(at);
        if entries.is_empty() {
            self.chunks.remove(at_chunk);
        } else if entries.len() < CHUNK / 4 {
            self.merge_with_next(at_chunk);
            if at_chunk > 0 {
                self.merge_with_next(at_chunk - 1);
            }
        }
    }

    /// Merges the chunks with the indices `chunk` and `chunk + 1`, so that removals do not leave many nearly empty
    /// chunks. Does nothing unless their entries together fill at most half a chunk.
    fn merge_with_next(&mut self, chunk: usize) {
        let count = self.entries(chunk).len() + self.entries(chunk + 1).len();
        if chunk + 1 < self.chunks.len() && count <= CHUNK / 2 {
            let next = self.entries(chunk + 1).to_vec();
            self.chunks.remove(chunk + 1);
            if let Some(chunk) = self.chunks.get_mut(chunk) {
                chunk.vec_mut(CHUNK).extend(next);
            }
        }
    }
}

fn binary_search<K: Ord, P>(entries: &[(K, P)], key: &K) -> Result<usize, usize> {
    let mut from = 0;
    let mut to = entries.len();
    while from < to {
        let middle = usize::midpoint(from, to);
        match entries[middle].0.cmp(key) {
            Ordering::Equal => return Ok(middle),
            Ordering::Less => from = middle + 1,
            Ordering::Greater => to = middle,
        }
    }
    Err(from)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Applies random operations to a `Sorted` and a `BTreeMap`, and checks that they agree and that saved clones do
    /// not change.
    #[test]
    fn random_operations_match_btree_map() {
        let mut rng = fastrand::Rng::with_seed(1);
        let (mut sorted, mut map): (Sorted<usize, usize>, BTreeMap<usize, usize>) =
            (Sorted::new(), BTreeMap::new());
        let mut saved = Vec::new();
        for round in 0..1_500 {
            let key = rng.usize(..1_500);
            match rng.usize(..8) {
                0..=2 => {
                    sorted.insert(key, round);
                    map.entry(key).or_insert(round);
                }
                3 => {
                    for key in (key..key + 80).chain((0..key).rev().take(20)) {
                        sorted.insert(key, round);
                        map.entry(key).or_insert(round);
                    }
                }
                4 => {
                    for key in key..key + 60 {
                        sorted.remove(&key);
                        map.remove(&key);
                    }
                }
                5 | 6 => {
                    sorted.remove(&key);
                    map.remove(&key);
                }
                _ if round % 2 == 0 => saved.push((sorted.clone(), map.clone())),
                _ if !saved.is_empty() => {
                    (sorted, map) = saved.swap_remove(rng.usize(..saved.len()))
                }
                _ => {}
            }
            assert_eq!(sorted.len(), map.len());
            assert!(sorted.iter().map(|(k, v)| (k, v)).eq(&map), "{map:?}");
            assert!(
                (0..1_600)
                    .step_by(9)
                    .all(|key| sorted.get(&key) == map.get(&key)),
                "{map:?}"
            );
            let from = rng.usize(..1_600);
            let to = rng.usize(..1_600);
            let between = map.range(from..to.max(from)).map(|(key, _)| key);
            assert!(
                sorted.range(&from, &to).map(|(key, _)| key).eq(between),
                "{from}..{to} of {map:?}"
            );
            assert_eq!(
                sorted.count(&from, Some(&to)),
                map.range(from..to.max(from)).count()
            );
            assert_eq!(sorted.count(&from, None), map.range(from..).count());
            let count = sorted.chunks.len();
            assert!(
                (0..count).all(|at| (1..=CHUNK).contains(&sorted.entries(at).len())),
                "{map:?}"
            );
            assert!(
                count <= 1 + sorted.len() / (CHUNK / 8),
                "{count} chunks of {} keys",
                sorted.len()
            );
        }
    }
}
