//! The task that finds and logs a node's problems, and the user's access to them.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use mpcal_runtime::health::{Problem, ProblemKind};
use mpcal_runtime::wal::Wal;
use parking_lot::Mutex;

use super::Node;
use crate::config::Settings;
use crate::group::Group;
use crate::parts::inspection::{self, GroupState, Inspector};
use crate::transport::Transport;

const QUORUM_ADVICE: &str = "check that a majority of the voters runs the group, and that they and this node reach each other";

/// The number of failed replicas that are reported. A failed disk stops all of them.
const MAX_FAILURES: usize = 5;

/// The groups that the node has started and not released, by name.
pub(super) type WatchedGroups = Mutex<BTreeMap<String, Weak<Group>>>;

/// The result of the last inspection.
pub(super) type Findings = Mutex<Vec<Problem>>;

impl Node {
    /// Returns the faults that the node found at its last inspection, such as an unreachable peer or a lost quorum.
    ///
    /// The node inspects itself once a second, and also logs each problem. The list is empty after a shutdown.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let findings = self.findings.upgrade();
        findings.map_or_else(Vec::new, |findings| findings.lock().clone())
    }
}

/// Logs the problems of the node's log, links and groups, and keeps them in `findings`. Never returns.
pub(super) async fn report(
    settings: Arc<Settings>,
    wal: Wal,
    transport: Option<Arc<Transport>>,
    watched: Arc<WatchedGroups>,
    findings: Arc<Findings>,
) {
    let mut network = transport.map(|transport| {
        let peers = transport.peers.clone();
        let inspector = Inspector::new(settings.id, peers, settings.election_timeout, name);
        (transport, inspector)
    });

    inspection::report(move || {
        let mut problems = wal.problems();
        problems.extend(failures(&watched));
        if let Some((transport, inspector)) = &mut network {
            let link = transport.mailboxes.status();
            problems.extend(inspector.inspect(link, &groups(transport)));
            problems.extend(transport.problems());
        }

        findings.lock().clone_from(&problems);
        problems
    })
    .await;
}

fn failures(watched: &WatchedGroups) -> Vec<Problem> {
    let describe = |group: Arc<Group>| {
        let error = group.failure()?;
        let subject = format!("group `{}`", group.name);
        let message = format!("the replica of {subject} has stopped: {error}");
        Some(Problem::new(ProblemKind::FailedReplica, subject, message))
    };
    let watched = watched.lock();
    let groups = watched.values().filter_map(Weak::upgrade);
    groups.filter_map(describe).take(MAX_FAILURES).collect()
}

/// Returns the state of each running group, except for those in which this node waits to be added.
fn groups(transport: &Transport) -> Vec<GroupState> {
    let routes: Vec<_> = transport.routes.lock().values().cloned().collect();
    let mut states = Vec::new();
    for group in routes.iter().map(|route| &route.group) {
        let configuration = group.configuration.load();
        if group.check_running().is_ok() && !configuration.members.is_empty() {
            states.push(GroupState {
                subject: format!("group `{}`", group.name),
                leader: group.leader.load(),
                members: configuration.members.keys().collect(),
                voters: configuration.voters,
                responders: group.responders.clone(),
                advice: advice(group),
            });
        }
    }
    states
}

/// Returns the remedy for a `group` that has no leader.
fn advice(group: &Group) -> String {
    match group.awaited_founders.describe(name) {
        Some(founders) => format!(
            "this node has no data of the group, and waits for {founders} to confirm that it is new: start the group on \
             every founder. If the group has never run, `Config::assume_new` founds it with a majority"
        ),
        None => QUORUM_ADVICE.to_owned(),
    }
}

fn name(id: i64) -> String {
    format!("node {id}")
}
