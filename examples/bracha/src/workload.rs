//! The built-in workload and its command line.
//!
//! By default, the program runs all nodes in one process, each with its own socket and signing key. `bracha node ID`
//! and `bracha liar ID` run a single node.

mod arguments;
pub mod liar;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Parser;
use mpcal_runtime::deploy::{Cluster, Keyring};
use mpcal_runtime::resource::OutputReceiver;
use mpcal_runtime::value::Str;
use tokio::time::timeout;

use self::arguments::{Arguments, Role};
use crate::model::Constants;
use crate::node::{self, NODES, deliveries, deployment, submit, value};

/// The ID of the Byzantine node when all nodes run in one process.
pub const LIAR: i64 = 4;

/// The longest wait for a delivery. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        role,
        broadcasts,
        keys,
        generate_keys,
        base_port,
    } = Arguments::parse();
    if let Some(directory) = generate_keys {
        return loopback::keys::generate(&directory, NODES);
    }

    let temporary = tempfile::tempdir()?;
    let local_nodes = role.map_or(1..=NODES, |(Role::Node { id } | Role::Liar { id })| id..=id);
    let keys = loopback::keys::exchange(
        keys.as_deref().unwrap_or(temporary.path()),
        local_nodes,
        NODES,
    )
    .await?;
    let cluster = node::cluster(broadcasts, base_port);
    match role {
        None => run_all(&cluster, keys).await,
        Some(Role::Node { id }) => run_node(cluster, keys, id).await,
        Some(Role::Liar { id }) => liar::run(cluster, keys, id).await,
    }
}

/// Runs the honest node `id` and prints the values that it delivers.
async fn run_node(cluster: Cluster<Constants>, keys: Keyring<i64>, id: i64) -> Result<()> {
    let deployment = deployment(keys)
        .serve(|node| submit(node, Duration::ZERO))
        .serve(|node| async move {
            for (broadcast, delivered) in (1..).zip(deliveries(&node)?) {
                println!("{broadcast}: {}", delivered.receive().await.as_str());
            }
            Ok(())
        });
    loopback::launch(&deployment, cluster, Some(id))
        .await?
        .run()
        .await?;
    Ok(())
}

/// Runs three honest nodes and the Byzantine node, and checks the deliveries.
async fn run_all(cluster: &Cluster<Constants>, keys: Keyring<i64>) -> Result<()> {
    let check = async {
        let mut running = loopback::liar::start_honest(&deployment(keys.clone()), cluster).await?;
        for node in running.nodes() {
            submit(node.handle(), Duration::ZERO)
                .await
                .map_err(|error| anyhow!(error))?;
        }
        let nodes: Vec<_> = running
            .nodes()
            .iter()
            .map(|node| deliveries(node))
            .collect::<Result<_, _>>()?;
        running.watch(check(&cluster.constants, &nodes)).await
    };
    tokio::select! {
        failed = liar::run(cluster.clone(), keys.clone(), LIAR) => failed,
        checked = check => checked,
    }
}

/// Checks the deliveries of the honest `nodes`.
///
/// Every node must deliver each broadcast of an honest sender unchanged. If one node has delivered a broadcast of the
/// Byzantine sender, all must deliver the same value.
pub async fn check(constants: &Constants, nodes: &[Vec<OutputReceiver<Str>>]) -> Result<()> {
    let started = Instant::now();
    let broadcasts = (0..).zip(1..=constants.num_broadcasts);
    let mut liar_broadcasts = Vec::new();
    let mut arrived = 0;
    for (index, broadcast) in broadcasts {
        if constants.sender(broadcast)? == LIAR {
            liar_broadcasts.push(index);
            continue;
        }
        for node in nodes {
            let delivered = timeout(TIMEOUT, node[index].receive())
                .await
                .with_context(|| format!("timed out waiting for broadcast {broadcast}"))?;
            ensure!(
                delivered == value(broadcast),
                "{delivered:?} was delivered as broadcast {broadcast}"
            );
        }
        arrived += 1;
    }
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{arrived} broadcasts of honest nodes arrived everywhere, {:.0} a second",
        f64::from(arrived) / seconds
    );
    let count = liar_broadcasts.len();
    let mut delivered = 0;
    for index in liar_broadcasts {
        let received: Vec<_> = nodes.iter().map(|node| node[index].try_receive()).collect();
        let Some(first) = received.iter().flatten().next() else {
            continue;
        };
        for (node, received) in nodes.iter().zip(&received) {
            let received = match received {
                Some(received) => received.clone(),
                None => timeout(TIMEOUT, node[index].receive())
                    .await
                    .context("only some honest nodes delivered a broadcast")?,
            };
            ensure!(
                received == *first,
                "honest nodes delivered different values: {first:?} and {received:?}"
            );
        }
        delivered += 1;
    }
    println!(
        "{delivered} of the liar's {count} broadcasts were delivered, with the same value on every honest node"
    );
    Ok(())
}
