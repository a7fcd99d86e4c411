//! The parts of a run document. Their serialized form is the format that `mpcal-view/README.md` specifies.

use mpcal_values::Value;
use serde::Serialize;

use crate::delta::Change;
use crate::value::{Json, entries};

macro_rules! ids {
    ($($name:ident: $table:literal,)*) => {$(
        #[doc = concat!("An index into the ", $table, " of a run.")]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
        pub struct $name(pub(crate) usize);
    )*};
}

ids! {
    SourceId: "source files",
    SpanId: "source ranges",
    LaneId: "processes",
    LabelId: "labels",
    VariableId: "variables",
}

/// The tool that produced a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Origin {
    /// The model checker.
    Verify,
    /// The interactive stepper in the terminal.
    Walk,
    /// The interactive stepper in the browser.
    Explore,
    /// TLC.
    Tlc,
    /// A step log. Messages are inferred from reads and writes, and not from states.
    Trace,
    /// The simulator. Messages are inferred as for a step log.
    Simulation,
    /// The prover. The first state need not be an initial state.
    Prove,
}

/// The kind of a step that is not an ordinary step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum StepKind {
    /// The initial state, which is the first step of every run.
    Initial,
    /// A step whose assertion or evaluation failed.
    Failed,
    /// A logged step that the model cannot take.
    Rejected,
    /// A logged step after a rejected one.
    Unchecked,
    /// An event of the simulator.
    Note,
}

/// A step, as the caller describes it to a [`Run`](crate::Run).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Step {
    /// The kind of the step, or `None` for an ordinary step.
    pub kind: Option<StepKind>,
    /// The process that takes the step.
    pub lane: Option<LaneId>,
    /// The critical section or action.
    pub label: Option<LabelId>,
    /// The text of a note, or the reason for a failure or rejection.
    pub text: Option<String>,
    /// The time since the start of the run, in seconds.
    pub time: Option<f64>,
    /// The statement that failed or blocked.
    pub span: Option<SpanId>,
    /// The branches that the step took, in execution order.
    pub branches: Vec<Branch>,
    /// The reads and writes, in execution order.
    pub accesses: Vec<Access>,
    /// The elements that a `with` or a guard has chosen. Choosing a message receives it, even if it stays in its set.
    pub chosen: Vec<Value>,
    /// The steps whose messages this step is known to receive. They tell equal messages in a step log apart.
    pub senders: Vec<usize>,
    /// The values of variables after the step. A variable that is not listed keeps its value.
    pub values: Vec<(VariableId, Value)>,
    /// `true` if the process crashes in this step, so that the messages that disappear are lost.
    pub is_crash: bool,
    /// The processes of the node that takes the step as a whole, as in a crash. It is empty for the step of a process.
    pub node: Vec<LaneId>,
}

/// A branch that a step has taken.
#[derive(Clone, Debug, Serialize)]
pub struct Branch {
    span: SpanId,
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    condition: Option<SpanId>,
}

impl Branch {
    /// Creates a branch with the description `text`. `span` is the arm or the set that was chosen, and `condition` is
    /// the expression that has selected the arm, if there is one.
    #[must_use]
    pub fn new(span: SpanId, text: String, condition: Option<SpanId>) -> Self {
        Self {
            span,
            text,
            condition,
        }
    }
}

/// The meaning of the values that an [`Access`] reads and writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Protocol {
    /// The values may be messages, which is inferred from the run.
    #[default]
    Unknown,
    /// Each value is one message, and the indices select an inbox.
    Link,
    /// A written value is a function from inboxes to messages.
    Broadcast,
    /// A written value is a sequence of messages for the inbox at the indices.
    Batch,
    /// The values come from or go to something other than a process, such as a client or a timer.
    External,
}

/// A read or write of a `ref` parameter.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Access {
    /// `true` for a write.
    pub is_write: bool,
    /// The name of the parameter.
    pub parameter: String,
    /// The indices, such as `i` in `network[i]`.
    pub indices: Vec<Value>,
    /// The value that was read or written.
    pub value: Value,
    /// `false` for an access to a plain variable, whose value is not a message. Default: `true`.
    pub is_mapped: bool,
    /// The global variable behind the parameter, and its value right after this access.
    pub effect: Option<(VariableId, Value)>,
    /// The meaning of the value.
    pub protocol: Protocol,
    /// The source text of the access.
    pub span: Option<SpanId>,
}

impl Access {
    /// Creates an access through a mapping macro or a resource, with an unknown effect.
    #[must_use]
    pub fn new(is_write: bool, parameter: &str, indices: Vec<Value>, value: Value) -> Self {
        Self {
            is_write,
            parameter: parameter.to_owned(),
            indices,
            value,
            is_mapped: true,
            effect: None,
            protocol: Protocol::Unknown,
            span: None,
        }
    }

    /// Returns the indices of each inbox that this access sends to, with its messages. Returns `None` unless this is a
    /// write to a standard link.
    pub(crate) fn posted(&self) -> Option<Vec<(Vec<Value>, Vec<&Value>)>> {
        let parts = || entries(&self.value).into_iter();
        let messages = match self.protocol {
            _ if !self.is_write => return None,
            Protocol::Unknown | Protocol::External => return None,
            Protocol::Broadcast => {
                return Some(parts().map(|(to, it)| (vec![to], vec![it])).collect());
            }
            Protocol::Link => vec![&self.value],
            Protocol::Batch => parts().map(|(_, message)| message).collect(),
        };
        Some(vec![(self.indices.clone(), messages)])
    }

    /// Converts an access of a step log. Returns `None` if its value was not recorded.
    #[must_use]
    pub fn logged(access: &mpcal_values::steps::Access) -> Option<Self> {
        let indices = match &access.index {
            Value::Seq(none) if none.is_empty() => Vec::new(),
            index => vec![index.clone()],
        };
        Some(Self::new(
            access.is_write,
            &access.parameter,
            indices,
            access.value.clone()?,
        ))
    }
}

/// The kind of a [`Fault`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum FaultKind {
    /// The processes are down.
    Crash,
    /// The processes are cut off from others.
    Partition,
    /// The processes are suspended.
    Pause,
    /// Any other fault, such as a slow disk.
    Other,
}

/// A fault that affects some processes during a range of steps.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Fault {
    /// The kind of the fault.
    pub kind: FaultKind,
    /// A description for the reader.
    pub text: String,
    /// The affected processes.
    pub lanes: Vec<LaneId>,
    /// The step at which the fault begins.
    pub start: usize,
    /// The step at which the fault ends, or `None` if it lasts to the end of the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end: Option<usize>,
}

impl Fault {
    /// Creates a fault that affects no process yet, and never ends.
    #[must_use]
    pub fn new(kind: FaultKind, text: impl Into<String>, start: usize) -> Self {
        Self {
            kind,
            text: text.into(),
            lanes: Vec::new(),
            start,
            end: None,
        }
    }
}

/// The kind of an [`Outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum OutcomeKind {
    /// No error was found.
    Ok,
    /// The check stopped before it had a result.
    Incomplete,
    /// The last state violates an invariant.
    Invariant,
    /// The last step violates an action property.
    Property,
    /// An assertion failed.
    Assertion,
    /// An expression could not be evaluated.
    Error,
    /// No step is possible in the last state.
    Deadlock,
    /// The infinite behaviour violates a temporal property.
    Liveness,
    /// The model does not allow a step log.
    Rejected,
    /// A simulation failed.
    Simulation,
}

/// The verdict on a run.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Outcome {
    /// The kind of the verdict.
    pub kind: OutcomeKind,
    /// The verdict in one line.
    pub summary: String,
    /// Further paragraphs of preformatted text.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The step that the page selects first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<usize>,
    /// The violated formula or the failed statement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub span: Option<SpanId>,
    /// The step whose state equals the last state, so that the steps after it repeat forever.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cycle: Option<usize>,
    /// The path from a violated invariant to its innermost false formula.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub explanation: Vec<Reason>,
}

impl Outcome {
    /// Creates an outcome. The first line of `text` is the summary, and any others are the first detail.
    #[must_use]
    pub fn new(kind: OutcomeKind, text: &str) -> Self {
        let (summary, rest) = text.split_once('\n').unwrap_or((text, ""));
        let details = Some(rest.trim_end())
            .filter(|rest| !rest.is_empty())
            .map(str::to_owned)
            .into_iter()
            .collect();
        let summary = summary.to_owned();
        Self {
            kind,
            summary,
            details,
            step: None,
            span: None,
            cycle: None,
            explanation: Vec::new(),
        }
    }
}

/// One formula in the explanation of a violated invariant.
#[derive(Clone, Debug, Serialize)]
pub struct Reason {
    text: String,
    span: SpanId,
    holds: bool,
    bindings: Vec<(String, Json)>,
}

impl Reason {
    /// Creates a reason. `holds` is the value of the formula, and `bindings` has its bound names or operands.
    #[must_use]
    pub fn new(
        text: String,
        span: SpanId,
        holds: bool,
        bindings: impl IntoIterator<Item = (String, Value)>,
    ) -> Self {
        Self {
            text,
            span,
            holds,
            bindings: bindings
                .into_iter()
                .map(|(name, value)| (name, Json(value)))
                .collect(),
        }
    }
}

/// An enabled step in a live document, which [`Run::choice`](crate::Run::choice) creates.
#[derive(Clone, Debug, Serialize)]
pub struct Choice(pub(crate) StepRecord);

/// The part of a document that makes its page interactive.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Live {
    /// A number that changes whenever the document does.
    pub revision: u64,
    /// The enabled steps, or the initial states if the run is empty.
    pub choices: Vec<Choice>,
    /// The number of enabled steps that are not listed.
    pub more_choices: usize,
    /// The errors that keep the saved model from being loaded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diagnostics: Option<String>,
    /// A remark about the latest reload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notice: Option<String>,
}

/// A finished run.
#[derive(Clone, Debug, Serialize)]
pub struct Document {
    pub(crate) format: &'static str,
    pub(crate) version: u32,
    pub(crate) title: String,
    pub(crate) origin: Origin,
    pub(crate) facts: Vec<(String, String)>,
    pub(crate) outcome: Outcome,
    pub(crate) sources: Vec<SourceRecord>,
    pub(crate) spans: Vec<[usize; 5]>,
    pub(crate) lanes: Vec<Lane>,
    pub(crate) labels: Vec<Label>,
    pub(crate) variables: Vec<Variable>,
    pub(crate) steps: Vec<StepRecord>,
    pub(crate) messages: Vec<Message>,
    pub(crate) faults: Vec<Fault>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) live: Option<Live>,
}

impl Document {
    /// Returns the document as JSON.
    #[must_use]
    pub fn json(&self) -> String {
        serde_json::to_string(self).expect("every key of a document is a string")
    }
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct SourceRecord {
    pub(crate) name: String,
    pub(crate) text: String,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Lane {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) group: Option<String>,
    /// The process's `self`, by which messages address it.
    #[serde(skip)]
    pub(crate) id: Option<Value>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Label {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) span: Option<SpanId>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Variable {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lane: Option<LaneId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) initial: Option<Json>,
}

/// A step as the document stores it: with changes instead of values.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct StepRecord {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) kind: Option<StepKind>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lane: Option<LaneId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) label: Option<LabelId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) time: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) span: Option<SpanId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) branches: Vec<Branch>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) accesses: Vec<(&'static str, String, Json)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) changes: Vec<Change>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Message {
    pub(crate) label: String,
    pub(crate) value: Json,
    pub(crate) channel: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<LaneId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sent: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) send_span: Option<SpanId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) to: Option<LaneId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) received: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) receive_span: Option<SpanId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lost: Option<usize>,
}
