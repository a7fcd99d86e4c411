//! A shopping cart replicated as a CRDT (conflict-free replicated data type). Each node changes its own replica without
//! waiting for the others.
//!
//! `shopcart --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod console;
mod node;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `shopcart.tla`.
mod model {
    mpcal_runtime::include_model!("shopcart");
}

/// The number of nodes, unless the cluster file sets it.
const NODES: i64 = 3;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    node::deployment(NODES)
        .serve_shopper(console::change)
        .serve_shopper(console::show)
        .main()
}
