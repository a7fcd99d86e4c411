//! A replicated log based on Simplex consensus, among four nodes of which one is Byzantine.
//!
//! `simplex --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod node;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};
use std::time::Duration;

/// The code generated from `simplex.tla`.
mod model {
    mpcal_runtime::include_model!("simplex");
}

/// The time after which a node votes to skip a slot.
const SLOT_TIMEOUT: Duration = Duration::from_secs(1);

fn main() -> anyhow::Result<ExitCode> {
    if loopback::is_workload() {
        return Ok(workload::main().report());
    }

    let keys = loopback::keys::load("keys".as_ref(), node::NODES)?;
    Ok(node::deployment(keys, SLOT_TIMEOUT).main())
}
