//! The computation of `MODEL_HASH`, which nodes compare when they connect to detect that they run different models.
//!
//! In: the normal form before specialization, and the types of `ref` parameters. Out: a [stable
//! hash](crate::base::stable_hash).
//!
//! The encoding is explicit, so the hash does not depend on the compiler's own names or ids. The words that it feeds to
//! the hasher are a stored format: changing one changes the hash of existing models.

mod code;
mod wire_types;

pub(crate) use code::{model_hash, slice_hash};
