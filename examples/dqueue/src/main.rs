//! A distributed work queue over TCP.
//!
//! `dqueue --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `dqueue.tla`. The model sends three kinds of record with different fields, so the generated
/// message type is an enum.
mod model {
    mpcal_runtime::include_model!("dqueue");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    model::deployment().main()
}
