//! Reference-counted, copy-on-write chunks of items: the leaves of all persistent collections.
//!
//! Chunks are type-erased to reduce compile time. rustc monomorphizes generic code for every type in a model, but the
//! code that arranges chunks and counts their references is not generic and is compiled once. Only the short functions
//! that access the items of a chunk are generic.

use std::any::{Any, TypeId};
use std::ops::Range;
use std::slice;
use std::sync::Arc;

use arrayvec::ArrayVec;

use super::release::StorageRef;

pub(super) const COLUMN_CAPACITY: usize = 16;

/// The items of one type in a chunk that holds both keys and values.
pub(super) type Column<T> = ArrayVec<T, COLUMN_CAPACITY>;

/// Returns the maximum number of items in a chunk.
///
/// Changing one item clones the whole chunk. Allocators are much slower for blocks above 1 KiB, and an item that needs
/// to be dropped usually has a reference count, whose update is a cache miss.
pub(super) const fn capacity<T>() -> usize {
    match (size_of::<T>(), std::mem::needs_drop::<T>()) {
        (0..=16, false) => 64,
        (17..=32, false) => 32,
        (0..=96, _) => 16,
        _ => 8,
    }
}

/// A type that can be stored in a chunk.
pub trait Item: Clone + Send + Sync + 'static {}

impl<T: Clone + Send + Sync + 'static> Item for T {}

/// A reference-counted array of items.
#[derive(Clone)]
pub(crate) struct Chunk(StorageRef);

/// The allocation of a chunk: [`Items`], or the [`Entries`](super::entries::Entries) of a function.
pub(super) trait Storage: Any + Send + Sync {
    /// Returns the [`Items`] or the [`Column`] whose items have the given type.
    fn column(&self, item_type: TypeId) -> &dyn Any;
}

impl<T: Item> Storage for Items<T> {
    fn column(&self, _: TypeId) -> &dyn Any {
        self
    }
}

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
    pub(super) fn of(storage: impl Storage) -> Self {
        Self(StorageRef::new(Arc::new(storage)))
    }

    pub(super) fn new<T: Item>(mut items: Vec<T>) -> Self {
        if items.len() == 1
            && let Some(item) = items.pop()
        {
            return Self::one(item);
        }
        Self::of(Items::Several(items))
    }

    pub(super) fn one<T: Item>(item: T) -> Self {
        Self::of(Items::One(item))
    }

    #[inline]
    pub(super) fn items<T: Item>(&self) -> &[T] {
        match self.storage().downcast_ref::<Items<T>>() {
            Some(Items::One(item)) => slice::from_ref(item),
            Some(Items::Several(items)) => items,
            None => {
                let column = self
                    .0
                    .storage
                    .column(TypeId::of::<T>())
                    .downcast_ref::<Column<T>>();
                column.expect("a chunk has the item type of its collection")
            }
        }
    }

    #[inline]
    fn storage(&self) -> &dyn Any {
        &*self.0.storage
    }

    /// Returns the storage of an unshared chunk, which must have the type `S`.
    pub(super) fn storage_mut<S: Storage>(&mut self) -> &mut S {
        let storage: &mut dyn Any =
            Arc::get_mut(&mut self.0.storage).expect("the chunk is unshared");
        storage.downcast_mut().expect("the chunk has this storage")
    }

    /// Reduces the chunk to the items in `used`, and returns them for mutation. Copies them if the chunk is shared,
    /// or has another column.
    pub(super) fn make_mut<T: Item>(&mut self, used: Range<usize>) -> &mut Items<T> {
        if self.is_shared() || !self.storage().is::<Items<T>>() {
            *self = match &self.items::<T>()[used.clone()] {
                [one] => Self::one(one.clone()),
                items => {
                    let mut copy = Vec::with_capacity(capacity::<T>().min(items.len() + 1));
                    copy.extend_from_slice(items);
                    Self::new(copy)
                }
            };
        }

        let contents = self.storage_mut::<Items<T>>();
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
        Arc::strong_count(&self.0.storage) > 1
    }

    #[inline]
    pub(super) fn address(&self) -> usize {
        Arc::as_ptr(&self.0.storage).addr()
    }
}
