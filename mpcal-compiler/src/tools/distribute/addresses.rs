//! The field by which the receivers of one common collection select their messages, as in `m.dest = self`.
//!
//! A link delivers a message only to that receiver. A read that could see any other message would change its meaning, so
//! a selector counts only if it restricts the read on every path.

use std::fmt;

use super::accesses::Statement;
use super::node::{Node, Resolver};
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Expr, ExprKind, StmtKind};

/// The depth to which a condition is split into conjuncts. It ends the unfolding of a recursive operator.
const MAX_DEPTH: usize = 8;

/// A field of a record, or a position in a tuple. It is displayed as `.dest` or `[2]`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Selector {
    Field(Symbol),
    Position(usize),
}

impl Selector {
    /// Returns the selector and the value of `value.field` or `value[2]`.
    fn of(selection: &Expr) -> Option<(Self, &Expr)> {
        match &selection.kind {
            ExprKind::Field(value, name) => Some((Self::Field(name.text), value)),
            ExprKind::Index(value, indices) => match indices[..] {
                [Expr {
                    kind: ExprKind::Number(at),
                    ..
                }] => Some((Self::Position(usize::try_from(at).ok()?), value)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the selected part of a record or tuple that is written out.
    pub(super) fn part<'a>(self, message: &Node<'a>) -> Option<Node<'a>> {
        let part = match (self, &message.expr.kind) {
            (Self::Field(field), ExprKind::Record(fields)) => {
                &fields.iter().find(|(name, _)| name.text == field)?.1
            }
            (Self::Position(at), ExprKind::Tuple(items)) => items.get(at.checked_sub(1)?)?,
            _ => return None,
        };
        Some(message.child(part))
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Field(name) => write!(f, ".{name}"),
            Self::Position(at) => write!(f, "[{at}]"),
        }
    }
}

/// Returns the selectors `f` for which `condition` implies `message.f = self`.
pub(super) fn implied<'a>(
    resolver: Resolver<'a>,
    condition: &Node<'a>,
    message: Symbol,
) -> Vec<Selector> {
    implied_within(resolver, condition, message, MAX_DEPTH)
}

fn implied_within<'a>(
    resolver: Resolver<'a>,
    condition: &Node<'a>,
    message: Symbol,
    depth: usize,
) -> Vec<Selector> {
    let condition = resolver.unfold(condition);
    if let (ExprKind::Junction(is_conjunction, items), Some(depth)) =
        (&condition.expr.kind, depth.checked_sub(1))
    {
        let each = items
            .iter()
            .map(|item| implied_within(resolver, &condition.child(item), message, depth));
        return if *is_conjunction {
            each.flatten().collect()
        } else {
            common(each)
        };
    }

    let Some((left, right)) = condition.as_infix(Op::Equal) else {
        return Vec::new();
    };
    let selector = |selection: &Node<'a>, id: &Node<'a>| {
        let selection = resolver.value(selection);
        let (selector, value) = Selector::of(selection.expr)?;
        (selection.child(value).is_name(message) && resolver.key(id) == "self").then_some(selector)
    };
    selector(&left, &right)
        .or_else(|| selector(&right, &left))
        .into_iter()
        .collect()
}

/// Returns the selectors under which a message that is written out has `self`.
pub(super) fn of_message<'a>(resolver: Resolver<'a>, message: &Node<'a>) -> Vec<Selector> {
    let message = resolver.value(message);
    let mut selectors = match &message.expr.kind {
        ExprKind::Record(fields) => fields
            .iter()
            .map(|(name, _)| Selector::Field(name.text))
            .collect(),
        ExprKind::Tuple(items) => (1..=items.len()).map(Selector::Position).collect(),
        _ => Vec::new(),
    };
    selectors.retain(|it| {
        it.part(&message)
            .is_some_and(|part| resolver.key(&part) == "self")
    });
    selectors
}

/// Returns the selectors `f` such that `statement` has no effect unless `message.f = self`.
pub(super) fn required<'a>(
    resolver: Resolver<'a>,
    statement: &Statement<'a>,
    message: Symbol,
) -> Vec<Selector> {
    let of = |child| required(resolver, child, message);
    match (&statement.syntax.kind, &statement.children[..]) {
        (StmtKind::Await(condition), _) | (StmtKind::If(condition, _, None), _) => {
            implied(resolver, &statement.scope.node(condition), message)
        }
        (StmtKind::If(..) | StmtKind::Either(_), branches) => common(branches.iter().map(of)),
        (StmtKind::With(..) | StmtKind::Block(_) | StmtKind::Macro(..), [only]) => of(only),
        // An `if` guards only its own branch, whereas an `await` guards its whole step.
        (StmtKind::Block(_) | StmtKind::Macro(..), list) => {
            list.iter().filter(|it| blocks(it)).flat_map(of).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns `true` unless `statement` may pass over a false condition.
fn blocks(statement: &Statement<'_>) -> bool {
    !matches!(statement.syntax.kind, StmtKind::If(_, _, None))
        && statement.children.iter().all(blocks)
}

fn common(lists: impl Iterator<Item = Vec<Selector>>) -> Vec<Selector> {
    let shared = lists.reduce(|mut shared, list| {
        shared.retain(|selector| list.contains(selector));
        shared
    });
    shared.unwrap_or_default()
}
