//! openraft's log storage on raft-log. An append returns at once, and raft-log's thread reports the shared fsync.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::type_config::alias::{EntryOf, LogIdOf, PayloadOf, VoteOf};
use openraft::{Entry, EntryPayload, LogIdOptionExt, LogState, RaftLogReader};
use parking_lot::RwLock;
use raft_log::RaftLog;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::codeq::{Decode, Encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use crate::{Put, Types};

/// A value that is stored as its length and its postcard encoding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stored<T>(T);

impl<T: Serialize> Encode for Stored<T> {
    fn encode<W: io::Write>(&self, mut writer: W) -> io::Result<usize> {
        let bytes =
            postcard::to_extend(&self.0, Vec::with_capacity(256)).map_err(io::Error::other)?;
        let length = (bytes.len() as u32).to_be_bytes();
        writer.write_all(&length)?;
        writer.write_all(&bytes)?;
        Ok(length.len() + bytes.len())
    }
}

impl<T: DeserializeOwned> Decode for Stored<T> {
    fn decode<R: io::Read>(mut reader: R) -> io::Result<Self> {
        let mut length = [0; 4];
        reader.read_exact(&mut length)?;
        let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
        reader.read_exact(&mut bytes)?;
        postcard::from_bytes(&bytes)
            .map(Self)
            .map_err(io::Error::other)
    }
}

enum FlushWaiter {
    Append(IOFlushed<Types>),
    Vote(oneshot::Sender<io::Result<()>>),
}

impl raft_log::Callback for FlushWaiter {
    fn send(self, result: io::Result<()>) {
        match self {
            Self::Append(callback) => callback.io_completed(result),
            Self::Vote(sender) => drop(sender.send(result)),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Records;

impl raft_log::Types for Records {
    type LogId = Stored<LogIdOf<Types>>;
    type LogPayload = Stored<PayloadOf<Types>>;
    type Vote = Stored<VoteOf<Types>>;
    type Callback = FlushWaiter;
    type UserData = ();

    fn log_index(id: &Self::LogId) -> u64 {
        id.0.index
    }

    fn payload_size(payload: &Self::LogPayload) -> u64 {
        match &payload.0 {
            EntryPayload::Normal(Put(key, value)) => (key.len() + value.len()) as u64,
            _ => 0,
        }
    }
}

#[derive(Clone)]
pub(crate) struct Log(Arc<RwLock<RaftLog<Records>>>);

impl Log {
    pub(crate) fn open(directory: &Path, commit_window: Duration) -> io::Result<Self> {
        std::fs::create_dir_all(directory)?;
        let mut config = raft_log::Config::new(directory.display());
        config.wal.flush_batch_wait = Some(commit_window);
        Ok(Self(Arc::new(RwLock::new(RaftLog::open(Arc::new(
            config,
        ))?))))
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        let start = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index + 1,
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(index) => index + 1,
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };

        let log = self.0.read();
        log.read(start, end)
            .map(|record| record.map(|(Stored(log_id), Stored(payload))| Entry { log_id, payload }))
            .collect()
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.read().log_state().vote().map(|vote| vote.0))
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let log = self.0.read();
        Ok(LogState {
            last_purged_log_id: log.log_state().purged().map(|id| id.0),
            last_log_id: log.log_state().last().map(|id| id.0),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        let (sender, flushed) = oneshot::channel();
        self.0.write().save_vote(Stored(*vote))?;
        self.0
            .write()
            .flush(true, Some(FlushWaiter::Vote(sender)))?;
        flushed.await.map_err(io::Error::other)?
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + Send,
    {
        let mut log = self.0.write();
        log.append(
            entries
                .into_iter()
                .map(|entry| (Stored(entry.log_id), Stored(entry.payload))),
        )?;
        log.flush(true, Some(FlushWaiter::Append(callback)))
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.0.write().truncate(last.next_index()).map(drop)
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        self.0.write().purge(Stored(last)).map(drop)
    }
}
