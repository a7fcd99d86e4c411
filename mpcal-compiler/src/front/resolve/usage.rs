//! An analysis of the ways in which an archetype accesses one of its parameters.

use super::stmt;
use crate::ir::resolved::{
    Argument, Expr, ExprKind, Initial, Model, PathStep, Stmt, StmtKind, Target, VariableId,
    VariableKind,
};

/// The way in which a body and its callees use a parameter.
#[derive(Default)]
pub(super) struct Usage {
    /// `true` if the parameter is accessed with `self`, or another name for it, as its first index.
    pub(super) has_own_entry: bool,
    pub(super) is_read: bool,
    pub(super) is_assigned: bool,
}

impl Usage {
    /// Returns the usage of `parameter` in `body`.
    pub(super) fn of(model: &Model, body: &[Stmt], parameter: VariableId) -> Self {
        let mut usage = Self::default();
        usage.add(model, body, parameter, &mut Vec::new());
        usage
    }

    fn add(
        &mut self,
        model: &Model,
        body: &[Stmt],
        parameter: VariableId,
        visited: &mut Vec<VariableId>,
    ) {
        let mut aliases = Vec::new();
        stmt::each_inside(body, &mut |s| {
            if let StmtKind::With(
                bound,
                false,
                Expr {
                    kind: ExprKind::SelfId,
                    ..
                },
                _,
            ) = &s.kind
            {
                aliases.push(*bound);
            }
        });
        let is_self = |index: &Expr| match index.kind {
            ExprKind::Bound(bound) => aliases.contains(&bound),
            ExprKind::Variable(id) => {
                let variable = model.variable(id);
                variable.kind == VariableKind::Local
                    && matches!(
                        variable.initial,
                        Initial::Value(Expr {
                            kind: ExprKind::SelfId,
                            ..
                        })
                    )
            }
            _ => matches!(index.kind, ExprKind::SelfId),
        };
        let is_own = |id: VariableId, indices: &[Expr]| {
            id == parameter && indices.first().is_some_and(is_self)
        };
        let is_own_read =
            |e: &Expr| matches!(&e.kind, ExprKind::Read(id, indices) if is_own(*id, indices));
        stmt::each_expr_inside(body, &mut |e| {
            self.has_own_entry |= e.any(&mut |e| is_own_read(e))
        });
        let is_read = |e: &Expr| matches!(e.kind, ExprKind::Read(id, _) if id == parameter);
        stmt::each_expr_inside(body, &mut |e| self.is_read |= e.any(&mut |e| is_read(e)));
        stmt::each_inside(body, &mut |s| {
            match &s.kind {
            StmtKind::Assign(list) => list.iter().for_each(|(target, _)| {
                self.has_own_entry |= matches!(target, Target::Write(id, indices) if is_own(*id, indices));
                if let Target::Part(id, path) = target {
                    self.has_own_entry |= *id == parameter && matches!(path.first(), Some(PathStep::Index(index)) if is_self(index));
                    self.is_read |= *id == parameter;
                }
                self.is_assigned |=
                    matches!(target, Target::Write(id, _) | Target::Part(id, _) | Target::Variable(id, _) if *id == parameter);
            }),
            StmtKind::Call(callee, arguments) => {
                let callee = &model.procedures[callee.index()];
                for (inner, argument) in callee.parameters.iter().zip(arguments) {
                    if matches!(argument, Argument::Ref(id, ..) if *id == parameter) && !visited.contains(inner) {
                        visited.push(*inner);
                        self.add(model, &callee.body, *inner, visited);
                    }
                }
            }
            _ => {}
        }
        });
    }
}
