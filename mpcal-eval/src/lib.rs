//! The evaluator for TLA+.

#![warn(unnameable_types, unreachable_pub)]

pub mod library;
pub mod spec;
