//! The overrides that name resolution leaves to later passes, because the translations print the model as written.

use std::collections::HashMap;

use crate::base::operators::{Op, Operator};
use crate::base::source::Span;
use crate::ir::resolved::{Literal, Model, OperatorId};

/// The rule for the uses of a name to which an override applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reach {
    /// TLC's rule, which every check follows.
    #[default]
    Tlc,
    /// The rule of generated code in edition 1, which matches definitions by their text or name.
    FirstEdition,
}

/// The overrides that are not yet part of a model's expressions.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeferredOverrides {
    pub reach: Reach,
    /// The operators that entries `name = value` replace.
    pub values: HashMap<OperatorId, Literal>,
    /// The uses of built-in operators to which [`Model::replaced`] does not apply, each with its replacement, if any.
    pub exceptions: HashMap<(Op, Span), Option<OperatorId>>,
}

impl Model {
    /// Returns the operator that the configuration substitutes for the use of the built-in `operator` at `span`.
    pub(crate) fn builtin_replacement(
        &self,
        operator: &Operator,
        span: Span,
    ) -> Option<OperatorId> {
        match self.overrides.exceptions.get(&(operator.id, span)) {
            Some(exception) => *exception,
            None => self.replaced.get(operator.name).copied(),
        }
    }
}
