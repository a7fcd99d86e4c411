//! The replicated state beside the user's: the membership, and the client sessions that deduplicate commands.
//!
//! A node has one proposal in flight. The proposal names the last index that its origin had applied, and takes effect
//! only if no proposal of that node has taken effect since. A second copy therefore never does, and the table needs one
//! receipt for each node, however often the node restarts.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::audit::Report;
use crate::codec::Encoded;
use crate::model::Configuration;

/// The number of idempotency keys that a group remembers. All members must agree on it.
const MAX_KEYS: usize = 100_000;
/// The size of the remembered outputs, beyond which the oldest keys are forgotten.
const MAX_OUTPUT_BYTES: usize = 64 << 20;

/// An optional idempotency key and an encoded command.
pub(crate) type KeyedCommand = (Option<u128>, Encoded);

/// The payload of a log entry: a batch of commands from one node.
#[derive(Serialize, Deserialize)]
pub(crate) struct Proposal {
    /// A number by which the origin recognizes its receipt.
    pub token: i64,
    /// The last index that the origin had applied.
    pub base: i64,
    pub report: Report,
    /// The nodes whose digests the origin has found to differ from its own.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub disputed: BTreeSet<i64>,
    pub commands: Vec<KeyedCommand>,
}

/// The result of a node's last proposal. A snapshot includes it, because the origin may never apply the entry itself.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Receipt {
    pub token: i64,
    pub index: i64,
    pub outputs: Vec<Encoded>,
}

/// A member of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Member {
    /// The address that the member last announced. It is empty for a node without a port.
    pub address: String,
    /// `true` for a voter, and `false` for a learner.
    pub is_voter: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Membership {
    /// The index of the entry that holds this configuration.
    pub index: i64,
    pub members: BTreeMap<u64, Member>,
    pub removed: BTreeSet<u64>,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Ledger {
    pub membership: Arc<Membership>,
    pub receipts: BTreeMap<i64, Arc<Receipt>>,
    outputs: BTreeMap<u128, Encoded>,
    /// The keys of `outputs`, oldest first.
    keys: VecDeque<u128>,
    output_bytes: usize,
    /// The version of the state machine, and two nodes whose results differed in it. Each pair appears in both orders.
    #[serde(default)]
    disputes: BTreeSet<(u32, i64, i64)>,
}

impl Ledger {
    /// Returns `true` if the proposal of the node `origin` takes effect.
    pub(crate) fn admits(&self, origin: i64, proposal: &Proposal) -> bool {
        self.receipts
            .get(&origin)
            .is_none_or(|last| last.index <= proposal.base)
    }

    pub(crate) fn record_disputes(&mut self, origin: i64, proposal: &Proposal) {
        let version = proposal.report.version;
        for other in proposal.disputed.iter().filter(|other| **other != origin) {
            self.disputes
                .extend([(version, origin, *other), (version, *other, origin)]);
        }
    }

    /// Returns the voters whose results differ from those of the node `id`, or `None` if the others are a majority.
    pub(crate) fn outvoting(&self, version: u32, id: i64) -> Option<Vec<u64>> {
        let members = self.membership.members.iter();
        let voters = members.filter_map(|(id, member)| member.is_voter.then_some(*id));
        let differs = |voter: &u64| self.disputes.contains(&(version, id, voter.cast_signed()));

        let opponents: Vec<_> = voters.clone().filter(differs).collect();
        (!opponents.is_empty() && 2 * opponents.len() >= voters.count()).then_some(opponents)
    }

    pub(crate) fn output_for(&self, key: u128) -> Option<&Encoded> {
        self.outputs.get(&key)
    }

    pub(crate) fn remember(&mut self, key: u128, output: Encoded) {
        self.output_bytes += output.len();
        while self.keys.len() >= MAX_KEYS || self.output_bytes > MAX_OUTPUT_BYTES {
            let Some(oldest) = self.keys.pop_front() else {
                break;
            };
            self.output_bytes -= self
                .outputs
                .remove(&oldest)
                .map_or(0, |output| output.len());
        }

        self.keys.push_back(key);
        self.outputs.insert(key, output);
    }

    pub(crate) fn reconfigure(&mut self, configuration: &Configuration) {
        let membership = Arc::make_mut(&mut self.membership);
        let mut former = std::mem::take(&mut membership.members);

        for (id, member) in configuration.members.iter() {
            let member = Member {
                address: member.details.as_str().to_owned(),
                is_voter: configuration.voters.contains(&id),
            };
            membership.members.insert(id.cast_unsigned(), member);
            former.remove(&id.cast_unsigned());
        }

        membership.index = configuration.index;
        membership.removed.extend(former.into_keys());
    }
}
