//! The identity of a cluster, which nodes compare when they connect.

use serde::{Deserialize, Serialize};

use crate::base::encoding::encode;

/// The hashes of the model that a node runs and of the model's constants.
///
/// Two nodes refuse to communicate if their identities differ.
///
/// # Examples
///
/// ```edition2024
/// use mpcal_runtime::Identity;
///
/// const MODEL_HASH: u64 = 0x1234;
/// assert_ne!(Identity::new(MODEL_HASH, &3), Identity::new(MODEL_HASH, &5));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The hash of the model, which generated code defines as `MODEL_HASH`.
    pub model: u64,
    /// The hash of the serialized values of the model's constants.
    pub constants: u64,
}

impl Identity {
    /// Creates an identity from a model's hash and the values of its constants.
    #[must_use]
    pub fn new(model: u64, constants: &impl Serialize) -> Self {
        Self {
            model,
            constants: fnv(&encode(constants)),
        }
    }
}

/// Returns the 64-bit FNV-1a hash of `bytes`.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, b| {
        (hash ^ u64::from(*b)).wrapping_mul(0x0100_0000_01b3)
    })
}
