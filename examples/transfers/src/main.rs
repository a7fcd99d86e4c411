//! Bank branches that transfer money to each other exactly once, despite crashes.
//!
//! `transfers --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod branch;
mod console;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `transfers.tla`.
mod model {
    mpcal_runtime::include_model!("transfers");
}

/// The number of branches, unless the cluster file sets it.
const BRANCHES: i64 = 3;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    branch::deployment(BRANCHES)
        .serve_branch(console::order)
        .serve_branch(|branch| branch::show_statements(branch, console::show))
        .main()
}
