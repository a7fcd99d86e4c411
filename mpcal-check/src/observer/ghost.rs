//! Ghost state: the values of the variables behind the standard mapping macros.
//!
//! A resource replaces such a variable on the nodes, so no node holds its value. The observer keeps the value instead,
//! and applies each committed step's reads and writes to it as the macro does. Budgets and the sets of possible requests
//! and results only bound the model checker, so they are ignored.
//!
//! A crash undoes the steps whose log records it loses. A journal therefore holds the steps since the oldest one that is
//! not yet durable. Undoing a step restores the values from before it, and replays the later steps that survive. Output
//! commit guarantees that none of those has seen an effect of an undone step.

use std::collections::{BTreeMap, VecDeque};

use mpcal_compiler::trees::Standard;
use mpcal_runtime::LogPosition;
use mpcal_values::operators::{value_at, value_index_mut};
use mpcal_values::{Data, Function, Value};

use super::link::{self, Delivery, Explanation};
use super::{function, shortened, ObservedVariable};

/// The values of the ghost variables, and the steps that a crash may still undo.
#[derive(Default)]
pub(super) struct Ghosts {
    variables: BTreeMap<ObservedVariable, Ghost>,
    journal: VecDeque<JournalEntry>,
    /// `true` once a node was upgraded. A message can then gain or lose fields on its way.
    pub(super) has_upgrades: bool,
}

/// The value of one variable behind standard macros.
#[derive(Clone)]
struct Ghost {
    /// The value, or the reason why it can no longer be known, which completes "Inv reads x, which …".
    value: Result<Value, String>,
    /// For a link, the contents that each receiver's entry may have, if there are several or the link is durable.
    /// `value` has the first.
    explanations: BTreeMap<Value, Vec<Explanation>>,
}

/// An event that changes a ghost variable.
pub(super) struct Operation {
    pub(super) variable: ObservedVariable,
    pub(super) standard: Standard,
    /// The id of the process.
    pub(super) process: Value,
    /// The indices that select the macro's `$variable` from the whole variable.
    pub(super) indices: Vec<Value>,
    pub(super) action: Action,
}

/// The kind of an [`Operation`].
pub(super) enum Action {
    Read(Value),
    Write(Value),
    /// A crash of the node that runs the process.
    Crash,
    /// The restart without its disk of the `node` with these process ids. `is_receiver` is `true` if that node holds the
    /// inbox of a link that the indices select.
    LoseDisk {
        node: Vec<Value>,
        is_receiver: bool,
    },
}

/// A step, or a crash, that a rollback may have to undo or replay.
struct JournalEntry {
    node: String,
    operations: Vec<Operation>,
    /// The log records that the step depends on, and that are not known to be on disk.
    unflushed: Vec<LogPosition>,
    /// `true` if a crash has lost one of those records.
    is_lost: bool,
    before: BTreeMap<ObservedVariable, Ghost>,
}

impl Ghosts {
    pub(super) fn add(&mut self, variable: ObservedVariable, initial: Value) {
        self.variables.insert(
            variable,
            Ghost {
                value: Ok(initial),
                explanations: BTreeMap::new(),
            },
        );
    }

    pub(super) fn is_empty(&self) -> bool {
        self.variables.is_empty()
    }

    pub(super) fn contains(&self, variable: ObservedVariable) -> bool {
        self.variables.contains_key(&variable)
    }

    /// Returns each variable with its value, or with the reason why the value is unknown.
    pub(super) fn values(
        &self,
    ) -> impl Iterator<Item = (ObservedVariable, &Result<Value, String>)> {
        self.variables
            .iter()
            .map(|(variable, ghost)| (*variable, &ghost.value))
    }

    /// Returns the other values that the links may have. Each differs from the link's value in one inbox.
    pub(super) fn alternatives(&self) -> Vec<(ObservedVariable, Value)> {
        let mut found = Vec::new();
        for (variable, ghost) in &self.variables {
            for (indices, explanations) in &ghost.explanations {
                let (Ok(value), Value::Seq(indices)) = (&ghost.value, indices) else {
                    continue;
                };
                let indices: Vec<_> = indices.iter().cloned().collect();

                let others = explanations.iter().skip(1).map(|other| other.inbox.clone());
                let after_losses = explanations.iter().filter_map(Explanation::without_late);
                found.extend(others.chain(after_losses).filter_map(|inbox| {
                    let mut whole = value.clone();
                    *entry(&mut whole, &indices).ok()? = inbox;
                    Some((*variable, whole))
                }));
            }
        }
        found
    }

    /// Applies the `operations` of a step on `node`, which a crash undoes if it loses one of the `unflushed` records.
    pub(super) fn apply(
        &mut self,
        node: &str,
        operations: Vec<Operation>,
        unflushed: Vec<LogPosition>,
    ) {
        let is_kept = !(operations.is_empty() || unflushed.is_empty() && self.journal.is_empty());
        let before = is_kept.then(|| self.variables.clone());
        for operation in &operations {
            if let Some(ghost) = self.variables.get_mut(&operation.variable) {
                ghost.apply(operation, self.has_upgrades);
            }
        }
        if let Some(before) = before {
            self.journal.push_back(JournalEntry {
                node: node.to_owned(),
                operations,
                unflushed,
                is_lost: false,
                before,
            });
        }
    }

    /// Notes that a log is on disk up to `last`. If `is_end` is `true`, a crash has lost all its later records.
    pub(super) fn settle(&mut self, last: LogPosition, is_end: bool) {
        for entry in self.journal.iter_mut().filter(|entry| !entry.is_lost) {
            entry
                .unflushed
                .retain(|position| position.log != last.log || position.record > last.record);
            entry.is_lost = is_end
                && entry
                    .unflushed
                    .iter()
                    .any(|position| position.log == last.log);
        }
        self.forget_durable_steps();
    }

    /// Notes that no crash will undo a step of `node`, whose log is gone. The model takes those steps before the loss.
    pub(super) fn keep_steps(&mut self, node: &str) {
        for entry in self.journal.iter_mut().filter(|entry| entry.node == node) {
            entry.unflushed.clear();
            entry.is_lost = false;
        }
        self.forget_durable_steps();
    }

    fn forget_durable_steps(&mut self) {
        while self
            .journal
            .front()
            .is_some_and(|entry| entry.unflushed.is_empty())
        {
            self.journal.pop_front();
        }
    }

    /// Undoes the steps of `node` that a crash has lost.
    pub(super) fn roll_back(&mut self, node: &str) {
        let is_undone = |entry: &JournalEntry| entry.is_lost && entry.node == node;
        let Some(first) = self.journal.iter().position(is_undone) else {
            return;
        };
        let later = self.journal.split_off(first);
        self.variables = later[0].before.clone();
        for entry in later.into_iter().filter(|entry| !is_undone(entry)) {
            let length = self.journal.len();
            self.apply(&entry.node, entry.operations, entry.unflushed);
            // Another node's lost step stays in effect until that node takes a step.
            self.journal
                .range_mut(length..)
                .for_each(|replayed| replayed.is_lost = entry.is_lost);
        }
    }
}

impl Ghost {
    fn apply(&mut self, operation: &Operation, has_upgrades: bool) {
        let Ok(whole) = &mut self.value else { return };
        if let Err(why) = apply(whole, &mut self.explanations, operation, has_upgrades) {
            self.value = Err(why);
        }
    }
}

/// Changes the variable `whole` as the macro of `operation` does. Fails if the macro does not allow the operation.
fn apply(
    whole: &mut Value,
    explanations: &mut BTreeMap<Value, Vec<Explanation>>,
    operation: &Operation,
    has_upgrades: bool,
) -> Result<(), String> {
    let Operation {
        standard,
        process,
        indices,
        action,
        ..
    } = operation;
    let name = standard.name();
    let mut send = |whole: &mut Value, indices: &[Value], message: &Value| -> Result<(), String> {
        link::send(entry(whole, indices)?, process, message);
        let others = explanations.get_mut(&key(indices)).into_iter().flatten();
        others.for_each(|explanation| link::send(&mut explanation.inbox, process, message));
        Ok(())
    };
    match (standard, action, Delivery::of(*standard)) {
        (_, Action::Write(message), Some(_)) => send(whole, indices, message)?,
        (Standard::Broadcast | Standard::LossyBroadcast, Action::Write(messages), _) => {
            for (receiver, message) in function(messages).unwrap_or_default().iter() {
                send(whole, &[indices, &[receiver][..]].concat(), message)?;
            }
        }
        (_, Action::Read(message), Some(delivery)) => {
            let inbox = entry(whole, indices)?;
            let before = explanations.remove(&key(indices)).unwrap_or_else(|| vec![Explanation::new(inbox.clone())]);
            let after = link::receive(&before, message, delivery, has_upgrades);
            let Some(first) = after.first() else { return Err(unexplained(*standard, process, message, inbox)) };
            inbox.clone_from(&first.inbox);
            if after.len() > 1 || delivery == Delivery::Durable {
                explanations.insert(key(indices), after);
            }
        }
        (_, Action::LoseDisk { node, is_receiver }, Some(delivery)) => {
            let inbox = entry(whole, indices)?;
            let all = explanations.entry(key(indices)).or_insert_with(|| vec![Explanation::new(inbox.clone())]);
            all.iter_mut().for_each(|explanation| explanation.lose_disk(node, *is_receiver, delivery));
            inbox.clone_from(&all[0].inbox);
        }
        (Standard::Requests, Action::Read(_), _) => match entry(whole, indices)? {
            Value::Int(remaining @ 1..) => *remaining -= 1,
            _ => {
                return Err(
                    "counts the requests that remain, but the workload has sent more: raise its initial value".into()
                )
            }
        },
        (Standard::Replies, Action::Write(reply), _) => match entry(whole, indices)? {
            Value::Set(replies) => replies.insert(reply.clone()),
            _ => return Err(format!("is not a set, as `{name}` requires")),
        },
        (Standard::Call, Action::Write(argument), _) => {
            edit(entry(whole, indices)?, |calls| calls.insert(process.clone(), argument.clone()));
        }
        (Standard::Lease, Action::Write(Value::Bool(true)), _) => {
            edit(entry(whole, indices)?, |holders| holders.insert(process.clone(), Value::Set(Default::default())));
        }
        (Standard::Call, Action::Read(_), _)
        | (Standard::Lease, Action::Read(Value::Bool(false)) | Action::Write(_), _) => {
            edit(entry(whole, indices)?, |running| running.remove(process));
        }
        (Standard::Lease, Action::Read(_), _) => {
            if value_at(entry(whole, indices)?, process).is_err() {
                return Err(format!(
                    "is unknown since the lease of {process} outlasted a grant: `{name}` does not allow that, so disable \
                     clock jumps, or lower `Faults::drift`"
                ));
            }
        }
        (Standard::LeaseGrant, Action::Read(Value::Bool(true)), _) => edit(entry(whole, indices)?, |holders| {
            let has_granted = |grantors: &Value| matches!(grantors, Value::Set(set) if set.contains(process));
            let ended: Vec<_> = holders.iter().filter(|(_, set)| has_granted(set)).map(|(holder, _)| holder).collect();
            ended.iter().for_each(|holder| holders.remove(holder));
        }),
        (Standard::LeaseGrant, Action::Write(_), _) => edit(entry(whole, indices)?, |holders| {
            for holder in holders.keys().collect::<Vec<_>>() {
                if let Some(Value::Set(grantors)) = holders.get_mut(&holder) {
                    grantors.insert(process.clone());
                }
            }
        }),
        // A process that is not in the variable's domain never asks whether it has crashed.
        (Standard::Crash, Action::Crash, _) => {
            entry(whole, indices).into_iter().for_each(|down| *down = Value::Bool(true))
        }
        (Standard::Crash, Action::Write(_), _) => *entry(whole, indices)? = Value::Bool(false),
        (
            Standard::Timer | Standard::Timeout | Standard::FailureDetector | Standard::LeaseGrant | Standard::Crash,
            ..,
        ) => {}
        _ => return Err(format!("is behind `{name}`, and is accessed in a way that the simulator cannot follow")),
    }
    Ok(())
}

/// Explains why a link's variable is unknown after `process` has received a `message` that its `inbox` does not offer.
fn unexplained(link: Standard, process: &Value, message: &Value, inbox: &Value) -> String {
    let help = match link {
        Standard::ReliableLink | Standard::BoundedLink => {
            "if nodes crash, use `DurableLink` or `LossyLink`"
        }
        _ => "bind it to the standard resource, and run every sender as a process of the model",
    };
    let message = shortened(message);
    let inbox = shortened(inbox);
    let name = link.name();
    format!("is unknown since {process} received {message}, which `{name}` cannot deliver from {inbox}: {help}")
}

/// Returns the part of `whole` that `indices` select.
fn entry<'v>(whole: &'v mut Value, indices: &[Value]) -> Result<&'v mut Value, String> {
    indices.iter().try_fold(whole, |part, index| {
        let missing = |_| {
            format!("has no entry {index}: give the model's configuration the constants of the run")
        };
        value_index_mut(part, index).map_err(missing)
    })
}

fn key(indices: &[Value]) -> Value {
    Value::Seq(indices.iter().cloned().collect())
}

/// Applies `change` to a value that is a function.
pub(super) fn edit(value: &mut Value, change: impl FnOnce(&mut Function<Value, Value>)) {
    let mut entries =
        Function::from_value(&std::mem::replace(value, Value::Bool(false))).unwrap_or_default();
    change(&mut entries);
    *value = Value::function(entries);
}
