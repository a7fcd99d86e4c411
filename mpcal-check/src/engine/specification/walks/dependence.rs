//! [`Dependence`], which decides whether walks may repeat, skip and reorder evaluations.
//!
//! An `ASSUME` is evaluated before the walks and an `ALIAS` after them, so their effects do not matter.

use mpcal_eval::library::name_if_effectful;
use mpcal_eval::spec::{Spec, Term, TermKind};
use mpcal_values::Value;

use crate::engine::specification::{SpecificationContext, terms};

/// The inputs of the steps and checks of a specification, apart from random operators.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Dependence {
    /// Only the variables.
    Variables,
    /// Also `TLCGet("level")`. State vectors include the level, so steps can be repeated, but no cycle closes.
    Level,
    /// Also registers, statistics, the trace, files, commands or the clock.
    Effects,
}

impl Dependence {
    pub(in super::super) fn of(spec: &Spec, context: &SpecificationContext) -> Self {
        if context.program.is_repeatable() {
            return Self::Variables;
        }

        // The statements of archetypes are not among the terms of `spec`.
        if context.archetypes.is_some() || context.history.is_some() {
            return Self::Effects;
        }

        let occurs = |wanted: &Self| {
            // A postcondition may expect the statistics of whole, unbiased walks.
            let entries = terms::checked_entries(spec).chain(&spec.postconditions);
            let roots = entries.map(|entry| &entry.term).collect();
            terms::find_from(spec, roots, |term| Self::of_operator(term) == *wanted).is_some()
        };
        [Self::Effects, Self::Level]
            .into_iter()
            .find(occurs)
            .unwrap_or(Self::Variables)
    }

    /// Classifies the outermost operator of `term`.
    fn of_operator(term: &Term) -> Self {
        let TermKind::Builtin(builtin, arguments) = &term.kind else {
            return Self::Variables;
        };
        let key = match arguments.first().map(|first| &first.kind) {
            Some(TermKind::Literal(Value::Str(key))) => &**key,
            _ => "",
        };

        match (name_if_effectful(*builtin), key) {
            (None, _) | (Some("TLCGet"), "config" | "revision") => Self::Variables,
            (Some("TLCGet"), "level") => Self::Level,
            (Some(_), _) => Self::Effects,
        }
    }
}
