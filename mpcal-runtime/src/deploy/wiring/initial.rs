//! The initial values that a node evaluates, and the state of the mapping macros that it runs in memory.

use super::{Mode, NodeWiring, ProcessWiring, Start, Wiring};
use crate::deploy::choices::{ChoiceId, Elements};
use crate::deploy::error::{Error, Result, list};
use crate::deploy::plan::Claim;
use crate::exec::initial::InitialChoice;
use crate::value::{Data, Eval, EvalError, Set, Value};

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
        variables.map_err(|cause| macro_failure(cause, M::PLACEHOLDERS))
    }

    /// Returns the [macro variables](Self::macro_variables) of a model in which some are declared as `x \in S`.
    pub fn chosen_macro_variables<M: Wiring, V>(
        &mut self,
        evaluate: impl FnOnce(&mut Self) -> Eval<V>,
    ) -> Result<Option<V>> {
        if !self.bindings.is_in_memory {
            return Ok(None);
        }
        evaluate(self)
            .map(Some)
            .map_err(|cause| macro_failure(cause, M::PLACEHOLDERS))
    }

    /// Makes a choice in a survey, and otherwise returns the survey's.
    fn choice(&mut self, id: ChoiceId, set: &dyn Elements) -> Eval<Value> {
        match &mut self.mode {
            Mode::Survey(plan) => plan
                .choose(id, set, &self.bindings.setters)
                .map_err(|fault| {
                    let error = EvalError(fault.message.clone());
                    plan.choices.rejection = Some(fault);
                    error
                }),
            Mode::Start(Start { core, .. }) => {
                let value = core.plan.choices.recall(id, core.shard == 0);
                Ok(value.expect("the survey has run the same wiring"))
            }
        }
    }
}

/// Explains why the variables of the mapping macros have no initial values.
fn macro_failure(cause: EvalError, placeholders: &[&str]) -> Error {
    match placeholders {
        [] => Error::from(cause),
        names => Error::new(format!(
            "cannot evaluate the initial values for `in_memory`: {cause}; they may depend on a checker-only \
             constant that has no value: assign {} in the model's `.cfg` file",
            list(names)
        )),
    }
}

impl InitialChoice for NodeWiring<'_> {
    fn choose<T: Data>(&mut self, variable: &'static str, set: &Set<T>) -> Eval<T> {
        T::from_value(&self.choice((None, variable), set)?)
    }
}

impl InitialChoice for ProcessWiring<'_, '_> {
    fn choose<T: Data>(&mut self, variable: &'static str, set: &Set<T>) -> Eval<T> {
        T::from_value(&self.node.choice((Some(self.position), variable), set)?)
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
