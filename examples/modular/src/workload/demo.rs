//! The default demo: runs all nodes in one process, and repeatedly kills and restarts the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::deploy::RunningCluster;
use tokio::time::{sleep, timeout};

use super::writers::Writers;
use crate::consensus::{Constants, Deployment, ServerHandle};
use crate::node::{NODES, connect};

/// The longest wait for an election. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the workload once with all nodes up. Then runs one round per node; each round kills the current leader, runs
/// the workload again and restarts the killed node.
pub async fn run(
    deployment: &Deployment,
    mut nodes: RunningCluster<Constants>,
    mut writers: Writers,
) -> Result<()> {
    let mut replicas = BTreeMap::new();
    for server in nodes.processes::<ServerHandle>() {
        replicas.insert(server.id(), connect(&server)?);
    }
    println!("node {} leads", leader(&nodes.processes()).await?);
    nodes
        .watch(writers.put_and_get(&Vec::from_iter(replicas.values().cloned())))
        .await?;
    for _ in 1..=NODES {
        let dead = leader(&nodes.processes()).await?;
        nodes.kill(dead)?;
        replicas.remove(&dead);
        println!(
            "node {dead} was killed, node {} leads",
            leader(&nodes.processes()).await?
        );
        nodes
            .watch(writers.put_and_get(&Vec::from_iter(replicas.values().cloned())))
            .await?;
        deployment.restart(&mut nodes, dead).await?;
        replicas.insert(dead, connect(&nodes.process(dead)?)?);
    }
    println!("nothing was lost, nothing was done twice");
    Ok(())
}

/// Waits until one of `servers` leads and returns its ID.
///
/// A restarted server may believe that it still leads an old term, so the server with the highest term is chosen.
async fn leader(servers: &[ServerHandle]) -> Result<i64> {
    let found = async {
        loop {
            let terms = servers
                .iter()
                .map(|server| Ok((leader_term(server)?, server.id())));
            let terms: Vec<_> = terms.collect::<Result<_>>()?;
            if let Some((Some(_), id)) = terms.into_iter().max() {
                return Ok(id);
            }
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(TIMEOUT, found)
        .await
        .context("timed out waiting for a leader to be elected")?
}

/// Returns the term of `server` if the server believes that it is the leader, and `None` otherwise.
fn leader_term(server: &ServerHandle) -> Result<Option<i64>> {
    let term = server.term()?.load();
    let origin = server.origin()?.load();
    Ok(server
        .constants()
        .leads(server.id(), term, origin)?
        .then_some(term))
}
