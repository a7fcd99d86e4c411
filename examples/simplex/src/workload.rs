//! The built-in workload and its command line.
//!
//! By default, the program runs all nodes in one process, each with its own socket and signing key. `simplex node ID`
//! and `simplex liar ID` run a single node.

mod arguments;
pub mod liar;
pub mod logs;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use mpcal_runtime::deploy::{Cluster, Keyring};
use tokio::time::timeout;

use self::arguments::{Arguments, Role};
use self::logs::Logs;
use crate::model::{Constants, Entry, UserHandle};
use crate::node::{self, NODES, deployment};

/// The ID of the Byzantine node when all nodes run in one process.
pub const LIAR: i64 = 4;

/// The time limit for a run, plus two slot timeouts for each entry. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        role,
        entries,
        slot_timeout,
        keys,
        generate_keys,
        base_port,
    } = Arguments::parse();
    if let Some(directory) = generate_keys {
        return loopback::keys::generate(&directory, NODES);
    }

    let slot_timeout = Duration::from_millis(slot_timeout);
    let temporary = tempfile::tempdir()?;
    let local_nodes = role.map_or(1..=NODES, |(Role::Node { id } | Role::Liar { id })| id..=id);
    let keys = loopback::keys::exchange(
        keys.as_deref().unwrap_or(temporary.path()),
        local_nodes,
        NODES,
    )
    .await?;
    // Allow more slots than entries: the Byzantine node's slots may be skipped, and so may others on a busy machine.
    let cluster = node::cluster(4 * entries, base_port);
    match role {
        None => run_all(&cluster, keys, entries as usize, slot_timeout).await,
        Some(Role::Node { id }) => run_node(cluster, keys, id, slot_timeout).await,
        Some(Role::Liar { id }) => liar::run(cluster, keys, id).await,
    }
}

/// Runs the honest node `id` and prints its log entries as they become final.
async fn run_node(
    cluster: Cluster<Constants>,
    keys: Keyring<i64>,
    id: i64,
    slot_timeout: Duration,
) -> Result<()> {
    let deployment = deployment(keys, slot_timeout).serve_user(|reader| async move {
        let log = reader.log()?;
        loop {
            for Entry { slot, value } in log.receive().await.iter() {
                println!("{slot}: {}", value.as_str());
            }
        }
    });
    loopback::launch(&deployment, cluster, Some(id))
        .await?
        .run()
        .await?;
    Ok(())
}

/// Runs three honest nodes and the Byzantine node until every honest log has `entries` entries.
async fn run_all(
    cluster: &Cluster<Constants>,
    keys: Keyring<i64>,
    entries: usize,
    slot_timeout: Duration,
) -> Result<()> {
    let agree = async {
        let mut running =
            loopback::liar::start_honest(&deployment(keys.clone(), slot_timeout), cluster).await?;
        let started = Instant::now();
        let logs = Logs::default();
        let readers = running.processes::<UserHandle>();
        let read = |index: usize| logs.read(&readers[index], entries);
        let read = running.watch(async { tokio::try_join!(read(0), read(1), read(2)) });
        let limit = TIMEOUT + 2 * slot_timeout * entries as u32;
        timeout(limit, read)
            .await
            .with_context(|| format!("timed out waiting for {entries} log entries"))??;
        report(&cluster.constants, &logs.common(), started.elapsed())
    };
    tokio::select! {
        failed = liar::run(cluster.clone(), keys.clone(), LIAR) => failed,
        agreed = agree => agreed,
    }
}

/// Prints statistics about `log`, and checks that no entry was forged. If the leader of a log slot was honest, the
/// slot's entry must hold a value that this leader proposed.
fn report(constants: &Constants, log: &[Entry], elapsed: Duration) -> Result<()> {
    let mut liar_entries = 0;
    let mut slots = 0;
    for Entry { slot, value } in log {
        let leader = constants.leader(*slot)?;
        liar_entries += i32::from(leader == LIAR);
        let is_genuine = leader == LIAR || value.as_str().ends_with(&format!("of node {leader}"));
        ensure!(
            is_genuine,
            "slot {slot} contains {value:?}, which its leader, node {leader}, never proposed"
        );
        slots = *slot;
    }
    let count = log.len();
    println!(
        "{count} entries in {slots} slots, {:.0} a second",
        count as f64 / elapsed.as_secs_f64()
    );
    println!(
        "{liar_entries} of them were proposed by the liar; every honest node has the same log"
    );
    Ok(())
}
