//! The additional walks for liveness properties, which leave the search for safety bugs as it is without them.
//!
//! A lasso needs a whole walk from an initial state. In an MPCal model, it may also need the step that ends all faults.
//! That step is nearly always enabled, and hides every bug that needs a later fault, so the other walks avoid it.

use super::{FIRST_STEPS, FRESH_STEPS, GuidedSearch};
use crate::engine::specification::Specification;
use crate::engine::specification::walks::walker::Finding;

/// The share of the steps that belong to these walks.
const STEP_PERCENT: u64 = 25;

/// One thread's additional walks.
pub(super) struct LivenessWalks {
    /// The index of the variable that ends the faults.
    pub(super) end_of_faults: Option<u32>,
    walk_count: u64,
    pub(super) step_count: u64,
}

impl LivenessWalks {
    pub(super) fn new(system: &Specification) -> Self {
        // A translation in a file has nothing but the name. A wrong guess only makes some steps rarer.
        let flag =
            system.spec.variables.iter().rposition(|name| {
                name.trim_end_matches(|c: char| c.is_ascii_digit()) == "faultsEnded"
            });
        Self {
            end_of_faults: flag.filter(|_| system.guides_walks()).map(|at| at as u32),
            walk_count: 0,
            step_count: 0,
        }
    }
}

impl GuidedSearch<'_, '_> {
    /// Takes an additional walk if one is due. It does not count towards the limit on walks.
    pub(super) fn take_liveness_walk(&mut self) -> Option<Finding> {
        let system = self.lane.session.system;
        let checks_liveness = !system.properties().is_empty() && system.has_deterministic_walks();
        let is_needed = checks_liveness || self.liveness.end_of_faults.is_some();
        let first_step = self.lane.step_count;
        if !is_needed || self.liveness.step_count > first_step * STEP_PERCENT / 100 {
            return None;
        }

        let mut run = self.initial_run(match self.liveness.walk_count {
            0 => FIRST_STEPS,
            count => FRESH_STEPS << (count.trailing_zeros() / 2),
        });

        // Neither the archive nor the policies may learn from a walk in which the faults have ended.
        run.is_repeatable = self.liveness.end_of_faults.is_none();
        let finding = self.without_learning(|search| search.take_walk(run, false));

        self.liveness.walk_count += 1;
        self.liveness.step_count += self.lane.step_count - first_step;
        finding
    }
}
