//! The quotation of a critical section's source, for the comment on its method.
//!
//! A quotation consists of whole statements. Where a statement contains another label, the code of that label is
//! replaced by `…`.

use std::collections::HashMap;
use std::ops::Range;

use crate::base::source::{Source, Span};
use crate::ir::resolved::{Stmt, StmtKind};

/// The maximum number of source lines to quote.
const MAX_LINES: usize = 60;

/// Returns the quotation of each section of `body`, keyed by the span of its label. A section has none if it is too
/// long or its label is implicit.
pub(super) fn quotations(file: &Source, body: &[Stmt]) -> HashMap<Span, Vec<String>> {
    let mut found = HashMap::new();
    let mut pending = vec![(body, file.span(0..file.text.len()))];
    while let Some((list, around)) = pending.pop() {
        let list = written(list, around);
        for section in list.chunk_by(|_, (label, _)| label.is_none()) {
            let statements: Vec<_> = section.iter().map(|(_, statement)| *statement).collect();
            found.extend(
                section[0]
                    .0
                    .and_then(|label| Some((label, quote(file, label, &statements)?))),
            );
            pending.extend(
                statements
                    .iter()
                    .flat_map(|s| s.nested_lists().into_iter().map(|list| (list, s.span))),
            );
        }
    }
    found
}

/// Returns the lines from `label` to the end of `statements`, or `None` if they are too many.
fn quote(file: &Source, label: Span, statements: &[&Stmt]) -> Option<Vec<String>> {
    let mut gaps = Vec::new();
    statements
        .iter()
        .for_each(|statement| find_gaps(statement, &mut gaps));
    let range = file.range(Span {
        start: label.start,
        end: statements.last()?.span.end,
    });
    let before = file.text.get(..range.start)?.rsplit('\n').next()?;
    let mut text = " ".repeat(before.chars().count());
    let mut at = range.start;
    for Range { start, end } in gaps.into_iter().map(|gap| file.range(gap)) {
        text.extend([file.text.get(at..start)?, ": …"]);
        at = end;
    }
    text.push_str(file.text.get(at..range.end)?);
    // The rest of the line is quoted if it has no further code.
    let after = file.text[range.end..].lines().next().unwrap_or_default();
    let rest = after.trim_start_matches([';', ' ']);
    text.push_str(if rest.is_empty() || rest.starts_with("\\*") {
        after
    } else {
        ""
    });
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    let margin = |line: &&str| line.len() - line.trim_start_matches([' ', '\t']).len();
    let indent = lines
        .iter()
        .filter(|line| !line.is_empty())
        .map(margin)
        .min()?;
    // The comment's heading already names the label.
    let is_label = lines[0].trim_start().strip_suffix(':') == Some(file.slice(label));
    let quoted = lines
        .iter()
        .skip(usize::from(is_label))
        .map(|line| line.get(indent..).unwrap_or("").to_owned());
    (lines.len() <= MAX_LINES).then(|| quoted.collect())
}

/// Adds the spans of the labelled code inside `statement` to `gaps`, each from the end of its first label.
fn find_gaps(statement: &Stmt, gaps: &mut Vec<Span>) {
    for list in statement.nested_lists() {
        let list = written(list, statement.span);
        for (label, inner) in &list {
            if let (Some(label), Some((_, last))) = (label, list.last()) {
                gaps.push(Span {
                    start: label.end,
                    end: last.span.end,
                });
                break;
            }
            find_gaps(inner, gaps);
        }
    }
}

/// Returns the statements of `list` that are written inside `around`, unlike a macro's, each with its label's span.
fn written(list: &[Stmt], around: Span) -> Vec<(Option<Span>, &Stmt)> {
    let mut found = Vec::new();
    let mut after = around.start;
    for statement in list {
        if after <= statement.span.start && statement.span.end <= around.end {
            found.push((
                label_of(statement).filter(|l| after <= l.start && l.end <= statement.span.start),
                statement,
            ));
            after = statement.span.end;
        }
    }
    found
}

/// Returns the span of the label at which `statement` starts. Expansion moves the label of a macro call into its block.
fn label_of(statement: &Stmt) -> Option<Span> {
    match (&statement.label, &statement.kind) {
        (Some(label), _) => Some(label.span),
        (None, StmtKind::Block(list)) => label_of(list.first()?),
        (None, _) => None,
    }
}
