//! Union types: locations that hold values of different kinds, such as an integer or a record.
//!
//! In TLC, values of different kinds are never equal, so such a location can be a tagged union with one type per kind.
//! There is one exception: a function with string keys may equal a record. A location that holds both such functions
//! and records therefore represents the records as functions.

use std::collections::BTreeMap;

use super::solve::{Term, TypeId};

/// A broad category of TLA+ values, such as integers or sets. The categories can be told apart at run time, so a union
/// type has at most one member type for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum ValueKind {
    /// Arbitrary model values.
    Model,
    Bool,
    Int,
    /// The category of strings and model values, which inference calls *tags*.
    Tags,
    Set,
    /// Functions, including sequences and tuples.
    Function,
    Record,
    Opaque,
}

/// The alternatives of a union type, such as "an integer or a record". Each is keyed by its category of values, so a
/// union has at most one alternative per category.
pub(super) type KindMap = BTreeMap<ValueKind, TypeId>;

impl Term {
    /// Returns the category, such as integers or sets, to which all values of this type belong. Returns `None` for an
    /// unknown, union, operator or dynamic type.
    pub(super) fn kind(&self) -> Option<ValueKind> {
        match self {
            Term::Bool => Some(ValueKind::Bool),
            Term::Int => Some(ValueKind::Int),
            Term::Opaque(_) => Some(ValueKind::Opaque),
            Term::Tags(_) => Some(ValueKind::Tags),
            Term::Set(_) => Some(ValueKind::Set),
            Term::Seq(_) | Term::Tuple(_) | Term::Range(_) | Term::Function(..) => {
                Some(ValueKind::Function)
            }
            Term::Record(_) => Some(ValueKind::Record),
            Term::Free | Term::Link(_) | Term::Kinds(_) | Term::Operator(..) | Term::Dynamic => {
                None
            }
        }
    }
}
