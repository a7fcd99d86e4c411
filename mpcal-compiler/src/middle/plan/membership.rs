//! Membership in a symbolic set, as typed tests of its operands.

use super::sets::{is_composite, is_primitive};
use super::terms::{as_filter, builtin, children, is_path};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

/// The result of searching a set for a value that TLC cannot compare with its elements.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mismatch {
    Fails,
    /// The value is not a member. This applies where the written operation, such as `\`, cannot fail.
    IsAbsent,
}

impl Planner<'_> {
    /// Returns a test of `element \in set`.
    pub(super) fn member(&self, element: &Expr, mut set: Expr, mismatch: Mismatch) -> Expr {
        let mut definitions = Vec::new();
        self.expose(&mut set, &mut definitions);

        if is_composite(&set) {
            self.pin_failures(&mut set, &mut definitions);
        }

        let mut element = element.clone();
        let is_split =
            is_composite(&set) || matches!(set.kind, ExprKind::Filter(..) | ExprKind::If(..));
        let is_unwrapped = self.tests_payload(&element, &set);
        if is_split || is_unwrapped {
            self.pin_value(&mut element, "element", &mut definitions);
        }

        if let (Type::Optional(_, payload), true) = (self.ty(&element), is_unwrapped) {
            let mut tests = self.presence_tests(&element);
            tests.push(self.member(&self.cast(element, &payload), set, mismatch));
            return self.let_in(definitions, self.and(tests));
        }

        let test = self
            .member_by_operands(&element, &mut set, mismatch, &mut definitions)
            .unwrap_or_else(|| {
                self.expose_operands(&mut set, &mut definitions);
                self.lookup(element, set, mismatch)
            });
        self.let_in(definitions, test)
    }

    /// Returns the tests that `value` is none of the placeholders of its type, such as `Nil`.
    pub(super) fn presence_tests(&self, value: &Expr) -> Vec<Expr> {
        let Type::Optional(id, _) = self.ty(value) else {
            return Vec::new();
        };
        let tags = self.written.types.enums[id].tags.iter();
        tags.map(|(tag, _)| {
            let placeholder = self.node(ExprKind::ModelValue(*tag.text()), self.ty(value));
            self.test(value.clone(), Op::NotEqual, placeholder)
        })
        .collect()
    }

    /// Pins the operands of `set` that can fail. The checker evaluates them all, even if one decides the test.
    pub(super) fn pin_failures(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        if self.is_infallible(set) {
            return;
        }
        self.expose(set, definitions);
        if is_composite(set) {
            return set.each_child_mut(&mut |operand| self.pin_failures(operand, definitions));
        }

        // A filter or a conditional may be infinite, so neither is built.
        let is_total = self.is_total(set);
        match &mut set.kind {
            ExprKind::Filter(binding, _) => self.pin_failures(&mut binding.set, definitions),
            ExprKind::If(condition, then, otherwise) => {
                self.pin_value(condition, "condition", definitions);
                let [then, otherwise] = [then, otherwise].map(|branch| {
                    let mut operands = Vec::new();
                    self.pin_failures(&mut self.copy(branch), &mut operands);
                    self.let_in(operands, self.boolean(true))
                });
                let mut taken = self.branch((**condition).clone(), then, otherwise);
                self.pin_value(&mut taken, "checked", definitions);
            }
            _ if is_total => self.check_arguments(set, definitions),
            _ => self.pin(set, definitions),
        }
    }

    /// Returns `true` if `element` may be a placeholder, and the form of `set` shows that it has no model value.
    fn tests_payload(&self, element: &Expr, set: &Expr) -> bool {
        let has_no_model_value =
            matches!(set.kind, ExprKind::RecordSet(_) | ExprKind::FunctionSet(..))
                || matches!(
                    builtin(set),
                    Some((
                        Op::Nat | Op::Int | Op::String | Op::Seq | Op::PowerSet | Op::Product,
                        _
                    ))
                );

        has_no_model_value
            && matches!(self.ty(element), Type::Optional(..))
            && !(self.may_be_unassigned)(element)
    }

    /// Returns a test of `element \in set` that leaves the form of `set` to the back end.
    pub(super) fn lookup(&self, element: Expr, set: Expr, mismatch: Mismatch) -> Expr {
        let ty = self.ty(&element);
        let is_typed = self.element_type(&set).as_ref() == Some(&ty) && self.is_comparable(&ty);
        let is_built = !is_primitive(&set)
            && !is_composite(&set)
            && !self.is_opaque(&set)
            && as_filter(&set).is_none();
        let may_mismatch = is_composite(&set) || (is_primitive(&set) && !is_typed);
        if may_mismatch && mismatch == Mismatch::IsAbsent {
            // The operands are pinned, so only the kind of the element can make the test fail.
            return self.or_else(self.test(element, Op::In, set), self.boolean(false));
        }
        if is_typed || !is_built || (self.may_be_unassigned)(&element) {
            return self.test(element, Op::In, set);
        }

        // The back end compares an element with a short literal item by item, which fails at an item of another kind
        // even if a later item matches.
        let is_mixed_literal = matches!(set.kind, ExprKind::Set(_))
            && !self
                .element_type(&set)
                .is_some_and(|item| self.is_comparable(&item));
        if mismatch == Mismatch::IsAbsent || is_mixed_literal {
            return self.intrinsic(Intrinsic::Has, vec![element, set], Type::Bool);
        }
        self.test(element, Op::In, set)
    }

    /// Exposes all operands of `set`, for the back end's test of a dynamic value.
    fn expose_operands(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        if !is_composite(set) {
            return;
        }
        set.each_child_mut(&mut |operand| {
            // An operand may go unused, so its eager definitions must not move out.
            let mut inner = Vec::new();
            self.expose(operand, &mut inner);
            self.expose_operands(operand, &mut inner);
            if inner
                .iter()
                .any(|definition| self.eager.borrow().contains(&definition.bound))
            {
                *operand = self.let_in(inner, operand.clone());
            } else {
                definitions.extend(inner);
            }
        });
    }

    fn member_by_operands(
        &self,
        element: &Expr,
        set: &mut Expr,
        mismatch: Mismatch,
        definitions: &mut Vec<LetDefinition>,
    ) -> Option<Expr> {
        if matches!(builtin(set), Some((Op::Difference | Op::Intersection, _))) {
            self.pin(set, definitions);
        }
        let is_in = |set: &Expr| self.member(element, set.clone(), mismatch);
        if let Some((name, base, predicate)) = as_filter(set) {
            let holds = self.instantiate(
                predicate,
                name,
                self.cast(element.clone(), &self.bound_type(name)),
            );
            return Some(self.and(vec![is_in(base), holds]));
        }

        match (&set.kind, builtin(set)) {
            (ExprKind::If(condition, then, otherwise), _) => {
                Some(self.branch((**condition).clone(), is_in(then), is_in(otherwise)))
            }
            (_, Some((Op::Union, [left, right]))) => Some(self.intrinsic(
                Intrinsic::Either,
                vec![is_in(left), is_in(right)],
                Type::Bool,
            )),
            (_, Some((op @ (Op::Difference | Op::Intersection), [left, right]))) => {
                let [left, right] =
                    [left, right].map(|set| self.member(element, set.clone(), Mismatch::IsAbsent));
                Some(self.and(vec![left, self.not_if(op == Op::Difference, right)]))
            }

            // An unassigned variable is in none of the remaining sets, and has no parts to test.
            _ if (self.may_be_unassigned)(element) => None,
            (ExprKind::RecordSet(fields), _) => self.in_record_set(element, fields, mismatch),
            (ExprKind::FunctionSet(domain, range), _) => {
                self.in_function_set(element, domain, range, mismatch)
            }
            (_, Some((Op::Product, factors))) => {
                let items = self
                    .items(element)
                    .filter(|items| items.len() == factors.len())?;
                let test =
                    |(item, factor): (&Expr, &Expr)| self.member(item, factor.clone(), mismatch);
                Some(self.and(items.iter().zip(factors).map(test).collect()))
            }
            (_, Some((Op::Seq, [range])))
                if matches!(self.ty(element), Type::Seq(_) | Type::Tuple(_)) =>
            {
                self.has_values_in(element, range, mismatch)
            }
            (_, Some((Op::PowerSet, [base]))) => {
                let Type::Set(item) = self.ty(element) else {
                    return None;
                };
                let name = self.declare("member", *item);
                let test = self.member(&self.name(name), base.clone(), mismatch);
                Some(self.plan_quantifier(Quantifier::ForAll, name, element.clone(), &test))
            }
            _ => None,
        }
    }

    fn in_record_set(
        &self,
        element: &Expr,
        fields: &[(Symbol, Expr)],
        mismatch: Mismatch,
    ) -> Option<Expr> {
        let Type::Record(id) = self.ty(element) else {
            return None;
        };
        let mut names: Vec<_> = fields.iter().map(|(name, _)| *name).collect();
        names.sort();
        let shapes = &self.written.types.records[id].shapes;
        let matching_count = shapes.iter().filter(|shape| shape.fields == names).count();
        if matching_count == 0 {
            return Some(self.boolean(false));
        }

        let mut tests = Vec::new();
        if matching_count < shapes.len() {
            let names = names
                .into_iter()
                .map(|name| self.node(ExprKind::Str(name), Type::Str));
            let operands = vec![element.clone(), self.tuple(names.collect())];
            tests.push(self.intrinsic(Intrinsic::HasFields, operands, Type::Bool));
        }
        for (name, set) in fields {
            let field = self.field(element, *name)?;
            let is_implied = matches!(
                (builtin(set), self.ty(&field)),
                (Some((Op::Int, _)), Type::Int)
                    | (Some((Op::String, _)), Type::Str)
                    | (Some((Op::Boolean, _)), Type::Bool)
            );
            if !is_implied {
                tests.push(self.member(&field, set.clone(), mismatch));
            }
        }
        Some(self.and(tests))
    }

    fn in_function_set(
        &self,
        element: &Expr,
        domain: &Expr,
        range: &Expr,
        mismatch: Mismatch,
    ) -> Option<Expr> {
        let keys = match self.ty(element) {
            Type::Function(..) | Type::Seq(_) => self.domain(element)?,
            Type::Tuple(items) => {
                let limits = vec![self.integer(1), self.integer(items.len() as i64)];
                self.apply(Op::Range, limits, super::build::set_of(Type::Int))
            }
            _ => return None,
        };
        let mut definitions = Vec::new();
        let mut domain = domain.clone();
        self.pin(&mut domain, &mut definitions);

        let key = self.declare("key", self.element_type(&keys)?);
        let is_allowed = self.member(&self.name(key), domain.clone(), Mismatch::IsAbsent);
        let tests = vec![
            self.test(self.cardinality(keys.clone()), Op::Equal, self.size(domain)),
            self.quantified(Quantifier::ForAll, key, keys, is_allowed),
            self.has_values_in(element, range, mismatch)?,
        ];
        Some(self.let_in(definitions, self.and(tests)))
    }

    /// Returns a test that every value of a function, sequence or tuple is in `range`.
    fn has_values_in(&self, function: &Expr, range: &Expr, mismatch: Mismatch) -> Option<Expr> {
        if let Some(items) = self.items(function) {
            let is_small = is_path(range) || children(range).is_empty();
            if !is_small && !self.spend(items.len() * super::terms::node_count(range)) {
                return None;
            }
            let tests = items
                .iter()
                .map(|item| self.member(item, self.copy(range), mismatch));
            return Some(self.and(tests.collect()));
        }

        let (key_type, value_type) = self.entry_types(function)?;
        let key = self.declare("key", key_type);
        let value = self.index(function, self.name(key), value_type);
        let test = self.member(&value, range.clone(), mismatch);
        Some(self.quantified(Quantifier::ForAll, key, self.domain(function)?, test))
    }
}
