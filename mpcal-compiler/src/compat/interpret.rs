//! The former path of [`eval`](crate::eval), with the former names of its items.
//!
//! An enum keeps its former name as a re-export, because a type alias would break `use Enum::Variant`.

use mpcal_values::Value;

use crate::Span;
pub use crate::execution::*;

/// The former name of [`ExplorationSummary`].
#[deprecated(note = "renamed to `ExplorationSummary`")]
pub type Explored = ExplorationSummary;

/// The former name of [`ConfiguredProperty`].
#[deprecated(note = "renamed to `ConfiguredProperty`")]
pub type Asked = ConfiguredProperty;

#[doc(hidden)]
#[deprecated(note = "renamed to `Obligation`")]
pub use crate::execution::Obligation as Claim;

#[doc(hidden)]
#[deprecated(note = "renamed to `BackingVariable`")]
pub use crate::execution::BackingVariable as Behind;

/// The former name of [`StateView`].
#[deprecated(note = "renamed to `StateView`")]
pub type Seen<'s> = StateView<'s>;

/// The former name of [`Evaluation`].
#[deprecated(note = "renamed to `Evaluation`")]
pub type Judged = Evaluation;

/// The former name of [`Successors`].
#[deprecated(note = "renamed to `Successors`")]
pub type Ran = Successors;

/// The former name of [`Transition`].
#[deprecated(note = "renamed to `Transition`")]
pub type Way = Transition;

impl Program {
    /// The former name of [`Self::properties`].
    #[deprecated(note = "renamed to `properties`")]
    pub fn questions(&self, processes: &[Process]) -> Result<Vec<ConfiguredProperty>, Fault> {
        self.properties(processes)
    }

    /// The former name of [`Self::is_reset`].
    #[deprecated(note = "renamed to `is_reset`")]
    #[must_use]
    pub fn is_new(&self, process: &Process, first: &Process) -> bool {
        self.is_reset(process, first)
    }

    /// The former name of [`Self::observes_procedures`].
    #[deprecated(note = "renamed to `observes_procedures`")]
    #[must_use]
    pub fn asks_about_procedures(&self) -> bool {
        self.observes_procedures()
    }

    /// The former name of [`Self::evaluate`].
    #[deprecated(note = "renamed to `evaluate`")]
    #[must_use]
    pub fn judge(&self, predicate: &Predicate, state: &StateView<'_>) -> Evaluation {
        self.evaluate(predicate, state)
    }

    /// The former name of [`Self::evaluate_step`].
    #[deprecated(note = "renamed to `evaluate_step`")]
    #[must_use]
    pub fn judge_step(
        &self,
        a: &Predicate,
        v: Option<&Predicate>,
        now: &StateView<'_>,
        next: &StateView<'_>,
    ) -> Evaluation {
        self.evaluate_step(a, v, now, next)
    }

    /// The former name of [`Self::allows_initial_state`].
    #[deprecated(note = "renamed to `allows_initial_state`")]
    pub fn may_start(&self, state: &StateView<'_>) -> Result<bool, Fault> {
        self.allows_initial_state(state)
    }

    /// The former name of [`Self::allows_stuttering`].
    #[deprecated(note = "renamed to `allows_stuttering`")]
    #[must_use]
    pub fn may_idle(&self, state: &StateView<'_>) -> Evaluation {
        self.allows_stuttering(state)
    }

    /// The former name of [`Self::has_stuttering_actions`].
    #[deprecated(note = "renamed to `has_stuttering_actions`")]
    #[must_use]
    pub fn has_idle(&self) -> bool {
        self.has_stuttering_actions()
    }

    /// The former name of [`Self::successful_transitions`].
    #[deprecated(note = "renamed to `successful_transitions`")]
    #[must_use]
    pub fn sound_ways(
        &self,
        globals: &[Value],
        process: &Process,
        max_paths: usize,
    ) -> (Vec<Transition>, bool) {
        self.successful_transitions(globals, process, max_paths)
    }

    /// The former name of [`Self::blocking_spans`].
    #[deprecated(note = "renamed to `blocking_spans`")]
    #[must_use]
    pub fn waits(&self, globals: &[Value], process: &Process) -> Vec<Span> {
        self.blocking_spans(globals, process)
    }
}

impl State {
    /// The former name of [`Self::view`].
    #[deprecated(note = "renamed to `view`")]
    #[must_use]
    pub fn seen(&self) -> StateView<'_> {
        self.view()
    }
}

impl Process {
    /// The former name of [`Self::decode_state`].
    #[deprecated(note = "renamed to `decode_state`")]
    #[must_use]
    pub fn at_value(&self, value: &Value) -> Option<Self> {
        self.decode_state(value)
    }

    /// The former name of [`Self::map_values`].
    #[deprecated(note = "renamed to `map_values`")]
    #[must_use]
    pub fn with_values(&self, map: &dyn Fn(&Value) -> Value) -> Self {
        self.map_values(map)
    }
}
