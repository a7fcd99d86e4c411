//! The Raft group of a replicated generated node, whose state machine is that node's write-ahead log.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::Replication;
use mpcal_runtime::deploy::replica::{
    Group, GroupChange, GroupConfig, GroupEnd, GroupMember, GroupStart, GroupView,
};
use mpcal_runtime::health::Problem;
use mpcal_runtime::host::Boxed;
use mpcal_runtime::wal::replicated::{Checkpoint, LogGroup, LogStore};
use serde_bytes::ByteBuf;

use super::{DEFAULT_GROUP, Node, Replica};
use crate::config::Config;
use crate::disk_state_machine::{Batch, DiskStateMachine, OnDisk, StoreResult};
use crate::error::Error;

/// The prefix of Raft's channels on the node's port. No variable has this name.
const CHANNEL: &str = "mpcal.raft";

/// The time after which a command fails, which ends the leader's run. A slow disk is no reason for a failover, and a leader
/// without a majority resigns much earlier.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the argument of the generated method `replicate`, with which a program can run the nodes that have `replicas` in
/// its cluster file. Requires the Cargo feature `replicas`.
///
/// # Examples
/// ```ignore
/// store::deployment().replicate(mpcal_raft::replication()).main()
/// ```
#[must_use]
pub fn replication() -> Replication {
    Replication::new(|config| Box::pin(async move { start(&config).await.map_err(end_of) }))
}

async fn start(settings: &GroupConfig) -> Result<Arc<dyn Group>, Error> {
    if settings.start == GroupStart::Recover {
        Node::recover_on_disk::<Store>(config(settings), DEFAULT_GROUP, settings.store.clone())
            .await?;
    }
    let replica = Replica::start_on_disk(config(settings), settings.store.clone()).await?;
    Ok(Arc::new(LogReplica(replica)))
}

fn config(settings: &GroupConfig) -> Config {
    let GroupConfig {
        id,
        directory,
        address,
        ..
    } = settings;
    let config = match settings.start {
        GroupStart::Found => Config::member(*id, directory, [(*id, address)]).assume_intact(),
        GroupStart::Join | GroupStart::Recover => Config::joining(*id, directory, address),
    };

    let mut config = config
        .channel(&settings.port, CHANNEL)
        .election_timeout(settings.election_timeout)
        .request_timeout(REQUEST_TIMEOUT);
    config.mailboxes = settings.mailboxes.clone();
    config.is_embedded = true;
    config
}

fn end_of(error: Error) -> GroupEnd {
    match error {
        Error::Removed => GroupEnd::Removed,
        Error::DataLoss(fault) | Error::Diverged(fault) => GroupEnd::DataLoss(fault),
        other => GroupEnd::Failed(other.to_string()),
    }
}

struct Store(Arc<LogStore>);

impl DiskStateMachine for Store {
    type Command = ByteBuf;
    type Output = bool;
    type Context = Arc<LogStore>;
    type Checkpoint = Checkpoint;

    fn open(store: &Arc<LogStore>) -> StoreResult<Self> {
        store.open()?;
        Ok(Self(store.clone()))
    }

    fn records(&self) -> StoreResult<Vec<Vec<u8>>> {
        Ok(self.0.records())
    }

    fn apply(&mut self, batch: Batch<'_, Self>) -> StoreResult<()> {
        let index = batch.index();
        let oldest_needed = batch.oldest_needed();
        let record = batch.run(|command| Ok(self.0.apply(&command)?))?;
        Ok(self.0.end_batch(index, record, oldest_needed)?)
    }

    fn sync(&self) -> StoreResult<()> {
        Ok(self.0.sync()?)
    }

    fn checkpoint(&self) -> StoreResult<Checkpoint> {
        Ok(self.0.checkpoint()?)
    }

    fn write_checkpoint(checkpoint: Checkpoint, sink: &mut dyn Write) -> StoreResult<()> {
        Ok(checkpoint.write(sink)?)
    }

    fn restore(store: &Arc<LogStore>, source: &mut dyn Read) -> StoreResult<()> {
        Ok(store.restore(source)?)
    }
}

struct LogReplica(Replica<OnDisk<Store>>);

impl LogGroup for LogReplica {
    fn propose(&self, command: Vec<u8>) -> Boxed<io::Result<bool>> {
        let replica = self.0.clone();
        Box::pin(async move {
            loop {
                match replica.propose(ByteBuf::from(command.clone())).await {
                    // The command has had no effect, and the refusal has already paused.
                    Err(Error::Overloaded) => {}
                    outcome => return outcome.map_err(io::Error::other),
                }
            }
        })
    }

    fn read_barrier(&self) -> Boxed<io::Result<()>> {
        let replica = self.0.clone();
        Box::pin(async move {
            replica
                .group
                .call(replica.requests.read_barrier())
                .await
                .map_err(io::Error::other)
        })
    }
}

impl Group for LogReplica {
    fn view(&self) -> GroupView {
        let status = self.0.status();
        let members = status.members.into_iter().map(|(id, member)| {
            let member = GroupMember {
                address: member.address,
                is_voter: member.is_voter,
            };
            (id, member)
        });
        GroupView {
            leader: status.leader,
            has_data: !self.0.group.storage.is_empty(),
            members: members.collect(),
        }
    }

    fn leader_changed(&self, known: Option<u64>) -> Boxed<()> {
        let replica = self.0.clone();
        Box::pin(async move {
            if replica.leader_changed(known).await.is_err() {
                std::future::pending().await
            }
        })
    }

    fn change(&self, change: GroupChange) -> Boxed<io::Result<()>> {
        let replica = self.0.clone();
        Box::pin(async move {
            let changed = match change {
                GroupChange::Add(id, address) => replica.add_learner(id, address).await,
                GroupChange::Promote(id) => replica.promote(id).await,
                GroupChange::Remove(id) => replica.remove(id).await,
                GroupChange::HandOver(id) => replica.transfer_leadership(id).await,
            };
            changed.map_err(io::Error::other)
        })
    }

    fn suspect_leader(&self) -> Boxed<()> {
        let node = self.0.node.clone();
        Box::pin(async move {
            if let Some(route) = node
                .transport()
                .await
                .and_then(|it| it.route(DEFAULT_GROUP))
            {
                route.timer.hasten();
            }
        })
    }

    fn problems(&self) -> Vec<Problem> {
        self.0.group.wal.problems()
    }

    fn stopped(&self) -> Boxed<GroupEnd> {
        let group = self.0.group.clone();
        Box::pin(async move { end_of(group.stopped().await) })
    }

    fn shut_down(&self) -> Boxed<io::Result<()>> {
        let node = self.0.node.clone();
        Box::pin(async move { node.shutdown().await.map_err(io::Error::other) })
    }

    fn abort(&self) {
        self.0.group.stop(&Error::ShutDown);
    }
}
