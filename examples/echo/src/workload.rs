//! The built-in workload and its command line.
//!
//! By default, the program runs the server and three callers in one process. `echo ID` runs only one of them.

use std::time::Instant;

use anyhow::Result;
use clap::{Parser, value_parser};

use crate::model::{self, Constants, SERVER};

pub const CONSTANTS: Constants = Constants {
    num_callers: 3,
    rounds: 1000,
};

/// Run an echo server and three callers over TCP on loopback
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this process: 0 is the server, 1 to 3 are the callers
    #[arg(value_parser = value_parser!(i64).range(SERVER..=CONSTANTS.num_callers))]
    process: Option<i64>,

    /// The server's port on 127.0.0.1; caller N listens on PORT + N
    #[arg(long, value_name = "PORT", default_value_t = 7400, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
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
