//! The handle through which a program proposes commands and reads the state.

use std::fmt;
use std::sync::Arc;

use mpcal_runtime::resource::InputSender;
use parking_lot::RwLock;

use super::Node;
use crate::codec;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::Order;
use crate::requests::Requests;
use crate::state_machine::StateMachine;

const MAX_COMMAND_BYTES: usize = 16 << 20;

/// One node's copy of a replicated [`StateMachine`].
///
/// Every method works on every member, leader or not. Clones refer to the same replica, and keep its [`Node`] running.
/// Once the replica has [stopped](Self::stopped), calls fail with the reason.
pub struct Replica<S> {
    pub(crate) node: Node,
    pub(crate) group: Arc<Group>,
    pub(super) state: Arc<RwLock<S>>,
    pub(super) requests: Requests,
    pub(super) orders: InputSender<Order>,
}

impl<S: StateMachine> Replica<S> {
    /// Starts a node with one group, named `default`. It does not wait for peers or for a leader.
    ///
    /// # Errors
    /// Fails like [`Node::start`] and [`Node::replica`].
    pub async fn start(config: Config) -> Result<Self> {
        let node = Node::start(config).await?;
        let replica = node.replica("default").await;
        if replica.is_err() {
            let _ = node.shutdown().await;
        }
        replica
    }

    /// Replicates `command`, and returns its output once a majority has it on disk and this replica has applied it.
    ///
    /// The replica forwards the command to the leader and retries through elections, but the command takes effect at
    /// most once. Concurrent calls share a log entry and an fsync.
    ///
    /// # Errors
    /// Fails with [`Error::Invalid`] if the command exceeds 16 MiB or does not survive serialization. After any other
    /// error, the command may or may not take effect. Use [`propose_once`](Self::propose_once) if you will retry.
    ///
    /// # Cancel safety
    /// If the future is dropped, the command may still take effect.
    pub async fn propose(&self, command: S::Command) -> Result<S::Output> {
        self.propose_keyed(None, command).await
    }

    /// Replicates `command` like [`propose`](Self::propose), unless a command with the idempotency key `key` has been
    /// applied. In that case, returns the earlier output. It is therefore safe to retry, also on another member.
    ///
    /// Use a unique key for each operation, such as a UUID. The group remembers its last 100,000 keys, or fewer if
    /// their outputs exceed 64 MiB. A later retry takes effect again.
    ///
    /// # Errors
    /// Fails like `propose`.
    pub async fn propose_once(&self, key: u128, command: S::Command) -> Result<S::Output> {
        self.propose_keyed(Some(key), command).await
    }

    async fn propose_keyed(&self, key: Option<u128>, command: S::Command) -> Result<S::Output> {
        let version = S::command_version(&command);
        let (command, encoding) = codec::encode_checked(&command)
            .map_err(|reason| Error::Invalid(format!("the command {reason}")))?;
        if command.len() > MAX_COMMAND_BYTES {
            return Err(Error::Invalid(format!(
                "the command has {} bytes, but the limit is {MAX_COMMAND_BYTES}",
                command.len()
            )));
        }

        let call = async {
            crate::upgrade::admit(&self.group, &self.requests, version, encoding).await?;
            self.requests.propose((key, command)).await
        };
        codec::decode_output(&self.group.call(call).await?)
    }

    /// Calls `query` on a state that reflects every command acknowledged before this call, on any member.
    ///
    /// The read is linearizable. It needs a round trip to a majority, but no log entry and no assumption about clocks.
    /// The replica applies no command while `query` runs.
    ///
    /// # Errors
    /// Fails if no majority responds in time, or if the replica has stopped.
    pub async fn read<R>(&self, query: impl FnOnce(&S) -> R) -> Result<R> {
        self.group.call(self.requests.read_barrier()).await?;
        self.read_stale(query)
    }

    /// Calls `query` on the local state, which may lack acknowledged commands. After a restart, it is the state of the
    /// last snapshot until the group has a leader.
    ///
    /// # Errors
    /// Fails if the replica has stopped.
    pub fn read_stale<R>(&self, query: impl FnOnce(&S) -> R) -> Result<R> {
        let state = self.state.read();
        self.group.check_running()?;
        Ok(query(&state))
    }

    /// Calls `query` on the local state, now and after changes, until it returns `Some`. It may skip intermediate
    /// states, and has no time limit.
    ///
    /// # Errors
    /// Fails if the replica stops.
    pub async fn wait_for<R>(&self, mut query: impl FnMut(&S) -> Option<R>) -> Result<R> {
        let found = async {
            loop {
                let applied = self.group.progress.borrow().applied;
                if let Some(found) = self.read_stale(&mut query)? {
                    return Ok(found);
                }
                self.group.progressed(|now| now.applied > applied).await;
            }
        };
        self.group.while_running(found).await
    }
}

impl<S> Replica<S> {
    /// Waits until the replica stops, and returns the reason. A service should await this, and then exit.
    pub async fn stopped(&self) -> Error {
        self.group.stopped().await
    }

    /// Returns the node that runs this replica.
    #[must_use]
    pub fn node(&self) -> &Node {
        &self.node
    }
}

impl<S> Clone for Replica<S> {
    fn clone(&self) -> Self {
        Self {
            node: self.node.clone(),
            group: self.group.clone(),
            state: self.state.clone(),
            requests: self.requests.clone(),
            orders: self.orders.clone(),
        }
    }
}

impl<S> fmt::Debug for Replica<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica")
            .field("node", &self.node)
            .field("group", &self.group.name)
            .finish_non_exhaustive()
    }
}
