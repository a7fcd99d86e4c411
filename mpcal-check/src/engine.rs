//! The engines that compute successors: generated Rust, and the interpreter.

#[cfg(feature = "runtime")]
pub(crate) mod checker;
#[cfg(feature = "interpret")]
pub(crate) mod code;
#[cfg(feature = "runtime")]
pub(crate) mod compiled;
#[cfg(feature = "interpret")]
pub(crate) mod context;
#[cfg(feature = "interpret")]
pub(crate) mod excerpt;
#[cfg(feature = "interpret")]
pub(crate) mod explanation;
#[cfg(feature = "interpret")]
pub(crate) mod interpreted;
pub(crate) mod memo;
pub(crate) mod replay;
#[cfg(feature = "interpret")]
pub(crate) mod specification;
#[cfg(feature = "interpret")]
pub(crate) mod vacuity;
