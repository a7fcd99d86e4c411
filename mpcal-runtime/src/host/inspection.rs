//! The snapshot of an archetype that a host can request after each step. A simulator checks invariants on it.

use mpcal_values::Value;
use mpcal_values::steps::Access;

/// A snapshot of a running archetype's state, taken between two critical sections. Names are spelled as in the model,
/// and values are dynamically typed, so the snapshot can be examined without the generated Rust types.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The archetype's [name](crate::Archetype::name) in the model.
    pub name: &'static str,
    /// The [process id](crate::Archetype::process), which the model calls `self`.
    pub process: Value,
    /// The [label](crate::Archetype::label) of the critical section that runs next.
    pub label: &'static str,
    /// The archetype's [local variables](crate::Archetype::variables_of), as pairs of name and value.
    pub variables: Vec<(&'static str, Value)>,
    /// The archetype's [`ref` parameters](crate::Archetype::parameters), each with its resource's value if known.
    pub parameters: Vec<(&'static str, Option<Value>)>,
}

/// The effects of a committed step that an [`Inspection`] does not show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepEffects {
    /// The step's reads and writes, in execution order, except those of [plain
    /// variables](crate::MappingMacro::is_variable).
    pub accesses: Vec<Access>,
    /// The log records that the step wrote or depends on, and that may not be on disk yet. If a crash loses one of
    /// them, the step is undone, and none of its output has left the node.
    pub unflushed: Vec<LogPosition>,
}

/// The position of a record in a write-ahead log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogPosition {
    /// The random number that identifies the log. It stays the same when the log is opened again.
    pub log: u64,
    /// The record's log sequence number.
    pub record: u64,
}
