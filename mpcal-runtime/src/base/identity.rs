//! The identity of a cluster, which nodes compare when they connect.

use std::hash::Hasher;

use fnv::FnvHasher;
use serde::{Deserialize, Serialize};

use crate::base::encoding::encode;

/// The hashes of the model that a node runs and of the model's constants.
///
/// Two nodes refuse to communicate if their identities differ.
///
/// # Examples
///
/// ```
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
        let mut hasher = FnvHasher::default();
        hasher.write(&encode(constants));
        Self {
            model,
            constants: hasher.finish(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of different releases compare this hash.
    #[test]
    fn constants_are_hashed_with_fnv_1a() {
        assert_eq!(Identity::new(0, &b'a').constants, 0xaf63_dc4c_8601_ec8c);
    }
}
