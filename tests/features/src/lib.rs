//! An empty crate whose manifest unifies Cargo features.
//!
//! Cargo resolves the features of build scripts and procedural macros separately from those of tests. If any dependency
//! of the compiler or the runtime gets different features, cargo compiles that dependency and all its dependents twice.
//! The manifest enables on each side what only the other side asks for. It affects only `--workspace` builds.
//!
//! `cargo xtask test` warns if the manifest is out of date, and names the features to add.
