//! The translation of a loop's predicate to the key of an index and a search of it.
//!
//! Each conjunct becomes one of these, or else stays in the loop as a *residual* test:
//!
//! | conjunct | role |
//! | --- | --- |
//! | `job.state = "ready"`, which depends only on the element | a *filter*: the index omits the other elements |
//! | `job.owner = user` | a *group*, which the search selects |
//! | `now - job.time > limit` | a *bound* on the first *rank*, which orders a group |
//!
//! The search skips elements, so it must not hide a failure of the predicate for one of them. The runtime gives up if
//! the key fails for any element, and the operands that are the same for all elements are evaluated in advance.

use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::{MAX_TUPLE, Type};
use crate::middle::plan::build::set_of;
use crate::middle::plan::terms::{
    as_attempt, builtin, children, conjuncts, is_name, is_same, mentions, node_count,
};
use crate::middle::plan::{Intrinsic, Planner};

/// The size at which the operators that a predicate calls are no longer expanded.
const MAX_EXPANDED_NODES: usize = 200;

/// An integer key of the element, and `true` if it sorts in reverse.
type Rank = (Expr, bool);

#[derive(Clone)]
pub(super) struct Query<'p, 'm> {
    planner: &'p Planner<'m>,
    name: BoundId,
    set: &'p Expr,
    /// The set itself, or the function whose domain it is.
    collection: &'p Expr,
    may_rank: bool,
    filters: Vec<Expr>,
    /// The keys, each with its wanted value.
    groups: Vec<(Expr, Expr)>,
    ranks: Vec<Rank>,
    bounds: Vec<Expr>,
    residuals: Vec<Expr>,
    /// The conjuncts that the search may not evaluate, although a scan would reach them before it rejects an element.
    skipped: Vec<Expr>,
}

impl<'p, 'm> Query<'p, 'm> {
    pub(super) fn new(
        planner: &'p Planner<'m>,
        name: BoundId,
        set: &'p Expr,
        collection: &'p Expr,
    ) -> Self {
        Self {
            planner,
            name,
            set,
            collection,
            may_rank: true,
            filters: Vec::new(),
            groups: Vec::new(),
            ranks: Vec::new(),
            bounds: Vec::new(),
            residuals: Vec::new(),
            skipped: Vec::new(),
        }
    }

    pub(super) fn without_ranks(mut self) -> Self {
        self.may_rank = false;
        self
    }

    /// Orders each group by `keys`. Returns `None` if one depends on more than the element.
    pub(super) fn ranked(mut self, keys: &[(&Expr, bool)]) -> Option<Self> {
        for (key, is_descending) in keys {
            let key = Some(self.expanded(key)).filter(|key| self.is_key(key))?;
            self.ranks.push((key, *is_descending));
        }
        Some(self)
    }

    /// Limits the search to the elements for which `predicate` can hold.
    pub(super) fn matching(mut self, predicate: &Expr) -> Self {
        let planner = self.planner;

        // The key evaluates the groups and ranks only after all filters, and a search evaluates the bounds last. A test
        // may move ahead of an earlier one only if that fails for all elements or for none.
        let mut may_filter = true;
        let mut may_group = true;
        let mut may_skip = true;
        let mut earlier_bounds = Vec::new();
        let mut earlier_residuals = Vec::new();
        for test in self.tests(predicate) {
            // A skipped test has its operands pinned. If those of an attempt have a value, its fallback never runs.
            let attempt = as_attempt(&test).unwrap_or(&test);
            let is_uniform = planner.fails_uniformly(attempt, self.name, self.set);
            let is_movable = is_uniform && planner.can_be_pinned(&test);

            if may_skip && may_filter && self.is_key(&test) {
                self.filters.push(test);
                self.skipped.append(&mut earlier_bounds);
            } else if may_skip && may_group && self.add_group(&test) {
                may_filter &= is_uniform;
                self.skipped.append(&mut earlier_bounds);
            } else if may_skip && self.may_rank && self.add_bound(&test) {
                // The index notices a key that fails, but neither an overflow nor an operand that is no integer.
                let is_operand = |e: &Expr| self.is_invariant(e) && planner.ty(e) == Type::Int;
                let mut sides = children(&test).into_iter();
                let is_plain = sides.all(|side| self.is_key(side) || is_operand(side));
                may_filter &= is_movable;
                may_group &= is_plain && planner.can_be_pinned(&test);
                earlier_bounds.push(test);
            } else {
                may_skip &= is_movable;
                earlier_residuals.push(attempt.clone());
                self.residuals.push(test);
                continue;
            }
            self.skipped.append(&mut earlier_residuals);
        }
        self
    }

    /// Returns `true` if the predicate is one bound.
    pub(super) fn is_threshold(&self) -> bool {
        let others = self.filters.len() + self.groups.len() + self.residuals.len();
        self.bounds.len() == 1 && others == 0
    }

    /// Finishes a loop that stops at its first match. By rank, that is another element than in the collection's order, so
    /// no residual test may fail for just some elements.
    pub(super) fn finish_search(self) -> Option<(Expr, Expr)> {
        let is_safe = |test| self.planner.is_total_after_match(test, self.name, self.set);
        let keeps_failures = self.ranks.is_empty() || self.residuals.iter().all(is_safe);
        keeps_failures.then(|| self.finish())?
    }

    /// Returns the set and the predicate of the new loop, or `None` if an index is of no use.
    pub(super) fn finish(self) -> Option<(Expr, Expr)> {
        let planner = self.planner;
        if self.filters.is_empty() && self.groups.is_empty() && self.ranks.is_empty() {
            return None;
        }

        let (groups, wanted): (Vec<_>, Vec<_>) = self.groups.iter().cloned().unzip();
        let ranks = self.ranks.iter().map(|(key, is_descending)| {
            self.directed(planner.cast(key.clone(), &Type::Int), *is_descending)
        });
        let mut key = planner.tuple(vec![
            planner.and(self.filters.clone()),
            planner.tuple(groups),
            planner.tuple(ranks.collect()),
        ]);

        let value_type = planner.entry_types(self.collection).map(|(_, ty)| ty);
        let entry = planner.declare("indexed_entry", value_type.unwrap_or(Type::Bool));
        replace(&mut key, &|e| {
            self.is_entry(e).then(|| Expr {
                kind: ExprKind::Bound(entry),
                ..e.clone()
            })
        });

        let skipped: Vec<_> = self.skipped.iter().collect();
        let operands = vec![
            planner.after_operands(self.name, &skipped, self.collection.clone())?,
            planner.copy(&planner.lambda(vec![self.name, entry], key)),
            planner.tuple(wanted),
            planner.tuple(self.bounds),
        ];
        let ty = set_of(planner.bound_type(self.name));
        let candidates = planner.intrinsic(Intrinsic::Indexed, operands, ty);
        Some((candidates, planner.and(self.residuals)))
    }

    /// Returns the conjuncts of `predicate`, with a membership in a range as two comparisons.
    fn tests(&self, predicate: &Expr) -> Vec<Expr> {
        let planner = self.planner;
        let mut tests = Vec::new();
        for test in conjuncts(&self.expanded(predicate)) {
            match builtin(test) {
                Some((Op::Not, [operand])) => {
                    tests.extend(conjuncts(&planner.not(operand)).into_iter().cloned());
                }
                Some((Op::In, [key, range]))
                    if let Some((Op::Range, [low, high])) = builtin(range)
                        && [key, low, high].iter().all(|e| planner.ty(e) == Type::Int)
                        && !self.is_key(test)
                        && self.is_invariant(range) =>
                {
                    // A range evaluates both limits, whatever the result of the first comparison.
                    let mut definitions = Vec::new();
                    planner.pin_value(&mut planner.copy(high), "operand", &mut definitions);
                    let low = planner.let_in(definitions, low.clone());
                    tests.push(planner.test(key.clone(), Op::GreaterEqual, low));
                    tests.push(planner.test(key.clone(), Op::LessEqual, high.clone()));
                }
                _ => tests.push(test.clone()),
            }
        }
        tests
    }

    /// Returns `e` with the cheap calls and `LET`s that use the element expanded.
    fn expanded(&self, e: &Expr) -> Expr {
        let planner = self.planner;
        let mut expanded = e.clone();
        for _ in 0..MAX_EXPANDED_NODES.ilog2() {
            let has_changed = replace(&mut expanded, &|e| {
                let is_lazy =
                    |local: &LetDefinition| !planner.eager.borrow().contains(&local.bound);
                let is_expandable = match &e.kind {
                    ExprKind::Let(definitions, _) => definitions.iter().all(is_lazy),
                    kind => matches!(kind, ExprKind::Call(..) | ExprKind::CallBound(..)),
                };
                let is_wanted = is_expandable && mentions(e, self.name) && planner.is_cheap(e);
                let body = is_wanted.then(|| planner.expanded(e))??;
                Some(planner.cast(body, &planner.ty(e)))
            });
            if node_count(&expanded) > MAX_EXPANDED_NODES {
                return e.clone();
            }
            if !has_changed {
                break;
            }
        }
        expanded
    }

    fn add_group(&mut self, test: &Expr) -> bool {
        let planner = self.planner;
        let Some((Op::Equal, [left, right])) = builtin(test) else {
            return false;
        };

        let is_usable = |(key, value): &(&Expr, &Expr)| {
            let ty = planner.ty(key);
            self.is_key(key)
                && self.is_invariant(value)
                && planner.is_comparable(&ty)
                && (planner.fits(value, &ty) || planner.payload_type(value) == ty)
        };
        let found = [(left, right), (right, left)].into_iter().find(is_usable);
        let Some((key, value)) = found.filter(|_| self.groups.len() < MAX_TUPLE) else {
            return false;
        };
        let value = planner.cast(value.clone(), &planner.ty(key));
        self.groups.push((key.clone(), value));
        true
    }

    fn add_bound(&mut self, test: &Expr) -> bool {
        let planner = self.planner;
        let Some((key, rises)) = self.monotonic_test(test) else {
            return false;
        };
        if self.ranks.is_empty() {
            self.ranks.push((key.clone(), false));
        }
        let (first, is_descending) = &self.ranks[0];
        if !is_same(without_cast(first), without_cast(key)) {
            return false;
        }

        let rank = planner.declare("rank", Type::Int);
        let mut comparison = test.clone();
        replace(&mut comparison, &|e| {
            (e.id == key.id).then(|| self.directed(planner.name(rank), *is_descending))
        });
        let side = match rises != *is_descending {
            true => Intrinsic::From,
            false => Intrinsic::UpTo,
        };
        let operands = vec![planner.lambda(vec![rank], comparison)];
        self.bounds
            .push(planner.intrinsic(side, operands, Type::Bool));
        true
    }

    /// Returns the one key in the comparison `test`, and `true` if a greater key favours the comparison.
    fn monotonic_test<'e>(&self, test: &'e Expr) -> Option<(&'e Expr, bool)> {
        match builtin(test)? {
            (Op::Greater | Op::GreaterEqual, [left, right]) => self.either_side(left, right, false),
            (Op::Less | Op::LessEqual, [left, right]) => self.either_side(right, left, false),
            _ => None,
        }
    }

    /// Returns the one key in `left + right` or `left - right`, and `true` if that value rises with the key.
    fn either_side<'e>(
        &self,
        left: &'e Expr,
        right: &'e Expr,
        is_sum: bool,
    ) -> Option<(&'e Expr, bool)> {
        let (operand, keeps_sign) = match [left, right].map(|side| self.is_invariant(side)) {
            [false, true] => (left, true),
            [true, false] => (right, is_sum),
            _ => return None,
        };

        let (key, rises) = match builtin(operand) {
            _ if self.planner.payload_type(operand) != Type::Int => return None,
            _ if self.is_key(operand) => (operand, true),
            Some((op @ (Op::Plus | Op::Minus), [left, right])) => {
                self.either_side(left, right, op == Op::Plus)?
            }
            _ => return None,
        };
        Some((key, rises == keeps_sign))
    }

    fn directed(&self, key: Expr, is_descending: bool) -> Expr {
        if !is_descending {
            return key;
        }
        self.planner
            .intrinsic(Intrinsic::Descending, vec![key], Type::Int)
    }

    fn is_invariant(&self, e: &Expr) -> bool {
        !mentions(e, self.name) && self.planner.is_cheap(e)
    }

    /// Returns `true` if `e` is the element's value in the function.
    fn is_entry(&self, e: &Expr) -> bool {
        let is_lookup = matches!(&e.kind, ExprKind::Index(whole, key) if is_name(key, self.name) && is_same(whole, self.collection));
        is_lookup && self.set.id != self.collection.id
    }

    /// Returns `true` if `e` is a cheap function of the element alone.
    fn is_key(&self, e: &Expr) -> bool {
        mentions(e, self.name) && self.is_closed(e) && self.planner.is_cheap(e)
    }

    /// Returns `true` if the code for `e` captures nothing, not even the model's constants. An index outlives the step
    /// that builds it.
    fn is_closed(&self, e: &Expr) -> bool {
        use ExprKind as K;

        let model = &self.planner.written.model;
        let is_closed_node = match &e.kind {
            _ if self.is_entry(e) => return true,
            K::Bound(name) => *name == self.name,
            K::Constant(id) => model.constant_tag(*id).is_some(),
            K::Call(id, _) => model.tag_of(*id).is_some(),
            K::Bool(_) | K::Int(_) | K::Str(_) | K::ModelValue(_) => true,
            K::Field(..) | K::Index(..) | K::Tuple(_) | K::Set(_) | K::Record(_) => true,
            K::And(_) | K::Or(_) | K::If(..) | K::Case(..) | K::Builtin(..) => true,
            _ => false,
        };
        is_closed_node && children(e).into_iter().all(|child| self.is_closed(child))
    }
}

fn without_cast(e: &Expr) -> &Expr {
    match Intrinsic::of(e) {
        Some((Intrinsic::Cast, [value])) => value,
        _ => e,
    }
}

/// Replaces the outermost nodes of `e` for which `replacement` has a value. Returns `true` if there are any.
fn replace(e: &mut Expr, replacement: &dyn Fn(&Expr) -> Option<Expr>) -> bool {
    if let Some(new) = replacement(e) {
        *e = new;
        return true;
    }
    let mut has_changed = false;
    e.each_child_mut(&mut |child| has_changed |= replace(child, replacement));
    has_changed
}
