//! Functions in all four representations: tuples, records, sequences and general functions.

use std::rc::Rc;

use super::{Context, Function, Generator, Part, Set, Symbolic};
use crate::smt::{Formula, Sort};

impl Context {
    /// Returns `[key \in domain |-> result(variables, key)]`, where `variables` are those that `key` consists of.
    pub(crate) fn function(
        &self,
        domain: Set,
        result: impl FnOnce(&[Formula], &Symbolic) -> Symbolic,
    ) -> Part {
        if domain.generators.is_empty() {
            return Part::Tuple(Vec::new());
        }
        if let Some((_, high)) = domain.bounds.filter(|(low, _)| low.as_int() == Some(1)) {
            return Part::sequence(high, |index| result(&[index], &index.into()));
        }

        let key = self.element_shape(&domain);
        let (variables, pattern) = self.pattern(&key);
        let result = result(&variables, &pattern);
        if result.is_undefined() {
            return Part::Tuple(Vec::new());
        }
        Part::Function(Function {
            domain,
            key,
            variables,
            result,
        })
    }

    pub(crate) fn domain(&self, function: &Part) -> Set {
        match function {
            Part::Tuple(items) => Set {
                bounds: Some((Formula::int(1), Formula::count(items.len()))),
                ..self.enumeration((1..=items.len()).map(|index| Formula::count(index).into()))
            },
            Part::Record(fields) => {
                let names = fields.iter().map(|(name, (is_present, _))| {
                    Generator::single(*is_present, Symbolic::string(name))
                });
                self.set(names, true)
            }
            Part::Sequence(sequence) => self.interval(Formula::int(1), sequence.length),
            Part::Function(general) => general.domain.clone(),
            Part::Scalar(_) | Part::Unset | Part::Set(_) | Part::Opaque(_) => self.enumeration([]),
        }
    }

    /// Returns `key \in DOMAIN function`.
    pub(crate) fn has_key(&self, function: &Part, key: &Symbolic) -> Formula {
        if let (Part::Record(fields), Some(name)) = (function, field_name(key)) {
            return fields
                .get(&name)
                .map_or(false.into(), |(is_present, _)| *is_present);
        }
        self.contains(&self.domain(function), key)
    }

    /// Returns `function[key]`, which is arbitrary outside the domain.
    pub(crate) fn apply(&self, function: &Part, key: &Symbolic) -> Symbolic {
        match function {
            Part::Tuple(items) => {
                let (_, index) = self.scalar(key, Sort::Int);
                self.first_match(
                    items
                        .iter()
                        .zip(1..)
                        .map(|(item, position)| (index.equals(Formula::int(position)), item)),
                )
            }
            Part::Record(fields) => {
                if let Some(name) = field_name(key) {
                    return fields
                        .get(&name)
                        .map(|(_, value)| value.clone())
                        .unwrap_or_default();
                }
                let (_, name) = self.scalar(key, Sort::Str);
                self.first_match(fields.iter().map(|(field, (_, value))| {
                    (name.equals(Formula::text(field, Sort::Str)), value)
                }))
            }
            Part::Sequence(sequence) => sequence.at(self.scalar(key, Sort::Int).1),
            Part::Function(general) => general
                .result
                .replace(&general.variables, &self.flatten(key, &general.key).1),
            Part::Scalar(_) | Part::Unset | Part::Set(_) | Part::Opaque(_) => Symbolic::default(),
        }
    }

    /// Returns the value of the first arm whose condition holds. The result is arbitrary if there is none.
    pub(crate) fn first_match<'v>(
        &self,
        arms: impl Iterator<Item = (Formula, &'v Symbolic)>,
    ) -> Symbolic {
        let arms: Vec<_> = arms
            .filter(|(condition, _)| !condition.is_false())
            .collect();
        arms.into_iter()
            .rfold(Symbolic::default(), |rest, (condition, value)| {
                self.merge(condition, value, &rest)
            })
    }

    /// Returns `[function EXCEPT ![key] = value]`.
    pub(crate) fn update(&self, function: &Part, key: &Symbolic, value: &Symbolic) -> Part {
        let updated =
            |argument: &Symbolic, old: &Symbolic| self.merge(self.equal(argument, key), value, old);
        match function {
            Part::Tuple(items) => Part::Tuple(
                items
                    .iter()
                    .zip(1..)
                    .map(|(old, index)| updated(&Formula::int(index).into(), old))
                    .collect(),
            ),
            Part::Record(fields) => {
                let mut fields = fields.clone();
                for (name, (_, old)) in &mut fields {
                    *old = updated(&Symbolic::string(name), old);
                }
                Part::Record(fields)
            }
            Part::Sequence(sequence) => Part::sequence(sequence.length, |index| {
                updated(&index.into(), &sequence.at(index))
            }),
            Part::Function(general) => self.function(general.domain.clone(), |_, argument| {
                updated(argument, &self.apply(function, argument))
            }),
            Part::Scalar(_) | Part::Unset | Part::Set(_) | Part::Opaque(_) => function.clone(),
        }
    }

    /// Returns `key :> value`.
    pub(crate) fn singleton_function(&self, key: Symbolic, value: Symbolic) -> Symbolic {
        match field_name(&key) {
            Some(name) => Symbolic::record([(&*name, value)]),
            None => self.function(self.enumeration([key]), |_, _| value).into(),
        }
    }

    /// Returns `first @@ second`.
    pub(crate) fn combine(&self, first: &Part, second: &Part) -> Part {
        let result = |key: &Symbolic| {
            self.merge(
                self.has_key(first, key),
                &self.apply(first, key),
                &self.apply(second, key),
            )
        };
        if let (Part::Record(one), Part::Record(other)) = (first, second) {
            let fields = one.keys().chain(other.keys()).map(|name| {
                let key = Symbolic::string(name);
                (
                    Rc::clone(name),
                    (
                        self.has_key(first, &key) | self.has_key(second, &key),
                        result(&key),
                    ),
                )
            });
            return Part::Record(fields.collect());
        }

        self.function(
            self.union(self.domain(first), self.domain(second)),
            |_, key| result(key),
        )
    }

    /// Returns the set of the function's results.
    pub(crate) fn range(&self, function: &Part) -> Set {
        self.image(&self.domain(function), |generator| {
            self.apply(function, &generator.element)
        })
    }
}

/// Returns the text of a string literal.
fn field_name(key: &Symbolic) -> Option<Rc<str>> {
    key.as_scalar()
        .filter(|term| term.sort() == Sort::Str)?
        .as_text()
}
