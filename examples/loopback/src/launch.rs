//! Starting the nodes of a generated deployment, with the messages that all examples print.

use std::time::Duration;

use anyhow::{Result, anyhow};
use mpcal_runtime::deploy::{Cluster, Deployable, Deployment, RunningCluster};

/// Starts all nodes of `cluster`, or only the node of `process`, which then prints its address once it is ready.
///
/// At shutdown a node waits at most a second for its last messages to be delivered, because its peers may be gone. A
/// node that has finished its work waits nine seconds more for a peer that has not started.
///
/// # Errors
/// Fails if a node cannot start, for example because its port is in use.
pub async fn launch<M: Deployable>(
    deployment: &Deployment<M>,
    mut cluster: Cluster<M::Constants>,
    process: Option<i64>,
) -> Result<RunningCluster<M::Constants>> {
    cluster.settings.peer_wait = Duration::from_secs(9);
    cluster.settings.drain = Duration::from_secs(1);

    let mut nodes = match deployment.launch(&cluster, process).await {
        Err(error) if error.is_port_unavailable() => {
            return Err(anyhow!("{error}, see --base-port"));
        }
        launched => launched?,
    };
    if let Some(id) = process {
        nodes.when_ready(move |node| eprintln!("process {id} is ready on {}", node.address()));
    }
    Ok(nodes)
}
