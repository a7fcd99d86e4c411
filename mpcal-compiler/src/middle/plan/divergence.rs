//! The analysis of expressions that may never end.
//!
//! A plan may evaluate an operand that the model would not reach, and fall back if that fails. No fallback can undo an
//! endless recursion, so an operand that starts a recursion is evaluated only where the model evaluates it.

use std::cell::RefCell;

use super::build::set_of;
use super::terms::{
    as_filter, as_loop_mut, as_simple_loop, builtin, children, conjuncts, mentions, mirrored,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::evaluation::SetLoop;
use crate::ir::normal::{End, Step};
use crate::ir::production::reaches;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, OperatorId};
use crate::ir::types::Type;
use crate::middle::strictness::{self, Strictness, code_of};
use crate::syntax::ast::Quantifier;

impl Planner<'_> {
    /// Returns `true` if `e` starts a recursion of the user's, which may be endless where the model would not evaluate it.
    pub(super) fn may_diverge(&self, e: &Expr) -> bool {
        // A callee's parameters do not count, because another call may have marked them.
        let uses_divergent = e.any(&mut |e| {
            matches!(e.kind, ExprKind::Bound(name) | ExprKind::CallBound(name, _) if self.divergent.borrow().contains(&name))
        });
        let is_recursion = |e: &Expr| matches!(e.kind, ExprKind::Call(id, _) | ExprKind::OperatorRef(id) if self.endless.contains(&id));
        uses_divergent
            || (!self.endless.is_empty() && reaches(&self.written.model, e, &is_recursion))
    }

    /// Finds the user's recursions other than folds, and the names and parameters that may stand for a call of one.
    pub(super) fn find_divergence(&mut self) {
        let written = self.written;
        let operators = (0..).map(OperatorId).zip(&written.model.operators);
        self.endless = operators
            .filter(|(_, operator)| operator.recursive && !self.is_built_in(operator.body.span))
            .map(|(id, _)| id)
            .filter(|id| SetLoop::of_operator(&written.model, *id).is_none())
            .collect();
        if self.endless.is_empty() {
            return;
        }

        let strictness = strictness::of_written(written, false);
        let names = (0..written.model.bounds.len() as u32).map(BoundId);
        self.strict = RefCell::new(names.filter(|name| strictness.is_strict(*name)).collect());

        let mut definitions = Vec::new();
        for section in written.normal.sections() {
            section.block.each(&mut |block| {
                self.find_definitions(
                    &block.steps,
                    Some(&block.end),
                    &strictness,
                    &mut definitions,
                );
            });
        }
        for mapping in &written.types.mappings {
            for steps in [&mapping.read, &mapping.write] {
                self.find_definitions(steps, None, &strictness, &mut definitions);
            }
        }

        // An operator precedes its callers, so the reverse order needs few rounds.
        let mut roots = code_of(&written.model, &written.normal, &written.types);
        let operators = written.model.operators.iter();
        roots.extend(operators.rev().map(|operator| &operator.body));

        loop {
            let known_count = self.divergent.borrow().len();
            for (name, value) in &definitions {
                self.mark_if_divergent(*name, value);
            }
            for root in &roots {
                self.mark_bindings(root, &mut Vec::new());
            }

            if self.divergent.borrow().len() == known_count {
                return;
            }
        }
    }

    /// Adds the names that a `with` in `steps` defines to `found`, with their values, and records the strict ones.
    fn find_definitions<'s>(
        &self,
        steps: &'s [Step],
        end: Option<&End>,
        strictness: &Strictness,
        found: &mut Vec<(BoundId, &'s Expr)>,
    ) {
        for (position, step) in steps.iter().enumerate() {
            if let Step::Let { bound, value, .. } = step {
                found.push((*bound, value));
                if strictness.is_used_before_blocking(*bound, &steps[position + 1..], end) {
                    self.strict.borrow_mut().insert(*bound);
                }
            }
            for branch in step.inner() {
                self.find_definitions(branch, None, strictness, found);
            }
        }
    }

    /// Marks the definitions and parameters that `e` binds to a divergent value. `locals` has the `LET`s in scope.
    fn mark_bindings<'e>(&self, e: &'e Expr, locals: &mut Vec<&'e LetDefinition>) {
        let outer_count = locals.len();
        let parameters: &[BoundId] = match &e.kind {
            ExprKind::Let(definitions, _) => {
                for definition in definitions {
                    self.mark_binding(definition.bound, &definition.body);
                }
                locals.extend(definitions);
                &[]
            }
            ExprKind::CallBound(name, _) => {
                let callee = locals.iter().find(|local| local.bound == *name);
                callee.map_or(&[], |callee| &callee.parameters)
            }
            ExprKind::Call(id, _) => {
                // A recursion or a community operator may evaluate its arguments at the call.
                let callee = &self.written.model.operators[id.index()];
                let is_eager = self.endless.contains(id) || self.is_built_in(callee.body.span);
                if is_eager { &[] } else { &callee.parameters }
            }
            _ => &[],
        };

        for (parameter, argument) in parameters.iter().zip(children(e)) {
            self.mark_binding(*parameter, argument);
        }
        for child in children(e) {
            self.mark_bindings(child, locals);
        }
        locals.truncate(outer_count);
    }

    pub(super) fn mark_if_divergent(&self, name: BoundId, value: &Expr) {
        let is_decided =
            self.divergent.borrow().contains(&name) || self.strict.borrow().contains(&name);
        if !is_decided && self.may_diverge(value) {
            self.divergent.borrow_mut().insert(name);
        }
    }

    /// Marks a `LET` name or a parameter. One that stands for a filter is not strict, because a membership test uses it
    /// without building it.
    fn mark_binding(&self, name: BoundId, value: &Expr) {
        if self.may_be_filter(value) {
            self.strict.borrow_mut().remove(&name);
        }
        self.mark_if_divergent(name, value);
    }

    /// Returns `true` if `value` is a filter, or a name or call that may stand for one.
    pub(super) fn may_be_filter(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::Filter(..) => true,
            ExprKind::Let(_, body) => self.may_be_filter(body),
            ExprKind::Bound(_) | ExprKind::CallBound(..) => matches!(self.ty(value), Type::Set(_)),
            ExprKind::Call(id, _) => {
                let callee = &self.written.model.operators[id.index()];
                !callee.recursive && self.may_be_filter(&callee.body)
            }
            _ => false,
        }
    }

    /// Evaluates the first divergent operand in the loop `e` once an element is known to reach it, so that a lookup or
    /// an index can use it:
    ///
    /// ```text
    /// \E x \in S : p /\ x = a   ⇒   IF \E x \in S : p THEN LET key == a IN \E x \in S : p /\ x = key ELSE FALSE
    /// ```
    pub(super) fn with_evaluated_key(&self, e: &Expr) -> Option<Expr> {
        let counted = match builtin(e) {
            Some((Op::Cardinality, [filter])) if as_filter(filter).is_some() => Some(filter),
            _ => None,
        };
        let searched = counted.unwrap_or(e);
        let (name, set, predicate) =
            as_simple_loop(searched).filter(|_| !self.endless.is_empty())?;
        if !self.is_cheap(set) || !self.is_pure(predicate) {
            return None;
        }

        // A `CHOOSE` without a match has no value, so it needs no guard.
        let (is_universal, vacuous) = match searched.kind {
            _ if counted.is_some() => (false, Some(self.integer(0))),
            ExprKind::Quantified(quantifier, ..) => {
                let is_universal = quantifier == Quantifier::ForAll;
                (is_universal, Some(self.boolean(is_universal)))
            }
            ExprKind::Filter(..) => {
                let empty = self.node(ExprKind::Set(Vec::new()), set_of(self.bound_type(name)));
                (false, Some(empty))
            }
            ExprKind::Choose(..) => (false, None),
            _ => return None,
        };

        let deciding = self.not_if(is_universal, predicate.clone());
        let mut tests: Vec<_> = conjuncts(&deciding).into_iter().cloned().collect();
        let position = tests.iter().position(|test| self.may_diverge(test))?;
        let earlier = self.and(tests[..position].to_vec());

        let mut definitions = Vec::new();
        self.evaluate_operands(name, &mut tests[position], &mut definitions);
        if definitions.is_empty() {
            return None;
        }

        let mut search = searched.clone();
        *as_loop_mut(&mut search)?.1 = self.not_if(is_universal, self.and(tests));
        if counted.is_some() {
            search = self.cardinality(search);
        }
        let search = self.let_in(definitions, search);
        let Some(vacuous) = vacuous else {
            return Some(search);
        };
        let is_reached = self.plan_quantifier(Quantifier::Exists, name, set.clone(), &earlier);
        Some(self.branch(self.copy(&is_reached), search, vacuous))
    }

    /// Moves the divergent parts of `e` that do not depend on `name`, and that `e` always evaluates, to `definitions`.
    fn evaluate_operands(&self, name: BoundId, e: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        if !self.may_diverge(e) {
            return;
        }

        // Only the first operand is certain to be evaluated, unless the whole becomes the key.
        let is_key = !mentions(e, name) && self.is_cheap(e);
        if let (ExprKind::And(operands) | ExprKind::Or(operands), false) = (&mut e.kind, is_key) {
            return self.evaluate_operands(name, &mut operands[0], definitions);
        }

        // A range or a domain is not built, because it may be huge.
        let is_comparison = builtin(e).is_some_and(|(op, _)| {
            matches!(op, Op::Not | Op::In | Op::NotIn) || mirrored(op).is_some()
        });
        if is_comparison || self.is_view(e) {
            return e
                .each_child_mut(&mut |operand| self.evaluate_operands(name, operand, definitions));
        }

        let is_value =
            !self.is_planned(e) && !matches!(Intrinsic::of(e), Some((Intrinsic::Least, _)));
        if is_value && is_key {
            *e = self.evaluate("key", e.clone(), definitions);
        }
    }
}
