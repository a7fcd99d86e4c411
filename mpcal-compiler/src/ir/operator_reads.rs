//! The facts about the operators that read global variables on behalf of an archetype.

use std::collections::HashMap;

use super::resolved::{Definition, Expr, Model, VariableId};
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

impl Model {
    /// Returns the position of the first parameter of `operator` that a type annotation with `count` parameters
    /// describes, or `None` if that number is wrong.
    ///
    /// Specialization puts one parameter for each global variable first, with the location of the operator's name. An
    /// annotation describes all of these or none.
    pub(crate) fn first_annotated(&self, operator: &Definition, count: usize) -> Option<usize> {
        let skipped = operator.parameters.len().checked_sub(count)?;
        (skipped == 0 || skipped == self.passed_global_count(operator)).then_some(skipped)
    }

    /// Returns the number of the parameters of `operator` that stand for global variables.
    pub(crate) fn passed_global_count(&self, operator: &Definition) -> usize {
        let parameters = operator.parameters.iter().map(|id| self.bound(*id));
        parameters
            .take_while(|parameter| parameter.span == operator.span)
            .count()
    }
}
