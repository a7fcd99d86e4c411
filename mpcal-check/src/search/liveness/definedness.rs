//! The check that the predicates of the liveness properties have a value in every state.
//!
//! The search for a counterexample evaluates predicates on demand, mostly on cycles. TLC evaluates them everywhere, and
//! so reports an error that the search alone would miss.

use super::behaviours::reader::Step;
use super::evaluator::{Evaluator, Halt};
use super::formulas::Atom;
use super::{Formula, Property};
use crate::model::system::{System, Worker};

/// The predicates that must have a value in every state or on every step.
pub(super) struct TotalPredicates {
    of_states: Vec<usize>,
    of_steps: Vec<usize>,
}

/// Adds the predicates that `formula` evaluates first below a `[]` or `<>`. An earlier operand may guard any other.
fn add_unguarded(formula: &Formula, is_unguarded: bool, found: &mut Vec<usize>) {
    match formula {
        Formula::Holds(predicate) => found.extend(is_unguarded.then_some(*predicate)),
        Formula::Not(inner) => add_unguarded(inner, is_unguarded, found),
        Formula::Always(inner) => add_unguarded(inner, true, found),
        Formula::All(parts) => {
            let first_guard = parts.iter().position(can_guard).unwrap_or(parts.len());
            for (at, part) in parts.iter().enumerate() {
                add_unguarded(part, is_unguarded && at <= first_guard, found);
            }
        }
    }
}

/// Returns `true` if `formula` has a predicate outside its temporal operators, so that one state may decide it.
fn can_guard(formula: &Formula) -> bool {
    match formula {
        Formula::Holds(_) => true,
        Formula::Not(inner) => can_guard(inner),
        Formula::Always(_) => false,
        Formula::All(parts) => parts.iter().any(can_guard),
    }
}

impl TotalPredicates {
    pub(super) fn new(system: &impl System, properties: &[Property]) -> Self {
        let mut found = Vec::new();
        for property in properties {
            add_unguarded(&property.formula, false, &mut found);
        }

        let (of_steps, of_states) = found.iter().partition(|at| system.is_step_predicate(**at));
        Self {
            of_states,
            of_steps,
        }
    }

    /// Evaluates the predicates on the expanded part of the graph. The evaluator keeps their values for the search.
    pub(super) fn evaluate(&self, evaluator: &mut Evaluator<'_, impl Worker>) -> Result<(), Halt> {
        let graph = evaluator.graph;
        for state in (0..graph.len()).filter(|state| graph.is_expanded(*state)) {
            evaluator.tick(1)?;
            for predicate in &self.of_states {
                evaluator.atom(Atom::State(*predicate), Step::stutter(state))?;
            }

            for predicate in &self.of_steps {
                let steps = graph
                    .steps(state)?
                    .filter(|step| graph.is_expanded(step.to));
                for step in steps.chain([Step::stutter(state)]) {
                    evaluator.atom(Atom::Step(*predicate), step)?;
                }
            }
        }
        Ok(())
    }
}
