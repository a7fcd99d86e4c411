//! Patterns and comparisons of expressions that need no types.

use super::Intrinsic;
use crate::base::operators::Op;
use crate::ir::alpha_rename::free::{FreeName, bound_by};
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind};

pub(crate) use crate::ir::patterns::{
    as_loop, as_simple_loop, builtin, children, conjuncts, is_name, mentions,
};

pub(crate) fn node_count(e: &Expr) -> usize {
    let mut count = 1;
    e.each_child(&mut |child| count += node_count(child));
    count
}

pub(super) fn as_loop_mut(e: &mut Expr) -> Option<(&mut [Binding], &mut Expr)> {
    match &mut e.kind {
        ExprKind::Filter(binding, body) | ExprKind::Choose(binding, body) => {
            Some((std::slice::from_mut(binding), body))
        }
        ExprKind::Map(body, bindings)
        | ExprKind::Function(bindings, body)
        | ExprKind::Quantified(_, bindings, body) => Some((bindings, body)),
        _ => None,
    }
}

/// Returns `x`, `S` and `p` of `{x \in S : p}`.
pub(crate) fn as_filter(e: &Expr) -> Option<(BoundId, &Expr, &Expr)> {
    as_simple_loop(e).filter(|_| matches!(e.kind, ExprKind::Filter(..)))
}

/// Returns `x`, `S` and `e` of `{e : x \in S}`.
pub(super) fn as_image(e: &Expr) -> Option<(BoundId, &Expr, &Expr)> {
    as_simple_loop(e).filter(|_| matches!(e.kind, ExprKind::Map(..)))
}

/// Returns the attempt of `e`, if `e` is a membership test with a [fallback](Intrinsic::Try).
pub(super) fn as_attempt(e: &Expr) -> Option<&Expr> {
    let (Intrinsic::Try, [attempt, _]) = Intrinsic::of(e)? else {
        return None;
    };
    let (op, _) = builtin(attempt)?;
    matches!(op, Op::In | Op::NotIn | Op::SubsetEq).then_some(attempt)
}

/// Returns the set of `S = {}` or `S # {}`, with `true` for the former.
pub(crate) fn as_emptiness_test(e: &Expr) -> Option<(&Expr, bool)> {
    let (op @ (Op::Equal | Op::NotEqual), [left, right]) = builtin(e)? else {
        return None;
    };
    let is_empty = |e: &Expr| matches!(&e.kind, ExprKind::Set(items) if items.is_empty());
    let (set, _) = [(left, right), (right, left)]
        .into_iter()
        .find(|(_, other)| is_empty(other))?;
    Some((set, op == Op::Equal))
}

/// The predicate of a `CHOOSE` that ends in [`Intrinsic::Least`].
pub(crate) struct Ranking<'e> {
    pub(crate) guards: Vec<&'e Expr>,
    /// The keys, each with `true` if it sorts in reverse.
    pub(crate) keys: Vec<(&'e Expr, bool)>,
    pub(crate) is_unique: bool,
}

impl<'e> Ranking<'e> {
    pub(crate) fn of(predicate: &'e Expr) -> Option<Self> {
        let mut guards = conjuncts(predicate);
        let (Intrinsic::Least, [keys, is_unique]) = Intrinsic::of(guards.pop()?)? else {
            return None;
        };

        let direction = |key: &'e Expr| match Intrinsic::of(key) {
            Some((Intrinsic::Descending, [key])) => (key, true),
            _ => (key, false),
        };
        Some(Self {
            guards,
            keys: children(keys).into_iter().map(direction).collect(),
            is_unique: matches!(is_unique.kind, ExprKind::Bool(true)),
        })
    }
}

/// The operands of [`Intrinsic::Indexed`].
pub(crate) struct IndexSearch<'e> {
    pub(crate) collection: &'e Expr,
    /// The names of the element and of its value, which the next three fields use.
    pub(crate) names: &'e [BoundId],
    pub(crate) filter: &'e Expr,
    pub(crate) groups: Vec<&'e Expr>,
    pub(crate) ranks: Vec<&'e Expr>,
    pub(crate) wanted: Vec<&'e Expr>,
    pub(crate) bounds: Vec<&'e Expr>,
}

impl<'e> IndexSearch<'e> {
    pub(crate) fn of(set: &'e Expr) -> Option<Self> {
        let (Intrinsic::Indexed, [collection, key, wanted, bounds]) = Intrinsic::of(set)? else {
            return None;
        };
        let ExprKind::Lambda(names, key) = &key.kind else {
            return None;
        };
        let [filter, groups, ranks] = children(key).try_into().ok()?;
        Some(Self {
            collection,
            names,
            filter,
            groups: children(groups),
            ranks: children(ranks),
            wanted: children(wanted),
            bounds: children(bounds),
        })
    }
}

/// Returns `true` if `e` is a scalar literal, a name, or a field or entry of one, and so is cheap to repeat.
pub(crate) fn is_path(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Bool(_) | ExprKind::Int(_) | ExprKind::Str(_) | ExprKind::ModelValue(_) => true,
        ExprKind::Constant(_) => true,
        ExprKind::Field(whole, _) => is_path(whole),
        ExprKind::Index(whole, key) => is_path(whole) && is_path(key),
        ExprKind::CallBound(..) => false,
        _ => FreeName::of(e).is_some(),
    }
}

/// Returns the comparison that holds for `b` and `a` exactly if `op` holds for `a` and `b`.
pub(super) fn mirrored(op: Op) -> Option<Op> {
    match op {
        Op::Equal | Op::NotEqual => Some(op),
        Op::Less => Some(Op::Greater),
        Op::LessEqual => Some(Op::GreaterEqual),
        Op::Greater => Some(Op::Less),
        Op::GreaterEqual => Some(Op::LessEqual),
        _ => None,
    }
}

/// Returns `true` if the expressions differ only in the names that they bind.
pub(crate) fn is_same(a: &Expr, b: &Expr) -> bool {
    is_same_under(a, b, &mut Vec::new())
}

/// Compares like [`is_same`], where each pair in `renamed` gives a name of `a` and the matching name of `b`.
pub(super) fn is_same_under(a: &Expr, b: &Expr, renamed: &mut Vec<(BoundId, BoundId)>) -> bool {
    use ExprKind as K;

    let patterns = |e| {
        let pattern = |binding: &Binding| (binding.tuple, binding.names.len());
        as_loop(e).map(|(bindings, _)| bindings.iter().map(pattern).collect::<Vec<_>>())
    };
    let is_same_node = match (&a.kind, &b.kind) {
        (K::Bool(x), K::Bool(y)) => x == y,
        (K::Int(x), K::Int(y)) => x == y,
        (K::Str(x), K::Str(y))
        | (K::ModelValue(x), K::ModelValue(y))
        | (K::Field(_, x), K::Field(_, y)) => x == y,
        (K::Variable(x), K::Variable(y)) => x == y,
        (K::Constant(x), K::Constant(y)) => x == y,
        (K::Bound(x), K::Bound(y)) | (K::CallBound(x, _), K::CallBound(y, _)) => {
            let pair = renamed.iter().rfind(|pair| pair.0 == *x || pair.1 == *y);
            pair.map_or(x == y, |pair| *pair == (*x, *y))
        }
        (K::Call(x, _), K::Call(y, _)) | (K::OperatorRef(x), K::OperatorRef(y)) => x == y,
        (K::Builtin(x, _), K::Builtin(y, _)) => x.id == y.id && x.name == y.name,
        (K::Record(x), K::Record(y)) | (K::RecordSet(x), K::RecordSet(y)) => {
            x.iter().zip(y).all(|(x, y)| x.0 == y.0)
        }
        (K::Quantified(x, ..), K::Quantified(y, ..)) => x == y,
        (
            K::Read(..) | K::CallConstant(..) | K::BuiltinRef(_) | K::Except(..) | K::Opaque(..),
            _,
        ) => false,
        (x, y) => std::mem::discriminant(x) == std::mem::discriminant(y),
    };
    if !is_same_node || patterns(a) != patterns(b) {
        return false;
    }

    let outer_count = renamed.len();
    renamed.extend(bound_by(a).into_iter().zip(bound_by(b)));
    let left = children(a);
    let right = children(b);
    let are_equal = left.len() == right.len()
        && std::iter::zip(left, right).all(|(a, b)| is_same_under(a, b, renamed));
    renamed.truncate(outer_count);
    are_equal
}
