//! The decision of an empty replica to found the group or to join it.
//!
//! An empty directory may be a lost disk, and any one replica may have the only copy of the data. A group is therefore founded
//! only if every listed replica says that it is empty. The founder starts alone and adds the others. It runs no process until a
//! majority has joined, so even two founders could not both serve.

use std::collections::BTreeSet;
use std::time::Duration;

use super::directory::{self, Directory, Stage};
use super::profile::Profile;
use super::{Replica, State};
use crate::deploy::error::{Error, Result, list};
use crate::deploy::identity;
use crate::deploy::node::NodeCore;
use crate::host;

/// The time for which a replica with `--new` still waits for the others, so that two that start together do not both found.
const ABSENCE_TIME: Duration = Duration::from_secs(1);

enum Decision {
    Found,
    /// `is_seed_imported` is `true` if the group was founded from a copy of this replica's seed.
    Join {
        is_seed_imported: bool,
    },
    /// The addresses of replicas whose seeds differ.
    Ambiguous(Vec<String>),
}

/// Waits until the empty replica of `front` can enter the group, and returns its next stage.
pub(super) async fn decide(
    replica: &Replica,
    front: &NodeCore,
    directory: &Directory,
) -> Result<Stage> {
    let own_address = replica.address.to_string();
    let without_absent = async {
        host::sleep(ABSENCE_TIME).await;
        replica
            .wait_for(|state| decision(state, &own_address, true))
            .await
    };
    let decision = tokio::select! {
        biased;
        decision = replica.wait_for(|state| decision(state, &own_address, false)) => decision,
        decision = without_absent, if front.cluster.settings.is_new => decision,
    };

    let name = &front.spec().name;
    let seed = directory.seed.display();
    match decision {
        Decision::Found => check_founder(front, directory).map(|()| Stage::Founding),
        Decision::Join {
            is_seed_imported: false,
        } if directory.has_seed()? => Err(Error::new(format!(
            "the other replicas of `{name}` already have data, so {seed} would be ignored: move it away; to start from it \
             instead, stop all replicas and move their directories `{name}@*` away"
        ))),
        Decision::Join { .. } => directory.retire_seed().map(|()| Stage::Entered),
        Decision::Ambiguous(addresses) => Err(Error::new(format!(
            "the replicas at {} have different files `{name}.wal`: keep the right log on one of them, and move the others away",
            list(addresses)
        ))),
    }
}

/// Returns the decision, or `None` if the replica has to wait.
fn decision(state: &State, own_address: &str, skips_absent: bool) -> Option<Decision> {
    let own = &state.own;
    let profile_at = |address: &String| match address == own_address {
        true => Some(own),
        false => state.peers.get(address),
    };
    let present: Vec<(&String, &Profile)> = own
        .listed
        .iter()
        .filter_map(|it| Some((it, profile_at(it)?)))
        .collect();
    let profiles = || present.iter().map(|(_, profile)| *profile);

    if profiles().any(|profile| profile.stage == Stage::Founding) {
        return None;
    }
    if profiles().any(|profile| profile.has_data) {
        let is_seed_imported =
            own.seed.is_some() && profiles().any(|it| it.has_data && it.seed == own.seed);
        return Some(Decision::Join { is_seed_imported });
    }

    let needed_count = if skips_absent {
        own.listed.len() / 2 + 1
    } else {
        own.listed.len()
    };
    if present.len() < needed_count {
        return None;
    }

    let seeded = Vec::from_iter(present.iter().filter(|(_, profile)| profile.seed.is_some()));
    if BTreeSet::from_iter(seeded.iter().map(|(_, profile)| profile.seed)).len() > 1 {
        return Some(Decision::Ambiguous(
            seeded
                .iter()
                .map(|(address, _)| (*address).clone())
                .collect(),
        ));
    }

    let mut candidates = seeded.into_iter().chain(&present);
    let (founder, _) = candidates.find(|(_, profile)| profile.stage == Stage::Empty)?;
    (*founder == own_address).then_some(Decision::Found)
}

/// Fails if the data directory shows that the node has state which a new group would lack.
fn check_founder(front: &NodeCore, directory: &Directory) -> Result<()> {
    front.check_foreign_logs()?;
    let name = &front.spec().name;
    if directory.has_notice() {
        return Err(Error::new(format!(
            "no replica of `{name}` has data, although {} shows that they had: check `data`, or restore a backup; to start \
             with no data, delete that file",
            directory.seed.display()
        )));
    }

    let listed = front.spec().address.replicas().iter();
    let listed = Vec::from_iter(listed.map(|address| directory::path_of(front, address)));
    let mut found = identity::replica_directories(front.data(), name).into_iter();
    match found.find(|path| !listed.contains(path) && identity::has_entered(path)) {
        None => Ok(()),
        Some(path) => Err(Error::new(format!(
            "no listed replica of `{name}` has data, but {} may: list the earlier addresses again, and change one at a time; to \
             start with no data, delete that directory",
            path.display()
        ))),
    }
}
