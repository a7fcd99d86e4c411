//! Storage for a search: the visited set, the frontier and checkpoints, in memory and on disk.

pub(crate) mod blob;
pub(crate) mod checkpoint;
pub(crate) mod deduplicator;
pub(crate) mod frontier;
pub(crate) mod scratch;
pub(crate) mod spill_vec;
pub(crate) mod visited;
