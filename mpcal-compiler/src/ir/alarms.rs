//! Alarms: the parameters that are mapped via `Alarm`, and the forms of the assignments that set them.

use std::collections::BTreeSet;

use super::resolved::referents::{Referent, Referents};
use super::resolved::{Expr, ExprKind, Model, VariableId};
use super::standard::Kind;

impl Model {
    /// Returns the parameters of archetypes and procedures that may stand for an alarm.
    pub(crate) fn alarm_parameters(&self) -> BTreeSet<VariableId> {
        let referents = Referents::new(self);
        let ids = (0..self.variables.len() as u32).map(VariableId);
        ids.filter(|id| referents.of(*id).any(|referent| self.is_alarm(referent)))
            .collect()
    }

    /// Returns `true` if `referent` is mapped via `Alarm`.
    pub(crate) fn is_alarm(&self, referent: Referent) -> bool {
        let mapping = referent.mapping();
        mapping.is_some_and(|id| self.kind_of(id) == Some(Kind::Alarm))
    }
}

/// Returns `true` if `value` is written as `[after |-> e]`, `[at |-> e]` or `FALSE`, or chooses among those with `IF`.
pub(crate) fn is_setting(value: &Expr) -> bool {
    if let ExprKind::If(_, then, otherwise) = &value.kind {
        return is_setting(then) && is_setting(otherwise);
    }
    if let ExprKind::Record(fields) = &value.kind {
        return matches!(&fields[..], [(name, _)] if matches!(&**name, "after" | "at"));
    }
    matches!(value.kind, ExprKind::Bool(false))
}
