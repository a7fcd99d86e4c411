//! The time for which a driver defers the flush of its log records.
//!
//! Deferred records share one fsync. If the driver blocks soon, it can also do that fsync itself, which saves two
//! hand-offs between threads.

use std::time::Duration;

use tokio::time::Instant;

use crate::host::{self, handoff};
use crate::txn::section::Section;

/// The time after which a driver that keeps committing wakes the log's writer thread.
const MAX_DEFERRAL: Duration = Duration::from_millis(1);

/// The number of commits after a sleep that may defer their record if there is no [`handoff`]. A longer turn has probably
/// woken a connection, which would be stuck behind an inline fsync.
const MAX_PLAIN_COMMITS: u32 = 2;

/// The state of a driver's deferral since its last sleep.
#[derive(Default)]
pub(super) struct Deferral {
    /// The time of the first deferred record.
    since: Option<Instant>,
    commit_count: u32,
}

impl Deferral {
    /// Makes the next commits of `section` defer their records.
    pub(super) fn restart(&mut self, section: &mut Section) {
        *self = Self::default();
        section.set_defers_notify(true);
    }

    /// Ends the deferral if it is due after a commit. Until the next sleep, each commit then wakes the writer thread.
    #[inline]
    pub(super) fn after_commit(&mut self, section: &mut Section) {
        self.commit_count = self.commit_count.saturating_add(1);
        if self.commit_count == MAX_PLAIN_COMMITS && !handoff::is_active() {
            section.set_defers_notify(false);
        }

        if section.deferred_notify().is_pending() && self.is_due() {
            section.deferred_notify().notify();
            section.set_defers_notify(false);
        }
    }

    fn is_due(&mut self) -> bool {
        let now = host::now();
        let Some(since) = self.since else {
            self.since = Some(now);
            return false;
        };

        // Only the hand-off has a watchdog, so without it a record must not wait for more than one step.
        !handoff::is_active() || now - since >= MAX_DEFERRAL
    }
}
