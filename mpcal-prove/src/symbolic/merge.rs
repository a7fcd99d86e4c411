//! The conditional: one value that equals either of two, depending on a condition.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::{Case, Context, Generator, Part, Set, Symbolic};
use crate::smt::Formula;

type Fields = BTreeMap<Rc<str>, (Formula, Symbolic)>;

impl Context {
    /// Returns `IF condition THEN then ELSE otherwise`. An undefined branch is taken to equal the other.
    pub(crate) fn merge(
        &self,
        condition: Formula,
        then: &Symbolic,
        otherwise: &Symbolic,
    ) -> Symbolic {
        // No successful evaluation uses an undefined value. Its source has a check that fails under the branch's
        // condition, such as "the key or field is in the domain", and that check stays with the encoder. The undefined
        // entries that `merge_parts` passes here lie outside the domain of their branch.
        if then.is_undefined() {
            return otherwise.clone();
        }
        if otherwise.is_undefined() || condition.is_true() || then.is_same(otherwise) {
            return then.clone();
        }

        if condition.is_false() || otherwise.as_opaque().is_some() {
            return otherwise.clone();
        }
        if then.as_opaque().is_some() || then == otherwise {
            return then.clone();
        }

        let mut cases = Vec::new();
        for one in then.0.iter() {
            let Some(other) = self.case(otherwise, one.part.class()) else {
                cases.push(Case {
                    guard: condition & one.guard,
                    ..one.clone()
                });
                continue;
            };

            if let Some(boxed) = self.merge_boxes(condition, one, other) {
                cases.push(boxed);
                continue;
            }

            let handles = one
                .handle
                .zip(other.handle)
                .filter(|(one, other)| one.sort() == other.sort());
            cases.push(Case {
                guard: condition.select(one.guard, other.guard),
                part: self.merge_parts(condition, &one.part, &other.part),
                handle: handles.map(|(one, other)| condition.select(one, other)),
            });
        }

        for other in otherwise
            .0
            .iter()
            .filter(|other| self.case(then, other.part.class()).is_none())
        {
            cases.push(Case {
                guard: !condition & other.guard,
                ..other.clone()
            });
        }

        cases.sort_by_key(|case| case.part.class());
        Symbolic(cases.into())
    }

    /// Merges two parts of the same class.
    fn merge_parts(&self, condition: Formula, then: &Part, otherwise: &Part) -> Part {
        match (then, otherwise) {
            (Part::Scalar(one), Part::Scalar(other)) => {
                Part::Scalar(condition.select(*one, *other))
            }
            (Part::Set(one), Part::Set(other)) => Part::Set(self.merge_sets(condition, one, other)),
            (Part::Scalar(_) | Part::Set(_) | Part::Unset | Part::Opaque(_), _) => then.clone(),
            (Part::Tuple(one), Part::Tuple(other)) if one.len() == other.len() => Part::Tuple(
                one.iter()
                    .zip(other)
                    .map(|(one, other)| self.merge(condition, one, other))
                    .collect(),
            ),
            (Part::Record(one), Part::Record(other)) => self.merge_records(condition, one, other),
            (Part::Record(one), Part::Tuple(items)) if items.is_empty() => {
                self.merge_records(condition, one, &Fields::new())
            }
            (Part::Tuple(items), Part::Record(other)) if items.is_empty() => {
                self.merge_records(condition, &Fields::new(), other)
            }
            (Part::Tuple(_) | Part::Record(_) | Part::Sequence(_) | Part::Function(_), _) => {
                let result = |key: &Symbolic| {
                    self.merge(
                        condition,
                        &self.apply(then, key),
                        &self.apply(otherwise, key),
                    )
                };
                if let Some((one, other)) = then.length().zip(otherwise.length()) {
                    return Part::sequence(condition.select(one, other), |index| {
                        result(&index.into())
                    });
                }

                let domain =
                    self.merge_sets(condition, &self.domain(then), &self.domain(otherwise));
                self.function(domain, |_, key| result(key))
            }
        }
    }

    fn merge_records(&self, condition: Formula, then: &Fields, otherwise: &Fields) -> Part {
        let missing = (Formula::from(false), Symbolic::default());
        let mut fields = Fields::new();
        for name in then
            .keys()
            .chain(otherwise.keys().filter(|name| !then.contains_key(*name)))
        {
            let (is_in_one, one) = then.get(name).unwrap_or(&missing);
            let (is_in_other, other) = otherwise.get(name).unwrap_or(&missing);
            let is_present = condition.select(*is_in_one, *is_in_other);
            fields.insert(
                Rc::clone(name),
                (is_present, self.merge(condition, one, other)),
            );
        }
        Part::Record(fields)
    }

    fn merge_sets(&self, condition: Formula, then: &Set, otherwise: &Set) -> Set {
        let is_same_constant = || {
            self.constant_domain(then)
                .is_some_and(|domain| Some(domain) == self.constant_domain(otherwise))
        };
        if then == otherwise || is_same_constant() {
            return then.clone();
        }
        if let Some((one, other)) = then.bounds.zip(otherwise.bounds) {
            return self.interval(
                condition.select(one.0, other.0),
                condition.select(one.1, other.1),
            );
        }

        let is_finite = then.is_finite && otherwise.is_finite;
        let shape = self
            .element_shape(then)
            .join(&self.element_shape(otherwise));
        if self.bound.is_none()
            && shape.is_scalar()
            && !(then.is_explicit() && otherwise.is_explicit())
        {
            let mut all = self.every(&shape);
            all.condition = condition.select(
                self.contains(then, &all.element),
                self.contains(otherwise, &all.element),
            );
            return self.set([all], is_finite);
        }

        let mut generators = Vec::new();
        for (set, guard) in [(then, condition), (otherwise, !condition)] {
            generators.extend(set.generators.iter().map(|generator| Generator {
                condition: guard & generator.condition,
                ..generator.clone()
            }));
        }
        self.set(generators, is_finite)
    }
}
