//! The checks of a state and of a step: invariants, action properties and constraints.
//!
//! Constraints are applied to each successor as it is generated, as in TLC. A successor that a constraint drops is still
//! checked against the invariants and action properties.
//!
//! Random walks have a separate copy of this logic in `walks/walker.rs`, which must apply every new kind of check too.

use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use mpcal_eval::{Check, Error, ErrorKind, Evaluator, Temporal};

use super::SpecificationContext;
use super::exclusion::EXCLUDED;
use crate::model::system::{Action, Failure, StateStatus, StateVector};

/// The action property that a step violates, if any, or the error from evaluating one.
type Violation<'c> = Result<Option<&'c Check>, Failure>;

/// The effect of the constraints on a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Admission {
    Allowed,
    Dropped,
    /// A constraint excludes the step, but the search follows it in order to report a violation.
    Reported,
}

/// The name under which an error in a liveness property or a fairness condition is reported.
pub(super) const TEMPORAL: &str = "a temporal formula";

fn mentions(formula: &Temporal, predicate: usize) -> bool {
    match formula {
        Temporal::Predicate(mentioned) => *mentioned == predicate,
        Temporal::Not(inner) | Temporal::Always(inner) => mentions(inner, predicate),
        Temporal::All(parts) => parts.iter().any(|part| mentions(part, predicate)),
    }
}

impl SpecificationContext {
    /// Makes `state` the evaluator's current state, and returns its level, or 0 if states have none.
    #[inline]
    pub(super) fn load(&self, evaluator: &mut Evaluator, state: &StateVector) -> u32 {
        let (slots, level) = state.split_at(self.program.width());
        let level = level.first().map_or(0, |level| level & !EXCLUDED);
        evaluator.load(slots);
        evaluator.set_level(level);
        if let Some(history) = &self.history {
            history.set_current(state, level);
        }
        level
    }

    /// Returns the first of `checks` that is false.
    #[inline]
    pub(super) fn first_false<'c>(
        &self,
        checks: &'c [Check],
        mut holds: impl FnMut(usize) -> Result<bool, Error>,
    ) -> Result<Option<&'c Check>, Failure> {
        for check in checks {
            if !holds(check.predicate).map_err(|error| self.failure(&check.name, &error))? {
                return Ok(Some(check));
            }
        }
        Ok(None)
    }

    /// Checks the invariants in the current state, and the initial conditions of properties if its level is 1.
    ///
    /// `state` is the current state, or `None` if it is only being repeated for a trace.
    #[inline]
    pub(super) fn check_current(
        &self,
        evaluator: &mut Evaluator,
        state: Option<&StateVector>,
        level: u32,
    ) -> Result<(), Failure> {
        let checks = self.program.checks();
        if self.is_continuing() {
            state.map_or(Ok(()), |state| {
                self.queue_false_invariants(evaluator, state)
            })?;
        } else if let Some(check) =
            self.first_false(&checks.invariants, |predicate| evaluator.holds(predicate))?
        {
            return Err(Failure::Invariant(check.name.clone()));
        }

        let checks_initial = level == 1 && !self.walks_as_tlc.load(Ordering::Relaxed);
        for Check {
            name, predicate, ..
        } in if checks_initial {
            &checks.initial[..]
        } else {
            &[]
        } {
            let failure = |error| self.failure(&format!("the initial condition of {name}"), &error);
            if !evaluator.holds(*predicate).map_err(failure)? {
                return Err(Failure::Invariant(name.clone()));
            }
        }
        Ok(())
    }

    /// Counts the current state, `state`, in the statistics that the specification reads, and checks it.
    #[inline(always)]
    pub(super) fn admit(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
        level: u32,
    ) -> Result<(), Failure> {
        if !self.program.is_stateful() {
            let is_new = !evaluator.is_muted();
            self.check_current(evaluator, is_new.then_some(state), level)?;
        } else if !evaluator.is_muted() {
            // An invariant may read the statistics or change a register, so it is not evaluated again for a trace.
            self.program.update_statistics(|statistics| {
                statistics.distinct += 1;
                statistics.generated += u64::from(level == 1);
                statistics.diameter = statistics.diameter.max(level.into());
            });
            self.check_current(evaluator, Some(state), level)?;
        }
        Ok(())
    }

    /// Loads and checks a state that is about to be expanded. Returns `false` if a constraint excludes it.
    #[inline(always)]
    pub(crate) fn enter(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
    ) -> Result<bool, Failure> {
        let level = self.load(evaluator, state);
        let checks = self.program.checks();
        if !self.is_stack_search() {
            self.admit(evaluator, state, level)?;
        }

        // With archetypes, the search may have come here only to report the error of a constraint.
        let is_marked = self.is_excluded(state);
        let needs_constraints = if self.marks_excluded {
            is_marked && self.archetypes.is_some()
        } else {
            level == 1 || self.archetypes.is_some()
        };
        let is_outside = needs_constraints
            && self
                .first_false(&checks.constraints, |predicate| evaluator.holds(predicate))?
                .is_some();
        if is_marked || is_outside {
            return Ok(false);
        }

        if level == 1 && !evaluator.is_muted() {
            self.count_witnesses(false, 1, |predicate| evaluator.holds(predicate))?;
        }
        Ok(true)
    }

    /// Returns `true` if the `error` of a constraint is left to [`enter`](Self::enter), so that the trace ends in the
    /// failing state. Plain TLA+ follows TLC, whose trace ends before that state.
    pub(super) fn defers(&self, error: &Error) -> bool {
        self.archetypes.is_some() && error.kind != ErrorKind::Stopped
    }

    /// Returns the failure for an error in a predicate of a temporal formula.
    #[cold]
    pub(super) fn temporal_failure(&self, predicate: usize, error: &Error) -> Failure {
        // TLC does not name the property, and `as-tlc` follows it.
        let mut properties = self
            .program
            .checks()
            .liveness
            .iter()
            .filter(|_| self.shown_model().is_some());
        let owner = properties.find(|(_, formula)| mentions(formula, predicate));
        self.failure(owner.map_or(TEMPORAL, |(name, _)| name), error)
    }

    /// Counts the witnesses of the entries of `_POSSIBLE` that `holds` evaluates: the actions if `is_step` is `true`,
    /// and otherwise the state predicates. Only a stateful specification can read the counts, so for any other this
    /// stops at the first witness.
    pub(super) fn count_witnesses(
        &self,
        is_step: bool,
        weight: u32,
        mut holds: impl FnMut(usize) -> Result<bool, Error>,
    ) -> Result<(), Failure> {
        for (check, count) in self
            .program
            .checks()
            .possibilities
            .iter()
            .zip(&self.witness_counts)
        {
            let is_wanted = self.program.is_stateful() || count.load(Ordering::Relaxed) == 0;
            if is_wanted
                && self.program.is_step_predicate(check.predicate) == is_step
                && holds(check.predicate).map_err(|error| self.failure(&check.name, &error))?
            {
                count.fetch_add(weight.into(), Ordering::Relaxed);
            }
        }
        Ok(())
    }

    /// Runs `compute`, which adds to the successors of `state`. A long enumeration may end at a successor that fails a
    /// check, and the result is then `Break` with [`Failure::Invariant`]. If the check is an action property, the worker
    /// reports that in its place when it checks the step.
    #[inline]
    pub(crate) fn look_ahead<T>(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
        compute: impl Fn(&mut Evaluator) -> Result<T, Error>,
    ) -> Result<ControlFlow<Failure, T>, Error> {
        // A trace may need any step of a state, unless the search itself has ended that enumeration.
        let has_failed = || self.failed_ahead.lock().iter().any(|other| other == state);
        let looks_ahead =
            self.looks_ahead.load(Ordering::Relaxed) && (!evaluator.is_muted() || has_failed());
        if !looks_ahead {
            return compute(evaluator).map(ControlFlow::Continue);
        }

        evaluator.compute_until(compute, |evaluator| {
            let check = self.failing_check(evaluator)?;
            self.failed_ahead.lock().push(state.to_vec());
            Some(Failure::Invariant(check.name.clone()))
        })
    }

    /// Returns the first check that the selected step or its target fails.
    #[cold]
    fn failing_check(&self, evaluator: &mut Evaluator) -> Option<&Check> {
        let checks = self.program.checks();
        let invariant = checks
            .invariants
            .iter()
            .find(|check| evaluator.holds_next(check.predicate) == Ok(false));
        invariant.or_else(|| {
            checks
                .steps
                .iter()
                .find(|check| evaluator.holds(check.predicate) == Ok(false))
        })
    }

    /// Computes the successors of the current state from the next-state relation.
    #[inline]
    pub(super) fn compute_successors(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
    ) -> Result<StateStatus, Failure> {
        let computed = match &self.history {
            None => {
                evaluator.clear_successors();
                self.look_ahead(evaluator, state, Evaluator::compute_successors)
            }
            Some(history) => history
                .compute_successors(evaluator)
                .map(ControlFlow::Continue),
        };
        computed
            .map_err(|error| self.step_failure(evaluator, &error))?
            .continue_ok()?;
        if evaluator.successors().is_empty() {
            return Ok(self.blocked_status(evaluator));
        }
        Ok(StateStatus::Goes)
    }

    /// Checks the selected step, which leads from `state` to the successor with the index `at`. Returns whether the
    /// search must follow it, and the action property that it violates. `fairness_actions` only need to have a value.
    #[inline]
    pub(super) fn check_step(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
        at: usize,
        weight: u32,
        fairness_actions: &[usize],
    ) -> Result<(Admission, Violation<'_>), Failure> {
        let checks = self.program.checks();
        let mut is_inside = true;
        for check in &checks.constraints {
            match evaluator.holds_next(check.predicate) {
                Ok(true) => continue,
                Ok(false) => is_inside = false,
                Err(error) if self.defers(&error) => return Ok((Admission::Reported, Ok(None))),
                Err(error) => return Err(self.failure(&check.name, &error)),
            }
            break;
        }

        let is_allowed = is_inside
            && self
                .first_false(&checks.action_constraints, |predicate| {
                    evaluator.holds(predicate)
                })?
                .is_none();
        // A dropped state that fails an invariant is followed all the same, so that the search reports it.
        let mut admission = if is_allowed {
            Admission::Allowed
        } else {
            Admission::Dropped
        };
        for check in if is_allowed {
            &[]
        } else {
            &checks.invariants[..]
        } {
            match evaluator.holds_next(check.predicate) {
                Ok(true) => continue,
                Ok(false) if self.is_continuing() => {
                    self.queue_step(evaluator, state, at, Failure::Invariant(check.name.clone()));
                }
                Ok(false) | Err(_) => admission = Admission::Reported,
            }
            break;
        }
        if is_inside && !checks.possibilities.is_empty() && !evaluator.is_muted() {
            self.count_witnesses(false, weight, |predicate| evaluator.holds_next(predicate))?;
            if is_allowed {
                self.count_witnesses(true, weight, |predicate| evaluator.holds(predicate))?;
            }
        }
        // The step is followed even if an action property has no value on it, because TLC checks the invariants first.
        let mut violated = self.first_false(&checks.steps, |predicate| evaluator.holds(predicate));
        if !fairness_actions.is_empty() && is_allowed && matches!(violated, Ok(None)) {
            let error = fairness_actions
                .iter()
                .find_map(|action| evaluator.holds(*action).err());
            violated = error.map_or(Ok(None), |error| Err(self.failure(TEMPORAL, &error)));
        }
        if let (Ok(Some(check)), true) = (&violated, self.is_continuing()) {
            let action = Action {
                process: 0,
                way: at as u32,
            };
            self.queue_step(
                evaluator,
                state,
                at,
                Failure::Property(check.name.clone(), action),
            );
            return Ok((admission, Ok(None)));
        }
        if !is_allowed && matches!(violated, Ok(Some(_))) {
            admission = Admission::Reported;
        }
        Ok((admission, violated))
    }

    /// Returns the change to the level component for a step from a state with this level, if there is one.
    #[inline]
    pub(super) fn level_change(&self, level: u32) -> Option<[u32; 2]> {
        self.max_level
            .filter(|max| level < *max)
            .map(|_| [self.program.width() as u32, level + 1])
    }
}
