//! The most general value of a shape, which is made of uninterpreted functions.

use std::rc::Rc;

use super::{Case, Context, Function, Generator, Kind, Part, Set, Shape, Symbolic};
use crate::smt::{Formula, Range, Sort, Symbol};

/// The common prefix of the names of a value's functions, and the arguments that they all take.
#[derive(Clone)]
pub(crate) struct Origin {
    pub(crate) name: String,
    pub(crate) arguments: Vec<Formula>,
    pub(crate) is_rigid: bool,
}

impl Origin {
    fn child(&self, suffix: &str, more: &[Formula]) -> Self {
        Self {
            name: format!("{}.{suffix}", self.name),
            arguments: [&self.arguments, more].concat(),
            is_rigid: self.is_rigid,
        }
    }

    pub(super) fn term(&self, sort: Sort, range: Range) -> Formula {
        let symbol = Symbol {
            name: self.name.clone(),
            range,
            is_rigid: self.is_rigid,
            definition: None,
        };
        Formula::apply(symbol, &self.arguments, sort)
    }

    fn flag(&self, suffix: &str, more: &[Formula]) -> Formula {
        self.child(suffix, more).term(Sort::Bool, Range::Any)
    }
}

/// Returns exclusive and exhaustive guards: the first tag that holds selects its case, and the last case has no tag.
pub(super) fn guards(tags: &[Formula]) -> Vec<Formula> {
    let mut is_open = Formula::from(true);
    let mut guards = Vec::new();
    for tag in tags {
        guards.push(is_open & *tag);
        is_open = is_open & !*tag;
    }
    guards.push(is_open);
    guards
}

impl Context {
    /// Returns a value that can be any value of `shape`, independently for each tuple of the origin's arguments.
    pub(crate) fn unknown(&self, shape: &Shape, origin: &Origin) -> Symbolic {
        let tags: Vec<_> = (1..shape.0.len())
            .map(|index| origin.flag(&format!("case{index}"), &[]))
            .collect();
        let cases = shape.0.iter().zip(guards(&tags));
        Symbolic(
            cases
                .map(|(kind, guard)| {
                    if self.bound.is_none() && kind.is_boxed() {
                        return self.unknown_box(guard, kind, origin);
                    }
                    Case {
                        guard,
                        part: self.unknown_part(kind, origin),
                        handle: None,
                    }
                })
                .collect(),
        )
    }

    pub(super) fn unknown_part(&self, kind: &Kind, origin: &Origin) -> Part {
        match kind {
            Kind::Scalar(sort, range) => Part::Scalar(origin.term(*sort, range.clone())),
            Kind::Unset => Part::Unset,
            Kind::Opaque(reason) => Part::Opaque(Rc::clone(reason)),
            Kind::Set { element, is_finite } => {
                Part::Set(self.unknown_set(element, *is_finite, origin))
            }
            Kind::Tuple(items) => {
                let item = |(index, shape): (usize, _)| {
                    self.unknown(shape, &origin.child(&index.to_string(), &[]))
                };
                Part::Tuple(items.iter().enumerate().map(item).collect())
            }
            Kind::Record(fields) => {
                let fields = fields.iter().map(|(name, (is_required, shape))| {
                    let origin = origin.child(&format!("{name:?}"), &[]);
                    let is_present = Formula::from(*is_required) | origin.flag("present", &[]);
                    (Rc::clone(name), (is_present, self.unknown(shape, &origin)))
                });
                Part::Record(fields.collect())
            }
            Kind::Sequence { item, length } => {
                let length = length.unwrap_or_else(|| self.unknown_length(origin));
                Part::sequence(length, |index| {
                    self.unknown(item, &origin.child("at", &[index]))
                })
            }
            Kind::Function { key, result, .. } if key.is_empty() || result.is_empty() => {
                Part::Tuple(Vec::new())
            }
            Kind::Function {
                key,
                is_finite,
                result,
                domain,
            } => {
                let domain = match domain {
                    Some(constant) => constant.set.clone(),
                    None => self.unknown_set(key, *is_finite, &origin.child("domain", &[])),
                };
                let (variables, _) = self.pattern(key);
                let result = self.unknown(result, &origin.child("at", &variables));
                Part::Function(Function {
                    domain,
                    key: key.clone(),
                    variables,
                    result,
                })
            }
        }
    }

    fn unknown_length(&self, origin: &Origin) -> Formula {
        let Some(bound) = self.bound else {
            return origin.child("length", &[]).term(Sort::Int, Range::Natural);
        };

        (0..bound)
            .rev()
            .fold(Formula::count(bound), |longer, length| {
                origin
                    .flag(&format!("longer{length}"), &[])
                    .select(longer, Formula::count(length))
            })
    }

    fn unknown_set(&self, shape: &Shape, is_finite: bool, origin: &Origin) -> Set {
        if let Some(bound) = self.bound {
            let count = if shape.is_scalar() {
                bound
            } else {
                2 * bound - 1
            };
            let slots = (0..count).map(|index| {
                let origin = origin.child(&format!("slot{index}"), &[]);
                Generator::single(origin.flag("used", &[]), self.unknown(shape, &origin))
            });
            return self.set(slots, true);
        }

        // Cached proofs may rely on finiteness, so it is part of the name.
        let name = if is_finite { "has" } else { "holds" };
        let mut generator = self.every(shape);
        generator.condition = origin.flag(name, &generator.variables) & generator.condition;
        self.set([generator], is_finite)
    }
}
