//! Dead ends: the places where a constraint leaves a behaviour no fair way to go on.
//!
//! A step that a constraint drops still counts as enabled, so a behaviour that does not take it is unfair, and cannot
//! violate a property. A *dead end* is a strongly connected component that no edge leaves, that has no fair cycle, and in
//! which a constraint drops a step. Touring it forever is all that a behaviour can still do. If that violates a property,
//! the property has passed only because of the constraint.

use std::sync::Arc;

use super::components::{CycleFinder, Outcome, Subgraph};
use super::evaluator::Halt;
use super::formulas::FormulaId;
use super::product;
use super::state_set::StateSet;
use crate::model::system::Worker;

/// A behaviour that a constraint cuts off before it satisfies a liveness property.
#[derive(Clone, Debug)]
#[cfg_attr(
    not(feature = "interpret"),
    allow(
        dead_code,
        reason = "only specifications have constraints and liveness"
    )
)]
pub(crate) struct CutOff {
    pub(crate) property: Arc<str>,
    pub(crate) constraint: Arc<str>,
    /// The number of steps that lead to the dead end.
    pub(crate) step_count: usize,
}

/// Returns a behaviour for each property that is violated in a dead end. `violations` has the name of a property and the
/// negation of one of its conjuncts in each entry.
pub(super) fn cut_offs<W: Worker>(
    mut cycles: CycleFinder<'_, W>,
    violations: &[(Arc<str>, FormulaId)],
) -> Result<Vec<CutOff>, Halt> {
    let mut found: Vec<CutOff> = Vec::new();
    if !cycles.switch_to_traps() {
        return Ok(found);
    }
    for (property, formula) in violations {
        if found.iter().any(|known| known.property == *property) {
            continue;
        }
        let Some(behaviour) = product::satisfying(&mut cycles, *formula, &|| {})? else {
            continue;
        };
        let step_count = behaviour
            .prefix
            .iter()
            .filter(|step| !step.is_stutter())
            .count();
        let trap = cycles.region(behaviour.cycle[0].from);
        let constraint = cycles.constraint_in(&trap)?;
        found.extend(constraint.map(|constraint| CutOff {
            property: property.clone(),
            constraint,
            step_count,
        }));
    }
    Ok(found)
}

impl<W: Worker> CycleFinder<'_, W> {
    /// Returns `true` if the trap with these `states` is a dead end, and a tour of it meets `acceptance`.
    pub(super) fn is_accepting_dead_end(
        &mut self,
        acceptance: FormulaId,
        states: StateSet,
    ) -> Result<bool, Halt> {
        let component = Subgraph {
            states,
            filters: Vec::new(),
            clauses: Vec::new(),
        };
        self.mark(&component.states, true);
        let outcome = self.test(acceptance, &component)?;
        self.mark(&component.states, false);
        Ok(outcome == Outcome::Met && self.constraint_in(&component.states)?.is_some())
    }

    /// Returns the name of a constraint that drops a step from one of `states`.
    fn constraint_in(&mut self, states: &StateSet) -> Result<Option<Arc<str>>, Halt> {
        states
            .iter()
            .find_map(|state| self.evaluator.cutting_constraint(state).transpose())
            .transpose()
    }
}
