//! The declaration of variables that the compiler adds to a model.

use super::{Expr, Initial, Model, Variable, VariableId, VariableKind};
use crate::base::source::Span;
use crate::base::symbol::Symbol;

impl Model {
    /// Declares a variable that is not durable, and returns its id.
    pub(crate) fn new_variable(
        &mut self,
        name: Symbol,
        span: Span,
        kind: VariableKind,
        initial: Initial,
    ) -> VariableId {
        self.variables.push(Variable {
            name,
            span,
            kind,
            initial,
            is_durable: false,
        });
        VariableId(self.variables.len() as u32 - 1)
    }

    /// Declares a global variable with the initial value `value`, after all other globals.
    pub(crate) fn new_global(&mut self, name: Symbol, span: Span, value: Expr) -> VariableId {
        let id = self.new_variable(name, span, VariableKind::Global, Initial::Value(value));
        self.globals.push(id);
        id
    }
}
