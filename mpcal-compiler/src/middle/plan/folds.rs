//! Recursive operators that are loops.
//!
//! A recursion that removes one chosen element at each level becomes an [`Intrinsic::Fold`]. The built-in folds have the
//! first of these forms, and users often write the second:
//!
//! ```text
//! Sum(S, acc) == IF S = {} THEN acc ELSE LET x == CHOOSE x \in S : TRUE IN Sum(S \ {x}, x + acc)
//! Sum(S)      == IF S = {} THEN 0   ELSE LET x == CHOOSE x \in S : TRUE IN x + Sum(S \ {x})
//! ```
//!
//! A loop skips an unused argument on which a recursion fails, so `mpcal-eval` recognizes these forms too.

use super::recursion::is_call_of;
use super::terms::{
    as_emptiness_test, as_loop, as_simple_loop, builtin, children, conjuncts, is_name, mentions,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, OperatorId};
use crate::ir::types::Type;

/// Returns `true` if `e` is `set \ {element}`.
fn is_removal(e: &Expr, set: BoundId, element: BoundId) -> bool {
    let Some((Op::Difference, [whole, removed])) = builtin(e) else {
        return false;
    };
    is_name(whole, set)
        && matches!(&removed.kind, ExprKind::Set(items) if matches!(&items[..], [only] if is_name(only, element)))
}

/// Returns `true` if `guard` is `set \in SUBSET S`, as the domain of a recursive function. One test covers all levels.
fn holds_for_subsets(guard: &Expr, set: BoundId) -> bool {
    conjuncts(guard).into_iter().all(|test| {
        let Some((Op::In, [element, domain])) = builtin(test) else {
            return false;
        };
        is_name(element, set)
            && !mentions(domain, set)
            && matches!(builtin(domain), Some((Op::PowerSet, _)))
    })
}

/// Replaces each outermost node of `e` for which `replacement` has a result.
fn replace(e: &mut Expr, replacement: &dyn Fn(&Expr) -> Option<Expr>) {
    match replacement(e) {
        Some(other) => *e = other,
        None => e.each_child_mut(&mut |child| replace(child, replacement)),
    }
}

impl Planner<'_> {
    /// Returns the body of the operator `id` as a fold, if it has one of the forms above.
    pub(super) fn fold(&self, id: OperatorId) -> Option<Expr> {
        let definition = &self.written.model.operators[id.index()];
        let (guard, body) = match &definition.body.kind {
            ExprKind::Case(arms, None) if arms.len() == 1 => (Some(&arms[0].0), &arms[0].1),
            _ => (None, &definition.body),
        };
        let (ExprKind::If(test, then, otherwise), true) = (&body.kind, definition.recursive) else {
            return None;
        };
        let canonical = self.canonical(test);
        let (source, is_empty) = as_emptiness_test(canonical.as_ref().unwrap_or(test))?;
        let (base, step) = if is_empty {
            (then, otherwise)
        } else {
            (otherwise, then)
        };
        let (ExprKind::Bound(set), ExprKind::Let(locals, step)) = (&source.kind, &step.kind) else {
            return None;
        };
        let (chosen, locals) = locals.split_first()?;
        let (_, choices, predicate) = as_simple_loop(&chosen.body)?;
        let takes_first = matches!(
            (&chosen.body.kind, &predicate.kind),
            (ExprKind::Choose(..), ExprKind::Bool(true))
        );
        if !takes_first || !is_name(choices, *set) || !matches!(self.ty(source), Type::Set(_)) {
            return None;
        }

        // Returns the arguments that a recursive call changes, apart from the set.
        let accumulators = |call: &Expr| {
            let mut changed = Vec::new();
            for (parameter, argument) in definition.parameters.iter().zip(children(call)) {
                match parameter == set {
                    true if !is_removal(argument, *set, chosen.bound) => return None,
                    false if !is_name(argument, *parameter) => {
                        changed.push((*parameter, argument.clone()))
                    }
                    _ => {}
                }
            }
            is_call_of(call, id).then_some(changed)
        };
        let fold = |source, initial, accumulator, next: Expr| {
            let ty = self.bound_type(accumulator);
            let is_closed = !mentions(&next, *set)
                && !mentions(base, *set)
                && guard.is_none_or(|guard| {
                    holds_for_subsets(guard, *set) && !mentions(guard, accumulator)
                });
            let step = self.copy(&self.lambda(vec![chosen.bound, accumulator], next));
            is_closed.then(|| self.intrinsic(Intrinsic::Fold, vec![source, initial, step], ty))
        };

        let folded = if let Some([(accumulator, next)]) = accumulators(step).as_deref() {
            let next = self.let_in(locals.to_vec(), next.clone());
            let last = fold(source.clone(), self.name(*accumulator), *accumulator, next)?;
            self.instantiate(base, *accumulator, last)
        } else {
            let rest = self.declare("rest", self.ty(&definition.body));
            let mut next = self.let_in(locals.to_vec(), (**step).clone());
            replace(&mut next, &|e| {
                accumulators(e)
                    .filter(Vec::is_empty)
                    .map(|_| self.name(rest))
            });

            // The innermost call combines the last element. A fold evaluates every level, so the recursion must too.
            if !self.always_uses(&next, rest, 2) || !self.is_pure(&next) {
                return None;
            }
            let descending =
                self.intrinsic(Intrinsic::Reversed, vec![source.clone()], self.ty(source));
            fold(descending, (**base).clone(), rest, next)?
        };
        let folded = match guard {
            Some(guard) => self.node(
                ExprKind::Case(vec![(guard.clone(), folded)], None),
                self.ty(&definition.body),
            ),
            None => folded,
        };
        (!super::effects::reaches(&self.written.model, &folded, &|e| is_call_of(e, id)))
            .then_some(folded)
    }

    /// Returns `true` if evaluating `e` is certain to evaluate `name`. Follows at most `depth` calls and definitions.
    fn always_uses(&self, e: &Expr, name: BoundId, depth: usize) -> bool {
        let uses = |e: &Expr| self.always_uses(e, name, depth);
        let passes = |value: &Expr, alias, body: &Expr| {
            depth > 0 && uses(value) && self.always_uses(body, alias, depth - 1)
        };
        let operands = children(e);
        match &e.kind {
            ExprKind::Bound(used) => *used == name,
            ExprKind::If(condition, then, otherwise) => {
                uses(condition) || (uses(then) && uses(otherwise))
            }
            ExprKind::Let(locals, body) => {
                uses(body)
                    || locals
                        .iter()
                        .any(|local| passes(&local.body, local.bound, body))
            }
            ExprKind::Call(..) => self.inlinable(e).is_some_and(|callee| {
                let mut arguments = operands.iter().zip(&callee.parameters);
                arguments.any(|(argument, parameter)| passes(argument, *parameter, &callee.body))
            }),
            ExprKind::Builtin(op, _)
                if !matches!(op.id, Op::Implies | Op::In | Op::NotIn | Op::User) =>
            {
                operands.into_iter().any(uses)
            }
            ExprKind::Tuple(_) | ExprKind::Set(_) | ExprKind::Record(_) => {
                operands.into_iter().any(uses)
            }
            ExprKind::Except(first, _) | ExprKind::Field(first, _) | ExprKind::Index(first, _) => {
                uses(first)
            }
            _ => as_loop(e).is_some_and(|(bindings, _)| uses(&bindings[0].set)),
        }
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
