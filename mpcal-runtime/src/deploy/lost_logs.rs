//! The detection of a fixed node that returns without its log, which the node cannot tell from a first start.
//!
//! Each log has a random identity. A starting node exchanges identities with its neighbours in the cluster's list, and each
//! side stores the other's. Both warn if one has changed. Neither stops, because the operator may have replaced the log on
//! purpose. A node without a log, or of release 0.1.3, does not answer.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tracing::Instrument;

use super::cluster::NodeSpec;
use super::error::Result;
use super::membership::Disks;
use super::node::NodeCore;
use crate::host::{self, log_warning};
use crate::resource::{Control, MailboxConfig};
use crate::value::Value;

/// The channel on which nodes exchange identities. No variable has this name.
const CHANNEL: &str = "mpcal.logs";

/// The number of neighbours on each side, which keeps the start of a large cluster linear.
const NEIGHBOUR_COUNT: usize = 4;

/// The first delay before a neighbour is called again. It doubles up to [`MAX_RETRY`].
const FIRST_RETRY: Duration = Duration::from_secs(1);
const MAX_RETRY: Duration = Duration::from_secs(300);

/// One node's side of the exchanges.
struct Witness {
    model: &'static str,
    name: String,
    identity: u64,
    /// The table of identities. A cancelled task must not keep the log from the node's next start.
    disks: Weak<Disks>,
    config: MailboxConfig,
}

/// Starts to exchange identities, if this is one of several fixed nodes and has a log.
pub(super) fn watch(core: &NodeCore) -> Result<()> {
    let name = &core.spec().name;
    let neighbours = neighbours(
        &core.plan.fixed_nodes(&core.cluster.nodes, &core.placement),
        name,
    );
    let Some(wal) = core.opened_wal().filter(|_| !neighbours.is_empty()) else {
        return Ok(());
    };

    let disks = core.shared("the disk identities", || {
        Result::<_>::Ok(Disks::open(&wal)?)
    })?;
    let identity = disks.get(&key(name)).map_or_else(host::unique, Ok)?;
    disks.record(&key(name), identity);
    let witness = Arc::new(Witness {
        model: core.model,
        name: name.clone(),
        identity,
        disks: Arc::downgrade(&disks),
        config: core.cluster.settings.mailboxes.clone(),
    });

    let answering = witness.clone();
    let server = Control::serve(
        core.listener(CHANNEL)?,
        core.known_nodes(),
        witness.config.clone(),
        move |control, _, _| {
            let witness = answering.clone();
            Box::pin(async move { witness.exchange(control).await })
        },
    );

    let tasks = &mut core.resources.lock().background;
    tasks.spawn(host::task(server.in_current_span()));
    for neighbour in neighbours {
        tasks.spawn(host::task(
            witness.clone().call(neighbour).in_current_span(),
        ));
    }
    Ok(())
}

/// Returns the nodes around `name` in the ring of `nodes`, or none if it is not among them.
fn neighbours(nodes: &[NodeSpec], name: &str) -> Vec<NodeSpec> {
    let Some(position) = nodes.iter().position(|node| node.name == name) else {
        return Vec::new();
    };

    let count = nodes.len();
    let offsets: BTreeSet<_> = (1..count)
        .take(NEIGHBOUR_COUNT)
        .flat_map(|distance| [distance, count - distance])
        .collect();
    offsets
        .into_iter()
        .map(|offset| nodes[(position + offset) % count].clone())
        .collect()
}

/// Returns the key of a node in the table, which also has the ids of members.
fn key(node: &str) -> Value {
    Value::Str(format!("{CHANNEL}/{node}").into())
}

impl Witness {
    /// Calls `neighbour` until one exchange succeeds. The links report the cause of a failure, such as a wrong secret.
    async fn call(self: Arc<Self>, neighbour: NodeSpec) {
        let address = neighbour.address.channel(CHANNEL);
        let attempt = || async {
            self.exchange(Control::connect(&address, &self.config).await?)
                .await
        };

        let mut delay = FIRST_RETRY;
        while attempt().await.is_err() {
            host::sleep(delay).await;
            delay = MAX_RETRY.min(2 * delay);
        }
    }

    /// Sends this node's identity, and then whether the peer's has changed. The peer does the same.
    async fn exchange(&self, mut control: Control) -> io::Result<()> {
        // An identity that a crash could still replace would cause a false alarm.
        let disks = || self.disks.upgrade().ok_or(io::ErrorKind::NotConnected);
        disks()?.flushed().await.map_err(io::Error::other)?;

        control
            .send(&(self.model, &self.name, self.identity))
            .await?;
        let (model, peer, identity): (String, String, u64) = control.receive().await?;
        if model != self.model || peer == self.name {
            return Err(io::ErrorKind::InvalidData.into());
        }

        let previous = disks()?.replace(&key(&peer), identity);
        let has_changed = previous.is_some_and(|previous| previous != identity);
        if has_changed {
            warn_of_loss(&peer, &self.name);
        }

        control.send(&has_changed).await?;
        if control.receive().await? {
            warn_of_loss(&self.name, &peer);
        }
        Ok(())
    }
}

fn warn_of_loss(node: &str, witness: &str) {
    log_warning(&format!(
        "the node `{}` has lost its durable state, because `{}` knows it with another log: unless you have replaced that \
         log on purpose, stop the node and check its data directory, or restore every node from one backup",
        node.escape_debug(),
        witness.escape_debug()
    ));
}
