//! The recorder of a simulated run, which turns its steps, faults and events into the page of `mpcal-view`.
//!
//! Recording inspects every step, which is slow. [`check`](super::check) therefore records only a repetition of the run
//! that it reports, and only the end of a long one.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::{Inspection, StepEffects};
use mpcal_view::{Access, FaultKind, LaneId, Origin, Run, SpanId, Step, StepKind};

/// The source text of a critical section, which the page of a failed run shows with each of its steps.
#[derive(Clone, Debug)]
pub struct SectionSource {
    archetype: String,
    label: String,
    file: String,
    text: Arc<str>,
    range: Range<(usize, usize)>,
}

impl SectionSource {
    /// Describes the section `label` of `archetype`. `text` is the whole text of `file`, and `range` has the line and
    /// column at which the section starts and ends, counted from 1.
    #[must_use]
    pub fn new(archetype: &str, label: &str, file: &str, text: Arc<str>, range: Range<(usize, usize)>) -> Self {
        Self { archetype: archetype.to_owned(), label: label.to_owned(), file: file.to_owned(), text, range }
    }
}

/// A process on a node.
struct Process {
    lane: LaneId,
    /// The label of its next step, or `None` if its previous step was not recorded.
    label: Option<&'static str>,
}

/// A fault and the nodes that it affects.
struct NodeFault {
    fault: mpcal_view::Fault,
    nodes: Vec<String>,
    /// The text by which the end of the fault finds this entry.
    key: String,
}

pub(super) struct Recorder {
    run: Run,
    /// The number of steps that are still to be left out.
    steps_to_skip: u64,
    /// `true` once the run has failed.
    has_stopped: bool,
    /// The processes, by node and name.
    processes: BTreeMap<(String, String), Process>,
    sections: BTreeMap<(String, String), SpanId>,
    /// The reads and writes of the step that is reported next.
    accesses: Vec<Access>,
    faults: Vec<NodeFault>,
    /// The latest event. The simulator logs each fault just before it takes effect.
    event: String,
    nodes: Vec<String>,
}

impl Recorder {
    /// Creates a recorder that leaves out the first `steps_to_skip` steps.
    pub(super) fn new(title: &str, steps_to_skip: u64) -> Self {
        let mut run = Run::new(title, Origin::Simulation);
        let mut start = Step::default();
        start.time = Some(0.0).filter(|_| steps_to_skip == 0);
        start.text = (steps_to_skip > 0).then(|| format!("the first {steps_to_skip} steps are not shown"));
        run.push(start);
        Self {
            run,
            steps_to_skip,
            has_stopped: false,
            processes: BTreeMap::new(),
            sections: BTreeMap::new(),
            accesses: Vec::new(),
            faults: Vec::new(),
            event: String::new(),
            nodes: Vec::new(),
        }
    }

    pub(super) fn set_nodes(&mut self, nodes: Vec<String>) {
        self.nodes = nodes;
    }

    pub(super) fn add_sections(&mut self, sections: Vec<SectionSource>) {
        for SectionSource { archetype, label, file, text, range } in sections {
            let source = self.run.source(&file, || text.to_string());
            self.sections.insert((archetype, label), self.run.span(source, range.start, range.end));
        }
    }

    fn is_recording(&self) -> bool {
        self.steps_to_skip == 0 && !self.has_stopped
    }

    pub(super) fn stop(&mut self) {
        self.has_stopped = true;
    }

    pub(super) fn event(&mut self, at: Duration, text: &str) {
        text.clone_into(&mut self.event);
        if self.is_recording() {
            let mut step = Step::default();
            (step.kind, step.time, step.text) = (Some(StepKind::Note), Some(at.as_secs_f64()), Some(text.to_owned()));
            self.run.push(step);
        }
    }

    pub(super) fn effects(&mut self, effects: &StepEffects) {
        if self.is_recording() {
            self.accesses = effects.accesses.iter().filter_map(Access::logged).collect();
        }
    }

    /// Records that a process has started, or else that it has taken a step.
    pub(super) fn step(&mut self, at: Duration, node: &str, is_start: bool, inspect: &dyn Fn() -> Inspection) {
        if !self.is_recording() {
            self.steps_to_skip = self.steps_to_skip.saturating_sub(u64::from(!is_start));
            return;
        }
        let Inspection { name: archetype, process: id, label, variables, parameters } = inspect();
        let name = format!("{archetype}({id})");
        let process = self.processes.entry((node.to_owned(), name.clone())).or_insert_with(|| Process {
            lane: self.run.lane(name.clone(), Some(id), Some(node.to_owned())),
            label: None,
        });
        let (lane, taken) = (Some(process.lane), process.label.replace(label));
        let mut step = Step::default();
        (step.lane, step.time) = (lane, Some(at.as_secs_f64()));
        if is_start {
            (step.kind, step.text) = (Some(StepKind::Note), Some(format!("{name} starts")));
        } else {
            let span = taken.and_then(|taken| self.sections.get(&(archetype.to_owned(), taken.to_owned())).copied());
            step.label = Some(self.run.label(taken.unwrap_or("(a step)"), span));
            step.accesses = std::mem::take(&mut self.accesses);
        }
        let parameters = parameters.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let pc = ("pc", mpcal_runtime::value::Value::Str(label.into()));
        let values = std::iter::once(pc).chain(variables).chain(parameters);
        let values: BTreeMap<_, _> = values.map(|(name, value)| (self.run.variable(name, lane), value)).collect();
        step.values = values.into_iter().collect();
        self.run.push(step);
    }

    /// Begins a fault that the latest event has described. `key` identifies it for [`end_fault`](Self::end_fault).
    pub(super) fn begin_fault(&mut self, kind: FaultKind, nodes: &[String], key: String, is_instant: bool) {
        if self.has_stopped || (is_instant && !self.is_recording()) {
            return;
        }
        let mut fault = mpcal_view::Fault::new(kind, self.event.clone(), self.run.last().unwrap_or(0));
        fault.end = is_instant.then_some(fault.start);
        self.faults.push(NodeFault { fault, nodes: nodes.to_vec(), key });
    }

    pub(super) fn end_fault(&mut self, at: Duration, key: &str) {
        let is_open = |own: &NodeFault| own.fault.end.is_none() && own.key == key;
        let Some(index) = self.faults.iter().position(is_open).filter(|_| !self.has_stopped) else { return };
        if !self.is_recording() {
            self.faults.remove(index);
            return;
        }
        self.event(at, &format!("ended: {}", self.faults[index].fault.text));
        self.faults[index].fault.end = self.run.last();
    }

    /// Returns the run with its faults. A node that has run no archetype gets a lane of its own.
    pub(super) fn take_run(&mut self) -> Run {
        let mut run = std::mem::replace(&mut self.run, Run::new("", Origin::Simulation));
        let mut lanes: BTreeMap<&str, Vec<LaneId>> = BTreeMap::new();
        self.processes.iter().for_each(|((node, _), process)| lanes.entry(node).or_default().push(process.lane));
        for node in &self.nodes {
            lanes.entry(node).or_insert_with(|| vec![run.lane(node.clone(), None, Some(node.clone()))]);
        }
        for NodeFault { mut fault, nodes, .. } in self.faults.drain(..) {
            fault.lanes = nodes.iter().filter_map(|node| lanes.get(node.as_str())).flatten().copied().collect();
            run.fault(fault);
        }
        run.groups(self.nodes.clone());
        run
    }
}
