//! An echo server and its callers, over TCP.
//!
//! The compiler generates the nodes from the model, so this program only chooses which of them to run.

use std::time::Instant;

use anyhow::Result;
use clap::{value_parser, Parser};

use crate::model::{Constants, SERVER};

#[cfg(test)]
mod simulated;

/// The code generated from `echo.tla`.
mod model {
    mpcal_runtime::include_model!("echo");
}

const CONSTANTS: Constants = Constants {
    num_callers: 3,
    rounds: 1000,
};

/// Run an echo server and three callers over TCP on loopback
#[derive(Parser)]
struct Arguments {
    /// Run only this process: 0 is the server, 1 to 3 are the callers
    #[arg(value_parser = value_parser!(i64).range(SERVER..=CONSTANTS.num_callers))]
    process: Option<i64>,

    /// The server's port on 127.0.0.1; caller N listens on PORT + N
    #[arg(long, value_name = "PORT", default_value_t = 7400, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

#[tokio::main]
async fn main() -> Result<()> {
    let Arguments { process, base_port } = Arguments::parse();
    let deployment = model::deployment().constants(CONSTANTS);
    let mut nodes = loopback::launch(&deployment, deployment.loopback(base_port)?, process).await?;
    if process.is_none() {
        for (id, node) in (SERVER..).zip(nodes.nodes()) {
            eprintln!("process {id} is ready on {}", node.address());
        }
    }
    let started = Instant::now();
    nodes.run().await?;
    if process.is_none() && !nodes.is_interrupted() {
        let calls = CONSTANTS.num_callers * CONSTANTS.rounds;
        let seconds = started.elapsed().as_secs_f64();
        println!(
            "every caller was answered: {calls} calls, {:.0} a second",
            calls as f64 / seconds
        );
    }
    Ok(())
}
