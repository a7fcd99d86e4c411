//! Changes of a group's members and of its leader.
//!
//! The model drops a request that it cannot perform, so each is repeated until its effect shows. A request names the
//! configuration that it was checked against, and applies to no other.

use mpcal_runtime::host;
use mpcal_runtime::value::Str;

use super::Replica;
use crate::config::{parse_address, server_id};
use crate::error::{Error, Result};
use crate::ledger::{Member, Membership};
use crate::model::{Order, ADD_LEARNER, MOVE_LEADER, PROMOTE, REMOVE};

impl<S> Replica<S> {
    /// Adds the node `id` as a [learner](Self::add_learner), and [promotes](Self::promote) it once it has caught up.
    /// Start the node first, with [`Config::joining`](crate::Config::joining).
    ///
    /// # Errors
    /// Fails like those two methods. After a timeout the node may be a learner, and the call can be repeated.
    pub async fn add_voter(&self, id: u64, address: impl ToString) -> Result<()> {
        self.add_learner(id, address).await?;
        self.promote(id).await
    }

    /// Adds the node `id` as a learner, which serves all calls but does not vote. Does nothing if the node is already a
    /// member with that address.
    ///
    /// # Errors
    /// Fails if the id or the address is invalid or in use, if the id was ever removed, or if the call times out.
    pub async fn add_learner(&self, id: u64, address: impl ToString) -> Result<()> {
        let address = parse_address(&address.to_string())?.to_string();
        if self.group.settings.addresses.is_empty() {
            return Err(Error::Invalid(
                "this node has no address: restart it with `Config::member`".to_owned(),
            ));
        }

        let is_done = |now: &Membership| {
            if now.removed.contains(&id) {
                return Err(Error::Invalid(format!(
                    "node {id} was removed, and an id cannot be reused: choose a new one"
                )));
            }
            for (other, member) in &now.members {
                if (*other == id) != (member.address == address) {
                    return Err(Error::Invalid(format!(
                        "node {other} is already a member, at {}: remove it, or choose another id and address",
                        member.address
                    )));
                }
            }
            Ok(now.members.contains_key(&id))
        };
        self.reconfigure(ADD_LEARNER, id, &address, is_done).await
    }

    /// Makes the learner `id` a voter once it has caught up. Does nothing if it is a voter.
    ///
    /// # Errors
    /// Fails if the node is not a member, and times out if it does not catch up.
    pub async fn promote(&self, id: u64) -> Result<()> {
        self.reconfigure(PROMOTE, id, "", |now| Ok(member(now, id)?.is_voter))
            .await
    }

    /// Removes the member `id`, which may be the leader or this node. Its replica stops with [`Error::Removed`], unless
    /// no leader ever reached it. Does nothing if the member has already been removed.
    ///
    /// # Errors
    /// Fails if the node was never a member or is the only voter. Times out unless a majority of the remaining voters
    /// responds.
    pub async fn remove(&self, id: u64) -> Result<()> {
        let is_done = |now: &Membership| {
            if now.removed.contains(&id) {
                return Ok(true);
            }
            let voter_count = now
                .members
                .values()
                .filter(|member| member.is_voter)
                .count();
            if member(now, id)?.is_voter && voter_count == 1 {
                return Err(Error::Invalid(format!(
                    "node {id} is the only voter: add another first"
                )));
            }
            Ok(false)
        };

        let result = self.reconfigure(REMOVE, id, "", is_done).await;
        let is_own = id == self.group.settings.id.cast_unsigned();
        if is_own && result == Err(Error::Removed) {
            return Ok(());
        }
        result
    }

    /// Makes the voter `id` the leader.
    ///
    /// # Errors
    /// Fails if the node is not a voter, and times out if it does not take over.
    pub async fn transfer_leadership(&self, id: u64) -> Result<()> {
        let is_done = |now: &Membership| {
            if !member(now, id)?.is_voter {
                return Err(Error::Invalid(format!(
                    "node {id} is a learner: promote it first"
                )));
            }
            Ok(self.group.leader.load().cast_unsigned() == id)
        };
        self.reconfigure(MOVE_LEADER, id, "", is_done).await
    }

    /// Repeats an operation on the member `id` until `is_done` returns `true` or fails.
    async fn reconfigure(
        &self,
        operation: Str,
        id: u64,
        address: &str,
        is_done: impl Fn(&Membership) -> Result<bool>,
    ) -> Result<()> {
        let server = server_id(id)?;
        let group = &self.group;

        // A leader takes no requests while it attempts a transfer, so leave it time between attempts.
        let timeout = group.settings.election_timeout;
        let interval = if operation == MOVE_LEADER {
            4 * timeout
        } else {
            timeout / 5
        };

        let repeat = async {
            loop {
                self.requests.read_barrier().await?;
                let leader = group.leader.load();
                let membership = group.progress.borrow().membership.clone();
                if is_done(&membership)? {
                    return Ok(());
                }

                let base = membership.index;
                let _ = self.orders.try_send(Order {
                    operation: operation.clone(),
                    server,
                    details: address.into(),
                    base,
                });
                tokio::select! {
                    biased;
                    _ = group.progressed(|now| now.membership.index != base) => {}
                    _ = host::timeout(interval, group.leader_changed(leader)) => {}
                }
            }
        };
        group.call(repeat).await
    }
}

fn member(membership: &Membership, id: u64) -> Result<&Member> {
    membership
        .members
        .get(&id)
        .ok_or_else(|| Error::Invalid(format!("node {id} is not a member")))
}
