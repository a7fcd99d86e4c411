//! Ready sets, with which `with (job \in pending) { await due[job]; … }` skips the elements that would block.
//!
//! The technique is that of `epoll`. The compiler derives a test that proves an element blocked. The test depends only
//! on the element, on its entry if the set is a domain, and on timers and calls, to which it subscribes. A blocked
//! element is *parked* until a subscription wakes it or its entry changes. All other elements are *ready*.
//!
//! Each visit diffs the set against the version of the previous visit, which shares most of its storage. A visit thus
//! costs logarithmic time for each change and wake-up. The diff also undoes the changes of an aborted attempt, so a
//! ready set needs no rollback.
//!
//! The test comes from the compiler's `middle/blockers.rs`. If it used an input whose changes wake nothing, an enabled
//! element could stay parked forever.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Wake;

use parking_lot::Mutex;

use crate::txn::cell::{Cell, CellHeader};
use crate::txn::choices::Choices;
use crate::txn::footprint::Footprint;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, Eval};

/// A test that returns `Ok(true)` only if every path with the given element blocks.
pub(super) type BlockedTest<'t, T> = dyn Fn(&T, &mut Subscriber) -> Eval<bool> + 't;

/// The ready sets of one process, by the numbers of their `with` statements.
#[derive(Default)]
pub(super) struct ReadySets {
    /// The sets, each with the number of the step that last visited it.
    sets: BTreeMap<usize, (u64, Box<dyn Any + Send>)>,
    step_number: u64,
    /// The subscribers that the current step has removed from their sets.
    ///
    /// Two paths of one step may reach a `with` with different sets. If both block, the process must still be woken
    /// for the elements of the first.
    retired: Vec<Subscriber>,
}

impl ReadySets {
    /// Starts a new step, which will try its paths afresh.
    #[inline]
    pub(super) fn begin_step(&mut self) {
        self.step_number += 1;
        self.retired.clear();
    }

    /// Frees the ready set of `statement`, unless the current step may wait for it.
    pub(super) fn release(&mut self, statement: usize) {
        let last_visit = self.sets.get(&statement).map(|(step, _)| *step);
        if last_visit.is_some_and(|step| step != self.step_number) {
            self.sets.remove(&statement);
        }
    }

    /// Returns the ready set of `statement`, updated to `choices`. Makes the attempt of `footprint` wait for its
    /// wake-ups.
    pub(super) fn visit<C: Choices>(
        &mut self,
        statement: usize,
        choices: &C,
        footprint: &mut Footprint,
    ) -> &mut ReadySet<C> {
        let (last_visit, set) = self
            .sets
            .entry(statement)
            .or_insert_with(|| (0, Box::new(ReadySet::<C>::new())));
        *last_visit = self.step_number;
        let set: &mut ReadySet<C> = set.downcast_mut().expect("a statement has one type");

        // The queue's version is read before the queue is drained, so any later wake-up prevents or ends the sleep.
        footprint.stage(&set.woken);
        set.update(choices, &mut self.retired);
        set
    }
}

/// The ready and the parked elements of one `with` statement.
pub(super) struct ReadySet<C: Choices> {
    /// The statement's set at the last visit.
    choices: C,
    ready: BTreeSet<C::Element>,
    /// The parked elements that wait for a resource.
    subscribers: BTreeMap<C::Element, Subscriber>,
    woken: Arc<WakeQueue<C::Element>>,
}

impl<C: Choices> ReadySet<C> {
    fn new() -> Self {
        Self {
            choices: C::default(),
            ready: BTreeSet::new(),
            subscribers: BTreeMap::new(),
            woken: Arc::new(WakeQueue {
                header: CellHeader::new(),
                elements: Mutex::default(),
            }),
        }
    }

    /// Forgets what is known about the elements that have changed or been woken.
    fn update(&mut self, choices: &C, retired: &mut Vec<Subscriber>) {
        let earlier = std::mem::replace(&mut self.choices, choices.clone());
        let woken = std::mem::take(&mut *self.woken.elements.lock());

        let mut reset = |element: &C::Element| {
            retired.extend(self.subscribers.remove(element));
            if choices.has(element) {
                self.ready.insert(element.clone());
            } else {
                self.ready.remove(element);
            }
        };
        choices.each_change(&earlier, &mut reset);
        woken.iter().for_each(reset);
    }

    /// Returns the least rank from `start` on whose element may be enabled, and parks the blocked elements before it.
    pub(super) fn next_rank(
        &mut self,
        start: usize,
        is_blocked: &BlockedTest<'_, C::Element>,
    ) -> Option<usize> {
        let first = self.choices.at_rank(start)?;
        loop {
            let element = self.ready.range(&first..).next()?.clone();
            let waker = Arc::new(ElementWaker {
                element: element.clone(),
                queue: self.woken.clone(),
            });
            let mut subscriber = Subscriber::new(waker.into());

            // An error proves nothing: the section reports it if it really evaluates the failing expression.
            if !is_blocked(&element, &mut subscriber).unwrap_or(false) {
                return Some(if element == first {
                    start
                } else {
                    self.rank(&element)
                });
            }

            self.ready.remove(&element);
            if !subscriber.is_empty() {
                self.subscribers.insert(element, subscriber);
            }
        }
    }

    /// Finds the rank of `element` by binary search.
    fn rank(&self, element: &C::Element) -> usize {
        let mut low = 0;
        let mut high = self.choices.count();
        while low < high {
            let middle = usize::midpoint(low, high);
            if self.choices.at_rank(middle).as_ref() < Some(element) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }
}

/// The elements that have been woken since the last visit. It is a cell so that a blocked process can sleep on it.
struct WakeQueue<T> {
    header: Arc<CellHeader>,
    elements: Mutex<Vec<T>>,
}

impl<T: Data> Cell for WakeQueue<T> {
    type Staged = ();

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    /// Returns `true`, because a step stays valid when another choice becomes possible.
    fn validate(&self, (): &(), _: u64) -> bool {
        true
    }

    fn commit(&self, (): &mut ()) {}
}

struct ElementWaker<T> {
    element: T,
    queue: Arc<WakeQueue<T>>,
}

impl<T: Data> Wake for ElementWaker<T> {
    fn wake(self: Arc<Self>) {
        self.queue.elements.lock().push(self.element.clone());
        self.queue.header.changed();
    }
}
