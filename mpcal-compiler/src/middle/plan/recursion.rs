//! The shape of a recursion, on which the back end and the cost analysis must agree.

use super::effects::has_effect;
use super::terms::{as_loop, builtin, children, is_name, is_same, mentions};
use crate::base::operators::Op;
use crate::ir::production::reaches;
use crate::ir::resolved::{Expr, ExprKind, Model, OperatorId};

pub(crate) fn is_call_of(e: &Expr, id: OperatorId) -> bool {
    matches!(e.kind, ExprKind::Call(callee, _) if callee == id)
}

/// Returns the calls of `id` in its own body.
pub(crate) fn self_calls(model: &Model, id: OperatorId) -> Vec<&Expr> {
    let mut pending = vec![&model.operators[id.index()].body];
    let mut calls = Vec::new();
    while let Some(e) = pending.pop() {
        pending.extend(children(e));
        calls.extend(is_call_of(e, id).then_some(e));
    }
    calls
}

/// Returns `true` if the node `e` calls or names `id`, or an operator that can call `id`.
pub(crate) fn leads_to(model: &Model, e: &Expr, id: OperatorId) -> bool {
    let (ExprKind::Call(callee, _) | ExprKind::OperatorRef(callee)) = e.kind else {
        return false;
    };
    callee == id
        || reaches(model, &model.operators[callee.index()].body, &|e| {
            is_call_of(e, id)
        })
}

/// Returns the largest number of nodes that pass `is_call` in one evaluation of `e`. Code that can be repeated counts
/// as more than one.
pub(crate) fn fan_out(e: &Expr, is_call: &dyn Fn(&Expr) -> bool) -> usize {
    let once = |e: &Expr| fan_out(e, is_call);
    let repeated = |e: &Expr| 2 * once(e).min(1);
    if let Some((bindings, body)) = as_loop(e) {
        return repeated(body)
            + bindings
                .iter()
                .map(|binding| once(&binding.set))
                .sum::<usize>();
    }

    match &e.kind {
        ExprKind::If(condition, then, otherwise) => {
            once(condition) + once(then).max(once(otherwise))
        }
        ExprKind::Case(arms, other) => {
            let in_guards: usize = arms.iter().map(|(guard, _)| once(guard)).sum();
            let values = arms.iter().map(|(_, value)| value).chain(other.as_deref());
            in_guards + values.map(once).max().unwrap_or(0)
        }
        ExprKind::Lambda(_, body) => repeated(body),
        ExprKind::Let(locals, body) => {
            let counts = locals.iter().map(|local| match local.parameters[..] {
                [] => once(&local.body),
                _ => repeated(&local.body),
            });
            once(body) + counts.sum::<usize>()
        }
        _ => usize::from(is_call(e)) + children(e).into_iter().map(once).sum::<usize>(),
    }
}

/// Returns `true` if the results of `id` are kept during its outermost call, because it may repeat a call.
pub(crate) fn is_memoized(model: &Model, id: OperatorId) -> bool {
    let body = &model.operators[id.index()].body;
    fan_out(body, &|e| is_call_of(e, id)) > 1
        && !reaches(model, body, &has_effect)
        && !divides_input(model, id)
}

/// Returns `true` if `id` calls itself through other operators, and some operator on that cycle can continue it twice.
pub(crate) fn branches_indirectly(model: &Model, id: OperatorId) -> bool {
    let body = |id: OperatorId| &model.operators[id.index()].body;
    let continues = |e: &Expr| leads_to(model, e, id);
    let calls_branching = |e: &Expr| matches!(e.kind, ExprKind::Call(callee, _) if fan_out(body(callee), &continues) > 1);

    body(id).any(&mut |e| !is_call_of(e, id) && continues(e))
        && reaches(model, body(id), &calls_branching)
}

/// Returns `true` if the calls of `id` work on disjoint parts, so that a table would only slow them down: the halves of
/// a range, or the fields of a record.
fn divides_input(model: &Model, id: OperatorId) -> bool {
    let definition = &model.operators[id.index()];
    let calls = self_calls(model, id);
    let is_repeated = |call: &&Expr| fan_out(&definition.body, &|e| is_same(e, call)) > 1;
    if calls.iter().any(is_repeated) {
        return false;
    }

    let is_parameter = |e: &Expr| definition.parameters.iter().any(|name| is_name(e, *name));
    let arguments = calls.into_iter().flat_map(children);
    let changed: Vec<_> = arguments.filter(|e| !is_parameter(e)).collect();
    let is_field = |e: &&Expr| matches!(&e.kind, ExprKind::Field(whole, _) if is_parameter(whole));
    if changed.iter().all(is_field) {
        return true;
    }

    let is_step = |e: &&Expr| match builtin(e) {
        Some((Op::Plus | Op::Minus | Op::Div | Op::Tail | Op::Difference, [first, ..])) => {
            is_parameter(first)
        }
        _ => matches!(e.kind, ExprKind::Field(..) | ExprKind::Index(..)),
    };

    let mut middles = Vec::new();
    definition.body.any(&mut |e| {
        if let ExprKind::Let(locals, _) = &e.kind {
            let halved = locals.iter().filter(|local| halves(model, &local.body));
            middles.extend(halved.map(|local| local.bound));
        }
        false
    });
    let is_halved = |e: &Expr| halves(model, e) || middles.iter().any(|name| mentions(e, *name));
    let takes_half = |call: &Expr| children(call).into_iter().any(is_halved);

    // Two calls that take no half may overlap.
    let other_count = fan_out(&definition.body, &|e| is_call_of(e, id) && !takes_half(e));
    other_count <= 1 && !changed.iter().any(is_step) && changed.iter().any(|e| is_halved(e))
}

/// Returns `true` if `e` or an operator that it calls has `x \div 2`.
pub(crate) fn halves(model: &Model, e: &Expr) -> bool {
    reaches(
        model,
        e,
        &|e| matches!(builtin(e), Some((Op::Div, [_, divisor])) if matches!(divisor.kind, ExprKind::Int(2))),
    )
}
