//! The detection of a nondeterministic state machine.
//!
//! Each replica keeps digests of its recent outputs and, at intervals, of its state. Every proposal carries some of its
//! origin's digests, which the other replicas compare with their own. So does the origin when it replays its log.
//!
//! One difference does not show which replica is wrong, so the finder only enters a dispute in the log. A replica stops
//! once its disputes leave no majority that could agree with it. One faulty member of three thus stops only itself.
//! Until a dispute is decided, neither side sends a snapshot.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::versions::{Announcement, FORMAT};

/// The number of digests of each kind that a replica keeps.
const RETAINED_DIGESTS: usize = 256;
/// The number of entries whose outputs a report covers.
const REPORTED_ENTRIES: usize = 16;
/// The minimum size of the entries between two digests of the state, as a multiple of the state's size.
const LOG_PER_STATE: u64 = 8;
const MIN_PERIOD_BYTES: u64 = 1024;

/// A replica's versions and latest digests.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    pub version: u32,
    /// Release 0.1.3 omits this field, and ignores it.
    #[serde(default)]
    format: u8,
    /// The first and last index of some entries, and the digest of their outputs.
    outputs: Option<(i64, i64, u64)>,
    /// An index, and the digest of the state after that entry.
    state: Option<(i64, u64)>,
}

impl Report {
    pub(crate) fn announcement(&self) -> Announcement {
        Announcement {
            version: self.version,
            format: self.format,
        }
    }
}

/// The recent digests of one replica, each with its log index.
pub(crate) struct Audit {
    version: u32,
    outputs: VecDeque<(i64, u64)>,
    states: VecDeque<(i64, u64)>,
    /// The last known size of the serialized state.
    pub state_bytes: u64,
}

impl Audit {
    pub(crate) fn new(version: u32, state_bytes: u64) -> Self {
        Self {
            version,
            outputs: VecDeque::new(),
            states: VecDeque::new(),
            state_bytes,
        }
    }

    pub(crate) fn record_outputs(&mut self, index: i64, digest: &Digest) {
        push_bounded(&mut self.outputs, (index, digest.sum));
    }

    pub(crate) fn record_state(&mut self, index: i64, digest: &Digest) {
        push_bounded(&mut self.states, (index, digest.sum));
        self.state_bytes = digest.length;
    }

    /// Returns `true` if the state needs a digest after the entry between the offsets `start` and `end`.
    pub(crate) fn is_state_due(&self, start: i64, end: i64) -> bool {
        // With powers of two, replicas whose states differ in size still have some indices in common.
        let period = (LOG_PER_STATE * self.state_bytes)
            .max(MIN_PERIOD_BYTES)
            .next_power_of_two();
        start.cast_unsigned() / period != end.cast_unsigned() / period
    }

    pub(crate) fn report(&self) -> Report {
        let first = self
            .outputs
            .get(self.outputs.len().saturating_sub(REPORTED_ENTRIES));
        let range = first.zip(self.outputs.back());
        Report {
            version: self.version,
            format: FORMAT,
            outputs: range.map(|((first, _), (last, _))| (*first, *last, self.sum(*first, *last))),
            state: self.states.back().copied(),
        }
    }

    /// Describes the difference between `report` and this replica's digests, or returns `None` if none is known.
    pub(crate) fn difference(&self, report: &Report) -> Option<String> {
        if report.version != self.version {
            return None;
        }

        let (oldest, _) = self.outputs.front()?;
        let (first, last, sum) = report.outputs?;
        if *oldest <= first && self.sum(first, last) != sum {
            return Some(format!(
                "different outputs for the log entries {first} to {last}"
            ));
        }

        let (index, theirs) = report.state?;
        let (_, ours) = self.states.iter().rfind(|(at, _)| *at == index)?;
        (*ours != theirs).then(|| format!("different states after log entry {index}"))
    }

    fn sum(&self, first: i64, last: i64) -> u64 {
        let recent = self
            .outputs
            .iter()
            .rev()
            .take_while(|(index, _)| *index >= first);
        recent
            .filter(|(index, _)| *index <= last)
            .fold(0, |sum, (_, digest)| sum.rotate_left(1) ^ digest)
    }
}

fn push_bounded(digests: &mut VecDeque<(i64, u64)>, digest: (i64, u64)) {
    if digests.len() == RETAINED_DIGESTS {
        digests.pop_front();
    }
    digests.push_back(digest);
}
