//! The operators of the standard and community modules that are implemented in Rust.

use crate::spec::Builtin;

/// An operator of a module that the evaluator implements itself, as TLC's Java overrides do.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct LibraryOperator {
    /// The module that defines the operator, such as `Naturals` or `SequencesExt`.
    pub module: &'static str,
    /// The name of the operator. A symbol has its canonical spelling, such as `<=` or `\o`. Negation is `-.`.
    pub name: &'static str,
    /// The arity of each parameter: 0 for a value, and otherwise the number of arguments of an operator parameter.
    pub parameters: &'static [usize],
    /// The operator to apply in a [`TermKind::Builtin`](crate::spec::TermKind::Builtin).
    pub builtin: Builtin,
}

/// Returns every operator that the evaluator implements for a module.
pub fn operators() -> impl Iterator<Item = LibraryOperator> {
    CORE.iter().map(|&(module, name, parameters, builtin)| LibraryOperator { module, name, parameters, builtin })
}

/// The operators that the compiler generates special code for, each with its module, name and parameters.
const CORE: &[(&str, &str, &[usize], Builtin)] = &[
    ("Naturals", "Nat", &[], Builtin::Naturals),
    ("Naturals", "+", &[0, 0], Builtin::Add),
    ("Naturals", "-", &[0, 0], Builtin::Subtract),
    ("Naturals", "*", &[0, 0], Builtin::Multiply),
    ("Naturals", "\\div", &[0, 0], Builtin::Divide),
    ("Naturals", "%", &[0, 0], Builtin::Modulo),
    ("Naturals", "^", &[0, 0], Builtin::Power),
    ("Naturals", "<", &[0, 0], Builtin::Less),
    ("Naturals", "<=", &[0, 0], Builtin::LessOrEqual),
    ("Naturals", ">", &[0, 0], Builtin::Greater),
    ("Naturals", ">=", &[0, 0], Builtin::GreaterOrEqual),
    ("Naturals", "..", &[0, 0], Builtin::Interval),
    ("Integers", "Int", &[], Builtin::Integers),
    ("Integers", "-.", &[0], Builtin::Negate),
    ("Sequences", "Seq", &[0], Builtin::Sequences),
    ("Sequences", "Len", &[0], Builtin::Length),
    ("FiniteSets", "Cardinality", &[0], Builtin::Cardinality),
    ("TLC", "Assert", &[0, 0], Builtin::Assert),
];
