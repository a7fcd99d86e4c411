//! `raftkv server`: runs one server of a cluster in this process.

use anyhow::{ensure, Context, Result};
use metrics_exporter_prometheus::PrometheusBuilder;
use raftkv::config;

use crate::arguments;

/// Runs a server until it receives a shutdown signal or fails.
pub(crate) async fn run(arguments: &arguments::Server) -> Result<()> {
    let (mut cluster, network) = config::load_unresolved(&arguments.config)?;
    cluster.step_log.clone_from(&arguments.step_log);
    let id = arguments.id;
    let known = cluster.servers.len();
    ensure!(cluster.servers.contains_key(&id), "{}: there is no server {id}, only 1 to {known}", cluster.source);
    let directory = cluster.directory(id);
    cluster.create_directory(id).with_context(|| format!("cannot create {}", directory.display()))?;
    if let Some(address) = &arguments.metrics {
        let exporter = PrometheusBuilder::new().with_http_listener(config::address(address)?);
        exporter.install().with_context(|| format!("cannot serve metrics on {address}"))?;
    }
    let mut server = cluster.server_in(&network, id).await?;
    let (peers, clients) = (network[&id].peers.listen.clone(), network[&id].clients.listen.clone());
    server
        .node()
        .when_ready(move || eprintln!("server {id} is ready: for servers on {peers}, for clients on {clients}"));
    server.node().run().await?;
    eprintln!("server {id} has shut down; all data is on disk");
    Ok(())
}
