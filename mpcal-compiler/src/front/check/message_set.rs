//! The rules of the check `standard-mapping` for `MessageSet`: its three variables, and the form of its assignments.

use std::collections::BTreeSet;

use super::bodies;
use super::standard_mapping::{Contents, check_budget, check_uniform_arguments, wrong_initial};
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::front::resolve::each_inside;
use crate::ir::message_sets::{SetUse, is_send};
use crate::ir::production;
use crate::ir::resolved::{Argument, Initial, Model, Stmt, StmtKind, Target, VariableId};

pub(super) fn check(model: &Model, out: &mut Diagnostics) {
    let uses = model.set_uses();
    if uses.is_empty() {
        return;
    }

    for used in &uses {
        check_messages(model, used, out);
        check_views(model, used, &uses, out);
        check_budget(model, &model.mapping_macros[used.mapping.index()], out);
    }

    let sets = model.set_parameters();
    let meaning = ("MessageSet", "is compiled as a send");
    check_uniform_arguments(model, &sets, Model::is_set, meaning, out);
    check_assignments(model, &sets, out);
}

fn error(span: Span, message: String) -> Diagnostic {
    Diagnostic::error(Code::StandardMapping, span, message)
}

/// Checks the variable that holds the messages.
fn check_messages(model: &Model, used: &SetUse<'_>, out: &mut Diagnostics) {
    let clause = model.mapping_macros[used.mapping.index()].span;
    let Some(global) = used.global() else {
        out.push(
            error(clause, "`MessageSet` needs a global variable".to_owned())
                .because("the instance passes an expression, which no other process can read")
                .help("declare `msgs = {};`, and pass `ref msgs`"),
        );
        return;
    };

    let variable = model.variable(global);
    let name = variable.name;
    let is_constant = matches!(&variable.initial, Initial::Value(e) if production::is_known_at_start(model, e, &|_| true));
    if !is_constant || wrong_initial(model, global, 0, Contents::Set).is_some() {
        let message = format!("`{name}` has the wrong initial value for `MessageSet`");
        out.push(
            error(clause, message)
                .because("every node must start with the same set")
                .and(variable.span, "the variable is declared here")
                .help(format!("write `{name} = {{}}`, or another constant set")),
        );
    }

    for process in &model.processes {
        let mut is_mapped = false;
        for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
            let (Argument::Ref(passed, _, span), Some(mapping)) = (argument, mapping) else {
                continue;
            };
            if *passed != global {
                continue;
            }

            if model.views_of(*mapping).is_none() {
                let other = model.mapping_macros[mapping.index()].name;
                let message = format!("`{name}` is mapped via both `MessageSet` and `{other}`");
                out.push(error(*span, message).help("use `MessageSet` in every instance"));
            } else if std::mem::replace(&mut is_mapped, true) {
                out.push(
                    error(*span, format!("this process gets `{name}` twice"))
                        .because("a process has one view of a set of messages")
                        .help("pass the set once, and send and read through that parameter"),
                );
            }
        }
    }
}

/// Checks the variable in which the macro keeps the views. `all` holds the uses of all sets.
fn check_views(model: &Model, used: &SetUse<'_>, all: &[SetUse<'_>], out: &mut Diagnostics) {
    let Some(views) = model.views_of(used.mapping) else {
        return;
    };
    let clause = model.mapping_macros[used.mapping.index()].span;
    let name = model.variable(views).name;

    let is_rival = |other: &SetUse<'_>| {
        model.views_of(other.mapping) == Some(views) && other.global() != used.global()
    };
    let mut arguments = model.processes.iter().flat_map(|p| &p.arguments);
    let is_passed = arguments.any(|it| matches!(it, Argument::Ref(id, ..) if *id == views));
    if all.iter().any(is_rival) || is_passed || model.is_budget(views) {
        out.push(
            error(clause, format!("`{name}` has another use in the model"))
                .because("`MessageSet` keeps each process's view of one set in its first argument")
                .help("declare a variable with the value `<<>>` for each set"),
        );
    } else if let Some(span) = wrong_initial(model, views, 0, Contents::Empty) {
        let message = format!("`{name}` has the wrong initial value for `MessageSet`");
        out.push(
            error(clause, message)
                .and(span, "the variable is initialized here")
                .help(format!("write `{name} = <<>>`")),
        );
    }
}

fn check_assignments(model: &Model, sets: &BTreeSet<VariableId>, out: &mut Diagnostics) {
    let mut check_statement = |statement: &Stmt| {
        let StmtKind::Assign(assignments) = &statement.kind else {
            return;
        };
        for (target, value) in assignments {
            let (Target::Write(set, _) | Target::Part(set, _)) = target else {
                continue;
            };
            let is_whole = matches!(target, Target::Write(..));
            if !sets.contains(set) || is_whole && is_send(*set, value) {
                continue;
            }

            let name = model.variable(*set).name;
            let message = format!("this assignment to `{name}` is not a send");
            out.push(
                error(statement.span, message)
                    .because("a `MessageSet` only grows, because no node can take a message back from the others")
                    .help(format!(
                        "write `{name} := {name} \\cup …`; to consume messages, send them over a `ReliableLink`"
                    )),
            );
        }
    };
    for (body, ..) in bodies(model) {
        each_inside(body, &mut check_statement);
    }
}
