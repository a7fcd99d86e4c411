//! The uses of an unassigned variable that stop a node, although TLC continues.

use std::collections::{BTreeMap, HashMap};

use super::paths::{Name, Paths};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::evaluation::{MAX_COMPARED_ITEMS, tolerates_unassigned};
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, VariableId};

/// The way in which a statement or an operator uses a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    /// A comparison or a `print`, which a node performs even on an unassigned variable.
    Inspection,
    /// An assignment to a whole variable, which may thus become unassigned.
    Copy,
    /// A copy to a parameter, which a node cannot make of an unassigned `ref` parameter.
    Argument,
    /// An operation such as `x + 1`, which fails in the checker too.
    Operation,
    /// Any other use, such as `{x}`, for which only a node needs a value.
    Embedding,
}

/// The uses of unassigned variables that may stop a node.
#[derive(Default)]
pub(crate) struct UnassignedUses {
    /// The first such use of each variable.
    pub(crate) first: BTreeMap<VariableId, Span>,
    /// The uses of local variables, by their expressions.
    pub(crate) operands: HashMap<ExprId, VariableId>,
    /// The reads of `ref` parameters, by the names that they bind.
    pub(crate) reads: HashMap<BoundId, VariableId>,
}

impl UnassignedUses {
    /// Records the uses in `e`. Returns `true` if `e` itself may be unassigned, and a node tolerates that.
    pub(super) fn check(&mut self, e: &Expr, usage: Use, paths: &Paths) -> bool {
        self.visit(e, usage, paths, false)
    }

    /// Implements [`check`](Self::check). `is_skippable` is `true` if the statement may run without evaluating `e`.
    fn visit(&mut self, e: &Expr, usage: Use, paths: &Paths, is_skippable: bool) -> bool {
        if let Some(name) = paths.unassigned(e) {
            let is_read = matches!(name, Name::Read(..));
            let stops_only_node = match usage {
                Use::Inspection | Use::Copy => false,
                Use::Argument => is_read,
                // A node reads a `ref` parameter before it evaluates the statement.
                Use::Operation => is_read && is_skippable,
                Use::Embedding => true,
            };
            if stops_only_node {
                let first = self.first.entry(name.variable()).or_insert(e.span);
                *first = e.span.min(*first);
                match name {
                    Name::Variable(variable) => self.operands.insert(e.id, variable),
                    Name::Read(parameter, bound) => self.reads.insert(bound, parameter),
                };
            }
            return !stops_only_node;
        }

        match &e.kind {
            ExprKind::If(condition, then, otherwise) => {
                self.visit(condition, Use::Operation, paths, is_skippable);
                let usage = if usage == Use::Inspection {
                    Use::Embedding
                } else {
                    usage
                };
                let first = self.visit(then, usage, &paths.assuming(condition, true), true);
                let second = self.visit(otherwise, usage, &paths.assuming(condition, false), true);
                return first || second;
            }
            ExprKind::And(operands) | ExprKind::Or(operands) => {
                let mut paths = paths.clone();
                for (position, operand) in operands.iter().enumerate() {
                    self.visit(
                        operand,
                        Use::Operation,
                        &paths,
                        is_skippable || position > 0,
                    );
                    paths = paths.assuming(operand, matches!(e.kind, ExprKind::And(_)));
                }
            }
            ExprKind::Builtin(operator, operands)
                if matches!(operator.id, Op::In | Op::NotIn) && is_short_list(&operands[1]) =>
            {
                self.visit(&operands[0], Use::Inspection, paths, is_skippable);
            }
            _ => {
                let is_skippable = is_skippable || !evaluates_all_operands(e);
                let mut position = 0;
                e.each_child(&mut |operand| {
                    let is_compared =
                        tolerates_unassigned(e) && paths.unassigned(operand).is_some();
                    let usage = if is_compared {
                        Use::Inspection
                    } else {
                        operand_use(e, position)
                    };
                    self.visit(operand, usage, paths, is_skippable);
                    position += 1;
                });
            }
        }
        false
    }
}

/// Returns the use that `e` makes of its child at `position`, unless that is a variable which `e` compares.
fn operand_use(e: &Expr, position: usize) -> Use {
    match &e.kind {
        ExprKind::Builtin(operator, _) => match (operator.id, position) {
            (Op::Append | Op::Assert, 1)
            | (Op::In | Op::NotIn | Op::BagIn | Op::CopiesIn, 0)
            | (Op::Equal | Op::NotEqual | Op::Single | Op::ToString, _)
            | (Op::Print | Op::PrintT | Op::TLCEval, _) => Use::Embedding,
            _ => Use::Operation,
        },
        ExprKind::Map(_, bindings) | ExprKind::Function(bindings, _)
            if position < bindings.len() =>
        {
            Use::Operation
        }
        ExprKind::Except(..) if position == 0 => Use::Operation,
        ExprKind::Index(..)
        | ExprKind::Field(..)
        | ExprKind::Filter(..)
        | ExprKind::Choose(..)
        | ExprKind::Quantified(..) => Use::Operation,
        _ => Use::Embedding,
    }
}

/// Returns `true` for a set such as `{x, 1}`, which a node searches by comparisons, without building it.
fn is_short_list(set: &Expr) -> bool {
    let is_atom = |item: &Expr| {
        matches!(
            item.kind,
            ExprKind::Variable(_) | ExprKind::Int(_) | ExprKind::Str(_)
        )
    };
    matches!(&set.kind, ExprKind::Set(items) if items.len() <= MAX_COMPARED_ITEMS && items.iter().all(is_atom))
}

fn evaluates_all_operands(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Builtin(operator, _) => !matches!(operator.id, Op::Implies | Op::Assert),
        ExprKind::Index(..)
        | ExprKind::Field(..)
        | ExprKind::Tuple(_)
        | ExprKind::Set(_)
        | ExprKind::Record(_)
        | ExprKind::Except(..) => true,
        _ => false,
    }
}
