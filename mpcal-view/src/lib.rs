//! Self-contained HTML pages that show a run of a model: a counterexample, a step log or a failed simulation.
//!
//! A [`Run`] collects processes, variables and steps. [`Run::finish`] finds the messages between the processes and
//! returns the [`Document`], which is the JSON that the page renders.
//!
//! # Examples
//!
//! ```
//! use mpcal_values::Value;
//! use mpcal_view::{Origin, Outcome, OutcomeKind, Run, Step};
//!
//! let mut run = Run::new("clock.tla", Origin::Verify);
//! let hour = run.variable("hour", None);
//! for value in 0..3 {
//!     let mut step = Step::default();
//!     step.label = (value > 0).then(|| run.label("Tick", None));
//!     step.values.push((hour, Value::Int(value)));
//!     run.push(step);
//! }
//! let document = run.finish(Outcome::new(OutcomeKind::Invariant, "invariant Early is violated"));
//! assert!(document.json().contains(r#""changes":[[0,[],2]]"#));
//! assert!(document.html().starts_with("<!doctype html>"));
//! ```

#![warn(unnameable_types, unreachable_pub)]

mod delta;
mod document;
mod html;
mod messages;
mod run;
mod value;

pub use self::document::{
    Access, Branch, Choice, Document, Fault, FaultKind, LabelId, LaneId, Live, Origin, Outcome,
    OutcomeKind, Protocol, Reason, SourceId, SpanId, Step, StepKind, VariableId,
};
pub use self::run::Run;
pub use self::value::{Json, abbreviate};
