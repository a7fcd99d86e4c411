//! A replicated key-value store built from two separately checked models: a state machine and a consensus protocol.
//!
//! `modular --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod console;
mod node;
mod session;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `consensus.tla`, the consensus protocol.
mod consensus {
    mpcal_runtime::include_model!("consensus");
}

/// The code generated from `store.tla`, the state machine.
mod store {
    mpcal_runtime::include_model!("store");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    node::deployment().serve_server(console::serve).main()
}
