//! Recognition of a relation between two elements as a lexicographic order of integer keys.
//!
//! The relation is reduced to a Boolean formula over comparisons of a key of `x` with the same key of `y`. Its truth
//! table is then compared with that of each candidate order, so its spelling does not matter:
//!
//! ```text
//! x.rank > y.rank \/ (x.rank = y.rank /\ x.id <= y.id)        IF x.rank # y.rank THEN y.rank < x.rank ELSE ~(y.id < x.id)
//! ```

use std::cmp::Ordering;

use super::Planner;
use super::terms::{
    builtin, children, is_name, is_same, is_same_under, mentions, mirrored, node_count,
};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind};

/// The largest number of keys, and of guards. The truth table is exponential in both.
const MAX_ATOMS: usize = 4;

/// The number of nodes of expanded operators that one relation may have.
const MAX_EXPANSION: usize = 1_000;

/// A lexicographic order. The relation holds if `x` sorts before `y`, and does not if it sorts after `y`.
pub(super) struct Order {
    /// The keys of `x`, most significant first, each with `true` if it sorts in reverse.
    pub(super) keys: Vec<(Expr, bool)>,
    /// The relation's value for an element and itself.
    pub(super) is_reflexive: bool,
    /// The relation's value for distinct elements with equal keys, or `None` if there are none.
    pub(super) on_ties: Option<bool>,
    /// `true` if the relation evaluates every key of both elements.
    pub(super) is_strict: bool,
    /// `true` if a key or guard starts a recursion, and the search for a minimum may skip it for some element.
    pub(super) may_diverge: bool,
}

impl Order {
    /// Returns `true` if elements that tie are not minimal.
    pub(super) fn is_unique(&self) -> bool {
        self.on_ties == Some(false)
    }
}

enum Formula {
    Constant(bool),
    /// A comparison of the key with this index.
    Compare(usize, Op),
    /// `x = y`.
    Identical,
    /// The guard with this index, applied to `y`.
    Guard(usize),
    If(Box<[Formula; 3]>),
}

/// One row of the truth table.
struct Row<'r> {
    keys: &'r [Ordering],
    is_identical: bool,
    /// A bit for each guard that is false.
    failed_guards: usize,
}

impl Formula {
    fn branch(self, then: Self, otherwise: Self) -> Self {
        Self::If(Box::new([self, then, otherwise]))
    }

    fn negated(self) -> Self {
        self.branch(Self::Constant(false), Self::Constant(true))
    }

    /// Returns the part that is evaluated next for a distinct element that passes the first `passed_count` guards.
    fn next_part(&self, passed_count: usize) -> &Self {
        match self {
            Self::Identical => &Self::Constant(false),
            Self::Guard(index) if *index < passed_count => &Self::Constant(true),
            Self::If(parts) => match parts[0].next_part(passed_count) {
                Self::Constant(true) => parts[1].next_part(passed_count),
                Self::Constant(false) => parts[2].next_part(passed_count),
                atom => atom,
            },
            _ => self,
        }
    }

    fn holds(&self, row: &Row<'_>) -> bool {
        match self {
            Self::Constant(value) => *value,
            Self::Identical => row.is_identical,
            Self::Guard(index) => row.failed_guards & (1 << index) == 0,
            Self::If(parts) => parts[if parts[0].holds(row) { 1 } else { 2 }].holds(row),
            Self::Compare(index, op) => match row.keys[*index] {
                Ordering::Less => matches!(op, Op::Less | Op::LessEqual | Op::NotEqual),
                Ordering::Equal => matches!(op, Op::Equal | Op::LessEqual | Op::GreaterEqual),
                Ordering::Greater => matches!(op, Op::Greater | Op::GreaterEqual | Op::NotEqual),
            },
        }
    }
}

/// The translation of a relation to a [`Formula`].
struct Parser<'p, 'm> {
    planner: &'p Planner<'m>,
    x: BoundId,
    y: BoundId,
    guards: &'p [Expr],
    keys: Vec<Expr>,
    compares_identity: bool,
    expanded_count: usize,
}

impl Parser<'_, '_> {
    /// Returns `true` if `of_y` is `of_x` with `y` in place of `x`.
    fn corresponds(&self, of_x: &Expr, of_y: &Expr) -> bool {
        mentions(of_x, self.x) && is_same_under(of_x, of_y, &mut vec![(self.x, self.y)])
    }

    fn parse(&mut self, e: &Expr) -> Option<Formula> {
        for (index, guard) in self.guards.iter().enumerate() {
            if self.corresponds(guard, e) {
                return Some(Formula::Guard(index));
            }
            if self.corresponds(&self.planner.not(guard), e) {
                return Some(Formula::Guard(index).negated());
            }
        }

        let constant = Formula::Constant;
        match (&e.kind, builtin(e)) {
            (ExprKind::Bool(value), _) => Some(constant(*value)),
            (ExprKind::And(operands), _) => operands.iter().try_fold(constant(true), |all, e| {
                Some(all.branch(self.parse(e)?, constant(false)))
            }),
            (ExprKind::Or(operands), _) => operands.iter().try_fold(constant(false), |any, e| {
                Some(any.branch(constant(true), self.parse(e)?))
            }),
            (ExprKind::If(condition, then, otherwise), _) => Some(
                self.parse(condition)?
                    .branch(self.parse(then)?, self.parse(otherwise)?),
            ),
            (_, Some((Op::Not, [operand]))) => Some(self.parse(operand)?.negated()),
            (_, Some((Op::Implies, [premise, conclusion]))) => Some(
                self.parse(premise)?
                    .branch(self.parse(conclusion)?, constant(true)),
            ),
            (_, Some((op, [left, right]))) => {
                let reverse = mirrored(op)?;
                self.comparison(left, op, right)
                    .or_else(|| self.comparison(right, reverse, left))
            }
            _ => {
                let expanded = self.planner.expanded(e)?;
                self.expanded_count += node_count(&expanded);
                (self.expanded_count < MAX_EXPANSION).then(|| self.parse(&expanded))?
            }
        }
    }

    fn comparison(&mut self, of_x: &Expr, op: Op, of_y: &Expr) -> Option<Formula> {
        if !self.corresponds(of_x, of_y) {
            return None;
        }
        if is_name(of_x, self.x) && matches!(op, Op::Equal | Op::NotEqual) {
            self.compares_identity = true;
            return Some(if op == Op::Equal {
                Formula::Identical
            } else {
                Formula::Identical.negated()
            });
        }

        let known = self.keys.iter().position(|key| is_same(key, of_x));
        let index = known.unwrap_or_else(|| {
            self.keys.push(of_x.clone());
            self.keys.len() - 1
        });
        Some(Formula::Compare(index, op))
    }
}

impl Planner<'_> {
    /// Returns a call or a `LET` with its definitions substituted.
    pub(super) fn expanded(&self, e: &Expr) -> Option<Expr> {
        let (mut body, values): (_, Vec<_>) = match &e.kind {
            ExprKind::Let(definitions, body)
                if definitions.iter().all(|local| local.parameters.is_empty()) =>
            {
                let values = definitions
                    .iter()
                    .rev()
                    .map(|local| (local.bound, &local.body));
                (self.copy(body), values.collect())
            }
            _ => {
                let callee = self.inlinable(e)?;
                (
                    self.copy(&callee.body),
                    callee.parameters.iter().copied().zip(children(e)).collect(),
                )
            }
        };
        for (name, value) in values {
            self.substitute(&mut body, name, value);
            if node_count(&body) > MAX_EXPANSION {
                return None;
            }
        }
        Some(body)
    }

    /// Returns the order that `relation` defines on `x` and `y`. It must hold for each `y` that fails one of `guards`,
    /// which are predicates on `x`.
    pub(super) fn order(
        &self,
        relation: &Expr,
        x: BoundId,
        y: BoundId,
        guards: &[Expr],
    ) -> Option<Order> {
        let mut parser = Parser {
            planner: self,
            x,
            y,
            guards,
            keys: Vec::new(),
            compares_identity: false,
            expanded_count: 0,
        };
        let formula = parser.parse(relation)?;
        let keys = parser.keys;
        if !(1..=MAX_ATOMS).contains(&keys.len()) || guards.len() > MAX_ATOMS {
            return None;
        }

        // The rows for distinct elements. If the element itself is a key, that key always differs.
        let mut rows = vec![Vec::new()];
        for key in &keys {
            let outcomes = [Ordering::Less, Ordering::Greater, Ordering::Equal];
            let outcomes = &outcomes[..if is_name(key, x) { 2 } else { 3 }];
            let extended = outcomes
                .iter()
                .flat_map(|outcome| rows.iter().map(|row| [&row[..], &[*outcome]].concat()));
            rows = extended.collect();
        }
        let holds = |keys: &[Ordering], is_identical, failed_guards| {
            formula.holds(&Row {
                keys,
                is_identical,
                failed_guards,
            })
        };
        let ignores_excluded =
            (1..1 << guards.len()).all(|failed| rows.iter().all(|row| holds(row, false, failed)));
        if !ignores_excluded {
            return None;
        }

        // The next key is the one that decides all rows in which the earlier keys are equal.
        let mut sorted = Vec::new();
        while rows.iter().flatten().any(|outcome| outcome.is_ne()) {
            let decides = |(index, is_descending): &(usize, bool)| {
                let mut differing = rows.iter().filter(|row| row[*index].is_ne()).peekable();
                differing.peek().is_some()
                    && differing
                        .all(|row| holds(row, false, 0) == (row[*index].is_lt() != *is_descending))
            };
            let (index, is_descending) = (0..keys.len())
                .flat_map(|index| [(index, false), (index, true)])
                .find(decides)?;
            rows.retain(|row| row[index].is_eq());
            sorted.push((keys[index].clone(), is_descending));
        }

        // A minimum is compared with every element by its first key, unless the relation exempts the element itself.
        let certain_keys = usize::from(!parser.compares_identity);
        let is_next = |index: &usize| matches!(formula.next_part(*index), Formula::Guard(next) if next == index);
        let certain_guards = (0..guards.len()).take_while(is_next).count();
        let optional_keys = sorted.iter().skip(certain_keys).map(|(key, _)| key);
        let may_diverge = optional_keys
            .chain(&guards[certain_guards..])
            .any(|e| self.may_diverge(e));

        Some(Order {
            keys: sorted,
            may_diverge,
            is_reflexive: holds(&vec![Ordering::Equal; keys.len()], true, 0),
            on_ties: rows.first().map(|row| holds(row, false, 0)),
            is_strict: keys.len() == 1 && !parser.compares_identity,
        })
    }
}
