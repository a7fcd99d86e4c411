//! The simplifying constructors of Boolean terms, conditionals and quantifiers.

use std::ops::{BitAnd, BitOr, Not};

use foldhash::HashSet;

use super::{Formula, Op, Sort};

/// The largest number of Boolean variables for which a quantifier is expanded into a conjunction.
const MAX_EXPANDED: usize = 5;

/// The largest number of conjuncts that are searched without a hash table.
const MAX_SCANNED: usize = 16;

/// Distinct terms, in the order of their insertion.
#[derive(Default)]
struct Conjuncts {
    terms: Vec<Formula>,
    /// The terms after the first [`MAX_SCANNED`].
    rest: Option<HashSet<Formula>>,
}

impl Conjuncts {
    fn contains(&self, term: Formula) -> bool {
        match &self.rest {
            None => self.terms.contains(&term),
            Some(rest) => self.terms[..MAX_SCANNED].contains(&term) || rest.contains(&term),
        }
    }

    fn insert(&mut self, term: Formula) {
        if self.contains(term) {
            return;
        }
        if self.terms.len() >= MAX_SCANNED {
            self.rest.get_or_insert_default().insert(term);
        }
        self.terms.push(term);
    }

    /// Returns `true` if all conjuncts of `term` are present.
    fn imply(&self, term: Formula) -> bool {
        let node = term.node();
        if node.op == Op::And {
            node.operands.iter().all(|part| self.contains(*part))
        } else {
            self.contains(term)
        }
    }
}

impl Not for Formula {
    type Output = Self;

    fn not(self) -> Self {
        if let Some(value) = self.as_bool() {
            return Self::from(!value);
        }
        *self.node().negation.get_or_init(|| {
            self.negated()
                .unwrap_or_else(|| Self::new(Op::Not, vec![self], Sort::Bool))
        })
    }
}

impl BitAnd for Formula {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        match (self.as_bool(), other.as_bool()) {
            (Some(true), _) | (_, Some(false)) => other,
            (Some(false), _) | (_, Some(true)) => self,
            (None, None) => Self::all([self, other]),
        }
    }
}

impl BitOr for Formula {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        !(!self & !other)
    }
}

impl Formula {
    pub(crate) fn is_true(self) -> bool {
        self.as_bool() == Some(true)
    }

    pub(crate) fn is_false(self) -> bool {
        self.as_bool() == Some(false)
    }

    pub(crate) fn is_literal(self) -> bool {
        self.as_int().is_some() || self.as_text().is_some()
    }

    /// Returns `a` if the term is `!a`.
    pub(super) fn negated(self) -> Option<Self> {
        let node = self.node();
        (node.op == Op::Not).then(|| node.operands[0])
    }

    /// Returns `a` if the term is `a = "text"`.
    fn equated_with_text(self) -> Option<Self> {
        let node = self.node();
        (node.op == Op::Equal && node.operands[1].as_text().is_some()).then(|| node.operands[0])
    }

    /// Returns the operands of a conjunction, or else the term itself.
    pub(crate) fn conjuncts(self) -> Vec<Self> {
        let node = self.node();
        if node.op == Op::And {
            node.operands.clone()
        } else {
            vec![self]
        }
    }

    /// Returns the conjunction of `terms`. Stops consuming them at the first that is `false`.
    pub(crate) fn all(terms: impl IntoIterator<Item = Self>) -> Self {
        let mut conjuncts = Conjuncts::default();
        for term in terms {
            match term.as_bool() {
                Some(false) => return term,
                Some(true) => continue,
                None => {}
            }

            let node = term.node();
            if node.op == Op::And {
                node.operands
                    .iter()
                    .for_each(|part| conjuncts.insert(*part));
            } else {
                conjuncts.insert(term);
            }
        }

        let operands = &conjuncts.terms;
        match operands[..] {
            [] => return true.into(),
            [only] => return only,
            _ => {}
        }

        let equations: Vec<_> = operands
            .iter()
            .filter_map(|operand| operand.equated_with_text())
            .collect();
        if (1..equations.len()).any(|index| equations[..index].contains(&equations[index])) {
            // The operands are distinct, so the texts are too.
            return false.into();
        }

        let mut denied = operands.iter().filter_map(|operand| operand.negated());
        if denied.any(|term| conjuncts.imply(term)) {
            return false.into();
        }

        Self::new(Op::And, conjuncts.terms, Sort::Bool)
    }

    pub(crate) fn any(terms: impl IntoIterator<Item = Self>) -> Self {
        !Self::all(terms.into_iter().map(Not::not))
    }

    pub(crate) fn implies(self, conclusion: Self) -> Self {
        !self | conclusion
    }

    /// Returns `IF self THEN then ELSE otherwise`.
    pub(crate) fn select(self, then: Self, otherwise: Self) -> Self {
        if let Some(condition) = self.negated() {
            return condition.select(otherwise, then);
        }

        let branch = |term: Self, index: usize| {
            let node = term.node();
            let repeats_test = node.op == Op::If && node.operands[0] == self;
            if repeats_test {
                node.operands[index]
            } else {
                term
            }
        };
        let then = branch(then, 1);
        let otherwise = branch(otherwise, 2);

        match (self.as_bool(), then.as_bool(), otherwise.as_bool()) {
            _ if then == otherwise => then,
            (Some(true), ..) => then,
            (Some(false), ..) => otherwise,
            (_, Some(true), _) => self | otherwise,
            (_, Some(false), _) => !self & otherwise,
            (.., Some(true)) => !self | then,
            (.., Some(false)) => self & then,
            (None, None, None) => Self::new(Op::If, vec![self, then, otherwise], then.sort()),
        }
    }

    /// Applies `test`, a comparison with `literal`, to each branch of a conditional if that decides one of them.
    pub(super) fn test_branches(self, literal: Self, test: impl Fn(Self) -> Self) -> Option<Self> {
        let node = self.node();
        let (Op::If, &[condition, then, otherwise]) = (&node.op, &node.operands[..]) else {
            return None;
        };
        let is_decisive = literal.is_literal() && (then.is_literal() || otherwise.is_literal());
        is_decisive.then(|| condition.select(test(then), test(otherwise)))
    }

    /// Returns `self = other`, for two terms of one sort.
    pub(crate) fn equals(self, other: Self) -> Self {
        if self == other {
            return true.into();
        }
        if self.is_literal() {
            return if other.is_literal() {
                false.into()
            } else {
                other.equals(self)
            };
        }

        for (literal, term) in [(self, other), (other, self)] {
            if let Some(value) = literal.as_bool() {
                return if value { term } else { !term };
            }
        }
        if self.sort() == Sort::Int
            && let Some(difference) = (self - other).as_int()
        {
            return (difference == 0).into();
        }

        // This finds the key at which an updated function differs from the original.
        for (updated, original) in [(self, other), (other, self)] {
            let node = updated.node();
            if node.op == Op::If && node.operands[2] == original {
                return node.operands[0].implies(node.operands[1].equals(original));
            }
        }

        self.test_branches(other, |branch| branch.equals(other))
            .unwrap_or_else(|| Self::new(Op::Equal, vec![self, other], Sort::Bool))
    }

    /// Returns the pairwise equality of two lists.
    pub(crate) fn all_equal(left: &[Self], right: &[Self]) -> Self {
        Self::all(
            left.iter()
                .zip(right)
                .map(|(one, other)| one.equals(*other)),
        )
    }

    /// Returns the value that this conjunct forces on `variable`.
    fn solution(self, variable: Self) -> Option<Self> {
        if self == variable || self.negated() == Some(variable) {
            return Some((self == variable).into());
        }

        let node = self.node();
        let (Op::Equal, &[left, right]) = (&node.op, &node.operands[..]) else {
            return None;
        };
        [(left, right), (right, left)]
            .into_iter()
            .find(|(side, value)| *side == variable && !value.mentions(variable))
            .map(|(_, value)| value)
    }

    /// Returns the value that one of the conjuncts forces on `variable`.
    pub(crate) fn forced_value(self, variable: Self) -> Option<Self> {
        self.conjuncts()
            .iter()
            .find_map(|conjunct| conjunct.solution(variable))
    }

    /// Quantifies universally over `variables`, and eliminates those that an equation determines (the one-point rule).
    pub(crate) fn for_all(self, variables: &[Self]) -> Self {
        if !variables.iter().any(|variable| self.mentions(*variable)) {
            return self;
        }

        let mut body = self;
        for &variable in variables {
            if let Some(value) = (!body).forced_value(variable) {
                body = body.replace(&[variable], &[value]);
            }
        }

        let mut flags = variables.to_vec();
        flags.retain(|variable| variable.sort() == Sort::Bool && body.mentions(*variable));

        // Beside other variables, the flags are a record's optional fields, most of whose combinations never occur.
        let is_pure = variables
            .iter()
            .all(|variable| variable.sort() == Sort::Bool);
        if flags.len() <= if is_pure { MAX_EXPANDED } else { 1 } {
            for flag in flags {
                body = Self::all([true, false].map(|value| body.replace(&[flag], &[value.into()])));
            }
        }

        let remaining: Vec<_> = variables
            .iter()
            .rev()
            .copied()
            .filter(|variable| body.mentions(*variable))
            .collect();
        let bound: Vec<_> = remaining
            .iter()
            .zip(body.node().height + 1..)
            .map(|(variable, number)| Self::new(Op::Bound(number), Vec::new(), variable.sort()))
            .collect();
        bound
            .iter()
            .fold(body.replace(&remaining, &bound), |inner, variable| {
                inner.bind(*variable)
            })
    }

    pub(crate) fn exists(self, variables: &[Self]) -> Self {
        !(!self).for_all(variables)
    }

    /// Puts the quantifier for the `Bound` term `variable` around the term.
    pub(super) fn bind(self, variable: Self) -> Self {
        if !self.mentions(variable) {
            return self;
        }
        Self::new(Op::ForAll, vec![variable, self], Sort::Bool)
    }

    /// [Opens](Self::open) all leading quantifiers.
    pub(super) fn open_all(self) -> (Self, Vec<Self>) {
        let mut variables = Vec::new();
        let mut body = self;
        while let Some((inner, variable)) = body.open() {
            variables.push(variable);
            body = inner;
        }
        (body, variables)
    }

    /// Returns the body of a quantifier, in terms of a fresh variable, and that variable.
    pub(super) fn open(self) -> Option<(Self, Self)> {
        let node = self.node();
        let (Op::ForAll, &[bound, body]) = (&node.op, &node.operands[..]) else {
            return None;
        };
        let variable = Self::fresh(bound.sort());
        Some((body.replace(&[bound], &[variable]), variable))
    }
}
