//! The annotation `@durable`, which marks the variables and archetypes that survive a crash.
//!
//! In: the model's file and its block. Out: the block with `is_durable` set, and an error for each misplaced annotation.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Source, Span};
use crate::syntax::ast::{Block, ProcessKind};
use crate::syntax::lex::Token;

const MARKER: &str = "@durable";

/// Marks each declaration of `block` that follows a `@durable` comment. Returns the markers that took effect.
pub(crate) fn annotate(block: &mut Block, source: &Source, out: &mut Diagnostics) -> Vec<Span> {
    let markers = markers(source, block.span);
    if markers.is_empty() {
        return Vec::new();
    }

    let mut applied = Vec::new();
    let tokens = crate::syntax::tokens_of(source);
    let mut errors = Vec::new();
    let mut is_intended =
        !block.imports.is_empty() || block.mapping_macros.iter().any(|it| it.standard.is_some());
    for marker in markers {
        let next = tokens.partition_point(|token| token.span.end <= marker.start);
        if tokens
            .get(next)
            .is_some_and(|string| string.span.start <= marker.start)
        {
            continue;
        }
        is_intended |= !starts_prose(source, marker);
        let error = Diagnostic::error("durable-annotation", marker, "`@durable` belongs to no declaration")
            .help("write it directly above a global variable, an archetype, or a local variable of an archetype");
        if is_trailing(source, marker, &tokens[..next], tokens.get(next)) {
            errors.push(error.because(
                "an annotation describes the declaration after it, not the one before it",
            ));
            continue;
        }
        let is_keyword = |token: &&Token| {
            matches!(
                source.slice(token.span),
                "variable" | "variables" | "archetype"
            )
        };
        let name = tokens[next..]
            .iter()
            .take(2)
            .find(|token| !is_keyword(token));
        match name.and_then(|name| flag_of(block, name.span)) {
            Some(is_durable) => {
                *is_durable = true;
                applied.push(marker);
                is_intended = true;
            }
            None => errors.push(error.because("what follows cannot be durable")),
        }
    }
    // A model that predates the annotation may start an ordinary comment with the same word.
    for error in errors.into_iter().filter(|_| is_intended) {
        out.push(error);
    }
    applied
}

/// Returns `true` if a word follows `marker` in its comment, as in `@durable: written to disk`.
fn starts_prose(source: &Source, marker: Span) -> bool {
    let after = &source.text[source.range(marker).end..];
    after
        .trim_start_matches([' ', ':', ',', '-'])
        .starts_with(char::is_alphanumeric)
}

/// Returns the occurrences of `@durable` that start a comment, start a line of one, or follow another annotation.
///
/// Outside the block, a marker that further words follow is the author's prose.
fn markers(source: &Source, block: Span) -> Vec<Span> {
    let is_annotation = |at: &usize| {
        let before = source.text[..*at]
            .rsplit('\n')
            .next()
            .unwrap_or_default()
            .trim_end();
        let after = source.text[at + MARKER.len()..]
            .lines()
            .next()
            .unwrap_or_default();
        let is_first = before.is_empty()
            || before.ends_with('*')
            || before.ends_with(';') && before.contains('@');
        let is_alone = !after.contains(char::is_alphanumeric);
        let is_word = !after.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        is_first && is_word && (is_alone || source.range(block).contains(at))
    };
    let offsets = source.text.match_indices(MARKER).map(|(at, _)| at);
    offsets
        .filter(is_annotation)
        .map(|at| source.span(at..at + MARKER.len()))
        .collect()
}

/// Returns `true` if the comment with `marker` ends a line of code, as in `x = 0; \* @durable`. The author then means
/// `x`, so the annotation must not apply to the next declaration.
fn is_trailing(source: &Source, marker: Span, before: &[Token], next: Option<&Token>) -> bool {
    let is_on_line = |token: &Token| source.line(token.span.start) == source.line(marker.start);
    let is_code = |token: &Token| {
        is_on_line(token) && !matches!(source.slice(token.span), "variable" | "variables")
    };
    before.last().is_some_and(is_code) && !next.is_some_and(is_on_line)
}

/// Returns the `is_durable` of the declaration whose name is at `name`, or `None` if no such declaration has one.
fn flag_of(block: &mut Block, name: Span) -> Option<&mut bool> {
    let mut variables: Vec<_> = block.variables.iter_mut().collect();
    for archetype in &mut block.archetypes {
        if archetype.name.span == name {
            return Some(&mut archetype.is_durable);
        }
        variables.extend(&mut archetype.variables);
    }
    for process in &mut block.processes {
        if let ProcessKind::Plain(locals, _) = &mut process.kind {
            variables.extend(locals);
        }
    }
    variables
        .into_iter()
        .find(|variable| variable.name.span == name)
        .map(|variable| &mut variable.is_durable)
}
