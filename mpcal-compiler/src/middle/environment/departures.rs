//! Departures: the steps in which a member of an open set leaves for good.
//!
//! The variable `departable` holds the members that may still leave, and the last of them stays. A second step empties
//! the variable, so that fairness cannot force a blocked member to leave, which would hide a hang.

use std::collections::BTreeSet;

use super::builder::Builder;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Body, End, Jump, Step};
use crate::ir::resolved::{ExprKind, VariableId};

/// Declares the variable of each open set. Returns, for each of `bodies`, the variables of the sets whose members run
/// it. `bodies` has the archetypes, followed by the procedures.
pub(super) fn declare(
    builder: &mut Builder<'_>,
    bodies: &[&mut Body],
) -> Vec<BTreeSet<VariableId>> {
    let first_procedure = builder.model.archetypes.len();
    let mut variables = vec![BTreeSet::new(); bodies.len()];

    for process in builder.model.processes.clone() {
        let Some(set) = builder.model.open_set_of(&process) else {
            continue;
        };
        builder.span = process.span;
        let departable = builder.global("departable", ExprKind::Constant(set));
        builder.model.environment.departable.push(departable);

        let mut pending = vec![process.archetype.index()];
        while let Some(body) = pending.pop() {
            if !variables[body].insert(departable) {
                continue;
            }
            for section in &bodies[body].sections {
                section.block.each(&mut |block| {
                    if let End::Call(callee, ..) = block.end {
                        pending.push(first_procedure + callee.index());
                    }
                });
            }
        }
    }
    variables
}

/// Returns the step in which the process at `label` leaves, and the step after which no member leaves.
pub(super) fn steps(
    builder: &mut Builder<'_>,
    departable: VariableId,
    label: Symbol,
) -> [Block; 2] {
    let others = other_members(builder, departable);
    let leave = step(builder, departable, others, Jump::Done);
    let settle = step(
        builder,
        departable,
        ExprKind::Set(Vec::new()),
        Jump::Label(label),
    );
    [leave, settle]
}

/// Returns a step that assigns `remaining`, and is enabled while the process may leave.
fn step(
    builder: &mut Builder<'_>,
    departable: VariableId,
    remaining: ExprKind,
    jump: Jump,
) -> Block {
    let operands = [ExprKind::SelfId, ExprKind::Variable(departable)];
    let operands = operands.map(|kind| builder.expr(kind));
    let is_listed = builder.apply(Op::In, operands.into());

    let operands = [
        other_members(builder, departable),
        ExprKind::Set(Vec::new()),
    ];
    let operands = operands.map(|kind| builder.expr(kind));
    let has_others = builder.apply(Op::NotEqual, operands.into());

    let guard = builder.expr(ExprKind::And(vec![is_listed, has_others]));
    let remaining = builder.expr(remaining);
    Block {
        steps: vec![Step::Await(guard), builder.assign(departable, remaining)],
        end: End::Goto(jump),
    }
}

/// Returns `departable \ {self}`.
fn other_members(builder: &mut Builder<'_>, departable: VariableId) -> ExprKind {
    let self_id = builder.expr(ExprKind::SelfId);
    let operands = [ExprKind::Variable(departable), ExprKind::Set(vec![self_id])];
    let operands = operands.map(|kind| builder.expr(kind));
    ExprKind::Builtin(Op::Difference.row(), operands.into())
}
