//! Proofs by induction that a model's invariants hold for all values of its constants.
//!
//! [`prove`] shows that the invariants of a configuration together hold initially and are preserved by every step, and
//! that no evaluation fails. It needs the SMT solver z3 or cvc5, on the `PATH` or in `MPCAL_Z3` or `MPCAL_CVC5`.
//!
//! # Examples
//!
//! A test that requires a proof:
//!
//! ```no_run
//! use mpcal_prove::{prove, Options};
//!
//! prove("lock.tla", &Options::default())?.expect_proved();
//! # Ok::<(), mpcal_prove::Error>(())
//! ```

#![warn(unnameable_types, unreachable_pub)]

mod encode;
mod engine;
mod evaluation;
mod files;
mod options;
mod problem;
mod prover;
mod replay;
mod report;
mod smt;
mod solver;
mod suggest;
mod symbolic;
mod terms;

pub use self::files::prove;
pub use self::options::Options;
#[doc(hidden)]
pub use self::prover::prove_compilation;
#[doc(hidden)]
pub use self::report::Counterexample;
pub use self::report::{Error, Report, Verdict};
#[doc(hidden)]
pub use self::suggest::prove_module;
