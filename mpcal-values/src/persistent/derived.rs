//! The place where a tree keeps the indexes that are derived from its items.
//!
//! Indexes belong to one version of a tree, and live in its root. A rollback or a snapshot therefore keeps the indexes
//! that match. An edit empties the slot of the edited version, so a stale index is never found. A collection that
//! maintains its indexes takes them out before the edit, and attaches them again.

use std::any::Any;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

/// The element of a collection that an edit affects.
#[derive(Clone, Copy)]
pub(crate) enum Target<'k> {
    /// The element at this position.
    Existing(usize),
    /// A key that the collection lacks.
    New(&'k dyn Any),
}

/// An index whose types are erased.
pub(crate) trait Index: Any + Send + Sync {
    fn boxed_clone(&self) -> Box<dyn Index>;

    /// Notes that `target` is about to change. Returns `false` if the index is for another type of collection.
    fn before_change(&mut self, collection: &dyn Any, target: Target<'_>) -> bool;

    /// Applies the noted changes, unless the index is for another type of collection.
    fn catch_up(&mut self, collection: &dyn Any);
}

type IndexList = Vec<Box<dyn Index>>;

/// The indexes of one version of a collection.
#[derive(Default)]
pub(crate) struct Indexes(Box<Mutex<IndexList>>);

impl Indexes {
    fn lock(&self) -> MutexGuard<'_, IndexList> {
        self.0.lock().unwrap_or_else(|poisoned| {
            // A panic may have left an index without a change, so the next search must build it again.
            let mut list = poisoned.into_inner();
            list.clear();
            self.0.clear_poison();
            list
        })
    }

    fn list_mut(&mut self) -> &mut IndexList {
        if self.0.is_poisoned() {
            drop(self.lock());
        }
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that `target` is about to change. Drops the indexes that cannot follow the change.
    pub(crate) fn before_change(&mut self, collection: &dyn Any, target: Target<'_>) {
        self.list_mut()
            .retain_mut(|index| index.before_change(collection, target));
    }

    pub(crate) fn catch_up(&mut self, collection: &dyn Any) {
        for index in self.list_mut() {
            index.catch_up(collection);
        }
    }
}

/// The indexes in a tree's root. A clone is empty, because a root is cloned in order to edit it.
#[derive(Default)]
pub struct IndexSlot(OnceLock<Indexes>);

impl Clone for IndexSlot {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl IndexSlot {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.0.get().is_none()
    }

    /// Locks the indexes, for a query that may also update them or add one.
    pub(crate) fn lock(&self) -> MutexGuard<'_, IndexList> {
        self.0.get_or_init(Indexes::default).lock()
    }

    pub(super) fn copy(&self) -> Option<Indexes> {
        let list = self.0.get()?.lock();
        let copies = list.iter().map(|index| index.boxed_clone()).collect();
        Some(Indexes(Box::new(Mutex::new(copies))))
    }

    pub(super) fn take(&mut self) -> Option<Indexes> {
        self.0.take()
    }

    pub(super) fn set(&mut self, indexes: Option<Indexes>) {
        self.0 = indexes.map_or_else(OnceLock::new, OnceLock::from);
    }
}
