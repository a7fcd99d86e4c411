//! A simulated cluster of `register.tla` whose server has three replicas, and the workload's access to each of them.

use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Cluster, NodeHandle};
use mpcal_runtime::host;
use mpcal_sim::simulation::SimulatedCluster;

use crate::register::{self, Constants, Request, ServerHandle};

pub const SECOND: Duration = Duration::from_secs(1);

pub const NODE: &str = "server";
pub const REPLICAS: [&str; 3] = ["server.1", "server.2", "server.3"];

pub fn deployment() -> register::Deployment {
    register::deployment()
        .replicate(mpcal_raft::replication())
        .call_service(|_| async { Ok::<_, BoxError>(true) })
}

pub fn layout() -> Cluster<Constants> {
    deployment().loopback(7000).unwrap().replicate(NODE, 3)
}

/// Waits until the node or replica `name` is up.
pub async fn node<C: Send + Sync + 'static>(
    cluster: &SimulatedCluster,
    name: &str,
) -> NodeHandle<C> {
    loop {
        match cluster.node(name) {
            Some(node) => return node,
            None => host::sleep(SECOND / 20).await,
        }
    }
}

pub async fn server(cluster: &SimulatedCluster, replica: &str) -> ServerHandle {
    node::<Constants>(cluster, replica)
        .await
        .process(NODE)
        .unwrap()
}

/// Waits until one of `replicas` runs its node, and returns its name.
pub async fn leader<C: Send + Sync + 'static>(
    cluster: &SimulatedCluster,
    replicas: &[&'static str],
) -> &'static str {
    loop {
        let is_leader = |name: &&&str| cluster.node::<C>(name).is_some_and(|node| node.is_leader());
        match replicas.iter().find(is_leader) {
            Some(name) => return name,
            None => host::sleep(SECOND / 20).await,
        }
    }
}

/// Makes one call, and returns the register's value, or `None` if the outcome is unknown.
pub async fn call(
    server: &ServerHandle,
    op: &str,
    key: i64,
    value: i64,
    limit: Duration,
) -> Option<i64> {
    let request = Request {
        op: op.into(),
        request_id: 0,
        key,
        value,
    };
    Some(
        server
            .requests()
            .ok()?
            .call(request, limit)
            .await
            .ok()?
            .value,
    )
}

/// Repeats a put until it is acknowledged.
pub async fn put(server: &ServerHandle, key: i64, value: i64) {
    while call(server, "put", key, value, SECOND).await.is_none() {}
}

pub async fn query(server: &ServerHandle, key: i64) -> Option<i64> {
    server
        .query(|state| state.values.get(&key).copied().unwrap_or(0))
        .await
        .ok()
}
