//! A proxy that fails over between back-ends, over TCP.
//!
//! `proxy --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `proxy.tla`.
mod model {
    mpcal_runtime::include_model!("proxy");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    model::deployment().main()
}
