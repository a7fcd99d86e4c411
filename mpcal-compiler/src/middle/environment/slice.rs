//! Dependencies within a critical section, and the slice of a path that has no effects.

use std::collections::HashSet;

use super::resources::Resources;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};

/// A set of bound names and variables whose values depend on something of interest.
#[derive(Default)]
pub(super) struct Taint {
    bounds: HashSet<BoundId>,
    variables: HashSet<VariableId>,
}

impl Taint {
    /// Returns `true` if `e` mentions a tainted name.
    pub(super) fn reaches(&self, e: &Expr) -> bool {
        e.any(&mut |e| {
            matches!(e.kind, ExprKind::Bound(bound) if self.bounds.contains(&bound))
                || matches!(e.kind, ExprKind::Variable(variable) if self.variables.contains(&variable))
        })
    }

    /// Returns `true` if `step`, without its nested steps, uses a tainted value.
    pub(super) fn reaches_step(&self, resources: &Resources, step: &Step) -> bool {
        let mut is_reached = false;
        step.each_expr(&mut |e| is_reached |= self.reaches(e));

        if let Step::Read { parameter, .. } = step {
            is_reached |= resources
                .variables(*parameter)
                .any(|variable| self.variables.contains(&variable));
        }
        if let Step::Read { parameter, .. } | Step::Write { parameter, .. } = step {
            is_reached |= resources
                .inputs(*parameter)
                .any(|variable| self.variables.contains(&variable));
        }
        is_reached
    }

    /// Taints everything that `step` and its nested steps bind or assign.
    pub(super) fn add_results(&mut self, resources: &Resources, step: &Step) {
        step.each(&mut |step| match step {
            Step::Let { bound, .. } | Step::Pick { bound, .. } | Step::Read { bound, .. } => {
                self.bounds.insert(*bound);
            }
            Step::Assign { variable, .. }
            | Step::Write {
                parameter: variable,
                ..
            } => {
                self.variables.extend(resources.variables(*variable));
            }
            Step::AssignMapped { .. } | Step::Yield(_) | Step::Await(_) | Step::Assert(_) => {}
            Step::Print(_) | Step::If(..) | Step::Either(_) => {}
        });
    }
}

/// Returns the bindings and guards of `path` that neither have an effect nor depend on one, and the names that are lost.
///
/// The slice is enabled wherever the path is.
pub(super) fn without_effects(resources: &Resources, path: &[Step]) -> (Vec<Step>, Taint) {
    let mut slice = Vec::new();
    let mut lost = Taint::default();

    for step in path {
        let is_pure = matches!(step, Step::Let { .. } | Step::Pick { .. } | Step::Await(_))
            || matches!(step, Step::Read { parameter, .. } if resources.mapped(*parameter).is_empty());
        if is_pure && !lost.reaches_step(resources, step) {
            slice.push(step.clone());
        } else {
            lost.add_results(resources, step);
        }
    }
    (slice, lost)
}
