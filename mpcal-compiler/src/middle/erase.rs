//! Erasure: removes the history variables from a model, with the steps and parameters that exist only for them.
//!
//! In: a model in normal form that has passed the check `history-variable`. Out: the model that nodes run. Its steps
//! are those of the original, apart from the values of these variables. All ids stay valid.

use std::collections::HashSet;

use crate::base::source::Span;
use crate::front::resolve::inner_mut;
use crate::ir::history::HistorySlice;
use crate::ir::normal::{End, Normal};
use crate::ir::production;
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::{ExprKind, Initial, Model, OperatorId, StmtKind, VariableId};
use crate::ir::trees::Trees;

pub(crate) fn erase_history(Trees { model, normal }: &mut Trees) {
    if model.history.is_empty() {
        return;
    }

    let slice = HistorySlice::new(model, normal);
    let used = reachable(model, roots(model, normal));

    slice.remove_steps(normal);
    erase_call_arguments(&slice, model, normal);

    for process in &mut model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        erase_arguments(&slice, parameters, &mut process.arguments);
        erase_arguments(&slice, parameters, &mut process.mappings);
    }

    let of_archetypes = model.archetypes.iter_mut().map(|it| &mut it.parameters);
    let of_procedures = model.procedures.iter_mut().map(|it| &mut it.parameters);
    for parameters in of_archetypes.chain(of_procedures) {
        parameters.retain(|parameter| !slice.has_parameter(*parameter));
    }

    for variable in std::mem::take(&mut model.history) {
        model.globals.retain(|global| *global != variable);
        model.variables[variable.index()].initial = Initial::None;
    }
    clear_unused_operators(model, normal, &used);

    let variables = (0..model.variables.len() as u32).map(VariableId);
    let is_erased = |id: &VariableId| slice.has_parameter(*id) || slice.referent(*id).is_some();
    model.erased = variables.filter(is_erased).collect();
}

/// Empties each of the formerly `used` operators that has lost its last use, so that it adds no type to the program.
fn clear_unused_operators(model: &mut Model, normal: &Normal, used: &HashSet<OperatorId>) {
    let all = (0..model.operators.len() as u32).map(OperatorId);
    let mut kept = roots(model, normal);
    kept.extend(all.filter(|id| !used.contains(id)));

    for id in used.difference(&reachable(model, kept)) {
        let operator = &mut model.operators[id.index()];
        operator.parameters.clear();
        operator.parts = vec![0];
        operator.body.kind = ExprKind::Bool(true);
        operator.recursive = false;
        // A `@type` annotation finds its operator by the span.
        operator.span = Span::default();
    }
}

/// Returns the operators that the model or its configuration uses outside the definitions of operators.
fn roots(model: &Model, normal: &Normal) -> Vec<OperatorId> {
    let mut exprs: Vec<_> = model
        .assumes
        .iter()
        .chain(&model.extended_assumes)
        .collect();
    exprs.extend(production::algorithm(model, normal));

    let mut found: Vec<_> = exprs.into_iter().flat_map(referenced_operators).collect();
    found.extend(model.constants.iter().filter_map(|it| it.replaced));
    found.extend(model.replaced.values());
    found.extend(model.overrides.exceptions.values().flatten());
    found
}

/// Returns the `pending` operators, and those that they use directly or indirectly.
fn reachable(model: &Model, mut pending: Vec<OperatorId>) -> HashSet<OperatorId> {
    let mut found = HashSet::new();
    while let Some(id) = pending.pop() {
        if found.insert(id) {
            pending.extend(referenced_operators(&model.operators[id.index()].body));
        }
    }
    found
}

fn erase_call_arguments(slice: &HistorySlice, model: &mut Model, normal: &mut Normal) {
    let signatures: Vec<_> = model
        .procedures
        .iter()
        .map(|it| it.parameters.clone())
        .collect();

    let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
    for section in bodies.flat_map(|body| &mut body.sections) {
        section.block.each_mut(&mut |block| {
            if let End::Call(procedure, arguments, _) = &mut block.end {
                erase_arguments(slice, &signatures[procedure.index()], arguments);
            }
        });
    }

    // Later passes find the referents of parameters in the written statements.
    let of_archetypes = model.archetypes.iter_mut().flat_map(|it| &mut it.body);
    let of_procedures = model.procedures.iter_mut().flat_map(|it| &mut it.body);
    let mut pending: Vec<_> = of_archetypes.chain(of_procedures).collect();
    while let Some(statement) = pending.pop() {
        match &mut statement.kind {
            StmtKind::Call(procedure, arguments) => {
                erase_arguments(slice, &signatures[procedure.index()], arguments);
            }
            kind => pending.extend(inner_mut(kind).into_iter().flatten()),
        }
    }
}

/// Removes the entries for the erased ones among `parameters` from a list that has one entry for each.
fn erase_arguments<T>(slice: &HistorySlice, parameters: &[VariableId], arguments: &mut Vec<T>) {
    let mut parameters = parameters.iter();
    arguments.retain(|_| parameters.next().is_none_or(|id| !slice.has_parameter(*id)));
}
