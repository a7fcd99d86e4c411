//! Definite assignment analysis: a forward data-flow analysis over the labels of an archetype or procedure.
//!
//! A variable declared without a value is an `rt::Slot`, which must be checked on each read. If every path to a
//! critical section assigns the variable, the section checks the slot once on entry and binds the value to a local.
//! Likewise, an assignment binds the new value to a local for the reads that follow.

use std::collections::{HashMap, HashSet};

use crate::back::rust::slots::Slots;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Body, End, Jump, Step};
use crate::ir::resolved::{Argument, VariableId};

/// The variables that are definitely assigned on entry to each critical section, keyed by its label.
pub(crate) type AssignedAtEntry = HashMap<Symbol, HashSet<VariableId>>;

/// Computes the variables that are definitely assigned on entry to each critical section of `body`.
pub(crate) fn assigned_at_entry(body: &Body, slots: &Slots) -> AssignedAtEntry {
    let mut assigned = AssignedAtEntry::new();
    let Some(first) = body.sections.first() else {
        return assigned;
    };
    assigned.insert(first.label, HashSet::new());
    // The sets only shrink, so the iteration reaches a fixed point.
    let mut worklist = vec![first.label];
    while let Some(label) = worklist.pop() {
        let Some(section) = body.sections.iter().find(|s| s.label == label) else {
            continue;
        };
        let at_start = assigned[&label].clone();
        visit_exits(
            slots,
            &section.block,
            at_start,
            &mut |to, at_end| match assigned.get_mut(to) {
                Some(before) => {
                    let count = before.len();
                    before.retain(|v| at_end.contains(v));
                    worklist.extend((before.len() < count).then_some(*to));
                }
                None => {
                    assigned.insert(*to, at_end);
                    worklist.push(*to);
                }
            },
        );
    }
    assigned
}

/// Calls `visit` with each label that `block` can jump to and the variables that are definitely assigned at that
/// jump.
fn visit_exits(
    slots: &Slots,
    block: &Block,
    mut assigned: HashSet<VariableId>,
    visit: &mut dyn FnMut(&Symbol, HashSet<VariableId>),
) {
    apply_steps(slots, &block.steps, &mut assigned);
    match &block.end {
        End::Goto(Jump::Label(to)) => visit(to, assigned),
        End::Call(_, arguments, to) => {
            // The procedure may copy an unassigned variable to its `ref` parameter.
            for argument in arguments {
                if let Argument::Ref(passed, ..) = argument {
                    assigned.remove(passed);
                }
            }
            if let Some(Jump::Label(to)) = to {
                visit(to, assigned);
            }
        }
        End::Goto(Jump::Done | Jump::Error) | End::Return | End::If(..) | End::Either(_) => {
            block
                .end
                .blocks()
                .into_iter()
                .for_each(|b| visit_exits(slots, b, assigned.clone(), visit));
        }
    }
}

/// Updates the set of definitely assigned variables with the effect of `steps`.
fn apply_steps(slots: &Slots, steps: &[Step], assigned: &mut HashSet<VariableId>) {
    for step in steps {
        match step {
            Step::Assign {
                variable,
                path,
                value,
                ..
            } if path.is_empty() => {
                if slots.may_be_unassigned(value) {
                    assigned.remove(variable);
                } else {
                    assigned.insert(*variable);
                }
            }
            Step::If(..) | Step::Either(_) => join(slots, &step.inner(), assigned),
            Step::Assign { .. }
            | Step::AssignMapped { .. }
            | Step::Read { .. }
            | Step::Write { .. } => {}
            Step::Let { .. }
            | Step::Pick { .. }
            | Step::Yield(_)
            | Step::Await(_)
            | Step::Assert(_)
            | Step::Print(_) => {}
        }
    }
}

/// Updates `assigned` to the variables that are definitely assigned after every branch in `arms`.
fn join(slots: &Slots, arms: &[&[Step]], assigned: &mut HashSet<VariableId>) {
    let mut after = arms.iter().map(|arm| {
        let mut assigned = assigned.clone();
        apply_steps(slots, arm, &mut assigned);
        assigned
    });
    let first = after.next().unwrap_or_default();
    let all = after.fold(first, |all, one| all.intersection(&one).copied().collect());
    *assigned = all;
}
