//! The operators that summarize a set: `Cardinality`, sums, `CHOOSE`, and the least and greatest element.

use super::{Context, Generator, Part, Set, Symbolic};
use crate::smt::cardinality::CountedSet;
use crate::smt::extremes::Maximization;
use crate::smt::theory::Meaning;
use crate::smt::{Formula, Sort, digest};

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

    /// Returns the generators of an explicit set, restricted so that only the first of them produces a repeated element.
    pub(crate) fn distinct(&self, set: &Set) -> Vec<Generator> {
        let mut generators = set.generators.clone();
        for (index, generator) in generators.iter_mut().enumerate() {
            let earlier = set.generators[..index].iter();
            let is_repeated = Formula::any(
                earlier
                    .map(|other| other.condition & self.equal(&other.element, &generator.element)),
            );
            generator.condition = generator.condition & !is_repeated;
        }
        generators
    }

    /// Returns the sum over `set` of the results of `summand`, which receives open generators.
    pub(crate) fn sum(&self, set: &Set, mut summand: impl FnMut(&Generator) -> Formula) -> Formula {
        let zero = Formula::int(0);
        if set.is_explicit() {
            return self.distinct(set).iter().fold(zero, |total, generator| {
                total + generator.condition.select(summand(generator), zero)
            });
        }

        self.require_finite(set);
        let all = self.characterize(set);
        let summand = summand(&all);
        if summand.as_int().is_some() {
            return summand * self.cardinality(set);
        }
        self.theory
            .describe(
                Meaning::Sum,
                &all.variables,
                all.condition.select(summand, zero),
            )
            .size()
    }

    /// Returns the last element of a finite set in the evaluator's order, which is known only for integers.
    pub(crate) fn last(&self, set: &Set) -> Symbolic {
        let shape = self.element_shape(set);
        if shape == Sort::Int.into() {
            return self.extreme(set, true).into();
        }

        // This is another choice function than that of `CHOOSE`.
        let all = self.characterize(set);
        let choice =
            self.theory
                .describe(Meaning::Choice(!shape.id()), &all.variables, all.condition);
        all.element.replace(&all.variables, &choice.result())
    }

    /// Returns `set \ {element}`.
    pub(crate) fn without(&self, set: &Set, element: &Symbolic) -> Set {
        self.filter(set, |generator| !self.equal(&generator.element, element))
    }

    pub(crate) fn cardinality(&self, set: &Set) -> Formula {
        if let Some((low, high)) = set.bounds {
            return (high - low).plus(1).natural();
        }

        if set.is_explicit() {
            return Formula::count_true(
                self.distinct(set)
                    .iter()
                    .map(|generator| generator.condition),
            );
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

    /// Returns `CHOOSE element \in set : TRUE`, about which only membership is known. `is_inhabited` may give a
    /// condition that is equivalent to the set having an element, and easier to prove.
    pub(crate) fn choose(&self, set: &Set, is_inhabited: Option<Formula>) -> Symbolic {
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
        let (meaning, formula) = match is_inhabited {
            Some(premise) => (Meaning::Witness(shape.id()), premise.implies(all.condition)),
            None => (Meaning::Choice(shape.id()), all.condition),
        };
        let choice = self.theory.describe(meaning, &all.variables, formula);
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

    /// Returns a simpler form of `has_candidate`, the condition that an element of a finite set passes a test, or `None`
    /// unless the test asks for an extreme key. `tests` has the set's open generators, each with the test of its element.
    pub(crate) fn has_extreme(
        &self,
        tests: &[(Generator, Formula)],
        has_candidate: Formula,
    ) -> Option<Formula> {
        let mut lemmas = Vec::new();
        for (generator, test) in tests {
            let variables = &generator.variables;
            if let Some(search) = Maximization::find(variables, generator.condition, *test) {
                let has_eligible = self.has_eligible(generator, search.is_eligible);
                if search.is_exact && tests.len() == 1 {
                    return Some(has_eligible);
                }

                // This is true because the generator has finitely many tuples, which a solver does not know.
                lemmas.push(has_eligible.implies(search.has_maximum(variables)));
            }
        }
        (!lemmas.is_empty()).then(|| Formula::all(lemmas).implies(has_candidate))
    }

    /// Returns the condition that a tuple of a finite generator `is_eligible`. It mentions the tuples of the least and
    /// the greatest integer, one of which satisfies a monotone condition if any does.
    fn has_eligible(&self, generator: &Generator, is_eligible: Formula) -> Formula {
        let Generator {
            variables,
            condition,
            element,
            ..
        } = generator;
        let exists = is_eligible.exists(variables);
        let integer = element.as_scalar().filter(|term| term.sort() == Sort::Int);
        let Some(integer) = integer.filter(|_| is_eligible != *condition) else {
            return exists;
        };

        let set = self.set([generator.open()], true);
        let sorts: Vec<_> = variables.iter().map(|variable| variable.sort()).collect();
        let meaning = Meaning::Choice(digest(format!("{sorts:?}")) as u64);
        let candidates = [false, true].map(|is_greatest| {
            let extreme = self.extreme(&set, is_greatest);
            let tuple = if *variables == [integer] {
                vec![extreme]
            } else {
                self.theory
                    .describe(meaning, variables, *condition & integer.equals(extreme))
                    .result()
            };
            is_eligible.replace(variables, &tuple)
        });
        Formula::any(candidates) | exists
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
