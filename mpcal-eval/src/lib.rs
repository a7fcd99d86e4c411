//! The evaluator for TLA+.

#![warn(unnameable_types, unreachable_pub)]

mod compile;
mod host;
pub mod library;
mod machine;
mod program;
pub mod spec;
mod value;

pub use self::compile::Temporal;
pub use self::host::Host;
pub use self::machine::{Error, ErrorKind, Options, Statistics};
pub use self::program::{Check, Checks, Evaluator, Program, SetupError, Successor};
