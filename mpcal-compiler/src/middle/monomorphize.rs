//! Monomorphization: an operator that is used at several types becomes one operator per type.
//!
//! In: a model whose operators are first-order. Inference gives each operator a single signature, so a polymorphic
//! operator would merge the types of its callers. `per_use` chooses the copies, and this file has its tree operations.

mod conflict;
mod per_use;

use crate::base::source::Span;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::{Block, MappingBody, Normal, Step};
use crate::ir::resolved::{Argument, Expr, ExprKind, Initial, Model, OperatorId};
use crate::middle::infer::is_empty;

/// Replaces each operator that is called with several different types by copies, one for each combination of parameter
/// and result types. The calls in `model` and in its normal form, `normal`, are redirected to the copies.
pub(crate) fn monomorphize(model: &mut Model, normal: &mut Normal) {
    simplify_empty_collections(model, normal);
    per_use::specialize(model, normal);
}

/// Replaces each constructor over an empty set by `<<>>` or `{}`. Its body is never evaluated, so it must not affect a type.
fn simplify_empty_collections(model: &mut Model, normal: &mut Normal) {
    each_expr(model, normal, &mut |model, _, e| {
        if matches!(e.kind, ExprKind::Function(..)) && is_empty(model, e) {
            e.kind = ExprKind::Tuple(Vec::new());
        } else if matches!(e.kind, ExprKind::Map(..)) && is_empty(model, e) {
            e.kind = ExprKind::Set(Vec::new());
        }
    });
}

fn copy(model: &mut Model, id: OperatorId) -> OperatorId {
    let definition = model.operators[id.index()].clone();
    let made = OperatorId(model.operators.len() as u32);
    model.operators.push(definition.clone());
    let mut fresh = AlphaRenamer::new(model);
    let parameters = definition
        .parameters
        .iter()
        .map(|p| fresh.rename(*p))
        .collect();
    let mut body = fresh.copy(&definition.body);
    redirect_calls(&mut body, id, made);
    let operator = &mut model.operators[made.index()];
    (operator.parameters, operator.body) = (parameters, body);
    made
}

fn redirect_calls(e: &mut Expr, from: OperatorId, to: OperatorId) {
    if let ExprKind::Call(id, _) = &mut e.kind
        && *id == from
    {
        *id = to;
    }
    e.each_child_mut(&mut |child| redirect_calls(child, from, to));
}

/// Disables an operator that its copies have replaced. It loses its body and the span of its annotation, so that it adds
/// no types. It is also renamed, so that a copy can take its name.
fn retire(model: &mut Model, id: OperatorId) {
    let body = model.expr(ExprKind::Bool(true), model.operators[id.index()].span);
    let definition = &mut model.operators[id.index()];
    (definition.parts, definition.parameters, definition.body) = (Vec::new(), Vec::new(), body);
    definition.recursive = false;
    definition.span = Span::default();
    definition.name = format!("retired{}", id.0).into();
}

/// The callback that `each_expr` calls on every expression of a model. Its second argument is the TLA+ operator whose
/// definition contains the expression, or `None` for an expression outside any operator.
type Visitor<'v> = dyn FnMut(&mut Model, Option<OperatorId>, &mut Expr) + 'v;

/// Calls `f` on every expression of the model, in pre-order. `f` also receives the operator whose body contains the
/// expression, if there is one.
///
/// If `f` adds operators to the model, their bodies are not visited.
fn each_expr(model: &mut Model, normal: &mut Normal, f: &mut Visitor<'_>) {
    let none = Initial::None;
    for n in 0..model.operators.len() {
        let mut body = model.operators[n].body.clone();
        visit(model, Some(OperatorId(n as u32)), &mut body, f);
        model.operators[n].body = body;
    }
    for n in 0..model.variables.len() {
        let mut initial = std::mem::replace(&mut model.variables[n].initial, none.clone());
        if let Initial::Value(e) | Initial::Element(e) = &mut initial {
            visit(model, None, e, f);
        }
        model.variables[n].initial = initial;
    }
    for n in 0..model.processes.len() {
        let mut process = model.processes[n].clone();
        if let Initial::Value(e) | Initial::Element(e) = &mut process.selves {
            visit(model, None, e, f);
        }
        process
            .arguments
            .iter_mut()
            .for_each(|a| argument(model, a, f));
        model.processes[n] = process;
    }
    let mut assumes = std::mem::take(&mut model.assumes);
    assumes.iter_mut().for_each(|e| visit(model, None, e, f));
    model.assumes = assumes;
    let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
    bodies
        .flat_map(|b| &mut b.sections)
        .for_each(|s| block(model, &mut s.block, f));
    for MappingBody { read, write } in &mut normal.mapping_macros {
        steps(model, read, f);
        steps(model, write, f);
    }
}

fn visit(model: &mut Model, owner: Option<OperatorId>, e: &mut Expr, f: &mut Visitor<'_>) {
    f(model, owner, e);
    e.each_child_mut(&mut |child| visit(model, owner, child, f));
}

fn argument(model: &mut Model, a: &mut Argument, f: &mut Visitor<'_>) {
    if let Argument::Value(e) = a {
        visit(model, None, e, f);
    }
}

fn block(model: &mut Model, b: &mut Block, f: &mut Visitor<'_>) {
    b.each_expr_mut(&mut |e| visit(model, None, e, f));
}

fn steps(model: &mut Model, list: &mut [Step], f: &mut Visitor<'_>) {
    list.iter_mut()
        .for_each(|s| s.each_mut(&mut |s| s.each_expr_mut(&mut |e| visit(model, None, e, f))));
}
