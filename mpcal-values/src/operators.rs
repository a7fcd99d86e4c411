//! The built-in operators of TLA+, which generated code calls.
//!
//! An operator that can fail returns [`Eval`]. It fails where TLC would report an error, on 64-bit overflow, or if a
//! set is too large to enumerate.

mod bags;
mod depth;
mod integers;
mod membership;
#[doc(hidden)]
pub mod plan;
mod quantified;
mod sequences;
mod sets;
mod strings;

pub use bags::*;
pub use depth::*;
pub use integers::*;
pub use membership::*;
pub use quantified::*;
pub use sequences::*;
pub use sets::*;
pub use strings::*;

use std::cell::LazyCell;

use crate::{Data, Eval, EvalError};

/// An operand that can be passed either as `T` or as `&T`, for operators that build their result by modifying an
/// operand.
///
/// The operator modifies an owned `T` in place. It clones a `&T` first.
pub trait Given<T> {
    /// Converts the operand to an owned `T` that the operator can modify. A borrowed operand is cloned.
    fn given(self) -> T;
}

impl<T> Given<T> for T {
    fn given(self) -> T {
        self
    }
}

impl<T: Clone> Given<T> for &T {
    fn given(self) -> T {
        self.clone()
    }
}

/// Converts between two Rust representations of the same TLA+ value, by way of [`Value`](crate::Value).
///
/// # Errors
/// Fails if `B` cannot represent the value.
pub fn convert<A: Data, B: Data>(value: &A) -> Eval<B> {
    B::from_value(&value.to_value())
}

/// Creates the lazy value of a `LET` definition, which is evaluated on first use.
pub fn lazy<T, F: FnOnce() -> Eval<T>>(value: F) -> LazyCell<Eval<T>, F> {
    LazyCell::new(value)
}

/// Evaluates the expression of a PlusCal binding `with (x = …)`. The caller stores the result, and reports an error
/// only if `x` is used.
///
/// The evaluation itself cannot wait until that use, because the variables in the expression may be assigned in
/// between.
pub fn deferred<T>(value: impl FnOnce() -> Eval<T>) -> Eval<T> {
    value()
}

/// Reads a name that `LET` or `with` has bound. `value` is the result of evaluating the name's definition through
/// [`lazy`] or [`deferred`].
///
/// Generated code calls this wherever the name is used, so that a failing definition causes no error if it is unused.
///
/// # Errors
/// Returns the error from evaluating the definition, if there was one.
pub fn needed<T>(value: &Eval<T>) -> Eval<&T> {
    value.as_ref().map_err(Clone::clone)
}

/// Checks an `ASSUME` statement. `text` identifies the assumption in the error message.
///
/// # Errors
/// Fails if `condition` is `false`.
pub fn assume(condition: bool, text: &str) -> Eval<()> {
    if condition {
        Ok(())
    } else {
        Err(EvalError(format!("the constants violate {text}")))
    }
}

/// Stands in for an `ASSUME` that only the model checker can evaluate. `text` identifies the assumption, and `name` a
/// constant that it mentions.
///
/// # Errors
/// Fails unless the constant's `value` is the `configured` one, for which the checker evaluates the assumption.
pub fn assume_configured<T: Data>(
    value: &T,
    configured: Option<T>,
    name: &str,
    text: &str,
) -> Eval<()> {
    let remedy = match configured {
        Some(configured) if configured == *value => return Ok(()),
        Some(configured) => format!(
            "the model's configuration has {}; change it there, verify the model and rebuild",
            configured.to_value()
        ),
        None => "give it that value in the model's configuration, verify the model and rebuild"
            .to_owned(),
    };
    Err(EvalError(format!(
        "`{name}` is {}, but only the model checker can evaluate {text}: {remedy}",
        value.to_value()
    )))
}
