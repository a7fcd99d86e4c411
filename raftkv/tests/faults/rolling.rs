//! A rolling upgrade from the executable of the last release, with the clients and checks of the fault test.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use mpcal_test_support::Releases;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::maintenance_client::MaintenanceClient;
use raftkv::etcd::api::{HashKvRequest, MoveLeaderRequest, PutRequest, StatusRequest};
use tokio::time::{sleep, timeout};

use crate::cluster::raftkv;
use crate::servers::{Profile, SERVERS, SPARE, Servers, System, TIMEOUT, name, others};
use crate::{process, rounds};

/// The pause between two steps, in which the clients can write more entries than `--snapshot-count`.
const PAUSE: Duration = Duration::from_secs(2);

/// Writes through each running server, records its executable, and lets the clients run.
async fn write(servers: &mut Servers, releases: &mut Releases) -> Result<()> {
    for server in 0..=SPARE {
        if servers.all[server].process.is_none() {
            continue;
        }

        let mut client = KvClient::new(servers.endpoints.channels[server].clone());
        let goal = format!("{} accepts a write", name(server));

        // Nothing overwrites this key, so the final comparison of all keys would show its loss.
        let put = PutRequest {
            key: format!("upgrade/{}", fastrand::u64(..)).into(),
            ..PutRequest::default()
        };
        servers
            .until(&goal, async || Ok(client.put(put.clone()).await?))
            .await?;
        releases.observe(server, servers.process(server).id());
    }

    sleep(PAUSE).await;
    Ok(())
}

/// Stops `server` with `signal`, lets it fall behind, and starts the new program on its data.
async fn upgrade(
    server: usize,
    signal: &str,
    servers: &mut Servers,
    releases: &mut Releases,
) -> Result<()> {
    let process = servers.process(server);
    process.signal(signal);
    let exit = async {
        while process.status().is_none() {
            sleep(Duration::from_millis(25)).await;
        }
    };
    ensure!(
        timeout(TIMEOUT, exit).await.is_ok(),
        "{} ignores SIG{signal}",
        name(server)
    );
    servers.kill(server);
    write(servers, releases).await?;

    servers.all[server].program = releases.new.clone();
    servers.spawn(server)?;
    write(servers, releases).await
}

/// Makes `server` the leader. Unlike [`Servers::move_leader`], it waits for a slow transfer.
async fn make_leader(server: usize, servers: &mut Servers) -> Result<()> {
    let channels = servers.endpoints.channels[..SERVERS].to_vec();
    let client = |server: usize| MaintenanceClient::new(channels[server].clone());
    let transfer = async || {
        let status = client(server).status(StatusRequest {}).await?.into_inner();
        let target_id = status.header.unwrap_or_default().member_id;
        if status.leader == target_id {
            return Ok(());
        }

        // Only the leader accepts the request.
        for peer in others(server) {
            let _ = client(peer)
                .move_leader(MoveLeaderRequest { target_id })
                .await;
        }
        bail!("it follows {:x}", status.leader)
    };
    servers
        .until(&format!("{} leads", name(server)), transfer)
        .await
}

async fn upgrade_all(servers: &mut Servers, releases: &mut Releases) -> Result<()> {
    write(servers, releases).await?;
    upgrade(0, "TERM", servers, releases).await?;

    // An old server joins under a new leader.
    make_leader(0, servers).await?;
    servers.add(SPARE, true).await?;
    servers.promote(SPARE).await?;
    write(servers, releases).await?;
    upgrade(SPARE, "KILL", servers, releases).await?;

    // A new server leaves under an old leader, which is upgraded next.
    make_leader(1, servers).await?;
    servers.remove(SPARE).await?;
    servers.kill(SPARE);
    upgrade(1, "TERM", servers, releases).await?;
    upgrade(2, "KILL", servers, releases).await?;

    // Recover from the files that both releases have written.
    (0..SERVERS).for_each(|server| servers.kill(server));
    (0..SERVERS).try_for_each(|server| servers.spawn(server))?;
    write(servers, releases).await
}

/// Checks that the idle servers have equal hashes. Otherwise the leader would raise `CORRUPT` minutes after the upgrade.
async fn compare_hashes(servers: &mut Servers) -> Result<()> {
    let channels = servers.endpoints.channels[..SERVERS].to_vec();
    let compare = async || {
        let mut hashes = Vec::new();
        for channel in &channels {
            let mut client = MaintenanceClient::new(channel.clone());
            let response = client.hash_kv(HashKvRequest { revision: 0 }).await?;
            hashes.push(response.into_inner().hash);
        }
        ensure!(hashes == [hashes[0]; SERVERS], "they are {hashes:?}");
        Ok(())
    };
    servers.until("the hashes are equal", compare).await
}

#[test]
#[ignore = "needs OLD_PROGRAMS: cargo xtask nightly upgrades"]
fn guarantees_hold_during_an_upgrade_from_the_last_release() {
    let mut releases = Releases::find("raftkv", raftkv());
    process::in_directory(async |directory| {
        let mut servers =
            Servers::start_program(&releases.old, System::Raftkv, Profile::Quick, directory)
                .await?;
        let steps = async |servers: &mut Servers| upgrade_all(servers, &mut releases).await;
        let violations = rounds::run_round(0, 1, &mut servers, steps).await?;

        let lines = Vec::from_iter(violations.iter().map(ToString::to_string));
        ensure!(lines.is_empty(), "{}", lines.join("\n"));
        compare_hashes(&mut servers).await
    });
    releases.assert_upgraded(SERVERS + 1);
}
