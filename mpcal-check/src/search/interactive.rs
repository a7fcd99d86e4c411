//! Interactive exploration, in which the user chooses each step of a behaviour.

use std::ops::ControlFlow;

use mpcal_values::EvalError;

use crate::model::report::State;
use crate::model::system::{Action, Failure, StateStatus, System, Worker};

/// A behaviour that is built one step at a time, with the caller choosing each successor.
///
/// # Examples
///
/// ```
/// # use mpcal_check::{Action, Component, Failure, StateStatus, StateVector, System, Worker};
/// # use mpcal_values::EvalError;
/// # struct Switch;
/// # impl System for Switch {
/// #     type Worker = Switch;
/// #     fn width(&self) -> usize { 1 }
/// #     fn worker(&self) -> Result<Switch, EvalError> { Ok(Switch) }
/// #     fn initial(&self) -> Result<Vec<u32>, EvalError> { Ok(vec![0]) }
/// # }
/// # impl Worker for Switch {
/// #     fn steps(
/// #         &mut self,
/// #         state: &StateVector,
/// #         visit: &mut impl FnMut(Action, &StateVector),
/// #     ) -> Result<StateStatus, Failure> {
/// #         if state[0] == 0 { visit(Action { process: 0, way: 0 }, &[1]); }
/// #         Ok(StateStatus::Goes)
/// #     }
/// #     fn holds(&mut self, _: &StateVector, _: usize) -> Result<bool, Failure> { Ok(true) }
/// #     fn describe(&self, _: &StateVector, _: Action) -> (String, String) { Default::default() }
/// #     fn components(&self, _: &StateVector) -> Vec<Component> { Vec::new() }
/// #     fn taken(&self) -> Vec<(String, String, u64)> { Vec::new() }
/// # }
/// use mpcal_check::{End, InteractiveStepper};
///
/// // `Switch` is a system that takes one step and then deadlocks.
/// let mut stepper = InteractiveStepper::new(&Switch).expect("the system has an initial state");
/// assert!(stepper.take(0)); // Chooses the initial state.
/// assert!(stepper.take(0)); // Takes the only step.
/// assert_eq!(stepper.end(), Some(End::Deadlock));
/// assert!(stepper.back());
/// assert_eq!(stepper.choices().len(), 1);
/// ```
pub struct InteractiveStepper<W> {
    worker: W,
    /// The states of the behaviour so far.
    states: Vec<PathEntry>,
    /// The successors of the current state, or the initial states before the first choice.
    choices: Vec<PathEntry>,
    status: Result<StateStatus, Failure>,
}

/// The maximum number of initial states that a stepper offers.
const MAX_INITIAL_CHOICES: usize = 100_000;

/// A state and the action that led to it, which is `None` for an initial state.
type PathEntry = (Option<Action>, Vec<u32>);

/// The reason why a behaviour has no next step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// The behaviour ends without a deadlock. Either every process has terminated, or the specification explicitly
    /// allows a step that changes nothing in this state.
    Done,
    /// No step is possible, although the system has not terminated.
    Deadlock,
    /// A constraint of the configuration excludes the state.
    Excluded,
}

impl<W: Worker> InteractiveStepper<W> {
    /// Creates a stepper with an empty behaviour. Its first choices are the initial states, or the first 100,000
    /// of them if there are more.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    pub fn new<S: System<Worker = W>>(system: &S) -> Result<Self, EvalError> {
        let worker = system.worker()?;
        let mut choices = Vec::new();
        system.each_initial(&mut |state| {
            choices.push((None, state.to_vec()));
            if choices.len() == MAX_INITIAL_CHOICES {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        })?;
        Ok(Self {
            worker,
            states: Vec::new(),
            choices,
            status: Ok(StateStatus::Goes),
        })
    }

    /// Keeps only the choices that have a variable which `is_preferred` accepts, unless none has.
    #[cfg(feature = "interpret")]
    pub(crate) fn prefer_choices(
        &mut self,
        is_preferred: impl Fn(&crate::model::system::Component) -> bool,
    ) {
        let is_kept =
            |(_, state): &PathEntry| self.worker.variables(state).iter().any(&is_preferred);
        if self.choices.iter().any(is_kept) {
            self.choices.retain(is_kept);
        }
    }

    /// Returns the current state, or `None` before an initial state is chosen.
    #[must_use]
    pub fn state(&self) -> Option<State> {
        let (reached, before) = self.states.split_last()?;
        Some(self.decode(before.last(), reached))
    }

    /// Returns the states of the behaviour so far, starting with the initial state.
    #[must_use]
    pub fn behaviour(&self) -> Vec<State> {
        let before = std::iter::once(None).chain(self.states.iter().map(Some));
        before
            .zip(&self.states)
            .map(|(before, reached)| self.decode(before, reached))
            .collect()
    }

    /// Returns the current state as the system encodes it, or `None` before an initial state is chosen.
    #[must_use]
    pub fn state_vector(&self) -> Option<&[u32]> {
        self.states.last().map(|(_, state)| &state[..])
    }

    /// Returns the states that can come next: the successors of the current state, or the initial states at the start.
    #[must_use]
    pub fn choices(&self) -> Vec<State> {
        self.choices
            .iter()
            .map(|choice| self.decode(self.states.last(), choice))
            .collect()
    }

    fn decode(&self, from: Option<&PathEntry>, (action, state): &PathEntry) -> State {
        State::of(
            &self.worker,
            from.map(|(_, from)| &from[..]).zip(*action),
            state,
        )
    }

    /// Returns the failure in the current state or in one of its steps, if there is one.
    #[must_use]
    pub fn failure(&self) -> Option<&Failure> {
        self.status.as_ref().err()
    }

    /// Returns the reason why the behaviour ends in the current state. Returns `None` if it can continue or has a
    /// [failure](Self::failure).
    #[must_use]
    pub fn end(&self) -> Option<End> {
        match self.status {
            Ok(StateStatus::Excluded) => Some(End::Excluded),
            Ok(StateStatus::Goes) if self.choices.is_empty() => Some(End::Deadlock),
            Ok(_) if self.choices.is_empty() => Some(End::Done),
            _ => None,
        }
    }

    /// Moves to the state at index `choice` of [`choices`](Self::choices). Returns `false` if the index is out of
    /// range.
    pub fn take(&mut self, choice: usize) -> bool {
        if choice >= self.choices.len() {
            return false;
        }
        let next = self.choices.swap_remove(choice);
        self.states.push(next);
        self.refresh();
        true
    }

    /// Undoes the last step. Returns `false` if no step has been taken.
    pub fn back(&mut self) -> bool {
        if self.states.len() < 2 {
            return false;
        }
        self.states.pop();
        self.refresh();
        true
    }

    /// Recomputes the choices and the status for the current state.
    fn refresh(&mut self) {
        let (Some((_, state)), choices) = (self.states.last(), &mut self.choices) else {
            return;
        };
        choices.clear();
        self.status = self.worker.steps(state, &mut |action, next| {
            choices.push((Some(action), next.to_vec()))
        });
    }
}
