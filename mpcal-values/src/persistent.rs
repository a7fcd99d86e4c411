//! Persistent containers that share structure: the storage of sets, functions and sequences.
//!
//! A step keeps the previous version of each collection for rollback, so a modification copies the path to one leaf,
//! unless [`patches`] defers it. Versions share everything else, which lets comparisons and deltas skip it.
//!
//! An operator that changes a few items must therefore edit a clone: a rebuilt collection costs a full comparison.

mod chunk;
pub(crate) mod derived;
pub(crate) mod entries;
mod hint;
pub(crate) mod iter;
pub(crate) mod list;
mod node;
mod patches;
pub(crate) mod prefix;
mod release;
pub(crate) mod sharing;
pub(crate) mod sorted;
pub(crate) mod tree;
pub(crate) mod visits;

pub use self::chunk::Item;
