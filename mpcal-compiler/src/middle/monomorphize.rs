//! Monomorphization: an operator that is used at several types becomes one operator per type.
//!
//! In: a model whose operators are first-order. Inference gives each operator a single signature, so a polymorphic
//! operator gets dynamic or union types. This pass copies such an operator for every call, infers types again, and
//! merges the copies that have the same signature.

mod conflict;
mod per_use;

use std::collections::HashMap;

use crate::base::edition::Edition;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::{Block, MappingBody, Normal, Step};
use crate::ir::resolved::{Argument, Expr, ExprKind, Initial, Model, OperatorId};
use crate::ir::types::Type;
use crate::middle::infer::{Types, infer, is_empty};

/// The maximum number of rounds of monomorphization. Each round copies the polymorphic operators for each of their
/// calls, and then infers types again.
///
/// An operator may turn out to be polymorphic only after its caller has been copied. Each round therefore handles one
/// more level of calls.
const MAX_ROUNDS: usize = 8;

/// The maximum length of a call chain along which polymorphic operators are copied. Copying an operator creates new
/// call sites, which need copies in turn.
const MAX_DEPTH: usize = 30;

/// The maximum number of copies of polymorphic operators that are made between two runs of type inference.
const MAX_COPIES: usize = 2_000;

/// Replaces each operator that is called with several different types by copies, one for each combination of parameter
/// and result types. The calls in `model` and in its normal form, `normal`, are redirected to the copies.
pub(crate) fn monomorphize(model: &mut Model, normal: &mut Normal) {
    if model.edition >= Edition::Second {
        simplify_empty_collections(model, normal);
        return per_use::specialize(model, normal);
    }
    if model.specializes_operators {
        per_use::specialize(model, normal);
    }

    for _ in 0..MAX_ROUNDS {
        let types = infer(&mut model.clone(), normal);
        let polymorphic = find_polymorphic(model, normal, &types);
        if polymorphic.is_empty() {
            return;
        }
        let copies = split(model, normal, &polymorphic);
        let types = infer(&mut model.clone(), normal);
        if !merge(model, normal, &copies, &types) {
            return;
        }
    }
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

/// Returns the operators that appear to be polymorphic. Such an operator has several call sites, and inference gave one
/// of its parameters or its result a dynamic or union type.
fn find_polymorphic(model: &mut Model, normal: &mut Normal, types: &Types) -> Vec<OperatorId> {
    let mut uses: HashMap<OperatorId, usize> = HashMap::new();
    each_expr(model, normal, &mut |_, owner, e| {
        if let ExprKind::Call(id, args) = &e.kind
            && owner != Some(*id)
            && !args.is_empty()
        {
            *uses.entry(*id).or_default() += 1;
        }
    });
    let any = |id: &OperatorId| {
        let definition = &model.operators[id.index()];
        let mut parameters = definition
            .parameters
            .iter()
            .map(|p| &types.bounds[p.index()]);
        parameters.any(has_dynamic_or_union) || has_dynamic_or_union(types.of(definition.body.id))
    };
    let mut found: Vec<_> = uses
        .into_iter()
        .filter(|(_, n)| *n > 1)
        .map(|(id, _)| id)
        .filter(any)
        .collect();
    found.sort_unstable();
    found
}

fn has_dynamic_or_union(t: &Type) -> bool {
    t.any(&[], 0, &|t| matches!(t, Type::Value | Type::Kinds(..)))
}

/// Each polymorphic operator, with the copies that were made of it.
type Copies = Vec<(OperatorId, Vec<OperatorId>)>;

/// Gives every call of an operator in `which` its own copy of that operator, so that each call's types are inferred
/// separately. Calls inside the new copies are treated the same way.
fn split(model: &mut Model, normal: &mut Normal, which: &[OperatorId]) -> Copies {
    let mut copies: Copies = which.iter().map(|id| (*id, Vec::new())).collect();
    each_expr(model, normal, &mut |model, owner, e| {
        // The original operators are only templates, so the calls inside them are left alone.
        if owner.is_none_or(|id| !which.contains(&id)) {
            copy_callee(model, owner, e, &mut copies, 0);
        }
    });
    copies
}

fn copy_callee(
    model: &mut Model,
    owner: Option<OperatorId>,
    e: &mut Expr,
    copies: &mut Copies,
    depth: usize,
) {
    let ExprKind::Call(id, _) = &mut e.kind else {
        return;
    };
    let made: usize = copies.iter().map(|(_, list)| list.len()).sum();
    // A recursive call has the same type as its caller, and so keeps using the same copy.
    if owner == Some(*id) || made >= MAX_COPIES || depth > MAX_DEPTH {
        return;
    }
    let Some(at) = copies.iter().position(|(of, _)| of == id) else {
        return;
    };
    let copy = copy(model, *id);
    copies[at].1.push(copy);
    *id = copy;
    let mut body = model.operators[copy.index()].body.clone();
    visit(model, Some(copy), &mut body, &mut |model, owner, e| {
        copy_callee(model, owner, e, copies, depth + 1)
    });
    model.operators[copy.index()].body = body;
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

/// Merges the per-call copies of each polymorphic operator, leaving one copy for each inferred signature. The first
/// remaining copy takes the operator's name, and the others get numbered names such as `Op2`.
///
/// Returns `true` if some operator still has more than one copy.
fn merge(model: &mut Model, normal: &mut Normal, copies: &Copies, types: &Types) -> bool {
    let mut replacements: HashMap<OperatorId, OperatorId> = HashMap::new();
    let mut several = false;
    for (of, list) in copies {
        let mut groups: Vec<(Vec<Type>, OperatorId)> = Vec::new();
        for copy in list {
            let definition = &model.operators[copy.index()];
            let mut signature: Vec<_> = definition
                .parameters
                .iter()
                .map(|p| types.bounds[p.index()].clone())
                .collect();
            signature.push(types.of(definition.body.id).clone());
            match groups.iter().find(|(s, _)| *s == signature) {
                Some((_, known)) => {
                    replacements.insert(*copy, *known);
                }
                None => groups.push((signature, *copy)),
            }
        }
        several |= groups.len() > 1;
        let name = model.operators[of.index()].name;
        if !groups.is_empty() {
            retire(model, *of);
        }
        for (n, (_, id)) in groups.iter().enumerate() {
            let numbered = if n == 0 {
                name.to_string()
            } else {
                format!("{name}{}", n + 1)
            };
            let taken = model
                .operators
                .iter()
                .any(|o| *o.name == *numbered && !o.parts.is_empty() && n > 0);
            model.operators[id.index()].name = if taken {
                format!("{numbered}Other").into()
            } else {
                numbered.into()
            };
        }
    }
    each_expr(model, normal, &mut |_, _, e| {
        if let ExprKind::Call(id, _) = &mut e.kind {
            *id = replacements.get(id).copied().unwrap_or(*id);
        }
    });
    replacements.keys().for_each(|id| retire(model, *id));
    several
}

/// Disables an operator that its copies have replaced. Its body becomes `TRUE`, so that it adds no type constraints. It
/// is also renamed, so that a copy can take its name.
fn retire(model: &mut Model, id: OperatorId) {
    let body = model.expr(ExprKind::Bool(true), model.operators[id.index()].span);
    let definition = &mut model.operators[id.index()];
    (definition.parts, definition.parameters, definition.body) = (Vec::new(), Vec::new(), body);
    definition.recursive = false;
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
