//! The status of a whole node: its problems, the processes of all its shards, its peers and its queues.
//!
//! The serde form is the node's JSON status. Nodes and commands of different releases exchange it, so add only fields
//! with defaults.

mod flow;
mod text;
mod waits;

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use self::flow::Flow;
use self::waits::StalledInboxes;
use super::node::{NodeCore, NodeHandle};
use crate::exec::probe::Activity;
use crate::health::{LinkStatus, OutboxStatus, Problem};
use crate::host::Boxed;
use crate::resource::Listing;
use crate::txn::explanation::{BlockedPath, Detail};
use crate::value::abridged;

/// The status of a node. Returned by [`NodeHandle::report`].
///
/// `Display` prints it as text, and `Serialize` gives the JSON that the manual's page on monitoring describes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NodeReport {
    pub(super) node: String,
    pub(super) model: String,
    pub(super) address: String,
    /// The reason why the node is not ready.
    pub(super) not_ready: Option<String>,
    pub(super) problems: Vec<Problem>,
    pub(super) processes: Vec<ProcessReport>,
    pub(super) peers: Vec<PeerReport>,
    pub(super) queues: Vec<QueueReport>,
    pub(super) drops: Vec<DropReport>,
    /// The replica that has answered, if the node is replicated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) replica: Option<ReplicaReport>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ReplicaReport {
    pub(super) name: String,
    pub(super) address: String,
    pub(super) is_leader: bool,
    /// `true` if the replica has the data, and counts towards a majority.
    pub(super) is_voter: bool,
    /// The number of times that a replica has taken over.
    pub(super) epoch: u64,
    /// The hash of the program's model, constants and types.
    pub(super) version: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct ProcessReport {
    pub(super) process: String,
    pub(super) shard: usize,
    pub(super) activity: Activity,
    pub(super) label: Option<String>,
    pub(super) steps: u64,
    /// The reason for each blocked path.
    pub(super) waits: Vec<String>,
    /// `true` if the process is blocked, and no timer, client or call can wake it.
    pub(super) waits_for_processes: bool,
    pub(super) variables: Vec<VariableReport>,
    /// `true` if work enters the model through this process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_front: bool,
    /// The inboxes from which the process has read nothing for seconds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) unread: Vec<UnreadReport>,
    /// The inboxes for which the process has a message and no room, such as `net[2]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) blocked_sends: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct UnreadReport {
    pub(super) link: String,
    pub(super) mailbox: String,
    pub(super) messages: usize,
    pub(super) seconds: u64,
    /// `true` if requests reach this link before anything that the process waits for.
    pub(super) is_upstream: bool,
    /// `true` if the process reads this inbox, and its guard turns the messages down.
    pub(super) is_rejected: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct VariableReport {
    name: String,
    value: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct PeerReport {
    /// The name in the cluster file, or `None` for a member that has joined.
    pub(super) node: Option<String>,
    pub(super) address: String,
    pub(super) connected: bool,
    pub(super) error: Option<String>,
    /// The failure of a trial handshake that need not be a fault: the peer is slow, or has opened the connection itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) dial_error: Option<String>,
}

/// The sum of the queues to one mailbox, over all shards and senders.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct QueueReport {
    pub(super) link: String,
    pub(super) mailbox: String,
    /// The address of the receiving node, or `None` for an inbox.
    pub(super) to: Option<String>,
    pub(super) messages: usize,
    pub(super) full: bool,
    /// `true` if the oldest message has waited for seconds.
    pub(super) stalled: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct DropReport {
    link: String,
    cause: String,
    messages: u64,
}

/// The users' data that a report includes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Disclosure {
    Nothing,
    /// The values that each blocked path has read.
    #[cfg(feature = "deploy")]
    Reads,
    /// Those values, and all variables.
    Variables,
}

impl<C> NodeHandle<C> {
    /// Returns the status of the whole node, with all its shards. The call takes at most a second, and its cost does
    /// not grow with the size of the variables.
    ///
    /// The report has no values of variables or messages, except for the index of a resource that a process waits for.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn report(&self) -> NodeReport {
        self.core.report(Disclosure::Nothing).await
    }
}

impl NodeCore {
    pub(super) fn report(self: &Arc<Self>, disclosure: Disclosure) -> Boxed<NodeReport> {
        let mut root = self.clone();
        while let Some(outer) = root.outer.clone() {
            root = outer;
        }

        #[cfg(feature = "replicas")]
        if let Some(replica) = root.replica.clone() {
            return Box::pin(replica.report(root, disclosure));
        }

        Box::pin(async move {
            let mut report = NodeReport {
                node: root.spec().name.clone(),
                model: root.model.to_owned(),
                address: root.spec().address.to_string(),
                not_ready: root.readiness().err(),
                problems: root.health.problems(),
                ..NodeReport::default()
            };
            if root.health.has_started() {
                report.processes = root.process_reports(disclosure).await;
            }

            let (links, _) = root.links_and_log(Listing::All).unwrap_or_default();
            for link in &links {
                report.add_link(link);
            }
            for peer in &mut report.peers {
                peer.node = root.health.node_at(&peer.address);
            }
            report
        })
    }

    async fn process_reports(self: &Arc<Self>, disclosure: Disclosure) -> Vec<ProcessReport> {
        let cores = self.with_descendants();
        let mut requests = Vec::new();
        let mut flows = BTreeMap::new();
        for core in &cores {
            // The shards of a model have the same plan.
            let flow = flows.entry(core.model);
            let flow = flow.or_insert_with(|| Arc::new(Flow::of(&core.plan)));

            let mut stalled = core.stalled_inboxes();
            for process in (0..core.placement.len()).filter(|process| core.is_local(*process)) {
                let inboxes = stalled.remove(&process).unwrap_or_default();
                requests.push(core.process_report(process, disclosure, inboxes, flow.clone()));
            }
        }
        join_all(requests).await
    }

    async fn process_report(
        &self,
        process: usize,
        disclosure: Disclosure,
        stalled: StalledInboxes,
        flow: Arc<Flow>,
    ) -> ProcessReport {
        let wants_variables = disclosure == Disclosure::Variables;
        let detail = if wants_variables {
            Detail::Variables
        } else {
            Detail::Excerpts
        };
        let mut found = self.probe(process, detail).await;
        let is_internal = |path: &BlockedPath| self.waits_for_processes(process, path);
        let waits_for_processes =
            found.activity == Activity::Blocked && found.paths.iter().all(is_internal);
        let unread = self.unread_reports(process, &found.paths, stalled, &flow);
        let blocked_sends = self.blocked_sends(process, &found.paths);

        let mut waits = Vec::new();
        for path in &mut found.paths {
            if disclosure == Disclosure::Nothing {
                path.reads.clear();
            }
            let text = path.to_string();
            if !waits.contains(&text) {
                waits.push(text);
            }
        }

        let planned = &self.plan.processes[process];
        let variable = |(name, value): (&str, String)| VariableReport {
            name: name.to_owned(),
            value,
        };
        ProcessReport {
            process: format!("{}({})", planned.name, abridged(&planned.id)),
            shard: self.shard,
            activity: found.activity,
            label: found.label.map(str::to_owned),
            steps: found.step_count,
            waits,
            waits_for_processes,
            variables: found.variables.into_iter().map(variable).collect(),
            is_front: flow.is_front(planned.name),
            unread,
            blocked_sends,
        }
    }
}

#[cfg(feature = "deploy")]
impl QueueReport {
    /// The separator in the name of an outbox whose process shares its node, such as `2 from 1`.
    const FROM: &str = " from ";

    /// Returns the index of the mailbox.
    pub(super) fn receiver(&self) -> &str {
        let parts = self.mailbox.rsplit_once(Self::FROM);
        parts.map_or(&self.mailbox, |(receiver, _)| receiver)
    }

    /// Returns the id of the sending process, if it has an outbox of its own.
    pub(super) fn sender(&self) -> Option<&str> {
        let parts = self.mailbox.rsplit_once(Self::FROM);
        parts.map(|(_, sender)| sender)
    }
}

impl NodeReport {
    /// Returns the name and the address of the node or replica that has answered.
    pub(super) fn author(&self) -> (&str, &str) {
        let replica = self.replica.as_ref();
        replica.map_or((&self.node, &self.address), |replica| {
            (&replica.name, &replica.address)
        })
    }

    /// Returns the number of the node's shards, or `None` while it starts.
    #[cfg(feature = "deploy")]
    pub(super) fn shard_count(&self) -> Option<usize> {
        self.processes.iter().map(|it| it.shard + 1).max()
    }

    /// Returns `false` if the node starts or stops.
    #[cfg(feature = "deploy")]
    pub(super) fn has_open_links(&self) -> bool {
        let reason = self.not_ready.as_deref();
        reason.is_none_or(|reason| reason != super::health::STOPPING && !self.processes.is_empty())
    }

    fn add_link(&mut self, link: &LinkStatus) {
        for (mailbox, count) in &link.inboxes {
            self.queue(&link.name, mailbox, None).messages += count;
        }

        for outbox in &link.outboxes {
            let queue = self.queue(&link.name, &outbox.mailbox, Some(&outbox.address));
            queue.messages += outbox.queued;
            queue.full |= outbox.full_for.is_some();
            queue.stalled |= outbox.is_stalled();
            if !outbox.address.is_empty() {
                self.add_peer(outbox);
            }
        }

        for (cause, count, _) in &link.drops {
            let cause = cause.to_string();
            let is_same = |known: &&mut DropReport| known.link == link.name && known.cause == cause;
            match self.drops.iter_mut().find(is_same) {
                Some(known) => known.messages += count,
                None => self.drops.push(DropReport {
                    link: link.name.clone(),
                    cause,
                    messages: *count,
                }),
            }
        }
    }

    fn queue(&mut self, link: &str, mailbox: &str, to: Option<&str>) -> &mut QueueReport {
        fn key(queue: &QueueReport) -> (&str, &str, Option<&str>) {
            (&queue.link, &queue.mailbox, queue.to.as_deref())
        }

        let found = self.queues.binary_search_by_key(&(link, mailbox, to), key);
        let position = found.unwrap_or_else(|position| {
            let queue = QueueReport {
                link: link.to_owned(),
                mailbox: mailbox.to_owned(),
                to: to.map(str::to_owned),
                ..QueueReport::default()
            };
            self.queues.insert(position, queue);
            position
        });
        &mut self.queues[position]
    }

    fn add_peer(&mut self, outbox: &OutboxStatus) {
        let peer = self.peer(&outbox.address);
        peer.connected |= outbox.is_connected;
        if let Some(error) = outbox.current_error() {
            peer.error = Some(error.clone());
        }
    }

    /// Returns the entry of `node`, which is added if it has no link.
    #[cfg(feature = "deploy")]
    pub(super) fn peer_named(&mut self, node: &super::NodeSpec) -> &mut PeerReport {
        let peer = self.peer(&node.address.to_string());
        peer.node = Some(node.name.clone());
        peer
    }

    fn peer(&mut self, address: &str) -> &mut PeerReport {
        let peers = &mut self.peers;
        let found = peers.binary_search_by(|peer| peer.address.as_str().cmp(address));
        let position = found.unwrap_or_else(|position| {
            let peer = PeerReport {
                address: address.to_owned(),
                ..PeerReport::default()
            };
            peers.insert(position, peer);
            position
        });
        &mut peers[position]
    }
}
