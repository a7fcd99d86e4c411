//! Facts about finite sums. They relate two sums that differ in at most two summands, or of which one dominates.

use super::{Formula, Sort, clauses};

/// The largest number of sums that are compared pairwise.
const MAX_SUMS: usize = 8;

/// For all values of `indices`, the `total` of `summand` over all values of `element`. Finitely many are not 0.
#[derive(Clone)]
pub(super) struct Sum {
    pub(super) indices: Vec<Formula>,
    pub(super) element: Vec<Formula>,
    pub(super) summand: Formula,
    pub(super) total: Formula,
}

impl Sum {
    /// Returns the same sum with its summands moved back to their indices before a `Tail` or a `SubSeq`.
    fn shifted(&self) -> Option<Self> {
        let index = *self
            .element
            .first()
            .filter(|first| first.sort() == Sort::Int)?;
        let offset = *clauses::offsets(self.summand, index).first()?;
        Some(Self {
            summand: self.summand.replace(&[index], &[index - offset]),
            ..self.clone()
        })
    }

    /// Returns the sum of the differences, or `None` if the two sums are not worth comparing.
    fn minus(&self, other: &Self) -> Option<Self> {
        let sorts = self.element.iter().map(|variable| variable.sort());
        let are_comparable = sorts.eq(other.element.iter().map(|variable| variable.sort()))
            && self.total != other.total
            && (self.indices.is_empty() || other.indices.is_empty());

        are_comparable.then(|| Self {
            indices: [&self.indices[..], &other.indices[..]].concat(),
            element: self.element.clone(),
            summand: self.summand - other.summand.replace(&other.element, &self.element),
            total: self.total - other.total,
        })
    }

    /// Returns the fact that three summands are not 0, or else two of them make up the total.
    fn sparseness(&self) -> Formula {
        let zero = Formula::int(0);
        let [first, second, third] = [(); 3].map(|()| Formula::fresh_like(&self.element));
        let at = |point: &[Formula]| self.summand.replace(&self.element, point);
        let counts = |point: &[Formula]| !at(point).equals(zero);
        let is_further = |point: &[Formula]| {
            counts(point) & !Formula::all_equal(point, &first) & !Formula::all_equal(point, &second)
        };

        let coincide = Formula::all_equal(&first, &second);
        let has_three = counts(&first) & counts(&second) & !coincide & is_further(&third);
        let is_exact = self
            .total
            .equals(at(&first) + coincide.select(zero, at(&second)))
            & (!is_further(&self.element)).for_all(&self.element);
        (has_three | is_exact).exists(&[first, second, third].concat())
    }

    /// Returns the fact that the total bounds each summand if all of them have this `sign`.
    fn monotonicity(&self, sign: i128) -> Formula {
        let zero = Formula::int(0);
        let summand = Formula::int(sign) * self.summand;
        let total = Formula::int(sign) * self.total;

        let is_bound = zero.at_most(total) & summand.at_most(total).for_all(&self.element);
        zero.at_most(summand)
            .for_all(&self.element)
            .implies(is_bound)
    }
}

/// Returns facts about `sums`, of which the first are the most relevant.
pub(super) fn facts(sums: &[Sum]) -> Vec<Formula> {
    let mut compared: Vec<_> = sums.iter().take(MAX_SUMS).cloned().collect();
    compared.extend(sums.iter().take(MAX_SUMS).filter_map(Sum::shifted));

    let mut subjects = sums.to_vec();
    for (index, one) in compared.iter().enumerate() {
        subjects.extend(
            compared[..index]
                .iter()
                .filter_map(|other| one.minus(other)),
        );
    }

    let mut facts = Vec::new();
    for sum in subjects {
        for fact in [sum.sparseness(), sum.monotonicity(1), sum.monotonicity(-1)] {
            facts.push(clauses::skolemize(fact.for_all(&sum.indices)));
        }
    }
    facts
}
