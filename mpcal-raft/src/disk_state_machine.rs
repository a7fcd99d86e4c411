//! The trait for a state machine that owns its storage.

use std::fmt;
use std::io::{Read, Write};
use std::ops::Deref;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::state_machine::{Replicated, Sealed};

/// The result of an operation on the store of a [`DiskStateMachine`].
pub type StoreResult<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A deterministic state machine that keeps its state in a store of its own, such as an embedded database.
///
/// The state need not fit in memory, and a restart does not read it. Start a replica with
/// [`Replica::start_on_disk`](crate::Replica::start_on_disk). Every method may block. The crate's example `sqlite` is a
/// complete implementation.
///
/// With each batch, the store saves an opaque *record* of the log entries and their outputs. From the records, a
/// restarted replica knows which commands have taken effect and what they returned, so it applies none twice. It fails
/// with [`Error::DataLoss`](crate::Error::DataLoss) if the store belongs to another log, or has been rolled back further
/// than the log can repair.
///
/// Replicas compare the outputs of commands, but not their stores.
pub trait DiskStateMachine: Sized + Send + Sync + 'static {
    /// A request to change the state.
    type Command: Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command. Use a `Result` for commands that can be refused.
    type Output: Serialize + DeserializeOwned + Send + 'static;
    /// The settings with which the store is opened, such as its path. Each replica needs a separate store.
    type Context: Send + 'static;
    /// A view of the whole store, including its records, that later batches do not change.
    type Checkpoint;

    /// The version of the commands, outputs and checkpoints, like [`StateMachine::VERSION`](crate::StateMachine::VERSION).
    const VERSION: u32 = 0;
    /// The same as [`StateMachine::ORDERED_DIGESTS`](crate::StateMachine::ORDERED_DIGESTS), for outputs.
    const ORDERED_DIGESTS: bool = false;

    /// Opens the store, or creates an empty one. The replica drops the value when it stops.
    ///
    /// # Errors
    /// An error fails the replica's start.
    fn open(context: &Self::Context) -> StoreResult<Self>;

    /// Returns the records that [`apply`](Self::apply) has saved and not deleted, in any order.
    ///
    /// # Errors
    /// An error fails the replica's start.
    fn records(&self) -> StoreResult<Vec<Vec<u8>>>;

    /// [Runs](Batch::run) a batch of committed commands and saves its record, **in one atomic write**.
    ///
    /// The write need not be durable: a crash may undo the latest batches, back to the last [`sync`](Self::sync).
    ///
    /// # Errors
    /// An error stops the replica, and must leave the store without the batch. Return one for a local failure, such as
    /// a full disk. Put the refusal of a command, which every replica computes alike, in its output.
    fn apply(&mut self, batch: Batch<'_, Self>) -> StoreResult<()>;

    /// Makes the applied batches durable, so that the replica can discard their log entries. Commands wait meanwhile.
    ///
    /// # Errors
    /// After an error, the replica keeps its log and tries again.
    fn sync(&self) -> StoreResult<()>;

    /// Takes a checkpoint, for a backup or for a member that the log cannot bring up to date. Commands wait meanwhile,
    /// so leave the copying to [`write_checkpoint`](Self::write_checkpoint). A store has one checkpoint at a time.
    ///
    /// # Errors
    /// An error fails the backup, or makes the member ask again.
    fn checkpoint(&self) -> StoreResult<Self::Checkpoint>;

    /// Writes `checkpoint` to `sink`, while the replica applies further batches.
    ///
    /// # Errors
    /// An error has the same effect as one of `checkpoint`.
    fn write_checkpoint(checkpoint: Self::Checkpoint, sink: &mut dyn Write) -> StoreResult<()>;

    /// Replaces the closed store, if there is one, with the checkpoint in `source`, and makes the result durable.
    ///
    /// # Errors
    /// After an error or a crash, the replica calls this function again before it opens the store.
    fn restore(context: &Self::Context, source: &mut dyn Read) -> StoreResult<()>;

    /// Returns the oldest version that can apply `command`, like
    /// [`StateMachine::command_version`](crate::StateMachine::command_version).
    fn command_version(command: &Self::Command) -> u32 {
        let _ = command;
        Self::VERSION
    }
}

/// The user's function that executes one command.
pub(crate) type Executor<'e, D> = dyn FnMut(<D as DiskStateMachine>::Command) -> StoreResult<<D as DiskStateMachine>::Output>
    + 'e;
type Runner<'r, D> = dyn FnMut(&mut Executor<'_, D>) -> StoreResult<Vec<u8>> + 'r;

/// The commands of some consecutive log entries, without duplicates. There may be none.
pub struct Batch<'b, D: DiskStateMachine> {
    pub(crate) index: u64,
    pub(crate) oldest_needed: u64,
    pub(crate) runner: &'b mut Runner<'b, D>,
}

impl<D: DiskStateMachine> Batch<'_, D> {
    /// Returns the index of the batch's last log entry, which is the key of its record.
    ///
    /// Replicas divide the log into different batches, so the index must not affect a command.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Returns the key below which the store should delete its records.
    #[must_use]
    pub fn oldest_needed(&self) -> u64 {
        self.oldest_needed
    }

    /// Calls `execute` on each command in order, and returns the record to save together with their effects.
    ///
    /// # Errors
    /// Fails if `execute` fails or panics, or if a command cannot be read. Roll back and return the error.
    pub fn run(
        self,
        mut execute: impl FnMut(D::Command) -> StoreResult<D::Output>,
    ) -> StoreResult<Vec<u8>> {
        (self.runner)(&mut execute)
    }
}

impl<D: DiskStateMachine> fmt::Debug for Batch<'_, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch")
            .field("index", &self.index)
            .finish_non_exhaustive()
    }
}

/// The state of a [`Replica`](crate::Replica) of the [`DiskStateMachine`] `D`. It dereferences to `D`.
#[derive(Debug)]
pub struct OnDisk<D>(pub(crate) D);

impl<D> Deref for OnDisk<D> {
    type Target = D;

    fn deref(&self) -> &D {
        &self.0
    }
}

impl<D: DiskStateMachine> Sealed for OnDisk<D> {}

impl<D: DiskStateMachine> Replicated for OnDisk<D> {
    type Command = D::Command;
    type Output = D::Output;

    fn required_version(command: &D::Command) -> u32 {
        D::command_version(command)
    }
}
