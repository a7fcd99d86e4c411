//! The reach of overrides in the generated code of edition 1, and the warning `override-reach` where TLC's differs.
//!
//! That code and its `MODEL_HASH` must not change. An entry replaces every copy of a definition's text, a value replaces
//! every operator of its name, and a standard operator is replaced in every module.

use super::EntryId;
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::front::configuration::{Configuration, Override};
use crate::front::modules::contexts::ROOT;
use crate::front::resolve::ModelBuilder;
use crate::front::resolve::definitions::{Occurrence, is_fresh_value_idiom};
use crate::ir::overrides::Reach;
use crate::ir::resolved::{Literal, Model, OperatorId};
use crate::syntax::ast;

impl<'a> ModelBuilder<'a, '_> {
    /// Returns the entry that names the definition `text`. An entry without a module qualifier takes precedence.
    pub(super) fn entry_by_text(&self, text: &ast::Definition) -> Option<EntryId> {
        let matches = &self.overrides.matches;
        (0..matches.len())
            .filter(|id| self.names_text(&matches[*id], text))
            .min_by_key(|id| matches[*id].entry.module.is_some())
    }

    /// Returns the entry for the use of the definition `text` at `span`. Warns unless TLC's entry, `checked`, agrees.
    pub(super) fn first_edition_entry(
        &mut self,
        text: &ast::Definition,
        occurrence: Occurrence,
        checked: Option<EntryId>,
        span: Span,
    ) -> Option<EntryId> {
        let entry = self.entry_by_text(text).filter(|id| {
            let home = self.overrides.homes.get(id);
            home.is_none_or(|home| *home == occurrence || home.0 == ROOT)
        });

        let name = text.name.text;
        let is_bare =
            text.parameters.is_empty() && self.contexts.list[occurrence.0].prefix.is_empty();
        let by_name = self.configuration.value_entry(name).filter(|_| is_bare);

        // `Nil == CHOOSE …` is the model value `Nil` whether or not `Nil = Nil` reaches it.
        let has_effect = |entry: &&Override| {
            !is_fresh_value_idiom(&text.body) || entry.value() != Some(&Literal::Model(name))
        };
        let compiled = by_name.or(self.valid_entry(entry)).filter(has_effect);
        self.compare_reach(compiled, self.valid_entry(checked).filter(has_effect), span);
        entry
    }

    /// Returns the entry `id`, unless it is invalid and therefore has a diagnostic already.
    pub(super) fn valid_entry(&self, id: Option<EntryId>) -> Option<&'a Override> {
        let found = &self.overrides.matches[id?];
        found.replacement.is_ok().then_some(found.entry)
    }

    /// Records a warning if generated code and the checker give different replacements to the use at `span`.
    pub(super) fn compare_reach(
        &mut self,
        compiled: Option<&Override>,
        checked: Option<&Override>,
        span: Span,
    ) {
        let warning = match (compiled, checked) {
            (None, None) => return,
            (Some(compiled), Some(checked)) if compiled.by == checked.by => return,
            (Some(entry), _) => reach_warning(entry, true, span),
            (None, Some(entry)) => reach_warning(entry, false, span),
        };

        let warnings = &mut self.overrides.differences;
        if warnings
            .iter()
            .all(|known| known.primary != warning.primary)
        {
            warnings.push(warning);
        }
    }
}

/// Warns of each entry `name = value` whose reach in edition 1 specialization has changed. That pass adds parameters to
/// the operators that read variables, and appends `LET` definitions to the first `written_count` operators.
pub(crate) fn warn_specialized_values(
    specialized: &Model,
    written_count: usize,
    configuration: &Configuration,
    out: &mut Diagnostics,
) {
    if specialized.overrides.reach == Reach::Tlc {
        return;
    }

    for (id, operator) in (0..).map(OperatorId).zip(&specialized.operators) {
        let Some(entry) = configuration.value_entry(operator.name) else {
            continue;
        };
        let is_compiled = operator.parameters.is_empty();
        let is_checked = specialized.overrides.values.contains_key(&id);

        // Name resolution has reported the written operators that the entry reaches wrongly.
        let is_reported = is_compiled && id.index() < written_count;
        if is_compiled != is_checked && !is_reported {
            out.push(reach_warning(entry, is_compiled, operator.span));
        }
    }
}

/// Returns the warning that `entry` applies at `span` either only in generated code, or only in checks.
fn reach_warning(entry: &Override, is_compiled: bool, span: Span) -> Diagnostic {
    let message = format!(
        "generated code and the checked model disagree on `{}`",
        entry.name
    );
    let difference = if is_compiled {
        "generated code applies the entry here, but `verify` and TLC do not"
    } else {
        "`verify` and TLC apply the entry here, but generated code does not"
    };
    Diagnostic::warning("override-reach", entry.span, message)
        .and(span, difference)
        .help("add `\\* @edition: 2;` to the model, which makes generated code follow TLC")
}
