//! The command that `cargo xtask fuzz deployments` runs. Its exit code is 1 for a difference and 2 for any other error.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{bail, Result};
use mpcal_deployment_fuzz::{fuzz, Campaign};

fn campaign() -> Result<Campaign> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [seed, count, seconds, selections @ ..] = &arguments[..] else {
        bail!("usage: fuzz-deployments SEED COUNT SECONDS [SELECTION]...")
    };

    Ok(Campaign {
        first_seed: seed.parse()?,
        model_count: count.parse()?,
        time_limit: Duration::from_secs(seconds.parse()?),
        selections: selections.to_vec(),
    })
}

fn main() -> ExitCode {
    match campaign().and_then(|campaign| fuzz(&campaign)) {
        Ok(0) => ExitCode::SUCCESS,
        Ok(_) => ExitCode::from(1),
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}
