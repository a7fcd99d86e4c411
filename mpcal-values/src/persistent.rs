//! Persistent containers that share structure: the storage of sets, functions and sequences.
//!
//! A step keeps the previous version of each collection for rollback, so a modification usually copies the path to one
//! leaf. Versions share everything else, which lets comparisons and deltas skip it.

mod chunk;
pub(crate) mod iter;
pub(crate) mod list;
mod node;
pub(crate) mod sharing;
pub(crate) mod sorted;
mod tree;
pub(crate) mod visits;

pub use self::chunk::Item;
