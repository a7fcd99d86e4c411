//! [`History`], through which a search tells the evaluator how it has reached the current state.

use mpcal_values::Value;

/// The source of `Trace` and `TLCGet("action")`. A level is that of the current state or of its selected successor.
#[doc(hidden)]
pub trait History: Send + Sync {
    /// Returns the states before the one at `level` as records, or `None` if they are unknown.
    fn states_before(&self, level: u32) -> Option<Vec<Value>>;

    /// Returns the record of the action that has led to the state at `level`, or `None` if it is unknown.
    fn action(&self, level: u32) -> Option<Value>;
}
