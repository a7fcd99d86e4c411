//! Membership of a replicated set: bootstrapping the first version, and admitting new incarnations as voters.
//!
//! A new incarnation sends `Hello` to all peers until it is a voter. Each peer replies with its state and a join token.
//! An incarnation that returns the latest token has shown that it is alive, and is listed in the next version. A
//! delayed `Hello` from a dead incarnation carries an older token, and so is not admitted.
//!
//! If there is no version yet, or a majority of the voters is dead, the first member (the one with the smallest id)
//! bootstraps a version. It waits until every peer has reported its state to the first member's current incarnation.
//! The new version has the latest state that any member knows, and lists the current incarnation of every member.
//!
//! Two incarnations of the first member must not start competing histories. Suppose that a member has reported its
//! state to a new incarnation of the first member. From then on, it ignores versions that an older incarnation
//! bootstrapped.
//!
//! There is one exception. The member may afterwards send a `Hello`, and receive such a version in a peer's reply. That
//! peer has already adopted the version, so the new incarnation will not bootstrap. The member may therefore adopt the
//! version too.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Accepted, Member, Message, ReplicableState, Version};
use crate::value::Data;

/// A token that a member issues to a joining peer, which sends it back to prove that it is alive. The token consists of
/// the issuer's boot id and a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::resource::replicated) struct JoinToken {
    boot_id: u64,
    number: u64,
}

/// The state with which one replica runs the join protocol, through which new or restarted replicas become voters in
/// the replica group. It covers both this replica's own request to join and the requests of its peers.
pub(super) struct JoinState<K: Ord, S> {
    /// The join token that this replica last issued to each joining peer. The peer must send the token back to prove
    /// that it is alive. Each token is stored with the id of the peer's incarnation that requested it.
    issued: BTreeMap<K, (u64, JoinToken)>,
    token_count: u64,
    /// The replicas to add as voters in the next version, because they have proved that they are alive. Each key is a
    /// replica's id, and each value is its incarnation id.
    pub(super) admitted: BTreeMap<K, u64>,
    /// The Paxos state that each peer has sent in reply to this replica's `Hello`. If this replica has to create the
    /// group's first version (bootstrap), it starts from the latest of these states.
    pub(super) reports: BTreeMap<K, JoinReport<K, S>>,
    /// The ids of the dead incarnations of the bootstrapping replica, which is the replica with the smallest id. This
    /// replica refuses to switch to a history that a dead incarnation started.
    ///
    /// An incarnation counts as dead once a different incarnation of the same replica has sent `Hello`.
    superseded: BTreeSet<u64>,
    /// A counter for recognizing stale replies to join requests. This replica puts it in each `Hello`, and peers echo
    /// it in `JoinReply`.
    ///
    /// The counter grows whenever this replica learns that the replica with the smallest id has restarted without its
    /// state. A reply with the current value was therefore sent after that restart became known here.
    query: u64,
}

/// The state that a peer reported in its `JoinReply`.
pub(super) struct JoinReport<K: Ord, S> {
    pub(super) incarnation: u64,
    pub(super) version: Option<Version<K, S>>,
    pub(super) accepted: Option<Accepted<K, S>>,
}

impl<K: Ord, S> Default for JoinState<K, S> {
    fn default() -> Self {
        Self {
            issued: BTreeMap::new(),
            token_count: 0,
            admitted: BTreeMap::new(),
            reports: BTreeMap::new(),
            superseded: BTreeSet::new(),
            query: 0,
        }
    }
}

impl<K: Data, S: ReplicableState> Member<K, S> {
    /// Sends a join request (`Hello`) to all peers if this replica is not a voter yet. Also sends it if this replica
    /// must bootstrap the group again, because the replies carry the peers' states.
    pub(super) fn join(&mut self) {
        if !self.acceptor.is_voter(&self.me) || self.needs_bootstrap() {
            let hello = self.hello(None);
            self.broadcast_to_peers(&hello);
            self.try_bootstrap();
        }
    }

    fn hello(&self, token: Option<JoinToken>) -> Message<K, S> {
        Message::Hello {
            from: self.me.clone(),
            incarnation: self.acceptor.incarnation,
            query: self.joining.query,
            token,
        }
    }

    /// Handles a peer's request to join the replica group. If the request carries the token last issued to that peer,
    /// the peer is alive and is scheduled to become a voter. Otherwise this replica sends the peer a token in a
    /// `JoinReply`.
    pub(super) fn on_hello(
        &mut self,
        from: K,
        incarnation: u64,
        query: u64,
        token: Option<JoinToken>,
    ) {
        let previous = self.joining.issued.get(&from).copied();
        match previous {
            Some((last, issued)) if last == incarnation && token == Some(issued) => {
                self.admit(from, incarnation)
            }
            Some((last, issued)) if last == incarnation => {
                self.send_join_reply(&from, (incarnation, query), issued)
            }
            _ => {
                if let Some((last, _)) = previous.filter(|_| self.members.first() == Some(&from)) {
                    self.joining.superseded.insert(last);
                    self.joining.query += 1;
                }
                self.joining.token_count += 1;
                let token = JoinToken {
                    boot_id: self.boot_id,
                    number: self.joining.token_count,
                };
                self.joining
                    .issued
                    .insert(from.clone(), (incarnation, token));
                self.send_join_reply(&from, (incarnation, query), token);
            }
        }
    }

    fn send_join_reply(&mut self, to: &K, reply_to: (u64, u64), token: JoinToken) {
        let from = self.me.clone();
        let incarnation = self.acceptor.incarnation;
        let version = self.acceptor.version.clone();
        let accepted = self.acceptor.accepted.clone();
        self.send(
            to,
            Message::JoinReply {
                from,
                incarnation,
                reply_to,
                token,
                version,
                accepted,
            },
        );
    }

    /// Schedules the replica `from` to become a voter in the next version. `incarnation` identifies the lifetime of
    /// that replica that has proved to be alive.
    fn admit(&mut self, from: K, incarnation: u64) {
        if self
            .version()
            .is_none_or(|version| version.lists(&from, incarnation))
        {
            return;
        }
        let is_new = self.joining.admitted.insert(from, incarnation) != Some(incarnation);
        if is_new && self.needs_bootstrap() {
            self.joining.reports.clear();
            self.join();
        }
        self.advance();
    }

    /// Discards the join requests that become obsolete when this replica adopts `version`.
    ///
    /// A peer's request is discarded if `version` changes that peer's entry in the list of voters. This is safe: a live
    /// peer that is still not a voter sends its request again.
    pub(super) fn clear_join_requests(&mut self, version: &Version<K, S>) {
        let listed = self
            .acceptor
            .version
            .as_ref()
            .map(|current| &current.voters);
        for (member, incarnation) in &version.voters {
            if listed.and_then(|listed| listed.get(member)) != Some(incarnation) {
                self.joining.admitted.remove(member);
                self.joining.issued.remove(member);
            }
        }
    }

    /// Handles a `JoinReply`, the answer of the peer `from` to this replica's request to join the replica group.
    ///
    /// This replica catches up to the peer's version of the replicated state. If it still needs to join, it also
    /// records the peer's `report`. If the peer has a version, it then sends `token` back to prove that it is alive.
    pub(super) fn on_join_reply(
        &mut self,
        from: K,
        reply_to: (u64, u64),
        token: JoinToken,
        report: JoinReport<K, S>,
    ) {
        if reply_to.0 != self.acceptor.incarnation {
            return;
        }
        let version = report.version.clone();
        if let Some(version) = version
            .as_ref()
            .filter(|_| reply_to.1 == self.joining.query)
        {
            self.joining.superseded.remove(&version.bootstrap.1);
        }
        let has_version = version.is_some();
        self.learn_if_some(version);
        if self.acceptor.is_voter(&self.me) && !self.needs_bootstrap() {
            return;
        }
        self.joining.reports.insert(from.clone(), report);
        if has_version {
            let hello = self.hello(Some(token));
            self.send(&from, hello);
        }
        self.try_bootstrap();
    }

    /// Returns `true` if this member may adopt `version`.
    ///
    /// Every version descends from a *bootstrap*, which is the creation of a first version. `version` is acceptable if
    /// it has the same bootstrap as this member's current version. A later bootstrap is acceptable too, unless the
    /// incarnation that performed it is known to be dead.
    pub(super) fn may_follow(&self, version: &Version<K, S>) -> bool {
        match self.version().map(|current| current.bootstrap) {
            Some(current) if current.0 >= version.bootstrap.0 => current == version.bootstrap,
            _ => !self.joining.superseded.contains(&version.bootstrap.1),
        }
    }

    /// Returns `true` if this replica must restart the replica group by creating a version without a vote (a
    /// bootstrap). That is necessary once too many voters have lost their state for the rest to form a majority. Only
    /// the replica with the smallest id does it.
    fn needs_bootstrap(&self) -> bool {
        self.members.first() == Some(&self.me)
            && self.version().is_some_and(|version| {
                let is_alive = |(member, incarnation): (&K, &u64)| {
                    self.joining
                        .admitted
                        .get(member)
                        .is_none_or(|a| a == incarnation)
                };
                2 * version
                    .voters
                    .iter()
                    .filter(|voter| is_alive(*voter))
                    .count()
                    <= version.voters.len()
            })
    }

    /// Starts or restarts the replica group by creating a version without a vote (a bootstrap). Does nothing unless all
    /// of these hold:
    ///
    /// * This replica has the smallest id.
    /// * Every peer has reported its state.
    /// * No version exists yet, or too few of the latest version's voters are alive to form a majority.
    fn try_bootstrap(&mut self) {
        let reports = &self.joining.reports;
        let has_all_reports = self
            .members
            .iter()
            .all(|member| *member == self.me || reports.contains_key(member));
        if self.members.first() != Some(&self.me) || !has_all_reports {
            return;
        }
        let incarnations = reports
            .iter()
            .map(|(member, report)| (member.clone(), report.incarnation));
        let incarnations: BTreeMap<K, u64> = incarnations
            .chain([(self.me.clone(), self.acceptor.incarnation)])
            .collect();
        let versions = reports
            .values()
            .filter_map(|report| report.version.as_ref())
            .chain(self.version());
        let last = versions.max_by_key(|version| (version.bootstrap.0, version.number));
        if last.is_some_and(|last| last.is_majority(&incarnations)) {
            return;
        }
        // An accepted version may have been chosen, so it must not be lost.
        let accepted = reports
            .values()
            .filter_map(|report| report.accepted.as_ref())
            .chain(&self.acceptor.accepted);
        let accepted = accepted.filter(|(_, a)| last.is_some_and(|last| a.number > last.number));
        let accepted = accepted
            .max_by_key(|(ballot, a)| (a.number, ballot.clone()))
            .map(|(_, version)| version);
        let base = accepted.or(last);
        let initial = Version {
            // Skip one number, because a successor of `base` may have been accepted.
            number: base.map_or(1, |base| base.number.saturating_add(2)),
            state: base.map(|base| base.state.clone()).unwrap_or_default(),
            last: base.map(|base| base.last.clone()).unwrap_or_default(),
            voters: incarnations,
            bootstrap: (
                base.map_or(1, |base| base.bootstrap.0.saturating_add(1)),
                self.acceptor.incarnation,
            ),
        };
        self.joining.reports.clear();
        self.joining.admitted.clear();
        self.broadcast_to_peers(&Message::Learn {
            version: initial.clone(),
        });
        self.learn(initial);
    }
}
