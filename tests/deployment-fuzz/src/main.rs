//! The command that `cargo xtask fuzz deployments` runs. Its exit code is 1 for a difference and 2 for any other error.

use std::process::ExitCode;

use anyhow::{Context, Result};
use mpcal_deployment_fuzz::fuzz;
use mpcal_test_support::Campaign;

fn run() -> Result<u64> {
    let mut arguments = std::env::args();
    arguments.next();
    let campaign = Campaign::from_arguments(&mut arguments)
        .context("usage: fuzz-deployments SEED COUNT SECONDS [SELECTION]...")?;
    fuzz(&campaign, &arguments.collect::<Vec<_>>())
}

fn main() -> ExitCode {
    match run() {
        Ok(0) => ExitCode::SUCCESS,
        Ok(_) => ExitCode::from(1),
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}
