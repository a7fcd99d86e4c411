//! The built-in workload and its command line.
//!
//! By default, the program starts every node as a child process, partitions and kills the nodes, and checks that all
//! carts converge. `shopcart node ID` runs a single node. `--bench` measures how quickly a change reaches all nodes.

mod arguments;
mod bench;
mod broadcast;
mod demo;
mod network;
mod process;

use std::path::Path;

use anyhow::{Result, bail};

use self::arguments::{Arguments, Role};
use crate::console;
use crate::node::{address, cluster, deployment};

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let arguments = Arguments::read();
    if arguments.bench {
        return bench::run(&arguments).await;
    }
    let (data, _temporary) = match &arguments.data {
        Some(data) => (data.clone(), None),
        None => {
            tempfile::tempdir().map(|directory| (directory.path().to_owned(), Some(directory)))?
        }
    };
    match arguments.role {
        None => demo::run(&arguments, &data).await,
        Some(Role::Node { id, through, new }) => {
            run_node(&arguments, &data, id, through, new).await
        }
    }
}

/// Runs node `id` until it is stopped or killed, recovering its cart from its write-ahead log in `data`.
///
/// If `through` is given, the node reaches its peers through proxies, the first of which listens on that port.
async fn run_node(
    arguments: &Arguments,
    data: &Path,
    id: i64,
    through: Option<u16>,
    is_new: bool,
) -> Result<()> {
    let deployment = deployment(arguments.nodes)
        .serve_shopper(console::change)
        .serve_shopper(console::show);
    let mut cluster = cluster(&deployment, through.unwrap_or(arguments.base_port))?.data(data);
    cluster.nodes[id as usize - 1].address = address(arguments.base_port, id).into();
    cluster.settings.is_new = is_new;
    match deployment.launch(&cluster, Some(id)).await {
        Err(error) if error.is_port_unavailable() => bail!("{error}, see --base-port"),
        launched => launched?.run().await?,
    };
    Ok(())
}
