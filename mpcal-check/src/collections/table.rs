//! An open-addressing hash table with software prefetching, for batched lookups.
//!
//! Lookups in a large table are dominated by cache misses. In this table the key alone determines the cache line of an
//! entry, so a caller can [prefetch](Table::prefetch) many entries and overlap their misses. General-purpose hash
//! tables do not offer this.

use std::ops::RangeInclusive;

pub(crate) use prefetch_index::prefetch_index;

/// The number of low bits of an entry that hold its payload. The 88 high bits are the key, which must be uniformly
/// distributed.
pub(crate) const PAYLOAD_BITS: u32 = 40;
/// The bit that marks a slot of the hash table as used. It is the lowest bit, and every entry has it set, so no entry
/// can be mistaken for a free slot, which is 0.
pub(crate) const OCCUPIED: u128 = 1;

/// The number of entries in a bucket, which is one 64-byte cache line.
const SLOTS: usize = 4;
/// The maximum average number of entries per bucket, which gives a load factor of 3/4.
const LOAD: usize = 3;

/// The number of buckets in a chunk, the unit in which the table allocates memory. A chunk is one bucket smaller than
/// 256 KiB.
///
/// Allocators add space for alignment and then round up to the next size class. A chunk of exactly 256 KiB would
/// therefore take a quarter more memory than it uses.
const CHUNK: usize = (1 << 12) - 1;

/// The number of buckets at which the hash table stops doubling when it grows.
///
/// From this size on, the table grows by at most a quarter at a time. That keeps its memory use at 21 to 27 bytes per
/// entry.
const LARGE: usize = 8 * CHUNK;

/// The number of buckets that are processed at a time when the hash table grows in place. Their entries are taken out
/// together and then reinserted.
const BATCH: usize = 64;

/// A hash table of 128-bit entries, with linear probing over buckets.
///
/// The probe for a key starts at the key's *home bucket*. A larger key never has an earlier home bucket. The highest
/// `SHARED_BITS` bits must be the same in all keys, and are ignored when the home bucket is chosen.
///
/// The table grows in place, by adding chunks and spreading the entries over them. It never needs twice its memory and
/// leaves no freed blocks behind.
pub(crate) struct Table<const SHARED_BITS: u32 = 0> {
    /// The buckets, in separately allocated chunks. Only the last chunk may have fewer than [`CHUNK`] buckets.
    chunks: Vec<Vec<Bucket>>,
    buckets: usize,
    len: usize,
}

/// A group of hash-table entries that occupies one cache line. The array is filled from the front, and an unused
/// element is 0.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
struct Bucket([u128; SLOTS]);

impl<const SHARED_BITS: u32> Default for Table<SHARED_BITS> {
    fn default() -> Self {
        Self {
            chunks: vec![vec![Bucket::default()]],
            buckets: 1,
            len: 0,
        }
    }
}

impl<const SHARED_BITS: u32> Table<SHARED_BITS> {
    pub(crate) fn bytes(&self) -> usize {
        self.buckets * size_of::<Bucket>()
    }

    /// Returns the size in bytes that the table needs to hold `more` additional entries.
    #[inline]
    pub(crate) fn bytes_for(&self, more: usize) -> usize {
        let mut count = self.buckets;
        while count * LOAD < self.len + more {
            count = match count {
                ..CHUNK => CHUNK.min(2 * count),
                CHUNK..LARGE => 2 * count,
                _ => count + count / CHUNK / 4 * CHUNK,
            };
        }
        count * size_of::<Bucket>()
    }

    /// Grows the table to at least `bytes` bytes.
    #[inline]
    pub(crate) fn grow_to(&mut self, bytes: usize) {
        if bytes > self.bytes() {
            self.grow(bytes / size_of::<Bucket>());
        }
    }

    /// Enlarges the table to `count` buckets and rehashes its entries in place. Entries move towards higher bucket
    /// indices, so the old buckets are processed from last to first.
    #[inline(never)]
    fn grow(&mut self, count: usize) {
        let old = std::mem::replace(&mut self.buckets, count);
        self.chunks.resize_with(count.div_ceil(CHUNK), Vec::new);
        for (n, chunk) in self.chunks.iter_mut().enumerate() {
            let len = CHUNK.min(count - n * CHUNK);
            chunk.reserve_exact(len - chunk.len());
            chunk.resize(len, Bucket::default());
        }
        let mut filled = vec![0_u8; count];
        let mut entries = [0; BATCH * SLOTS];
        let mut waiting = Vec::new();
        for start in (0..old).step_by(BATCH).rev() {
            // Collects the entries without a branch, because which slots are free is unpredictable.
            let mut len = 0;
            for at in start..old.min(start + BATCH) {
                for entry in std::mem::take(self.bucket_mut(at)).0 {
                    entries[len] = entry;
                    len += (entry & OCCUPIED) as usize;
                }
            }
            for entry in entries[..len].iter().copied() {
                if !self.reinsert(entry, start, &mut filled) {
                    waiting.push(entry);
                }
            }
        }
        for entry in waiting {
            self.reinsert(entry, 0, &mut filled);
        }
    }

    /// Puts `entry` into its new bucket while the table is growing, and returns `true` on success.
    ///
    /// Growing empties the old buckets from last to first. So far, only the buckets from index `first_cleared` on can
    /// take entries. If `entry` belongs in an earlier bucket, nothing is inserted, and the caller must try again later.
    #[inline(always)]
    fn reinsert(&mut self, entry: u128, first_cleared: usize, filled: &mut [u8]) -> bool {
        let mut at = self.home(entry);
        while usize::from(filled[at]) == SLOTS {
            at = self.after(at);
        }
        if at < first_cleared {
            return false;
        }
        self.bucket_mut(at).0[usize::from(filled[at])] = entry;
        filled[at] += 1;
        true
    }

    /// Starts to load into the CPU cache the first bucket that a lookup of `key` probes.
    #[inline(always)]
    pub(crate) fn prefetch(&self, key: u128) {
        let home = self.home(key);
        prefetch_index(&self.chunks[home / CHUNK], home % CHUNK);
    }

    /// Prefetches the further buckets that a lookup of `key` may have to probe. If the key's first bucket is full, the
    /// next three buckets are prefetched.
    ///
    /// This function reads the first bucket, so call it some time after [`prefetch`](Self::prefetch) has requested that
    /// bucket.
    #[inline(always)]
    pub(crate) fn prefetch_overflow(&self, key: u128) {
        let home = self.home(key);
        let chunk = &self.chunks[home / CHUNK];
        let at = home % CHUNK;
        let is_full = (chunk[at].0[SLOTS - 1] & OCCUPIED) as usize;
        (1..=3).for_each(|n| prefetch_index(chunk, at + n * is_full));
    }

    /// Returns the entry with this key, or 0 if there is none.
    #[inline(always)]
    #[cfg(any(feature = "runtime", feature = "interpret", test))]
    pub(crate) fn get(&self, key: u128) -> u128 {
        let (at, slot) = self.find(key);
        self.bucket(at).0[slot]
    }

    /// Inserts `entry` unless its key is present, and returns `true` if it was inserted. The table must already be
    /// [large enough](Self::bytes_for).
    #[inline(always)]
    pub(crate) fn insert(&mut self, entry: u128) -> bool {
        let (at, slot) = self.find(entry);
        let slot = &mut self.bucket_mut(at).0[slot];
        let is_new = *slot & OCCUPIED == 0;
        *slot |= entry & u128::from(is_new).wrapping_neg();
        self.len += usize::from(is_new);
        is_new
    }

    /// Overwrites the stored entry that has the same key as `entry`. Such an entry must exist. Only the payload, which
    /// is the low bits of the entry, changes.
    pub(crate) fn update(&mut self, entry: u128) {
        let (at, slot) = self.find(entry);
        self.bucket_mut(at).0[slot] = entry;
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = u128> + '_ {
        self.chunks
            .iter()
            .flatten()
            .flat_map(|bucket| bucket.0)
            .filter(|entry| *entry != 0)
    }

    /// Returns the entries that lie in `range`. Each entry is compared as one 128-bit integer, including both its key
    /// and its payload.
    pub(crate) fn within(&self, range: RangeInclusive<u128>) -> impl Iterator<Item = u128> + '_ {
        let first = self.home(*range.start());
        let last = self.home(*range.end());
        let count = self.buckets;
        let is_reached =
            move |at: &usize| *at <= last || self.bucket((at - 1) % count).0[SLOTS - 1] != 0;
        let entries = (first..first + count)
            .take_while(is_reached)
            .flat_map(move |at| self.bucket(at % count).0);
        entries.filter(move |entry| *entry != 0 && range.contains(entry))
    }

    /// Probes the hash table for `key`, and returns the index of a bucket and an index within that bucket. That
    /// location holds the key's entry if the key is present. Otherwise it is the free location at which to insert the
    /// key.
    #[inline(always)]
    fn find(&self, key: u128) -> (usize, usize) {
        let mut at = self.home(key);
        let mut skipped = 0;
        loop {
            let slots = &self.bucket(at).0;
            // Different keys rarely share their high 64 bits, and comparing all slots without branches is faster than
            // exiting early.
            let may_be = |entry: &u128| {
                u32::from(entry >> 64 == key >> 64) | u32::from(entry & OCCUPIED == 0)
            };
            let candidates = slots
                .iter()
                .rev()
                .fold(0, |bits, entry| bits << 1 | may_be(entry))
                & !skipped;
            let slot = candidates.trailing_zeros() as usize;
            match slots.get(slot) {
                None => (at, skipped) = (self.after(at), 0),
                Some(entry)
                    if ((entry ^ key) as u64 >> PAYLOAD_BITS) * (entry & OCCUPIED) as u64 == 0 =>
                {
                    return (at, slot);
                }
                Some(_) => skipped |= 1 << slot,
            }
        }
    }

    #[inline(always)]
    fn bucket(&self, at: usize) -> &Bucket {
        &self.chunks[at / CHUNK][at % CHUNK]
    }

    #[inline(always)]
    fn bucket_mut(&mut self, at: usize) -> &mut Bucket {
        &mut self.chunks[at / CHUNK][at % CHUNK]
    }

    /// Returns the index of the first bucket to probe for `key`. The key's high bits are scaled to the number of
    /// buckets by a multiplication and a shift. This works for any number of buckets, and a larger key never gets an
    /// earlier bucket.
    #[inline(always)]
    fn home(&self, key: u128) -> usize {
        ((u128::from(((key >> 64) as u64) << SHARED_BITS) * self.buckets as u128) >> 64) as usize
    }

    #[inline(always)]
    fn after(&self, at: usize) -> usize {
        if at + 1 == self.buckets { 0 } else { at + 1 }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn table_matches_a_map_when_keys_collide_and_wrap_around() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut table = <Table>::default();
        let mut map = BTreeMap::new();
        for payload in 0..3000 {
            let start = u128::from(u64::MAX / 255 * random.u64(..=255)) << 64;
            let key = start | random.u128(..9) << PAYLOAD_BITS;
            assert_eq!(table.get(key), map.get(&key).copied().unwrap_or(0));
            table.grow_to(table.bytes_for(1));
            assert_eq!(
                table.insert(key | payload << 1 | OCCUPIED),
                !map.contains_key(&key)
            );
            map.entry(key).or_insert(key | payload << 1 | OCCUPIED);
            let alike = start..=start | u128::from(u64::MAX);
            assert_eq!(
                table.within(alike.clone()).count(),
                map.range(alike).count()
            );
        }
        assert_eq!((table.len, table.entries().count()), (map.len(), map.len()));
    }

    #[test]
    fn growth_keeps_entries_with_long_probe_sequences() {
        // The home bucket of the second start value is the last bucket of a batch.
        for start in [0, 63 << 55, u64::MAX] {
            let entries: Vec<_> = (0..1000)
                .map(|n| u128::from(start) << 64 | n << PAYLOAD_BITS | OCCUPIED)
                .collect();
            let mut table = <Table>::default();
            table.grow_to(table.bytes_for(entries.len()));
            entries
                .iter()
                .for_each(|entry| assert!(table.insert(*entry)));
            for more in [1, 1, 30, 200] {
                table.grow_to(table.bytes() + more * size_of::<Bucket>());
                assert!(entries.iter().all(|entry| table.get(*entry) == *entry));
                assert_eq!(table.entries().count(), entries.len());
            }
        }
    }

    #[test]
    fn growth_over_several_chunks_keeps_all_entries() {
        let mut random = fastrand::Rng::with_seed(2);
        let mut table = <Table>::default();
        let entries: Vec<_> = (0..LARGE * LOAD * 2)
            .map(|_| random.u128(..) | OCCUPIED)
            .collect();
        for entry in &entries {
            table.grow_to(table.bytes_for(1));
            assert!(table.insert(*entry));
        }
        assert!(entries.iter().all(|entry| table.get(*entry) == *entry));
        assert_eq!(table.entries().count(), entries.len());
        assert!(table.bytes() <= 27 * entries.len());
    }
}
