//! Flush watches, with which readers outside the model wait for the records that a value depends on.

use std::sync::Arc;
use std::time::{Duration, Instant};

use smallvec::SmallVec;

use super::barrier::Mark;
use super::{Wal, WalInner};

/// The interval at which a blocked thread checks the log.
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// The positions of a [`FlushBarrier`](super::FlushBarrier), in a form that does not keep their logs open.
///
/// The program may hold a watch for any time, and its node must still be able to restart and reopen the log.
#[derive(Clone, Default)]
pub(crate) struct FlushWatch(SmallVec<(Arc<WalInner>, Mark), 1>);

impl FlushWatch {
    pub(super) fn add(&mut self, wal: &Wal, mark: Mark) {
        let log = &wal.0.0;
        match self.0.iter_mut().find(|(known, _)| Arc::ptr_eq(known, log)) {
            Some((_, known)) => known.raise(mark),
            None => self.0.push((log.clone(), mark)),
        }
    }

    /// Makes the watch also wait for a confirmation of the epoch of `wal` that starts after this call.
    pub(crate) fn add_ticket(&mut self, wal: &Wal) {
        self.add(wal, wal.0.ticket());
    }

    /// Returns `true` if all the positions are on disk.
    #[inline]
    pub(crate) fn is_flushed(&self) -> bool {
        self.0.iter().all(|(log, mark)| log.has_reached(*mark))
    }

    /// Returns `true` if each position is on disk or is being written. Otherwise the records that have been appended
    /// since will reach the disk together with it.
    pub(crate) fn is_write_started(&self) -> bool {
        self.0.iter().all(|(log, Mark { position, .. })| {
            log.flushed() >= *position || log.pending.lock().taken >= *position
        })
    }

    /// Waits until all the positions are on disk. Returns `false` if a log stops before that.
    pub(crate) async fn flushed(&self) -> bool {
        for (log, mark) in &self.0 {
            if !log.reach(*mark).await {
                return false;
            }
        }
        true
    }

    /// Blocks the thread like [`flushed`](Self::flushed), for at most the time `limit`. The logs must be on the
    /// operating system's host, where they have threads of their own.
    pub(crate) fn block_until_flushed(&self, limit: Duration) -> bool {
        let start = Instant::now();
        for (log, Mark { position, .. }) in &self.0 {
            // The caller may be the thread that was to flush the records after its turn.
            log.notify_writer_if_needed();
            while log.flushed() < *position && !log.has_stopped() && start.elapsed() < limit {
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        self.is_flushed()
    }
}

impl PartialEq for FlushWatch {
    fn eq(&self, other: &Self) -> bool {
        let mut pairs = self.0.iter().zip(&other.0);
        self.0.len() == other.0.len()
            && pairs.all(|(one, other)| Arc::ptr_eq(&one.0, &other.0) && one.1 == other.1)
    }
}
