//! The errors for a module that is not the model from which the recorded program was built.

use std::path::Path;

use mpcal_check::trace::Recording;
use mpcal_compiler::{Compilation, Source, has_plain_algorithm, mentions_mpcal_block};

use crate::Config;
use crate::cli::{Exit, MessageFormat, report};

const HELP: &str = "pass the model that the program was built from";

/// Fails if the module in `file` has no model of its own. The help names the model that it extends, if there is one.
pub(super) fn require_model(
    file: &Path,
    config: &Config,
    format: MessageFormat,
) -> Result<(), Exit> {
    let unreadable = |error| report::file_error(format, &error);
    let has_model = |source: &Source| mentions_mpcal_block(source) || has_plain_algorithm(source);
    // A pipe can be read only once, which is left to the caller.
    if !file.is_file() || has_model(&config.source(file).map_err(unreadable)?) {
        return Ok(());
    }

    let extended = config.clone().may_extend(true).compilation(file);
    let extended = extended.map_err(unreadable)?;
    let model = extended.sources().model();
    let help = if mentions_mpcal_block(model) {
        format!(
            "pass the module that contains the model, here `{}`",
            model.path
        )
    } else {
        HELP.to_owned()
    };

    let message = "this module contains no model to match the logs against";
    report::error(format, Some(file), message, Some(&help));
    Err(Exit::Failure)
}

/// Fails if `recording` has a process of an archetype that the model of `compilation` lacks.
pub(super) fn require_archetypes(
    file: &Path,
    compilation: &Compilation,
    recording: &Recording,
    format: MessageFormat,
) -> Result<(), Exit> {
    let Some(checkable) = compilation.checkable_model() else {
        return Ok(());
    };
    let archetypes = &checkable.model.archetypes;
    let (known, unknown): (Vec<_>, Vec<_>) = recording
        .processes
        .iter()
        .map(|process| process.archetype.as_str())
        .partition(|name| archetypes.iter().any(|archetype| *archetype.name == **name));
    let Some(name) = unknown.first() else {
        return Ok(());
    };

    let help = if known.is_empty() {
        HELP.to_owned()
    } else {
        format!("{HELP}, or `--without {name}` if the program runs several models")
    };
    let message = format!("the logs name the archetype `{name}`, which this model lacks");
    report::error(format, Some(file), &message, Some(&help));
    Err(Exit::Failure)
}
