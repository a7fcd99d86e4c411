//! Reclamation: the compaction of a log whose values have shrunk.
//!
//! The writer compacts a log that has grown, but one short record can delete any amount of data. Tracking the size of
//! each value would slow down every commit. A background thread therefore *measures* the values now and then, by encoding
//! a snapshot without writing it, and requests a compaction if that would at least halve the log.
//!
//! Such a compaction frees at least as many bytes as it writes, so all of them together write no more than the commits
//! and the other compactions have. The measurements take a bounded share of the time.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::WalInner;
use super::catalog::CatalogEntry;
use super::entry::framed_length;
use super::record::RECORD_HEADER_LEN;
use crate::host;

/// The ratio between `WalConfig::compact_at` and the length of the shortest log that is worth reclaiming.
const MIN_LENGTH_DIVISOR: u64 = 16;

/// The shortest time from a measurement or a compaction to the next measurement, unless the log has just become idle.
const MIN_INTERVAL: Duration = Duration::from_secs(15);

/// The time without a new record after which a log is idle. The gaps between bursts of requests are usually shorter.
const IDLE_AFTER: Duration = Duration::from_secs(2);

/// The ratio between the elapsed time and the time that measurements may take in the long run.
const BUDGET_FACTOR: u32 = 200;

/// The time whose budget may be spent in advance, so that a deletion need not wait for earlier measurements to be paid.
const BUDGET_ADVANCE: Duration = Duration::from_mins(30);

/// The ratio between the pause after a measurement and its duration, if the log has no new record.
const IDLE_PAUSE_FACTOR: u32 = 1000;

/// The state of a log's reclamation, or `None` if the log has no files.
#[derive(Default)]
pub(super) struct Reclamation(Mutex<Option<Schedule>>);

/// The decision when to measure a log.
struct Schedule {
    min_length: u64,
    /// The position that the log must pass first, because its older format stays readable by its release until then.
    frozen_until: u64,
    is_measuring: bool,
    is_compacting: bool,
    /// The log's position at the previous tick.
    tick_position: u64,
    /// The first tick at which the log had that position.
    unchanged_since: Instant,
    /// The log's position at the start of the last measurement or compaction.
    measured_position: u64,
    /// The end of the last measurement or compaction.
    measured_at: Instant,
    last_duration: Duration,
    /// The time until which the budget has been spent.
    spent_until: Instant,
    /// The pause after the last attempt, which is zero unless that has failed.
    retry_delay: Duration,
}

impl Schedule {
    fn new(compact_at: u64, frozen_until: u64, now: Instant) -> Self {
        Self {
            min_length: compact_at / MIN_LENGTH_DIVISOR,
            frozen_until,
            is_measuring: false,
            is_compacting: false,
            tick_position: 0,
            unchanged_since: now,
            measured_position: 0,
            measured_at: now,
            last_duration: Duration::ZERO,
            spent_until: now,
            retry_delay: Duration::ZERO,
        }
    }

    /// Returns `true` if a log of `length` bytes whose last record is at `position` is to be measured now. The caller
    /// must then call [`finish`](Self::finish).
    fn tick(&mut self, length: u64, position: u64, now: Instant) -> bool {
        if std::mem::replace(&mut self.tick_position, position) != position {
            self.unchanged_since = now;
        }
        let is_idle = now >= self.unchanged_since + IDLE_AFTER;
        let is_candidate = length >= self.min_length && position > self.frozen_until;
        if !is_candidate || self.is_measuring || self.is_compacting {
            return false;
        }

        let pause = if position <= self.measured_position {
            // A value can shrink without a record, as an outbox does when its messages are acknowledged.
            MIN_INTERVAL.max(self.last_duration * IDLE_PAUSE_FACTOR)
        } else if is_idle {
            Duration::ZERO
        } else {
            MIN_INTERVAL
        };
        let is_due = now >= self.measured_at + pause.max(self.retry_delay);

        self.is_measuring = is_due && self.spent_until <= now + BUDGET_ADVANCE;
        if self.is_measuring {
            self.measured_position = position;
        }
        self.is_measuring
    }

    /// Ends an attempt whose measurement has taken `duration`.
    fn finish(&mut self, duration: Duration, has_failed: bool, now: Instant) {
        self.is_measuring = false;
        self.measured_at = now;
        self.last_duration = duration;
        self.spent_until = self.spent_until.max(now) + duration * BUDGET_FACTOR;

        // Each failed compaction leaves another segment.
        self.retry_delay = if has_failed {
            MIN_INTERVAL.max(self.retry_delay * 2)
        } else {
            Duration::ZERO
        };
    }
}

impl Reclamation {
    /// Starts the schedule. The log is left alone until it has a record after the position `frozen_until`.
    pub(super) fn enable(&self, compact_at: u64, frozen_until: u64) {
        *self.0.lock() = Some(Schedule::new(compact_at, frozen_until, host::now()));
    }

    /// Notes the start of a compaction of the records up to `position`.
    pub(super) fn begin_compaction(&self, position: u64) {
        self.update(|schedule| {
            schedule.is_compacting = true;
            schedule.measured_position = position;
        });
    }

    pub(super) fn end_compaction(&self) {
        self.update(|schedule| {
            schedule.is_compacting = false;
            schedule.measured_at = host::now();
        });
    }

    fn update<T: Default>(&self, change: impl FnOnce(&mut Schedule) -> T) -> T {
        self.0.lock().as_mut().map(change).unwrap_or_default()
    }
}

impl WalInner {
    /// Measures the log on a thread of its own if that is due, and compacts the log if at least half of it is obsolete.
    pub(super) fn reclaim_if_due(self: &Arc<Self>) {
        let length = self.length.load(Ordering::Relaxed);
        let position = self.committed();
        let start = host::now();
        let tick = |schedule: &mut Schedule| schedule.tick(length, position, start);
        if self.is_starting() || !self.reclamation.update(tick) {
            return;
        }

        let log = self.clone();
        let started = host::run_apart("wal-reclaim", async move {
            // A user's `Serialize` may panic.
            let measured = catch_unwind(AssertUnwindSafe(|| log.snapshot_length()));
            let duration = host::now() - start;

            let has_failed = match measured {
                Ok(Some(snapshot_length)) => log.reclaim(snapshot_length).await.is_err(),
                Ok(None) | Err(_) => true,
            };
            log.finish_reclaiming(duration, has_failed);
        });
        if started.is_err() {
            self.finish_reclaiming(Duration::ZERO, true);
        }
    }

    fn finish_reclaiming(&self, duration: Duration, has_failed: bool) {
        let finish = |schedule: &mut Schedule| schedule.finish(duration, has_failed, host::now());
        self.reclamation.update(finish);
    }

    /// Returns `true` while a snapshot could store converted values that the program's previous version must not find.
    fn is_starting(&self) -> bool {
        self.is_paused()
            || self.deferred.affects_stored()
            || self.has_refused.load(Ordering::Acquire)
    }

    /// Compacts the log if a snapshot of `snapshot_length` bytes would at least halve it.
    async fn reclaim(&self, snapshot_length: u64) -> io::Result<()> {
        // The writer may have started a compaction since, which changes the length just before it ends.
        let is_compacting = self.reclamation.update(|schedule| schedule.is_compacting);
        let is_worthwhile = snapshot_length <= self.length.load(Ordering::Relaxed) / 2;
        if is_compacting || !is_worthwhile || self.is_starting() {
            return Ok(());
        }
        self.request_compaction().await
    }

    /// Returns the approximate length of a snapshot of all values, or `None` if a value is not in memory. This blocks.
    fn snapshot_length(&self) -> Option<u64> {
        let mut total = 0;
        for name in self.catalog.all_names() {
            let mut add = |change_length: usize| {
                let body_length = framed_length(name.len()) + framed_length(change_length);
                total += (RECORD_HEADER_LEN + body_length) as u64;
            };

            let (descriptor, emit) = self.catalog.with_entry(&name, |entry| match entry {
                CatalogEntry::Live(holder, descriptor) => {
                    let _guard = holder.commit_lock().lock();
                    Some((descriptor, holder.capture()))
                }
                // A snapshot has the whole history of an unclaimed value, because only its resource can apply a delta.
                CatalogEntry::Unclaimed(content) => content.is_intact().then(|| {
                    add(content.byte_count());
                    (content.descriptor.clone(), None)
                }),
                CatalogEntry::Absent => Some((None, None)),
            })?;

            if let Some(descriptor) = descriptor {
                add(descriptor.len());
            }
            if let Some(emit) = emit {
                emit(&mut |change| add(change.len()));
            }
        }
        Some(total)
    }
}

#[cfg(test)]
mod tests;
