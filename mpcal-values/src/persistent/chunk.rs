//! Reference-counted, copy-on-write chunks of items: the leaves of all persistent collections.
//!
//! Chunks are type-erased to reduce compile time. rustc monomorphizes generic code for every type in a model, but the
//! code that arranges chunks and counts their references is not generic and is compiled once. Only the short functions
//! that access the items of a chunk are generic.

use std::any::Any;
use std::ops::Range;
use std::slice;
use std::sync::Arc;

/// Returns the maximum number of items in a chunk.
///
/// Changing one item clones the whole chunk. Allocators are much slower for blocks above 1 KiB, and an item that needs
/// to be dropped usually has a reference count, whose update is a cache miss.
pub(super) const fn capacity<T>() -> usize {
    match (size_of::<T>(), std::mem::needs_drop::<T>()) {
        (0..=16, false) => 64,
        (17..=32, false) => 32,
        (0..=64, _) => 16,
        _ => 8,
    }
}

/// A type that can be stored in a chunk.
pub trait Item: Clone + Send + Sync + 'static {}

impl<T: Clone + Send + Sync + 'static> Item for T {}

/// A reference-counted array of items.
#[derive(Clone)]
pub(super) struct Chunk(Arc<dyn Any + Send + Sync>);

/// The contents of a chunk. Many collections in a model have exactly one item, which is stored inline to save an
/// allocation.
pub(super) enum Items<T> {
    One(T),
    Several(Vec<T>),
}

impl<T> Items<T> {
    pub(super) fn as_mut_slice(&mut self) -> &mut [T] {
        match self {
            Self::One(item) => slice::from_mut(item),
            Self::Several(items) => items,
        }
    }

    /// Returns the items as a vector that can grow or shrink.
    pub(super) fn as_mut_vec(&mut self) -> &mut Vec<T> {
        if let Self::One(_) = self {
            let one = std::mem::replace(self, Self::Several(Vec::with_capacity(4)));
            if let (Self::One(item), Self::Several(items)) = (one, &mut *self) {
                items.push(item);
            }
        }

        let Self::Several(items) = self else {
            unreachable!("a single item was converted to a vector above")
        };
        items
    }
}

impl Chunk {
    pub(super) fn new<T: Item>(mut items: Vec<T>) -> Self {
        if items.len() == 1 {
            if let Some(item) = items.pop() {
                return Self::one(item);
            }
        }
        Self(Arc::new(Items::Several(items)))
    }

    pub(super) fn one<T: Item>(item: T) -> Self {
        Self(Arc::new(Items::One(item)))
    }

    #[inline]
    pub(super) fn items<T: Item>(&self) -> &[T] {
        let items = self.0.downcast_ref::<Items<T>>();
        match items.expect("a chunk has the item type of its collection") {
            Items::One(item) => slice::from_ref(item),
            Items::Several(items) => items,
        }
    }

    /// Reduces the chunk to the items in `used`, and returns them for mutation. Copies them if the chunk is shared.
    pub(super) fn make_mut<T: Item>(&mut self, used: Range<usize>) -> &mut Items<T> {
        if self.is_shared() {
            *self = match &self.items::<T>()[used.clone()] {
                [one] => Self::one(one.clone()),
                items => {
                    let mut copy = Vec::with_capacity(capacity::<T>().min(items.len() + 1));
                    copy.extend_from_slice(items);
                    Self::new(copy)
                }
            };
        }

        let contents = Arc::get_mut(&mut self.0)
            .and_then(|unshared| unshared.downcast_mut::<Items<T>>())
            .expect("the chunk is unshared, and has the item type of its collection");
        match contents {
            Items::Several(items) if items.len() > used.len() => {
                items.truncate(used.end);
                items.drain(..used.start);
            }
            Items::One(_) | Items::Several(_) => {}
        }
        contents
    }

    /// Returns `true` if the chunk has another owner, so that it must be copied before it is modified.
    #[inline]
    pub(super) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    #[inline]
    pub(super) fn address(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }
}
