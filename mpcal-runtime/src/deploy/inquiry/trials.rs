//! The trial handshakes by which a node finds out whether it could send to its peers.
//!
//! The node tries each link to each node of its cluster file. It also opens a control connection to each, because two
//! nodes without a link still exchange heartbeats and compare their logs. It stores no result, so a fault is reported
//! exactly as long as it lasts.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures_util::stream::{self, BoxStream, SelectAll, StreamExt};

use super::CHANNEL;
use crate::base::shard_name;
use crate::deploy::cluster::NodeSpec;
use crate::deploy::node::NodeCore;
use crate::deploy::report::NodeReport;
use crate::host::{Address, Boxed, Channels};
use crate::resource::{AnyMailboxes, Control, LinkTrial, MailboxConfig};

/// The number of handshakes with one peer that are under way together.
const CONCURRENT_TRIALS: usize = 8;

/// A handshake that has yet to run.
type Trial = Boxed<Option<Failure>>;

/// The way in which a trial has failed. A later variant says more about the cause.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Failure {
    /// The peer has not answered in time.
    Silent,
    /// No connection was opened, for this reason.
    Unreachable(String),
    /// The peer has ended the handshake without giving a reason, or lacks the mailbox.
    Closed(String),
    /// One of the nodes has refused the other, for this reason.
    Refused(String),
}

impl Failure {
    /// Classifies the `error` of a trial. `closed` describes a connection that the peer has closed.
    fn new(error: &io::Error, closed: String) -> Self {
        use io::ErrorKind::{ConnectionRefused, InvalidData, PermissionDenied, TimedOut};

        // The handshake's errors have a message, and those of the operating system have none.
        let is_explained = error.get_ref().is_some();
        match error.kind() {
            ConnectionRefused | InvalidData | PermissionDenied if is_explained => {
                Self::Refused(error.to_string())
            }
            TimedOut => Self::Silent,
            _ if Control::is_closed_by_peer(error) => Self::Closed(closed),
            _ => Self::Unreachable(error.to_string()),
        }
    }
}

/// The trials of one inquiry.
pub(super) struct Trials {
    peers: Vec<PeerTrials>,
    /// The outcomes to come, each with the position of its peer.
    outcomes: SelectAll<BoxStream<'static, (usize, Option<Failure>)>>,
}

struct PeerTrials {
    node: NodeSpec,
    unfinished_count: usize,
    failure: Option<Failure>,
}

impl Trials {
    /// Prepares the trials of `core`. They run while [`finish`](Self::finish) is polled.
    pub(super) fn new(core: &Arc<NodeCore>) -> Self {
        let mut nodes = core.health.nodes.lock().clone();
        nodes.retain(|node| node.name != core.spec().name && node.address.port() != 0);
        let mut links = link_trials(core);

        let mut peers = Vec::new();
        let mut outcomes = SelectAll::new();
        for (position, node) in nodes.into_iter().enumerate() {
            let config = core.cluster.settings.mailboxes.clone();
            let mut trials = vec![try_control(node.address.channel(CHANNEL), config)];
            let links = links.remove(&node.address).unwrap_or_default();
            trials.extend(links.into_values());

            peers.push(PeerTrials {
                node,
                unfinished_count: trials.len(),
                failure: None,
            });
            let finished = stream::iter(trials).buffer_unordered(CONCURRENT_TRIALS);
            outcomes.push(finished.map(move |failure| (position, failure)).boxed());
        }
        Self { peers, outcomes }
    }

    /// Runs the remaining trials. This method is cancel safe.
    pub(super) async fn finish(&mut self) {
        while let Some((position, failure)) = self.outcomes.next().await {
            let peer = &mut self.peers[position];
            peer.unfinished_count -= 1;
            peer.failure = peer.failure.take().max(failure);
        }
    }

    /// Adds the failures so far to `report`. The error of a real connection takes precedence.
    pub(super) fn add_to(&self, report: &mut NodeReport) {
        for trials in &self.peers {
            let silence = (trials.unfinished_count > 0).then_some(Failure::Silent);
            let Some(failure) = trials.failure.clone().or(silence) else {
                continue;
            };

            // A network may let connections through in one direction only, and the peer's then carries both.
            let peer = report.peer_named(&trials.node);
            match failure {
                Failure::Silent => peer.dial_error = Some("no timely answer".to_owned()),
                Failure::Unreachable(reason) if peer.connected => peer.dial_error = Some(reason),
                Failure::Unreachable(reason)
                | Failure::Closed(reason)
                | Failure::Refused(reason) => {
                    peer.error.get_or_insert(reason);
                }
            }
        }
    }
}

/// The name of a link's channel in shard 0, and `true` for a later shard.
type LinkKey = (String, bool);

/// Returns the trials of the node's links, by the address of their peer.
///
/// All shards after the first have the same links over the same tunnel, so the last stands for them.
fn link_trials(core: &Arc<NodeCore>) -> BTreeMap<Address, BTreeMap<LinkKey, Trial>> {
    let mut trials = BTreeMap::<_, BTreeMap<_, _>>::new();
    if !core.health.has_started() {
        return trials;
    }

    let mut model_links = BTreeSet::new();
    for core in core.with_descendants() {
        let resources = core.resources.lock();
        model_links.extend(resources.links.iter().map(|(_, link)| link.as_ptr()));
    }

    let port = core.resources.lock().channels.clone();
    for link in port.iter().flat_map(Channels::attached::<AnyMailboxes>) {
        let is_of_model = model_links.contains(&Arc::as_ptr(&link));
        for trial in link.trials() {
            let channel = trial.address().channel_name().unwrap_or_default();
            let unsharded = shard_name::unqualify(channel);
            let key = (unsharded.unwrap_or(channel).to_owned(), unsharded.is_some());

            let of_peer = trials.entry(trial.address().without_channel()).or_default();
            of_peer.insert(key, try_link(trial, is_of_model));
        }
    }
    trials
}

fn try_control(address: Address, config: MailboxConfig) -> Trial {
    Box::pin(async move {
        let error = Control::connect(&address, &config).await.err()?;

        // A peer that refuses a certificate may close the connection without a reason.
        let closed = "the peer closed the connection during the handshake: its log says why";
        match Failure::new(&error, closed.to_owned()) {
            Failure::Closed(reason) if config.connects_with_tls() => Some(Failure::Refused(reason)),
            failure => Some(failure),
        }
    })
}

fn try_link(trial: LinkTrial, is_of_model: bool) -> Trial {
    Box::pin(async move {
        let channel = trial.address().channel_name().unwrap_or_default();
        let failure = match trial.run().await {
            Ok(missing) => Failure::Closed(format!(
                "the node at that address does not host the mailbox `{channel}[{}]`",
                missing?
            )),
            Err(error) => Failure::new(
                &error,
                format!(
                    "the peer closed the connection of the link `{channel}`, which it may lack"
                ),
            ),
        };

        // A library may list peers to which it never sends, and have channels that its earlier releases lack.
        (is_of_model || !matches!(failure, Failure::Closed(_))).then_some(failure)
    })
}
