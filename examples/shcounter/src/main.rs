//! A replicated counter whose copies are kept consistent by two-phase commit.
//!
//! `shcounter --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod member;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `shcounter.tla`.
mod model {
    mpcal_runtime::include_model!("shcounter");
}

/// The number of nodes, unless the cluster file sets it.
const NODES: i64 = 3;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    member::deployment(NODES).main()
}
