//! The leader's view of its followers' progress, taken from the messages that it sends and receives.
//!
//! A follower that gets a snapshot also needs the entries that are written meanwhile, so the leader postpones compaction
//! until the follower has caught up. The leader also drops a repeated snapshot while the previous one may still arrive.
//! The model lets any step be late and any message be lost, so nothing here affects safety, and observations take
//! effect even if their step is rolled back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::value::Set;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The size to which the entries after a snapshot may grow, in bytes, unless twice the state's size is more.
const MIN_RETAINED_BYTES: i64 = 256 << 20;
/// The allowance for the memory that an entry takes besides its command, in bytes.
const ENTRY_OVERHEAD: i64 = 512;
/// The time after which a silent follower counts as down. A follower is silent while it writes a snapshot to disk.
const MAX_SILENCE: Duration = Duration::from_secs(60);
/// The longest time for which a completely sent snapshot is not repeated.
const MAX_INSTALL_TIME: Duration = Duration::from_secs(10);
/// The time within which another snapshot means that a follower keeps falling behind.
const RELAPSE_TIME: Duration = Duration::from_secs(600);
/// The shortest interval between two warnings about one follower.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The extent of a leader's log, as seen from one follower. Sizes are in bytes.
pub struct LogExtent {
    pub snapshot_index: i64,
    pub last_index: i64,
    /// The size of the entries after the snapshot.
    pub retained_bytes: i64,
    /// The size of the state machine in the snapshot.
    pub state_bytes: i64,
    /// `true` if the follower lacks at most half of what compaction retains, which leaves a margin for the next burst.
    pub is_follower_close: bool,
}

/// The progress of the followers in the latest term. Clones share it.
#[derive(Clone, Default)]
pub struct Followers(Arc<Mutex<Table>>);

#[derive(Default)]
struct Table {
    term: i64,
    followers: BTreeMap<i64, Follower>,
}

#[derive(Default)]
struct Follower {
    heard_at: Option<Instant>,
    /// The greatest index that the follower has acknowledged.
    matched: i64,
    /// The last snapshot that was sent to the follower.
    transfer: Option<Transfer>,
    /// `true` while the log is retained for the follower.
    is_catching_up: bool,
    warned_at: Option<Instant>,
}

struct Transfer {
    index: i64,
    started_at: Instant,
    /// The last time at which the link was seen to be sending the snapshot.
    sending_at: Instant,
}

impl Followers {
    /// Records that this server has received a message of `term`.
    pub fn observe_term(&self, term: i64) {
        self.0.lock().enter(term);
    }

    /// Records the response of the member `from`, with the index that it has `matched` unless it is a rejection.
    pub fn observe_response(&self, from: i64, term: i64, matched: Option<i64>) {
        let mut table = self.0.lock();
        if table.enter(term) {
            let follower = table.followers.entry(from).or_default();
            follower.heard_at = Some(host::now());
            follower.matched = follower.matched.max(matched.unwrap_or(0));
        }
    }

    /// Returns `true`, and starts to retain the log, if the snapshot at `index` is to be sent to the member `to`.
    /// `is_sending` is `true` if the link is busy with an earlier snapshot.
    pub fn admit_snapshot(&self, to: i64, term: i64, index: i64, is_sending: bool) -> bool {
        let now = host::now();
        let mut table = self.0.lock();
        table.enter(term);
        let follower = table.followers.entry(to).or_default();

        if let Some(last) = &mut follower.transfer {
            if is_sending {
                last.sending_at = now;
                return false;
            }
            // The follower rejects heartbeats until it has decoded the snapshot, which can take longer than sending it.
            let install_time = (3 * (last.sending_at - last.started_at)).min(MAX_INSTALL_TIME);
            if follower.matched < last.index && now - last.sending_at < install_time {
                return false;
            }
        }

        let last = follower.transfer.replace(Transfer {
            index,
            started_at: now,
            sending_at: now,
        });
        if !std::mem::replace(&mut follower.is_catching_up, true) {
            tracing::info!("sending the snapshot at index {index} to member {to:x}");
            if last.is_some_and(|last| now - last.sending_at < RELAPSE_TIME) {
                follower.warn(to, "it needs another snapshot");
            }
        }
        true
    }

    /// Returns `true` if a follower needs entries that compaction would discard. `measure` receives the
    /// index that the follower has matched.
    pub fn need_log(&self, measure: impl Fn(i64) -> LogExtent) -> bool {
        let mut is_needed = false;
        for (id, follower) in self
            .0
            .lock()
            .followers
            .iter_mut()
            .filter(|(_, follower)| follower.is_catching_up)
        {
            follower.is_catching_up = follower.needs_log(*id, &measure(follower.matched));
            is_needed |= follower.is_catching_up;
        }
        is_needed
    }

    /// Returns the index that the member `id` has acknowledged in `term`, or 0, and the time of its last response.
    pub(crate) fn progress(&self, id: i64, term: i64) -> (i64, Option<Instant>) {
        let table = self.0.lock();
        let follower = table.followers.get(&id).filter(|_| table.term == term);
        follower.map_or((0, None), |follower| (follower.matched, follower.heard_at))
    }

    /// Forgets the members for which `keep` returns `false`.
    pub(crate) fn retain(&self, keep: impl Fn(i64) -> bool) {
        self.0.lock().followers.retain(|id, _| keep(*id));
    }

    /// Returns the time of the last response of the member `id`.
    pub(super) fn heard_at(&self, id: i64) -> Option<Instant> {
        self.0.lock().followers.get(&id)?.heard_at
    }

    /// Returns the member of `candidates` that has acknowledged the most, or `None` if none has acknowledged `index`.
    pub(super) fn most_advanced(&self, candidates: &Set<i64>, index: i64) -> Option<i64> {
        let table = self.0.lock();
        let followers = table.followers.iter();

        // A tie that the id decided would move the leaders of all groups to the same node.
        followers
            .filter(|(id, follower)| candidates.contains(id) && follower.matched >= index)
            .max_by_key(|(_, follower)| (follower.matched, follower.heard_at))
            .map(|(id, _)| *id)
    }
}

impl Table {
    /// Forgets the followers of terms before `term`. Returns `false` if `term` itself is over.
    fn enter(&mut self, term: i64) -> bool {
        if term > self.term {
            *self = Self {
                term,
                followers: BTreeMap::new(),
            };
        }
        term == self.term
    }
}

impl Follower {
    fn needs_log(&mut self, id: i64, log: &LogExtent) -> bool {
        if self.matched >= log.snapshot_index && log.is_follower_close {
            tracing::info!("member {id:x} has caught up");
            return false;
        }

        let limit = MIN_RETAINED_BYTES.max(2 * log.state_bytes);
        let retained = log.retained_bytes + (log.last_index - log.snapshot_index) * ENTRY_OVERHEAD;
        if retained > limit {
            self.warn(
                id,
                &format!(
                    "the log that is retained for it has exceeded {} MiB",
                    limit >> 20
                ),
            );
            return false;
        }

        let now = host::now();
        if self.heard_at.is_none_or(|at| now - at >= MAX_SILENCE) {
            return false;
        }

        // A state on disk can be so large that the memory runs out before the limit is reached.
        if retained > MIN_RETAINED_BYTES {
            let reason = format!(
                "its backlog takes {} MiB of memory, and may grow to {} MiB",
                retained >> 20,
                limit >> 20
            );
            self.warn(id, &reason);
        }
        if self
            .transfer
            .as_ref()
            .is_some_and(|transfer| now - transfer.sending_at >= WARNING_INTERVAL)
        {
            self.warn(id, "it has not caught up within a minute of its snapshot");
        }
        true
    }

    fn warn(&mut self, id: i64, reason: &str) {
        let now = host::now();
        if self.warned_at.is_none_or(|at| now - at >= WARNING_INTERVAL) {
            self.warned_at = Some(now);
            tracing::warn!(
                "member {id:x} keeps falling behind: {reason}; check its network and disk, or write less"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the followers of a leader that has just sent a snapshot.
    fn sending() -> Followers {
        let followers = Followers::default();
        followers.observe_response(2, 1, None);
        assert!(followers.admit_snapshot(2, 1, 0, false));
        followers
    }

    /// Returns `true` if a log with one entry of `size` bytes is retained.
    fn retains(followers: &Followers, size: i64) -> bool {
        followers.need_log(|matched| LogExtent {
            snapshot_index: 0,
            last_index: 1,
            retained_bytes: size,
            state_bytes: 0,
            is_follower_close: matched == 1,
        })
    }

    #[tokio::test(start_paused = true)]
    async fn retention_ends_with_progress_a_new_term_the_limit_or_silence() {
        for (term, matched) in [(1, Some(1)), (2, None)] {
            let followers = sending();
            assert!(retains(&followers, 100));
            followers.observe_response(2, term, matched);
            assert!(!retains(&followers, 100));
        }

        assert!(!retains(&sending(), MIN_RETAINED_BYTES));

        let followers = sending();
        host::sleep(MAX_SILENCE).await;
        assert!(!retains(&followers, 100));
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_that_keeps_falling_behind_is_reported_once_a_minute() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let subscriber = tracing_subscriber::fmt()
            .with_writer(log.reopen().unwrap())
            .finish();
        // With a single dispatcher, another test's thread could disable the warning's call site for all threads.
        let _second = tracing::Dispatch::new(tracing_subscriber::registry());
        let _guard = tracing::subscriber::set_default(subscriber);
        let count = |reason: &str| {
            let text = std::fs::read_to_string(&log).unwrap();
            text.matches(&format!("member 2 keeps falling behind: {reason}"))
                .count()
        };

        let followers = sending();
        assert!(retains(&followers, 100));
        assert_eq!(count(""), 0);

        for expected in [0, 1, 1, 2] {
            host::sleep(WARNING_INTERVAL / 2).await;
            followers.observe_response(2, 1, None);
            assert!(retains(&followers, 100));
            assert_eq!(count("it has not caught up"), expected);
        }

        for (delay, expected) in [(RELAPSE_TIME, 0), (RELAPSE_TIME / 2, 1)] {
            followers.observe_response(2, 1, Some(1));
            assert!(!retains(&followers, 100));
            host::sleep(delay).await;
            assert!(followers.admit_snapshot(2, 1, 1, false));
            assert_eq!(count("it needs another snapshot"), expected);
        }

        assert!(!retains(&sending(), MIN_RETAINED_BYTES));
        assert_eq!(
            count("the log that is retained for it has exceeded 256 MiB"),
            1
        );

        assert!(sending().need_log(|_| LogExtent {
            snapshot_index: 0,
            last_index: 1,
            retained_bytes: 300 << 20,
            state_bytes: 4 << 30,
            is_follower_close: false,
        }));
        assert_eq!(count("its backlog takes 300 MiB of memory"), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_is_repeated_only_after_it_had_time_to_arrive() {
        let followers = Followers::default();
        for (delay, is_sending, is_admitted) in [
            (0, false, true),
            (1, true, false),
            (1, false, false),
            (3, false, true),
        ] {
            host::sleep(Duration::from_secs(delay)).await;
            assert_eq!(followers.admit_snapshot(2, 1, 5, is_sending), is_admitted);
        }
    }
}
