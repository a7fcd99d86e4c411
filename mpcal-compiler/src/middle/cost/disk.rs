//! The labels that write to a node's log. The outputs of such a step, and of later ones, wait for an fsync.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use crate::base::source::Span;
use crate::ir::normal::{Block, End, Jump, Section, Step};
use crate::ir::resolved::{Argument, ExprKind, Model, VariableId};
use crate::ir::standard::Kind;
use crate::ir::storage::{Backing, Delivery, ProcessStorage};
use crate::middle::infer::TypedModel;

/// The `ref` parameters whose writes are logged. `true` marks those whose reads are logged too.
type LoggedParameters = BTreeMap<VariableId, bool>;

/// Returns a note for each such label, by its span.
pub(super) fn notes(plan: &TypedModel) -> BTreeMap<Span, String> {
    let TypedModel { model, normal, .. } = plan;
    let mut causes = BTreeMap::<_, BTreeSet<_>>::new();
    for storage in ProcessStorage::of_instances(model, normal) {
        let body = &normal.archetypes[storage.process.archetype.index()];
        let mut pending = vec![(body, logged_parameters(&storage))];
        let mut visited = HashSet::new();

        while let Some((body, parameters)) = pending.pop() {
            for section in &body.sections {
                let found = causes.entry(section.span).or_default();
                found.extend(logged_by(section, model, &storage, &parameters));

                section.block.each(&mut |block| {
                    let End::Call(id, arguments, _) = &block.end else {
                        return;
                    };
                    let passed = passed(
                        &model.procedures[id.index()].parameters,
                        arguments,
                        &parameters,
                    );
                    if visited.insert((id.index(), passed.clone())) {
                        pending.push((&normal.procedures[id.index()], passed));
                    }
                });
            }
        }
    }

    causes.retain(|_, names| !names.is_empty());
    let note = |names| {
        format!(
            "waits for the disk if it logs {}",
            Vec::from_iter(names).join(", ")
        )
    };
    causes
        .into_iter()
        .map(|(label, names): (_, BTreeSet<String>)| (label, note(names)))
        .collect()
}

fn logged_parameters(storage: &ProcessStorage<'_>) -> LoggedParameters {
    let calls = storage.logged_calls().map(|call| (call.parameter, true));
    let others = storage.parameters.iter().filter_map(|parameter| {
        let logs_reads = parameter.delivery() == Some(Delivery::Durable)
            || parameter.backing.kind() == Some(Kind::Alarm);
        (logs_reads || parameter.backing == Backing::Log)
            .then_some((parameter.parameter, logs_reads))
    });
    calls.chain(others).collect()
}

/// Returns the `parameters` of a procedure that receive one of the caller's `logged` parameters.
fn passed(
    parameters: &[VariableId],
    arguments: &[Argument],
    logged: &LoggedParameters,
) -> LoggedParameters {
    let pairs = parameters.iter().zip(arguments);
    pairs
        .filter_map(|(parameter, argument)| match argument {
            Argument::Ref(variable, ..) => Some((*parameter, *logged.get(variable)?)),
            Argument::Value(_) => None,
        })
        .collect()
}

/// Returns the names of what `section` can write to the log.
fn logged_by(
    section: &Section,
    model: &Model,
    storage: &ProcessStorage<'_>,
    parameters: &LoggedParameters,
) -> Vec<String> {
    let mut names = Vec::new();
    section.block.each_step(&mut |step| {
        let logged = match step {
            Step::Assign { variable, .. } => (!storage.loses(*variable)).then_some(variable),
            Step::Write { parameter, .. } => parameters.get(parameter).map(|_| parameter),
            Step::Read { parameter, .. } => {
                (parameters.get(parameter) == Some(&true)).then_some(parameter)
            }
            _ => None,
        };
        names.extend(logged.map(|id| format!("`{}`", model.variable(*id).name)));
    });

    if storage.is_durable && may_leave(&section.block, section) {
        names.push("its next label".to_owned());
    }
    names
}

/// Returns `true` if `block` can end at another label than that of its `section`.
fn may_leave(block: &Block, section: &Section) -> bool {
    match &block.end {
        End::Goto(Jump::Label(next)) => *next != section.label,
        End::Goto(Jump::Done | Jump::Error) | End::Return | End::Call(..) => true,
        End::If(condition, body, _) if matches!(condition.kind, ExprKind::Bool(true)) => {
            may_leave(body, section)
        }
        End::If(..) | End::Either(_) => {
            let mut branches = block.end.blocks().into_iter();
            branches.any(|branch| may_leave(branch, section))
        }
    }
}
