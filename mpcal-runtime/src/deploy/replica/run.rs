//! One run of a replicated node: its start on the leader's copy of the log, its end, and the fronts' access to it.

use std::any::Any;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::select;
use parking_lot::Mutex;
use tracing::Instrument;

use super::relay::{self, Ports, Session};
use super::{Replica, State};
use crate::deploy::cluster::{AnyCluster, position};
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeCore, NodeResources};
use crate::deploy::running::Tasks;
use crate::deploy::startup::Startup;
use crate::deploy::wiring::Console;
use crate::exec::driver::Counters;
use crate::exec::node::StopHandle;
use crate::host::{self, Channels};
use crate::wal::Wal;
use crate::wal::replicated::{Standby, Tenure};

/// The time for which a replica that stops waits for the replies to the calls that it has taken.
const CALL_GRACE: Duration = Duration::from_secs(1);

const POLL_INTERVAL: Duration = Duration::from_millis(2);

pub(super) struct Run {
    pub(super) epoch: u64,
    pub(super) core: Arc<NodeCore>,
    wal: Wal,
    /// The resources that fronts use, once the run has started.
    pub(super) ports: OnceLock<Ports>,
    /// The connection of the follower that has submitted the last request to an unpaired queue, which gets the replies.
    pub(super) reply_session: Mutex<Option<Arc<Session>>>,
    /// `true` once the run refuses new calls, which then wait for its successor.
    is_closing: AtomicBool,
    call_count: AtomicUsize,
    ended: StopHandle,
}

/// A guard that delays the shutdown of a run.
pub(super) struct OpenCall<'r>(&'r Run);

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        self.0.call_count.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Run {
    pub(super) fn is_serving(&self) -> bool {
        self.ports.get().is_some() && !self.is_closing.load(Ordering::SeqCst)
    }

    /// Returns `true` if an error of this run cannot be due to its end.
    pub(super) fn is_intact(&self) -> bool {
        self.is_serving() && self.wal.stopped().now_or_never().is_none()
    }

    /// Counts a call, or returns `None` if the run is closing.
    pub(super) fn begin_call(&self) -> Option<OpenCall<'_>> {
        self.call_count.fetch_add(1, Ordering::SeqCst);
        let call = OpenCall(self);
        self.is_serving().then_some(call)
    }

    /// Returns the port `name`, which this replica's own front has too.
    pub(super) fn port<P: Any>(&self, name: &str) -> &P {
        let port = self.ports.get().and_then(|ports| ports.get(name));
        let port = port.and_then(|port| (&**port as &dyn Any).downcast_ref());
        port.expect("a front and its run have the same wiring")
    }

    pub(super) async fn ended(&self) {
        self.ended.stopped().await;
    }

    /// Returns the result of `work`, or `None` if the run ends first.
    pub(super) async fn unless_ended<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            result = work => Some(result),
            () = self.ended() => None,
        }
    }
}

/// Waits for a short time at most until `is_idle` returns `true`.
pub(super) async fn finish_calls(is_idle: impl Fn() -> bool) {
    let idle = async {
        while !is_idle() {
            host::sleep(POLL_INTERVAL).await;
        }
    };
    let _ = host::timeout(CALL_GRACE, idle).await;
}

/// The inputs that all runs of a replica have in common.
#[derive(Clone)]
pub(super) struct Launcher {
    pub(super) definition: Arc<Definition>,
    pub(super) front: Arc<NodeCore>,
    pub(super) port: Channels,
    pub(super) listening: SocketAddr,
    pub(super) has_console: bool,
    pub(super) is_new_cluster: bool,
}

/// The reason why a run did not start.
pub(super) enum LaunchError {
    /// This replica's copy of the log is damaged.
    Damaged(io::Error),
    /// This program, or its cluster file, does not fit the log.
    Refused(Error),
    /// The disk has failed.
    Failed(Error),
}

/// The owner of a run. Dropping it ends the run as a crash would.
pub(super) struct RunOwner {
    replica: Arc<Replica>,
    run: Arc<Run>,
    /// The node, once it has started.
    tasks: Option<Tasks>,
}

impl Drop for RunOwner {
    fn drop(&mut self) {
        let run = &self.run;
        self.replica.update(|state| {
            state.run = None;
            state.own.is_serving = false;
        });
        run.is_closing.store(true, Ordering::SeqCst);
        run.wal.halt("another replica has taken over".to_owned());
        run.core.stop.stop();
        run.ended.stop();
    }
}

impl Launcher {
    fn startup<'a>(&'a self, console: &'a Console) -> Startup<'a> {
        Startup {
            definition: &self.definition,
            plan: self.front.plan.clone(),
            identity: self.front.identity,
            // The front has the real console. This one makes the run leave the same queues unpaired.
            console: self.has_console.then_some(console),
            recovery_limit: None,
            is_new_cluster: self.is_new_cluster,
            on_open: Box::new(|_| ()),
        }
    }

    /// Returns the cluster as of the last reload with the remedies of all replicas, and this node's position in it.
    fn cluster(&self, state: &State) -> Result<(AnyCluster, usize)> {
        let mut cluster = self.front.cluster.clone();
        cluster.nodes.clone_from(&self.front.health.nodes.lock());
        let index = position(&cluster.nodes, &self.front.spec().name)?;
        let reloaded = std::mem::replace(&mut cluster.nodes[index], self.front.spec().clone());
        cluster.nodes[index].address = reloaded.address;

        let settings = &mut cluster.settings;
        for peer in state.peers.values() {
            settings.set_aside.extend_from_slice(&peer.set_aside);
            settings.accept_loss.extend_from_slice(&peer.accept_loss);
            settings
                .accept_change
                .extend_from_slice(&peer.accept_change);
            settings.is_new |= peer.is_new;
        }
        Ok((cluster, index))
    }

    /// Recovers the node from the log of `tenure`, and starts its processes.
    ///
    /// The long parts run beside steps, because a blocked task of the tokio runtime could delay Raft's heartbeats.
    pub(super) async fn launch(
        &self,
        replica: &Arc<Replica>,
        tenure: &Arc<Tenure>,
        standby: &mut Standby,
    ) -> Result<RunOwner, LaunchError> {
        let decoded = standby.take();
        let path = self.front.log_path();
        let config = self.front.cluster.settings.log.clone();
        let own_tenure = tenure.clone();
        let open = async move {
            let opened = own_tenure.open_log(&path, &config, decoded).await;
            opened.map_err(|error| {
                // Only the checksums tell damage from a log that this program cannot read.
                let is_invalid = error.kind() == io::ErrorKind::InvalidData;
                let error = Error::from(error).about("cannot open the log");
                match is_invalid.then(|| own_tenure.verify_files()) {
                    Some(Ok(())) => LaunchError::Refused(error),
                    Some(Err(damage)) => LaunchError::Damaged(damage),
                    None => LaunchError::Failed(error),
                }
            })
        };
        let wal = host::beside_steps(open.in_current_span()).await?;

        self.start(replica, tenure.epoch, wal)
            .await
            .map_err(LaunchError::Refused)
    }

    async fn start(&self, replica: &Arc<Replica>, epoch: u64, wal: Wal) -> Result<RunOwner> {
        let (cluster, index) = self.cluster(&replica.state.lock())?;
        let mut resources = NodeResources::new(self.port.delegate(Arc::new(wal.clone())));
        resources.replicated_log = Some(wal.clone());
        let (tasks, membership) = self.startup(&Console::default()).open(
            &cluster,
            index,
            Some(epoch),
            self.listening,
            resources,
        )?;

        let run = Arc::new(Run {
            epoch,
            core: tasks.core.clone(),
            wal,
            ports: OnceLock::new(),
            reply_session: Mutex::default(),
            is_closing: AtomicBool::new(false),
            call_count: AtomicUsize::new(0),
            ended: StopHandle::default(),
        });
        replica.update(|state| state.run = Some(run.clone()));
        let mut owner = RunOwner {
            replica: replica.clone(),
            run: run.clone(),
            tasks: None,
        };

        let this = self.clone();
        let launch = async move {
            this.startup(&Console::default())
                .launch(tasks, membership)
                .await
        };
        owner.tasks = Some(host::beside_steps(launch.in_current_span()).await?);
        relay::open(replica, &run)?;
        replica.update(|state| state.own.is_serving = true);
        Ok(owner)
    }
}

impl RunOwner {
    /// Runs the node until `stop` or until its processes have terminated, and shuts it down.
    pub(super) async fn serve(&mut self, tenure: &Tenure, stop: &StopHandle) -> Result<Counters> {
        let run = &self.run;
        let tasks = self.tasks.as_mut().expect("a launched run has its tasks");
        let joined = tokio::select! {
            biased;
            () = stop.stopped() => None,
            counters = tasks.join() => Some(counters?),
            // An idle node has no step that would notice the failure.
            error = run.wal.failure() => return Err(error.into()),
        };

        let Some(mut counters) = joined.filter(|_| !run.core.stop.is_stopped()) else {
            run.is_closing.store(true, Ordering::SeqCst);
            finish_calls(|| run.call_count.load(Ordering::SeqCst) == 0).await;
            return tasks.shut_down().await;
        };

        // The failure detectors are about to learn of the termination, after which no successor may run the processes again.
        // Until then, a successor takes over the undelivered messages.
        run.wal.sync().await?;
        select(pin!(stop.stopped()), tasks.wait_for_absent_peers()).await;
        if stop.is_stopped() && run.core.undelivered().is_some() {
            return tasks.shut_down().await;
        }
        tasks.check_durable(true)?;
        tenure.finish().await?;
        counters += tasks.run_until(stop.stopped()).await?;
        Ok(counters)
    }

    /// Ends the run, and frees its state in the background.
    pub(super) fn discard(mut self) {
        let tasks = self.tasks.take();
        drop(self);
        host::spawn_beside_steps(async move { drop(tasks) });
    }
}
