//! Foundations that every layer uses: errors, the binary encoding of values, and the identity of a cluster.

pub(crate) mod encoding;
pub(crate) mod error;
pub(crate) mod identity;
pub(crate) mod log_queue;
pub(crate) mod shard_name;
pub(crate) mod warning;
