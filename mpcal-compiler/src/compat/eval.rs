//! The interpreter for archetypes, on which `mpcal-check` is built. A later major release will make it private.
//!
//! To check a model, use `mpcal_check::Interpreted`. To explore one in a test, use `mpcal_build::Config::explore`.

pub use crate::execution::*;
