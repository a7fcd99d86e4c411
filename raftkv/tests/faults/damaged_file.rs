//! The fault that damages one file of a server's data directory.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::{PutRequest, RangeRequest};
use tokio::time::sleep;

use crate::context::respond;
use crate::damage::{self, Damage};
use crate::servers::{OnExit, Servers, TIMEOUT};

/// Restarts `server` with a damaged file, and returns a description of the damage.
///
/// The server must either exit with an error that names the file, or show its last write in the first read that it serves.
pub async fn restart_with_damage(
    server: usize,
    servers: &mut Servers,
    rng: &mut Rng,
) -> Result<String> {
    let data = servers.data(server);
    servers.wait_until_healthy().await?;
    servers.kill(server);
    let older = damage::read(&data)?;
    servers.spawn(server)?;

    let mut client = KvClient::new(servers.endpoints.channels[server].clone());
    let put = PutRequest {
        key: "progress".into(),
        ..PutRequest::default()
    };
    let write = async || Ok(client.put(put.clone()).await?.into_inner());
    let acknowledged = servers
        .until("the server accepts a write", write)
        .await?
        .header
        .unwrap_or_default()
        .revision;

    servers.kill(server);
    let intact = damage::read(&data)?;
    let name = rng
        .choice(intact.keys())
        .context("the data directory is empty")?;
    let damage = rng.choice(Damage::ALL).expect("there are kinds of damage");
    let description = format!("the damage {damage:?} to `{name}`");
    damage::write(&data, &damage.apply(&intact, name, &older))?;
    servers.spawn(server)?;
    servers.all[server].on_exit = OnExit::Ignore;

    let range = RangeRequest {
        key: put.key,
        serializable: true,
        ..RangeRequest::default()
    };
    let start = Instant::now();
    loop {
        if let Err(exit) = servers.process(server).ensure_running() {
            let exit = exit.to_string();
            let error = exit.lines().last().unwrap_or_default();
            ensure!(
                error.contains(name) && error.contains("add it again"),
                "after {description}, {exit}"
            );
            return Ok(description);
        }

        if let Ok(response) = respond(client.range(range.clone())).await {
            let revision = response.header.unwrap_or_default().revision;
            ensure!(
                revision >= acknowledged,
                "after {description}, revision {acknowledged} went back to {revision}"
            );
            servers.all[server].on_exit = OnExit::Fail;
            return Ok(description);
        }

        ensure!(
            start.elapsed() < TIMEOUT,
            "after {description}, the server neither serves nor exits"
        );
        servers.supervise()?;
        sleep(Duration::from_millis(25)).await;
    }
}
