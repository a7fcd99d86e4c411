//! The search of an [`Interpreted`] model whose nodes crash, whose links have capacities, whose calls have effects, whose liveness depends on
//! `@fair`, or whose tail calls leave parameters behind.
//!
//! Searches explore such a model's TLA+ translation, as `verify` does. Simulations and trace validation keep using the
//! archetypes.

use mpcal_compiler::{Compilation, with_stack};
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
        let system = Specification::new(&mpcal_exec::SpecCompilation::of(compilation), options);
        Ok(system
            .map_err(|error| error.to_string())?
            .with_model(compilation, true))
    })
}

impl Interpreted {
    /// Adds the scenario of `compilation`. A failure waits for the first search, so that it stops no simulation.
    pub(super) fn with_scenario(mut self, compilation: &Compilation) -> Self {
        let translate = || translation_of(compilation).map(Box::new);
        self.translation = if self.archetypes().runs_generated_code() {
            // A search of generated code tests the compiler, so the model's default does not apply to it.
            let has_crashes = compilation
                .requested_crashes()
                .is_some_and(|count| count > 0);
            let reason = "generated code has no crashes, so use `Interpreted::new`";
            if compilation.has_effects() {
                let message = "generated code has no steps in which the calls of an `Effect` land\n\
                               help: check the model with `Interpreted::new`";
                Some(Err(message.to_owned()))
            } else {
                has_crashes.then(|| Err(crash_error(reason)))
            }
        } else if compilation.has_effects() {
            let explain =
                |reason| format!("only the translation has the steps of `Effect`: {reason}");
            Some(translate().map_err(explain))
        } else if compilation.needs_translation() {
            Some(translate().map_err(|reason| crash_error(&reason)))
        } else if compilation.needs_fair_branches() {
            let explain =
                |reason| format!("only the translation has the fairness of `@fair`: {reason}");
            Some(translate().map_err(explain))
        } else if compilation.leaves_parameters() {
            // The archetypes can stand in for an invalid translation only if no property can see their leftovers.
            let is_observed = self.shared.program.observes_procedures();
            let result = translate().map_err(|reason| {
                format!(
                    "only the translation has the state that a tail call leaves behind: {reason}"
                )
            });
            Some(result).filter(|result| result.is_ok() || is_observed)
        } else {
            None
        };
        self
    }

    /// Returns the translation, if searches explore it in place of the archetypes.
    pub(super) fn translation(&self) -> Option<&Specification> {
        self.translation.as_ref()?.as_deref().ok()
    }

    /// Returns the system for a new search, or `Err` if an assumption has no value or that search needs a translation
    /// that the model lacks.
    pub(super) fn searchable(&self) -> Result<&Specification, EvalError> {
        if let Some(message) = &self.assumption_error {
            return Err(EvalError(message.clone()));
        }
        match &self.translation {
            Some(Err(message)) => Err(EvalError(message.clone())),
            Some(Ok(_)) | None => Ok(self.specification()),
        }
    }
}

fn crash_error(reason: &str) -> String {
    format!(
        "cannot check the model's crashes: {}\n\
         help: to check without crashes, call `Config::crashes(0)` or set `Scenario::crashes` to 0",
        reason.trim_end()
    )
}
