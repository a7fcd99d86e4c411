//! The removal of the views of a `MessageSet` that no later read uses, and that would only duplicate states.
//!
//! A view limits the stale reads of its process. It has no effect once the faults or that process have ended.

use std::collections::BTreeSet;

use super::builder::Builder;
use crate::base::operators::Op;
use crate::ir::normal::{Body, End, Jump, MappingBody, Step};
use crate::ir::patterns::builtin;
use crate::ir::resolved::{Binding, Expr, ExprKind, Model, VariableId};

/// Returns the variables with the views of the processes whose archetype has an index that `is_wanted` accepts.
fn view_variables(model: &Model, is_wanted: impl Fn(usize) -> bool) -> BTreeSet<VariableId> {
    let uses = model.set_uses().into_iter();
    uses.filter(|used| is_wanted(used.process.archetype.index()))
        .filter_map(|used| model.views_of(used.mapping))
        .collect()
}

/// Makes the `blocks` of a `MessageSet` keep no views once `faults_ended` is set, as they do at a budget of 0.
pub(super) fn end_with_faults(
    builder: &mut Builder<'_>,
    faults_ended: VariableId,
    blocks: &mut MappingBody,
) {
    for step in blocks.read.iter_mut().chain(&mut blocks.write) {
        step.each_expr_mut(&mut |e| guard_budget_tests(builder, faults_ended, e));
    }
}

/// Adds `~faultsEnded` to each `budget > 0` in `e`.
fn guard_budget_tests(builder: &mut Builder<'_>, faults_ended: VariableId, e: &mut Expr) {
    e.each_child_mut(&mut |child| guard_budget_tests(builder, faults_ended, child));

    // The set's initial value, which the macro contains, may have comparisons too.
    let is_in_macro = e.span == builder.span;
    if is_in_macro && matches!(builtin(e), Some((Op::Greater, _))) {
        let is_set = builder.expr(ExprKind::Variable(faults_ended));
        let is_unset = builder.apply(Op::Not, vec![is_set]);
        *e = builder.expr(ExprKind::And(vec![e.clone(), is_unset]));
    }
}

/// Returns the steps that remove all views of all sets.
pub(super) fn forget_all(builder: &mut Builder<'_>) -> Vec<Step> {
    let variables = view_variables(builder.model, |_| true);
    let forget = |views| {
        let empty = builder.expr(ExprKind::Tuple(Vec::new()));
        builder.assign(views, empty)
    };
    variables.into_iter().map(forget).collect()
}

/// Makes each step that jumps to `Done` remove its process's views. `bodies` starts with those of the archetypes.
pub(super) fn forget_at_exit(builder: &mut Builder<'_>, bodies: &mut [&mut Body]) {
    for (archetype, body) in bodies.iter_mut().enumerate() {
        for views in view_variables(builder.model, |other| other == archetype) {
            for section in &mut body.sections {
                builder.span = section.span;
                section.block.each_mut(&mut |block| {
                    if matches!(block.end, End::Goto(Jump::Done)) {
                        block.steps.extend(forget_own(builder, views));
                    }
                });
            }
        }
    }
}

/// Returns the steps of `views := [viewer \in (DOMAIN views) \ {self} |-> views[viewer]]`.
fn forget_own(builder: &mut Builder<'_>, views: VariableId) -> [Step; 2] {
    // The checker would take the variable's name for its value from before the step, unlike the translation.
    let current = builder.bound("views");
    let read = Step::Read {
        bound: current,
        parameter: views,
        indices: Vec::new(),
        span: builder.span,
    };

    let all = builder.expr(ExprKind::Bound(current));
    let viewers = builder.apply(Op::Domain, vec![all]);
    let id = builder.expr(ExprKind::SelfId);
    let own = builder.expr(ExprKind::Set(vec![id]));
    let others = builder.apply(Op::Difference, vec![viewers, own]);

    let viewer = builder.bound("viewer");
    let all = builder.expr(ExprKind::Bound(current));
    let key = builder.expr(ExprKind::Bound(viewer));
    let view = builder.index(all, key);

    let binding = Binding {
        names: vec![viewer],
        tuple: false,
        set: Box::new(others),
    };
    let remaining = builder.expr(ExprKind::Function(vec![binding], Box::new(view)));
    [read, builder.assign(views, remaining)]
}
