//! A hash table for lookups in batches.
//!
//! A large table spends its time waiting for memory. Here a key alone says which cache line has its entry, so a caller can
//! [prefetch](Table::prefetch) many entries and wait for them all at once, which the tables of libraries do not offer.

use std::ops::RangeInclusive;

pub(crate) use prefetch_index::prefetch_index;

/// An entry is a key of 88 random bits, followed by this many bits of payload, of which the last is [`OCCUPIED`].
pub(crate) const PAYLOAD_BITS: u32 = 40;
pub(crate) const OCCUPIED: u128 = 1;

/// Entries in a cache line, and how many of them are used at most on average.
const SLOTS: usize = 4;
const LOAD: usize = 3;

/// From this many buckets on, a table grows by a quarter instead of doubling, so that an entry takes 21 to 27 bytes.
const LARGE: usize = 1 << 16;

/// Buckets with linear probing, in the order of the keys, so growing moves everything once, front to back. All keys begin with the same
/// `SHARED_BITS`.
pub(crate) struct Table<const SHARED_BITS: u32 = 0> {
    buckets: Vec<Bucket>,
    len: usize,
}

/// It fills from the front; a free slot is 0.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
struct Bucket([u128; SLOTS]);

impl<const SHARED_BITS: u32> Default for Table<SHARED_BITS> {
    fn default() -> Self {
        Self { buckets: vec![Bucket::default()], len: 0 }
    }
}

impl<const SHARED_BITS: u32> Table<SHARED_BITS> {
    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&self.buckets[..])
    }

    /// The size that it needs for more entries.
    #[inline]
    pub(crate) fn bytes_for(&self, more: usize) -> usize {
        let mut count = self.buckets.len();
        while count * LOAD < self.len + more {
            count += if count < LARGE { count } else { count / 4 };
        }
        count * size_of::<Bucket>()
    }

    /// Makes it at least this large.
    #[inline]
    pub(crate) fn grow_to(&mut self, bytes: usize) {
        if bytes > self.bytes() {
            self.grow(bytes / size_of::<Bucket>());
        }
    }

    #[inline(never)]
    fn grow(&mut self, count: usize) {
        let old = std::mem::replace(&mut self.buckets, vec![Bucket::default(); count]);
        let (mut filled, mut entries) = (vec![0_u8; count], [0; 64 * SLOTS]);
        for buckets in old.chunks(64) {
            // No processor could predict which slots are free.
            let mut len = 0;
            for entry in buckets.iter().flat_map(|bucket| &bucket.0) {
                entries[len] = *entry;
                len += (entry & OCCUPIED) as usize;
            }
            for entry in &entries[..len] {
                let mut at = self.home(*entry);
                while usize::from(filled[at]) == SLOTS {
                    at = self.after(at);
                }
                self.buckets[at].0[usize::from(filled[at])] = *entry;
                filled[at] += 1;
            }
        }
    }

    /// Starts to load where a key would be.
    #[inline(always)]
    pub(crate) fn prefetch(&self, key: u128) {
        prefetch_index(&self.buckets, self.home(key));
    }

    /// Once that is there, starts to load where the key would be if its bucket is full.
    #[inline(always)]
    pub(crate) fn prefetch_overflow(&self, key: u128) {
        let home = self.home(key);
        let is_full = (self.buckets[home].0[SLOTS - 1] & OCCUPIED) as usize;
        (1..=3).for_each(|n| prefetch_index(&self.buckets, home + n * is_full));
    }

    /// The entry with a key, or 0.
    #[cfg(any(test, feature = "runtime", feature = "interpret"))]
    #[inline(always)]
    pub(crate) fn get(&self, key: u128) -> u128 {
        let (at, slot) = self.find(key);
        self.buckets[at].0[slot]
    }

    /// Adds an entry unless its key is there; whether it is new. There must be [room](Self::bytes_for).
    #[inline(always)]
    pub(crate) fn insert(&mut self, entry: u128) -> bool {
        let (at, slot) = self.find(entry);
        let slot = &mut self.buckets[at].0[slot];
        let is_new = *slot & OCCUPIED == 0;
        *slot |= entry & u128::from(is_new).wrapping_neg();
        self.len += usize::from(is_new);
        is_new
    }

    /// Replaces the payload of an entry that is there.
    pub(crate) fn update(&mut self, entry: u128) {
        let (at, slot) = self.find(entry);
        self.buckets[at].0[slot] = entry;
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = u128> + '_ {
        self.buckets.iter().flat_map(|bucket| bucket.0).filter(|entry| *entry != 0)
    }

    /// The entries in a range.
    pub(crate) fn within(&self, range: RangeInclusive<u128>) -> impl Iterator<Item = u128> + '_ {
        let (first, last, count) = (self.home(*range.start()), self.home(*range.end()), self.buckets.len());
        let is_reached = move |at: &usize| *at <= last || self.buckets[(at - 1) % count].0[SLOTS - 1] != 0;
        let entries = (first..first + count).take_while(is_reached).flat_map(move |at| self.buckets[at % count].0);
        entries.filter(move |entry| *entry != 0 && range.contains(entry))
    }

    /// The bucket and the slot of a key, or the free ones where it belongs.
    #[inline(always)]
    fn find(&self, key: u128) -> (usize, usize) {
        let (mut at, mut skipped) = (self.home(key), 0);
        loop {
            let slots = &self.buckets[at].0;
            // Keys rarely begin alike, and comparing without branches is faster than leaving early.
            let may_be = |entry: &u128| u32::from(entry >> 64 == key >> 64) | u32::from(entry & OCCUPIED == 0);
            let candidates = slots.iter().rev().fold(0, |bits, entry| bits << 1 | may_be(entry)) & !skipped;
            let slot = candidates.trailing_zeros() as usize;
            match slots.get(slot) {
                None => (at, skipped) = (self.after(at), 0),
                Some(entry) if ((entry ^ key) as u64 >> PAYLOAD_BITS) * (entry & OCCUPIED) as u64 == 0 => {
                    return (at, slot)
                }
                Some(_) => skipped |= 1 << slot,
            }
        }
    }

    #[inline(always)]
    fn home(&self, key: u128) -> usize {
        ((u128::from(((key >> 64) as u64) << SHARED_BITS) * self.buckets.len() as u128) >> 64) as usize
    }

    #[inline(always)]
    fn after(&self, at: usize) -> usize {
        if at + 1 == self.buckets.len() {
            0
        } else {
            at + 1
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn it_agrees_with_a_map_where_keys_collide_and_wrap_around() {
        let (mut random, mut table, mut map) = (fastrand::Rng::with_seed(1), <Table>::default(), BTreeMap::new());
        for payload in 0..3000 {
            let start = u128::from(u64::MAX / 255 * random.u64(..=255)) << 64;
            let key = start | random.u128(..9) << PAYLOAD_BITS;
            assert_eq!(table.get(key), map.get(&key).copied().unwrap_or(0));
            table.grow_to(table.bytes_for(1));
            assert_eq!(table.insert(key | payload << 1 | OCCUPIED), !map.contains_key(&key));
            map.entry(key).or_insert(key | payload << 1 | OCCUPIED);
            let alike = start..=start | u128::from(u64::MAX);
            assert_eq!(table.within(alike.clone()).count(), map.range(alike).count());
        }
        assert_eq!((table.len, table.entries().count()), (map.len(), map.len()));
    }
}
