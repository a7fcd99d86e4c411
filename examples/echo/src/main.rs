//! An echo server and its callers, over TCP.
//!
//! `echo --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `echo.tla`.
mod model {
    mpcal_runtime::include_model!("echo");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    model::deployment().main()
}
