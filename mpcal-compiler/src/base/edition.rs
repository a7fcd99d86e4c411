//! Editions: the annotation `@edition: 2;` opts a model into changes that would break existing programs.
//!
//! In: the model's file. Out: its edition, and an error for an unknown one. A library has its importer's edition.

use super::diagnostic::{Diagnostic, Diagnostics};
use super::source::{Source, Sources, Span};

const MARKER: &str = "@edition:";

/// The warnings that the group `strict` includes only in edition 2, so that they fail no released build.
const STRICT_SINCE_EDITION_2: &[&str] = &[
    "costly-step",
    "dropped-reply",
    "early-exit",
    "narrowed-request",
    "override-reach",
    "renamed-name",
    "unassigned-variable",
    "unchecked-initial-value",
    "unchecked-member",
];

/// The set of rules by which a model is compiled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Edition {
    /// The edition of a model without the annotation. Its generated types and its `MODEL_HASH` never change.
    #[default]
    First,
    Second,
}

impl Edition {
    /// Returns the edition of the model in `sources`.
    pub(crate) fn of(sources: &Sources) -> Self {
        annotations(sources.model())
            .find_map(|(_, number)| Self::parse(number))
            .unwrap_or_default()
    }

    fn parse(number: &str) -> Option<Self> {
        match number {
            "1" => Some(Self::First),
            "2" => Some(Self::Second),
            _ => None,
        }
    }

    /// Returns `true` if the edition, or the codes and groups in `denied`, make the warning `code` an error.
    pub(crate) fn denies(self, denied: &[String], code: &str) -> bool {
        if self >= Self::Second && code == "contract-violation" {
            return true;
        }

        let is_strict = self >= Self::Second && STRICT_SINCE_EDITION_2.contains(&code);
        denied
            .iter()
            .any(|name| name == code || (is_strict && name == "strict"))
    }
}

/// Reports each unknown edition, and each annotation of the model that contradicts its first.
pub(crate) fn check(sources: &Sources, out: &mut Diagnostics) {
    let chosen = Edition::of(sources);
    for file in sources.files() {
        let is_model = std::ptr::eq(file, sources.model());
        for (span, number) in annotations(file) {
            match Edition::parse(number) {
                None => out.push(
                    Diagnostic::error("edition", span, format!("unknown edition `{number}`"))
                        .because("this compiler knows the editions 1 and 2")
                        .help("write `\\* @edition: 2;`, or update `mpcal-build`"),
                ),
                Some(edition) if is_model && edition != chosen => out.push(
                    Diagnostic::error("edition", span, "the model has two editions")
                        .help("keep only one `@edition`"),
                ),
                Some(_) => {}
            }
        }
    }
}

/// Returns `true` if the annotation that starts with `marker` names the model's edition, or is reported by [`check`].
pub(crate) fn is_in_effect(sources: &Sources, marker: Span) -> bool {
    annotations(sources.file(marker)).any(|(span, number)| {
        span.start == marker.start
            && Edition::parse(number).is_none_or(|edition| edition == Edition::of(sources))
    })
}

/// Returns the span and the value of each annotation that starts a comment of `file`.
fn annotations(file: &Source) -> impl Iterator<Item = (Span, &str)> {
    file.text.match_indices(MARKER).filter_map(|(start, _)| {
        let before = file.text[..start].rsplit('\n').next()?.trim_end();
        let code = before.strip_suffix("\\*").or(before.strip_suffix("(*"))?;
        if code.contains(['`', '"']) || code.contains("\\*") {
            return None;
        }

        let text = file.text[start..]
            .split([';', '\n', '*'])
            .next()?
            .trim_end();
        Some((
            file.span(start..start + text.len()),
            text[MARKER.len()..].trim(),
        ))
    })
}
