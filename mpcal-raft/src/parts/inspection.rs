//! The search for a node's [problems](mpcal_runtime::health) in its groups and on their link.
//!
//! A leader sends heartbeats, and a server without a leader greets all members. Both expect an answer to each, so a
//! member that stays silent is down, cut off in at least one direction, frozen, or does not run the group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::health::{
    INSPECTION_INTERVAL, LinkStatus, OutboxStatus, Problem, ProblemKind, ProblemLog,
};
use mpcal_runtime::host;
use mpcal_runtime::resource::Peers;
use mpcal_runtime::value::Set;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The model's `Nobody`.
const NOBODY: i64 = 0;
/// The shortest time without a leader that counts as a lost quorum.
const MIN_LEADERLESS_TIME: Duration = Duration::from_secs(3);
/// The shortest silence for which a leader reports a member. It lets the link report first, because that knows the cause.
const MIN_SILENCE: Duration = Duration::from_secs(5);
/// The number of election timeouts that raise both times, if the timeout is long.
const GRACE_TIMEOUTS: u32 = 3;
/// The number of leaderless groups that get a problem each. Any others share one.
const MAX_LISTED_GROUPS: usize = 5;

/// The members that have answered a heartbeat or a greeting since the last inspection. Clones share the set.
#[derive(Clone, Default)]
pub struct Responders(Arc<Mutex<BTreeSet<i64>>>);

impl Responders {
    pub(super) fn insert(&self, id: i64) {
        self.0.lock().insert(id);
    }

    fn take(&self) -> BTreeSet<i64> {
        std::mem::take(&mut self.0.lock())
    }
}

/// The state of one running group.
pub struct GroupState {
    /// The group's name in messages, such as "the cluster".
    pub subject: String,
    pub leader: i64,
    pub voters: Set<i64>,
    pub members: Set<i64>,
    pub responders: Responders,
    /// The remedy if the group has no leader.
    pub advice: String,
}

/// The memory of one node's inspections.
pub struct Inspector {
    id: i64,
    peers: Peers<i64>,
    election_timeout: Duration,
    /// The function that names a member, such as "node 2".
    name: fn(i64) -> String,
    groups: BTreeMap<String, History>,
}

#[derive(Default)]
struct History {
    leaderless_since: Option<Instant>,
    silent_since: BTreeMap<i64, Instant>,
}

impl Inspector {
    /// Creates the inspector of the node `id`. `name` names a member in messages.
    #[must_use]
    pub fn new(
        id: i64,
        peers: Peers<i64>,
        election_timeout: Duration,
        name: fn(i64) -> String,
    ) -> Self {
        Self {
            id,
            peers,
            election_timeout,
            name,
            groups: BTreeMap::new(),
        }
    }

    /// Returns the problems of `groups` and their `link`.
    pub fn inspect(&mut self, mut link: LinkStatus, groups: &[GroupState]) -> Vec<Problem> {
        let now = host::now();
        let mut earlier = std::mem::take(&mut self.groups);
        let mut needed = BTreeSet::new();
        for group in groups {
            let mut history = earlier.remove(&group.subject).unwrap_or_default();
            history.advance(self.id, group, now);
            self.groups.insert(group.subject.clone(), history);

            if [NOBODY, self.id].contains(&group.leader) {
                needed.extend(group.members.iter().copied());
            } else {
                needed.insert(group.leader);
            }
        }

        // An outbox can outlast its use: a follower needs only its leader, and a removed member is expected to be down.
        let peer = |outbox: &OutboxStatus| outbox.mailbox.parse().unwrap_or(NOBODY);
        link.outboxes
            .retain(|outbox| needed.contains(&peer(outbox)));

        let mut problems = link.problems(&|outbox| self.describe(peer(outbox)));
        self.add_silent_followers(groups, now, &mut problems);
        problems.extend(self.lost_quorums(groups, now));
        problems
    }

    fn grace(&self, minimum: Duration) -> Duration {
        minimum.max(GRACE_TIMEOUTS * self.election_timeout)
    }

    fn describe(&self, id: i64) -> String {
        let name = (self.name)(id);
        match self.peers.get(&id) {
            Some(address) => format!("{name} at {address}"),
            None => format!("{name}, which has no address"),
        }
    }

    /// Adds a problem for each peer that ignores a leader on this node, unless the link has reported that peer.
    fn add_silent_followers(
        &self,
        groups: &[GroupState],
        now: Instant,
        problems: &mut Vec<Problem>,
    ) {
        let mut silent = BTreeMap::new();
        for group in groups.iter().filter(|group| group.leader == self.id) {
            for (member, since) in &self.groups[&group.subject].silent_since {
                if now - *since >= self.grace(MIN_SILENCE) {
                    silent.entry(*member).or_insert((group, now - *since));
                }
            }
        }

        for (member, (group, time)) in silent {
            let peer = self.describe(member);
            let kind = ProblemKind::UnreachablePeer;
            if problems
                .iter()
                .any(|known| known.kind == kind && known.subject == peer)
            {
                continue;
            }

            let message = format!(
                "{peer} has not answered the leader of {} for {} s; check whether its process is frozen or overloaded, \
                 its disk hangs, its replica has stopped, or it cannot reach this one",
                group.subject,
                time.as_secs()
            );
            problems.push(Problem::new(kind, peer, message).with_age(time));
        }
    }

    fn lost_quorums(&self, groups: &[GroupState], now: Instant) -> Vec<Problem> {
        let mut leaderless = Vec::new();
        for group in groups {
            let since = self.groups[&group.subject].leaderless_since;
            let since = since.filter(|since| now - *since >= self.grace(MIN_LEADERLESS_TIME));
            leaderless.extend(since.map(|since| (since, group)));
        }

        // The oldest come first, so that a group stays listed until it has a leader.
        leaderless.sort_by_key(|(since, _)| *since);
        let unlisted = leaderless.split_off(leaderless.len().min(MAX_LISTED_GROUPS));

        let explain = |since: Instant, group: &GroupState| {
            format!(
                "{} has had no leader for {} s{}; {}",
                group.subject,
                (now - since).as_secs(),
                self.describe_silent_voters(group, now),
                group.advice
            )
        };
        let kind = ProblemKind::LostQuorum;
        let mut problems = Vec::new();
        for (since, group) in leaderless {
            let problem = Problem::new(kind, &group.subject, explain(since, group));
            problems.push(problem.with_age(now - since));
        }
        if let Some(&(since, group)) = unlisted.first() {
            let message = format!(
                "further groups have no leader, {} in all. For example, {}",
                unlisted.len(),
                explain(since, group)
            );
            problems.push(Problem::new(kind, "further groups", message).with_age(now - since));
        }
        problems
    }

    /// Returns the clause that names the voters of a leaderless `group` that do not answer.
    fn describe_silent_voters(&self, group: &GroupState, now: Instant) -> String {
        let silent_since = &self.groups[&group.subject].silent_since;
        let patience = self.election_timeout.max(INSPECTION_INTERVAL);
        let is_silent = |id: &&i64| {
            let since = silent_since.get(*id);
            since.is_some_and(|since| now - *since >= patience)
        };
        let silent = group.voters.iter().filter(is_silent);
        let names: Vec<_> = silent.map(|id| self.describe(*id)).collect();

        match &names[..] {
            [] if group.voters.is_empty() => String::new(),
            [] => ", although every voter answers".to_owned(),
            [name] => format!(", and {name} does not answer"),
            [first @ .., last] => format!(", and {} and {last} do not answer", first.join(", ")),
        }
    }
}

impl History {
    fn advance(&mut self, id: i64, group: &GroupState, now: Instant) {
        let is_leaderless = group.leader == NOBODY;
        self.leaderless_since = is_leaderless.then(|| self.leaderless_since.unwrap_or(now));

        // A follower asks nothing of the other members.
        let is_asking = is_leaderless || group.leader == id;
        let responders = group.responders.take();
        let members = group.members.iter().copied();
        self.silent_since = members
            .filter(|member| is_asking && *member != id && !responders.contains(member))
            .map(|member| (member, *self.silent_since.get(&member).unwrap_or(&now)))
            .collect();
    }
}

/// Calls `inspect` at the regular interval, and logs the problems that it returns. Never returns.
pub async fn report(mut inspect: impl FnMut() -> Vec<Problem>) {
    let mut log = ProblemLog::default();
    loop {
        host::sleep(INSPECTION_INTERVAL).await;
        let problems = inspect();

        // Without a subscriber, the lines go to standard error, which a simulation would flood with its own faults.
        if host::is_os() || tracing::dispatcher::has_been_set() {
            log.update(problems);
        }
    }
}
