//! `--force-new-cluster`: turns the data directory of a survivor into that of a new cluster with one member.

use anyhow::{Result, anyhow, ensure};
use mpcal_raft::parts::recovery::SKIPPED_TERMS;
use mpcal_runtime::host::Address;
use mpcal_runtime::value::{Seq, Set};
use mpcal_runtime::{Section, StepResult};

use super::data_directory::DataDirectory;
use super::join;
use super::members::{self, Details};
use super::peers::PeerPort;
use super::raft_log::Contents;
use crate::raft::{self, Configuration, Constants, Identity, Snapshot};
use crate::settings::ConsensusSettings;

mpcal_raft::define_new_cluster!(raft, DataDirectory);

impl DataDirectory {
    /// Returns `true` if `settings` call for a new cluster in place of the `current` one.
    ///
    /// If this server has forced that cluster itself, the flag may have been left on, and would drop the members that
    /// were added since. The confirmation names the cluster to replace, so it cannot act twice either.
    ///
    /// # Errors
    /// Fails if a confirmed repetition finds another member running. This server is at `address`.
    pub(crate) async fn must_force(
        &self,
        settings: &ConsensusSettings,
        port: &PeerPort,
        current: &Configuration,
        address: &Address,
    ) -> Result<bool> {
        let identity = self.identity.load();
        let has_forced = identity.cluster == current.cluster && self.term.load() > SKIPPED_TERMS;
        if !settings.forces_new_cluster || !has_forced {
            return Ok(settings.forces_new_cluster);
        }

        if settings.replaces_cluster != Some(current.cluster.cast_unsigned()) {
            tracing::warn!(
                "ignoring --force-new-cluster, which has already taken effect: remove the flag. To force another \
                 cluster, which drops all other members, add --replace-cluster={:x}",
                current.cluster
            );
            return Ok(false);
        }

        ensure!(
            !join::has_running_peer(port, current, identity.server, address).await?,
            "other members of the cluster in --replace-cluster are running: remove the flag. To drop those members, \
             stop them first"
        );
        Ok(true)
    }

    /// Makes the server with the identity `old` the only member, in one record of the write-ahead log. Its old disk
    /// joins the `retired` ones. Returns the new configuration.
    pub(crate) async fn force_new_cluster(
        &mut self,
        old: &Identity,
        retired: &Set<i64>,
        details: &Details,
        constants: &Constants,
    ) -> Result<Configuration> {
        self.finish_migration().await?;
        let contents = self.raft_log.load();
        let mut machine = contents.snapshot.machine.clone();
        for index in contents.snapshot.index + 1..=contents.last() {
            let entry = contents.log.at(index - contents.snapshot.from)?;
            machine = constants.carry_out(machine, index, &entry.request)?;
        }

        let identity = Identity {
            server: old.server,
            disk: members::random_id()?,
            cluster: members::random_id()?,
        };
        let retired = retired.iter().copied().chain([old.disk]).collect();
        let cluster = NewCluster::new(self, identity, details.encode(), retired, contents.last());
        cluster
            .store(self, machine)
            .await
            .map_err(|error| anyhow!("cannot store the new cluster: {error:?}"))?;

        tracing::warn!(
            "this server is now the only member of the new cluster {:x}, with all {} entries of its log. Remove \
             --force-new-cluster, and add members with empty data directories",
            cluster.identity.cluster,
            contents.last()
        );
        Ok(cluster.configuration)
    }

    fn replace_log(&mut self, section: &mut Section, snapshot: Snapshot) -> StepResult<()> {
        *self.raft_log.edit(section)? = Contents {
            snapshot,
            log: Seq::new(),
        };
        Ok(())
    }
}
