//! A CRDT replica's entries in the step log: its merges, and the hashes that show what a crash has undone.
//!
//! A replica does not know its node, so it takes the step log from the first critical section that accesses it.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use mpcal_values::steps::{Cause, Digest, ReplicaVersion};
use serde::Serialize;

use crate::base::encoding::encode;
use crate::step_log::StepLog;
use crate::txn::section::Section;

/// The number of events that a replica remembers until a critical section first accesses it.
const MAX_PENDING: usize = 8192;

/// An entry of the step log that belongs to no step.
pub(super) enum ReplicaEvent {
    /// The peer's state, and the state after the merge.
    Merge(ReplicaVersion, ReplicaVersion),
    Digest(Digest),
}

impl ReplicaEvent {
    /// Returns the event that says that the version `state` is `whole`.
    pub(super) fn digest(state: ReplicaVersion, whole: &impl Serialize) -> Self {
        Self::Digest(Digest {
            state,
            hash: BuildHasherDefault::<DefaultHasher>::new().hash_one(encode(whole)),
        })
    }
}

/// The destination of a replica's events.
pub(super) enum ReplicaLog {
    /// No section has accessed the replica yet.
    Pending(Vec<ReplicaEvent>),
    Enabled(StepLog),
    Disabled,
}

impl ReplicaLog {
    /// Records the result of `event`, which is called only if it may be needed.
    pub(super) fn record(&mut self, event: impl FnOnce() -> ReplicaEvent) {
        match self {
            Self::Pending(events) if events.len() < MAX_PENDING => events.push(event()),
            Self::Enabled(log) => match event() {
                ReplicaEvent::Merge(from, to) => log.merge(from, to),
                ReplicaEvent::Digest(digest) => log.digest(digest),
            },
            Self::Pending(_) | Self::Disabled => {}
        }
    }

    /// Records that a read or write of `section` finds the replica in this `state`.
    pub(super) fn record_access(
        &mut self,
        section: &mut Section,
        is_write: bool,
        state: ReplicaVersion,
    ) {
        let Some(recorder) = section.recorder() else {
            if let Self::Pending(_) = self {
                *self = Self::Disabled;
            }
            return;
        };
        if !matches!(self, Self::Enabled(_))
            && let Self::Pending(events) =
                std::mem::replace(self, Self::Enabled(recorder.log().clone()))
        {
            events.into_iter().for_each(|event| self.record(|| event));
        }
        recorder.cause(is_write, |access| Cause::Replica(access, state));
    }
}
