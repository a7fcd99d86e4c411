//! Non-blocking execution of an archetype's steps, shared by the tokio driver, the model checker and the simulator.
//!
//! A *path* is one combination of the `either` and `with` choices in a critical section. An attempt runs one path, and
//! either commits it, or rolls it back because it is blocked, conflicts or fails.

mod durable;

use std::task::{Context, Poll, Waker, ready};

use self::durable::StateStore;
use crate::base::error::{Abort, Error, StepResult, catch_panic};
use crate::exec::archetype::Archetype;
use crate::step_log::{Recorder, StepLog};
use crate::txn::cell::SectionScope;
use crate::txn::section::Section;

/// The result of one attempt to run a critical section, with fixed choices at its `either` and `with` statements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The attempt succeeded, and its changes were committed. After [`Stepper::explore`], the changes are ready to
    /// commit but not committed.
    Taken,
    /// The critical section cannot complete with the `either` and `with` choices that were tried, for example because
    /// an `await` is false. The attempt had no effect.
    Blocked,
    /// Another critical section committed a conflicting change. The attempt had no effect, and can be retried with the
    /// same `either` and `with` choices.
    Conflict,
    /// An assertion, an evaluation or a resource failed. The attempt had no effect.
    Failed(Box<Error>),
}

/// A synchronous executor for an archetype, in which the caller selects the nondeterministic choices of each step.
///
/// A *path* lists the choices to make at the `either` and `with` statements of one critical section.
///
/// # Examples
///
/// Enumerating the successors of a state:
///
/// ```
/// use mpcal_runtime::{Abort, Archetype, Outcome, Section, Stepper};
/// # use mpcal_runtime::value::Value;
///
/// struct Countdown(usize);
///
/// impl Archetype for Countdown {
///     type State = usize;
///
///     // either { n := n - 1 } or { n := n - 2 }
///     fn step(&mut self, section: &mut Section) -> Result<(), Abort> {
///         self.0 -= 1 + section.either(2);
///         Ok(())
///     }
///     // ...
/// #     fn name(&self) -> &'static str { "Countdown" }
/// #     fn process(&self) -> Value { Value::Int(1) }
/// #     fn label_of(_: &usize) -> &'static str { "tick" }
/// #     fn is_done(&self) -> bool { self.0 < 2 }
/// #     fn state(&self) -> &usize { &self.0 }
/// #     fn state_mut(&mut self) -> &mut usize { &mut self.0 }
/// #     fn is_local(&self) -> bool { false }
/// }
///
/// let mut stepper = Stepper::new(Countdown(5));
/// let (mut path, mut successors) = (Vec::new(), Vec::new());
/// loop {
///     if stepper.attempt(&path) == Outcome::Taken {
///         successors.push(*stepper.state());
///         stepper.restore(5);
///     }
///     if !stepper.next_path(&mut path) {
///         break;
///     }
/// }
/// assert_eq!(successors, [4, 3]);
/// ```
pub struct Stepper<A: Archetype> {
    archetype: A,
    pub(crate) section: Section,
    /// The label of the current or most recent step.
    label: &'static str,
    /// The local state to roll back to, or `None` if there is no uncommitted step to undo.
    before: Option<A::State>,
    /// `true` if the code of the current step has already run, so that the next poll must not run it again.
    ///
    /// The step is then waiting for its resources. A step that succeeded waits until it can commit. A step that failed
    /// waits for a check that the failure was not caused by stale reads.
    has_run: bool,
    /// Whether the last call of `explore` ignored its path, so that the section still has older choices.
    has_ignored_path: bool,
    /// The fatal error of the current attempt. Stale reads could have caused the error, so it is reported only after
    /// the attempt's reads have been validated.
    failure: Option<Box<Error>>,
    /// The handle that saves the archetype's local state in the write-ahead log with each step, or `None` if the
    /// archetype is not durable.
    store: Option<Box<dyn StateStore<A>>>,
}

impl<A: Archetype> Stepper<A> {
    /// Creates a stepper that runs `archetype` from its current state.
    pub fn new(archetype: A) -> Self {
        let section = Section::new(archetype.process());
        let label = archetype.label();
        Self {
            archetype,
            section,
            label,
            before: None,
            has_run: false,
            has_ignored_path: false,
            failure: None,
            store: None,
        }
    }

    /// Returns the archetype that this stepper runs.
    pub fn archetype(&self) -> &A {
        &self.archetype
    }

    /// Returns the label of the current or most recent step.
    pub(crate) fn label(&self) -> &'static str {
        self.label
    }

    /// Returns `true` if a step has begun but has been neither committed nor rolled back.
    pub(crate) fn is_open(&self) -> bool {
        self.before.is_some()
    }

    /// Returns the archetype's local state after its last committed step.
    pub fn state(&mut self) -> &A::State {
        self.undo();
        self.before
            .as_ref()
            .unwrap_or_else(|| self.archetype.state())
    }

    /// Replaces the archetype's local state with `state`. The contents of its resources do not change.
    pub fn restore(&mut self, state: A::State) {
        self.undo();
        *self.archetype.state_mut() = state;
    }

    /// Runs the critical section at the current label once, and commits it if possible.
    ///
    /// `path` selects the alternative to take at each `either` and `with`, in execution order and counted from 0.
    /// Choices beyond the end of `path` are 0.
    ///
    /// The outcome is `Blocked` if the archetype has terminated, or if the commit would have to wait for a peer or the
    /// disk.
    ///
    /// An earlier attempt may still be in doubt, which means that other replicas may have decided to commit it. In that
    /// case this method resumes the earlier attempt and ignores `path`.
    pub fn attempt(&mut self, path: &[usize]) -> Outcome {
        let outcome = match self.explore(path) {
            Outcome::Taken => self.commit(),
            other => other,
        };
        self.undo();
        outcome
    }

    /// Runs the critical section at the current label with the choices in `path`, like [`attempt`](Self::attempt), but
    /// does not commit it.
    ///
    /// The caller can inspect the uncommitted step until the next attempt. [`archetype`](Self::archetype) has the local
    /// state after the step, and [`section`](Self::section) holds the changes that a commit would apply.
    pub fn explore(&mut self, path: &[usize]) -> Outcome {
        self.has_ignored_path = true;
        if !self.undo() {
            if self.archetype.is_done() {
                return Outcome::Blocked;
            }
            self.label = self.archetype.label();
            self.before = Some(self.archetype.state().clone());
            self.section.begin_at(path);
            self.has_ignored_path = false;
        }

        match self.poll_ready(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Ok(())) => Outcome::Taken,
            Poll::Ready(Err(abort)) => self.roll_back(abort),
            Poll::Pending => Outcome::Blocked,
        }
    }

    /// Returns the transaction state of the last attempted step. It records which resources the step accessed, and
    /// holds the step's uncommitted changes.
    pub fn section(&mut self) -> &mut Section {
        &mut self.section
    }

    /// Returns the choices that the last attempt made at its `either` and `with` statements. Each is a pair of the
    /// chosen alternative, counted from 0, and the number of alternatives.
    pub fn choices(&self) -> &[(usize, usize)] {
        self.section.choices()
    }

    /// Sets `path` to the next combination of `either` and `with` choices to try, so that a caller can enumerate all
    /// ways to take a step.
    ///
    /// The combination is the one that follows the last attempt's choices in depth-first order. Returns `false` if
    /// there is none, if the archetype had terminated, or if the attempt only resumed an undecided write.
    pub fn next_path(&self, path: &mut Vec<usize>) -> bool {
        !self.has_ignored_path && self.section.successor_path(path)
    }

    /// Starts recording committed steps in `log`.
    pub(crate) fn record(&mut self, log: &StepLog) {
        self.section.record(Recorder::new(
            log.clone(),
            self.archetype.name(),
            self.store.is_some(),
        ));
    }

    /// Begins a step at the current label. The runtime, not the caller, will make the step's `either` and `with`
    /// choices. Returns `false` if the archetype has terminated.
    ///
    /// An unfinished previous step is normally discarded. But if other replicas may already have decided to commit that
    /// step, it is resumed instead of beginning a new one.
    pub(crate) fn begin(&mut self) -> bool {
        if self.undo() {
            return true;
        }
        self.label = self.archetype.label();
        let index = A::label_index_of(self.archetype.state());
        self.section.begin_indexed((index, self.label));
        !self.archetype.is_done()
    }

    /// Attempts the current step with the current `either` and `with` choices, and commits it once its resources are
    /// ready. The step's code runs only at the first poll of an attempt.
    ///
    /// If the attempt does not commit, `self.section` still holds the record of its reads and its uncommitted changes.
    pub(crate) fn poll_attempt(&mut self, cx: &mut Context<'_>) -> Poll<Outcome> {
        match ready!(self.poll_ready(cx)) {
            Ok(()) => Poll::Ready(self.commit()),
            Err(abort) => Poll::Ready(self.roll_back(abort)),
        }
    }

    /// Runs the current step up to the point of committing. The first poll runs the step's code, and later polls only
    /// wait until the resources that it used are ready to commit.
    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        let mut ready = catch_panic(|| self.poll_path(cx));
        // Treat a panic in the step like any other failure: report it only after its reads are confirmed.
        if let (Err(_), false) = (&ready, self.has_run) {
            (self.has_run, self.failure) = (true, ready.err());
            ready = catch_panic(|| self.poll_path(cx));
        }
        let ready = ready.unwrap_or_else(|panic| Poll::Ready(Err(panic.into())));
        if ready.is_pending() {
            self.section.release();
        }
        match (ready, self.failure.is_some()) {
            (Poll::Ready(Ok(())), true) => Poll::Ready(
                self.failure
                    .take()
                    .map_or(Ok(()), |error| Err(error.into())),
            ),
            (ready, _) => ready,
        }
    }

    fn poll_path(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        if !self.has_run {
            match self.run() {
                Ok(()) => self.section.record_before_sending(self.label),
                Err(Abort::Fatal(error)) => self.failure = Some(error),
                Err(abort) => return Poll::Ready(Err(abort)),
            }
            self.has_run = true;
        }
        match &self.failure {
            Some(_) => self.section.poll_confirmation(cx),
            None if self.section.is_local() => Poll::Ready(Ok(())),
            None => self.section.poll_pre_commit(cx),
        }
    }

    fn commit(&mut self) -> Outcome {
        if let Err(abort) = self.section.commit(self.label) {
            return self.roll_back(abort);
        }
        (self.before, self.has_run) = (None, false);

        // Without the copy for rollback, the state's collections can be edited in place.
        self.archetype.after_commit();
        let state = self.archetype.state_mut();
        match &self.store {
            Some(store) => store.apply_deferred_edits(state),
            None => A::apply_deferred_edits(state),
        }
        Outcome::Taken
    }

    fn run(&mut self) -> StepResult<()> {
        if self.store.is_some() || !self.archetype.is_local() {
            self.before
                .get_or_insert_with(|| self.archetype.state().clone());
        }
        if let Some(recorder) = self.section.recorder() {
            recorder.begin();
        }
        self.section.observed.iter_mut().for_each(Vec::clear);
        self.section.stuttering.begin_attempt();

        let inside = SectionScope::enter();
        self.archetype.step(&mut self.section)?;
        drop(inside);

        if self.section.may_stutter() && self.before.as_ref() == Some(self.archetype.state()) {
            return self.section.skip_stuttering();
        }
        match &self.store {
            Some(store) => store.stage(self.archetype.state(), &mut self.section),
            None => Ok(()),
        }
    }

    /// Restores the archetype's local state after an attempt to run a critical section was aborted. `abort` is the
    /// reason, and this method returns the corresponding `Outcome`.
    fn roll_back(&mut self, abort: Abort) -> Outcome {
        (self.has_run, self.failure) = (false, None);
        if let Some(before) = &self.before {
            self.archetype.state_mut().clone_from(before);
        }
        match abort {
            Abort::Retry => {
                self.section.record_blocked(self.label);
                Outcome::Blocked
            }
            // A failure caused by stale reads, local or remote, is only a conflict.
            Abort::Fatal(error) if self.section.is_valid() => {
                Outcome::Failed(Box::new(self.with_context(error)))
            }
            Abort::Fatal(_) | Abort::Conflict => Outcome::Conflict,
        }
    }

    /// Discards the uncommitted step, if possible. Returns `true` if the step could not be discarded.
    ///
    /// A step cannot be discarded if other replicas may have decided to commit it. Such a step stays open.
    pub(crate) fn undo(&mut self) -> bool {
        if self.before.is_some() && !self.section.withdraw() {
            return true;
        }
        (self.has_run, self.failure) = (false, None);
        if let Some(before) = self.before.take() {
            *self.archetype.state_mut() = before;
            self.section.abort();
        }
        false
    }

    /// Wraps `cause` in an error that names this archetype, its process id and its label.
    pub(crate) fn with_context(&self, cause: Box<Error>) -> Error {
        Error::In {
            archetype: self.archetype.name(),
            process: self.archetype.process().to_string(),
            label: self.label,
            cause,
        }
    }
}
