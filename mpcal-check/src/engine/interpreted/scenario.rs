//! The search of an [`Interpreted`] model whose nodes crash, or whose links have capacities.
//!
//! Searches explore such a model's TLA+ translation, as `verify` does. Simulations and trace validation keep using the
//! archetypes.

use mpcal_compiler::{with_stack, Compilation};
use mpcal_values::EvalError;

use super::Interpreted;
use crate::engine::specification::{Specification, SpecificationOptions};

/// Returns the system of a model's translation, whose reports show the model's processes.
pub(crate) fn translation_of(compilation: &Compilation) -> Result<Specification, String> {
    let options = SpecificationOptions {
        finds_vacuity: true,
        ..SpecificationOptions::default()
    };

    with_stack(|| {
        let system = Specification::new(&compilation.spec_compilation(), options);
        Ok(system
            .map_err(|error| error.to_string())?
            .with_model(compilation, true))
    })
}

impl Interpreted {
    /// Adds the scenario of `compilation`. A failure waits for the first search, so that it stops no simulation.
    pub(super) fn with_scenario(mut self, compilation: &Compilation) -> Self {
        if !self.archetypes().runs_generated_code() {
            let is_needed = compilation.needs_translation();
            let translate = || translation_of(compilation).map(Box::new);
            self.translation = match is_needed {
                true => Some(translate()),
                // A block that TLC cannot read has no other meaning than its archetypes.
                false => compilation
                    .leaves_parameters()
                    .then(translate)
                    .filter(Result::is_ok),
            };
        } else if compilation.crash_count().is_some_and(|count| count > 0) {
            let reason = "generated code has no crashes, so use `Interpreted::new`";
            self.translation = Some(Err(reason.to_owned()));
        }
        self
    }

    /// Returns the translation, if searches explore it in place of the archetypes.
    pub(super) fn translation(&self) -> Option<&Specification> {
        self.translation.as_ref()?.as_deref().ok()
    }

    /// Returns the system for a new search, or `Err` if that search would leave out the model's crashes.
    pub(super) fn searchable(&self) -> Result<&Specification, EvalError> {
        let Some(Err(reason)) = &self.translation else {
            return Ok(self.specification());
        };

        Err(EvalError(format!(
            "cannot check the crashes that `@crashes` asks for: {}\n\
             help: to check without crashes, call `Config::crashes(0)` or set `Scenario::crashes` to 0",
            reason.trim_end()
        )))
    }
}
