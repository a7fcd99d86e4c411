//! The rule by which Raft's leader decides whether to run the node.
//!
//! Once a new version has stored a value, an old one may be unable to read the log. A version therefore leads only if it was
//! the last to write, or if a majority of the voters runs it. Among those replicas, one with a current standby is preferred.

use super::State;
use super::profile::Profile;

pub(super) enum Candidacy {
    Claim,
    /// This voter may lead, or can start sooner than this replica.
    HandOver(u64),
    Wait,
}

/// Returns the number of voters without which a group runs no process. A smaller one would not survive the loss of a disk.
pub(super) fn needed_voter_count(state: &State) -> usize {
    (state.own.listed.len() / 2 + 1).min(3)
}

/// Returns the decision of Raft's leader, given the version that has last written to the log.
pub(super) fn decide(state: &State, stored_version: Option<u64>) -> Candidacy {
    let voter_count = state.view.voters().count();
    if voter_count < needed_voter_count(state) {
        return Candidacy::Wait;
    }

    let present = state
        .view
        .voters()
        .filter_map(|(id, _)| state.profile_of(id));
    let present: Vec<&Profile> = present.collect();
    // A replica that has refused the log still counts for its version, so that each gets to try, perhaps with a remedy.
    let may_lead = |profile: &&&Profile| {
        let supporter_count = present
            .iter()
            .filter(|it| it.version == profile.version)
            .count();
        profile.unfit.is_none()
            && (stored_version == Some(profile.version) || 2 * supporter_count > voter_count)
    };

    // A lost leader's profile stays for some heartbeats, and must not be preferred.
    let rank = |it: &&&Profile| (it.is_loading || it.is_serving, it.id != state.own.id);
    match present.iter().filter(may_lead).min_by_key(rank) {
        Some(best) if best.id == state.own.id => Candidacy::Claim,
        Some(best) => Candidacy::HandOver(best.id),
        None => Candidacy::Wait,
    }
}
