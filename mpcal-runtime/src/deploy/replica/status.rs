//! The readiness, the problems and the report of a replica.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::candidacy::needed_voter_count;
use super::directory::Stage;
use super::{Replica, State};
use crate::deploy::error::list;
use crate::deploy::node::NodeCore;
use crate::deploy::report::{Disclosure, NodeReport, ReplicaReport};
use crate::health::{GRACE_TIME, Problem, ProblemKind};
use crate::host;

impl State {
    fn is_voter(&self) -> bool {
        self.view.voters().any(|(id, _)| id == self.own.id)
    }
}

impl Replica {
    /// Returns the reason why the replica cannot take requests, if there is one. A follower can while it reaches the leader.
    pub(in crate::deploy) fn readiness(&self) -> Result<(), String> {
        if let Some(core) = self.current_core() {
            return core.readiness();
        }

        let state = self.state.lock();
        if state.connections.iter().all(Option::is_some)
            && state.peers.values().any(|peer| peer.is_serving)
        {
            return Ok(());
        }
        Err(self.describe_wait(&state))
    }

    fn absent<'s>(&self, state: &'s State) -> Vec<&'s String> {
        let own = self.address.to_string();
        let listed = state.own.listed.iter();
        listed
            .filter(|address| **address != own && !state.peers.contains_key(*address))
            .collect()
    }

    /// Explains why no run takes this replica's calls.
    fn describe_wait(&self, state: &State) -> String {
        let State { own, view, .. } = state;
        let absent = self.absent(state);
        let voter_count = view.voters().count();
        let present_count = view
            .voters()
            .filter(|(id, _)| state.profile_of(*id).is_some())
            .count();

        if !state.profiles().any(|profile| profile.has_data) && !absent.is_empty() {
            return format!(
                "this replica has no data, and waits for those at {}: start them with the same cluster file; if the node has \
                 never run, a majority can instead start once with `--new`",
                list(absent)
            );
        }
        let is_joining = own.stage != Stage::Entered || voter_count == 0;
        if is_joining && state.peers.values().any(|peer| peer.is_serving) {
            return "this replica is joining the others, which are serving".to_owned();
        }
        if is_joining {
            return "this replica waits to join the others, which needs a majority of those with data".to_owned();
        }
        if 2 * present_count <= voter_count {
            return format!(
                "only {present_count} of {voter_count} voting replicas answer with their data: start the others; if their data \
                 is lost for good, restart this replica with `--accept-loss {}`, and the others empty",
                state.recovery_id
            );
        }
        if voter_count < needed_voter_count(state) {
            return format!("only {voter_count} replicas have the data so far: start the others");
        }
        if state
            .profiles()
            .any(|profile| profile.version != own.version || profile.unfit.is_some())
        {
            return "no replica runs the node yet: a majority must have one version of the program, which accepts the log".to_owned();
        }
        "no replica runs the node yet".to_owned()
    }

    /// Returns the current problems, however recent they are.
    fn faults(&self) -> Vec<Problem> {
        let state = self.state.lock();
        let mut problems = Vec::new();
        for address in self.absent(&state) {
            let cause = state
                .failures
                .get(address)
                .map_or_else(|| "no answer".to_owned(), ToString::to_string);
            let message = format!("cannot reach the replica at {address}: {cause}");
            problems.push(Problem::new(ProblemKind::UnreachablePeer, address, message));
        }

        if let Some(refusal) = &state.own.unfit {
            let message = format!("this replica cannot lead: {refusal}");
            problems.push(Problem::new(
                ProblemKind::FailedReplica,
                &self.name,
                message,
            ));
        }

        let is_served = state.run.is_some() || state.peers.values().any(|peer| peer.is_serving);
        if !is_served {
            problems.push(Problem::new(
                ProblemKind::LostQuorum,
                &state.own.node.1,
                self.describe_wait(&state),
            ));
        } else if !state.is_voter() {
            let message = "this replica does not vote yet: it is catching up, or the others do not list its address";
            problems.push(Problem::new(
                ProblemKind::LaggingReplica,
                &self.name,
                message,
            ));
        }
        problems
    }

    pub(in crate::deploy) async fn report(
        self: Arc<Self>,
        front: Arc<NodeCore>,
        disclosure: Disclosure,
    ) -> NodeReport {
        let run = self.current_core();
        let mut report = match &run {
            Some(core) => core.report(disclosure).await,
            None => NodeReport {
                node: front.spec().name.clone(),
                model: front.model.to_owned(),
                ..NodeReport::default()
            },
        };

        report.not_ready = front.readiness().err();
        report.problems.extend(front.health.problems());
        let state = self.state.lock();
        report.address = state.own.listed.join(",");
        report.replica = Some(ReplicaReport {
            name: self.name.clone(),
            address: self.address.to_string(),
            is_leader: run.is_some(),
            is_voter: state.is_voter(),
            epoch: state.epoch.max(state.announced_epoch()),
            version: format!("{:016x}", state.own.version),
        });
        report
    }
}

/// Makes the health of `front` include those problems of `replica` that outlast a failover.
pub(super) fn add_inspector(replica: &Arc<Replica>, front: &NodeCore) {
    let replica = replica.clone();
    let first_seen = Mutex::new(BTreeMap::new());
    front.health.inspectors.lock().push(Box::new(move || {
        let now = host::now();
        let mut first_seen = first_seen.lock();
        let earlier = std::mem::take(&mut *first_seen);

        let mut problems = replica.state.lock().disk_problems.clone();
        for problem in replica.faults() {
            let key = (problem.kind, problem.subject.clone());
            let since = earlier.get(&key).copied().unwrap_or(now);
            first_seen.insert(key, since);
            if now - since >= GRACE_TIME || problem.kind == ProblemKind::FailedReplica {
                problems.push(problem.with_age(now - since));
            }
        }
        problems
    }));
}
