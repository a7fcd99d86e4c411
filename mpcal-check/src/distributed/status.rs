//! The messages that every process broadcasts. All processes combine them in the same way, so they reach the same
//! decisions without a coordinator.

use serde::{Deserialize, Serialize};

use crate::model::fingerprint::Fingerprint;
use crate::model::system::Failure;
use crate::store::visited::VisitedEntry;

/// The counts of one process, or their sums.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Counts {
    pub(super) generated: u64,
    /// The number of entries in the visited set, including those of states that a constraint excludes.
    pub(super) visited: u64,
    pub(super) excluded: u64,
}

impl Counts {
    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            generated: self.generated + other.generated,
            visited: self.visited + other.visited,
            excluded: self.excluded + other.excluded,
        }
    }

    pub(super) fn distinct(self) -> u64 {
        self.visited.saturating_sub(self.excluded)
    }
}

/// A state in which a process has found a violation or an error. The search reports the least one of its level, so the
/// result does not depend on the number of processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Violation {
    /// The precedence of the kind of failure. A violated action property comes last, because its trace is longer.
    rank: u8,
    /// The text of the failure, or `None` for a deadlock.
    pub(super) message: Option<String>,
    /// The state's entry without a parent.
    pub(super) entry: u128,
}

impl Violation {
    pub(super) fn new(key: Fingerprint, failure: Option<&Failure>) -> Self {
        let rank = match failure {
            Some(Failure::Invariant(_)) => 0,
            Some(Failure::Evaluation(..)) => 1,
            Some(Failure::Step(_)) => 2,
            None => 3,
            Some(Failure::Property(..)) => 4,
        };
        Self {
            rank,
            message: failure.map(Failure::to_string),
            entry: VisitedEntry::new(key, None).0,
        }
    }

    pub(super) fn least(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        one.into_iter().chain(other).min()
    }
}

/// The reason why a process ends the search early. The greatest one is reported.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Stop {
    /// The time or the number of states has reached its limit.
    Limit,
    /// Memory is running out, or an evaluation was abandoned.
    Reason(String),
    Interrupt,
    /// A periodic liveness check has an outcome.
    Liveness,
}

/// The condition of one process at the end of a round, or of all processes. It does not include what they have
/// received in that round.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Status {
    pub(super) counts: Counts,
    /// The number of unexplored states in the current level.
    pub(super) left: u64,
    /// The number of states in the next level, and of successors on their way to it.
    pub(super) queued: u64,
    /// `true` if a state of this round satisfies the constraints.
    pub(super) has_admitted: bool,
    pub(super) violation: Option<Violation>,
    pub(super) stop: Option<Stop>,
    pub(super) is_checkpoint_due: bool,
}

impl Status {
    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            counts: self.counts.plus(other.counts),
            left: self.left + other.left,
            queued: self.queued + other.queued,
            has_admitted: self.has_admitted || other.has_admitted,
            violation: Violation::least(self.violation, other.violation),
            stop: self.stop.max(other.stop),
            is_checkpoint_due: self.is_checkpoint_due || other.is_checkpoint_due,
        }
    }
}

/// The results of one process, or of all, for a checkpoint or for the report.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Summary {
    pub(super) counts: Counts,
    pub(super) taken: Vec<(String, String, u64)>,
    /// The system's [findings](super::system::Distributable::findings).
    pub(super) findings: Vec<u8>,
    pub(super) sent_states: u64,
    pub(super) sent_bytes: u64,
    pub(super) visited_bytes: u64,
}
