//! The comparison of a node's constants and processes with those in its [record](super::record).
//!
//! A check covers runs with one set of constants, in which each process keeps its durable state. A node therefore refuses
//! any other start until the operator passes the id of the change. The id is a hash of the old and the new values, so it
//! covers no other change, and a change of the constants has the same id on all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;

use fnv::FnvHasher;
use serde::Serialize;

use super::record::{Constant, Facts};
use crate::base::encoding::encode;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::deploy::plan::Plan;
use crate::host::log_warning;
use crate::value::Value;

/// Fails if the log was written with other constants or processes, and the operator has not accepted that.
pub(in crate::deploy) fn check_changes(core: &NodeCore) -> Result<()> {
    let facts = core.record().facts();
    if facts.is_new {
        return Ok(());
    }

    let refusals = [
        refuse_constants(core, &facts),
        refuse_moved_processes(core, &facts.hosts),
        refuse_processes(core, &facts),
    ];
    let refusals: Vec<_> = refusals.into_iter().flatten().collect();
    if refusals.is_empty() {
        return Ok(());
    }
    Err(Error::new(refusals.join("\n")))
}

/// Records the node's constants and processes. The record thus reaches the disk before any step that depends on it.
pub(in crate::deploy) fn record_changes(core: &NodeCore) {
    let plan = &core.plan;
    let own = own_processes(core);
    core.record().update(|facts| {
        // No step has depended on what the record of a new log says.
        if facts.is_new {
            *facts = Facts {
                is_new: true,
                ..Facts::default()
            };
        }
        facts.constants.extend(constants_and_leases(core));

        let earlier = facts.processes.replace(own.clone()).unwrap_or_default();
        facts.hosts.retain(|id, _| !own.contains(id));
        for &process in plan.stateful.iter().filter(|it| !plan.is_member(**it)) {
            let id = &plan.processes[process].id;
            let host = match core.placement[process] {
                _ if own.contains(id) => continue,
                _ if earlier.contains(id) => core.spec(),
                Some(node) => &core.cluster.nodes[node],
                None => continue,
            };

            // The cluster file alone does not move a process. The gatekeeper does, once it admits the new host.
            facts.hosts.entry(id.clone()).or_insert(host.name.clone());
        }
    });
}

/// Returns the node's constants, and the settings of its leases.
///
/// Those count as constants, because a grantor that restarts with a shorter duration could grant a lease that is still held.
fn constants_and_leases(core: &NodeCore) -> BTreeMap<String, Constant> {
    let mut all = constants(&core.plan);
    for name in &core.plan.leases {
        let lease = core.cluster.settings.lease(name);
        let constant = Constant {
            encoding: encode(&(lease.duration, lease.drift_percent)),
            text: format!(
                "{:?} with a drift of {}%",
                lease.duration, lease.drift_percent
            ),
        };
        all.insert(format!("lease {name}"), constant);
    }
    all
}

/// Returns the constants of `plan` and of its embedded models. An open set is meant to change, so it is left out.
///
/// The ids of each process declaration count as a constant, because a model may fix its number of servers in a definition.
fn constants(plan: &Plan) -> BTreeMap<String, Constant> {
    let mut all = BTreeMap::new();
    for (name, value) in &plan.constants {
        if !plan.open_sets.values().any(|set| set == name) {
            all.insert(name.clone(), Constant::new(value));
        }
    }

    let mut declarations: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for process in &plan.processes {
        if !plan.open_sets.contains_key(process.name) {
            let ids = declarations.entry(process.name).or_default();
            ids.push(process.id.clone());
        }
    }
    for (name, ids) in declarations {
        let ids = Value::Set(ids.into_iter().collect());
        all.insert(format!("process {name}"), Constant::new(&ids));
    }

    for model in &plan.embedded {
        for (name, constant) in constants(&model.plan) {
            all.insert(format!("{}.{name}", model.name), constant);
        }
    }
    all
}

/// Returns the ids of the node's processes. A declaration may be renamed, so its name does not count.
pub(super) fn own_processes(core: &NodeCore) -> BTreeSet<Value> {
    let local = (0..core.placement.len()).filter(|process| core.is_local(*process));
    local
        .map(|process| core.plan.processes[process].id.clone())
        .collect()
}

/// Returns the ids of the node's processes that may have durable state.
pub(super) fn stateful_processes(core: &NodeCore) -> Vec<Value> {
    let local = core.plan.stateful.iter().filter(|it| core.is_local(**it));
    local
        .map(|process| core.plan.processes[*process].id.clone())
        .collect()
}

/// Returns the entries of `hosts` for the node's processes whose durable state is on another node.
fn moved_processes(core: &NodeCore, hosts: &BTreeMap<Value, String>) -> BTreeMap<Value, String> {
    let mut moved = BTreeMap::new();
    for id in stateful_processes(core) {
        if let Some(host) = hosts.get(&id).filter(|it| **it != core.spec().name) {
            moved.insert(id, host.clone());
        }
    }
    moved
}

/// Fails if `hosts`, which the peers have reported, shows that a process has moved without its state.
pub(super) fn check_hosts(core: &NodeCore, hosts: &BTreeMap<Value, String>) -> Result<()> {
    match refuse_moved_processes(core, hosts) {
        Some(refusal) => Err(Error::new(refusal)),
        None => Ok(()),
    }
}

fn refuse_constants(core: &NodeCore, facts: &Facts) -> Option<String> {
    let mut encodings = Vec::new();
    let mut descriptions = Vec::new();
    for (name, new) in constants_and_leases(core) {
        let old = facts.constants.get(&name);
        if let Some(old) = old.filter(|old| old.encoding != new.encoding) {
            descriptions.push(format!(
                "`{name}` was {}, and is now {}",
                old.text, new.text
            ));
            encodings.push((name, &old.encoding, new.encoding));
        }
    }
    if encodings.is_empty() {
        return None;
    }

    let id = unaccepted_change(core, &encodings)?;
    Some(format!(
        "the log of `{}` was written with other constants: {}; no check covers such a change: the stored state may violate \
         the invariants, and old and new majorities need not overlap, so they can decide differently; restore the earlier \
         values, or stop all nodes and then start each once with `--accept-change {id}`",
        core.spec().name,
        descriptions.join("; ")
    ))
}

fn refuse_moved_processes(core: &NodeCore, hosts: &BTreeMap<Value, String>) -> Option<String> {
    let moved = moved_processes(core, hosts);
    if moved.is_empty() {
        return None;
    }

    let settings = &core.cluster.settings;
    let problem = format!(
        "the node `{}` lacks the durable state of the processes {}, which last ran on {}",
        core.spec().name,
        list(moved.keys()),
        list(BTreeSet::from_iter(moved.values()))
    );
    let id = id_of(&(&core.spec().name, &moved));
    if settings.accept_loss.contains(&id) {
        tracing::info!("the loss of data is accepted");
        return None;
    }
    if settings.tolerates_loss() {
        log_warning(&format!(
            "{problem}: they continue from their initial values"
        ));
        return None;
    }

    Some(format!(
        "{problem}: durable state does not follow a process, so they would forget all their steps; list them under their \
         earlier node again, which you can move as a whole; to run them from their initial values, start this node with \
         `--accept-loss {id}`"
    ))
}

fn refuse_processes(core: &NodeCore, facts: &Facts) -> Option<String> {
    let earlier = facts.processes.as_ref()?;

    // A moved process has a refusal of its own.
    let moved = moved_processes(core, &facts.hosts);
    let mut current = own_processes(core);
    current.retain(|id| !moved.contains_key(id));
    if current == *earlier {
        return None;
    }

    let id = unaccepted_change(core, &(earlier, &current))?;
    Some(format!(
        "the log of `{}` was written with other processes (added: {}; removed: {}): an added process starts from its \
         initial values, even if it has run elsewhere, and a removed one leaves its state and its messages behind; restore \
         the node's `processes`, or start it once with `--accept-change {id}`",
        core.spec().name,
        list(current.difference(earlier)),
        list(earlier.difference(&current))
    ))
}

/// Returns the id of `change`, or `None` if the operator has accepted it.
fn unaccepted_change(core: &NodeCore, change: &impl Serialize) -> Option<String> {
    let id = id_of(change);
    if core.cluster.settings.accept_change.contains(&id) {
        tracing::info!("the change {id} is accepted");
        return None;
    }
    Some(id)
}

fn id_of(change: &impl Serialize) -> String {
    let mut hasher = FnvHasher::default();
    hasher.write(&encode(change));
    format!("{:016x}", hasher.finish())
}
