//! The facts that a model has about its messages: its standard links, and the steps of whole nodes that lose messages.

use mpcal_check::{ComponentValue, State};
use mpcal_compiler::ir::resolved::Standard;
use mpcal_compiler::ir::standard::Kind;
use mpcal_exec::Channels;
use mpcal_values::{Set, Value};
use mpcal_view::{Protocol, Run};

use super::actions::value_of;
use super::tlc_value;

/// Tells `run` which variables of its `first` state are standard links, and which hold no messages.
pub(super) fn declare(run: &mut Run, channels: &Channels, first: &State) {
    for component in &first.components {
        let name = &component.name;
        if matches!(component.value, ComponentValue::Process(..)) || channels.others.contains(name)
        {
            continue;
        }

        let variable = run.variable(name, None);
        let Some((_, index_count)) = channels.links.iter().find(|(link, _)| link == name) else {
            run.ignore(variable);
            continue;
        };
        let late = format!("{name}Late");
        let late = value_of(&first.components, &late).map(|_| run.variable(&late, None));
        run.link(variable, *index_count, late);
    }
}

/// Returns the meaning of an access through the macro `standard`, or through one that is not standard.
pub(super) fn protocol(standard: Option<Standard>) -> Protocol {
    match standard.map(Standard::kind) {
        None | Some(Kind::MessageSet) => Protocol::Unknown,
        Some(Kind::Link(_)) => Protocol::Link,
        Some(Kind::Broadcast(_)) => Protocol::Broadcast,
        Some(Kind::Batch(_)) => Protocol::Batch,
        Some(
            Kind::Ordinary
            | Kind::Timer
            | Kind::Alarm
            | Kind::FailureDetector
            | Kind::LeaseGrant
            | Kind::Requests
            | Kind::Replies
            | Kind::Events
            | Kind::Call
            | Kind::Crash,
        ) => Protocol::External,
    }
}

/// Returns `true` if a node takes `action` as a whole.
pub(super) fn is_node_action(action: &str) -> bool {
    let name = action.split('(').next().unwrap_or_default();
    matches!(name, "NodeCrash" | "NodeLosesDisk" | "NodeRejoin")
}

/// Returns the ids of the processes in an `action` such as `NodeCrash({1, 3})`, or `None` if its argument is not a set.
pub(super) fn node_of(action: &str) -> Option<Set<Value>> {
    let (_, argument) = action.strip_suffix(')')?.split_once('(')?;
    match tlc_value::parse(argument) {
        Value::Set(ids) => Some(ids),
        _ => None,
    }
}
