//! Code generation for the assumptions about an open set, by which a joining node validates its id.

use super::Emitter;
use super::code::{Code, Scope};
use super::expression::{Precedence, Rust, rust};
use crate::base::operators::{Op, Operator};
use crate::ir::production::constants_of;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Returns `true` if `e` mentions an open set, directly or through operators.
    pub(super) fn mentions_open_set(&self, e: &Expr) -> bool {
        let mut sets = self.model.open_sets.iter();
        sets.any(|set| constants_of(self.model, vec![e]).contains(set))
    }

    /// Generates `a \subseteq b` if `op` is that operator and `a` mentions an open set. `b` may be infinite, because
    /// this test is the fallback for one that has no plan.
    pub(super) fn open_subset(&self, op: &Operator, args: &[Expr], scope: &Scope) -> Option<Code> {
        let ([ids, allowed], Op::SubsetEq) = (args, op.id) else {
            return None;
        };
        let is_listed = matches!(allowed.kind, ExprKind::Set(_) | ExprKind::Constant(_))
            && self.type_of(allowed) == self.type_of(ids);
        if is_listed || !self.mentions_open_set(ids) {
            return None;
        }

        let ids = self.by_ref(ids, &Type::Value, scope);
        let id = &self.temporaries.tested;
        let test = self.is_allowed(allowed, scope).into_result();
        let all = rust!(rt::in_power_set(#ids, &|#id: &rt::Value| -> rt::Eval<bool> { #test }));
        Some(Code::owned(all.tried(), Type::Bool))
    }

    fn is_allowed(&self, set: &Expr, scope: &Scope) -> Rust {
        let id = &self.temporaries.tested;
        match &set.kind {
            ExprKind::Builtin(op, operands) if op.id == Op::Difference => {
                let is_included = self.is_allowed(&operands[0], scope);
                let is_excluded = self.is_allowed(&operands[1], scope);
                Rust::joined(vec![is_included, is_excluded.negated()], Precedence::And)
            }
            _ => self.value_in(rust!(#id), set, scope),
        }
    }
}
