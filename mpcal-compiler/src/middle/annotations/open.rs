//! Extraction of `@open` annotations, which declare that a constant set of process ids is open.

use super::{annotation_above, replaced_by};
use crate::base::source::{Sources, Span};
use crate::ir::resolved::{ConstantId, Model};
use crate::syntax::ast::Block;

const WORD: &str = "@open";

/// Returns the constants that have the annotation, or that replace a library's constant with it.
pub(crate) fn find(sources: &Sources, model: &Model, block: &Block) -> Vec<ConstantId> {
    let constants = (0..).map(ConstantId).zip(&model.constants);
    constants
        .filter(|(_, constant)| {
            let replaced = replaced_by(&block.linkage.parameters, constant.name);
            replaced
                .chain([constant.span])
                .any(|name| marker_above(sources, name).is_some())
        })
        .map(|(id, _)| id)
        .collect()
}

/// Returns the annotation of the declaration at `name`. The word must be alone on its line.
pub(super) fn marker_above(sources: &Sources, name: Span) -> Option<Span> {
    let file = sources.file(name);
    let before = &file.text[..file.range(name).start];
    let (_, start) = annotation_above(before, WORD)?;
    let end = start + WORD.len();

    let leading = before[..start].rsplit(['\n', '*']).next()?;
    let trailing = before[end..].split(['\n', '*']).next()?;
    let is_alone = leading.trim().is_empty() && matches!(trailing.trim(), "" | ";");
    is_alone.then(|| file.span(start..end))
}
