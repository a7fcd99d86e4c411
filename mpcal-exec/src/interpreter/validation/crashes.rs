//! The interpreter's form of the actions `NodeCrash` and `NodeRejoin`, for trace validation and simulations.
//!
//! It executes the [effects](CrashEffect) that the translation prints. The caller chooses the messages that a link loses
//! or repeats, and the number of crashes has no limit. Processes are identified by their indices in a [`State`].

mod links;
mod placement;
mod steps;

use std::collections::{BTreeMap, BTreeSet};

use mpcal_values::operators::value_index_mut;
use mpcal_values::{Data, Function, Seq, Value};

pub use self::links::{CutQueue, QueueFate};
use self::placement::{Member, Place};
pub use self::steps::{AccessKind, CrashEvidence};
use mpcal_compiler::ir::resolved::{Initial, VariableId};
use mpcal_compiler::ir::standard::Kind;
use mpcal_compiler::ir::storage::ProcessStorage;
use mpcal_compiler::ir::storage::crash::CrashEffect;

use crate::interpreter::context::part;
use crate::interpreter::fault::Fault;
use crate::interpreter::program::{Process, Program, State};

/// The crash actions of a program.
pub struct Crashes<'p> {
    program: &'p Program,
    storage: Vec<ProcessStorage<'p>>,
    /// The effect on each global variable.
    effects: Vec<Option<CrashEffect>>,
    /// The processes that run on nodes.
    members: BTreeMap<usize, Member>,
    /// The index of each process, by its id.
    indices: BTreeMap<Value, usize>,
    initial: Vec<State>,
}

/// The state that the translation keeps in its added variables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CrashState {
    /// The calls that a crash has ended, each with its caller.
    ended_calls: BTreeSet<(usize, Place)>,
    /// The restarted processes that failure detectors still suspect.
    rejoining: BTreeSet<usize>,
    /// The restarted processes, each with an exited process that its failure detectors suspect.
    forgotten_exits: BTreeSet<(usize, usize)>,
    /// For each reliable inbox and each sender, the messages that were read since the last crash of either.
    unacknowledged: Function<Value, Function<Value, Seq<Value>>>,
}

impl<'p> Crashes<'p> {
    /// Creates the actions for `program`.
    ///
    /// # Errors
    /// Fails if the program has no initial state.
    pub fn new(program: &'p Program) -> Result<Self, Fault> {
        let storage = ProcessStorage::of_instances(&program.model, &program.normal);
        Self::with_storage(program, storage)
    }

    /// Creates the actions in which a crash also loses the node's disk.
    ///
    /// # Errors
    /// Fails if the program has no initial state.
    pub fn without_disks(program: &'p Program) -> Result<Self, Fault> {
        let storage = ProcessStorage::of_instances(&program.model, &program.normal);
        let volatile = storage.into_iter().map(ProcessStorage::without_disk);
        Self::with_storage(program, volatile.collect())
    }

    fn with_storage(program: &'p Program, storage: Vec<ProcessStorage<'p>>) -> Result<Self, Fault> {
        let initial = program.initial()?;
        let first = initial.first().ok_or("the model has no initial state")?;

        let globals = program.model.globals.iter();
        let ids = first.processes.iter().map(|process| process.id.clone());
        Ok(Self {
            program,
            effects: globals
                .map(|global| CrashEffect::of(&storage, *global))
                .collect(),
            members: placement::members(program, &storage, first),
            indices: ids.zip(0..).collect(),
            storage,
            initial,
        })
    }

    /// Returns the effect of a crash on the global variable `at`, or `None` if it keeps its value.
    #[must_use]
    pub fn effect(&self, at: usize) -> Option<CrashEffect> {
        self.effects[at]
    }

    /// Returns the states after a crash of `node`, one for each choice of initial values, and updates `added`.
    /// `choose` returns the number of messages that suffer a queue's [fate](CutQueue::fate).
    pub fn crash(
        &self,
        mut state: State,
        added: &mut CrashState,
        node: &[usize],
        choose: &dyn Fn(&CutQueue<'_>) -> usize,
    ) -> Vec<State> {
        self.end_logged_calls(&state, added, node);
        for (at, effect) in self.effects.iter().enumerate() {
            let global = self.program.model.globals[at];
            let value = &mut state.globals[at];
            match *effect {
                Some(CrashEffect::CutQueues {
                    index_count,
                    is_reliable,
                }) => {
                    update_entries(value, index_count, |indices, inbox| {
                        self.cut_inbox(added, node, (at, indices), inbox, is_reliable, choose);
                    });
                }
                Some(CrashEffect::RestartLeases { index_count }) => {
                    update_entries(value, index_count, |_, timers| {
                        self.restart_leases(node, global, timers)
                    });
                }
                Some(CrashEffect::DisarmAlarms { index_count }) => {
                    self.disarm_alarms(value, index_count, node);
                }
                Some(CrashEffect::ForgetCalls { index_count }) => {
                    update_entries(value, index_count, |_, calls| {
                        for (process, _) in self
                            .on_node(node)
                            .filter(|(_, storage)| !storage.is_durable)
                        {
                            calls.remove(self.id(process));
                        }
                    });
                }
                Some(CrashEffect::Suspect) => {
                    self.set_down(value, node, true);
                    added.rejoining.extend(node);
                }
                Some(CrashEffect::Recover) => self.set_down(value, node, false),
                Some(CrashEffect::ForgetViews) => update_entries(value, 0, |_, views| {
                    for &process in node {
                        views.remove(self.id(process));
                    }
                }),
                Some(CrashEffect::Reset { .. }) | None => {}
                // The link is then as good as a reliable one. The caller must allow for messages that arrive late.
                Some(CrashEffect::ForgetQueues { index_count }) => {
                    update_entries(value, index_count, |indices, inbox| {
                        self.cut_inbox(added, node, (at, indices), inbox, true, choose);
                    });
                }
            }
        }

        let mut restarted = Vec::new();
        for start in self.starts(&state, node) {
            let next = self.reset(state.clone(), start, node);
            if !restarted.contains(&next) {
                restarted.push(next);
            }
        }
        restarted
    }

    /// Ends the suspicion of the restarted `node`, whose detectors suspect the finished processes `exited` from now on.
    pub fn rejoin(
        &self,
        globals: &mut [Value],
        added: &mut CrashState,
        node: &[usize],
        exited: &[usize],
    ) {
        let mut restarted = node.to_vec();
        restarted.retain(|process| added.rejoining.remove(process));

        for (down, effect) in globals.iter_mut().zip(&self.effects) {
            if *effect == Some(CrashEffect::Suspect) {
                self.set_down(down, &restarted, false);
            }
        }

        for &watcher in node {
            added
                .forgotten_exits
                .extend(exited.iter().map(|watched| (watcher, *watched)));
        }
        added
            .forgotten_exits
            .retain(|(_, watched)| !restarted.contains(watched));
    }

    /// Returns the initial states with whose values `node` may restart in `state`.
    ///
    /// An initializer may read a variable `x \in S` that no step assigns. That choice stands, unless the crash loses `x`.
    fn starts(&self, state: &State, node: &[usize]) -> Vec<&State> {
        let model = &self.program.model;
        let is_chosen = |id: VariableId| matches!(model.variable(id).initial, Initial::Element(_));
        let mut starts: Vec<_> = self.initial.iter().collect();
        let mut prefer = |agrees: &dyn Fn(&State) -> bool| {
            // A step may have assigned the variable. Dropping every start would then make the crash impossible.
            if starts.iter().any(|start| agrees(start)) {
                starts.retain(|start| agrees(start));
            }
        };

        for (at, global) in model.globals.iter().enumerate() {
            if is_chosen(*global)
                && !self
                    .stored(node)
                    .any(|(id, _)| id == global && self.is_reset(at))
            {
                prefer(&|start| start.globals[at] == state.globals[at]);
            }
        }
        for (process, storage) in self.on_node(node) {
            for (id, value) in &state.processes[process].locals {
                if is_chosen(*id) && !storage.loses(*id) {
                    prefer(&|start| start.processes[process].locals.get(id) == Some(value));
                }
            }
        }
        starts
    }

    /// Returns `state` with the volatile variables of `node` as they are in `start`.
    fn reset(&self, mut state: State, start: &State, node: &[usize]) -> State {
        for &process in node {
            self.restart_process(
                process,
                &mut state.processes[process],
                &start.processes[process],
            );
        }

        for (global, indices) in self.stored(node) {
            let Some(at) = self
                .program
                .global_index(*global)
                .filter(|at| self.is_reset(*at))
            else {
                continue;
            };
            let current = indices
                .iter()
                .try_fold(&mut state.globals[at], value_index_mut);
            if let (Ok(current), Ok(initial)) = (current, part(&start.globals[at], indices)) {
                current.clone_from(initial);
            }
        }

        // The restart has changed labels and local variables, which mapping macros read through the mirrors.
        self.program.fill_mirrors(&mut state);
        state
    }

    /// Resets the volatile parts of the local `state` of `process` to those of `start`.
    pub(crate) fn restart_process(&self, process: usize, state: &mut Process, start: &Process) {
        let Some(storage) = self.storage_of(process) else {
            return;
        };
        for (variable, initial) in &start.locals {
            if storage.loses(*variable) {
                state.locals.insert(*variable, initial.clone());
            }
        }

        if !storage.is_durable {
            state.pc = start.pc;
            state.stack.clear();
            state.leftovers.clear();
        }
    }

    fn restart_leases(
        &self,
        node: &[usize],
        global: VariableId,
        timers: &mut Function<Value, Value>,
    ) {
        for (process, storage) in self.on_node(node) {
            timers.remove(self.id(process));
            if !storage.maps(global, Kind::LeaseGrant) {
                continue;
            }

            for holder in timers.clone().keys() {
                if let Some(Value::Set(grantors)) = timers.get_mut(&holder) {
                    grantors.insert(self.id(process).clone());
                }
            }
        }
    }

    fn disarm_alarms(&self, alarms: &mut Value, index_count: usize, node: &[usize]) {
        for indices in paths(alarms, index_count) {
            if let Ok(Value::Set(armed)) = indices.iter().try_fold(&mut *alarms, value_index_mut) {
                for &process in node {
                    armed.remove(self.id(process));
                }
            }
        }
    }

    fn end_logged_calls(&self, state: &State, added: &mut CrashState, node: &[usize]) {
        for (process, storage) in self.on_node(node) {
            for parameter in storage.logged_calls() {
                let variable = parameter.global.unwrap_or(parameter.parameter);
                let Ok(whole) =
                    self.program
                        .value_of(&state.globals, &state.processes[process], variable)
                else {
                    continue;
                };

                for indices in paths(whole, parameter.index_count) {
                    if entries_at(whole, &indices).get(self.id(process)).is_some() {
                        added.ended_calls.insert((process, (variable, indices)));
                    }
                }
            }
        }
    }

    fn set_down(&self, down: &mut Value, processes: &[usize], is_down: bool) {
        for process in processes {
            if let Ok(entry) = value_index_mut(down, self.id(*process)) {
                *entry = Value::Bool(is_down);
            }
        }
    }

    fn is_reset(&self, global: usize) -> bool {
        matches!(self.effects[global], Some(CrashEffect::Reset { .. }))
    }

    fn id(&self, process: usize) -> &Value {
        &self.initial[0].processes[process].id
    }
}

/// Returns the function at these `indices` of `whole`, which is empty if there is none.
pub(crate) fn entries_at(whole: &Value, indices: &[Value]) -> Function<Value, Value> {
    let entries = part(whole, indices).map(|value| Function::from_value(value).unwrap_or_default());
    entries.unwrap_or_default()
}

/// Returns each list of `depth` indices that the nested function `whole` accepts.
fn paths(whole: &Value, depth: usize) -> Vec<Vec<Value>> {
    let mut paths = vec![Vec::new()];
    for _ in 0..depth {
        for prefix in std::mem::take(&mut paths) {
            let entries = entries_at(whole, &prefix);
            paths.extend(entries.keys().map(|key| [&prefix[..], &[key]].concat()));
        }
    }
    paths
}

/// Applies `update` to each function that `depth` indices select in `whole`.
fn update_entries(
    whole: &mut Value,
    depth: usize,
    mut update: impl FnMut(&[Value], &mut Function<Value, Value>),
) {
    for indices in paths(whole, depth) {
        let mut entries = entries_at(whole, &indices);
        update(&indices, &mut entries);
        if let Ok(entry) = indices.iter().try_fold(&mut *whole, value_index_mut) {
            *entry = Value::function(entries);
        }
    }
}
