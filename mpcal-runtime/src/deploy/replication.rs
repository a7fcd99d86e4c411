//! Bindings for variables that live on several nodes: CRDT replicas and variables replicated with Paxos.
//!
//! The *members* of such a variable are the processes whose parameters over it the program binds. Each member has a
//! copy and a channel of its own on its node's port, so the placement of the processes does not affect the protocol.

mod paxos;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

pub(super) use self::paxos::{SET_PREFIX, SetMember};
use super::error::{BoxError, Error, Result};
use super::node::{BindContext, NodeCore, Target, addresses};
use crate::host::{Address, Listener};
use crate::resource::{Crdt, CrdtConfig, Peers, Replica};
use crate::value::{Data, Value};

/// One member's connection to the others.
struct Membership {
    id: Value,
    listener: Listener,
    peers: Peers<Value>,
}

impl NodeCore {
    /// Returns the positions of the processes whose parameters over the variable of `target` the program binds.
    pub(super) fn members(&self, target: &Target) -> &BTreeSet<usize> {
        self.plan
            .members
            .get(target.channel())
            .expect("the survey has recorded each bound parameter")
    }

    /// Fails if a member of an open set shares the variable of `target`, because the nodes would disagree on its replicas.
    pub(super) fn require_fixed_members(&self, target: &Target) -> Result<()> {
        let is_open = self
            .members(target)
            .iter()
            .any(|process| self.plan.is_member(*process));
        match target.variable.filter(|_| is_open) {
            Some(variable) => Err(Error::new(format!(
                "the members of an open set cannot be replicas of `{variable}`: let them send messages to fixed processes"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the name of the channel on which `process` takes part in `group`.
    fn member_channel(&self, group: &str, process: usize) -> String {
        format!("{group}[{}]", self.plan.processes[process].id)
    }

    /// Opens the channel of the process of `target` in `group`, with an address book that follows the cluster.
    fn join_group(&self, group: &str, target: &Target) -> Result<Membership> {
        self.require_fixed_members(target)?;

        let route = |process: &usize| {
            let channel = self.route(&self.member_channel(group, *process));
            (
                self.plan.processes[*process].id.clone(),
                (*process, channel),
            )
        };
        let routes: BTreeMap<_, _> = self.members(target).iter().map(route).collect();
        let peers = Peers::new();
        let book = peers.clone();
        let update = move |addresses: &[Option<Address>]| {
            for (id, (process, channel)) in &routes {
                match addresses[*process].as_ref().map(channel) {
                    address if address == book.get(id) => {}
                    Some(address) => drop(book.insert(id.clone(), address)),
                    None => drop(book.remove(id)),
                }
            }
        };
        update(&addresses(&self.cluster.nodes, &self.placement));
        self.resources.lock().address_books.push(Box::new(update));
        let listener = self.listener(&self.member_channel(group, target.process))?;
        Ok(Membership {
            id: self.plan.processes[target.process].id.clone(),
            listener,
            peers,
        })
    }

    fn crdt_config(&self, target: &Target) -> CrdtConfig {
        let settings = target.settings(self);
        let default = CrdtConfig::default();
        CrdtConfig {
            retry: settings.timeout.unwrap_or(default.retry),
            mailbox: self.mailbox_config(&settings),
            ..default
        }
    }

    /// Returns the replica of the process of `target`. The log stores it as `stored`, unless that is `None`.
    fn replica<C: Crdt>(&self, target: &Target, stored: Option<&str>) -> Result<Replica<C>> {
        let group = target.channel();
        self.shared(
            &format!("the replica {}", self.member_channel(group, target.process)),
            || {
                let Membership {
                    id,
                    listener,
                    peers,
                } = self.join_group(group, target)?;
                let config = self.crdt_config(target);
                let Some(stored) = stored else {
                    return Ok(Replica::open_with_peers(
                        id,
                        Some(listener),
                        &peers,
                        &config,
                    )?);
                };
                let wal = self.wal()?;
                let name = self.stored_name(stored, Some(&id))?;
                Ok(Replica::durable_with_peers(
                    id,
                    Some(listener),
                    &peers,
                    &config,
                    &wal,
                    &name,
                )?)
            },
        )
    }
}

impl<C: Any + Send + Sync, I: Data> BindContext<C, I> {
    /// Returns the process's replica of the CRDT `T`, which is kept in memory. It starts empty, and exchanges updates
    /// with the replicas of all other processes that use the parameter's variable.
    ///
    /// The [setting](Self::settings) `timeout` is the time after which an unacknowledged update is sent again.
    ///
    /// # Errors
    /// Fails if the process already has a replica of another type for the variable.
    pub fn replica<T: Crdt>(&self) -> Result<Replica<T>, BoxError> {
        Ok(self.node().core.replica(&self.target, None)?)
    }

    /// Returns a [replica](Self::replica) that the node's log stores under `name`. In a name such as `carts[_]`, the
    /// process's id replaces `_`, so that several processes can share a node.
    ///
    /// # Errors
    /// Fails if the log cannot be opened, or if it holds other data under the name.
    pub fn durable_replica<T: Crdt>(&self, name: &str) -> Result<Replica<T>, BoxError> {
        Ok(self.node().core.replica(&self.target, Some(name))?)
    }
}
