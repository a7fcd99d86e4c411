//! Reference-counted, copy-on-write chunks of items: the storage of all persistent collections.
//!
//! Chunks are type-erased to reduce compile time. rustc monomorphizes generic code for every type in a model, but the
//! code that arranges chunks and counts their references is not generic and is compiled once. Only the short functions
//! that access the items of a chunk are generic.

use std::any::Any;
use std::slice;
use std::sync::Arc;

use imbl::Vector;

/// The maximum number of entries in a chunk of a sorted collection. Chunks are large because lookups are more frequent
/// than insertions.
pub(crate) const CHUNK: usize = 64;

/// The maximum number of chunks that are collected one by one to form a part of a collection.
const MAX_COLLECTED: usize = 32;

/// Returns the maximum number of items in a chunk of a list: the largest power of two that fits into 1 KiB, clamped to
/// the range from 8 to 64.
///
/// Changing one item copies the whole chunk, and allocators are much slower for blocks above 1 KiB.
pub(crate) const fn capacity<T>() -> usize {
    match size_of::<T>() {
        0..=16 => 64,
        17..=32 => 32,
        33..=64 => 16,
        _ => 8,
    }
}

/// A type that can be stored in a chunk.
pub trait Item: Clone + Send + Sync + 'static {}

impl<T: Clone + Send + Sync + 'static> Item for T {}

/// A reference-counted array that holds some of the items of a persistent collection. Clones of the collection share
/// the array. The item type is erased to reduce compile time.
#[derive(Clone)]
pub(crate) struct Chunk(Arc<dyn Any + Send + Sync>);

/// The contents of a chunk. Many collections in a model have exactly one item, which is stored inline to save an
/// allocation.
enum Items<T> {
    One(T),
    Several(Vec<T>),
}

impl<T> Items<T> {
    #[inline]
    fn as_slice(&self) -> &[T] {
        match self {
            Self::One(item) => slice::from_ref(item),
            Self::Several(items) => items,
        }
    }
}

impl Chunk {
    pub(crate) fn new<T: Item>(mut items: Vec<T>) -> Self {
        if items.len() == 1 {
            if let Some(item) = items.pop() {
                return Self::one(item);
            }
        }
        Self(Arc::new(Items::Several(items)))
    }

    pub(crate) fn one<T: Item>(item: T) -> Self {
        Self(Arc::new(Items::One(item)))
    }

    #[inline]
    pub(crate) fn items<T: Item>(&self) -> &[T] {
        self.0
            .downcast_ref::<Items<T>>()
            .expect("a chunk has the item type of its collection")
            .as_slice()
    }

    /// Returns the chunk's items as a mutable slice, after copying the chunk if another collection shares it.
    ///
    /// The copy has only the last `used` items, because the caller's collection no longer contains any earlier ones.
    pub(crate) fn slice_mut<T: Item>(&mut self, used: usize) -> &mut [T] {
        match self.make_mut(used) {
            Items::One(item) => slice::from_mut(item),
            Items::Several(items) => items,
        }
    }

    /// Returns the chunk's items as a vector that can grow or shrink, after copying the chunk if another collection
    /// shares it.
    ///
    /// The copy has only the last `used` items, because the caller's collection no longer contains any earlier ones.
    pub(crate) fn vec_mut<T: Item>(&mut self, used: usize) -> &mut Vec<T> {
        let contents = self.make_mut(used);
        if let Items::One(_) = contents {
            let one = std::mem::replace(contents, Items::Several(Vec::with_capacity(4)));
            if let (Items::One(item), Items::Several(items)) = (one, &mut *contents) {
                items.push(item);
            }
        }
        let Items::Several(items) = contents else {
            unreachable!("a single item was converted to a vector above")
        };
        items
    }

    /// Returns the chunk's items for mutation, after copying the chunk if another collection shares it (copy-on-write).
    ///
    /// The copy has only the last `used` items, because the caller's collection no longer contains any earlier ones.
    fn make_mut<T: Item>(&mut self, used: usize) -> &mut Items<T> {
        if self.is_shared() {
            let items = self.items::<T>();
            let used = &items[items.len().saturating_sub(used)..];
            *self = match used {
                [one] => Self::one(one.clone()),
                _ => {
                    let mut unshared = Vec::with_capacity(used.len() + 1);
                    // A plain loop generates less code per type than the standard library's equivalent.
                    for item in used {
                        unshared.push(item.clone());
                    }
                    Self(Arc::new(Items::Several(unshared)))
                }
            };
        }
        let unshared = Arc::get_mut(&mut self.0).expect("a shared chunk was copied above");
        unshared
            .downcast_mut()
            .expect("a chunk has the item type of its collection")
    }

    /// Returns `true` if another collection also refers to this chunk, so that it must be copied before it is modified.
    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    fn ptr_eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// The storage of a persistent collection: a list of chunks, each of which holds some of the items.
///
/// Most collections fit into one chunk, so that case has its own variant. The enum is kept small in memory because
/// collections are moved often.
#[derive(Clone)]
pub(crate) enum Chunks {
    One(Chunk),
    /// The form for any number of chunks other than one: `None` for an empty collection, and `Some` for two or more
    /// chunks.
    Several(Option<Arc<Several>>),
}

/// The storage of a collection that has two or more chunks. The last chunk has its own field, and all other chunks are
/// in a persistent tree.
///
/// Most modifications happen at the end of a collection. With this layout, they do not need to update the tree.
#[derive(Clone)]
pub(crate) struct Several {
    others: Vector<Chunk>,
    last: Chunk,
}

impl Chunks {
    pub(crate) const fn new() -> Self {
        Self::Several(None)
    }

    fn from_several(several: Several) -> Self {
        if several.others.is_empty() {
            Self::One(several.last)
        } else {
            Self::Several(Some(Arc::new(several)))
        }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Self::One(_) => 1,
            Self::Several(several) => several
                .as_ref()
                .map_or(0, |several| several.others.len() + 1),
        }
    }

    #[inline]
    pub(crate) fn get(&self, at: usize) -> Option<&Chunk> {
        match self {
            Self::One(chunk) => (at == 0).then_some(chunk),
            Self::Several(several) => {
                let Several { others, last } = &**several.as_ref()?;
                if at == others.len() {
                    Some(last)
                } else {
                    others.get(at)
                }
            }
        }
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, at: usize) -> Option<&mut Chunk> {
        match self {
            Self::One(chunk) => (at == 0).then_some(chunk),
            Self::Several(several) => {
                let Several { others, last } = Arc::make_mut(several.as_mut()?);
                if at == others.len() {
                    Some(last)
                } else {
                    others.get_mut(at)
                }
            }
        }
    }

    /// Returns the number of leading chunks that satisfy `test`, by binary search. All such chunks must precede all
    /// others.
    pub(crate) fn partition_point(&self, test: impl Fn(&Chunk) -> bool) -> usize {
        let (others, last) = match self {
            Self::One(chunk) => return usize::from(test(chunk)),
            Self::Several(None) => return 0,
            Self::Several(Some(several)) => (&several.others, &several.last),
        };
        if test(last) {
            return others.len() + 1;
        }
        // Bisect over whole leaves, because one lookup in the tree costs as much as many calls of `test`.
        let mut focus = others.focus();
        let mut from = 0;
        let mut to = others.len();
        while from < to {
            let (range, leaf) = focus.chunk_at(usize::midpoint(from, to));
            if !leaf.first().is_some_and(&test) {
                to = range.start;
            } else if leaf.last().is_some_and(&test) {
                from = range.end;
            } else {
                return range.start + leaf.partition_point(&test);
            }
        }
        from
    }

    /// Returns the heap address of this chunk list, which identifies the list without comparing items. An empty list
    /// has the address 0.
    ///
    /// No other list can get the same address while a clone of `self` is alive.
    pub(crate) fn address(&self) -> usize {
        match self {
            Self::One(chunk) => Arc::as_ptr(&chunk.0).cast::<()>() as usize,
            Self::Several(several) => several
                .as_ref()
                .map_or(0, |several| Arc::as_ptr(several) as usize),
        }
    }

    pub(crate) fn insert(&mut self, at: usize, chunk: Chunk) {
        match self {
            Self::One(one) => {
                let (first, last) = if at == 0 {
                    (chunk, one.clone())
                } else {
                    (one.clone(), chunk)
                };
                *self = Self::from_several(Several {
                    others: Vector::unit(first),
                    last,
                });
            }
            Self::Several(None) => *self = Self::One(chunk),
            Self::Several(Some(several)) => {
                let Several { others, last } = Arc::make_mut(several);
                if at > others.len() {
                    others.push_back(std::mem::replace(last, chunk));
                } else {
                    others.insert(at, chunk);
                }
            }
        }
    }

    /// Keeps only the chunks with indices in `from..to`.
    pub(crate) fn retain_range(&mut self, from: usize, to: usize) {
        if (from, to) == (0, self.len()) {
            return;
        }
        let last = to
            .checked_sub(1)
            .filter(|last| *last >= from)
            .and_then(|last| self.get(last))
            .cloned();
        match (last, &mut *self) {
            (None, _) => *self = Self::new(),
            (Some(last), Self::Several(Some(several))) => {
                let others = match to - from {
                    // Slicing copies a path of the tree at each end, which costs more than collecting a few chunks.
                    ..=MAX_COLLECTED => (from..to - 1)
                        .filter_map(|at| several.others.get(at))
                        .cloned()
                        .collect(),
                    // `Vector::slice` needs mutable access, so it is called on a clone.
                    _ => several.others.clone().slice(from..to - 1),
                };
                *self = Self::from_several(Several { others, last });
            }
            (Some(_), _) => {}
        }
    }

    pub(crate) fn remove(&mut self, at: usize) {
        if let Self::Several(Some(several)) = self {
            let Several { others, last } = Arc::make_mut(several);
            if at < others.len() {
                others.remove(at);
            } else if let Some(before) = others.pop_back() {
                *last = before;
            }
            if others.is_empty() {
                *self = Self::One(last.clone());
            }
        } else {
            *self = Self::new();
        }
    }

    /// Returns `true` if `self` and `other` point to the same chunks in memory. Their items are then equal, without a
    /// need to compare them.
    pub(crate) fn ptr_eq(&self, other: &Self) -> bool {
        self.address() == other.address()
            || self.len() == other.len()
                && (0..self.len()).all(
                    |at| matches!((self.get(at), other.get(at)), (Some(a), Some(b)) if a.ptr_eq(b)),
                )
    }
}

/// An iterator over the items of consecutive chunks.
pub struct Iter<'c, T> {
    chunk: slice::Iter<'c, T>,
    chunks: &'c Chunks,
    next: usize,
    remaining: usize,
}

impl<'c, T: Item> Iter<'c, T> {
    /// Creates an iterator over the `count` items of a collection that is stored in `chunks`.
    ///
    /// The first chunk may start with items that were removed from the collection. The caller therefore passes the
    /// remaining items of that chunk as `first`.
    pub(crate) fn new(first: &'c [T], chunks: &'c Chunks, count: usize) -> Self {
        Self {
            chunk: first.iter(),
            chunks,
            next: 1,
            remaining: count,
        }
    }

    /// Consumes and returns the remaining items of the current chunk, or the whole next chunk if the current one is
    /// exhausted.
    pub(crate) fn next_slice(&mut self) -> Option<&'c [T]> {
        if self.chunk.len() == 0 {
            self.chunk = self.chunks.get(self.next)?.items().iter();
            self.next += 1;
        }
        let slice = self.chunk.as_slice();
        self.remaining -= slice.len();
        self.chunk = [].iter();
        Some(slice)
    }
}

impl<'c, T: Item> Iterator for Iter<'c, T> {
    type Item = &'c T;

    fn next(&mut self) -> Option<&'c T> {
        loop {
            if let Some(item) = self.chunk.next() {
                self.remaining -= 1;
                return Some(item);
            }
            self.chunk = self.chunks.get(self.next)?.items().iter();
            self.next += 1;
        }
    }

    /// Skips whole chunks, because `with (x \in S)` calls this once for each element that it tries.
    fn nth(&mut self, mut skipped: usize) -> Option<&'c T> {
        loop {
            let slice = self.next_slice()?;
            if let Some([item, rest @ ..]) = slice.get(skipped..) {
                self.chunk = rest.iter();
                self.remaining += rest.len();
                return Some(item);
            }
            skipped -= slice.len();
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.remaining, Some(self.remaining))
    }
}
