//! The tests of the prover.
//!
//! A test that runs a solver is marked `#[ignore = "needs z3: cargo xtask test --all"]`. That command runs every ignored test
//! of this crate whose path contains neither `corpus` nor `slow`.

mod campaign;
mod commands;
mod constants;
mod corpus;
mod coverage;
mod environment;
mod examples;
mod ghosts;
mod harness;
mod idioms;
mod instantiation;
mod limits;
mod mutants;
mod operators;
mod oracle;
mod properties;
mod raft;
mod random;
mod recursion;
mod replay;
mod slow;
mod soundness;
mod suggest;
