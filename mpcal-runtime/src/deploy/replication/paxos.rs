//! The variables of a generated node that are replicated with Paxos, and their recovery.
//!
//! A step can write to only one [`ReplicatedSet`], so variables with the same members share theirs. The
//! node's log stores a set whose variables are `@durable`. Storing changes neither its channel nor its messages.
//!
//! A crash can leave a step in doubt, and the durable resources that it wrote cannot be opened until the peers report its
//! outcome. Bindings cannot wait, so a node recovers its stored sets before it runs any of them.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use crate::deploy::error::{BoxError, Error, Result, list};
use crate::deploy::identity;
use crate::deploy::node::{BindContext, NodeCore, Target};
use crate::deploy::plan::Plan;
use crate::deploy::stored::fill;
use crate::host::{self, log_warning};
use crate::measure;
use crate::resource::{Replicated, ReplicatedConfig, ReplicatedSet};
use crate::value::{Data, Value};
use crate::wal::Wal;

/// The start of the default name of a set.
pub(in crate::deploy) const SET_PREFIX: &str = "replicated(";

/// The time between two warnings of a node that waits for the outcome of a step.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// One process's member of a replicated set.
#[derive(Clone)]
pub(in crate::deploy) struct SetMember {
    /// The parameter for which the set was opened.
    target: Target,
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
        format!("{SET_PREFIX}{})", Vec::from_iter(declarations).join(","))
    }

    /// Returns the [pattern](crate::deploy::stored) of the set of `target`.
    pub(in crate::deploy) fn set_pattern(&self, target: &Target) -> String {
        format!("{}[_]", self.set_name(target))
    }

    /// Returns `true` if the log can store the variable of `target`. Recovery finds only the sets of such parameters.
    fn is_storable(&self, target: &Target) -> bool {
        let mut replicable = self.replicable.iter();
        replicable
            .any(|other| other.process == target.process && other.parameter == target.parameter)
    }

    /// Describes how to abandon the stored set of `target`.
    fn reset_advice(&self, target: &Target) -> String {
        let pattern = self.set_pattern(target);
        let stored = self.stored_pattern(&pattern).trim_end_matches("[_]");
        format!("`.stored_as({pattern:?}, \"NEW_NAME[_]\")` and `discard = [{stored:?}]`")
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
            target: target.clone(),
            set: set.clone(),
            variables: BTreeMap::new(),
        };
        self.resources.lock().replicated.insert(channel, member);
        Ok(set)
    }

    /// Adds the variable of `target` to its set as `name`, and returns the set.
    fn bind_replicated(&self, target: &Target, name: &str) -> Result<ReplicatedSet<Value>> {
        let set = self.replicated_set(target, None)?;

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
        Ok(set)
    }

    /// Opens the stored sets of all models and shards, and waits until none of their steps is in doubt.
    pub(in crate::deploy) async fn recover_replicated(
        self: &Arc<Self>,
        limit: Option<Duration>,
    ) -> Result<()> {
        let mut candidates = Vec::new();
        for core in self.with_descendants() {
            let local = core
                .plan
                .replicable
                .iter()
                .filter(|target| core.is_local(target.process));
            candidates.extend(local.map(|target| (core.clone(), target.clone())));
        }
        let Some(wal) = self.opened_wal() else {
            return Ok(());
        };

        // A vote from an old copy of the log could undo a decision, so the node's identity comes first.
        let mut stored = BTreeSet::from_iter(wal.unclaimed());
        let is_stored =
            |(core, target): &(Arc<Self>, Target)| stored.contains(&core.stored_set_name(target));
        if candidates.iter().any(is_stored) {
            identity::establish(self, limit).await?;
        }

        // All sets must vote before the node waits for any, because a peer may be waiting for another of them.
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

            let reset = core.plan.reset_advice(&target);
            check_voters(&name, &set, &reset)?;
            set.watch_history(format!(
                "a peer has restarted `{name}` without its stored values, so this node's stored copy is outdated and would \
                 replace the peer's values: restart no other node until you abandon the copies with {reset}"
            ));
            sets.push((name, set));
        }

        for (name, set) in sets {
            tokio::select! {
                biased;
                resolved = set.resolve_intent() => resolved?,
                error = wal.failure() => return Err(error.into()),
                error = warn_while_in_doubt(&self.spec().name, &name, limit) => return Err(error),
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

    /// Stores each set whose variables are durable. Call it after the bindings.
    pub(in crate::deploy) fn store_replicated(self: &Arc<Self>) -> Result<()> {
        for core in self.with_descendants() {
            let members = Vec::from_iter(core.resources.lock().replicated.values().cloned());
            core.check_unused_variables(&members)?;
            for member in members {
                if member.check_storable(&core.plan)? {
                    let name = core.stored_set_name(&member.target);
                    member.set.store(&core.wal()?, &name)?;
                }
            }
        }
        Ok(())
    }

    /// Fails if a stored set has an unused variable while another variable has no value, as after renaming it or moving
    /// it to another set.
    fn check_unused_variables(&self, members: &[SetMember]) -> Result<()> {
        let mut unused = BTreeSet::new();
        let mut unwritten = BTreeSet::new();
        for SetMember { set, variables, .. } in members {
            let written = set.written_variables();
            unwritten.extend(variables.keys().filter(|name| !written.contains(name)));
            if set.is_durable() {
                unused.extend(
                    written
                        .into_iter()
                        .filter(|name| !variables.contains_key(name)),
                );
            }
        }

        unused.retain(|name| !self.cluster.settings.discards(name));
        if unused.is_empty() || unwritten.is_empty() {
            return Ok(());
        }
        Err(Error::new(format!(
            "the log holds replicated variables that their group no longer uses: {}, and has no value for {}: call \
             `.stored_as(NEW, OLD)` on the deployment, restore the processes that used them, or list them in `discard` \
             in the cluster file",
            list(unused),
            list(unwritten)
        )))
    }
}

impl SetMember {
    /// Returns `true` if the set is to be stored. Fails if a restart would lose a durable variable or keep a volatile one.
    fn check_storable(&self, plan: &Plan) -> Result<bool> {
        let (durable, volatile): (Vec<_>, Vec<_>) = self
            .variables
            .values()
            .partition(|target| target.is_durable);

        if let Some(indexed) = durable.iter().find(|target| !plan.is_storable(target)) {
            return Err(Error::new(format!(
                "`{}` is `@durable`, but `replicated` cannot store a variable with an index: pass it without one",
                indexed.channel()
            )));
        }

        let is_stored = !durable.is_empty() || self.set.is_durable();
        if is_stored && !volatile.is_empty() {
            return Err(Error::new(format!(
                "the variables of `{}` are stored together, but a restart must reset {}: mark all or none of them \
                 `@durable`",
                plan.set_name(&self.target),
                list(volatile.iter().map(|target| target.channel()))
            )));
        }
        Ok(is_stored)
    }
}

/// Fails if the stored set `name` has voters that the constants no longer have.
fn check_voters(name: &str, set: &ReplicatedSet<Value>, reset: &str) -> Result<()> {
    let departed = set.departed_voters();
    if departed.is_empty() {
        return Ok(());
    }

    Err(Error::new(format!(
        "`{name}` would count the removed processes {} as crashed, and block unless the others are a majority: restore \
         the earlier constants, or stop all nodes and reset its variables with {reset}",
        list(departed)
    )))
}

/// Warns periodically, and returns an error once `limit` has passed.
async fn warn_while_in_doubt(node: &str, set: &str, limit: Option<Duration>) -> Error {
    let problem = format!(
        "the node `{node}` cannot start until a majority of `{set}` reports whether its last step committed: \
         start the other nodes without waiting for this one, as `start_all` does"
    );

    let started = host::now();
    loop {
        host::sleep(WARNING_INTERVAL).await;
        if limit.is_some_and(|limit| host::now() >= started + limit) {
            return Error::new(problem);
        }
        log_warning(&problem);
    }
}

impl<C: Any + Send + Sync, I: Data> BindContext<C, I> {
    /// Returns the process's copy of a plain variable that is replicated with Paxos among all processes that use it.
    /// `initial` must be the same for all of them.
    ///
    /// A `@durable` variable is stored in each node's log, atomically with the other durable writes
    /// of its step, and survives any number of crashes. If a crash leaves such a step in doubt, the node starts only once
    /// a majority is up. Any other variable survives the crash of a minority of these processes.
    ///
    /// One step can write several such variables if the same processes use them. All or none of them
    /// must be `@durable`. The [setting](Self::settings) `timeout` is the time after which a request is sent again.
    ///
    /// # Errors
    /// Fails if no node of the cluster runs one of the processes.
    pub fn replicated<T: Data>(&self, initial: T) -> Result<Replicated<Value, T>, BoxError> {
        let core = &self.node().core;
        let name = core.plan.stored_pattern(self.target.channel());
        let set = core.bind_replicated(&self.target, name)?;

        // A log that is not open has no migrations, and a set that stays in memory must not create one.
        let wal = core
            .opened_wal()
            .filter(|_| core.plan.is_storable(&self.target));
        Ok(match wal {
            // Migrations are registered under the variable's name, as if it were not replicated.
            Some(wal) => set.variable_with_types(name, initial, wal.types(name, vec![T::schema()])),
            None => set.variable(name, initial),
        })
    }
}
