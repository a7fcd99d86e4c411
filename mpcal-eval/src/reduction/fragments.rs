//! The facts that the value in one slot contributes to a state.
//!
//! A permutation need not respect the layout, so the facts of a variable must not depend on how it is split. Each
//! variable is therefore taken apart at least as deep as its deepest slot.

use std::ops::Range;

use foldhash::HashMap;

use super::Reduction;
use super::facts::{Fact, Facts, Tag};
use super::masks::{Mask, Owner};
use super::reads::Skeleton;
use super::symmetry::{FIXED, MAX_ATOMS, Symmetry};
use crate::machine::{Layout, Machine};
use crate::value::hashing::pair;
use crate::value::{Kind, Store, ValueId};

#[derive(Clone, Default)]
pub(super) struct Fragment {
    /// The sum of the facts without atoms.
    pub(super) fixed: u128,
    /// The ranges of [`Fragments::roles`] and [`Fragments::edges`].
    pub(super) roles: Range<usize>,
    pub(super) edges: Range<usize>,
}

/// The arena and the cache of one thread's fragments.
#[derive(Default)]
pub(super) struct Fragments {
    pub(super) facts: Facts,
    pub(super) list: Vec<Fragment>,
    /// Atoms, each with a hash of its roles in the facts of a fragment. That includes all facts with a single atom.
    pub(super) roles: Vec<(usize, u128)>,
    /// The facts with several atoms.
    pub(super) edges: Vec<Fact>,
    /// The index of each fragment, by its slot and value, and by its dead owners.
    known: HashMap<(u64, u64), u32>,
}

/// A part of a variable.
#[derive(Clone, Copy)]
struct Place {
    path: Fact,
    typing: usize,
    depth: usize,
    is_dead: bool,
}

struct Builder<'b> {
    reduction: &'b Reduction,
    store: &'b Store,
    arena: &'b mut Fragments,
    variable: usize,
    /// The processes for which the variable is dead.
    dead: u64,
    fixed: u128,
    first_role: usize,
}

/// Returns the nodes on the way from a variable to `node`, both included.
pub(super) fn lineage(layout: &Layout, node: usize) -> Vec<usize> {
    let parent = |node: &usize| {
        layout.nodes[*node]
            .parent
            .map(|(parent, _)| parent as usize)
    };
    let mut nodes: Vec<_> = std::iter::successors(Some(node), parent).collect();
    nodes.reverse();
    nodes
}

/// Returns the key that the layout's `node` has in its parent.
pub(super) fn key_of(m: &Machine, node: usize) -> Option<ValueId> {
    let nodes = &m.state.layout.nodes;
    let (parent, at) = nodes[node].parent?;
    Some(m.store.key(nodes[parent as usize].shape, at as usize))
}

impl Fragments {
    /// Returns an estimate of the memory in use.
    pub(super) fn bytes(&self) -> usize {
        self.facts.bytes()
            + 2 * size_of_val(&self.list[..])
            + size_of_val(&self.roles[..])
            + size_of_val(&self.edges[..])
    }

    /// Returns the index of the fragment for `value` in `slot`, whose variable is dead for the processes in `dead`.
    #[inline]
    pub(super) fn of(
        &mut self,
        reduction: &Reduction,
        m: &Machine,
        slot: usize,
        value: ValueId,
        dead: u64,
    ) -> u32 {
        let key = ((slot as u64) << 32 | u64::from(value.0), dead);
        if let Some(index) = self.known.get(&key) {
            return *index;
        }

        let fragment = self.build(reduction, m, slot, value, dead);
        let index = self.list.len() as u32;
        self.list.push(fragment);
        self.known.insert(key, index);
        index
    }

    #[inline(never)]
    fn build(
        &mut self,
        reduction: &Reduction,
        m: &Machine,
        slot: usize,
        value: ValueId,
        dead: u64,
    ) -> Fragment {
        let layout = &m.state.layout;
        let (node, value) = match value.is_lazy() {
            true => (
                m.store.item(value, 0).as_small().unwrap_or_default() as usize,
                m.store.item(value, 1),
            ),
            false => (layout.leaves[slot] as usize, value),
        };
        let lineage = lineage(layout, node);
        let variable = lineage[0];

        let first_role = self.roles.len();
        let first_edge = self.edges.len();
        let mut builder = Builder {
            reduction,
            store: &m.store,
            arena: self,
            variable,
            dead,
            fixed: 0,
            first_role,
        };
        let mut place = Place {
            path: Fact::tagged(Tag::Variable, variable as u128),
            typing: reduction.symmetry.variables[variable],
            depth: 0,
            is_dead: dead != 0
                && matches!(
                    reduction.masks[variable],
                    Some(Mask::Dead(Owner::Single(_), _))
                ),
        };
        while place.depth + 1 < lineage.len() && builder.hidden(place).is_none() {
            let key = key_of(m, lineage[place.depth + 1]).expect("only a variable has no parent");
            place = builder.enter(place, key);
        }

        // The first slot stands for a hidden or unsplit value that covers several.
        let reached = &layout.nodes[lineage[place.depth]];
        if reached.slots.start as usize == slot {
            match builder
                .hidden(place)
                .filter(|_| lineage[place.depth] != node)
            {
                Some(has_kind) => builder.hide(
                    place,
                    has_kind.then_some((Kind::Function, reached.shape == ValueId::SEQUENCE)),
                ),
                None => builder.flatten(place, value),
            }
        }
        Fragment {
            fixed: builder.fixed,
            roles: first_role..self.roles.len(),
            edges: first_edge..self.edges.len(),
        }
    }
}

impl Builder<'_> {
    fn fact(&mut self, typing: usize, value: ValueId) -> Fact {
        self.arena
            .facts
            .of(&self.reduction.symmetry, self.store, typing, value)
    }

    fn enter(&mut self, place: Place, key: ValueId) -> Place {
        let typing = &self.reduction.symmetry.typings[place.typing];
        let step = self.fact(typing.key, key);
        Place {
            path: self.arena.facts.join(place.path, step),
            typing: typing.at_key(key),
            depth: place.depth + 1,
            is_dead: place.depth == 0
                && self.dead != 0
                && self.dead & self.reduction.process_set(key) != 0,
        }
    }

    fn skeleton(&self) -> Option<Skeleton> {
        let Some(Mask::History(skeleton)) = self.reduction.masks[self.variable] else {
            return None;
        };
        Some(skeleton)
    }

    /// Returns `Some` if the value at `place` is hidden, with `true` if its kind still matters.
    fn hidden(&self, place: Place) -> Option<bool> {
        let skeleton = self
            .skeleton()
            .filter(|skeleton| skeleton.depth == place.depth);
        skeleton
            .map(|skeleton| skeleton.has_kinds)
            .or(place.is_dead.then_some(false))
    }

    /// Adds a hidden value. `kind` has `true` for a sequence.
    fn hide(&mut self, place: Place, kind: Option<(Kind, bool)>) {
        // A permutation of numeric keys can make a sequence of another function. No `Append` can then apply to it.
        let Symmetry { typings, atoms, .. } = &self.reduction.symmetry;
        let keys = &typings[typings[place.typing].key].atoms;
        let has_positions = keys
            .iter()
            .all(|key| atoms[*key].value.kind() != Kind::Integer);

        let code = kind.map_or(u128::MAX, |(kind, is_sequence)| {
            (kind as u128) << 1 | u128::from(is_sequence && has_positions)
        });
        self.add(place.path, Fact::tagged(Tag::Hidden, code));
    }

    fn flatten(&mut self, place: Place, value: ValueId) {
        let store = self.store;
        let is_history = self.skeleton().is_some();
        if let Some(has_kind) = self
            .hidden(place)
            .or((is_history && !value.is_function()).then_some(true))
        {
            let may_overflow =
                has_kind && value.kind() == Kind::Integer && value.as_small().is_none();
            if !may_overflow {
                return self.hide(
                    place,
                    has_kind.then(|| (value.kind(), store.is_sequence(value))),
                );
            }
        }

        // Small facts give better first colours than one with a bag, and often have only one atom.
        let typing = &self.reduction.symmetry.typings[place.typing];
        let has_items = value.is_collection() && store.len(value) > 0;
        if has_items && value.is_set() && typing.element != FIXED {
            let path = self
                .arena
                .facts
                .join(place.path, Fact::tagged(Tag::Element, 0));
            for element in store.items(value) {
                let element = self.fact(typing.element, *element);
                self.add(path, element);
            }
            return;
        }

        let has_entries = has_items && value.is_function();
        let must_split =
            is_history || place.depth < self.reduction.depths[self.variable] || typing.key != FIXED;
        if !has_entries || !must_split {
            let fact = self.fact(place.typing, value);
            if !has_entries || !self.arena.facts.has_bag(&fact) {
                return self.add(place.path, fact);
            }
        }
        for (at, item) in store.items(value).iter().enumerate() {
            let entry = self.enter(place, store.key(store.shape(value), at));
            self.flatten(entry, *item);
        }
    }

    fn add(&mut self, path: Fact, value: Fact) {
        let Fragments {
            facts,
            roles,
            edges,
            ..
        } = &mut *self.arena;
        let mut add_role = |atom: usize, role: u128| match roles[self.first_role..]
            .iter_mut()
            .find(|(known, _)| *known == atom)
        {
            Some((_, sum)) => *sum = sum.wrapping_add(role),
            None => roles.push((atom, role)),
        };

        let atoms = path.atoms | value.atoms;
        if atoms == 0 {
            self.fixed = self.fixed.wrapping_add(pair(path.template, value.template));
        } else if atoms.is_power_of_two() {
            add_role(
                atoms.trailing_zeros() as usize,
                pair(path.template, value.template),
            );
        } else {
            let edge = facts.join(path, value);
            let edge = facts.deduplicated(edge);
            for (position, operand) in (0..).zip(facts.operands(&edge)) {
                if (*operand as usize) < MAX_ATOMS {
                    add_role(*operand as usize, pair(edge.template, position));
                }
            }
            edges.push(edge);
        }
    }
}
