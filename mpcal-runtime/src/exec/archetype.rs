//! The traits that connect generated code to the runtime and the model checker.
//!
//! Generated code implements [`Archetype`] for each archetype and [`Model`] for the whole system. A node or a checker
//! implements [`Spawn`] to receive the model's processes.

use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::base::error::StepResult;
use crate::host::inspection::Inspection;
use crate::resource::Shared;
use crate::txn::section::Section;
use crate::value::delta::{DeltaSink, DeltaSource};
use crate::value::{Data, Eval, Schema, Value};

/// The fairness of a process: the conditions under which the process must eventually take a step that is enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fairness {
    /// No fairness: the process may stop forever at any point.
    #[default]
    Unfair,
    /// Weak fairness (`fair process`): the process eventually takes a step that stays enabled.
    Weak,
    /// Strong fairness (`fair+ process`): the process eventually takes a step that is enabled infinitely often.
    Strong,
}

/// An instance of an MPCal archetype: its local state and the resources bound to its parameters.
///
/// Generated code implements this trait, and a [`Node`](crate::Node) or [`Driver`](crate::Driver) runs it. A step is
/// one critical section, from one label to the next.
///
/// # Examples
///
/// An archetype written by hand, which counts down to zero:
///
/// ```
/// use mpcal_runtime::value::Value;
/// use mpcal_runtime::{Abort, Archetype, Outcome, Section, Stepper};
///
/// struct Countdown(u32);
///
/// impl Archetype for Countdown {
///     type State = u32;
///
///     fn name(&self) -> &'static str { "Countdown" }
///     fn process(&self) -> Value { Value::Int(1) }
///     fn label_of(_: &u32) -> &'static str { "tick" }
///     fn is_done(&self) -> bool { self.0 == 0 }
///     fn state(&self) -> &u32 { &self.0 }
///     fn state_mut(&mut self) -> &mut u32 { &mut self.0 }
///     fn is_local(&self) -> bool { true }
///
///     fn step(&mut self, _: &mut Section) -> Result<(), Abort> {
///         self.0 -= 1;
///         Ok(())
///     }
/// }
///
/// let mut stepper = Stepper::new(Countdown(1));
/// assert_eq!(stepper.attempt(&[]), Outcome::Taken);
/// assert!(stepper.archetype().is_done());
/// ```
pub trait Archetype: Send + 'static {
    /// The archetype's local state as one plain value: its current label, local variables and procedure stack.
    type State: Clone + Debug + Eq + Hash + Serialize + DeserializeOwned + Send + Sync;

    /// `true` for a generated archetype, whose state always has a [schema](Self::state_schema).
    #[doc(hidden)]
    const IS_GENERATED: bool = false;

    /// `true` if the archetype's model declares strong fairness. Its processes then take their steps in a random order.
    #[doc(hidden)]
    const IS_SHUFFLED: bool = false;

    /// Returns the archetype's name in the model.
    fn name(&self) -> &'static str;

    /// Returns the process id, which the model calls `self`, as a dynamic value.
    fn process(&self) -> Value;

    /// Returns the current label, which names the critical section that runs next.
    fn label(&self) -> &'static str {
        Self::label_of(self.state())
    }

    /// Returns the current label in `state`.
    fn label_of(state: &Self::State) -> &'static str;

    /// Returns all of the archetype's labels except `Done`, in the model's order.
    fn labels() -> &'static [&'static str] {
        &[]
    }

    /// Returns a number that tells the label of `state` from others of the same name, such as a procedure's.
    #[doc(hidden)]
    fn label_index_of(state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// Returns the fairness that applies to the archetype's next step when its local state is `state`.
    ///
    /// This is normally `process`, the fairness in the process's declaration. A `+` or `-` modifier on the current
    /// label overrides it.
    fn fairness_of(state: &Self::State, process: Fairness) -> Fairness {
        let _ = state;
        process
    }

    /// Returns the name and value of each local variable in `state`, using the names in the model's source. If the
    /// archetype calls procedures, the list also includes its call stack, under the name `stack`.
    fn variables_of(state: &Self::State) -> Vec<(&'static str, Value)> {
        let _ = state;
        Vec::new()
    }

    /// Returns a description of the layout of [`State`](Self::State), which uses the names in the model's source.
    ///
    /// The write-ahead log stores this schema along with an archetype's state, so that the state can be read after the
    /// model has changed. If this function returns `None`, the log refuses an edit that would misread the stored state.
    fn state_schema() -> Option<Schema> {
        None
    }

    /// Writes the change from `earlier` to `state`: either the whole state, or the deltas of its schema's fields.
    #[doc(hidden)]
    fn write_state_delta(state: &Self::State, _earlier: &Self::State, sink: &mut impl DeltaSink) {
        sink.whole(state);
    }

    /// Applies the deltas of the field at `index` of the state's schema. Returns `None` if they do not fit.
    #[doc(hidden)]
    fn apply_state_delta(
        _state: &mut Self::State,
        _index: usize,
        _deltas: impl DeltaSource,
    ) -> Option<()> {
        None
    }

    /// Calls [`Data::apply_deferred_edits`] on each variable.
    #[doc(hidden)]
    fn apply_deferred_edits(_state: &mut Self::State) {}

    /// Runs after each commit, once the copy of the state for a rollback is gone.
    #[doc(hidden)]
    fn after_commit(&mut self) {}

    /// Returns the archetype's `ref` parameters for inspection. Each is a pair of the parameter's name and the current
    /// [value](crate::MappingMacro::value) of the resource bound to it, if the resource reports one.
    fn parameters(&self) -> Vec<(&'static str, Option<Value>)> {
        Vec::new()
    }

    /// Returns `true` if the archetype has terminated, that is, reached the label `Done`.
    fn is_done(&self) -> bool;

    /// Returns the archetype's local state.
    fn state(&self) -> &Self::State;

    /// Returns the local state mutably, so that the caller can roll it back or replace it.
    fn state_mut(&mut self) -> &mut Self::State;

    /// Reacts to a state that was recovered from a log, before the first step.
    #[doc(hidden)]
    fn on_recovery(&self) -> crate::value::Eval<()> {
        Ok(())
    }

    /// Returns `true` if the step at the current label can neither block nor access a resource.
    ///
    /// Such a step is never rolled back, so the driver does not copy the state before it.
    fn is_local(&self) -> bool;

    /// Attempts the critical section at the current label.
    ///
    /// The step modifies the local state in place, and stages all other effects in `section`.
    ///
    /// # Errors
    /// Returns `Retry` if the chosen path is blocked, and a fatal error if an assertion or an evaluation fails. The
    /// local state is then unspecified, and the driver restores the previous state.
    fn step(&mut self, section: &mut Section) -> StepResult<()>;
}

impl Inspection {
    pub(crate) fn of<A: Archetype>(archetype: &A) -> Self {
        Self {
            name: archetype.name(),
            process: archetype.process(),
            label: archetype.label(),
            variables: A::variables_of(archetype.state()),
            parameters: archetype.parameters(),
        }
    }
}

/// A destination to which a model hands its processes. A [`Node`](crate::Node) implements this trait to run the
/// processes, and a model checker implements it to explore them.
pub trait Spawn {
    /// Starts a process that has no fairness.
    fn spawn<A: Archetype>(&mut self, archetype: A);

    /// Starts a process with the `fairness` that the model declares for it.
    ///
    /// The default implementation ignores it, because a node is as fair to every process as the model is to any.
    fn spawn_as<A: Archetype>(&mut self, archetype: A, fairness: Fairness) {
        let _ = fairness;
        self.spawn(archetype);
    }

    /// Starts a weakly fair process (`fair process`).
    fn spawn_fair<A: Archetype>(&mut self, archetype: A) {
        self.spawn_as(archetype, Fairness::Weak);
    }

    /// Starts a strongly fair process (`fair+ process`).
    fn spawn_strongly_fair<A: Archetype>(&mut self, archetype: A) {
        self.spawn_as(archetype, Fairness::Strong);
    }

    /// Declares that the algorithm as a whole is weakly fair: as long as any process can take a step, some process
    /// does.
    fn fair_algorithm(&mut self) {}

    /// Tells a model checker to report a deadlock when all processes have terminated, instead of treating that as a
    /// normal end. This corresponds to PlusCal's `-noDoneDisjunct` option.
    ///
    /// The call has no effect outside a model checker.
    fn end_is_deadlock(&mut self) {}

    /// Tells a model checker that the model has `@crashes`, for which generated code has no steps.
    #[doc(hidden)]
    fn expect_crashes(&mut self) {}

    /// Declares that the model has environment steps, without which a checker can miss a hang.
    #[doc(hidden)]
    fn expect_environment_steps(&mut self) {}
}

/// A complete model that runs in the memory of one program. It consists of the global variables and all processes that
/// access them, so it is the same system that TLC checks.
///
/// The compiler generates a struct that holds a model's variables, and that struct implements this trait.
pub trait Model: Sized + Send + 'static {
    /// The constants of the model.
    type Constants: Send + Sync;
    /// A plain value that holds a copy of all of the model's variables, so that their state can be saved, compared and
    /// restored.
    type Snapshot: Clone + Eq + Hash + Serialize + DeserializeOwned;

    /// Creates the variables with their initial values.
    ///
    /// To enumerate every initial state, call this function through [`initial_states`](crate::initial_states).
    ///
    /// # Errors
    /// Fails if an initial value cannot be evaluated.
    fn new(constants: &Self::Constants) -> Eval<Self>;

    /// Creates every process of the model and passes it to `processes`.
    ///
    /// # Errors
    /// Fails if an `ASSUME` does not hold or an initial value cannot be evaluated.
    fn spawn(&self, processes: &mut impl Spawn, constants: &Arc<Self::Constants>) -> Eval<()>;

    /// Calls `visitor` with each variable of the model.
    fn variables(&self, visitor: &mut impl VisitVariables);

    /// Returns the last committed value of each global variable, converted to the dynamically typed `Value`. The values
    /// are in the order in which the model declares the variables.
    fn values(&self) -> Vec<Value>;

    /// Returns the committed values of all variables.
    ///
    /// The variables are read one at a time, so the snapshot is consistent only if no critical section commits
    /// meanwhile.
    fn snapshot(&self) -> Self::Snapshot;

    /// Sets all variables to the values in `snapshot`. Call it outside any critical section.
    fn restore(&self, snapshot: &Self::Snapshot);
}

/// A callback that is given each variable of a [`Model`] in turn. It is a trait rather than a closure, because the
/// variables have different Rust types.
pub trait VisitVariables {
    /// Visits the model's variable called `name`.
    ///
    /// A process-local variable has one copy for each instance of the process, and each copy is visited separately.
    /// `instance` is then the id of the process that owns the copy.
    fn variable<T: Data>(
        &mut self,
        name: &'static str,
        instance: Option<Value>,
        variable: &Shared<T>,
    );
}
