//! The methods of [`Program`] through which the checker supplies and exports traces.

use std::sync::Weak;

use mpcal_values::Value;

use super::Program;
use crate::binary;
use crate::history::History;

#[doc(hidden)]
impl Program {
    /// Sets the source of `Trace` and `TLCGet("action")`.
    pub fn set_history(&self, history: Weak<dyn History>) {
        *self.prototype.run.history.lock() = Some(history);
    }

    /// Sets the value of `CounterExample`, or the reason why it has none.
    pub fn set_counterexample(&self, counterexample: Option<Result<Value, String>>) {
        *self.prototype.run.counterexample.lock() = counterexample;
    }

    /// Returns `value` in TLC's binary format, compressed.
    ///
    /// # Errors
    /// Fails if a number is too large for the format.
    pub fn serialize(&self, value: &Value) -> Result<Vec<u8>, String> {
        binary::encode(value, &mut self.prototype.run.model_values.lock(), true)
    }
}
