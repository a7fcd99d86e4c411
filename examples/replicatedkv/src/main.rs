//! A replicated key-value store whose replicas apply the same commands in the order of their Lamport timestamps.
//!
//! `replicatedkv --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod console;
mod replica;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

use crate::replica::Store;

/// The code generated from `replicatedkv.tla`.
mod model {
    mpcal_runtime::include_model!("replicatedkv");
}

/// The number of replicas, unless the cluster file sets it.
const REPLICAS: i64 = 3;

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    replica::deployment(REPLICAS)
        .serve_replica(|replica| async move { Ok(console::serve(&Store::new(&replica)?).await?) })
        .main()
}
