//! Support for rolling upgrades of servers that were built from commit b166118.
//!
//! Servers reject peers that announce a different model hash, and the compiler of that commit computed a different hash
//! for the same model. Current servers therefore announce the old hash.

use mpcal_runtime::compat::IdentityAs;
use mpcal_runtime::Identity;

use crate::raft::{Constants, MODEL_HASH};

/// The `MODEL_HASH` of servers built from commit b166118.
const RELEASED_HASH: u64 = 0x3dcc_1ffa_e7d3_d119;

/// The hash that the current compiler computes for the model as it was at commit b166118.
///
/// Comparing this constant with `MODEL_HASH` detects later changes to the model, so do not update it when the model
/// changes.
const SAME_MODEL_HASH: u64 = 0x55ee_5d03_3e06_a171;

/// Returns the identity that a server announces to its peers.
///
/// As long as the model is the same as at commit b166118, the identity contains that commit's hash, `RELEASED_HASH`, so
/// that old and new servers accept each other.
pub(crate) fn identity(constants: &Constants) -> Identity {
    constants.identity_as(if MODEL_HASH == SAME_MODEL_HASH { RELEASED_HASH } else { MODEL_HASH })
}
