//! The operations with which generated code evaluates a set expression without building the set.
//!
//! This module is not public API: its names are stable only within one version.

mod index;
mod indices;
mod keyed;
mod library;
mod memo;
mod recursion;
mod scan;
mod stream;

pub use crate::persistent::visits::visit_count;
pub use index::*;
pub use indices::*;
pub use keyed::*;
pub use library::*;
pub use memo::*;
pub use recursion::*;
pub use scan::*;
pub use std::cmp::Reverse;
pub use stream::*;

use crate::Eval;

/// Evaluates `plan`, or the written expression `fallback` if the plan needs an operand that has no value.
pub fn or_else<T>(plan: impl FnOnce() -> Eval<T>, fallback: impl FnOnce() -> Eval<T>) -> Eval<T> {
    plan().or_else(|_| fallback())
}

/// Evaluates the plan of an operator that cannot fail.
///
/// # Panics
/// Panics if the plan fails, which is a fault of the compiler.
pub fn infallible<T>(plan: impl FnOnce() -> Eval<T>) -> T {
    plan().expect("a plan fails only where its expression does")
}
