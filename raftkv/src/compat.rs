//! The types of release 0.1.1, and the conversions between them and the current ones.
//!
//! raftkv's own client protocol, the public API and old data directories use the released types.

pub mod model;
#[cfg(test)]
mod tests;
pub(crate) mod to_current;
pub(crate) mod to_released;
