//! Index selection: the part of a sorted collection in which a predicate can hold.
//!
//! Tuples sort item by item, and records by their fields in alphabetical order. Equalities on the leading components,
//! followed by limits on the next one, therefore select a contiguous range. The loop keeps its whole predicate, so
//! a range only has to contain every match.

use std::mem::take;

use super::build::set_of;
use super::membership::Mismatch;
use super::terms::{
    as_attempt, builtin, children, conjuncts, is_name, is_same, mentions, mirrored,
};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::{MAX_TUPLE, Type};

/// A comparison of a component with a value that does not depend on the element.
struct Limit<'e> {
    component: &'e Expr,
    op: Op,
    value: &'e Expr,
    /// The index of the conjunct.
    position: usize,
}

/// Returns the limits that the conjunct `test` sets on the components of `name`.
fn limits_of(test: &Expr, name: BoundId, position: usize) -> Vec<Limit<'_>> {
    let comparisons = match builtin(test) {
        Some((Op::In, [component, set])) => match (builtin(set), &set.kind) {
            (Some((Op::Range, [low, high])), _) => {
                vec![
                    (component, Op::GreaterEqual, low),
                    (component, Op::LessEqual, high),
                ]
            }
            (_, ExprKind::Set(items)) if items.len() == 1 => {
                vec![(component, Op::Equal, &items[0])]
            }
            _ => Vec::new(),
        },
        Some((op, [left, right])) => mirrored(op).map_or(Vec::new(), |reverse| {
            vec![(left, op, right), (right, reverse, left)]
        }),
        _ => Vec::new(),
    };
    comparisons
        .into_iter()
        .filter(|(_, _, value)| !mentions(value, name))
        .map(|(component, op, value)| Limit {
            component,
            op,
            value,
            position,
        })
        .collect()
}

impl Planner<'_> {
    /// Returns the parts of `element` by which its type sorts, most significant first.
    pub(super) fn components(&self, element: &Expr) -> Vec<Expr> {
        let parts = match self.ty(element) {
            Type::Record(id) => match &self.written.types.records[id].shapes[..] {
                [only] => only
                    .fields
                    .iter()
                    .map(|field| self.field(element, *field))
                    .collect(),
                _ => None,
            },
            _ => self.items(element),
        };
        parts.unwrap_or_else(|| vec![element.clone()])
    }

    /// Returns a subset of `set` that has every `name` for which `predicate` holds or fails, if it can be found without
    /// a scan.
    pub(super) fn candidates(&self, name: BoundId, set: &Expr, predicate: &Expr) -> Option<Expr> {
        if self.element_type(set) != Some(self.bound_type(name))
            || matches!(set.kind, ExprKind::Set(_))
        {
            return None;
        }
        let normalized = match builtin(predicate) {
            Some((Op::Not, [operand])) => self.not(operand),
            _ => predicate.clone(),
        };

        let tests = conjuncts(&normalized);
        let usable = self.usable_tests(name, set, &tests);

        self.listed_candidates(name, set, &usable)
            .or_else(|| self.range(name, set, &usable, tests.len()))
            .or_else(|| self.listed_ranges(name, set, &usable))
    }

    /// Returns the leading `tests` that may exclude an element, because none before them can fail for just that element.
    /// Their operands are evaluated in advance, so none may start a recursion.
    ///
    /// A test with a fallback counts as its attempt. If the attempt's operands fail, the loop visits every element.
    fn usable_tests<'e>(&self, name: BoundId, set: &Expr, tests: &[&'e Expr]) -> Vec<&'e Expr> {
        tests
            .iter()
            .take_while(|test| !self.may_diverge(test))
            .map(|test| as_attempt(test).unwrap_or(test))
            .take_while(|test| self.fails_uniformly(test, name, set))
            .collect()
    }

    /// Returns the [candidates](Self::candidates) of a power set, function set, record set or product without building
    /// it. Their evaluation may fail where the search would not.
    pub(super) fn stream_candidates(
        &self,
        name: BoundId,
        set: &Expr,
        predicate: &Expr,
    ) -> Option<Expr> {
        let ty = self.bound_type(name);
        if self.element_type(set)? != ty {
            return None;
        }

        let tests = self.usable_tests(name, set, &conjuncts(predicate));
        let Some(listed) = self.typed_list(name, &self.name(name), &tests) else {
            return self
                .narrowed_factors(name, set, &tests)
                .filter(|_| self.is_comparable(&ty));
        };

        // The operands of the set are evaluated even if the list is empty.
        let mut definitions = Vec::new();
        let mut set = self.copy(set);
        self.pin(&mut set, &mut definitions);

        let candidate = self.declare("candidate", ty);
        let mut is_member = self.member(&self.name(candidate), set, Mismatch::Fails);
        self.lower(&mut is_member);
        Some(self.let_in(definitions, self.filter(candidate, listed, is_member)))
    }

    /// Limits each factor of a product or record set to the values that `tests` list for its component.
    fn narrowed_factors(&self, name: BoundId, set: &Expr, tests: &[&Expr]) -> Option<Expr> {
        let element = self.name(name);
        let components: Vec<_> = match &set.kind {
            ExprKind::RecordSet(fields) => fields
                .iter()
                .map(|(field, _)| self.field(&element, *field))
                .collect::<Option<_>>()?,
            ExprKind::Builtin(op, _) if op.id == Op::Product => self.items(&element)?,
            _ => return None,
        };

        let mut lists = components
            .iter()
            .map(|component| self.typed_list(name, component, tests));
        let mut narrowed = set.clone();
        let mut has_changed = false;
        narrowed.each_child_mut(&mut |factor| {
            let ty = self.ty(factor);
            if let Some(listed) = lists
                .next()
                .flatten()
                .filter(|listed| self.ty(listed) == ty)
            {
                *factor = self.intrinsic(Intrinsic::Common, vec![factor.clone(), listed], ty);
                has_changed = true;
            }
        });
        has_changed.then_some(narrowed)
    }

    /// Returns the [list](Self::shortest_list) for `subject`, if its elements have the type of `subject`.
    fn typed_list(&self, name: BoundId, subject: &Expr, tests: &[&Expr]) -> Option<Expr> {
        self.shortest_list(name, subject, tests)
            .filter(|list| self.ty(list) == set_of(self.ty(subject)))
    }

    /// Returns `index`, preceded by the operands of `tests` that can fail for every `name`.
    ///
    /// A skipped element might have reached such a failure. If `index` fails, the loop visits every element and finds out.
    pub(super) fn after_operands(
        &self,
        name: BoundId,
        tests: &[&Expr],
        index: Expr,
    ) -> Option<Expr> {
        if !tests.iter().all(|test| self.can_be_pinned(test)) {
            return None;
        }

        let mut definitions = Vec::new();
        for test in tests {
            self.pin_invariants(name, test, &mut definitions);
            self.pin_arguments(test, &mut definitions);
        }
        Some(self.let_in(definitions, index))
    }

    /// Returns `true` if the operands of `test` can be evaluated in advance, and then show their failures.
    pub(super) fn can_be_pinned(&self, test: &Expr) -> bool {
        !self.may_diverge(test) && !test.any(&mut |e| (self.may_be_unassigned)(e))
    }

    fn pin_invariants(&self, name: BoundId, e: &Expr, definitions: &mut Vec<LetDefinition>) {
        if self.is_total(e) {
            return;
        }
        if !mentions(e, name) {
            return match self.ty(e) {
                Type::Set(_) => self.pin_failures(&mut self.copy(e), definitions),
                _ => self.pin_value(&mut self.copy(e), "operand", definitions),
            };
        }

        // Any other node of a usable test is total inside the loop.
        if builtin(e).is_some() {
            for operand in children(e) {
                self.pin_invariants(name, operand, definitions);
            }
        }
    }

    /// Returns the conditions without which `predicate` neither holds nor fails for any `name`, if they protect an
    /// operand. In `k \in DOMAIN f /\ x = f[k]`, the index has no value for an absent `k`, and the loop would scan.
    pub(super) fn preconditions(&self, name: BoundId, set: &Expr, predicate: &Expr) -> Vec<Expr> {
        let mut conditions = Vec::new();
        let mut needed_count = 0;

        // A condition may exclude the elements only if the lazy arguments of the tests before it have a value.
        let mut arguments = Vec::new();
        for test in conjuncts(predicate) {
            if self.may_diverge(test) {
                return conditions;
            }
            if !mentions(test, name) && self.is_cheap(test) {
                conditions.push(self.let_in(take(&mut arguments), test.clone()));
                continue;
            }

            // A placeholder equals no component that cannot be one.
            let limits = limits_of(test, name, 0);
            let optional = limits.iter().find(|limit| {
                limit.op == Op::Equal
                    && !is_name(limit.component, name)
                    && self.ty(limit.value) != self.ty(limit.component)
                    && self.payload_type(limit.value) == self.ty(limit.component)
                    && self.is_total_in(limit.component, &[(name, set)])
                    && self.is_cheap(limit.value)
            });
            if let Some(limit) = optional {
                self.pin_arguments(limit.component, &mut arguments);
                for test in self.presence_tests(limit.value) {
                    conditions.push(self.let_in(take(&mut arguments), test));
                }
                needed_count = conditions.len();
            } else if self.is_total_in(test, &[(name, set)]) {
                self.pin_arguments(test, &mut arguments);
            } else {
                return conditions;
            }
        }
        conditions.truncate(needed_count);
        conditions
    }

    /// Returns the candidates for a test of the first component, such as `x[1] \in T` or `x[1] = a \/ x[1] = b`.
    fn listed_ranges(&self, name: BoundId, set: &Expr, tests: &[&Expr]) -> Option<Expr> {
        let first = self.components(&self.name(name)).into_iter().next()?;
        let wanted = self.typed_list(name, &first, tests)?;
        if !self.is_comparable(&self.ty(&first)) || !self.is_cheap(set) {
            return None;
        }

        let operands = vec![
            set.clone(),
            self.copy(&self.lambda(vec![name], first)),
            wanted,
        ];
        let ranges = self.intrinsic(Intrinsic::Among, operands, set_of(self.bound_type(name)));
        Some(self.or_else(ranges, set.clone()))
    }

    /// Returns a set that has every value of `subject` for which `tests` hold. It prefers a literal.
    fn shortest_list(&self, name: BoundId, subject: &Expr, tests: &[&Expr]) -> Option<Expr> {
        let lists = tests
            .iter()
            .enumerate()
            .filter_map(|(position, test)| Some((position, self.listed(name, subject, test)?)));
        let (position, list) =
            lists.min_by_key(|(_, list)| !matches!(list.kind, ExprKind::Set(_)))?;
        self.after_operands(name, &tests[..position], list)
    }

    /// Returns the candidates for a test such as `x = a \/ x = b` or `x \in T`.
    fn listed_candidates(&self, name: BoundId, set: &Expr, tests: &[&Expr]) -> Option<Expr> {
        let listed = self.shortest_list(name, &self.name(name), tests)?;
        let ty = set_of(self.bound_type(name));

        // The list is evaluated even if the written loop would never reach it, and any lazy name in it can fail. The
        // back end omits the fallback if none does.
        let common = self.intrinsic(Intrinsic::Common, vec![set.clone(), listed], ty);
        self.is_cheap(set)
            .then(|| self.or_else(common, set.clone()))
    }

    /// Returns a set that has every value of `subject`, which is `name` or a component of it, for which `test` holds.
    fn listed(&self, name: BoundId, subject: &Expr, test: &Expr) -> Option<Expr> {
        let ty = set_of(self.ty(subject));
        let is_invariant = |e: &Expr| !mentions(e, name) && self.is_cheap(e);
        let literal = |items: Vec<Expr>| {
            let fits = items.iter().all(|item| self.fits(item, &self.ty(subject)));
            let ty = match &items[..] {
                _ if fits => ty.clone(),
                [only] => set_of(self.ty(only)),
                _ => return None,
            };
            Some(self.node(ExprKind::Set(items), ty))
        };

        if let ExprKind::And(operands) = &test.kind {
            return operands
                .iter()
                .find_map(|operand| self.listed(name, subject, operand));
        }
        if let ExprKind::Or(operands) = &test.kind {
            let mut items = Vec::new();
            for operand in operands {
                let ExprKind::Set(more) = self.listed(name, subject, operand)?.kind else {
                    return None;
                };
                items.extend(more);
            }
            return literal(items);
        }

        let is_lookup = matches!(Intrinsic::of(test), Some((Intrinsic::Has, _)));
        match builtin(test)? {
            (Op::Equal, [left, right]) => [(left, right), (right, left)]
                .into_iter()
                .find(|(element, value)| is_same(element, subject) && is_invariant(value))
                .and_then(|(_, value)| literal(vec![value.clone()])),
            (op, [element, set]) if op == Op::In || is_lookup => {
                let is_range = matches!(builtin(set), Some((Op::Range, _)));
                (is_same(element, subject) && is_invariant(set) && self.is_keyed(set) && !is_range)
                    .then(|| set.clone())
            }
            _ => None,
        }
    }

    /// Returns the range that `tests` select. They are the first of the predicate's `test_count` conjuncts.
    fn range(&self, name: BoundId, set: &Expr, tests: &[&Expr], test_count: usize) -> Option<Expr> {
        let limits: Vec<_> = (0..)
            .zip(tests)
            .flat_map(|(position, test)| limits_of(test, name, position))
            .filter(|limit| self.is_cheap(limit.value))
            .collect();
        if limits.is_empty() {
            return None;
        }

        let mut keys = Vec::new();
        let mut lows = Vec::new();
        let mut highs = Vec::new();
        let mut used = Vec::new();
        for component in self
            .components(&self.name(name))
            .into_iter()
            .take(MAX_TUPLE)
        {
            let ty = self.ty(&component);
            let mut find = |ops: &[Op]| {
                let limit = limits.iter().find(|limit| {
                    let fits = self.fits(limit.value, &ty) || self.payload_type(limit.value) == ty;
                    ops.contains(&limit.op) && is_same(limit.component, &component) && fits
                })?;
                used.push(limit.position);
                let value = self.cast(limit.value.clone(), &ty);
                Some(match limit.op {
                    Op::Greater => self.infix(value, Op::Plus, self.integer(1)),
                    Op::Less => self.infix(value, Op::Minus, self.integer(1)),
                    _ => value,
                })
            };

            if let Some(value) = find(&[Op::Equal]) {
                keys.push(component);
                lows.push(value.clone());
                highs.push(value);
                continue;
            }
            if ty == Type::Int {
                let low = find(&[Op::Greater, Op::GreaterEqual]);
                let high = find(&[Op::Less, Op::LessEqual]);
                if low.is_some() || high.is_some() {
                    let open = |end| self.intrinsic(end, Vec::new(), Type::Int);
                    keys.push(component);
                    lows.push(low.unwrap_or_else(|| open(Intrinsic::Lowest)));
                    highs.push(high.unwrap_or_else(|| open(Intrinsic::Highest)));
                }
            }
            break;
        }
        if keys.is_empty() {
            return None;
        }

        let [key, low, high] = [keys, lows, highs].map(|mut parts| match parts.len() {
            1 => parts.remove(0),
            _ => self.tuple(parts),
        });
        let skipped = (0..*used.iter().max()?).filter(|position| !used.contains(position));
        let skipped: Vec<_> = skipped.map(|position| tests[position]).collect();
        let low = self.after_operands(name, &skipped, low)?;

        let is_exact = (0..test_count).all(|position| used.contains(&position));
        let operands = vec![
            set.clone(),
            self.copy(&self.lambda(vec![name], key)),
            low,
            high,
            self.boolean(is_exact),
        ];
        Some(self.intrinsic(Intrinsic::Within, operands, set_of(self.bound_type(name))))
    }
}
