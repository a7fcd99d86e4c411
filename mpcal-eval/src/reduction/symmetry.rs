//! [`Symmetry`], the inferred group in the form that a search uses.

use std::collections::{BTreeMap, BTreeSet};

use super::inference::{Counter, Inference};
use super::mixtures::with_parts;
use super::sorts::{Child, SortId};
use crate::graph::{Binding, Form, Graph};
use crate::spec::Location;
use crate::value::ValueId;

/// The largest number of *atoms*, the scalars that are permuted. A set of atoms is a `u64`.
pub(super) const MAX_ATOMS: usize = 64;

/// The index of the [`Typing`] of the values that contain no atom.
pub(super) const FIXED: usize = 0;

/// Interchangeable scalars of one sort.
pub(super) struct Class {
    pub(super) sort: SortId,
    pub(super) members: Vec<ValueId>,
    /// The counters that must have passed a member before it can be permuted.
    pub(super) counters: BTreeSet<Counter>,
}

pub(super) struct Atom {
    pub(super) value: ValueId,
    pub(super) class: usize,
}

/// A sort, reduced to the places in which its values have atoms. The parts are indices into [`Symmetry::typings`].
#[derive(Default)]
pub(super) struct Typing {
    pub(super) atoms: Vec<usize>,
    /// `true` if the negation of an atom is permuted along with it.
    pub(super) has_negations: bool,
    pub(super) element: usize,
    pub(super) key: usize,
    value: usize,
    fields: Vec<(ValueId, usize)>,
}

impl Typing {
    pub(super) fn at_key(&self, key: ValueId) -> usize {
        let field = self.fields.iter().find(|(name, _)| *name == key);
        field.map_or(self.value, |(_, typing)| *typing)
    }
}

pub(super) struct Symmetry {
    pub(super) classes: Vec<Class>,
    pub(super) atoms: Vec<Atom>,
    /// The atoms that may name a fairness condition, such as the ids of processes.
    pub(super) fair_atoms: u64,
    pub(super) typings: Vec<Typing>,
    /// The sorts whose values can contain atoms.
    pub(super) moved: Vec<SortId>,
    /// The typing of each variable.
    pub(super) variables: Vec<usize>,
    /// The quantifiers whose order of evaluation a permutation changes, in ascending order.
    pub(super) quantifiers: Vec<Location>,
    /// The first sum whose terms a permutation reorders.
    pub(super) sum: Option<Location>,
}

impl Symmetry {
    pub(super) fn new(graph: &Graph, inference: &Inference, classes: Vec<Class>) -> Self {
        let sorts = &inference.sorts;
        let mut containers = BTreeMap::<_, Vec<_>>::new();
        for sort in (0..sorts.data.len()).filter(|sort| !sorts.data[*sort].children.is_empty()) {
            sorts
                .parts(sort)
                .for_each(|part| containers.entry(part).or_default().push(sort));
        }

        let mut moved = BTreeSet::new();
        let mut pending: Vec<_> = classes.iter().map(|class| class.sort).collect();
        while let Some(sort) = pending.pop() {
            moved.insert(sort);
            pending.extend(containers.remove(&sort).into_iter().flatten());
        }
        let moved = Vec::from_iter(moved);
        let index = |sort| {
            moved
                .binary_search(&sorts.root(sort))
                .map_or(FIXED, |at| at + 1)
        };

        let mut typings = vec![Typing::default()];
        for sort in &moved {
            let mut typing = Typing {
                has_negations: sorts.negation(*sort).is_some(),
                ..Typing::default()
            };
            for (child, part) in &sorts.data[*sort].children {
                match child {
                    Child::Element => typing.element = index(*part),
                    Child::Key => typing.key = index(*part),
                    Child::Value => typing.value = index(*part),
                    Child::Field(key) => typing.fields.push((ValueId(*key), index(*part))),
                }
            }
            typings.push(typing);
        }

        let mut atoms = Vec::new();
        for (class, Class { sort, members, .. }) in classes.iter().enumerate() {
            typings[index(*sort)]
                .atoms
                .extend(atoms.len()..atoms.len() + members.len());
            atoms.extend(members.iter().map(|&value| Atom { value, class }));
        }

        let fair_sorts = with_parts(sorts, graph.fair_names.iter().copied());
        let mut fair_atoms = 0;
        for (index, atom) in atoms.iter().enumerate() {
            fair_atoms |= u64::from(fair_sorts.contains(&classes[atom.class].sort)) << index;
        }

        let mut quantifiers = BTreeSet::new();
        for node in &graph.nodes {
            let is_quantifier =
                matches!(node.form, Form::Binding(Binding::ForAll | Binding::Exists));
            if is_quantifier
                && node
                    .operands
                    .as_chunks::<2>()
                    .0
                    .iter()
                    .any(|bound| index(bound[0]) != FIXED)
            {
                quantifiers.insert(node.location);
            }
        }

        let sum = inference
            .sums
            .iter()
            .find(|(sort, _)| index(*sort) != FIXED);
        Self {
            sum: sum.map(|(_, location)| *location),
            classes,
            atoms,
            fair_atoms,
            typings,
            variables: inference.variables.iter().copied().map(index).collect(),
            quantifiers: quantifiers.into_iter().collect(),
            moved,
        }
    }
}
