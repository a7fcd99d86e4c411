//! The check of a model's `ASSUME` statements, first by the interpreter and then in the TLA+ translation.

use mpcal_compiler::eval::{Fault, Program};
use mpcal_compiler::{Compilation, Sources, Span, with_stack};
use mpcal_eval::spec::{NamedTerm, Spec};
use mpcal_eval::{Options, SetupError};

use crate::engine::context::view::written_span;
use crate::engine::context::{describe_fault, file_and_line};
use crate::engine::excerpt::span;

/// Checks the assumptions of `program`, and returns the file and line of each one that cannot be evaluated.
pub(super) fn check(program: &Program, compilation: &Compilation) -> Result<Vec<String>, String> {
    let sources = compilation.sources();
    let skipped = interpret(program, sources)?;
    if skipped.is_empty() {
        return Ok(Vec::new());
    }

    let values = with_stack(|| evaluate_in_translation(&skipped, compilation));
    let mut unchecked = Vec::new();
    for (at, value) in skipped.into_iter().zip(values) {
        match value {
            Some(true) => {}
            Some(false) => return Err(report(sources, &program.false_assumption(at))),
            None => unchecked.push(file_and_line(sources, at)),
        }
    }
    Ok(unchecked)
}

/// Checks the assumptions that the interpreter supports, and returns the spans of the others.
pub(super) fn interpret(program: &Program, sources: &Sources) -> Result<Vec<Span>, String> {
    program
        .check_assumptions()
        .map_err(|fault| report(sources, &fault))
}

/// Returns the value of each of the `assumptions` in the translation, or `None` for one that has none there.
fn evaluate_in_translation(assumptions: &[Span], compilation: &Compilation) -> Vec<Option<bool>> {
    let translation = compilation.spec_compilation();
    let Some(whole) = translation.spec() else {
        return vec![None; assumptions.len()];
    };
    let mut spec = Spec {
        variables: whole.variables.clone(),
        definitions: whole.definitions.clone(),
        dialect: whole.dialect,
        names: whole.names.clone(),
        ..Spec::default()
    };

    // Each is evaluated alone, so that an error in one does not hide that the next is false.
    let evaluate = |at: &Span| {
        let is_copy = |assumption: &&NamedTerm| {
            let translated = span(assumption.term.location);
            let written = written_span(translated, translation.sources(), compilation.sources());
            at.start < written.end && written.start < at.end
        };
        spec.assumptions = whole.assumptions.iter().filter(is_copy).cloned().collect();

        match mpcal_eval::Program::new(&spec, Options::default()) {
            Ok(_) if !spec.assumptions.is_empty() => Some(true),
            Err(SetupError::FalseAssumption(_)) => Some(false),
            Ok(_) | Err(_) => None,
        }
    };
    assumptions.iter().map(evaluate).collect()
}

fn report(sources: &Sources, fault: &Fault) -> String {
    format!("error: {}", describe_fault(sources, fault))
}
