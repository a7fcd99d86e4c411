//! Retention of a variable's earlier versions, so that a reader gets a durable value without waiting.
//!
//! A commit replaces a value in memory before its record is on disk. Once retention has started, the commit first saves
//! the old version, unless that becomes durable only together with the new one. That is about one version per fsync.
//!
//! A saved version shares its collections with the current one, so later steps copy the paths that they would otherwise
//! edit in place. Retention therefore starts only on demand.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::txn::cell::CellHeader;
use crate::wal::{FlushBarrier, FlushWatch};

/// A value of the variable.
pub(crate) type Version = Arc<dyn Any + Send + Sync>;

/// The versions of one cell, from the newest durable one to the current one.
pub(crate) struct RetainedVersions {
    pub(crate) header: Arc<CellHeader>,
    read_current: Box<dyn Fn() -> Version + Send + Sync>,
    chain: Mutex<VersionChain>,
}

#[derive(Default)]
struct VersionChain {
    /// The saved versions, oldest first, each with the records that it depends on.
    earlier: VecDeque<(Version, FlushWatch)>,
    /// The records that the cell's current value depends on. A commit sets this before it changes the value.
    current: FlushWatch,
}

impl VersionChain {
    /// Drops the versions that a newer durable one supersedes. Returns `true` if that is the current one.
    fn prune(&mut self) -> bool {
        if self.current.is_flushed() {
            self.earlier.clear();
            return true;
        }

        let mut earlier = self.earlier.iter();
        let newest = earlier.rposition(|(_, watch)| watch.is_flushed());
        self.earlier.drain(..newest.unwrap_or(0));
        false
    }
}

impl RetainedVersions {
    pub(crate) fn new(
        header: Arc<CellHeader>,
        read_current: Box<dyn Fn() -> Version + Send + Sync>,
    ) -> Arc<Self> {
        Arc::new(Self {
            header,
            read_current,
            chain: Mutex::default(),
        })
    }

    /// Starts the retention, unless it has started. The cell has no durable version until its last write is on disk.
    pub(crate) fn start(self: &Arc<Self>) {
        if self.header.retention.get().is_some() {
            return;
        }

        let _no_commit = self.header.commit_lock.lock();
        self.header.retention.get_or_init(|| {
            self.chain.lock().current = self.header.barrier().watch();
            Arc::downgrade(self)
        });
    }

    /// Prepares for a commit that changes the cell and depends on `barrier`. The caller must hold the commit lock, and
    /// must have appended the commit's records.
    pub(super) fn before_change(&self, barrier: &FlushBarrier) {
        let mut chain = self.chain.lock();
        chain.prune();

        let replaced = std::mem::replace(&mut chain.current, barrier.watch());
        if replaced != chain.current && replaced.is_write_started() {
            chain.earlier.push_back(((self.read_current)(), replaced));
        }
    }

    /// Returns the records that the current value depends on, or none if the retention has not started.
    pub(crate) fn last_write(&self) -> FlushWatch {
        self.chain.lock().current.clone()
    }

    /// Returns the newest durable version, if there is one, and the records that the next version waits for, if any.
    pub(crate) fn newest_durable(&self) -> (Option<Version>, Option<FlushWatch>) {
        let mut chain = self.chain.lock();
        if chain.prune() {
            return (Some((self.read_current)()), None);
        }

        let oldest = chain.earlier.front();
        let durable = oldest.filter(|(_, watch)| watch.is_flushed());
        let next = chain.earlier.get(usize::from(durable.is_some()));
        let next = next.map_or(&chain.current, |(_, watch)| watch);
        (
            durable.map(|(version, _)| version.clone()),
            Some(next.clone()),
        )
    }
}
