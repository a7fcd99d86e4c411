//! The tests of the prover.
//!
//! A test that runs a solver is marked `#[ignore = "needs z3: cargo xtask test"]`. That command runs every ignored test
//! of this crate whose path does not contain `corpus`.

mod corpus;
mod harness;
mod constants;
mod environment;
mod ghosts;
mod replay;
mod suggest;
