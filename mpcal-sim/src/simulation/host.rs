//! The simulator's implementation of the runtime's [`Host`] trait, through which a node reaches the simulated clock,
//! scheduler, network and disk.

use std::future::{Future, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, SystemTime};

use mpcal_runtime::host::{Accept, Boxed, DatagramSocket, Disk, Host, Listener, Stream};
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{Instant, sleep};

use super::Observe;
use super::disk::SimulatedDisk;
use super::network::Incoming;
use super::targeted_faults::Trigger;
use super::world::{NodeId, World};

/// The simulated operating system of one node's process. All tasks of the process reach the clock, network and disk
/// through this [`Host`].
///
/// It lasts from the start of the process until a crash. A restarted node gets a new one.
pub(super) struct SimulatedHost {
    me: Weak<Self>,
    pub(super) world: World,
    pub(super) node: NodeId,
    disk: Arc<SimulatedDisk>,
    state: Mutex<IncarnationState>,
    ended: Notify,
}

/// The state of one run (incarnation) of a simulated node's process: running, paused or ended.
enum IncarnationState {
    Running,
    /// The process is suspended. The field holds the wakers of the tasks that wait for it to resume.
    Paused(Vec<Waker>),
    Ended,
}

impl SimulatedHost {
    pub(super) fn new(world: World, node: NodeId, disk: Arc<SimulatedDisk>) -> Arc<Self> {
        let state = Mutex::new(IncarnationState::Running);
        let ended = Notify::new();
        Arc::new_cyclic(|me| Self {
            me: me.clone(),
            world,
            node,
            disk,
            state,
            ended,
        })
    }

    /// Passes an event to each observer, with the name under which they see this node.
    fn notify(&self, notify: impl Fn(&mut dyn Observe, &str)) {
        if let Some(name) = self.world.observed_name(self.node) {
            self.world
                .notify_observers(|observer| notify(observer, &name));
        }
    }

    fn me(&self) -> Arc<Self> {
        self.me
            .upgrade()
            .expect("an incarnation is only used through its `Arc`")
    }

    /// Ends this run of the node's process, as a crash does. The process's tasks are never polled again.
    pub(super) fn end(&self) {
        *self.state.lock() = IncarnationState::Ended;
        self.ended.notify_waiters();
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(*self.state.lock(), IncarnationState::Ended)
    }

    /// Waits until this run of the node's process has ended, for example in a simulated crash.
    pub(super) async fn ended(&self) {
        let mut ended = pin!(self.ended.notified());
        // Register before checking the state, so that no notification is missed.
        ended.as_mut().enable();
        if !self.has_ended() {
            ended.await;
        }
    }

    pub(super) fn pause(&self) {
        let state = &mut *self.state.lock();
        if matches!(state, IncarnationState::Running) {
            *state = IncarnationState::Paused(Vec::new());
        }
    }

    pub(super) fn resume(&self) {
        let state = &mut *self.state.lock();
        if let IncarnationState::Paused(wakers) = state {
            wakers.drain(..).for_each(Waker::wake);
            *state = IncarnationState::Running;
        }
    }
}

/// Returns the speed of a clock that drifts by `drift` parts per million, relative to the world's clock, as a numerator
/// and a denominator.
fn speed(drift: i64) -> (i128, i128) {
    (1_000_000 + i128::from(drift), 1_000_000)
}

/// Multiplies a duration by a fraction.
fn scaled(time: Duration, (numerator, denominator): (i128, i128)) -> Duration {
    Duration::from_nanos((time.as_nanos() as i128 * numerator / denominator) as u64)
}

impl Host for SimulatedHost {
    fn clock(&self, at: Instant) -> Instant {
        let (drift, ahead) = self.world.clock_of(self.node);
        self.world.start() + scaled(at - self.world.start(), speed(drift)) + ahead
    }

    fn runtime_clock(&self, at: Instant) -> Instant {
        let (drift, ahead) = self.world.clock_of(self.node);
        let passed = (at - self.world.start()).saturating_sub(ahead);
        let (numerator, denominator) = speed(drift);
        self.world.start() + scaled(passed, (denominator, numerator)) + Duration::from_millis(1)
    }

    fn is_isolated(&self) -> bool {
        !*self.world.network().has_strangers.lock()
    }

    fn time_of_day(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.world.elapsed()
    }

    fn poll_task(&self, cx: &mut Context<'_>) -> Poll<()> {
        match &mut *self.state.lock() {
            IncarnationState::Running => {}
            IncarnationState::Paused(wakers) => {
                wakers.push(cx.waker().clone());
                return Poll::Pending;
            }
            IncarnationState::Ended => return Poll::Pending,
        }
        self.world.check_invariants();
        if self.world.should_run_task() {
            return Poll::Ready(());
        }
        // Yield, so that other tasks run first. This randomizes the task schedule.
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    fn started(&self, inspect: &dyn Fn() -> Inspection) {
        self.world
            .record(|recorder, at| recorder.step(at, self.world.name(self.node), true, inspect));
        if let Some(name) = self.world.observed_name(self.node) {
            self.world.observe(inspect, |observer, archetype| {
                observer.start(&name, archetype)
            });
        }
    }

    fn stepped(&self, inspect: &dyn Fn() -> Inspection) {
        self.world
            .record(|recorder, at| recorder.step(at, self.world.name(self.node), false, inspect));
        self.world.count_step(self.node, inspect);
        if let Some(name) = self.world.observed_name(self.node) {
            self.world.observe(inspect, |observer, archetype| {
                observer.step(&name, archetype)
            });
        }
        self.world.check_invariants();
    }

    fn observes_effects(&self) -> bool {
        self.world.observes_effects()
    }

    fn committed(&self, effects: &StepEffects) {
        self.world.record(|recorder, _| recorder.effects(effects));
        self.notify(|observer, name| observer.effects(name, effects));
    }

    fn flushed(&self, last: LogPosition) {
        if !self.has_ended() {
            self.notify(|observer, name| observer.flush(name, last));
        }
    }

    fn recovered(&self, last: LogPosition) {
        self.notify(|observer, name| observer.recover(name, last));
    }

    fn leads(&self, epoch: u64) {
        self.world.take_over(self.node, epoch);
    }

    fn run_apart(&self, _: &str, work: Boxed<()>) -> io::Result<()> {
        tokio::spawn(with_disk_latency(self.me(), work));
        Ok(())
    }

    fn disk(&self) -> Arc<dyn Disk> {
        self.disk.clone()
    }

    fn random(&self, bytes: &mut [u8]) -> io::Result<()> {
        self.world.random_bytes(bytes);
        Ok(())
    }

    fn listen(&self, at: SocketAddr) -> Boxed<io::Result<Listener>> {
        let result = self
            .world
            .listen(self.me(), at)
            .map(|(address, connections)| {
                Listener::new(SimulatedListener {
                    address,
                    connections: Arc::new(tokio::sync::Mutex::new(connections)),
                })
            });
        Box::pin(std::future::ready(result))
    }

    fn connect(&self, to: SocketAddr) -> Boxed<io::Result<Stream>> {
        Box::pin(self.world.clone().connect(self.me(), to))
    }

    fn resolve(&self, name: &str, port: u16) -> Boxed<io::Result<Vec<SocketAddr>>> {
        Box::pin(std::future::ready(self.world.resolve(name, port)))
    }

    fn bind(&self, at: SocketAddr) -> Boxed<io::Result<DatagramSocket>> {
        Box::pin(std::future::ready(self.world.bind(self.me(), at)))
    }
}

/// Simulates a slow disk for `work`, a future that does background disk I/O. Each poll of `work` is delayed by a random
/// latency.
///
/// This is also where a targeted fault can crash or partition the node around an `fsync`. `Trigger::BeforeFlush` fires
/// before each poll. `Trigger::AfterFlush` fires after a poll that completed an `fsync`.
async fn with_disk_latency(life: Arc<SimulatedHost>, mut work: Boxed<()>) {
    let SimulatedHost {
        world, node, disk, ..
    } = &*life;
    let mut delay = None;
    poll_fn(|cx| {
        let waited = delay.get_or_insert_with(|| Box::pin(sleep(world.disk_latency(*node))));
        ready!(waited.as_mut().poll(cx));
        delay = None;
        if !life.has_ended() {
            world.on_trigger(*node, Trigger::BeforeFlush);
        }
        let flush_count = disk.flush_count();
        let polled = work.as_mut().poll(cx);
        if disk.flush_count() > flush_count {
            world.log_detail(format_args!(
                "{} syncs a file, hash {:08x}",
                world.name(*node),
                disk.hash() as u32
            ));
            world.on_flush(*node);
        }
        polled
    })
    .await;
}

/// A node's handle to a simulated TCP listener.
struct SimulatedListener {
    address: SocketAddr,
    connections: Arc<tokio::sync::Mutex<UnboundedReceiver<Incoming>>>,
}

impl Accept for SimulatedListener {
    fn accept(&self) -> Boxed<io::Result<Incoming>> {
        let connections = self.connections.clone();
        Box::pin(async move {
            connections
                .lock()
                .await
                .recv()
                .await
                .ok_or_else(|| io::ErrorKind::NotConnected.into())
        })
    }

    fn address(&self) -> SocketAddr {
        self.address
    }
}
