//! The current and the next state of a step: reading variables, assigning them, and undoing assignments.
//!
//! Every read is recorded in a [`ReadSet`], which becomes the key of a memo table. The next state starts as a copy of
//! the current one, so `UNCHANGED` only marks a variable as assigned. Writes are logged on a trail, as in a Prolog
//! machine. The trail undoes them on backtracking, and it is also the list of the changes that a step makes.

use std::ops::Range;
use std::sync::Arc;

use super::memo::RowHash;
use super::{Eval, Failed, Layout, Machine};
use crate::value::{Symbolic, ValueId};

/// The side of a step that holds the current state.
pub(crate) const NOW: usize = 0;
/// The side of a step that holds the next state.
pub(crate) const NEXT: usize = 1;

/// A set of registers, where register `2 * slot + side` is a slot on one side of the step. Registers that are equal
/// modulo [`ReadSet::BITS`] share a bit, so the set may be too large but never too small.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReadSet(pub(super) [u64; 4]);

/// The bits of a [`ReadSet`] word that belong to the current state.
const NOW_BITS: u64 = 0x5555_5555_5555_5555;

impl ReadSet {
    pub(crate) const BITS: usize = 256;
    pub(crate) const EMPTY: Self = Self([0; 4]);
    pub(crate) const FULL: Self = Self([u64::MAX; 4]);

    pub(super) fn of_slots(slots: Range<u32>) -> Self {
        let mut set = Self::EMPTY;
        slots.for_each(|slot| set.insert(2 * slot as usize));
        set
    }

    #[inline(always)]
    fn insert(&mut self, register: usize) {
        self.0[register / 64 % 4] |= 1 << (register % 64);
    }

    pub(crate) fn contains(self, register: usize) -> bool {
        self.0[register / 64 % 4] >> (register % 64) & 1 != 0
    }

    #[inline(always)]
    pub(crate) fn union(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at] | other.0[at]))
    }

    #[inline(always)]
    pub(super) fn intersection(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at] & other.0[at]))
    }

    /// Returns the positions of the bits that are set, in ascending order.
    pub(super) fn bits(mut self) -> impl Iterator<Item = usize> {
        std::iter::from_fn(move || {
            let at = self.0.iter().position(|word| *word != 0)?;
            let bit = self.0[at].trailing_zeros() as usize;
            self.0[at] ^= 1 << bit;
            Some(64 * at + bit)
        })
    }

    /// Returns the same slots, all on the given side.
    #[inline(always)]
    pub(crate) fn on_side(self, side: usize) -> Self {
        Self(self.0.map(|word| ((word | word >> 1) & NOW_BITS) << side))
    }
}

/// The values of the slots on both sides of a step, and the progress of the action that assigns the next state.
#[derive(Clone)]
pub(crate) struct Registers {
    pub(crate) layout: Arc<Layout>,
    /// The value of each register.
    pub(crate) values: Vec<ValueId>,
    /// The side on which variables are read: [`NEXT`] inside a primed term and in the initial predicate.
    pub(crate) side: usize,
    pub(crate) reads: ReadSet,
    /// One bit for each variable that has no value yet in the next state.
    pub(crate) unassigned: Vec<u64>,
    /// One bit for each variable that a step must assign.
    pub(crate) required: Vec<u64>,
    /// The slots of the next state that have been written, each once.
    pub(crate) trail: Vec<u32>,
    is_written: Vec<bool>,
    /// The earlier values of the words of `unassigned`.
    assignments: Vec<(u32, u64)>,
    /// The number of ways in which the guards on the current path hold. TLC counts the successor that many times.
    pub(crate) weight: u32,
    /// The index of the name of the action on the current path.
    pub(crate) label: u32,
    /// A counter for each side that changes whenever one of its registers does.
    versions: [u64; 2],
    /// For each place, the function that was last built from its slots, and the version of its side at that time.
    built: Vec<(u64, ValueId)>,
    /// A direct-mapped cache. It belongs to the registers, because a fork counts its own versions.
    pub(super) row_hashes: Vec<Option<RowHash>>,
}

/// A point in the history of the next state, to which [`Registers::undo`] returns.
#[derive(Clone, Copy)]
pub(crate) struct Mark {
    trail: u32,
    assignments: u32,
    weight: u32,
}

impl Registers {
    pub(crate) fn new(layout: Arc<Layout>) -> Self {
        let count = layout.variables.len();
        let first = |set: usize| {
            let word = |at: usize| {
                u64::MAX
                    .checked_shr(64 - set.saturating_sub(at * 64).min(64) as u32)
                    .unwrap_or(0)
            };
            (0..count.div_ceil(64)).map(word).collect()
        };
        let is_place =
            |register: usize| register / 2 < count && layout.nodes[register / 2].child_count > 0;
        let value = |register| {
            if is_place(register) {
                ValueId::place(register)
            } else {
                ValueId::NONE
            }
        };
        Self {
            values: (0..2 * layout.slot_count).map(value).collect(),
            side: NOW,
            reads: ReadSet::EMPTY,
            unassigned: first(count),
            required: first(layout.state_count),
            trail: Vec::new(),
            is_written: vec![false; layout.slot_count],
            assignments: Vec::new(),
            weight: 1,
            label: 0,
            versions: [1; 2],
            row_hashes: Vec::new(),
            built: vec![(0, ValueId::NONE); 2 * layout.nodes.len()],
            layout,
        }
    }

    /// Sets a slot of the current state. The trail must be empty.
    #[inline(always)]
    pub(crate) fn load(&mut self, slot: usize, value: ValueId) {
        self.values[2 * slot..][..2].fill(value);
        self.versions = self.versions.map(|version| version + 1);
    }

    /// Sets a slot of the next state.
    #[inline(always)]
    pub(crate) fn write(&mut self, slot: usize, value: ValueId) {
        if !std::mem::replace(&mut self.is_written[slot], true) {
            self.trail.push(slot as u32);
        }
        self.values[2 * slot + NEXT] = value;
        self.versions[NEXT] += 1;
    }

    #[inline(always)]
    pub(crate) fn is_assigned(&self, variable: usize) -> bool {
        self.unassigned[variable / 64] >> (variable % 64) & 1 == 0
    }

    #[inline(always)]
    pub(crate) fn is_complete(&self) -> bool {
        self.unassigned
            .iter()
            .zip(&self.required)
            .all(|(word, required)| word & required == 0)
    }

    /// Marks as assigned the variables in the mask `variables`, which belongs to word `word` of `unassigned`.
    #[inline(always)]
    pub(crate) fn mark_assigned(&mut self, word: usize, variables: u64) {
        self.assignments.push((word as u32, self.unassigned[word]));
        self.unassigned[word] &= !variables;
    }

    /// Marks every variable as assigned, so that the next state can be read.
    #[inline]
    pub(crate) fn complete(&mut self) {
        (0..self.unassigned.len()).for_each(|word| self.mark_assigned(word, u64::MAX));
    }

    #[inline(always)]
    pub(crate) fn mark(&self) -> Mark {
        Mark {
            trail: self.trail.len() as u32,
            assignments: self.assignments.len() as u32,
            weight: self.weight,
        }
    }

    #[inline(always)]
    pub(crate) fn undo(&mut self, mark: Mark) {
        self.weight = mark.weight;
        while self.assignments.len() > mark.assignments as usize {
            let Some((word, old)) = self.assignments.pop() else {
                break;
            };
            self.unassigned[word as usize] = old;
        }
        while self.trail.len() > mark.trail as usize {
            let Some(slot) = self.trail.pop() else { break };
            self.is_written[slot as usize] = false;
            self.values[2 * slot as usize + NEXT] = self.values[2 * slot as usize];
            self.versions[NEXT] += 1;
        }
    }

    /// Makes the written slots of the next state part of the current state.
    pub(crate) fn commit(&mut self) {
        while let Some(slot) = self.trail.pop().map(|slot| slot as usize) {
            self.is_written[slot] = false;
            self.load(slot, self.values[2 * slot + NEXT]);
        }
    }

    /// Returns a number that changes whenever a register of `side` does, or values are renumbered.
    #[inline]
    pub(super) fn version(&self, side: usize) -> u64 {
        self.versions[side]
    }

    /// Forgets the functions and row hashes that have been built from the slots.
    pub(super) fn forget_built(&mut self) {
        self.versions = self.versions.map(|version| version + 1);
    }

    /// Undoes every assignment.
    #[inline(always)]
    pub(crate) fn rewind(&mut self) {
        self.undo(Mark {
            trail: 0,
            assignments: 0,
            weight: 1,
        });
    }

    /// Returns `true` if a variable has the same value on both sides.
    #[inline]
    pub(crate) fn is_unchanged(&mut self, variable: usize) -> bool {
        let node = &self.layout.nodes[variable];
        self.reads = self.reads.union(node.reads).union(node.reads.on_side(NEXT));
        let registers = &self.values[2 * node.slots.start as usize..2 * node.slots.end as usize];
        registers
            .as_chunks()
            .0
            .iter()
            .all(|[now, next]| now == next)
    }

    /// Returns `true` if a variable differs between the sides. Only that answer counts as a read, and only of the slot
    /// that differs, so the caller's result must not depend on the answer `false`.
    #[inline]
    pub(crate) fn has_changed(&mut self, variable: usize) -> bool {
        let mut registers = self.layout.nodes[variable]
            .slots
            .clone()
            .map(|slot| 2 * slot as usize);
        let changed = registers.find(|now| self.values[*now] != self.values[now + NEXT]);
        changed
            .into_iter()
            .flat_map(|now| [now, now + NEXT])
            .for_each(|register| self.reads.insert(register));
        changed.is_some()
    }

    /// Makes `fork` a step from the state that is being read, in which nothing is assigned.
    fn fork_into(&self, fork: &mut Self) {
        fork.rewind();
        fork.reads = ReadSet::EMPTY;
        for (variable, node) in self.layout.nodes[..self.layout.state_count]
            .iter()
            .enumerate()
        {
            let is_set = self.side == NOW || self.is_assigned(variable);
            for slot in node.slots.clone().map(|slot| slot as usize) {
                fork.load(
                    slot,
                    if is_set {
                        self.values[2 * slot + self.side]
                    } else {
                        ValueId::NONE
                    },
                );
            }
        }
    }
}

impl Machine {
    /// Returns the value of a variable, which is a place if the variable is split.
    #[inline(always)]
    pub(crate) fn variable(&mut self, variable: usize) -> Eval {
        self.assigned_variable(variable)
            .ok_or_else(|| self.unassigned(variable))
    }

    /// Reads a [variable](Self::variable), or returns `None` if it has no value yet.
    #[inline(always)]
    pub(super) fn assigned_variable(&mut self, variable: usize) -> Option<ValueId> {
        let register = 2 * variable + self.state.side;
        let value = self.state.values[register];
        if value == ValueId::NONE || self.state.side == NEXT && !self.state.is_assigned(variable) {
            return None;
        }
        self.state.reads.insert(register);
        Some(value)
    }

    #[cold]
    pub(crate) fn unassigned(&mut self, variable: usize) -> Failed {
        self.state.reads.insert(2 * variable + self.state.side);
        let name = self.state.layout.variables[variable].clone();
        let has_current = self.state.values
            [2 * self.state.layout.nodes[variable].slots.start as usize]
            != ValueId::NONE;
        self.fail(match (has_current, self.state.side) {
            (true, _) => format!("`{name}'` is used before the action gives it a value"),
            (false, NEXT) => {
                format!("`{name}` is used before the initial predicate gives it a value")
            }
            (false, _) => {
                format!("the variable `{name}` has no value here: only constants may be used")
            }
        })
    }

    #[inline(always)]
    pub(super) fn read(&mut self, slot: u32, side: usize) -> ValueId {
        let register = 2 * slot as usize + side;
        self.state.reads.insert(register);
        self.state.values[register]
    }

    /// Returns the value of the child at the position `at` of a place, which is a place again if the child is split.
    #[inline(always)]
    pub(super) fn child(&mut self, place: usize, at: usize) -> Eval {
        let nodes = &self.state.layout.nodes;
        let parent = &nodes[place / 2];
        let child = parent.first_child as usize + at;

        // Most functions are flat, which saves the load of the child's node.
        let slot = if parent.is_flat {
            parent.slots.start + at as u32
        } else if nodes[child].child_count == 0 {
            nodes[child].slots.start
        } else {
            return Ok(ValueId::place(2 * child + place % 2));
        };
        match self.read(slot, place % 2) {
            value if value.is_lazy() => self.part_of_unsplit(value, child),
            value => Ok(value),
        }
    }

    #[inline(always)]
    pub(super) fn apply_place(&mut self, place: usize, key: ValueId) -> Eval {
        let node = &self.state.layout.nodes[place / 2];
        match self
            .store
            .key_position(node.shape, node.child_count as usize, key)
        {
            Some(at) => self.child(place, at),
            None => self.apply_outside_layout(place, key),
        }
    }

    #[cold]
    fn apply_outside_layout(&mut self, place: usize, key: ValueId) -> Eval {
        let function = self.build_place(place)?;
        self.apply(function, key)
    }

    /// Returns the part at `node` of an unsplit value, which belongs to that node or to one of its ancestors.
    #[cold]
    fn part_of_unsplit(&mut self, unsplit: ValueId, node: usize) -> Eval {
        if self.store.form(unsplit) != Some(Symbolic::Unsplit) {
            return Err(
                self.fail("a variable is used before the initial predicate gives it a value")
            );
        }
        match self.state.layout.nodes[node]
            .parent
            .filter(|_| self.store.item(unsplit, 0) != ValueId::index(node))
        {
            None => Ok(self.store.item(unsplit, 1)),
            Some((parent, at)) => {
                let key = self
                    .store
                    .key(self.state.layout.nodes[parent as usize].shape, at as usize);
                let function = self.part_of_unsplit(unsplit, parent as usize)?;
                self.apply(function, key)
            }
        }
    }

    /// Returns the unsplit value that covers `node`, and the node to which it belongs, or `None` if the node's value is
    /// stored as the layout describes it.
    #[inline]
    fn covering(&mut self, node: usize, side: usize) -> Option<(ValueId, usize)> {
        let first = self.read(self.state.layout.nodes[node].slots.start, side);
        if !first.is_lazy() {
            return None;
        }
        let owner = self
            .store
            .form(first)
            .and_then(|_| self.store.item(first, 0).as_small())
            .unwrap_or(0) as usize;
        // An ancestor has a lower index than its descendants.
        (owner <= node).then_some((first, owner))
    }

    /// Returns the shape and the number of keys of a place, or `None` if `value` is not stored as a split function.
    #[inline]
    pub(crate) fn split_shape(&mut self, value: ValueId) -> Option<(ValueId, usize)> {
        let place = value.as_place()?;
        let node = &self.state.layout.nodes[place / 2];
        let split = (node.shape, node.child_count as usize);
        self.covering(place / 2, place % 2)
            .is_none()
            .then_some(split)
    }

    /// Replaces a place by its value, and returns any other value unchanged.
    #[inline(always)]
    pub(crate) fn resolve(&mut self, value: ValueId) -> Eval {
        value
            .as_place()
            .map_or(Ok(value), |place| self.build_place(place))
    }

    /// Returns the value of a node on one side, built from its slots.
    pub(crate) fn build_place(&mut self, place: usize) -> Eval {
        let node = &self.state.layout.nodes[place / 2];
        let side = place % 2;
        let shape = node.shape;
        let count = node.child_count as usize;
        let first = node.slots.start;

        // Record the reads first, because a cached function depends on the same slots.
        self.state.reads = self.state.reads.union(node.reads.on_side(side));
        if self.state.built[place].0 == self.state.versions[side] {
            return Ok(self.state.built[place].1);
        }

        let value = match self.covering(place / 2, side) {
            Some((unsplit, _)) => self.part_of_unsplit(unsplit, place / 2)?,
            None if count == 0 => self.read(first, side),
            None => {
                let start = self.stack.len();
                for at in 0..count {
                    let child = self.child(place, at)?;
                    let child = self.resolve(child)?;
                    self.stack.push(child);
                }
                self.finish_function(shape, start)
            }
        };
        self.state.built[place] = (self.state.versions[side], value);
        Ok(value)
    }

    /// Compares the two sides of one variable slot by slot. Returns `None` for any other pair of values.
    pub(super) fn equal_places(&mut self, one: ValueId, other: ValueId) -> Option<bool> {
        let one = one.as_place()?;
        let other = other.as_place()?;
        (one ^ other == 1 && one / 2 < self.state.layout.variables.len())
            .then(|| self.state.is_unchanged(one / 2))
    }

    /// Writes one value to each variable of the next state.
    pub(crate) fn write_variables(&mut self, values: &[mpcal_values::Value]) -> Eval<()> {
        for (variable, value) in values.iter().enumerate() {
            let value = self.store.intern_value(value);
            self.write_node(variable, value)?;
        }
        Ok(())
    }

    /// Writes `value` to a node of the next state.
    #[inline]
    pub(crate) fn write_node(&mut self, node: usize, value: ValueId) -> Eval<()> {
        let value = self.force(value)?;
        if value.is_lazy() {
            return Err(self.unstorable(value));
        }
        self.work += 1;
        let target = &self.state.layout.nodes[node];
        let slots = target.slots.clone();
        let first_child = target.first_child as usize;
        let count = target.child_count as usize;
        if count == 0 {
            self.state.write(slots.start as usize, value);
        } else if value.is_function()
            && self.store.shape(value) == target.shape
            && self.store.len(value) == count
        {
            for at in 0..count {
                self.write_node(first_child + at, self.store.item(value, at))?;
            }
        } else {
            let unsplit = self
                .store
                .symbolic(Symbolic::Unsplit, &[ValueId::index(node), value]);
            slots.for_each(|slot| self.state.write(slot as usize, unsplit));
        }
        Ok(())
    }

    #[cold]
    pub(crate) fn unstorable(&mut self, value: ValueId) -> Failed {
        let text = self.excerpt(value);
        self.fail(format!(
            "{text} is infinite or too large, so it cannot be part of a state"
        ))
    }

    /// Applies one clause of an `EXCEPT` to a variable of the next state, and writes only the slots that the clause
    /// reaches. The arguments are those of [`except`](Self::except).
    #[inline]
    pub(crate) fn update_variable(
        &mut self,
        variable: usize,
        [from, to]: [usize; 2],
        new: &impl Fn(&mut Self, ValueId) -> Eval,
    ) -> Eval<()> {
        let mut node = variable;
        let mut from = from;
        while from < to {
            let parent = &self.state.layout.nodes[node];
            let position = || {
                self.store
                    .key_position(parent.shape, parent.child_count as usize, self.stack[from])
            };
            let Some(at) = (parent.child_count > 0).then(position).flatten() else {
                break;
            };
            (node, from) = (parent.first_child as usize + at, from + 1);
        }
        if let Some((_, owner)) = self.covering(node, NEXT) {
            while let Some((parent, _)) = self.state.layout.nodes[node]
                .parent
                .filter(|_| node != owner)
            {
                (node, from) = (parent as usize, from - 1);
            }
        }
        let target = &self.state.layout.nodes[node];
        let old = match self.state.values[2 * target.slots.start as usize + NEXT] {
            old if target.child_count == 0 && !old.is_lazy() => old,
            _ => self.build_place(2 * node + NEXT)?,
        };
        let value = self.except(old, [from, to], new)?;
        self.write_node(node, value)
    }

    /// Runs `work` with the variables read on one side of the step. The next state has the next level.
    #[inline(always)]
    pub(crate) fn on_side<T>(&mut self, side: usize, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = (self.state.side, self.level);
        (self.state.side, self.level) = (side, self.level + side as u32);
        let result = work(self);
        (self.state.side, self.level) = outer;
        result
    }

    /// Runs `work` on a step from the state that is being read, in which nothing is assigned yet.
    #[inline]
    pub(crate) fn in_new_step<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let side = self.state.side;
        let outer = std::mem::replace(&mut self.state.reads, ReadSet::EMPTY);
        let is_free =
            side == NOW && self.state.assignments.is_empty() && self.state.trail.is_empty();
        let (result, reads) = if is_free {
            let mark = self.state.mark();
            let label = self.state.label;
            let result = work(self);
            self.state.undo(mark);
            self.state.label = label;
            (result, self.state.reads)
        } else {
            let spare = self
                .spare_states
                .pop()
                .filter(|spare| Arc::ptr_eq(&spare.layout, &self.state.layout));
            let mut fork = spare.unwrap_or_else(|| Registers::new(self.state.layout.clone()));
            self.state.fork_into(&mut fork);
            let saved = std::mem::replace(&mut self.state, fork);
            let result = work(self);
            let reads = self.state.reads;
            self.spare_states
                .push(std::mem::replace(&mut self.state, saved));
            (result, reads)
        };

        // Both sides of the inner step began as copies of `side`, so all of its reads count as reads of that side.
        self.state.reads = outer.union(reads.on_side(side));
        result
    }
}
