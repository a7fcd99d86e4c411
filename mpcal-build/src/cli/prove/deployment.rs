//! The differences between a model and its nodes, which limit a proof as they limit a search.
//!
//! In: a module that has or extends an MPCal model. Out: the warnings and assumptions that `verify` has for it.

use std::path::Path;

use mpcal_compiler::diagnostic::{Diagnostic, Severity};
use mpcal_compiler::{Compilation, with_stack};
use mpcal_exec::SpecCompilation;

use crate::Config;
use crate::cli::route::refuse_unchecked_instants;
use crate::cli::verify::proof_assumptions;
use crate::cli::{Exit, MessageFormat, report};

#[derive(Default)]
pub(super) struct Deployment {
    /// The warnings, whose positions are not those of the proof's compilation.
    pub(super) warnings: Vec<Diagnostic>,
    pub(super) assumptions: Vec<String>,
}

impl Deployment {
    /// Prints the warnings about the model behind `spec`, and fails if one of them is denied. `invariants` are those
    /// that the command line names.
    pub(super) fn check(
        file: &Path,
        spec: &SpecCompilation,
        invariants: &[String],
        config: &Config,
        format: MessageFormat,
    ) -> Result<Self, Exit> {
        if !spec.has_mpcal_block() || spec.has_errors() {
            return Ok(Self::default());
        }

        let mut config = config.clone();
        config.scenario.crashes = Some(spec.crash_count()).filter(|count| *count > 0);
        let model = config
            .compilation(file)
            .map_err(|error| report::file_error(format, &error))?;

        // Any other error, such as a constant without a value, only keeps the archetypes from being run.
        let essential = mpcal_exec::verdict_warnings(&model);
        let mut warnings = model.diagnostics();
        warnings.retain(|found| {
            found.severity != Severity::Error
                || found.code.is_among(&config.deny)
                || essential.iter().any(|other| other.code == found.code)
        });

        report::show(model.sources(), &warnings, format);
        if warnings
            .iter()
            .any(|found| found.severity == Severity::Error)
        {
            return Err(Exit::Failure);
        }

        refuse_instant_uses(file, spec, &model, invariants, &config, format)?;

        let mut assumptions = spec.configured_assumptions().to_vec();
        assumptions.extend(with_stack(|| proof_assumptions(&model, spec.crash_count())));
        assumptions.extend(with_stack(|| model.unchecked_disks()));
        Ok(Self {
            warnings,
            assumptions,
        })
    }
}

/// Fails if a lemma depends on the clock, because its proof would hold only for the checker's constant.
fn refuse_instant_uses(
    file: &Path,
    spec: &SpecCompilation,
    model: &Compilation,
    invariants: &[String],
    config: &Config,
    format: MessageFormat,
) -> Result<(), Exit> {
    // A file without a block of its own adds lemmas to the model that it extends.
    let extended;
    let model = if model.model().is_some() {
        model
    } else {
        let compilation = config.clone().may_extend(true).compilation(file);
        extended = compilation.map_err(|error| report::file_error(format, &error))?;
        &extended
    };

    refuse_unchecked_instants(file, spec, model, format)?;
    let errors = model.instant_uses(invariants);
    if errors.is_empty() {
        return Ok(());
    }
    report::show(model.sources(), &errors, format);
    Err(Exit::Failure)
}
