//! `CHOOSE`, filters and `SortSeq` that compare elements by a key.
//!
//! Written literally, `CHOOSE x \in S : \A y \in S : Key(x) <= Key(y)` is quadratic. It becomes one pass, or a search if
//! the key is a prefix of the set's own order.

use super::orders::Order;
use super::terms::{
    as_filter, as_simple_loop, builtin, conjuncts, is_name, is_same, mentions, Ranking,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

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

    /// Returns the guards and the order of a predicate that compares `x` with every element of `set`.
    fn minimality(&self, x: BoundId, set: &Expr, predicate: &Expr) -> Option<(Vec<Expr>, Order)> {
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
                        [all, Expr {
                            kind: ExprKind::Set(items),
                            ..
                        }],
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
        let order = self.order(&relation, x, y, &guards)?;
        order.is_reflexive.then_some((guards, order))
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
        let (guards, order) = self.minimality(x, set, predicate)?;
        if order.may_diverge {
            return None;
        }

        let is_unique = order.on_ties == Some(false);
        let as_integer = |(key, is_descending)| (self.cast(key, &Type::Int), is_descending);
        let keys: Vec<_> = order.keys.into_iter().map(as_integer).collect();

        let ranking =
            |is_unique| self.and([&guards[..], &[self.least(keys.clone(), is_unique)]].concat());
        let planned = if matches!(e.kind, ExprKind::Choose(..)) {
            self.choose(x, set.clone(), ranking(is_unique))
        } else {
            // All minimal elements have the keys of the first. The definition is lazy, because the set may be empty.
            let mut definitions = Vec::new();
            let first = self.copy(&self.choose(x, set.clone(), ranking(false)));
            let best = self.define("best", first, &mut definitions);
            let ties = keys
                .iter()
                .map(|(key, _)| self.test(key.clone(), Op::Equal, self.substituted(key, x, &best)));
            let mut minima = self.filter(
                x,
                set.clone(),
                self.and(guards.iter().cloned().chain(ties).collect()),
            );
            if is_unique {
                let tied = self.define("tied", minima, &mut definitions);
                let has_tie =
                    self.test(self.cardinality(tied.clone()), Op::Greater, self.integer(1));
                minima = self.branch(
                    has_tie,
                    self.node(ExprKind::Set(Vec::new()), self.ty(&tied)),
                    tied,
                );
            }
            self.let_in(definitions, minima)
        };

        // The written relation evaluates a later key only for a tie, so the key may be undefined for other elements.
        let mut evaluated = keys.iter().map(|(key, _)| key).chain(&guards);
        let has_argument = keys.iter().any(|(key, _)| self.uses_argument(key));
        let is_exact = (order.is_strict && guards.is_empty())
            || (!has_argument && evaluated.all(|e| self.is_total_in(e, &[(x, set)])));
        Some(if is_exact {
            planned
        } else {
            self.or_else(planned, self.copy(e))
        })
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
