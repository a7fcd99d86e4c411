//! The return of a lost replica to its group, after a [`LogSeed`](super::LogSeed) has given it a donor's state.
//!
//! The seed leaves a note in both write-ahead logs. The donor reports the replacement's position before its own, so the
//! group retains the entries from there on. It then removes the lost Raft server and adds the new one. The replacement
//! numbers its appends after those of its predecessor.

use std::io;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Data, Function, Str};
use mpcal_runtime::wal::Wal;
use mpcal_runtime::{MappingMacro, atomically, host};

use super::backlog::Backlog;
use crate::{Error, Replica};

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The inherited count of a replacement that has not reached its group yet.
pub(super) const UNKNOWN_COUNT: i64 = -1;

/// One replica's durable notes on replacements.
pub(super) struct ReplacementNotes {
    wal: Wal,
    /// The number of committed appends of this replica's predecessors.
    pub inherited_count: Durable<i64>,
    /// The replicas that were seeded from this one and do not vote yet, each with its read position, and with `true`
    /// once its predecessor has been removed.
    pub seeded: Durable<Function<Str, (i64, bool)>>,
    /// `true` once the replica may have reached its group. Without data, its Raft server then does not count as new.
    pub has_joined: Durable<bool>,
}

impl ReplacementNotes {
    /// Opens the notes of the resource `name`, such as `log[1]`.
    pub(super) fn open(wal: &Wal, name: &str) -> io::Result<Self> {
        Ok(Self {
            wal: wal.clone(),
            inherited_count: Durable::new(wal, &format!("{name}.inherited"), 0)?,
            seeded: Durable::new(wal, &format!("{name}.seeded"), Function::new())?,
            has_joined: Durable::new(wal, &format!("{name}.joined"), false)?,
        })
    }

    pub(super) async fn store_joined(&self) -> io::Result<()> {
        if self.has_joined.load() {
            return Ok(());
        }
        self.store(self.has_joined.clone(), true).await
    }

    pub(super) async fn store_inherited_count(&self, count: i64) -> io::Result<()> {
        self.store(self.inherited_count.clone(), count).await
    }

    /// Stores the progress of the seeded replica `id`, or `None` when it is complete.
    pub(super) async fn store_seeded(
        &self,
        id: &Str,
        progress: Option<(i64, bool)>,
    ) -> io::Result<()> {
        let before = self.seeded.load();
        let others = before.iter().filter(|(other, _)| other != id);
        let mut after: Function<_, _> =
            others.map(|(other, progress)| (other, *progress)).collect();
        if let Some(progress) = progress {
            after.insert(id.clone(), progress);
        }
        self.store(self.seeded.clone(), after).await
    }

    async fn store<T: Data>(&self, mut variable: Durable<T>, value: T) -> io::Result<()> {
        let written = atomically(|section| variable.write(section, &(), value.clone())).await;
        written
            .map_err(|error| io::Error::other(format!("cannot store a replacement: {error:?}")))?;
        self.wal.sync().await
    }

    /// Makes the seeded replicas voters. Returns only if this replica fails.
    pub(super) async fn admit_seeded(
        &self,
        replica: &Replica<Backlog>,
        members: &[String],
    ) -> Result<(), BoxError> {
        while self.seeded.load().keys().next().is_some() {
            for (node, id) in (1..).zip(members) {
                match self.admit(replica, node, &id.as_str().into()).await {
                    Err(error @ (Error::TimedOut | Error::Invalid(_))) => {
                        tracing::warn!(
                            "the replacement of the replica {id} has not joined yet: {error}"
                        );
                    }
                    admitted => admitted?,
                }
            }
            host::sleep(RETRY_DELAY).await;
        }
        std::future::pending().await
    }

    async fn admit(&self, replica: &Replica<Backlog>, node: u64, id: &Str) -> crate::Result<()> {
        let Some((position, is_removed)) = self.seeded.load().get(id).copied() else {
            return Ok(());
        };

        // After a restart, a second removal would hit the replacement.
        if !is_removed {
            replica.remove(node).await?;
            self.store_seeded(id, Some((position, true)))
                .await
                .map_err(Error::failed)?;
        }

        let address = &replica.group.settings.addresses[&node.cast_signed()];
        replica.add_voter(node, address).await?;
        self.store_seeded(id, None).await.map_err(Error::failed)
    }
}
