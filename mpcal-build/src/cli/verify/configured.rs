//! The assumptions that a configuration makes by replacing the behaviour of a model's translation.
//!
//! In: the subject of a passing search. Out: a sentence for each such entry, which is the same on either route.

use std::path::Path;

use crate::Config;
use crate::cli::route::{self, Subject};

/// The assumption of a model that only the fast path can check, and that so has no translation to compare with.
const UNCOMPARED: &str = "the configuration's own specification or view hides no run";

/// Returns the assumptions of `subject`, which was loaded from `file`.
pub(super) fn assumptions(subject: &Subject, file: &Path, config: &Config) -> Vec<String> {
    if let Some(spec) = &subject.spec {
        return spec.configured_assumptions().to_vec();
    }

    // The translation takes a while to compile, and most configurations name only its own formulas.
    let model = subject.model.as_ref();
    if !model.is_some_and(|model| model.may_replace_behaviour()) {
        return Vec::new();
    }

    let translation = config.source(file).ok().map(|source| {
        let configuration = config.configuration_of(file).ok().flatten();
        let configuration = configuration.or_else(|| route::bundled_configuration(&source));
        route::compile_checkable(&source, configuration.as_ref(), config)
    });
    match translation.filter(|spec| !spec.has_errors()) {
        Some(spec) => spec.configured_assumptions().to_vec(),
        None => vec![UNCOMPARED.to_owned()],
    }
}
