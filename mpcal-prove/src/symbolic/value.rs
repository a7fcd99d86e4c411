//! [`Symbolic`], the representation of a value, with its constructors and traversals.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::cases::Cases;
use super::{Context, Shape, Unsupported};
use crate::smt::{Formula, Sort, Substitution};

/// A TLA+ value, as a list of cases in the order of their [classes](Class).
///
/// The value without cases is *undefined*. It results from an evaluation that always fails, and no collection contains it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Symbolic(pub(super) Cases);

/// The form that a value has if `guard` holds.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Case {
    pub(crate) guard: Formula,
    pub(crate) part: Part,
    /// A single term that denotes the collection, if one is known.
    pub(crate) handle: Option<Formula>,
}

/// A group of values. Values of different classes are unequal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    Scalar(Sort),
    Unset,
    Set,
    Function,
    Opaque,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Part {
    Scalar(Formula),
    /// The model value `defaultInitValue`.
    Unset,
    Set(Set),
    Tuple(Vec<Symbolic>),
    /// The fields, each with the condition under which the record has it.
    Record(BTreeMap<Rc<str>, (Formula, Symbolic)>),
    Sequence(Sequence),
    Function(Function),
    /// A value about which nothing is known. It is the only case of its value, and is in no set.
    Opaque(Rc<Unsupported>),
}

/// The union of the values that some generators produce.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Set {
    pub(crate) generators: Vec<Generator>,
    /// `true` if the set is known to be finite.
    pub(crate) is_finite: bool,
    /// The bounds of the set, if it is known to be an interval.
    pub(crate) bounds: Option<(Formula, Formula)>,
}

/// The values of `element` for all values of `variables` that satisfy `condition`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Generator {
    pub(crate) variables: Vec<Formula>,
    pub(crate) condition: Formula,
    pub(crate) element: Symbolic,
    /// The shape whose [pattern](Context::pattern) `variables` and `element` are, if any.
    pub(crate) pattern: Option<Shape>,
}

/// A function on `1..length` that maps the variable `index` to `item`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sequence {
    pub(crate) length: Formula,
    pub(super) index: Formula,
    pub(super) item: Symbolic,
}

/// A function that maps the [pattern](Context::pattern) of the shape `key` to `result`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Function {
    pub(crate) domain: Set,
    pub(super) key: Shape,
    pub(super) variables: Vec<Formula>,
    pub(super) result: Symbolic,
}

type TermMap = Rc<dyn Fn(Formula) -> Formula>;

impl Case {
    /// Returns the handle of a boxed record, which determines all of its contents.
    pub(super) fn boxed(&self) -> Option<Formula> {
        self.handle.filter(|_| matches!(self.part, Part::Record(_)))
    }
}

impl Part {
    pub(super) fn class(&self) -> Class {
        match self {
            Self::Scalar(term) => Class::Scalar(term.sort()),
            Self::Unset => Class::Unset,
            Self::Set(_) => Class::Set,
            Self::Tuple(_) | Self::Record(_) | Self::Sequence(_) | Self::Function(_) => {
                Class::Function
            }
            Self::Opaque(_) => Class::Opaque,
        }
    }

    fn map(&self, map: &TermMap) -> Self {
        match self {
            Self::Scalar(term) => Self::Scalar(map(*term)),
            Self::Unset | Self::Opaque(_) => self.clone(),
            Self::Set(set) => Self::Set(set.map(map)),
            Self::Tuple(items) => Self::Tuple(items.iter().map(|item| item.map(map)).collect()),
            Self::Record(fields) => {
                let mut mapped = BTreeMap::new();
                for (name, (is_present, value)) in fields {
                    let is_present = map(*is_present);
                    if !is_present.is_false() {
                        mapped.insert(Rc::clone(name), (is_present, value.map(map)));
                    }
                }
                Self::Record(mapped)
            }
            Self::Sequence(sequence) => Self::Sequence(Sequence {
                length: map(sequence.length),
                index: sequence.index,
                item: sequence.item.map(map),
            }),
            Self::Function(function) => Self::Function(Function {
                domain: function.domain.map(map),
                key: function.key.clone(),
                variables: function.variables.clone(),
                result: function.result.map(map),
            }),
        }
    }

    /// Returns the terms of the part, other than those of its children.
    fn terms(&self) -> Vec<Formula> {
        match self {
            Self::Scalar(term) => vec![*term],
            Self::Unset | Self::Opaque(_) | Self::Tuple(_) => Vec::new(),
            Self::Record(fields) => fields.values().map(|(is_present, _)| *is_present).collect(),
            Self::Sequence(sequence) => vec![sequence.length],
            Self::Set(set) | Self::Function(Function { domain: set, .. }) => {
                let bounds = set.bounds.into_iter().flat_map(<[_; 2]>::from);
                set.generators
                    .iter()
                    .map(|generator| generator.condition)
                    .chain(bounds)
                    .collect()
            }
        }
    }

    /// Returns the values directly inside the part, each with the variables that the part binds for it.
    fn children(&self) -> Vec<(&[Formula], &Symbolic)> {
        match self {
            Self::Scalar(_) | Self::Unset | Self::Opaque(_) => Vec::new(),
            Self::Set(set) => set.children().collect(),
            Self::Tuple(items) => items.iter().map(|item| (&[][..], item)).collect(),
            Self::Record(fields) => fields.values().map(|(_, value)| (&[][..], value)).collect(),
            Self::Sequence(sequence) => {
                vec![(std::slice::from_ref(&sequence.index), &sequence.item)]
            }
            Self::Function(function) => function
                .domain
                .children()
                .chain([(&function.variables[..], &function.result)])
                .collect(),
        }
    }
}

impl Set {
    fn children(&self) -> impl Iterator<Item = (&[Formula], &Symbolic)> {
        self.generators
            .iter()
            .map(|generator| (&generator.variables[..], &generator.element))
    }

    fn map(&self, map: &TermMap) -> Self {
        let mut generators = Vec::new();
        for generator in &self.generators {
            let condition = map(generator.condition);
            if !condition.is_false() {
                generators.push(Generator {
                    condition,
                    element: generator.element.map(map),
                    ..generator.clone()
                });
            }
        }

        let bounds = self.bounds.map(|(low, high)| (map(low), map(high)));
        Self {
            generators,
            is_finite: self.is_finite,
            bounds,
        }
    }
}

impl From<Part> for Symbolic {
    fn from(part: Part) -> Self {
        let case = Case {
            guard: true.into(),
            part,
            handle: None,
        };
        Self(vec![case].into())
    }
}

impl From<Formula> for Symbolic {
    fn from(term: Formula) -> Self {
        Part::Scalar(term).into()
    }
}

impl From<Set> for Symbolic {
    fn from(set: Set) -> Self {
        Part::Set(set).into()
    }
}

impl Symbolic {
    pub(crate) fn string(text: &str) -> Self {
        Formula::text(text, Sort::Str).into()
    }

    pub(crate) fn tuple(items: Vec<Self>) -> Self {
        if items.iter().any(Self::is_undefined) {
            return Self::default();
        }
        Part::Tuple(items).into()
    }

    pub(crate) fn record<'n>(fields: impl IntoIterator<Item = (&'n str, Self)>) -> Self {
        let defined = fields
            .into_iter()
            .filter(|(_, value)| !value.is_undefined());
        Part::Record(
            defined
                .map(|(name, value)| (name.into(), (true.into(), value)))
                .collect(),
        )
        .into()
    }

    pub(crate) fn is_undefined(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` if one of the two values is a clone of the other.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.0.is_same(&other.0)
    }

    /// Returns the part of a value that has a single case.
    pub(crate) fn only(&self) -> Option<&Part> {
        let [case] = &*self.0 else {
            return None;
        };
        Some(&case.part)
    }

    pub(crate) fn as_scalar(&self) -> Option<Formula> {
        let Part::Scalar(term) = self.only()? else {
            return None;
        };
        Some(*term)
    }

    pub(crate) fn as_opaque(&self) -> Option<Rc<Unsupported>> {
        let Part::Opaque(reason) = self.only()? else {
            return None;
        };
        Some(Rc::clone(reason))
    }

    /// Returns the reason of an opaque value at any depth.
    pub(crate) fn find_opaque(&self) -> Option<Rc<Unsupported>> {
        let mut children = self.0.iter().flat_map(|case| case.part.children());
        self.as_opaque()
            .or_else(|| children.find_map(|(_, child)| child.find_opaque()))
    }

    /// Applies `map` to the terms of each part when that part is first inspected.
    fn map(&self, map: &TermMap) -> Self {
        let original = self.clone();
        let map = Rc::clone(map);

        Self(Cases::lazy(move || {
            let mut cases = Vec::new();
            for case in original.0.iter() {
                let guard = map(case.guard);
                if !guard.is_false() {
                    cases.push(Case {
                        guard,
                        part: case.part.map(&map),
                        handle: case.handle.map(&*map),
                    });
                }
            }
            cases
        }))
    }

    pub(crate) fn replace(&self, variables: &[Formula], values: &[Formula]) -> Self {
        if variables.is_empty() {
            return self.clone();
        }
        let substitution = RefCell::new(Substitution::new(variables, values));
        let map: TermMap = Rc::new(move |term| substitution.borrow_mut().apply(term));
        self.map(&map)
    }

    /// Returns the free variables, and `true` if the value does not depend on the state.
    pub(crate) fn dependencies(&self) -> (Vec<Formula>, bool) {
        let mut terms = Vec::new();
        let mut bound = Vec::new();
        let mut pending = vec![self];
        while let Some(value) = pending.pop() {
            for case in value.0.iter() {
                terms.push(case.guard);
                terms.extend(case.handle);
                if case.boxed().is_some() {
                    continue;
                }

                terms.extend(case.part.terms());
                for (variables, child) in case.part.children() {
                    bound.extend_from_slice(variables);
                    pending.push(child);
                }
            }
        }

        let mut free = Vec::new();
        let mut is_rigid = true;
        for node in terms.into_iter().map(Formula::node) {
            is_rigid &= node.is_rigid;
            for variable in &node.variables {
                if !free.contains(variable) && !bound.contains(variable) {
                    free.push(*variable);
                }
            }
        }
        (free, is_rigid)
    }

    /// Returns `true` if the value depends on neither the state nor a variable.
    pub(crate) fn is_constant(&self) -> bool {
        let (free, is_rigid) = self.dependencies();
        is_rigid && free.is_empty()
    }
}

impl Context {
    pub(super) fn case<'v>(&self, value: &'v Symbolic, class: Class) -> Option<&'v Case> {
        self.cases(value)
            .iter()
            .find(|case| case.part.class() == class)
    }

    /// Returns the condition under which `value` is a scalar of `sort`, and that scalar.
    pub(crate) fn scalar(&self, value: &Symbolic, sort: Sort) -> (Formula, Formula) {
        if let Some(Case {
            guard,
            part: Part::Scalar(term),
            ..
        }) = self.case(value, Class::Scalar(sort))
        {
            return (*guard, *term);
        }
        (false.into(), super::flat::filler(sort))
    }

    /// Returns the condition under which `value` is a set, and that set.
    pub(crate) fn as_set(&self, value: &Symbolic) -> (Formula, Set) {
        if let Some(Case {
            guard,
            part: Part::Set(set),
            ..
        }) = self.case(value, Class::Set)
        {
            return (*guard, set.clone());
        }
        (false.into(), self.enumeration([]))
    }

    /// Returns the condition under which `value` is a function of any form, and that function.
    pub(crate) fn as_function(&self, value: &Symbolic) -> (Formula, Part) {
        match self.case(value, Class::Function) {
            Some(case) => (case.guard, case.part.clone()),
            None => (false.into(), Part::Tuple(Vec::new())),
        }
    }
}
