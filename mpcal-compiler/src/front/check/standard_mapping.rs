//! The check `standard-mapping`: a macro gets a variable with the indices and the initial value of its contract.
//!
//! All macros over one link must agree on whether it loses messages and on whether it is durable, because they share
//! its mailboxes in production.
//!
//! A build has no interpreter, so this check refuses only an initial value whose syntax shows that it has the wrong type.
//! `eval::contracts` evaluates the others.

use std::collections::BTreeSet;

use super::bodies;
use super::eager_read::mapped;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::front::resolve::{each_expr, each_inside};
use crate::ir::contract::{CrashRule, violation};
use crate::ir::resolved::referents::{Referent, Referents};
use crate::ir::resolved::{
    Argument, Expr, ExprKind, Initial, MappingMacro, Model, VariableId, VariableKind,
};
use crate::syntax::ast;

/// The maximum number of operator definitions that the check follows from an initial value.
const MAX_DEFINITIONS: usize = 16;

/// The kind of value that a contract expects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Contents {
    Bool,
    Int,
    Set,
    /// The empty function, `<<>>`.
    Empty,
}

pub(super) fn check(model: &Model, out: &mut Diagnostics) {
    for process in &model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        for ((parameter, argument), mapping) in parameters
            .iter()
            .zip(&process.arguments)
            .zip(&process.mappings)
        {
            if let Some(mapping) = mapping {
                check_use(
                    model,
                    &model.mapping_macros[mapping.index()],
                    *parameter,
                    argument,
                    out,
                );
            }
        }
    }
    check_links(model, out);
    check_reads(model, out);
}

/// Reports each read of a parameter whose macro only sends.
fn check_reads(model: &Model, out: &mut Diagnostics) {
    let mapped = mapped(model);
    let sender = |parameter: &VariableId| {
        let macros = mapped.get(parameter)?.iter();
        macros
            .filter_map(|id| model.mapping_macros[id.index()].standard)
            .find(|standard| standard.is_write_only())
    };

    let mut check_read = |e: &Expr| {
        if let ExprKind::Read(id, _) = &e.kind
            && let Some(standard) = sender(id)
        {
            let message = format!("`{}` cannot be read", model.variable(*id).name);
            out.push(
                Diagnostic::error(Code::StandardMapping, e.span, message)
                    .because(format!(
                        "it is mapped via `{}`, which only sends",
                        standard.name()
                    ))
                    .help("keep what the process needs in a variable of its own"),
            );
        }
    };
    for (body, ..) in bodies(model) {
        each_inside(body, &mut |s| {
            each_expr(s, &mut |e| e.each(&mut check_read))
        });
    }
}

/// Reports each link whose mailboxes would guarantee less than the model says.
fn check_links(model: &Model, out: &mut Diagnostics) {
    let mut links: Vec<(VariableId, &MappingMacro, bool)> = Vec::new();
    for (argument, mapping) in model
        .processes
        .iter()
        .flat_map(|p| p.arguments.iter().zip(&p.mappings))
    {
        let (Argument::Ref(global, ..), Some(mapping)) = (argument, mapping) else {
            continue;
        };
        let m = &model.mapping_macros[mapping.index()];
        let variable = model.variable(*global);
        let Some(is_lossy) = model.contract(m).is_lossy else {
            continue;
        };
        if links
            .iter()
            .any(|(known, other, _)| known == global && other.declaration == m.declaration)
        {
            continue;
        }
        if let Some((_, other, _)) = links
            .iter()
            .find(|(known, _, loses)| known == global && *loses != is_lossy)
        {
            let message = format!(
                "`{}` is mapped via both `{}` and `{}`",
                variable.name, other.name, m.name
            );
            out.push(
                Diagnostic::error(Code::StandardMapping, m.span, message)
                    .because("only one of these macros loses messages, but they share their mailboxes in production")
                    .and(other.span, "the other macro is applied here")
                    .help("pair `LossyBroadcast` and `LossyBatch` with a lossy link, and `Broadcast` and `Batch` with any other"),
            );
        }
        let crash = model.contract(m).crash;
        let differs = |other: &MappingMacro| {
            let other = model.contract(other);
            other.is_lossy == Some(is_lossy)
                && crash
                    .zip(other.crash)
                    .is_some_and(|(one, other)| one != other)
        };
        if let Some((_, other, _)) = links
            .iter()
            .find(|(known, other, _)| known == global && differs(other))
        {
            let message = format!(
                "`{}` is mapped via both `{}` and `{}`",
                variable.name, other.name, m.name
            );
            out.push(
                Diagnostic::error(Code::StandardMapping, m.span, message)
                    .because("only one of these macros is durable, but they share their mailboxes in production")
                    .and(other.span, "the other macro is applied here")
                    .help("use `DurableLink` in every instance, or give each link its own variable"),
            );
        }
        if variable.is_durable && crash == Some(CrashRule::Loses) {
            let message = format!(
                "`{}` is `@durable`, but a crash loses the messages of `{}`",
                variable.name, m.name
            );
            out.push(
                Diagnostic::error(Code::StandardMapping, m.span, message)
                    .and(variable.span, "the variable is declared here")
                    .help("map it via `DurableLink`, or remove the annotation"),
            );
        }
        links.push((*global, m, is_lossy));
    }
}

/// Returns the number of nested functions and the kind of their values, if `predicate` compares each with a literal.
fn expected_shape(predicate: &ast::Expr) -> Option<(usize, Contents)> {
    use ast::ExprKind::{Index, Infix, Name, Number, Quantified, Set, Tuple};

    if let Quantified(_, _, body) = &predicate.kind {
        return expected_shape(body);
    }
    let Infix(operator, subject, literal) = &predicate.kind else {
        return None;
    };

    let (depth, variable) = if let Index(function, _) = &subject.kind {
        (1, function)
    } else {
        (0, subject)
    };
    let contents = match (*operator, &literal.kind) {
        (_, Name(name)) if matches!(&**name, "FALSE" | "BOOLEAN") => Contents::Bool,
        (_, Number(_)) => Contents::Int,
        ("=", Set(_)) => Contents::Set,
        ("=", Tuple(items)) if items.is_empty() => Contents::Empty,
        _ => return None,
    };
    matches!(variable.kind, Name(name) if name == "$variable").then_some((depth, contents))
}

fn check_use(
    model: &Model,
    m: &MappingMacro,
    parameter: VariableId,
    argument: &Argument,
    out: &mut Diagnostics,
) {
    let parameter = model.variable(parameter);
    let VariableKind::Ref(count) = parameter.kind else {
        return;
    };

    let error = |message: String| match (m.standard, argument) {
        (Some(_), _) => Diagnostic::error(Code::StandardMapping, m.span, message),
        (None, Argument::Ref(_, _, span)) => violation(*span, message),
        (None, Argument::Value(value)) => violation(value.span, message),
    };

    let contract = model.contract(m);
    if let Some(indices) = contract
        .indices
        .as_ref()
        .filter(|allowed| !allowed.contains(&count))
    {
        let form = |count: usize| format!("`{}{}`", parameter.name, "[_]".repeat(count));
        let allowed = indices
            .iter()
            .copied()
            .map(form)
            .collect::<Vec<_>>()
            .join(" or ");
        out.push(
            error(format!("`{}` cannot map {}", m.name, form(count)))
                .and(parameter.span, "the parameter is declared here")
                .help(format!(
                    "write {allowed} in the parameter, in the argument and in the `mapping` clause"
                )),
        );
        return;
    }

    // An error here keeps a wrong type out of type inference, which has rules of its own for a standard macro.
    let predicate = m.standard.and(contract.initial.as_ref());
    let Some((inner_depth, leaf)) = predicate.and_then(expected_shape) else {
        return;
    };
    let depth = count + inner_depth;
    let wrong = match argument {
        Argument::Ref(global, ..) => wrong_initial(model, *global, depth, leaf),
        Argument::Value(e) => (!may_fit(model, e, depth, leaf)).then_some(e.span),
    };
    if let Some(span) = wrong {
        let value = match leaf {
            Contents::Bool => "FALSE",
            Contents::Int => "2",
            Contents::Set => "{}",
            Contents::Empty => "<<>>",
        };
        let example = if depth == 0 {
            value.to_owned()
        } else {
            format!("[n \\in Nodes |-> {value}]")
        };
        out.push(
            error(format!(
                "`{}{}` has the wrong initial value for `{}`",
                parameter.name,
                "[_]".repeat(count),
                m.name
            ))
            .and(span, "the variable is initialized here")
            .help(format!("write a value such as `{example}`")),
        );
    }
    check_budget(model, m, out);
}

/// Reports a budget of the standard macro `m` that is not a number.
pub(super) fn check_budget(model: &Model, m: &MappingMacro, out: &mut Diagnostics) {
    if let Some(span) = m
        .budget
        .and_then(|budget| wrong_initial(model, budget, 0, Contents::Int))
    {
        let message = format!("the budget of `{}` is not a number", m.name);
        out.push(
            Diagnostic::error(Code::StandardMapping, m.span, message)
                .and(span, "the variable is initialized here")
                .help("initialize it with the number of faults to check, such as `1`"),
        );
    }
}

/// Returns the location of a global variable's initial value if that value is missing or cannot fit.
pub(super) fn wrong_initial(
    model: &Model,
    global: VariableId,
    depth: usize,
    leaf: Contents,
) -> Option<Span> {
    let global = model.variable(global);
    match &global.initial {
        Initial::None => Some(global.span),
        Initial::Value(e) => (!may_fit(model, e, depth, leaf)).then_some(e.span),
        Initial::Element(_) => None,
    }
}

/// Returns `false` if `e` is certainly not `depth` nested functions around a value of the kind `leaf`.
fn may_fit(model: &Model, e: &Expr, depth: usize, leaf: Contents) -> bool {
    let definitions = std::iter::successors(Some(e), |e| match &e.kind {
        ExprKind::Call(id, _) => Some(&model.operators[id.index()].body),
        _ => None,
    });
    let is_leaf = |contents| depth == 0 && leaf == contents;
    match &definitions.take(MAX_DEFINITIONS).last().unwrap_or(e).kind {
        ExprKind::Bool(_) => is_leaf(Contents::Bool),
        ExprKind::Int(_) => is_leaf(Contents::Int),
        ExprKind::Set(_) => is_leaf(Contents::Set),
        ExprKind::Str(_) => false,
        ExprKind::Tuple(items) if items.is_empty() => is_leaf(Contents::Empty),
        ExprKind::Tuple(items) => {
            depth > 0
                && items
                    .iter()
                    .all(|item| may_fit(model, item, depth - 1, leaf))
        }
        ExprKind::Record(fields) => {
            depth > 0
                && fields
                    .iter()
                    .all(|(_, item)| may_fit(model, item, depth - 1, leaf))
        }
        ExprKind::Function(bindings, _) if bindings.iter().any(|b| is_empty_set(&b.set)) => {
            is_leaf(Contents::Empty)
        }
        ExprKind::Function(_, body) => depth > 0 && may_fit(model, body, depth - 1, leaf),
        ExprKind::If(_, then, otherwise) => [then, otherwise]
            .iter()
            .all(|arm| may_fit(model, arm, depth, leaf)),
        ExprKind::Case(arms, other) => arms
            .iter()
            .map(|(_, arm)| arm)
            .chain(other.as_deref())
            .all(|arm| may_fit(model, arm, depth, leaf)),
        ExprKind::Builtin(operator, operands) if operator.id == Op::Merge => operands
            .iter()
            .all(|operand| may_fit(model, operand, depth, leaf) || is_empty_tuple(operand)),
        ExprKind::Builtin(operator, operands) if operator.id == Op::Single => {
            depth > 0 && may_fit(model, &operands[1], depth - 1, leaf)
        }
        _ => true,
    }
}

fn is_empty_tuple(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Tuple(items) if items.is_empty())
}

fn is_empty_set(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Set(items) if items.is_empty())
}

/// Reports each of `parameters` that is mapped via the macro `name` in only some instances or calls. `effect` says what an
/// assignment through that macro does.
pub(super) fn check_uniform_arguments(
    model: &Model,
    parameters: &BTreeSet<VariableId>,
    is_mapped: fn(&Model, Referent) -> bool,
    (name, effect): (&str, &str),
    out: &mut Diagnostics,
) {
    let referents = Referents::new(model);
    for &id in parameters {
        if referents.of(id).all(|referent| is_mapped(model, referent)) {
            continue;
        }

        let parameter = model.variable(id);
        let message = format!(
            "only some arguments of `{}` are mapped via `{name}`",
            parameter.name
        );
        out.push(
            Diagnostic::error(Code::StandardMapping, parameter.span, message)
                .because(format!("an assignment to this parameter {effect}"))
                .help(format!(
                    "map its argument via `{name}` in every instance and call"
                )),
        );
    }
}
