//! The two phases of Paxos: electing a leader with a ballot, and getting the next version accepted by a majority.

use std::collections::BTreeMap;

use super::{Accepted, Attempt, Ballot, Member, Message, ReplicableState, Version};
use crate::value::Data;

/// The number of times in a row that a replica's proposal may lose to a competing proposal. After that, the replica
/// tries to become the Paxos leader itself, so that it does not starve.
const MAX_LOSSES: u32 = 3;

/// The state of a member that is the leader, or is trying to become the leader.
pub(super) struct LeaderState<K: Ord, S> {
    ballot: Ballot<K>,
    /// The replicas that have promised this leader's ballot in Paxos phase 1, as a map from replica id to incarnation
    /// id.
    promises: BTreeMap<K, u64>,
    /// The latest version that any replica reported as accepted in its phase 1 promise. That version may already have
    /// been chosen, so Paxos requires the leader to propose it again.
    recovered: Option<Accepted<K, S>>,
    /// The version that the leader has proposed in Paxos phase 2, and the votes for it so far. The votes are a map from
    /// replica id to incarnation id.
    proposed: Option<(Version<K, S>, BTreeMap<K, u64>)>,
    /// The proposals that other replicas have forwarded to this leader, by sender. Each holds the number of the version
    /// that the sender read, the proposal's id, and the proposed state.
    forwarded: BTreeMap<K, (u64, Attempt, S)>,
}

impl<K: Data, S> LeaderState<K, S> {
    /// Returns `true` if the leader is still waiting for a majority in phase 1 or phase 2.
    pub(super) fn is_busy(&self, version: Option<&Version<K, S>>) -> bool {
        self.proposed.is_some()
            || version.is_none_or(|version| !version.is_majority(&self.promises))
    }
}

impl<K: Data, S: ReplicableState> Member<K, S> {
    /// Submits this replica's pending proposal, unless it has been sent already. A leader proposes it directly. Any
    /// other replica forwards it to the leader, or starts a ballot to become the leader.
    pub(super) fn submit_proposal(&mut self) {
        let number = self.acceptor.number();
        if self.read().is_none() {
            return;
        }
        let is_unsent = self
            .proposal
            .as_ref()
            .is_some_and(|proposal| !proposal.is_sent && proposal.base == number);
        if is_unsent && self.is_isolated {
            // A sent proposal cannot be withdrawn, so hold it back until a majority is known to be reachable.
            if !self.waits_for_confirmation() {
                self.confirm();
            }
            return;
        }
        if let Some(proposal) = self.proposal.as_mut().filter(|_| is_unsent) {
            proposal.is_sent = true;
            match (&self.lead, self.leader()) {
                (Some(_), _) => self.advance(),
                // Forward to the leader, unless this member won the last version too or keeps losing.
                (None, Some(leader)) if self.last_won != number && self.losses < MAX_LOSSES => {
                    self.propose_to(&leader)
                }
                (None, _) => self.start_prepare(),
            }
        }
    }

    /// Returns `true` if the replica group must decide on another version, even a no-op. This is the case while a crash
    /// has left the outcome of a proposal unknown, because only the next version reveals that outcome.
    pub(super) fn needs_version(&self) -> bool {
        self.acceptor.number() < self.required_version
    }

    /// Returns the owner of the highest known ballot, or `None` if there is no ballot or this member owns it.
    fn leader(&self) -> Option<K> {
        self.highest
            .as_ref()
            .map(|ballot| ballot.owner.clone())
            .filter(|owner| *owner != self.me)
    }

    fn propose_to(&mut self, leader: &K) {
        let Some(proposal) = &self.proposal else {
            return;
        };
        let from = self.me.clone();
        let base = proposal.base;
        let attempt = proposal.attempt;
        let state = proposal.state.clone();
        self.send(
            leader,
            Message::Propose {
                from,
                base,
                attempt,
                state,
            },
        );
    }

    /// Starts phase 1 with a ballot higher than any that this member has seen.
    pub(super) fn start_prepare(&mut self) {
        if self.read().is_none() {
            return;
        }
        // Among members that compete for leadership, the member with the most lost proposals gets the highest ballot.
        let increment = 1 + u64::from(self.losses);
        let number = self
            .highest
            .as_ref()
            .map_or(0, |ballot| ballot.number)
            .saturating_add(increment);
        let ballot = Ballot {
            number,
            owner: self.me.clone(),
            boot_id: self.boot_id,
        };
        self.highest = Some(ballot.clone());
        self.lead = Some(LeaderState {
            ballot,
            promises: BTreeMap::new(),
            recovered: None,
            proposed: None,
            forwarded: BTreeMap::new(),
        });
        self.send_prepare();
    }

    fn send_prepare(&mut self) {
        let Some(lead) = &self.lead else { return };
        let prepare = Message::Prepare {
            ballot: lead.ballot.clone(),
            number: self.acceptor.number(),
        };
        self.broadcast(&prepare);
    }

    /// Promises `ballot` and returns `true`, or sends a `Nack` and returns `false` if a higher ballot was promised.
    fn try_promise(&mut self, ballot: &Ballot<K>) -> bool {
        self.observe_ballot(ballot);
        let promised = self
            .acceptor
            .promised
            .as_ref()
            .filter(|promised| *promised > ballot)
            .cloned();
        match promised {
            Some(promised) => {
                self.send(&ballot.owner, Message::Nack { ballot: promised });
                false
            }
            None => {
                self.acceptor.promised = Some(ballot.clone());
                self.is_dirty = true;
                true
            }
        }
    }

    /// Records that `ballot` exists, and steps down as leader if `ballot` is higher than this member's own.
    fn observe_ballot(&mut self, ballot: &Ballot<K>) {
        if self.highest.as_ref().is_none_or(|highest| highest < ballot) {
            self.highest = Some(ballot.clone());
        }
        self.lead.take_if(|lead| lead.ballot < *ballot);
    }

    pub(super) fn on_prepare(&mut self, ballot: Ballot<K>, number: u64) {
        if number > self.acceptor.number() {
            self.reconcile(ballot.owner.clone(), number);
        }
        if !self.acceptor.is_voter(&self.me) || !self.try_promise(&ballot) {
            return;
        }
        let current = self.acceptor.number();
        let newer = self.version().filter(|_| current > number).cloned();
        let from = self.me.clone();
        let incarnation = self.acceptor.incarnation;
        let accepted = self.acceptor.accepted.clone();
        let owner = ballot.owner.clone();
        self.send(
            &owner,
            Message::Promise {
                from,
                incarnation,
                ballot,
                number: current,
                accepted,
                newer,
            },
        );
    }

    pub(super) fn on_promise(
        &mut self,
        from: K,
        incarnation: u64,
        ballot: &Ballot<K>,
        number: u64,
        accepted: Option<Accepted<K, S>>,
    ) {
        let current = self.acceptor.number();
        let Some(lead) = self.lead.as_mut().filter(|lead| lead.ballot == *ballot) else {
            return;
        };
        lead.promises.insert(from.clone(), incarnation);
        let found = lead.recovered.take().into_iter().chain(accepted);
        lead.recovered = found.max_by_key(|(ballot, version)| (version.number, ballot.clone()));
        if number < current {
            self.reconcile(from, number);
        }
        self.is_isolated &= self
            .lead
            .as_ref()
            .is_some_and(|lead| lead.is_busy(self.acceptor.version.as_ref()));
        self.advance();
    }

    /// Starts Paxos phase 2, which asks the replicas to accept the next version of the replicated state. Does nothing
    /// unless this replica is the leader and has something to propose.
    pub(super) fn advance(&mut self) {
        let (Some(version), Some(lead)) = (&self.acceptor.version, &mut self.lead) else {
            return;
        };
        lead.proposed
            .take_if(|(proposed, _)| proposed.number <= version.number);
        lead.recovered
            .take_if(|(_, recovered)| recovered.number <= version.number);
        lead.forwarded
            .retain(|_, (base, ..)| *base >= version.number);
        let admits = &self.joining.admitted;
        let wants = version.number < self.required_version;
        let proposal = self
            .proposal
            .as_ref()
            .filter(|proposal| proposal.is_sent && proposal.base == version.number);
        let forwarded = lead
            .forwarded
            .iter()
            .find(|(_, (base, ..))| *base == version.number);
        let idle = lead.recovered.is_none()
            && proposal.is_none()
            && forwarded.is_none()
            && admits.is_empty()
            && !wants;
        if idle || lead.proposed.is_some() {
            return;
        }
        if !version.is_majority(&lead.promises) {
            // The voters may have changed since `Prepare` was sent, and promises of former voters do not count.
            if lead
                .promises
                .keys()
                .any(|member| !version.lists(member, lead.promises[member]))
            {
                lead.promises
                    .retain(|member, incarnation| version.lists(member, *incarnation));
                self.send_prepare();
            }
            return;
        }
        let next = match &lead.recovered {
            Some((_, recovered)) => recovered.clone(),
            None => {
                let mut next = Version {
                    number: version.number.saturating_add(1),
                    ..version.clone()
                };
                next.voters.extend(
                    admits
                        .iter()
                        .map(|(member, incarnation)| (member.clone(), *incarnation)),
                );
                let proposal =
                    proposal.map(|proposal| (&self.me, proposal.attempt, &proposal.state));
                let winner = proposal
                    .or(forwarded.map(|(member, (_, attempt, state))| (member, *attempt, state)));
                if let Some((member, attempt, state)) = winner {
                    next.state = state.clone();
                    next.last.insert(member.clone(), attempt);
                }
                next
            }
        };
        let accept = Message::Accept {
            ballot: lead.ballot.clone(),
            version: next.clone(),
        };
        lead.proposed = Some((next, BTreeMap::new()));
        self.broadcast(&accept);
    }

    /// Resends the pending `Accept` to the member `to`, which has just caught up. That member may have ignored the
    /// original `Accept` while it was behind.
    pub(super) fn resend_accept(&mut self, to: &K) {
        let Some(lead) = &self.lead else { return };
        if let Some((version, _)) = &lead.proposed {
            let accept = Message::Accept {
                ballot: lead.ballot.clone(),
                version: version.clone(),
            };
            self.send(to, accept);
        }
    }

    pub(super) fn on_accept(&mut self, ballot: Ballot<K>, version: Version<K, S>) {
        let current = self.acceptor.number();
        let base = version.number.saturating_sub(1);
        if base != current {
            return self.reconcile(ballot.owner, base);
        }
        let same = self
            .version()
            .is_some_and(|current| current.bootstrap == version.bootstrap);
        if !same || !self.acceptor.is_voter(&self.me) || !self.try_promise(&ballot) {
            return;
        }
        let from = self.me.clone();
        let incarnation = self.acceptor.incarnation;
        let number = version.number;
        self.acceptor.accepted = Some((ballot.clone(), version));
        let owner = ballot.owner.clone();
        self.send(
            &owner,
            Message::Accepted {
                from,
                incarnation,
                ballot,
                number,
            },
        );
    }

    pub(super) fn on_accepted(
        &mut self,
        from: K,
        incarnation: u64,
        ballot: &Ballot<K>,
        number: u64,
    ) {
        let (Some(version), Some(lead)) = (&self.acceptor.version, &mut self.lead) else {
            return;
        };
        let proposed = lead
            .proposed
            .as_mut()
            .filter(|(proposed, _)| proposed.number == number);
        let Some((next, votes)) = proposed.filter(|_| lead.ballot == *ballot) else {
            return;
        };
        votes.insert(from, incarnation);
        if !version.is_majority(votes) {
            return;
        }
        let next = next.clone();
        let from = self.me.clone();
        self.broadcast_to_peers(&Message::Chosen {
            from,
            number,
            ballot: ballot.clone(),
        });
        self.is_isolated = false;
        self.learn(next);
    }

    pub(super) fn on_chosen(&mut self, from: &K, number: u64, ballot: &Ballot<K>) {
        let current = self.acceptor.number();
        if number <= current {
            return;
        }
        // Once a version is chosen, every later ballot proposes the same version.
        let accepted = self
            .acceptor
            .accepted
            .as_ref()
            .filter(|(accepted_in, version)| accepted_in >= ballot && version.number == number);
        match accepted {
            Some((_, version)) => self.learn(version.clone()),
            None => self.send(
                from,
                Message::Status {
                    from: self.me.clone(),
                    number: current,
                },
            ),
        }
    }

    /// Handles a `Nack`, in which a peer rejects a request because it knows of the higher ballot `ballot`. The owner of
    /// that ballot is presumably the leader, so this replica forwards its pending proposal there.
    pub(super) fn on_nack(&mut self, ballot: Ballot<K>) {
        let is_higher = self
            .highest
            .as_ref()
            .is_none_or(|highest| *highest < ballot);
        self.observe_ballot(&ballot);
        let open = self
            .proposal
            .as_ref()
            .is_some_and(|proposal| proposal.is_sent && proposal.base == self.acceptor.number());
        if is_higher && open && ballot.owner != self.me {
            self.propose_to(&ballot.owner);
        }
    }

    pub(super) fn on_propose(&mut self, from: K, base: u64, attempt: Attempt, state: S) {
        if base != self.acceptor.number() {
            return self.reconcile(from, base);
        }
        let other = self
            .highest
            .clone()
            .filter(|ballot| ballot.owner != self.me);
        match other {
            // The sender mistakes this member for the leader, so point it to the actual leader.
            Some(ballot) => return self.send(&from, Message::Nack { ballot }),
            None if self.lead.is_none() => self.start_prepare(),
            None => {}
        }
        if let Some(lead) = &mut self.lead {
            lead.forwarded.insert(from, (base, attempt, state));
            self.advance();
        }
    }

    /// Restarts a stalled Paxos round after a timeout. If this replica is the leader, it resends its unanswered
    /// requests. Otherwise, if a decision is outstanding, it tries to become the leader and finish that decision.
    ///
    /// Replicas wait for different numbers of timeouts before they try to become leader, so that they do not keep
    /// preempting each other.
    pub(super) fn on_leader_timeout(&mut self) {
        let Some(version) = &self.acceptor.version else {
            return;
        };
        if let Some(lead) = self
            .lead
            .as_ref()
            .filter(|lead| lead.is_busy(Some(version)))
        {
            self.is_isolated = true;
            match &lead.proposed {
                Some((next, _)) => {
                    let accept = Message::Accept {
                        ballot: lead.ballot.clone(),
                        version: next.clone(),
                    };
                    self.broadcast(&accept);
                }
                None => self.send_prepare(),
            }
            return;
        }
        let has_sent_proposal = self
            .proposal
            .as_ref()
            .is_some_and(|proposal| proposal.is_sent);
        let others = self.acceptor.accepted.is_some()
            || !self.joining.admitted.is_empty()
            || self.needs_version();
        if self.lead.is_none() && (has_sent_proposal || others) {
            self.overdue += 1;
            let rank = self
                .members
                .iter()
                .position(|member| *member == self.me)
                .unwrap_or_default();
            if self.overdue
                > if has_sent_proposal {
                    0
                } else {
                    1 + rank as u32
                }
            {
                self.overdue = 0;
                self.start_prepare();
            }
        } else if self.lead.is_some() {
            self.advance();
        }
    }
}
