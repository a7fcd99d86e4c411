//! The model operations that trace validation needs: executing one process's step so that it matches recorded reads and
//! writes.
//!
//! A recorded run has many states, which hold large collections and rarely repeat. States are therefore neither
//! interned nor hashed in full. Each one shares the storage of its collections with its predecessor.

use std::hash::{BuildHasher, Hash, Hasher};
use std::rc::Rc;

use foldhash::HashMap;
use foldhash::fast::FixedState;
use imbl::{OrdMap, Vector};
use mpcal_compiler::Sources;
use mpcal_exec::{
    AccessKind, CrashState, Effects, InvariantMonitor, Process, Program, State, StateView,
    Transition,
};
use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::Interpreted;
use crate::engine::context::{PredicateKind, describe_fault};
use crate::model::system::{Component, Failure};

/// The limit on the work for a step that is missing from the recorded trace. Trace validation has to guess the
/// nondeterministic choices of such a step, and tries at most this many combinations.
const MAX_PATHS: usize = 500;

/// The number of nested values that a [partial hash](Interpreted::partial_hash) visits in each variable.
const HASHED_PARTS: usize = 128;

/// A state of the model during trace validation.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct TraceState {
    pub(crate) globals: Vec<Value>,
    pub(crate) processes: Vector<Rc<Process>>,
    pub(crate) recovery: Rc<Recovery>,
}

/// The part of a [`TraceState`] that only node crashes need.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Recovery {
    pub(crate) added: CrashState,
    /// The number of restarts of each process that has had any.
    pub(crate) restart_counts: OrdMap<usize, usize>,
    pub(crate) last_reads: LastReads,
}

/// For each recorded inbox and sender, the index of the recorded send that was read last.
pub(crate) type LastReads = OrdMap<(u32, usize), usize>;

impl TraceState {
    pub(crate) fn new(state: State, recovery: Rc<Recovery>) -> Self {
        Self {
            globals: state.globals,
            processes: state.processes.into_iter().map(Rc::new).collect(),
            recovery,
        }
    }

    /// Returns the state after process `n` takes `transition`.
    fn after(&self, n: usize, transition: Transition) -> Self {
        let mut next = self.clone();
        transition
            .globals
            .into_iter()
            .for_each(|(at, value)| next.globals[usize::from(at)] = value);
        next.processes.set(n, Rc::new(transition.process));
        next
    }

    /// Returns the label of process `n`.
    pub(crate) fn label(&self, n: usize) -> &str {
        self.processes[n].label()
    }

    fn view(&self) -> StateView<'_> {
        StateView {
            globals: self.globals.iter().collect(),
            processes: self.processes.iter().map(|process| &**process).collect(),
            stale: Vec::new(),
        }
    }
}

/// Hashes at most `budget` of the values that are nested in `value`, and the size of each collection among them.
fn hash_parts(value: &Value, budget: usize, hasher: &mut impl Hasher) {
    let (len, parts): (usize, Vec<&Value>) = match value {
        Value::Set(set) => (set.len(), set.iter().take(budget).collect()),
        // The end of a long sequence is the part that changes.
        Value::Seq(seq) => (
            seq.len(),
            (1..=seq.len() as i64)
                .rev()
                .take(budget)
                .flat_map(|at| seq.at(at))
                .collect(),
        ),
        Value::Function(function) => (function.len(), function.values().take(budget).collect()),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => {
            return value.hash(hasher);
        }
    };
    len.hash(hasher);
    parts
        .iter()
        .for_each(|part| hash_parts(part, budget / parts.len(), hasher));
}

impl Interpreted {
    pub(crate) fn program(&self) -> &Program {
        &self.shared.program
    }

    pub(crate) fn sources(&self) -> &Sources {
        &self.shared.sources
    }

    /// Returns process `n` as it is in the first initial state.
    pub(crate) fn process(&self, n: usize) -> &Process {
        &self.shared.first[n]
    }

    /// Returns the number of processes.
    pub(crate) fn process_count(&self) -> usize {
        self.shared.first.len()
    }

    /// Returns the display name of process `n`.
    pub(crate) fn process_name(&self, n: usize) -> String {
        self.shared.name(self.process(n))
    }

    /// Returns the index of each process by its archetype and its id.
    pub(crate) fn process_indices(&self) -> HashMap<(&str, Value), usize> {
        let id = |process: &Process| process.id().cloned().unwrap_or(Value::DEFAULT_INIT);
        self.shared
            .first
            .iter()
            .map(|process| (self.program().archetype(process), id(process)))
            .zip(0..)
            .collect()
    }

    /// Returns the initial states of the specification.
    pub(crate) fn initial_trace_states(&self) -> Result<Vec<TraceState>, String> {
        let mut states = self
            .program()
            .initial()
            .map_err(|fault| describe_fault(self.sources(), &fault))?;
        // `Interpreted::new` has already reported any evaluation error.
        states.retain(|state| self.program().allows_initial_state(&state.view()) == Ok(true));
        let shared = |state| TraceState::new(state, Rc::default());
        Ok(states.into_iter().map(shared).collect())
    }

    /// Returns a hash of `state` that takes bounded time for each variable. Equal states have equal hashes.
    pub(crate) fn partial_hash(&self, state: &TraceState) -> u64 {
        let mut hasher = FixedState::default().build_hasher();
        state
            .globals
            .iter()
            .for_each(|value| hash_parts(value, HASHED_PARTS, &mut hasher));
        for process in &state.processes {
            process.label().hash(&mut hasher);
            self.program()
                .variables(process)
                .for_each(|(_, value)| hash_parts(value, HASHED_PARTS, &mut hasher));
        }
        hasher.finish()
    }

    /// Finds the target of `access`, a recorded read or write that process `n` made through a mapping macro. Returns
    /// the index of the global variable behind the macro, and the subscripts that the access used, such as `i` in
    /// `net[i]`.
    ///
    /// Returns `None` if the accessed parameter has no mapping macro.
    pub(crate) fn mapped(&self, n: usize, access: &Access) -> Option<(u16, Vec<Value>)> {
        self.program().mapped(self.process(n), access)
    }

    /// Classifies a recorded `access` of process `n`.
    pub(crate) fn access_kind(&self, n: usize, access: &Access) -> AccessKind {
        self.program().access_kind(self.process(n), access)
    }

    /// Returns the successors of `state` in which process `n` performs exactly the recorded `accesses`. `effects` holds
    /// the changes that the mapping macros make to global variables during these accesses.
    pub(crate) fn recorded_successors(
        &self,
        n: usize,
        state: &TraceState,
        accesses: &[Access],
        effects: &Effects,
    ) -> Vec<TraceState> {
        let transitions = self.program().matching_transitions(
            &state.globals,
            &state.processes[n],
            accesses,
            effects,
        );
        transitions
            .into_iter()
            .map(|transition| state.after(n, transition))
            .collect()
    }

    /// Returns the model's value, in `state`, of the variable or element that a recorded read or write refers to.
    /// `access` is that read or write, and `n` is the process that performed it.
    ///
    /// Returns `None` if the access goes through a mapping macro, or if the value does not exist.
    pub(crate) fn plain_value(
        &self,
        n: usize,
        state: &TraceState,
        access: &Access,
    ) -> Option<Value> {
        self.program()
            .plain_value(&state.globals, &state.processes[n], access)
    }

    /// Guesses a step of process `n` that is missing from the recorded trace. Returns the states that the process can
    /// reach from `state` in one step, leaving out steps that would fail. The first `with` statements of the step must
    /// choose the `hints`.
    ///
    /// The second result is `true` if the list is complete, and `false` if it was cut short by [`MAX_PATHS`].
    pub(crate) fn unrecorded_successors(
        &self,
        n: usize,
        state: &TraceState,
        hints: &[Value],
    ) -> (Vec<TraceState>, bool) {
        let (transitions, is_all) = self.program().hinted_transitions(
            &state.globals,
            &state.processes[n],
            hints,
            MAX_PATHS,
        );
        (
            transitions
                .into_iter()
                .map(|transition| state.after(n, transition))
                .collect(),
            is_all,
        )
    }

    /// Returns `true` if process `n` looks freshly restarted in `state`: it is at its first label, and its local
    /// variables have their initial values.
    pub(crate) fn is_reset(&self, n: usize, state: &TraceState) -> bool {
        self.program()
            .is_reset(&state.processes[n], self.process(n))
    }

    /// Evaluates the invariants in `state` and returns the first failure. `monitors` starts empty, and saves work if
    /// the caller passes it again with a similar state.
    pub(crate) fn check_invariants(
        &self,
        state: &TraceState,
        monitors: &mut Vec<InvariantMonitor>,
    ) -> Result<(), Failure> {
        let shared = &self.shared;
        monitors.resize_with(shared.invariants.len(), InvariantMonitor::default);

        for (at, monitor) in shared.invariants.iter().zip(monitors) {
            let invariant = &shared.predicates[*at];
            let PredicateKind::State(predicate) = &invariant.kind else {
                continue;
            };
            if shared.program.may_read_world(predicate) {
                continue;
            }

            let view = state.view();
            if monitor.establishes(&shared.program, predicate, &view) {
                continue;
            }
            let holds = shared.program.evaluate(predicate, &view).holds;
            if !holds.map_err(|fault| shared.evaluation_failure(&invariant.name, &fault))? {
                return Err(Failure::Invariant(invariant.name.clone()));
            }
        }
        Ok(())
    }

    /// Converts `state` to named components for display.
    pub(crate) fn components(&self, state: &TraceState) -> Vec<Component> {
        self.shared.components(&state.view())
    }
}
