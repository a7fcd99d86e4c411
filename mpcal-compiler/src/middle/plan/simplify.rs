//! The bottom-up traversal that hands each use of a set to its rule.

use super::inline::{Demand, MAX_CALL_DEPTH};
use super::membership::Mismatch;
use super::terms::{
    as_emptiness_test, as_filter, as_loop, as_loop_mut, as_simple_loop, builtin, mirrored,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::production::constants_of;
use crate::ir::resolved::{Binding, Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

impl Planner<'_> {
    pub(super) fn simplify(&self, e: &mut Expr) {
        let outer_span = self.span.replace(e.span);
        if let Some(canonical) = self.canonical(e) {
            *e = canonical;
        }

        let is_in_unfolded_test = self.nested_budget.get().is_some();
        self.expose_tested_call(e);

        // Nothing was copied into the left operand of an outermost test, so the tests there start their own budgets.
        let mut deferred_budget = self.nested_budget.get().filter(|_| !is_in_unfolded_test);
        if deferred_budget.is_some() {
            self.nested_budget.set(None);
        }

        if let ExprKind::Let(definitions, body) = &mut e.kind {
            let definitions = std::mem::take(definitions);
            *e = self.simplify_let(definitions, (**body).clone(), Demand::Value);
        } else {
            e.each_child_mut(&mut |child| {
                self.simplify(child);
                if let Some(budget) = deferred_budget.take() {
                    self.nested_budget.set(Some(budget));
                }
            });
            if let Some(simpler) = self.simplify_node(e) {
                *e = simpler;
            }
        }

        if !is_in_unfolded_test {
            self.nested_budget.set(None);
        }
        self.span.set(outer_span);
    }

    /// Returns `e` in the spelling that the rules expect, or `None` if it has that spelling.
    pub(super) fn canonical(&self, e: &Expr) -> Option<Expr> {
        if as_loop(e).is_some() {
            return self.with_single_names(e);
        }
        if let ExprKind::Index(function, key) = &e.kind {
            return Some(self.cast(self.apply_infinite(function, key)?, &self.ty(e)));
        }
        match builtin(e)? {
            (Op::BigUnion, [family]) => self.spread_union(e, family),
            (Op::BagToSet, [bag]) => self.domain(bag),
            (Op::Range, [low, high]) => match (&low.kind, builtin(high)?) {
                (ExprKind::Int(1), (Op::Len, [sequence]))
                    if matches!(self.ty(sequence), Type::Seq(_)) =>
                {
                    self.domain(sequence)
                }
                _ => None,
            },
            (op, [left, right]) => self
                .as_emptiness(left, op, right)
                .or_else(|| self.as_emptiness(right, mirrored(op)?, left)),
            _ => None,
        }
    }

    /// Rewrites a comparison such as `Cardinality(S) > 0` or `f = <<>>` as one with `{}`.
    fn as_emptiness(&self, left: &Expr, op: Op, right: &Expr) -> Option<Expr> {
        let (set, op) = match (builtin(left), op, &right.kind) {
            (Some((Op::Cardinality, [set])), Op::Equal, ExprKind::Int(0)) => (set.clone(), op),
            (Some((Op::Cardinality, [set])), Op::NotEqual | Op::Greater, ExprKind::Int(0))
            | (Some((Op::Cardinality, [set])), Op::GreaterEqual, ExprKind::Int(1)) => {
                (set.clone(), Op::NotEqual)
            }
            (_, Op::Equal | Op::NotEqual, _)
                if matches!(self.ty(left), Type::Function(..))
                    && !(self.may_be_unassigned)(left)
                    && self.is_empty_function(right) =>
            {
                (self.domain(left)?, op)
            }
            _ => return None,
        };
        let ty @ Type::Set(_) = self.ty(&set) else {
            return None;
        };
        Some(self.test(set, op, self.node(ExprKind::Set(Vec::new()), ty)))
    }

    fn is_empty_function(&self, e: &Expr) -> bool {
        match &e.kind {
            ExprKind::Tuple(items) => items.is_empty(),
            ExprKind::Function(..) => as_simple_loop(e).is_some_and(
                |(_, set, _)| matches!(&set.kind, ExprKind::Set(keys) if keys.is_empty()),
            ),
            ExprKind::Call(..) => self
                .inlinable(e)
                .is_some_and(|callee| self.is_empty_function(&callee.body)),
            _ => matches!(builtin(e), Some((Op::EmptyBag, _))),
        }
    }

    /// Rewrites a tuple pattern as one name, and a quantifier of several names as nested quantifiers.
    fn with_single_names(&self, e: &Expr) -> Option<Expr> {
        let (bindings, body) = as_loop(e).filter(|_| as_simple_loop(e).is_none())?;
        if let [
            Binding {
                names,
                tuple: true,
                set,
            },
        ] = bindings
        {
            let whole = self.declare("tuple", self.element_type(set)?);
            let items = self
                .items(&self.name(whole))
                .filter(|items| items.len() == names.len())?;

            let mut rewritten = e.clone();
            let (bindings, body) = as_loop_mut(&mut rewritten)?;
            for (name, item) in names.iter().zip(&items) {
                self.substitute(body, *name, item);
            }
            bindings[0] = super::build::binding(whole, (**set).clone());
            return Some(rewritten);
        }

        let ExprKind::Quantified(quantifier, ..) = e.kind else {
            return None;
        };
        let mut nested = body.clone();
        for binding in bindings.iter().rev() {
            let width = if binding.tuple {
                binding.names.len()
            } else {
                1
            };
            for names in binding.names.chunks(width).rev() {
                let binding = Binding {
                    names: names.to_vec(),
                    tuple: binding.tuple,
                    set: self.copy(&binding.set).into(),
                };
                nested = self.node(
                    ExprKind::Quantified(quantifier, vec![binding], nested.into()),
                    Type::Bool,
                );
            }
        }
        Some(nested)
    }

    /// Applies the rule for the node `e`, whose operands are simplified.
    fn simplify_node(&self, e: &Expr) -> Option<Expr> {
        if let Some((set, is_empty)) = as_emptiness_test(e) {
            let is_stored = self.is_view(set) && !matches!(builtin(set), Some((Op::Range, _)));
            let is_planned = !is_stored && self.is_planned(set) && self.is_pure(set);
            return is_planned.then(|| self.not_if(is_empty, self.is_inhabited(set.clone())));
        }
        if let Some((name, set, body)) = as_simple_loop(e) {
            if self.element_type(set).is_none() || !self.is_pure(e) {
                return None;
            }
            let set = set.clone();
            return match e.kind {
                ExprKind::Quantified(quantifier, ..) => {
                    Some(self.plan_quantifier(quantifier, name, set, body))
                }
                ExprKind::Choose(..) => Some(self.plan_choose(name, set, body)),
                ExprKind::Filter(..) => Some(self.plan_filter(name, set, body)),
                ExprKind::Function(..) => Some(self.plan_function(name, set, body, &self.ty(e))),
                _ => Some(self.with_exposed(set, &|set| {
                    self.retyped(self.image(name, set, body.clone()), self.ty(e))
                })),
            };
        }
        if let Some((Intrinsic::Fold, [set, rest @ ..])) = Intrinsic::of(e) {
            let fold = |set| self.intrinsic(Intrinsic::Fold, [&[set], rest].concat(), self.ty(e));
            return Some(self.with_exposed(set.clone(), &fold));
        }

        if let ExprKind::Index(function, key) = &e.kind {
            return self.index_branches(function, key, &self.ty(e));
        }

        let Some((op, operands)) = builtin(e) else {
            return self.simplify_call(e);
        };
        let has_plan = || operands.iter().any(|set| self.is_planned(set)) && self.is_pure(e);

        // A filter that calls an operator constant must not be built either, because the call can fail.
        let has_test = |left: &Expr, set: &Expr| {
            self.is_planned(set) && self.is_pure(left) && self.is_repeatable(set)
        };
        match (op, operands) {
            (Op::In | Op::NotIn | Op::SubsetEq, [left, set])
                if !self.is_pure(left) && self.needs_evaluated_operand(left, op, set) =>
            {
                Some(self.with_evaluated_operand(left, op, set))
            }
            (Op::In | Op::NotIn, [element, set]) if has_plan() || has_test(element, set) => {
                let test = self.member(element, set.clone(), Mismatch::Fails);
                Some(self.not_if(op == Op::NotIn, test))
            }
            (Op::SubsetEq, [subset, set])
                if has_plan()
                    || has_test(subset, set)
                    || as_filter(set).is_some()
                    || self.ty(subset) != self.ty(set) =>
            {
                // The checker does not build a filter here, whatever its type and its effects.
                let element = self.element_type(subset);
                let is_typed = element.is_some() && self.element_type(set).is_some();
                if !is_typed && as_filter(set).is_none() {
                    return None;
                }
                let name = self.declare("element", element.unwrap_or(Type::Value));

                let mut definitions = Vec::new();
                let mut set = set.clone();
                self.pin_superset(&mut set, &mut definitions);
                let test = self.member(&self.name(name), set, Mismatch::IsAbsent);
                let all = if is_typed {
                    self.plan_quantifier(Quantifier::ForAll, name, subset.clone(), &test)
                } else {
                    self.quantified(Quantifier::ForAll, name, subset.clone(), test)
                };
                Some(self.let_in(definitions, all))
            }
            (Op::Cardinality, [set]) if has_plan() => Some(self.size(set.clone())),
            (Op::Intersection | Op::Difference, [left, right]) if has_plan() => {
                Some(self.plan_restriction(left.clone(), op, right.clone(), self.ty(e)))
            }
            _ => None,
        }
    }

    /// Returns `true` if the test has a plan that may repeat its left side, or interleave it with the right one.
    fn needs_evaluated_operand(&self, left: &Expr, op: Op, set: &Expr) -> bool {
        let is_symbolic = self
            .symbolic_form(set, MAX_CALL_DEPTH)
            .is_some_and(|form| !self.is_view(&form));
        if op == Op::SubsetEq {
            return is_symbolic || self.ty(left) != self.ty(set);
        }

        // The written test of such a set may skip its left side. Evaluating that could add a failure, which the
        // signature of the enclosing operator does not allow.
        let model = &self.written.model;
        let is_opaque = |id| model.opaque_type(id).is_some();
        is_symbolic
            && !is_decided_by_type(set)
            && !constants_of(model, vec![set]).into_iter().any(is_opaque)
    }

    /// Evaluates the left side of a test first, so that its effects happen once.
    fn with_evaluated_operand(&self, left: &Expr, op: Op, set: &Expr) -> Expr {
        let mut definitions = Vec::new();
        let left = self.evaluate("tested", left.clone(), &mut definitions);
        let test = self.test(left, op, set.clone());
        self.let_in(definitions, self.simplify_node(&test).unwrap_or(test))
    }
}

/// Returns `true` if the type of an element can decide its membership in `set`.
fn is_decided_by_type(set: &Expr) -> bool {
    match builtin(set) {
        Some((Op::Union, operands)) => operands.iter().all(is_decided_by_type),
        Some((op, _)) => matches!(op, Op::Int | Op::Boolean | Op::String),
        None => matches!(&set.kind, ExprKind::Set(items) if items.is_empty()),
    }
}
