//! Replaces the local variables and the `pc` that mapping macros read by their [mirrors](crate::ir::observed).
//!
//! A mirror starts as the empty function. Each process adds its entry when it is created.

use std::collections::BTreeSet;

use crate::base::fresh_name::fresh_name;
use crate::base::source::Span;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::Normal;
use crate::ir::observed::{Mirror, ObservedLocal};
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::{Expr, ExprKind, Initial, Model, VariableId};

pub(super) fn add_mirrors(model: &mut Model, normal: &mut Normal) {
    if model
        .processes
        .iter()
        .flat_map(|process| &process.mappings)
        .all(Option::is_none)
    {
        return;
    }

    mirror_pc(model, normal);
    for local in model.observed.locals.clone() {
        mirror_local(model, normal, local);
    }
}

/// Calls `visit` on each outermost expression of the mapping macros.
pub(super) fn each_macro_expr(normal: &mut Normal, visit: &mut dyn FnMut(&mut Expr)) {
    for step in normal
        .mapping_macros
        .iter_mut()
        .flat_map(|body| body.read.iter_mut().chain(&mut body.write))
    {
        step.each_mut(&mut |step| step.each_expr_mut(visit));
    }
}

fn mirror_pc(model: &mut Model, normal: &mut Normal) {
    let mut pending = Vec::new();
    let mut mention = None;
    let mut scan = |e: &Expr| {
        mention = mention.or(e.any(&mut |e| e.is_pc()).then_some(e.span));
        referenced_operators(e)
    };
    each_macro_expr(normal, &mut |e| pending.extend(scan(e)));

    let mut operators = BTreeSet::new();
    while let Some(id) = pending.pop() {
        if operators.insert(id) {
            pending.extend(scan(&model.operators[id.index()].body));
        }
    }
    let Some(span) = mention else { return };

    let global = declare(model, "pc", span, None);
    let mut replace =
        |e: &mut Expr| e.rewrite(&mut |e| e.is_pc().then_some(ExprKind::Variable(global)));
    each_macro_expr(normal, &mut replace);
    for id in operators {
        replace(&mut model.operators[id.index()].body);
    }
}

fn mirror_local(model: &mut Model, normal: &mut Normal, local: ObservedLocal) {
    let process = model.processes[local.process].clone();
    let name = format!("{}_{}", process.name, local.name);
    let variable = local.variable(model);
    let global = declare(model, &name, process.span, Some((local.process, variable)));

    let mut read = |span| match &process.selves {
        Initial::Value(id) => {
            let mirror = model.expr(ExprKind::Variable(global), span);
            ExprKind::Index(
                Box::new(mirror),
                Box::new(AlphaRenamer::new(model).copy(id)),
            )
        }
        Initial::Element(_) | Initial::None => ExprKind::Variable(global),
    };
    each_macro_expr(normal, &mut |e| {
        e.rewrite(&mut |e| local.is_placeholder(e).then(|| read(e.span)))
    });
}

fn declare(
    model: &mut Model,
    name: &str,
    span: Span,
    local: Option<(usize, VariableId)>,
) -> VariableId {
    let name = fresh_name(name, |name| {
        model
            .globals
            .iter()
            .all(|global| *model.variable(*global).name != *name)
    });
    let initial = model.expr(ExprKind::Tuple(Vec::new()), span);
    let global = model.new_global(name.into(), span, initial);
    model.observed.mirrors.push(Mirror { global, local });
    global
}
