//! Bracha's reliable broadcast among four nodes, one of which is Byzantine.
//!
//! `bracha --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod node;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `bracha.tla`.
mod model {
    mpcal_runtime::include_model!("bracha");
}

fn main() -> anyhow::Result<ExitCode> {
    if loopback::is_workload() {
        return Ok(workload::main().report());
    }

    let keys = loopback::keys::load("keys".as_ref(), node::NODES)?;
    Ok(node::deployment(keys).main())
}
