//! The explanation that a server gives when it must stop, and the record that keeps it from starting again.
//!
//! Only evidence of a loss is recorded. A copy, or a server among those of another cluster, has intact data, and may run
//! once the other servers are put right.

use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use mpcal_raft::parts::evidence::{EvidenceFile, Subject};
use mpcal_runtime::value::Str;
use mpcal_runtime::{Error, MappingMacro, Section, StepResult};

use super::forbidden;
use super::raft_log::RaftLog;
use crate::raft::{self, DISMISSED, LOST_COMMIT, OLD_COPY, OTHER_DISK};
use crate::settings::ConsensusSettings;
use crate::signal;
use crate::topology;

/// The receiver of the reason for halting. A removed server then ends normally. Any other reason is a fatal error.
#[derive(Clone)]
pub(crate) struct Fate {
    pub(super) id: i64,
    pub(super) disk: i64,
    pub(super) raft_log: RaftLog,
    data: PathBuf,
    evidence: EvidenceFile,
    is_removed: signal::Sender<bool>,
}

impl Fate {
    /// Creates the fate of the server `id`, whose data directory has the identity `disk`.
    pub(crate) fn new(
        id: i64,
        disk: i64,
        settings: &ConsensusSettings,
        raft_log: &RaftLog,
        is_removed: signal::Sender<bool>,
    ) -> Self {
        Self {
            id,
            disk,
            raft_log: raft_log.clone(),
            data: settings.data.clone(),
            evidence: EvidenceFile::new(&settings.data, "halted"),
            is_removed,
        }
    }

    /// Fails if an earlier run has found evidence against the data directory.
    pub(crate) fn check_evidence(&self) -> Result<()> {
        let path = self.evidence.path().display();
        let loaded = self.evidence.load(self.subject());
        let unreadable = || {
            format!(
                "cannot read {path}, which records a loss. {}",
                self.remedy()
            )
        };

        if let Some(loss) = loaded.with_context(unreadable)? {
            bail!("{loss}, as {path} records. {}", self.remedy());
        }
        Ok(())
    }

    /// Returns the explanation for a server whose original answers at the address `original`.
    pub(super) fn copied(&self, original: &str) -> String {
        format!(
            "member {:x} still answers at {original}, so {} is a copy or a former directory. To move the member, stop \
             that server first. To make this copy a cluster of its own, start it with --force-new-cluster",
            self.id,
            self.data.display()
        )
    }

    fn explain(&self, reason: &Str) -> String {
        let data = self.data.display();
        let any_state = Subject::any_state_of(self.disk);

        if *reason == OTHER_DISK {
            let problem = format!(
                "this member has run before with other data than {data}, which was wiped or replaced"
            );
            self.record_loss(any_state, &problem)
        } else if *reason == OLD_COPY {
            let problem = format!(
                "{data} is an old copy, which lacks entries that this member has acknowledged"
            );
            self.record_loss(self.subject(), &problem)
        } else if *reason == LOST_COMMIT {
            let problem = format!(
                "{data} has committed entries that the leader lacks, because other members have lost data, and may be \
                 their only copy"
            );
            self.record_loss(any_state, &problem)
        } else {
            format!(
                "{data} belongs to another cluster than most of this member's peers, so either it or they have the \
                 wrong data, unless their addresses are wrong. {}",
                self.remedy()
            )
        }
    }

    fn record_loss(&self, subject: Subject, problem: &str) -> String {
        self.evidence.record(subject, problem);
        format!("{problem}. {}", self.remedy())
    }

    fn remedy(&self) -> String {
        let id = self.id;
        let commands = if topology::is_position(id) {
            format!("`raftkv members --remove {id}` and `raftkv members --add {id}`")
        } else {
            format!("`etcdctl member remove {id:x}` and `etcdctl member add`")
        };
        format!(
            "To rejoin, move the directory aside, and run {commands}. If no majority is left, start the member with \
             the newest data with --force-new-cluster"
        )
    }

    fn subject(&self) -> Subject {
        Subject {
            disk: self.disk,
            last: self.raft_log.load().last(),
        }
    }
}

impl raft::Reported for Fate {}

impl MappingMacro for Fate {
    type Index = ();
    type Read = Str;
    type Write = Str;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Str> {
        forbidden("read its fate")
    }

    fn write(&mut self, _: &mut Section, (): &(), reason: Str) -> StepResult<()> {
        if reason != DISMISSED {
            return Err(Error::Resource(self.explain(&reason)).into());
        }

        if !self.is_removed.send_replace(true) {
            tracing::warn!(
                "this member has been removed from the cluster, and shuts down; the cluster no longer needs {}",
                self.data.display()
            );
        }
        Ok(())
    }
}
