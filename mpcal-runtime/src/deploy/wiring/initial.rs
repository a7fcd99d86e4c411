//! The initial values that a node evaluates, and the state of the mapping macros that it runs in memory.

use super::{Mode, NodeWiring, ProcessWiring, Wiring};
use crate::deploy::error::{list, Error, Result};
use crate::deploy::plan::Claim;
use crate::value::{Eval, EvalError};

/// Evaluates the initial value of `variable`. An error names the variable and its model.
pub fn initial_value<T>(
    model: &str,
    variable: &str,
    evaluate: impl FnOnce() -> Eval<T>,
) -> Eval<T> {
    evaluate().map_err(|cause| {
        EvalError(format!(
            "the initial value of `{variable}` in the model `{model}`: {cause}"
        ))
    })
}

impl NodeWiring<'_> {
    /// Returns the result of `evaluate` if the mapping macros run in memory. Otherwise evaluates nothing, because the
    /// initial values may depend on checker-only constants.
    pub fn macro_variables<M: Wiring, V>(
        &self,
        evaluate: impl FnOnce() -> Eval<V>,
    ) -> Result<Option<V>> {
        let variables = self.bindings.is_in_memory.then(evaluate).transpose();
        variables.map_err(|cause| match M::PLACEHOLDERS {
            [] => Error::from(cause),
            names => Error::new(format!(
                "cannot evaluate the initial values for `in_memory`: {cause}; they may depend on a checker-only \
                 constant that has no value: assign {} in the model's `.cfg` file",
                list(names)
            )),
        })
    }
}

impl ProcessWiring<'_, '_> {
    /// Records that the process reads or writes the mirror `name`. A mirror is in the memory of one node.
    pub fn use_mirror(&mut self, name: &'static str, is_written: bool) {
        if let (Mode::Survey(plan), true) = (&mut self.node.mode, self.node.bindings.is_in_memory) {
            plan.claims.entry(name).or_default().push(Claim {
                process: self.position,
                key: None,
                is_written,
            });
        }
    }
}
