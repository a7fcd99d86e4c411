//! The normal form of the writes to an `Alarm`.
//!
//! TLC cannot compare a record with `FALSE`, and the prover needs one type for each value. Every setting therefore
//! becomes a record `[kind |-> …, time |-> …]`, whose kind is `"after"`, `"at"` or `"cancel"`.

use crate::ir::resolved::{Expr, ExprKind, Model};

/// Replaces `value`, which [is a setting](crate::ir::alarms::is_setting), by the record that the macro receives.
pub(super) fn rewrite_setting(model: &mut Model, value: &mut Expr) {
    if let ExprKind::If(_, then, otherwise) = &mut value.kind {
        rewrite_setting(model, then);
        rewrite_setting(model, otherwise);
        return;
    }

    let field = if let ExprKind::Record(fields) = &mut value.kind {
        fields.pop()
    } else {
        None
    };
    let (kind, time) =
        field.unwrap_or_else(|| ("cancel".into(), model.expr(ExprKind::Int(0), value.span)));

    let kind = model.expr(ExprKind::Str(kind), value.span);
    value.kind = ExprKind::Record(vec![("kind".into(), kind), ("time".into(), time)]);
}
