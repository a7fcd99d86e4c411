//! Sets of collections: products, `SUBSET S`, `[S -> T]` and `Seq(S)`.

use super::{Context, Generator, Kind, Set, Symbolic};
use crate::smt::{Formula, Sort};

/// The largest number of generators of a product, and of elements of a set whose subsets are chosen by flags.
const MAX_COMBINATIONS: usize = 32;
const MAX_FLAGS: usize = 5;

impl Context {
    /// Returns the results of `build` for each choice of one element from each of `factors`.
    pub(crate) fn product(
        &self,
        factors: Vec<Set>,
        build: impl Fn(Vec<Symbolic>) -> Symbolic,
    ) -> Set {
        let is_finite = factors.iter().all(|factor| factor.is_finite);

        let mut rows: Vec<Vec<Generator>> = vec![Vec::new()];
        for factor in factors.into_iter().map(|factor| self.compact(factor)) {
            let mut choices: Vec<_> = factor.open().collect();
            if rows.len() * choices.len() > MAX_COMBINATIONS {
                choices = vec![self.any_element(factor)];
            }
            rows = rows
                .iter()
                .flat_map(|row| {
                    choices
                        .iter()
                        .map(move |choice| [row.clone(), vec![choice.clone()]].concat())
                })
                .collect();
        }

        let generators = rows.into_iter().map(|row| Generator {
            variables: row
                .iter()
                .flat_map(|factor| factor.variables.clone())
                .collect(),
            condition: Formula::all(row.iter().map(|factor| factor.condition)),
            element: build(row.into_iter().map(|factor| factor.element).collect()),
            pattern: None,
        });
        self.set(generators, is_finite)
    }

    /// Returns `true` if the subsets of `set` and the functions on it are chosen element by element.
    fn is_enumerable(&self, set: &Set) -> bool {
        set.is_explicit() && (self.bound.is_some() || set.generators.len() <= MAX_FLAGS)
    }

    pub(crate) fn power_set(&self, set: &Set) -> Set {
        if self.is_enumerable(set) {
            let mut variables = Vec::new();
            let subset = self.filter(set, |_| {
                let is_chosen = Formula::fresh(Sort::Bool);
                variables.push(is_chosen);
                is_chosen
            });
            return self.set(
                [Generator {
                    variables,
                    ..Generator::single(true.into(), subset.into())
                }],
                true,
            );
        }

        let kind = Kind::Set {
            element: self.element_shape(set),
            is_finite: set.is_finite,
        };
        let mut all = self.every(&kind.into());
        all.condition = self.is_subset(&self.as_set(&all.element).1, set);
        self.set([all], set.is_finite)
    }

    /// Returns `[domain -> range]`. Its elements have `domain` itself as their domain, which keeps a constant one known.
    pub(crate) fn function_set(&self, domain: &Set, range: &Set) -> Set {
        let is_finite = domain.is_finite && range.is_finite;
        if range.generators.is_empty() {
            return self.set(
                [Generator::single(
                    !domain.is_inhabited(),
                    Symbolic::tuple(Vec::new()),
                )],
                true,
            );
        }

        if self.is_enumerable(domain) {
            let entries: Vec<_> = domain
                .open()
                .map(|key| (key, self.any_element(range.clone())))
                .collect();
            let function = self.function(domain.clone(), |_, argument| {
                self.first_match(entries.iter().map(|(key, result)| {
                    (
                        key.condition & self.equal(argument, &key.element),
                        &result.element,
                    )
                }))
            });
            let all =
                Generator {
                    variables: entries
                        .iter()
                        .flat_map(|(_, result)| result.variables.clone())
                        .collect(),
                    condition: Formula::all(entries.iter().map(|(key, result)| {
                        key.condition.select(result.condition, result.is_idle())
                    })),
                    element: function.into(),
                    pattern: None,
                };
            return self.set([all], is_finite);
        }

        let kind = Kind::Function {
            key: self.element_shape(domain),
            is_finite: domain.is_finite,
            result: self.element_shape(range),
            domain: None,
        };
        let (variables, pattern) = self.pattern(&kind.into());
        let (_, table) = self.as_function(&pattern);
        let all = Generator {
            variables,
            condition: self.equal_sets(&self.domain(&table), domain)
                & domain.all(|key| self.contains(range, &self.apply(&table, key))),
            element: self
                .function(domain.clone(), |_, key| self.apply(&table, key))
                .into(),
            pattern: None,
        };
        self.set([all], is_finite)
    }

    /// Returns `Seq(items)`.
    pub(crate) fn sequence_set(&self, items: &Set) -> Set {
        let kind = Kind::Sequence {
            item: self.element_shape(items),
            length: None,
        };
        let mut all = self.every(&kind.into());
        all.condition = self.is_subset(&self.range(&self.as_function(&all.element).1), items);
        self.set([all], false)
    }
}
