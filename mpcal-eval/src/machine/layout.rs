//! The division of a state into slots.
//!
//! A variable that holds a function over a fixed domain is *split*: each of its entries has its own slot, or is split
//! again. An action that reads `pc[p]` and writes `x[p]` then depends on two slots rather than on two whole variables,
//! so its memoized result applies to many more states.
//!
//! The first slots belong to the variables, in order. The slot of a split variable is not part of the state: it holds a
//! reference (a place) to the variable's node. If a value does not have the domain of its node, every slot of the node
//! holds that value, marked as [unsplit](crate::value::Symbolic::Unsplit). Each value thus has exactly one encoding.
//!
//! Any layout can therefore hold any state, and the choice of a layout affects only speed.

use std::ops::Range;
use std::sync::Arc;

use super::ReadSet;
use crate::value::ValueId;

/// The way in which one variable, or one part of it, is split.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    Slot,
    /// A function with this [shape](crate::value::Store::shape_of), and the shapes of its values.
    Split(ValueId, Vec<Shape>),
}

impl Shape {
    pub(crate) fn slot_count(&self) -> usize {
        match self {
            Self::Slot => 1,
            Self::Split(_, children) => children.iter().map(Self::slot_count).sum(),
        }
    }
}

/// A variable or a part of one.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    /// The domain of a split node, as a function shape.
    pub(crate) shape: ValueId,
    /// The index of the first child. The children of a node are consecutive.
    pub(crate) first_child: u32,
    /// The number of children, which is 0 unless the node is split.
    pub(crate) child_count: u32,
    /// `true` if no child is split, so that the children have consecutive slots.
    pub(crate) is_flat: bool,
    /// The slots that hold the node's value.
    pub(crate) slots: Range<u32>,
    /// The slots as a set of reads of the current state.
    pub(crate) reads: ReadSet,
    /// The parent node, and the position of this node among its children.
    pub(crate) parent: Option<(u32, u32)>,
}

/// The nodes and slots of all variables. Node `n` is variable `n`.
#[derive(Debug)]
pub(crate) struct Layout {
    /// The names of the state's variables, and then those of the auxiliary variables, which only `ENABLED` assigns.
    pub(crate) variables: Vec<Arc<str>>,
    /// The number of the state's variables.
    pub(crate) state_count: usize,
    pub(crate) nodes: Vec<Node>,
    pub(crate) slot_count: usize,
    /// The slot of each component of a state vector.
    pub(crate) slots: Vec<u32>,
    /// The component of each slot, or `u32::MAX` for the slot of a split or auxiliary variable.
    pub(crate) components: Vec<u32>,
    /// The node of each slot.
    pub(crate) leaves: Vec<u32>,
}

impl Layout {
    /// The number of slots that a set of reads can distinguish. Splitting must not produce more.
    pub(crate) const MAX_EXACT_SLOTS: usize = ReadSet::BITS / 2;

    /// Lays out `variables`. The state's variables come first, and each has an entry in `shapes`.
    pub(crate) fn new(variables: Vec<Arc<str>>, shapes: &[Shape]) -> Self {
        let count = variables.len();
        let nodes = (0..count as u32).map(|slot| leaf(slot, None)).collect();
        let mut layout = Self {
            variables,
            state_count: shapes.len(),
            nodes,
            slot_count: count,
            slots: Vec::new(),
            components: Vec::new(),
            leaves: (0..count as u32).collect(),
        };
        for (variable, shape) in shapes
            .iter()
            .enumerate()
            .filter(|(_, shape)| **shape != Shape::Slot)
        {
            layout.place(variable, shape);
        }
        layout.components = vec![u32::MAX; layout.slot_count];
        for slot in (0..layout.slot_count)
            .filter(|slot| *slot >= count || shapes.get(*slot) == Some(&Shape::Slot))
        {
            layout.components[slot] = layout.slots.len() as u32;
            layout.slots.push(slot as u32);
        }
        layout
    }

    /// Returns the slots that can hold a value: all but those of split variables.
    pub(crate) fn value_slots(&self) -> impl Iterator<Item = u32> + '_ {
        self.slots
            .iter()
            .copied()
            .chain(self.state_count as u32..self.variables.len() as u32)
    }

    /// Allocates the slots and descendants of `node`.
    fn place(&mut self, node: usize, shape: &Shape) {
        let start = self.slot_count as u32;
        let first_child = self.nodes.len() as u32;
        match shape {
            Shape::Slot => {
                self.slot_count += 1;
                self.leaves.push(node as u32);
            }
            Shape::Split(domain, children) => {
                self.nodes
                    .extend((0..children.len() as u32).map(|at| leaf(0, Some((node as u32, at)))));
                (first_child as usize..)
                    .zip(children)
                    .for_each(|(child, shape)| self.place(child, shape));
                let placed = &mut self.nodes[node];
                (placed.shape, placed.first_child, placed.child_count) =
                    (*domain, first_child, children.len() as u32);
                placed.is_flat = children.iter().all(|child| *child == Shape::Slot);
            }
        }
        let placed = &mut self.nodes[node];
        placed.slots = start..self.slot_count as u32;
        placed.reads = ReadSet::of_slots(placed.slots.clone());
    }
}

fn leaf(slot: u32, parent: Option<(u32, u32)>) -> Node {
    let reads = ReadSet::of_slots(slot..slot + 1);
    Node {
        shape: ValueId::NONE,
        first_child: 0,
        child_count: 0,
        is_flat: true,
        slots: slot..slot + 1,
        reads,
        parent,
    }
}
