//! `CHOOSE`, filters and `SortSeq` that compare elements by a key.
//!
//! Written literally, `CHOOSE x \in S : \A y \in S : Key(x) <= Key(y)` is quadratic. It becomes one pass, or a search if
//! the key is a prefix of the set's own order.

use super::orders::Order;
use super::terms::{
    as_attempt, as_filter, as_simple_loop, builtin, conjuncts, is_name, is_same, mentions, Ranking,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

/// A predicate that selects the least elements among those that pass some guards.
struct Minimality {
    guards: Vec<Expr>,
    /// The written conjunct that compares the element with all others.
    comparison: Expr,
    order: Order,
}

impl Minimality {
    /// Returns `true` if the written predicate evaluates every key of every element for a minimum.
    fn evaluates_every_key(&self) -> bool {
        self.order.is_strict && self.guards.is_empty()
    }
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
    fn minimality(&self, x: BoundId, set: &Expr, predicate: &Expr) -> Option<Minimality> {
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

        // The written relation evaluates a later key only for a tie, so the key may be undefined for other elements.
        let is_exact =
            minimality.evaluates_every_key() || self.is_ranking_total(x, set, &minimality);
        Some(if is_exact {
            planned
        } else {
            self.or_else(planned, self.copy(e))
        })
    }

    /// Returns the search for the first minimal element. If `is_unique`, it fails for a tie.
    fn minimum(&self, x: BoundId, set: &Expr, minimality: &Minimality, is_unique: bool) -> Expr {
        let mut tests = minimality.guards.clone();
        tests.push(self.least(minimality.order.keys.clone(), is_unique));
        self.choose(x, set.clone(), self.and(tests))
    }

    /// Returns `true` if no key or guard can fail, apart from the lazy arguments that the guards use.
    fn is_ranking_total(&self, x: BoundId, set: &Expr, minimality: &Minimality) -> bool {
        let keys = || minimality.order.keys.iter().map(|(key, _)| key);
        !keys().any(|key| self.uses_argument(key))
            && keys()
                .chain(&minimality.guards)
                .all(|e| self.is_total_in(e, &[(x, set)]))
    }

    /// Plans the set of all minimal elements, as a filter that compares each element with the first of them.
    ///
    /// The filter may only be tested. The written test stops at the first smaller element, whereas the search for a
    /// minimum evaluates every key. So the result must stay a filter, and a fallback must be inside its predicate.
    fn minima(&self, x: BoundId, set: &Expr, minimality: &Minimality) -> Option<Expr> {
        let Minimality { guards, order, .. } = minimality;
        let keys = || order.keys.iter().map(|(key, _)| key);
        if keys().chain(guards).any(|e| self.may_diverge(e)) {
            return None;
        }

        // The definitions are lazy, because the set may be empty.
        let mut definitions = Vec::new();
        let first = self.copy(&self.minimum(x, set, minimality, false));
        let best = self.define("best", first, &mut definitions);
        let is_tied =
            |key: &Expr| self.test(key.clone(), Op::Equal, self.substituted(key, x, &best));
        let mut tests: Vec<_> = keys().map(is_tied).collect();

        let guarded =
            |tests: &[Expr]| self.filter(x, set.clone(), self.and([&guards[..], tests].concat()));
        if order.is_unique() {
            let tied = self.define("tied", self.copy(&guarded(&tests)), &mut definitions);
            tests.push(self.test(self.cardinality(tied), Op::Equal, self.integer(1)));
        }

        let is_exact = self.is_ranking_total(x, set, minimality)
            && guards.iter().all(|guard| self.evaluates_arguments(guard));
        if !is_exact {
            tests = vec![self.or_else(self.and(tests), self.copy(&minimality.comparison))];
        }
        Some(self.let_in(definitions, guarded(&tests)))
    }

    /// Moves the fallback of [`minima`](Self::minima) around a filter that is built, so that an index can find the ties.
    pub(super) fn built_minima(&self, e: &Expr) -> Option<Expr> {
        let (x, set, predicate) = as_filter(e)?;
        let mut guards: Vec<_> = conjuncts(predicate).into_iter().cloned().collect();
        let last = guards.pop()?;
        let (Intrinsic::Try, [ties, comparison]) = Intrinsic::of(&last)? else {
            return None;
        };
        if as_attempt(&last).is_some() || !self.is_pure(e) {
            return None;
        }

        let guarded = |test: &Expr| {
            let tests = guards.iter().chain([test]).cloned().collect();
            self.filter(x, set.clone(), self.and(tests))
        };

        // Building the written filter would evaluate every key too.
        let is_exact = guards.is_empty()
            && self
                .minimality(x, set, comparison)
                .is_some_and(|minimality| minimality.evaluates_every_key());
        Some(if is_exact {
            guarded(ties)
        } else {
            self.or_else(guarded(ties), self.copy(&guarded(comparison)))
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
