//! The annotation `@crashes: N;`, which records the number of node crashes that a model is checked with.
//!
//! In: a model's file or a configuration. Out: the number, and a warning for each malformed or repeated annotation.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::Source;
use crate::syntax::region::{find_region, PLUSCAL, TLA};

const MARKER: &str = "@crashes";

/// Returns the number in the annotation of `source`, or `None` if it has none.
pub(crate) fn annotated_count(source: &Source, out: &mut Diagnostics) -> Option<u8> {
    let mut count = None;
    for (start, _) in source.text.to_ascii_lowercase().match_indices("@crash") {
        // A translation copies the comments of its model.
        let is_copy = [PLUSCAL, TLA]
            .iter()
            .filter_map(|markers| find_region(source, *markers))
            .any(|region| region.contains(&start));
        let before = source.text[..start].rsplit('\n').next().unwrap_or_default();
        if is_copy || before.ends_with(|c: char| c.is_alphanumeric() || "`\"@".contains(c)) {
            continue;
        }

        let text = source.text[start..]
            .split([';', '\n', '*'])
            .next()
            .unwrap_or_default()
            .trim_end();
        let value = text
            .strip_prefix(MARKER)
            .and_then(|rest| rest.trim_start_matches([':', ' ']).parse().ok());
        let starts_comment = before.trim().is_empty() || before.trim_end().ends_with('*');

        if value.is_some() && starts_comment && count.is_none() {
            count = value;
        } else {
            out.push(
                Diagnostic::warning(
                    "unchecked-crash",
                    source.span(start..start + text.len()),
                    "this annotation is ignored",
                )
                .help("write one comment such as `\\* @crashes: 1;`, with a number from 0 to 255"),
            );
        }
    }
    count
}
