//! The abstract values of the analysis: the parts of a value that may be instants.

use std::collections::BTreeMap;

use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Expr, ExprKind};

/// The length of the longest path. Only a value that contains itself grows beyond it.
const MAX_DEPTH: usize = 24;

/// The number of paths in one value. A value that contains itself in several parts reaches this limit first.
const MAX_PATHS: usize = 1_024;

/// A step from a value to a part of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Part {
    /// The entry of a record or function at this string.
    Field(Symbol),
    /// The entry of a tuple or function at this integer.
    Position(i64),
    /// The entry of a function, record or sequence at any key.
    Entry,
    /// An element of a set.
    Element,
    /// An element of a function's domain.
    Key,
}

impl Part {
    /// Returns the part that the index `key` selects.
    pub(super) fn at(key: &Expr) -> Self {
        if let ExprKind::Str(name) = key.kind {
            Self::Field(name)
        } else if let ExprKind::Int(position) = key.kind {
            Self::Position(position)
        } else {
            Self::Entry
        }
    }

    fn is_entry(self) -> bool {
        matches!(self, Self::Field(_) | Self::Position(_) | Self::Entry)
    }

    /// Returns `true` if both steps can lead to the same part.
    pub(super) fn overlaps(self, other: Self) -> bool {
        self == other
            || (self == Self::Entry && other.is_entry())
            || (other == Self::Entry && self.is_entry())
    }
}

/// An upper bound on the instants in a value. The default describes a value without integers, such as `Nil`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Taint {
    /// The path to each part that may be an instant, with a read of the clock that the instant can come from.
    instants: BTreeMap<Vec<Part>, Span>,
    /// `true` if the value or any part of it may be an integer. An instant is one.
    has_integer: bool,
}

impl Taint {
    /// Returns the taint of any value that has no instant.
    pub(super) fn clean() -> Self {
        Self {
            instants: BTreeMap::new(),
            has_integer: true,
        }
    }

    /// Returns the taint of the instant that is read at `origin`.
    pub(super) fn instant(origin: Span) -> Self {
        Self {
            instants: BTreeMap::from([(Vec::new(), origin)]),
            has_integer: true,
        }
    }

    pub(super) fn has_instant(&self) -> bool {
        !self.instants.is_empty()
    }

    pub(super) fn has_integer(&self) -> bool {
        self.has_integer
    }

    /// Returns the path and the origin of each instant.
    pub(super) fn instants(&self) -> impl Iterator<Item = (&[Part], Span)> {
        let instants = self.instants.iter();
        instants.map(|(path, origin)| (&path[..], *origin))
    }

    /// Returns `true` if the taint belongs to a value that contains itself, and so would grow forever.
    pub(super) fn is_unbounded(&self) -> bool {
        self.instants.len() > MAX_PATHS || self.instants.keys().any(|path| path.len() > MAX_DEPTH)
    }

    /// Extends the bound to the values of `other`. Returns `true` if it has grown.
    pub(super) fn absorb(&mut self, other: Self) -> bool {
        let before = (self.instants.len(), self.has_integer);
        for (path, origin) in other.instants {
            self.instants.entry(path).or_insert(origin);
        }
        self.has_integer |= other.has_integer;
        before != (self.instants.len(), self.has_integer)
    }

    /// Returns the least upper bound of both taints.
    pub(super) fn join(mut self, other: Self) -> Self {
        self.absorb(other);
        self
    }

    /// Returns the taint of a part of the value.
    pub(super) fn part(&self, part: Part) -> Self {
        let inner = self.instants.iter().filter_map(|(path, origin)| {
            let (first, rest) = path.split_first()?;
            first.overlaps(part).then(|| (rest.to_vec(), *origin))
        });
        Self {
            instants: inner.collect(),
            // The flag does not cover keys, which would keep `[k \in Keys |-> Nil]` from being compared.
            has_integer: self.has_integer || part == Part::Key,
        }
    }

    /// Returns the taint of the part at the end of `path`.
    pub(super) fn part_at(&self, path: &[Part]) -> Self {
        let parts = path.iter();
        parts.fold(self.clone(), |outer, part| outer.part(*part))
    }

    /// Returns the taint of a value that has this one at the end of `path`.
    pub(super) fn inside(self, path: &[Part]) -> Self {
        let instants = self.instants.into_iter();
        Self {
            instants: instants
                .map(|(inner, origin)| ([path, &inner].concat(), origin))
                .collect(),
            has_integer: self.has_integer,
        }
    }

    /// Returns the taint of a sequence that has the items of this one at any positions.
    pub(super) fn reordered(&self) -> Self {
        self.part(Part::Entry).inside(&[Part::Entry])
    }

    /// Returns the taint of the value after `EXCEPT` has put `new` at the end of `path`.
    pub(super) fn except(mut self, path: &[Part], new: Self) -> Self {
        // A computed key leaves the other entries as they are, so only a literal path removes an instant.
        if !path.contains(&Part::Entry) {
            self.instants.retain(|known, _| !known.starts_with(path));
        }
        self.join(new.inside(path))
    }
}

impl FromIterator<Self> for Taint {
    fn from_iter<I: IntoIterator<Item = Self>>(taints: I) -> Self {
        taints.into_iter().fold(Self::default(), Self::join)
    }
}
