//! Probes, which ask a node directly about its replica of a group.
//!
//! The log cannot show that a member has returned to release 0.1.3, which announces nothing, or has deleted its replica.
//! A probe is a request for a snapshot that does not exist, so 0.1.3 gives itself away by answering with an error.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use serde::{Deserialize, Serialize};

use crate::codec::{self, Encoded};
use crate::group::Group;
use crate::ledger::Notice;
use crate::transport::Transport;
use crate::versions::Announcement;

/// An index that no snapshot has.
pub(crate) const INDEX: i64 = -1;

/// The pause between two rounds of [`watch_releases`], and the time limit of each probe there.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// A node's answer to a probe.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum Profile {
    /// The node runs release 0.1.3.
    OldRelease,
    Running {
        announcement: Announcement,
        disk: i64,
    },
    NotRunning,
    Deleted,
}

impl Profile {
    fn local(transport: &Transport, name: &str) -> Self {
        match transport.route(name) {
            Some(route) => {
                let disk = route.group.storage.identity.load().disk;
                let announcement = route.group.progress.borrow().report.announcement();
                Self::Running { announcement, disk }
            }
            None if transport.deleted_groups.lock().contains(name) => Self::Deleted,
            None => Self::NotRunning,
        }
    }
}

/// Returns this node's answer to a probe of the group `name`.
pub(crate) fn answer(transport: &Transport, name: &str) -> Encoded {
    codec::encode(&Profile::local(transport, name)).expect("a profile consists of integers")
}

/// Probes the group `name` on `node`. Returns `None` if there is no answer within `limit`.
pub(crate) async fn ask(
    transport: &Transport,
    name: &str,
    node: i64,
    limit: Duration,
) -> Option<Profile> {
    if node == transport.id {
        return Some(Profile::local(transport, name));
    }

    let request = (name.to_owned(), INDEX, 0);
    match transport.chunks.call(&node, request, limit).await.ok()? {
        Ok(answer) => codec::decode_own(&answer).ok(),
        Err(_) => Some(Profile::OldRelease),
    }
}

/// Tells each group when a peer that it counts as upgraded runs release 0.1.3. Never returns.
///
/// One notice would not be enough, because a snapshot that 0.1.3 has written brings the earlier announcement back.
pub(crate) async fn watch_releases(transport: Arc<Transport>) {
    for round in 0.. {
        host::sleep(WATCH_INTERVAL).await;

        let peers = transport.book.lock().present_peers();
        for peer in peers {
            let groups = groups_relying_on(&transport, peer);
            if groups.is_empty() {
                continue;
            }

            // One probe serves all groups. They take turns, because 0.1.3 does not answer for a stopped replica.
            let name = &groups[round % groups.len()].name;
            if ask(&transport, name, peer, WATCH_INTERVAL).await != Some(Profile::OldRelease) {
                continue;
            }
            for group in groups {
                group.warn(&format!(
                    "node {peer} was counted as upgraded, but runs mpcal-raft 0.1.3, and stops if the log has data that \
                     it cannot read: upgrade or remove it"
                ));
                group.control.post(Notice::OldRelease { id: peer });
            }
        }
    }
}

/// Returns the running groups that count `peer` as upgraded.
fn groups_relying_on(transport: &Transport, peer: i64) -> Vec<Arc<Group>> {
    let routes = transport.routes.lock();
    routes
        .values()
        .map(|route| route.group.clone())
        .filter(|group| group.check_running().is_ok())
        .filter(|group| group.progress.borrow().membership.counts_as_upgraded(peer))
        .collect()
}
