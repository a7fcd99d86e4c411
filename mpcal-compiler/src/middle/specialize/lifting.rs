//! The test that decides whether the definitions of a `LET` must be lambda-lifted to top-level operators.

use std::collections::{HashMap, HashSet};

use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, Model};

/// Returns `true` if `e` is a `LET` whose definitions must be lifted to top-level operators. That is so in three cases:
///
/// * A definition is recursive or higher-order.
/// * A definition has parameters, and is used by a `LAMBDA` or inner `LET` that is itself lifted. Lifted code can
///   capture only values, so it could not otherwise call the definition.
/// * Operators are typed per use, and each definition is called more than once.
pub(super) fn must_lift(model: &Model, e: &Expr) -> bool {
    decide(model, e, &mut HashMap::new())
}

/// Returns `true` if `e` is a `LET` whose definitions must be lifted to top-level operators. This is the recursive part
/// of `must_lift`.
///
/// `memo` caches the answer for each `LET` already examined, so that nested `LET`s do not take exponential time.
fn decide(model: &Model, e: &Expr, memo: &mut HashMap<ExprId, bool>) -> bool {
    let ExprKind::Let(definitions, _) = &e.kind else {
        return false;
    };
    if let Some(answer) = memo.get(&e.id) {
        return *answer;
    }
    let stands_alone = definitions.iter().enumerate().any(|(n, d)| {
        // A definition may use earlier ones. Using itself or a later one is recursion.
        let later = definitions[n..].iter().map(|d| d.bound).collect();
        mentions(&d.body, &later) || d.parameters.iter().any(|p| model.bound(*p).arity > 0)
    });
    let operators: HashSet<_> = definitions
        .iter()
        .filter(|d| !d.parameters.is_empty())
        .map(|d| d.bound)
        .collect();
    let is_operator = |argument: &Expr| match &argument.kind {
        ExprKind::Lambda(_, body) => mentions(body, &operators),
        ExprKind::CallBound(id, arguments) => arguments.is_empty() && operators.contains(id),
        _ => false,
    };
    let mut captures = |inner: &Expr| match &inner.kind {
        ExprKind::Call(_, arguments)
        | ExprKind::CallBound(_, arguments)
        | ExprKind::CallConstant(_, arguments) => arguments.iter().any(is_operator),
        ExprKind::Let(definitions, _) if inner.id != e.id => {
            definitions.iter().any(|d| mentions(&d.body, &operators)) && decide(model, inner, memo)
        }
        _ => false,
    };
    let is_specialized =
        model.specializes_operators && definitions.iter().all(|d| is_called_twice(e, d.bound));
    let answer = stands_alone || is_specialized || !operators.is_empty() && e.any(&mut captures);
    memo.insert(e.id, answer);
    answer
}

fn is_called_twice(e: &Expr, name: BoundId) -> bool {
    let mut call_count = 0;
    e.any(&mut |e| {
        call_count +=
            usize::from(matches!(e.kind, ExprKind::CallBound(callee, _) if callee == name));
        call_count > 1
    })
}

fn mentions(e: &Expr, names: &HashSet<BoundId>) -> bool {
    e.any(&mut |e| matches!(e.kind, ExprKind::Bound(b) | ExprKind::CallBound(b, _) if names.contains(&b)))
}
