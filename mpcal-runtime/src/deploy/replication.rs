//! Bindings for variables that live on several nodes: CRDT replicas and variables replicated with Paxos.
//!
//! The *members* of such a variable are the processes whose parameters over it the program binds. Each member has a
//! copy and a channel of its own on its node's port, so the placement of the processes does not affect the protocol.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

use super::error::{list, BoxError, Error, Result};
use super::node::{addresses, BindContext, NodeCore, Target};
use crate::host::{Address, Listener};
use crate::resource::{
    Crdt, CrdtConfig, Peers, Replica, Replicated, ReplicatedConfig, ReplicatedSet,
};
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

    /// Returns the process's member of the set that holds the variable of `target`.
    fn replicated_set(&self, target: &Target) -> Result<ReplicatedSet<Value>> {
        let members = self.members(target);
        // A step can write to only one set, so variables with the same members share theirs.
        let declarations: BTreeSet<_> = members
            .iter()
            .map(|process| self.plan.processes[*process].name)
            .collect();
        let group = format!("replicated({})", Vec::from_iter(declarations).join(","));
        self.shared(&format!("the set {}", self.member_channel(&group, target.process)), || {
            // The address book defines the majority, so nodes must not disagree on its entries.
            let absent: Vec<_> = members.iter().filter(|process| self.placement[**process].is_none()).collect();
            if !absent.is_empty() {
                let absent = list(absent.into_iter().map(|process| self.plan.describe(*process)));
                return Err(Error::new(format!(
                    "each process that uses a replicated variable needs a node: add {absent} to the cluster"
                )));
            }
            let settings = target.settings(self);
            let default = ReplicatedConfig::default();
            let retry = settings.timeout.unwrap_or(default.retry);
            let config = ReplicatedConfig { retry, mailbox: self.mailbox_config(&settings), ..default };
            let Membership { id, listener, peers } = self.join_group(&group, target)?;
            Ok(ReplicatedSet::open_with_peers(id, listener, &peers, &config)?)
        })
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

    /// Returns the process's copy of a plain variable that is replicated with Paxos among all processes that use it.
    /// `initial` must be the same for all of them.
    ///
    /// The copies are kept in memory, so the value survives the crash of a minority of these processes. One step can
    /// write several such variables if the same processes use them. The [setting](Self::settings) `timeout` is the time
    /// after which a request is sent again.
    ///
    /// # Errors
    /// Fails if no node of the cluster runs one of the processes.
    pub fn replicated<T: Data>(&self, initial: T) -> Result<Replicated<Value, T>, BoxError> {
        Ok(self
            .node()
            .core
            .replicated_set(&self.target)?
            .variable(self.target.channel(), initial))
    }
}
