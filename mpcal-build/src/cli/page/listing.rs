//! The source files of a page. A file is embedded once a span refers to it.

use std::path::Path;

use mpcal_compiler::{Source, Sources, Span};
use mpcal_exec::Decision;
use mpcal_view::{Branch, Run, SourceId, SpanId};

use crate::build_script::inputs;

pub(super) struct Listing<'s> {
    pub(super) sources: &'s Sources,
}

impl<'s> Listing<'s> {
    /// Creates a listing, and embeds the model's own file.
    pub(super) fn new(sources: &'s Sources, run: &mut Run) -> Self {
        sources
            .files()
            .for_each(|file| run.hide_directory(&file.path));
        if !sources.model().text.is_empty() {
            embed(run, sources.model());
        }
        Self { sources }
    }

    pub(super) fn span(&self, run: &mut Run, span: Span) -> SpanId {
        let (file, span) = self.sources.origin(span);
        let source = embed(run, file);
        run.span(
            source,
            file.line_column(span.start),
            file.line_column(span.end),
        )
    }

    /// Describes the `decision` for the arm or set at `arm`.
    pub(super) fn branch(&self, run: &mut Run, arm: Span, decision: &Decision) -> Branch {
        let condition = decision.condition().map(|span| self.span(run, span));
        Branch::new(
            self.span(run, arm),
            decision.describe(self.sources),
            condition,
        )
    }

    /// Returns the lines of the definition `name == …` that starts at the left margin.
    pub(super) fn definition(&self, run: &mut Run, name: &str) -> Option<SpanId> {
        let is_head = |line: &str| {
            line.strip_prefix(name)
                .is_some_and(|rest| rest.trim_start().starts_with("=="))
        };
        let file = self
            .sources
            .files()
            .find(|file| file.text.lines().any(is_head))?;
        let line = user_text(file).lines().position(is_head)? + 1;
        indented_block(run, file, line)
    }

    /// Returns the lines of the definition whose name is at `name`.
    pub(super) fn definition_at(&self, run: &mut Run, name: Span) -> Option<SpanId> {
        let (file, name) = self.sources.origin(name);
        indented_block(run, file, file.line_column(name.start).0)
    }

    /// Returns the first source line that `text` names as `FILE:LINE`.
    pub(super) fn line_in(&self, run: &mut Run, text: &str) -> Option<SpanId> {
        let mention = |file: &'s Source| {
            text.match_indices(&format!("{}:", file.path))
                .find_map(|(at, prefix)| {
                    let digits = text[at + prefix.len()..]
                        .split(|c: char| !c.is_ascii_digit())
                        .next()?;
                    Some((at, digits.parse::<usize>().ok()?, file))
                })
        };
        let (_, number, file) = self
            .sources
            .files()
            .filter(|file| !file.text.is_empty())
            .filter_map(mention)
            .min_by_key(|(at, ..)| *at)?;
        let text = user_text(file);
        let line = text.lines().nth(number.checked_sub(1)?)?;
        let column = |part: &str| part.chars().count() + 1;
        let indentation = &line[..line.len() - line.trim_start().len()];
        let source = embed(run, file);
        Some(run.span(
            source,
            (number, column(indentation)),
            (number, column(line.trim_end())),
        ))
    }
}

/// Returns the line with the number `first`, and the more deeply indented lines that follow it.
fn indented_block(run: &mut Run, file: &Source, first: usize) -> Option<SpanId> {
    let indentation = |line: &str| line.find(|c: char| !c.is_whitespace());
    let text = user_text(file);
    let mut lines = (1..).zip(text.lines()).skip_while(|(at, _)| *at < first);
    let (_, head) = lines.next()?;
    let body = lines.take_while(|(_, line)| indentation(line) > indentation(head));
    let (last, line) = body.last().unwrap_or((first, head));

    let source = embed(run, file);
    Some(run.span(source, (first, 1), (last, line.chars().count() + 1)))
}

fn embed(run: &mut Run, file: &Source) -> SourceId {
    run.source(&file.path, || user_text(file))
}

/// Returns the text to which the line numbers of `file` refer. That lacks any translation that was made in memory.
fn user_text(file: &Source) -> String {
    let is_translated = file.line(file.end().start) != file.text.matches('\n').count() + 1;
    let on_disk = is_translated
        .then(|| inputs::read(Path::new(&file.path)).ok())
        .flatten();
    on_disk.map_or_else(|| file.text.clone(), |source| source.text)
}
