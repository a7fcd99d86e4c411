//! The backend of a [`DiskStateMachine`].
//!
//! A snapshot syncs the store, and holds only the ledger and a checksum of the log up to its index. The store is usually
//! ahead of it. After a restart, the entries in between are interpreted again, but their outputs come from the store's
//! records. That restores the ledger exactly, and executes no command twice.
//!
//! An export is a snapshot followed by a checkpoint from any later time. Its receiver restores the store, and then
//! continues as after a restart.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use mpcal_runtime::value::Seq;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::backend::{Backend, ExportJob, SaveJob, SaveOutcome};
use super::interpreter::{Interpreter, catch_panic, execute};
use crate::audit::Audit;
use crate::codec::{self, EncodedOutput};
use crate::digest::Digest;
use crate::disk_state_machine::{Batch, DiskStateMachine, Executor, OnDisk};
use crate::error::{Error, Result};
use crate::group::Group;
use crate::ledger::Ledger;
use crate::model::{Entry, NOBODY};
use crate::pool::in_place;
use crate::snapshots::{Header, Kind};
use crate::state_lock::{StateLock, WaitingReaders};

/// The trace of one log entry in the store. The record of a batch is a list of these.
#[derive(Serialize, Deserialize)]
struct EntryRecord {
    index: i64,
    /// The checksum of the log up to this entry.
    checksum: u64,
    /// The idempotency key and the output of each command that was executed.
    outputs: Vec<(Option<u128>, EncodedOutput)>,
    /// The digest of each of those commands for which the ledger has one, by key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    digests: BTreeMap<u128, u64>,
}

/// The part of a snapshot that follows the ledger.
#[derive(Serialize, Deserialize)]
struct Manifest {
    checksum: u64,
    /// `true` if the rest of the file is a checkpoint.
    has_checkpoint: bool,
}

pub(crate) struct DiskBackend<D: DiskStateMachine> {
    pub state: Arc<StateLock<OnDisk<D>>>,
    context: D::Context,
    /// The checksum of the log up to the interpreter's index.
    checksum: u64,
    /// The entries by which the store is ahead of the interpreter.
    ahead: VecDeque<EntryRecord>,
}

impl<D: DiskStateMachine> DiskBackend<D> {
    const HEADER: Header = Header {
        kind: Kind::Disk,
        version: D::VERSION,
    };

    pub(crate) fn new(context: D::Context) -> Self {
        Self {
            state: StateLock::closed(),
            context,
            checksum: 0,
            ahead: VecDeque::new(),
        }
    }

    /// Opens the store, and checks that it continues the snapshot at `index`.
    fn open_store(&mut self, group: &Group, index: i64) -> Result<()> {
        let store = D::open(&self.context).map_err(|error| failure("open", error))?;
        let mut records = read_records(group, &store)?;
        let last_index = records.last_key_value().map_or(0, |(last, _)| *last);

        if last_index < index {
            let problem = format!(
                "was rolled back or deleted: it ends at log entry {last_index}, but had synced entry {index} (check its path first)"
            );
            return Err(data_loss(group, &problem));
        }
        if index == 0 && last_index > 0 && group.storage.identity.load().server == NOBODY {
            if group.storage.was_erased.load() {
                return Err(Error::Invalid(format!(
                    "the group `{}` was deleted, but its store still has data: delete the store too",
                    group.name
                )));
            }
            return Err(data_loss(group, "has data, but its log is missing"));
        }
        if let Some(missing) = (index.max(1)..=last_index).find(|at| !records.contains_key(at)) {
            return Err(data_loss(
                group,
                &format!("lacks the record of log entry {missing}"),
            ));
        }
        if records
            .get(&index)
            .is_some_and(|record| record.checksum != self.checksum)
        {
            return Err(foreign(group, index));
        }

        self.ahead = records.split_off(&(index + 1)).into_values().collect();
        self.state.replace(Some(OnDisk(store)));
        Ok(())
    }

    /// Interprets an `entry` that the store has already applied.
    fn recall(
        &mut self,
        group: &Group,
        interpreter: &mut Interpreter,
        entry: &Entry,
        record: EntryRecord,
    ) -> Result<()> {
        // Skipping another entry than the one that the store has applied would lose its commands.
        self.checksum = extend_checksum(self.checksum, entry);
        if self.checksum != record.checksum {
            return Err(foreign(group, record.index));
        }

        let mut outputs = record.outputs.into_iter();
        interpreter.apply(entry, &mut |_| {
            let (_, output) = outputs.next().ok_or_else(|| foreign(group, record.index))?;
            Ok((output, Digest::default()))
        })?;

        // This run has not computed the outputs, so it has no digests to compare.
        interpreter.audit = Audit::new(D::VERSION, 0);
        Ok(())
    }

    /// Passes `entries` to the store as one batch.
    fn apply_batch(
        store: &mut D,
        group: &Group,
        interpreter: &mut Interpreter,
        checksum: &mut u64,
        entries: &[&Entry],
    ) -> Result<()> {
        let index = interpreter.index + entries.len() as i64;
        let mut outcome = None;
        let batch = Batch {
            index: index.cast_unsigned(),
            oldest_needed: group
                .snapshots
                .durable_index
                .load(Ordering::Relaxed)
                .cast_unsigned(),
            runner: &mut |executor: &mut Executor<'_, D>| {
                let record = Self::run_entries(interpreter, checksum, entries, executor);
                outcome = Some(record.as_ref().map(Vec::len).map_err(Error::clone));
                Ok(record?)
            },
        };
        let stored = catch_panic(index, || {
            store.apply(batch).map_err(|error| failure("apply", error))
        });

        // The batch's error counts even if the store has ignored it.
        let record_bytes = outcome.transpose()?;
        stored?;
        let record_bytes =
            record_bytes.ok_or_else(|| failure("apply", "it did not call `Batch::run`"))?;

        // A restart reads all records since the snapshot, so large outputs bring the next one forward.
        group.snapshots.add_unsaved(record_bytes as i64);
        Ok(())
    }

    /// Executes the commands of `entries`, and returns their record.
    fn run_entries(
        interpreter: &mut Interpreter,
        checksum: &mut u64,
        entries: &[&Entry],
        executor: &mut Executor<'_, D>,
    ) -> Result<Vec<u8>> {
        let mut apply = |command| executor(command).map_err(|error| failure("apply", error));
        let mut records = Vec::with_capacity(entries.len());

        for entry in entries {
            let index = interpreter.index + 1;
            let mut outputs = Vec::new();
            interpreter.apply(entry, &mut |(key, command)| {
                let (output, digest) = execute(index, command, D::ORDERED_DIGESTS, &mut apply)?;
                outputs.push((*key, output.clone()));
                Ok((output, digest))
            })?;

            let keys = outputs.iter().filter_map(|(key, _)| *key);
            let digests = keys
                .filter_map(|key| Some((key, interpreter.ledger.digest_for(key)?)))
                .collect();

            *checksum = extend_checksum(*checksum, entry);
            records.push(EntryRecord {
                index,
                checksum: *checksum,
                outputs,
                digests,
            });
        }
        Ok(codec::encode(&records).map_err(Error::failed)?.into_vec())
    }

    /// Writes the snapshot at `index` for a store that is durable up to there. Returns the size of the file.
    fn write(
        group: &Group,
        header: Header,
        ledger: &Ledger,
        index: i64,
        checksum: u64,
    ) -> Result<u64> {
        let manifest = Manifest {
            checksum,
            has_checkpoint: false,
        };
        let draft = group.draft(header, ledger, |sink| codec::write(sink, &manifest))?;
        draft.publish(index)
    }
}

impl<D: DiskStateMachine> Backend for DiskBackend<D> {
    fn header(&self) -> Header {
        Self::HEADER
    }

    fn readers(&self) -> Arc<WaitingReaders> {
        self.state.readers.clone()
    }

    fn load(&mut self, group: &Group, index: i64) -> Result<(Ledger, u64)> {
        if index == 0 {
            self.open_store(group, index)?;
            return Ok((Ledger::default(), 0));
        }

        let (ledger, mut body) = group.files().read(index, Self::HEADER)?;
        let manifest: Manifest = body.decode()?;
        self.checksum = manifest.checksum;
        self.state.replace(None);
        if !manifest.has_checkpoint {
            self.open_store(group, index)?;
            return Ok((ledger, body.file_bytes));
        }

        // Raising the version here would keep the program from being rolled back during an upgrade.
        let header = body.header;
        D::restore(&self.context, &mut body.into_rest()?)
            .map_err(|error| failure("restore", error))?;
        self.open_store(group, index)?;

        // The file keeps its checkpoint until here, so that an interrupted restore is repeated.
        let file_bytes = Self::write(group, header, &ledger, index, self.checksum)?;
        Ok((ledger, file_bytes))
    }

    fn apply(
        &mut self,
        group: &Group,
        interpreter: &mut Interpreter,
        entries: &Seq<Entry>,
    ) -> Result<()> {
        let mut new_entries = Vec::new();
        for entry in entries.iter() {
            match self.ahead.pop_front() {
                Some(record) => self
                    .recall(group, interpreter, entry, record)
                    .inspect_err(|error| group.stop(error))?,
                None => new_entries.push(entry),
            }
        }
        if new_entries.is_empty() {
            return Ok(());
        }

        self.state.write(|OnDisk(store)| {
            Self::apply_batch(store, group, interpreter, &mut self.checksum, &new_entries)
                .inspect_err(|error| group.stop(error))
        })
    }

    fn skip_applied(&mut self, interpreter: &mut Interpreter) {
        for record in self.ahead.drain(..) {
            interpreter.index = record.index;
            self.checksum = record.checksum;
            for (key, output) in record.outputs {
                if let Some(key) = key {
                    let digest = record.digests.get(&key).copied();
                    interpreter.ledger.remember(key, digest, output);
                }
            }
        }
    }

    fn capture(&mut self, _: &Group, interpreter: &Interpreter, _: bool) -> Result<SaveJob> {
        let index = interpreter.index;
        let checksum = self.checksum;
        let ledger = interpreter.ledger.clone();
        let store = self.state.read_blocking()?;
        store.sync().map_err(|error| failure("sync", error))?;

        Ok(SaveJob {
            is_long: false,
            write: Box::new(move |group, _| {
                let file_bytes = Self::write(group, Self::HEADER, &ledger, index, checksum)?;
                Ok(SaveOutcome {
                    file_bytes,
                    digest: None,
                })
            }),
        })
    }

    fn exporter(&self) -> Option<ExportJob> {
        let state = self.state.clone();
        Some(Box::new(move |group, index| {
            let (ledger, mut body) = group.files().read(index, Self::HEADER)?;
            let manifest = Manifest {
                has_checkpoint: true,
                ..body.decode()?
            };
            let checkpoint = state.read_blocking()?.checkpoint();
            let checkpoint = checkpoint.map_err(|error| failure("checkpoint", error))?;

            let draft = group.draft(Self::HEADER, &ledger, |sink| {
                codec::write(sink, &manifest)?;
                D::write_checkpoint(checkpoint, sink).map_err(io::Error::other)
            })?;
            draft.publish_export(index)
        }))
    }
}

impl<D: DiskStateMachine> Drop for DiskBackend<D> {
    fn drop(&mut self) {
        // The program may open the store again while it still has handles to the stopped replica.
        in_place::run(|| self.state.replace(None));
    }
}

fn read_records(
    group: &Group,
    store: &impl DiskStateMachine,
) -> Result<BTreeMap<i64, EntryRecord>> {
    let mut records = BTreeMap::new();
    for bytes in store.records().map_err(|error| failure("records", error))? {
        let batch: Vec<EntryRecord> =
            codec::decode_own(&bytes).map_err(|_| data_loss(group, "has a damaged record"))?;
        records.extend(batch.into_iter().map(|record| (record.index, record)));
    }
    Ok(records)
}

/// Returns the checksum of a log after `entry` is appended. Cluster ids and the tokens of proposals are random, so
/// separate logs differ even if their commands are equal.
fn extend_checksum(previous: u64, entry: &Entry) -> u64 {
    let mut checksum = xxh3_64_with_seed(&entry.term.to_le_bytes(), previous);
    for configuration in entry.change.iter() {
        checksum = xxh3_64_with_seed(&configuration.cluster.to_le_bytes(), checksum);
    }
    for payload in entry.request.command.payloads.iter() {
        checksum = xxh3_64_with_seed(payload, checksum);
    }
    checksum
}

fn failure(method: &str, cause: impl Display) -> Error {
    Error::Failed(format!("`DiskStateMachine::{method}` has failed: {cause}"))
}

fn foreign(group: &Group, index: i64) -> Error {
    let directory = group.settings.directory.display();
    data_loss(
        group,
        &format!("has applied another log than the one in {directory}, as of entry {index}"),
    )
}

fn data_loss(group: &Group, problem: &str) -> Error {
    Error::DataLoss(format!("the store of the group `{}` {problem}", group.name))
}
