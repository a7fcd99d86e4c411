//! A persistent list made of copy-on-write chunks. It is cheap to clone, to update at any index, and to extend or
//! shorten at either end.

use std::marker::PhantomData;

use super::chunks::{capacity, Chunk, Chunks, Item, Iter};

/// The chunk length at which a push stops copying a shared last chunk.
///
/// A list cannot modify a chunk that it shares with another list. If its last chunk is shared and shorter than this
/// limit, a push copies that chunk. Otherwise the push puts the item into a new *overflow chunk*, which avoids the
/// copy. Once the overflow chunk reaches this length, it is merged into the chunk before it.
const OVERFLOW_LIMIT: usize = 8;

/// A persistent list, stored as a sequence of chunks.
///
/// Normally all chunks except the first and the last are full, so a division finds the chunk that holds a given index.
///
/// The exception arises when the last chunk is shared with another list. To avoid copying that chunk on each push, new
/// items collect in a short *overflow chunk* after it. The overflow chunk and its predecessor together hold fewer items
/// than one full chunk.
#[derive(Clone)]
pub struct List<T> {
    chunks: Chunks,
    /// [`len`](Self::len) in the high bits, and [`first_len`](Self::first_len) in the low byte. They share a word because
    /// records with several lists are copied often.
    lengths: u64,
    items: PhantomData<fn() -> T>,
}

impl<T: Item> List<T> {
    /// The capacity of each chunk, in items. A chunk is one of the arrays in which the list stores its items.
    const CHUNK: usize = capacity::<T>();

    pub(crate) fn new() -> Self {
        Self::of(Chunks::new(), 0, 0)
    }

    fn of(chunks: Chunks, first_len: usize, len: usize) -> Self {
        let mut list = Self {
            chunks,
            lengths: 0,
            items: PhantomData,
        };
        list.set_lengths(first_len, len);
        list
    }

    pub(crate) fn unit(item: T) -> Self {
        Self::of(Chunks::One(Chunk::one(item)), 1, 1)
    }

    pub(crate) fn len(&self) -> usize {
        (self.lengths >> 8) as usize
    }

    /// Returns the number of items in the first chunk that are still part of the list.
    ///
    /// Removing items from the front of the list only lowers this count, and copies nothing. The removed items stay at
    /// the start of the chunk.
    fn first_len(&self) -> usize {
        (self.lengths & 0xff) as usize
    }

    fn set_lengths(&mut self, first_len: usize, len: usize) {
        debug_assert!(first_len <= Self::CHUNK);
        self.lengths = (len as u64) << 8 | first_len as u64;
    }

    /// Returns a key that identifies the list by its location in memory, for use in a [`crate::Address`]. Two live
    /// lists with the same key are equal.
    pub(crate) fn address(&self) -> [usize; 3] {
        [self.chunks.address(), self.first_len(), self.len()]
    }

    pub(crate) fn iter(&self) -> Iter<'_, T> {
        Iter::new(self.first_items(), &self.chunks, self.len())
    }

    /// Returns the items of the first chunk, without those that were removed from the front of the list. Removed items
    /// stay in the chunk, so only its last `first_len` items count.
    #[inline]
    fn first_items(&self) -> &[T] {
        self.chunks.get(0).map_or(&[], |chunk| {
            let items = chunk.items();
            &items[items.len() - self.first_len()..]
        })
    }

    #[inline]
    pub(crate) fn get(&self, at: usize) -> Option<&T> {
        match at.checked_sub(self.first_len()) {
            None => self.first_items().get(at),
            Some(offset) => {
                let chunk = 1 + offset / Self::CHUNK;
                let at = offset % Self::CHUNK;
                let items = self.chunks.get(chunk)?.items();
                items
                    .get(at)
                    .or_else(|| self.chunks.get(chunk + 1)?.items().get(at - items.len()))
            }
        }
    }

    /// Finds where an item is stored, and returns `(index of the chunk, index within that chunk)`.
    ///
    /// The item must lie beyond the first chunk. `offset` is its index in the list minus `first_len`.
    #[inline]
    fn locate(&self, offset: usize) -> Option<(usize, usize)> {
        let chunk = 1 + offset / Self::CHUNK;
        let at = offset % Self::CHUNK;
        let length = self.chunks.get(chunk)?.items::<T>().len();
        Some(if at < length {
            (chunk, at)
        } else {
            (chunk + 1, at - length)
        })
    }

    /// Returns `true` if the list ends in an *overflow chunk*. A push starts such a chunk to avoid copying a partly
    /// filled last chunk that another list shares.
    ///
    /// Chunks in the middle of a list are otherwise full, so a partly filled second-to-last chunk reveals the overflow
    /// chunk.
    fn has_overflow(&self) -> bool {
        let count = self.chunks.len();
        count > 2
            && self
                .chunks
                .get(count - 2)
                .is_some_and(|chunk| chunk.items::<T>().len() < Self::CHUNK)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, at: usize) -> Option<&mut T> {
        let Some(offset) = at.checked_sub(self.first_len()) else {
            let first_len = self.first_len();
            let items = self.chunks.get_mut(0)?.slice_mut(first_len);
            let skipped = items.len() - first_len;
            return items.get_mut(skipped + at);
        };
        if at >= self.len() {
            return None;
        }
        let (chunk, at) = self.locate(offset)?;
        self.chunks
            .get_mut(chunk)?
            .slice_mut(Self::CHUNK)
            .get_mut(at)
    }

    pub(crate) fn push_back(&mut self, item: T) {
        if self.len() == 0 {
            *self = Self::unit(item);
            return;
        }
        self.set_lengths(self.first_len(), self.len() + 1);
        let count = self.chunks.len();
        let has_overflow = self.has_overflow();
        let used = if count == 1 {
            self.first_len()
        } else {
            Self::CHUNK
        };
        let Some(last) = self.chunks.get_mut(count - 1) else {
            return;
        };
        let length = last.items::<T>().len().min(used);
        let starts_chunk = if count == 1 {
            // A full chunk that consists mostly of removed items is compacted below instead.
            length > Self::CHUNK / 2 && last.items::<T>().len() >= Self::CHUNK
        } else {
            // If the new item fills the last chunk, push it there: a chunk and its overflow must stay below the
            // capacity.
            !has_overflow
                && (length == Self::CHUNK
                    || length >= OVERFLOW_LIMIT && length + 1 < Self::CHUNK && last.is_shared())
        };
        if starts_chunk {
            self.chunks.insert(count, Chunk::one(item));
            return;
        }
        let items = last.vec_mut(used);
        if items.len() >= Self::CHUNK {
            *items = items.split_off(items.len() - used);
        }
        items.push(item);
        if count == 1 {
            self.set_lengths(self.len(), self.len());
        } else if has_overflow {
            self.merge_overflow();
        }
    }

    /// Merges the last chunk, which must be an overflow chunk, into the chunk before it. Does so only if the overflow
    /// chunk has reached `OVERFLOW_LIMIT` items, or if the two chunks together have enough items for a full chunk.
    fn merge_overflow(&mut self) {
        let count = self.chunks.len();
        let (Some(before), Some(overflow)) =
            (self.chunks.get(count - 2), self.chunks.get(count - 1))
        else {
            return;
        };
        let length = overflow.items::<T>().len();
        if length < OVERFLOW_LIMIT && before.items::<T>().len() + length < Self::CHUNK {
            return;
        }
        let overflow = overflow.clone();
        self.chunks.remove(count - 1);
        if let Some(before) = self.chunks.get_mut(count - 2) {
            let items = before.vec_mut(Self::CHUNK);
            items.reserve_exact(length);
            for item in overflow.items::<T>() {
                items.push(item.clone());
            }
        }
    }

    /// Removes the first `count` items. `count` must not exceed the length.
    pub(crate) fn skip(&mut self, count: usize) {
        if count == self.len() {
            *self = Self::new();
            return;
        }
        let len = self.len() - count;
        let Some(offset) = count.checked_sub(self.first_len()) else {
            return self.set_lengths(self.first_len() - count, len);
        };
        let Some((chunk, at)) = self.locate(offset) else {
            return;
        };
        self.chunks.retain_range(chunk, self.chunks.len());
        self.set_lengths(
            self.chunks
                .get(0)
                .map_or(0, |chunk| chunk.items::<T>().len() - at),
            len,
        );
    }

    /// Keeps only the first `len` items. `len` must not exceed the length.
    pub(crate) fn truncate(&mut self, len: usize) {
        if len == 0 {
            *self = Self::new();
            return;
        }
        let first_len = self.first_len();
        // Locate the last remaining item. `None` means that it is in the first chunk.
        let location = len
            .checked_sub(first_len + 1)
            .and_then(|offset| self.locate(offset));
        let count = location.map_or(1, |(chunk, _)| chunk + 1);
        self.chunks.retain_range(0, count);
        let Some(last) = self.chunks.get_mut(count - 1) else {
            return;
        };
        let items = last.items::<T>();
        let kept = match location {
            None => &items[items.len() - first_len..][..len],
            Some((_, at)) => &items[..=at],
        };
        if kept.len() < items.len() {
            *last = Chunk::new(kept.to_vec());
        }
        self.set_lengths(first_len.min(len), len);
    }

    /// Appends the items of `other`, in time linear in the length of the shorter list.
    pub(crate) fn append(&mut self, other: &Self) {
        if self.len() >= other.len() {
            for item in other.iter() {
                self.push_back(item.clone());
            }
            return;
        }
        // Share the chunks of `other`, and prepend this list together with the first chunk of `other`. The prefix is
        // split into chunks from the back, so that only the new first chunk is partial.
        let mut front = Vec::with_capacity(self.len() + other.first_len());
        for item in self.iter() {
            front.push(item.clone());
        }
        for item in other.first_items() {
            front.push(item.clone());
        }
        let len = self.len() + other.len();
        self.chunks = other.chunks.clone();
        self.chunks.remove(0);
        while front.len() > Self::CHUNK {
            let chunk = front.split_off(front.len() - Self::CHUNK);
            self.chunks.insert(0, Chunk::new(chunk));
        }
        self.set_lengths(front.len(), len);
        self.chunks.insert(0, Chunk::new(front));
    }
}

impl<T: Item + PartialEq> List<T> {
    /// Returns the length of the longest common prefix. Chunks that both lists share are skipped without comparing
    /// their items.
    pub(crate) fn common_prefix(&self, other: &Self) -> usize {
        let mut count = 0;
        self.zip_slices(other, |ours, theirs| {
            let shared = std::ptr::eq(ours, theirs);
            let equal = if shared {
                ours.len()
            } else {
                ours.iter().zip(theirs).take_while(|(a, b)| a == b).count()
            };
            count += equal;
            equal == ours.len()
        });
        count
    }

    /// Compares two lists position by position, up to the length of the shorter one. Returns `true` for each position
    /// at which the items are equal. Items in chunks that both lists share are known to be equal without a comparison.
    pub(crate) fn equal_positions(&self, other: &Self) -> Vec<bool> {
        let mut equal = Vec::with_capacity(self.len().min(other.len()));
        self.zip_slices(other, |ours, theirs| {
            let shared = std::ptr::eq(ours, theirs);
            equal.extend(ours.iter().zip(theirs).map(|(a, b)| shared || a == b));
            true
        });
        equal
    }

    /// Walks through both lists in step, and calls `each` with one slice from each list. The two slices always cover
    /// the same indices. Stops when `each` returns `false` or a list ends.
    fn zip_slices(&self, other: &Self, mut each: impl FnMut(&[T], &[T]) -> bool) {
        let mut ours = self.iter();
        let mut theirs = other.iter();
        let (mut a, mut b): (&[T], &[T]) = (&[], &[]);
        loop {
            if a.is_empty() {
                a = ours.next_slice().unwrap_or_default();
            }
            if b.is_empty() {
                b = theirs.next_slice().unwrap_or_default();
            }
            let length = a.len().min(b.len());
            if length == 0 || !each(&a[..length], &b[..length]) {
                return;
            }
            (a, b) = (&a[length..], &b[length..]);
        }
    }
}

impl<T: Item + PartialEq> PartialEq for List<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && (self.address() == other.address() || self.common_prefix(other) == self.len())
    }
}

impl<T: Item> FromIterator<T> for List<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut list = Self::new();
        let mut items = items.into_iter().fuse();
        loop {
            let chunk: Vec<T> = items.by_ref().take(Self::CHUNK).collect();
            if chunk.is_empty() {
                return list;
            }
            let len = list.len() + chunk.len();
            list.set_lengths(len.min(Self::CHUNK), len);
            list.chunks.insert(list.chunks.len(), Chunk::new(chunk));
        }
    }
}

impl<T: Item> From<Vec<T>> for List<T> {
    fn from(items: Vec<T>) -> Self {
        if items.is_empty() || items.len() > Self::CHUNK {
            return items.into_iter().collect();
        }
        let len = items.len();
        Self::of(Chunks::One(Chunk::new(items)), len, len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_operations_match_vec() {
        // These item sizes give chunk capacities of 64, 32, 16 and 8.
        compare::<1>();
        compare::<4>();
        compare::<8>();
        compare::<16>();
    }

    #[test]
    fn collecting_stops_at_the_first_end_of_an_iterator() {
        let list: List<_> = [1, 2, -1, 3]
            .into_iter()
            .map_while(|n| (n > 0).then_some(n))
            .collect();
        assert!(list.iter().eq(&[1, 2]));
    }

    /// Applies random operations to a list and a `Vec`, and checks that they agree and that saved clones do not change.
    fn compare<const SIZE: usize>() {
        let item = |n: usize| [n; SIZE];
        let mut rng = fastrand::Rng::with_seed(1);
        let mut list = List::new();
        let mut vector = Vec::new();
        let mut saved = Vec::new();
        for round in 0..3_000 {
            let length = vector.len();
            match rng.usize(..12) {
                0..=3 => {
                    list.push_back(item(round));
                    vector.push(item(round));
                }
                4 => {
                    let mut longer: List<_> = [item(round)].into_iter().collect();
                    longer.append(&list);
                    list = longer;
                    vector.insert(0, item(round));
                }
                5 if length > 0 => {
                    list.skip(1);
                    vector.remove(0);
                }
                6 if length > 0 => {
                    let at = rng.usize(..length);
                    *list.get_mut(at).unwrap() = item(round);
                    vector[at] = item(round);
                }
                7 => {
                    let count = rng.usize(..100);
                    list.append(&(0..count).map(item).collect());
                    vector.extend((0..count).map(item));
                }
                8 if rng.usize(..8) == 0 => {
                    let from = rng.usize(..=length);
                    list.skip(from);
                    vector.drain(..from);
                }
                9 if rng.usize(..8) == 0 => {
                    let to = rng.usize(..=length);
                    list.truncate(to);
                    vector.truncate(to);
                }
                10 => saved.push((list.clone(), vector.clone())),
                11 if !saved.is_empty() => {
                    (list, vector) = saved.swap_remove(rng.usize(..saved.len()))
                }
                _ => assert!(list.get(length).is_none() && list.get_mut(length).is_none()),
            }
            assert_eq!(list.len(), vector.len());
            assert!(list.iter().eq(&vector), "{vector:?}");
            assert!(
                (0..vector.len()).all(|at| list.get(at) == vector.get(at)),
                "{vector:?}"
            );
            assert!(list == vector.iter().copied().collect());
        }
    }
}
