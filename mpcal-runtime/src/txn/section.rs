//! The transaction handle through which a critical section accesses shared state and makes choices.

mod pick;
mod queue_order;
mod subsets;

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::SystemTime;

use mpcal_values::steps::Access;
use tokio::runtime::Handle;
use xxhash_rust::xxh3::xxh3_64;

use crate::base::error::{Abort, Error, StepResult};
use crate::host;
use crate::step_log::Recorder;
use crate::txn::cell::Cell;
use crate::txn::choice::{Chooser, LabelKey};
use crate::txn::explanation::{Explanation, Obstacle};
use crate::txn::footprint::Footprint;
use crate::txn::ready_set::ReadySets;
use crate::txn::stuttering::Stuttering;
use crate::txn::wait_list::WatchSet;
use crate::value::{Data, Value};
use crate::wal::{FlushBarrier, Wal};

/// The transaction handle for one attempt at a critical section.
///
/// The handle buffers the section's writes, tracks its reads, resolves its nondeterministic choices and identifies the
/// running process. Code in a critical section must not block or draw random numbers by other means, and must read the
/// time only with [`host::now`].
///
/// # Examples
///
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Shared;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut balance = Shared::new(10_i64);
/// let remaining = commit(|section| {
///     let before = balance.read(section, &())?;
///     section.wait_for(before >= 3)?;
///     balance.write(section, &(), before - 3)?;
///     balance.read(section, &())
/// });
/// assert_eq!(remaining.await.unwrap(), 7);
/// # }
/// ```
pub struct Section {
    process: Value,
    /// The hash of `process`, once it has been needed.
    process_hash: Option<u64>,
    footprint: Footprint,
    chooser: Chooser,
    ready_sets: ReadySets,
    watch_set: WatchSet,
    prints: Vec<Value>,
    /// The wall-clock time of the current attempt, once it has been needed.
    time_of_day: Option<SystemTime>,
    /// The functions to call if the current attempt commits.
    on_commit: Vec<Box<dyn FnOnce() + Send + Sync>>,
    /// The write-ahead log records that must be flushed before the archetype's output may leave the node. They record
    /// the durable state that the archetype has seen, which a crash could otherwise undo.
    barrier: FlushBarrier,
    /// The log of the replicated node on which the process runs. The output of each step waits for a ticket of that log.
    pub(crate) fence: Option<Wal>,
    /// The recorder of reads and writes, if the step log is enabled.
    recorder: Option<Box<Recorder>>,
    /// `true` if the step log already has the current attempt, which sends a synchronous message.
    is_logged: bool,
    /// The reads and writes of the current attempt, if the host [observes](host::Host::observes_effects) them.
    pub(crate) observed: Option<Vec<Access>>,
    /// The current attempt's accesses to synchronous mailboxes.
    pub(crate) queue_order: queue_order::QueueOrder,
    /// The reasons why the paths of the current step are blocked, if a probe has asked for them.
    pub(crate) explanation: Option<Box<Explanation>>,
    pub(crate) stuttering: Stuttering,
}

/// Returns the sender id of the process whose id prints as `id`. Logs store the result, which is never 0.
pub(crate) fn hash_process(id: &str) -> u64 {
    xxh3_64(id.as_bytes()).max(1)
}

impl Section {
    /// Creates the `Section` through which one PlusCal process runs its critical sections. `process` is that process's
    /// `self`.
    pub(crate) fn new(process: Value) -> Self {
        Self {
            process,
            process_hash: None,
            footprint: Footprint::default(),
            chooser: Chooser::default(),
            ready_sets: ReadySets::default(),
            watch_set: WatchSet::default(),
            prints: Vec::new(),
            time_of_day: None,
            on_commit: Vec::new(),
            barrier: FlushBarrier::default(),
            fence: None,
            recorder: None,
            is_logged: false,
            observed: None,
            queue_order: Default::default(),
            explanation: None,
            stuttering: Stuttering::default(),
        }
    }

    pub(crate) fn record(&mut self, recorder: Recorder) {
        self.recorder = Some(Box::new(recorder));
    }

    #[inline]
    pub(crate) fn recorder(&mut self) -> Option<&mut Recorder> {
        self.recorder.as_deref_mut()
    }

    /// Returns the identifier of the running process, which the model calls `self`.
    #[must_use]
    pub fn process(&self) -> &Value {
        &self.process
    }

    /// Returns a hash of [`process`](Self::process), which identifies the sender of a message within a node.
    pub(crate) fn process_hash(&mut self) -> u64 {
        *self
            .process_hash
            .get_or_insert_with(|| hash_process(&self.process.to_string()))
    }

    /// Returns the wall-clock time, which stays the same until the current attempt ends.
    pub(crate) fn time_of_day(&mut self) -> SystemTime {
        *self.time_of_day.get_or_insert_with(host::time_of_day)
    }

    /// Returns `true` if a read of an inbox should choose among the senders, because another attempt has blocked.
    #[inline]
    pub(crate) fn is_selective(&self) -> bool {
        self.chooser.is_selective()
    }

    /// Records that a read of an inbox could have chosen another message.
    #[inline]
    pub(crate) fn allow_selection(&mut self) {
        self.chooser.allow_selection();
    }

    /// Registers `cell` as accessed by this critical section, and returns the section's buffer of uncommitted changes
    /// to that cell.
    ///
    /// Call this method before reading the cell. The first call records the cell's version, which the commit uses to
    /// detect conflicting changes.
    pub fn stage<C: Cell>(&mut self, cell: &Arc<C>) -> &mut C::Staged {
        self.footprint.stage(cell)
    }

    /// Returns the ids of the cells that this critical section has accessed.
    pub fn touched(&self) -> impl Iterator<Item = u64> + '_ {
        self.footprint.touched()
    }

    /// Returns the changes staged for `cell`, or `None` if this critical section has not accessed the cell.
    pub(crate) fn staged<C: Cell>(&mut self, cell: &Arc<C>) -> Option<&mut C::Staged> {
        self.footprint.staged(cell)
    }

    /// Checks that the critical section's reads so far form a consistent snapshot.
    ///
    /// Generated code checks this after every read. A resource that computes with values from several cells must call
    /// it before the computation.
    ///
    /// # Errors
    /// Returns [`Abort::Conflict`] if a concurrent commit has invalidated a read. The section then runs again.
    #[inline]
    pub fn check_consistent(&mut self) -> StepResult<()> {
        if self.footprint.is_consistent() {
            Ok(())
        } else {
            Err(Abort::Conflict)
        }
    }

    /// Returns the write-ahead log positions that must be flushed before any data that this critical section has read
    /// may be sent out of the node.
    pub(crate) fn read_barrier(&self) -> FlushBarrier {
        self.footprint.barrier(&self.barrier)
    }

    /// Implements `await condition`.
    ///
    /// # Errors
    /// Returns [`Abort::Retry`] if the condition is false.
    pub fn wait_for(&self, condition: bool) -> StepResult<()> {
        if condition { Ok(()) } else { Err(Abort::Retry) }
    }

    /// Like [`wait_for`](Self::wait_for), with the source text and location that a status report shows.
    #[doc(hidden)]
    #[inline]
    pub fn guard(
        &mut self,
        condition: bool,
        expression: &'static str,
        place: &'static str,
    ) -> StepResult<()> {
        if !condition {
            self.blame(|| Obstacle::Guard { expression, place });
        }
        self.wait_for(condition)
    }

    /// Records the obstacle that blocks the current path, if a probe has asked for it.
    #[inline]
    pub(crate) fn blame(&mut self, obstacle: impl FnOnce() -> Obstacle) {
        if let Some(explanation) = &mut self.explanation {
            explanation.current.obstacle = obstacle();
        }
    }

    /// Implements `either … or …`. Returns the zero-based index of the branch to take, out of `count` branches.
    pub fn either(&mut self, count: usize) -> usize {
        self.chooser.choose(count)
    }

    /// Implements `either … or …`, skipping branches that are known to block. Returns the zero-based index of a branch.
    ///
    /// `enabled[i]` is `false` if the first `await` of branch `i` is known to fail.
    pub fn either_enabled(&mut self, enabled: &[bool]) -> usize {
        // An explanation lists the guards of the disabled branches too.
        if self.explanation.is_some() {
            return self.either(enabled.len());
        }
        self.chooser.choose_enabled(enabled)
    }

    /// Implements `assert condition`. `expression` and `place` are the assertion's source text and location.
    ///
    /// # Errors
    /// Returns [`Error::Assertion`] if the condition is false.
    pub fn assert(&self, condition: bool, expression: &str, place: &str) -> StepResult<()> {
        if condition {
            return Ok(());
        }
        Err(Error::Assertion {
            expression: expression.to_owned(),
            place: place.to_owned(),
        }
        .into())
    }

    /// Implements `print value`. The value is printed once, and only if the critical section commits.
    pub fn print(&mut self, value: &impl Data) {
        self.prints.push(value.to_value());
    }

    /// Calls `observer` if the current attempt commits. Unlike a cell, this makes no other section wait.
    pub(crate) fn on_commit(&mut self, observer: Box<dyn FnOnce() + Send + Sync>) {
        self.on_commit.push(observer);
    }

    #[inline]
    fn discard_output(&mut self) {
        self.prints.clear();
        self.time_of_day = None;
        self.on_commit.clear();
        self.withdraw_from_log();
        self.queue_order = Default::default();
    }

    /// Starts executing the critical section at `label`. If the section blocks, it is retried with each combination of
    /// its `either` and `with` choices in turn.
    #[inline]
    pub(crate) fn begin(&mut self, label: &'static str) {
        self.begin_indexed((0, label));
    }

    /// Like [`begin`](Self::begin), for an archetype in which several labels may have one name.
    #[inline]
    pub(crate) fn begin_indexed(&mut self, label: LabelKey) {
        self.chooser.begin(label);
        self.ready_sets.begin_step();
        self.watch_set.clear();
    }

    /// Like [`begin`](Self::begin), but the caller dictates the nondeterministic choices. `path` holds the index of the
    /// alternative to take at each `either` or `with`, in order of execution.
    pub(crate) fn begin_at(&mut self, path: &[usize]) {
        self.chooser.begin_at(path);
        self.watch_set.clear();
    }

    /// Returns the `either` and `with` choices that the critical section has made so far. Each is a pair: the index of
    /// the alternative taken, and the number of alternatives.
    #[doc(hidden)]
    #[must_use]
    pub fn choices(&self) -> &[(usize, usize)] {
        self.chooser.choices()
    }

    /// Sets `path` to the next combination of `either` and `with` choices, in depth-first order, after the one just
    /// executed. Returns `false` if that was the last combination.
    pub(crate) fn successor_path(&self, path: &mut Vec<usize>) -> bool {
        self.chooser.successor_path(path)
    }

    pub(crate) fn poll_pre_commit(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        self.queue_order.check()?;
        self.footprint.poll_pre_commit(&self.barrier, cx)
    }

    /// Polls until the other replicas confirm that the critical section read the latest values of its replicated
    /// variables.
    pub(crate) fn poll_confirmation(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        self.footprint.poll_confirmation(cx)
    }

    /// Tries to cancel a commit that was proposed to the replicas of a replicated variable. Returns `false` if it is
    /// too late: the replicas have decided to commit the critical section, or may still do so.
    pub(crate) fn withdraw(&mut self) -> bool {
        self.footprint.withdraw()
    }

    /// Returns `true` if the critical section's reads are still valid. If they are not, an error in the section may be
    /// due to stale data and must not be reported.
    pub(crate) fn is_valid(&mut self) -> bool {
        self.footprint.validate()
    }

    #[inline]
    pub(crate) fn is_local(&self) -> bool {
        self.footprint.is_empty()
    }

    /// Returns `true` if the attempt is a [stuttering step](Stuttering), provided that the local state is unchanged.
    #[inline]
    pub(crate) fn may_stutter(&self) -> bool {
        self.stuttering.may_skip()
            && self.prints.is_empty()
            && self.on_commit.is_empty()
            && self.footprint.is_read_only()
    }

    /// Gives up an attempt that changes nothing, as if it were blocked.
    pub(crate) fn skip_stuttering(&mut self) -> StepResult<()> {
        self.stuttering.is_skipped = true;
        self.blame(|| Obstacle::NoEffect);
        Err(Abort::Retry)
    }

    /// Records the attempt at `label` in the step log if it sends a synchronous message, which its receiver can see
    /// before the commit.
    #[inline]
    pub(crate) fn record_before_sending(&mut self, label: &'static str) {
        if let (Some(recorder), true) = (&mut self.recorder, self.queue_order.has_remote_send()) {
            recorder.log_commit(&self.process, label);
            self.is_logged = true;
        }
    }

    /// Takes back an attempt that was [recorded early](Self::record_before_sending) and does not commit.
    #[inline]
    fn withdraw_from_log(&mut self) {
        if let (true, Some(recorder)) = (std::mem::take(&mut self.is_logged), &mut self.recorder) {
            recorder.log_withdrawal();
        }
    }

    /// Records in the step log that the attempt at `label` was blocked.
    pub(crate) fn record_blocked(&mut self, label: &'static str) {
        self.withdraw_from_log();

        // The model can take a skipped step, so trace validation would reject the claim that it is blocked.
        if let (false, Some(recorder)) = (self.stuttering.is_skipped, &mut self.recorder) {
            recorder.log_blocked(&self.process, label);
        }
    }

    /// Commits the staged changes.
    ///
    /// # Errors
    /// Returns `Conflict` if a concurrent commit has invalidated the critical section, and `Fatal` if a cell panics.
    #[inline]
    pub(crate) fn commit(&mut self, label: &'static str) -> StepResult<()> {
        if let (false, Some(recorder)) = (std::mem::take(&mut self.is_logged), &mut self.recorder) {
            recorder.log_commit(&self.process, label);
        }
        if let Some(wal) = &self.fence {
            self.barrier.add_ticket(wal);
        }
        if self.footprint.is_empty() {
            self.footprint.release();
        } else if let Err(abort) = self.footprint.commit(&mut self.barrier) {
            // A footprint that is not empty means that nothing was committed.
            if let (false, Some(recorder)) = (self.footprint.is_empty(), &mut self.recorder) {
                recorder.log_withdrawal();
            }
            return Err(abort);
        }
        self.chooser.committed();
        self.time_of_day = None;
        self.queue_order = Default::default();
        while let Some(observer) = self.on_commit.pop() {
            observer();
        }
        Ok(())
    }

    /// Returns `true` if committed steps have printed values that are still buffered.
    #[inline]
    pub(crate) fn has_prints(&self) -> bool {
        !self.prints.is_empty()
    }

    /// Returns the log positions that must be on disk before the archetype's committed steps may become visible outside
    /// the node.
    pub(crate) fn barrier(&self) -> &FlushBarrier {
        &self.barrier
    }

    /// Removes and returns the values that the committed step printed.
    pub(crate) fn take_prints(&mut self) -> std::vec::Drain<'_, Value> {
        self.prints.drain(..)
    }

    /// Discards the critical section's uncommitted changes, and prepares to run it again with the same `either` and
    /// `with` choices.
    pub(crate) fn retry_path(&mut self) {
        self.footprint.abort();
        self.discard_output();
        self.chooser.repeat_path();
    }

    /// Like [`retry_path`](Self::retry_path), but also locks the accessed cells until the next attempt ends, so that
    /// short critical sections cannot starve a long one.
    ///
    /// The next attempt must call [`release`](Self::release) before it waits.
    pub(crate) fn retry_path_locked(&mut self) {
        if let Some(explanation) = &mut self.explanation {
            explanation.current = Default::default();
        }
        self.footprint.abort_and_lock();
        self.discard_output();
        self.chooser.repeat_path();
    }

    /// Takes the commit locks of the cells that the previous critical section accessed, so that the next section cannot
    /// hit a conflict on those cells. The locks are held until that section commits or aborts.
    pub(crate) fn lock_previous(&mut self) {
        self.footprint.lock_previous();
    }

    /// Releases any commit locks that were taken in advance, before the critical section ran, to protect it from
    /// conflicts.
    pub(crate) fn release(&mut self) {
        self.footprint.release();
    }

    /// Discards the staged changes and advances to the next path (combination of choices) through the critical section.
    /// Returns `false` if every path has been tried.
    pub(crate) fn next_path(&mut self) -> bool {
        if let Some(explanation) = &mut self.explanation {
            explanation.end_path();
        }
        self.footprint.watch(&mut self.watch_set);
        self.footprint.abort();
        self.discard_output();
        self.chooser.next_path()
    }

    /// Discards the staged changes without preparing another attempt.
    pub(crate) fn abort(&mut self) {
        self.footprint.abort();
        self.discard_output();
    }

    #[inline]
    pub(crate) fn watch_set(&self) -> &WatchSet {
        &self.watch_set
    }
}

impl Drop for Section {
    fn drop(&mut self) {
        let is_withdrawn = self.footprint.withdraw();
        if is_withdrawn {
            self.withdraw_from_log();
        }

        // Without a tokio runtime, no task could finish the commit.
        if is_withdrawn || Handle::try_current().is_err() {
            return self.footprint.abort();
        }
        // The replicas may still commit the section, so a background task must apply its local changes if they do.
        let mut footprint = std::mem::take(&mut self.footprint);
        let mut barrier = std::mem::take(&mut self.barrier);
        host::spawn(async move {
            let decided = poll_fn(|cx| footprint.poll_pre_commit(&barrier, cx)).await;
            if decided.is_err() || footprint.commit(&mut barrier).is_err() {
                footprint.abort();
            }
        });
    }
}
