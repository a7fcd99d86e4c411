//! Union types: locations that hold values of different kinds, such as an integer or a record.
//!
//! In TLC, values of different kinds are never equal, so such a location can be a tagged union with one type per kind.
//! There is one exception: a function with string keys may equal a record. A location that holds both such functions
//! and records therefore gets the dynamic type.

use std::collections::BTreeMap;

use super::solve::{Solver, Term, TypeId};

/// A broad category of TLA+ values, such as integers or sets. The categories can be told apart at run time, so a union
/// type has at most one member type for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum ValueKind {
    /// Arbitrary model values, which only edition 2 keeps apart from strings.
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

impl Solver {
    /// Widens the type `place` to a union, so that it can also hold values of the type `from`. For example, an integer
    /// variable that is assigned a record becomes "an integer or a record".
    ///
    /// This handles two types of different kinds, and types that are already unions.
    pub(super) fn flow_into_kinds(&mut self, place: TypeId, from: TypeId) {
        if self.is_pinned(place) {
            return;
        }
        let Some(mut kinds) = self.kinds_of(place) else {
            return self.widen(place);
        };
        let old_count = kinds.len();
        let others = match self.get(from) {
            Term::Kinds(others) => others.values().copied().collect(),
            _ => vec![from],
        };
        for other in others {
            match self.get(other).kind() {
                Some(kind) if kinds.contains_key(&kind) => self.flow_into(kinds[&kind], other),
                Some(kind) if !self.occurs(self.find(place), other, 0) => {
                    let copy = self.copy(other, 0);
                    kinds.insert(kind, copy);
                }
                _ => return self.widen(place),
            }
        }
        // A nested flow may have widened this location in the meantime.
        if matches!(self.get(place), Term::Dynamic) {
            return;
        }
        if kinds.len() > old_count || !matches!(self.get(place), Term::Kinds(_)) {
            self.set(place, Term::Kinds(kinds.clone()));
        }
        if self.is_ambiguous(&kinds) {
            self.widen(place);
        }
    }

    fn kinds_of(&mut self, place: TypeId) -> Option<KindMap> {
        match self.get(place).clone() {
            Term::Kinds(kinds) => Some(kinds),
            term => {
                let kind = term.kind()?;
                Some(KindMap::from([(kind, self.term(term))]))
            }
        }
    }

    /// Returns `true` if the alternatives of the union `kinds` may overlap, so that a Rust enum could represent one
    /// value in two ways. For example, a record is also a function with string keys. Such a union gets the dynamic type
    /// instead of an enum.
    fn is_ambiguous(&self, kinds: &KindMap) -> bool {
        let dynamic = |t: &TypeId| matches!(self.get(*t), Term::Dynamic);
        let has_text =
            |t: TypeId| matches!(self.get(t), Term::Tags(_) | Term::Dynamic | Term::Kinds(_));
        let by_text = |t: &TypeId| matches!(self.get(*t), Term::Function(k, _) if has_text(*k));
        // Model values belong in an optional type around the union, so that each value has one representation.
        let has_models = |t: &TypeId| match self.get(*t) {
            Term::Tags(row) => !self.tags[self.find_tag_row(*row)].split().0.is_empty(),
            _ => false,
        };
        kinds.values().any(|t| dynamic(t) || has_models(t))
            || kinds.contains_key(&ValueKind::Record)
                && kinds.get(&ValueKind::Function).is_some_and(by_text)
    }

    /// Selects one member type of the union `t`. `candidates` lists the acceptable kinds of value in order of
    /// preference. Returns `t` itself if it is not a union, or has no member of an acceptable kind.
    pub(super) fn first_kind(&self, t: TypeId, candidates: &[ValueKind]) -> TypeId {
        let Term::Kinds(kinds) = self.get(t) else {
            return t;
        };
        candidates
            .iter()
            .find_map(|kind| kinds.get(kind))
            .copied()
            .unwrap_or(t)
    }

    /// Selects the only member type of the union `t` whose kind is listed in `candidates`. Returns `t` itself if it is
    /// not a union, or if no member or several members match.
    pub(super) fn only_kind(&self, t: TypeId, candidates: &[ValueKind]) -> TypeId {
        let Term::Kinds(kinds) = self.get(t) else {
            return t;
        };
        let mut found = candidates.iter().filter_map(|kind| kinds.get(kind));
        match (found.next(), found.next()) {
            (Some(only), None) => *only,
            _ => t,
        }
    }
}
