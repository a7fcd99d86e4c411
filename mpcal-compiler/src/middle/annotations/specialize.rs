//! The annotation `@specialize`, with which a model of edition 1 types each use of an operator separately.

use crate::base::source::{Source, Sources, Span};
use crate::syntax::annotations::keywords::SPECIALIZE;
use crate::syntax::annotations::{Mention, mentions};

/// Returns `true` if the model's file has the annotation.
pub(crate) fn is_requested(sources: &Sources) -> bool {
    SPECIALIZE.find(sources.model()).next().is_some()
}

/// Returns the annotations of the model and, if it has one, those of its `libraries`.
pub(super) fn claims(sources: &Sources, libraries: &[&Source]) -> Vec<Span> {
    // A tab after the word breaks the rule, but a new warning would fail released builds that deny it.
    let is_claimed = |it: &Mention<'_>| {
        let is_alone = it.after.trim().chars().all(|c| "; *)".contains(c));
        it.word == SPECIALIZE.name() && it.starts_comment() && is_alone && !it.is_copy
    };
    let mut found: Vec<_> = mentions(sources.model()).filter(is_claimed).collect();

    if !found.is_empty() {
        found.extend(libraries.iter().flat_map(|file| SPECIALIZE.mentions(file)));
    }
    found.iter().map(|mention| mention.span).collect()
}
