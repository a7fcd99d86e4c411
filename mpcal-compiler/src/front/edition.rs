//! The annotation `@edition: 2;`, which selects the [`Edition`] of a model.
//!
//! In: the source files. Out: the model's edition, and an error for an unknown one. A library has its importer's edition.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::edition::Edition;
use crate::base::source::{Sources, Span};
use crate::syntax::annotations::keywords::EDITION;

impl Edition {
    /// Returns the edition of the model in `sources`.
    pub(crate) fn of(sources: &Sources) -> Self {
        let mut annotations = EDITION.find(sources.model());
        let first_known = annotations.find_map(|it| parse(it.argument));
        first_known.unwrap_or_default()
    }
}

fn parse(number: &str) -> Option<Edition> {
    match number {
        "1" => Some(Edition::First),
        "2" => Some(Edition::Second),
        _ => None,
    }
}

/// Reports each unknown edition, and each annotation of the model that contradicts its first.
pub(crate) fn check(sources: &Sources, out: &mut Diagnostics) {
    let chosen = Edition::of(sources);
    for annotation in sources.files().flat_map(|file| EDITION.find(file)) {
        let is_model = std::ptr::eq(annotation.mention.file, sources.model());
        let span = annotation.mention.clause_span();
        let number = annotation.argument;
        match parse(number) {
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

/// Returns the annotations that name the model's edition, in any file.
pub(crate) fn claims(sources: &Sources) -> impl Iterator<Item = Span> + '_ {
    let chosen = Some(Edition::of(sources));
    let annotations = sources.files().flat_map(|file| EDITION.find(file));
    let agreeing = annotations.filter(move |it| parse(it.argument) == chosen);
    agreeing.map(|it| it.mention.span)
}
