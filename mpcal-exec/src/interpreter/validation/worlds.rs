//! The worlds of `Effect` in a real run, which shows no call landing.
//!
//! A world therefore has no known value, and a call may have any result.

use mpcal_values::Value;

use super::crashes::entries_at;
use crate::interpreter::predicate::Predicate;
use crate::interpreter::program::{Process, Program};

impl Program {
    /// Returns the indices of the worlds among the global variables, in ascending order.
    #[doc(hidden)]
    #[must_use]
    pub fn world_globals(&self) -> Vec<usize> {
        let worlds = self.model.worlds();
        let mut indices: Vec<_> = worlds.filter_map(|id| self.global_index(id)).collect();
        indices.sort_unstable();
        indices.dedup();
        indices
    }

    /// Returns `true` if `process` has a parameter that is mapped via `Effect`.
    #[doc(hidden)]
    #[must_use]
    pub fn has_effect(&self, process: &Process) -> bool {
        let mut mappings = self.model.processes[process.declaration]
            .mappings
            .iter()
            .flatten();
        mappings.any(|id| self.model.world_of(*id).is_some())
    }

    /// Returns `true` if some evaluation of `predicate` may read a world.
    #[doc(hidden)]
    #[must_use]
    pub fn may_read_world(&self, predicate: &Predicate) -> bool {
        let worlds = self.world_globals();
        let mut variables = predicate.variables.iter();
        variables.any(|variable| {
            predicate
                .code
                .global_of(*variable)
                .is_some_and(|at| worlds.contains(&at))
        })
    }
}

/// Returns `true` if `result` has the form `[status |-> "ok", value |-> v]`.
pub(super) fn is_success(result: &Value) -> bool {
    result.field("value").is_ok_and(|value| {
        *result
            == Value::record([
                ("status", Value::Str("ok".into())),
                ("value", value.clone()),
            ])
    })
}

/// Returns the function at these `indices` of `whole`, without the call of `caller`.
pub(super) fn without_call(whole: &Value, indices: &[Value], caller: &Value) -> Value {
    let mut calls = entries_at(whole, indices);
    calls.remove(caller);
    Value::function(calls)
}
