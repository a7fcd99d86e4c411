//! The classes of set expressions, and the pinning of their operands.

use std::collections::HashSet;

use super::inline::is_infinite;
use super::terms::{as_filter, as_loop_mut, builtin, children, is_path};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::alpha_rename::free::{FreeName, free_names};
use crate::ir::production::constants_of;
use crate::ir::resolved::{Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;

/// Returns `true` if `set` is `Nat`, `Int`, `STRING` or `BOOLEAN`.
pub(super) fn is_primitive(set: &Expr) -> bool {
    matches!(
        builtin(set),
        Some((Op::Nat | Op::Int | Op::String | Op::Boolean, _))
    )
}

/// Returns `true` if membership in `set` follows from membership in its operands, all of which are sets.
pub(super) fn is_composite(set: &Expr) -> bool {
    matches!(set.kind, ExprKind::RecordSet(_) | ExprKind::FunctionSet(..))
        || matches!(
            builtin(set),
            Some((
                Op::Union
                    | Op::Intersection
                    | Op::Difference
                    | Op::Product
                    | Op::PowerSet
                    | Op::Seq,
                _
            ))
        )
}

impl Planner<'_> {
    /// Returns `true` if `set` is a range, or the domain of a function or sequence.
    pub(super) fn is_view(&self, set: &Expr) -> bool {
        match builtin(set) {
            Some((Op::Domain, [function])) => self.entry_types(function).is_some(),
            other => matches!(other, Some((Op::Range, _))),
        }
    }

    /// Returns `true` if the form of `set` may let a use avoid building it.
    pub(super) fn is_symbolic(&self, set: &Expr) -> bool {
        self.is_view(set)
            || is_primitive(set)
            || is_composite(set)
            || matches!(set.kind, ExprKind::Filter(..) | ExprKind::Map(..))
            || matches!(builtin(set), Some((Op::BigUnion | Op::BagToSet, _)))
    }

    /// Returns `true` if `set` can be searched in place, or is a short literal.
    pub(super) fn is_keyed(&self, set: &Expr) -> bool {
        self.element_type(set).is_some()
            && !self.is_opaque(set)
            && (self.is_view(set) || !self.is_symbolic(set))
    }

    /// Returns `true` if `set` stands for all values of a Rust type, although its constant has only samples.
    pub(super) fn is_opaque(&self, set: &Expr) -> bool {
        let model = &self.written.model;
        let is_named =
            matches!(set.kind, ExprKind::Constant(_)) || self.is_constant_collection(set);
        is_named
            && !model.annotations.opaque.is_empty()
            && constants_of(model, vec![set])
                .into_iter()
                .any(|id| model.opaque_type(id).is_some())
    }

    /// Returns `true` if a membership test in `set` needs no loop over a stored collection.
    pub(super) fn is_testable(&self, set: &Expr) -> bool {
        if let Some((_, base, predicate)) = as_filter(set) {
            return self.is_testable(base) && self.is_cheap(predicate);
        }
        if is_composite(set) {
            return children(set)
                .into_iter()
                .all(|operand| self.is_testable(operand));
        }
        self.is_constant_collection(set) || self.is_cheap(set)
    }

    /// Moves the operands of the searched `set` that can fail or that scan to eager `definitions`.
    ///
    /// A rewrite can then skip or repeat any part of `set`, and still fails wherever building the set would. The
    /// exception is the cheap predicate of a filter, which a search tests only on the element in question.
    pub(super) fn pin(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        self.pin_operands(set, &|_| true, definitions);
    }

    /// Pins the right side of `\subseteq`. The checker tests a filter there only on the elements of the left side.
    pub(super) fn pin_superset(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        self.expose(set, definitions);
        match &mut set.kind {
            ExprKind::Filter(binding, _) if !binding.tuple => {
                self.pin_superset(&mut binding.set, definitions);
            }
            _ => self.pin(set, definitions),
        }
    }

    /// Pins a set that the checker builds, and so keeps the failures of its filters too.
    pub(super) fn pin_built(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        let is_skippable = |filter: &Expr| {
            as_filter(filter).is_some_and(|(name, base, predicate)| {
                self.is_total_in(predicate, &[(name, base)]) && !self.uses_argument(predicate)
            })
        };
        self.pin_operands(set, &is_skippable, definitions);
    }

    /// Pins `set`, but leaves each filter symbolic that `is_skippable` and has a cheap predicate.
    fn pin_operands(
        &self,
        set: &mut Expr,
        is_skippable: &dyn Fn(&Expr) -> bool,
        definitions: &mut Vec<LetDefinition>,
    ) {
        self.expose(set, definitions);
        if is_composite(set) || matches!(Intrinsic::of(set), Some((Intrinsic::Reversed, _))) {
            return set.each_child_mut(&mut |operand| {
                self.pin_operands(operand, is_skippable, definitions);
            });
        }
        if self.is_view(set) || matches!(set.kind, ExprKind::Set(_)) {
            return set
                .each_child_mut(&mut |operand| self.pin_value(operand, "operand", definitions));
        }

        let is_cheap = as_filter(set).is_some_and(|(_, _, predicate)| self.is_cheap(predicate));
        if is_cheap && (is_skippable(set) || set.any(&mut is_infinite)) {
            if let Some(([binding], _)) = as_loop_mut(set) {
                self.pin_operands(&mut binding.set, is_skippable, definitions);
            }
        } else if !is_primitive(set) && !self.is_opaque(set) {
            if let Some(element) = self.element_type(set) {
                *set = self.cast(set.clone(), &Type::Set(element.into()));
            }
            self.pin_value(set, "operand", definitions);
        }
    }

    /// Moves `value` to an eager definition called `text`, unless it is cheap and cannot fail.
    pub(super) fn pin_value(
        &self,
        value: &mut Expr,
        text: &str,
        definitions: &mut Vec<LetDefinition>,
    ) {
        if (self.may_be_unassigned)(value) {
            return;
        }

        let is_repeatable = is_path(value) || self.is_cheap(value);
        if !is_repeatable || !self.is_total(value) {
            *value = self.evaluate(text, value.clone(), definitions);
        } else if self.uses_argument(value) {
            // The value stays in place, where the other rules and the cost analysis recognize it.
            self.evaluate("argument", self.copy(value), definitions);
        }
    }

    /// Keeps the failures of the lazy arguments that the total `set` uses, although a rewrite skips parts of it.
    ///
    /// Building the set could cost a scan, so it is built only after an argument has failed, to see if it needs that one.
    pub(super) fn check_arguments(&self, set: &Expr, definitions: &mut Vec<LetDefinition>) {
        if !self.uses_argument(set) {
            return;
        }

        let [mut arguments, mut operands] = [Vec::new(), Vec::new()];
        self.pin_built(&mut self.copy(set), &mut operands);
        if self.may_diverge(set) || operands.iter().all(|operand| self.is_cheap(&operand.body)) {
            return definitions.append(&mut operands);
        }

        self.pin_arguments(set, &mut arguments);
        let [attempt, fallback] =
            [arguments, operands].map(|pinned| self.let_in(pinned, self.boolean(true)));
        self.evaluate("checked", self.or_else(attempt, fallback), definitions);
    }

    /// Evaluates every lazy argument that `e` or its `LET` operators mention, even one that `e` would not use.
    pub(super) fn pin_arguments(&self, e: &Expr, definitions: &mut Vec<LetDefinition>) {
        let mut pending = free_names(e, &HashSet::new());
        let mut seen = HashSet::new();
        while let Some(free) = pending.pop() {
            let FreeName::Bound(name) = free else {
                continue;
            };
            if !self.arguments.borrow().contains(&name) || !seen.insert(name) {
                continue;
            }

            let callee = self.local_operators.borrow().get(&name).cloned();
            if let Some(callee) = callee {
                let parameters = callee.parameters.iter().copied().collect();
                pending.extend(free_names(&callee.body, &parameters));
            } else if self.model.borrow().bound(name).arity == 0 {
                self.evaluate("argument", self.name(name), definitions);
            }
        }
    }

    /// Adds an eager definition of `value` to `definitions`, and returns a use of it.
    pub(super) fn evaluate(
        &self,
        text: &str,
        value: Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> Expr {
        let name = self.declare(text, self.ty(&value));
        self.eager.borrow_mut().insert(name);
        definitions.push(self.definition(name, value));
        self.name(name)
    }
}
