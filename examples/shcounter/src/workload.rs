//! The built-in workload and its command line.
//!
//! By default, the program runs all nodes in one process and increments the counter from all of them concurrently.
//! `shcounter ID` runs one node and reads commands from standard input.

pub mod ledger;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Result;
use clap::{Parser, value_parser};
use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;
use tokio::task::JoinSet;

use self::ledger::Ledger;
use crate::member::{deployment, increment};
use crate::model::MemberHandle;

/// Run a replicated counter over TCP on loopback, with a two-phase commit for each increment
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this node (IDs start at 1), and increment the counter for each line `count` on standard input
    #[arg(value_parser = value_parser!(i64).range(1..=9))]
    node: Option<i64>,

    /// Number of nodes
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(i64).range(2..=9))]
    nodes: i64,

    /// Total number of increments, across all nodes
    #[arg(long, value_name = "N", default_value_t = 200, value_parser = value_parser!(i64).range(1..=100_000_000))]
    counts: i64,

    /// Directory for the nodes' write-ahead logs; by default a temporary directory
    #[arg(long, value_name = "DIRECTORY")]
    data: Option<PathBuf>,

    /// Node 1's port on 127.0.0.1; the other nodes use the following ports
    #[arg(long, value_name = "PORT", default_value_t = 8600, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        node,
        nodes,
        counts,
        data,
        base_port,
    } = Arguments::parse();
    let temporary = tempfile::tempdir()?;
    let data = data.unwrap_or_else(|| temporary.path().to_owned());
    let deployment = deployment(nodes);
    let cluster = deployment
        .loopback(base_port)?
        .name_nodes("node")
        .data(data);
    if let Some(id) = node {
        loopback::launch(&deployment.serve_member(serve_stdin), cluster, Some(id))
            .await?
            .run()
            .await?;
        return Ok(());
    }
    let mut running = loopback::launch(&deployment, cluster, None).await?;
    let started = Instant::now();
    let ledger = Arc::new(Ledger::new(counts));
    let mut tasks = JoinSet::new();
    for member in running.processes::<MemberHandle>() {
        let ledger = ledger.clone();
        tasks.spawn(async move {
            while ledger.count(&member).await? {}
            anyhow::Ok(())
        });
    }
    while let Some(done) = running
        .watch(async { anyhow::Ok(tasks.join_next().await) })
        .await?
    {
        done??;
    }
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{nodes} nodes have counted to {} in {seconds:.2} s, {:.0} a second",
        ledger.newest(),
        counts as f64 / seconds
    );
    println!("no number was handed out twice");
    Ok(())
}

/// Increments the counter and prints the result for each `count` command on standard input.
async fn serve_stdin(member: MemberHandle) -> Result<(), BoxError> {
    let mut commands = read_commands("`count`", |words| (*words == ["count"]).then_some(()));
    while commands.recv().await.is_some() {
        match increment(&member).await {
            Ok(number) => println!("{number}"),
            Err(error) => eprintln!("error: {error}"),
        }
    }
    Ok(())
}
