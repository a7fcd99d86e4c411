//! The test that decides whether a link's inboxes are placed by the [patterns](InboxPattern) of its readers.
//!
//! Two processes whose patterns match one inbox must share a node, even if only one of them ever reads it. A link whose
//! patterns evidently overlap is therefore treated like one without patterns, and gets the warning `computed-inbox`.
//!
//! The test compares expressions, not their values, so it takes `<<sender, Desk>>` and `<<sender, self>>` to differ.

use std::mem::discriminant;

use super::inboxes::{self, InboxPattern};
use super::uses::fixed_variables;
use crate::ir::normal::Normal;
use crate::ir::patterns::children;
use crate::ir::resolved::{Argument, Expr, ExprKind, Initial, Model, Process, VariableId};

/// The inboxes that the processes of one declaration may use in one read.
struct Read<'m> {
    process: &'m Process,
    parameter: VariableId,
    pattern: InboxPattern<'m>,
}

/// Returns the patterns with which `process` reads the global variable `link` through `parameter`. Returns `None` if
/// any read of the link has no pattern, or if the patterns of two processes overlap.
pub(super) fn separate_patterns<'m>(
    model: &'m Model,
    normal: &'m Normal,
    link: VariableId,
    process: &Process,
    parameter: VariableId,
) -> Option<Vec<InboxPattern<'m>>> {
    let reads = all_reads(model, normal, link)?;
    let is_contested = |read: &Read<'m>| reads.iter().any(|other| overlap(model, read, other));
    if reads.iter().any(is_contested) {
        return None;
    }

    let is_own = |read: &Read<'m>| read.process.span == process.span && read.parameter == parameter;
    let own = reads.into_iter().filter(is_own);
    Some(own.map(|read| read.pattern).collect())
}

/// Returns the reads of `link` by all processes, or `None` if one has no pattern.
fn all_reads<'m>(model: &'m Model, normal: &'m Normal, link: VariableId) -> Option<Vec<Read<'m>>> {
    let mut reads = Vec::new();
    for process in &model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        for (&parameter, argument) in parameters.iter().zip(&process.arguments) {
            if !matches!(argument, Argument::Ref(global, ..) if *global == link) {
                continue;
            }

            let fixed = fixed_variables(model, normal, process.archetype);
            for pattern in inboxes::reads(model, normal, process, parameter, &fixed) {
                reads.push(Read {
                    process,
                    parameter,
                    pattern: pattern?,
                });
            }
        }
    }
    Some(reads)
}

/// Returns `true` unless a component of the index tells the inboxes of two processes with these reads apart.
fn overlap<'m>(model: &'m Model, first: &Read<'m>, second: &Read<'m>) -> bool {
    let is_one_declaration = std::ptr::eq(first.process, second.process);
    if is_one_declaration && !matches!(first.process.selves, Initial::Element(_)) {
        return false;
    }

    let differ = |left: &'m Expr, right: &'m Expr| {
        let left = unfold(model, first.process, left);
        let right = unfold(model, second.process, right);
        if is_same(left, right) {
            is_personal(left)
        } else {
            // One process of a set may have `self` where another has `self + 1`, or a constant.
            !is_one_declaration || !(is_personal(left) || is_personal(right))
        }
    };

    match (first.shape(model), second.shape(model)) {
        (InboxPattern::Index(left), InboxPattern::Index(right)) => !differ(left, right),
        (InboxPattern::Tuple(left), InboxPattern::Tuple(right)) => {
            let mut known = left.iter().zip(&right).filter_map(|(a, b)| a.zip(*b));
            left.len() == right.len() && !known.any(|(a, b)| differ(a, b))
        }
        (InboxPattern::Index(index), InboxPattern::Tuple(_))
        | (InboxPattern::Tuple(_), InboxPattern::Index(index)) => {
            !matches!(index.kind, ExprKind::Int(_) | ExprKind::Str(_))
        }
    }
}

impl<'m> Read<'m> {
    /// Returns the pattern, with a fixed tuple split into its components.
    fn shape(&self, model: &'m Model) -> InboxPattern<'m> {
        let InboxPattern::Index(index) = self.pattern else {
            return self.pattern.clone();
        };

        let index = unfold(model, self.process, index);
        if let ExprKind::Tuple(parts) = &index.kind {
            InboxPattern::Tuple(parts.iter().map(Some).collect())
        } else {
            InboxPattern::Index(index)
        }
    }
}

/// Returns the expression that `e` stands for in `process`, if it names a definition or a fixed variable.
fn unfold<'m>(model: &'m Model, process: &'m Process, mut e: &'m Expr) -> &'m Expr {
    let parameters = &model.archetypes[process.archetype.index()].parameters;
    let value_of = |variable: VariableId| {
        let position = parameters.iter().position(|it| *it == variable);
        let argument = position.and_then(|at| process.arguments.get(at));
        match (argument, &model.variable(variable).initial) {
            (Some(Argument::Value(value)), _) | (None, Initial::Value(value)) => Some(value),
            (Some(Argument::Ref(..)), _) | (None, Initial::Element(_) | Initial::None) => None,
        }
    };

    // The bound ends a cycle of definitions.
    for _ in 0..model.operators.len() + model.variables.len() {
        let value = match &e.kind {
            ExprKind::Call(id, arguments) if arguments.is_empty() => {
                Some(&model.operators[id.index()].body)
            }
            ExprKind::Variable(variable) => value_of(*variable),
            _ => None,
        };
        let Some(value) = value else { break };
        e = value;
    }
    e
}

/// Returns `true` if the value of `e` may depend on the process.
fn is_personal(e: &Expr) -> bool {
    e.any(&mut |e| matches!(e.kind, ExprKind::SelfId | ExprKind::Variable(_)))
}

/// Returns `true` if two expressions have the same structure, operators, literals and constants.
fn is_same(left: &Expr, right: &Expr) -> bool {
    let has_same_head = match (&left.kind, &right.kind) {
        (ExprKind::Bool(a), ExprKind::Bool(b)) => a == b,
        (ExprKind::Int(a), ExprKind::Int(b)) => a == b,
        (ExprKind::Str(a), ExprKind::Str(b))
        | (ExprKind::ModelValue(a), ExprKind::ModelValue(b))
        | (ExprKind::Field(_, a), ExprKind::Field(_, b)) => a == b,
        (ExprKind::Constant(a), ExprKind::Constant(b))
        | (ExprKind::CallConstant(a, _), ExprKind::CallConstant(b, _)) => a == b,
        (ExprKind::Call(a, _), ExprKind::Call(b, _)) => a == b,
        (ExprKind::Builtin(a, _), ExprKind::Builtin(b, _)) => a.id == b.id,
        (a, b) => discriminant(a) == discriminant(b),
    };

    let (left, right) = (children(left), children(right));
    has_same_head && left.len() == right.len() && left.iter().zip(right).all(|(a, b)| is_same(a, b))
}
