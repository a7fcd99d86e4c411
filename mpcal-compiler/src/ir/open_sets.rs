//! Open sets: constant sets of process ids whose members join and leave a running cluster.

use super::resolved::{ConstantId, Expr, ExprKind, Initial, Model, Process};

impl Model {
    /// Returns the open set that `e` names.
    pub(crate) fn named_open_set(&self, e: &Expr) -> Option<ConstantId> {
        let ExprKind::Constant(id) = e.kind else {
            return None;
        };
        self.open_sets.contains(&id).then_some(id)
    }

    /// Returns the open set whose members are the instances of `process`.
    #[must_use]
    pub fn open_set_of(&self, process: &Process) -> Option<ConstantId> {
        let Initial::Element(ids) = &process.selves else {
            return None;
        };
        self.named_open_set(ids)
            .filter(|_| self.is_instance(process))
    }
}
