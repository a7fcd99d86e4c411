//! The history of a simulated run: its starts, steps and crashes in order, without the steps that a crash undid.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use mpcal_check::simulation::{Failure, Observe};
use mpcal_runtime::deploy::NodeSpec;
use mpcal_runtime::value::Value;
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use parking_lot::Mutex;

#[derive(Clone)]
pub(crate) enum Event {
    /// The start or restart of a process in this state.
    Start(Inspection),
    /// A step of a process to this state.
    Step(Inspection),
    /// The crash of the node with this set of process ids.
    Crash(Value),
}

struct Entry {
    node: String,
    event: Event,
    /// The log records that a step depends on, until its node has recovered.
    unflushed: Vec<LogPosition>,
}

/// An observer that records a history. Clones share it.
#[derive(Clone)]
pub(crate) struct Recorder {
    nodes: BTreeMap<String, Value>,
    entries: Arc<Mutex<Vec<Entry>>>,
    /// The nodes that have crashed and not yet opened their log again.
    crashed: BTreeSet<String>,
    /// The log records of the step that is being reported.
    unflushed: Vec<LogPosition>,
}

impl Recorder {
    pub(crate) fn new(nodes: &[NodeSpec]) -> Self {
        let entry = |node: &NodeSpec| {
            (
                node.name.clone(),
                Value::Set(node.processes.iter().cloned().collect()),
            )
        };
        Self {
            nodes: nodes.iter().map(entry).collect(),
            entries: Arc::default(),
            crashed: BTreeSet::new(),
            unflushed: Vec::new(),
        }
    }

    pub(crate) fn events(&self) -> Vec<Event> {
        self.entries
            .lock()
            .iter()
            .map(|entry| entry.event.clone())
            .collect()
    }

    fn record(&mut self, node: &str, event: Event) {
        let unflushed = std::mem::take(&mut self.unflushed);

        // A replicated log runs Raft's archetypes, which are not in the model and never fall quiet.
        if matches!(&event, Event::Start(state) | Event::Step(state) if !is_generated(state)) {
            return;
        }

        self.entries.lock().push(Entry {
            node: node.to_owned(),
            event,
            unflushed,
        });
    }
}

impl Observe for Recorder {
    fn start(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        self.record(node, Event::Start(archetype.clone()));
        Ok(())
    }

    fn step(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        self.record(node, Event::Step(archetype.clone()));
        Ok(())
    }

    fn end(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn needs_effects(&self) -> bool {
        true
    }

    fn effects(&mut self, _: &str, effects: &StepEffects) {
        self.unflushed.clone_from(&effects.unflushed);
    }

    fn crash(&mut self, node: &str) {
        self.crashed.insert(node.to_owned());
        self.record(node, Event::Crash(self.nodes[node].clone()));
    }

    fn recover(&mut self, node: &str, last: LogPosition) {
        // A replicated log opens a second write-ahead log later, which says nothing about the model's steps.
        if !self.crashed.remove(node) {
            return;
        }

        let is_lost =
            |position: &LogPosition| position.log != last.log || position.record > last.record;

        // A process that loses a step also loses all its later ones.
        let mut undone = BTreeSet::new();
        self.entries.lock().retain_mut(|entry| {
            let Event::Step(state) = &entry.event else {
                return true;
            };
            if entry.node == node && std::mem::take(&mut entry.unflushed).iter().any(is_lost) {
                undone.insert(state.name);
            }
            !undone.contains(state.name)
        });
    }
}

/// Returns `true` for the archetypes of a generated model, which are `A1`, `A2` and so on.
fn is_generated(archetype: &Inspection) -> bool {
    let number = archetype.name.strip_prefix('A');
    number.is_some_and(|number| number.parse::<u8>().is_ok())
}

/// Returns `true` if every process that has started is at `Done` after `events`.
pub(crate) fn has_terminated(events: &[Event]) -> bool {
    let mut labels = BTreeMap::new();
    for event in events {
        if let Event::Start(state) | Event::Step(state) = event {
            labels.insert(state.name, state.label);
        }
    }
    labels.values().all(|label| *label == "Done")
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (verb, state) = match self {
            Self::Start(state) => ("starts at", state),
            Self::Step(state) => ("moves to", state),
            Self::Crash(node) => return write!(f, "the node {node} crashes"),
        };

        write!(f, "p{} {verb} {}", state.process, state.label)?;
        state
            .variables
            .iter()
            .try_for_each(|(name, value)| write!(f, ", {name} = {value}"))
    }
}
