//! The founding of a cluster: binds the check of `mpcal-raft` to this server's settings, and explains its wait.

use std::collections::BTreeMap;

use mpcal_raft::parts::evidence::EvidenceFile;
use mpcal_raft::parts::founding::{AwaitedFounders, Founding};

use super::members::Details;
use crate::raft::Configuration;
use crate::settings::ConsensusSettings;

/// Returns the check that the server `id` makes while it has no entries. It starts with `configuration`.
pub(crate) fn check(
    id: i64,
    settings: &ConsensusSettings,
    configuration: &Configuration,
    awaited: AwaitedFounders,
) -> Founding {
    let mut founders: BTreeMap<_, _> = if settings.joins {
        // An earlier start as a founder has stored the other founders, with which this server could still hold an election.
        let members = configuration.members.iter();
        members
            .filter_map(|(id, member)| Some((id, Details::of(member).peers()?)))
            .collect()
    } else {
        let members = settings.initial_cluster.iter();
        members
            .filter(|member| member.name != settings.name)
            .map(|member| (settings.id_of(member), member.peers.clone()))
            .collect()
    };
    founders.remove(&id);

    let veto = EvidenceFile::new(&settings.data, "founded");
    Founding::new(founders, settings.assumes_new, awaited, veto)
}

/// Returns the explanation for a server that waits for founders, or `None` if it waits for none.
pub(crate) fn explain(awaited: &AwaitedFounders) -> Option<String> {
    let founders = awaited.describe(super::members::name)?;
    Some(format!(
        "this member has no data, and waits for {founders} to confirm that it is new: start every founder. If the \
         cluster has never run, starting a majority once with --new founds it without the others"
    ))
}
