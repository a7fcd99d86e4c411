//! The rules of the check `standard-mapping` for `Alarm`: the parameters that name one, and the form of its assignments.

use std::collections::BTreeSet;

use super::bodies;
use super::standard_mapping::check_uniform_arguments;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::front::resolve::each_inside;
use crate::ir::alarms::is_setting;
use crate::ir::resolved::{Argument, Model, Stmt, StmtKind, Target, VariableId};
use crate::ir::standard::Kind;

pub(super) fn check(model: &Model, out: &mut Diagnostics) {
    let alarms = model.alarm_parameters();
    if alarms.is_empty() {
        return;
    }

    check_variables(model, out);
    check_uniform_arguments(
        model,
        &alarms,
        Model::is_alarm,
        ("Alarm", "sets an alarm"),
        out,
    );
    check_assignments(model, &alarms, out);
}

fn error(span: Span, message: String) -> Diagnostic {
    Diagnostic::error(Code::StandardMapping, span, message)
}

/// Reports each instance that reaches the variable of an alarm in another way than through one such parameter.
fn check_variables(model: &Model, out: &mut Diagnostics) {
    let mut uses = Vec::new();
    for (position, process) in model.processes.iter().enumerate() {
        for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
            if let (Argument::Ref(global, _, span), true) = (argument, model.is_instance(process)) {
                let is_alarm = mapping.is_some_and(|id| model.kind_of(id) == Some(Kind::Alarm));
                uses.push((*global, position, is_alarm, *span));
            }
        }
    }

    let alarms = uses.iter().filter(|(_, _, is_alarm, _)| *is_alarm);
    let alarms: BTreeSet<_> = alarms.map(|(global, ..)| *global).collect();
    let mut mapped = BTreeSet::new();
    for (global, process, is_alarm, span) in uses {
        if !alarms.contains(&global) || is_alarm && mapped.insert((global, process)) {
            continue;
        }

        let name = model.variable(global).name;
        out.push(
            error(span, format!("`{name}` already holds alarms"))
                .because("a node stores a process's alarms with the one parameter that is mapped via `Alarm`")
                .help("give this parameter a variable of its own"),
        );
    }
}

fn check_assignments(model: &Model, alarms: &BTreeSet<VariableId>, out: &mut Diagnostics) {
    let mut check_statement = |statement: &Stmt| {
        let StmtKind::Assign(assignments) = &statement.kind else {
            return;
        };
        for (target, value) in assignments {
            let (Target::Write(alarm, _) | Target::Part(alarm, _)) = target else {
                continue;
            };
            let is_whole = matches!(target, Target::Write(..));
            if !alarms.contains(alarm) || is_whole && is_setting(value) {
                continue;
            }

            let name = model.variable(*alarm).name;
            let message = format!("this assignment neither arms nor cancels the alarm `{name}`");
            out.push(
                error(statement.span, message)
                    .because("the assignment itself must show what it does to the alarm")
                    .help("write `[after |-> milliseconds]` or `[at |-> instant]` to arm it, and `FALSE` to cancel it"),
            );
        }
    };
    for (body, ..) in bodies(model) {
        each_inside(body, &mut check_statement);
    }
}
