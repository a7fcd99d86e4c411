//! The parts of a state that cannot matter, found by live-variable analysis over the [`Flow`].
//!
//! Fairness sees more than a read does: `x := 0` is a step if `x` is 1, and stuttering if it is 0. For a liveness check,
//! a variable therefore has a mask only if each step that writes it certainly changes the state. Equivalent states then
//! enable the same actions `<<A>>_vars`.

use std::collections::BTreeSet;

use super::flow::{Edge, Flow};
use super::reads::{Key, Label, Read, Skeleton};
use crate::value::{Store, ValueId};

/// The part of a variable that a digest ignores.
#[derive(Clone)]
pub(super) enum Mask {
    /// Everything but this skeleton, because no guard, property or other variable reads the value.
    History(Skeleton),
    /// The value, while its owner is at none of these labels.
    Dead(Owner, BTreeSet<Label>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    /// Each entry of the variable belongs to the process with its key.
    Each,
    /// The whole variable belongs to the process with this index.
    Single(usize),
}

/// A process in an initial state.
#[derive(Clone, Copy)]
pub(super) struct Process {
    /// The key of its program counter.
    pub(super) key: Key,
    pub(super) label: Label,
}

impl Process {
    pub(super) fn id(self) -> Option<ValueId> {
        let Key::Constant(id) = self.key else {
            return None;
        };
        Some(ValueId(id))
    }
}

/// Returns the mask of a variable whose value is never read.
pub(super) fn history(flow: &Flow, variable: usize) -> Option<Mask> {
    let mut reads = flow.variables[variable].reads.iter();
    let skeleton = reads.try_fold(Skeleton::default(), |deepest, read| {
        Some(deepest.max(read.skeleton?))
    })?;
    Some(Mask::History(skeleton))
}

/// Returns the mask of a variable with this `initial` value, and the reachable labels at which it is dead.
pub(super) fn dead(
    flow: &Flow,
    store: &Store,
    processes: &[Process],
    variable: usize,
    initial: ValueId,
) -> Option<(Mask, BTreeSet<Label>)> {
    let has_entry = |process: &Process| {
        process
            .id()
            .is_some_and(|id| initial.is_function() && store.lookup(initial, id).is_some())
    };
    let indexed = (
        Owner::Each,
        processes.iter().copied().filter(has_entry).collect(),
    );
    let singles = processes
        .iter()
        .enumerate()
        .map(|(at, process)| (Owner::Single(at), vec![*process]));

    [indexed]
        .into_iter()
        .chain(singles)
        .find_map(|(owner, owners)| {
            let single = (owner != Owner::Each).then_some(owners.first()?.key);
            let live = live_labels(flow, variable, single)?;
            let dead = &labels_after_steps(flow, &owners) - &live;
            (!dead.is_empty()).then_some((Mask::Dead(owner, live), dead))
        })
}

/// Returns the labels at which a variable is live, or `None` if that may be any. `single` is the key of the variable's
/// owner, unless each entry has its own.
fn live_labels(flow: &Flow, variable: usize, single: Option<Key>) -> Option<BTreeSet<Label>> {
    // The digest keeps the domain of a variable whose entries are dead.
    let domain = Skeleton {
        depth: 1,
        has_kinds: false,
    };
    let reads_entry = |read: &&Read| single.is_some() || read.skeleton != Some(domain);

    let mut live = BTreeSet::new();
    for read in flow.variables[variable].reads.iter().filter(reads_entry) {
        let key = single.or(read.key)?;
        live.extend(&read.guards.iter().find(|guard| guard.key == key)?.labels);
    }

    let carries_value = |edge: &&Edge| {
        let is_killed = |key| edge.killed.contains(&(variable, key));
        let is_other_process = matches!((single, edge.jump.key), (Some(owner), Some(key @ Key::Constant(_))) if key != owner);
        let kills_entry = single.is_none() && edge.jump.key.is_some_and(is_killed);
        !is_other_process && !kills_entry && !is_killed(Key::Whole)
    };
    let edges: Vec<_> = flow.edges.iter().filter(carries_value).collect();
    loop {
        let count = live.len();
        for edge in edges.iter().rev() {
            if edge.jump.target.is_none_or(|target| live.contains(&target)) {
                live.extend(edge.sources.as_ref()?);
            }
        }
        if live.len() == count {
            return Some(live);
        }
    }
}

/// Returns the labels to which steps of `processes` are known to lead.
fn labels_after_steps(flow: &Flow, processes: &[Process]) -> BTreeSet<Label> {
    let mut reached = BTreeSet::new();
    let mut pending: Vec<_> = processes.iter().map(|process| process.label).collect();
    while let Some(label) = pending.pop() {
        let leaving = flow.edges.iter().filter(|edge| {
            edge.sources
                .as_ref()
                .is_some_and(|sources| sources.contains(&label))
        });
        pending.extend(
            leaving
                .filter_map(|edge| edge.jump.target)
                .filter(|target| reached.insert(*target)),
        );
    }
    reached
}
