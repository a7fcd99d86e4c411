//! The front end for plain TLA+: from a root module and a TLC configuration to the evaluator's [`Spec`].
//!
//! 1. [`load`] parses the root module and the modules that it needs, which [`bundle`] may find in the same file.
//!    It adds the definitions of [`invariants`] to the root module.
//! 2. [`modules`] resolves each module once, as SANY does, into a [`program::Program`]. It uses [`expr`],
//!    [`mod@reference`] and [`selection`] for expressions, and [`level`] to check their levels.
//! 3. [`overrides`] matches the configuration's `CONSTANTS` with the program's constants and definitions.
//! 4. [`sections`] looks up the formulas that the configuration names, and [`instantiate`] copies the definitions that
//!    they reach, once for each instance.
//! 5. [`name_order`] computes TLC's order of strings.

pub(crate) mod bundle;
mod expr;
mod instantiate;
pub(crate) mod invariants;
mod level;
pub(crate) mod load;
mod modules;
mod name_order;
mod overrides;
mod program;
mod reference;
mod sections;
mod selection;

use mpcal_eval::spec::{Dialect, Spec};

use crate::base::diagnostic::Diagnostics;
use crate::base::source::{Sources, Span};
use crate::front::configuration::Configuration;

/// Resolves the loaded `files`, and applies the configuration, which comes with the span of its start.
///
/// Returns `None` after an error, or if there is no configuration.
pub(crate) fn resolve(
    files: &load::Files,
    sources: &Sources,
    configuration: Option<(&Configuration, Span)>,
    follow_tlc: bool,
    out: &mut Diagnostics,
) -> Option<Spec> {
    let (mut program, root) = modules::resolve(files, sources, out)?;
    let (configuration, start) = configuration.filter(|_| !out.has_errors())?;
    let is_compilable = !follow_tlc && files.extends_algorithm();
    let mut configuration = configuration.clone();
    if is_compilable {
        configuration.add_algorithm_defaults(start);
    }
    let configuration = &configuration;
    let overrides = overrides::find(&mut program, root, configuration, out);
    if out.has_errors() {
        return None;
    }
    let mut spec = sections::build(&program, root, &overrides, configuration, out);
    sections::check_behaviour(&spec, configuration, start, follow_tlc, out);
    spec.names = name_order::names(files, configuration);
    spec.dialect = if is_compilable {
        Dialect::Rust
    } else {
        Dialect::Tlc
    };
    Some(spec).filter(|_| !out.has_errors())
}
