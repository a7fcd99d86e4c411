//! Loop-invariant code motion for scans.
//!
//! `{k \in DOMAIN f : f[k] = Max(Range(f))}` would scan `f` once for each key. The scan moves to a `LET` around the loop,
//! which is lazy, so it fails only where the loop would.

use super::sets::is_composite;
use super::terms::{as_filter, as_loop_mut, builtin, mentions};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::alpha_rename::free::bound_by;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};

impl Planner<'_> {
    pub(super) fn hoist(&self, e: &mut Expr) {
        let mut definitions = Vec::new();
        let mut names = bound_by(e);
        if let Some((_, body)) = as_loop_mut(e) {
            self.extract(body, false, &mut names, &mut definitions);
        } else if let ExprKind::Builtin(_, operands) = &mut e.kind {
            for operand in operands
                .iter_mut()
                .filter(|e| matches!(e.kind, ExprKind::Lambda(..)))
            {
                self.extract(operand, false, &mut names, &mut definitions);
            }
        } else if let ExprKind::Let(locals, _) = &e.kind {
            locals.iter().for_each(|local| self.enter_definition(local));
        }

        e.each_child_mut(&mut |child| self.hoist(child));
        if !definitions.is_empty() {
            definitions
                .iter_mut()
                .for_each(|definition| self.hoist(&mut definition.body));
            self.span.set(e.span);
            *e = self.let_in(definitions, e.clone());
        }
    }

    /// Moves the outermost scans in `e` that use none of `names` to `definitions`. `is_tested` is `true` for the set of
    /// a membership test, which may be infinite.
    fn extract(
        &self,
        e: &mut Expr,
        is_tested: bool,
        names: &mut Vec<BoundId>,
        definitions: &mut Vec<LetDefinition>,
    ) {
        let is_unbuilt =
            is_tested && (is_composite(e) || as_filter(e).is_some() || self.is_opaque(e));
        let is_value = !is_unbuilt && !matches!(e.kind, ExprKind::OperatorRef(_));
        let fallback = match Intrinsic::of(e) {
            Some((Intrinsic::Try, [_, fallback])) => Some(fallback.id),
            _ => None,
        };
        if is_value
            && (self.is_scan(e) || (fallback.is_some() && !self.is_cheap(e)))
            && !names.iter().any(|name| mentions(e, *name))
            && self.is_pure(e)
        {
            self.span.set(e.span);
            *e = self.define("hoisted", e.clone(), definitions);
            return;
        }

        let tested = match builtin(e) {
            Some((Op::In | Op::NotIn | Op::SubsetEq, [_, set])) => Some(set.id),
            _ => None,
        };
        let outer_count = names.len();
        names.extend(bound_by(e));
        e.each_child_mut(&mut |child| {
            let is_tested = is_unbuilt || tested == Some(child.id);

            // A fallback almost never runs, but its scans would if they were moved out.
            if fallback != Some(child.id) {
                self.extract(child, is_tested, names, definitions);
            }
        });
        names.truncate(outer_count);
    }
}
