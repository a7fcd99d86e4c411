//! The search for replicas of release 0.1.3, which would stop at a fragment in the log.
//!
//! A replica cannot announce its release in the log, because 0.1.3 refuses unknown fields and compares digests of the
//! state. The writer of a large entry therefore probes its peers directly.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::host;
use tokio::time::Instant;

use super::backlog::Backlog;
use super::relay::WARNING_INTERVAL;
use crate::Replica;
use crate::probe::{self, Profile};

/// The time limits of the attempts to probe one peer, in seconds.
const ATTEMPT_SECONDS: [u64; 2] = [1, 2];

#[derive(Clone, Copy, PartialEq)]
enum Release {
    WithoutFragments,
    WithFragments,
}

/// One replica's knowledge of its peers' releases.
pub(super) struct PeerReleases<'r> {
    log: &'r str,
    /// The ids of all replicas in the model. Their Raft nodes are numbered from 1 in this order.
    members: &'r [String],
    /// The latest answer of each node that has given one.
    answers: BTreeMap<i64, Release>,
    next_warning: Instant,
}

impl<'r> PeerReleases<'r> {
    pub(super) fn new(log: &'r str, members: &'r [String]) -> Self {
        Self {
            log,
            members,
            answers: BTreeMap::new(),
            next_warning: host::now(),
        }
    }

    /// Returns `false`, and warns, while the latest answer of some peer is that of 0.1.3.
    ///
    /// A peer that has never answered is no obstacle, because the log must stay available without a minority.
    pub(super) async fn accept_fragments(&mut self, replica: &Replica<Backlog>) -> bool {
        let mut outdated = Vec::new();
        for (node, id) in (1..).zip(self.members) {
            if self.answers.get(&node) == Some(&Release::WithFragments) {
                continue;
            }

            if let Some(release) = release_of(replica, node).await {
                self.answers.insert(node, release);
            }
            if self.answers.get(&node) == Some(&Release::WithoutFragments) {
                outdated.push(id.as_str());
            }
        }

        if !outdated.is_empty() && host::now() >= self.next_warning {
            self.next_warning = host::now() + WARNING_INTERVAL;
            tracing::warn!(
                log = self.log,
                "this replica's appends wait, because release 0.1.3 cannot read an entry above 8 MiB: upgrade the \
                 replicas {{{}}}",
                outdated.join(", ")
            );
        }
        outdated.is_empty()
    }
}

/// Returns the release of `node`, or `None` if it does not answer.
async fn release_of(replica: &Replica<Backlog>, node: i64) -> Option<Release> {
    let transport = replica.node.transport().await?;
    for limit in ATTEMPT_SECONDS.map(Duration::from_secs) {
        match probe::ask(&transport, &replica.group.name, node, limit).await {
            Some(Profile::OldRelease) => return Some(Release::WithoutFragments),
            Some(Profile::Running { .. } | Profile::NotRunning | Profile::Deleted) => {
                return Some(Release::WithFragments);
            }
            None => {}
        }
    }
    None
}
