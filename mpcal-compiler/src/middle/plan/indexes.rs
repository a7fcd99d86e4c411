//! Searches of stored collections through ordered indexes, which the runtime builds and maintains.
//!
//! A loop over a stored set, or over the domain of a stored function, is matched against one form of query (`query`).
//! The parts of its predicate that depend only on the element become the key of the index. `roots` decides which
//! collections are stored.
//!
//! ```text
//! {t \in DOMAIN f : f[t].expires <= now}
//!     ⇒   Try({t \in Indexed(f, LAMBDA t, entry : entry.expires, UpTo(LAMBDA rank : rank <= now)) : TRUE}, …)
//! ```
//!
//! The loop that was planned before stays as the fallback. It runs for a small collection, and reports every failure.

mod query;
mod roots;

use self::query::Query;
use self::roots::Roots;
use super::sets::is_composite;
use super::terms::{Ranking, as_filter, as_loop_mut, as_simple_loop, builtin, node_count};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::normal::Normal;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

/// The size of the largest loop that gets an index. The fallback doubles it, and loops can be nested.
pub(super) const MAX_LOOP_NODES: usize = 300;

impl Planner<'_> {
    /// Rewrites the loops of the planned operators and of `normal`.
    pub(super) fn use_indexes(&self, normal: &mut Normal) {
        let roots = Roots::find(self, normal);
        let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
        for section in bodies.flat_map(|body| &mut body.sections) {
            section
                .block
                .each_expr_mut(&mut |e| self.index_root(e, &roots));
        }

        self.is_in_process.set(false);
        let mut operators = self.model.borrow().operators.clone();
        for operator in operators.iter_mut().filter(|operator| !operator.recursive) {
            self.index_root(&mut operator.body, &roots);
        }
        self.model.borrow_mut().operators = operators;
    }

    fn index_root(&self, root: &mut Expr, roots: &Roots<'_>) {
        let id = root.id;
        if self.index_loops(root, roots) {
            *root = self.unshadowed(root);
            self.model.borrow_mut().regions.inherit(root.id, id);
        }
    }

    /// Rewrites the loops in `e`, innermost first. Returns `true` if one has changed.
    fn index_loops(&self, e: &mut Expr, roots: &Roots<'_>) -> bool {
        if let ExprKind::Let(definitions, _) = &e.kind {
            definitions
                .iter()
                .for_each(|definition| self.enter_definition(definition));
        }

        let is_try = matches!(Intrinsic::of(e), Some((Intrinsic::Try, _)));
        let mut has_changed = false;
        match &mut e.kind {
            // A fallback runs only if an operand has no value.
            ExprKind::Builtin(_, operands) if is_try => {
                has_changed = self.index_loops(&mut operands[0], roots);
            }
            ExprKind::Builtin(op, operands) if matches!(op.id, Op::In | Op::NotIn) => {
                has_changed = self.index_loops(&mut operands[0], roots)
                    | self.index_inside(&mut operands[1], roots);
            }
            ExprKind::Builtin(op, operands)
                if op.id == Op::Cardinality && as_filter(&operands[0]).is_some() =>
            {
                operands[0]
                    .each_child_mut(&mut |child| has_changed |= self.index_loops(child, roots));
            }
            _ => e.each_child_mut(&mut |child| has_changed |= self.index_loops(child, roots)),
        }

        self.span.set(e.span);
        let Some(indexed) = self.indexed(e, roots) else {
            return has_changed;
        };
        let indexed = self.cast(indexed, &self.ty(e));
        self.model.borrow_mut().regions.inherit(indexed.id, e.id);
        *e = indexed;
        true
    }

    /// Rewrites the loops inside the set of a membership test, whose own form the back end follows.
    fn index_inside(&self, set: &mut Expr, roots: &Roots<'_>) -> bool {
        if !is_composite(set) && !matches!(set.kind, ExprKind::Filter(..)) {
            return self.index_loops(set, roots);
        }
        let mut has_changed = false;
        set.each_child_mut(&mut |operand| has_changed |= self.index_inside(operand, roots));
        has_changed
    }

    /// Returns the search of an index for `e`, with its fallback.
    fn indexed(&self, e: &Expr, roots: &Roots<'_>) -> Option<Expr> {
        let searched = match builtin(e) {
            Some((Op::Cardinality, [filter])) if as_filter(filter).is_some() => filter,
            _ => e,
        };
        let (name, mut set, predicate) = as_simple_loop(searched)?;
        let ranking = Ranking::of(predicate);

        // A range of the collection's own order does not help to find the least element in it.
        if let (Some(_), Some((Intrinsic::Within, [whole, ..]))) = (&ranking, Intrinsic::of(set)) {
            set = whole;
        }

        let collection = self.indexable(set).filter(|it| roots.is_stored(self, it))?;
        let is_repeatable =
            node_count(e) <= MAX_LOOP_NODES && self.is_pure(e) && !self.may_diverge(predicate);
        if !is_repeatable || self.element_type(set)? != self.bound_type(name) {
            return None;
        }

        let query = Query::new(self, name, set, collection);
        let attempt = |search: Expr| self.or_else(search, e.clone());
        let with_loop = |set: Expr, predicate: Expr| {
            let mut indexed = searched.clone();
            let (bindings, body) = as_loop_mut(&mut indexed)?;
            *bindings[0].set = set;
            *body = predicate;
            Some(indexed)
        };

        match searched.kind {
            ExprKind::Filter(..) if searched.id != e.id => {
                let (candidates, residual) = query.matching(predicate).finish()?;
                Some(attempt(self.cardinality(with_loop(candidates, residual)?)))
            }
            ExprKind::Filter(..) => {
                let search = self.indexed_filter(e, &query)?;
                self.unless_vacuous(e, predicate, search)
            }
            ExprKind::Quantified(quantifier, ..) => {
                let is_universal = quantifier == Quantifier::ForAll;
                let deciding = self.not_if(is_universal, predicate.clone());
                let (candidates, residual) = query.matching(&deciding).finish_search()?;
                let search = with_loop(candidates, self.not_if(is_universal, residual))?;
                self.unless_vacuous(e, &deciding, attempt(search))
            }
            ExprKind::Choose(..) => {
                let Some(ranking) = ranking else {
                    // The first match in the collection's order is wanted, so the index must not reorder a group.
                    let query = query.without_ranks().matching(predicate);
                    let (candidates, residual) = query.finish()?;
                    return with_loop(candidates, residual).map(attempt);
                };

                let guard = self.and(ranking.guards.into_iter().cloned().collect());
                let query = query.ranked(&ranking.keys)?.matching(&guard);
                let (candidates, mut residual) = query.finish_search()?;
                if ranking.is_unique {
                    residual = self.and(vec![residual, self.least(Vec::new(), true)]);
                }
                with_loop(candidates, residual).map(attempt)
            }
            _ => None,
        }
    }

    /// Returns the set or function whose elements or keys are `set`, if its type can have an index.
    fn indexable<'e>(&self, set: &'e Expr) -> Option<&'e Expr> {
        match builtin(set) {
            // An index yields the function's own keys, but a domain can have the wider type of the set that receives it.
            Some((Op::Domain, [function])) => {
                let element = self.element_type(set)?;
                matches!(self.ty(function), Type::Function(key, _) if *key == element)
                    .then_some(function)
            }
            _ => matches!(self.ty(set), Type::Set(_)).then_some(set),
        }
    }

    /// Plans a filter, which either collects its matches or removes the other elements.
    fn indexed_filter(&self, e: &Expr, query: &Query<'_, '_>) -> Option<Expr> {
        let (name, set, predicate) = as_filter(e)?;
        let selection = |query: Query<'_, '_>| {
            let (candidates, residual) = query.finish()?;
            Some(self.filter(name, candidates, residual))
        };

        let kept = query.clone().matching(predicate);
        let dropped = query.clone().matching(&self.not(predicate));
        let is_threshold = kept.is_threshold() && dropped.is_threshold();
        let copy = selection(kept);
        let removal =
            selection(dropped).map(|rejected| self.infix(set.clone(), Op::Difference, rejected));

        // Either side of a threshold may be the short one, and one index serves both. A search that is too long fails at
        // once. Otherwise, a negative test suggests that most elements stay.
        let is_negative = matches!(predicate.kind, ExprKind::Or(_))
            || matches!(
                builtin(predicate),
                Some((Op::NotEqual | Op::NotIn | Op::Not | Op::Implies, _))
            );
        let attempts = match (copy, removal) {
            (Some(copy), Some(removal)) if is_threshold && builtin(set).is_none() => {
                vec![copy, removal]
            }
            (_, Some(removal)) if is_negative => vec![removal],
            (copy, _) => vec![copy?],
        };
        let attempts = attempts.into_iter();
        Some(attempts.rfold(e.clone(), |later, attempt| self.or_else(attempt, later)))
    }
}
