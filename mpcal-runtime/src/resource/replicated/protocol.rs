//! Multi-Paxos over successive versions of a state, as a pure state machine without a clock, network or disk.
//!
//! One Paxos instance decides each version (see the `paxos` module). The *leader* holds a ballot that a majority has
//! promised, and a version is chosen once a majority has accepted it. Other members forward their proposals to the
//! leader. A member that gets no reply starts a higher ballot, and first completes any version that a majority may have
//! accepted.
//!
//! A proposal is an [`Attempt`] to create the successor of the version that it read, like a compare-and-swap. Once that
//! successor is chosen, the attempt has either won or lost for good. Each version records the last winning attempt of
//! every member, so a member can always find out the outcome.
//!
//! Each version also lists the voters for the next version. A voter is an *incarnation*: one lifetime of a member's
//! acceptor state. A member that loses its state starts a new incarnation, and votes again only once a version lists
//! that incarnation. A message from a dead incarnation is therefore either a vote that it really cast, or is ignored.
//! The member with the smallest id creates the first version once all members are up (see the `membership` module). A
//! *boot id* identifies one lifetime of a process, so a durable incarnation can span many boot ids.
//!
//! Reads are confirmed by a quorum: after the read, a majority must report that it has accepted no later version.
//!
//! Messages and the acceptor state are encoded by position, so the order of their fields and variants must not change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::{Deserialize, Serialize};

use self::membership::{JoinReport, JoinState, JoinToken};
use self::paxos::LeaderState;
use crate::value::Data;

mod membership;
mod paxos;
#[cfg(test)]
mod tests;

/// The trait bounds that a type must satisfy to be replicated with Paxos.
pub(super) trait ReplicableState: Clone + Debug + Default + Send + 'static {}

impl<S: Clone + Debug + Default + Send + 'static> ReplicableState for S {}

/// The unique id of a proposal: the boot id of the proposing process, and a counter within that process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Attempt {
    boot_id: u64,
    number: u64,
}

/// One version of the replicated state, which is the value that one Paxos instance decides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Version<K: Ord, S> {
    pub(super) number: u64,
    pub(super) state: S,
    /// The replicas that may vote on the next version. Each key is a replica's id. Each value names the one incarnation
    /// of that replica whose votes count. A replica starts a new incarnation whenever it loses its Paxos state.
    voters: BTreeMap<K, u64>,
    /// The id of each replica's most recent successful proposal. A replica looks itself up here to learn whether its
    /// pending proposal was chosen.
    last: BTreeMap<K, Attempt>,
    /// The id of the history that this version belongs to. It keeps replicas from mixing versions of different
    /// histories.
    ///
    /// A history starts with a *bootstrap*, in which one replica creates a version without a vote. The first number
    /// counts the bootstraps so far. The second is the incarnation id of the replica that performed this bootstrap.
    bootstrap: (u64, u64),
}

impl<K: Ord, S> Version<K, S> {
    fn lists(&self, member: &K, incarnation: u64) -> bool {
        self.voters.get(member) == Some(&incarnation)
    }

    /// Returns `true` if the replicas in `runs` form a quorum for deciding the next version. `runs` maps each replica's
    /// id to its incarnation id. A replica counts only if this version lists that same incarnation as a voter.
    fn is_majority(&self, runs: &BTreeMap<K, u64>) -> bool {
        2 * self
            .voters
            .iter()
            .filter(|(member, run)| runs.get(*member) == Some(*run))
            .count()
            > self.voters.len()
    }
}

/// A Paxos ballot. A higher ballot preempts a lower one, and the owner and boot id make every ballot unique.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Ballot<K> {
    number: u64,
    owner: K,
    boot_id: u64,
}

/// A version that an acceptor has accepted, with the ballot in which it did so.
pub(super) type Accepted<K, S> = (Ballot<K>, Version<K, S>);

/// A message between the members of a replicated set.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message<K: Ord, S> {
    /// A replica's request to become a voting member of the replica group.
    ///
    /// Joining takes two `Hello` messages. The first has no token, and asks for the receiver's state and a join token.
    /// The second sends that token back, which proves that the sender is alive.
    Hello {
        from: K,
        incarnation: u64,
        query: u64,
        token: Option<JoinToken>,
    },
    /// The reply to `Hello`. It gives a joining replica the sender's Paxos state, and a token to send back as proof of
    /// being alive.
    ///
    /// `reply_to` repeats the `incarnation` and `query` fields of the `Hello`, so that the joining replica can
    /// recognize a stale reply.
    JoinReply {
        from: K,
        incarnation: u64,
        reply_to: (u64, u64),
        token: JoinToken,
        version: Option<Version<K, S>>,
        accepted: Option<Accepted<K, S>>,
    },
    /// Paxos phase 1a: a request to lead in `ballot`. `number` is the sender's current version.
    Prepare { ballot: Ballot<K>, number: u64 },
    /// Paxos phase 1b: a promise to reject lower ballots.
    ///
    /// `accepted` is a version that the sender has voted for, but does not yet know to be chosen. If the leader's
    /// version is out of date, `newer` carries the sender's later version so that the leader can catch up.
    Promise {
        from: K,
        incarnation: u64,
        ballot: Ballot<K>,
        number: u64,
        accepted: Option<Accepted<K, S>>,
        newer: Option<Version<K, S>>,
    },
    /// Paxos phase 2a: a request to accept `version` as the next version.
    Accept {
        ballot: Ballot<K>,
        version: Version<K, S>,
    },
    /// Paxos phase 2b: a vote for version `number` in `ballot`.
    Accepted {
        from: K,
        incarnation: u64,
        ballot: Ballot<K>,
        number: u64,
    },
    /// A rejection that names the higher ballot that the sender knows of.
    Nack { ballot: Ballot<K> },
    /// The leader's announcement that a majority has accepted version `number` in `ballot`, which makes that version
    /// final.
    Chosen {
        from: K,
        number: u64,
        ballot: Ballot<K>,
    },
    /// A proposal that a replica forwards to the leader. It asks to make `state` the next version after the version
    /// numbered `base`.
    Propose {
        from: K,
        base: u64,
        attempt: Attempt,
        state: S,
    },
    /// A full copy of a version that Paxos has chosen. A replica that has missed versions uses the copy to catch up.
    Learn { version: Version<K, S> },
    /// The sender's current version number. A receiver that has a later version replies with `Learn`.
    Status { from: K, number: u64 },
    /// A request to confirm that a read of version `number` was not stale. The receiver replies with `Confirmed` only
    /// if it has accepted no later version.
    Confirm {
        from: K,
        boot_id: u64,
        round: u64,
        number: u64,
    },
    /// The reply to a `Confirm` request. It states that the sender has accepted no version later than `number`, so the
    /// sender knows of no reason why a read of that version would be stale.
    Confirmed {
        from: K,
        incarnation: u64,
        boot_id: u64,
        round: u64,
        number: u64,
    },
}

impl<K: Ord, S> Message<K, S> {
    /// Returns the id of the replica named in this message: the sender, or else the owner of the message's ballot.
    /// Returns `None` for `Learn`, which names neither. The receiver uses the id to ignore messages from outside the
    /// replica group.
    fn named_member(&self) -> Option<&K> {
        match self {
            Self::Hello { from, .. }
            | Self::JoinReply { from, .. }
            | Self::Promise { from, .. }
            | Self::Accepted { from, .. }
            | Self::Chosen { from, .. }
            | Self::Propose { from, .. }
            | Self::Status { from, .. }
            | Self::Confirm { from, .. }
            | Self::Confirmed { from, .. } => Some(from),
            Self::Prepare { ballot, .. } | Self::Accept { ballot, .. } | Self::Nack { ballot } => {
                Some(&ballot.owner)
            }
            Self::Learn { .. } => None,
        }
    }
}

/// The state that a replica keeps as a Paxos acceptor: its promise, its vote and the latest chosen version. A replica
/// that loses this state must rejoin the group as a new incarnation.
///
/// A durable replica writes this state to disk before it sends any message that depends on the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AcceptorState<K: Ord, S> {
    /// The unique id of this lifetime (incarnation) of the acceptor state. A replica that loses its state starts again
    /// with a new id.
    incarnation: u64,
    /// The latest chosen version that the member knows.
    version: Option<Version<K, S>>,
    /// The highest ballot that the member has promised.
    promised: Option<Ballot<K>>,
    /// The value that this replica has voted for as the next version, with the ballot of the vote. The replica does not
    /// yet know whether a majority has chosen that value.
    accepted: Option<Accepted<K, S>>,
}

impl<K: Ord, S> AcceptorState<K, S> {
    /// Creates the state of a replica that has not yet promised, accepted or learned anything. `id` identifies this
    /// lifetime (incarnation) of the state, and must be unique.
    pub(super) fn new(id: u64) -> Self {
        Self {
            incarnation: id,
            version: None,
            promised: None,
            accepted: None,
        }
    }

    /// Returns the state of the latest chosen version, and of an accepted one, which may have been chosen too.
    pub(super) fn states(&self) -> impl Iterator<Item = &S> {
        let accepted = self.accepted.iter().map(|(_, version)| version);
        self.version
            .iter()
            .chain(accepted)
            .map(|version| &version.state)
    }

    fn number(&self) -> u64 {
        self.version.as_ref().map_or(0, |version| version.number)
    }

    /// Returns `true` if the replica `me`, which owns this state, may vote on the next version. The latest known
    /// version must list the replica's current incarnation as a voter.
    fn is_voter(&self, me: &K) -> bool {
        self.version
            .as_ref()
            .is_some_and(|version| version.lists(me, self.incarnation))
    }
}

/// The local member's pending proposal.
#[derive(Clone, Debug)]
struct Proposal<S> {
    attempt: Attempt,
    /// The number of the version that the proposer read. The proposal competes to become the next version after that
    /// one.
    base: u64,
    state: S,
    /// `true` if the proposal may have reached a peer, after which it cannot be withdrawn.
    is_sent: bool,
    /// `true` if no critical section waits for the outcome any more.
    is_abandoned: bool,
}

/// The Paxos state machine of one replica in a group that shares replicated variables. The replica acts as proposer,
/// acceptor and learner.
pub(super) struct Member<K: Ord, S> {
    me: K,
    /// The ids of all members in ascending order, including this member.
    members: Vec<K>,
    /// An id that changes each time this replica's process starts. It distinguishes the replica's current proposals and
    /// ballots from those made before a restart.
    boot_id: u64,
    acceptor: AcceptorState<K, S>,
    /// `true` if the acceptor state has changed since the last call of [`take_dirty_state`](Self::take_dirty_state).
    is_dirty: bool,
    joining: JoinState<K, S>,
    lead: Option<LeaderState<K, S>>,
    /// The highest ballot that this member has seen.
    highest: Option<Ballot<K>>,
    proposal: Option<Proposal<S>>,
    attempts: u64,
    /// The version number of the replicated state that this replica's last successful proposal created. If that version
    /// is still the latest, the replica tries to become leader for its next proposal instead of forwarding it.
    last_won: u64,
    /// The number of this replica's proposals in a row that have lost to a competing proposal. After too many losses,
    /// the replica takes over as leader so that it does not starve.
    losses: u32,
    /// The version number that the replica group must reach, even if no replica has a change to propose. This replica
    /// proposes no-op versions until the group gets there.
    ///
    /// This is needed when a crash has left the outcome of a proposal unknown: only the next version reveals whether
    /// that proposal was chosen.
    required_version: u64,
    /// The number of the latest requested confirmation round. In such a round, this replica asks all replicas to
    /// confirm that its version is still the latest, which makes reads linearizable.
    requested_round: u64,
    /// The number of the last round in which this replica sent `Confirm`, to ask whether its version is still the
    /// latest.
    sent_round: u64,
    /// The version number in the last `Confirm` message, with which this replica asked whether that version is still
    /// the latest.
    confirm_version: u64,
    /// The replicas that have confirmed that this replica's version is still the latest. A read is valid once they form
    /// a majority.
    ///
    /// Each key is a replica's id. Each value holds that replica's incarnation id and the number of the last request
    /// round that it answered.
    confirmed: BTreeMap<K, (u64, u64)>,
    /// `true` if this replica seems to be cut off from the majority: one of its requests has timed out, and no majority
    /// has replied since. New proposals are held back meanwhile.
    is_isolated: bool,
    /// The number of timeouts that have passed while this replica waited for the leader to get the next version chosen.
    /// After enough timeouts, this replica takes over as leader.
    overdue: u32,
    outgoing: Vec<(K, Message<K, S>)>,
}

impl<K: Data, S: ReplicableState> Member<K, S> {
    /// Creates the Paxos state machine of the replica with id `me`, and queues its first messages to the other
    /// replicas.
    ///
    /// `recovered` is the replica's persistent Paxos state. `boot_id` identifies this run of the process, and must
    /// never be reused.
    pub(super) fn new(
        me: K,
        members: impl IntoIterator<Item = K>,
        boot_id: u64,
        recovered: AcceptorState<K, S>,
    ) -> Self {
        let members: BTreeSet<K> = members.into_iter().chain([me.clone()]).collect();
        let mut member = Self {
            me,
            members: members.into_iter().collect(),
            boot_id,
            highest: recovered.promised.clone(),
            acceptor: recovered,
            is_dirty: true,
            joining: JoinState::default(),
            lead: None,
            proposal: None,
            attempts: 0,
            last_won: 0,
            losses: 0,
            required_version: 0,
            requested_round: 0,
            sent_round: 0,
            confirm_version: 0,
            confirmed: BTreeMap::new(),
            is_isolated: false,
            overdue: 0,
            outgoing: Vec::new(),
        };
        member.join();
        member.heartbeat();
        member
    }

    /// Returns the latest chosen version that this member knows.
    pub(super) fn version(&self) -> Option<&Version<K, S>> {
        self.acceptor.version.as_ref()
    }

    /// Returns the number of bootstraps that led to this member's version, or 0 if it has no version.
    pub(super) fn bootstrap_count(&self) -> u64 {
        self.version().map_or(0, |version| version.bootstrap.0)
    }

    /// Returns `true` if `version` belongs to a *rival* history, which was bootstrapped without knowledge of this member's.
    pub(super) fn is_rival(&self, version: &Version<K, S>) -> bool {
        let (count, founder) = version.bootstrap;
        self.version()
            .is_some_and(|current| current.bootstrap.0 == count && current.bootstrap.1 != founder)
    }

    /// Makes each peer send its version, even if that is no later than this member's.
    pub(super) fn request_versions(&mut self) {
        let from = self.me.clone();
        self.broadcast_to_peers(&Message::Status { from, number: 0 });
    }

    /// Returns the voters of this member's version that are no longer among the members.
    pub(super) fn departed_voters(&self) -> Vec<K> {
        let voters = self
            .version()
            .into_iter()
            .flat_map(|version| version.voters.keys());
        voters
            .filter(|voter| !self.members.contains(voter))
            .cloned()
            .collect()
    }

    /// Returns the version that critical sections on this node may read, which is the latest one known here. Returns
    /// `None` if this replica has not joined the group as a voter.
    pub(super) fn read(&self) -> Option<&Version<K, S>> {
        self.acceptor
            .version
            .as_ref()
            .filter(|version| version.lists(&self.me, self.acceptor.incarnation))
    }

    /// Returns the messages to send with their recipients, which may include this member.
    ///
    /// The caller must persist the acceptor state before sending the messages.
    pub(super) fn take_messages(&mut self) -> Vec<(K, Message<K, S>)> {
        self.submit_proposal();
        if self.sent_round < self.requested_round && self.read().is_some() {
            self.sent_round = self.requested_round;
            self.send_confirm();
        }
        std::mem::take(&mut self.outgoing)
    }

    /// Returns the state that must be persisted.
    pub(super) fn acceptor_state(&self) -> &AcceptorState<K, S> {
        &self.acceptor
    }

    /// Returns the state that must be persisted, or `None` if it has not changed since the last call.
    pub(super) fn take_dirty_state(&mut self) -> Option<&AcceptorState<K, S>> {
        std::mem::take(&mut self.is_dirty).then_some(&self.acceptor)
    }

    fn send(&mut self, to: &K, message: Message<K, S>) {
        self.outgoing.push((to.clone(), message));
    }

    /// Queues a message for every member, including this member.
    fn broadcast(&mut self, message: &Message<K, S>) {
        self.outgoing.extend(
            self.members
                .iter()
                .map(|member| (member.clone(), message.clone())),
        );
    }

    fn broadcast_to_peers(&mut self, message: &Message<K, S>) {
        let others = self.members.iter().filter(|member| **member != self.me);
        self.outgoing
            .extend(others.map(|member| (member.clone(), message.clone())));
    }

    /// Proposes `state` as the next version of the replicated state, and returns the proposal's id. `base` is the
    /// number of the version from which `state` was computed. The proposal is not sent until the next call of
    /// [`take_messages`](Self::take_messages).
    ///
    /// Returns `None` if `base` is not the current version, if this replica may not vote yet, or if its previous
    /// proposal is still pending.
    pub(super) fn begin(&mut self, base: u64, state: S) -> Option<Attempt> {
        if self.proposal.is_some() || self.read().is_none_or(|version| version.number != base) {
            return None;
        }
        self.attempts += 1;
        let attempt = Attempt {
            boot_id: self.boot_id,
            number: self.attempts,
        };
        self.proposal = Some(Proposal {
            attempt,
            base,
            state,
            is_sent: false,
            is_abandoned: false,
        });
        Some(attempt)
    }

    /// Returns the outcome of this replica's proposal `attempt`, which competed to follow the version numbered `base`.
    /// The result is `Some(true)` if the proposal was chosen, `Some(false)` if it lost, and `None` if the outcome is
    /// not known yet.
    pub(super) fn outcome(&self, attempt: Attempt, base: u64) -> Option<bool> {
        let version = self.version().filter(|version| version.number > base)?;
        Some(version.last.get(&self.me) == Some(&attempt))
    }

    /// Withdraws a proposal that has not been sent. Returns `false` if it is too late to withdraw.
    pub(super) fn withdraw(&mut self, attempt: Attempt) -> bool {
        let is_unsent = self
            .proposal
            .as_ref()
            .is_some_and(|proposal| proposal.attempt == attempt && !proposal.is_sent);
        if is_unsent {
            self.proposal = None;
        }
        is_unsent
    }

    /// Returns `true` if the proposal may have reached a peer.
    pub(super) fn is_sent(&self, attempt: Attempt) -> bool {
        self.proposal
            .as_ref()
            .is_some_and(|proposal| proposal.attempt == attempt && proposal.is_sent)
    }

    /// Records that no critical section waits for the proposal `attempt` any more. An unsent proposal is dropped at
    /// once. A sent proposal is kept until the replicas have decided on it.
    pub(super) fn abandon(&mut self, attempt: Attempt) {
        if let Some(proposal) = self
            .proposal
            .as_mut()
            .filter(|proposal| proposal.attempt == attempt)
        {
            proposal.is_abandoned = true;
        }
        self.drop_abandoned();
    }

    fn drop_abandoned(&mut self) {
        let number = self.acceptor.number();
        self.proposal.take_if(|proposal| {
            proposal.is_abandoned && (!proposal.is_sent || number > proposal.base)
        });
    }

    /// Forces the replica group to decide on a version after the one numbered `base`. The new version reveals whether
    /// an earlier proposal based on `base` was chosen. If no replica has a change to propose, this replica proposes a
    /// no-op.
    pub(super) fn require_successor(&mut self, base: u64) {
        self.required_version = self.required_version.max(base.saturating_add(1));
        match self.lead {
            Some(_) => self.advance(),
            None => self.start_prepare(),
        }
    }

    /// Requests a check that this replica's version is still the latest, which a majority of replicas must confirm.
    /// Returns a round number that identifies the check. Pass it to [`is_confirmed`](Self::is_confirmed) to get the
    /// result.
    pub(super) fn confirm(&mut self) -> u64 {
        self.requested_round = self.sent_round + 1;
        self.requested_round
    }

    /// Returns the outcome of a read confirmation: the check that version `number` was still the latest at some moment
    /// after `round` was requested.
    ///
    /// * `Some(true)`: a majority has confirmed the version.
    /// * `Some(false)`: this member has moved on to another version, or is not a voter.
    /// * `None`: a majority has not replied yet.
    pub(super) fn is_confirmed(&self, round: u64, number: u64) -> Option<bool> {
        let Some(version) = self.read().filter(|version| version.number == number) else {
            return Some(false);
        };
        let confirmers = self
            .confirmed
            .iter()
            .filter(|(_, (_, last))| *last >= round);
        version
            .is_majority(
                &confirmers
                    .map(|(member, (incarnation, _))| (member.clone(), *incarnation))
                    .collect(),
            )
            .then_some(true)
    }

    fn send_confirm(&mut self) {
        self.confirm_version = self.acceptor.number();
        let from = self.me.clone();
        let boot_id = self.boot_id;
        let round = self.sent_round;
        let number = self.confirm_version;
        self.broadcast(&Message::Confirm {
            from,
            boot_id,
            round,
            number,
        });
    }

    /// Returns `true` if this replica has asked the group to confirm that its version is the latest, and a majority has
    /// not yet answered the last such request.
    pub(super) fn waits_for_confirmation(&self) -> bool {
        self.sent_round > 0
            && self
                .is_confirmed(self.sent_round, self.confirm_version)
                .is_none()
    }

    /// Returns `true` if this replica is waiting for other replicas, for example to decide on a proposal. The caller
    /// must then run a timer, and call [`on_timeout`](Self::on_timeout) if no progress is made.
    pub(super) fn has_pending_work(&self) -> bool {
        !self.acceptor.is_voter(&self.me)
            || self.proposal.is_some()
            || self.needs_version()
            || self.acceptor.accepted.is_some()
            || self
                .lead
                .as_ref()
                .is_some_and(|lead| lead.is_busy(self.version()))
            || !self.joining.admitted.is_empty()
            || self.waits_for_confirmation()
    }

    /// Handles a timeout by retransmitting unanswered requests, or by taking over from an unresponsive leader.
    pub(super) fn on_timeout(&mut self) {
        self.join();
        if self.waits_for_confirmation() {
            self.is_isolated = true;
            self.send_confirm();
        }
        self.on_leader_timeout();
    }

    /// Sends this member's version number to its peers, so that members that missed a version catch up.
    pub(super) fn heartbeat(&mut self) {
        if self.acceptor.version.is_some() {
            let from = self.me.clone();
            let number = self.acceptor.number();
            self.broadcast_to_peers(&Message::Status { from, number });
        }
    }

    /// Handles a message from a replica. Returns `true` if this replica has learned a new version or received a
    /// confirmation of a read. The caller should then wake the waiting critical sections.
    pub(super) fn on_message(&mut self, message: Message<K, S>) -> bool {
        if message
            .named_member()
            .is_some_and(|member| !self.members.contains(member))
        {
            return false;
        }
        let before = self.acceptor.number();
        match message {
            Message::Hello {
                from,
                incarnation,
                query,
                token,
            } => self.on_hello(from, incarnation, query, token),
            Message::JoinReply {
                from,
                incarnation,
                reply_to,
                token,
                version,
                accepted,
            } => {
                let report = JoinReport {
                    incarnation,
                    version,
                    accepted,
                };
                self.on_join_reply(from, reply_to, token, report);
            }
            Message::Prepare { ballot, number } => self.on_prepare(ballot, number),
            Message::Promise {
                from,
                incarnation,
                ballot,
                number,
                accepted,
                newer,
            } => {
                self.learn_if_some(newer);
                self.on_promise(from, incarnation, &ballot, number, accepted);
            }
            Message::Accept { ballot, version } => self.on_accept(ballot, version),
            Message::Accepted {
                from,
                incarnation,
                ballot,
                number,
            } => self.on_accepted(from, incarnation, &ballot, number),
            Message::Nack { ballot } => self.on_nack(ballot),
            Message::Chosen {
                from,
                number,
                ballot,
            } => self.on_chosen(&from, number, &ballot),
            Message::Propose {
                from,
                base,
                attempt,
                state,
            } => self.on_propose(from, base, attempt, state),
            Message::Learn { version } => self.learn(version),
            Message::Status { from, number } => self.reconcile(from, number),
            Message::Confirm {
                from,
                boot_id,
                round,
                number,
            } => self.on_confirm(&from, boot_id, round, number),
            Message::Confirmed {
                from,
                incarnation,
                boot_id,
                round,
                number,
            } => {
                return self.on_confirmed(from, incarnation, (boot_id, round), number);
            }
        }
        before != self.acceptor.number()
    }

    fn learn_if_some(&mut self, version: Option<Version<K, S>>) {
        if let Some(version) = version {
            self.learn(version);
        }
    }

    /// Makes `version`, which Paxos has chosen, this replica's current version. Does nothing if `version` is not newer,
    /// or if it belongs to a history that the group has abandoned by bootstrapping again.
    fn learn(&mut self, version: Version<K, S>) {
        if version.number <= self.acceptor.number() || !self.may_follow(&version) {
            return;
        }
        if let Some(proposal) = self.proposal.as_ref().filter(|proposal| proposal.is_sent) {
            let won = version.last.get(&self.me) == Some(&proposal.attempt);
            self.losses = if won { 0 } else { self.losses + 1 };
            self.last_won = if won { version.number } else { self.last_won };
        }
        self.acceptor
            .accepted
            .take_if(|(_, accepted)| accepted.number <= version.number);
        self.clear_join_requests(&version);
        self.acceptor.version = Some(version);
        self.is_dirty = true;
        if self.acceptor.is_voter(&self.me) {
            self.joining.reports.clear();
        }
        self.confirmed.clear();
        self.overdue = 0;
        self.drop_abandoned();
        self.advance();
    }

    /// Brings this replica or the peer `from` up to date, whichever is behind. `number` is the number of the peer's
    /// version. If the peer is ahead, requests its version. If the peer is behind, sends it the local version.
    fn reconcile(&mut self, from: K, number: u64) {
        if number > self.acceptor.number() {
            let me = self.me.clone();
            let number = self.acceptor.number();
            self.send(&from, Message::Status { from: me, number });
        } else if let Some(version) = self
            .version()
            .filter(|version| version.number > number)
            .cloned()
        {
            self.send(&from, Message::Learn { version });
            self.resend_accept(&from);
        }
    }

    /// Handles a request from the replica `from` to confirm that version `number` is still the latest. Confirms only if
    /// this replica is a voter, and has neither learned nor accepted a later version.
    fn on_confirm(&mut self, from: &K, boot_id: u64, round: u64, number: u64) {
        let later = self
            .acceptor
            .accepted
            .as_ref()
            .is_some_and(|(_, accepted)| accepted.number > number);
        if self.acceptor.number() > number {
            self.reconcile(from.clone(), number);
        } else if !later && self.acceptor.is_voter(&self.me) {
            let me = self.me.clone();
            let incarnation = self.acceptor.incarnation;
            self.send(
                from,
                Message::Confirmed {
                    from: me,
                    incarnation,
                    boot_id,
                    round,
                    number,
                },
            );
        }
    }

    fn on_confirmed(
        &mut self,
        from: K,
        incarnation: u64,
        (boot_id, round): (u64, u64),
        number: u64,
    ) -> bool {
        if boot_id != self.boot_id || number != self.acceptor.number() {
            return false;
        }
        let last = self.confirmed.entry(from).or_insert((incarnation, round));
        *last = (
            incarnation,
            if last.0 == incarnation {
                last.1.max(round)
            } else {
                round
            },
        );
        let is_confirmed = self.is_confirmed(self.sent_round, number) == Some(true);
        self.is_isolated &= !is_confirmed;
        true
    }
}
