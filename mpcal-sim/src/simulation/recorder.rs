//! The recorder of a simulated run, which turns its steps, faults and events into the page of `mpcal-view`.
//!
//! Recording inspects every step, which is slow. [`check`](super::check) therefore records only a repetition of the run
//! that it reports, and only the end of a long one.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use mpcal_runtime::value::{Value, steps};
use mpcal_runtime::{Inspection, StepEffects};
use mpcal_view::{
    Access, Branch, FaultKind, LaneId, Origin, Run, SourceId, SpanId, Step, StepKind,
};

use super::source::{BranchFinder, BranchSource, RecordedStep, SectionSource};

/// The number of steps at the end of a run whose branches are found. The interpreter must repeat each of them.
const STEPS_WITH_BRANCHES: usize = 500;

/// A process on a node.
struct Process {
    lane: LaneId,
    /// Its state after its latest step, or `None` if that step was not recorded.
    state: Option<Inspection>,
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
    sections: BTreeMap<(String, String), (SourceId, SpanId)>,
    branch_finders: Vec<BranchFinder>,
    /// The last steps that have source text, each with its index in the run and its file.
    last_steps: VecDeque<((usize, SourceId), RecordedStep)>,
    /// The reads and writes of the step that is reported next.
    accesses: Vec<steps::Access>,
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
        start.time = (steps_to_skip == 0).then_some(0.0);
        start.text =
            (steps_to_skip > 0).then(|| format!("the first {steps_to_skip} steps are not shown"));
        run.push(start);
        Self {
            run,
            steps_to_skip,
            has_stopped: false,
            processes: BTreeMap::new(),
            sections: BTreeMap::new(),
            branch_finders: Vec::new(),
            last_steps: VecDeque::new(),
            accesses: Vec::new(),
            faults: Vec::new(),
            event: String::new(),
            nodes: Vec::new(),
        }
    }

    pub(super) fn set_nodes(&mut self, nodes: Vec<String>) {
        self.nodes = nodes;
    }

    pub(super) fn add_model(
        &mut self,
        sections: Vec<SectionSource>,
        branch_finder: Option<BranchFinder>,
    ) {
        self.branch_finders.extend(branch_finder);
        for SectionSource {
            archetype,
            label,
            file,
            text,
            range,
        } in sections
        {
            let source = self.run.source(&file, || text.to_string());
            self.sections.insert(
                (archetype, label),
                (source, self.run.span(source, range.start, range.end)),
            );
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
            (step.kind, step.time, step.text) = (
                Some(StepKind::Note),
                Some(at.as_secs_f64()),
                Some(text.to_owned()),
            );
            self.run.push(step);
        }
    }

    pub(super) fn effects(&mut self, effects: &StepEffects) {
        if self.is_recording() {
            self.accesses.clone_from(&effects.accesses);
        }
    }

    /// Records that a process has started, or else that it has taken a step.
    pub(super) fn step(
        &mut self,
        at: Duration,
        node: &str,
        is_start: bool,
        inspect: &dyn Fn() -> Inspection,
    ) {
        if !self.is_recording() {
            self.steps_to_skip = self.steps_to_skip.saturating_sub(u64::from(!is_start));
            return;
        }
        let after = inspect();
        let name = format!("{}({})", after.name, after.process);
        let process = self
            .processes
            .entry((node.to_owned(), name.clone()))
            .or_insert_with(|| Process {
                lane: self.run.lane(
                    name.clone(),
                    Some(after.process.clone()),
                    Some(node.to_owned()),
                ),
                state: None,
            });
        let lane = Some(process.lane);
        let before = process.state.replace(after.clone()).filter(|_| !is_start);
        let key = before
            .as_ref()
            .map(|before| (before.name.to_owned(), before.label.to_owned()));
        let (source, span) = key.and_then(|key| self.sections.get(&key).copied()).unzip();
        let mut step = Step::default();
        let mut accesses = Vec::new();
        (step.lane, step.time) = (lane, Some(at.as_secs_f64()));
        if is_start {
            (step.kind, step.text) = (Some(StepKind::Note), Some(format!("{name} starts")));
        } else {
            accesses = std::mem::take(&mut self.accesses);
            step.label = Some(self.run.label(
                before.as_ref().map_or("(a step)", |before| before.label),
                span,
            ));
            step.accesses = accesses.iter().filter_map(Access::logged).collect();
        }
        let parameters = after
            .parameters
            .iter()
            .filter_map(|(name, value)| Some((*name, value.clone()?)));
        let pc = ("pc", Value::Str(after.label.into()));
        let values = std::iter::once(pc)
            .chain(after.variables.iter().cloned())
            .chain(parameters);
        let values: BTreeMap<_, _> = values
            .map(|(name, value)| (self.run.variable(name, lane), value))
            .collect();
        step.values = values.into_iter().collect();
        let index = self.run.push(step);
        if let Some((source, before)) = source.zip(before) {
            if self.last_steps.len() == STEPS_WITH_BRANCHES {
                self.last_steps.pop_front();
            }
            self.last_steps.push_back((
                (index, source),
                RecordedStep {
                    before,
                    after,
                    accesses,
                },
            ));
        }
    }

    /// Begins a fault that the latest event has described. `key` identifies it for [`end_fault`](Self::end_fault).
    pub(super) fn begin_fault(
        &mut self,
        kind: FaultKind,
        nodes: &[String],
        key: String,
        is_instant: bool,
    ) {
        if self.has_stopped || (is_instant && !self.is_recording()) {
            return;
        }
        let mut fault =
            mpcal_view::Fault::new(kind, self.event.clone(), self.run.last().unwrap_or(0));
        fault.end = is_instant.then_some(fault.start);
        self.faults.push(NodeFault {
            fault,
            nodes: nodes.to_vec(),
            key,
        });
    }

    pub(super) fn end_fault(&mut self, at: Duration, key: &str) {
        let is_open = |recorded: &NodeFault| recorded.fault.end.is_none() && recorded.key == key;
        let Some(index) = self
            .faults
            .iter()
            .position(is_open)
            .filter(|_| !self.has_stopped)
        else {
            return;
        };
        if !self.is_recording() {
            self.faults.remove(index);
            return;
        }
        self.event(at, &format!("ended: {}", self.faults[index].fault.text));
        self.faults[index].fault.end = self.run.last();
    }

    fn find_branches(&mut self) {
        let (places, steps): (Vec<_>, Vec<_>) = self.last_steps.drain(..).unzip();
        let found = self
            .branch_finders
            .iter()
            .flat_map(|find| places.iter().zip(find(&steps)));
        for (&(index, source), branches) in found.filter(|(_, branches)| !branches.is_empty()) {
            let mut span =
                |range: Range<(usize, usize)>| self.run.span(source, range.start, range.end);
            let branch =
                |BranchSource {
                     text,
                     arm,
                     condition,
                 }| Branch::new(span(arm), text, condition.map(&mut span));
            let branches = branches.into_iter().map(branch).collect();
            self.run.set_branches(index, branches);
        }
    }

    /// Returns the run with its faults. A node that has run no archetype gets a lane of its own.
    pub(super) fn take_run(&mut self) -> Run {
        self.find_branches();
        let mut run = std::mem::replace(&mut self.run, Run::new("", Origin::Simulation));
        let mut lanes: BTreeMap<&str, Vec<LaneId>> = BTreeMap::new();
        self.processes
            .iter()
            .for_each(|((node, _), process)| lanes.entry(node).or_default().push(process.lane));
        for node in &self.nodes {
            lanes
                .entry(node)
                .or_insert_with(|| vec![run.lane(node.clone(), None, Some(node.clone()))]);
        }
        for NodeFault {
            mut fault, nodes, ..
        } in self.faults.drain(..)
        {
            fault.lanes = nodes
                .iter()
                .filter_map(|node| lanes.get(node.as_str()))
                .flatten()
                .copied()
                .collect();
            run.fault(fault);
        }
        run.groups(self.nodes.clone());
        run
    }
}
