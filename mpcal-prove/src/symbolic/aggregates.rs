//! The operators that summarize a set: `Cardinality`, `CHOOSE`, and the least and greatest element.

use super::{Context, Part, Set, Symbolic};
use crate::smt::cardinality::CountedSet;
use crate::smt::theory::Meaning;
use crate::smt::{Formula, Sort};

/// The largest constant set whose subsets are counted element by element.
const MAX_COUNTED: i128 = 16;

impl Context {
    pub(crate) fn require_finite(&self, set: &Set) {
        if !set.is_finite {
            self.reject(
                "this set is not known to be finite",
                "build it from finite sets, such as an interval instead of `Nat`",
            );
        }
    }

    pub(crate) fn cardinality(&self, set: &Set) -> Formula {
        if let Some((low, high)) = set.bounds {
            return (high - low).plus(1).natural();
        }

        if set.is_explicit() {
            // Two generators may produce the same element, which counts only at the first.
            return Formula::count_true(set.generators.iter().enumerate().map(
                |(index, generator)| {
                    let earlier = set.generators[..index].iter();
                    generator.condition
                        & !Formula::any(earlier.map(|other| {
                            other.condition & self.equal(&other.element, &generator.element)
                        }))
                },
            ));
        }

        // The axioms for sizes are false of an infinite set, and a false axiom could prove anything.
        self.require_finite(set);
        let all = self.characterize(set);
        self.theory
            .describe(Meaning::Count, &all.variables, all.condition)
            .size()
    }

    /// Returns a term that compares with the small literal `limit` as `size` does. If `size` is a cardinality, the
    /// result has quantifiers instead.
    pub(crate) fn clamp_size(&self, size: Formula, limit: Formula) -> Formula {
        let (Some(count @ 0..=2), Some(set)) = (limit.as_int(), self.theory.counted(size)) else {
            return size;
        };

        let at_most = set.has_at_least(count).select(limit, limit.plus(-1));
        set.has_at_least(count + 1).select(limit.plus(1), at_most)
    }

    /// Records `value` as a set with which the sizes of others are compared, if it is a constant set of scalars.
    pub(crate) fn note_universe(&self, value: &Symbolic) {
        let Some(Part::Set(set)) = value.only() else {
            return;
        };
        if self.bound.is_some()
            || !set.is_finite
            || !self.element_shape(set).is_scalar()
            || !value.is_constant()
        {
            return;
        }

        let size = self.cardinality(set);
        let elements = match (size.as_int(), set.bounds) {
            (Some(count @ 0..=MAX_COUNTED), Some((low, _))) => {
                Some((0..count).map(|offset| low.plus(offset)).collect())
            }
            (Some(count @ 0..=MAX_COUNTED), None) if count == set.generators.len() as i128 => set
                .generators
                .iter()
                .map(|generator| generator.element.as_scalar())
                .collect(),
            _ => None,
        };

        let all = self.characterize(set);
        self.theory.add_universe(CountedSet {
            indices: Vec::new(),
            element: all.variables,
            member: all.condition,
            size,
            elements,
        });
    }

    /// Returns `CHOOSE element \in set : TRUE`, about which only membership is known.
    pub(crate) fn choose(&self, set: &Set) -> Symbolic {
        let shape = self.element_shape(set);
        if self.bound.is_some() && set.is_explicit() && shape == Sort::Int.into() {
            // The evaluator, which must confirm a counterexample, chooses the least.
            return self.extreme(set, false).into();
        }
        if set.is_explicit() && (set.generators.len() < 2 || self.bound.is_some()) {
            return self.first_match(
                set.generators
                    .iter()
                    .map(|generator| (generator.condition, &generator.element)),
            );
        }

        let all = self.characterize(set);
        let choice =
            self.theory
                .describe(Meaning::Choice(shape.id()), &all.variables, all.condition);
        all.element.replace(&all.variables, &choice.result())
    }

    /// Returns the least or the greatest integer in `set`. The result is arbitrary if there is none.
    pub(crate) fn extreme(&self, set: &Set, is_greatest: bool) -> Formula {
        if let Some((low, high)) = set.bounds {
            return if is_greatest { high } else { low };
        }

        if set.is_explicit() {
            let mut is_found = Formula::from(false);
            let mut best = Formula::int(0);
            for generator in &set.generators {
                let (is_integer, integer) = self.scalar(&generator.element, Sort::Int);
                let is_candidate = generator.condition & is_integer;
                let is_better = if is_greatest {
                    best.at_most(integer)
                } else {
                    integer.at_most(best)
                };
                best = (is_candidate & is_found.implies(is_better)).select(integer, best);
                is_found = is_found | is_candidate;
            }
            return best;
        }

        self.require_finite(set);
        let variable = Formula::fresh(Sort::Int);
        let extremes = self.theory.describe(
            Meaning::Extremes,
            &[variable],
            self.contains(set, &variable.into()),
        );
        extremes.function(usize::from(is_greatest), &[], Sort::Int)
    }

    /// Returns the condition that `subset` of `set` has an element. It mentions the extremes of a finite set of
    /// integers, because a solver cannot derive that they exist.
    pub(crate) fn has_candidate(&self, set: &Set, subset: &Set) -> Formula {
        if set.is_explicit() || !set.is_finite || self.element_shape(set) != Sort::Int.into() {
            return subset.is_inhabited();
        }

        let extremes = [false, true]
            .map(|is_greatest| self.contains(subset, &self.extreme(set, is_greatest).into()));
        Formula::any(extremes) | subset.is_inhabited()
    }
}
