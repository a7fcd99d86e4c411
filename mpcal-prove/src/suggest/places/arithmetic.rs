//! The atoms about order and sums. Numbers that a model only uses as names get none.

use mpcal_eval::spec::Builtin as B;

use super::{Builder, Class, EXISTENTIAL, Place, Values, is_number};
use crate::suggest::expression::{Expression, Scope, State, numbering};
use crate::suggest::vocabulary::{COMPLEX, Part, SIMPLE, Sort, holes};

/// The largest number of counters among which sums are tried.
const MAX_COUNTERS: usize = 8;

/// Returns `true` if both expressions are the same part of a variable, except for computed keys.
fn is_same_place(one: &Expression, other: &Expression) -> bool {
    let is_computed = |key: &Expression| !matches!(key, Expression::Literal(_));
    match (one.operands_of(B::Apply), other.operands_of(B::Apply)) {
        (Some([function, key]), Some([other_function, other_key])) => {
            is_same_place(function, other_function)
                && (key == other_key || (is_computed(key) && is_computed(other_key)))
        }
        _ => one == other,
    }
}

impl Place {
    fn computed(guards: Vec<Expression>, expression: Expression) -> Self {
        Self {
            guards,
            expression,
            values: Values::new(),
        }
    }

    /// Numbers the holes from 0, so that places with the same indices share them.
    fn canonical(&self) -> Self {
        let mut rename = numbering(0);
        let expression = self.expression.renamed(&mut rename);
        let guards = self.guards.iter().map(|guard| guard.renamed(&mut rename));
        Self::computed(guards.collect(), expression)
    }

    fn is_closed(&self) -> bool {
        holes(&self.guards, &self.expression).is_empty()
    }
}

impl Builder<'_> {
    /// Returns `true` if the model orders `place` or computes with it.
    pub(super) fn is_quantity(&self, place: &Place) -> bool {
        let mut quantities = self.excerpts.quantities.iter();
        quantities.any(|quantity| is_same_place(quantity, &place.expression))
    }

    /// Returns `true` if the model orders the elements of `sort` or computes with them.
    pub(super) fn is_ordered(&self, sort: usize) -> bool {
        let mut quantities = self.excerpts.quantities.iter();
        quantities.any(|quantity| match &self.vocabulary.sorts[sort] {
            Sort::Constant(_, members) => matches!(quantity, Expression::Local(local) if !self.vocabulary.members(&Part::Sort(local.sort)).is_disjoint(members)),
            Sort::Dependent(set) => quantity
                .operands_of(B::Length)
                .is_some_and(|sequence| set.operands_of(B::Domain) == Some(sequence)),
        })
    }

    /// Returns `true` if both sorts are constant, and `whole` has all elements of `part`.
    fn includes(&self, whole: usize, part: usize) -> bool {
        let [whole, part] = [whole, part].map(|sort| self.vocabulary.members(&Part::Sort(sort)));
        !part.is_empty() && part.is_subset(&whole)
    }

    /// Adds the atoms of this module.
    pub(super) fn add_arithmetic(&mut self, states: &[State]) {
        let numbers = std::mem::take(&mut self.numbers);
        let closed: Vec<_> = numbers.iter().filter(|place| place.is_closed()).collect();

        for sort in 0..self.vocabulary.sorts.len() {
            if self.is_ordered(sort)
                && !(0..self.vocabulary.sorts.len())
                    .any(|other| other != sort && self.includes(other, sort))
            {
                self.order(sort, &closed);
            }
        }
        self.compare_quantities(&closed);
        self.generalize_bounds(&closed, states);
        self.add_sums(&numbers, states);
    }

    /// Compares the elements of `sort` with each other, and with the numbers that may point at them.
    fn order(&mut self, sort: usize, numbers: &[&Place]) {
        let hole = Expression::Local(self.vocabulary.fresh(sort));
        if let Sort::Dependent(indices) = &self.vocabulary.sorts[sort] {
            let index = Place::computed(vec![hole.binary(B::In, indices)], hole);
            for other in numbers.iter().copied().chain([&index]) {
                self.compare(Class::Number, &index, other);
            }
            return;
        }

        let other = Expression::Local(self.vocabulary.fresh(sort));
        self.vocabulary
            .add(&[], &hole.binary(B::Less, &other), SIMPLE);

        let members = self.vocabulary.members(&Part::Sort(sort));
        let element = Place::computed(Vec::new(), hole);
        for pointer in numbers
            .iter()
            .filter(|place| members.is_subset(&place.values))
        {
            self.compare(Class::Number, &element, pointer);
            self.split_at(sort, pointer);
        }
    }

    /// Adds the atoms which say that a relation holds for an element of `sort` on one side of `pointer`.
    fn split_at(&mut self, sort: usize, pointer: &Place) {
        let conditions = self.excerpts.conditions.iter();
        let equations = conditions.filter(|condition| condition.operands_of(B::Equal).is_some());
        let unguarded = self
            .relations
            .iter()
            .filter(|(guards, _)| guards.is_empty());
        for formula in unguarded.map(|(_, formula)| formula).chain(equations) {
            let [original] = formula.free_locals()[..] else {
                continue;
            };
            if !self.includes(sort, original.sort) || formula.reads().eq(pointer.expression.reads())
            {
                continue;
            }

            let hole = self.vocabulary.fresh(sort);
            let formula = formula.replaced(&Expression::Local(original), &Expression::Local(hole));
            for order in [B::LessOrEqual, B::GreaterOrEqual] {
                let side = Expression::Local(hole).binary(order, &pointer.expression);
                let conjuncts = [side, formula.clone()];
                let claim = self.vocabulary.exists(&[hole], &conjuncts);
                self.vocabulary.add(&pointer.guards, &claim, EXISTENTIAL);
            }
        }
    }

    /// Compares the constants, lengths and sums of the model's text with each other and with `numbers`.
    fn compare_quantities(&mut self, numbers: &[&Place]) {
        let is_derived = |quantity: &&Expression| {
            let is_sum = quantity.operands_of(B::Add).is_some() && quantity.reads().count() > 1;
            let is_size = [B::Length, B::Cardinality]
                .iter()
                .any(|size| quantity.operands_of(*size).is_some());
            (is_sum || is_size || matches!(quantity, Expression::Constant(_)))
                && quantity.free_locals().is_empty()
        };
        let quantities = self.excerpts.quantities.iter().filter(is_derived);
        let derived: Vec<_> = quantities
            .map(|quantity| Place::computed(Vec::new(), quantity.clone()))
            .collect();

        for (index, one) in derived.iter().enumerate() {
            for other in derived[..index].iter().chain(numbers.iter().copied()) {
                if one
                    .expression
                    .reads()
                    .chain(other.expression.reads())
                    .next()
                    .is_some()
                {
                    self.compare(Class::Number, other, one);
                }
            }
        }
    }

    /// Replaces a constant in a condition by a variable, which turns a postcondition into a loop invariant.
    fn generalize_bounds(&mut self, numbers: &[&Place], states: &[State]) {
        let constants = self.vocabulary.constants.clone();
        for (id, value) in constants.iter().filter(|(_, value)| is_number(value)) {
            for counter in numbers.iter().filter(|place| place.values.contains(value)) {
                for condition in &self.excerpts.conditions {
                    let general =
                        condition.replaced(&Expression::Constant(*id), &counter.expression);
                    if general != *condition {
                        self.add_law(&counter.guards, &general, states);
                    }
                }
            }
        }
    }

    /// Adds the equations between a counter and a sum of others that have the same indices.
    fn add_sums(&mut self, numbers: &[Place], states: &[State]) {
        let counters: Vec<_> = numbers
            .iter()
            .filter(|place| place.values.len() > 1 && !self.excerpts.quantities.is_empty())
            .map(Place::canonical)
            .collect();

        for total in &counters {
            let is_summand = |other: &&Place| {
                other.expression != total.expression
                    && other.expression.free_locals() == total.expression.free_locals()
            };
            let others: Vec<_> = counters
                .iter()
                .filter(is_summand)
                .take(MAX_COUNTERS)
                .collect();

            for mask in 1..1_usize << others.len() {
                let indices = (0..others.len()).filter(|index| mask >> index & 1 == 1);
                let summands: Vec<_> = indices.map(|index| others[index]).collect();
                let sum = summands[1..]
                    .iter()
                    .fold(summands[0].expression.clone(), |sum, next| {
                        sum.binary(B::Add, &next.expression)
                    });
                let places = summands.into_iter().chain([total]);
                let guards: Vec<_> = places.flat_map(|place| place.guards.clone()).collect();
                self.add_law(&guards, &total.expression.binary(B::Equal, &sum), states);
            }
        }
    }

    /// Adds an atom only if it holds in all `states`, because there are too many of its kind to combine with others.
    fn add_law(&mut self, guards: &[Expression], formula: &Expression, states: &[State]) {
        let conjuncts = [guards, &[formula.negated()]].concat();
        let violation = self.vocabulary.exists(&holes(guards, formula), &conjuncts);
        if states
            .iter()
            .all(|state| Scope::new(state).truth(&violation) == Some(false))
        {
            self.vocabulary.add(guards, formula, COMPLEX);
        }
    }
}
