//! Stopping and deleting one group of a running node.
//!
//! A node that returns to a group is a new voter: a deletion erases its disk identity together with its vote and log. A
//! tombstone keeps the node from founding a second group.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::InputSender;
use tokio::task::JoinSet;

use super::{Node, RunningNode, check_name};
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::{self, MOVE_LEADER, NOBODY, Order};
use crate::parts::handover;
use crate::parts::roll_call::RollCall;
use crate::storage::{self, Storage};

/// The longest wait for a successor, unless the election timeout is shorter.
const MAX_HANDOVER_TIME: Duration = Duration::from_secs(2);

/// A group that the node has started. Its replica may have stopped since.
pub(super) struct StartedGroup {
    pub group: Arc<Group>,
    pub orders: InputSender<Order>,
    pub roll_call: RollCall,
    pub tasks: JoinSet<()>,
}

impl Node {
    /// Stops this node's replica of the group `name` with [`Error::Stopped`], and keeps its data. A leader hands over
    /// first, as in [`shutdown`](Self::shutdown). The node remains a member, and can start the replica again.
    ///
    /// Does nothing if the replica is not running.
    ///
    /// # Errors
    /// Fails if the node has been shut down, or if the write-ahead log has failed.
    pub async fn stop_group(&self, name: &str) -> Result<()> {
        let mut running = self.running.lock().await;
        let running = running.as_mut().ok_or(Error::ShutDown)?;

        if let Some(started) = running.groups.get(name) {
            running.hand_over(vec![started]).await;
            started.group.stop(&Error::Stopped);
        }
        running.release(name).await
    }

    /// Deletes this node's data of the group `name`, whose replica must have stopped. Does nothing if there is none.
    ///
    /// Unless the whole group is to go, [remove](crate::Replica::remove) this node first: until then, the group counts
    /// it as a member that is down. The store of a [`DiskStateMachine`](crate::DiskStateMachine) is yours to delete.
    ///
    /// The node remembers the deletion. A later replica of that name waits to be [added](crate::Replica::add_voter),
    /// even on a founder. Only a founder that was the last member founds the group again, alone. If there is none, use
    /// a new name, or [`restore`](Self::restore) a backup.
    ///
    /// # Errors
    /// Fails if the replica is running, or if the data cannot be deleted. The call can be repeated.
    pub async fn delete_group(&self, name: &str) -> Result<()> {
        let mut running = self.running.lock().await;
        let running = running.as_mut().ok_or(Error::ShutDown)?;
        running.release(name).await?;

        let constants = model::constants(self.settings.snapshot_bytes);
        let storage = Storage::open(&running.wal, name, &constants)?;
        let owner = storage.identity.load().server;
        if owner == self.settings.id {
            // Empty founders vote for each other, so they could start a second group beside the remaining members.
            let members = storage.configuration(&constants)?.members;
            let may_found = members.keys().eq([self.settings.id]);
            storage.erase(&running.wal, &constants, may_found).await?;
        } else if owner == NOBODY && storage::has_files(&self.settings, name) {
            storage.erase(&running.wal, &constants, false).await?;
        }

        running.set_restored(name, false).await?;
        if let Some(transport) = &running.transport {
            transport.deleted_groups.lock().insert(name.to_owned());
        }

        // Opening an erased group removes its files, which also completes a deletion after a crash.
        running.open_group(name).await?.metrics.clear();
        Ok(())
    }

    /// Prepares the node to take the place of a lost replica of the group `name`, unless it has data of that group.
    pub(crate) async fn expect_readmission(&self, name: &str) -> Result<()> {
        let mut running = self.running.lock().await;
        let running = running.as_mut().ok_or(Error::ShutDown)?;

        let group = running.open_group(name).await?;
        if group.storage.identity.load().server == NOBODY {
            group
                .storage
                .erase(&running.wal, &group.constants, false)
                .await?;
        }
        Ok(())
    }
}

impl RunningNode {
    /// Tries to pass the leadership of `groups` to other nodes, all at once.
    pub(super) async fn hand_over(&self, groups: Vec<&StartedGroup>) {
        let limit = self.settings.election_timeout.min(MAX_HANDOVER_TIME);
        let mut handovers = JoinSet::new();
        for started in groups {
            let group = started.group.clone();
            let handover = hand_over(group, started.roll_call.clone(), started.orders.clone());
            handovers.spawn(host::task(host::timeout(limit, handover)));
        }
        while handovers.join_next().await.is_some() {}
    }

    /// Waits until a stopped replica of the group `name` no longer touches its data, and forgets it.
    pub(super) async fn release(&mut self, name: &str) -> Result<()> {
        check_name(name)?;
        let Some(started) = self.groups.get_mut(name) else {
            return Ok(());
        };
        if started.group.check_running().is_ok() {
            return Err(Error::Invalid(format!(
                "this node has already started the group `{name}`: call `Node::stop_group` first"
            )));
        }

        started.tasks.shutdown().await;
        started.group.pool.close().await;

        // The next replica takes the variables that it opens to be on disk.
        self.wal.sync().await.map_err(Error::failed)?;
        self.groups.remove(name);
        self.watched.lock().remove(name);
        Ok(())
    }
}

async fn hand_over(group: Arc<Group>, roll_call: RollCall, orders: InputSender<Order>) {
    let commit = group.machine.inspect(|machine| machine.index);
    let voters = || group.configuration.load().voters;
    let move_leader = |server| {
        let _ = orders.try_send(Order {
            operation: MOVE_LEADER,
            server,
            details: "".into(),
            base: 0,
        });
    };

    let handover = handover::run(&roll_call, &group.leader, commit, voters, move_leader);
    let _ = group.while_running(async { Ok(handover.await) }).await;
}
