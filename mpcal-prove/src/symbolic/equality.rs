//! Extensional equality. Functions are compared only within their domains.

use super::value::Class;
use super::{Case, Context, Part, Set, Symbolic};
use crate::smt::{Formula, Sort, is_arena_full};

/// Returns `true` if TLC compares values of the two classes without an error.
fn is_comparable(one: Class, other: Class) -> bool {
    let is_model = |class| matches!(class, Class::Unset | Class::Scalar(Sort::Model));
    one == other || is_model(one) || is_model(other)
}

impl Context {
    /// Returns the condition under which the two values, apart from their contents, can be compared.
    pub(crate) fn are_comparable(&self, left: &Symbolic, right: &Symbolic) -> Formula {
        let mut conflicts = Vec::new();
        for one in self.cases(left) {
            let others = self
                .cases(right)
                .iter()
                .filter(|other| !is_comparable(one.part.class(), other.part.class()));
            conflicts.extend(others.map(|other| one.guard & other.guard));
        }
        !Formula::any(conflicts)
    }

    pub(crate) fn equal(&self, left: &Symbolic, right: &Symbolic) -> Formula {
        // Two opaque values with the same reason look alike, but may differ.
        if left == right && left.find_opaque().is_none() {
            return true.into();
        }

        if is_arena_full() {
            self.reject_size();
            return false.into();
        }

        let mut matches = Vec::new();
        for one in self.cases(left) {
            for other in self.cases(right) {
                if one.part.class() == other.part.class() {
                    matches.push(one.guard & other.guard & self.equal_cases(one, other));
                }
            }
        }
        Formula::any(matches)
    }

    pub(crate) fn equal_sets(&self, one: &Set, other: &Set) -> Formula {
        self.is_subset(one, other) & self.is_subset(other, one)
    }

    fn equal_cases(&self, left: &Case, right: &Case) -> Formula {
        match left.boxed().zip(right.boxed()) {
            Some((one, other)) if one.sort() == other.sort() => one.equals(other),
            _ => self.equal_parts(&left.part, &right.part),
        }
    }

    /// Compares two parts of the same class.
    fn equal_parts(&self, left: &Part, right: &Part) -> Formula {
        match (left, right) {
            (Part::Scalar(one), Part::Scalar(other)) => one.equals(*other),
            (Part::Set(one), Part::Set(other)) => self.equal_sets(one, other),
            (Part::Scalar(_) | Part::Set(_) | Part::Unset | Part::Opaque(_), _) => true.into(),
            // An explicit domain needs no quantifier.
            (Part::Sequence(_) | Part::Function(_), Part::Tuple(_) | Part::Record(_)) => {
                self.equal_parts(right, left)
            }
            (Part::Tuple(_) | Part::Record(_) | Part::Sequence(_) | Part::Function(_), _) => {
                let domain = self.domain(left);
                let has_same_keys = match left.length().zip(right.length()) {
                    Some((one, other)) => one.equals(other),
                    None => self.equal_sets(&domain, &self.domain(right)),
                };
                if has_same_keys.is_false() {
                    return has_same_keys;
                }

                has_same_keys
                    & domain.all(|key| self.equal(&self.apply(left, key), &self.apply(right, key)))
            }
        }
    }
}
