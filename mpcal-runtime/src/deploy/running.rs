//! Started nodes and clusters: waiting for them, changing their peers, and shutting them down.

use std::any::Any;
use std::future::{pending, ready, Future};
use std::ops::Deref;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join, join3, join_all, select, try_join_all, BoxFuture};
use tokio::task::JoinSet;

use super::cluster::Cluster;
use super::error::{Error, Result};
use super::identity::{has_late_log, late_log_failure, settle_late_log};
use super::node::{addresses, NodeCore, NodeHandle, ProcessHandle};
use crate::exec::driver::Counters;
use crate::exec::node::{process, Node};
use crate::host::{self, Boxed};
use crate::resource::Monitor;
use crate::value::Data;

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
    pub(super) monitor: Monitor,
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
    fn join(&mut self) -> BoxFuture<'_, Result<Counters>> {
        Box::pin(async move {
            let Self {
                core,
                node,
                services,
                ..
            } = self;
            let archetypes = async {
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

    fn wait_for_stop(&mut self) -> BoxFuture<'_, Result<()>> {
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

    async fn join_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        let stop = self.core.stop.clone();
        let ended = {
            let mut joined = pin!(self.join());
            tokio::select! {
                biased;
                ended = &mut joined => return ended,
                () = signal => stop.stop(),
            }
            joined.await
        };
        self.is_interrupted = true;
        ended
    }

    /// Tells the failure detectors of other nodes that this node's processes have finished, and have not crashed.
    fn announce_finish(&self) -> Boxed<()> {
        let core = self.core.clone();

        let watches = core.watches();
        let has_detectors = watches.is_some();
        let announced = self.monitor.finish(
            watches.unwrap_or_default(),
            core.cluster.settings.failure_detector.interval,
        );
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
    fn wait_for_absent_peers(&self) -> Boxed<()> {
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
        self.core.plan.refuse_or_warn(format!(
            "the node `{}` exits with {work}: start it again while its peers run, or raise `peer_wait` ({:?})",
            self.core.spec().name,
            self.core.cluster.settings.peer_wait
        ))
    }

    /// Fails if the node holds durable messages although its processes have terminated, because a supervisor would not
    /// start it again.
    fn check_durable(&self, has_terminated: bool) -> Result<()> {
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
            let served = host::timeout(SERVICE_GRACE, join_services(&mut self.services)).await;
            self.services.shutdown().await;

            // A log that was opened after the start is still locked, and in edition 2 the next start opens it at once.
            let released = match self.core.opened_wal() {
                Some(wal) if self.core.plan.is_strict => wal.close().await,
                Some(wal) if has_late_log(&self.core) => settle_late_log(&wal).await,
                _ => Ok(()),
            };

            let mut counters = outcome?;
            counters += closed?;
            released?;
            served.unwrap_or(Ok(())).map(|()| counters)
        })
    }

    async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        let mut signal = pin!(signal);
        let mut outcome = self.join_until(&mut signal).await;
        if outcome.is_ok() {
            let has_terminated = !self.core.stop.is_stopped();
            if !self.is_interrupted {
                select(
                    pin!(join(self.wait_for_absent_peers(), self.announce_finish())),
                    signal,
                )
                .await;
            }
            self.drain().await;
            outcome = self.check_delivered(has_terminated).and(outcome);
        }
        self.close(outcome).await
    }
}

/// A started node. It dereferences to its [`NodeHandle`].
///
/// Dropping the node cancels its tasks and closes its port, which looks like a crash to its peers.
pub struct RunningNode<C> {
    handle: NodeHandle<C>,
    tasks: Tasks,
}

impl<C> Deref for RunningNode<C> {
    type Target = NodeHandle<C>;

    fn deref(&self) -> &NodeHandle<C> {
        &self.handle
    }
}

impl<C: Any + Send + Sync> RunningNode<C> {
    pub(super) fn new(tasks: Tasks) -> Self {
        Self {
            handle: NodeHandle::new(&tasks.core),
            tasks,
        }
    }

    /// Returns a handle that can be moved to another task.
    #[must_use]
    pub fn handle(&self) -> NodeHandle<C> {
        self.handle.clone()
    }

    /// Returns the group of the node's archetypes, in which the program can spawn further ones.
    pub fn archetypes(&mut self) -> &mut Node {
        &mut self.tasks.node
    }

    /// Waits until every archetype has ended, and returns the sum of their statistics. The node's resources stay open.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn join(&mut self) -> Result<Counters> {
        self.tasks.join().await
    }

    /// Waits until the node is stopped or a service fails.
    pub(super) async fn wait_for_stop(&mut self) -> Result<()> {
        self.tasks.wait_for_stop().await
    }

    /// Runs the node until its archetypes end or `signal` completes. Then waits until its peers have taken its
    /// messages, closes its log and ends its services.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log. Also fails if the archetypes have terminated
    /// and durable messages remain [undelivered](super::Settings::peer_wait). From edition 2 on, that includes
    /// reliable messages and the [work of library resources](super::ResourceContext::delay_exit).
    pub async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        self.tasks.run_until(signal).await
    }

    /// Reports readiness in the log and to systemd, and [runs](Self::run_until) the node until Ctrl-C or `SIGTERM`.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    pub async fn run(&mut self) -> Result<Counters> {
        let signal = process::shutdown_signal();
        process::notify_ready();
        self.tasks.node.call_ready_callbacks();
        self.run_until(signal).await
    }

    /// Returns `true` if a signal ended [`run`](Self::run) or [`run_until`](Self::run_until) before the archetypes did.
    #[must_use]
    pub fn is_interrupted(&self) -> bool {
        self.tasks.is_interrupted
    }

    /// Stops the archetypes, and shuts the node down [gracefully](Self::run_until).
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    pub async fn shut_down(mut self) -> Result<Counters> {
        self.stop();
        self.run_until(ready(())).await
    }
}

impl<C: Any + Send + Sync> NodeHandle<C> {
    /// Makes the node use the peers of `cluster`, in which other nodes may have been added, removed or moved.
    ///
    /// The node keeps its constants, settings and port.
    ///
    /// # Errors
    /// Fails, and changes nothing, if `cluster` is invalid or gives this node other processes.
    pub fn update_peers(&self, cluster: &Cluster<C>) -> Result<()> {
        let core = &self.core;
        let placement = core.plan.place(&cluster.nodes, &cluster.settings)?;
        let this_node = Some(cluster.position(self.name())?);
        if placement
            .iter()
            .enumerate()
            .any(|(process, node)| (*node == this_node) != core.is_local(process))
        {
            return Err(Error::new(format!(
                "the processes of `{}` change only when it restarts",
                self.name()
            )));
        }
        core.update_addresses(&addresses(&cluster.nodes, &placement));

        let fixed = core.plan.fixed_nodes(&cluster.nodes, &placement);
        let resources = core.resources.lock();
        if let Some(gatekeeper) = &resources.gatekeeper {
            gatekeeper.set_nodes(fixed.clone());
        }
        if let Some(directory) = &resources.directory {
            directory.set_fixed_nodes(fixed);
        }
        Ok(())
    }
}

/// The nodes of a cluster that run in this operating-system process.
pub struct RunningCluster<C> {
    cluster: Cluster<C>,
    nodes: Vec<RunningNode<C>>,
    /// `true` if other programs run some nodes of the cluster.
    has_remote_peers: bool,
    /// The future that completes on a termination signal, between two calls that wait for it.
    signal: Option<Boxed<()>>,
    is_interrupted: bool,
}

impl<C: Any + Send + Sync> RunningCluster<C> {
    pub(super) fn new(cluster: Cluster<C>, nodes: Vec<RunningNode<C>>) -> Self {
        let has_remote_peers = nodes.len() < cluster.nodes.len();
        Self {
            cluster,
            nodes,
            has_remote_peers,
            signal: None,
            is_interrupted: false,
        }
    }

    /// Returns the description of the cluster, in which each port 0 is replaced by the port that was chosen.
    #[must_use]
    pub fn cluster(&self) -> &Cluster<C> {
        &self.cluster
    }

    /// Returns the running nodes.
    #[must_use]
    pub fn nodes(&self) -> &[RunningNode<C>] {
        &self.nodes
    }

    fn position(&self, name: &str) -> Result<usize> {
        self.cluster.position(name)?;
        let position = self.nodes.iter().position(|node| node.name() == name);
        position.ok_or_else(|| {
            Error::new(format!(
                "the node `{name}` was taken out, or runs in another program"
            ))
        })
    }

    /// Returns the node `name`.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn node(&mut self, name: &str) -> Result<&mut RunningNode<C>> {
        self.position(name)
            .map(|position| &mut self.nodes[position])
    }

    /// Takes the node `name` out, so that the caller can shut it down or drop it.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn take(&mut self, name: &str) -> Result<RunningNode<C>> {
        self.position(name)
            .map(|position| self.nodes.remove(position))
    }

    /// Drops the node of the process `id`, which looks like a crash to its peers.
    /// [`Deployment::restart`](super::Deployment::restart) starts it again.
    ///
    /// # Errors
    /// Fails if that node does not run here.
    pub fn kill(&mut self, id: impl Data) -> Result<()> {
        let position = self.position(self.cluster.node_of(id)?)?;
        drop(self.nodes.remove(position));
        Ok(())
    }

    /// Adds a node, such as one that was [taken](Self::take) out and started again.
    pub fn insert(&mut self, node: RunningNode<C>) {
        self.nodes.push(node);
    }

    /// Returns the handle of the process `id`. `H` is the generated handle type of its declaration.
    ///
    /// # Errors
    /// Fails if no node runs the process.
    pub fn process<H: ProcessHandle<Constants = C>>(&self, id: impl Into<H::Id>) -> Result<H> {
        let id = id.into().to_value();
        let found = self.nodes.iter().find_map(|node| node.find(&id));
        found.ok_or_else(|| Error::new(format!("no node runs the process `{}({id})`", H::NAME)))
    }

    /// Returns the handles of all instances of one process declaration. `H` is its generated handle type.
    #[must_use]
    pub fn processes<H: ProcessHandle<Constants = C>>(&self) -> Vec<H> {
        self.nodes
            .iter()
            .flat_map(|node| node.processes())
            .collect()
    }

    /// Waits until all archetypes have ended, and returns the sum of their statistics.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn join(&mut self) -> Result<Counters> {
        self.join_nodes(|_| true).await
    }

    /// Waits until the archetypes have ended on each node that runs an instance of one process declaration, and returns
    /// the sum of their statistics. `H` is the declaration's generated handle type.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn join_processes<H: ProcessHandle<Constants = C>>(&mut self) -> Result<Counters> {
        self.join_nodes(|node| !node.processes::<H>().is_empty())
            .await
    }

    async fn join_nodes(
        &mut self,
        is_awaited: impl Fn(&NodeHandle<C>) -> bool,
    ) -> Result<Counters> {
        let (awaited, others): (Vec<_>, Vec<_>) =
            self.nodes.iter_mut().partition(|node| is_awaited(node));
        let failure = async {
            try_join_all(others.into_iter().map(named_join)).await?;
            pending().await
        };
        tokio::select! {
            biased;
            failed = failure => failed,
            ended = try_join_all(awaited.into_iter().map(named_join)) => ended.map(sum),
        }
    }

    /// Waits for `work` and returns its result, unless a node fails first. The nodes keep running afterwards.
    ///
    /// # Errors
    /// Returns the error of `work`, or the first failure of any node.
    pub async fn watch<T, E: From<Error>>(
        &mut self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        tokio::select! {
            biased;
            Err(error) = self.join() => Err(error.into()),
            outcome = work => outcome,
        }
    }

    /// Runs the nodes until all archetypes end, one node fails or `signal` completes. Then closes the nodes' logs.
    ///
    /// The nodes wait for undelivered messages only if other programs run a part of the cluster.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        self.run_nodes(signal, |_| true).await
    }

    async fn run_nodes(
        &mut self,
        signal: impl Future<Output = ()>,
        is_awaited: impl Fn(&NodeHandle<C>) -> bool,
    ) -> Result<Counters> {
        let handles: Vec<_> = self.nodes.iter().map(RunningNode::handle).collect();
        let mut awaited: Vec<_> = handles.iter().filter(|node| is_awaited(node)).collect();
        let finishing = self.nodes.iter().filter(|node| is_awaited(node));
        let announcements = join_all(finishing.map(|node| node.tasks.announce_finish()));
        let mut signal = pin!(signal);
        let (outcome, is_interrupted) = {
            let mut joined = pin!(self.join_nodes(is_awaited));
            tokio::select! {
                biased;
                ended = &mut joined => (ended, false),
                () = &mut signal => {
                    handles.iter().for_each(NodeHandle::stop);
                    (joined.await, true)
                }
            }
        };
        self.is_interrupted |= is_interrupted;
        awaited.retain(|node| !node.core.stop.is_stopped());
        let terminated: Vec<_> = awaited.into_iter().map(NodeHandle::name).collect();

        if outcome.is_ok() && !is_interrupted && self.has_remote_peers {
            let waits = join_all(
                self.nodes
                    .iter()
                    .map(|node| node.tasks.wait_for_absent_peers()),
            );
            select(pin!(join(waits, announcements)), signal).await;
        }
        let closed = self.close(outcome.is_ok(), &terminated).await;
        outcome.and_then(|counters| closed.map(|()| counters))
    }

    /// Stops the nodes and closes their logs. `is_graceful` is `false` after a failure. `terminated` names the nodes
    /// whose processes have ended by themselves.
    async fn close(&mut self, is_graceful: bool, terminated: &[&str]) -> Result<()> {
        self.nodes.iter().for_each(|node| node.stop());
        let mut results = Vec::new();
        if is_graceful && self.has_remote_peers {
            join_all(self.nodes.iter_mut().map(|node| node.tasks.drain())).await;
            results.extend(self.nodes.iter().map(|node| {
                node.tasks
                    .check_delivered(terminated.contains(&node.name()))
            }));
        }

        let closed = join_all(
            self.nodes
                .iter_mut()
                .map(|node| node.tasks.close(Ok(Counters::default()))),
        )
        .await;
        closed
            .into_iter()
            .map(|closed| closed.map(drop))
            .chain(results)
            .collect()
    }

    /// Registers a `callback` that is called with each node once readiness is reported, as by [`run`](Self::run). From
    /// then on, a termination signal causes a graceful shutdown.
    pub fn when_ready(&mut self, callback: impl FnOnce(&NodeHandle<C>) + Clone + Send + 'static) {
        for node in &mut self.nodes {
            let callback = callback.clone();
            let handle = node.handle();
            node.tasks.node.when_ready(move || callback(&handle));
        }
    }

    /// Returns the future that completes on Ctrl-C or `SIGTERM`, and reports readiness if it is new.
    fn take_signal(&mut self) -> Boxed<()> {
        if self.is_interrupted {
            return Box::pin(ready(()));
        }
        self.signal.take().unwrap_or_else(|| {
            let signal = Box::pin(process::shutdown_signal());
            process::notify_ready();
            self.nodes
                .iter_mut()
                .for_each(|node| node.tasks.node.call_ready_callbacks());
            signal
        })
    }

    /// Reports readiness, and [runs](Self::run_until) the nodes until Ctrl-C or `SIGTERM`.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run(&mut self) -> Result<Counters> {
        let signal = self.take_signal();
        self.run_until(signal).await
    }

    /// Runs the nodes like [`run`](Self::run), but only until the archetypes have ended on each node that runs an
    /// instance of one process declaration. Returns the statistics of those nodes. `H` is the declaration's generated
    /// handle type. If no instance runs in this program, the method waits for all nodes.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run_processes<H: ProcessHandle<Constants = C>>(&mut self) -> Result<Counters> {
        let signal = self.take_signal();
        let is_absent = self.processes::<H>().is_empty();
        self.run_nodes(signal, move |node| {
            is_absent || !node.processes::<H>().is_empty()
        })
        .await
    }

    /// Reports readiness, and waits for `work` like [`watch`](Self::watch). Ctrl-C or `SIGTERM` cancels the work and
    /// shuts the nodes down, and the result is then `None`.
    ///
    /// # Errors
    /// Returns the error of `work` or the first failure of any node, after the nodes have shut down.
    pub async fn run_during<T, E: From<Error>>(
        &mut self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<Option<T>, E> {
        let mut signal = self.take_signal();
        let outcome = tokio::select! {
            biased;
            () = &mut signal => Ok(None),
            outcome = self.watch(work) => outcome.map(Some),
        };
        match &outcome {
            Ok(Some(_)) => self.signal = Some(signal),
            Ok(None) => {
                self.is_interrupted = true;
                self.close(true, &[]).await?;
            }
            Err(_) => drop(self.close(false, &[]).await),
        }
        outcome
    }

    /// Returns `true` if a signal ended [`run`](Self::run) or one of its variants.
    #[must_use]
    pub fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    /// Stops the archetypes of all nodes, and closes their logs.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn shut_down(mut self) -> Result<Counters> {
        self.nodes.iter().for_each(|node| node.stop());
        self.run_until(ready(())).await
    }
}

async fn named_join<C: Any + Send + Sync>(node: &mut RunningNode<C>) -> Result<Counters> {
    node.join()
        .await
        .map_err(|error| error.about(format!("node `{}`", node.name())))
}

fn sum(all: Vec<Counters>) -> Counters {
    let mut total = Counters::default();
    all.into_iter().for_each(|counters| total += counters);
    total
}
