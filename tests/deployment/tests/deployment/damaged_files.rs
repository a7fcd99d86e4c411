//! A sweep over damaged files: a generated node recovers everything, or names the file and the remedy.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::Cluster;
use mpcal_runtime::value::Seq;
use mpcal_runtime::wal::{Wal, WalConfig};

use crate::damage::{self, Damage};
use crate::wiring::LIMIT;
use crate::wiring::locks::RequestsKind::{self, Acquire, Release};
use crate::wiring::locks::{self, ClientHandle, Constants, ServerHandle};

/// Returns a cluster of a server and one client, whose nodes stop without waiting for each other.
fn cluster() -> Result<Cluster<Constants>> {
    let mut cluster = locks::deployment()
        .constants(Constants::for_production(1))
        .loopback(0)?;
    cluster.settings.drain = Duration::ZERO;
    Ok(cluster)
}

/// Runs the cluster for the given requests.
async fn run(cluster: &Cluster<Constants>, requests: &[RequestsKind]) -> Result<()> {
    let running = locks::deployment().start_all(cluster).await?;
    let client: ClientHandle = running.process(1)?;
    for request in requests {
        client.requests()?.call(*request, LIMIT).await?;
    }

    running.shut_down().await?;
    Ok(())
}

async fn compact(log: &Path) -> Result<()> {
    let wal = Wal::open(log, &WalConfig::default())?;
    wal.compact().await?;
    Ok(wal.close().await?)
}

/// Starts the node `server`, and returns the clients that hold or await the lock.
async fn recovered_queue(cluster: &Cluster<Constants>, has_peers: bool) -> Result<Seq<i64>> {
    if has_peers {
        let running = locks::deployment().start_all(cluster).await?;
        let queue = running.process::<ServerHandle>(0)?.queue()?.load();
        running.shut_down().await?;
        return Ok(queue);
    }

    // The nodes are advertised at ports on which nothing answers.
    let mut cluster = cluster.clone();
    for node in &mut cluster.nodes {
        node.listen = node.address.socket_addr();
        node.address = mpcal_test_support::free_address().into();
    }

    let node = locks::deployment().start(&cluster, "server").await?;
    let queue = node.process::<ServerHandle>(0)?.queue()?.load();
    node.shut_down().await?;
    Ok(queue)
}

/// Damages each file of the node `server`, before and after its log has been compacted.
async fn sweep(cluster: Cluster<Constants>, has_peers: bool) -> Result<()> {
    for is_compacted in [false, true] {
        let data = tempfile::tempdir()?;
        let original = cluster.clone().data(data.path());
        run(&original, &[Acquire, Release]).await?;
        let older = damage::read(data.path())?;

        if is_compacted {
            compact(&data.path().join("server.wal")).await?;
        }
        run(&original, &[Acquire]).await?;
        let intact = damage::read(data.path())?;

        for name in intact.keys().filter(|name| name.starts_with("server.")) {
            for damage in Damage::ALL {
                let copy = tempfile::tempdir()?;
                damage::write(copy.path(), &damage.apply(&intact, name, &older))?;

                let holds_data = !name.ends_with(".lock") && !name.ends_with(".flushed");
                match recovered_queue(&cluster.clone().data(copy.path()), has_peers).await {
                    Ok(queue) => assert!(
                        !holds_data && queue == Seq::from([1]),
                        "{name} {damage:?}: {queue:?}"
                    ),
                    Err(error) => {
                        let error = error.to_string();
                        let is_explained =
                            error.contains(name) && error.contains("restore every node");
                        assert!(holds_data && is_explained, "{name} {damage:?}: {error}");
                    }
                }
            }
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_single_node_recovers_or_refuses() -> Result<()> {
    sweep(cluster()?.colocate("server", [0, 1]), false).await
}

#[tokio::test]
async fn a_lone_survivor_recovers_or_refuses() -> Result<()> {
    sweep(cluster()?, false).await
}

#[tokio::test]
async fn a_node_with_peers_recovers_or_refuses() -> Result<()> {
    sweep(cluster()?, true).await
}
