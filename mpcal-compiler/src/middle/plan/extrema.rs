//! `CHOOSE`, filters and `SortSeq` that compare elements by a key.
//!
//! Written literally, `CHOOSE x \in S : \A y \in S : Key(x) <= Key(y)` is quadratic. It becomes one pass, or a search if
//! the key is a prefix of the set's own order.

use super::orders::Order;
use super::terms::{
    Ranking, as_filter, as_simple_loop, builtin, conjuncts, is_name, is_same, mentions,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

/// A predicate that selects the least elements among those that pass some guards.
pub(super) struct Minimality {
    pub(super) guards: Vec<Expr>,
    /// The written conjunct that compares the element with all others.
    pub(super) comparison: Expr,
    pub(super) order: Order,
}

impl Planner<'_> {
    /// Replaces the comparisons of all pairs in `e` by [`Intrinsic::Least`] and [`Intrinsic::MergeSort`].
    pub(super) fn recognize_orders(&self, e: &mut Expr) {
        if let ExprKind::Let(definitions, _) = &e.kind {
            definitions
                .iter()
                .for_each(|definition| self.enter_definition(definition));
        }
        e.each_child_mut(&mut |child| self.recognize_orders(child));

        self.span.set(e.span);
        let replacement = match &e.kind {
            ExprKind::Choose(..) | ExprKind::Filter(..) => {
                self.extremum(self.canonical(e).as_ref().unwrap_or(e))
            }
            ExprKind::Builtin(op, operands) if op.id == Op::SortSeq => self.sorting(e, operands),
            _ => None,
        };
        if let Some(replacement) = replacement {
            self.model
                .borrow_mut()
                .regions
                .inherit(replacement.id, e.id);
            *e = self.cast(replacement, &self.ty(e));
        }
    }

    pub(super) fn least(&self, keys: Vec<(Expr, bool)>, is_unique: bool) -> Expr {
        let directed = |(key, is_descending)| match is_descending {
            true => self.intrinsic(Intrinsic::Descending, vec![key], Type::Int),
            false => key,
        };
        let keys = self.tuple(keys.into_iter().map(directed).collect());
        self.intrinsic(
            Intrinsic::Least,
            vec![keys, self.boolean(is_unique)],
            Type::Bool,
        )
    }

    /// Splits a predicate that compares `x` with every element of `set`.
    pub(super) fn minimality(
        &self,
        x: BoundId,
        set: &Expr,
        predicate: &Expr,
    ) -> Option<Minimality> {
        let mut guards: Vec<_> = conjuncts(predicate).into_iter().cloned().collect();
        let mut last = guards.pop()?;
        if let Some(expanded) = self.expanded(&last) {
            guards.extend(conjuncts(&expanded).into_iter().cloned());
            last = guards.pop()?;
        }

        let (quantified, expected) = match builtin(&last) {
            Some((Op::Not, [operand])) => (operand, Quantifier::Exists),
            _ => (&last, Quantifier::ForAll),
        };
        if !matches!(quantified.kind, ExprKind::Quantified(quantifier, ..) if quantifier == expected)
        {
            return None;
        }
        let canonical = self.canonical(quantified);
        let (y, mut rivals, body) = as_simple_loop(canonical.as_ref().unwrap_or(quantified))?;
        let mut relation = self.not_if(expected == Quantifier::Exists, body.clone());

        while !self.is_same_set(rivals, set) {
            let exemption;
            (rivals, exemption) = match (builtin(rivals), as_filter(rivals)) {
                (
                    Some((
                        Op::Difference,
                        [
                            all,
                            Expr {
                                kind: ExprKind::Set(items),
                                ..
                            },
                        ],
                    )),
                    _,
                ) if matches!(&items[..], [only] if is_name(only, x)) => {
                    (all, self.test(self.name(x), Op::Equal, self.name(y)))
                }
                (_, Some((name, all, test))) => {
                    (all, self.not(&self.substituted(test, name, &self.name(y))))
                }
                _ => return None,
            };
            relation = self.or(vec![exemption, relation]);
        }

        let is_typed = self
            .element_type(set)
            .is_none_or(|element| element == self.bound_type(x));
        if !is_typed || !self.is_pure(set) || !self.is_pure(predicate) {
            return None;
        }
        let mut order = self.order(&relation, x, y, &guards)?;
        for (key, _) in &mut order.keys {
            *key = self.cast(key.clone(), &Type::Int);
        }
        order.is_reflexive.then(|| Minimality {
            guards,
            comparison: last.clone(),
            order,
        })
    }

    /// Compares like [`is_same`], and also equates two copies of an operator that is typed for each use.
    fn is_same_set(&self, a: &Expr, b: &Expr) -> bool {
        let (ExprKind::Call(first, left), ExprKind::Call(second, right)) = (&a.kind, &b.kind)
        else {
            return is_same(a, b);
        };
        let expansions = || self.expanded(a).zip(self.expanded(b));
        match first == second {
            true => left.iter().zip(right).all(|(a, b)| self.is_same_set(a, b)),
            false => expansions().is_some_and(|(a, b)| is_same(&a, &b)),
        }
    }

    fn extremum(&self, e: &Expr) -> Option<Expr> {
        let (x, set, predicate) = as_simple_loop(e)?;
        let minimality = self.minimality(x, set, predicate)?;
        if matches!(e.kind, ExprKind::Filter(..)) {
            return self.minima(x, set, &minimality);
        }

        let order = &minimality.order;
        if order.may_diverge {
            return None;
        }
        let planned = self.minimum(x, set, &minimality, order.is_unique());
        Some(if self.is_exact(x, set, &minimality) {
            planned
        } else {
            self.or_else(planned, self.copy(e))
        })
    }

    /// Returns the search for the first minimal element. If `is_unique`, it fails for a tie.
    pub(super) fn minimum(
        &self,
        x: BoundId,
        set: &Expr,
        minimality: &Minimality,
        is_unique: bool,
    ) -> Expr {
        let mut tests = minimality.guards.clone();
        tests.push(self.least(minimality.order.keys.clone(), is_unique));
        self.choose(x, set.clone(), self.and(tests))
    }

    /// Returns `true` if the search for a minimum fails only where testing every element of `set` would.
    ///
    /// The written relation evaluates a later key only for a tie, so the key may be undefined for other elements.
    pub(super) fn is_exact(&self, x: BoundId, set: &Expr, minimality: &Minimality) -> bool {
        let Minimality { guards, order, .. } = minimality;
        let keys = || order.keys.iter().map(|(key, _)| key);
        let has_argument = keys().any(|key| self.uses_argument(key));
        let is_total = keys()
            .chain(guards)
            .all(|e| self.is_total_in(e, &[(x, set)]));

        (order.is_strict && guards.is_empty()) || (is_total && !has_argument)
    }

    /// Plans a `SortSeq` whose comparison is an order. For any other relation, the result depends on TLC's algorithm.
    fn sorting(&self, e: &Expr, operands: &[Expr]) -> Option<Expr> {
        let callee = self.callee(&operands[1]);
        let (names, relation) = match &operands[1].kind {
            ExprKind::Lambda(names, body) => (names, &**body),
            _ => callee
                .as_ref()
                .map(|callee| (&callee.parameters, &callee.body))?,
        };
        let [x, y] = names[..] else { return None };
        let order = self
            .order(relation, x, y, &[])
            .filter(|_| self.is_pure(e))?;
        if order
            .on_ties
            .is_some_and(|on_ties| on_ties != order.is_reflexive)
        {
            return None;
        }

        let sorted = self.intrinsic(Intrinsic::MergeSort, operands.to_vec(), self.ty(e));
        let is_exact = order.is_strict || self.is_total(relation);
        Some(if is_exact {
            sorted
        } else {
            self.or_else(sorted, self.copy(e))
        })
    }

    /// Rewrites a ranked `CHOOSE` whose first key is the first component of the set's order as a search.
    pub(super) fn ordered_extremum(
        &self,
        x: BoundId,
        set: &Expr,
        predicate: &Expr,
    ) -> Option<Expr> {
        let Ranking {
            guards,
            keys,
            is_unique,
        } = Ranking::of(predicate)?;
        let guard = self.and(guards.iter().copied().cloned().collect());
        let are_keys_total = keys
            .iter()
            .all(|(key, _)| self.is_total_in(key, &[(x, set)]));
        if !are_keys_total || !self.is_total_after_match(&guard, x, set) {
            return None;
        }

        // The components that the guards fix do not affect the order of the remaining elements.
        let is_fixed = |component: &Expr| {
            guards.iter().any(|guard| match builtin(guard) {
                Some((Op::Equal, [left, right])) => [(left, right), (right, left)]
                    .iter()
                    .any(|(a, b)| is_same(a, component) && !mentions(b, x)),
                _ => false,
            })
        };
        let mut components = self.components(&self.name(x));
        components.retain(|component| !is_fixed(component));

        let (first_key, is_descending) = *keys.first()?;
        let follows_order = |((key, direction), component): &(&(&Expr, bool), &Expr)| {
            *direction == is_descending && is_same(key, component)
        };
        let ordered_count = keys
            .iter()
            .zip(&components)
            .take_while(follows_order)
            .count();

        // The search evaluates the later keys only for a tie at the edge, and not at all if the order decides.
        let skips_argument = |(key, _): &(&Expr, bool)| {
            self.uses_argument(key)
                && (ordered_count == components.len() || !self.evaluates_arguments(key))
        };
        if ordered_count == 0 || keys[ordered_count..].iter().any(skips_argument) {
            return None;
        }

        let mut definitions = Vec::new();
        let mut set = set.clone();
        let is_decided = ordered_count == components.len()
            || (ordered_count == keys.len() && !is_descending && !is_unique);
        if !is_decided && !self.is_cheap(&set) {
            self.pin_value(&mut set, "operand", &mut definitions);
        }
        let source = match is_descending {
            true => self.intrinsic(Intrinsic::Reversed, vec![set.clone()], self.ty(&set)),
            false => set.clone(),
        };
        let mut edge = self.copy(&self.choose(x, source, guard.clone()));
        if is_decided {
            return Some(edge);
        }

        // `CHOOSE` takes the first of the elements that tie with the outermost one.
        self.pin_value(&mut edge, "edge", &mut definitions);
        let tie = self.test(
            first_key.clone(),
            Op::Equal,
            self.substituted(first_key, x, &edge),
        );
        let mut tests = vec![tie, guard];
        if keys.len() > 1 || is_unique {
            let later = keys[1..]
                .iter()
                .map(|(key, direction)| ((*key).clone(), *direction));
            tests.push(self.least(later.collect(), is_unique));
        }
        Some(self.let_in(definitions, self.choose(x, set, self.and(tests))))
    }
}
