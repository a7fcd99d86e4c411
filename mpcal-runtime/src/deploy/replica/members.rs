//! The changes with which Raft's leader makes the group match the cluster file, and replaces a member that has lost its disk.
//!
//! The replicas get a new cluster file one at a time. An address is therefore added or removed only once a majority of the
//! voters agrees, so that leaders with different files do not undo each other's changes.

use std::convert::Infallible;
use std::time::Duration;

use super::directory::Stage;
use super::group::{Group, GroupChange};
use super::{Replica, State, profile};
use crate::host;
use crate::resource::MailboxConfig;

/// The number of voters below which only a lost disk removes one.
const MIN_VOTERS: usize = 3;

/// The delay after a change, during which the view catches up with it.
const PAUSE: Duration = Duration::from_millis(10);

const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Makes the changes that are due whenever this replica is Raft's leader.
pub(super) async fn maintain(
    replica: &Replica,
    group: &dyn Group,
    config: &MailboxConfig,
) -> Infallible {
    loop {
        let change = replica.wait_for(next_change).await;
        let is_obsolete =
            replica.wait_for(|state| (next_change(state).as_ref() != Some(&change)).then_some(()));
        let made = tokio::select! {
            biased;
            made = make(replica, group, &change, config) => made,
            () = is_obsolete => continue,
        };

        if let Err(error) = &made {
            tracing::debug!(?change, %error, "cannot change the replicas yet");
        }
        host::sleep(if made.is_ok() { PAUSE } else { RETRY_DELAY }).await;
        replica.update(|state| state.view = group.view());
    }
}

async fn make(
    replica: &Replica,
    group: &dyn Group,
    change: &GroupChange,
    config: &MailboxConfig,
) -> std::io::Result<()> {
    let member = |id| {
        group
            .view()
            .members
            .remove(id)
            .map(|member| member.address)
            .unwrap_or_default()
    };
    match change {
        GroupChange::Add(_, address) => tracing::info!("adding the replica at {address}"),
        GroupChange::Promote(_) | GroupChange::HandOver(_) => {}
        GroupChange::Remove(id) => {
            let address = member(id);
            // The profile may be that of an earlier process, from before another leader added this member.
            if !is_delisted(&replica.state.lock(), &address)
                && profile::ask(replica, &address, config).await?.id == *id
            {
                return Err(std::io::Error::other("the member still runs"));
            }
            tracing::info!("removing the former replica at {address}");
        }
    }
    group.change(change.clone()).await
}

/// Returns `true` if a majority of the voters answers, and has a list of replicas that satisfies `condition`.
fn is_agreed(state: &State, condition: impl Fn(&[String]) -> bool) -> bool {
    let voters = || state.view.voters();
    let profiles = voters().filter_map(|(id, _)| state.profile_of(id));
    2 * profiles
        .filter(|profile| condition(&profile.listed))
        .count()
        > voters().count()
}

fn is_delisted(state: &State, address: &String) -> bool {
    is_agreed(state, |listed| !listed.contains(address))
}

fn next_change(state: &State) -> Option<GroupChange> {
    let State {
        own, peers, view, ..
    } = state;
    if view.leader != Some(own.id) || own.stage != Stage::Entered {
        return None;
    }

    for (id, member) in &view.members {
        let is_replaced = peers
            .get(&member.address)
            .is_some_and(|it| it.id != *id && !it.has_data);
        if is_replaced || !member.is_voter && is_delisted(state, &member.address) {
            return Some(GroupChange::Remove(*id));
        }
    }

    for (address, profile) in peers {
        let is_member = view.members.contains_key(&profile.id)
            || view.members.values().any(|it| it.address == *address);
        if !is_member
            && profile.stage == Stage::Entered
            && is_agreed(state, |listed| listed.contains(address))
        {
            return Some(GroupChange::Add(profile.id, address.clone()));
        }
    }

    let mut learners = view.members.iter().filter(|(_, member)| !member.is_voter);
    if let Some((id, _)) =
        learners.find(|(id, _)| state.profile_of(**id).is_some_and(|it| it.has_data))
    {
        return Some(GroupChange::Promote(*id));
    }

    let (id, _) = view
        .voters()
        .find(|(_, member)| is_delisted(state, &member.address))?;
    (view.voters().count() > MIN_VOTERS).then_some(GroupChange::Remove(id))
}
