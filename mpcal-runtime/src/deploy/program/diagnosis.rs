//! The command `--status`: asks all nodes, and prints their status, who waits for whom, and the likely cause.

mod readers;
#[cfg(test)]
mod tests;

use std::fmt::{self, Display, Formatter};
use std::io;
use std::time::Duration;

use futures_util::future::join_all;

use crate::deploy::cluster::{AnyCluster, NodeSpec};
use crate::deploy::inquiry;
use crate::deploy::report::{NodeReport, PeerReport, ProcessReport, QueueReport};
use crate::exec::probe::Activity;
use crate::health::{DropCause, Problem, ProblemKind};
use crate::host;

/// The time that a node has to answer. A process in a long step takes a second of it.
const ANSWER_TIME: Duration = Duration::from_millis(1700);

/// The time for which a cluster must stand still to count as deadlocked. Nodes do not answer at the same instant.
const STANDSTILL_TIME: Duration = Duration::from_millis(300);

/// The answers of all nodes of a cluster file.
pub(super) struct Diagnosis {
    answers: Vec<Answer>,
    is_deadlocked: bool,
}

struct Answer {
    node: NodeSpec,
    report: io::Result<NodeReport>,
}

impl Diagnosis {
    pub(super) async fn of(cluster: &AnyCluster, wants_variables: bool) -> Self {
        let mut diagnosis = Self::ask(cluster, wants_variables).await;
        if diagnosis.may_be_deadlocked() {
            host::sleep(STANDSTILL_TIME).await;
            let later = Self::ask(cluster, wants_variables).await;
            let is_deadlocked = later.may_be_deadlocked() && later.steps() == diagnosis.steps();
            diagnosis = Self {
                is_deadlocked,
                ..later
            };
        }
        diagnosis
    }

    async fn ask(cluster: &AnyCluster, wants_variables: bool) -> Self {
        let ask = |node: NodeSpec| async move {
            let inquiry = inquiry::ask(&node, &cluster.settings.mailboxes, wants_variables);
            let report = host::timeout(ANSWER_TIME, inquiry).await;
            Answer {
                report: report.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())),
                node,
            }
        };
        Self {
            answers: join_all(cluster.nodes.iter().flat_map(NodeSpec::endpoints).map(ask)).await,
            is_deadlocked: false,
        }
    }

    fn reports(&self) -> impl Iterator<Item = &NodeReport> {
        self.answers.iter().filter_map(Answer::own_report)
    }

    fn report_of(&self, name: Option<&str>) -> Option<&NodeReport> {
        let is_follower =
            |report: &NodeReport| report.replica.as_ref().is_some_and(|it| !it.is_leader);
        let of_node = self.reports().filter(|report| Some(&*report.node) == name);
        of_node.min_by_key(|report| is_follower(report))
    }

    fn processes(&self) -> impl Iterator<Item = &ProcessReport> {
        self.reports().flat_map(|report| &report.processes)
    }

    fn steps(&self) -> Vec<u64> {
        self.processes().map(|process| process.steps).collect()
    }

    /// Returns the shards in which processes are left, all of which wait for other processes.
    fn stuck_shards(&self) -> Vec<usize> {
        let shard_count = self.processes().map(|it| it.shard + 1).max().unwrap_or(0);
        let mut is_stuck = vec![None; shard_count];
        for process in self.processes().filter(|it| it.activity != Activity::Done) {
            *is_stuck[process.shard].get_or_insert(true) &= process.waits_for_processes;
        }

        let shards = 0..shard_count;
        shards
            .filter(|shard| is_stuck[*shard] == Some(true))
            .collect()
    }

    /// Returns `true` if a shard is stuck although all nodes run, and all messages have reached their inboxes.
    fn may_be_deadlocked(&self) -> bool {
        let is_intact = |answer: &Answer| {
            answer.own_report().is_some_and(|report| {
                report.not_ready.is_none()
                    && report.peers.iter().all(|peer| peer.error.is_none())
                    && report.queues.iter().all(|queue| !self.is_in_transit(queue))
            })
        };
        self.answers.iter().all(is_intact) && !self.stuck_shards().is_empty()
    }

    /// Returns `true` if `queue` is an outbox with messages, none of which its receiver has in the inbox.
    fn is_in_transit(&self, queue: &QueueReport) -> bool {
        let Some(address) = queue.to.as_ref().filter(|_| queue.messages > 0) else {
            return false;
        };

        let is_its_inbox = |inbox: &QueueReport| {
            let is_same_mailbox = [&queue.mailbox, queue.receiver()].contains(&&*inbox.mailbox);
            inbox.to.is_none() && inbox.link == queue.link && is_same_mailbox
        };
        let receivers = self.reports().filter(|report| report.address == *address);
        let mut inboxes = receivers.flat_map(|report| &report.queues);
        !inboxes.any(|inbox| is_its_inbox(inbox) && inbox.messages > 0)
    }

    /// Explains the messages of `report` that stay between two nodes although their connection has not failed yet.
    fn transit_faults(&self, report: &NodeReport) -> Vec<String> {
        let mut lines = Vec::new();
        for queue in report
            .queues
            .iter()
            .filter(|it| it.stalled && self.is_in_transit(it))
        {
            lines.push(format!(
                "the messages of `{}` to `{}[{}]` have not arrived for seconds. Unless its log says why they wait, the \
                 network has begun to lose packets, and the connection will time out",
                report.node, queue.link, queue.mailbox
            ));
        }
        lines
    }

    /// Returns a line for each queue whose messages wait for another node.
    fn waits(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for report in self.reports() {
            for queue in report.queues.iter().filter(|queue| queue.messages > 0) {
                let Some(address) = &queue.to else { continue };
                let peer = report.peers.iter().find(|peer| peer.address == *address);
                let receiver = peer.map_or_else(|| "an absent node".to_owned(), name_of);
                lines.push(format!("`{}` waits for {receiver}: {queue}", report.node));
            }
        }
        lines
    }

    /// Returns the likely causes, with those first that explain the later ones.
    fn causes(&self) -> Vec<String> {
        let mut causes: Vec<_> = self.answers.iter().filter_map(Answer::fault).collect();
        causes.extend(self.problems(&[ProblemKind::FailedDisk, ProblemKind::HungFsync]));
        causes.extend(self.shard_fault());
        for report in self.reports() {
            let peers = report.peers.iter();
            causes.extend(peers.filter_map(|peer| self.link_fault(report, peer)));
        }
        if self.is_deadlocked {
            causes.push(self.describe_deadlock());
        }

        // These follow from any fault above.
        if causes.is_empty() {
            for report in self.reports() {
                let is_unasked =
                    |peer: &&PeerReport| self.report_of(peer.node.as_deref()).is_none();
                causes.extend(report.peers.iter().filter(is_unasked).filter_map(|peer| {
                    let error = peer.error.as_ref()?;
                    Some(format!(
                        "`{}` cannot reach {}: {error}",
                        report.node,
                        name_of(peer)
                    ))
                }));
            }
        }
        if causes.is_empty() {
            causes.extend(self.reports().flat_map(|it| self.transit_faults(it)));
        }
        if causes.is_empty() {
            causes.extend(self.problems(&[
                ProblemKind::LostQuorum,
                ProblemKind::FailedReplica,
                ProblemKind::LaggingReplica,
            ]));
            causes.extend(self.congestion());
            for report in self.reports() {
                let reason = report.not_ready.as_ref();
                causes.extend(
                    reason.map(|it| format!("`{}` cannot take requests: {it}", report.author().0)),
                );
            }
        }
        causes
    }

    /// Names the processes that do not read, or else the queues that overflow. Adds drops that have other causes.
    fn congestion(&self) -> Vec<String> {
        let mut lines = self.stalled_readers();
        let has_reader = !lines.is_empty();

        lines.extend(self.problems_where(|problem| {
            let mut overflows = [DropCause::FullInbox, DropCause::FullOutbox].into_iter();
            let is_drop = problem.kind == ProblemKind::DroppedMessages;
            let is_overflow = problem.kind == ProblemKind::FullOutbox
                || (is_drop && overflows.any(|it| problem.subject.ends_with(&it.subject(""))));
            if is_overflow { !has_reader } else { is_drop }
        }));
        lines
    }

    /// Names two nodes with different numbers of shards.
    fn shard_fault(&self) -> Option<String> {
        let counts = || {
            let reports = self.reports();
            reports.filter_map(|report| Some((report.shard_count()?, &report.node)))
        };
        let (fewest, smallest) = counts().min()?;
        let (most, largest) = counts().max()?;
        (fewest < most).then(|| {
            format!(
                "`{largest}` has {most} shards, but `{smallest}` has {fewest}, so the further shards wait: restart \
                 all nodes with the same `shards`"
            )
        })
    }

    fn problems(&self, kinds: &[ProblemKind]) -> Vec<String> {
        self.problems_where(|problem| kinds.contains(&problem.kind))
    }

    fn problems_where(&self, is_wanted: impl Fn(&Problem) -> bool) -> Vec<String> {
        let mut lines = Vec::new();
        for report in self.reports() {
            for problem in report.problems.iter().filter(|it| is_wanted(it)) {
                lines.push(format!("on `{}`, {}", report.author().0, problem.message));
            }
        }
        lines
    }

    /// Explains why the node of `report` cannot reach a `peer` that has answered this command.
    fn link_fault(&self, report: &NodeReport, peer: &PeerReport) -> Option<String> {
        let error = peer.error.as_ref().or(peer.dial_error.as_ref())?;
        let target = self.report_of(peer.node.as_deref())?;
        let (from, to) = (&report.node, &target.node);
        if peer.address != target.address {
            return Some(format!(
                "`{from}` connects to `{to}` at {}, but `{to}` has the address {}: correct the cluster file of `{from}`, and \
                 send it SIGHUP ({error})",
                peer.address, target.address
            ));
        }

        if let Some(reason) = error.strip_prefix("peer refused the connection: ") {
            return Some(format!("`{to}` refuses `{from}`: {reason}"));
        }

        // A node that starts, stops or lacks a shard has closed links. Each of these has a line of its own.
        let lacks_links = !target.has_open_links() || target.shard_count() < report.shard_count();
        if peer.error.is_none() || lacks_links {
            return None;
        }

        let back = target
            .peers
            .iter()
            .find(|it| it.node.as_ref() == Some(from));
        let scope = match back {
            // A node also refuses a peer for which it has a wrong address.
            Some(back) if back.error.is_some() && back.address != report.address => return None,
            Some(back) if back.error.is_some() => "in both directions",
            Some(back) if back.connected => "in this direction only",
            Some(_) | None => "at least in this direction",
        };
        Some(format!(
            "`{from}` cannot reach `{to}`, although both answer this command: {error}. The path between them fails \
             {scope}; unless that error names another cause, check the network and the firewall"
        ))
    }

    /// Returns a line for each trial that has failed without proving a fault.
    fn untried_links(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for report in self.reports() {
            for peer in &report.peers {
                let target = self.report_of(peer.node.as_deref());
                let is_serving =
                    |it: &NodeReport| it.address == peer.address && it.not_ready.is_none();
                if let Some(error) = &peer.dial_error
                    && target.is_some_and(is_serving)
                {
                    lines.push(format!(
                        "`{}` could not try its links to {}: {error}. If this persists, check the firewall",
                        report.node,
                        name_of(peer)
                    ));
                }
            }
        }
        lines
    }

    fn describe_deadlock(&self) -> String {
        let stuck = self.stuck_shards();
        let shard = stuck[0];
        let blocked = self
            .processes()
            .filter(|it| it.shard == shard && it.waits_for_processes);
        let describe = |it: &ProcessReport| {
            format!(
                "{} at {}",
                it.process,
                it.label.as_deref().unwrap_or_default()
            )
        };
        let processes = blocked.map(describe).collect::<Vec<_>>().join(", ");

        let place = match stuck.len() {
            _ if self.processes().all(|process| process.shard == 0) => String::new(),
            1 => format!(" in shard {shard}"),
            count => format!(" in {count} shards, such as shard {shard}"),
        };
        let is_done = |it: &ProcessReport| it.shard == shard && it.activity == Activity::Done;
        let others = if self.processes().any(is_done) {
            ", which have terminated"
        } else {
            ""
        };
        format!(
            "a deadlock{place}: {processes} wait only for other processes{others}, and no timer or request can wake them. \
             Look for lost data in the nodes' logs. Then check the model with this cluster's constants and capacities, \
             and with the messages that a crash or a \
             lossy link can lose"
        )
    }

    /// Returns `true` if no cause of a fault was found.
    pub(super) fn is_healthy(&self) -> bool {
        self.causes().is_empty()
    }
}

impl Answer {
    /// Returns the report, unless it is missing or comes from another node.
    fn own_report(&self) -> Option<&NodeReport> {
        let report = self.report.as_ref().ok();
        report.filter(|report| report.author().0 == self.node.name)
    }

    /// Explains why the node has not answered.
    fn fault(&self) -> Option<String> {
        use io::ErrorKind::{ConnectionRefused, ConnectionReset, TimedOut, UnexpectedEof};

        let NodeSpec { name, address, .. } = &self.node;
        let error = match &self.report {
            Ok(report) if report.author().0 == name => return None,
            Ok(report) => {
                let (other, _) = report.author();
                return Some(format!(
                    "`{other}` answers at {address}, which this file gives to `{name}`"
                ));
            }
            Err(error) => error,
        };

        // An error with a message of ours comes from the handshake, which names its cause.
        let explanation = match (error.kind(), error.get_ref()) {
            (ConnectionRefused, None) => {
                "nothing listens there. The node is down, and its log may say why, or it listens on another port".into()
            }
            (TimedOut, _) => "it does not answer. The process is frozen or overloaded, or its machine is cut off".into(),
            (ConnectionReset | UnexpectedEof, None) => {
                "the connection was closed. The node is stopping, or another program has the port".into()
            }
            (UnexpectedEof, Some(_)) => {
                format!("{error}. A node that is stopping also closes the connection")
            }
            _ => error.to_string(),
        };
        Some(format!("`{name}` at {address}: {explanation}"))
    }
}

fn name_of(peer: &PeerReport) -> String {
    let name = peer.node.as_ref().map(|name| format!("`{name}`"));
    name.unwrap_or_else(|| format!("the member at {}", peer.address))
}

impl Display for Diagnosis {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for Answer { node, report } in &self.answers {
            match report {
                Ok(report) => write!(f, "{report}")?,
                Err(error) => writeln!(
                    f,
                    "node `{}` at {}: no status: {error}",
                    node.name, node.address
                )?,
            }
        }

        let mut warnings =
            self.problems(&[ProblemKind::ExpiringCertificate, ProblemKind::NoSecret]);
        warnings.extend(self.untried_links());
        let sections = [
            ("Waiting", self.waits()),
            ("Warnings", warnings),
            ("Likely cause", self.causes()),
        ];
        for (title, lines) in sections {
            if !lines.is_empty() {
                writeln!(f, "\n{title}:\n  {}", lines.join("\n  "))?;
            }
        }
        if self.is_healthy() {
            writeln!(
                f,
                "\nNo fault found. If a request hangs, compare the processes' waits with the model."
            )?;
        }
        Ok(())
    }
}
