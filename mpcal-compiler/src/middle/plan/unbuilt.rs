//! Uses of functions and families of sets that are too large to build.

use super::Planner;
use super::inline::{Demand, MAX_CALL_DEPTH, is_infinite};
use super::terms::builtin;
use crate::base::operators::Op;
use crate::ir::resolved::{Expr, ExprKind};

/// Returns `true` if `set` certainly cannot be built. A function over any other set must keep the failures of its entries.
fn is_unbounded(set: &Expr) -> bool {
    match builtin(set) {
        Some((Op::Difference, [whole, _])) => is_unbounded(whole),
        Some((Op::Union | Op::Product, operands)) => operands.iter().any(is_unbounded),
        other => matches!(other, Some((Op::Nat | Op::Int | Op::String | Op::Seq, _))),
    }
}

/// Returns `true` if `e` is a constructor such as `[n \in Nat |-> 2 * n]`.
pub(super) fn is_infinite_function(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Function(bindings, _) if bindings.iter().any(|binding| is_unbounded(&binding.set)))
}

impl Planner<'_> {
    /// Rewrites `[x \in S |-> e][key]`, where `S` is infinite, as `LET x == key IN CASE x \in S -> e`.
    pub(super) fn apply_infinite(&self, function: &Expr, key: &Expr) -> Option<Expr> {
        let constructor = match self.inlinable(function) {
            Some(callee) if is_infinite_function(&callee.body) => {
                self.inline(function, Demand::Value)?
            }
            _ if is_infinite_function(function) => self.copy(function),
            _ => return None,
        };
        let (mut definitions, constructor) = match constructor.kind {
            ExprKind::Let(definitions, body) => (definitions, body.kind),
            other => (Vec::new(), other),
        };
        let ExprKind::Function(bindings, body) = constructor else {
            return None;
        };

        let parameters: Vec<_> = bindings
            .iter()
            .flat_map(|binding| binding.names.iter().map(move |name| (*name, &binding.set)))
            .collect();
        let arguments = match parameters.len() {
            1 => vec![key.clone()],
            _ => self.items(key)?,
        };
        if arguments.len() != parameters.len() || bindings.iter().any(|binding| binding.tuple) {
            return None;
        }

        let mut tests = Vec::new();
        for ((name, set), argument) in parameters.into_iter().zip(arguments) {
            let argument = self.cast(self.copy(&argument), &self.bound_type(name));
            self.note_definition(name, &argument);
            definitions.push(self.definition(name, argument));
            tests.push(self.test(self.name(name), Op::In, self.copy(set)));
        }

        let ty = self.ty(&body);
        let entry = self.node(ExprKind::Case(vec![(self.and(tests), *body)], None), ty);
        Some(self.let_in(definitions, entry))
    }

    /// Rewrites `UNION {A, B}` as `A \cup B` if a member is infinite or exponential, so that a test does not build it.
    pub(super) fn spread_union(&self, union: &Expr, family: &Expr) -> Option<Expr> {
        let ExprKind::Set(members) = &family.kind else {
            return None;
        };
        let is_huge = |member: &Expr| {
            let form = self.symbolic_form(member, MAX_CALL_DEPTH);
            form.is_some_and(|form| {
                is_infinite(&form)
                    || matches!(form.kind, ExprKind::FunctionSet(..))
                    || matches!(builtin(&form), Some((Op::PowerSet, _)))
            })
        };
        if !members.iter().any(is_huge)
            || members
                .iter()
                .any(|member| self.ty(member) != self.ty(union))
        {
            return None;
        }

        let members = members.iter().cloned();
        members.reduce(|left, right| self.infix(left, Op::Union, right))
    }
}
