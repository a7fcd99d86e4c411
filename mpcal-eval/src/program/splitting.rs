//! The choice of the state's layout.
//!
//! A variable is split as deep as the actions' `EXCEPT` paths reach into it, with the domains that it has in the first
//! initial state. Any choice is correct. A good one makes the memo tables hit more often.

use std::cell::RefCell;
use std::sync::Arc;

use super::digests::Permutations;
use crate::compile::Action;
use crate::machine::{Layout, Machine, NEXT, NOW, Registers, Shape};
use crate::value::{Store, ValueId};

/// The deepest level to which a variable is split.
const MAX_DEPTH: usize = 3;

/// Gives `machine` the layout for a specification with this initial predicate. `depths` holds the length of the longest
/// `EXCEPT` path for each variable.
pub(super) fn choose_layout(
    machine: &mut Machine,
    initial: &Action,
    depths: &[usize],
    permutations: &Permutations,
) {
    if depths.iter().all(|depth| *depth == 0) {
        return;
    }
    let first = RefCell::new(Vec::new());
    let registers = machine.run.registers.lock().clone();
    (machine.state.side, machine.is_replaying) = (NEXT, true);
    // An error in the initial predicate is reported by the search.
    let _ = machine.enter(|m| {
        initial.run(m, &|m| {
            first.replace(
                m.state
                    .values
                    .iter()
                    .skip(NEXT)
                    .step_by(2)
                    .copied()
                    .collect(),
            );
            Ok(true)
        })
    });
    (machine.state.side, machine.is_replaying) = (NOW, false);
    *machine.run.registers.lock() = registers;

    split(machine, &first.into_inner(), depths, permutations);
}

/// Gives `machine` the layout for states like `first`, which holds the value of each variable.
pub(super) fn split(
    machine: &mut Machine,
    first: &[ValueId],
    depths: &[usize],
    permutations: &Permutations,
) {
    let mut shapes = vec![Shape::Slot; depths.len()];
    let mut slot_count = machine.state.layout.variables.len();
    let added = |shape: &Shape| {
        if *shape == Shape::Slot {
            0
        } else {
            shape.slot_count()
        }
    };
    for depth in 1..=MAX_DEPTH {
        let wanted =
            (0..first.len().min(depths.len())).filter(|variable| depths[*variable] >= depth);
        let mut deeper: Vec<_> = wanted
            .map(|at| (at, shape_of(&machine.store, first[at], depth, permutations)))
            .collect();
        deeper.sort_by_key(|(_, shape)| shape.slot_count());
        for (variable, shape) in deeper {
            let count = slot_count - added(&shapes[variable]) + added(&shape);
            if count <= Layout::MAX_EXACT_SLOTS {
                (slot_count, shapes[variable]) = (count, shape);
            }
        }
    }
    machine.state = Registers::new(Arc::new(Layout::new(
        machine.state.layout.variables.clone(),
        &shapes,
    )));
    machine.memo.clear();
}

/// Returns the shape that splits `value` down to `depth`, as far as every permutation maps that shape to itself.
fn shape_of(store: &Store, value: ValueId, depth: usize, permutations: &Permutations) -> Shape {
    if depth == 0
        || !value.is_function()
        || store.len(value) == 0
        || store.len(value) > Layout::MAX_EXACT_SLOTS
    {
        return Shape::Slot;
    }
    let shape = store.shape(value);
    let mut children: Vec<_> = store
        .items(value)
        .iter()
        .map(|item| shape_of(store, *item, depth - 1, permutations))
        .collect();
    if shape != ValueId::SEQUENCE
        && !store
            .items(shape)
            .iter()
            .all(|key| permutations.fix(store, *key))
    {
        if !permutations.fix(store, shape) {
            return Shape::Slot;
        }
        if children.iter().any(|child| *child != children[0]) {
            children.fill(Shape::Slot);
        }
    }
    Shape::Split(shape, children)
}
