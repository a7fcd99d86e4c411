//! Strictness analysis.
//!
//! TLC evaluates a binding only when it is used, so an unused binding cannot fail. Generated code may evaluate a
//! fallible binding eagerly only if every path uses it.

use super::Emitter;
use crate::base::operators::Op;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, LetDefinition};
use crate::middle::plan::Intrinsic;

impl Emitter<'_> {
    /// Returns `true` if the rest of a block is certain to evaluate the name `bound`, unless it blocks first. The rest
    /// of the block consists of the steps `rest` and the final jump, call or branch `end`.
    pub(super) fn is_always_used(&self, bound: BoundId, rest: &[Step], end: Option<&End>) -> bool {
        for (n, step) in rest.iter().enumerate() {
            let mut found = false;
            match step {
                Step::If(c, ..) => found = self.always_uses(c, bound),
                Step::Let {
                    bound: name, value, ..
                } => {
                    found = self.always_uses(value, bound)
                        && self.is_always_used(*name, &rest[n + 1..], end);
                }
                other => other.each_expr(&mut |e| found |= self.always_uses(e, bound)),
            }
            if found {
                return true;
            }
        }
        match end {
            Some(End::If(c, ..)) => self.always_uses(c, bound),
            Some(End::Call(_, arguments, _)) => arguments
                .iter()
                .any(|a| matches!(a, Argument::Value(e) if self.always_uses(e, bound))),
            Some(End::Goto(_) | End::Return | End::Either(_)) | None => false,
        }
    }

    /// Returns `true` if the rest of a block is certain to evaluate the name `bound` before any step can block. The
    /// rest of the block consists of the steps `rest` and the final jump, call or branch `end`.
    pub(super) fn is_used_before_blocking(
        &self,
        bound: BoundId,
        rest: &[Step],
        end: Option<&End>,
    ) -> bool {
        for step in rest {
            let mut found = false;
            match step {
                Step::If(c, ..) => found = self.always_uses(c, bound),
                Step::Let { .. } => continue,
                other => other.each_expr(&mut |e| found |= self.always_uses(e, bound)),
            }
            if found {
                return true;
            }
            if self.may_stop(step) {
                return false;
            }
        }
        matches!(end, Some(End::If(c, ..)) if self.always_uses(c, bound))
    }

    /// Returns `true` if execution may stop or fork at `step`, so that the steps after it are not certain to run. That
    /// covers blocking, a nondeterministic choice, and any failure other than an evaluation error.
    pub(super) fn may_stop(&self, step: &Step) -> bool {
        match step {
            Step::Let { .. }
            | Step::Assign { .. }
            | Step::AssignMapped { .. }
            | Step::Print(_)
            | Step::Yield(_) => false,
            Step::Read { parameter, .. } | Step::Write { parameter, .. } => {
                !self.unmapped_refs.contains(parameter)
            }
            Step::Pick { .. } | Step::Await(_) | Step::Assert(_) | Step::Either(_) => true,
            Step::If(_, a, b) => a.iter().chain(b).any(|s| self.may_stop(s)),
        }
    }

    /// Returns, for each definition of a `LET`, `true` if evaluating the `LET` always evaluates that definition.
    pub(super) fn strict_definitions(
        &self,
        definitions: &[LetDefinition],
        body: &Expr,
    ) -> Vec<bool> {
        if let Some(cached) = self.let_strictness.borrow().get(&body.id) {
            return cached.clone();
        }
        let mut strict = vec![false; definitions.len()];
        for (n, definition) in definitions.iter().enumerate().rev() {
            let later = definitions
                .iter()
                .zip(&strict)
                .skip(n + 1)
                .filter(|(_, strict)| **strict);
            let mut evaluated = later.map(|(later, _)| &later.body).chain([body]);
            strict[n] = self.eager.contains(&definition.bound)
                || definition.parameters.is_empty()
                    && evaluated.any(|e| self.always_uses(e, definition.bound));
        }
        self.let_strictness
            .borrow_mut()
            .insert(body.id, strict.clone());
        strict
    }

    /// Returns `true` if the operator with this `body` evaluates `parameter` on every path. The released signatures
    /// rest on the assumption that no loop is empty, but code must not.
    ///
    /// If the result is `true`, the caller may evaluate the argument before the call. An error in the argument would
    /// occur inside the operator anyway.
    pub(super) fn is_strict_in(&self, body: &Expr, parameter: BoundId) -> bool {
        if let Some(cached) = self.strict_parameters.borrow().get(&parameter) {
            return *cached;
        }
        let is_strict = self.uses(body, parameter, self.is_for_signatures);
        self.strict_parameters
            .borrow_mut()
            .insert(parameter, is_strict);
        is_strict
    }

    /// Returns `true` if evaluating `e` always evaluates `bound`.
    pub(super) fn always_uses(&self, e: &Expr, bound: BoundId) -> bool {
        self.uses(e, bound, false)
    }

    /// Returns `true` if every evaluation of `e` needs the value of the name `bound`.
    ///
    /// The body of a quantifier or comprehension is not evaluated if its set is empty. A use of `bound` in such a body
    /// therefore counts only if `assume_nonempty` is `true`.
    fn uses(&self, e: &Expr, bound: BoundId, assume_nonempty: bool) -> bool {
        let uses = |e: &Expr| self.uses(e, bound, assume_nonempty);
        match Intrinsic::of(e) {
            Some((Intrinsic::Either | Intrinsic::Within, operands)) => return uses(&operands[0]),
            // The search may fail at once, so only its fallback decides.
            Some((Intrinsic::Indexed, _)) => return true,
            Some((Intrinsic::Try, operands)) => return operands.iter().all(uses),
            _ => {}
        }
        match &e.kind {
            ExprKind::Call(id, args) => {
                let definition = &self.model.operators[id.index()];
                let is_needed =
                    |p: &BoundId| definition.recursive || self.is_strict_in(&definition.body, *p);
                args.iter()
                    .zip(&definition.parameters)
                    .any(|(a, p)| uses(a) && is_needed(p))
            }
            ExprKind::Bound(b) => *b == bound,
            ExprKind::If(c, a, b) => uses(c) || uses(a) && uses(b),
            ExprKind::And(items) | ExprKind::Or(items) => items.first().is_some_and(uses),
            ExprKind::Case(arms, other) => {
                let in_all = || {
                    arms.iter()
                        .map(|(_, value)| value)
                        .chain(other.as_deref())
                        .all(uses)
                };
                arms.first().is_some_and(|(guard, _)| uses(guard)) || in_all()
            }
            ExprKind::Builtin(op, args) if op.id == Op::Implies => args.first().is_some_and(uses),
            ExprKind::Quantified(_, bindings, body)
            | ExprKind::Function(bindings, body)
            | ExprKind::Map(body, bindings) => {
                bindings.first().is_some_and(|b| uses(&b.set)) || assume_nonempty && uses(body)
            }
            ExprKind::Filter(b, body) | ExprKind::Choose(b, body) => {
                uses(&b.set) || assume_nonempty && uses(body)
            }
            ExprKind::Let(definitions, body) => {
                let strict = definitions
                    .iter()
                    .zip(self.strict_definitions(definitions, body))
                    .filter(|(_, strict)| *strict);
                uses(body)
                    || strict
                        .into_iter()
                        .any(|(definition, _)| uses(&definition.body))
            }
            ExprKind::Lambda(..) | ExprKind::CallBound(..) => false,
            _ => {
                let mut found = false;
                e.each_child(&mut |child| found |= uses(child));
                found
            }
        }
    }
}
