//! Quantifiers, `CHOOSE`, filters and sizes of symbolic sets, as loops over their operands (loop fusion).

use super::Planner;
use super::build::set_of;
use super::inline::{Demand, MAX_CALL_DEPTH};
use super::membership::Mismatch;
use super::sets::{is_composite, is_primitive};
use super::terms::{
    Ranking, as_filter, as_image, builtin, children, conjuncts, mentions, node_count,
};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

/// A set as a loop: the elements of `base` that pass `guards`, under `definitions`.
pub(super) struct Selection {
    pub(super) definitions: Vec<LetDefinition>,
    pub(super) base: Expr,
    pub(super) guards: Vec<Expr>,
}

/// The elements that a loop is certain to visit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    All,
    UntilMatch,
}

impl Planner<'_> {
    /// Returns `true` if `set` is symbolic, possibly behind operators.
    pub(super) fn is_planned(&self, set: &Expr) -> bool {
        self.symbolic_form(set, MAX_CALL_DEPTH).is_some()
    }

    /// Exposes `set` for a loop. A constant set other than a range stays in its cache.
    pub(super) fn expose_for_loop(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        let is_view = || {
            self.symbolic_form(set, MAX_CALL_DEPTH)
                .is_some_and(|form| self.is_view(&form))
        };
        if !self.is_constant_collection(set) || is_view() {
            self.expose(set, definitions);
        }
    }

    pub(super) fn with_exposed(&self, mut set: Expr, use_set: &dyn Fn(Expr) -> Expr) -> Expr {
        let mut definitions = Vec::new();
        self.expose_for_loop(&mut set, &mut definitions);
        self.let_in(definitions, use_set(set))
    }

    /// Turns the filters and differences of `set` into guards on `name`.
    pub(super) fn select(&self, name: BoundId, mut set: Expr, extent: Extent) -> Selection {
        let mut definitions = Vec::new();
        let mut guards = Vec::new();
        let element = Some(self.bound_type(name));
        loop {
            self.expose_for_loop(&mut set, &mut definitions);
            let (base, guard) = match (as_filter(&set), builtin(&set)) {
                (Some((inner, base, predicate)), _)
                    if self.element_type(base) == element
                        && (extent == Extent::All
                            || self.is_total_after_match(predicate, inner, base)) =>
                {
                    (
                        base.clone(),
                        self.substituted(predicate, inner, &self.name(name)),
                    )
                }
                (_, Some((Op::Difference, [base, excluded])))
                    if self.element_type(base) == element
                        && self.element_type(excluded).is_some() =>
                {
                    let mut excluded = excluded.clone();
                    self.pin(&mut excluded, &mut definitions);
                    let is_excluded = self.member(&self.name(name), excluded, Mismatch::IsAbsent);
                    (base.clone(), self.not(&is_excluded))
                }
                _ => break,
            };
            guards.insert(0, guard);
            set = base;
        }
        Selection {
            definitions,
            base: set,
            guards,
        }
    }

    /// Inlines the operators in `predicate` if that reveals a range of `set`.
    fn revealed(&self, name: BoundId, set: &Expr, predicate: &Expr) -> Expr {
        let budget = self.budget.get();
        let mut inlined = predicate.clone();
        self.inline_tests(&mut inlined, name);

        // A divergent key yields a range only in the last phase.
        let is_narrow =
            |test: &Expr| self.candidates(name, set, test).is_some() || self.may_diverge(test);
        if self.budget.get() < budget && (is_narrow(&inlined) || is_narrow(&self.not(&inlined))) {
            return inlined;
        }
        self.budget.set(budget);
        predicate.clone()
    }

    fn inline_tests(&self, e: &mut Expr, name: BoundId) {
        if self.callee(e).is_some() && mentions(e, name) && self.is_cheap(e) {
            if let Some(body) = self.inline(e, Demand::Value) {
                *e = body;
                self.inline_tests(e, name);
            }
        } else if matches!(
            e.kind,
            ExprKind::And(_) | ExprKind::Or(_) | ExprKind::Builtin(..)
        ) {
            e.each_child_mut(&mut |child| self.inline_tests(child, name));
        }
    }

    pub(super) fn plan_filter(&self, name: BoundId, set: Expr, predicate: &Expr) -> Expr {
        let Selection {
            definitions,
            base,
            mut guards,
        } = self.select(name, set, Extent::All);
        guards.push(self.revealed(name, &base, predicate));
        self.let_in(definitions, self.filter(name, base, self.and(guards)))
    }

    /// Returns a test of `set # {}`, for a set with a known element type.
    pub(super) fn is_inhabited(&self, set: Expr) -> Expr {
        let name = self.declare("element", self.element_type(&set).unwrap_or(Type::Value));
        self.plan_quantifier(Quantifier::Exists, name, set, &self.boolean(true))
    }

    pub(super) fn plan_quantifier(
        &self,
        quantifier: Quantifier,
        name: BoundId,
        set: Expr,
        predicate: &Expr,
    ) -> Expr {
        let Selection {
            mut definitions,
            base,
            guards,
        } = self.select(name, set, Extent::UntilMatch);
        let predicate = self.revealed(name, &base, predicate);
        let guard = self.and(guards);
        let predicate = match quantifier {
            Quantifier::Exists => self.and(vec![guard, predicate]),
            Quantifier::ForAll => self.or(vec![self.not(&guard), predicate]),
        };

        // Leading tests that do not depend on the element move out, where they may narrow an enclosing loop.
        let tests = conjuncts(&predicate);
        let is_outer = |test: &&&Expr| {
            !mentions(test, name) && self.is_infallible(test) && self.is_cheap(test)
        };
        let outer_count = tests.iter().take_while(is_outer).count();
        if quantifier == Quantifier::Exists && outer_count > 0 && self.is_total(&base) {
            self.check_arguments(&base, &mut definitions);

            let mut outer: Vec<_> = tests.into_iter().cloned().collect();
            let inner = self.and(outer.split_off(outer_count));
            outer.push(self.plan_quantifier(quantifier, name, base, &inner));
            return self.let_in(definitions, self.and(outer));
        }

        let body = self
            .quantify_operands(quantifier, name, &base, &predicate, &mut definitions)
            .unwrap_or_else(|| self.quantified(quantifier, name, base, predicate));
        self.let_in(definitions, body)
    }

    /// Quantifies over the operands of a product, union or image.
    fn quantify_operands(
        &self,
        quantifier: Quantifier,
        name: BoundId,
        set: &Expr,
        predicate: &Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> Option<Expr> {
        let over = |set: &Expr, predicate: &Expr| {
            let inner = self.copy_name(name);
            self.types.borrow_mut().bounds[inner.index()] = self.element_type(set)?;
            let predicate = self.substituted(predicate, name, &self.name(inner));
            Some(self.plan_quantifier(quantifier, inner, set.clone(), &predicate))
        };
        let mut pinned = || {
            let mut set = set.clone();
            let is_typed = children(&set)
                .into_iter()
                .all(|operand| self.element_type(operand).is_some());
            is_typed.then(|| {
                set.each_child_mut(&mut |operand| {
                    if let Type::Optional(_, payload) = self.ty(operand) {
                        // `Nil` must fail even if another operand decides the result.
                        let unwrapped = self.cast(operand.clone(), &payload);
                        *operand = self.evaluate("operand", unwrapped, definitions);
                    } else if self.is_total(operand) {
                        self.check_arguments(operand, definitions);
                    } else {
                        self.pin(operand, definitions);
                    }
                });
                set
            })
        };

        let is_emptiness_test =
            quantifier == Quantifier::Exists && matches!(predicate.kind, ExprKind::Bool(true));
        if is_emptiness_test && matches!(builtin(set), Some((Op::PowerSet, _))) {
            return pinned().map(|_| self.boolean(true));
        }
        if is_emptiness_test && matches!(set.kind, ExprKind::RecordSet(_)) {
            let records = pinned()?;
            let fields = children(&records).into_iter().cloned();
            return Some(self.and(fields.map(|field| self.is_inhabited(field)).collect()));
        }

        // Nested loops visit a product in its own order.
        if let Some((Op::Product, _)) = builtin(set) {
            let product = pinned()?;
            let factors = children(&product);
            let declare =
                |factor: &&Expr| Some(self.declare("component", self.element_type(factor)?));
            let names: Vec<_> = factors.iter().map(declare).collect::<Option<_>>()?;
            let tuple = self.tuple(names.iter().map(|name| self.name(*name)).collect());
            let nest = |body, (name, factor): (BoundId, &Expr)| {
                self.plan_quantifier(quantifier, name, factor.clone(), &body)
            };
            return Some(
                names
                    .into_iter()
                    .zip(factors)
                    .rfold(self.instantiate(predicate, name, tuple), nest),
            );
        }

        // The other forms change the order and may repeat elements, so the order must not decide a failure.
        let deciding = self.not_if(quantifier == Quantifier::ForAll, predicate.clone());
        let is_order_free = self.fails_uniformly(predicate, name, set)
            && self.is_total_after_match(&deciding, name, set);
        if !is_order_free || !self.is_cheap(predicate) {
            return None;
        }
        if let Some((inner, base, value)) = as_image(set) {
            let is_total =
                self.element_type(base).is_some() && self.is_total_in(value, &[(inner, base)]);
            if !is_total {
                return None;
            }
            if self.uses_argument(value) {
                self.check_arguments(set, definitions);
            }
            let predicate = self.instantiate(predicate, name, value.clone());
            return Some(self.plan_quantifier(quantifier, inner, base.clone(), &predicate));
        }
        match builtin(set)? {
            (Op::Union, _) if self.spend(node_count(predicate)) => {
                let union = pinned()?;
                let tests = children(&union)
                    .into_iter()
                    .map(|operand| over(operand, predicate));
                let tests = tests.collect::<Option<_>>()?;
                Some(match quantifier {
                    Quantifier::Exists => self.or(tests),
                    Quantifier::ForAll => self.and(tests),
                })
            }
            (Op::BigUnion, [family]) => {
                let part = self.declare("part", self.element_type(family)?);
                let test = over(&self.name(part), predicate)?;
                Some(self.plan_quantifier(quantifier, part, family.clone(), &test))
            }
            _ => None,
        }
    }

    pub(super) fn plan_choose(&self, name: BoundId, set: Expr, predicate: &Expr) -> Expr {
        let is_ranked = Ranking::of(predicate).is_some();
        let extent = if is_ranked {
            Extent::All
        } else {
            Extent::UntilMatch
        };
        let Selection {
            mut definitions,
            base,
            mut guards,
        } = self.select(name, set, extent);
        guards.push(self.revealed(name, &base, predicate));
        let predicate = self.and(guards);

        let is_unguarded = Ranking::of(&predicate)
            .map_or_else(|| conjuncts(&predicate), |ranking| ranking.guards)
            .is_empty();
        let by_operands = is_unguarded
            .then(|| self.choose_by_operands(name, &base, &predicate, &mut definitions));
        let body = by_operands
            .flatten()
            .unwrap_or_else(|| self.choose(name, base, predicate));
        self.let_in(definitions, body)
    }

    /// Finds the first or last element of a union or an image from those of its operands.
    fn choose_by_operands(
        &self,
        name: BoundId,
        set: &Expr,
        predicate: &Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> Option<Expr> {
        let ranking = Ranking::of(predicate);
        let is_descending = match ranking.as_ref().map(|ranking| &ranking.keys[..]) {
            None => false,
            Some([(key, is_descending)]) if super::terms::is_name(key, name) => *is_descending,
            Some(_) => return None,
        };

        if let Some((inner, base, value)) = as_image(set) {
            if self.ty(value) != Type::Int
                || self.element_type(base).is_none()
                || !self.spend(node_count(value))
            {
                return None;
            }
            let ranking = self.least(vec![(value.clone(), is_descending)], false);
            let mut definitions = Vec::new();
            let mut best = self.plan_choose(inner, base.clone(), &ranking);
            self.pin_value(&mut best, "best", &mut definitions);
            return Some(self.let_in(definitions, self.substituted(value, inner, &best)));
        }

        let ty = set_of(self.bound_type(name));
        let (Op::Union, operands) = builtin(set)? else {
            return None;
        };
        let is_typed = operands.iter().all(|operand| self.ty(operand) == ty);
        if !is_typed
            || !operands.iter().any(|operand| self.is_planned(operand))
            || !self.spend(node_count(set))
        {
            return None;
        }
        let finalists = operands.iter().map(|operand| {
            if matches!(operand.kind, ExprKind::Set(_)) {
                return operand.clone();
            }
            let mut operand = operand.clone();
            self.expose_for_loop(&mut operand, definitions);
            let best = self.copy(&self.plan_choose(name, operand.clone(), predicate));
            let [one, none] =
                [vec![best], Vec::new()].map(|items| self.node(ExprKind::Set(items), ty.clone()));
            self.branch(self.is_inhabited(operand), one, none)
        });
        let finalists = self.apply(Op::Union, finalists.collect(), ty);
        Some(self.choose(name, finalists, predicate.clone()))
    }

    /// Returns the value of `Cardinality(set)`.
    pub(super) fn size(&self, mut set: Expr) -> Expr {
        let mut definitions = Vec::new();
        self.expose_for_loop(&mut set, &mut definitions);
        let size = self.size_by_operands(&mut set, &mut definitions);
        self.let_in(definitions, size.unwrap_or_else(|| self.cardinality(set)))
    }

    fn size_by_operands(
        &self,
        set: &mut Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> Option<Expr> {
        let size = |set: &Expr| self.size(set.clone());
        let is_product = |set: &Expr| {
            matches!(set.kind, ExprKind::RecordSet(_))
                || matches!(builtin(set), Some((Op::Product, _)))
        };
        if is_product(set) {
            let sizes = children(set).into_iter().map(size);
            return sizes.reduce(|product, factor| self.infix(product, Op::Times, factor));
        }

        let (op, operands) = builtin(set)?;
        if let (Op::PowerSet, [base]) = (op, operands) {
            return Some(self.infix(self.integer(2), Op::Power, size(base)));
        }
        if !matches!(op, Op::Union | Op::Difference) {
            return None;
        }
        set.each_child_mut(&mut |operand| self.expose_for_loop(operand, definitions));
        let is_typed = children(set)
            .into_iter()
            .all(|operand| self.element_type(operand).is_some());
        let has_view = children(set)
            .into_iter()
            .any(|operand| self.is_view(operand));

        // A subtracted product may be infinite, and becomes a filter instead.
        let has_one_product = matches!(children(set)[..], [left, right]
            if is_product(left) != is_product(right)
                && (op == Op::Union || is_product(left))
                && self.ty(left) == self.ty(right));
        if !is_typed || !(has_view || has_one_product) {
            return None;
        }

        // Inclusion and exclusion: the intersection visits only the smaller operand.
        set.each_child_mut(&mut |operand| {
            if has_one_product && is_product(operand) {
                operand.each_child_mut(&mut |factor| match self.is_keyed(factor) {
                    true => self.pin(factor, definitions),
                    false => self.pin_value(factor, "factor", definitions),
                });
            } else if self.is_keyed(operand) {
                self.pin(operand, definitions);
            } else {
                self.pin_value(operand, "operand", definitions);
            }
        });
        let [left, right] = children(set)[..] else {
            return None;
        };
        let shared = if has_one_product {
            self.plan_restriction(
                self.copy(left),
                Op::Intersection,
                self.copy(right),
                self.ty(left),
            )
        } else {
            self.infix(left.clone(), Op::Intersection, right.clone())
        };
        let only_left = self.infix(size(left), Op::Minus, self.cardinality(shared));
        Some(if op == Op::Union {
            self.infix(only_left, Op::Plus, size(right))
        } else {
            only_left
        })
    }

    /// Plans `left \cap right` or `left \ right`, as a filter if an operand is better tested than built.
    pub(super) fn plan_restriction(
        &self,
        mut left: Expr,
        op: Op,
        mut right: Expr,
        ty: Type,
    ) -> Expr {
        let mut definitions = Vec::new();
        for set in [&mut left, &mut right] {
            match self.symbolic_form(set, MAX_CALL_DEPTH) {
                Some(form) if self.is_unbounded(&form) && op == Op::Intersection => {
                    self.expose(set, &mut definitions)
                }
                _ => self.expose_for_loop(set, &mut definitions),
            }
        }
        if self
            .symbolic_form(&right, MAX_CALL_DEPTH)
            .is_some_and(|form| self.is_unbounded(&form))
        {
            self.expose(&mut right, &mut definitions);
        }
        if op == Op::Intersection && self.is_unbounded(&left) {
            std::mem::swap(&mut left, &mut right);
        }

        let is_literal = matches!(left.kind, ExprKind::Set(_));
        let is_tested = self.is_unbounded(&right) || (is_literal && is_composite(&right));
        let element = self
            .element_type(&left)
            .filter(|_| is_tested && !self.is_unbounded(&left));
        let Some(element) = element else {
            return self.let_in(definitions, self.apply(op, vec![left, right], ty));
        };

        let name = self.declare("element", element);
        self.pin(&mut right, &mut definitions);
        let test = self.member(&self.name(name), right, Mismatch::IsAbsent);
        let filter = self.plan_filter(name, left, &self.not_if(op == Op::Difference, test));
        self.let_in(definitions, filter)
    }

    /// Returns `true` if `set` is infinite or much larger than its operands.
    fn is_unbounded(&self, set: &Expr) -> bool {
        match builtin(set) {
            Some((Op::Union, operands)) => {
                operands.iter().any(|operand| self.is_unbounded(operand))
            }
            Some((Op::Difference | Op::Intersection, [left, _])) => self.is_unbounded(left),
            Some((Op::Boolean, _)) => false,
            _ => is_primitive(set) || is_composite(set) || self.is_opaque(set),
        }
    }
}
