//! openraft's state machine: a map in memory, whose snapshots are written to disk in the background.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use openraft::{EntryPayload, RaftSnapshotBuilder, SnapshotMeta, StoredMembership};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::{Put, Types};

pub(crate) type Snapshot = SnapshotOf<Types, Vec<u8>>;

#[derive(Default, Serialize, Deserialize)]
struct State {
    applied: Option<LogIdOf<Types>>,
    membership: StoredMembershipOf<Types>,
    values: BTreeMap<String, String>,
    write_count: u64,
}

impl State {
    fn snapshot(&self) -> io::Result<Snapshot> {
        Ok(Snapshot {
            meta: SnapshotMeta {
                last_log_id: self.applied,
                last_membership: self.membership.clone(),
            },
            snapshot: postcard::to_stdvec(self).map_err(io::Error::other)?,
        })
    }
}

#[derive(Clone)]
pub(crate) struct Machine {
    directory: PathBuf,
    state: Arc<Mutex<State>>,
    snapshot: Arc<Mutex<Option<Snapshot>>>,
}

impl Machine {
    pub(crate) fn new(directory: &Path) -> Self {
        Self {
            directory: directory.to_owned(),
            state: Arc::default(),
            snapshot: Arc::default(),
        }
    }

    pub(crate) fn write_count(&self) -> u64 {
        self.state.lock().write_count
    }

    async fn save(&self, snapshot: Snapshot) -> io::Result<()> {
        let machine = self.clone();
        let job = move || -> io::Result<()> {
            let mut current = machine.snapshot.lock();
            let temporary = machine.directory.join("snapshot.new");
            let mut file = File::create(&temporary)?;
            file.write_all(&snapshot.snapshot)?;
            file.sync_all()?;

            fs::rename(temporary, machine.directory.join("snapshot"))?;
            File::open(&machine.directory)?.sync_all()?;
            *current = Some(snapshot);
            Ok(())
        };
        tokio::task::spawn_blocking(job).await?
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let snapshot = self.state.lock().snapshot()?;
        self.save(snapshot.clone()).await?;
        Ok(snapshot)
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Vec<u8>;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let state = self.state.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut state = self.state.lock();
            state.applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(Put(key, value)) => {
                    state.values.insert(key, value);
                    state.write_count += 1;
                }
                EntryPayload::Membership(membership) => {
                    state.membership = StoredMembership::new(state.applied, membership);
                }
            }

            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        snapshot: Vec<u8>,
    ) -> io::Result<()> {
        *self.state.lock() = postcard::from_bytes(&snapshot).map_err(io::Error::other)?;
        self.save(Snapshot {
            meta: meta.clone(),
            snapshot,
        })
        .await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.snapshot.lock().clone())
    }
}
