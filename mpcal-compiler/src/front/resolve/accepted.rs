//! The optional second argument of `Requests(Choices, Accepted)`.
//!
//! It becomes `assert request \in Accepted` in the macro's `read` block. The checker thereby tests each choice, and the
//! generated wiring applies the same test to real requests.

use super::ModelBuilder;
use crate::base::operators::Op;
use crate::ir::resolved::{Expr, ExprKind, Standard, Stmt, StmtKind};
use crate::ir::standard::Kind;
use crate::syntax::ast;

/// Returns the set of accepted requests, if the clause `mapping` applies `Requests` and declares one.
pub(super) fn argument(standard: Option<Standard>, mapping: &ast::Mapping) -> Option<&ast::Expr> {
    let [_, ast::Argument::Value(accepted)] = &mapping.arguments[..] else {
        return None;
    };
    (standard?.kind() == Kind::Requests).then_some(accepted)
}

impl ModelBuilder<'_, '_> {
    /// Asserts that the request which `read` chooses is in `accepted`.
    pub(super) fn assert_accepted(&mut self, read: &mut [Stmt], accepted: Expr) {
        let Some(Stmt {
            kind: StmtKind::With(bound, is_choice, _, body),
            ..
        }) = read.last_mut()
        else {
            return;
        };
        if !*is_choice {
            return self.assert_accepted(body, accepted);
        }

        let span = accepted.span;
        let request = self.model.expr(ExprKind::Bound(*bound), span);
        let test = self.model.expr(
            ExprKind::Builtin(Op::In.row(), vec![request, accepted]),
            span,
        );
        body.insert(
            0,
            Stmt {
                label: None,
                kind: StmtKind::Assert(test),
                span,
            },
        );
    }
}
