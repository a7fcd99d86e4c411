//! The detection of a server whose peers expect another member at its address.
//!
//! The peers send their messages to the other id, so such a server receives nothing, as if it were cut off. It tells the
//! two cases apart by asking for the peers' configurations, as a newcomer does.

use anyhow::Result;
use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Shared;

use super::admission::Backlog;
use super::join::{self, Lookup};
use super::members::Details;
use super::peers::PeerPort;
use crate::raft::Configuration;
use crate::settings::ConsensusSettings;
use crate::topology;

/// The number of election timeouts without any message after which the server asks its peers.
const SILENT_TIMEOUTS: u32 = 10;

/// A server's id and address, with the means to check them.
pub(crate) struct IdCheck {
    pub id: i64,
    pub address: Address,
    pub port: PeerPort,
    pub configuration: Shared<Configuration>,
    pub backlog: Backlog,
    pub settings: ConsensusSettings,
}

impl IdCheck {
    /// Answers newcomers, and checks the id until the first Raft message arrives. The two take turns, because they share
    /// a channel. Returns only the reason why the server must stop.
    pub(crate) async fn run(self) -> Result<String> {
        loop {
            let lookup = Lookup::for_member(&self.port)?;
            tokio::select! {
                biased;
                () = lookup.answer(self.configuration.clone()) => {}
                () = self.silence() => {}
            }

            if let Some(expected) = self.expected_id().await? {
                return Ok(self.explain(expected));
            }
        }
    }

    async fn silence(&self) {
        loop {
            host::sleep(SILENT_TIMEOUTS * self.settings.election_timeout).await;
            let is_only_voter = self.configuration.load().voters.iter().eq([&self.id]);
            if !is_only_voter && !self.backlog.has_received() {
                return;
            }
        }
    }

    /// Returns the other id that the peers have for this server's address, if they are to be believed.
    async fn expected_id(&self) -> Result<Option<i64>> {
        let ours = self.configuration.load();
        let mut peers: Vec<_> = self.port.peers.to_map().into_values().collect();
        peers.retain(|address| *address != self.address);

        let mut foreign_count = 0;
        for theirs in join::configurations(&self.port, &peers, &self.address).await? {
            let occupant = theirs
                .members
                .iter()
                .find(|(_, member)| Details::of(member).peers().as_ref() == Some(&self.address));
            // Before a cluster is founded, either side may have the wrong settings.
            let Some((expected, member)) =
                occupant.filter(|(id, _)| *id != self.id && theirs.cluster != 0)
            else {
                continue;
            };

            // A lagging peer, or one of a former cluster, may still list this server's predecessor.
            let is_credible = if ![0, theirs.cluster].contains(&ours.cluster) {
                foreign_count += 1;
                2 * foreign_count > peers.len()
            } else {
                let is_listed = ours.members.get(&self.id).is_some();
                theirs.index >= ours.index && (is_listed || member.disk == 0)
            };
            if is_credible && !self.backlog.has_received() {
                return Ok(Some(expected));
            }
        }
        Ok(None)
    }

    fn explain(&self, expected: i64) -> String {
        let remedy = if topology::is_position(expected) {
            format!("`--id {expected}` and the cluster file")
        } else {
            "`--initial-cluster-state existing`".to_owned()
        };
        format!(
            "the cluster expects member {expected:x} at {}, but {} belongs to member {:x}: start with {remedy}, and \
             with that member's directory, or an empty one if it has never run",
            self.address,
            self.settings.data.display(),
            self.id
        )
    }
}
