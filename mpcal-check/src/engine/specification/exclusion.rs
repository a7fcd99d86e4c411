//! States that a constraint excludes, under a `VIEW` or a `SYMMETRY`.
//!
//! The search visits an excluded state, to check its invariants, if it is initial or if it violates one. Such a state
//! must neither hide an equivalent state that is allowed, nor be hidden by one. It therefore has a flag in its level,
//! and a fingerprint that ignores the reductions.

use mpcal_eval::Evaluator;
use mpcal_values::EvalError;

use super::SpecificationContext;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, StateVector};

/// The bit in the level component that marks an excluded state.
pub(super) const EXCLUDED: u32 = 1 << 31;

/// Returns the fingerprint that the current state, or its successor with the index `successor`, has if it is excluded.
#[cold]
pub(super) fn excluded_key(evaluator: &mut Evaluator, successor: Option<usize>) -> Fingerprint {
    // The same state may be allowed after another step, so add a change to a component that does not exist.
    Fingerprint::of_digest(evaluator.exact_digest(successor)).changed(Fingerprint::change(
        u32::MAX,
        0,
        1,
    ))
}

impl SpecificationContext {
    #[inline]
    pub(super) fn is_excluded(&self, state: &StateVector) -> bool {
        self.marks_excluded && state[self.program.width()] & EXCLUDED != 0
    }

    /// Returns the change to the level component for a step from `state` that a constraint drops.
    #[cold]
    pub(super) fn excluding_change(&self, state: &StateVector) -> [u32; 2] {
        let component = self.program.width();
        [component as u32, (state[component] + 1) | EXCLUDED]
    }

    /// Marks `state`, the initial state with this `index`, if a constraint excludes it. Otherwise checks that it has a
    /// view.
    pub(super) fn classify_initial(
        &self,
        evaluator: &mut Evaluator,
        index: usize,
        state: &mut StateVector,
    ) -> Result<(), EvalError> {
        let to_error = |failure: Failure| EvalError(failure.to_string());
        self.load(evaluator, state);

        if self.marks_excluded && self.excludes_initial(evaluator, index).map_err(to_error)? {
            state[self.program.width()] |= EXCLUDED;
        } else if self.has_view {
            let was_muted = evaluator.is_muted();
            evaluator.mute(true);
            evaluator
                .digest(None)
                .map_err(|error| to_error(self.failure("the VIEW", &error)))?;
            evaluator.mute(was_muted);
        }
        Ok(())
    }

    fn excludes_initial(&self, evaluator: &mut Evaluator, index: usize) -> Result<bool, Failure> {
        let mut known = self.initial_exclusions.lock();
        if let Some(is_excluded) = known.get(index) {
            return Ok(*is_excluded);
        }

        let constraints = &self.program.checks().constraints;
        let holds = |predicate| match evaluator.holds(predicate) {
            Err(error) if self.defers(&error) => Ok(false),
            result => result,
        };
        let is_excluded = self.first_false(constraints, holds)?.is_some();
        known.extend(self.program.is_stateful().then_some(is_excluded));
        Ok(is_excluded)
    }
}
