//! The first start on an empty directory, which a node cannot tell from the loss of its disk.
//!
//! Any one peer may be the only one that remembers an earlier log, so a majority is not enough: the node waits for every
//! peer that may keep a log. Any other peer forgets all when it stops, and may run only now and then.
//!
//! It answers exchanges meanwhile, so nodes that are all new confirm each other in any order. Its
//! [record](super::record) says that the log is new until the wait has ended, so a restart repeats the wait.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;

use super::gatekeeper::Gatekeeper;
use super::hosts::Hosts;
use super::protocol::Refusal;
use crate::deploy::cluster::NodeSpec;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::host::{self, log_warning};
use crate::resource::Control;
use crate::value::Value;

/// The first delay before a peer is called again. It doubles up to [`MAX_RETRY`].
const FIRST_RETRY: Duration = Duration::from_millis(50);
const MAX_RETRY: Duration = Duration::from_secs(1);

/// The interval at which a waiting node updates its status. A shorter wait is not logged.
const STATUS_INTERVAL: Duration = Duration::from_millis(200);

/// The time until the first warning of a waiting node, and between the later ones.
const FIRST_WARNING: Duration = Duration::from_secs(10);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Fails if the operator calls the node new although it has run. The flag thus cannot stay in a service file, where it
/// would hide a later loss.
pub(in crate::deploy) fn check_declared_new(core: &NodeCore) -> Result<()> {
    let has_run = core.opened_wal().is_some() && !core.record().is_new();
    // A replica checks the flag once, against its own directory.
    if !(core.cluster.settings.is_new && has_run) || core.spec().address.is_replicated() {
        return Ok(());
    }

    Err(Error::new(format!(
        "the node `{}` is not new, because it has run on {}: start it without `--new`",
        core.spec().name,
        core.log_path().display()
    )))
}

/// Returns `true` if the node's log is new, and the operator has not said so.
pub(in crate::deploy) fn needs_confirmation(core: &NodeCore) -> bool {
    core.record().is_new() && !core.cluster.settings.is_new
}

/// The peers that a new node still waits for.
struct Awaited {
    names: Mutex<BTreeSet<String>>,
    /// The latest reason why each of them has refused the node.
    refusals: Mutex<BTreeMap<String, String>>,
}

impl Awaited {
    /// Returns the names of the peers, and the reason why one of them refuses the node.
    fn describe(&self) -> (Vec<String>, Option<String>) {
        let names = Vec::from_iter(self.names.lock().iter().cloned());
        let refusals = self.refusals.lock();
        let refusal = names.iter().find_map(|name| refusals.get(name).cloned());
        (names, refusal)
    }
}

/// Waits until each of the `peers` has found no loss in this node's log, and returns the nodes on which they have seen the
/// processes `ids`. Returns an empty list as soon as a peer has found a loss. Fails after `limit`.
pub(super) async fn await_peers(
    core: &NodeCore,
    gatekeeper: &Arc<Gatekeeper>,
    peers: &[NodeSpec],
    ids: &[Value],
    limit: Option<Duration>,
) -> Result<Hosts> {
    let awaited = Awaited {
        names: Mutex::new(peers.iter().map(|peer| peer.name.clone()).collect()),
        refusals: Mutex::default(),
    };
    let mut confirmations = Vec::new();
    for peer in peers {
        confirmations.push(await_peer(gatekeeper, peer, ids, &awaited));
    }
    let describe = || awaited.describe();

    tokio::select! {
        biased;
        () = gatekeeper.wait_until(|state| state.failure.is_some()) => Ok(Hosts::new()),
        answers = join_all(confirmations) => Ok(answers.concat()),
        error = report_wait(core, limit, describe) => Err(error),
    }
}

/// Waits until `peer` has found no loss in this node's log, and returns the nodes on which it has seen the processes `ids`.
async fn await_peer(
    gatekeeper: &Arc<Gatekeeper>,
    peer: &NodeSpec,
    ids: &[Value],
    awaited: &Awaited,
) -> Hosts {
    tokio::select! {
        biased;
        () = gatekeeper.wait_until(|state| state.consulted.contains(&peer.name)) => {}
        () = call_until_consulted(gatekeeper, peer, &awaited.refusals) => {}
    }

    let mut delay = FIRST_RETRY;
    let hosts = loop {
        let asked = gatekeeper.ask_for_hosts(peer, ids, gatekeeper.config.handshake_timeout);
        match asked.await {
            Ok(hosts) => break hosts,
            // Release 0.1.5 closes the channel.
            Err(error) if Control::is_closed_by_peer(&error) => break Hosts::new(),
            Err(_) => {}
        }

        host::sleep(delay).await;
        delay = MAX_RETRY.min(2 * delay);
    };
    awaited.names.lock().remove(&peer.name);
    hosts
}

/// Calls `peer` until an exchange succeeds in either direction. Keeps the peer's latest reason to refuse in `refusals`.
async fn call_until_consulted(
    gatekeeper: &Arc<Gatekeeper>,
    peer: &NodeSpec,
    refusals: &Mutex<BTreeMap<String, String>>,
) {
    let mut delay = FIRST_RETRY;
    while !gatekeeper.has_consulted(&peer.name) {
        let called = gatekeeper.call(peer, gatekeeper.config.handshake_timeout);
        match called.await {
            Ok(()) => return,
            Err(Refusal::Unreachable) => refusals.lock().remove(&peer.name),
            Err(Refusal::Foreign(reason) | Refusal::Unfit(reason)) => {
                refusals.lock().insert(peer.name.clone(), reason)
            }
        };

        host::sleep(delay).await;
        delay = MAX_RETRY.min(2 * delay);
    }
}

/// Keeps the status and the log of a waiting node up to date, and returns an error once `limit` has passed.
///
/// `describe` returns the names of the peers that the node waits for, and the reason why one of them refuses it.
pub(in crate::deploy) async fn report_wait(
    core: &NodeCore,
    limit: Option<Duration>,
    describe: impl Fn() -> (Vec<String>, Option<String>),
) -> Error {
    let status = core.health.begin_wait();
    let started = host::now();
    let mut next_warning = started + FIRST_WARNING;
    let mut logged = String::new();
    loop {
        host::sleep(STATUS_INTERVAL).await;

        let (peers, refusal) = describe();
        let advice = refusal.unwrap_or_else(|| {
            "start them with this node in their cluster file and with the same credentials; if this node has never run, \
             you can instead start it once with `--new`"
                .to_owned()
        });
        let message = format!(
            "the node `{}` has no stored state, and waits for {} to confirm that it is new: {advice}",
            core.spec().name,
            list(peers)
        );
        status.set(&message);

        let now = host::now();
        if limit.is_some_and(|limit| now - started >= limit) {
            return Error::new(message);
        }
        if now >= next_warning {
            log_warning(&message);
            next_warning = now + WARNING_INTERVAL;
        } else if message != logged {
            tracing::info!("{message}");
        }
        logged = message;
    }
}
