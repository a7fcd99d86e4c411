//! The tests of the prover.
//!
//! A test that runs a solver is marked `#[ignore = "needs z3: cargo xtask test"]`. That command runs every ignored test
//! of this crate whose path does not contain `corpus`.

mod campaign;
mod constants;
mod corpus;
mod environment;
mod examples;
mod ghosts;
mod harness;
mod mutants;
mod operators;
mod oracle;
mod raft;
mod random;
mod replay;
mod soundness;
mod suggest;
