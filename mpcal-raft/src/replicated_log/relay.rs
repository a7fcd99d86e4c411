//! The task that connects one replica's outbox and read position to the Raft group of a replicated log.

mod delivery;

use std::collections::VecDeque;
use std::future::Future;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::deploy::wiring::LogReader;
use mpcal_runtime::host;
use mpcal_runtime::resource::{InputSender, OutputReceiver};
use mpcal_runtime::value::{Seq, Value};
use mpcal_runtime::wal::Wal;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::agreement::Notice;
use super::backlog::{Backlog, Cursor, Fragment, Report};
use super::entry::EntryTypes;
use super::replacement::{ReplacementNotes, UNKNOWN_COUNT};
use crate::{Config, Error, Node, Replica};

/// The time for which a new read position waits for an append to travel with, and the pause after a refused append.
const REPORT_DELAY: Duration = Duration::from_millis(100);

/// The time between two warnings about a replica that lags.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// The size at which a report takes no further entries.
const REPORT_BYTES: usize = 1 << 20;

/// The size of the largest entry that travels whole. A larger one travels in fragments of [`REPORT_BYTES`].
const MAX_WHOLE_BYTES: usize = 8 << 20;

type Result<T = ()> = std::result::Result<T, BoxError>;

/// The progress of the group, as one replica knows it.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Acknowledgement {
    /// The number of this replica's appends that are committed.
    pub committed: i64,
    pub read_by_all: i64,
    /// The number of committed entries of all replicas.
    pub end: i64,
}

pub(super) struct Relay {
    pub name: String,
    pub id: String,
    pub members: Arc<[String]>,
    pub capacity: usize,
    /// The cursor in the node's write-ahead log when the node started. Once the replica has joined its group, it
    /// also counts the appends of the replica's predecessors.
    pub recovered: Cursor,
    pub notes: ReplacementNotes,
    /// `true` if the node's write-ahead log may replace a lost one.
    pub may_follow_loss: bool,
    pub reader: LogReader,
    pub types: EntryTypes,
    /// The reason why the replica does not read on, for the node's status.
    pub obstacle: Arc<Mutex<Option<String>>>,
    pub flushed_appends: OutputReceiver<Value>,
    pub flushed_reads: OutputReceiver<i64>,
    pub deliveries: InputSender<(bool, Value)>,
    pub acknowledge: watch::Sender<Acknowledgement>,
    /// The function that adds the Raft server's log to the node's backups.
    pub offer_to_backups: Box<dyn Fn(&Wal) + Send + Sync>,
}

impl Relay {
    /// Runs the replica until it fails. `outbox` holds the appends from before the node's start.
    pub(super) fn run(mut self, config: Config, outbox: Seq<Value>) -> host::Boxed<Result> {
        Box::pin(async move {
            let ended = self.serve(config, outbox).await;
            ended.map_err(|error| {
                // The error's usual remedy is for a program that manages its members itself.
                let reason = if let Some(Error::DataLoss(loss)) = error.downcast_ref() {
                    format!("{loss}: move the node's files aside, and replace the replica with `mpcal_raft::LogSeed`")
                } else {
                    error.to_string()
                };
                format!("the replicated log `{}` has failed: {reason}", self.name).into()
            })
        })
    }

    async fn serve(&mut self, config: Config, outbox: Seq<Value>) -> Result {
        let replica = self.join(config).await?;
        (self.offer_to_backups)(&replica.group.wal);
        self.recovered.appended += self.notes.inherited_count.load();

        let committed = self.recovered.appended - outbox.len() as i64;
        self.retry(|| replica.read(|backlog| self.check(backlog, committed)))
            .await??;
        self.notes.store_joined().await?;

        // This replica's position protects the entries that a seeded replica needs, until that has one of its own.
        let seeded = self.notes.seeded.load();
        for id in self.members.iter() {
            if let Some(&(read, _)) = seeded.get(&id.as_str().into()) {
                let report = self.empty_report(id, Cursor { appended: 0, read });
                self.retry(|| replica.propose(report.clone())).await?;
                self.notify(&replica, id, Notice::Seeded).await?;
            }
        }

        let profile = self.profile();
        self.announce(&replica, profile).await?;

        let (position, positions) = watch::channel(self.recovered.read);
        let follow_reads = async {
            loop {
                position.send_replace(self.flushed_reads.receive().await);
            }
        };

        tokio::select! {
            biased;
            failed = follow_reads => failed,
            failed = self.observe(&replica) => failed,
            failed = self.report(&replica, outbox, positions.clone()) => failed,
            failed = self.deliver(&replica, positions) => failed,
            failed = self.keep_announced(&replica, profile) => failed,
            failed = self.warn_of_stragglers(&replica) => failed,
            failed = self.warn_of_discards(&replica) => failed,
            failed = self.notes.admit_seeded(&replica, &self.members) => failed,
        }
    }

    /// Starts the Raft server. The replacement of a lost replica also waits until its donor has admitted it.
    async fn join(&self, mut config: Config) -> Result<Replica<Backlog>> {
        // The replica may have joined its group with the lost log.
        if self.may_follow_loss {
            self.notes.store_joined().await?;
        }

        // Otherwise the node has established that its own log is not lost, so that log can vouch for the Raft server's.
        // A log of release 0.1.5 lacks the note, but may have a read position.
        if !self.notes.has_joined.load() && self.recovered.read == 0 {
            config = config.assume_intact();
        }
        if self.notes.inherited_count.load() != UNKNOWN_COUNT {
            return Ok(Replica::start(config).await?);
        }

        let node = Node::start(config).await?;
        node.expect_readmission("default").await?;
        let replica = node.replica::<Backlog>("default").await?;

        // The predecessor's reports precede its removal in the log, so its cursor is final.
        let known = self
            .retry(|| replica.read(|backlog| backlog.cursor(&self.id)))
            .await?;
        if known.read > self.recovered.read {
            return Err("the donor had read fewer entries than the lost replica: let it catch up, and write a new seed".into());
        }
        self.notes.store_inherited_count(known.appended).await?;
        Ok(replica)
    }

    fn empty_report(&self, replica: &str, cursor: Cursor) -> Report {
        Report {
            replica: replica.to_owned(),
            members: self.members.clone(),
            capacity: self.capacity,
            cursor,
            entries: Vec::new(),
            fragment: None,
            notice: None,
        }
    }

    /// Fails unless the group and the node's write-ahead log have the same history. Otherwise the group would take new
    /// appends for duplicates. `committed` is the number of appends that have left the outbox.
    fn check(&self, backlog: &Backlog, committed: i64) -> Result {
        let stored: Vec<_> = backlog.cursors.keys().cloned().collect();
        let is_same =
            stored.len() == self.members.len() && stored.iter().all(|id| self.members.contains(id));
        if !stored.is_empty() && !is_same {
            return Err(format!(
                "its replicas are {}, and cannot change to {}",
                stored.join(", "),
                self.members.join(", ")
            )
            .into());
        }

        let known = backlog.cursor(&self.id);
        if known.appended > self.recovered.appended || known.read > self.recovered.read {
            return Err(
                "the node's write-ahead log was deleted or replaced by an older copy: restore the latest one".into(),
            );
        }
        if known.appended < committed || backlog.end() < self.recovered.read {
            return Err(
                "its directories were deleted or replaced by older copies: restore the latest ones"
                    .into(),
            );
        }
        Ok(())
    }

    /// Proposes the appends and the read position, one report at a time.
    async fn report(
        &self,
        replica: &Replica<Backlog>,
        outbox: Seq<Value>,
        mut positions: watch::Receiver<i64>,
    ) -> Result {
        self.wait_for_epoch(replica).await?;

        let mut report = self.empty_report(&self.id, self.recovered);
        report.cursor.appended -= outbox.len() as i64;
        let mut waiting: VecDeque<_> = outbox
            .iter()
            .map(|value| self.types.recovered(value.clone()))
            .collect();
        // An entry that follows those of `report`, and needs fragments.
        let mut large = None;

        loop {
            let mut byte_count: usize = report.entries.iter().map(|entry| entry.len()).sum();
            while byte_count < REPORT_BYTES && large.is_none() {
                let Some(entry) = waiting
                    .pop_front()
                    .or_else(|| Some(self.types.appended(self.flushed_appends.try_receive()?)))
                else {
                    break;
                };
                let entry = entry.encode()?;
                if entry.len() > MAX_WHOLE_BYTES {
                    large = Some(entry);
                } else {
                    byte_count += entry.len();
                    report.entries.push(entry);
                }
            }
            report.cursor.read = *positions.borrow_and_update();

            let committed = self.retry(|| replica.propose(report.clone())).await?;

            // After a restart, the outbox may repeat more committed appends than one report holds, so the group's count
            // can be beyond this report. The surplus is still waiting: the cursor must not skip it, or it would get new
            // numbers and be appended twice. `check` has ruled out a count below the cursor. Only counted entries are
            // dropped, and those that a full backlog has refused are proposed again.
            let accepted =
                (committed - report.cursor.appended).clamp(0, report.entries.len() as i64);
            report.entries.drain(..accepted as usize);
            report.cursor.appended += accepted;

            if !report.entries.is_empty() {
                host::sleep(REPORT_DELAY).await;
            } else if let Some(entry) = large.take() {
                self.report_fragments(replica, report.clone(), &entry, &positions)
                    .await?;
                report.cursor.appended += 1;
            } else if waiting.is_empty() {
                let has_read = async {
                    let _ = positions.changed().await;
                    host::sleep(REPORT_DELAY).await;
                };
                tokio::select! {
                    biased;
                    value = self.flushed_appends.receive() => waiting.push_back(self.types.appended(value)),
                    () = has_read => {}
                }
            }
        }
    }

    /// Proposes `entry` in fragments until it is committed. It follows the cursor of `report`, which has no entries.
    async fn report_fragments(
        &self,
        replica: &Replica<Backlog>,
        mut report: Report,
        entry: &[u8],
        positions: &watch::Receiver<i64>,
    ) -> Result {
        let checksum = xxhash_rust::xxh3::xxh3_64(entry);
        let mut previous_offset = None;
        loop {
            // The group may have some fragments from before a restart. It takes none while its backlog is full.
            let offset = replica.read_stale(|backlog| backlog.next_offset(&self.id, checksum))?;
            if previous_offset.replace(offset) == Some(offset) {
                host::sleep(REPORT_DELAY).await;
            }

            let end = entry.len().min(offset + REPORT_BYTES);
            report.fragment = Some(Fragment {
                checksum,
                offset,
                is_last: end == entry.len(),
                bytes: entry[offset..end].to_vec().into(),
            });
            report.cursor.read = *positions.borrow();

            let committed = self.retry(|| replica.propose(report.clone())).await?;
            if committed > report.cursor.appended {
                return Ok(());
            }
        }
    }

    /// Publishes the group's progress.
    async fn observe(&self, replica: &Replica<Backlog>) -> Result {
        let inherited_count = self.notes.inherited_count.load();
        let publish = |backlog: &Backlog| {
            self.acknowledge.send_replace(Acknowledgement {
                committed: backlog.cursor(&self.id).appended - inherited_count,
                read_by_all: backlog.read_by_all(),
                end: backlog.end(),
            });
            None
        };
        Ok(replica.wait_for(publish).await?)
    }

    /// Warns while the backlog is near its limit, which the model does not have.
    async fn warn_of_stragglers(&self, replica: &Replica<Backlog>) -> Result {
        loop {
            let straggler = |backlog: &Backlog| backlog.straggler(self.capacity).map(str::to_owned);
            let id = replica.wait_for(straggler).await?;
            tracing::warn!(
                log = self.name,
                "the replica {id} is far behind: when the log is full, it drops that replica or, if a majority \
                 lags, blocks appends; let the replica read, or raise `capacity`"
            );

            host::sleep(WARNING_INTERVAL).await;
        }
    }

    /// Warns whenever the full backlog abandons a replica, which may be down and unable to report that itself.
    async fn warn_of_discards(&self, replica: &Replica<Backlog>) -> Result {
        let mut reported = Vec::new();
        loop {
            let change =
                |backlog: &Backlog| Some(backlog.abandoned()).filter(|ids| *ids != reported);
            let abandoned = replica.wait_for(change).await?;

            for id in abandoned.iter().filter(|id| !reported.contains(*id)) {
                let message = format!(
                    "the replicated log `{}` was full, and has discarded entries that the replica {id} had not read: \
                     raise `capacity`, and replace the replica with `mpcal_raft::LogSeed` if it stops",
                    self.name
                );
                tracing::warn!("{message}");
                if !tracing::dispatcher::has_been_set() {
                    let _ = writeln!(io::stderr(), "{message}");
                }
            }
            reported = abandoned;
        }
    }

    /// Repeats an idempotent call until it does not time out.
    async fn retry<T, F: Future<Output = crate::Result<T>>>(
        &self,
        call: impl Fn() -> F,
    ) -> Result<T> {
        loop {
            match call().await {
                Err(Error::TimedOut) => {
                    tracing::warn!(
                        log = self.name,
                        "waiting for a majority of the replicas; one that has terminated and exited does not count"
                    )
                }
                outcome => return Ok(outcome?),
            }
        }
    }
}
