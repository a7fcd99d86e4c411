//! A leader's access to the replicated log during one epoch.

use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

use super::command::{Action, Command};
use super::{LogGroup, LogStore};
use crate::host::{self, Access};
use crate::wal::compact::write_snapshot;
use crate::wal::files::with_path;
use crate::wal::record::FileHeader;
use crate::wal::{Wal, WalConfig, WalInner};

/// The largest part of a batch in one command. Raft's limit is 16 MiB.
const FRAGMENT_BYTES: usize = 4 << 20;

/// The part of a snapshot in one command. Each delays the batch that shares its fsync.
const UPLOAD_BYTES: u64 = 512 << 10;

/// The right to write to a replicated log, from a claim until the next.
pub(crate) struct Tenure {
    group: Arc<dyn LogGroup>,
    pub(super) store: Arc<LogStore>,
    pub(crate) epoch: u64,
    /// `true` once a command was refused or has an unknown outcome. No later command could rely on the log's end.
    is_lost: AtomicBool,
    lost: Notify,
}

fn deposed() -> io::Error {
    io::Error::other("another replica has taken over")
}

impl Tenure {
    /// Claims the epoch after `current`, for a program with the given `version`. Fails if another replica comes first.
    pub(crate) async fn claim(
        group: Arc<dyn LogGroup>,
        store: Arc<LogStore>,
        current: u64,
        version: u64,
    ) -> io::Result<Arc<Self>> {
        let tenure = Self {
            group,
            store,
            epoch: current + 1,
            is_lost: AtomicBool::new(false),
            lost: Notify::new(),
        };
        tenure.commit(Action::Claim { version }, &[]).await?;
        Ok(Arc::new(tenure))
    }

    /// Waits until the tenure is known to have ended.
    pub(crate) async fn ended(&self) {
        let lost = self.lost.notified();
        if self.is_lost.load(Ordering::SeqCst) {
            return;
        }
        tokio::select! {
            biased;
            () = lost => {}
            () = self.store.wait_until(|summary| summary.epoch != self.epoch) => {}
        }
    }

    /// Converts the group's answer, and ends the tenure unless that is `true`.
    fn conclude(&self, is_accepted: io::Result<bool>) -> io::Result<()> {
        if let Ok(true) = is_accepted {
            return Ok(());
        }
        self.is_lost.store(true, Ordering::SeqCst);
        self.lost.notify_waiters();
        Err(is_accepted.err().unwrap_or_else(deposed))
    }

    async fn commit(&self, action: Action, bytes: &[u8]) -> io::Result<()> {
        let epoch = self.epoch;
        let command = Command { epoch, action }.encode(bytes);
        self.conclude(self.group.propose(command).await)
    }

    /// Fails unless the epoch was still the latest at some time during this call.
    pub(crate) async fn confirm(&self) -> io::Result<()> {
        let caught_up = self.group.read_barrier().await;
        self.conclude(caught_up.map(|()| self.store.summary().epoch == self.epoch))
    }

    /// Fails unless this replica's files hold exactly what was committed. This blocks.
    pub(crate) fn verify_files(&self) -> io::Result<()> {
        self.store.checkpoint()?.write(&mut io::sink())
    }

    /// Records that all processes of the node have terminated.
    pub(crate) async fn finish(&self) -> io::Result<()> {
        self.commit(Action::Finish, &[]).await
    }

    /// Commits `bytes` at `offset` of the segment `number`. They are one batch, which ends at the position `last`.
    pub(super) async fn append(
        &self,
        number: u64,
        mut offset: u64,
        last: u64,
        bytes: &[u8],
    ) -> io::Result<()> {
        let end = offset + bytes.len() as u64;
        for fragment in bytes.chunks(FRAGMENT_BYTES) {
            let next = offset + fragment.len() as u64;
            let last = (next == end).then_some(last);
            self.commit(
                Action::Append {
                    number,
                    offset,
                    last,
                },
                fragment,
            )
            .await?;
            offset = next;
        }
        Ok(())
    }

    /// Makes the replicas install this leader's draft, a complete snapshot with the given `header`.
    pub(super) async fn upload(&self, header: FileHeader) -> io::Result<()> {
        let path = self.store.drafts(self.epoch).temporary_path();
        let mut draft = self
            .store
            .disk()
            .open(&path, Access::Read)
            .map_err(with_path(&path))?;

        let FileHeader { number, after, .. } = header;
        let mut offset = 0;
        let mut chunk = Vec::new();
        loop {
            chunk.clear();
            let read = draft.by_ref().take(UPLOAD_BYTES).read_to_end(&mut chunk);
            if read.map_err(with_path(&path))? == 0 {
                return self.commit(Action::Install { number, after }, &[]).await;
            }
            self.commit(Action::Upload { number, offset }, &chunk)
                .await?;
            offset += chunk.len() as u64;
        }
    }

    /// Replaces the replicated log with a snapshot of `log`, which has no writer. This blocks.
    pub(super) async fn replace(
        &self,
        log: &WalInner,
        number: u64,
        schema: u32,
    ) -> io::Result<FileHeader> {
        let header = FileHeader {
            schema,
            number,
            nonce: log.nonce,
            after: log.flushed(),
            until: log.flushed(),
            ..FileHeader::default()
        };

        let drafts = self.store.drafts(self.epoch);
        let written = write_snapshot(log, &drafts, header, &mut || true).await;
        let snapshot_length = written.map_err(with_path(&drafts.temporary_path()))?;
        self.upload(header).await?;
        drafts.remove(&drafts.temporary_path())?;
        Ok(FileHeader {
            snapshot_length,
            ..header
        })
    }

    /// Creates the replicated log, with the values, the identity and the positions of the ordinary log at `seed` if there is
    /// one. This blocks.
    pub(crate) async fn create_log(
        &self,
        seed: Option<&Path>,
        config: &WalConfig,
    ) -> io::Result<()> {
        let Some(path) = seed else {
            let empty = WalInner::new(Default::default(), host::unique()?, config.max_waiting);
            return self.replace(&empty, 0, config.schema).await.map(drop);
        };

        let seed = Wal::open(path, config)?;
        seed.set_paused(true);
        let replaced = self.replace(&seed.0, 0, config.schema).await;
        replaced.and(seed.close().await)
    }
}
