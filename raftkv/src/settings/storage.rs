//! The settings of the key-value store.

use std::time::Duration;

/// The retention and quota of the store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StorageSettings {
    /// The minimum number of past revisions to retain, or `None` to retain all until they are compacted.
    pub history: Option<i64>,
    /// The policy by which the leader compacts the history, if any.
    pub auto_compaction: Option<AutoCompaction>,
    /// The size of the store, in bytes, above which the `NOSPACE` alarm is raised.
    pub quota_bytes: u64,
    /// The interval at which the leader compares the members' keys, or `None` to never compare them.
    pub corruption_check_interval: Option<Duration>,
}

/// A policy for compacting the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AutoCompaction {
    /// Retains the revisions of this period.
    Periodic(Duration),
    /// Retains this number of revisions.
    Revisions(i64),
}

impl Default for StorageSettings {
    fn default() -> Self {
        Self {
            history: None,
            auto_compaction: None,
            quota_bytes: 2 << 30,
            corruption_check_interval: Some(Duration::from_secs(300)),
        }
    }
}
