//! A replica's identity as its peers judge it: the view for its screen, and the errors with which it stops.
//!
//! Evidence of a loss is stored, and keeps the replica from starting again. Being a copy, or being alone among the nodes
//! of another cluster, is not stored: the data is intact, and may run once the other nodes are put right.

use std::sync::Arc;

use mpcal_runtime::value::Str;

use super::Group;
use crate::error::{Error, Result};
use crate::model::{Configuration, DISMISSED, LOST_COMMIT, Message, OLD_COPY, OTHER_DISK};
use crate::parts::applied_file::{self, AppliedWriter, EntryId};
use crate::parts::evidence::{EvidenceFile, Subject};
use crate::parts::founding::Founding;
use crate::parts::screen::LocalServer;
use crate::storage;

impl Group {
    /// Fails if an earlier run has found evidence against the replica's data.
    pub(crate) async fn check_evidence(&self) -> Result<()> {
        let file = self.evidence_file("halted");
        let subject = self.subject()?;

        let load = move || {
            let path = file.path();
            let loaded = file.load(subject);
            match loaded.map_err(|error| Error::file("read", path, &error))? {
                Some(loss) => Err(Error::DataLoss(format!(
                    "{loss}, as {} records",
                    path.display()
                ))),
                None => Ok(()),
            }
        };
        self.pool.run(load).await
    }

    /// Returns the last entry that an earlier run is known to have applied.
    pub(crate) async fn last_applied(&self) -> Result<EntryId> {
        let path = storage::applied_path(&self.settings, &self.name);
        let disk = self.storage.identity.load().disk;

        let load = move || {
            let loaded = applied_file::load(&path, disk);
            let entry = loaded.map_err(|error| Error::file("read", &path, &error))?;
            Ok(entry.unwrap_or_default())
        };
        self.pool.run(load).await
    }

    /// Records that `entry` is committed, so that no leader can replace it after a restart. This blocks.
    pub(crate) fn record_applied(&self, writer: &mut AppliedWriter, entry: EntryId) {
        let path = storage::applied_path(&self.settings, &self.name);
        let disk = self.storage.identity.load().disk;
        writer.store(&path, disk, entry, &self.pool.descriptors);
    }

    /// Returns the error for the model's `reason` to halt, after storing any evidence of a loss.
    pub(crate) fn halt(&self, reason: &Str) -> Error {
        let directory = self.settings.directory.display();
        let any_state = Subject::any_state_of(self.storage.identity.load().disk);

        if *reason == DISMISSED {
            Error::Removed
        } else if *reason == OTHER_DISK {
            let problem =
                "was wiped or replaced since this node last ran, unless the path is wrong";
            self.record_loss(any_state, problem)
        } else if *reason == OLD_COPY {
            let problem = "is an old copy, which lacks entries that this node has acknowledged";
            self.record_loss(self.subject().unwrap_or(any_state), problem)
        } else if *reason == LOST_COMMIT {
            let problem = "has committed entries that the leader lacks, because other members have lost data, and may \
                           be their only copy";
            self.record_loss(any_state, problem)
        } else {
            Error::DataLoss(format!(
                "{directory} belongs to another cluster than most of this node's peers, so either it or they have the \
                 wrong data, unless their addresses are wrong"
            ))
        }
    }

    /// Returns the error for a replica whose original answers at the address `original`.
    pub(crate) fn copy_refusal(&self, original: &str) -> Error {
        Error::Invalid(format!(
            "node {} still answers at {original}, so {} is a copy or a former directory: stop that node first to move \
             it, or call `Node::recover` to make this copy a cluster of its own",
            self.settings.id,
            self.settings.directory.display()
        ))
    }

    /// Returns the check that precedes the founding of a cluster with the members of `configuration`.
    pub(crate) fn founding(&self, configuration: &Configuration) -> Founding {
        let settings = &self.settings;
        let others = configuration.voters.iter().filter(|id| **id != settings.id);

        // The stored founders still count if the node's `Config` no longer lists them.
        let stored_address =
            |id: &i64| configuration.members.get(id)?.details.as_str().parse().ok();
        let founders = others.filter_map(|id| {
            let configured = settings.addresses.get(id).cloned();
            Some((*id, configured.or_else(|| stored_address(id))?))
        });
        Founding::new(
            founders.collect(),
            settings.assumes_new,
            self.awaited_founders.clone(),
            self.evidence_file("founded"),
        )
    }

    fn record_loss(&self, subject: Subject, problem: &str) -> Error {
        let loss = format!("{} {problem}", self.settings.directory.display());
        self.evidence_file("halted").record(subject, &loss);
        Error::DataLoss(loss)
    }

    fn subject(&self) -> Result<Subject> {
        let storage = &self.storage;
        let last = self
            .constants
            .last(&storage.snapshot.load(), &storage.log.load());
        Ok(Subject {
            disk: storage.identity.load().disk,
            last: last.map_err(Error::bug)?,
        })
    }

    fn evidence_file(&self, kind: &str) -> EvidenceFile {
        EvidenceFile::new(&self.settings.directory, &format!("{kind}-{}", self.name))
    }
}

impl LocalServer for Arc<Group> {
    fn disk(&self) -> i64 {
        self.storage.identity.load().disk
    }

    fn cluster(&self) -> i64 {
        let settled = self.settled.inspect(|now| now.cluster);
        let has_held = || self.storage.held.load().get(&self.disk()) > Some(&0);
        if settled == 0 && has_held() {
            return self.configuration.inspect(|now| now.cluster);
        }
        settled
    }

    fn leadership(&self) -> (i64, i64) {
        (self.storage.term.load(), self.leader.load())
    }

    fn is_empty(&self) -> bool {
        self.storage.is_empty()
    }

    fn disk_of(&self, id: i64) -> Option<i64> {
        Group::disk_of(self, id)
    }

    fn address_of(&self, id: i64) -> Option<Str> {
        self.configuration
            .inspect(|now| now.members.get(&id).map(|member| member.details.clone()))
    }

    fn may_have_lost(&self, disk: i64) -> bool {
        self.settled.inspect(|now| now.members.len() == 1) && !self.is_former_disk(disk)
    }

    fn greet(&self, id: i64) {
        let from = self.settings.id;
        self.control.send(id, Message::Hello { from, term: 0 });
    }

    fn warn(&self, message: &str) {
        Group::warn(self, message);
    }

    fn stop_as_copy(&self, original: &Str) {
        self.stop(&self.copy_refusal(original.as_str()));
    }
}
