//! The variables of a generated node that are replicated with Paxos, and their recovery.
//!
//! A step can write to only one [`ReplicatedSet`], so variables with the same members share theirs. The node's log stores
//! a set from the time that a `@durable` variable is bound to it. Storing changes neither its channel nor its messages,
//! so its peers may keep theirs in memory, as 0.1.3 does.
//!
//! A crash can leave a step in doubt, and the durable resources that it wrote cannot be opened until the peers report its
//! outcome. Bindings cannot wait, so a node recovers its stored sets before it runs any of them.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use crate::deploy::error::{list, BoxError, Error, Result};
use crate::deploy::node::{BindContext, NodeCore, Target};
use crate::deploy::plan::Plan;
use crate::deploy::stored::fill;
use crate::host::{self, log_warning};
use crate::measure;
use crate::resource::{Replicated, ReplicatedConfig, ReplicatedSet};
use crate::value::{Data, Value};
use crate::wal::Wal;

/// The time between two warnings of a node that waits for the outcome of a step.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// One process's member of a replicated set.
pub(in crate::deploy) struct SetMember {
    set: ReplicatedSet<Value>,
    /// The variables that are bound so far, by their names in the set.
    variables: BTreeMap<String, Target>,
}

impl Plan {
    /// Returns the name of the set that holds the variable of `target`, if that is replicated.
    fn set_name(&self, target: &Target) -> String {
        let members = self.members[target.channel()].iter();
        let declarations: BTreeSet<_> = members
            .map(|process| self.processes[*process].name)
            .collect();
        format!("replicated({})", Vec::from_iter(declarations).join(","))
    }

    /// Returns the [pattern](crate::deploy::stored) of the set of `target`.
    pub(in crate::deploy) fn set_pattern(&self, target: &Target) -> String {
        format!("{}[_]", self.set_name(target))
    }
}

impl NodeCore {
    /// Returns the name in the log of the process's member of the set of `target`.
    fn stored_set_name(&self, target: &Target) -> String {
        let pattern = self.plan.set_pattern(target);
        let id = &self.plan.processes[target.process].id;
        self.qualified(&fill(self.plan.stored_pattern(&pattern), Some(id)))
    }

    /// Returns the channel of the process's member of the set of `target`.
    fn set_channel(&self, target: &Target) -> String {
        self.member_channel(&self.plan.set_name(target), target.process)
    }

    /// Returns the process's member of the set of `target`. The first call recovers it from `wal`, or else creates it.
    fn replicated_set(&self, target: &Target, wal: Option<&Wal>) -> Result<ReplicatedSet<Value>> {
        let channel = self.set_channel(target);
        if let Some(member) = self.resources.lock().replicated.get(&channel) {
            return Ok(member.set.clone());
        }

        // The address book defines the majority, so nodes must not disagree on its entries.
        let members = self.members(target).iter();
        let absent: Vec<_> = members
            .filter(|process| self.placement[**process].is_none())
            .collect();
        if !absent.is_empty() {
            let absent = list(
                absent
                    .into_iter()
                    .map(|process| self.plan.describe(*process)),
            );
            return Err(Error::new(format!(
                "each process that uses a replicated variable needs a node: add {absent} to the cluster"
            )));
        }

        let settings = target.settings(self);
        let default = ReplicatedConfig::default();
        let config = ReplicatedConfig {
            retry: settings.timeout.unwrap_or(default.retry),
            mailbox: self.mailbox_config(&settings),
            ..default
        };
        let Membership {
            id,
            listener,
            peers,
        } = self.join_group(&self.plan.set_name(target), target)?;
        let set = match wal {
            Some(wal) => ReplicatedSet::recover(
                id,
                listener,
                &peers,
                &config,
                wal,
                &self.stored_set_name(target),
            )?,
            None => ReplicatedSet::open_with_peers(id, listener, &peers, &config)?,
        };

        let member = SetMember {
            set: set.clone(),
            variables: BTreeMap::new(),
        };
        self.resources.lock().replicated.insert(channel, member);
        Ok(set)
    }

    /// Adds the variable of `target` to its set. Returns the set, and the log if the variable is stored.
    fn bind_replicated(
        &self,
        target: &Target,
        name: &str,
    ) -> Result<(ReplicatedSet<Value>, Option<Wal>)> {
        // Recovery finds only the sets of these parameters.
        let is_stored =
            self.plan.replicable.iter().any(|other| {
                other.process == target.process && other.parameter == target.parameter
            });
        let wal = is_stored.then(|| self.wal()).transpose()?;

        let set = self.replicated_set(target, None)?;
        if let Some(wal) = &wal {
            set.store(wal, &self.stored_set_name(target))?;
        }

        let mut resources = self.resources.lock();
        let member = resources
            .replicated
            .get_mut(&self.set_channel(target))
            .ok_or_else(|| self.ended())?;
        let previous = member.variables.insert(name.to_owned(), target.clone());
        if let Some(other) = previous.filter(|other| other.channel() != target.channel()) {
            return Err(Error::new(format!(
                "`{}` is also stored as `{name}`: give each a name of its own with `stored_as`",
                other.channel()
            )));
        }
        Ok((set, wal))
    }

    /// Opens the stored sets of all models and shards, and waits until none of their steps is in doubt.
    pub(in crate::deploy) async fn recover_replicated(self: &Arc<Self>) -> Result<()> {
        let mut candidates = Vec::new();
        for core in self.with_descendants() {
            let local = core
                .plan
                .replicable
                .iter()
                .filter(|target| core.is_local(target.process));
            candidates.extend(local.map(|target| (core.clone(), target.clone())));
        }
        if candidates.is_empty() || !host::disk().exists(&self.log_path())? {
            return Ok(());
        }

        // All sets must vote before the node waits for any, because a peer may be waiting for another of them.
        let wal = self.wal()?;
        let mut stored = BTreeSet::from_iter(wal.unclaimed());
        let mut sets = Vec::new();
        for (core, target) in candidates {
            let Some(name) = stored.take(&core.stored_set_name(&target)) else {
                continue;
            };
            let open = || core.replicated_set(&target, Some(&wal));
            let set = match core.shard {
                0 => open()?,
                _ => measure::without_metrics(open)?,
            };
            warn_of_departed_voters(&name, &set);
            sets.push((name, set));
        }

        for (name, set) in sets {
            tokio::select! {
                biased;
                resolved = set.resolve_intent() => resolved?,
                error = wal.failure() => return Err(error.into()),
                never = warn_while_in_doubt(&self.spec().name, &name) => match never {},
            }
        }
        Ok(())
    }

    /// Stops the stored sets of a node that has run. Otherwise a step that waits for a majority would outlive the node,
    /// and keep its port and log from the next start.
    pub(in crate::deploy) fn halt_replicated(self: &Arc<Self>) {
        for core in self.with_descendants() {
            let members = std::mem::take(&mut core.resources.lock().replicated);
            members.values().for_each(|member| member.set.halt());
        }
    }

    /// Warns of each replicated variable that a restart treats otherwise than the model says. Call it after the bindings.
    pub(in crate::deploy) fn check_replicated(self: &Arc<Self>) {
        // Processes and shards have the same variables, and would repeat each warning.
        let mut warnings = BTreeSet::new();
        for core in self.with_descendants() {
            warnings.extend(
                core.resources
                    .lock()
                    .replicated
                    .values()
                    .flat_map(SetMember::warnings),
            );
        }
        warnings.iter().for_each(|warning| log_warning(warning));
    }
}

impl SetMember {
    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for target in self.variables.values() {
            let variable = target.channel();
            match (target.is_durable, self.set.is_durable()) {
                (true, false) => warnings.push(format!(
                    "`{variable}` is `@durable`, but its replicas are only in memory: pass it without an index"
                )),
                (false, true) => warnings.push(format!(
                    "`{variable}` is replicated together with durable state, so no restart resets it: mark it \
                     `@durable`, and verify the model again"
                )),
                (true, true) | (false, false) => {}
            }
        }

        let mut unused = self.set.written_variables();
        unused.retain(|name| !self.variables.contains_key(name));
        if self.set.is_durable() && !unused.is_empty() {
            warnings.push(format!(
                "the log holds replicated variables that no process uses: {}; renamed state starts from its initial \
                 value, so call `.stored_as(NEW, OLD)` on the deployment",
                list(unused)
            ));
        }
        warnings
    }
}

fn warn_of_departed_voters(name: &str, set: &ReplicatedSet<Value>) {
    let departed = set.departed_voters();
    if !departed.is_empty() {
        log_warning(&format!(
            "`{name}` counts the removed processes {} as crashed, and blocks unless the others are a majority: \
             restore the earlier constants",
            list(departed)
        ));
    }
}

async fn warn_while_in_doubt(node: &str, set: &str) -> Infallible {
    loop {
        host::sleep(WARNING_INTERVAL).await;
        log_warning(&format!(
            "the node `{node}` cannot start until a majority of `{set}` reports whether its last step committed: \
             start the other nodes without waiting for this one"
        ));
    }
}

impl<C: Any + Send + Sync, I: Data> BindContext<C, I> {
    /// Returns the process's copy of a plain variable that is replicated with Paxos among all processes that use it.
    /// `initial` must be the same for all of them.
    ///
    /// A `@durable` variable is stored in each node's log, atomically with the other durable writes of its step, and
    /// survives any number of crashes. If a crash leaves such a step in doubt, the node starts only once a majority is
    /// up. Any other variable survives the crash of a minority of these processes.
    ///
    /// One step can write several such variables if the same processes use them. If one of them is stored, all are. The
    /// [setting](Self::settings) `timeout` is the time after which a request is sent again.
    ///
    /// # Errors
    /// Fails if no node of the cluster runs one of the processes, or if the log cannot be opened.
    pub fn replicated<T: Data>(&self, initial: T) -> Result<Replicated<Value, T>, BoxError> {
        let core = &self.node().core;
        let name = core.plan.stored_pattern(self.target.channel());
        let (set, wal) = core.bind_replicated(&self.target, name)?;

        Ok(match wal {
            // Migrations are registered under the variable's name, as if it were not replicated.
            Some(wal) => set.variable_with_types(name, initial, wal.types(name, vec![T::schema()])),
            None => set.variable(name, initial),
        })
    }
}
