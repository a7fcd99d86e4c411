//! The fuzzer behind `cargo xtask fuzz deployments`, which compares generated nodes with their checked model.
//!
//! ```text
//! seed ─▶ generate ─▶ model ─┬─▶ batch (rustc) ─▶ simulate ─▶ history ─┬─▶ judge ─▶ tally
//!                            └─▶ the state graph that `verify` explores ┘
//! ```
//!
//! [`fuzz`] compiles the models in batches. Each batch is a program that links this library and calls [`run_batch`].

mod bank;
mod batch;
mod campaign;
mod erased;
mod generate;
mod graph;
mod history;
mod judge;
mod model;
mod simulate;
mod subscriber;
mod tally;
mod trial;

pub use mpcal_raft::ReplicatedLog;
pub use mpcal_runtime::generated;

pub use self::campaign::fuzz;
pub use self::erased::{Wire, wire};
pub use self::trial::run_batch;
