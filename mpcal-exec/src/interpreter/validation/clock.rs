//! The readings of `Now` in trace validation and in simulations.
//!
//! The macro yields a constant, which stands for every instant because a model cannot inspect one. A replay takes the
//! node's reading instead, so that the values which the step computes from it equal the logged ones.

use mpcal_compiler::ir::resolved::MappingMacroId;
use mpcal_values::Value;

use crate::interpreter::program::Program;

impl Program {
    /// Returns `true` if `mapping` is a clock, and a node can read `value` from it.
    pub(crate) fn is_clock_reading(&self, mapping: MappingMacroId, value: &Value) -> bool {
        self.model.is_clock(mapping) && matches!(value, Value::Int(_))
    }
}
