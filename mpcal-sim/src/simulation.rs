//! Deterministic simulation with fault injection.
//!
//! A [`Simulation`] runs a system's production nodes on one thread, with a virtual clock, network and disk. A seed
//! determines the whole run: task scheduling, delays, partitions, crashes, lost disk writes and clock drift. The same
//! seed therefore reproduces a failure. [`check`] runs a test with many seeds and shrinks the first failure.
//!
//! A *node* is a future, such as the one that [`Node::join`](mpcal_runtime::Node::join) returns. The simulator creates
//! a new future for each *incarnation* of the node, which lasts from a start to the next crash. All access to the
//! environment through the runtime is simulated: mailboxes, timers, write-ahead logs, tasks and random numbers.
//! Simulated time advances as soon as all tasks are idle.
//!
//! The *workload* is a future that plays the system's clients. A run has two phases:
//!
//! 1. The simulator injects the faults of a [`Plan`], which it generates from the seed and the rates in [`Faults`].
//! 2. All faults have ended and all nodes are running. The workload must now finish within a time limit.
//!
//! To test that the system recovers from faults, make the workload await [`World::healed`] before its last requests.
//! In [liveness mode](Simulation::liveness), only a quorum heals, and the faults of the other nodes never end.
//!
//! # Examples
//!
//! ```
//! use std::io;
//! use std::net::SocketAddr;
//! use mpcal_runtime::host::{Listener, Stream};
//! use mpcal_sim::simulation;
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! fn address() -> SocketAddr {
//!     SocketAddr::from(([10, 0, 0, 1], 7000))
//! }
//!
//! async fn server() -> io::Result<()> {
//!     let listener = Listener::bind(address()).await?;
//!     loop {
//!         let (mut stream, _) = listener.accept().await?;
//!         stream.write_u8(42).await?;
//!     }
//! }
//!
//! // With each of three seeds, the server must respond after a minute of random faults.
//! simulation::check(3, |mut simulation| {
//!     simulation.node("server", server);
//!     simulation.run(|world| async move {
//!         world.healed().await;
//!         let mut stream = Stream::connect(address()).await?;
//!         assert_eq!(stream.read_u8().await?, 42);
//!         io::Result::Ok(())
//!     })
//! });
//! ```

mod bandwidth;
mod datagrams;
mod deployment;
mod disk;
mod faults;
mod host;
mod liveness;
mod names;
mod network;
mod page;
mod permanent_faults;
mod plan;
mod recorder;
mod replicas;
mod seeds;
mod source;
mod targeted_faults;
mod trace;
mod upgrades;
mod world;

use std::any::Any;
use std::cell::Cell;
use std::fmt::Display;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::{Duration, Instant};

use fastrand::Rng;
use mpcal_runtime::host::within;
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use tokio::time::sleep;

pub use self::deployment::SimulatedCluster;
use self::host::SimulatedHost;
pub use self::liveness::Liveness;
use self::liveness::LivenessPlan;
pub use self::permanent_faults::PermanentFault;
use self::permanent_faults::PermanentFaults;
pub use self::plan::{Fault, Faults, Plan};
pub use self::seeds::{CheckSummary, check};
pub use self::source::{BranchFinder, BranchSource, RecordedStep, SectionSource};
pub use self::targeted_faults::Trigger;
pub use self::trace::Trace;
pub use self::upgrades::Upgrade;
use self::upgrades::{NextProgram, Rollout};
pub use self::world::World;
use self::world::{Checks, NodeFactory, SimulatedNode};

/// A builder for one simulated run: its seed, nodes, faults and invariants.
///
/// # Examples
///
/// ```
/// use std::io;
/// use std::time::Duration;
/// use mpcal_sim::simulation::{Failure, Fault, Faults, Simulation};
///
/// let second = Duration::from_secs(1);
/// let mut simulation = Simulation::new(1);
/// simulation.node("idle", || std::future::pending::<io::Result<()>>());
/// simulation.faults(Faults::none()).fault(second, Fault::Kill("idle".to_owned(), second));
///
/// // This workload never finishes, so the run fails five simulated seconds after the node has restarted.
/// let run = simulation.recovery_timeout(5 * second).run(|_| std::future::pending::<io::Result<()>>());
/// assert_eq!(run.outcome, Err(Failure::NoProgress(5 * second)));
/// assert_eq!(run.simulated.as_secs(), 7);
/// ```
pub struct Simulation {
    seed: u64,
    /// A filter on the run's random faults, for shrinking and reproducing failures. The seed generates a list of
    /// faults, and only the faults at these indices are injected. `None` injects the whole list.
    only: Option<Vec<usize>>,
    /// The recorder for the run's events, which is empty until the run starts. It is chosen in advance because it
    /// determines how many events are kept as text.
    trace: Trace,
    faults: Faults,
    /// The faults that are injected for every seed, in addition to the random ones.
    fixed_faults: Plan,
    nodes: Vec<(String, NodeFactory)>,
    next_programs: Vec<NextProgram>,
    checks: Checks,
    names: names::Names,
    has_strangers: bool,
    recovery_timeout: Duration,
    liveness: Option<Liveness>,
}

/// A model whose invariants a simulation can check. `mpcal_check::Interpreted` implements it.
pub trait Invariants {
    /// Creates an observer that checks the model's invariants during a simulated run. The simulator notifies the
    /// observer after each step of an archetype.
    ///
    /// # Panics
    /// If the model has no invariant that can be checked on running nodes.
    fn observer(&self) -> Box<dyn Observe>;

    /// Returns the source text of the model's critical sections, for the page of a failed run. Default: none.
    fn sections(&self) -> Vec<SectionSource> {
        Vec::new()
    }

    /// Returns the function that finds the branches of the last steps on that page. Default: `None`.
    fn branch_finder(&self) -> Option<BranchFinder> {
        None
    }
}

impl<P: std::ops::Deref<Target: Invariants>> Invariants for P {
    fn observer(&self) -> Box<dyn Observe> {
        (**self).observer()
    }

    fn sections(&self) -> Vec<SectionSource> {
        (**self).sections()
    }

    fn branch_finder(&self) -> Option<BranchFinder> {
        (**self).branch_finder()
    }
}

/// An observer that the simulator notifies of every step of every archetype, for example to check invariants.
pub trait Observe: Send + 'static {
    /// Notifies the observer that an archetype has started on `node`. This includes restarts after a crash and restarts
    /// by the archetype's supervisor.
    ///
    /// # Errors
    /// Returns a [`Failure`] to fail the run because of the archetype's starting state.
    fn start(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure>;

    /// Notifies the observer that an archetype on `node` has committed a step.
    ///
    /// # Errors
    /// Returns a [`Failure`] to fail the run because of the step or the resulting state.
    fn step(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure>;

    /// Notifies the observer that the workload has finished successfully.
    ///
    /// # Errors
    /// Returns a [`Failure`] if the run as a whole is invalid.
    fn end(&self) -> Result<(), Failure>;

    /// Returns `true` if the observer needs the [effects](Self::effects) of steps. Recording them slows a run down.
    fn needs_effects(&self) -> bool {
        false
    }

    /// Passes the reads and writes of a step on `node` to the observer, if any observer
    /// [needs](Self::needs_effects) them. The call of [`step`](Self::step) for the same step follows immediately.
    fn effects(&mut self, node: &str, effects: &StepEffects) {
        let _ = (node, effects);
    }

    /// Notifies the observer that a write-ahead log of `node` is on disk up to the record at `last`.
    fn flush(&mut self, node: &str, last: LogPosition) {
        let _ = (node, last);
    }

    /// Notifies the observer that `node` has stopped because of a fault or an upgrade.
    fn crash(&mut self, node: &str) {
        let _ = node;
    }

    /// Notifies the observer that `node`, which has [crashed](Self::crash), has
    /// [lost its disk](PermanentFault::DiskLoss).
    #[doc(hidden)]
    fn lose_disk(&mut self, node: &str) {
        let _ = node;
    }

    /// Notifies the observer that `node` has opened a write-ahead log whose final record is at `last`. The steps that
    /// depended on later records were undone by a crash.
    fn recover(&mut self, node: &str, last: LogPosition) {
        let _ = (node, last);
    }

    /// Notifies the observer that `node` is being [upgraded](Simulation::upgrade).
    fn upgrade(&mut self, node: &str) {
        let _ = node;
    }
}

/// The result of one simulated run. `T` is the workload's return value.
#[derive(Debug)]
pub struct Run<T> {
    /// The seed that determined the run.
    pub seed: u64,
    /// The faults that were injected before the run ended.
    pub plan: Plan,
    /// The upgrades that began before the run ended, in chronological order.
    pub upgrades: Vec<Upgrade>,
    /// The names of the nodes in the [core](World::core).
    pub core: Vec<String>,
    /// The permanent faults that began before the run ended, with their start times.
    pub permanent_faults: Vec<(Duration, PermanentFault)>,
    /// The random events of this run, as indices into the list that the seed generates: temporary faults, then
    /// upgrades, then permanent faults. Shrinking reruns the seed with subsets of these indices.
    fault_indices: Vec<usize>,
    /// The workload's return value, or the reason why the run failed.
    pub outcome: Result<T, Failure>,
    /// The trace of the run's events.
    pub trace: Trace,
    /// The duration of the run in simulated time.
    pub simulated: Duration,
    /// The duration of the run in wall-clock time.
    pub elapsed: Duration,
}

/// The reason why a simulated run failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// A node panicked, busy-waited, or returned an error other than an injected disk error. The fields are the node's
    /// name and the error message.
    #[error("{0} has failed: {1}")]
    Node(String, String),
    /// An invariant was violated. The fields are the invariant's name and a description of the violation.
    #[error("invariant {0} is violated: {1}")]
    Invariant(String, String),
    /// An invariant could not be evaluated, or an upgrade did not take place, so the run proves nothing. The field
    /// gives the reason.
    #[error("{0}")]
    Unchecked(String),
    /// The workload returned an error or panicked. The field is the error message.
    #[error("{0}")]
    Scene(String),
    /// The workload did not finish within this time after the last fault ended.
    #[error("workload did not finish within {0:?} after the last fault ended")]
    NoProgress(Duration),
}

impl Simulation {
    /// Creates a simulation with the given seed, no nodes, and the fault rates of [`Faults::default`].
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            only: None,
            trace: Trace::default(),
            faults: Faults::default(),
            fixed_faults: Plan::default(),
            nodes: Vec::new(),
            next_programs: Vec::new(),
            checks: Checks::default(),
            names: names::Names::new(),
            has_strangers: false,
            recovery_timeout: Duration::from_secs(60),
            liveness: None,
        }
    }

    /// Returns the seed that determines the run.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Adds a node. The simulator calls `start` whenever the node starts or restarts, and runs the returned future.
    ///
    /// If the future fails because of an injected disk error, the node restarts after one second. The simulator
    /// recognizes that case by finding the disk error's message in the text of the returned error. Any other error
    /// fails the run.
    pub fn node<F, E>(
        &mut self,
        name: impl Into<String>,
        start: impl FnMut() -> F + Send + 'static,
    ) -> &mut Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Display,
    {
        self.nodes.push((name.into(), node_factory(start)));
        self
    }

    /// Gives the [node](Self::node) `name` a new program, which replaces the previous one during the run. The simulator
    /// kills the node and restarts it with `start`, on the same disk.
    ///
    /// The calls for all nodes make up a rolling upgrade. The seed determines its order and its times, which lie within
    /// [`Faults::during`], or within the first ten seconds if that is longer. The upgrades never overlap each other,
    /// but do overlap faults. A second call for a node adds a third program, and so on, which can test a rollback.
    ///
    /// [`World::healed`] waits for the last upgrade. Shrinking removes the upgrades that a failure does not need.
    ///
    /// # Examples
    ///
    /// ```
    /// use std::io;
    /// use mpcal_sim::simulation::Simulation;
    ///
    /// let mut simulation = Simulation::new(1);
    /// for name in ["a", "b"] {
    ///     simulation.node(name, || std::future::pending::<io::Result<()>>());
    ///     simulation.upgrade(name, || std::future::pending::<io::Result<()>>());
    /// }
    /// let run = simulation.run(|world| async move {
    ///     world.healed().await;
    ///     io::Result::Ok(())
    /// });
    /// assert_eq!(run.upgrades.len(), 2);
    /// ```
    pub fn upgrade<F, E>(
        &mut self,
        name: impl Into<String>,
        start: impl FnMut() -> F + Send + 'static,
    ) -> &mut Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Display,
    {
        self.next_programs.push(NextProgram {
            node: name.into(),
            at: None,
            start: node_factory(start),
        });
        self
    }

    /// Upgrades a node like [`upgrade`](Self::upgrade), but at the time `at` after the start of the run, for every
    /// seed. The node is down for 100 ms. Shrinking never removes this upgrade.
    pub fn upgrade_at<F, E>(
        &mut self,
        at: Duration,
        name: impl Into<String>,
        start: impl FnMut() -> F + Send + 'static,
    ) -> &mut Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Display,
    {
        self.next_programs.push(NextProgram {
            node: name.into(),
            at: Some(at),
            start: node_factory(start),
        });
        self
    }

    /// Injects only some of the run's random faults, for example to reproduce a failure with fewer faults. The seed
    /// generates a list of faults, and `indices` selects from that list. `None` selects all of them.
    pub fn only(&mut self, indices: Option<Vec<usize>>) {
        self.only = indices;
    }

    /// Sets the rates at which random faults are injected.
    pub fn faults(&mut self, faults: Faults) -> &mut Self {
        self.faults = faults;
        self
    }

    /// Injects `fault` at the time `at` after the start of the run, for every seed. Shrinking never removes this fault.
    pub fn fault(&mut self, at: Duration, fault: Fault) -> &mut Self {
        self.fixed_faults.0.push((at, fault));
        self
    }

    /// Partitions `nodes` from all other nodes and the workload, from the time `at` for the given `duration`. See
    /// [`Fault::Partition`].
    pub fn partition(
        &mut self,
        at: Duration,
        nodes: impl IntoIterator<Item = impl Into<String>>,
        duration: Duration,
    ) -> &mut Self {
        self.fault(
            at,
            Fault::Partition(nodes.into_iter().map(Into::into).collect(), duration),
        )
    }

    /// Adds an invariant, which is checked after each step of an archetype and whenever a node's task resumes.
    ///
    /// The closure `holds` returns `Err` with a description if the invariant is violated, and must not block. To check
    /// the invariants of a model, use [`invariants_of`](Self::invariants_of).
    pub fn invariant(
        &mut self,
        name: impl Into<String>,
        holds: impl FnMut() -> Result<(), String> + Send + 'static,
    ) -> &mut Self {
        self.checks.invariants.push((name.into(), Box::new(holds)));
        self
    }

    /// Adds an observer that is notified of every step of every archetype.
    pub fn observe(&mut self, observer: impl Observe) -> &mut Self {
        self.checks.observers.push(Box::new(observer));
        self
    }

    /// Checks a model's invariants on the variables of all nodes, after each step of one of the model's archetypes.
    ///
    /// The simulator evaluates the invariants that the model's configuration lists, and its properties of the forms
    /// `[]P` and `[][A]_v`. The configuration must assign the constants that the nodes use. `model` is usually an
    /// `mpcal_check::Interpreted`, which requires that crate's feature `interpret`.
    ///
    /// The formulas can read `pc` and the local variables of processes. They can also read a global variable that is
    /// passed as a `ref` parameter without a mapping macro, if its resource exposes a
    /// [value](mpcal_runtime::MappingMacro::value), as `Shared` and `Durable` do. Each global variable, or each of its
    /// entries, must be stored on a single node. For a variable behind standard mapping macros, such as a link, the
    /// simulator derives the value from the reads and writes of each step. The run fails if a formula reads any other
    /// variable, such as a budget, or the state of a process that never runs.
    ///
    /// A crash that resets or undoes state is not a step, so `[][A]_v` is not checked for that change.
    ///
    /// # Panics
    /// If the configuration lists no such formula, or if a formula needs state of procedures that generated code does
    /// not expose.
    pub fn invariants_of(&mut self, model: &(impl Invariants + ?Sized)) -> &mut Self {
        self.checks.observers.push(model.observer());
        if let Some(recorder) = &self.checks.recorder {
            recorder
                .lock()
                .add_model(model.sections(), model.branch_finder());
        }
        self
    }

    /// Sets the simulated time within which the workload must finish after the last fault ends. The default is one
    /// minute.
    pub fn recovery_timeout(&mut self, timeout: Duration) -> &mut Self {
        self.recovery_timeout = timeout;
        self
    }

    /// Enables liveness mode, which tests that a healthy quorum makes progress whatever happens to the other nodes.
    ///
    /// The seed chooses the quorum, which is called the [core](World::core), and [permanent faults](PermanentFault) for
    /// the other nodes. The workload must await [`World::healed`], and then finish within the
    /// [recovery timeout](Self::recovery_timeout). Shrinking removes the permanent faults that a failure does not need.
    pub fn liveness(&mut self, liveness: Liveness) -> &mut Self {
        self.liveness = Some(liveness);
        self
    }

    /// Runs the simulation until the workload finishes or the run fails. Afterwards, this builder is reset to the state
    /// that [`new`](Self::new) returns.
    ///
    /// The workload can use the simulated network. It is never crashed, paused or otherwise targeted by a fault.
    ///
    /// # Panics
    /// If a [fixed fault](Self::fault) or an [upgrade](Self::upgrade) names an unknown node, if the
    /// [core](Self::liveness) cannot be chosen, or if the operating system has run out of threads, timers or file
    /// descriptors.
    pub fn run<T, E: Display, F: Future<Output = Result<T, E>>>(
        &mut self,
        workload: impl FnOnce(World) -> F,
    ) -> Run<T> {
        // The workload's types are erased, so that the simulator is compiled once and not for each test.
        let output = Cell::new(None);
        let run = self.run_erased(Box::new(|world| {
            let workload = workload(world);
            let output = &output;
            Box::pin(async move {
                workload
                    .await
                    .map(|value| output.set(Some(value)))
                    .map_err(|error| format!("{error:#}"))
            })
        }));
        let Run {
            seed,
            plan,
            upgrades,
            core,
            permanent_faults,
            fault_indices,
            outcome,
            trace,
            simulated,
            elapsed,
        } = run;
        let outcome = outcome.map(|()| {
            output
                .take()
                .expect("a run succeeds only if its workload has returned")
        });
        Run {
            seed,
            plan,
            upgrades,
            core,
            permanent_faults,
            fault_indices,
            outcome,
            trace,
            simulated,
            elapsed,
        }
    }

    fn run_erased(&mut self, workload: Workload<'_>) -> Run<()> {
        let start = Instant::now();
        let simulation = std::mem::replace(self, Self::new(self.seed));
        simulation.checks.warn_of_unobserved_shards();

        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        let mut run = runtime
            .expect("the tokio runtime can be built")
            .block_on(simulation.execute(workload));
        run.elapsed = start.elapsed();
        run
    }

    /// Makes the nodes demand credentials as they do on a real network. By default, simulated nodes need none.
    pub fn assume_strangers(&mut self) -> &mut Self {
        self.has_strangers = true;
        self
    }

    /// Generates the fault plan, starts the nodes, and polls the workload until it finishes, a check fails or the
    /// recovery timeout expires.
    async fn execute(self, workload: Workload<'_>) -> Run<()> {
        let Self {
            seed,
            only,
            trace,
            faults,
            fixed_faults,
            nodes,
            mut next_programs,
            checks,
            names: host_names,
            has_strangers,
            recovery_timeout,
            liveness,
        } = self;
        let mut seeds = Rng::with_seed(seed);
        let names: Vec<String> = nodes.iter().map(|(name, _)| name.clone()).collect();
        if let Some(name) = fixed_faults
            .0
            .iter()
            .flat_map(|(_, fault)| fault.nodes())
            .find(|name| !names.contains(name))
        {
            panic!("a fault is planned for `{name}`, but the nodes are {names:?}");
        }
        if let Some(NextProgram { node, .. }) = next_programs
            .iter()
            .find(|next| !names.contains(&next.node))
        {
            panic!("an upgrade is planned for `{node}`, but the nodes are {names:?}");
        }
        let random = Plan::random(&mut seeds.fork(), &faults, &names);
        let rollout = Rollout::new(seed, &next_programs, faults.during);
        // Use the end of the full plan, so that shrinking does not reduce the time that the workload has.
        let end = random.end().max(fixed_faults.end()).max(rollout.end());
        let LivenessPlan {
            core,
            faults: permanent,
            end,
        } = match &liveness {
            Some(liveness) => liveness.plan(seed, &names, end),
            None => LivenessPlan {
                core: names,
                faults: Vec::new(),
                end,
            },
        };
        let temporary = random
            .0
            .iter()
            .map(|(at, _)| *at)
            .chain(rollout.seeded.iter().map(|up| up.at));
        let times: Vec<_> = temporary
            .chain(permanent.iter().map(|(at, _)| *at))
            .collect();
        let mut fault_indices: Vec<_> = (0..times.len()).collect();
        fault_indices.retain(|index| only.as_ref().is_none_or(|only| only.contains(index)));
        let selected = fault_indices
            .iter()
            .filter_map(|index| random.0.get(*index));
        let mut plan = Plan(selected.chain(&fixed_faults.0).cloned().collect());
        plan.0.sort_by_key(|(at, _)| *at);
        let selected = fault_indices
            .iter()
            .filter_map(|index| rollout.seeded.get(index.checked_sub(random.0.len())?));
        let mut upgrades: Vec<_> = selected.chain(&rollout.fixed).cloned().collect();
        upgrades.sort_by_key(|upgrade| upgrade.at);
        let first_permanent = times.len() - permanent.len();
        let selected = fault_indices
            .iter()
            .filter_map(|index| permanent.get(index.checked_sub(first_permanent)?));
        let permanent: Vec<_> = selected.cloned().collect();
        let drift = i64::from(faults.drift.min(Faults::MAX_DRIFT));
        let mut drifts = seeds.fork();
        let nodes = nodes
            .into_iter()
            .map(|(name, first)| {
                let later = next_programs
                    .extract_if(.., |next| next.node == name)
                    .map(|next| next.start);
                let programs = std::iter::once(first).chain(later).collect();
                SimulatedNode::new(name, programs, drifts.i64(-drift..=drift))
            })
            .collect();
        let world = World::new(seeds, nodes, checks, trace);
        *world.network().names.lock() = host_names;
        *world.network().has_strangers.lock() = has_strangers;
        world.permanent_faults().core = core;
        world.nodes().for_each(|node| world.start_node(node));
        let life = SimulatedHost::new(
            world.clone(),
            world.workload_id(),
            std::sync::Arc::default(),
        );
        let mut workload = pin!(within(life, workload(world.clone())));
        let workload = poll_fn(|cx| match catch_panic(|| workload.as_mut().poll(cx)) {
            Ok(polled) => polled,
            Err(panic) => Poll::Ready(Err(format!("the workload failed: {panic}"))),
        });
        let outcome = tokio::select! {
            biased;
            failure = world.failure() => Err(failure),
            result = workload => world.verdict(result),
            () = async { world.inject_faults(&plan, &upgrades, &permanent, end).await; sleep(recovery_timeout).await } => Err(Failure::NoProgress(recovery_timeout)),
        };
        let simulated = world.elapsed();
        let outcome = match upgrades.iter().find(|upgrade| upgrade.at + upgrade.downtime > simulated) {
            Some(Upgrade { node, .. }) if outcome.is_ok() => Err(Failure::Unchecked(format!(
                "the workload finished before {node} was upgraded: let it wait for `World::healed`"
            ))),
            None if outcome.is_ok() && liveness.is_some() && !world.is_healed() => Err(Failure::Unchecked(
                "the workload finished before the core had healed: let it wait for `World::healed`".to_owned(),
            )),
            _ => outcome,
        };
        plan.0.retain(|(at, _)| *at <= simulated);
        upgrades.retain(|upgrade| upgrade.at <= simulated);
        fault_indices.retain(|index| times[*index] <= simulated);
        let PermanentFaults {
            core,
            injected: permanent_faults,
        } = world.permanent_faults().clone();
        let trace = world.end();
        let elapsed = Duration::ZERO;
        Run {
            seed,
            plan,
            upgrades,
            core,
            permanent_faults,
            fault_indices,
            outcome,
            trace,
            simulated,
            elapsed,
        }
    }
}

/// A workload whose types are erased.
type Workload<'w> =
    Box<dyn FnOnce(World) -> Pin<Box<dyn Future<Output = Result<(), String>> + 'w>> + 'w>;

/// Erases the types of a node's program.
fn node_factory<F, E>(mut start: impl FnMut() -> F + Send + 'static) -> NodeFactory
where
    F: Future<Output = Result<(), E>> + Send + 'static,
    E: Display,
{
    Box::new(move || {
        let process = start();
        Box::pin(async move { process.await.map_err(|error| format!("{error:#}")) })
    })
}

/// Runs test code and converts a panic into an error message. The failure report then includes the seed, which a bare
/// panic would not.
fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| panic_message(panic.as_ref()))
}

/// Formats a panic's payload as an error message.
///
/// The message always starts with the same three words. Shrinking compares failure messages by their first three words,
/// so it treats all panics of nodes as the same failure.
fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    format!(
        "panicked with message: {}",
        text.unwrap_or("(not a string)")
    )
}
