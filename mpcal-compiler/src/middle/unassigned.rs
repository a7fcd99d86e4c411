//! The assertions that make a search fail where a node needs the value of an unassigned variable.
//!
//! In: a model in normal form. Out: the model with a test of `defaultInitValue` at each use that the lint
//! `unassigned-variable` has found. Only our own checker gets these tests, so TLC and `MODEL_HASH` are not affected.

use std::collections::HashMap;

use crate::base::operators::Op;
use crate::base::source::Span;
use crate::front::check::{UnassignedUses, unassigned_uses};
use crate::ir::normal::{Normal, Step};
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, Initial, Model, VariableId};

/// Adds the assertions to the steps, the initial values and the arguments of instances.
pub(crate) fn assert_assigned(model: &mut Model, normal: &mut Normal) {
    let uses = unassigned_uses(model, normal);
    if uses.first.is_empty() {
        return;
    }

    for body in normal.archetypes.iter_mut().chain(&mut normal.procedures) {
        for section in &mut body.sections {
            let head_len = section.block.steps.len();
            section
                .block
                .each_expr_mut(&mut |e| guard_operands(model, &uses, e));
            section
                .block
                .each_mut(&mut |block| guard_reads(model, &uses.reads, &mut block.steps));

            // The condition of a `while` has no room for an assertion.
            section.is_loop &= section.block.steps.len() == head_len;
        }
    }

    for index in 0..model.variables.len() {
        let mut initial = model.variables[index].initial.clone();
        if let Initial::Value(e) | Initial::Element(e) = &mut initial {
            guard_operands(model, &uses, e);
        }
        model.variables[index].initial = initial;
    }

    for index in 0..model.processes.len() {
        let mut arguments = model.processes[index].arguments.clone();
        for argument in &mut arguments {
            if let Argument::Value(e) = argument {
                guard_operands(model, &uses, e);
            }
        }
        model.processes[index].arguments = arguments;
    }
}

/// Replaces each operand `x` among `uses` by `IF Assert(x # defaultInitValue, …) THEN x ELSE x`.
fn guard_operands(model: &mut Model, uses: &UnassignedUses, e: &mut Expr) {
    let Some(&variable) = uses.operands.get(&e.id) else {
        return e.each_child_mut(&mut |child| guard_operands(model, uses, child));
    };

    let condition = assertion(model, e.kind.clone(), variable, e.span);
    let otherwise = model.expr(e.kind.clone(), e.span);
    let kind = ExprKind::If(
        Box::new(condition),
        Box::new(e.clone()),
        Box::new(otherwise),
    );
    *e = model.expr(kind, e.span);
}

/// Adds an assertion after each of the `reads`, because a node makes it before it evaluates the statement.
fn guard_reads(model: &mut Model, reads: &HashMap<BoundId, VariableId>, steps: &mut Vec<Step>) {
    for mut step in std::mem::take(steps) {
        for inner in step.inner_mut() {
            guard_reads(model, reads, inner);
        }

        let mut guard = None;
        if let Step::Read { bound, span, .. } = &step
            && let Some(&parameter) = reads.get(bound)
        {
            guard = Some(Step::Assert(assertion(
                model,
                ExprKind::Bound(*bound),
                parameter,
                *span,
            )));
        }
        steps.push(step);
        steps.extend(guard);
    }
}

/// Returns `Assert(value # defaultInitValue, …)`, whose message names `variable`.
fn assertion(model: &mut Model, value: ExprKind, variable: VariableId, span: Span) -> Expr {
    let name = model.variable(variable).name;
    let message = format!("`{name}` is unassigned, and a node needs its value here");
    let message = model.expr(ExprKind::Str(message.as_str().into()), span);

    let operands = vec![
        model.expr(value, span),
        model.expr(ExprKind::DefaultInit, span),
    ];
    let is_assigned = model.expr(ExprKind::Builtin(Op::NotEqual.row(), operands), span);
    model.expr(
        ExprKind::Builtin(Op::Assert.row(), vec![is_assigned, message]),
        span,
    )
}
