//! The place where a tree keeps the indexes that are derived from its items.
//!
//! Indexes belong to one version of a tree, and live in its root. A rollback or a snapshot therefore keeps the indexes
//! that match. An edit empties the slot of the edited version, so a stale index is never found. A collection that
//! maintains its indexes takes them out before the edit, and attaches them again.

use std::any::Any;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use smallvec::SmallVec;

/// An edit of one element of a collection.
#[derive(Clone, Copy)]
pub(crate) enum Target<'k> {
    /// The element at this position gets a value that is not known yet.
    Edited(usize),
    /// The element at this position is removed.
    Removed(usize),
    /// A key that the collection lacks is added, with this value.
    Added(&'k dyn Any, &'k dyn Any),
}

/// An index whose types are erased.
pub(crate) trait Index: Any + Send + Sync {
    fn boxed_clone(&self) -> Box<dyn Index>;

    /// Notes that `target` is about to change. Returns `false` if the index is for another type of collection.
    fn before_change(&mut self, collection: &dyn Any, target: Target<'_>) -> bool;

    /// Applies the noted changes, unless the index is for another type of collection.
    fn catch_up(&mut self, collection: &dyn Any);
}

/// Every step that edits an indexed collection copies this list, and most collections have one index.
type IndexList = SmallVec<Box<dyn Index>, 1>;

/// The indexes of one version of a collection.
pub(crate) struct Indexes(IndexList);

impl Indexes {
    /// Notes that `target` is about to change. Drops the indexes that cannot follow the change.
    pub(crate) fn before_change(&mut self, collection: &dyn Any, target: Target<'_>) {
        self.0
            .retain_mut(|index| index.before_change(collection, target));
    }

    pub(crate) fn catch_up(&mut self, collection: &dyn Any) {
        for index in &mut self.0 {
            index.catch_up(collection);
        }
    }
}

/// The indexes in a tree's root. A clone is empty, because a root is cloned in order to edit it.
#[derive(Default)]
pub struct IndexSlot {
    list: Mutex<IndexList>,
    /// `false` if `list` is empty, which spares most edits the lock.
    is_used: AtomicBool,
}

impl Clone for IndexSlot {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl IndexSlot {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        !self.is_used.load(Ordering::Relaxed)
    }

    /// Locks the indexes, for a query that may also update them or add one.
    pub(crate) fn lock(&self) -> MutexGuard<'_, IndexList> {
        self.is_used.store(true, Ordering::Relaxed);
        self.list.lock().unwrap_or_else(|poisoned| {
            // A panic may have left an index without a change, so the next search must build it again.
            let mut list = poisoned.into_inner();
            list.clear();
            self.list.clear_poison();
            list
        })
    }

    pub(super) fn copy(&self) -> Indexes {
        let mut copies = IndexList::new();
        for index in self.lock().iter() {
            copies.push(index.boxed_clone());
        }
        Indexes(copies)
    }

    pub(super) fn take(&mut self) -> Indexes {
        let list = std::mem::take(self).list;
        Indexes(list.into_inner().unwrap_or_default())
    }

    #[inline]
    pub(super) fn set(&mut self, indexes: Option<Indexes>) {
        if indexes.is_some() || *self.is_used.get_mut() {
            self.replace(indexes);
        }
    }

    fn replace(&mut self, indexes: Option<Indexes>) {
        *self = indexes.map_or_else(Self::default, |Indexes(list)| Self {
            list: Mutex::new(list),
            is_used: AtomicBool::new(true),
        });
    }
}
