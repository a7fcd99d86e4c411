//! The search of an [`Interpreted`] model whose nodes crash.
//!
//! Only the TLA+ translation has a crash action, so searches explore that translation, as `verify` does. Simulations
//! and trace validation have crashes of their own, and keep using the archetypes.

use std::sync::atomic::Ordering;

use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::{with_stack, Compilation, Sources, Span};
use mpcal_values::EvalError;

use super::Interpreted;
use crate::engine::specification::{Specification, SpecificationOptions};

/// A model's translation with its crashes.
pub(super) struct Translation {
    pub(super) specification: Specification,
    sources: Sources,
}

impl Translation {
    fn new(compilation: &Compilation) -> Result<Self, String> {
        let translated = compilation.spec_compilation();
        let options = SpecificationOptions {
            finds_vacuity: true,
            ..SpecificationOptions::default()
        };

        let specification = with_stack(|| Specification::new(&translated, options));
        Ok(Self {
            specification: specification.map_err(|error| error.to_string())?,
            sources: translated.sources().clone(),
        })
    }

    /// Returns the warnings of the searches so far, with positions in the `written` files.
    pub(super) fn warnings(&self, written: &Sources) -> Vec<Diagnostic> {
        let mut warnings = self.specification.warnings();
        for warning in &mut warnings {
            let span = self.written_span(warning.primary.span, written);
            warning.primary.span = span.unwrap_or(written.model().span(0..0));
        }
        warnings
    }

    /// Returns the place of `span` in the `written` files, or `None` if only the translation has its text.
    fn written_span(&self, span: Span, written: &Sources) -> Option<Span> {
        let (translated, span) = self.sources.origin(span);
        let file = written.files().find(|file| file.path == translated.path)?;
        let range = translated.range(span);

        // Text before the translation keeps its distance from the file's start, and text after it from the file's end.
        let shifted = (range.start + file.text.len()).saturating_sub(translated.text.len());
        [range.start, shifted]
            .into_iter()
            .map(|start| start..start + range.len())
            .find(|bytes| file.text.get(bytes.clone()) == Some(translated.slice(span)))
            .map(|bytes| file.span(bytes))
    }
}

impl Interpreted {
    /// Adds the crashes that `compilation` asks for. A failure waits for the first search, so that it stops no simulation.
    pub(super) fn with_crashes(mut self, compilation: &Compilation) -> Self {
        if compilation.crash_count().is_some_and(|count| count > 0) {
            self.crashes = Some(if self.archetypes().runs_generated_code() {
                Err("generated code has no crashes, so use `Interpreted::new`".to_owned())
            } else {
                Translation::new(compilation).map(Box::new)
            });
        }
        self
    }

    /// Returns the translation, if searches explore it in place of the archetypes.
    pub(super) fn translation(&self) -> Option<&Translation> {
        self.crashes.as_ref()?.as_deref().ok()
    }

    /// Returns the system for a new search, or `Err` if that search would leave out the model's crashes.
    pub(super) fn searchable(&self) -> Result<&Specification, EvalError> {
        let reason = match &self.crashes {
            Some(Err(reason)) => reason.trim_end(),
            Some(Ok(_)) if self.archetypes().counts_branches.load(Ordering::Relaxed) => {
                "`count_branches` does not support crashes"
            }
            Some(Ok(_)) | None => return Ok(self.specification()),
        };
        Err(EvalError(format!(
            "cannot check the crashes that `@crashes` asks for: {reason}\n\
             help: to check without crashes, call `Config::crashes(0)` or set `Scenario::crashes` to 0"
        )))
    }
}
