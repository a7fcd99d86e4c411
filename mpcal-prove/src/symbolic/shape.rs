//! [`Shape`], the type of a symbolic value.
//!
//! A shape denotes a set of TLA+ values. [`Context::shape`] contains every value that its argument can have, and a
//! [join](Shape::join) contains both operands. The variables' shapes are a fixed point of these two operations, and so
//! are an invariant by construction.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::value::Class;
use super::{Case, Context, Part, Set, Symbolic, Unsupported};
use crate::smt::{Formula, Range, Sort, digest};

/// The smallest number of kinds in a [boxed](Kind::is_boxed) record.
const MIN_BOXED: usize = 48;

/// A union of kinds, in the order of their classes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Shape(pub(super) Rc<[Kind]>);

/// The type of a [`Part`].
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Kind {
    Scalar(Sort, Range),
    Unset,
    Set {
        element: Shape,
        is_finite: bool,
    },
    Tuple(Vec<Shape>),
    /// The fields, each with `true` if every record has it.
    Record(BTreeMap<Rc<str>, (bool, Shape)>),
    /// A sequence, whose length may be a known constant.
    Sequence {
        item: Shape,
        length: Option<Formula>,
    },
    /// A function, whose domain may be a known constant.
    Function {
        key: Shape,
        is_finite: bool,
        result: Shape,
        domain: Option<Domain>,
    },
    Opaque(Rc<Unsupported>),
}

/// A constant set, with a canonical form of its membership test.
#[derive(Clone, Debug)]
pub(crate) struct Domain {
    pub(super) set: Set,
    signature: (Shape, Formula),
}

impl PartialEq for Domain {
    fn eq(&self, other: &Self) -> bool {
        self.signature == other.signature
    }
}

impl From<Kind> for Shape {
    fn from(kind: Kind) -> Self {
        Self(Rc::new([kind]))
    }
}

impl From<Sort> for Shape {
    fn from(sort: Sort) -> Self {
        Kind::Scalar(sort, Range::Any).into()
    }
}

impl FromIterator<Shape> for Shape {
    fn from_iter<I: IntoIterator<Item = Self>>(shapes: I) -> Self {
        shapes
            .into_iter()
            .fold(Self::default(), |all, shape| all.join(&shape))
    }
}

impl Kind {
    pub(super) fn class(&self) -> Class {
        match self {
            Self::Scalar(sort, _) => Class::Scalar(*sort),
            Self::Unset => Class::Unset,
            Self::Set { .. } => Class::Set,
            Self::Tuple(_) | Self::Record(_) | Self::Sequence { .. } | Self::Function { .. } => {
                Class::Function
            }
            Self::Opaque(_) => Class::Opaque,
        }
    }

    /// Returns `true` for an innermost large record. Its unknown values have a handle, so that comparing two of them
    /// takes one equation.
    pub(super) fn is_boxed(&self) -> bool {
        self.is_large_record()
            && !self.has_part(&|kind| matches!(kind, Self::Opaque(_)) || kind.is_large_record())
    }

    fn is_large_record(&self) -> bool {
        matches!(self, Self::Record(_)) && Shape::from(self.clone()).measure().0 >= MIN_BOXED
    }

    fn has_part(&self, test: &dyn Fn(&Self) -> bool) -> bool {
        let has = |shape: &&mut Shape| shape.0.iter().any(|kind| test(kind) || kind.has_part(test));
        self.clone().results().iter().any(has)
    }

    /// Returns the keys of a function or the elements of a set, and `true` if they are finitely many.
    fn keys(&self) -> (Shape, bool) {
        match self {
            Self::Tuple(items) if items.is_empty() => (Shape::default(), true),
            Self::Tuple(_) | Self::Sequence { .. } => (Sort::Int.into(), true),
            Self::Record(_) => (Sort::Str.into(), true),
            Self::Function { key, is_finite, .. }
            | Self::Set {
                element: key,
                is_finite,
            } => (key.clone(), *is_finite),
            Self::Scalar(..) | Self::Unset | Self::Opaque(_) => (Shape::default(), true),
        }
    }

    /// Returns the shapes of the results of a function.
    fn results(&mut self) -> Vec<&mut Shape> {
        match self {
            Self::Tuple(items) => items.iter_mut().collect(),
            Self::Record(fields) => fields.values_mut().map(|(_, shape)| shape).collect(),
            Self::Sequence { item: result, .. } | Self::Function { result, .. } => vec![result],
            Self::Scalar(..) | Self::Unset | Self::Set { .. } | Self::Opaque(_) => Vec::new(),
        }
    }

    fn result(&self) -> Shape {
        self.clone()
            .results()
            .into_iter()
            .map(|shape| shape.clone())
            .collect()
    }

    /// Returns a kind that contains two kinds of the same class.
    fn join(&self, other: &Self) -> Self {
        let (own_keys, is_own_finite) = self.keys();
        let (other_keys, is_other_finite) = other.keys();
        let key = own_keys.join(&other_keys);
        let is_finite = is_own_finite && is_other_finite;
        let result = || self.result().join(&other.result());

        match (self, other) {
            (one, other) if one == other => one.clone(),
            (Self::Scalar(sort, Range::Strings(one)), Self::Scalar(_, Range::Strings(other))) => {
                Self::Scalar(*sort, Range::Strings(one | other))
            }
            (Self::Scalar(sort, _), _) => Self::Scalar(*sort, Range::Any),
            (Self::Unset | Self::Opaque(_), _) => self.clone(),
            (Self::Set { .. }, _) => Self::Set {
                element: key,
                is_finite,
            },
            (Self::Tuple(one), Self::Tuple(other)) if one.len() == other.len() => Self::Tuple(
                one.iter()
                    .zip(other)
                    .map(|(one, other)| one.join(other))
                    .collect(),
            ),
            (Self::Record(one), Self::Record(other)) => join_records(one, other),
            (Self::Record(fields), Self::Tuple(items))
            | (Self::Tuple(items), Self::Record(fields))
                if items.is_empty() =>
            {
                join_records(fields, &BTreeMap::new())
            }
            (Self::Sequence { length, .. }, Self::Sequence { length: other, .. })
                if length == other =>
            {
                Self::Sequence {
                    item: result(),
                    length: *length,
                }
            }
            (Self::Tuple(_) | Self::Sequence { .. }, Self::Tuple(_) | Self::Sequence { .. }) => {
                Self::Sequence {
                    item: result(),
                    length: None,
                }
            }
            (Self::Function { domain, .. }, Self::Function { domain: other, .. })
                if domain == other =>
            {
                Self::Function {
                    key,
                    is_finite,
                    result: result(),
                    domain: domain.clone(),
                }
            }
            (
                Self::Tuple(_) | Self::Record(_) | Self::Sequence { .. } | Self::Function { .. },
                _,
            ) => Self::Function {
                key,
                is_finite,
                result: result(),
                domain: None,
            },
        }
    }
}

fn join_records(
    one: &BTreeMap<Rc<str>, (bool, Shape)>,
    other: &BTreeMap<Rc<str>, (bool, Shape)>,
) -> Kind {
    let field = |name: &Rc<str>| {
        let (is_in_one, first) = one.get(name).cloned().unwrap_or_default();
        let (is_in_other, second) = other.get(name).cloned().unwrap_or_default();
        (
            Rc::clone(name),
            (is_in_one && is_in_other, first.join(&second)),
        )
    };
    Kind::Record(one.keys().chain(other.keys()).map(field).collect())
}

impl Shape {
    /// Returns a shape that contains both.
    pub(crate) fn join(&self, other: &Self) -> Self {
        if let Some(opaque) = [self, other]
            .into_iter()
            .find(|shape| matches!(*shape.0, [Kind::Opaque(_)]))
        {
            return opaque.clone();
        }

        let mut kinds = self.0.to_vec();
        for kind in other.0.iter() {
            match kinds.binary_search_by_key(&kind.class(), Kind::class) {
                Ok(index) => kinds[index] = kinds[index].join(kind),
                Err(index) => kinds.insert(index, kind.clone()),
            }
        }
        Self(kinds.into())
    }

    /// Returns the shape without ranges, lengths and domains. Keys and elements always have such *plain* shapes.
    pub(crate) fn plain(&self) -> Self {
        let mut kinds = self.0.to_vec();
        for kind in &mut kinds {
            match kind {
                Kind::Scalar(_, range) => *range = Range::Any,
                Kind::Sequence { length, .. } => *length = None,
                Kind::Function { domain, .. } => *domain = None,
                Kind::Unset
                | Kind::Set { .. }
                | Kind::Tuple(_)
                | Kind::Record(_)
                | Kind::Opaque(_) => {}
            }
            kind.results()
                .into_iter()
                .for_each(|shape| *shape = shape.plain());
        }
        Self(kinds.into())
    }

    /// Returns the number of kinds in the shape, and the weighted depth to which they are nested.
    pub(crate) fn measure(&self) -> (usize, usize) {
        let mut count = self.0.len();
        let mut depth = 0;
        for mut kind in self.0.iter().cloned() {
            // The size of an equation doubles with each level of sets.
            let weight = if kind.class() == Class::Set { 4 } else { 1 };
            let mut keys = kind.keys().0;
            for child in kind.results().into_iter().chain([&mut keys]) {
                let (inner_count, inner_depth) = child.measure();
                count += inner_count;
                depth = depth.max(inner_depth + weight);
            }
        }
        (count, depth)
    }

    /// Returns a number that identifies a plain shape.
    pub(super) fn id(&self) -> u64 {
        digest(format!("{self:?}")) as u64
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn is_scalar(&self) -> bool {
        matches!(*self.0, [Kind::Scalar(..)])
    }

    /// Returns `true` if the values consist of a bounded number of scalars.
    pub(crate) fn is_flat(&self) -> bool {
        self.0.iter().all(|kind| match kind {
            Kind::Scalar(..) | Kind::Unset => true,
            Kind::Tuple(items) => items.iter().all(Self::is_flat),
            Kind::Record(fields) => fields.values().all(|(_, shape)| shape.is_flat()),
            Kind::Set { .. } | Kind::Sequence { .. } | Kind::Function { .. } | Kind::Opaque(_) => {
                false
            }
        })
    }
}

impl Context {
    pub(crate) fn shape(&self, value: &Symbolic) -> Shape {
        let kind = |case: &Case| match case.boxed() {
            Some(handle) => self.boxes.kind(handle),
            None => self.kind(&case.part),
        };
        Shape(value.0.iter().map(kind).collect())
    }

    /// Returns the plain shape of the elements of `set`.
    pub(crate) fn element_shape(&self, set: &Set) -> Shape {
        let generators = set.generators.iter();
        generators
            .map(|generator| {
                generator
                    .pattern
                    .clone()
                    .unwrap_or_else(|| self.shape(&generator.element).plain())
            })
            .collect()
    }

    pub(super) fn kind(&self, part: &Part) -> Kind {
        match part {
            Part::Scalar(term) => Kind::Scalar(term.sort(), term.range()),
            Part::Unset => Kind::Unset,
            Part::Opaque(reason) => Kind::Opaque(Rc::clone(reason)),
            Part::Set(set) => Kind::Set {
                element: self.element_shape(set),
                is_finite: set.is_finite,
            },
            Part::Tuple(items) => Kind::Tuple(items.iter().map(|item| self.shape(item)).collect()),
            Part::Record(fields) => Kind::Record(
                fields
                    .iter()
                    .map(|(name, (is_present, value))| {
                        (Rc::clone(name), (is_present.is_true(), self.shape(value)))
                    })
                    .collect(),
            ),
            Part::Sequence(sequence) => Kind::Sequence {
                item: self.shape(&sequence.item),
                length: Some(sequence.length).filter(|length| length.is_constant()),
            },
            Part::Function(function) => Kind::Function {
                key: function.key.clone(),
                is_finite: function.domain.is_finite,
                result: self.shape(&function.result),
                domain: self.constant_domain(&function.domain),
            },
        }
    }

    /// Returns `set` as a [`Domain`], or `None` if it is not constant or its elements are not flat.
    pub(super) fn constant_domain(&self, set: &Set) -> Option<Domain> {
        let shape = self.element_shape(set);
        if !shape.is_flat() || !Symbolic::from(set.clone()).is_constant() {
            return None;
        }

        let (variables, element) = self.pattern(&shape);
        let test = self
            .contains(set, &element)
            .replace(&variables, &Formula::parameters_like(&variables));
        Some(Domain {
            set: set.clone(),
            signature: (shape, test),
        })
    }
}
