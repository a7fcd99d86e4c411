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
}

impl Ledger {
    /// Returns `true` if the proposal of the node `origin` takes effect.
    pub(crate) fn admits(&self, origin: i64, proposal: &Proposal) -> bool {
        self.receipts
            .get(&origin)
            .is_none_or(|last| last.index <= proposal.base)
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
