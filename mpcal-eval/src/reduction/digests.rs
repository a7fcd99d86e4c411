//! [`Canonicalizer`], which gives all equivalent states one digest. A step updates it for the slots that it writes.

use foldhash::HashMap;

use super::Reduction;
use super::canonical::{Hypergraph, members};
use super::facts::Fact;
use super::fragments::{Fragment, Fragments, key_of, lineage};
use super::masks::{Mask, Owner};
use super::symmetry::FIXED;
use crate::machine::Machine;
use crate::value::ValueId;
use crate::value::hashing::{mix, pair};

/// The size of the cache at which it is emptied.
const MAX_CACHED_BYTES: usize = 48 << 20;

/// The contents of a slot.
#[derive(Clone, Copy)]
struct Entry {
    value: ValueId,
    fragment: u32,
    /// The owners of the slot for which its variable is dead.
    dead: u64,
}

/// The slot of a variable with a [`Mask::Dead`].
#[derive(Clone, Copy, Default)]
struct Ownership {
    /// The variable's bit in a set of such variables.
    variable: u64,
    /// The processes that own the slot's value, and those that do if the value is unsplit.
    owners: [u64; 2],
}

/// One thread's state for computing digests.
#[derive(Default)]
pub(crate) struct Canonicalizer {
    fragments: Fragments,
    entries: Vec<Entry>,
    /// The sums over the fragments of `entries`.
    fixed: u128,
    roles: Vec<u128>,
    /// The slots that a successor has changed, with their previous entries.
    trail: Vec<(usize, Entry)>,
    /// The slots that can have atoms.
    moved_slots: Vec<usize>,
    /// The variables that are live at each label, and the set for the current label of each process.
    live_at: HashMap<u32, u64>,
    live: Vec<u64>,
    ownerships: Vec<Ownership>,
    /// For each slot, the processes whose label it holds.
    controlled: Vec<u64>,
    owned_slots: Vec<usize>,
    edges: Vec<Fact>,
    named_roles: Vec<u128>,
}

impl Canonicalizer {
    fn new(reduction: &Reduction, m: &Machine) -> Self {
        let layout = &m.state.layout;
        let mut this = Self {
            entries: vec![
                Entry {
                    value: ValueId::NONE,
                    fragment: 0,
                    dead: 0
                };
                layout.slot_count
            ],
            roles: vec![0; reduction.symmetry.atoms.len()],
            live: vec![0; reduction.processes.len()],
            ownerships: vec![Ownership::default(); layout.slot_count],
            controlled: vec![0; layout.slot_count],
            ..Self::default()
        };
        this.fragments.list.push(Fragment::default());

        let everyone = (0..reduction.processes.len()).fold(0, |all, process| all | 1 << process);
        let processes_of = |slot: usize| {
            let entry = lineage(layout, layout.leaves[slot] as usize)
                .get(1)
                .and_then(|node| key_of(m, *node));
            entry.map_or(everyone, |key| reduction.process_set(key))
        };

        let mut bit = 1;
        for (variable, mask) in reduction.masks.iter().enumerate() {
            let slots = layout.nodes[variable]
                .slots
                .clone()
                .map(|slot| slot as usize);
            this.moved_slots.extend(
                slots
                    .clone()
                    .filter(|_| reduction.symmetry.variables[variable] != FIXED),
            );
            if reduction.control == Some(variable) {
                slots
                    .clone()
                    .for_each(|slot| this.controlled[slot] = processes_of(slot));
            }

            let Some(Mask::Dead(owner, labels)) = mask else {
                continue;
            };
            labels
                .iter()
                .for_each(|label| *this.live_at.entry(*label).or_default() |= bit);
            for slot in slots {
                let owners = match owner {
                    Owner::Each => [processes_of(slot), everyone],
                    Owner::Single(process) => [1 << process; 2],
                };
                this.ownerships[slot] = Ownership {
                    variable: bit,
                    owners,
                };
                this.owned_slots.push(slot);
            }
            bit <<= 1;
        }
        this
    }

    /// Takes over the machine's current state.
    pub(crate) fn load(&mut self, reduction: &Reduction, m: &Machine) {
        if self.entries.is_empty() || self.fragments.bytes() > MAX_CACHED_BYTES {
            *self = Self::new(reduction, m);
        }

        let values = m
            .state
            .layout
            .slots
            .iter()
            .map(|slot| (*slot, m.state.values[2 * *slot as usize]));
        self.write(reduction, m, values);
        self.trail.clear();
    }

    /// Returns the digest of the state that differs from the [loaded](Self::load) one by `writes` to its slots.
    pub(crate) fn digest(
        &mut self,
        reduction: &Reduction,
        m: &Machine,
        mut writes: &[(u32, ValueId)],
    ) -> u128 {
        // The end of the faults only disables steps, so the loaded state has all behaviours of this successor.
        if let [(slot, ValueId::TRUE)] = *writes
            && reduction.fault_flag == Some(slot as usize)
            && self.entries[slot as usize].value == ValueId::FALSE
        {
            writes = &[];
        }

        self.write(reduction, m, writes.iter().copied());
        let digest = mix(self.hash_atoms(reduction, 0).wrapping_add(self.fixed));

        while let Some((slot, entry)) = self.trail.pop() {
            self.replace(slot, entry);
            self.track_labels(reduction, m, slot);
        }
        digest
    }

    /// Returns a digest of the loaded state for which no permutation may exchange two fairness conditions.
    pub(crate) fn pinned_digest(&mut self, reduction: &Reduction) -> u128 {
        let atoms = self.hash_atoms(reduction, reduction.symmetry.fair_atoms);
        mix(atoms.wrapping_add(self.fixed))
    }

    #[inline(always)]
    fn write(
        &mut self,
        reduction: &Reduction,
        m: &Machine,
        writes: impl Iterator<Item = (u32, ValueId)>,
    ) {
        let mut has_jumped = false;
        for (slot, value) in writes {
            if self.entries[slot as usize].value != value {
                self.set(reduction, m, slot as usize, value);
                has_jumped |= self.track_labels(reduction, m, slot as usize);
            }
        }

        if has_jumped {
            for at in 0..self.owned_slots.len() {
                let slot = self.owned_slots[at];
                let Entry { value, dead, .. } = self.entries[slot];
                if self.dead_owners(slot, value) != dead {
                    self.set(reduction, m, slot, value);
                }
            }
        }
    }

    /// Updates `live` for the labels in `slot`. Returns `true` if that has changed it.
    #[inline(always)]
    fn track_labels(&mut self, reduction: &Reduction, m: &Machine, slot: usize) -> bool {
        let mut has_changed = false;
        for process in members(self.controlled[slot]) {
            let value = self.entries[slot].value;
            let is_whole = value.is_lazy() || reduction.control == Some(slot);
            let value = if value.is_lazy() {
                m.store.item(value, 1)
            } else {
                value
            };
            let label = match reduction.processes[process].id().filter(|_| is_whole) {
                Some(id) => value
                    .is_function()
                    .then(|| m.store.lookup(value, id))
                    .flatten(),
                None => Some(value),
            };

            let live = label.map_or(u64::MAX, |label| {
                self.live_at.get(&label.0).copied().unwrap_or(0)
            });
            has_changed |= std::mem::replace(&mut self.live[process], live) != live;
        }
        has_changed
    }

    #[inline(always)]
    fn dead_owners(&self, slot: usize, value: ValueId) -> u64 {
        let Ownership { variable, owners } = &self.ownerships[slot];
        let mut dead = 0;
        for process in members(owners[usize::from(value.is_lazy())]) {
            dead |= u64::from(self.live[process] & variable == 0) << process;
        }
        dead
    }

    fn set(&mut self, reduction: &Reduction, m: &Machine, slot: usize, value: ValueId) {
        let dead = self.dead_owners(slot, value);
        let fragment = self.fragments.of(reduction, m, slot, value, dead);
        self.trail.push((slot, self.entries[slot]));
        self.replace(
            slot,
            Entry {
                value,
                fragment,
                dead,
            },
        );
    }

    #[inline(always)]
    fn replace(&mut self, slot: usize, entry: Entry) {
        let previous = std::mem::replace(&mut self.entries[slot], entry);
        let Fragments { list, roles, .. } = &self.fragments;
        let old = &list[previous.fragment as usize];
        let new = &list[entry.fragment as usize];

        self.fixed = self.fixed.wrapping_sub(old.fixed).wrapping_add(new.fixed);
        for (atom, role) in &roles[old.roles.clone()] {
            self.roles[*atom] = self.roles[*atom].wrapping_sub(*role);
        }
        for (atom, role) in &roles[new.roles.clone()] {
            self.roles[*atom] = self.roles[*atom].wrapping_add(*role);
        }
    }

    /// Returns the canonical hash of the facts that have atoms. The `pinned` atoms keep their names.
    fn hash_atoms(&mut self, reduction: &Reduction, pinned: u64) -> u128 {
        let Fragments {
            facts, list, edges, ..
        } = &self.fragments;
        let mut related = 0;
        self.edges.clear();
        for slot in &self.moved_slots {
            for edge in &edges[list[self.entries[*slot].fragment as usize].edges.clone()] {
                related |= edge.atoms;
                self.edges.push(*edge);
            }
        }

        let mut roles = &self.roles;
        let frozen = self.frozen_atoms(reduction) | pinned;
        if frozen != 0 {
            self.named_roles.clone_from(roles);
            members(frozen)
                .for_each(|atom| self.named_roles[atom] = pair(roles[atom], atom as u128));
            roles = &self.named_roles;
        }

        // The atoms outside the edges need no order: their roles say all about them.
        let mut sum = 0_u128;
        for (atom, role) in roles.iter().enumerate() {
            if related >> atom & 1 == 0 && *role != 0 {
                sum = sum.wrapping_add(mix(*role));
            }
        }
        if related == 0 {
            return sum;
        }
        sum.wrapping_add(
            Hypergraph {
                facts,
                edges: &self.edges,
                atoms: related,
                roles,
            }
            .canonical_hash(),
        )
    }

    /// Returns the atoms that must keep their names, because a counter may still issue them.
    fn frozen_atoms(&self, reduction: &Reduction) -> u64 {
        let atoms = &reduction.symmetry.atoms;
        let number = |variable: usize| self.entries[variable].value.as_small();

        // The inference has assumed that counters are integers. Any other value could contain atoms.
        let has_integers = reduction
            .counters
            .iter()
            .all(|variable| number(*variable).is_some());
        let mut frozen = 0;
        for (index, atom) in atoms.iter().enumerate() {
            let counters = &reduction.symmetry.classes[atom.class].counters;
            let is_issued = counters.is_empty()
                || counters.iter().all(|counter| {
                    let numbers = number(counter.variable).zip(atom.value.as_small());
                    numbers.is_some_and(|(value, id)| counter.has_passed(value, id))
                });
            frozen |= u64::from(!has_integers || !is_issued) << index;
        }
        frozen
    }
}
