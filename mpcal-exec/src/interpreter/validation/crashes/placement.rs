//! The parts of variables that each process keeps on its node, under the configured constants.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_compiler::ir::resolved::VariableId;
use mpcal_compiler::ir::storage::ProcessStorage;
use mpcal_compiler::ir::storage::claims::{Claim, Part};
use mpcal_values::Value;
use mpcal_values::operators::value_at;

use super::{Crashes, paths};
use crate::interpreter::context::EvalContext;
use crate::interpreter::program::{Program, State};

/// A variable, and the indices that select a part of it.
pub(super) type Place = (VariableId, Vec<Value>);

/// A process that runs on a node.
pub(super) struct Member {
    /// The position of its declaration in [`Crashes::storage`].
    declaration: usize,
    stored: Vec<Place>,
    used: Vec<Place>,
}

/// Returns the processes of the initial `state` that run on nodes.
pub(super) fn members(
    program: &Program,
    all: &[ProcessStorage<'_>],
    state: &State,
) -> BTreeMap<usize, Member> {
    let mut members = BTreeMap::new();
    for (declaration, storage) in all.iter().enumerate() {
        let claims = [storage.stored_parts(all), storage.claims(all)];
        let mut processes: Vec<_> = state.processes.iter().enumerate().collect();
        processes.retain(|(_, process)| {
            program.model.processes[process.declaration].name == storage.process.name
        });

        let is_single = processes.len() == 1;
        for (index, process) in processes {
            let context = EvalContext::new(program, state.globals.clone(), process.clone());
            let [stored, used] = claims.each_ref().map(|claims| {
                claims
                    .iter()
                    .flat_map(|claim| places(&context, claim, is_single))
                    .collect()
            });
            members.insert(
                index,
                Member {
                    declaration,
                    stored,
                    used,
                },
            );
        }
    }
    members
}

/// Evaluates `claim` for the process of `context`. `is_single` is `true` if its declaration has no other process.
fn places(context: &EvalContext<'_>, claim: &Claim<'_, '_>, is_single: bool) -> Vec<Place> {
    let id = &context.process().id;
    let keys = match &claim.part {
        Part::Whole | Part::AllInboxes | Part::OwnInboxes { index_count: 0, .. } => {
            vec![Vec::new()]
        }
        Part::OwnInboxes {
            is_only_reader: true,
            ..
        } if is_single => vec![Vec::new()],
        Part::OwnInboxes {
            has_tuple_keys: false,
            ..
        } => vec![vec![id.clone()]],
        Part::OwnInboxes { .. } => {
            let link = context.variable(claim.global);
            let mut keys = link.map(|link| paths(link, 1)).unwrap_or_default();
            keys.retain(|key| value_at(&key[0], &Value::Int(1)).is_ok_and(|first| first == id));
            keys
        }
        Part::MatchingInboxes(patterns) => {
            let indices = context.matching_inboxes(claim.global, patterns);
            indices.into_iter().map(|index| vec![index]).collect()
        }
        Part::Entries(keys) => keys
            .iter()
            .filter_map(|key| key.iter().map(|index| context.eval(index).ok()).collect())
            .collect(),
    };
    keys.into_iter().map(|key| (claim.global, key)).collect()
}

impl Program {
    /// Returns the parts of global variables that the processes of the initial `state` hold and change, which include
    /// their inboxes. Each is the index of a process, the name of a variable, and the indices that select the part.
    #[must_use]
    pub fn held_parts(&self, state: &State) -> Vec<(usize, &str, Vec<Value>)> {
        let storage = ProcessStorage::of_instances(&self.model, &self.normal);
        let mut parts = Vec::new();
        for (process, member) in members(self, &storage, state) {
            for (variable, indices) in member.stored {
                parts.push((process, &*self.model.variable(variable).name, indices));
            }
        }
        parts
    }
}

impl Member {
    /// Returns `true` if this process changes a part that `other` uses.
    fn supplies(&self, other: &Self) -> bool {
        self.stored.iter().any(|(variable, stored)| {
            other.used.iter().any(|(candidate, used)| {
                variable == candidate && (stored.starts_with(used) || used.starts_with(stored))
            })
        })
    }
}

impl<'p> Crashes<'p> {
    /// Returns the smallest node with these `processes`, in ascending order. Plain processes have no node.
    #[must_use]
    pub fn node_of(&self, processes: &[usize]) -> Vec<usize> {
        let given: BTreeSet<_> = processes.iter().collect();
        let (mut node, mut others): (Vec<_>, Vec<_>) = self
            .members
            .keys()
            .copied()
            .partition(|process| given.contains(process));

        let mut visited_count = 0;
        while let Some(process) = node.get(visited_count) {
            let member = &self.members[process];
            let tied: Vec<_>;
            (tied, others) = others.into_iter().partition(|other| {
                member.supplies(&self.members[other]) || self.members[other].supplies(member)
            });
            node.extend(tied);
            visited_count += 1;
        }

        node.sort_unstable();
        node
    }

    /// Returns `true` if a crash leaves some of the local state of `process` unchanged.
    #[must_use]
    pub fn has_durable_locals(&self, process: usize) -> bool {
        self.storage_of(process)
            .is_some_and(|storage| storage.is_durable || !storage.durable_locals.is_empty())
    }

    /// Returns the plain variables, entries and inboxes that `node` holds and changes, in memory or on its disk. Each is
    /// the position of a global variable, with the indices that select a part of it.
    #[doc(hidden)]
    #[must_use]
    pub fn stored_places(&self, node: &[usize]) -> Vec<(usize, Vec<Value>)> {
        let globals = &self.program.model.globals;
        let places = self.stored(node).filter_map(|(variable, indices)| {
            let position = globals.iter().position(|global| global == variable)?;
            Some((position, indices.clone()))
        });
        places.collect()
    }

    pub(super) fn storage_of(&self, process: usize) -> Option<&ProcessStorage<'p>> {
        Some(&self.storage[self.members.get(&process)?.declaration])
    }

    /// Returns each process of `node` with its storage.
    pub(super) fn on_node<'s>(
        &'s self,
        node: &'s [usize],
    ) -> impl Iterator<Item = (usize, &'s ProcessStorage<'p>)> {
        node.iter()
            .filter_map(|process| Some((*process, self.storage_of(*process)?)))
    }

    /// Returns the parts of variables that `node` holds and changes.
    pub(super) fn stored<'s>(&'s self, node: &'s [usize]) -> impl Iterator<Item = &'s Place> {
        let members = &self.members;
        node.iter()
            .filter_map(move |process| members.get(process))
            .flat_map(|member| &member.stored)
    }
}
