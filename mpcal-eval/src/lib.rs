//! The evaluator for TLA+.

#![warn(unnameable_types, unreachable_pub)]

mod host;
pub mod library;
mod machine;
pub mod spec;
mod value;

pub use self::host::Host;
pub use self::machine::{Error, ErrorKind, Options, Statistics};
