//! The time that a durable node takes from its start to its first reply.

use std::time::Instant;

use mpcal_runtime::deploy::wiring::Wiring;
use mpcal_runtime::deploy::{self, Cluster, Deployment, RunningCluster};
use mpcal_runtime::standard::CheckedClient;
use mpcal_runtime::value::Data;

use crate::measurement::{Result, cpu_time};
use crate::server::{Message, TICK};

/// Fills a node through its client, stops it, and times its restart. The reply to `query` must survive that.
pub async fn measure<M: Wiring, Request: Message, I: Data, O: Data>(
    name: &str,
    (deployment, cluster): (&Deployment<M>, Cluster<M::Constants>),
    client_of: impl Fn(
        &RunningCluster<M::Constants>,
    ) -> std::result::Result<CheckedClient<I, O>, deploy::Error>,
    requests: impl Iterator<Item = Request>,
    query: Request,
) -> Result<()> {
    let typed =
        |request: &Request| I::from_value(&request.in_model().expect("a client sends no ticks"));
    let directory = tempfile::tempdir()?;
    let cluster = cluster.data(directory.path());

    let running = deployment.start_all(&cluster).await?;
    let client = client_of(&running)?;
    let fill_start = cpu_time();
    for request in requests {
        client.send(typed(&request)?).await?;
    }
    let expected = client.call(typed(&query)?, TICK).await?;
    let fill_time = cpu_time() - fill_start;
    drop(client);
    running.shut_down().await?;

    let start = Instant::now();
    let cpu_start = cpu_time();
    let running = deployment.start_all(&cluster).await?;
    assert_eq!(
        client_of(&running)?.call(typed(&query)?, TICK).await?,
        expected
    );
    println!(
        "{name} restarts in {:.2?}, with {:.2?} of CPU time; filling it took {fill_time:.1?} of CPU time",
        start.elapsed(),
        cpu_time() - cpu_start
    );

    running.shut_down().await?;
    Ok(())
}
