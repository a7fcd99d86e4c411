//! A load-balanced file service that fails over when a server crashes during a download.
//!
//! `loadbalancer --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

mod console;
mod files;
mod nodes;
#[cfg(test)]
mod simulated;
mod workload;

use std::path::PathBuf;
use std::process::{ExitCode, Termination};

/// The code generated from `loadbalancer.tla`.
mod model {
    mpcal_runtime::include_model!("loadbalancer");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    model::deployment()
        .bind_files(|server| {
            let directory: PathBuf = server.node().setting("files")?;
            Ok(files::read(&directory)?)
        })
        .serve_client(console::serve)
        .main()
}
