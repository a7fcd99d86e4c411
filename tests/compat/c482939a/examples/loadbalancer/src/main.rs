//! A load-balanced file service that fails over when a server crashes during a download.
//!
//! By default, the program runs every role in one process. It kills one server during the run and restarts it with
//! newer files. `loadbalancer ID` runs a single process.

mod files;
mod nodes;
#[cfg(test)]
mod simulated;
mod workload;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use clap::{value_parser, Parser};
use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;

use crate::model::{ClientHandle, BALANCER};
use crate::nodes::{describe, fetch, CLIENTS, SERVERS};
use crate::workload::Workload;

/// The code generated from `loadbalancer.tla`.
mod model {
    mpcal_runtime::include_model!("loadbalancer");
}

/// Serve files from three load-balanced servers over TCP on loopback, and kill one server during the run
#[derive(Parser)]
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

#[tokio::main]
async fn main() -> Result<()> {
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
    loopback::launch(&deployment.serve_client(serve_stdin), cluster, process)
        .await?
        .run()
        .await?;
    Ok(())
}

/// Downloads and prints each file that is named on standard input.
async fn serve_stdin(client: ClientHandle) -> Result<(), BoxError> {
    let mut commands = read_commands("the name of a file, without spaces", |words| {
        <[&str; 1]>::try_from(words)
            .ok()
            .map(|[name]| name.to_owned())
    });
    while let Some(name) = commands.recv().await {
        match fetch(&client, &name).await {
            Ok(content) => println!("{}", String::from_utf8_lossy(&content)),
            Err(error) => eprintln!("{error}"),
        }
    }
    Ok(())
}

/// Runs the balancer, the servers and the clients.
///
/// Server 1 is killed after a third of the downloads have started, and restarts with newer files after two thirds.
async fn run_all(base_port: u16, fetches: u64) -> Result<()> {
    let has_started = AtomicBool::new(false);
    let load = move |id| {
        Ok(workload::files(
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
