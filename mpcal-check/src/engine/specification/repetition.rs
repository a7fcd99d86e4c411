//! Evaluations that repeat a part of a search without its effects, to classify a failure or to draw the state graph.

use std::sync::atomic::Ordering;

use mpcal_eval::{Check, Evaluator};

use super::Specification;
use super::worker::SpecificationWorker;
use crate::model::system::{Failure, StateVector, Worker};

fn has_name(checks: &[Check], name: &str) -> bool {
    checks.iter().any(|check| *check.name == *name)
}

#[doc(hidden)]
impl Specification {
    /// Runs `work`, during which [`Worker::steps`] prints nothing, writes nothing and leaves the registers unchanged.
    /// A running search may call this only from its progress callback.
    pub fn without_effects<T>(&self, work: impl FnOnce() -> T) -> T {
        let context = &self.context;
        let was_breadth_first = context.is_breadth_first.swap(true, Ordering::Relaxed);
        let muted_revisits = context.mutes_revisits.swap(false, Ordering::Relaxed);

        let result = context.program.preserving_registers(work);

        context
            .is_breadth_first
            .store(was_breadth_first, Ordering::Relaxed);
        context
            .mutes_revisits
            .store(muted_revisits, Ordering::Relaxed);
        result
    }

    /// Returns `true` if the failed formula `name` is an invariant, or a property whose conjunct `[]P` has failed.
    #[must_use]
    pub fn has_failed_as_invariant(&self, name: &str) -> bool {
        let checks = self.context.program.checks();
        let is_ambiguous = has_name(&checks.initial, name) || has_name(&checks.steps, name);

        has_name(&checks.invariants, name)
            && !(is_ambiguous && self.holds_in_last_state(&checks.invariants, name))
    }

    /// Returns `true` if `name` is a constraint that fails in the counterexample's last state, and not in a successor.
    #[must_use]
    pub fn has_failed_as_constraint(&self, name: &str) -> bool {
        let constraints = &self.context.program.checks().constraints;
        has_name(constraints, name) && !self.holds_in_last_state(constraints, name)
    }

    /// Returns the first evaluation error among the steps from the counterexample's last state but one. The invariants
    /// are not evaluated again in its last state, unless a constraint excludes that state.
    #[must_use]
    pub fn error_in_sibling_steps(&self) -> Option<Failure> {
        let [state, failed] = self.details.lock().states.last_chunk()?.clone();
        self.without_effects(|| self.check_steps(&state, &failed))
            .err()
    }

    fn muted_evaluator(&self, state: &StateVector) -> Evaluator {
        let mut evaluator = Evaluator::new(self.context.program.clone());
        evaluator.mute(true);
        self.context.load(&mut evaluator, state);
        evaluator
    }

    /// Returns `true` if there is a counterexample, and the `checks` called `name` hold in its last state.
    fn holds_in_last_state(&self, checks: &[Check], name: &str) -> bool {
        let Some(state) = self.details.lock().states.last().cloned() else {
            return false;
        };
        let mut evaluator = self.muted_evaluator(&state);

        let mut named = checks.iter().filter(|check| *check.name == *name);
        self.without_effects(|| named.all(|check| evaluator.holds(check.predicate) == Ok(true)))
    }

    /// Checks the steps from `state` up to the first violation, as if the successor `visited` had passed its invariants.
    fn check_steps(&self, state: &StateVector, visited: &StateVector) -> Result<(), Failure> {
        let context = &self.context;
        let checks = context.program.checks();

        let mut hasher = SpecificationWorker::new(context.clone())
            .expect("only generated code can fail to start");
        let visited_key = hasher.key(visited);

        let mut evaluator = self.muted_evaluator(state);
        let computed = evaluator.compute_successors();

        for at in 0..evaluator.successors().len() {
            let mut next = state.to_vec();
            evaluator
                .changes(at)
                .iter()
                .for_each(|[component, id]| next[*component as usize] = *id);
            let is_visited = hasher.key(&next) == visited_key;

            evaluator.select(at);
            let is_allowed = context
                .first_false(&checks.constraints, |predicate| {
                    evaluator.holds_next(predicate)
                })?
                .is_none()
                && context
                    .first_false(&checks.action_constraints, |predicate| {
                        evaluator.holds(predicate)
                    })?
                    .is_none();

            let invariants = if is_allowed && is_visited {
                &[]
            } else {
                &checks.invariants[..]
            };
            let is_violated = context
                .first_false(invariants, |predicate| evaluator.holds_next(predicate))?
                .is_some()
                || context
                    .first_false(&checks.steps, |predicate| evaluator.holds(predicate))?
                    .is_some();
            if is_violated && !context.is_continuing() {
                return Ok(());
            }
        }
        computed.map_err(|error| Failure::Step(context.message(&error).into()))
    }
}
