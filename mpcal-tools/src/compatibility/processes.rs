//! The comparison of process declarations, whose names and ids are part of the names under which a generated node
//! stores its data.

use std::collections::BTreeSet;

use mpcal_compiler::base::source::Sources;
use mpcal_compiler::ir::resolved::dependencies::referenced_operators;
use mpcal_compiler::ir::resolved::{Argument, Initial, Model, Process};
use mpcal_compiler::ir::standard::{Delivery, Kind};

use super::{Area, Finding, Impact, Version};

/// Explains the edits of process declarations after which a generated node would not find its stored data.
pub(super) fn findings(
    (old, old_sources): (&Model, &Sources),
    (new, new_sources): (&Model, &Sources),
) -> Vec<Finding> {
    let mut found = Vec::new();
    for before in old
        .processes
        .iter()
        .filter(|process| old.is_instance(process) && is_stored(old, process))
    {
        let name = &*before.name;
        let mut add = |message: String, help: String, version, span| {
            let area = Area::Storage;
            let impact = Impact::Conditional;
            let help = Some(help);
            let subject = name.to_owned();
            let path = name.to_owned();
            found.push(Finding {
                area,
                impact,
                subject,
                path,
                message,
                help,
                version,
                span,
            });
        };
        let Some(after) = new
            .processes
            .iter()
            .find(|process| process.name == before.name)
        else {
            add(
                format!(
                    "the process `{name}` is removed or renamed, and its node's log, its calls and its alarms are named after it"
                ),
                format!(
                    "keep the name; or keep the nodes' names in a cluster file, call `.stored_as(\"NEW(_).PARAMETER\", \"{name}(_).PARAMETER\")` for each call and alarm, and pass `--ignore {name}`"
                ),
                Version::Old,
                before.span,
            );
            continue;
        };
        if ids(old, old_sources, before) != ids(new, new_sources, after) {
            add(
                format!(
                    "the ids of `{name}` may have changed, and a process finds its stored state by its id"
                ),
                format!("pass `--ignore {name}` if every process whose state matters keeps its id"),
                Version::New,
                after.span,
            );
        }
        for call in calls(old, before).difference(&calls(new, after)) {
            add(
                format!(
                    "`{name}` has no call `{call}` any more, so a call that is in progress never returns"
                ),
                format!(
                    "keep the parameter's name; or upgrade between calls, give the old name `{name}(_).{call}` to `stored_as` or discard its value, and pass `--ignore {name}`"
                ),
                Version::New,
                after.span,
            );
        }
        for alarm in alarms(new, after).difference(&alarms(old, before)) {
            add(
                format!(
                    "the new alarm `{alarm}` of `{name}` starts disarmed, so a restarted process that waits for it may never continue"
                ),
                format!("arm it for the stored state too, and pass `--ignore {name}`"),
                Version::New,
                after.span,
            );
        }
    }
    found
}

/// Returns `true` if the node of `process` has a log.
fn is_stored(model: &Model, process: &Process) -> bool {
    let archetype = &model.archetypes[process.archetype.index()];
    let passed = process
        .arguments
        .iter()
        .filter_map(|argument| match argument {
            Argument::Ref(variable, ..) => Some(variable),
            Argument::Value(_) => None,
        });
    let maps = |kind| parameters(model, process, kind).next().is_some();
    archetype.is_durable
        || archetype
            .locals
            .iter()
            .chain(passed)
            .any(|variable| model.variable(*variable).is_durable)
        || maps(Kind::Link(Delivery::Durable))
        || maps(Kind::Alarm)
        || maps(Kind::Call) && maps(Kind::Crash)
}

fn calls<'m>(model: &'m Model, process: &'m Process) -> BTreeSet<&'m str> {
    parameters(model, process, Kind::Call).collect()
}

fn alarms<'m>(model: &'m Model, process: &'m Process) -> BTreeSet<&'m str> {
    parameters(model, process, Kind::Alarm).collect()
}

/// Returns the names of the parameters that `process` maps via a macro of `kind`.
fn parameters<'m>(
    model: &'m Model,
    process: &'m Process,
    kind: Kind,
) -> impl Iterator<Item = &'m str> {
    let all = model.archetypes[process.archetype.index()]
        .parameters
        .iter()
        .zip(&process.mappings);
    all.filter(move |(_, mapping)| mapping.is_some_and(|id| model.kind_of(id) == Some(kind)))
        .map(|(parameter, _)| &*model.variable(*parameter).name)
}

/// Returns the text, without white space, of the expression for the process's ids and of the definitions that it uses.
fn ids(model: &Model, sources: &Sources, process: &Process) -> Vec<String> {
    let (Initial::Value(first) | Initial::Element(first)) = &process.selves else {
        return Vec::new();
    };
    let mut texts = Vec::new();
    let mut pending = vec![first];
    let mut seen = BTreeSet::new();
    while let Some(expression) = pending.pop() {
        texts.push(sources.slice(expression.span).split_whitespace().collect());
        let operators = referenced_operators(expression)
            .into_iter()
            .filter(|id| seen.insert(id.index()));
        pending.extend(operators.map(|id| &model.operators[id.index()].body));
    }
    texts
}
