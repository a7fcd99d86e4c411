//! Filters that select the elements with the least key.
//!
//! ```text
//! {x \in S : \A y \in S : f[x] <= f[y]}   ⇒   LET best == … IN {x \in S : Try(f[x] = f[best], \A y \in S : f[x] <= f[y])}
//! ```
//!
//! No index serves a predicate with a fallback, so `lower` removes it or moves it out of the loop.

use super::extrema::Minimality;
use super::indexes::MAX_LOOP_NODES;
use super::terms::{
    as_attempt, as_filter, as_loop_mut, as_simple_loop, builtin, children, conjuncts, node_count,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::evaluation::is_streamed;
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::ir::types::Type;

impl Planner<'_> {
    /// Plans the set of all minimal elements, as a filter that compares each element with the first of them.
    ///
    /// The filter may only be tested. The written test stops at the first smaller element, whereas the search for a
    /// minimum visits all. So the result stays a filter, and its predicate falls back to the written comparison.
    pub(super) fn minima(&self, x: BoundId, set: &Expr, minimality: &Minimality) -> Option<Expr> {
        let Minimality { guards, order, .. } = minimality;
        let keys = || order.keys.iter().map(|(key, _)| key);

        // No fallback helps if the search never ends.
        let may_be_huge = is_streamed(set) || self.named_stream(set).is_some();
        if may_be_huge || keys().chain(guards).any(|e| self.may_diverge(e)) {
            return None;
        }

        // The definitions are lazy, because the set may be empty.
        let mut definitions = Vec::new();
        let first = self.copy(&self.minimum(x, set, minimality, false));
        let best = self.define("best", first, &mut definitions);
        let is_tied =
            |key: &Expr| self.test(key.clone(), Op::Equal, self.substituted(key, x, &best));
        let mut ties: Vec<_> = keys().map(is_tied).collect();

        let guarded = |test: Expr| {
            let tests = guards.iter().cloned().chain([test]).collect();
            self.filter(x, set.clone(), self.and(tests))
        };
        if order.is_unique() {
            let tied = self.copy(&guarded(self.and(ties.clone())));
            let tied = self.define("tied", tied, &mut definitions);
            ties.push(self.test(self.cardinality(tied), Op::Equal, self.integer(1)));
        }

        let is_minimal = self.or_else(self.and(ties), self.copy(&minimality.comparison));
        Some(self.let_in(definitions, guarded(is_minimal)))
    }

    /// Removes the fallback from a filter of [`minima`](Self::minima) that is built, if it cannot help there.
    pub(super) fn built_minima(&self, e: &Expr) -> Option<Expr> {
        let (x, set, predicate) = as_filter(e)?;
        let mut tests: Vec<_> = conjuncts(predicate).into_iter().cloned().collect();
        let (position, [ties, comparison]) = tests
            .iter()
            .enumerate()
            .find_map(|(position, test)| Some((position, self.as_shortcut(test)?)))?;

        let written = self.and([&tests[..position], std::slice::from_ref(comparison)].concat());
        if !self.is_exact(x, set, &self.minimality(x, set, &written)?) {
            return None;
        }
        tests[position] = ties.clone();
        Some(self.filter(x, set.clone(), self.and(tests)))
    }

    /// Moves the fallbacks in the predicate of a loop or a counted filter around it, so that an index can find the ties.
    pub(super) fn with_outer_fallback(&self, e: &Expr) -> Option<Expr> {
        let searched = match builtin(e) {
            Some((Op::Cardinality, [filter])) if self.built_minima(filter).is_none() => filter,
            _ => e,
        };
        let (_, _, predicate) = as_simple_loop(searched)?;
        if !self.has_shortcut(predicate) || node_count(e) > MAX_LOOP_NODES || !self.is_pure(e) {
            return None;
        }

        let with_side = |side: usize| {
            let mut copy = self.copy(searched);
            self.select_side(as_loop_mut(&mut copy)?.1, side);
            Some(if searched.id == e.id {
                copy
            } else {
                self.cardinality(copy)
            })
        };
        Some(self.or_else(with_side(0)?, with_side(1)?))
    }

    /// Splits a test with a fallback that scans. The fallback then decides like the attempt wherever both succeed,
    /// which a constant one need not.
    pub(super) fn as_shortcut<'e>(&self, test: &'e Expr) -> Option<[&'e Expr; 2]> {
        let (Intrinsic::Try, [attempt, fallback]) = Intrinsic::of(test)? else {
            return None;
        };
        let is_shortcut =
            self.ty(test) == Type::Bool && as_attempt(test).is_none() && !self.is_cheap(fallback);
        is_shortcut.then_some([attempt, fallback])
    }

    fn has_shortcut(&self, test: &Expr) -> bool {
        self.as_shortcut(test).is_some()
            || (is_connective(test) && children(test).into_iter().any(|e| self.has_shortcut(e)))
    }

    /// Replaces each [shortcut](Self::as_shortcut) in `test` by its attempt if `side` is 0, or by its fallback if it is 1.
    fn select_side(&self, test: &mut Expr, side: usize) {
        if let Some(sides) = self.as_shortcut(test) {
            *test = sides[side].clone();
        } else if is_connective(test) {
            test.each_child_mut(&mut |child| self.select_side(child, side));
        }
    }
}

/// Returns `true` if `e` only combines tests or defines names for them.
fn is_connective(e: &Expr) -> bool {
    matches!(
        e.kind,
        ExprKind::And(_) | ExprKind::Or(_) | ExprKind::Let(..)
    ) || matches!(builtin(e), Some((Op::Not | Op::Implies, _)))
}
