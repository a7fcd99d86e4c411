//! The conditions on the initial states and the checks under which the search may leave out the steps that a budget counts.
//! `reduction/budget.rs` has the argument.

use std::sync::Arc;

use foldhash::HashSet;
use mpcal_values::Value;

use super::{Evaluator, Program, ProgramSource};

/// The largest number of initial states that are tested.
const MAX_STATES: usize = 10_000;

/// The work after which the test gives up.
const MAX_WORK: u64 = 20_000_000;

impl Program {
    /// Returns the labels of the steps that the variable `budget` counts, if the initial states meet the conditions.
    /// `initial_work` limits the work for those states.
    pub(super) fn harmless_steps(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        budget: usize,
        initial_work: u64,
    ) -> Option<Vec<u32>> {
        let layout = &self.prototype.state.layout;
        if self.evaluates_each_step() || layout.nodes[budget].child_count > 0 {
            return None;
        }
        let component = layout.components[budget] as usize;

        let states = self.first_states(source, MAX_STATES + 1, initial_work);
        if states.len() > MAX_STATES {
            return None;
        }
        let initial: HashSet<_> = states.iter().collect();
        let with_budget = |state: &[u32], id: u32| {
            let mut twin = state.to_vec();
            twin[component] = id;
            initial.contains(&twin)
        };

        let mut evaluator = Evaluator::bounded(self.clone(), MAX_WORK);
        let zero = states.iter().find(|state| {
            evaluator.load(state);
            evaluator.variable(budget) == Some(Value::Int(0))
        })?[component];

        let mut labels = Vec::new();
        for state in states.iter().filter(|state| state[component] != zero) {
            if !with_budget(state, zero) {
                return None;
            }

            evaluator.load(state);
            source.expand(&mut evaluator).ok()?;
            for (at, successor) in evaluator.successors().iter().enumerate() {
                let changes = evaluator.changes(at);
                let Some([_, id]) = changes.iter().find(|[at, _]| *at as usize == component) else {
                    continue;
                };
                if changes.len() > 1 || !with_budget(state, *id) {
                    return None;
                }
                labels.push(successor.label);
            }
        }
        labels.sort_unstable();
        labels.dedup();
        (!labels.is_empty()).then_some(labels)
    }

    /// Returns `true` if the search may evaluate an action on every step, even on one that keeps the action's variables.
    fn evaluates_each_step(&self) -> bool {
        let checks = &self.checks;
        let lists = [
            &checks.steps,
            &checks.action_constraints,
            &checks.possibilities,
        ];
        lists.iter().any(|list| !list.is_empty()) || !checks.fairness_actions.is_empty()
    }

    /// Returns `true` if the reduction leaves out steps with this index in [`labels`](Self::labels).
    #[doc(hidden)]
    #[must_use]
    pub fn skips_label(&self, label: usize) -> bool {
        let budget = self
            .reduction
            .get()
            .and_then(|reduction| reduction.budget());
        budget.is_some_and(|budget| budget.labels.contains(&(label as u32)))
    }
}
