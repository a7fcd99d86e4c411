//! The encoding of a value as a tuple of terms, for quantified variables and the arguments of functions.
//!
//! Tuples and records are spread out. Any other collection is one *handle*. In the standard interpretation, a handle's
//! sort consists of exactly the values of its kind, and uninterpreted functions of the handle give their contents.
//! Every tuple decodes to a value, and each value has one *canonical* tuple, with fillers in the unused positions.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::unknown::guards;
use super::{Case, Context, Generator, Kind, Origin, Part, Shape, Symbolic};
use crate::smt::theory::Meaning;
use crate::smt::{Formula, Range, Sort};

/// Returns a fixed term of `sort`.
pub(super) fn filler(sort: Sort) -> Formula {
    match sort {
        Sort::Bool => false.into(),
        Sort::Int => Formula::int(0),
        Sort::Str | Sort::Model | Sort::Handle(_) => {
            let origin = Origin {
                name: "#filler".into(),
                arguments: Vec::new(),
                is_rigid: true,
            };
            origin.term(sort, Range::Any)
        }
    }
}

/// Replaces `terms` by fillers unless `is_used` holds.
fn mask(is_used: Formula, terms: &mut [Formula]) {
    for term in terms {
        *term = is_used.select(*term, filler(term.sort()));
    }
}

impl Context {
    /// Returns fresh variables, and the value of the plain `shape` that they encode.
    pub(crate) fn pattern(&self, shape: &Shape) -> (Vec<Formula>, Symbolic) {
        let mut variables = Vec::new();
        let value = self.decode(shape, &mut |sort| {
            let variable = Formula::fresh(sort);
            variables.push(variable);
            variable
        });
        (variables, value)
    }

    /// Returns the generator of all values of the plain `shape`, each from its canonical tuple.
    pub(crate) fn every(&self, shape: &Shape) -> Generator {
        let (variables, element) = self.pattern(shape);
        let (_, canonical) = self.flatten(&element, shape);
        let condition = Formula::all_equal(&variables, &canonical);
        Generator {
            variables,
            condition,
            element,
            pattern: Some(shape.clone()),
        }
    }

    fn decode(&self, shape: &Shape, next: &mut dyn FnMut(Sort) -> Formula) -> Symbolic {
        let tags: Vec<_> = (1..shape.0.len()).map(|_| next(Sort::Bool)).collect();

        let mut cases = Vec::new();
        for (kind, guard) in shape.0.iter().zip(guards(&tags)) {
            let mut handle = None;
            let part = match kind {
                Kind::Scalar(sort, _) => Part::Scalar(next(*sort)),
                Kind::Unset => Part::Unset,
                Kind::Opaque(reason) => Part::Opaque(Rc::clone(reason)),
                Kind::Tuple(items) => {
                    Part::Tuple(items.iter().map(|item| self.decode(item, next)).collect())
                }
                Kind::Record(shapes) => {
                    let mut fields = BTreeMap::new();
                    for (name, (is_required, shape)) in shapes {
                        let is_present = if *is_required {
                            true.into()
                        } else {
                            next(Sort::Bool)
                        };
                        fields.insert(Rc::clone(name), (is_present, self.decode(shape, next)));
                    }
                    Part::Record(fields)
                }
                Kind::Set { .. } | Kind::Sequence { .. } | Kind::Function { .. } => {
                    let sort = Sort::Handle(Shape::from(kind.clone()).id());
                    let arguments = vec![*handle.insert(next(sort))];
                    self.unknown_part(
                        kind,
                        &Origin {
                            name: "#contents".into(),
                            arguments,
                            is_rigid: true,
                        },
                    )
                }
            };
            cases.push(Case {
                guard,
                part,
                handle,
            });
        }
        Symbolic(cases.into())
    }

    /// Returns the condition under which `value` belongs to the plain `shape`, and its canonical tuple in that case.
    pub(crate) fn flatten(&self, value: &Symbolic, shape: &Shape) -> (Formula, Vec<Formula>) {
        let mut tags = Vec::new();
        let mut terms = Vec::new();
        let mut conditions = Vec::new();
        for kind in shape.0.iter() {
            let Some(case) = self.case(value, kind.class()) else {
                let (unused, _) = self.pattern(&kind.clone().into());
                tags.push(false.into());
                terms.extend(unused.iter().map(|term| filler(term.sort())));
                continue;
            };

            let (fits, mut case_terms) = self.flatten_case(case, kind);
            if shape.0.len() > 1 {
                mask(case.guard, &mut case_terms);
            }
            tags.push(case.guard);
            terms.extend(case_terms);
            conditions.push(case.guard.implies(fits));
        }

        for case in self.cases(value) {
            let class = case.part.class();
            if !shape.0.iter().any(|kind| kind.class() == class) {
                conditions.push(!case.guard);
            }
        }

        tags.pop();
        (Formula::all(conditions), [tags, terms].concat())
    }

    fn flatten_case(&self, case: &Case, kind: &Kind) -> (Formula, Vec<Formula>) {
        let entries: Vec<(Symbolic, bool, &Shape)> = match (kind, &case.part) {
            (_, Part::Scalar(term)) => return (true.into(), vec![*term]),
            (Kind::Scalar(..) | Kind::Unset | Kind::Opaque(_), _) => {
                return (true.into(), Vec::new());
            }
            (Kind::Set { .. } | Kind::Sequence { .. } | Kind::Function { .. }, _) => {
                return self.handle(case, kind);
            }
            (Kind::Tuple(items), _) => (1..)
                .zip(items)
                .map(|(index, shape)| (Formula::int(index).into(), true, shape))
                .collect(),
            (Kind::Record(fields), _) => fields
                .iter()
                .map(|(name, (is_required, shape))| (Symbolic::string(name), *is_required, shape))
                .collect(),
        };

        let has_no_other_key =
            if let (Kind::Tuple(items), Some(length)) = (kind, case.part.length()) {
                length.equals(Formula::count(items.len()))
            } else {
                let keys = self.enumeration(entries.iter().map(|(key, ..)| key.clone()));
                self.is_subset(&self.domain(&case.part), &keys)
            };

        let mut conditions = vec![has_no_other_key];
        let mut terms = Vec::new();
        for (key, is_required, shape) in entries {
            let is_present = self.has_key(&case.part, &key);
            let (fits, mut field_terms) = self.flatten(&self.apply(&case.part, &key), shape);
            if is_required {
                conditions.push(is_present & fits);
            } else {
                conditions.push(is_present.implies(fits));
                terms.push(is_present);
                mask(is_present, &mut field_terms);
            }
            terms.extend(field_terms);
        }
        (Formula::all(conditions), terms)
    }

    /// Returns the condition under which the collection belongs to `kind`, and its handle.
    fn handle(&self, case: &Case, kind: &Kind) -> (Formula, Vec<Formula>) {
        let shape = Shape::from(kind.clone());
        if let Some(known) = case
            .handle
            .filter(|handle| handle.sort() == Sort::Handle(shape.id()))
        {
            return (true.into(), vec![known]);
        }

        let (variables, contents) = self.pattern(&shape);
        let is_match = self.equal(&contents, &case.part.clone().into());
        let case_shape = Shape::from(self.kind(&case.part)).plain();
        if shape.join(&case_shape) == shape {
            return (
                true.into(),
                self.theory
                    .describe(Meaning::Unique, &variables, is_match)
                    .result(),
            );
        }

        let handle = self
            .theory
            .describe(Meaning::AtMostOne, &variables, is_match)
            .result();
        (is_match.replace(&variables, &handle), handle)
    }
}
