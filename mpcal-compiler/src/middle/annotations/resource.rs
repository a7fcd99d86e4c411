//! Extraction of `@resource` annotations, which name the Rust type that generated nodes open for a mapping macro.

use std::collections::HashMap;

use super::{annotation_above, opaque};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::syntax::ast::Block;

/// The marker that starts the annotation.
const WORD: &str = "@resource:";

/// Returns the type of each annotated mapping macro, by the span of the macro's name.
pub(super) fn find(
    sources: &Sources,
    block: &Block,
    out: &mut Diagnostics,
) -> HashMap<Span, Symbol> {
    let mut found = HashMap::new();
    for mapping in &block.mapping_macros {
        let file = sources.file(mapping.whole);
        let before = &file.text[..file.range(mapping.whole).start];
        let annotation =
            annotation_above(before, WORD).filter(|(_, at)| opaque::starts_comment(&before[..*at]));
        let Some((text, at)) = annotation else {
            continue;
        };

        // `_` stands for a type that rustc infers from the parameter.
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let pieces = before[at + WORD.len()..].split_inclusive(|c| !is_word(c));
        let concrete = pieces.map(|piece| match piece.strip_prefix('_') {
            Some(rest) if !rest.starts_with(is_word) => format!("(){rest}"),
            Some(_) | None => piece.to_owned(),
        });

        match opaque::rust_type(&concrete.collect::<String>()) {
            Ok(_) if !text.contains('[') => _ = found.insert(mapping.name.span, text.into()),
            checked => {
                let problem = checked
                    .err()
                    .unwrap_or_else(|| "it contains an array".to_owned());
                let marker = file.span(at..at + WORD.len());
                let error = Diagnostic::error(
                    "rust-annotation",
                    marker,
                    format!("malformed Rust type: {problem}"),
                );
                out.push(
                    error.help("write a path such as `some_crate::Queue<_>`, followed by `;`"),
                );
            }
        }
    }
    found
}
