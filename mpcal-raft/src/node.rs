//! A node: the data directory, port and tasks that its replicas share.

mod backup;
mod eligibility;
mod leadership;
mod lifecycle;
mod membership;
mod on_disk;
mod problems;
mod recovery;
mod replica;
#[cfg(feature = "replicas")]
mod replicated_node;
mod restored;
mod server;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::future::Future;
use std::sync::{Arc, Weak};
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::Function;
use mpcal_runtime::wal::Wal;
use tokio::sync::Mutex;
use tokio::task::JoinSet;

pub use self::leadership::Follower;
use self::lifecycle::StartedGroup;
use self::problems::{Findings, WatchedGroups};
pub use self::replica::Replica;
#[cfg(feature = "replicas")]
pub use self::replicated_node::replication;
pub use self::status::Status;
use crate::applier::{Applier, Backend, MemoryBackend};
use crate::config::{Config, Settings};
use crate::error::{Error, Result};
use crate::group::Group;
use crate::pool::BlockingPool;
use crate::state_lock::StateLock;
use crate::state_machine::StateMachine;
use crate::transport::Transport;
use crate::{storage, transfer};

/// The name of the group of [`Replica::start`].
const DEFAULT_GROUP: &str = "default";

/// The time that queued messages get to leave a node that shuts down.
const DRAIN_TIME: Duration = Duration::from_millis(100);

/// A host for the replicas of any number of Raft groups, which share its connections, threads and write-ahead log.
///
/// For a single group, use [`Replica::start`]. Clones refer to the same node. Dropping all handles to a node and its
/// replicas stops it as a crash would, which loses no acknowledged command.
#[derive(Clone)]
pub struct Node {
    settings: Arc<Settings>,
    /// The node's resources, or `None` after its shutdown.
    running: Arc<Mutex<Option<RunningNode>>>,
    /// The problems, which belong to the task that finds them.
    findings: Weak<Findings>,
}

struct RunningNode {
    settings: Arc<Settings>,
    wal: Wal,
    pool: BlockingPool,
    transport: Option<Arc<Transport>>,
    groups: BTreeMap<String, StartedGroup>,
    /// The groups that had no data when this run first started them, if it is declared to be the node's first.
    new_groups: BTreeSet<String>,
    watched: Arc<WatchedGroups>,
    tasks: JoinSet<()>,
}

impl Node {
    /// Opens or creates the data directory, and listens for peers. It does not wait for them.
    ///
    /// This raises the process's soft limit on open files to the hard limit.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, if the directory or the port is in use, or if the log is damaged.
    pub async fn start(config: Config) -> Result<Self> {
        let settings = Arc::new(config.settings()?);
        if host::is_os() {
            host::raise_open_file_limit();
        }
        mpcal_runtime::measure::describe();

        let transport = Transport::open(config, &settings).await?;
        let pool = BlockingPool::new();
        Wal::wait_for_release(&storage::log_path(&settings)).await;
        let log_settings = settings.clone();
        let wal = pool.run(move || storage::open_log(&log_settings)).await?;

        let mut tasks = JoinSet::new();
        if let Some(transport) = &transport {
            let replaceable = Durable::new(&wal, "replaceable_addresses", Function::new())
                .map_err(Error::failed)?;
            transport.book.lock().replaceable = replaceable.load();

            tasks.spawn(host::task(transport.clone().store_replaceable(replaceable)));
            tasks.spawn(host::task(transport.clone().answer_inquiries()));
            tasks.spawn(host::task(host::beside_steps(
                transport.clone().demultiplex(),
            )));
            tasks.spawn(host::task(transport.clone().prune()));
            tasks.spawn(host::task(transport.clone().keep_alive()));
            tasks.spawn(host::task(transfer::serve(transport.clone())));
        }

        let watched = Arc::<WatchedGroups>::default();
        let findings = Arc::<Findings>::default();
        if !settings.is_embedded {
            tasks.spawn(host::task(problems::report(
                settings.clone(),
                wal.clone(),
                transport.clone(),
                watched.clone(),
                findings.clone(),
            )));
        }

        let running = RunningNode {
            settings: settings.clone(),
            wal,
            pool,
            transport,
            groups: BTreeMap::new(),
            new_groups: BTreeSet::new(),
            watched,
            tasks,
        };
        Ok(Self {
            settings,
            running: Arc::new(Mutex::new(Some(running))),
            findings: Arc::downgrade(&findings),
        })
    }

    /// Starts a node and, with `start_replica`, its group `default`. A failure releases the directory and the port.
    async fn start_with_default<S, F: Future<Output = Result<Replica<S>>>>(
        config: Config,
        start_replica: impl FnOnce(Self) -> F,
    ) -> Result<Replica<S>> {
        let node = Self::start(config).await?;
        let replica = match node.check_restored_as(DEFAULT_GROUP).await {
            Ok(()) => start_replica(node.clone()).await,
            Err(refusal) => Err(refusal),
        };

        if replica.is_err() {
            let _ = node.shutdown().await;
        }
        replica
    }

    /// Starts this node's replica of the group `name`. Call it on every member, after each start of the node or
    /// [stop](Self::stop_group) of the group. A new group consists of the founders in the node's [`Config`], and
    /// serves once all of them have started it.
    ///
    /// A name has 1 to 64 lowercase letters, digits, `-` and `_`.
    ///
    /// # Errors
    /// Fails if the name is invalid or already running, or if the stored data is damaged, belongs to another node,
    /// has been refused by the group or does not fit `S`.
    pub async fn replica<S: StateMachine>(&self, name: &str) -> Result<Replica<S>> {
        self.replica_among(name, &self.settings.founders).await
    }

    /// Starts a replica like [`replica`](Self::replica), but a new group consists only of `founders`. A node that is not
    /// among them waits to be [added](Replica::add_voter).
    ///
    /// # Errors
    /// Fails like `replica`, or if the node's [`Config`] has no address for a founder.
    pub async fn replica_among<S: StateMachine>(
        &self,
        name: &str,
        founders: &[u64],
    ) -> Result<Replica<S>> {
        let backend = MemoryBackend::new();
        self.start_replica(name, founders, backend.state.clone(), backend)
            .await
    }

    async fn start_replica<S>(
        &self,
        name: &str,
        founders: &[u64],
        state: Arc<StateLock<S>>,
        backend: impl Backend,
    ) -> Result<Replica<S>> {
        let mut running = self.running.lock().await;
        let running = running.as_mut().ok_or(Error::ShutDown)?;
        let group = running.open_group(name).await?;
        group.check_evidence().await?;
        running.check_first_start(&group)?;
        running.check_original(&group).await?;

        let applier = Applier::open(&group, backend).await?;
        running.note_start(&group).await?;

        let applied = group.last_applied().await?;
        let server = running.start_server(&group, founders, applied)?;
        running.spawn_beside_steps(&group, applier.run(server.updates, applied));
        running.spawn(&group, watch_log(running.wal.clone()));

        Ok(Replica {
            node: self.clone(),
            group,
            state,
            requests: server.requests,
            orders: server.orders,
        })
    }

    /// Returns the node's links, or `None` if it has no address or has been shut down.
    pub(crate) async fn transport(&self) -> Option<Arc<Transport>> {
        self.running.lock().await.as_ref()?.transport.clone()
    }

    /// Stops all replicas, and releases the data directory and the port.
    ///
    /// Each replica that leads first hands over to another voter, which spares its group an election timeout. The node
    /// waits for that for at most one such timeout or 2 s, whichever is less.
    ///
    /// # Errors
    /// Fails if the write-ahead log has failed.
    pub async fn shutdown(&self) -> Result<()> {
        let mut slot = self.running.lock().await;
        if let Some(running) = &*slot {
            running.hand_over(running.groups.values().collect()).await;
        }
        let Some(mut running) = slot.take() else {
            return Ok(());
        };

        for started in running.groups.values() {
            started.group.stop(&Error::ShutDown);
        }
        for started in running.groups.values_mut() {
            started.tasks.shutdown().await;
            started.group.pool.close().await;
        }
        running.tasks.shutdown().await;
        if let Some(transport) = running.transport {
            let _ = host::timeout(DRAIN_TIME, transport.mailboxes.flushed()).await;
        }

        running.pool.close().await;
        running.wal.close().await.map_err(Error::failed)
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node")
            .field("id", &self.settings.id)
            .finish_non_exhaustive()
    }
}

impl RunningNode {
    async fn open_group(&mut self, name: &str) -> Result<Arc<Group>> {
        self.release(name).await?;
        Group::open(name, &self.settings, &self.wal, &self.pool).await
    }

    /// Fails if the node is declared new, but has run `group` before. The setting thus cannot stay in a program, where it
    /// would let a wiped majority found a second group.
    fn check_first_start(&mut self, group: &Group) -> Result<()> {
        if !self.settings.is_first_start || self.new_groups.contains(&group.name) {
            return Ok(());
        }
        if !group.storage.is_empty() {
            return Err(Error::Invalid(format!(
                "`Config::assume_new` is for a node's first start, but {} has data of the group `{}`: start without it",
                self.settings.directory.display(),
                group.name
            )));
        }

        self.new_groups.insert(group.name.clone());
        Ok(())
    }

    /// Fails if the peers' messages for this node reach another process with the same data.
    async fn check_original(&self, group: &Group) -> Result<()> {
        let Some(transport) = &self.transport else {
            return Ok(());
        };
        let Some(listening) = transport.listening else {
            return Ok(());
        };

        let address = &self.settings.addresses[&self.settings.id];
        let name = group.name.as_str().into();
        let disk = group.storage.identity.load().disk;
        let inquiries = &transport.inquiries;
        if inquiries
            .finds_original(address, listening, &name, disk)
            .await
        {
            return Err(group.copy_refusal(transport.address.as_str()));
        }
        Ok(())
    }

    /// Runs a task like [`spawn`](Self::spawn), on the threads that take the server's steps.
    fn spawn_beside_steps(
        &mut self,
        group: &Arc<Group>,
        task: impl Future<Output = Result<()>> + Send + 'static,
    ) {
        // A cancellation does not wait for a long step. Closing the group's pool does, so no step commits after that.
        let own = group.clone();
        let task = async move {
            let _permit = own.pool.enter().await?;
            own.while_running(task).await
        };
        self.spawn(group, host::beside_steps(task));
    }

    /// Runs `task` until the group stops. An error or a panic of the task stops the group.
    fn spawn(
        &mut self,
        group: &Arc<Group>,
        task: impl Future<Output = Result<()>> + Send + 'static,
    ) {
        let group = group.clone();
        let task: host::Boxed<_> = Box::pin(task);
        let started = self
            .groups
            .get_mut(&group.name)
            .expect("the server has started");
        started.tasks.spawn(host::task(async move {
            let _guard = StopOnPanic(&group);
            if let Err(reason) = group.while_running(task).await {
                group.stop(&reason);
            }
        }));
    }
}

fn check_name(name: &str) -> Result<()> {
    // The name is also that of a directory, on file systems that may ignore case.
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    if !(1..=64).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err(Error::Invalid(format!(
            "the group name `{name}` must have 1 to 64 lowercase letters, digits, `-` and `_`"
        )));
    }
    Ok(())
}

/// Fails when the log does, so that an idle replica also stops if its files are deleted.
async fn watch_log(wal: Wal) -> Result<()> {
    Err(Error::failed(wal.failure().await))
}

struct StopOnPanic<'g>(&'g Group);

impl Drop for StopOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0
                .stop(&Error::failed("a task of the replica has panicked"));
        }
    }
}

#[cfg(test)]
mod tests;
