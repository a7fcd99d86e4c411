//! The built-in workload and its command line.
//!
//! By default, the program measures how quickly the servers converge. `counter ID` runs one server and reads commands
//! from standard input.

mod measure;

use anyhow::Result;
use clap::{Parser, value_parser};

use crate::console;
use crate::server::{self, Page};

/// Replicate two CRDT counters and a map over TCP on loopback, and measure how quickly the servers converge
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this server (IDs start at 1) and read commands from standard input: `look`, `vote 1`, `vote -1`,
    /// `label KEY TEXT`
    #[arg(value_parser = value_parser!(i64).range(1..=9))]
    server: Option<i64>,

    /// Number of servers
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(i64).range(1..=9))]
    servers: i64,

    /// Number of changes in the latency test, and per server in the throughput test
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = value_parser!(i64).range(1..=1_000_000))]
    changes: i64,

    /// Server 1's port on 127.0.0.1; the other servers use the following ports
    #[arg(long, value_name = "PORT", default_value_t = 8300, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        server,
        servers,
        changes,
        base_port,
    } = Arguments::parse();
    let deployment = server::deployment(servers, false);
    let cluster = server::cluster(&deployment, base_port)?;
    if let Some(id) = server {
        loopback::launch(&deployment.serve_server(console::serve), cluster, Some(id))
            .await?
            .run()
            .await?;
        return Ok(());
    }
    let mut running = loopback::launch(&deployment, cluster, None).await?;
    let pages = running
        .processes()
        .iter()
        .map(Page::new)
        .collect::<Result<_, _>>()?;
    running.watch(measure::run(pages, changes)).await
}
