//! The built-in workload and its command line.
//!
//! By default, the program runs all replicas in one process, each with its own users, and checks that the history is
//! linearizable. `replicatedkv ID` runs one replica and reads commands from standard input.

pub mod users;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::{Parser, value_parser};
use tokio::task::JoinSet;

use self::users::History;
use crate::console;
use crate::replica::{self, Store};

/// Run a replicated key-value store, ordered by Lamport clocks, over TCP on loopback
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this replica (IDs start at 1) and read commands from standard input: `put KEY VALUE`, `get KEY`
    #[arg(value_parser = value_parser!(i64).range(1..=9))]
    replica: Option<i64>,

    /// Number of replicas
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(i64).range(1..=9))]
    replicas: i64,

    /// Number of users per replica; each submits one command at a time
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = value_parser!(u64).range(1..=10_000))]
    users: u64,

    /// Total number of commands, across all users
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = value_parser!(u64).range(1..=100_000_000))]
    commands: u64,

    /// Directory for the replicas' write-ahead logs; by default a temporary directory
    #[arg(long, value_name = "DIRECTORY")]
    data: Option<PathBuf>,

    /// Replica 1's port on 127.0.0.1; the other replicas use the following ports
    #[arg(long, value_name = "PORT", default_value_t = 8200, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        replica,
        replicas,
        users,
        commands,
        data,
        base_port,
    } = Arguments::parse();
    let temporary = tempfile::tempdir()?;
    let data = data.unwrap_or_else(|| temporary.path().to_owned());
    let deployment = replica::deployment(replicas);
    let cluster = deployment
        .loopback(base_port)?
        .name_nodes("replica")
        .data(data);
    let mut nodes = loopback::launch(&deployment, cluster, replica).await?;
    let stores = nodes
        .processes()
        .iter()
        .map(Store::new)
        .collect::<Result<Vec<_>>>()?;
    if replica.is_some() {
        return nodes.run_during(console::serve(&stores[0])).await.map(drop);
    }
    let started = Instant::now();
    let history = Arc::new(History::new(commands, 50));
    let mut tasks = JoinSet::new();
    for store in &stores {
        (0..users).for_each(|_| {
            drop(tasks.spawn(history.clone().run_user(store.clone(), Duration::ZERO)))
        });
    }
    nodes
        .watch(async { tasks.join_all().await.into_iter().collect::<Result<()>>() })
        .await?;
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{commands} commands at {replicas} replicas in {seconds:.2} s, {:.0} a second",
        commands as f64 / seconds
    );
    history.check()?;
    println!("the history is linearizable");
    Ok(())
}
