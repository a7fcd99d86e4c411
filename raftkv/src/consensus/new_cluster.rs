//! `--force-new-cluster`: turns the data directory of a survivor into that of a new cluster with one member.
//!
//! Any entry of the survivor's log may have been acknowledged, so all are applied. The result becomes a snapshot, which
//! keeps later members from replaying the old configurations. The cluster and the disk get new identities, so the old
//! members and the survivor refuse each other.

use anyhow::{anyhow, ensure, Result};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::host::Address;
use mpcal_runtime::value::{Function, Seq, Set};
use mpcal_runtime::MappingMacro;

use super::data_directory::DataDirectory;
use super::join;
use super::members::{self, Details};
use super::peers::PeerPort;
use super::raft_log::Contents;
use crate::raft::{Configuration, Constants, Identity, Member, Snapshot, NOBODY};

/// The number of terms that the new cluster skips. An old member that has applied nothing yet does not know its
/// cluster's identity, so its terms must be too low to depose a leader or to match a new entry.
const SKIPPED_TERMS: i64 = 1_000_000;

impl DataDirectory {
    /// Fails if this server, at `own`, has forced its `current` cluster, and a member that was added since is running.
    /// The flag has then been left on, and would split a working cluster.
    pub(crate) async fn check_repeated_force(
        &self,
        port: &PeerPort,
        current: &Configuration,
        own: &Address,
    ) -> Result<()> {
        let identity = self.identity.load();
        let has_forced = identity.cluster == current.cluster && self.term.load() > SKIPPED_TERMS;

        ensure!(
            !has_forced || !join::has_running_peer(port, current, identity.server, own).await?,
            "--force-new-cluster has already taken effect, and members that were added since are running: remove the \
             flag. To drop those members, stop them first"
        );
        Ok(())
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

        let server = old.server;
        let index = contents.last() + 1;
        let term = self.term.load() + SKIPPED_TERMS;
        let identity = Identity {
            server,
            disk: members::random_id()?,
            cluster: members::random_id()?,
        };
        let member = Member {
            disk: identity.disk,
            promotes: false,
            details: details.encode(),
        };
        let configuration = Configuration {
            index,
            cluster: identity.cluster,
            voters: Set::from([server]),
            members: Function::from_iter([(server, member)]),
            retired: retired.iter().copied().chain([old.disk]).collect(),
        };
        let snapshot = Snapshot {
            index,
            machine,
            from: index,
            term,
            end: 0,
            configuration: configuration.clone(),
        };

        let written = commit(|section| {
            *self.raft_log.edit(section)? = Contents {
                snapshot: snapshot.clone(),
                log: Seq::new(),
            };
            self.identity.write(section, &(), identity.clone())?;
            self.term.write(section, &(), term)?;
            self.vote.write(section, &(), NOBODY)?;
            self.held.write(section, &(), Function::new())
        });
        written
            .await
            .map_err(|error| anyhow!("cannot store the new cluster: {error:?}"))?;

        tracing::warn!(
            "this server is now the only member of the new cluster {:x}, with all {} entries of its log. Remove \
             --force-new-cluster before the next start, and add members with empty data directories",
            identity.cluster,
            contents.last()
        );
        Ok(configuration)
    }
}
