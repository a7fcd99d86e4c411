//! The shared state of a simulated run: the clock, the random number generators, the nodes' lifecycles, the invariant
//! checks and the trace.
//!
//! The simulator is built on tokio's paused clock instead of on turmoil. Turmoil 0.7.2 never retransmits a lost TCP
//! segment, and has no failed `fsync`, clock drift, paused nodes or duplicated datagrams. This simulator also needs to
//! aim crashes at an `fsync`, and to inspect every step.

use std::fmt::Display;
use std::future::Future;
use std::io::Write;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fastrand::Rng;
use mpcal_runtime::Inspection;
use mpcal_runtime::host::within;
use mpcal_view::FaultKind;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};

use super::datagrams::Sockets;
use super::disk::{self, SimulatedDisk};
use super::faults::ActiveFaults;
use super::host::SimulatedHost;
use super::network::Network;
use super::permanent_faults::PermanentFaults;
use super::recorder::Recorder;
use super::replicas::Replicas;
use super::targeted_faults::TargetedFaults;
use super::trace::Trace;
use super::{Failure, Observe, catch_panic, panic_message};

/// The id of a simulated node: its index in the list of nodes. The test's own code (the workload) also has an id, which
/// is one past the last node's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeId(pub(super) usize);

/// A closure that creates a node's main future. The simulator calls it each time the node starts or restarts.
pub(super) type NodeFactory = Box<dyn FnMut() -> NodeFuture + Send>;

/// The main future of a simulated node. It runs from one start of the node until the node stops or crashes.
type NodeFuture = Pin<Box<dyn Future<Output = Result<(), String>> + Send>>;

/// An invariant check, which returns `Err` with a description if the invariant is violated.
type Invariant = Box<dyn FnMut() -> Result<(), String> + Send>;

/// The correctness checks that the simulator applies while a simulation runs: named invariants, and observers of the
/// processes' steps.
#[derive(Default)]
pub(super) struct Checks {
    pub(super) invariants: Vec<(String, Invariant)>,
    pub(super) observers: Vec<Box<dyn Observe>>,
    /// The recorder for the page of a failed run, if this run repeats one.
    pub(super) recorder: Option<Arc<Mutex<Recorder>>>,
    /// `true` if a deployed cluster has several shards, of which observers see only the first.
    pub(super) has_shards: bool,
    pub(super) replicas: Replicas,
}

impl Checks {
    /// Warns, once for all seeds, if a run that passes says nothing about some shards.
    pub(super) fn warn_of_unobserved_shards(&self) {
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);

        let is_partial = self.has_shards && !self.observers.is_empty();
        if is_partial && !HAS_WARNED.swap(true, Ordering::Relaxed) {
            // Unlike `eprintln!`, this is also shown for a test that passes.
            let _ = writeln!(
                std::io::stderr(),
                "warning: a simulation checks the model's invariants and other observers only in shard 0: set \
                 `shards = 1`, or send the whole workload to that shard too"
            );
        }
    }
}

/// The delay before a node restarts after it has failed with a disk error, or has lost its disk.
pub(super) const RESTART_DELAY: Duration = Duration::from_secs(1);

/// The maximum number of steps at one simulated instant; more steps fail the run. Steps take no simulated time, so
/// without this limit an archetype that busy-waits would stop the clock forever.
const MAX_STEPS_PER_INSTANT: u32 = 1_000_000;

/// The workload's handle to a running simulation. Clones refer to the same simulation.
///
/// # Examples
///
/// ```
/// use std::time::Duration;
/// use mpcal_sim::simulation::Simulation;
///
/// let roll_die = |seed| {
///     Simulation::new(seed).run(|world| async move {
///         world.wait(Duration::from_secs(10)).await;
///         let number = 1 + world.random_below(6);
///         world.log(format!("rolled {number}"));
///         Ok::<_, String>(number)
///     })
/// };
///
/// // The same seed produces the same run.
/// let (first, second) = (roll_die(7), roll_die(7));
/// assert_eq!(first.outcome, second.outcome);
/// assert_eq!(first.trace, second.trace);
/// ```
#[derive(Clone)]
pub struct World(Arc<WorldState>);

struct WorldState {
    start: Instant,
    /// `true` once the run has finished injecting faults and every crashed node has restarted. It never becomes `false`
    /// again.
    is_healed: AtomicBool,
    healed: Notify,
    /// The state for detecting a process that busy-waits: the simulated time of the latest step of any process, and the
    /// number of steps taken without that time advancing.
    steps: Mutex<(Instant, u32)>,
    rngs: Mutex<RandomStreams>,
    nodes: Vec<SimulatedNode>,
    network: Network,
    sockets: Sockets,
    targeted_faults: Mutex<TargetedFaults>,
    permanent_faults: Mutex<PermanentFaults>,
    checks: Mutex<Checks>,
    replicas: Mutex<Replicas>,
    trace: Mutex<Trace>,
    recorder: Option<Arc<Mutex<Recorder>>>,
    failure: Mutex<Option<Failure>>,
    failed: Notify,
}

/// A separate random number generator for each subsystem, so that adding or removing a fault perturbs the rest of the
/// run as little as possible.
struct RandomStreams {
    tasks: Rng,
    network: Rng,
    disks: Rng,
    nodes: Rng,
}

/// A simulated machine. This struct holds everything that survives a crash of the machine, such as its disk and the
/// closure that restarts it.
pub(super) struct SimulatedNode {
    name: String,
    /// The node's programs: the one that it starts with, followed by those that it can be upgraded to.
    programs: Mutex<Vec<NodeFactory>>,
    disk: Arc<SimulatedDisk>,
    /// The drift of the node's clock in parts per million. A positive drift makes the clock faster than the world's.
    drift: i64,
    state: Mutex<NodeState>,
}

#[derive(Default)]
struct NodeState {
    /// The node's running process and the handle for aborting its main task, or `None` while the node is down.
    incarnation: Option<(Arc<SimulatedHost>, AbortHandle)>,
    faults: ActiveFaults,
    /// The index of the program that the node runs at its next start.
    program: usize,
}

impl SimulatedNode {
    pub(super) fn new(name: String, programs: Vec<NodeFactory>, drift: i64) -> Self {
        Self {
            name,
            programs: Mutex::new(programs),
            disk: Arc::default(),
            drift,
            state: Mutex::default(),
        }
    }
}

impl World {
    pub(super) fn new(
        mut seeds: Rng,
        nodes: Vec<SimulatedNode>,
        mut checks: Checks,
        trace: Trace,
    ) -> Self {
        let chance = RandomStreams {
            tasks: seeds.fork(),
            network: seeds.fork(),
            disks: seeds.fork(),
            nodes: seeds.fork(),
        };
        if let Some(recorder) = &checks.recorder {
            recorder
                .lock()
                .set_nodes(nodes.iter().map(|node| node.name.clone()).collect());
        }
        Self(Arc::new(WorldState {
            recorder: checks.recorder.clone(),
            start: Instant::now(),
            is_healed: AtomicBool::new(false),
            healed: Notify::new(),
            steps: Mutex::new((Instant::now(), 0)),
            rngs: Mutex::new(chance),
            nodes,
            network: Network::default(),
            sockets: Sockets::default(),
            targeted_faults: Mutex::new(TargetedFaults::new(seeds.fork())),
            permanent_faults: Mutex::default(),
            replicas: Mutex::new(std::mem::take(&mut checks.replicas)),
            checks: Mutex::new(checks),
            trace: Mutex::new(trace),
            failure: Mutex::default(),
            failed: Notify::new(),
        }))
    }

    /// Waits until the last temporary fault has ended and every node of the [core](Self::core) is running.
    pub async fn healed(&self) {
        let mut healed = pin!(self.0.healed.notified());
        // Register before checking the flag, so that no notification is missed.
        healed.as_mut().enable();
        if !self.is_healed() {
            healed.await;
        }
    }

    pub(super) fn is_healed(&self) -> bool {
        self.0.is_healed.load(Ordering::Relaxed)
    }

    /// Announces that all faults have ended, which wakes the tasks that wait in `healed`.
    ///
    /// Before that, cancels any pending `fsync` failure, and waits until the nodes that stopped on a disk error have
    /// restarted.
    pub(super) async fn end_fault_phase(&self) {
        self.nodes()
            .for_each(|node| self.disk(node).fail_next_flush(false));
        while self
            .nodes()
            .map(|node| self.active_faults(node))
            .any(|active| active.crashes > active.permanent_crashes)
        {
            sleep(RESTART_DELAY).await;
        }
        let is_whole = self.permanent_faults().injected.is_empty();
        self.log(if is_whole {
            "all faults have ended"
        } else {
            "the core has healed"
        });
        self.0.is_healed.store(true, Ordering::Relaxed);
        self.0.healed.notify_waiters();
    }

    /// Returns the simulated time since the start of the run.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        self.0.start.elapsed()
    }

    /// Adds an event to the run's trace, which the report and the page of a failed run show.
    pub fn log(&self, event: impl Display) {
        let event = event.to_string();
        self.record(|recorder, at| recorder.event(at, &event));
        self.0.trace.lock().add(self.elapsed(), event);
    }

    /// Adds an event to the run's trace that is too frequent for the page, such as the delivery of a packet.
    pub(super) fn log_detail(&self, event: impl Display) {
        let at = self.elapsed();
        self.0.trace.lock().add(at, event.to_string());
    }

    /// Calls `record` with the recorder and the current time, if this run is recorded.
    pub(super) fn record(&self, record: impl FnOnce(&mut Recorder, Duration)) {
        if let Some(recorder) = &self.0.recorder {
            record(&mut recorder.lock(), self.elapsed());
        }
    }

    /// Records that the number of faults of one kind on `node` has changed from `before` to `now`.
    fn record_outage(&self, node: NodeId, kind: FaultKind, before: u32, now: u32) {
        self.record(|recorder, at| {
            let key = format!("{kind:?} {}", node.0);
            match (before, now) {
                (0, 1..) => recorder.begin_fault(kind, &[self.name(node).to_owned()], key, false),
                (1.., 0) => recorder.end_fault(at, &key),
                _ => {}
            }
        });
    }

    /// Sleeps for a random simulated time of up to `max`. The seed determines the duration.
    pub async fn wait(&self, max: Duration) {
        let share = self.0.rngs.lock().nodes.f64();
        sleep(max.mul_f64(share)).await;
    }

    /// Returns a random number in `0..limit`. The seed determines the number.
    ///
    /// # Panics
    /// If `limit` is 0.
    #[must_use]
    pub fn random_below(&self, limit: u64) -> u64 {
        self.0.rngs.lock().nodes.u64(..limit)
    }

    pub(super) fn start(&self) -> Instant {
        self.0.start
    }

    pub(super) fn network(&self) -> &Network {
        &self.0.network
    }

    pub(super) fn sockets(&self) -> &Sockets {
        &self.0.sockets
    }

    pub(super) fn targeted_faults(&self) -> MutexGuard<'_, TargetedFaults> {
        self.0.targeted_faults.lock()
    }

    pub(super) fn permanent_faults(&self) -> MutexGuard<'_, PermanentFaults> {
        self.0.permanent_faults.lock()
    }

    pub(super) fn replicas(&self) -> MutexGuard<'_, Replicas> {
        self.0.replicas.lock()
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.0.nodes.len()).map(NodeId)
    }

    pub(super) fn name(&self, node: NodeId) -> &str {
        self.0
            .nodes
            .get(node.0)
            .map_or("the workload", |node| &node.name)
    }

    pub(super) fn workload_id(&self) -> NodeId {
        NodeId(self.0.nodes.len())
    }

    pub(super) fn disk(&self, node: NodeId) -> &SimulatedDisk {
        &self.0.nodes[node.0].disk
    }

    /// Returns the faults that currently affect `node`. For the id of the test's own code (the workload), there are
    /// never any.
    pub(super) fn active_faults(&self, node: NodeId) -> ActiveFaults {
        self.0
            .nodes
            .get(node.0)
            .map_or_else(ActiveFaults::default, |node| node.state.lock().faults)
    }

    /// Decides randomly if a ready task runs now (`true`, with probability 3/4) or yields to other tasks.
    pub(super) fn should_run_task(&self) -> bool {
        self.0.rngs.lock().tasks.u8(..4) > 0
    }

    /// Draws the network latency of one packet.
    pub(super) fn latency(&self) -> Duration {
        let network = &mut self.0.rngs.lock().network;
        // Most packets take about a millisecond, and one in a hundred takes up to 50 ms.
        let max_micros = if network.u8(..100) == 0 {
            50_000
        } else {
            2_000
        };
        Duration::from_micros(100 + network.u64(..max_micros))
    }

    /// Randomly decides the fate of a datagram that `node` sends. Returns the number of copies to deliver: 1 normally,
    /// 0 if the datagram is lost, and 2 if it is duplicated.
    pub(super) fn datagram_copies(&self, node: NodeId) -> u8 {
        match self.active_faults(node).flaky_links {
            0 => 1,
            _ => [0, 1, 1, 2][self.0.rngs.lock().network.usize(..4)],
        }
    }

    /// Draws the latency of one disk operation: usually up to about 1 ms, and in one case out of 20 up to 30 ms. Active
    /// faults add to that latency.
    pub(super) fn disk_latency(&self, node: NodeId) -> Duration {
        let delay = self.active_faults(node).disk_delay;
        let disks = &mut self.0.rngs.lock().disks;
        let max_micros = if disks.u8(..20) == 0 { 30_000 } else { 1_000 };
        delay + Duration::from_micros(50 + disks.u64(..max_micros))
    }

    /// Picks a random ephemeral port for an outgoing connection.
    pub(super) fn port(&self) -> u16 {
        self.0.rngs.lock().network.u16(40_000..60_000)
    }

    pub(super) fn random_bytes(&self, bytes: &mut [u8]) {
        self.0.rngs.lock().nodes.fill(bytes);
    }

    /// Returns how the clock of `node` deviates from the true simulated time. The first value is the clock's drift in
    /// parts per million. The second is the total time by which injected faults have set the clock forward.
    pub(super) fn clock_of(&self, node: NodeId) -> (i64, Duration) {
        (
            self.0.nodes.get(node.0).map_or(0, |node| node.drift),
            self.active_faults(node).clock_offset,
        )
    }

    /// Checks each invariant that the test registered, and fails the simulation run if any of them is violated.
    pub(super) fn check_invariants(&self) {
        for (name, holds) in &mut self.0.checks.lock().invariants {
            if let Err(message) = catch_panic(holds).flatten() {
                self.fail(Failure::Invariant(name.clone(), message));
            }
        }
    }

    /// Detects a process that busy-waits, which would stop the simulated clock. Called for each step of a process on
    /// `node`.
    ///
    /// Fails the run if too many steps are taken without time advancing. `inspect` identifies the process for the error
    /// message.
    pub(super) fn count_step(&self, node: NodeId, inspect: &dyn Fn() -> Inspection) {
        self.0.trace.lock().count_step();
        let (now, mut steps) = (Instant::now(), self.0.steps.lock());
        *steps = (
            now,
            if steps.0 == now {
                steps.1.saturating_add(1)
            } else {
                1
            },
        );
        if steps.1 == MAX_STEPS_PER_INSTANT {
            let Inspection {
                name,
                process,
                label,
                ..
            } = inspect();
            let message = format!(
                "{name}({process}) keeps taking steps at {label}, so time cannot pass: wait with `await`, not in a loop"
            );
            self.fail(Failure::Node(self.name(node).to_owned(), message));
        }
    }

    /// Shows the current state of a process to the observers, which check the run while it executes. Fails the run if
    /// an observer reports a failure or panics.
    ///
    /// `inspect` captures the state of the process. `notify` passes that state to one observer.
    pub(super) fn observe(
        &self,
        inspect: &dyn Fn() -> Inspection,
        notify: impl Fn(&mut dyn Observe, &Inspection) -> Result<(), Failure>,
    ) {
        let observers = &mut self.0.checks.lock().observers;
        if observers.is_empty() || self.0.failure.lock().is_some() {
            return;
        }
        let archetype = inspect();
        let result = catch_panic(|| {
            observers
                .iter_mut()
                .try_for_each(|observer| notify(&mut **observer, &archetype))
        });
        if let Err(failure) = result
            .map_err(|panic| Failure::Unchecked(format!("an observer failed: {panic}")))
            .flatten()
        {
            self.fail(failure);
        }
    }

    /// Returns `true` if an observer needs the reads and writes of each step.
    pub(super) fn observes_effects(&self) -> bool {
        self.0.recorder.is_some()
            || self
                .0
                .checks
                .lock()
                .observers
                .iter()
                .any(|observer| observer.needs_effects())
    }

    /// Passes an event to each observer. Fails the run if an observer panics.
    pub(super) fn notify_observers(&self, notify: impl Fn(&mut dyn Observe)) {
        let observers = &mut self.0.checks.lock().observers;
        if let Err(panic) = catch_panic(|| {
            observers
                .iter_mut()
                .for_each(|observer| notify(&mut **observer))
        }) {
            self.fail(Failure::Unchecked(format!("an observer failed: {panic}")));
        }
    }

    /// Selects the program that `node` runs from its next start on. `version` counts the node's programs from 1.
    pub(super) fn install(&self, node: NodeId, version: usize) {
        self.0.nodes[node.0].state.lock().program = version - 1;
        self.notify_observers(|observer| observer.upgrade(&self.logical_name(node)));
    }

    /// Returns the final result of a run. `workload` is the result that the test's own code returned.
    ///
    /// If the simulator has recorded a failure, such as a violated invariant, that failure is returned instead. This
    /// includes a failure in the very last poll of the test's code.
    pub(super) fn verdict<T>(&self, workload: Result<T, String>) -> Result<T, Failure> {
        self.check_invariants();
        self.0.failure.lock().clone().map_or(Ok(()), Err)?;
        let result = workload.map_err(Failure::Scene)?;
        self.0
            .checks
            .lock()
            .observers
            .iter()
            .try_for_each(|observer| observer.end())
            .map(|()| result)
    }

    /// Fails the run. Only the first failure is kept.
    fn fail(&self, failure: Failure) {
        let first = &mut *self.0.failure.lock();
        if first.is_none() {
            self.log(failure.to_string().lines().next().unwrap_or_default());
            self.record(|recorder, _| recorder.stop());
            *first = Some(failure);
            self.0.failed.notify_one();
        }
    }

    /// Waits until the run fails, and returns the first failure.
    pub(super) async fn failure(&self) -> Failure {
        loop {
            if let Some(failure) = self.0.failure.lock().clone() {
                return failure;
            }
            self.0.failed.notified().await;
        }
    }

    /// Shuts down the network and all nodes, and returns the trace.
    pub(super) fn end(&self) -> Trace {
        self.record(|recorder, _| recorder.stop());
        self.0.network.close();
        self.0.sockets.close();
        self.nodes().for_each(|node| self.kill(node));
        *self.0.checks.lock() = Checks::default();
        std::mem::take(&mut *self.0.trace.lock())
    }

    /// Starts or ends a fault on `node`. The closure `change` updates the counts of the faults that currently affect
    /// the node. This method then kills, restarts, pauses or resumes the node as the new counts require.
    pub(super) fn update_faults(&self, node: NodeId, change: impl FnOnce(&mut ActiveFaults)) {
        let entry = &self.0.nodes[node.0];
        let before = self.active_faults(node);
        change(&mut entry.state.lock().faults);
        let now = self.active_faults(node);
        entry.disk.set_full(now.full_disks > 0);
        self.record_outage(node, FaultKind::Crash, before.crashes, now.crashes);
        self.record_outage(node, FaultKind::Pause, before.pauses, now.pauses);
        match (before.crashes, now.crashes) {
            (0, 1..) => {
                self.kill(node);
                self.notify_of_crash(node);
            }
            (1.., 0) => self.start_node(node),
            _ => {}
        }
        match &entry.state.lock().incarnation {
            Some((incarnation, _)) if now.pauses > 0 => incarnation.pause(),
            Some((incarnation, _)) => incarnation.resume(),
            None => {}
        }
    }

    /// Starts or restarts the process of a node that is down.
    ///
    /// Also spawns a task that waits for the process to end. That task restarts the node after an injected disk error,
    /// and fails the run after a panic or any other error.
    pub(super) fn start_node(&self, node: NodeId) {
        let entry = &self.0.nodes[node.0];
        self.log(format_args!("{} starts", entry.name));
        let incarnation = SimulatedHost::new(self.clone(), node, entry.disk.clone());
        let program = entry.state.lock().program;
        let task = tokio::spawn(within(
            incarnation.clone(),
            (entry.programs.lock()[program])(),
        ));
        entry.state.lock().incarnation = Some((incarnation.clone(), task.abort_handle()));
        let world = self.clone();
        tokio::spawn(async move {
            let name = world.name(node).to_owned();
            match task.await {
                Err(error) if error.is_panic() => {
                    world.fail(Failure::Node(name, panic_message(&*error.into_panic())))
                }
                Err(_) => {}
                Ok(Ok(())) => world.log(format_args!("{name} exits")),
                Ok(Err(error)) if !disk::is_disk_error(&error) => {
                    world.fail(Failure::Node(name, error))
                }
                Ok(Err(_)) if incarnation.has_ended() => {}
                Ok(Err(error)) => {
                    world.log(format_args!("{name} fails: {error}"));
                    world.update_faults(node, |faults| faults.crashes += 1);
                    sleep(RESTART_DELAY).await;
                    world.update_faults(node, |faults| faults.crashes -= 1);
                }
            }
        });
    }

    /// Kills the process of `node`, if it is running. Unlike a power loss, this keeps all data that was written to the
    /// disk.
    fn kill(&self, node: NodeId) {
        if let Some((incarnation, task)) = self.0.nodes[node.0].state.lock().incarnation.take() {
            incarnation.end();
            task.abort();
        }
        self.disk(node).unlock();
    }

    /// Simulates a power loss on the disk of `node`, which must already be down.
    pub(super) fn lose_power(&self, node: NodeId) {
        self.disk(node).lose_power(&mut self.0.rngs.lock().disks);
    }
}
