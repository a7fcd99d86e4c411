//! Bounded recursion while nested collections are dropped.
//!
//! A model can build a linked list of records, whose destructors would recurse once for each link. Beyond a fixed depth,
//! a chunk's storage is queued instead, and the outermost destructor frees the queue.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use super::chunk::Storage;

const MAX_DEPTH: usize = 32;

thread_local! {
    /// The number of chunks that this thread is dropping.
    static DEPTH: Cell<usize> = const { Cell::new(0) };
    /// `true` if `QUEUE` is not empty. This flag is faster to read, because it has no destructor.
    static HAS_QUEUED: Cell<bool> = const { Cell::new(false) };
    static QUEUE: RefCell<Vec<Arc<dyn Storage>>> = const { RefCell::new(Vec::new()) };
}

/// A reference to a chunk's storage.
#[derive(Clone)]
pub(super) struct StorageRef {
    pub(super) storage: Arc<dyn Storage>,
    /// This field is last, so that it is dropped after the storage.
    _exit: Exit,
}

#[derive(Clone)]
struct Exit;

impl StorageRef {
    #[inline]
    pub(super) fn new(storage: Arc<dyn Storage>) -> Self {
        Self {
            storage,
            _exit: Exit,
        }
    }

    #[cold]
    fn enqueue(&self) {
        // A thread that is exiting may have no queue any more. It then recurses.
        let queued = QUEUE.try_with(|queue| queue.borrow_mut().push(self.storage.clone()));
        HAS_QUEUED.set(queued.is_ok());
    }
}

impl Drop for StorageRef {
    #[inline]
    fn drop(&mut self) {
        if DEPTH.replace(DEPTH.get() + 1) >= MAX_DEPTH {
            self.enqueue();
        }
    }
}

impl Drop for Exit {
    #[inline]
    fn drop(&mut self) {
        if HAS_QUEUED.get() && DEPTH.get() == 1 {
            free_queue();
        }
        DEPTH.set(DEPTH.get() - 1);
    }
}

#[cold]
fn free_queue() {
    while let Some(storage) = QUEUE.with_borrow_mut(Vec::pop) {
        drop(storage);
    }
    HAS_QUEUED.set(false);
}

#[cfg(test)]
mod tests {
    use super::super::list::List;
    use super::*;

    #[derive(Clone)]
    struct Link {
        _next: List<Link>,
        _marker: Arc<()>,
    }

    #[test]
    fn a_long_chain_is_freed_without_overflowing_the_stack() {
        let marker = Arc::new(());
        let chain = (0..200_000).fold(List::new(), |next, _| {
            List::unit(Link {
                _next: next,
                _marker: marker.clone(),
            })
        });

        drop(chain);
        assert_eq!(Arc::strong_count(&marker), 1);
    }
}
