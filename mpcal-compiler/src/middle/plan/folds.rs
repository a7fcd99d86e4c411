//! Recursive operators that are loops: a [`SetLoop`] becomes an [`Intrinsic::Fold`], and a tail call is exposed.

use super::recursion::is_call_of;
use super::{Intrinsic, Planner};
use crate::ir::evaluation::SetLoop;
use crate::ir::resolved::{Expr, ExprKind, OperatorId};
use crate::ir::types::Type;

/// Replaces each outermost node of `e` for which `replacement` has a result.
fn replace(e: &mut Expr, replacement: &dyn Fn(&Expr) -> Option<Expr>) {
    match replacement(e) {
        Some(other) => *e = other,
        None => e.each_child_mut(&mut |child| replace(child, replacement)),
    }
}

impl Planner<'_> {
    /// Returns the body of the operator `id` as a fold, if it is a [`SetLoop`].
    pub(super) fn fold(&self, id: OperatorId) -> Option<Expr> {
        let found = SetLoop::of_operator(&self.written.model, id)?;

        // The checker has no types, so a dynamically typed set must be a loop too.
        let set_type = match self.ty(found.source) {
            ty @ Type::Set(_) => ty,
            _ => Type::Set(self.bound_type(found.element).into()),
        };
        let source = self.cast(found.source.clone(), &set_type);

        let result_type = self.ty(&self.written.model.operators[id.index()].body);
        let next = |value: &Expr| self.let_in(found.locals.to_vec(), value.clone());
        let fold = |source, initial, accumulator, next| {
            let step = self.copy(&self.lambda(vec![found.element, accumulator], next));
            let ty = self.bound_type(accumulator);
            self.intrinsic(Intrinsic::Fold, vec![source, initial, step], ty)
        };

        let folded = if let Some((accumulator, value)) = found.accumulator {
            let next = next(value);
            let last = fold(source, self.name(accumulator), accumulator, next);
            self.instantiate(found.base, accumulator, last)
        } else {
            let rest = self.declare("rest", result_type.clone());
            let mut next = next(found.step);
            replace(&mut next, &|e| is_call_of(e, id).then(|| self.name(rest)));

            // The innermost call combines the last element.
            let descending = self.intrinsic(Intrinsic::Reversed, vec![source], set_type);
            fold(descending, found.base.clone(), rest, next)
        };
        Some(match found.guard {
            Some(guard) => self.node(
                ExprKind::Case(vec![(guard.clone(), folded)], None),
                result_type,
            ),
            None => folded,
        })
    }

    /// Rewrites `a /\ F(…)` and `a \/ F(…)` in tail position as conditionals, whose calls the back end turns into a loop.
    pub(super) fn expose_tail_calls(&self, e: &mut Expr, id: OperatorId) {
        let is_conjunction = matches!(e.kind, ExprKind::And(_));
        match &mut e.kind {
            ExprKind::If(_, then, otherwise) => {
                self.expose_tail_calls(then, id);
                self.expose_tail_calls(otherwise, id);
            }
            ExprKind::Let(_, body) => self.expose_tail_calls(body, id),
            ExprKind::And(operands) | ExprKind::Or(operands) => {
                let is_tail = |last: &mut Expr| {
                    self.ty(last) == Type::Bool && last.any(&mut |e| is_call_of(e, id))
                };
                let Some(mut last) = operands.pop_if(is_tail) else {
                    return;
                };
                self.expose_tail_calls(&mut last, id);

                let earlier = std::mem::take(operands);
                let branch = match is_conjunction {
                    true => self.branch(self.and(earlier), last, self.boolean(false)),
                    false => self.branch(self.or(earlier), self.boolean(true), last),
                };
                e.kind = branch.kind;
            }
            _ => {}
        }
    }
}
