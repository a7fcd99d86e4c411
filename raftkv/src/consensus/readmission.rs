//! The wait of a server whose peers know its id with another disk.
//!
//! The model halts such a server, because it may have lost its data. But ids from a cluster file are reused: the member
//! may have been removed and added again, which a lagging peer or a delayed message does not reflect. The server
//! therefore ignores its peers until a leader accepts it, or the objection is confirmed. It gives and counts no votes
//! meanwhile, so it cannot found another cluster. The model lets any message be lost.

use std::collections::BTreeSet;
use std::time::Duration;

use mpcal_runtime::host;
use tokio::time::Instant;

use crate::raft::{Envelope, Message};
use crate::settings::ConsensusSettings;

/// The number of election timeouts within which delayed messages arrive, and a deposed leader steps down.
const GRACE_TIMEOUTS: u32 = 5;

/// The filter of one server's incoming messages.
pub(crate) struct Readmission {
    /// The identity of this server's disk.
    pub disk: i64,
    /// The other servers in the cluster file. The set is empty without a file.
    peers: BTreeSet<i64>,
    grace: Duration,
    dispute: Option<Dispute>,
}

struct Dispute {
    since: Instant,
    /// The cluster of the first objection, or 0 if its sender did not know it.
    cluster: i64,
    /// The peers that have objected after the grace period.
    objectors: BTreeSet<i64>,
}

impl Readmission {
    pub(crate) fn new(settings: &ConsensusSettings, id: i64, disk: i64) -> Self {
        let listed = settings
            .initial_cluster
            .iter()
            .filter_map(|member| member.id);
        Self {
            disk,
            peers: listed.filter(|peer| *peer != id).collect(),
            grace: GRACE_TIMEOUTS * settings.election_timeout,
            dispute: None,
        }
    }

    /// Returns `true` if the model is to receive `envelope`. `is_objection` is `true` if it would halt the server.
    pub(super) fn admits(&mut self, envelope: &Envelope, is_objection: bool) -> bool {
        let from = *envelope.message.from();
        if is_objection && self.dispute.is_none() && !self.peers.is_empty() {
            tracing::warn!(
                "member {from:x} knows this member with other data: waiting for a leader to confirm that it has been \
                 removed and added again"
            );
            self.dispute = Some(Dispute {
                since: host::now(),
                cluster: envelope.cluster,
                objectors: BTreeSet::new(),
            });
        }
        let Some(dispute) = &mut self.dispute else {
            return true;
        };

        let is_from_leader = matches!(
            envelope.message,
            Message::AppendEntries { .. } | Message::InstallSnapshot { .. }
        );
        if !is_objection {
            dispute.objectors.remove(&from);
            // Only a leader can have bound this disk.
            let is_accepted = (is_from_leader || envelope.your_disk == self.disk)
                && [0, envelope.cluster].contains(&dispute.cluster);
            return self.dispute.take_if(|_| is_accepted).is_some();
        }
        if host::now() - dispute.since < self.grace {
            return false;
        }

        // Some peer knows of a committed removal, but it may be only one: the file also lists learners and removed
        // members. `IsConfirmed` in `membership/Members.tla` models this rule.
        dispute.objectors.insert(from);
        is_from_leader || self.peers.is_subset(&dispute.objectors)
    }
}
