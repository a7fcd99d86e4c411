//! The leader's tasks that bound the store: they replicate its limits, and compact its history on a schedule.
//!
//! Servers may have different settings but must have the same state, so a setting takes effect through a command.

use std::collections::VecDeque;
use std::time::Duration;

use mpcal_runtime::host;
use tokio::time::Instant;

use super::EtcdService;
use crate::raft::{Action, Failure};
use crate::settings::AutoCompaction;
use crate::state;
use crate::store::UNCHECKED;

/// The shortest and the longest time between two comparisons of the store's limits with the settings.
const CHECK_INTERVAL: std::ops::Range<Duration> = Duration::from_millis(20)..Duration::from_secs(1);
/// The interval between compactions that retain a number of revisions, as in etcd.
const REVISIONS_INTERVAL: Duration = Duration::from_secs(300);
/// The longest interval between periodic compactions, as in etcd.
const MAX_PERIODIC_INTERVAL: Duration = Duration::from_secs(3600);

/// Runs both tasks, and never returns.
pub(super) async fn run(service: EtcdService) {
    futures_util::future::join(replicate_limits(&service), compact_automatically(&service)).await;
}

fn leads(service: &EtcdService) -> bool {
    service.handle.leader() == Some(service.handle.id)
}

async fn replicate_limits(service: &EtcdService) {
    let settings = &service.settings.storage;
    let history = settings.history.unwrap_or(UNCHECKED);
    let quota = settings.quota_bytes.try_into().unwrap_or(UNCHECKED);
    let mut state = service.state.clone();
    loop {
        let current = Some(state.now()).map(|store| (store.history_limit, store.quota));
        if leads(service)
            && current != Some((history, quota))
            && let Err(status) = service.run(Action::Configure { history, quota }).await
        {
            tracing::debug!(%status, "cannot set the history limit and the quota yet");
        }
        host::sleep(CHECK_INTERVAL.start).await;
        let _ = host::timeout(CHECK_INTERVAL.end, state.changed()).await;
    }
}

async fn compact_automatically(service: &EtcdService) {
    let Some(policy) = service.settings.storage.auto_compaction else {
        return;
    };
    // Followers keep a schedule too, so that a change of leader does not postpone a compaction.
    let mut schedule = Schedule::new(policy);
    loop {
        let (now, compacted) = {
            let store = service.state.now();
            (state::revision(&store), store.compacted)
        };
        if let Some(revision) = schedule
            .due(host::now(), now)
            .filter(|due| *due > compacted && leads(service))
        {
            match service.run(Action::Compact { revision }).await {
                Ok(outcome) if outcome.failure == Failure::None => {
                    tracing::info!(revision, "compacted the history")
                }
                // A client has compacted further in the meantime.
                Ok(_) => {}
                Err(status) => {
                    tracing::warn!(
                        revision,
                        "cannot compact the history, and will try again: {}",
                        status.message()
                    );
                    schedule.last = None;
                }
            }
        }
        host::sleep(schedule.interval() / 10).await;
    }
}

/// The times and revisions of automatic compactions.
struct Schedule {
    policy: AutoCompaction,
    /// The store's revision at past times, from the oldest on.
    samples: VecDeque<(Instant, i64)>,
    /// The time at which the last compaction was due.
    last: Option<Instant>,
}

impl Schedule {
    fn new(policy: AutoCompaction) -> Self {
        Self {
            policy,
            samples: VecDeque::new(),
            last: None,
        }
    }

    /// Returns the time between two compactions.
    fn interval(&self) -> Duration {
        match self.policy {
            AutoCompaction::Periodic(period) => {
                period.clamp(Duration::from_millis(100), MAX_PERIODIC_INTERVAL)
            }
            AutoCompaction::Revisions(_) => REVISIONS_INTERVAL,
        }
    }

    /// Notes that the store has `revision` at the time `now`. Returns the revision to compact to, if that is due.
    fn due(&mut self, now: Instant, revision: i64) -> Option<i64> {
        let target = match self.policy {
            AutoCompaction::Revisions(count) => {
                Some(revision.saturating_sub(count)).filter(|target| *target > 1)
            }
            AutoCompaction::Periodic(period) => {
                self.samples.push_back((now, revision));
                let old = self
                    .samples
                    .partition_point(|(time, _)| now - *time >= period);
                self.samples.drain(..old.saturating_sub(1));
                self.samples
                    .front()
                    .filter(|_| old > 0)
                    .map(|(_, revision)| *revision)
            }
        };
        let target =
            target.filter(|_| self.last.is_none_or(|last| now - last >= self.interval()))?;
        self.last = Some(now);
        Some(target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the minute and the revision of each compaction, if the store gains 10 revisions a minute.
    fn compactions(policy: AutoCompaction, minutes: i64) -> Vec<(i64, i64)> {
        let mut schedule = Schedule::new(policy);
        let start = Instant::now();
        let at = |minute: i64| start + Duration::from_secs(60 * minute.unsigned_abs());
        (0..=minutes)
            .filter_map(|minute| Some((minute, schedule.due(at(minute), 10 * minute)?)))
            .collect()
    }

    #[test]
    fn a_schedule_retains_the_period_or_the_revisions() {
        let periodic = |minutes: u64| AutoCompaction::Periodic(Duration::from_secs(60 * minutes));
        assert_eq!(
            compactions(periodic(10), 35),
            [(10, 0), (20, 100), (30, 200)]
        );
        assert_eq!(
            compactions(periodic(180), 300),
            [(180, 0), (240, 600), (300, 1200)]
        );
        assert_eq!(
            compactions(AutoCompaction::Revisions(25), 14),
            [(3, 5), (8, 55), (13, 105)]
        );
    }
}
