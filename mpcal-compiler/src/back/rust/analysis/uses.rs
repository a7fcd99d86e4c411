//! Queries about the names that code uses.
//!
//! Most take the rest of a block: some steps, and the terminator that follows them if it is known. Their answers are
//! not computed in advance, because outlining rewrites a macro's body for each call.

use std::collections::HashSet;

use crate::base::operators::Op;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind, Model, OperatorId, VariableId};
use crate::middle::plan::terms::is_name;

/// Returns the outermost expressions of `steps` and `end`, including those of their branches, in source order.
fn expressions<'e>(steps: &'e [Step], end: Option<&'e End>) -> Vec<&'e Expr> {
    let mut all = Vec::new();
    for step in steps {
        step.each(&mut |step| step.each_expr(&mut |e| all.push(e)));
    }
    if let Some(end) = end {
        end.each_expr(&mut |e| all.push(e));
        for block in end.blocks() {
            block.each_expr(&mut |e| all.push(e));
        }
    }
    all
}

/// Returns `true` if an expression or subexpression of `steps` or `end` passes `test`.
pub(crate) fn any_expr(
    steps: &[Step],
    end: Option<&End>,
    mut test: impl FnMut(&Expr) -> bool,
) -> bool {
    expressions(steps, end).iter().any(|e| e.any(&mut test))
}

/// Returns `true` if one of `steps`, or a step nested in them, passes `test`.
pub(crate) fn any_step(steps: &[Step], test: fn(&Step) -> bool) -> bool {
    steps.iter().any(|step| step.any(&test))
}

/// Returns the variables that `steps` and `end` read, in order of first occurrence.
pub(crate) fn variables(steps: &[Step], end: Option<&End>) -> Vec<VariableId> {
    let mut found = Vec::new();
    any_expr(steps, end, |e| {
        if let ExprKind::Variable(variable) = e.kind {
            found.extend((!found.contains(&variable)).then_some(variable));
        }
        false
    });
    found
}

/// Returns the name that `step` binds for the steps after it.
pub(crate) fn bound_of(step: &Step) -> Option<BoundId> {
    let (Step::Let { bound, .. } | Step::Pick { bound, .. } | Step::Read { bound, .. }) = step
    else {
        return None;
    };
    Some(*bound)
}

/// Returns `true` if `steps` or `end` mention `bound`.
pub(crate) fn is_mentioned(bound: BoundId, steps: &[Step], end: Option<&End>) -> bool {
    any_expr(steps, end, |e| is_name(e, bound))
}

fn has_name(e: &Expr, bound: BoundId) -> bool {
    e.any(&mut |e| is_name(e, bound))
}

/// Returns `true` if `steps` and `end` use `bound` exactly once, in a place that may move its value.
pub(crate) fn is_used_once(bound: BoundId, steps: &[Step], end: Option<&End>) -> bool {
    let counts = expressions(steps, end)
        .into_iter()
        .map(|e| weighted_use_count(e, bound));
    counts.fold(0, usize::saturating_add) == 1
}

/// Counts the occurrences of `bound` in `e`, to decide if its value can be moved. Only a count of 1 allows a move. Some
/// expressions, such as quantifiers and field accesses, may evaluate an operand repeatedly or borrow it, so occurrences
/// inside them count double.
fn weighted_use_count(e: &Expr, bound: BoundId) -> usize {
    let mut count = usize::from(is_name(e, bound));
    e.each_child(&mut |child| count = count.saturating_add(weighted_use_count(child, bound)));
    let repeated = matches!(
        e.kind,
        ExprKind::Quantified(..)
            | ExprKind::Function(..)
            | ExprKind::Map(..)
            | ExprKind::Filter(..)
            | ExprKind::Choose(..)
            | ExprKind::Let(..)
            | ExprKind::Lambda(..)
            | ExprKind::Except(..)
            | ExprKind::Field(..)
            | ExprKind::Index(..)
            | ExprKind::And(..)
            | ExprKind::Builtin(..)
    );
    if repeated {
        count.saturating_mul(2)
    } else {
        count
    }
}

/// Returns `true` if a resource read needs no `let`, because it can be written directly inside the next step. `bound`
/// names the result of the read. The next step must evaluate `bound` first, and nothing else may mention `bound`.
pub(crate) fn can_inline_read(bound: BoundId, rest: &[Step], end: Option<&End>) -> bool {
    let next = match (rest.first(), end) {
        (Some(Step::Write { value, .. } | Step::If(value, ..)), _) => value,
        (None, Some(End::If(condition, ..))) => condition,
        _ => return false,
    };
    if !matches!(next.kind, ExprKind::Builtin(..)) || !is_evaluated_first(bound, next) {
        return false;
    }

    let later = expressions(rest, end);
    later.iter().filter(|e| has_name(e, bound)).count() == 1
}

/// Returns `true` if the expression `e` uses the name `bound` exactly once, and evaluates that name first. For example,
/// this holds for `x` in `x + 1`, but not in `1 + x`.
fn is_evaluated_first(bound: BoundId, e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Bound(b) => *b == bound,
        ExprKind::Builtin(op, args) => {
            let is_strict = matches!(
                op.id,
                Op::Plus
                    | Op::Minus
                    | Op::Times
                    | Op::Less
                    | Op::LessEqual
                    | Op::Greater
                    | Op::GreaterEqual
            );
            let is_other = |e: &Expr| !has_name(e, bound);
            is_strict && is_evaluated_first(bound, &args[0]) && args[1..].iter().all(is_other)
        }
        _ => false,
    }
}

/// Returns `true` if evaluating `e` again has no effect and gives the same value. `seen` holds the operators that have
/// been examined.
pub(crate) fn is_pure(model: &Model, e: &Expr, seen: &mut HashSet<OperatorId>) -> bool {
    !e.any(&mut |e| match &e.kind {
        ExprKind::Call(id, _) | ExprKind::OperatorRef(id) => {
            seen.insert(*id) && !is_pure(model, &model.operators[id.index()].body, seen)
        }
        ExprKind::Builtin(op, _) => {
            matches!(
                op.id,
                Op::Print | Op::PrintT | Op::JavaTime | Op::TLCGet | Op::TLCSet
            ) || matches!(
                op.id,
                Op::RandomElement | Op::RandomSubset | Op::RandomSetOfSubsets
            )
        }
        // The program supplies a constant operator.
        kind => matches!(kind, ExprKind::CallConstant(..)),
    })
}

/// Recognizes `[key \in DOMAIN f \ keys |-> f[key]]`, the TLA+ idiom for removing `keys` from the function `f`.
/// `bindings` and `body` are the parts before and after the `|->`. Returns `f` and `keys`, or `None` if the idiom
/// does not match.
pub(crate) fn match_key_removal<'e>(
    bindings: &'e [Binding],
    body: &'e Expr,
) -> Option<(&'e Expr, &'e Expr)> {
    let [
        Binding {
            set,
            names,
            tuple: false,
        },
    ] = bindings
    else {
        return None;
    };
    let (ExprKind::Builtin(difference, sides), ExprKind::Index(f, key)) = (&set.kind, &body.kind)
    else {
        return None;
    };
    let ([name], ExprKind::Bound(bound), Op::Difference) = (&names[..], &key.kind, difference.id)
    else {
        return None;
    };
    let ExprKind::Builtin(domain, of) = &sides[0].kind else {
        return None;
    };
    let is_match = domain.id == Op::Domain && name == bound && is_same_place(&of[0], f);
    is_match.then_some((&**f, &sides[1]))
}

/// Returns `true` if `a` and `b` both refer to the same variable or bound name, or to the same nested field of it, such
/// as `x.f.g`. Any other kind of expression gives `false`.
pub(crate) fn is_same_place(a: &Expr, b: &Expr) -> bool {
    match (&a.kind, &b.kind) {
        (ExprKind::Bound(a), ExprKind::Bound(b)) => a == b,
        (ExprKind::Variable(a), ExprKind::Variable(b)) => a == b,
        (ExprKind::Field(a, x), ExprKind::Field(b, y)) => x == y && is_same_place(a, b),
        _ => false,
    }
}
