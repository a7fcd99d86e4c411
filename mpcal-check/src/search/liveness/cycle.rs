//! Builds the cycle of a liveness counterexample inside an accepting component.
//!
//! The cycle is assembled greedily from shortest paths, each to the nearest step that meets an outstanding requirement.
//! It makes no other detours.

use super::behaviours::reader::Step;
use super::components::{CycleFinder, Outcome, Subgraph};
use super::evaluator::Halt;
use super::formulas::Quantifier::{All, Any};
use super::formulas::{FormulaId, Node};
use super::paths::{Role, shortest_path};
use crate::model::system::Worker;

impl<W: Worker> CycleFinder<'_, W> {
    /// Returns a fair cycle from `start` back to itself that meets `acceptance`. Such a cycle must exist. In a trap,
    /// a stuttering step stands for the tour.
    pub(super) fn cycle(&mut self, acceptance: FormulaId, start: u32) -> Result<Vec<Step>, Halt> {
        if self.is_touring_traps || self.accepts_stuttering(acceptance, start)? {
            return Ok(vec![Step::stutter(start)]);
        }
        let component = self.accepting_component(acceptance, start)?;
        self.mark(&component.states, true);
        let mut missing = Vec::new();
        for clause in &component.clauses {
            self.require(*clause, &component, &mut missing)?;
        }
        let mut cycle = Vec::new();
        let mut at = start;
        while !missing.is_empty() {
            let wanted = self.formulas.junction(Any, &missing);
            let path = self.path(&component, at, |this, step| {
                this.evaluator.holds(this.formulas, wanted, step)
            })?;
            for step in path {
                self.retain_unmet(&mut missing, step)?;
                at = step.to;
                cycle.push(step);
            }
        }
        if at != start || cycle.is_empty() {
            cycle.extend(self.path(&component, at, |_, step| Ok(step.to == start))?);
        }
        self.mark(&component.states, false);
        Ok(cycle)
    }

    /// Appends conditions to `required`, such that a cycle in `component` meets `clause` if each of them holds on one
    /// of its steps. A tour of `component` must meet `clause`.
    fn require(
        &mut self,
        clause: FormulaId,
        component: &Subgraph,
        required: &mut Vec<FormulaId>,
    ) -> Result<(), Halt> {
        match self.formulas.node(clause).clone() {
            Node::Temporal(Any, condition) => required.push(condition),
            Node::Temporal(All, _) | Node::Literal(..) => {}
            Node::Junction(All, parts) => parts
                .iter()
                .try_for_each(|part| self.require(*part, component, required))?,
            Node::Junction(Any, parts) => {
                let mut options = Vec::new();
                for part in parts.iter() {
                    if self.test(*part, component)? == Outcome::Met {
                        let mut option = Vec::new();
                        self.require(*part, component, &mut option)?;
                        options.push(option);
                    }
                }
                let fewest = options
                    .iter()
                    .min_by_key(|option| option.len())
                    .expect("a disjunct is met");
                if fewest.len() == 1 {
                    let single: Vec<_> = options
                        .iter()
                        .filter(|option| option.len() == 1)
                        .map(|one| one[0])
                        .collect();
                    required.push(self.formulas.junction(Any, &single));
                } else {
                    required.extend(fewest);
                }
            }
        }
        Ok(())
    }

    /// Removes the conditions from `missing` that hold on `step`.
    fn retain_unmet(&mut self, missing: &mut Vec<FormulaId>, step: Step) -> Result<(), Halt> {
        for condition in std::mem::take(missing) {
            if !self.evaluator.holds(self.formulas, condition, step)? {
                missing.push(condition);
            }
        }
        Ok(())
    }

    /// Returns a shortest non-empty path from the state `from`, inside the marked `component`, whose last step
    /// satisfies `is_goal`. Such a path must exist.
    fn path(
        &mut self,
        component: &Subgraph,
        from: u32,
        is_goal: impl Fn(&mut Self, Step) -> Result<bool, Halt>,
    ) -> Result<Vec<Step>, Halt> {
        shortest_path(self.evaluator.graph, [from].into_iter(), |step| {
            self.evaluator.tick(1)?;
            if !self.contains(component, step)? {
                return Ok(Role::Forbidden);
            }
            Ok(if is_goal(self, step)? {
                Role::Goal
            } else {
                Role::Allowed
            })
        })
    }
}
