//! A web page's view count, vote total and labels, replicated across servers as CRDTs (conflict-free replicated data
//! types).
//!
//! `counter --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod console;
mod server;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `counter.tla`.
mod model {
    mpcal_runtime::include_model!("counter");
}

/// The number of servers, unless the cluster file sets it.
const SERVERS: i64 = 3;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    let is_durable = false;
    server::deployment(SERVERS, is_durable)
        .serve_server(console::serve)
        .main()
}
