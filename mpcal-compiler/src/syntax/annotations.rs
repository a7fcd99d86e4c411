//! The text of an annotation, such as `@type`, in the comment above a declaration.

use crate::base::source::{Sources, Span};

/// The tokens that may stand between a `@type` comment and the name that it annotates, such as `VARIABLE` in
/// `(* @type: Int; *) VARIABLE x`.
pub(crate) const DECLARATION_PREFIXES: &[&str] = &[
    "VARIABLE",
    "VARIABLES",
    "CONSTANT",
    "CONSTANTS",
    "LOCAL",
    "RECURSIVE",
    "variable",
    "variables",
    "ref",
    ",",
];

/// The marker that starts a type annotation.
pub(crate) const WORD: &str = "@type:";

/// Returns the `@type` annotation of the name declared at `span`, and the byte offset of its marker.
pub(crate) fn type_annotation(sources: &Sources, span: Span) -> Option<(String, usize)> {
    let file = sources.file(span);
    annotation_above(&file.text[..file.range(span).start], WORD)
}

/// Finds the annotation in the comment directly above a declaration. `before` is the text up to the declared name.
///
/// Returns the text from the marker `word` to the next `;`, and the byte offset of the marker.
pub(crate) fn annotation_above(before: &str, word: &str) -> Option<(String, usize)> {
    let mut rest = before.trim_end();
    while let Some(shorter) = DECLARATION_PREFIXES
        .iter()
        .find_map(|w| rest.strip_suffix(w))
    {
        rest = shorter.trim_end();
    }
    let start = if let Some(inside) = rest.strip_suffix("*)") {
        let start = inside.rfind("(*")? + 2;
        let comment = &inside[start..];
        // The block is itself a TLA+ comment, but its annotations apply to the declarations inside it.
        if ["--mpcal", "--algorithm", "--fair"]
            .iter()
            .any(|word| comment.contains(word))
        {
            return None;
        }
        start
    } else {
        let lines = rest
            .split_inclusive('\n')
            .rev()
            .take_while(|l| l.trim_start().starts_with("\\*"));
        rest.len() - lines.map(str::len).sum::<usize>()
    };
    let at = start + rest[start..].find(word)?;
    let text = &rest[at + word.len()..];
    let text = text.strip_suffix("*)").unwrap_or(text);
    Some((
        strip_comment_markers(text.split(';').next().unwrap_or(text)),
        at,
    ))
}

/// Joins the lines of a comment into one, removing the `\*` that starts each line.
pub(crate) fn strip_comment_markers(text: &str) -> String {
    let lines = text
        .lines()
        .map(|l| l.trim().trim_start_matches("\\*").trim());
    lines.collect::<Vec<_>>().join(" ").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::annotation_above;

    #[test]
    fn finds_annotation_in_preceding_comment() {
        let type_above = |text: &str| annotation_above(text, "@type:").map(|(text, _)| text);
        assert_eq!(
            type_above("\\* @type: Int;\nVARIABLE ").as_deref(),
            Some("Int")
        );
        assert_eq!(
            type_above("x = 1,\n  \\* @type: Int\n  \\*   -> Str;\n  ").as_deref(),
            Some("Int -> Str")
        );
        assert_eq!(
            type_above("(* @type: Set(Int); *)\nCONSTANTS ").as_deref(),
            Some("Set(Int)")
        );
        assert_eq!(type_above("\\* @type: Int;\nx = 1,\n").as_deref(), None);
        assert_eq!(
            type_above("(*\n--mpcal A {\n \\* @type: Int;\n variable x;\n}\n*)\n").as_deref(),
            None
        );
        assert_eq!(
            annotation_above("\\* What it is.\n\\* @type: Int;\n", "@type:"),
            Some(("Int".to_owned(), 18))
        );
    }
}
