//! The analyses of the Rust back end. None of them knows the code generator or produces tokens.
//!
//! In: a typed model, or a part of one. Out: a table or diagnostics. [`emit`](super::emit) has their order.

pub(super) mod definite_assignment;
pub(super) mod last_use;
pub(super) mod opaque_sets;
pub(super) mod options;
pub(super) mod uses;
