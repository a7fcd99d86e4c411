//! A petition that can be signed at several desks. It shows how one model can implement a variable of another: the
//! signatures are stored in a replicated set that is a separate model.
//!
//! `nested --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod desk;
#[cfg(test)]
mod simulated;
mod workload;

use std::process::{ExitCode, Termination};

/// The code generated from `growset.tla`, the inner model.
mod growset {
    mpcal_runtime::include_model!("growset");
}

/// The code generated from `nested.tla`, the outer model.
mod petition {
    mpcal_runtime::include_model!("nested");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    desk::deployment().main()
}
