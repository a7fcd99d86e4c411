//! A resource that is implemented by another running system. The outer archetype's reads and writes become requests to
//! that inner system.
//!
//! The state lives in the inner system and a request cannot be taken back, so the durability class is `External`. In a
//! model, the resource stands for a function-valued variable whose reads and writes take effect one at a time, each at
//! some moment between its request and its response. The mapping macro must let other processes change the variable in
//! between.
//!
//! Guarantees:
//!
//! - Committed writes are passed to the inner system once each, in order.
//! - A read sends a request and blocks until the response arrives. The request is sent once the state that the critical
//!   section has seen is on disk. The request stays pending if the section tries another path, and a later attempt uses
//!   the response.
//! - At most one committed section uses each response.
//! - A read sees all writes that were committed before its request.
//!
//! Assumptions: the inner system answers every read request, copies the request's number into the response, and sends
//! no other responses. No other code uses the two channels, and repeating a read is harmless.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::AbortHandle;

use super::channel::{InputSender, OutputReceiver};
use crate::base::error::{Abort, Error, StepResult, panic_text};
use crate::host;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Data;
use crate::wal::FlushBarrier;

/// A function that predicts the value of a `Nested` resource after a write. Its arguments are the previous value and
/// the written value. The prediction lets a critical section read back its own uncommitted writes.
pub type Merge<T> = fn(T, &T) -> T;

/// The translation between a [`Nested`] resource's reads and writes and the inner system's requests and responses.
///
/// A panic in any of these methods fails the archetype that uses the resource.
pub trait Protocol: Send + Sync + 'static {
    /// The type of the index with which an archetype accesses the resource, the `i` in `resource[i]`.
    type Index: Data;
    /// The type of the values that an archetype reads from and writes to the resource.
    type Content: Data;
    /// The type of the requests that a `Nested` resource sends to its inner system, the separate running system that
    /// implements the resource.
    type Request: Data;
    /// The type of the responses that a `Nested` resource receives from its inner system, the separate running system
    /// that implements the resource.
    type Answer: Data;

    /// Builds the request that asks the nested system for the value at `index`. `number` is a request id, which the
    /// nested system must copy into its response.
    fn read(&self, number: i64, index: &Self::Index) -> Self::Request;
    /// Builds the request that tells the nested system to write `content` at `index`. `number` is a request id.
    ///
    /// If the nested system responds to writes, [`answer`](Self::answer) must return `None` for those responses.
    fn write(&self, number: i64, index: &Self::Index, content: Self::Content) -> Self::Request;
    /// Parses a response of the inner system. For the response to a read, returns the request's number and the value
    /// that was read. Returns `None` for any other response.
    fn answer(&self, answer: Self::Answer) -> Option<(i64, Self::Content)>;

    /// Returns a function that predicts the effect of a write, from the previous value and the written value. The
    /// default is `None`, which means that a write simply replaces the value.
    ///
    /// The prediction lets a critical section read back its own writes, which the nested system has not received yet.
    fn merge(&self) -> Option<Merge<Self::Content>> {
        None
    }
}

/// A resource that forwards reads and writes to another running system, using the [`Protocol`] `P`.
///
/// A read blocks until the inner system responds. Clones share the same channels to the inner system.
pub struct Nested<P: Protocol>(Arc<NestedCell<P>>);

impl<P: Protocol> Clone for Nested<P> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

struct NestedCell<P: Protocol> {
    core: Arc<CellHeader>,
    protocol: P,
    state: Mutex<NestedState<P>>,
    /// The queue of requests to forward to the nested system. Each request is held back until the write-ahead log
    /// records in its barrier are on disk.
    outgoing: UnboundedSender<(P::Request, FlushBarrier)>,
    capacity: usize,
    tasks: Mutex<Vec<AbortHandle>>,
}

struct NestedState<P: Protocol> {
    /// The id to give to the next request that this resource sends. Ids match responses to their requests.
    next: i64,
    /// The read requests whose results no critical section has consumed yet, by the index that they read. Each entry
    /// holds the request's id and, once the response has arrived, the value.
    pending_reads: BTreeMap<P::Index, (i64, Option<P::Content>)>,
    /// The number of requests that are queued for the nested system, but that its input channel has not accepted yet.
    /// Writes to the resource block when this backlog reaches the resource's capacity.
    waiting: usize,
    /// The error message if [`Protocol::answer`] has panicked. Responses are then no longer handled, and every read and
    /// write fails with this message.
    failed: Option<String>,
}

/// A running critical section's record of its accesses to a `Nested` resource. It holds the reads to validate at
/// commit, and the writes to send after the commit.
pub(crate) struct NestedStaging<P: Protocol> {
    /// The indices that the critical section has read, each with the id of the request that fetched the value. The
    /// commit uses the ids to check that those values are still current.
    read: BTreeMap<P::Index, i64>,
    writes: Vec<StagedWrite<P>>,
    marks: FlushBarrier,
}

/// A write to a `Nested` resource that its critical section has not committed yet. It includes the request that the
/// commit will send to the nested system. The request is built in advance, so that the user's `Protocol` code never
/// runs during a commit.
struct StagedWrite<P: Protocol> {
    index: P::Index,
    content: P::Content,
    request: P::Request,
}

impl<P: Protocol> Default for NestedStaging<P> {
    fn default() -> Self {
        Self {
            read: BTreeMap::new(),
            writes: Vec::new(),
            marks: FlushBarrier::default(),
        }
    }
}

impl<P: Protocol> Nested<P> {
    /// Connects to the inner system through its request and response channels.
    ///
    /// Writes block while `capacity` requests are waiting for the inner system to accept them.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn new(
        protocol: P,
        requests: InputSender<P::Request>,
        answers: OutputReceiver<P::Answer>,
        capacity: usize,
    ) -> Self {
        let (outgoing, mut waiting) = unbounded_channel::<(P::Request, FlushBarrier)>();
        let cell = Arc::new(NestedCell {
            core: CellHeader::new(),
            protocol,
            state: Mutex::new(NestedState {
                next: 1,
                pending_reads: BTreeMap::new(),
                waiting: 0,
                failed: None,
            }),
            outgoing,
            capacity: capacity.max(1),
            tasks: Mutex::default(),
        });
        let weak = Arc::downgrade(&cell);
        let forward = host::spawn_beside_steps(async move {
            while let Some((request, marks)) = waiting.recv().await {
                marks.flushed().await;
                requests.send(request).await;
                let Some(cell) = weak.upgrade() else { return };
                cell.change(|state| state.waiting -= 1);
            }
        });
        let weak = Arc::downgrade(&cell);
        let listen = host::spawn_beside_steps(async move {
            loop {
                let answer = answers.receive().await;
                let Some(cell) = weak.upgrade() else { return };
                let parsed = catch_unwind(AssertUnwindSafe(|| cell.protocol.answer(answer)));
                match parsed {
                    Ok(Some((number, content))) => cell.change(|state| {
                        if let Some((_, reply)) = state
                            .pending_reads
                            .values_mut()
                            .find(|(pending, _)| *pending == number)
                        {
                            *reply = Some(content);
                        }
                    }),
                    Ok(None) => {}
                    Err(panic) => {
                        let text = format!(
                            "`Protocol::answer` failed on a nested system's response: {}",
                            panic_text(&*panic)
                        );
                        return cell.change(|state| state.failed = Some(text));
                    }
                }
            }
        });
        *cell.tasks.lock() = vec![forward, listen];
        Self(cell)
    }
}

impl<P: Protocol> NestedCell<P> {
    /// Applies `change` to the resource's state and wakes the critical sections that are blocked on the resource. The
    /// caller must not be in a critical section.
    fn change(&self, change: impl FnOnce(&mut NestedState<P>)) {
        let _guard = self.core.outside_change();
        change(&mut self.state.lock());
        self.core.changed();
    }

    /// Returns a new, unique request id. The response to a read repeats the id, which matches it to its request.
    fn number(&self) -> i64 {
        let mut state = self.state.lock();
        state.next += 1;
        state.next - 1
    }

    fn check(&self) -> StepResult<()> {
        match &self.state.lock().failed {
            Some(text) => Err(Error::Panic(text.clone()).into()),
            None => Ok(()),
        }
    }

    fn send(&self, state: &mut NestedState<P>, request: P::Request, marks: FlushBarrier) {
        state.waiting += 1;
        // Sending cannot fail, because the receiving task lives as long as this cell.
        let _ = self.outgoing.send((request, marks));
    }
}

impl<P: Protocol> Drop for NestedCell<P> {
    fn drop(&mut self) {
        self.tasks.lock().iter().for_each(AbortHandle::abort);
    }
}

impl<P: Protocol> Cell for NestedCell<P> {
    type Staged = NestedStaging<P>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn validate(&self, staged: &NestedStaging<P>, _: u64) -> bool {
        // The only conflict is another section consuming or invalidating a response that this section has used.
        let state = self.state.lock();
        staged.read.iter().all(|(index, number)| {
            state
                .pending_reads
                .get(index)
                .is_some_and(|(pending, _)| pending == number)
        })
    }

    fn depends(&self, staged: &mut NestedStaging<P>, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn commit(&self, staged: &mut NestedStaging<P>) {
        if staged.read.is_empty() && staged.writes.is_empty() {
            return;
        }
        let mut state = self.state.lock();
        for index in staged.read.keys() {
            state.pending_reads.remove(index);
        }
        for StagedWrite { index, request, .. } in staged.writes.drain(..) {
            // Discard any earlier read request, because its response may not include this write.
            state.pending_reads.remove(&index);
            self.send(&mut state, request, staged.marks.clone());
        }
        drop(state);
        self.core.changed();
    }
}

impl<P: Protocol> MappingMacro for Nested<P> {
    type Index = P::Index;
    type Read = P::Content;
    type Write = P::Content;

    fn read(&mut self, section: &mut Section, index: &P::Index) -> StepResult<P::Content> {
        self.0.check()?;
        let staged = section.stage(&self.0);
        let merge = self.0.protocol.merge();
        let written = staged
            .writes
            .iter()
            .filter(|write| write.index == *index)
            .map(|write| &write.content);
        if let (None, Some(content)) = (merge, written.clone().last()) {
            return Ok(content.clone());
        }
        match self.0.state.lock().pending_reads.get(index) {
            Some((number, Some(content))) => {
                let content = match merge {
                    Some(merge) => written.fold(content.clone(), merge),
                    None => content.clone(),
                };
                staged.read.insert(index.clone(), *number);
                return Ok(content);
            }
            Some((_, None)) => return Err(Abort::Retry),
            None => {}
        }
        // The request reveals the section's reads to the inner system, so those reads must be consistent and durable.
        section.check_consistent()?;
        let marks = section.read_barrier();
        let number = self.0.number();
        let request = self.0.protocol.read(number, index);
        let mut state = self.0.state.lock();
        if !state.pending_reads.contains_key(index) {
            state.pending_reads.insert(index.clone(), (number, None));
            self.0.send(&mut state, request, marks);
        }
        Err(Abort::Retry)
    }

    fn write(
        &mut self,
        section: &mut Section,
        index: &P::Index,
        content: P::Content,
    ) -> StepResult<()> {
        self.0.check()?;
        let staged = section.stage(&self.0);
        if self.0.state.lock().waiting + staged.writes.len() >= self.0.capacity {
            return Err(Abort::Retry);
        }
        let request = self
            .0
            .protocol
            .write(self.0.number(), index, content.clone());
        staged.writes.push(StagedWrite {
            index: index.clone(),
            content,
            request,
        });
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
