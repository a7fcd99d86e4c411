//! [`Vocabulary`]: the sorts over which lemmas quantify, and the atoms of which they consist.

use std::collections::BTreeSet;

use mpcal_eval::spec::Builtin;
use mpcal_values::Value;

use super::expression::{
    Constants, Expression, Local, Operator, Scope, State, elements, numbering,
};

/// The number of elements of a sort that are considered in one state.
pub(super) const MAX_ELEMENTS: usize = 16;
/// The largest number of free locals in an atom.
pub(super) const MAX_HOLES: usize = 3;
const MAX_ATOMS: usize = 1_500;

/// The first number of an atom's locals. Smaller ones are left to the lemma around it.
const FIRST_NUMBER: u32 = 100;
/// The sort of a local that is always bound inside its atom.
pub(super) const NO_SORT: usize = usize::MAX;

/// The costs of assuming that an atom is false, and that it is true. Cheaper lemmas are tried first.
pub(super) type Costs = [usize; 2];
pub(super) const SIMPLE: Costs = [2, 2];
pub(super) const COMPLEX: Costs = [3, 3];
/// A cost that no lemma can afford.
pub(super) const PROHIBITIVE: usize = 100;

/// The range of a quantified variable.
pub(super) enum Sort {
    /// A constant set, with its elements in the configured instance.
    Constant(Expression, BTreeSet<Value>),
    /// A set that depends on the state and on locals of earlier sorts, such as the indices of a queue.
    Dependent(Expression),
}

/// A formula whose free locals are holes for the variables of a lemma.
#[derive(Clone, PartialEq)]
pub(super) struct Atom {
    /// The conditions under which `formula` has a value, in the order of evaluation. Each hole of a dependent sort
    /// first occurs in a guard `hole \in S`.
    pub(super) guards: Vec<Expression>,
    pub(super) formula: Expression,
    pub(super) holes: Vec<Local>,
    pub(super) costs: Costs,
}

/// A part of a constant set.
#[derive(Clone)]
pub(super) enum Part {
    Sort(usize),
    Element(Expression, Value),
}

/// The language of the lemmas for one problem.
#[derive(Default)]
pub(super) struct Vocabulary {
    /// The constants of the configured instance.
    pub(super) constants: Constants,
    pub(super) sorts: Vec<Sort>,
    /// The constant sets that are defined as unions, such as `Clients \cup {Server}`.
    pub(super) unions: Vec<Vec<Part>>,
    pub(super) atoms: Vec<Atom>,
    local_count: u32,
}

impl Vocabulary {
    pub(super) fn new(constants: Constants) -> Self {
        Self {
            constants,
            ..Self::default()
        }
    }

    pub(super) fn fresh(&mut self, sort: usize) -> Local {
        self.local_count += 1;
        Local {
            sort,
            number: self.local_count,
        }
    }

    /// Returns the value of a constant expression in the configured instance.
    pub(super) fn evaluate(&self, expression: &Expression) -> Option<Value> {
        let state = State {
            constants: self.constants.clone(),
            variables: Vec::new(),
        };
        Some(Scope::new(&state).value(expression)?.into_owned())
    }

    /// Returns the index, the set and the configured elements of each constant sort.
    pub(super) fn constant_sorts(
        &self,
    ) -> impl Iterator<Item = (usize, &Expression, &BTreeSet<Value>)> {
        self.sorts
            .iter()
            .enumerate()
            .filter_map(|(index, sort)| match sort {
                Sort::Constant(set, members) => Some((index, set, members)),
                Sort::Dependent(_) => None,
            })
    }

    pub(super) fn is_dependent(&self, sort: usize) -> bool {
        matches!(self.sorts[sort], Sort::Dependent(_))
    }

    /// Returns the sort for `set`, if it is constant and small. Sets with the same configured value share a sort.
    pub(super) fn sort_for(&mut self, set: Expression) -> Option<usize> {
        let members: BTreeSet<_> = elements(&self.evaluate(&set)?)?.collect();
        if let Some((index, ..)) = self.constant_sorts().find(|(.., known)| **known == members) {
            return Some(index);
        }

        (1..=MAX_ELEMENTS).contains(&members.len()).then(|| {
            self.sorts.push(Sort::Constant(set, members));
            self.sorts.len() - 1
        })
    }

    /// Returns the configured elements of `part`.
    pub(super) fn members(&self, part: &Part) -> BTreeSet<Value> {
        match part {
            Part::Element(_, value) => [value.clone()].into(),
            Part::Sort(sort) => match &self.sorts[*sort] {
                Sort::Constant(_, members) => members.clone(),
                Sort::Dependent(_) => BTreeSet::new(),
            },
        }
    }

    /// Returns an expression for any element of `part`.
    pub(super) fn representative(&mut self, part: &Part) -> Expression {
        match part {
            Part::Sort(sort) => Expression::Local(self.fresh(*sort)),
            Part::Element(element, _) => element.clone(),
        }
    }

    /// Returns the union of `parts`.
    pub(super) fn set_of(&self, parts: &[Part]) -> Expression {
        let mut sets = Vec::new();
        let mut listed = Vec::new();
        for part in parts {
            match part {
                Part::Element(element, _) => listed.push(element.clone()),
                Part::Sort(sort) => {
                    let (Sort::Constant(set, _) | Sort::Dependent(set)) = &self.sorts[*sort];
                    sets.push(set.clone());
                }
            }
        }

        sets.extend((!listed.is_empty()).then(|| Expression::builtin(Builtin::Set, listed)));
        let union = sets
            .into_iter()
            .reduce(|left, right| left.binary(Builtin::Union, &right));
        union.unwrap_or(Expression::builtin(Builtin::Set, []))
    }

    /// Adds an atom, unless it is known or has too many holes.
    pub(super) fn add(&mut self, guards: &[Expression], formula: &Expression, costs: Costs) {
        let mut rename = numbering(FIRST_NUMBER);
        let guards: Vec<_> = guards
            .iter()
            .map(|guard| guard.renamed(&mut rename))
            .collect();
        let formula = formula.renamed(&mut rename);
        let holes = holes(&guards, &formula);

        let is_new = self.atoms.iter().all(|atom| atom.formula != formula);
        if is_new && holes.len() <= MAX_HOLES && self.atoms.len() < MAX_ATOMS {
            self.atoms.push(Atom {
                guards,
                formula,
                holes,
                costs,
            });
        }
    }

    /// Returns the claim that some values of `locals` satisfy all of `conjuncts`.
    pub(super) fn exists(&self, locals: &[Local], conjuncts: &[Expression]) -> Expression {
        let quantify = |local: Local, set: &Expression, body| {
            let others: Vec<_> = locals
                .iter()
                .copied()
                .filter(|other| *other != local)
                .collect();
            Expression::Operation(
                Operator::Exists(local),
                vec![set.clone(), self.exists(&others, body)],
            )
        };

        for local in locals {
            if let Sort::Constant(set, _) = &self.sorts[local.sort] {
                return quantify(*local, set, conjuncts);
            }
        }

        // The guard that introduces a dependent local becomes its binder.
        for (index, conjunct) in conjuncts.iter().enumerate() {
            let Some([Expression::Local(local), set]) = conjunct.operands_of(Builtin::In) else {
                continue;
            };
            if locals.contains(local) {
                let rest = match &conjuncts[index + 1..] {
                    [] => set.binary(Builtin::NotEqual, &Expression::builtin(Builtin::Set, [])),
                    body => quantify(*local, set, body),
                };
                return Expression::join(Builtin::And, [&conjuncts[..index], &[rest]].concat());
            }
        }
        Expression::join(Builtin::And, conjuncts.to_vec())
    }
}

/// Returns the free locals of a guarded formula.
pub(super) fn holes(guards: &[Expression], formula: &Expression) -> Vec<Local> {
    Expression::builtin(Builtin::And, guards)
        .binary(Builtin::And, formula)
        .free_locals()
}
