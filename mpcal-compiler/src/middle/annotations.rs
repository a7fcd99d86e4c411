//! Extraction of type annotations from comments. They use the notation of Apalache's type system 1.2.
//!
//! `\* @type: Int -> Seq($message);` above a declaration fixes its type, and `\* @typeAlias: message = …;` anywhere in
//! a file defines an alias. In: the source files. Out: the well-formed annotations, and errors for the rest.

pub(crate) mod ignored;
pub(crate) mod opaque;
pub(crate) mod open;
pub(crate) mod resource;

use std::collections::{HashMap, HashSet};

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Source, Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Annotations, Model};
use crate::middle::infer::check_annotation;
use crate::syntax::ast::Block;

/// The tokens that may stand between a `@type` comment and the name that it annotates, such as `VARIABLE` in
/// `(* @type: Int; *) VARIABLE x`.
const DECLARATION_PREFIXES: &[&str] = &[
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
const WORD: &str = "@type:";

/// Collects the type aliases and the annotations of all declarations in `model`.
///
/// Reports annotations that are malformed or precede no declaration.
pub(crate) fn find(
    sources: &Sources,
    model: &Model,
    block: &Block,
    out: &mut Diagnostics,
) -> Annotations {
    let mut annotations = Annotations {
        opaque: opaque::find(sources, model, &block.linkage.parameters, out),
        ..Annotations::default()
    };
    resource::check(sources, model, out);
    collect_all_aliases(sources, &mut annotations, out);
    reject_captured_aliases(sources, block, &annotations, out);

    let mut attached = HashSet::new();
    let constants = model.constants.iter().map(|c| c.span);
    let operators = model.operators.iter().map(|o| o.span);
    let mut spans: Vec<Span> = constants
        .chain(operators)
        .chain(model.variables.iter().map(|v| v.span))
        .collect();
    spans.sort();
    spans.dedup();
    for span in spans {
        let file = sources.file(span);
        let Some((text, at)) = annotation_above(&file.text[..file.range(span).start], WORD) else {
            continue;
        };
        attached.insert(file.span(at..at + WORD.len()));
        match check_annotation(&text, &annotations.aliases) {
            Ok(()) => {
                annotations.types.insert(span, text.into());
            }
            Err(problem) => out.push(malformed(span, &problem)),
        }
    }

    inherit_types(sources, model, block, &mut annotations, out);

    for (span, declared) in find_markers(sources.model(), block.span) {
        if !declared && !attached.contains(&span) {
            out.push(
                Diagnostic::error("type-annotation", span, "this type annotation belongs to no declaration")
                    .because("what follows is not a declaration of a constant, variable, parameter or operator")
                    .help("write it in a comment on its own lines, directly above a declaration"),
            );
        }
    }
    annotations
}

/// Returns the annotated type of a declaration in any module, or a message if the annotation is malformed.
#[cfg(feature = "interpret")]
pub(crate) fn type_of(
    sources: &Sources,
    declaration: Span,
) -> Result<Option<super::infer::AnnotatedType>, String> {
    let file = sources.file(declaration);
    let Some((text, _)) = annotation_above(&file.text[..file.range(declaration).start], WORD)
    else {
        return Ok(None);
    };

    let mut annotations = Annotations::default();
    collect_all_aliases(sources, &mut annotations, &mut Diagnostics::default());
    super::infer::AnnotatedType::parse(&text, &annotations.aliases).map(Some)
}

/// Returns the declarations of the libraries' constants that `name` replaces.
fn replaced_by(parameters: &[(Span, Symbol)], name: Symbol) -> impl Iterator<Item = Span> + '_ {
    let replaced = parameters.iter().filter(move |(_, by)| *by == name);
    replaced.map(|(declaration, _)| *declaration)
}

/// Gives each argument of an import that has no annotation of its own the type of the library's constant.
fn inherit_types(
    sources: &Sources,
    model: &Model,
    block: &Block,
    annotations: &mut Annotations,
    out: &mut Diagnostics,
) {
    let constants = model.constants.iter().map(|it| (it.name, it.span));
    let operators = model.operators.iter().map(|it| (it.name, it.span));

    for (name, span) in constants.chain(operators) {
        for parameter in replaced_by(&block.linkage.parameters, name) {
            let file = sources.file(parameter);
            let Some((text, _)) = annotation_above(&file.text[..file.range(parameter).start], WORD)
            else {
                continue;
            };

            match check_annotation(&text, &annotations.aliases) {
                Ok(()) => _ = annotations.types.entry(span).or_insert(text.into()),
                Err(problem) => out.push(malformed(parameter, &problem)),
            }
        }
    }
}

/// Collects the aliases of all files. A file may use those of any other, so the files are read until no alias is new.
fn collect_all_aliases(sources: &Sources, found: &mut Annotations, out: &mut Diagnostics) {
    loop {
        let known_count = found.aliases.len();
        let mut problems = Diagnostics::default();
        for file in sources.files() {
            collect_aliases(file, found, &mut problems);
        }

        if !problems.has_errors() || found.aliases.len() == known_count {
            return out.append(&problems);
        }
    }
}

/// Reports each alias to which a library and another file give different types.
fn reject_captured_aliases(
    sources: &Sources,
    block: &Block,
    all: &Annotations,
    out: &mut Diagnostics,
) {
    let libraries: Vec<_> = block
        .linkage
        .modules
        .iter()
        .map(|name| sources.file(*name).end())
        .collect();
    if libraries.is_empty() {
        return;
    }

    let mut first = HashMap::new();
    for file in sources.files() {
        for Alias { name, text, span } in
            collect_aliases(file, &mut all.clone(), &mut Diagnostics::default())
        {
            let (known, earlier) = first.entry(name.clone()).or_insert((text.clone(), span));
            if *known != text && libraries.contains(&file.end()) {
                let error = Diagnostic::error(
                    "type-annotation",
                    span,
                    format!("`${name}` has two meanings"),
                );
                out.push(
                    error
                        .and(*earlier, "first defined here")
                        .help("rename one of the aliases"),
                );
            }
        }
    }
}

/// Returns the span of each `@type:` marker in `file`, with a flag that is `true` if a declaration follows the marker's
/// comment.
///
/// The test is textual, so it also recognizes declarations that name resolution skipped because the model does not use
/// them.
fn find_markers(file: &Source, block: Span) -> Vec<(Span, bool)> {
    let inside = file.range(block);
    let mut found = Vec::new();
    for (at, _) in file.text.match_indices(WORD) {
        let line = file.text[..at].rsplit('\n').next().unwrap_or_default();
        let by_line = line.trim_end().ends_with("\\*");
        let by_block = line.trim_end().ends_with("(*");
        if by_line || by_block {
            let rest = &file.text[at..];
            let rest = if by_line {
                skip_line_comments(rest)
            } else {
                rest.split_once("*)").map_or("", |(_, rest)| rest)
            };
            found.push((
                file.span(at..at + WORD.len()),
                starts_with_declaration(rest, inside.contains(&at)),
            ));
        }
    }
    found
}

/// Skips the current line and any line comments that follow it, and returns the remaining text.
fn skip_line_comments(mut text: &str) -> &str {
    loop {
        text = text.split_once('\n').map_or("", |(_, rest)| rest);
        if !text.trim_start().starts_with("\\*") {
            return text;
        }
    }
}

/// Returns `true` if `text` starts with something that a `@type` annotation can apply to. An operator definition always
/// qualifies. A declaration such as `CONSTANT N` qualifies only outside the MPCal block, that is, if `in_block` is
/// `false`.
fn starts_with_declaration(text: &str, in_block: bool) -> bool {
    let mut rest = text.trim_start();
    let mut keyword = false;
    while let Some(shorter) = DECLARATION_PREFIXES
        .iter()
        .find_map(|w| rest.strip_prefix(w))
    {
        rest = shorter.trim_start();
        keyword = true;
    }
    let after_name = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
    let named = after_name.len() < rest.len();
    let parameters = after_name.trim_start();
    let body = match parameters.chars().next() {
        Some('(') => parameters.split_once(')').map_or("", |(_, rest)| rest),
        Some('[') => parameters.split_once(']').map_or("", |(_, rest)| rest),
        _ => parameters,
    };
    let defined = body.trim_start().starts_with("==");
    named && (defined || !in_block && (keyword || parameters.starts_with(',')))
}

fn malformed(span: Span, problem: &str) -> Diagnostic {
    Diagnostic::error("type-annotation", span, format!("malformed type annotation: {problem}")).help(
        "types are written as in Apalache: `Int`, `Set(Str)`, `Int -> Bool`, `<<Int, Str>>`, `{ a: Int }`, `$alias`",
    )
}

/// The declaration of a type alias.
struct Alias {
    name: String,
    /// The type, without spaces.
    text: String,
    /// The marker.
    span: Span,
}

/// Adds every `@typeAlias: name = type;` in `file` to `found`, and reports the malformed ones.
/// Returns the added aliases.
fn collect_aliases(file: &Source, found: &mut Annotations, out: &mut Diagnostics) -> Vec<Alias> {
    const WORD: &str = "@typeAlias:";
    let offsets: Vec<usize> = file.text.match_indices(WORD).map(|(at, _)| at).collect();
    let mut added = Vec::new();
    for at in offsets {
        let rest = &file.text[at + WORD.len()..];
        let span = file.span(at..at + WORD.len());
        let Some((text, _)) = rest.split_once(';') else {
            out.push(malformed(span, "it does not end with `;`"));
            continue;
        };
        let text = strip_comment_markers(text);
        match text.split_once('=') {
            Some((name, value)) => {
                let name = name.trim();
                let value = value.trim();
                match check_annotation(value, &found.aliases) {
                    Ok(()) => {
                        found.aliases.insert(name.into(), value.into());
                        added.push(Alias {
                            name: name.to_owned(),
                            text: value.replace(' ', ""),
                            span,
                        });
                    }
                    Err(problem) => out.push(malformed(span, &problem)),
                }
            }
            None => out.push(malformed(
                span,
                "expected an alias of the form `name = type`",
            )),
        }
    }
    added
}

/// Finds the annotation in the comment directly above a declaration. `before` is the text up to the declared name.
///
/// Returns the text from the marker `word` to the next `;`, and the byte offset of the marker.
fn annotation_above(before: &str, word: &str) -> Option<(String, usize)> {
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
fn strip_comment_markers(text: &str) -> String {
    let lines = text
        .lines()
        .map(|l| l.trim().trim_start_matches("\\*").trim());
    lines.collect::<Vec<_>>().join(" ").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::{annotation_above, starts_with_declaration};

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

    #[test]
    fn recognizes_declarations_from_text_alone() {
        assert!(
            starts_with_declaration("VARIABLES\n  x, y\n", false)
                && starts_with_declaration("Op(a, b) == a\n", true)
        );
        assert!(
            starts_with_declaration("f[x \\in S] == x\n", true)
                && starts_with_declaration("RECURSIVE Op(_)\n", false)
        );
        assert!(
            !starts_with_declaration("x := 1;", true)
                && !starts_with_declaration("archetype A() {", true)
                && !starts_with_declaration("l: skip;", true)
        );
        assert!(
            !starts_with_declaration("====", false) && !starts_with_declaration("x = 1)", true)
        );
    }
}
