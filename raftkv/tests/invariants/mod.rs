//! Raft's safety invariants, evaluated in Rust over the running servers of a simulation.
//!
//! A crashed server counts with its last state until it restarts, because its peers cannot tell it from a slow server.
//! Each put writes a unique value, which identifies the put.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_runtime::value::Seq;
use raftkv::cluster::Handle;
use raftkv::raft::{Action, Blob, Entry, Snapshot, Store};

/// A global view of all servers, with the history that the invariants need.
#[derive(Default)]
pub struct Observer {
    /// The handle of each server's latest incarnation, by server id.
    pub servers: BTreeMap<i64, Handle>,
    /// The values that have been returned to clients.
    pub acknowledged: BTreeSet<Blob>,
    /// The leader of each term so far.
    leaders: BTreeMap<i64, i64>,
    /// The earliest revision at which each value was observed in a store.
    revisions: BTreeMap<Blob, i64>,
    /// Each server's log end and store revision at the previous check, so that an unchanged state is not checked again.
    checked: Vec<((i64, i64), i64)>,
}

/// A copy of one server's state.
struct Replica {
    id: i64,
    snapshot: Snapshot,
    log: Seq<Entry>,
    store: Store,
}

fn revision(store: &Store) -> i64 {
    store.compacted + store.history.len() as i64
}

impl Replica {
    fn of(server: &Handle) -> Self {
        let (snapshot, log) = server.entries();
        Self {
            id: server.id,
            snapshot,
            log,
            store: server.state_machine().load().store,
        }
    }

    /// Returns the term and index of the last entry, which voters compare in an election.
    fn end(&self) -> (i64, i64) {
        let length = self.log.len() as i64;
        (
            self.log
                .at(length)
                .map_or(self.snapshot.term, |entry| entry.term),
            self.snapshot.from + length,
        )
    }

    /// Returns `true` if the snapshot or the log contains the put of the value `put`, which created revision `made`.
    fn contains_put(&self, put: &Blob, made: i64) -> bool {
        let mut actions = self
            .log
            .iter()
            .flat_map(|entry| entry.request.command.then.iter());
        made <= revision(&self.snapshot.machine.store)
            || actions.any(|action| matches!(action, Action::Put { value, .. } if value == put))
    }
}

impl Observer {
    /// Checks that no term has two leaders, even at different times.
    pub fn election_safety(&mut self) -> Result<(), String> {
        for server in self
            .servers
            .values()
            .filter(|server| server.leader() == Some(server.id))
        {
            let leader = *self.leaders.entry(server.term()).or_insert(server.id);
            if leader != server.id {
                return Err(format!(
                    "{leader} and {} lead term {}",
                    server.id,
                    server.term()
                ));
            }
        }
        Ok(())
    }

    /// Checks that no other server could win the latest term that had a leader: the servers still free to vote in that
    /// term are not a quorum.
    pub fn votes_stand(&self, server_count: usize) -> Result<(), String> {
        let Some((&term, &leader)) = self.leaders.last_key_value() else {
            return Ok(());
        };
        let is_free = |voter: &&Handle| {
            voter.term() < term || voter.term() == term && voter.vote() != Some(leader)
        };
        if 2 * self.servers.values().filter(is_free).count() > server_count {
            return Err(format!(
                "{leader} has won term {term}, and a quorum could vote for another server in it"
            ));
        }
        Ok(())
    }

    /// Checks that every server that could win an election has every value that was applied to a store or returned to a
    /// client.
    pub fn nothing_can_be_undone(&mut self, server_count: usize) -> Result<(), String> {
        let replicas: Vec<_> = self.servers.values().map(Replica::of).collect();
        let now: Vec<_> = replicas
            .iter()
            .map(|replica| (replica.end(), revision(&replica.store)))
            .collect();
        if now == self.checked {
            return Ok(());
        }
        self.checked = now;
        #[allow(clippy::mutable_key_type, reason = "a value's bytes never change")]
        let mut settled = self.acknowledged.clone();
        for (_, content) in replicas
            .iter()
            .flat_map(|replica| replica.store.keys.iter())
        {
            let made = self
                .revisions
                .entry(content.value.clone())
                .or_insert(content.modified);
            *made = content.modified.min(*made);
            settled.insert(content.value.clone());
        }
        // A server that has never started has an empty log, and would vote for any candidate.
        let votes = |candidate: &Replica| {
            server_count
                - replicas
                    .iter()
                    .filter(|voter| voter.end() > candidate.end())
                    .count()
        };
        for candidate in replicas
            .iter()
            .filter(|candidate| 2 * votes(candidate) > server_count)
        {
            let lacks = |value: &&Blob| {
                self.revisions
                    .get(*value)
                    .is_some_and(|made| !candidate.contains_put(value, *made))
            };
            if let Some(value) = settled.iter().find(lacks) {
                return Err(format!(
                    "{} could be elected without the put of {value:?}",
                    candidate.id
                ));
            }
        }
        Ok(())
    }
}
