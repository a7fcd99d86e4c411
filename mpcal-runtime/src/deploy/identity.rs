//! The identity of a fixed node's stored state. `docs/storage.md` has the rule that this module enforces.
//!
//! A node cannot tell a wiped directory from a first start, nor an old copy from its latest log. Its peers can: each
//! remembers the [lineage] of the log, as far as it has seen it. Two nodes [compare](protocol) their memories before any
//! mailbox connects them, and a starting node does so with the peers that it can reach before it takes a step.
//!
//! A node with a new log [waits](first_start) for the peers that may remember another. The log also has a [record] of the
//! node's constants and processes, whose [changes] the operator must accept.
//!
//! Members of open sets have [disk identities](super::membership) instead, and a [simpler comparison](members).

mod changes;
mod first_start;
mod gatekeeper;
mod hosts;
mod late_log;
mod lineage;
mod members;
mod protocol;
mod record;
mod table;
mod verdict;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use fnv::FnvHasher;
use futures_util::FutureExt;
use futures_util::future::{join, join_all};
use tracing::Instrument;

pub(super) use self::changes::{check_changes, record_changes};
pub(super) use self::first_start::{check_declared_new, needs_confirmation, report_wait};
pub(super) use self::gatekeeper::Gatekeeper;
pub(super) use self::late_log::{has_late_log, late_log_failure, open_log};
use self::lineage::{Lineage, Sighting};
pub(super) use self::members::{MemberLog, witness_members};
use self::protocol::{CHANNEL, Refusal};
pub(super) use self::record::NodeRecord;
use self::table::{Records, Table};
use self::verdict::describe_loss;
pub(super) use self::volumes::{
    check_owner, check_unreplicated, has_entered, has_log, replica_directories,
};
use super::cluster::NodeSpec;
use super::error::{Error, Result};
use super::membership::Disks;
use super::node::NodeCore;
use crate::host::{self, Boxed, Channels};
use crate::resource::Control;
use crate::value::Value;
use crate::wal::Wal;

/// The number of nodes on each side in the cluster's list that a starting node calls, besides those that it remembers.
/// The limit keeps the start of a large cluster linear.
const NEIGHBOUR_COUNT: usize = 16;

/// The time for which a starting node waits for a peer's host to accept a connection.
const CONNECT_LIMIT: Duration = Duration::from_millis(750);

/// The first delay before a peer is called again. It doubles up to [`MAX_RETRY`].
const FIRST_RETRY: Duration = Duration::from_millis(500);
const MAX_RETRY: Duration = Duration::from_secs(8);

/// The time by which the record of a reported position follows the report, so that it does not delay the message's step.
const STORE_DELAY: Duration = Duration::from_millis(10);

/// The shortest time between two records of positions.
const STORE_INTERVAL: Duration = Duration::from_millis(250);

/// Puts a gate on the `port` of `core`, if that is one of several fixed nodes. No mailbox connects until [`establish`].
pub(super) fn guard(core: &Arc<NodeCore>, port: &Channels) -> Result<()> {
    let nodes = core.plan.fixed_nodes(&core.cluster.nodes, &core.placement);
    let own = nodes.iter().find(|node| node.name == core.spec().name);
    let Some(own) = own.filter(|_| nodes.len() > 1) else {
        return Ok(());
    };

    let gatekeeper = Arc::new(Gatekeeper::new(core, own)?);
    gatekeeper.set_nodes(nodes);
    port.set_gate(gatekeeper.clone());
    core.resources.lock().gatekeeper = Some(gatekeeper.clone());

    let config = gatekeeper.config.clone();
    let witness = gatekeeper.clone();
    let server = Control::serve(
        port.listener(hosts::CHANNEL),
        core.known_nodes(),
        config.clone(),
        move |control, _, stage| Box::pin(witness.clone().name_hosts(control, stage)),
    );
    spawn(core, Box::pin(server));

    let server = Control::serve(
        port.listener(CHANNEL),
        core.known_nodes(),
        config,
        move |control, _, stage| Box::pin(gatekeeper.clone().answer(control, stage)),
    );
    spawn(core, Box::pin(server));
    Ok(())
}

/// Records the start of this run, and compares the log with the memories of the reachable peers. Later calls do nothing.
///
/// A new log waits for the peers with logs, for at most `limit`. The log must not be paused. One that is
/// not open yet is [late](late_log).
pub(super) async fn establish(core: &NodeCore, limit: Option<Duration>) -> Result<()> {
    let gatekeeper = core.resources.lock().gatekeeper.clone();
    let Some(gatekeeper) = gatekeeper.filter(|gatekeeper| !gatekeeper.state.lock().is_open) else {
        return Ok(());
    };

    let wal = core.opened_wal();
    let table = core.shared("the identities of nodes", || {
        Result::<_>::Ok(Table::open(wal.as_ref())?)
    })?;
    if let Some(wal) = &wal {
        start_run(core, &gatekeeper, &table, wal)?;

        // A peer that saw a run which a crash then erased would take the log for an old copy.
        table.flushed().await?;
    }

    gatekeeper.open(&table);
    let storing = store_positions(gatekeeper.clone());
    if wal.is_some() {
        spawn(core, Box::pin(storing));
        if needs_confirmation(core) && !gatekeeper.tolerates_loss {
            check_unique(core, &gatekeeper).await?;
            await_confirmation(core, &gatekeeper, limit).await?;
        }

        // The peers store this run only if it is confirmed soon after an exchange, so those of a long wait do not suffice.
        consult_peers(core, &gatekeeper, &table).await?;
        core.record().confirm();
        spawn(core, Box::pin(enforce_failure(gatekeeper.clone())));
    } else {
        let announcing = late_log::announce(gatekeeper.clone());
        spawn(core, Box::pin(join(storing, announcing).map(drop)));

        // Only the peers can tell a node that never has a log from one that has lost a late log.
        if !gatekeeper.tolerates_loss {
            consult_peers(core, &gatekeeper, &table).await?;
        }
    }
    gatekeeper.change_state(|state| state.is_confirmed = true);
    Ok(())
}

/// Adds this run to the lineage of `wal`. Fails if the log has evidence of a loss that keeps the node from running.
fn start_run(core: &NodeCore, gatekeeper: &Gatekeeper, table: &Table, wal: &Wal) -> Result<()> {
    let settings = &core.cluster.settings;
    let name = &core.spec().name;
    let first_records = match table.own() {
        Some(_) => None,
        None => Some(first_records(core, wal)?),
    };

    let loss = table.own().and_then(|own| own.loss);
    let id = loss.as_ref().map(|loss| format!("{:016x}", loss.id));
    let is_accepted = id.is_some_and(|id| settings.accept_loss.contains(&id));
    match &loss {
        Some(_) if is_accepted => {
            tracing::info!("the loss of data is accepted");
            core.record().confirm();
        }
        Some(loss) if loss.is_fatal || !settings.tolerates_loss() => {
            return Err(Error::new(describe_loss(name, core.data(), loss)));
        }
        Some(_) | None => {}
    }

    table.update(|records| {
        if let Some(first_records) = first_records {
            records.own = first_records.own;
            for (name, sighting) in first_records.peers {
                records.peers.entry(name).or_insert(sighting);
            }
        }
        if let Some(own) = &mut records.own {
            if is_accepted {
                own.accept_loss();
            } else {
                own.loss = None;
            }
            own.start_run(gatekeeper.own.run, wal.recovered());
        }
    });
    Ok(())
}

/// Returns the records of a log that has none yet. Release 0.1.4 has stored only the identities, among those of members.
fn first_records(core: &NodeCore, wal: &Wal) -> io::Result<Records> {
    // The registry of members may have opened a late log first.
    let is_readable = wal.holds(Wal::IDENTITIES) && !wal.is_claimed(Wal::IDENTITIES);
    let released = is_readable.then(|| Disks::open(wal));
    let released = released.transpose()?;
    let identity = |node: &str| {
        let key = Value::Str(format!("mpcal.logs/{node}").into());
        released.as_ref()?.get(&key)
    };

    let own = &core.spec().name;
    let peers = core.cluster.names().filter(|name| name != own);
    Ok(Records {
        own: Some(Lineage::new(identity(own).map_or_else(host::unique, Ok)?)),
        peers: peers
            .filter_map(|name| Some((name.to_owned(), expect_log(identity(name)?))))
            .collect(),
    })
}

/// Returns the sighting of a peer of which only the identity of its `log` is known.
fn expect_log(log: u64) -> Sighting {
    Sighting {
        log,
        ..Sighting::default()
    }
}

/// Waits until all peers that may keep a log have confirmed that the node is new, or one has found a loss. Fails after
/// `limit`, or if a process has run on another node.
async fn await_confirmation(
    core: &NodeCore,
    gatekeeper: &Arc<Gatekeeper>,
    limit: Option<Duration>,
) -> Result<()> {
    let (with_logs, others) = peers_by_log(core);
    let ids = changes::stateful_processes(core);
    let mut hosts = first_start::await_peers(core, gatekeeper, &with_logs, &ids, limit).await?;

    let has_failed = gatekeeper.state.lock().failure.is_some();
    if has_failed {
        return Ok(());
    }

    // A peer without durable state in this cluster file may still run a process under an earlier one.
    let mut questions = Vec::new();
    for peer in &others {
        questions.push(gatekeeper.ask_for_hosts(peer, &ids, CONNECT_LIMIT));
    }
    let answers = join_all(questions).await;
    hosts.extend(answers.into_iter().flatten().flatten());

    hosts.retain(|(_, host)| *host != core.spec().name);
    changes::check_hosts(core, &BTreeMap::from_iter(hosts))
}

/// Returns the other fixed nodes that may keep a log, and those that keep none.
fn peers_by_log(core: &NodeCore) -> (Vec<NodeSpec>, Vec<NodeSpec>) {
    let nodes = &core.cluster.nodes;
    let with_logs = core.plan.nodes_with_logs(&core.placement, nodes.len());
    let names: BTreeSet<&String> = with_logs.iter().map(|node| &nodes[*node].name).collect();

    let mut peers = core.plan.fixed_nodes(nodes, &core.placement);
    peers.retain(|node| node.name != core.spec().name);
    peers
        .into_iter()
        .partition(|node| names.contains(&node.name))
}

/// Returns the peers that may know this log.
fn witnesses(core: &NodeCore, gatekeeper: &Gatekeeper, table: &Table) -> Vec<NodeSpec> {
    let nodes = core.plan.fixed_nodes(&core.cluster.nodes, &core.placement);
    let mut neighbours = neighbours(&nodes, &core.spec().name);

    // Two nodes that never have a log have nothing to compare.
    let node_count = core.cluster.nodes.len();
    let with_logs = core.plan.nodes_with_logs(&core.placement, node_count);
    if table.wal().is_none() && !with_logs.contains(&core.index) {
        let names = with_logs.iter().map(|node| &core.cluster.nodes[*node].name);
        let names: BTreeSet<_> = names.map(String::as_str).collect();
        neighbours.retain(|name| names.contains(name));
    }

    let is_witness = |node: &&NodeSpec| {
        let is_admitted = gatekeeper.state.lock().admitted.contains_key(&node.name);
        is_admitted || neighbours.contains(node.name.as_str()) || table.peer(&node.name).is_some()
    };
    nodes.iter().filter(is_witness).cloned().collect()
}

/// Calls each peer that may know this log. Fails if the node has lost data, is a copy, or is in the wrong cluster.
async fn consult_peers(core: &NodeCore, gatekeeper: &Arc<Gatekeeper>, table: &Table) -> Result<()> {
    let witnesses = witnesses(core, gatekeeper, table);
    let calls = join_all(
        witnesses
            .iter()
            .map(|peer| gatekeeper.call(peer, CONNECT_LIMIT)),
    );
    let (outcomes, uniqueness) = join(calls, check_unique(core, gatekeeper)).await;

    let failure = gatekeeper.state.lock().failure.clone();
    if let Some(failure) = failure {
        table.flushed().await?;
        return Err(Error::new(failure));
    }
    uniqueness?;

    // One wrong address must not keep a node from its own cluster, so any peer that admits it outweighs the others.
    let is_alone =
        gatekeeper.state.lock().admitted.is_empty() && outcomes.iter().all(Result::is_err);
    for (peer, outcome) in witnesses.into_iter().zip(outcomes) {
        match outcome {
            Ok(()) => continue,
            Err(Refusal::Foreign(reason)) if is_alone => {
                let subject = format!("the node `{}` cannot start", core.spec().name);
                return Err(Error::new(reason).about(subject));
            }
            Err(_) => {}
        }

        let calls = keep_calling(gatekeeper.clone(), peer.name.clone());
        spawn(core, Box::pin(calls));
    }
    Ok(())
}

/// Fails if another process answers as this node at its address, as the original of a cloned machine does.
async fn check_unique(core: &NodeCore, gatekeeper: &Gatekeeper) -> Result<()> {
    let NodeSpec { name, address, .. } = core.spec();
    let is_bound =
        address.socket_addr().is_some() && address.socket_addr() == core.spec().listen_address();
    // Raft refuses a copy of a replica.
    if is_bound || address.is_replicated() {
        return Ok(());
    }

    match gatekeeper.ping(address).await {
        Some(holder) if holder.name == *name && holder.run != gatekeeper.own.run => {
            Err(Error::new(format!(
                "the node `{name}` already runs at {address}, so this one is a copy: stop the other process first, or give \
                 this one a cluster file with other addresses"
            )))
        }
        _ => Ok(()),
    }
}

/// Returns the names of the nodes around `name` in the ring of `nodes`.
fn neighbours<'n>(nodes: &'n [NodeSpec], name: &str) -> BTreeSet<&'n str> {
    let count = nodes.len();
    let position = nodes.iter().position(|node| node.name == name);
    let offsets = (1..count)
        .take(NEIGHBOUR_COUNT)
        .flat_map(|distance| [distance, count - distance]);
    offsets
        .filter_map(|offset| Some(nodes[(position? + offset) % count].name.as_str()))
        .collect()
}

/// Calls the peer `name` until it is admitted or removed, because it may hold evidence that no link would bring.
async fn keep_calling(gatekeeper: Arc<Gatekeeper>, name: String) {
    let mut delay = FIRST_RETRY;
    loop {
        host::sleep(delay).await;
        delay = MAX_RETRY.min(2 * delay);

        let is_admitted = gatekeeper.state.lock().admitted.contains_key(&name);
        let Some(peer) = gatekeeper.peer(&name).filter(|_| !is_admitted) else {
            return;
        };
        let _ = gatekeeper
            .call(&peer, gatekeeper.config.handshake_timeout)
            .await;
    }
}

/// Stores the positions that the peers report.
async fn store_positions(gatekeeper: Arc<Gatekeeper>) {
    loop {
        gatekeeper.advanced.notified().await;
        host::sleep(STORE_DELAY).await;
        gatekeeper.store_positions();
        host::sleep(STORE_INTERVAL - STORE_DELAY).await;
    }
}

/// Fails the log of a running node once the evidence of a loss is on disk. That stops the node and holds back its output.
async fn enforce_failure(gatekeeper: Arc<Gatekeeper>) {
    gatekeeper.wait_until(|state| state.failure.is_some()).await;
    let failure = gatekeeper.state.lock().failure.clone();

    if let (Some(failure), Ok(table)) = (failure, gatekeeper.table())
        && let (Ok(()), Some(wal)) = (table.flushed().await, table.wal())
    {
        wal.halt(failure);
    }
}

/// The identity and the latest run of each log that a node knows, including its own, by the name of the log's node.
pub(super) type KnownLogs = BTreeMap<String, (u64, Option<u64>)>;

/// Returns the logs that `core` knows. The nodes of one cluster agree on these.
pub(super) fn known_logs(core: &NodeCore) -> KnownLogs {
    let gatekeeper = core.resources.lock().gatekeeper.clone();
    let table = gatekeeper.and_then(|gatekeeper| gatekeeper.table().ok());
    table.map_or_else(KnownLogs::new, |table| table.logs(&core.spec().name))
}

fn spawn(core: &NodeCore, task: Boxed<()>) {
    let task = host::task(task.in_current_span());
    core.resources.lock().background.spawn(task);
}

/// Gives the log of `node`, which was just restored from the backup with the id `backup`, a new identity.
///
/// All `nodes_with_logs` derive the same identities from that id. They thus know each other before they first meet, and
/// take the nodes of the original cluster for strangers.
pub(super) fn restore(
    wal: &Wal,
    backup: u64,
    node: &str,
    nodes_with_logs: &[String],
) -> io::Result<()> {
    let identity = |name: &str| {
        let mut hasher = FnvHasher::default();
        hasher.write(&backup.to_le_bytes());
        hasher.write(name.as_bytes());
        hasher.finish()
    };

    Table::open(Some(wal))?.update(|records| {
        let mut own = Lineage::new(identity(node));
        own.is_restored = true;

        // The stored sequence numbers of durable links depend on this number.
        own.renewal = records.own.as_ref().map_or(0, |old| old.renewal);
        records.own = Some(own);

        let peers = nodes_with_logs.iter().filter(|name| *name != node);
        records.peers = peers
            .map(|name| (name.clone(), expect_log(identity(name))))
            .collect();
    });
    Ok(())
}
