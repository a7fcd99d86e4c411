//! The steps that fail if a section reads a resource at a computed index at which it has just written.
//!
//! The lint `answer-in-one-step` covers indices with the same text. For the others, the section gets an arm that repeats
//! the path through the write to the read:
//!
//! ```text
//! or { …; with (index = i) { x[i] := v; …; await index = j; await Assert(FALSE, "…") } }
//! ```
//!
//! That arm either blocks or fails, so it adds neither a state nor a variable.

use super::builder::Builder;
use super::held::bind_indices;
use super::one_step::is_same_index;
use super::rejection::{ReadSite, read_sites_of};
use super::resources::{Resource, Resources};
use super::split::{Split, split_steps};
use crate::base::operators::Op;
use crate::base::source::Sources;
use crate::base::symbol::Symbol;
use crate::ir::contract::WriteEffect;
use crate::ir::normal::{Block, Jump, Step};
use crate::ir::resolved::{Expr, ExprKind, Model};

/// Returns one arm for each write and later read of `block` that conflict if their indices are equal.
pub(super) fn failing_steps(
    sources: &Sources,
    builder: &mut Builder<'_>,
    resources: &Resources,
    block: &Block,
    label: Symbol,
) -> Vec<Vec<Step>> {
    let hides_write =
        |resource: Resource| resource.contract(builder.model).write != WriteEffect::Immediate;
    let mut sites = read_sites_of(resources, block, &hides_write);
    sites.retain(|site| {
        !site.indices.is_empty() && relies_on_answer(builder.model, resources, site, label)
    });

    let mut arms = Vec::new();
    for site in &sites {
        let model = &*builder.model;
        let is_alias = |step: &Step| {
            let Step::Write { parameter, .. } = step else {
                return false;
            };
            let read = resources.mapped(site.parameter);
            *parameter == site.parameter
                || read
                    .iter()
                    .all(|resource| resources.always_names(model, *parameter, *resource))
        };

        for write in split_steps(&site.split.before, &is_alias) {
            arms.extend(failing_step(sources, builder, write, site));
        }
    }
    arms
}

/// Returns `true` if every process that runs `site` could be stuck there after a write at the same index.
fn relies_on_answer(
    model: &Model,
    resources: &Resources,
    site: &ReadSite<'_>,
    label: Symbol,
) -> bool {
    let consumes = |step: &Step| matches!(step, Step::Read { parameter, .. } if !resources.blocking(*parameter, false).is_empty());
    let unfired = site.outcome(model, resources, Some(false));
    let polls = unfired.jumps.contains(&Some(Jump::Label(label)))
        && !site.split.before.iter().any(consumes);

    let relies = |resource: &Resource| match resource.contract(model).write {
        WriteEffect::Immediate => false,
        WriteEffect::Deferred | WriteEffect::Call => true,
        WriteEffect::Restart => unfired.rejects || polls,
    };
    resources.is_always_mapped(site.parameter)
        && resources.mapped(site.parameter).iter().all(relies)
}

/// Returns the arm for one pair of accesses, or `None` if their syntax decides whether the indices are equal.
fn failing_step(
    sources: &Sources,
    builder: &mut Builder<'_>,
    write: Split<'_>,
    site: &ReadSite<'_>,
) -> Option<Vec<Step>> {
    let Step::Write { indices, .. } = write.step else {
        return None;
    };

    let mut assigned = Vec::new();
    for step in &write.after {
        step.each(&mut |step| {
            if let Step::Assign { variable, .. } = step {
                assigned.push(*variable);
            }
        });
    }
    let pairs = || indices.iter().zip(site.indices);
    if indices.len() != site.indices.len()
        || pairs().any(|(one, other)| are_distinct(one, other))
        || pairs().all(|(one, other)| is_same_index(sources, one, other, &assigned))
    {
        return None;
    }

    builder.span = site.span;
    let mut steps = write.before;
    let written = bind_indices(builder, indices, &mut steps);
    steps.push(write.step.clone());
    steps.extend(write.after);
    for (written, read) in builder.names(&written).into_iter().zip(site.indices) {
        steps.push(Step::Await(
            builder.apply(Op::Equal, vec![written, read.clone()]),
        ));
    }
    remove_prints_and_groups(&mut steps);
    builder.refresh(&mut steps);

    let name = builder.model.variable(site.parameter).name;
    let message = format!(
        "this step writes and then reads {name} at the same index: put a label between the two"
    );
    let failure = failure(builder, &message);
    builder.model.environment.guarded_reads.insert(site.span);
    steps.push(Step::Await(failure));
    Some(steps)
}

/// Returns an expression that fails with `message`.
fn failure(builder: &mut Builder<'_>, message: &str) -> Expr {
    let message = builder.expr(ExprKind::Str(message.into()));

    // A module that does not extend TLC has no `Assert`, but the error of a missing key quotes the message too.
    if (builder.is_free)("Assert") {
        let unused = builder.expr(ExprKind::Bool(false));
        let record = builder.expr(ExprKind::Record(vec![("contract".into(), unused)]));
        return builder.index(record, message);
    }

    let condition = builder.expr(ExprKind::Bool(false));
    builder.apply(Op::Assert, vec![condition, message])
}

/// Prepares a copied path, which must not repeat the output or share the ids of simultaneous assignments.
fn remove_prints_and_groups(steps: &mut Vec<Step>) {
    steps.retain(|step| !matches!(step, Step::Print(_)));
    for step in steps {
        if let Step::Write { group, .. } | Step::Assign { group, .. } = step {
            *group = None;
        }
        step.inner_mut()
            .into_iter()
            .for_each(remove_prints_and_groups);
    }
}

/// Returns `true` if two indices differ in a literal.
fn are_distinct(one: &Expr, other: &Expr) -> bool {
    match (&one.kind, &other.kind) {
        (ExprKind::Int(one), ExprKind::Int(other)) => one != other,
        (ExprKind::Str(one), ExprKind::Str(other)) => one != other,
        (ExprKind::Tuple(one), ExprKind::Tuple(other)) => one
            .iter()
            .zip(other)
            .any(|(one, other)| are_distinct(one, other)),
        _ => false,
    }
}
