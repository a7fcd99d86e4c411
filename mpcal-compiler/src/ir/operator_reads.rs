//! The facts about the operators that read global variables on behalf of an archetype.

use std::collections::HashMap;

use super::resolved::{Expr, VariableId};
use crate::base::diagnostic::Diagnostic;
use crate::base::source::Span;

/// The results of `middle::operator_reads` that are not part of the normal form.
#[derive(Clone, Debug, Default)]
pub(crate) struct OperatorReads {
    /// The accesses that a node makes, and that become steps only in the specialized form, where this list is empty.
    pub(crate) implied: Vec<ImpliedAccess>,
    /// The errors for the reads that no node can make, by location and variable. Only the Rust back end reports them.
    pub(crate) refusals: HashMap<(Span, VariableId), Diagnostic>,
}

/// An access through a `ref` parameter that an operator makes, or whose index an operator computes from a variable.
#[derive(Clone, Debug)]
pub(crate) struct ImpliedAccess {
    pub(crate) parameter: VariableId,
    pub(crate) is_write: bool,
    pub(crate) indices: Vec<Expr>,
}
