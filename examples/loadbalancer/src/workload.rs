//! The built-in workload and its command line.
//!
//! By default, the program runs every role in one process. It kills one server during the run and restarts it with
//! newer files. `loadbalancer ID` runs a single process.

pub mod downloads;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;
use clap::{Parser, value_parser};

use self::downloads::Workload;
use crate::model::BALANCER;
use crate::nodes::{CLIENTS, SERVERS, describe};
use crate::{console, files};

/// Serve files from three load-balanced servers over TCP on loopback, and kill one server during the run
#[derive(Parser)]
#[command(after_help = loopback::CLUSTER_HELP)]
struct Arguments {
    /// Run only this process: 0 is the balancer, 1 to 3 are servers, and 4 to 7 are clients that read file names from
    /// standard input
    #[arg(value_parser = value_parser!(i64).range(BALANCER..=SERVERS + CLIENTS))]
    process: Option<i64>,

    /// Number of downloads
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u64).range(1..=100_000_000))]
    fetches: u64,

    /// Directory to serve when running a single server
    #[arg(long, value_name = "DIRECTORY", default_value = ".")]
    files: PathBuf,

    /// The first of 8 consecutive ports on 127.0.0.1
    #[arg(long, value_name = "PORT", default_value_t = 8700, value_parser = value_parser!(u16).range(1..=64_000))]
    base_port: u16,
}

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        process,
        fetches,
        files,
        base_port,
    } = Arguments::parse();
    if process.is_none() {
        return run_all(base_port, fetches).await;
    }
    let (deployment, cluster) = describe(base_port, move |_| files::read(&files))?;
    loopback::launch(&deployment.serve_client(console::serve), cluster, process)
        .await?
        .run()
        .await?;
    Ok(())
}

/// Runs the balancer, the servers and the clients.
///
/// Server 1 is killed after a third of the downloads have started, and restarts with newer files after two thirds.
async fn run_all(base_port: u16, fetches: u64) -> Result<()> {
    let has_started = AtomicBool::new(false);
    let load = move |id| {
        Ok(downloads::files(
            id == 1 && has_started.swap(true, Ordering::Relaxed),
        ))
    };
    let (deployment, cluster) = describe(base_port, load)?;
    let mut nodes = loopback::launch(&deployment, cluster, None).await?;
    let workload = Arc::new(Workload::new(fetches));
    let downloads = workload.fetch(nodes.processes(), Duration::ZERO);
    let faults = async {
        nodes.watch(workload.wait_for_thirds(1)).await?;
        nodes.kill(1)?;
        println!("server 1 was killed");
        nodes.watch(workload.wait_for_thirds(2)).await?;
        deployment.restart(&mut nodes, 1).await?;
        println!("server 1 restarted with newer files");
        nodes.watch(std::future::pending()).await
    };
    tokio::select! {
        failed = faults => failed,
        fetched = downloads => fetched,
    }
}
