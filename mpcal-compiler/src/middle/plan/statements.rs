//! Planning of statements: the sets that `with` names or chooses from.

use std::collections::HashSet;

use super::inline::{Demand, Use};
use super::terms::{builtin, node_count};
use super::{INLINING_BUDGET, Planner};
use crate::base::operators::Op;
use crate::ir::alpha_rename::free::{FreeName, free_names};
use crate::ir::normal::{Body, End, Step};
use crate::ir::resolved::{BoundId, Expr};
use crate::middle::infer::MappingUse;

/// The size of the largest set expression that is moved from a `with` to its uses.
const MAX_MOVED_NODES: usize = 100;

/// A search for the uses of the name that a `with` gives to a set.
struct UseFinder<'p, 'm> {
    planner: &'p Planner<'m>,
    name: BoundId,
    /// The names on which the set depends.
    inputs: Vec<FreeName>,
    /// `true` in a procedure, where a write to a `ref` parameter can change a local variable.
    has_aliases: bool,
    uses: Vec<Use>,
    /// `true` if a use follows a change of an input, so the set cannot be evaluated there.
    has_stale_use: bool,
}

impl UseFinder<'_, '_> {
    fn expr(&mut self, e: &Expr, demand: Demand, is_changed: bool) {
        self.planner
            .find_uses(e, self.name, Use::outermost(demand), &mut self.uses);
        self.has_stale_use |= is_changed && super::terms::mentions(e, self.name);
    }

    /// Searches `steps` and `end`, and returns `true` if an input may have changed after the steps.
    fn steps(&mut self, steps: &[Step], end: Option<&End>, mut is_changed: bool) -> bool {
        for step in steps {
            let is_binding = matches!(step, Step::Pick { .. } | Step::Let { .. });
            let demand = if is_binding {
                Demand::Iteration
            } else {
                Demand::Value
            };
            step.each_expr(&mut |e| self.expr(e, demand, is_changed));

            let before = is_changed;
            for branch in step.inner() {
                is_changed |= self.steps(branch, None, before);
            }
            is_changed |= match step {
                Step::Assign { variable, .. } => {
                    self.inputs.contains(&FreeName::Variable(*variable))
                }
                other => self.has_aliases && matches!(other, Step::Write { .. }),
            };
        }

        if let Some(end) = end {
            end.each_expr(&mut |e| self.expr(e, Demand::Value, is_changed));
            for block in end.blocks() {
                self.steps(&block.steps, Some(&block.end), is_changed);
            }
        }
        is_changed
    }
}

impl Planner<'_> {
    /// Plans the expressions of a mapping macro. Its steps stay, because the generated wiring looks for them.
    pub(super) fn mapping_macro(&self, mapping: &mut MappingUse) {
        for step in mapping.read.iter_mut().chain(&mut mapping.write) {
            step.each_mut(&mut |step| {
                step.each_expr_mut(&mut |e| self.recognize_orders(e));
                self.step(step);
            });
        }
    }

    pub(super) fn body(&self, body: &mut Body, is_procedure: bool) {
        for section in &mut body.sections {
            section
                .block
                .each_expr_mut(&mut |e| self.recognize_orders(e));
            section.block.each_mut(&mut |block| {
                self.steps(&mut block.steps, Some(&mut block.end), is_procedure);
                block.end.each_expr_mut(&mut |e| self.root(e));
            });
        }
    }

    fn steps(&self, steps: &mut Vec<Step>, mut end: Option<&mut End>, has_aliases: bool) {
        let mut position = 0;
        while let Some((step, rest)) = steps[position..].split_first_mut() {
            if self.move_set(step, rest, end.as_deref_mut(), has_aliases) {
                steps.remove(position);
                continue;
            }

            self.step(step);
            for branch in step.inner_mut() {
                self.steps(branch, None, has_aliases);
            }
            position += 1;
        }
    }

    fn step(&self, step: &mut Step) {
        match step {
            Step::Let { bound, value, .. } => self.note_definition(*bound, value),
            Step::Read { bound, indices, .. } if !indices.is_empty() => {
                self.fallible.borrow_mut().insert(*bound);
            }
            Step::Pick { set, .. } => {
                // The back end chooses from a view in place. The set is never narrowed, because the paths of a
                // `Stepper` number its elements.
                self.budget.set(INLINING_BUDGET);
                let mut exposed = self.with_exposed(set.clone(), &|set| set);
                if matches!(
                    builtin(&exposed),
                    Some((Op::Domain | Op::Range | Op::PowerSet, _))
                ) {
                    exposed = self.copy(&exposed);
                    exposed.span = set.span;
                    self.model.borrow_mut().regions.inherit(exposed.id, set.id);
                    *set = exposed;
                }
            }
            _ => {}
        }
        step.each_expr_mut(&mut |e| self.root(e));
    }

    /// Substitutes the set that `step` names for its uses, and returns `true`, if those gain from it.
    fn move_set(
        &self,
        step: &Step,
        rest: &mut [Step],
        end: Option<&mut End>,
        has_aliases: bool,
    ) -> bool {
        let Step::Let { bound, value, .. } = step else {
            return false;
        };
        if !self.is_planned(value)
            || self.is_small(*bound, value)
            || self.ty(value) != self.bound_type(*bound)
            || node_count(value) > MAX_MOVED_NODES
        {
            return false;
        }

        let mut finder = UseFinder {
            planner: self,
            name: *bound,
            inputs: free_names(value, &HashSet::new()),
            has_aliases,
            uses: Vec::new(),
            has_stale_use: false,
        };
        finder.steps(rest, end.as_deref(), false);
        if finder.has_stale_use || !self.should_substitute(value, &finder.uses) {
            return false;
        }

        let mut substitute = |e: &mut Expr| self.substitute(e, *bound, value);
        for step in rest {
            step.each_mut(&mut |step| step.each_expr_mut(&mut substitute));
        }
        if let Some(end) = end {
            end.each_expr_mut(&mut substitute);
            for block in end.blocks_mut() {
                block.each_expr_mut(&mut substitute);
            }
        }
        true
    }
}
