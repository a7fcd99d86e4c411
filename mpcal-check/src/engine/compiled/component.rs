//! Type-erased access to the state components of generated code: its shared variables and its processes.
//!
//! Each component converts between its typed value and the interned id that a state vector holds.

use std::any::Any;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::{Data, EvalError, Value};
use mpcal_runtime::{Archetype, Fairness, Model, Outcome, Section, Spawn, Stepper, VisitVariables};
use parking_lot::Mutex;

use crate::collections::interner::Interner;
#[cfg(feature = "interpret")]
use crate::collections::interner::PersistentInterner;
use crate::model::system::{Component, ComponentValue, StateStatus, StateVector};

/// The tables that map values to the ids in state vectors, one for each variable and each process. All threads share
/// them. The key is `(true, i)` for the variable with index `i`, and `(false, i)` for the process with index `i`.
#[derive(Default)]
pub(super) struct ComponentInterners(Mutex<HashMap<(bool, usize), Arc<dyn Any + Send + Sync>>>);

impl ComponentInterners {
    fn get<T: Eq + Hash + Clone + Send + Sync + 'static>(
        &self,
        is_variable: bool,
        index: usize,
    ) -> Arc<Interner<T>> {
        let new = || -> Arc<dyn Any + Send + Sync> { Arc::new(Interner::<T>::default()) };
        let table = self
            .0
            .lock()
            .entry((is_variable, index))
            .or_insert_with(new)
            .clone();
        table
            .downcast()
            .expect("a component has the same type each time")
    }
}

/// The variables and processes of one instance of a generated model. Each of them corresponds to one element of a state
/// vector. The vector lists all variables first, then all processes.
pub(super) struct Components {
    pub(super) variables: Vec<Box<dyn ErasedVariable>>,
    pub(super) processes: Vec<Box<dyn ErasedProcess>>,
    /// A map from the runtime's id for a shared variable (its cell id) to the variable's index in `variables`. The
    /// runtime reports a critical section's accesses by cell id.
    pub(super) by_cell: HashMap<u64, u16, foldhash::fast::FixedState>,
    /// `true` if the model is declared as a fair algorithm: as long as some process can take a step, the system must
    /// not stop. This is separate from the fairness of individual processes.
    pub(super) is_fair: bool,
    /// `true` if a state in which all processes have terminated counts as a deadlock.
    end_is_deadlock: bool,
    pub(super) omissions: Omissions,
}

/// The steps of a model that its generated code lacks.
#[derive(Clone, Copy, Default)]
pub(super) struct Omissions {
    pub(super) crashes: bool,
    pub(super) environment_steps: bool,
}

impl Components {
    pub(super) fn new<M: Model>(
        model: &M,
        constants: &Arc<M::Constants>,
        tables: &ComponentInterners,
    ) -> Result<Self, EvalError> {
        let mut variables = VariableCollector {
            tables,
            found: Vec::new(),
        };
        model.variables(&mut variables);
        let mut processes = ProcessCollector {
            tables,
            found: Vec::new(),
            is_fair: false,
            end_is_deadlock: false,
            omissions: Omissions::default(),
        };
        model.spawn(&mut processes, constants)?;
        let by_cell = variables
            .found
            .iter()
            .zip(0u16..)
            .map(|(variable, index)| (variable.cell(), index))
            .collect();
        let ProcessCollector {
            found: processes,
            is_fair,
            end_is_deadlock,
            omissions,
            ..
        } = processes;
        Ok(Self {
            variables: variables.found,
            processes,
            by_cell,
            is_fair,
            end_is_deadlock,
            omissions,
        })
    }

    /// Adjusts the status of a state for a model in which termination counts as a deadlock. In such a model, `MayEnd`
    /// is replaced by `Goes`, so the search reports a final state as a deadlock. For other models, `status` is returned
    /// unchanged.
    pub(super) fn status(&self, status: StateStatus) -> StateStatus {
        if self.end_is_deadlock && matches!(status, StateStatus::MayEnd) {
            StateStatus::Goes
        } else {
            status
        }
    }

    /// Adds a process that the model does not declare. Refinement tests use this for the processes that replay a
    /// recorded history.
    pub(super) fn add(&mut self, process: impl Archetype, tables: &ComponentInterners) {
        let mut processes = ProcessCollector {
            tables,
            found: std::mem::take(&mut self.processes),
            is_fair: self.is_fair,
            end_is_deadlock: self.end_is_deadlock,
            omissions: self.omissions,
        };
        processes.spawn(process);
        self.processes = processes.found;
    }

    pub(super) fn width(&self) -> usize {
        self.variables.len() + self.processes.len()
    }

    /// Returns the tables that map values to the ids in state vectors, for use with checkpoints. There is one table for
    /// each variable and each process, in state-vector order.
    #[cfg(feature = "interpret")]
    pub(super) fn tables(&self) -> impl Iterator<Item = &dyn PersistentInterner> {
        self.variables
            .iter()
            .map(|variable| variable.table())
            .chain(self.processes.iter().map(|process| process.table()))
    }

    /// Returns the current state of the variables and processes as a state vector.
    pub(super) fn row(&mut self) -> Vec<u32> {
        let variables = self.variables.iter_mut().map(|variable| variable.number());
        variables
            .chain(self.processes.iter_mut().map(|process| process.state_id()))
            .collect()
    }

    /// Sets the variables to their values in `state`. The processes are not changed.
    pub(super) fn load(&mut self, state: &StateVector) {
        self.variables
            .iter_mut()
            .zip(state)
            .for_each(|(variable, value)| variable.load(*value));
    }

    /// Converts the ids in `state` to named values for display.
    ///
    /// Some variables have their own element in the state vector although they belong to a single process. Such a
    /// variable is listed among that process's local variables, as in the model.
    pub(super) fn decode(&self, state: &StateVector) -> Vec<Component> {
        let (variables, processes) = state.split_at(self.variables.len());
        let mut shown = Vec::new();
        let mut per_process = Vec::new();
        for (variable, value) in self.variables.iter().zip(variables) {
            let name = variable.name().to_owned();
            let value = variable.decode(*value);
            match variable.instance() {
                Some(id) => per_process.push((id, (name, value))),
                None => shown.push(Component {
                    name,
                    value: ComponentValue::Value(value),
                }),
            }
        }
        shown.extend(
            self.processes
                .iter()
                .zip(processes)
                .map(|(process, state)| {
                    let label = process.label_of(*state).to_owned();
                    let variables = process
                        .variables_of(*state)
                        .into_iter()
                        .map(|(name, value)| (name.to_owned(), value));
                    let id = process.id();
                    let passed = per_process
                        .iter()
                        .filter(|(of, _)| **of == id)
                        .map(|(_, variable)| variable.clone());
                    Component {
                        name: process.name(),
                        value: ComponentValue::Process(label, passed.chain(variables).collect()),
                    }
                }),
        );
        shown
    }
}

/// The checker's interface to one shared variable in the code that was generated from a model. It hides the variable's
/// Rust type, and exchanges values as the integer ids that state vectors store.
pub(super) trait ErasedVariable: Send {
    /// Returns the id by which the runtime identifies this variable when it reports the accesses of a critical section.
    fn cell(&self) -> u64;
    /// Restores this variable from a state vector. The parameter `value` is the interned id that the state vector
    /// stores for the variable.
    fn load(&mut self, value: u32);
    /// Interns the variable's current value, and returns the id that represents that value in a state vector.
    fn number(&mut self) -> u32;
    /// Returns the id of the value that the critical section `section` has written to this variable but not committed.
    /// Returns `None` if the section has not changed the variable.
    fn change(&self, section: &mut Section) -> Option<u32>;
    fn name(&self) -> &str;
    /// Returns the id (the value of `self`) of the process that this variable belongs to. Returns `None` for a global
    /// variable.
    fn instance(&self) -> Option<&Value>;
    /// Converts an id from a state vector to the value of this variable that the id stands for. The parameter `value`
    /// is the id.
    fn decode(&self, value: u32) -> Value;
    #[cfg(feature = "interpret")]
    fn table(&self) -> &dyn PersistentInterner;
}

struct TypedVariable<T: Data> {
    name: &'static str,
    instance: Option<Value>,
    variable: Shared<T>,
    values: Arc<Interner<T>>,
    /// The id of the value that `load` last stored in the variable. If `load` is called with the same id again, it has
    /// nothing to do.
    loaded: Option<u32>,
}

impl<T: Data> ErasedVariable for TypedVariable<T> {
    fn cell(&self) -> u64 {
        self.variable.cell()
    }

    fn load(&mut self, value: u32) {
        if self.loaded != Some(value) {
            self.loaded = Some(value);
            self.variable.store(self.values.value(value).clone());
        }
    }

    fn number(&mut self) -> u32 {
        self.values.number(&self.variable.load())
    }

    fn change(&self, section: &mut Section) -> Option<u32> {
        self.variable
            .change(section)
            .map(|value| self.values.number(value))
    }

    fn name(&self) -> &str {
        self.name
    }

    fn instance(&self) -> Option<&Value> {
        self.instance.as_ref()
    }

    fn decode(&self, value: u32) -> Value {
        self.values.value(value).to_value()
    }

    #[cfg(feature = "interpret")]
    fn table(&self) -> &dyn PersistentInterner {
        &*self.values
    }
}

struct VariableCollector<'t> {
    tables: &'t ComponentInterners,
    found: Vec<Box<dyn ErasedVariable>>,
}

impl VisitVariables for VariableCollector<'_> {
    fn variable<T: Data>(
        &mut self,
        name: &'static str,
        instance: Option<Value>,
        variable: &Shared<T>,
    ) {
        let values = self.tables.get(true, self.found.len());
        self.found.push(Box::new(TypedVariable {
            name,
            instance,
            variable: variable.clone(),
            values,
            loaded: None,
        }));
    }
}

/// A process of generated code, with its concrete type erased. Methods that take a `state` parameter expect the
/// interned id of one of this process's local states.
pub(super) trait ErasedProcess: Send {
    fn archetype(&self) -> String;
    fn id(&self) -> Value;
    /// Returns the display name, such as `Client(1)`, made of the archetype and the process id.
    fn name(&self) -> String;
    fn load(&mut self, state: u32);
    fn is_done(&self) -> bool;
    /// Runs the process's next critical section once, without committing it. `path` selects the alternative to take at
    /// each nondeterministic choice, such as an `either` or a `with`.
    fn explore(&mut self, path: &[usize]) -> Outcome;
    /// Returns the runtime's bookkeeping for the critical section that this process ran last. It holds the variables
    /// that the section accessed and the writes that are not yet committed.
    fn section(&mut self) -> &mut Section;
    /// Returns the id of the process's current local state. After a critical section has run, this is the local state
    /// that resulted from it.
    fn state_id(&mut self) -> u32;
    fn next_path(&self, path: &mut Vec<usize>) -> bool;
    fn label_of(&self, state: u32) -> &'static str;
    fn labels(&self) -> &'static [&'static str];
    /// Returns the fairness that applies to this process's next step. `state` is the id of the local state from which
    /// the process takes that step.
    fn fairness_of(&self, state: u32) -> Fairness;
    fn variables_of(&self, state: u32) -> Vec<(&'static str, Value)>;
    #[cfg(feature = "interpret")]
    fn table(&self) -> &dyn PersistentInterner;
}

struct TypedProcess<A: Archetype> {
    stepper: Stepper<A>,
    fairness: Fairness,
    states: Arc<Interner<A::State>>,
}

struct ProcessCollector<'t> {
    tables: &'t ComponentInterners,
    found: Vec<Box<dyn ErasedProcess>>,
    is_fair: bool,
    end_is_deadlock: bool,
    omissions: Omissions,
}

impl Spawn for ProcessCollector<'_> {
    fn spawn<A: Archetype>(&mut self, archetype: A) {
        self.spawn_as(archetype, Fairness::Unfair);
    }

    fn spawn_as<A: Archetype>(&mut self, archetype: A, fairness: Fairness) {
        let states = self.tables.get(false, self.found.len());
        self.found.push(Box::new(TypedProcess {
            stepper: Stepper::new(archetype),
            fairness,
            states,
        }));
    }

    fn fair_algorithm(&mut self) {
        self.is_fair = true;
    }

    fn end_is_deadlock(&mut self) {
        self.end_is_deadlock = true;
    }

    fn expect_crashes(&mut self) {
        self.omissions.crashes = true;
    }

    fn expect_environment_steps(&mut self) {
        self.omissions.environment_steps = true;
    }
}

impl<A: Archetype> ErasedProcess for TypedProcess<A> {
    fn archetype(&self) -> String {
        self.stepper.archetype().name().to_owned()
    }

    fn id(&self) -> Value {
        self.stepper.archetype().process()
    }

    fn name(&self) -> String {
        let archetype = self.stepper.archetype();
        format!("{}({})", archetype.name(), archetype.process())
    }

    fn load(&mut self, state: u32) {
        self.stepper.restore(self.states.value(state).clone());
    }

    fn is_done(&self) -> bool {
        self.stepper.archetype().is_done()
    }

    fn explore(&mut self, path: &[usize]) -> Outcome {
        self.stepper.explore(path)
    }

    fn section(&mut self) -> &mut Section {
        self.stepper.section()
    }

    fn state_id(&mut self) -> u32 {
        self.states.number(self.stepper.archetype().state())
    }

    fn next_path(&self, path: &mut Vec<usize>) -> bool {
        self.stepper.next_path(path)
    }

    fn label_of(&self, state: u32) -> &'static str {
        A::label_of(self.states.value(state))
    }

    fn labels(&self) -> &'static [&'static str] {
        A::labels()
    }

    fn fairness_of(&self, state: u32) -> Fairness {
        A::fairness_of(self.states.value(state), self.fairness)
    }

    fn variables_of(&self, state: u32) -> Vec<(&'static str, Value)> {
        A::variables_of(self.states.value(state))
    }

    #[cfg(feature = "interpret")]
    fn table(&self) -> &dyn PersistentInterner {
        &*self.states
    }
}
