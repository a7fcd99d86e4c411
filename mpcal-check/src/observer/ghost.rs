//! Ghost state: the values of the variables behind the standard mapping macros, and of the
//! [history variables](super::history_variables).
//!
//! A resource replaces such a variable on the nodes, so no node holds its value. The observer keeps the value instead.
//! The interpreter replays each committed read and write on the macro's own text, and executes the [`CrashEffect`] of a
//! restart. Only the faults of queues, which no step shows when they happen, are [inferred](link) here.
//!
//! A crash undoes the steps whose log records it loses. A journal therefore holds the steps since the oldest one that is
//! not yet durable. Undoing a step restores the values from before it, and replays the later steps that survive. Output
//! commit guarantees that none of those has seen an effect of an undone step.

use std::cell::LazyCell;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use mpcal_compiler::ir::resolved::Standard;
use mpcal_exec::{CrashEffect, CrashState, Crashes, State};
use mpcal_runtime::LogPosition;
use mpcal_values::operators::value_index_mut;
use mpcal_values::steps::Access;
use mpcal_values::{Data, Function, Seq, Value};

use super::history_variables::ObservedStep;
use super::link::{self, Delivery, Explanation};
use super::{ObservedVariable, function, shortened};
use crate::engine::context::ModelContext;

const HAS_STARTED: &str = "the observer has started from an initial state";

/// The values of the ghost variables, and the steps that a crash may still undo.
pub(super) struct Ghosts {
    model: Arc<ModelContext>,
    /// The model's first initial state.
    pub(super) initial: State,
    variables: BTreeMap<ObservedVariable, Ghost>,
    /// The result of [`MappedAccess::lossy_delivery`] for each macro that was read.
    deliveries: BTreeMap<Option<Standard>, Option<Delivery>>,
    journal: VecDeque<JournalEntry>,
    /// `true` once a node was upgraded. A message can then gain or lose fields on its way.
    pub(super) has_upgrades: bool,
}

/// The value of one variable behind standard macros.
#[derive(Clone)]
struct Ghost {
    /// The value, or the reason why it can no longer be known, which completes "Inv reads x, which …".
    value: Result<Value, String>,
    /// The contents that the entry at some indices may have, if there are several or the variable is a durable link.
    /// `value` has the first.
    explanations: BTreeMap<Vec<Value>, Vec<Explanation>>,
    /// The effect of a crash that also loses the node's disk.
    effect: Option<CrashEffect>,
}

/// An event that changes ghost variables.
pub(super) enum Operation {
    Access(MappedAccess),
    /// A step in a model with history variables.
    Step(Box<ObservedStep>),
    /// The restart after a crash of the processes with these indices.
    Restart(Vec<usize>),
    /// The restart without its disk of the node that runs the processes with these indices.
    LoseDisk(Vec<usize>),
}

/// A read or write through a standard macro.
pub(super) struct MappedAccess {
    /// The index of the process.
    pub(super) process: usize,
    pub(super) variable: ObservedVariable,
    /// The indices that select the macro's `$variable` from the whole variable.
    pub(super) indices: Vec<Value>,
    pub(super) access: Access,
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

impl JournalEntry {
    fn step(&mut self) -> Option<&mut ObservedStep> {
        self.operations
            .iter_mut()
            .find_map(|operation| match operation {
                Operation::Step(step) => Some(&mut **step),
                Operation::Access(_) | Operation::Restart(_) | Operation::LoseDisk(_) => None,
            })
    }
}

impl Ghosts {
    /// Gives each of `variables` the value that it has in `initial`.
    pub(super) fn new(
        model: Arc<ModelContext>,
        initial: State,
        variables: &[ObservedVariable],
    ) -> Self {
        let crashes = LazyCell::new(|| disk_losses(&model));
        let ghost = |variable: &ObservedVariable| {
            let ghost = Ghost {
                value: Ok(variable.value(&initial)?),
                explanations: BTreeMap::new(),
                effect: match variable {
                    ObservedVariable::Global(at) => crashes.effect(*at),
                    ObservedVariable::Of(..) => None,
                },
            };
            Some((*variable, ghost))
        };
        let variables = variables.iter().filter_map(ghost).collect();
        drop(crashes);

        Self {
            model,
            initial,
            variables,
            deliveries: BTreeMap::new(),
            journal: VecDeque::new(),
            has_upgrades: false,
        }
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
                let Ok(value) = &ghost.value else { continue };

                let others = explanations.iter().skip(1).map(|other| other.value.clone());
                let after_losses = explanations.iter().filter_map(Explanation::without_late);
                found.extend(others.chain(after_losses).filter_map(|inbox| {
                    let mut whole = value.clone();
                    *entry(&mut whole, indices).ok()? = inbox;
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
            match operation {
                Operation::Access(access) => self.access(access),
                Operation::Step(step) => self.update_history(step),
                Operation::Restart(processes) => self.restart(processes),
                Operation::LoseDisk(processes) => self.lose_disk(processes),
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
        let mut later = Vec::from(self.journal.split_off(first));
        self.variables = later[0].before.clone();

        // The latest change is reverted first, so that a variable ends with its oldest value.
        for position in (0..later.len()).rev() {
            let (earlier, following) = later.split_at_mut(position + 1);
            let entry = &mut earlier[position];
            if is_undone(entry)
                && let Some(undone) = entry.step()
            {
                let survivors = following.iter_mut().filter(|entry| !is_undone(entry));
                survivors
                    .filter_map(JournalEntry::step)
                    .for_each(|step| step.revert(undone));
            }
        }

        for entry in later.into_iter().filter(|entry| !is_undone(entry)) {
            let length = self.journal.len();
            self.apply(&entry.node, entry.operations, entry.unflushed);
            // Another node's lost step stays in effect until that node takes a step.
            self.journal
                .range_mut(length..)
                .for_each(|replayed| replayed.is_lost = entry.is_lost);
        }
    }

    fn access(&mut self, access: &MappedAccess) {
        let Some(ghost) = self.variables.get_mut(&access.variable) else {
            return;
        };

        let result = if access.access.is_write {
            // A write loses and repeats nothing here, because only later reads can show that it has.
            ghost.update(&access.indices, &|before| {
                let first = access
                    .replay(&self.model, before, false, None)
                    .into_iter()
                    .next();
                first.ok_or_else(|| access.refusal(&self.model, before, None))
            })
        } else {
            let lossy = self.deliveries.entry(access.standard(&self.model));
            let lossy = *lossy.or_insert_with(|| access.lossy_delivery(&self.model));
            let is_durable = matches!(ghost.effect, Some(CrashEffect::ForgetQueues { .. }));
            let delivery = lossy.or(is_durable.then_some(Delivery::Durable));
            ghost.read(access, &self.model, delivery, self.has_upgrades)
        };
        let Err(why) = result else { return };

        // A run may have more timers and peers than the model. The flag of such an index affects no other entry, so an
        // access that the macro allows on a flag leaves the variable known.
        let may_fault = !access.access.is_write;
        let on_flag = access.replay(&self.model, &Value::Bool(false), may_fault, None);
        if on_flag.is_empty() {
            ghost.value = Err(why);
        }
    }

    fn update_history(&mut self, step: &ObservedStep) {
        let program = &self.model.program;
        if !program.may_write_history(&step.process) {
            return;
        }

        let value = |at| {
            self.variables
                .get(&ObservedVariable::Global(at))?
                .value
                .as_ref()
                .ok()
        };
        let before: Vec<_> = program
            .history_globals()
            .map(|at| (at, value(at)))
            .collect();
        let after = step.history_after(&self.model, &before);

        for (position, at) in program.history_of(&step.process).into_iter().enumerate() {
            let ghost = self.variables.get_mut(&ObservedVariable::Global(at));
            if let Some(ghost) = ghost.filter(|ghost| ghost.value.is_ok()) {
                ghost.value = after
                    .as_ref()
                    .map(|values| values[position].clone())
                    .map_err(Clone::clone);
            }
        }
    }

    /// Applies a crash of `processes` to their calls, their leases and their own variables.
    fn restart(&mut self, processes: &[usize]) {
        let crashes = LazyCell::new(|| Crashes::new(&self.model.program).expect(HAS_STARTED));
        for (variable, ghost) in &mut self.variables {
            let lease_depth = match (*variable, ghost.effect) {
                (_, Some(CrashEffect::RestartLeases { index_count })) => Some(index_count + 1),
                (_, Some(CrashEffect::ForgetCalls { .. })) | (ObservedVariable::Of(..), _) => None,
                (ObservedVariable::Global(_), _) => continue,
            };
            if ghost.value.as_ref().ok() == variable.value(&self.initial).as_ref() {
                continue;
            }

            let result = ghost.update(&[], &|before| {
                let mut after =
                    value_after_crash(&crashes, &self.initial, *variable, before, processes);

                // A grantor's timer started some time before this step, so it need not outlast the leases that run now.
                for (holder, grantors) in
                    lease_depth.iter().flat_map(|depth| entries(before, *depth))
                {
                    if let Ok(running) = entry(&mut after, &holder) {
                        *running = grantors;
                    }
                }
                Ok(after)
            });
            if let Err(why) = result {
                ghost.value = Err(why);
            }
        }
    }

    /// Applies the crash in which the node of `processes` loses its disk.
    fn lose_disk(&mut self, processes: &[usize]) {
        let crashes = disk_losses(&self.model);
        let places = crashes.stored_places(processes);
        let ids = processes.iter().filter_map(|n| self.model.first[*n].id());
        let ids: Vec<_> = ids.cloned().collect();

        for (variable, ghost) in &mut self.variables {
            // In a simulation, a process is down from its crash until it writes that it has recovered.
            if matches!(
                ghost.effect,
                Some(CrashEffect::Suspect | CrashEffect::Recover)
            ) {
                continue;
            }

            let result = ghost.update(&[], &|before| {
                Ok(value_after_crash(
                    &crashes,
                    &self.initial,
                    *variable,
                    before,
                    processes,
                ))
            });
            if let Err(why) = result {
                ghost.value = Err(why);
            }

            let (Some(CrashEffect::ForgetQueues { index_count }), Ok(whole)) =
                (ghost.effect, &ghost.value)
            else {
                continue;
            };
            for (indices, inbox) in entries(whole, index_count) {
                let is_receiver = places.iter().any(|(at, part)| {
                    ObservedVariable::Global(*at) == *variable && indices.starts_with(part)
                });
                let explanations = ghost.explanations.entry(indices);
                for explanation in explanations.or_insert_with(|| vec![Explanation::new(inbox)]) {
                    explanation.lose_disk(&ids, is_receiver);
                }
            }
        }
    }
}

impl Ghost {
    /// Applies `change` to the part that `indices` select, in each explanation. Does nothing if the value is unknown.
    fn update(
        &mut self,
        indices: &[Value],
        change: &dyn Fn(&Value) -> Result<Value, String>,
    ) -> Result<(), String> {
        let Ok(whole) = &mut self.value else {
            return Ok(());
        };
        let part = entry(whole, indices)?;
        let after = change(part)?;
        let before = std::mem::replace(part, after);

        // A broadcast changes many inboxes. An explanation that missed it could not explain the next read.
        for (key, explanations) in self.explanations.range_mut(indices.to_vec()..) {
            let Some(inner) = key.strip_prefix(indices) else {
                break;
            };
            explanations[0].value = entry(part, inner)?.clone();
            for explanation in &mut explanations[1..] {
                let mut other = before.clone();
                entry(&mut other, inner)?.clone_from(&explanation.value);
                explanation.value = entry(&mut change(&other)?, inner)?.clone();
            }
        }
        Ok(())
    }

    /// Keeps the explanations that allow a read, and applies it to them. Does nothing if the value is unknown.
    ///
    /// Without a `delivery`, the macro's text must explain the read.
    fn read(
        &mut self,
        read: &MappedAccess,
        model: &ModelContext,
        delivery: Option<Delivery>,
        has_upgrades: bool,
    ) -> Result<(), String> {
        let (Ok(whole), Some(result)) = (&mut self.value, &read.access.value) else {
            return Ok(());
        };
        let part = entry(whole, &read.indices)?;
        let before = self.explanations.remove(&read.indices);
        let before = before.unwrap_or_else(|| vec![Explanation::new(part.clone())]);

        let is_same =
            |sent: &Value| sent == result || has_upgrades && link::is_converted(sent, result);
        let replay = |may_fault| {
            let is_same = has_upgrades.then_some::<&dyn Fn(&Value) -> bool>(&is_same);
            let outcomes = before
                .iter()
                .flat_map(|known| read.replay(model, &known.value, may_fault, is_same));
            link::most_plausible(outcomes.map(Explanation::new).collect())
        };

        // Assume a fault only if nothing else explains the read, so that the explanations do not multiply.
        let mut after = match delivery {
            Some(delivery) => link::receive(&before, &is_same, delivery),
            None => replay(false),
        };
        if after.is_empty() && delivery.is_none() {
            after = replay(true);
        }
        if after.is_empty() && delivery == Some(Delivery::Unordered) {
            // The message is a duplicate.
            after = before;
        }

        let Some(first) = after.first() else {
            return Err(read.refusal(model, part, self.effect));
        };
        part.clone_from(&first.value);
        if after.len() > 1 || delivery == Some(Delivery::Durable) {
            self.explanations.insert(read.indices.clone(), after);
        }
        Ok(())
    }
}

impl MappedAccess {
    fn replay(
        &self,
        model: &ModelContext,
        before: &Value,
        may_fault: bool,
        is_same: Option<&dyn Fn(&Value) -> bool>,
    ) -> Vec<Value> {
        let process = &model.first[self.process];
        model
            .program
            .replay_access(process, &self.access, before, may_fault, is_same)
    }

    fn standard(&self, model: &ModelContext) -> Option<Standard> {
        let process = &model.first[self.process];
        model
            .program
            .standard_macro(process, &self.access.parameter)
    }

    /// Returns the delivery of the macro, or `None` if it loses no messages.
    fn lossy_delivery(&self, model: &ModelContext) -> Option<Delivery> {
        let process = &model.first[self.process];
        if !model.program.is_lossy(process, &self.access.parameter) {
            return None;
        }

        // A link is unordered if it can yield 2, 1 and 1 after it was given 1 and 2.
        let mut values = vec![Value::Seq(Seq::new())];
        for (is_write, message) in [(true, 1), (true, 2), (false, 2), (false, 1), (false, 1)] {
            let access = Access {
                is_write,
                value: Some(Value::Int(message)),
                ..self.access.clone()
            };
            let replay = |before| {
                model
                    .program
                    .replay_access(process, &access, before, true, None)
            };
            values = values.iter().flat_map(replay).collect();
        }
        Some(if values.is_empty() {
            Delivery::Lossy
        } else {
            Delivery::Unordered
        })
    }

    /// Explains why the variable is unknown after this access, which the macro does not allow on the value `before`.
    fn refusal(&self, model: &ModelContext, before: &Value, effect: Option<CrashEffect>) -> String {
        let process = &model.first[self.process];
        let id = process.id().cloned().unwrap_or(Value::DEFAULT_INIT);
        let standard = self.standard(model);
        let name = standard.map_or("", Standard::name);

        let (false, Some(message)) = (self.access.is_write, &self.access.value) else {
            return format!(
                "is unknown since {id} made {}, which `{name}` does not allow: give the model's configuration the \
                 constants of the run",
                shortened(&self.access)
            );
        };

        // Some macros have a likely cause. Any other gets the general text.
        if standard == Some(Standard::Requests) {
            return "counts the requests that remain, but the workload has sent more: raise its initial value".into();
        }
        if standard == Some(Standard::Lease) {
            return format!(
                "is unknown since the lease of {id} outlasted a grant: `{name}` does not allow that, so disable \
                 clock jumps, or lower `Faults::drift`"
            );
        }
        let help = if matches!(
            effect,
            Some(CrashEffect::CutQueues {
                is_reliable: true,
                ..
            })
        ) {
            "if nodes crash, use `DurableLink` or `LossyLink`"
        } else {
            "bind it to the standard resource, and run every sender as a process of the model"
        };

        let message = shortened(message);
        let inbox = shortened(before);
        format!(
            "is unknown since {id} received {message}, which `{name}` cannot deliver from {inbox}: {help}"
        )
    }
}

/// Returns the crash actions of `model` in which a node loses its disk.
pub(super) fn disk_losses(model: &ModelContext) -> Crashes<'_> {
    Crashes::without_disks(&model.program).expect(HAS_STARTED)
}

/// Returns `state` after a crash of the node of `processes`.
///
/// The crash loses and repeats no message between two nodes. Those stay in transit until a read shows their fate.
pub(super) fn after_crash(crashes: &Crashes<'_>, state: State, processes: &[usize]) -> State {
    let mut states = crashes.crash(state, &mut CrashState::default(), processes, &|_| 0);
    states.swap_remove(0)
}

/// Returns the value of `variable` after a crash of `processes`, if it had the value `before`.
fn value_after_crash(
    crashes: &Crashes<'_>,
    initial: &State,
    variable: ObservedVariable,
    before: &Value,
    processes: &[usize],
) -> Value {
    let mut state = initial.clone();
    variable.set(&mut state, before.clone());
    let after = variable.value(&after_crash(crashes, state, processes));
    after.expect("a crash removes no variable")
}

/// Returns each list of `depth` indices that `whole` accepts, with the part that it selects.
fn entries(whole: &Value, depth: usize) -> Vec<(Vec<Value>, Value)> {
    let mut parts = vec![(Vec::new(), whole.clone())];
    for _ in 0..depth {
        for (prefix, part) in std::mem::take(&mut parts) {
            for (key, entry) in function(&part).unwrap_or_default().iter() {
                parts.push(([&prefix[..], &[key]].concat(), entry.clone()));
            }
        }
    }
    parts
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

/// Applies `change` to a value that is a function.
pub(super) fn edit(value: &mut Value, change: impl FnOnce(&mut Function<Value, Value>)) {
    let mut entries =
        Function::from_value(&std::mem::replace(value, Value::Bool(false))).unwrap_or_default();
    change(&mut entries);
    *value = Value::function(entries);
}
