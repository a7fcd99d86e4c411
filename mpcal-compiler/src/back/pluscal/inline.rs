//! Inlining of compiler-generated bindings, which replaces a bound name by its value and so saves a `with` statement.
//!
//! A binding is inlined if both of these conditions hold:
//!
//! 1. Its value is a name or a literal, or the bound name is used at most once.
//! 2. No variable in the value is assigned between the binding and a use. If the value contains names that were inlined
//!    earlier, the variables in their values count too.
//!
//! The author's own `with` bindings are never inlined.

use super::expr::ExprText;
use super::lookahead::{SectionRemainder, assigns, end_assigns};
use super::merge::is_name_or_literal;
use super::stage::{Stager, StagingEnv};
use crate::ir::normal::{Block, End};
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};

impl Stager<'_> {
    /// Tries to avoid a `with` statement for the binding `bound = value`. If it is safe, updates `env` so that each use
    /// of `bound` prints `value` instead, and returns `true`.
    pub(super) fn try_inline(
        &self,
        env: &mut StagingEnv,
        bound: BoundId,
        value: &Expr,
        author: bool,
        rest: &SectionRemainder<'_>,
    ) -> bool {
        let mentioned = mentioned_variables(env, value);
        let Some(text) = self.inline_text(env, bound, value, &mentioned, author, rest) else {
            return false;
        };
        env.names.bounds.insert(bound, text);
        env.names.inlined.insert(bound, mentioned);
        true
    }

    /// Decides if the binding `bound = value` can be inlined. Returns the text to print at each use of `bound`, or
    /// `None` if the binding needs a `with` statement.
    ///
    /// `mentioned` lists the variables that `value` reads. The flag `author` is `true` if the binding comes from the
    /// source model, and `false` if the compiler generated it.
    fn inline_text(
        &self,
        env: &StagingEnv,
        bound: BoundId,
        value: &Expr,
        mentioned: &[VariableId],
        author: bool,
        rest: &SectionRemainder<'_>,
    ) -> Option<ExprText> {
        let simple = match &value.kind {
            ExprKind::Bool(_) | ExprKind::Int(_) | ExprKind::Str(_) | ExprKind::SelfId => true,
            ExprKind::Bound(_) => mentioned.is_empty(),
            ExprKind::Constant(_) | ExprKind::DefaultInit => true,
            ExprKind::Variable(v) => self.lowered.read_temporaries.contains(v),
            _ => false,
        };
        if simple && !author {
            return Some(self.text(env, value));
        }
        if author {
            return None;
        }
        let uses = |e: &Expr| e.count(&|e| matches!(e.kind, ExprKind::Bound(b) if b == bound));
        let all_uses = self.use_counts.get(&bound).copied().unwrap_or_default();
        let mut total = 0;
        let mut changed = false;
        for step in rest.steps {
            if total == all_uses {
                break;
            }
            // A step evaluates its own expressions before it assigns anything, so those uses still see the old values.
            // Uses in nested steps may not.
            let mut direct = 0;
            step.each_expr(&mut |e| direct += uses(e));
            let mut all = 0;
            step.each(&mut |s| s.each_expr(&mut |e| all += uses(e)));
            let changes = mentioned.iter().any(|v| assigns(step, *v));
            if all > 0 && (changed || (changes && all > direct)) {
                return None;
            }
            total += all;
            changed |= changes;
        }
        if let Some(end) = rest.end.filter(|_| total < all_uses) {
            let mut direct = 0;
            let mut all = 0;
            let block = Block {
                steps: Vec::new(),
                end: end.clone(),
            };
            block.each_expr(&mut |e| all += uses(e));
            // The condition is evaluated before either branch assigns anything.
            if let End::If(c, ..) = end {
                direct = uses(c);
            }
            let changes = mentioned.iter().any(|v| end_assigns(end, *v));
            if all > 0 && (changed || (changes && all > direct)) {
                return None;
            }
            total += all;
        }
        (total <= 1 || is_name_or_literal(value)).then(|| self.text(env, value))
    }
}

/// Returns the variables that `value` mentions, directly or through bound names that were inlined.
fn mentioned_variables(env: &StagingEnv, value: &Expr) -> Vec<VariableId> {
    let mut found = Vec::new();
    value.each(&mut |e| match e.kind {
        ExprKind::Variable(v) => found.push(v),
        ExprKind::Bound(b) => found.extend(env.names.inlined.get(&b).into_iter().flatten()),
        _ => {}
    });
    found
}
