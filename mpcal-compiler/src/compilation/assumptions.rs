//! The typing of the assumptions that a model inherits, so that generated code can evaluate them.
//!
//! An assumption is a use of its constants, and can refine their types. Those types reach `MODEL_HASH` and stored data,
//! which must not depend on a module that the block does not use. An inherited assumption is therefore *adopted* only if
//! no type changes. Generated code accepts only the configured constants for the others.

use super::Compilation;
use crate::base::diagnostic::Diagnostics;
use crate::base::operators::Op;
use crate::ir::production;
use crate::ir::resolved::{Expr, ExprKind, Model};
use crate::ir::trees::Trees;
use crate::middle::fingerprint::model_hash;
use crate::middle::infer::{TypedModel, show};

impl Compilation {
    /// Infers the types of `specialized`, with each inherited assumption that can be adopted.
    pub(super) fn infer_with_inherited(
        &self,
        specialized: &Trees,
        out: &mut Diagnostics,
    ) -> Option<TypedModel> {
        let own = self.infer(specialized.clone(), out)?;
        let inherited = || {
            specialized
                .model
                .extended_assumes
                .iter()
                .flat_map(production::conjuncts)
        };
        let candidates: Vec<_> = inherited()
            .filter(|it| is_candidate(&specialized.model, it))
            .collect();
        if candidates.is_empty() || out.has_errors() {
            return Some(own);
        }

        let expected = self.type_summary(&own);
        let adopt = |adopted: &[&Expr]| {
            let mut trees = specialized.clone();
            let is_adopted = |e: &Expr| adopted.iter().any(|other| other.id == e.id);
            trees.model.extended_assumes =
                inherited().filter(|e| !is_adopted(e)).cloned().collect();
            trees.model.assumes.extend(adopted.iter().copied().cloned());

            let mut diagnostics = Diagnostics::default();
            let typed = self.infer(trees, &mut diagnostics)?;
            (diagnostics.len() == out.len() && self.type_summary(&typed) == expected)
                .then_some(typed)
        };

        // Bisection finds the few candidates that change a type without one inference for each of the others.
        let mut typed = own;
        let mut adopted: Vec<&Expr> = Vec::new();
        let mut groups = vec![candidates.as_slice()];
        while let Some(group) = groups.pop() {
            let extended = [adopted.as_slice(), group].concat();
            if let Some(more) = adopt(&extended) {
                typed = more;
                adopted = extended;
            } else if group.len() > 1 {
                let (first, second) = group.split_at(group.len() / 2);
                groups.extend([second, first]);
            }
        }
        Some(typed)
    }

    /// Returns a value that differs if a declaration or a message has another type.
    fn type_summary(&self, typed: &TypedModel) -> (String, u64) {
        let TypedModel {
            model,
            normal,
            types,
        } = typed;
        (
            show(&self.sources, model, normal, types),
            model_hash(model, normal, typed, 0),
        )
    }
}

/// Returns `true` if `assumption` mentions a constant, and no operator that only the checker has.
fn is_candidate(model: &Model, assumption: &Expr) -> bool {
    let mut needs_checker = false;
    production::walk(model, vec![assumption], &mut |e, pending| {
        needs_checker |= matches!(e.kind, ExprKind::Builtin(op, _) if op.id == Op::CheckerOnly);
        e.each_child(&mut |child| pending.push(child));
    });
    !needs_checker && !production::constants_of(model, vec![assumption]).is_empty()
}
