//! Started nodes: waiting for them, changing their peers, and shutting them down.
//!
//! [`Tasks`] is one node and `group` runs the nodes of a cluster, both without the model's types. `handles` has their
//! public, typed shells.

mod group;
mod handles;
mod signal;

use std::future::{Future, pending, ready};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{BoxFuture, join, join_all, join3, select};
use tokio::task::JoinSet;
use tracing::Instrument;

#[cfg(feature = "deploy")]
pub(super) use self::group::Group;
pub use self::handles::{RunningCluster, RunningNode};
use self::signal::Relay;
use super::cluster::{NodeSpec, Settings, position};
use super::error::{BoxError, Error, Result};
use super::identity::late_log_failure;
use super::node::{NodeCore, addresses};
use crate::exec::driver::Counters;
use crate::exec::node::{Node, process};
use crate::host::{self, Boxed};
use crate::resource::Monitor;

/// The time that a node's services get to pass on the last replies after the node has stopped.
const SERVICE_GRACE: Duration = Duration::from_millis(100);

/// The time for which a node whose archetypes have ended still acknowledges the messages that they consumed.
const LINGER: Duration = Duration::from_millis(20);

/// The interval at which a finished node asks its library resources for their unfinished work.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The tasks and resources of a started node, without the model's types.
pub(super) struct Tasks {
    pub(super) core: Arc<NodeCore>,
    pub(super) node: Node,
    pub(super) services: JoinSet<Result<()>>,
    /// The server of heartbeats, which the front of a replica lacks.
    pub(super) monitor: Option<Monitor>,
    /// The task of a replica, which takes the place of the archetypes. It ends soon after the node is stopped.
    pub(super) replica: JoinSet<Result<Counters>>,
    /// `true` once the archetypes have been spawned.
    pub(super) has_started: bool,
    /// `true` if a signal has stopped the archetypes.
    pub(super) is_interrupted: bool,
}

impl Drop for Tasks {
    fn drop(&mut self) {
        self.core.stop.stop();

        // Closing the log stores converted values, which a node that failed to start must not do.
        if self.has_started {
            self.core.halt_replicated();
        }
        self.core.release();
    }
}

/// Waits until all `services` have returned, or one has failed.
async fn join_services(services: &mut JoinSet<Result<()>>) -> Result<()> {
    while let Some(ended) = services.join_next().await {
        ended.unwrap_or_else(|panic| Err(Error::new(format!("a service failed: {panic}"))))?;
    }
    Ok(())
}

/// Waits for the task of a replica, unless there is none or its result was already returned.
async fn join_replica(replica: &mut JoinSet<Result<Counters>>) -> Result<Counters> {
    let ended = replica
        .join_next()
        .await
        .unwrap_or_else(|| Ok(Ok(Counters::default())));
    ended.unwrap_or_else(|panic| Err(Error::new(format!("the replica failed: {panic}"))))
}

/// Waits until the node's durable messages are delivered, or none of them has been for the time `peer_wait`.
async fn deliver_durable(core: &NodeCore) {
    let mut before = None;
    while let Some(messages) = core
        .undelivered()
        .filter(|messages| before.as_ref() != Some(messages))
    {
        tracing::info!("waiting to deliver durable messages: {messages}");
        before = Some(messages);

        let deliveries: Vec<_> = core
            .durable_links()
            .iter()
            .map(|(_, link)| link.delivered())
            .collect();
        let _ = host::timeout(core.cluster.settings.peer_wait, join_all(deliveries)).await;
    }
}

/// Describes the work for which library resources delay the node's exit, or returns `None` if there is none.
fn unfinished_work(core: &NodeCore) -> Option<String> {
    let resources = core.resources.lock().unfinished.clone();
    let work: Vec<_> = resources.iter().filter_map(|describe| describe()).collect();
    (!work.is_empty()).then(|| work.join(", "))
}

/// Waits until the library resources have finished their work, or have made no progress for the time `peer_wait`.
async fn finish_work(core: &NodeCore) {
    while let Some(work) = unfinished_work(core) {
        tracing::info!("waiting for {work}");
        let progress = async {
            while unfinished_work(core).as_ref() == Some(&work) {
                host::sleep(POLL_INTERVAL).await;
            }
        };
        if host::timeout(core.cluster.settings.peer_wait, progress)
            .await
            .is_err()
        {
            return;
        }
    }
}

// The futures are boxed so that they are compiled here, and not in the crate of each model.
impl Tasks {
    pub(super) fn new(core: Arc<NodeCore>, node: Node) -> Self {
        Self {
            core,
            node,
            services: JoinSet::new(),
            monitor: None,
            replica: JoinSet::new(),
            has_started: false,
            is_interrupted: false,
        }
    }

    /// Spawns the services of the program and of its library resources.
    pub(super) fn spawn_services(&mut self, services: Vec<Boxed<Result<(), BoxError>>>) {
        for task in services {
            let task = async move { task.await.map_err(|error| Error::of_user(&error)) };
            self.spawn_service(Box::pin(task));
        }
    }

    pub(super) fn spawn_service(&mut self, service: Boxed<Result<()>>) {
        self.services.spawn(host::task(service.in_current_span()));
    }

    pub(super) fn join(&mut self) -> BoxFuture<'_, Result<Counters>> {
        Box::pin(async move {
            let Self {
                core,
                node,
                services,
                replica,
                ..
            } = self;
            let archetypes = async {
                if core.is_front() {
                    return join_replica(replica).await;
                }

                // After this call, a `Variable` must show the last write. If the log fails, closing it reports that.
                node.wait().await;
                for writes in core.retained_writes() {
                    writes.flushed().await;
                }

                let counters = node
                    .join()
                    .await
                    .map_err(|error| core.explain_failure(&error))?;
                // A node without processes exists for its services, so it runs until it is stopped.
                if !core.placement.contains(&Some(core.index)) {
                    core.stop.stopped().await;
                }
                Ok(counters)
            };
            let failure = async {
                join_services(services).await?;
                pending().await
            };
            let outcome = tokio::select! {
                biased;
                ended = archetypes => ended,
                failed = failure => failed,
                error = late_log_failure(core) => Err(error),
            };
            outcome.inspect_err(|_| core.stop.stop())
        })
    }

    /// Waits until the node is stopped or a service fails.
    pub(super) fn wait_for_stop(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Self { core, services, .. } = self;
            tokio::select! {
                biased;
                () = core.stop.stopped() => Ok(()),
                Err(error) = join_services(services) => Err(error),
                error = late_log_failure(core) => Err(error),
            }
        })
    }

    async fn join_until(&mut self, signal: &Relay) -> Result<Counters> {
        let stop = self.core.stop.clone();
        let mut joined = self.join();
        if let Some(ended) = signal.unless_fired(&mut joined).await {
            return ended;
        }

        stop.stop();
        let ended = joined.await;
        self.is_interrupted = true;
        ended
    }

    /// Tells the failure detectors of other nodes that this node's processes have finished, and have not crashed.
    fn announce_finish(&self) -> Boxed<()> {
        let core = self.core.clone();

        let watches = core.watches();
        let has_detectors = watches.is_some();
        let Some(monitor) = &self.monitor else {
            return Box::pin(ready(()));
        };
        let interval = core.cluster.settings.failure_detector.interval;
        let announced = monitor.finish(watches.unwrap_or_default(), interval);
        Box::pin(async move {
            if !has_detectors || core.stop.is_stopped() {
                return;
            }

            core.resources
                .lock()
                .has_finished
                .store(true, Ordering::Relaxed);
            let limit = core.cluster.settings.peer_wait;
            let consented = async {
                if host::timeout(limit, announced).await.is_err() {
                    tracing::warn!(
                        ?limit,
                        "a failure detector is unreachable, and may take this exit for a crash"
                    );
                }
            };
            select(pin!(core.stop.stopped()), pin!(consented)).await;
        })
    }

    /// Waits until the queued messages are handed over, because a receiver may be partitioned or not have started. It
    /// may also be gone for good, so the wait has a time limit. Durable messages are awaited until they are delivered.
    pub(super) fn wait_for_absent_peers(&self) -> Boxed<()> {
        let core = self.core.clone();
        Box::pin(async move {
            let connections = host::timeout(
                core.cluster.settings.peer_wait,
                join_all(core.connection_waits()),
            );
            tokio::select! {
                biased;
                () = core.stop.stopped() => {}
                _ = join3(connections, deliver_durable(&core), finish_work(&core)) => {}
            }
        })
    }

    /// Reports the output that the model has sent, and that the node's exit leaves behind.
    fn check_delivered(&self, has_terminated: bool) -> Result<()> {
        let mut outcomes = vec![self.check_durable(has_terminated)];
        if has_terminated && !self.is_interrupted {
            outcomes.extend([self.core.check_unconfirmed(), self.check_finished()]);
        }

        let problems: Vec<_> = outcomes
            .into_iter()
            .filter_map(Result::err)
            .map(|error| error.to_string())
            .collect();
        if problems.is_empty() {
            return Ok(());
        }
        Err(Error::new(problems.join("\n")))
    }

    /// Reports the unfinished work of library resources.
    fn check_finished(&self) -> Result<()> {
        let Some(work) = unfinished_work(&self.core) else {
            return Ok(());
        };
        Err(Error::new(format!(
            "the node `{}` exits with {work}: start it again while its peers run, or raise `peer_wait` ({:?})",
            self.core.spec().name,
            self.core.cluster.settings.peer_wait
        )))
    }

    /// Fails if the node holds durable messages although its processes have terminated, because a supervisor would not
    /// start it again.
    pub(super) fn check_durable(&self, has_terminated: bool) -> Result<()> {
        let Some(messages) = self.core.undelivered() else {
            return Ok(());
        };
        let problem = format!(
            "the node `{}` holds undelivered durable messages ({messages}): they stay in its log, so start it again \
             while their receivers run",
            self.core.spec().name
        );

        if has_terminated {
            return Err(Error::new(problem));
        }
        tracing::warn!("{problem}");
        Ok(())
    }

    /// Waits until the node's messages are delivered and its calls have ended, or the time limit has passed.
    fn drain(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let limit = self.core.cluster.settings.drain;
            let drains = self.core.drains();
            if host::timeout(limit, join_all(drains)).await.is_err() {
                tracing::warn!(
                    ?limit,
                    "shutting down with undelivered messages or unfinished calls"
                );
            }
            host::sleep(LINGER).await;
        })
    }

    /// Closes the log, which releases the last replies, and lets the services end.
    fn close(&mut self, outcome: Result<Counters>) -> BoxFuture<'_, Result<Counters>> {
        Box::pin(async move {
            let gatekeeper = self.core.resources.lock().gatekeeper.clone();
            if let Some(gatekeeper) = gatekeeper {
                gatekeeper.store_positions();
            }

            let closed = self.node.run_until(ready(())).await;
            self.core.stop.stop();
            let resigned = join_replica(&mut self.replica).await;
            let served = host::timeout(SERVICE_GRACE, join_services(&mut self.services)).await;
            self.services.shutdown().await;

            // A log that was opened after the start is still locked, and the next start opens it at once.
            let released = match self.core.opened_wal() {
                Some(wal) => wal.close().await,
                None => Ok(()),
            };

            let mut counters = outcome?;
            counters += closed?;
            counters += resigned?;
            released?;
            served.unwrap_or(Ok(())).map(|()| counters)
        })
    }

    /// Runs the node until its archetypes end or `signal` fires, and then shuts it down.
    fn run_relayed<'a>(&'a mut self, signal: &'a Relay) -> BoxFuture<'a, Result<Counters>> {
        Box::pin(async move {
            let mut outcome = self.join_until(signal).await;
            if outcome.is_ok() {
                let has_terminated = !self.core.stop.is_stopped();
                if !self.is_interrupted {
                    let waits = join(self.wait_for_absent_peers(), self.announce_finish());
                    signal.unless_fired(waits).await;
                }
                self.drain().await;
                outcome = self.check_delivered(has_terminated).and(outcome);
            }
            self.close(outcome).await
        })
    }

    pub(super) async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        let relay = Relay::default();
        relay.run(self.run_relayed(&relay), signal).await
    }

    /// Reports readiness, and runs the node until Ctrl-C or `SIGTERM`.
    pub(super) fn run(&mut self) -> BoxFuture<'_, Result<Counters>> {
        let signal = process::shutdown_signal();
        process::notify_ready();
        self.node.call_ready_callbacks();
        Box::pin(self.run_until(signal))
    }

    pub(super) fn shut_down(&mut self) -> BoxFuture<'_, Result<Counters>> {
        self.core.stop.stop();
        Box::pin(self.run_until(ready(())))
    }
}

impl NodeCore {
    /// Makes the node use `nodes` as its peers.
    pub(super) fn update_peers(&self, nodes: &[NodeSpec], settings: &Settings) -> Result<()> {
        let name = &self.spec().name;
        let placement = self.plan.place(nodes, settings)?;
        let this_node = Some(position(nodes, name)?);
        if placement
            .iter()
            .enumerate()
            .any(|(process, node)| (*node == this_node) != self.is_local(process))
        {
            return Err(Error::new(format!(
                "the processes of `{name}` change only when it restarts"
            )));
        }
        let is_replicated = this_node.is_some_and(|node| nodes[node].address.is_replicated());
        if is_replicated != self.spec().address.is_replicated() {
            return Err(Error::new(format!(
                "`{name}` gains or loses its replicas only while it is stopped"
            )));
        }
        self.update_addresses(&addresses(nodes, &placement));
        *self.health.nodes.lock() = nodes.to_vec();
        #[cfg(feature = "replicas")]
        if let Some(run) = self
            .replica
            .as_ref()
            .and_then(|replica| replica.current_core())
        {
            run.update_peers(nodes, settings)?;
        }

        let fixed = self.plan.fixed_nodes(nodes, &placement);
        let resources = self.resources.lock();
        if let Some(gatekeeper) = &resources.gatekeeper {
            gatekeeper.set_nodes(fixed.clone());
        }
        if let Some(directory) = &resources.directory {
            directory.set_fixed_nodes(fixed);
        }
        Ok(())
    }
}
