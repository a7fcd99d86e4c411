//! A replica's view of its group.

use std::collections::BTreeMap;

use super::Replica;
use crate::ledger::Member;
use crate::model::NOBODY;

/// A replica's own view of its group, which may be outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The id of this node.
    pub id: u64,
    /// The id of the leader, or `None` if the replica knows none or has stopped.
    pub leader: Option<u64>,
    /// The founders that have yet to confirm that this empty replica is new. It founds no group until they have, or until
    /// it restarts with [`Config::assume_new`](crate::Config::assume_new).
    pub awaited_founders: Vec<u64>,
    /// The current Raft term.
    pub term: u64,
    /// The index of the last applied log entry. An entry can hold many commands.
    pub applied_index: u64,
    /// The index of the last entry in the replica's snapshot, or 0 if it has none.
    pub snapshot_index: u64,
    /// The reason why the last attempt to write, download or load a snapshot has failed, or `None` if it succeeded.
    /// The replica keeps its log, which grows, and tries again.
    pub snapshot_error: Option<String>,
    /// The members as of `applied_index`, by id.
    pub members: BTreeMap<u64, Member>,
    /// The highest [`VERSION`](crate::StateMachine::VERSION) that all members support, or `None` until it is known.
    pub version: Option<u32>,
    /// The first sign since this replica's start that the same commands had different results on two replicas.
    pub divergence: Option<String>,
}

impl<S> Replica<S> {
    /// Returns the replica's view of its group, without contacting a peer.
    #[must_use]
    pub fn status(&self) -> Status {
        let group = &self.group;
        let progress = group.progress.borrow().clone();
        let leader = group.leader.load();
        let has_leader = leader != NOBODY && group.check_running().is_ok();
        let may_wait = group.storage.is_empty() && group.check_running().is_ok();
        let awaited = group
            .awaited_founders
            .ids()
            .into_iter()
            .filter(|_| may_wait);

        Status {
            id: group.settings.id.cast_unsigned(),
            leader: has_leader.then_some(leader.cast_unsigned()),
            awaited_founders: awaited.map(i64::cast_unsigned).collect(),
            term: group.storage.term.load().cast_unsigned(),
            applied_index: progress.applied.cast_unsigned(),
            snapshot_index: group.storage.snapshot.load().index.cast_unsigned(),
            snapshot_error: group.snapshots.error.lock().clone(),
            members: progress.membership.members.clone(),
            version: progress.membership.versions.agreed(),
            divergence: progress.divergence.as_deref().map(str::to_owned),
        }
    }
}
