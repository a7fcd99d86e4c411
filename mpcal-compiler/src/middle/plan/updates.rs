//! Constructors that copy most of a stored collection, as updates of that collection.
//!
//! ```text
//! [x \in DOMAIN f \cup {k} |-> IF x = k THEN v ELSE f[x]]   ⇒   (k :> v) @@ f
//! {row \in rows : row.id # k}                               ⇒   rows \ {row \in rows : row.id = k}
//! ```
//!
//! The changed elements are those of a filter, for which `ranges` then selects an index. Even if they must be found by
//! a scan, the result shares the rest of the collection, so the log records only the change.

use std::collections::HashMap;

use super::build::{function_of, set_of};
use super::membership::Mismatch;
use super::terms::{
    as_filter, as_image, as_simple_loop, builtin, children, is_name, is_path, is_same, mentions,
    node_count,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::alpha_rename::free::FreeName;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, Initial, VariableId, VariableKind};
use crate::ir::types::Type;
use crate::middle::infer::TypedModel;

/// Returns the local functions that have the same constant domain in every state, with that domain.
pub(super) fn fixed_domains(typed: &TypedModel) -> HashMap<VariableId, &Expr> {
    fn domain_of(e: &Expr) -> Option<&Expr> {
        let (_, set, _) = as_simple_loop(e).filter(|_| matches!(e.kind, ExprKind::Function(..)))?;
        (!set.any(&mut |e| FreeName::of(e).is_some())).then_some(set)
    }

    let mut domains = HashMap::new();
    for (id, variable) in (0..).map(VariableId).zip(&typed.model.variables) {
        if let (VariableKind::Local, Initial::Value(initial)) = (variable.kind, &variable.initial) {
            domains.extend(domain_of(initial).map(|domain| (id, domain)));
        }
    }

    let bodies = typed
        .normal
        .archetypes
        .iter()
        .chain(&typed.normal.procedures);
    for section in bodies.flat_map(|body| &body.sections) {
        section.block.each_step(&mut |step| {
            let Step::Assign {
                variable,
                path,
                value,
                ..
            } = step
            else {
                return;
            };
            let keeps_domain = |domain: &&Expr| match &value.kind {
                _ if !path.is_empty() => true,
                ExprKind::Except(base, _) => {
                    matches!(base.kind, ExprKind::Variable(id) if id == *variable)
                }
                _ => domain_of(value).is_some_and(|other| is_same(domain, other)),
            };
            if !domains.get(variable).is_some_and(keeps_domain) {
                domains.remove(variable);
            }
        });
        section.block.each(&mut |block| {
            if let End::Call(_, arguments, _) = &block.end {
                domains.retain(|id, _| {
                    !arguments
                        .iter()
                        .any(|a| matches!(a, Argument::Ref(passed, ..) if passed == id))
                });
            }
        });
    }
    domains
}

/// Returns `f` if `e` is `f[key]`.
fn copied_function(e: &Expr, key: BoundId) -> Option<&Expr> {
    let ExprKind::Index(function, index) = &e.kind else {
        return None;
    };
    (is_name(index, key) && is_path(function) && !mentions(function, key)).then_some(function)
}

/// Returns the functions whose entry at `key` is the value of a branch of `body`.
fn copied_functions(body: &Expr, key: BoundId) -> Vec<&Expr> {
    match body.kind {
        ExprKind::If(..) | ExprKind::Case(..) => children(body)
            .into_iter()
            .flat_map(|branch| copied_functions(branch, key))
            .collect(),
        _ => Vec::from_iter(copied_function(body, key)),
    }
}

/// Returns `e` of the test `key = e` or `key # e`, with `true` for the former.
fn compared_with(test: &Expr, key: BoundId) -> Option<(&Expr, bool)> {
    let (op @ (Op::Equal | Op::NotEqual), [left, right]) = builtin(test)? else {
        return None;
    };
    let (_, other) = [(left, right), (right, left)]
        .into_iter()
        .find(|(name, other)| is_name(name, key) && !mentions(other, key))?;
    Some((other, op == Op::Equal))
}

fn is_domain_of(set: &Expr, function: &Expr) -> bool {
    matches!(builtin(set), Some((Op::Domain, [whole])) if is_same(whole, function))
}

impl Planner<'_> {
    /// Plans `[key \in set |-> body]`, whose type is `ty`.
    pub(super) fn plan_function(&self, key: BoundId, set: Expr, body: &Expr, ty: &Type) -> Expr {
        let literal = |set| self.function(key, set, body.clone(), ty.clone());
        let mut originals = copied_functions(body, key);
        originals.retain(|function| {
            self.ty(function) == *ty
                && self
                    .entry_types(function)
                    .is_some_and(|(ty, _)| ty == self.bound_type(key))
        });

        // An update repeats the body's conditions, and its fallback the whole body.
        if !originals.is_empty() && !self.spend(2 * node_count(body)) {
            originals.clear();
        }

        let has_fixed_domain = |function: &&&Expr| matches!(function.kind, ExprKind::Variable(id) if self.fixed_domains.get(&id).is_some_and(|domain| is_same(domain, &set)));
        let fixed = originals
            .iter()
            .find(has_fixed_domain)
            .and_then(|function| {
                // A durable variable may have been stored under other constants.
                let domain = self.domain(function)?;
                let is_current = self.test(
                    self.cardinality(domain.clone()),
                    Op::Equal,
                    self.size(set.clone()),
                );
                let update = self.update(key, &domain, body, function)?;
                let checked =
                    self.node(ExprKind::Case(vec![(is_current, update)], None), ty.clone());
                Some(self.or_else(checked, self.copy(&literal(set.clone()))))
            });

        fixed.unwrap_or_else(|| {
            self.with_exposed(set, &|set| {
                let update = originals
                    .iter()
                    .find_map(|function| self.update(key, &set, body, function));
                update
                    .or_else(|| self.subsequence(key, &set, body, ty))
                    .unwrap_or_else(|| literal(set))
            })
        })
    }

    /// Returns `[key \in set |-> body]` as an update of `function`, if `set` is derived from its domain.
    fn update(&self, key: BoundId, set: &Expr, body: &Expr, function: &Expr) -> Option<Expr> {
        let ty = self.ty(function);
        let (key_type, value_type) = self.entry_types(function)?;
        let is_sequence = matches!(ty, Type::Seq(_));
        let (rest, added) = match builtin(set) {
            _ if is_sequence => (is_domain_of(set, function).then(|| function.clone())?, None),
            Some((Op::Union, [left, right])) => [(left, right), (right, left)]
                .into_iter()
                .find_map(|(kept, added)| Some((self.restriction(function, kept)?, Some(added))))?,
            _ => (self.restriction(function, set)?, None),
        };

        let differs = self.differs(body, key, function);
        let is_unchanged = matches!(differs.kind, ExprKind::Bool(false));
        if is_unchanged && added.is_none() {
            return Some(rest);
        }

        let mut definitions = Vec::new();
        let rest = if is_path(&rest) {
            rest
        } else {
            self.define("rest", rest, &mut definitions)
        };
        if let Some(updated) = self.point_update(key, body, &differs, added, &rest) {
            return Some(self.let_in(definitions, updated));
        }

        let changed = self.copy(&self.plan_filter(key, self.domain(&rest)?, &differs));
        let keys = match added.map(|added| self.cast(added.clone(), &set_of(key_type.clone()))) {
            Some(added) if is_unchanged => added,
            Some(added) => self.infix(changed, Op::Union, added),
            None => changed,
        };

        // The cast keeps a later pass from taking this constructor for an update again.
        let keys = self.intrinsic(Intrinsic::Cast, vec![keys], set_of(key_type.clone()));
        let entries = self.function(key, keys, body.clone(), function_of(key_type, value_type));
        let updated = match is_sequence {
            true => self.intrinsic(Intrinsic::Patch, vec![rest, entries], ty),
            false => self.apply(Op::Merge, vec![entries, rest], ty),
        };
        Some(self.let_in(definitions, updated))
    }

    /// Returns an update of `function` that concerns only one key as an insertion. `differs` selects the changed keys.
    fn point_update(
        &self,
        key: BoundId,
        body: &Expr,
        differs: &Expr,
        added: Option<&Expr>,
        function: &Expr,
    ) -> Option<Expr> {
        let Type::Function(key_type, value_type) = self.ty(function) else {
            return None;
        };
        let (point, true) = compared_with(differs, key)? else {
            return None;
        };

        // Without an added key, the written loop does not evaluate `point` if the function is empty.
        let is_evaluated = match added.map(|added| &added.kind) {
            Some(ExprKind::Set(keys)) => matches!(&keys[..], [only] if is_same(only, point)),
            Some(_) => false,
            None => self.is_infallible(point),
        };
        if !is_evaluated || !self.is_cheap(point) || !self.fits(point, &key_type) {
            return None;
        }

        let mut value = body;
        while let ExprKind::If(condition, then, otherwise) = &value.kind {
            value = match compared_with(condition, key).filter(|(other, _)| is_same(other, point)) {
                Some((_, true)) => then,
                Some((_, false)) => otherwise,
                None => break,
            };
        }

        let point = self.cast(point.clone(), &key_type);
        let value = self.cast(self.substituted(value, key, &point), &value_type);
        let entry = self.apply(Op::Single, vec![point.clone(), value], self.ty(function));
        let updated = self.infix(entry, Op::Merge, function.clone());
        if added.is_some() {
            return Some(updated);
        }
        let is_present = self.lookup(point, self.domain(function)?, Mismatch::IsAbsent);
        Some(self.branch(is_present, updated, function.clone()))
    }

    /// Returns `[i \in 1..n |-> q[i]]` or `[i \in 1..n |-> q[i + 1]]` as a `SubSeq`.
    fn subsequence(&self, key: BoundId, set: &Expr, body: &Expr, ty: &Type) -> Option<Expr> {
        let ((Op::Range, [first, last]), ExprKind::Index(sequence, position)) =
            (builtin(set)?, &body.kind)
        else {
            return None;
        };
        let is_shifted = matches!(builtin(position), Some((Op::Plus, [base, offset])) if is_name(base, key) && !mentions(offset, key) && is_path(offset));
        let is_copy = matches!((&first.kind, ty), (ExprKind::Int(1), Type::Seq(_)))
            && self.ty(sequence) == *ty
            && !mentions(sequence, key)
            && (is_name(position, key) || is_shifted);
        if !is_copy {
            return None;
        }

        // An empty range evaluates neither the sequence nor the offset.
        let mut definitions = Vec::new();
        let mut last = last.clone();
        self.pin_value(&mut last, "length", &mut definitions);
        let [from, to] = [first, &last].map(|limit| self.substituted(position, key, limit));
        let part = self.apply(Op::SubSeq, vec![(**sequence).clone(), from, to], ty.clone());
        let empty = self.node(ExprKind::Tuple(Vec::new()), ty.clone());
        Some(self.let_in(
            definitions,
            self.branch(self.test(last, Op::Less, first.clone()), empty, part),
        ))
    }

    /// Rewrites `{IF p THEN e ELSE x : x \in S}` as the replacement of the elements that satisfy `p`.
    pub(super) fn replacement(&self, e: &Expr) -> Option<Expr> {
        let (name, set, body) =
            as_image(e).filter(|(_, set, _)| is_path(set) && self.ty(set) == self.ty(e))?;
        let (condition, value) = match &body.kind {
            ExprKind::If(condition, then, otherwise) if is_name(otherwise, name) => {
                ((**condition).clone(), then)
            }
            ExprKind::If(condition, then, otherwise) if is_name(then, name) => {
                (self.not(condition), otherwise)
            }
            _ => return None,
        };

        let mut definitions = Vec::new();
        let replaced = self.define(
            "replaced",
            self.copy(&self.filter(name, set.clone(), condition)),
            &mut definitions,
        );
        let added = self.cast(
            self.image(name, replaced.clone(), (**value).clone()),
            &self.ty(e),
        );
        let kept = self.infix(set.clone(), Op::Difference, replaced);
        self.is_pure(e)
            .then(|| self.let_in(definitions, self.infix(kept, Op::Union, added)))
    }

    /// Returns `function` restricted to `set`, if `set` is its domain without some keys.
    fn restriction(&self, function: &Expr, set: &Expr) -> Option<Expr> {
        let ty = self.ty(function);
        let without = |rest, keys| self.intrinsic(Intrinsic::Without, vec![rest, keys], ty.clone());
        if is_domain_of(set, function) {
            return Some(function.clone());
        }
        if let Some((Op::Difference, [base, removed])) = builtin(set) {
            self.element_type(removed)?;
            let domain = self.domain(function)?;
            let is_stored = match builtin(removed) {
                Some((Op::Domain, [other])) => matches!(self.ty(other), Type::Function(..)),
                _ => !self.is_view(removed),
            };
            let keys = match self.ty(removed) == self.ty(&domain) && is_stored {
                true => removed.clone(),
                false => self.infix(domain, Op::Intersection, removed.clone()),
            };
            return Some(without(self.restriction(function, base)?, keys));
        }

        let (key, domain, predicate) =
            as_filter(set).filter(|(_, base, _)| is_domain_of(base, function))?;
        let rejection = self.not(predicate);
        let removal = without(
            function.clone(),
            self.copy(&self.filter(key, domain.clone(), rejection.clone())),
        );
        let Some(kept) = self.candidates(key, domain, predicate) else {
            return Some(removal);
        };

        let dropped = self.candidates(key, domain, &rejection)?;
        let entry = self.index(function, self.name(key), self.entry_types(function)?.1);
        let keys = self.intrinsic(Intrinsic::Cast, vec![self.copy(set)], self.ty(set));
        let copy = self.copy(&self.function(key, keys, entry, ty.clone()));
        Some(self.smaller_side((kept, copy), (dropped, removal)))
    }

    /// Returns the value that is paired with the smaller of two complementary ranges.
    pub(super) fn smaller_side(
        &self,
        (kept, copy): (Expr, Expr),
        (dropped, removal): (Expr, Expr),
    ) -> Expr {
        let keeps_fewer = self.intrinsic(Intrinsic::IsSmaller, vec![kept, dropped], Type::Bool);
        self.branch(keeps_fewer, copy, removal)
    }

    /// Returns the condition under which `body` is not just `function[key]`, for a key in the function's domain.
    fn differs(&self, body: &Expr, key: BoundId, function: &Expr) -> Expr {
        let branch = |condition: &Expr, then: &Expr, otherwise: Expr| {
            let condition = self.within_domain(condition, key, function);
            let then = self.differs(then, key, function);
            match (&then.kind, &otherwise.kind) {
                (ExprKind::Bool(true), ExprKind::Bool(true)) => otherwise,
                (ExprKind::Bool(true), _) => self.or(vec![condition, otherwise]),
                (ExprKind::Bool(false), _) => self.and(vec![self.not(&condition), otherwise]),
                (_, ExprKind::Bool(true)) => self.or(vec![self.not(&condition), then]),
                (_, ExprKind::Bool(false)) => self.and(vec![condition, then]),
                _ => self.branch(condition, then, otherwise),
            }
        };
        match &body.kind {
            ExprKind::If(condition, then, otherwise) => {
                branch(condition, then, self.differs(otherwise, key, function))
            }
            ExprKind::Case(arms, other) => {
                let last = other.as_ref().map_or_else(
                    || self.boolean(true),
                    |other| self.differs(other, key, function),
                );
                arms.iter().rfold(last, |otherwise, (guard, value)| {
                    branch(guard, value, otherwise)
                })
            }
            _ => self.boolean(
                !copied_function(body, key).is_some_and(|copied| is_same(copied, function)),
            ),
        }
    }

    /// Simplifies `condition` for a key in the function's domain.
    fn within_domain(&self, condition: &Expr, key: BoundId, function: &Expr) -> Expr {
        let all = |operands: &[Expr]| {
            operands
                .iter()
                .map(|e| self.within_domain(e, key, function))
                .collect()
        };
        match (&condition.kind, builtin(condition)) {
            (ExprKind::And(operands), _) => self.and(all(operands)),
            (ExprKind::Or(operands), _) => self.or(all(operands)),
            (_, Some((op @ (Op::In | Op::NotIn), [element, set])))
                if is_name(element, key) && is_domain_of(set, function) =>
            {
                self.boolean(op == Op::In)
            }
            _ => condition.clone(),
        }
    }
}
