//! A primary-backup key-value store. It stays available when one of its two servers crashes, and resynchronizes that
//! server when it restarts.
//!
//! `pbkv --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod client;
mod console;
mod nodes;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `pbkv.tla`.
mod model {
    mpcal_runtime::include_model!("pbkv");
}

/// The number of clients, unless the cluster file sets it.
const CLIENTS: i64 = 1;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    nodes::deployment(CLIENTS)
        .serve_client(console::serve)
        .main()
}
