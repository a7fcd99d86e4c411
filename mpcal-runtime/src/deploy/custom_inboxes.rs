//! The inboxes of a variable that has the user's own mapping macro, in case the program binds mailboxes to it.
//!
//! In: the indices at which each process reads the variable. Out: the process whose node has each inbox, and a report at
//! startup for a process that would read an inbox on another node. A survey cannot know which resource a binding
//! returns, so these inboxes do not tie processes to one node, as those of a standard link do.

use std::collections::{BTreeMap, BTreeSet};

use super::error::{Error, Result};
use super::links::is_match;
use super::node::{NodeCore, Target};
use super::plan::Plan;
use crate::host::log_warning;
use crate::value::Value;

/// The survey's findings about one variable.
#[derive(Default)]
pub(super) struct CustomInboxes {
    /// The domain of the variable, if a read takes something from it and a node can evaluate the domain.
    pub(super) indices: Option<Vec<Value>>,
    pub(super) readers: Vec<Reader>,
    /// The other processes that may look at any inbox, for example at its length.
    pub(super) observers: BTreeSet<usize>,
}

/// The reads of one parameter of a process.
pub(super) struct Reader {
    pub(super) process: usize,
    pub(super) parameter: &'static str,
    pub(super) reads: Reads,
    /// `false` if the process only observes the variable, as with the length of a queue.
    pub(super) is_written: bool,
}

/// The indices at which a process reads a parameter.
#[derive(Clone, Default)]
pub(super) struct Reads {
    pub(super) fixed: Vec<Value>,
    /// The components of each tuple that is partly computed.
    pub(super) patterns: Vec<Vec<Option<Value>>>,
    /// `true` if the process may read at any index.
    pub(super) is_arbitrary: bool,
}

impl Reads {
    fn may_compute(&self, index: &Value) -> bool {
        self.is_arbitrary || self.patterns.iter().any(|it| is_match(it, index))
    }
}

/// Returns the first component of `index`, if that is a tuple.
fn first_component(index: &Value) -> Option<&Value> {
    match index {
        Value::Seq(parts) => parts.iter().next(),
        _ => None,
    }
}

impl Plan {
    /// Returns the process that receives at each index of `variable`, as far as the reads and the domain tell.
    pub(super) fn custom_receivers(&self, variable: &str) -> BTreeMap<Value, usize> {
        let Some(inboxes) = self.custom_inboxes.get(variable) else {
            return BTreeMap::new();
        };
        let indices = inboxes.indices.as_deref().unwrap_or_default();

        // The candidate with the least rank gets an inbox. Released nodes give each reader the inbox of its id.
        let mut best = BTreeMap::new();
        let mut offer = |index: &Value, process: usize, certainty: u8| {
            let id = &self.processes[process].id;
            let is_named = index == id || first_component(index) == Some(id);

            // A member's node does not know the other members, so it can claim only the indices that name it.
            if is_named || !self.is_member(process) {
                let rank = (index != id, certainty, !is_named, process);
                let least = best.entry(index.clone()).or_insert(rank);
                *least = rank.min(*least);
            }
        };
        for reader in inboxes.readers.iter().filter(|reader| reader.is_written) {
            let Reader { process, reads, .. } = reader;
            for index in &reads.fixed {
                offer(index, *process, 0);
            }
            for index in indices.iter().filter(|index| reads.may_compute(index)) {
                offer(index, *process, 1);
            }
            if reads.is_arbitrary && inboxes.indices.is_none() {
                offer(&self.processes[*process].id, *process, 1);
            }
        }

        // The model can send to a tuple that no process reads.
        let members = self.members.get(variable).into_iter().flatten();
        let by_id: BTreeMap<_, _> = members
            .map(|process| (&self.processes[*process].id, *process))
            .collect();
        for index in indices.iter().filter(|index| !by_id.contains_key(index)) {
            if let Some(process) = first_component(index).and_then(|id| by_id.get(id)) {
                offer(index, *process, 2);
            }
        }

        best.into_iter()
            .map(|(index, (.., process))| (index, process))
            .collect()
    }

    /// Returns the processes that may read the inbox of `variable` at `index`, or its length.
    pub(super) fn custom_readers(&self, variable: &str, index: &Value) -> BTreeSet<usize> {
        let Some(inboxes) = self.custom_inboxes.get(variable) else {
            return BTreeSet::new();
        };

        let may_read = |reader: &&Reader| {
            reader.reads.fixed.contains(index) || reader.reads.may_compute(index)
        };
        let readers = inboxes.readers.iter().filter(may_read);
        let observers = inboxes.observers.iter().copied();
        readers
            .map(|reader| reader.process)
            .chain(observers)
            .collect()
    }
}

impl NodeCore {
    /// Fails if the parameter `target` reads an inbox that this node lacks. `is_index` accepts the values of the
    /// mailboxes' index type.
    pub(super) fn check_inboxes(
        &self,
        target: &Target,
        is_index: fn(&Value) -> bool,
    ) -> Result<()> {
        let variable = target.channel();
        let inboxes = self.plan.custom_inboxes.get(variable);
        let mut readers = inboxes.into_iter().flat_map(|inboxes| &inboxes.readers);
        let is_target = |reader: &&Reader| {
            reader.process == target.process && reader.parameter == target.parameter
        };
        let Some(Reader { reads, .. }) = readers.find(is_target) else {
            return Ok(());
        };

        let receivers = self.plan.receivers(variable);
        for index in reads.fixed.iter().filter(|index| is_index(index)) {
            let Some(&receiver) = receivers.get(index) else {
                return Err(Error::new(format!(
                    "the process reads `{variable}[{index}]`, but no process receives there, so no node has that \
                     inbox: read the inbox of a process on this node"
                )));
            };
            if self.is_local(receiver) {
                continue;
            }

            let problem = format!(
                "the process reads `{variable}[{index}]`, but that inbox is on the node of `{}`: list both processes on \
                 one node",
                self.plan.describe(receiver)
            );

            // Released programs rely on a read such as `if (self = 1) { m := net[1]; }`, which only one process reaches.
            if self.plan.processes[receiver].id != *index {
                return Err(Error::new(problem));
            }
            log_warning(&format!(
                "`{}`: {problem}",
                self.plan.describe(target.process)
            ));
        }

        let is_usable =
            |(index, receiver): (&Value, &usize)| self.is_local(*receiver) && is_index(index);
        let is_computed = reads.is_arbitrary || !reads.patterns.is_empty();
        if !is_computed || receivers.iter().any(is_usable) {
            return Ok(());
        }
        Err(Error::new(format!(
            "the process reads `{variable}` at a computed index, but its node has no inbox: give the variable a domain \
             without checker-only constants, and let only the processes of one node read each index"
        )))
    }
}
