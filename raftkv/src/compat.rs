//! The model of release 0.1.1, and the conversions between its types and the current ones.
//!
//! raftkv's own client protocol, the public API and old data directories use the released types.

#[cfg(test)]
mod tests;
pub(crate) mod to_current;
pub(crate) mod to_released;

/// The code generated from the model of release 0.1.1, whose types the client library and its protocol use.
#[allow(unnameable_types, unreachable_pub, reason = "generated code")]
pub mod model {
    mpcal_runtime::include_model!("released/raftkv");
}
