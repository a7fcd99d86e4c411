//! [`Run`], the builder of a document. It interns labels and source ranges, and turns each step's values into a delta.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use mpcal_values::Value;

use crate::delta::diff;
use crate::document::{
    Access, Branch, Choice, Document, Fault, Label, LabelId, Lane, LaneId, Live, Origin, Outcome,
    OutcomeKind, SourceId, SourceRecord, SpanId, Step, StepKind, StepRecord, Variable, VariableId,
};
use crate::messages::Ledger;
use crate::value::{Json, place};

/// A run under construction. See the [crate documentation](crate) for an example.
pub struct Run {
    document: Document,
    span_ids: HashMap<[usize; 5], SpanId>,
    label_ids: HashMap<(String, Option<SpanId>), LabelId>,
    /// The ids of the global variables, and of each lane's variables, by name.
    variable_ids: HashMap<Option<LaneId>, HashMap<String, VariableId>>,
    /// The value of each variable after the last step.
    values: Vec<Option<Value>>,
    ledger: Ledger,
    /// The names of the groups, in the order in which the page shows them.
    groups: Vec<String>,
    /// The absolute paths that the document must not reveal.
    private_paths: BTreeSet<String>,
}

impl Run {
    /// Creates a run without steps.
    #[must_use]
    pub fn new(title: &str, origin: Origin) -> Self {
        let document = Document {
            format: "mpcal-run",
            version: 1,
            title: title.to_owned(),
            origin,
            facts: Vec::new(),
            outcome: Outcome::new(OutcomeKind::Incomplete, ""),
            sources: Vec::new(),
            spans: Vec::new(),
            lanes: Vec::new(),
            labels: Vec::new(),
            variables: Vec::new(),
            steps: Vec::new(),
            messages: Vec::new(),
            faults: Vec::new(),
            live: None,
        };
        Self {
            document,
            span_ids: HashMap::new(),
            label_ids: HashMap::new(),
            variable_ids: HashMap::new(),
            values: Vec::new(),
            ledger: Ledger::default(),
            groups: Vec::new(),
            private_paths: BTreeSet::new(),
        }
    }

    /// Adds a fact about the whole run, such as its seed.
    pub fn fact(&mut self, name: &str, value: impl Into<String>) {
        self.document.facts.push((name.to_owned(), value.into()));
    }

    /// Makes the document name the file at `path` without its directory, if the path is absolute. A page is meant to
    /// be shared, and a directory can reveal a user's name.
    pub fn hide_directory(&mut self, path: &str) {
        if Path::new(path).is_absolute() && !self.private_paths.contains(path) {
            self.private_paths.insert(path.to_owned());
        }
    }

    /// Returns the id of the source file `name`, and [hides its directory](Self::hide_directory). Calls `text` if the
    /// file is new.
    pub fn source(&mut self, name: &str, text: impl FnOnce() -> String) -> SourceId {
        self.hide_directory(name);
        let sources = &mut self.document.sources;
        SourceId(
            sources
                .iter()
                .position(|source| source.name == name)
                .unwrap_or_else(|| {
                    sources.push(SourceRecord {
                        name: name.to_owned(),
                        text: text(),
                    });
                    sources.len() - 1
                }),
        )
    }

    /// Returns the id of a source range. Each position is a line and a column, counted from 1, and `end` is exclusive.
    pub fn span(&mut self, source: SourceId, start: (usize, usize), end: (usize, usize)) -> SpanId {
        let end = end.max(start);
        let spans = &mut self.document.spans;
        *self
            .span_ids
            .entry([source.0, start.0, start.1, end.0, end.1])
            .or_insert_with_key(|span| {
                spans.push(*span);
                SpanId(spans.len() - 1)
            })
    }

    /// Sets the order of the groups of lanes. Without it, lanes appear in the order in which they are added.
    pub fn groups(&mut self, names: Vec<String>) {
        self.groups = names;
    }

    /// Adds a process. `id` is its `self`, and `group` is the node on which it runs.
    pub fn lane(&mut self, name: String, id: Option<Value>, group: Option<String>) -> LaneId {
        let lane = LaneId(self.document.lanes.len());
        self.ledger.add_process(lane, id.clone());
        self.document.lanes.push(Lane { name, group, id });
        lane
    }

    /// Returns the id of a label or action. `span` is its critical section or definition.
    pub fn label(&mut self, name: &str, span: Option<SpanId>) -> LabelId {
        let labels = &mut self.document.labels;
        *self
            .label_ids
            .entry((name.to_owned(), span))
            .or_insert_with(|| {
                labels.push(Label {
                    name: name.to_owned(),
                    span,
                });
                LabelId(labels.len() - 1)
            })
    }

    /// Returns the id of a variable of the process `lane`, or of a global variable.
    pub fn variable(&mut self, name: &str, lane: Option<LaneId>) -> VariableId {
        let ids = self.variable_ids.entry(lane).or_default();
        if let Some(id) = ids.get(name) {
            return *id;
        }
        let id = VariableId(self.values.len());
        ids.insert(name.to_owned(), id);
        self.values.push(None);
        self.document.variables.push(Variable {
            name: name.to_owned(),
            lane,
            initial: None,
        });
        id
    }

    /// Declares that the global `variable` is a standard link, whose inboxes have `index_count` indices. Call it before
    /// the first step.
    ///
    /// `late` is the variable that holds the messages whose sender has lost its disk, and that may still arrive.
    pub fn link(&mut self, variable: VariableId, index_count: usize, late: Option<VariableId>) {
        let name = &self.document.variables[variable.0].name;
        self.ledger.links.add(variable, name, index_count, late);
        self.ignore(variable);
    }

    /// Declares that `lane` reads the inboxes of `link` whose indices start with `indices`. Does nothing unless `link` is a
    /// [standard link](Self::link).
    pub fn inbox(&mut self, link: VariableId, indices: Vec<Value>, lane: LaneId) {
        self.ledger.links.add_reader(link, indices, lane);
    }

    /// Infers no messages from the changes to `variable`.
    pub fn ignore(&mut self, variable: VariableId) {
        self.ledger.ignored.insert(variable);
    }

    /// Returns the index of the last step, or `None` if the run is empty.
    #[must_use]
    pub fn last(&self) -> Option<usize> {
        self.document.steps.len().checked_sub(1)
    }

    /// Appends a step, and returns its index. The first step is the initial state.
    pub fn push(&mut self, mut step: Step) -> usize {
        let index = self.document.steps.len();
        if matches!(self.document.origin, Origin::Trace | Origin::Simulation) {
            self.ledger.follow_accesses(index, &step);
        } else {
            self.ledger
                .follow_states(index, &step, &self.document.variables, &self.values);
        }

        if index == 0 {
            step.kind = Some(StepKind::Initial);
            for (variable, value) in step.values.drain(..) {
                self.document.variables[variable.0].initial = Some(Json(value.clone()));
                self.values[variable.0] = Some(value);
            }
        }
        self.document.steps.push(self.record(&step));
        step.values
            .into_iter()
            .for_each(|(variable, value)| self.values[variable.0] = Some(value));
        index
    }

    /// Describes a step that could come next, without taking it.
    #[must_use]
    pub fn choice(&self, step: &Step) -> Choice {
        Choice(self.record(step))
    }

    fn record(&self, step: &Step) -> StepRecord {
        let mut changes = Vec::new();
        for (variable, value) in &step.values {
            diff(
                variable.0,
                self.values[variable.0].as_ref(),
                value,
                &mut changes,
            );
        }
        let access = |access: &Access| {
            let kind = if access.is_write { "write" } else { "read" };
            (
                kind,
                place(&access.parameter, &access.indices),
                Json(access.value.clone()),
            )
        };
        StepRecord {
            kind: step.kind,
            lane: step.lane,
            label: step.label,
            text: step.text.clone(),
            time: step.time,
            span: step.span,
            branches: step.branches.clone(),
            // The changes already show a write to a plain variable.
            accesses: step
                .accesses
                .iter()
                .filter(|access| access.is_mapped || access.effect.is_none())
                .map(access)
                .collect(),
            changes,
        }
    }

    /// Sets the branches of the step with the index `step`, if they are found only after it was pushed.
    pub fn set_branches(&mut self, step: usize, branches: Vec<Branch>) {
        if let Some(step) = self.document.steps.get_mut(step) {
            step.branches = branches;
        }
    }

    /// Adds a fault.
    pub fn fault(&mut self, fault: Fault) {
        self.document.faults.push(fault);
    }

    /// Makes the page interactive.
    pub fn live(&mut self, live: Live) {
        self.document.live = Some(live);
    }

    /// Finds the messages, and returns the document. The last step is selected, unless `outcome` names another.
    #[must_use]
    pub fn finish(mut self, mut outcome: Outcome) -> Document {
        outcome.step = outcome.step.or(self.last());
        self.document.outcome = outcome;
        self.document.messages = self.ledger.messages();
        if !self.groups.is_empty() {
            sort_lanes(&mut self.document, &self.groups);
        }
        self.private_paths
            .iter()
            .for_each(|path| remove_directory(&mut self.document, path));
        self.document
    }
}

/// Replaces `path` with its file name wherever the document describes the run. The model's text and values are kept.
fn remove_directory(document: &mut Document, path: &str) {
    let Document {
        title,
        facts,
        outcome,
        sources,
        steps,
        ..
    } = document;
    let name = Path::new(path)
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    let texts = [title, &mut outcome.summary]
        .into_iter()
        .chain(&mut outcome.details);
    let texts = texts
        .chain(facts.iter_mut().map(|(_, text)| text))
        .chain(sources.iter_mut().map(|source| &mut source.name));
    for text in texts
        .chain(steps.iter_mut().filter_map(|step| step.text.as_mut()))
        .filter(|text| text.contains(path))
    {
        *text = text.replace(path, &name);
    }
}

/// Sorts the lanes by their positions in `groups`, and updates each reference to a lane.
fn sort_lanes(document: &mut Document, groups: &[String]) {
    let mut lanes: Vec<_> = std::mem::take(&mut document.lanes)
        .into_iter()
        .enumerate()
        .collect();
    lanes.sort_by_cached_key(|(_, lane)| {
        (
            groups
                .iter()
                .position(|group| Some(group) == lane.group.as_ref()),
            lane.id.clone(),
            lane.name.clone(),
        )
    });
    let mut moved = vec![LaneId(0); lanes.len()];
    lanes
        .iter()
        .enumerate()
        .for_each(|(new, (old, _))| moved[*old] = LaneId(new));
    document.lanes = lanes.into_iter().map(|(_, lane)| lane).collect();
    let choices = document
        .live
        .iter_mut()
        .flat_map(|live| &mut live.choices)
        .map(|choice| &mut choice.0);
    let steps = document
        .steps
        .iter_mut()
        .chain(choices)
        .map(|step| &mut step.lane);
    let variables = document
        .variables
        .iter_mut()
        .map(|variable| &mut variable.lane);
    let messages = document
        .messages
        .iter_mut()
        .flat_map(|message| [&mut message.from, &mut message.to]);
    let faults = document
        .faults
        .iter_mut()
        .flat_map(|fault| &mut fault.lanes);
    steps
        .chain(variables)
        .chain(messages)
        .flatten()
        .chain(faults)
        .for_each(|lane| *lane = moved[lane.0]);
}
