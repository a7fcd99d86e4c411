//! The annotation `@crashes: N;`, which records the number of node crashes that a model is checked with.
//!
//! In: a model's file or a configuration. Out: the number, and a warning for each malformed or repeated annotation.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Source, Span};
use crate::syntax::annotations::keywords::CRASHES;
use crate::syntax::annotations::mentions;

/// Returns the number in the annotation of `source`, or `None` if it has none.
pub(crate) fn annotated_count(source: &Source, out: &mut Diagnostics) -> Option<u8> {
    let mut count = None;
    for mention in mentions(source).filter(|mention| !mention.is_copy) {
        // A check without the intended crashes would pass silently, so anything like the keyword gets a warning.
        let is_attempt = mention.word.to_ascii_lowercase().starts_with("crash");
        let is_joined = |c: char| c.is_alphanumeric() || "`\"@".contains(c);
        if !is_attempt || mention.before.ends_with(is_joined) {
            continue;
        }

        let annotation = CRASHES.read(mention);
        let value = annotation.and_then(|it| it.argument.parse().ok());
        if value.is_some() && count.is_none() {
            count = value;
        } else {
            out.push(
                Diagnostic::warning(
                    "unchecked-crash",
                    mention.clause_span(),
                    "this annotation is ignored",
                )
                .help("write one comment such as `\\* @crashes: 1;`, with a number from 0 to 255"),
            );
        }
    }
    count
}

/// Returns the mentions in `file` that take effect or that `unchecked-crash` covers. A plain module has none.
pub(crate) fn claims(file: &Source, is_model_or_library: bool) -> impl Iterator<Item = Span> + '_ {
    let is_read = is_model_or_library || !file.path.ends_with(".tla");
    CRASHES
        .mentions(file)
        .filter_map(move |it| is_read.then_some(it.span))
}
