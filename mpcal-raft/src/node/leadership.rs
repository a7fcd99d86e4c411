//! The observation of a group's leader and followers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;

use super::Replica;
use crate::error::Result;
use crate::group::Group;
use crate::model::NOBODY;
use crate::parts::retry;

/// The leader's view of another member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Follower {
    /// The number of committed log entries that the member has not acknowledged, or `None` if it has acknowledged
    /// nothing to this leader. An entry can hold many commands.
    pub lag: Option<u64>,
    /// The time since the member's last response, or `None` if it has not responded to this leader.
    pub last_contact: Option<Duration>,
}

impl<S> Replica<S> {
    /// Returns the progress of the other voters and learners by id, or `None` if this replica is not the leader.
    #[must_use]
    pub fn followers(&self) -> Option<BTreeMap<u64, Follower>> {
        let group = &self.group;
        let id = group.settings.id;
        if group.leader.load() != id || group.check_running().is_err() {
            return None;
        }

        let term = group.storage.term.load();
        let committed = group.machine.inspect(|machine| machine.index);
        let members = group.configuration.load().members;
        let mut followers = BTreeMap::new();
        for member in members.keys().filter(|member| *member != id) {
            let (matched, heard_at) = group.followers.progress(member, term);
            let follower = Follower {
                lag: (matched > 0).then(|| (committed - matched).max(0).cast_unsigned()),
                last_contact: heard_at.map(|at| host::now() - at),
            };
            followers.insert(member.cast_unsigned(), follower);
        }
        Some(followers)
    }

    /// Waits until [`Status::leader`](crate::Status::leader) differs from `known`, and returns it. It may skip
    /// intermediate leaders, and has no time limit.
    ///
    /// A deposed leader learns of its successor late, so do not use this for mutual exclusion.
    ///
    /// # Errors
    /// Fails if the replica stops.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn leader_changed(&self, known: Option<u64>) -> Result<Option<u64>> {
        let node = |server: i64| (server != NOBODY).then_some(server.cast_unsigned());
        let changed = async {
            let leader = retry::wait_for_leader(&self.group.leader, |now| node(now) != known).await;
            Ok(node(leader))
        };
        self.group.while_running(changed).await
    }
}

/// Forgets the progress of each member that leaves, because its id may return with an empty log. Never returns.
pub(super) async fn forget_former_members(group: Arc<Group>) -> Result<()> {
    let mut version = 0;
    let mut before = group.configuration.load();
    loop {
        version = group.configuration.changed(version).await;
        let now = group.configuration.load();

        group.followers.retain(|id| {
            let records = before.members.get(&id).zip(now.members.get(&id));
            records.is_some_and(|(old, new)| [0, new.disk].contains(&old.disk))
        });
        before = now;
    }
}
