//! A handle to a running server: read access to its Raft state, and the inputs for operator requests.

use std::collections::BTreeSet;

use mpcal_runtime::resource::{Durable, DurableLog, InputSender, Shared};
use mpcal_runtime::value::Seq;

use crate::raft::{Entry, Machine, Snapshot, Wish, NOBODY};
use crate::wire::Status;

/// A cloneable handle for inspecting a running server and sending it administrative requests: leadership transfers and
/// membership changes.
#[derive(Clone)]
pub struct Handle {
    /// The server's id.
    pub id: i64,
    /// The channel for asking the server to hand its leadership to another server. Only a leader acts on the request.
    pub transfer: InputSender<bool>,
    /// The channel for asking the server to add a server to the cluster or to remove one. Only a leader acts on the
    /// request.
    pub change: InputSender<Wish>,
    pub(crate) leader: Shared<i64>,
    pub(crate) term: Durable<i64>,
    pub(crate) vote: Durable<i64>,
    pub(crate) log: DurableLog<Entry>,
    pub(crate) snapshot: Durable<Snapshot>,
    pub(crate) machine: Shared<Machine>,
}

impl Handle {
    /// Returns the id of the current leader, or `None` if this server knows of no leader.
    #[must_use]
    pub fn leader(&self) -> Option<i64> {
        Some(self.leader.load()).filter(|leader| *leader != NOBODY)
    }

    /// Returns the server's current term.
    #[must_use]
    pub fn term(&self) -> i64 {
        self.term.load()
    }

    /// Returns the candidate that the server voted for in its current term, if any.
    #[must_use]
    pub fn vote(&self) -> Option<i64> {
        Some(self.vote.load()).filter(|vote| *vote != NOBODY)
    }

    /// Returns the server's state machine, which reflects all entries applied so far.
    #[must_use]
    pub fn machine(&self) -> &Shared<Machine> {
        &self.machine
    }

    /// Returns the server's snapshot and log. The two are not read atomically, and may not be durable yet.
    #[must_use]
    pub fn log(&self) -> (Snapshot, Seq<Entry>) {
        (self.snapshot.load(), self.log.load())
    }

    /// Returns the server's status. The fields are not read atomically.
    #[must_use]
    pub fn status(&self) -> Status {
        let (snapshot, log) = self.log();
        let members = log.iter().last().map_or(&snapshot.members, |entry| &entry.members);
        Status {
            server: self.id,
            leader: self.leader(),
            term: self.term(),
            last: snapshot.from + log.len() as i64,
            snapshot: snapshot.index,
            members: members.iter().copied().collect::<BTreeSet<_>>(),
        }
    }
}
