//! The analyses of the Rust back end.

pub(super) mod uses;
