//! The incremental hashing of a large collection in a slot, such as a bag of messages.
//!
//! Nearly every step makes a new one, so caching its hashes would not pay. Its contribution is instead a sum over its
//! entries, each multiplied by a hash of the slot, and a step updates the sum for the entries that differ.

use std::cmp::Ordering;

use super::{Digests, Permutations};
use crate::machine::Machine;
use crate::value::{Store, ValueId};

/// The number of entries from which a collection is large.
const MIN_LEN: usize = 8;

/// The key and value of a function's entry, or a set's element with `None`.
type Entry = (ValueId, Option<ValueId>);

#[inline]
pub(super) fn is_large(store: &Store, value: ValueId) -> bool {
    value.is_collection() && store.len(value) >= MIN_LEN
}

#[inline]
fn entry(store: &Store, collection: ValueId, at: usize) -> Entry {
    let item = store.item(collection, at);
    match collection.is_set() {
        true => (item, None),
        false => (store.key(store.shape(collection), at), Some(item)),
    }
}

/// Returns a lower bound on the length of the run of equal entries that begins at these positions of two collections.
#[inline]
fn common_len(store: &Store, [old, new]: [ValueId; 2], [old_at, new_at]: [usize; 2]) -> usize {
    let pairs = |one, other| {
        store.items(one)[old_at..]
            .iter()
            .zip(&store.items(other)[new_at..])
    };
    let items = pairs(old, new);
    let has_keys = |value: ValueId| value.is_function() && !store.is_sequence(value);
    let are_aligned = store.is_sequence(old) && store.is_sequence(new) && old_at == new_at;

    if has_keys(old) && has_keys(new) {
        let entries = pairs(store.shape(old), store.shape(new)).zip(items);
        entries
            .take_while(|(keys, items)| keys.0 == keys.1 && items.0 == items.1)
            .count()
    } else if are_aligned || old.is_set() && new.is_set() {
        items.take_while(|(one, other)| one == other).count()
    } else {
        0
    }
}

impl Digests {
    /// Removes the entries of `old` from the hashes in `scratch`, and adds those of `new`. Only a large value has any.
    pub(super) fn exchange_entries(
        &mut self,
        group: &Permutations,
        m: &Machine,
        slot: usize,
        [old, new]: [ValueId; 2],
    ) {
        let store = &m.store;
        let [old_len, new_len] = [old, new].map(|value| {
            if is_large(store, value) {
                store.len(value)
            } else {
                0
            }
        });
        let factors = self.contribution(group, m, slot, ValueId::TRUE);

        let mut old_at = 0;
        let mut new_at = 0;
        loop {
            if old_at < old_len && new_at < new_len {
                let skipped = common_len(store, [old, new], [old_at, new_at]);
                old_at += skipped;
                new_at += skipped;
            }

            let removed = (old_at < old_len).then(|| entry(store, old, old_at));
            let added = (new_at < new_len).then(|| entry(store, new, new_at));
            let order = match (removed, added) {
                (Some((one, _)), Some((other, _))) if one == other => Ordering::Equal,
                (Some((one, _)), Some((other, _))) => store.compare(one, other),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (None, None) => return,
            };
            old_at += usize::from(order.is_le());
            new_at += usize::from(order.is_ge());
            if removed == added {
                continue;
            }

            if let Some(entry) = removed.filter(|_| order.is_le()) {
                self.apply_entry(group, store, factors, entry, u128::wrapping_sub);
            }
            if let Some(entry) = added.filter(|_| order.is_ge()) {
                self.apply_entry(group, store, factors, entry, u128::wrapping_add);
            }
        }
    }

    /// Returns the offset of the hashes of a function's entry.
    fn of_entry(
        &mut self,
        group: &Permutations,
        store: &Store,
        key: ValueId,
        item: ValueId,
    ) -> usize {
        if let Some(row) = self.entries.get(&(key, item)) {
            return *row as usize;
        }

        let key_row = self.of_value(group, store, key);
        let item_row = self.of_value(group, store, item);
        let row = self.hashes.len();
        for at in 0..group.len() {
            let hash = super::pair(self.hashes[key_row + at], self.hashes[item_row + at]);
            self.hashes.push(hash);
        }
        self.entries.insert((key, item), row as u32);
        row
    }

    fn apply_entry(
        &mut self,
        group: &Permutations,
        store: &Store,
        factors: usize,
        (key, item): Entry,
        apply: impl Fn(u128, u128) -> u128,
    ) {
        let row = match item {
            Some(item) => self.of_entry(group, store, key, item),
            None => self.of_value(group, store, key),
        };

        // An odd factor loses no bit of the entry's hash.
        let terms = self.hashes[factors..].iter().zip(&self.hashes[row..]);
        for (sum, (factor, hash)) in self.scratch.iter_mut().zip(terms) {
            *sum = apply(*sum, hash.wrapping_mul(factor | 1));
        }
    }
}
