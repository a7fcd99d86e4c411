//! Sorts, which say how a permutation acts on the values of a term, in a union-find structure.
//!
//! Each sort has its own permutation of scalars, so the server 1 can be renamed while the term 1 stays. A set or function
//! is permuted by the sorts of its parts, and a part without a sort is left alone. One sort can describe scalars, sets and
//! functions at once, and may contain itself, so unification never fails.

use std::collections::BTreeMap;

use crate::spec::Location;
use crate::value::{Kind, ValueId};

/// An index into [`Sorts`]. The first sorts are those of the graph's nodes.
pub(super) type SortId = usize;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Child {
    Element,
    Key,
    /// The values of a function, except for those that have a field.
    Value,
    /// The value at the constant key with this id.
    Field(u32),
}

/// A use of a sort's values that tells some of them apart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Restriction {
    Arithmetic,
    /// A negation, after which a permutation must move `-n` along with `n`. Models often give a process the id `-n` if
    /// it serves the process `n`.
    Negation,
    /// A use as an index into a sequence.
    Position,
    /// A use as a sequence, which a string can be.
    Text,
    /// A comparison that separates the numbers below this one from the others.
    Threshold(i64),
    /// A constant key of a function.
    Key(u32),
    /// A dependence on the order of the values, which extends to all their parts.
    Order,
    /// A use by an operator without a signature, which extends to all parts.
    Operator,
    /// A quantifier around a temporal operator, whose instances a liveness check tells apart. It extends to all parts.
    Temporal,
}

impl Restriction {
    /// Returns `true` if this use forbids exchanging two scalars of the same kind.
    pub(super) fn separates(self, one: ValueId, other: ValueId) -> bool {
        match self {
            Self::Arithmetic | Self::Position => one.kind() == Kind::Integer,
            Self::Negation => [one, other].contains(&ValueId::index(0)),
            Self::Text => one.kind() == Kind::String,
            Self::Threshold(limit) => {
                (one.as_small() < Some(limit)) != (other.as_small() < Some(limit))
            }
            Self::Key(key) => key == one.0 || key == other.0,
            Self::Order | Self::Operator | Self::Temporal => true,
        }
    }

    /// Returns the predicate of a sentence whose subject is the offending expression.
    pub(super) fn describe(self) -> &'static str {
        match self {
            Self::Arithmetic | Self::Negation | Self::Threshold(_) => "uses them as numbers",
            Self::Position => "uses them as positions in a sequence",
            Self::Text => "uses them as text",
            Self::Key(_) => "singles some of them out",
            Self::Order => "depends on their order",
            Self::Operator => "may tell them apart",
            Self::Temporal => "has a temporal formula for each of them",
        }
    }
}

/// Returns the negation of a small integer.
pub(super) fn negated(value: ValueId) -> Option<ValueId> {
    ValueId::small(-value.as_small()?)
}

/// Returns the absolute value of a small integer, and any other value as it is.
pub(super) fn magnitude(value: ValueId) -> ValueId {
    negated(value)
        .filter(|negated| negated.as_small() > Some(0))
        .unwrap_or(value)
}

#[derive(Clone, Default)]
pub(super) struct Sort {
    pub(super) children: BTreeMap<Child, SortId>,
    /// The first term that imposes each restriction.
    pub(super) restrictions: BTreeMap<Restriction, Location>,
}

pub(super) struct Sorts {
    parents: Vec<SortId>,
    /// The data of each sort. Only a root has any.
    pub(super) data: Vec<Sort>,
}

impl Sorts {
    pub(super) fn new(count: usize) -> Self {
        Self {
            parents: (0..count).collect(),
            data: vec![Sort::default(); count],
        }
    }

    pub(super) fn fresh(&mut self) -> SortId {
        self.parents.push(self.data.len());
        self.data.push(Sort::default());
        self.data.len() - 1
    }

    pub(super) fn root(&self, mut sort: SortId) -> SortId {
        while self.parents[sort] != sort {
            sort = self.parents[sort];
        }
        sort
    }

    fn compress(&mut self, mut sort: SortId) -> SortId {
        let root = self.root(sort);
        while sort != root {
            sort = std::mem::replace(&mut self.parents[sort], root);
        }
        root
    }

    pub(super) fn unify(&mut self, one: SortId, other: SortId) {
        let mut pending = vec![(one, other)];
        while let Some((one, other)) = pending.pop() {
            let [one, other] = [one, other].map(|sort| self.compress(sort));
            if one == other {
                continue;
            }
            let root = one.min(other);
            self.parents[one.max(other)] = root;
            let absorbed = std::mem::take(&mut self.data[one.max(other)]);

            let merged = &mut self.data[root];
            for (restriction, location) in absorbed.restrictions {
                merged.restrictions.entry(restriction).or_insert(location);
            }
            for (child, sort) in absorbed.children {
                pending.push((*merged.children.entry(child).or_insert(sort), sort));
            }

            // A computed key can select any field.
            if let Some(value) = merged.children.get(&Child::Value) {
                pending.extend(
                    merged
                        .children
                        .range(Child::Field(0)..)
                        .map(|(_, field)| (*field, *value)),
                );
            }
        }
    }

    /// Returns the sort of a part, which is created if necessary.
    pub(super) fn child(&mut self, sort: SortId, child: Child) -> SortId {
        self.existing(sort, child).unwrap_or_else(|| {
            let whole = self.fresh();
            let part = self.add_child(whole, child);
            self.unify(sort, whole);
            part
        })
    }

    /// Returns the sort of a part like [`child`](Self::child), but unifies nothing. No term may select the new part.
    pub(super) fn add_child(&mut self, sort: SortId, child: Child) -> SortId {
        self.existing(sort, child).unwrap_or_else(|| {
            let root = self.root(sort);
            let part = self.fresh();
            self.data[root].children.insert(child, part);
            part
        })
    }

    pub(super) fn existing(&self, sort: SortId, child: Child) -> Option<SortId> {
        let part = self.data[self.root(sort)].children.get(&child)?;
        Some(self.root(*part))
    }

    /// Returns the sort of the value that a function has at `key`.
    pub(super) fn at_key(&self, sort: SortId, key: ValueId) -> Option<SortId> {
        self.existing(sort, Child::Field(key.0))
            .or_else(|| self.existing(sort, Child::Value))
    }

    pub(super) fn parts(&self, sort: SortId) -> impl Iterator<Item = SortId> + '_ {
        self.data[self.root(sort)]
            .children
            .values()
            .map(|part| self.root(*part))
    }

    /// Returns the location of a [negation](Restriction::Negation) of the sort's values.
    pub(super) fn negation(&self, sort: SortId) -> Option<Location> {
        self.data[self.root(sort)]
            .restrictions
            .get(&Restriction::Negation)
            .copied()
    }

    /// Adds a restriction, and returns `true` if it is new.
    pub(super) fn restrict(
        &mut self,
        sort: SortId,
        restriction: Restriction,
        location: Location,
    ) -> bool {
        let root = self.compress(sort);
        let restrictions = &mut self.data[root].restrictions;
        let is_new = !restrictions.contains_key(&restriction);
        restrictions.entry(restriction).or_insert(location);
        is_new
    }

    /// Extends the restrictions on whole values to their parts. No sort may be added or unified afterwards.
    pub(super) fn restrict_parts(&mut self) {
        for restriction in [
            Restriction::Order,
            Restriction::Operator,
            Restriction::Temporal,
        ] {
            let location =
                |(sort, data): (SortId, &Sort)| Some((sort, *data.restrictions.get(&restriction)?));
            let mut pending: Vec<_> = self.data.iter().enumerate().filter_map(location).collect();
            while let Some((sort, location)) = pending.pop() {
                for part in self.parts(sort).collect::<Vec<_>>() {
                    pending.extend(
                        self.restrict(part, restriction, location)
                            .then_some((part, location)),
                    );
                }
            }
        }
    }
}
