//! The driver: the asynchronous loop that runs one archetype.
//!
//! The driver runs the critical section at the current label. If the section succeeds, the driver waits for its
//! resources to be ready and commits it. If the section returns `Retry`, the driver tries the next path, that is, the
//! next combination of `either` and `with` choices. When every path is blocked, it sleeps until a cell that any path
//! has read changes. It never polls, and it holds no lock while it waits.
//!
//! Concurrency control is optimistic. After a conflict, the driver locks the section's cells in advance for the retry
//! and for the next few steps, so that short sections cannot starve a long one.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::base::error::Error;
use crate::exec::archetype::Archetype;
use crate::exec::probe::{Activity, Probe, Report};
use crate::exec::stepper::{Outcome, Stepper};
use crate::host::inspection::{Inspection, StepEffects};
use crate::host::{self, Host, step_pool};
use crate::measure::{CounterKind, Meter};
use crate::step_log::StepLog;
use crate::txn::explanation::{Detail, Explanation};
use crate::txn::section::Section;
use crate::txn::wait_list::WakePermits;
use crate::value::{abridged, with_excerpts};

/// The number of steps for which a driver uses pessimistic locking after a conflict with another archetype.
///
/// Before each of these steps, the driver locks the shared state that the previous step accessed. This keeps short
/// critical sections from starving a long one.
const PESSIMISTIC_STEPS: u32 = 16;

/// The number of attempts, committed or blocked, after which a driver yields. A longer turn would save writes and fsyncs,
/// but its peers would have no input meanwhile.
const TURN_ATTEMPTS: u32 = 128;

/// A function that inspects the section of a failed step before it is rolled back.
pub(crate) type FailureHook = Box<dyn Fn(&mut Section) + Send + Sync>;

/// The result of [`Driver::step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// One step was committed.
    Committed,
    /// No step was committed, because every path through the critical section is blocked.
    Blocked,
    /// No step was attempted, because the archetype had already terminated.
    Done,
}

/// Execution statistics of one archetype, or their sum over a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// The number of committed steps.
    pub commits: u64,
    /// The number of attempts at a critical section that ended with `Abort::Retry`, for example because an `await` was
    /// false.
    pub retries: u64,
    /// The number of attempts that were repeated because they conflicted with another critical section's commit.
    pub conflicts: u64,
    /// The number of times that the archetype went to sleep because its critical section was blocked for every choice
    /// of `either` branches and `with` values.
    pub sleeps: u64,
}

impl std::ops::AddAssign for Counters {
    fn add_assign(&mut self, other: Self) {
        self.commits += other.commits;
        self.retries += other.retries;
        self.conflicts += other.conflicts;
        self.sleeps += other.sleeps;
    }
}

/// An executor for a single archetype, which runs it to termination or one step at a time.
///
/// Most programs use a [`Node`](crate::Node), which creates a driver for each archetype. A driver on its own takes its
/// steps in the task that awaits it, unless that uses [`host::beside_steps`].
///
/// # Examples
///
/// ```
/// use mpcal_runtime::{Driver, Progress};
/// # use mpcal_runtime::{value::Value, Abort, Archetype, Section};
/// # struct Countdown(u32);
/// # impl Archetype for Countdown {
/// #     type State = u32;
/// #     fn name(&self) -> &'static str { "Countdown" }
/// #     fn process(&self) -> Value { Value::Int(1) }
/// #     fn label_of(_: &u32) -> &'static str { "tick" }
/// #     fn is_done(&self) -> bool { self.0 == 0 }
/// #     fn state(&self) -> &u32 { &self.0 }
/// #     fn state_mut(&mut self) -> &mut u32 { &mut self.0 }
/// #     fn is_local(&self) -> bool { true }
/// #     fn step(&mut self, _: &mut Section) -> Result<(), Abort> { self.0 -= 1; Ok(()) }
/// # }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), mpcal_runtime::Error> {
/// // `Countdown` is an archetype that decrements its state until it is zero.
/// let mut driver = Driver::new(Countdown(3));
/// assert_eq!(driver.step().await?, Progress::Committed);
/// driver.run().await?;
/// assert_eq!(driver.counters().commits, 3);
/// assert_eq!(driver.into_state(), 0);
/// # Ok(())
/// # }
/// ```
pub struct Driver<A: Archetype> {
    stepper: Stepper<A>,
    /// The custom `Host`, such as a simulator, to notify after each committed step. `None` if the archetype runs on the
    /// real operating system.
    host: Option<Arc<dyn Host>>,
    is_observed: bool,
    pub(crate) probe: Arc<Probe>,
    pub(crate) on_failure: Option<FailureHook>,
    counters: Counters,
    meter: Meter,
    /// The number of attempts since the driver last slept or yielded.
    turn_length: u32,
    /// The number of upcoming steps that lock their shared state in advance (pessimistic locking). A conflict with
    /// another archetype sets it to `PESSIMISTIC_STEPS`, and each step decrements it.
    pessimistic_steps: u32,
}

impl<A: Archetype> Driver<A> {
    /// Creates a driver that runs `archetype` from its current state.
    pub fn new(archetype: A) -> Self {
        Self::of(Stepper::new(archetype))
    }

    /// Creates a driver whose steps neither a simulator's observers nor a step log see.
    #[doc(hidden)]
    pub fn unobserved(archetype: A) -> Self {
        Self::with_observation(Stepper::new(archetype), false)
    }

    /// Creates a driver around an existing stepper.
    pub(crate) fn of(stepper: Stepper<A>) -> Self {
        Self::with_observation(stepper, true)
    }

    /// Creates a driver that reports its steps to the host and to a step log only if `is_observed` is `true`.
    pub(crate) fn with_observation(mut stepper: Stepper<A>, is_observed: bool) -> Self {
        let host = host::current()
            .filter(|_| is_observed)
            .inspect(|host| host.started(&|| Inspection::of(stepper.archetype())));
        stepper.section.observed = host
            .as_ref()
            .is_some_and(|host| host.observes_effects())
            .then(Vec::new);
        Self {
            meter: Meter::new(stepper.archetype().name()),
            turn_length: 0,
            stepper,
            host,
            is_observed,
            probe: Arc::default(),
            on_failure: None,
            counters: Counters::default(),
            pessimistic_steps: 0,
        }
    }

    /// Starts recording committed steps in `log`.
    pub(crate) fn record(&mut self, log: &StepLog) {
        if self.is_observed {
            self.stepper.record(log);
        }
    }

    /// Returns the archetype that this driver runs.
    pub fn archetype(&self) -> &A {
        self.stepper.archetype()
    }

    /// Returns the archetype's local state after its last committed step.
    pub fn into_state(mut self) -> A::State {
        self.stepper.state().clone()
    }

    /// Returns the error for an archetype that was spawned after its node had stopped.
    pub(crate) fn stopped_error(&self) -> Error {
        self.stepper.with_context(Box::new(Error::Stopped))
    }

    /// Returns the archetype's execution statistics so far.
    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// Runs the archetype until it terminates, sleeping whenever it is blocked.
    ///
    /// # Errors
    /// Fails if an assertion or an evaluation fails, a resource reports a fatal error, or a step panics.
    ///
    /// # Cancel safety
    /// This method is cancel safe. Each step commits atomically or not at all, so dropping the future loses nothing.
    pub async fn run(&mut self) -> Result<(), Error> {
        let mut calls = WakePermits::default();
        loop {
            if A::IS_SHUFFLED {
                self.yield_randomly().await;
            }

            let is_probed = self.probe.is_requested();
            if is_probed {
                self.stepper.section.explanation = Some(self.probe.new_explanation());
            }
            let progress = calls
                .release_after(pin!(self.next_step()))
                .await
                .map_err(|error| *error)?;
            if is_probed {
                let explanation = self.stepper.section.explanation.take();
                let archetype = self.stepper.archetype();
                let step = (progress, archetype.label(), self.counters.commits);
                report(&self.probe, explanation, step, &|| {
                    Inspection::of(archetype)
                });
            }

            match progress {
                Progress::Committed => self.maybe_yield().await,
                Progress::Blocked => {
                    self.counters.sleeps += 1;
                    self.meter.publish();
                    let has_slept;
                    (has_slept, calls) = {
                        let sleep = self.stepper.section.watch_set().sleep(&self.probe.alarm);
                        self.probe.interrupt(pin!(sleep)).await
                    };
                    if has_slept {
                        self.turn_length = 0;
                    }
                }
                Progress::Done => return Ok(()),
            }
        }
    }

    /// Counts an attempt, and yields to other tasks if that ends the turn.
    async fn maybe_yield(&mut self) {
        self.turn_length += 1;
        if self.turn_length >= TURN_ATTEMPTS || step_pool::is_turn_over() {
            self.end_turn().await;
        }
    }

    /// Yields a geometrically distributed number of times, which gives strong fairness with probability 1.
    ///
    /// Whenever a commit enables a step, that step's process then has a chance to go before all its rivals. In a fixed
    /// order, a process could release a lock and take it again within each of its turns.
    async fn yield_randomly(&mut self) {
        for _ in 0..host::unique().map_or(1, u64::trailing_zeros) {
            self.end_turn().await;
        }
    }

    async fn end_turn(&mut self) {
        self.meter.publish();
        tokio::task::yield_now().await;
        self.turn_length = 0;
    }

    /// Attempts one step, trying each path through the critical section until one commits.
    ///
    /// # Errors
    /// Fails in the same cases as [`run`](Self::run).
    ///
    /// # Cancel safety
    /// This method is cancel safe: the step commits atomically or not at all.
    pub async fn step(&mut self) -> Result<Progress, Error> {
        self.next_step().await.map_err(|error| *error)
    }

    async fn next_step(&mut self) -> Result<Progress, Box<Error>> {
        // An earlier step may have committed and then been cancelled before its `print` output was written.
        if !self.stepper.is_open() && self.stepper.section.has_prints() {
            flush_prints(&mut self.stepper.section).await;
        }
        if !self.stepper.begin() {
            return Ok(Progress::Done);
        }
        if self.pessimistic_steps > 0 {
            self.pessimistic_steps -= 1;
            self.stepper.section.lock_previous();
        }
        loop {
            match poll_fn(|cx| self.stepper.poll_attempt(cx)).await {
                Outcome::Taken => {
                    self.committed();
                    if self.stepper.section.has_prints() {
                        flush_prints(&mut self.stepper.section).await;
                    }
                    return Ok(Progress::Committed);
                }
                Outcome::Blocked => {
                    self.counters.retries += 1;
                    self.meter.count(self.stepper.label(), CounterKind::Retries);
                    if !self.stepper.section.next_path() {
                        return Ok(Progress::Blocked);
                    }
                    self.maybe_yield().await;
                }
                Outcome::Conflict => {
                    self.counters.conflicts += 1;
                    self.meter
                        .count(self.stepper.label(), CounterKind::Conflicts);
                    self.pessimistic_steps = PESSIMISTIC_STEPS;
                    self.stepper.section.retry_path_locked();

                    // Arrivals can invalidate a step that reads the length of a queue again and again.
                    if step_pool::is_turn_over() {
                        self.stepper.section.release();
                        self.end_turn().await;
                        self.stepper.section.lock_previous();
                    }
                }
                Outcome::Failed(error) => {
                    if let Some(inspect) = &self.on_failure {
                        inspect(&mut self.stepper.section);
                    }
                    self.stepper.section.abort();
                    return Err(error);
                }
            }
        }
    }

    /// Updates the statistics after a step has committed. Also notifies the custom `Host`, such as a simulator, if
    /// there is one.
    fn committed(&mut self) {
        let label = self.stepper.label();
        self.counters.commits += 1;
        self.meter.count(label, CounterKind::Commits);
        trace_commit(self.stepper.archetype().name(), label);
        if let Some(host) = &self.host {
            report_effects(host.as_ref(), &mut self.stepper.section);
            host.stepped(&|| Inspection::of(self.stepper.archetype()));
        }
    }
}

#[inline]
fn trace_commit(archetype: &'static str, label: &'static str) {
    tracing::trace!(archetype, label, "committed");
}

/// Writes the values of the model's `print` statements to standard output. A value may depend on changes that are not
/// on disk yet, so this function first waits for the write-ahead log to make those changes durable.
///
/// Printing is rare. Boxing its future keeps the future of every step small.
pub(crate) fn flush_prints(section: &mut Section) -> BoxFuture<'_, ()> {
    Box::pin(async move {
        section.barrier().flushed().await;
        for value in section.take_prints() {
            println!("{value}");
        }
    })
}

/// Answers `probe` after a step that was attempted with an `explanation`. `label` is that of the next step.
#[cold]
fn report(
    probe: &Probe,
    explanation: Option<Box<Explanation>>,
    (progress, label, step_count): (Progress, &'static str, u64),
    inspect: &dyn Fn() -> Inspection,
) {
    let Explanation { detail, paths, .. } = *explanation.unwrap_or_default();
    let (activity, label, paths) = match progress {
        Progress::Committed => (Activity::Running, Some(label), Vec::new()),
        Progress::Blocked => (Activity::Blocked, Some(label), paths),
        Progress::Done => (Activity::Done, None, Vec::new()),
    };
    let variables = match detail {
        Detail::Reads | Detail::Excerpts => Vec::new(),
        Detail::Variables => describe_variables(inspect),
    };

    let report = Report {
        activity,
        label,
        paths,
        step_count,
        variables,
    };
    probe.answer(detail, &report);
}

/// Returns the shortened values of an archetype's variables, and of the parameters that have one.
fn describe_variables(inspect: &dyn Fn() -> Inspection) -> Vec<(&'static str, String)> {
    let inspection = with_excerpts(inspect);

    let mut described = Vec::new();
    for (name, value) in &inspection.variables {
        described.push((*name, abridged(value)));
    }
    for (name, value) in &inspection.parameters {
        described.extend(value.as_ref().map(|value| (*name, abridged(value))));
    }
    described
}

/// Tells `host` what the committed `section` has read and written, if the host has asked for that.
fn report_effects(host: &dyn Host, section: &mut Section) {
    if let Some(accesses) = section.observed.as_mut().map(std::mem::take) {
        host.committed(&StepEffects {
            accesses,
            unflushed: section.barrier().positions(),
        });
    }
}
