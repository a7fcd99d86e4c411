//! The end of faults: a step after which every `fault()` blocks, so that fairness cannot force one.
//!
//! The step sets a flag and leaves the budgets alone, because properties may read them.

use std::collections::BTreeSet;

use super::builder::Builder;
use super::resources::Resources;
use super::views;
use crate::base::operators::Op;
use crate::ir::environment::Marker;
use crate::ir::normal::{Block, Step};
use crate::ir::resolved::{ExprKind, MappingMacroId, Model, VariableId};

/// Returns the mapping macros whose faults may be the only way for `block` to make progress.
pub(super) fn forcible(
    model: &Model,
    resources: &Resources,
    block: &Block,
) -> BTreeSet<MappingMacroId> {
    let environment = &model.environment;
    let mut mappings = BTreeSet::new();

    block.each_step(&mut |step| {
        let (Step::Read { parameter, .. } | Step::Write { parameter, .. }) = step else {
            return;
        };
        for resource in resources.mapped(*parameter) {
            let Some(body) = environment.marked.get(&resource.mapping) else {
                continue;
            };
            let is_forcible = if matches!(step, Step::Read { .. }) {
                environment.contains(&body.read, Marker::Fault)
            } else {
                // A standard link can always deliver a message instead of losing it.
                resource.kind(model).is_none() && environment.contains(&body.write, Marker::Fault)
            };
            mappings.extend(is_forcible.then_some(resource.mapping));
        }
    });
    mappings
}

/// Declares the flag `faultsEnded`, and makes every `fault()` block once it is set.
pub(super) fn guard_faults(builder: &mut Builder<'_>) {
    let mut marked = std::mem::take(&mut builder.model.environment.marked);
    builder.span = builder.model.processes[0].span;
    let flag = builder.global("faultsEnded", ExprKind::Bool(false));

    for (id, body) in &mut marked {
        builder.span = builder.model.mapping_macros[id.index()].span;
        insert_guards(builder, flag, &mut body.read);
        insert_guards(builder, flag, &mut body.write);
        if builder.model.views_of(*id).is_some() {
            views::end_with_faults(builder, flag, body);
        }

        let mapping = &mut builder.macros[id.index()];
        mapping.clone_from(body);
        builder.model.environment.strip(&mut mapping.read);
        builder.model.environment.strip(&mut mapping.write);
    }

    builder.model.environment.marked = marked;
    builder.model.environment.faults_ended = Some(flag);
}

fn insert_guards(builder: &mut Builder<'_>, flag: VariableId, steps: &mut Vec<Step>) {
    for mut step in std::mem::take(steps) {
        if builder.model.environment.marker(&step) == Some(Marker::Fault) {
            steps.push(await_unset(builder, flag));
        }
        step.inner_mut()
            .into_iter()
            .for_each(|inner| insert_guards(builder, flag, inner));
        steps.push(step);
    }
}

fn await_unset(builder: &mut Builder<'_>, flag: VariableId) -> Step {
    let is_set = builder.expr(ExprKind::Variable(flag));
    Step::Await(builder.apply(Op::Not, vec![is_set]))
}

/// Returns the step that ends all faults, or `None` if fairness cannot force a fault in `block`.
pub(super) fn end_step(
    builder: &mut Builder<'_>,
    resources: &Resources,
    block: &Block,
) -> Option<Vec<Step>> {
    let mappings = forcible(builder.model, resources, block);
    let flag = builder
        .model
        .environment
        .faults_ended
        .filter(|_| !mappings.is_empty())?;
    let mut steps = vec![await_unset(builder, flag)];

    // Once the budgets are spent, the flag would only duplicate states.
    let budgets: Option<BTreeSet<_>> = mappings
        .iter()
        .map(|id| builder.model.mapping_macros[id.index()].budget)
        .collect();
    if let Some(budgets) = budgets {
        let is_positive = |budget| {
            let operands = vec![
                builder.expr(ExprKind::Variable(budget)),
                builder.expr(ExprKind::Int(0)),
            ];
            builder.apply(Op::Greater, operands)
        };
        let mut tests: Vec<_> = budgets.into_iter().map(is_positive).collect();
        let any = if tests.len() == 1 {
            tests.remove(0)
        } else {
            builder.expr(ExprKind::Or(tests))
        };
        steps.push(Step::Await(any));
    }

    steps.extend(views::forget_all(builder));
    let value = builder.expr(ExprKind::Bool(true));
    steps.push(builder.assign(flag, value));
    Some(steps)
}
