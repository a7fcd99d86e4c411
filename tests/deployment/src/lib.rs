//! Rust types that the models in `models` refer to.
