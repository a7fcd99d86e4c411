//! Look-ahead queries on the steps of a critical section: the variables that they assign and the names that they use.
//!
//! [`stage`](super::stage) uses these queries to decide whether an assignment is the last one on its path.

use crate::ir::normal::{Block, End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};

/// The part of a critical section that executes after a given point.
pub(super) struct SectionRemainder<'s> {
    /// The statements that are still to run in the innermost statement list, such as the rest of an `if` branch.
    pub(super) steps: &'s [Step],
    /// The code that ends the block after `steps`, such as a `goto` or `return`. It is `None` if `steps` is in a branch
    /// of an `if` or `either`, in which case execution continues with `outer`.
    pub(super) end: Option<&'s End>,
    /// The code after the enclosing `if` or `either` step, if `steps` is inside one of its branches.
    pub(super) outer: Option<&'s SectionRemainder<'s>>,
}

impl SectionRemainder<'_> {
    /// Returns `true` if the rest of the critical section assigns `variable` on at least one path.
    pub(super) fn assigns(&self, variable: VariableId) -> bool {
        self.steps.iter().any(|s| assigns(s, variable))
            || self.end.is_some_and(|e| end_assigns(e, variable))
            || self.outer.is_some_and(|o| o.assigns(variable))
    }

    /// Returns `true` if every path through the rest of the critical section ends in a `return` or a tail call.
    pub(super) fn only_returns(&self) -> bool {
        match (self.end, self.outer) {
            (Some(end), _) => end_returns(end),
            (None, Some(outer)) => outer.only_returns(),
            (None, None) => false,
        }
    }

    /// Returns `true` if an expression in the rest of the critical section reads `variable`.
    pub(super) fn mentions(&self, variable: VariableId) -> bool {
        self.any(&|e| mentions(e, variable))
    }

    /// Returns `true` if an expression in the rest of the critical section uses the bound name `name`.
    pub(super) fn uses(&self, name: BoundId) -> bool {
        self.any(&|e| e.any(&mut |e| matches!(e.kind, ExprKind::Bound(bound) if bound == name)))
    }

    /// Returns `true` if `predicate` holds for some expression in the rest of the critical section.
    fn any(&self, predicate: &dyn Fn(&Expr) -> bool) -> bool {
        let mut found = false;
        let mut visit = |e: &Expr| found |= predicate(e);
        self.steps
            .iter()
            .for_each(|s| s.each(&mut |s| s.each_expr(&mut visit)));
        if let Some(end) = self.end {
            Block {
                steps: Vec::new(),
                end: end.clone(),
            }
            .each_expr(&mut visit);
        }
        found || self.outer.is_some_and(|o| o.any(predicate))
    }
}

fn end_returns(end: &End) -> bool {
    match end {
        End::Return | End::Call(_, _, None) => true,
        End::Goto(_) | End::Call(_, _, Some(_)) => false,
        End::If(_, a, b) => end_returns(&a.end) && end_returns(&b.end),
        End::Either(arms) => arms.iter().all(|a| end_returns(&a.end)),
    }
}

pub(super) fn mentions(e: &Expr, variable: VariableId) -> bool {
    e.any(&mut |e| matches!(e.kind, ExprKind::Variable(v) if v == variable))
}

/// Returns `true` if `step`, or a step nested in it, assigns `variable`.
pub(super) fn assigns(step: &Step, variable: VariableId) -> bool {
    step.any(&|s| matches!(s, Step::Assign { variable: v, .. } if *v == variable))
}

/// Returns `true` if a step in one of the branches of the terminator `end` assigns `variable`.
pub(super) fn end_assigns(end: &End, variable: VariableId) -> bool {
    let block =
        |b: &Block| b.steps.iter().any(|s| assigns(s, variable)) || end_assigns(&b.end, variable);
    end.blocks().into_iter().any(block)
}

/// Returns `true` if the step `next` is an assignment to `variable` that reads the variable at most once. An assignment
/// to a part of the variable, such as `x[i] := e`, counts as one read.
pub(super) fn next_step_overwrites(next: Option<&Step>, variable: VariableId) -> bool {
    let Some(
        step @ Step::Assign {
            variable: v, path, ..
        },
    ) = next
    else {
        return false;
    };
    let mut count = usize::from(!path.is_empty());
    step.each_expr(&mut |e| {
        count += e.count(&|e| matches!(e.kind, ExprKind::Variable(v) if v == variable));
    });
    *v == variable && count <= 1
}

/// Returns the variables that the steps in `lists` assign, without duplicates, in the order of their first assignment.
pub(super) fn assigned_variables(lists: &[&[Step]]) -> Vec<VariableId> {
    let mut found = Vec::new();
    for step in lists.iter().copied().flatten() {
        step.each(&mut |s| {
            if let Step::Assign { variable, .. } = s
                && !found.contains(variable)
            {
                found.push(*variable);
            }
        });
    }
    found
}
