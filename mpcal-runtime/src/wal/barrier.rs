//! Flush barriers, which hold output back until the records that it depends on are on disk.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use smallvec::SmallVec;

use super::{FlushWatch, Wal};
use crate::host::inspection::LogPosition;

/// The point that one log must reach before some output is released.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Mark {
    /// The position that must be on disk.
    pub(super) position: u64,
    /// The [round](super::fence) that must have confirmed a replicated log's epoch, or 0.
    pub(super) ticket: u64,
}

impl Mark {
    pub(super) fn at(position: u64) -> Self {
        Self {
            position,
            ticket: 0,
        }
    }

    pub(super) fn raise(&mut self, other: Self) {
        self.position = self.position.max(other.position);
        self.ticket = self.ticket.max(other.ticket);
    }
}

/// The log positions (log sequence numbers) that must be on disk before some data may leave the node.
///
/// A barrier holds at most one position for each write-ahead log. A cell receives its barrier in
/// [`Cell::depends`](crate::Cell::depends).
#[derive(Default)]
pub struct FlushBarrier(SmallVec<(Wal, Mark), 1>);

// A commit copies its barrier for each cell and message, and all threads share the reference count of a log.
impl Clone for FlushBarrier {
    #[inline]
    fn clone(&self) -> Self {
        match &self.0[..] {
            [] => Self::default(),
            [only] => Self(SmallVec::from([only.clone()])),
            _ => Self(self.0.clone()),
        }
    }

    fn clone_from(&mut self, source: &Self) {
        match (&mut self.0[..], &source.0[..]) {
            ([], []) => {}
            ([(wal, mark)], [(other, newer)]) if wal.ptr_eq(other) => *mark = *newer,
            _ => *self = source.clone(),
        }
    }
}

impl FlushBarrier {
    /// Returns `true` if the barrier holds no positions, so there is nothing to wait for.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn positions(&self) -> Vec<LogPosition> {
        self.0
            .iter()
            .filter(|(wal, mark)| wal.flushed() < mark.position)
            .map(|(wal, mark)| LogPosition {
                log: wal.0.nonce,
                record: mark.position,
            })
            .collect()
    }

    pub(crate) fn add(&mut self, wal: &Wal, position: u64) {
        self.add_mark(wal, Mark::at(position));
    }

    /// Makes the barrier also wait for a confirmation of the epoch of `wal` that starts after this call.
    #[inline]
    pub(crate) fn add_ticket(&mut self, wal: &Wal) {
        self.add_mark(wal, wal.0.ticket());
    }

    fn add_mark(&mut self, wal: &Wal, mark: Mark) {
        match self.0.iter_mut().find(|(w, _)| w.ptr_eq(wal)) {
            Some((_, known)) => known.raise(mark),
            None => self.0.push((wal.clone(), mark)),
        }
    }

    /// Adds those of `other`'s positions that are not on disk yet.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (wal, mark) in &other.0 {
            if !wal.0.has_reached(*mark) {
                self.add_mark(wal, *mark);
            }
        }
    }

    /// Stops tracking the log records that have reached the disk, since nothing needs to wait for them.
    #[inline]
    pub(crate) fn prune(&mut self) {
        if !self.is_empty() {
            self.0.retain(|(wal, mark)| !wal.0.has_reached(*mark));
        }
    }

    pub(crate) fn watch(&self) -> FlushWatch {
        let mut watch = FlushWatch::default();
        self.add_to(&mut watch);
        watch
    }

    fn add_to(&self, watch: &mut FlushWatch) {
        for (wal, mark) in &self.0 {
            watch.add(wal, *mark);
        }
    }

    /// Waits until all the barrier's positions are on disk. Never completes if a log fails first.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn flushed(&self) {
        for (wal, mark) in &self.0 {
            if !wal.0.reach(*mark).await {
                std::future::pending().await
            }
        }
    }
}

impl std::fmt::Debug for FlushBarrier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list()
            .entries(self.0.iter().map(|(_, mark)| mark.position))
            .finish()
    }
}

/// The barrier of a cell. It is usually empty, in which case reading it takes no lock.
#[derive(Debug, Default)]
pub(crate) struct CellBarrier {
    barrier: Mutex<FlushBarrier>,
    is_used: AtomicBool,
}

impl CellBarrier {
    /// Adds this barrier's positions to `target`.
    #[inline]
    pub(crate) fn merge_into(&self, target: &mut FlushBarrier) {
        if self.is_used.load(Ordering::Acquire) {
            target.merge(&self.barrier.lock());
        }
    }

    /// Adds the positions that are not on disk yet to `watch`. It forgets the others, so the next reader takes no lock.
    #[inline]
    pub(crate) fn add_unflushed_to(&self, watch: &mut FlushWatch) {
        if self.is_used.load(Ordering::Acquire) {
            self.update(|barrier| {
                barrier.prune();
                barrier.add_to(watch);
            });
        }
    }

    /// Replaces the positions with those of `source`. The caller must hold the cell's commit lock.
    #[inline]
    pub(crate) fn set(&self, source: &FlushBarrier) {
        if !source.is_empty() || self.is_used.load(Ordering::Acquire) {
            self.update(|barrier| barrier.clone_from(source));
        }
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut FlushBarrier)) {
        let mut barrier = self.barrier.lock();
        change(&mut barrier);
        self.is_used.store(!barrier.is_empty(), Ordering::Release);
    }

    pub(crate) fn get(&self) -> FlushBarrier {
        self.barrier.lock().clone()
    }
}
