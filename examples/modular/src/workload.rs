//! The built-in workload and its command line.
//!
//! By default, the program runs three nodes in one process and repeatedly kills the leader between rounds of puts and
//! gets. `modular node ID` runs a single node.

mod demo;
pub mod writers;

use std::path::PathBuf;

use anyhow::Result;
use clap::{Parser, Subcommand, value_parser};

use self::writers::Writers;
use crate::node::{Clients, connect, describe};

/// Run a replicated store, built from two separately checked models, over TCP on loopback
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
pub struct Arguments {
    /// The role of this process; by default it runs all nodes and repeatedly kills the leader
    #[command(subcommand)]
    role: Option<Role>,

    /// Number of clients per node
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 16,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=10_000))]
    clients: i64,

    /// Number of put and get pairs per client between two kills
    #[arg(
        long,
        global = true,
        value_name = "N",
        default_value_t = 20,
        allow_negative_numbers = true
    )]
    #[arg(value_parser = value_parser!(i64).range(1..=1_000_000))]
    rounds: i64,

    /// Node 1's port on 127.0.0.1; the other nodes use the following ports
    #[arg(long, global = true, value_name = "PORT", default_value_t = 8100)]
    #[arg(value_parser = value_parser!(u16).range(1..=65_000))]
    base_port: u16,
}

#[derive(Subcommand)]
enum Role {
    /// Run one node, whose clients put and get as soon as a quorum is up
    Node {
        /// The node's ID, from 1 to 3
        #[arg(value_parser = value_parser!(i64).range(1..=3), allow_negative_numbers = true)]
        id: i64,

        /// Directory for the node's write-ahead log
        #[arg(long, value_name = "DIRECTORY")]
        data: PathBuf,
    },
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        role,
        clients,
        rounds,
        base_port,
    } = Arguments::parse();
    let writers = Writers::new(clients, rounds)?;
    let (deployment, cluster) = describe(base_port)?;
    let temporary = tempfile::tempdir()?;
    let (id, data) = role.map_or(
        (None, temporary.path().to_owned()),
        |Role::Node { id, data }| (Some(id), data),
    );
    let mut nodes = loopback::launch(&deployment, cluster.data(data), id).await?;
    match id {
        None => demo::run(&deployment, nodes, writers).await,
        Some(id) => nodes
            .run_during(serve(connect(&nodes.process(id)?)?, writers))
            .await
            .map(drop),
    }
}

/// Runs the workload once at one replica, and never returns, so that the node keeps serving its peers.
async fn serve(replica: Clients, mut writers: Writers) -> Result<()> {
    let replicas = [replica];
    if let Err(error) = writers.put_and_get(&replicas).await {
        eprintln!("error: {error:#}");
    }
    std::future::pending().await
}
