//! The transactional cell of a replicated set, which connects a critical section's commit to a Paxos decision.
//!
//! A read-only section commits once a majority confirms the version that it read. The peers decide whether a writing
//! section commits. Such a section reserves the cells that it has touched, logs an intent record if it has durable
//! writes, and only then sends its proposal.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::ReplicatedConfig;
use super::log::AcceptorLog;
use super::protocol::{AcceptorState, Attempt, Member};
use super::values::Values;
use crate::base::error::{Abort, Error, StepResult};
use crate::host;
use crate::resource::net::peers::Peers;
use crate::txn::cell::{Cell, CellHeader, Decision};
use crate::value::Data;
use crate::wal::{ChangeEmitter, Entry, FlushBarrier, LoggedResource, Wal};

/// The transactional state behind one node's replica of a `ReplicatedSet`, a group of variables that are replicated
/// together. Critical sections access all of the group's variables through this one cell.
pub(super) struct SetCell<K: Data> {
    pub(super) core: Arc<CellHeader>,
    pub(super) state: Mutex<SetState<K>>,
    /// The maximum time that a critical section waits for a majority of the replicas to reply.
    pub(super) timeout: Duration,
    /// The notifier that wakes the driver task when there are messages to send or a new deadline.
    pub(super) work: Arc<Notify>,
    pub(super) task: Mutex<Option<AbortHandle>>,
    /// The place in the write-ahead log where this replica persists its Paxos state. It is empty while the replica keeps
    /// its state only in memory.
    pub(super) log: OnceLock<AcceptorLog>,
}

/// The mutable state of one node's replica of a replicated set. It holds the Paxos state machine, and tracks the
/// critical sections on this node that are waiting for an answer from the other replicas.
pub(super) struct SetState<K: Data> {
    pub(super) member: Member<K, Values>,
    /// The id of the Paxos proposal whose outcome a critical section on this node is waiting for, if any. The second
    /// element is the number of the version on which the proposal is based.
    deciding: Option<(Attempt, u64)>,
    /// The wakers of the critical sections that wait for a majority of the replicas to answer. Each is paired with the
    /// time at which the section gives up, or `None` if it waits indefinitely.
    pub(super) waiting: Vec<(Waker, Option<Instant>)>,
    /// `true` if a critical section has given up waiting for the other replicas. The section must be woken to retry
    /// once a majority of them is reachable.
    pub(super) timed_out: bool,
    /// `true` if the protocol has made progress since the driver last ran, which resets the retry backoff.
    pub(super) made_progress: bool,
    /// The error with which the log fails when this member first meets a [rival](Member::is_rival) history.
    pub(super) rival_error: Option<String>,
    /// `true` while this member waits for a peer's version, to compare their histories.
    pub(super) needs_peer_version: bool,
    /// The log positions that must be on disk before this member sends any message.
    pub(super) marks: FlushBarrier,
}

impl<K: Data> SetState<K> {
    pub(super) fn new(member: Member<K, Values>) -> Self {
        Self {
            member,
            deciding: None,
            waiting: Vec::new(),
            timed_out: false,
            made_progress: false,
            rival_error: None,
            needs_peer_version: false,
            marks: FlushBarrier::default(),
        }
    }

    pub(super) fn wake(&mut self) {
        self.waiting.drain(..).for_each(|(waker, _)| waker.wake());
    }
}

/// One critical section's private view of a group of replicated variables: a snapshot of their values, and the
/// section's uncommitted writes to them.
#[derive(Default)]
pub(super) struct SetStaging {
    /// The version number of the replicated state from which the snapshot in `values` was taken.
    pub(super) version: Option<u64>,
    pub(super) values: Values,
    pub(super) written: BTreeMap<String, Vec<u8>>,
    attempt: Option<(Attempt, u64)>,
    /// `true` if the critical section's writes to other durable resources have been logged as tentative. They take
    /// effect only if the replicas choose the section's proposal.
    has_intent: bool,
    /// The id of the request that asks the replicas to confirm that the critical section read the latest version, or
    /// `None` if no request has been made.
    round: Option<u64>,
    deadline: Option<Instant>,
    marks: FlushBarrier,
}

impl SetStaging {
    fn is_written(&self) -> bool {
        !self.written.is_empty()
    }
}

impl<K: Data> SetCell<K> {
    pub(super) fn new(
        me: &K,
        peers: &Peers<K>,
        config: &ReplicatedConfig,
        acceptor: AcceptorState<K, Values>,
        log: impl FnOnce(&Arc<CellHeader>) -> Option<AcceptorLog>,
    ) -> io::Result<Self> {
        let member = Member::new(
            me.clone(),
            peers.to_map().into_keys(),
            host::unique()?,
            acceptor,
        );
        let core = CellHeader::new();
        let log = log(&core).map_or_else(OnceLock::new, OnceLock::from);
        Ok(Self {
            core,
            state: Mutex::new(SetState::new(member)),
            timeout: config.patience,
            work: Arc::default(),
            task: Mutex::default(),
            log,
        })
    }

    /// Takes the snapshot of the replicated variables from which a critical section reads, and stores it in `staged`.
    /// Does nothing if the section already has a snapshot.
    ///
    /// Blocks the section if this node has not joined the replica group yet.
    pub(super) fn pin_version(&self, staged: &mut SetStaging) -> StepResult<()> {
        if staged.version.is_some() {
            return Ok(());
        }
        if let Some(log) = self.log.get() {
            log.wal().check()?;
        }
        let state = self.state.lock();
        // Hide a version that a local section won until that section has also committed its other changes.
        let is_ahead = state
            .deciding
            .is_some_and(|(attempt, base)| state.member.outcome(attempt, base) == Some(true));
        let version = state
            .member
            .read()
            .filter(|_| !is_ahead)
            .ok_or(Abort::Retry)?;
        staged.version = Some(version.number);
        staged.values = version.state.clone();
        Ok(())
    }

    /// Polls until a majority of the members confirms that the critical section has read the latest version.
    fn poll_confirmed(
        &self,
        staged: &mut SetStaging,
        cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        let Some(version) = staged.version else {
            return Poll::Ready(Ok(()));
        };
        let mut state = self.state.lock();
        let round = *staged.round.get_or_insert_with(|| {
            self.work.notify_one();
            state.member.confirm()
        });
        match state.member.is_confirmed(round, version) {
            Some(true) => Poll::Ready(Ok(())),
            Some(false) => Poll::Ready(Err(Abort::Conflict)),
            None if self.is_timed_out(staged) => self.give_up(&mut state),
            None => wait(&mut state, staged, cx),
        }
    }

    /// Polls until the replicas have decided whether the critical section's writes commit. Proposes the writes through
    /// Paxos first, if that has not happened yet.
    fn poll_decided(&self, staged: &mut SetStaging, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        let mut state = self.state.lock();
        if staged.attempt.is_none() {
            self.begin(&mut state, staged);
        }
        let Some((attempt, base)) = staged.attempt else {
            let is_stale = state.member.version().map(|version| version.number) != staged.version;
            return if is_stale {
                Poll::Ready(Err(Abort::Conflict))
            } else if self.is_timed_out(staged) {
                self.give_up(&mut state)
            } else {
                // An earlier, abandoned proposal is still undecided, and a member has only one proposal at a time.
                wait(&mut state, staged, cx)
            };
        };
        match state.member.outcome(attempt, base) {
            Some(true) => Poll::Ready(Ok(())),
            Some(false) => Poll::Ready(Err(Abort::Conflict)),
            None if self.is_timed_out(staged) && state.member.withdraw(attempt) => {
                self.give_up(&mut state)
            }
            None => wait(&mut state, staged, cx),
        }
    }

    fn begin(&self, state: &mut SetState<K>, staged: &mut SetStaging) {
        let Some(base) = staged.version else { return };
        let Some(attempt) = state
            .member
            .begin(base, staged.values.with(&staged.written))
        else {
            return;
        };
        // Peers see the values before the section commits, so the section's dependencies must be on disk first.
        state.marks.merge(&staged.marks);
        staged.attempt = Some((attempt, base));
        state.deciding = staged.attempt;
        self.work.notify_one();
    }

    fn is_timed_out(&self, staged: &mut SetStaging) -> bool {
        let now = host::now();
        now >= *staged.deadline.get_or_insert(now + self.timeout)
    }

    fn give_up(&self, state: &mut SetState<K>) -> Poll<StepResult<()>> {
        state.timed_out = true;
        // The peers may have replied just before the timeout. A new confirmation round makes their next reply wake the
        // section.
        state.member.confirm();
        self.work.notify_one();
        Poll::Ready(Err(Abort::Retry))
    }
}

fn wait<K: Data>(
    state: &mut SetState<K>,
    staged: &SetStaging,
    cx: &Context<'_>,
) -> Poll<StepResult<()>> {
    state
        .waiting
        .retain(|(waker, _)| !waker.will_wake(cx.waker()));
    // A proposal that has been sent cannot be withdrawn, so its section waits without a deadline.
    let is_sent = staged
        .attempt
        .is_some_and(|(attempt, _)| state.member.is_sent(attempt));
    state
        .waiting
        .push((cx.waker().clone(), staged.deadline.filter(|_| !is_sent)));
    Poll::Pending
}

impl<K: Data> Cell for SetCell<K> {
    type Staged = SetStaging;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn validate(&self, staged: &SetStaging, seen: u64) -> bool {
        match staged.version {
            Some(version) => self
                .state
                .lock()
                .member
                .read()
                .is_some_and(|current| current.number == version),
            None => self.core.version() == seen,
        }
    }

    fn decision(&self, staged: &SetStaging) -> Decision {
        match staged.version {
            Some(_) if staged.is_written() => Decision::Elsewhere,
            Some(_) => Decision::Confirmed,
            None => Decision::Here,
        }
    }

    fn intend(&self, staged: &mut SetStaging, records: &[(Wal, Entry)]) -> StepResult<()> {
        let mut state = self.state.lock();
        self.begin(&mut state, staged);
        if records.is_empty() {
            return Ok(());
        }
        let log = self
            .log
            .get()
            .filter(|log| records.iter().all(|(wal, _)| wal.ptr_eq(log.wal())));
        let log = log.ok_or_else(|| {
            Error::Resource(
                "a section writes both a replicated variable and durable state in a log that the variable does not \
                 use: mark all replicated variables `@durable` or, in a hand-wired node, open \
                 the variable with `ReplicatedSet::durable` and that log"
                    .to_owned(),
            )
        })?;
        let Some(attempt) = staged.attempt else {
            // An earlier, abandoned proposal is still undecided, and a member has only one proposal at a time.
            state.timed_out = true;
            return Err(Abort::Retry);
        };
        let position = log.intent().write(attempt, records);
        state.marks.add(log.wal(), position);
        staged.has_intent = true;
        Ok(())
    }

    fn poll_decision(
        &self,
        staged: &mut SetStaging,
        only_read: bool,
        cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        if only_read || !staged.is_written() {
            self.poll_confirmed(staged, cx)
        } else {
            self.poll_decided(staged, cx)
        }
    }

    fn withdraw(&self, staged: &mut SetStaging) -> bool {
        let Some((attempt, base)) = staged.attempt else {
            return true;
        };
        let mut state = self.state.lock();
        state.member.outcome(attempt, base) == Some(false) || state.member.withdraw(attempt)
    }

    fn depends(&self, staged: &mut SetStaging, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn journal(&self, staged: &mut SetStaging) -> Option<(Wal, Entry)> {
        let log = self.log.get().filter(|_| staged.has_intent)?;
        Some((log.wal().clone(), log.intent().clear()))
    }

    fn commit(&self, staged: &mut SetStaging) {
        let Some((attempt, _)) = staged.attempt.take() else {
            return;
        };
        let mut state = self.state.lock();
        state.marks.merge(&staged.marks);
        state.member.abandon(attempt);
        state.deciding = None;
        drop(state);
        self.core.changed();
        self.work.notify_one();
    }

    fn abort(&self, staged: &mut SetStaging) {
        let Some((attempt, base)) = staged.attempt.take() else {
            return;
        };
        if let Some(log) = self.log.get().filter(|_| staged.has_intent) {
            let state = self.state.lock();
            let outcome = state.member.outcome(attempt, base);
            let may_be_chosen = outcome.unwrap_or_else(|| state.member.is_sent(attempt));
            drop(state);

            if may_be_chosen {
                // Only recovery can apply the intent now, and no later write may come between.
                host::log_warning(&format!(
                    "a step that `{}` may have committed cannot finish, so the log is closed: restart the node",
                    log.name()
                ));
                log.close();
            } else {
                log.intent().abort();
            }
        }

        let mut state = self.state.lock();
        state.member.abandon(attempt);
        state.deciding = None;
        // Another local section may be waiting to make its own proposal.
        state.wake();
        self.work.notify_one();
    }
}

impl<K: Data> LoggedResource for SetCell<K> {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        self.log.get().map(|log| {
            log.entry(self.state.lock().member.acceptor_state())
                .into_emitter()
        })
    }
}

impl<K: Data> Drop for SetCell<K> {
    fn drop(&mut self) {
        if let Some(task) = self.task.lock().take() {
            task.abort();
        }
        if let Some(log) = self.log.get() {
            log.release(self.state.get_mut().member.acceptor_state());
        }
    }
}
