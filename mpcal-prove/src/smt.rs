//! First-order formulas over integers and uninterpreted functions, and their SMT-LIB text. Nothing here knows TLA+.
//!
//! Every axiom that this module adds to a query is true in the *standard interpretation*, in which each symbol has the
//! meaning that its creator documents. An unsatisfiable query therefore has no counterpart among TLA+ states.

mod arithmetic;
pub(crate) mod cardinality;
pub(crate) mod clauses;
mod counting;
pub(crate) mod extremes;
pub(crate) mod grounding;
pub(crate) mod instantiation;
mod logic;
pub(crate) mod print;
pub(crate) mod recursion;
mod substitution;
mod sums;
mod term;
pub(crate) mod theory;

pub(crate) use self::substitution::Substitution;
pub(crate) use self::term::{Formula, Op, Range, Sort, Symbol, digest, is_arena_full, term_count};
