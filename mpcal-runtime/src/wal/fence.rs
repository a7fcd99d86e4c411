//! Tickets, which keep a deposed leader of a replicated log from releasing output.
//!
//! The writer of a replicated log works in *rounds*. A round commits the buffered records under the leader's epoch, or only
//! confirms that epoch if there are none. A step that writes nothing has no record to wait for, although it may have read
//! state that a successor has since changed. It therefore takes a *ticket*: the number of the next round to start.
//!
//! A ticket costs nothing until some output waits for it. `mpcal-raft/tests/models/failover.tla` checks these rules.

use std::sync::atomic::{AtomicU64, Ordering};

use super::barrier::Mark;
use super::{Wal, WalInner};
use crate::host::{Boxed, Fence};

/// The counters of a log's rounds. `started` and `wanted` change only under the lock of [`WalInner::pending`].
#[derive(Default)]
pub(super) struct Rounds {
    started: AtomicU64,
    /// The highest ticket that some output waits for.
    wanted: AtomicU64,
    confirmed: AtomicU64,
}

impl Rounds {
    /// Returns `true` if some output waits for a round that has not started.
    pub(super) fn is_due(&self) -> bool {
        self.wanted.load(Ordering::Relaxed) > self.started.load(Ordering::Relaxed)
    }

    pub(super) fn start(&self) {
        self.started.fetch_add(1, Ordering::SeqCst);
    }

    /// Records that the round in progress has succeeded.
    pub(super) fn finish(&self) {
        let round = self.started.load(Ordering::Relaxed);
        self.confirmed.store(round, Ordering::Release);
    }
}

impl WalInner {
    pub(super) fn is_replicated(&self) -> bool {
        self.uploads.is_some()
    }

    #[inline]
    pub(super) fn ticket(&self) -> Mark {
        Mark {
            position: 0,
            ticket: self.rounds.started.load(Ordering::SeqCst) + 1,
        }
    }

    #[inline]
    pub(super) fn has_reached(&self, mark: Mark) -> bool {
        self.flushed() >= mark.position
            && (mark.ticket == 0 || self.rounds.confirmed.load(Ordering::Acquire) >= mark.ticket)
    }

    /// Waits until the log has reached `mark`. Returns `false` if the log stops before that.
    pub(super) async fn reach(&self, mark: Mark) -> bool {
        self.request_round(mark.ticket);
        loop {
            let progress = self.progress.notified();
            if self.has_reached(mark) {
                return true;
            }
            // Check again below: the final flush may have completed since the first check.
            if self.has_stopped() {
                return self.has_reached(mark);
            }
            progress.await;
        }
    }

    pub(super) fn request_round(&self, ticket: u64) {
        let Rounds {
            started, wanted, ..
        } = &self.rounds;
        if ticket
            <= started
                .load(Ordering::Relaxed)
                .max(wanted.load(Ordering::Relaxed))
        {
            return;
        }

        let pending = self.pending.lock();
        wanted.fetch_max(ticket, Ordering::Relaxed);
        // Buffered records start a round anyway, together with the later records of their turn.
        if pending.bytes.is_empty() {
            drop(pending);
            self.work.notify_one();
        }
    }
}

impl Wal {
    /// Returns `true` if this is the log of one run of a replicated node.
    pub(crate) fn is_replicated(&self) -> bool {
        self.0.is_replicated()
    }

    /// Returns `true` once it is certain that no other replica had claimed the log when this call began, and `false` if the
    /// log stops first. A log that is not replicated has no rivals.
    pub(crate) async fn confirm(&self) -> bool {
        !self.is_replicated() || self.0.reach(self.0.ticket()).await
    }

    /// Waits until the log has failed, or has stopped writing.
    pub(crate) async fn stopped(&self) {
        loop {
            let failure = self.0.failure.notified();
            if self.0.failed.load(Ordering::Acquire) || self.0.has_stopped() {
                return;
            }
            failure.await;
        }
    }
}

impl Fence for Wal {
    fn confirm(&self) -> Boxed<bool> {
        let wal = self.clone();
        Box::pin(async move { Wal::confirm(&wal).await })
    }
}
