//! Starting the nodes of a generated deployment, with the messages that all examples print.

use std::time::Duration;

use anyhow::{Error, Result};
use mpcal_runtime::deploy::wiring::Wiring;
use mpcal_runtime::deploy::{self, Cluster, Deployment, RunningCluster, RunningNode};

/// Starts all nodes of `cluster` in this process.
///
/// # Errors
/// Fails if a node cannot start, for example because its port is in use.
pub async fn start_all<M: Wiring>(
    deployment: &Deployment<M>,
    cluster: &Cluster<M::Constants>,
) -> Result<RunningCluster<M::Constants>> {
    deployment.start_all(cluster).await.map_err(|error| explain(error, cluster))
}

/// Starts the node of `process`. When it is [run](RunningNode::run), the node prints its address to standard error.
///
/// At shutdown the node waits at most a second for its last messages to be delivered, because its peers may be gone.
///
/// # Errors
/// Fails if the node cannot start, for example because its port is in use.
pub async fn start<M: Wiring>(
    deployment: &Deployment<M>,
    cluster: &Cluster<M::Constants>,
    process: i64,
) -> Result<RunningNode<M::Constants>> {
    let mut cluster = cluster.clone();
    cluster.settings.drain = Duration::from_secs(1);
    let started = deployment.start(&cluster, cluster.node_of(process)?).await;
    let mut node = started.map_err(|error| explain(error, &cluster))?;
    let ready = format!("process {process} is ready on {}\n", node.address());
    node.archetypes().when_ready(move || eprint!("{ready}"));
    Ok(node)
}

/// Adds the name of the examples' flag to `error` if it says that a node of `cluster` cannot bind its port.
pub fn explain<C>(error: deploy::Error, cluster: &Cluster<C>) -> Error {
    let mut failures = cluster.nodes.iter().map(|node| format!("cannot listen on {}", node.address));
    match failures.find(|failure| error.to_string().contains(&format!("{failure}:"))) {
        Some(failure) => Error::new(error).context(format!("{failure}, see --base-port")),
        None => error.into(),
    }
}
