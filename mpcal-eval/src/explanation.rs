//! Explanations of violated invariants: the path from a false formula down to the part that makes it false.
//!
//! [`explain`](crate::explain) compiles the specification a second time, so a search pays nothing for it.

use std::sync::Arc;

use mpcal_values::Value;

use crate::spec::Location;

/// The reason why a formula is false in a state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The formulas that decide the result, from the outermost to the innermost, which has the kind
    /// [`ReasonKind::Formula`].
    pub reasons: Vec<Reason>,
    /// The operands of the innermost formula.
    pub operands: Vec<Operand>,
}

/// One formula on the path of an [`Explanation`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reason {
    /// The role of the formula.
    pub kind: ReasonKind,
    /// The source text of the formula.
    pub location: Location,
    /// The value of the formula.
    pub holds: bool,
    /// The names that the formula binds, with their values.
    pub bindings: Vec<(Arc<str>, Value)>,
    /// The operands of a [condition](ReasonKind::Condition) that depend on the state.
    pub operands: Vec<Operand>,
}

impl Reason {
    pub(crate) fn new(kind: ReasonKind, location: Location, holds: bool) -> Self {
        Self {
            kind,
            location,
            holds,
            bindings: Vec::new(),
            operands: Vec::new(),
        }
    }
}

/// The role of a formula in an [`Explanation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReasonKind {
    /// A use of a definition, which binds its parameters.
    Definition,
    /// The first false operand of a conjunction, with its number, counted from 1.
    Conjunct(usize),
    /// The first true operand of a disjunction that should be false, with its number, counted from 1.
    Disjunct(usize),
    /// A quantifier, which binds the first values that decide it.
    Quantifier,
    /// The left side of an implication, or a condition of an `IF` or a `CASE`.
    Condition,
    /// The innermost formula, which no single part decides.
    Formula,
}

/// The value of an operand, or of a part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Operand {
    /// The source text of the operand.
    pub location: Location,
    /// The keys that lead from the operand to the part, as in `log[2].term`.
    pub path: Vec<Value>,
    /// `true` if `value` is one element of the set at `path`.
    pub is_element: bool,
    /// The value of the part.
    pub value: Value,
}
