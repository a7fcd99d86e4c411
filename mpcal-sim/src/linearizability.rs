//! A linearizability checker for histories of client operations, as defined by [Herlihy and
//! Wing](https://doi.org/10.1145/78969.78972).
//!
//! The input is a history of [`Operation`]s with their invocation and return times, and a sequential specification (an
//! [`Object`]). [`linearize`] searches for a *linearization*: an order of the operations that produces every observed
//! output and respects real time. Respecting real time means that an operation comes after all operations that had
//! returned before it was invoked.
//!
//! The algorithm is the backtracking search of [Wing and Gong](https://doi.org/10.1006/jpdc.1993.1015) with the
//! memoization of [Lowe](https://doi.org/10.1002/cpe.3928): if several orders of the same operations lead to the same
//! state, the search continues from that state only once.
//!
//! If an object consists of independent parts, such as the keys of a key-value store, use [`partition`] and check each
//! part separately. A history is linearizable if and only if the history of each part is.
//!
//! # Examples
//!
//! ```
//! use std::time::Duration;
//! use mpcal_sim::linearizability::{linearize, Object, Operation, Verdict};
//!
//! /// A counter whose only operation adds a number and returns the new total.
//! struct Counter;
//!
//! impl Object for Counter {
//!     type State = u32;
//!     type Input = u32;
//!     type Output = u32;
//!
//!     fn initial(&self) -> u32 {
//!         0
//!     }
//!
//!     fn apply(&self, state: &u32, input: &u32, output: Option<&u32>) -> Option<u32> {
//!         let total = state + input;
//!         output.is_none_or(|output| *output == total).then_some(total)
//!     }
//! }
//!
//! let increment = |client: u64, called: u64, output: u32, returned: u64| Operation {
//!     client,
//!     input: 1_u32,
//!     called: Duration::from_millis(called),
//!     returned: Some((output, Duration::from_millis(returned))),
//! };
//! let limit = Duration::from_secs(10);
//!
//! // The two operations overlap, so the second may take effect first.
//! let overlapping = [increment(1, 0, 2, 30), increment(2, 10, 1, 20)];
//! assert_eq!(linearize(&Counter, &overlapping, limit), Verdict::Linearizable(vec![1, 0]));
//!
//! // A lost update: both clients see the total 1.
//! let lost_update = [increment(1, 0, 1, 10), increment(2, 20, 1, 30)];
//! assert_eq!(linearize(&Counter, &lost_update, limit), Verdict::NotLinearizable(vec![0]));
//! ```

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display};
use std::time::{Duration, Instant};

use foldhash::fast::FixedState;
use hashbrown::HashMap;

/// The sequential specification of an object: a state machine that executes one operation at a time.
pub trait Object {
    /// The object's state between operations.
    type State: Clone + Eq;
    /// The request that a client sends, such as a read or a write.
    type Input;
    /// The response that the object returns to a client.
    type Output;

    /// Returns the object's state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the state after executing `input` in `state`, or `None` if the operation cannot produce `output`.
    ///
    /// An `output` of `None` means that the client never received a response, so any output is acceptable.
    fn apply(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State>;
}

/// One client operation in a history, with its invocation and return times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<I, O> {
    /// The id of the client that invoked the operation.
    pub client: u64,
    /// The client's request.
    pub input: I,
    /// The invocation time, measured on a clock that all clients share.
    pub called: Duration,
    /// The response and its arrival time, or `None` if the client never received a response.
    ///
    /// An operation without a response may have taken effect at any time after its invocation, or not at all.
    pub returned: Option<(O, Duration)>,
}

/// The result of a linearizability check. Operations are identified by their indices in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history is linearizable, in the given order. Operations that never returned may be absent from the order.
    Linearizable(Vec<usize>),
    /// The history is not linearizable. The field is the longest valid prefix of a linearization that the search found.
    NotLinearizable(Vec<usize>),
    /// The search reached its time limit before it could decide.
    Unknown,
}

/// Searches for a linearization of `history` against the specification `object`.
///
/// Returns [`Verdict::Unknown`] if the search takes longer than `limit`.
pub fn linearize<M: Object>(
    object: &M,
    history: &[Operation<M::Input, M::Output>],
    limit: Duration,
) -> Verdict {
    let mut search = LinearizationSearch::new(object, history);
    let end = Instant::now().checked_add(limit);
    let mut ticks = 0_u32;
    loop {
        ticks = ticks.wrapping_add(1);
        if ticks.is_multiple_of(1024) && end.is_some_and(|end| Instant::now() > end) {
            return Verdict::Unknown;
        }
        match search.step() {
            None => {}
            Some(true) => return Verdict::Linearizable(search.order()),
            Some(false) => return Verdict::NotLinearizable(search.longest),
        }
    }
}

/// Splits a history into one history for each independent part of an object, such as each key of a store.
///
/// The function `part` maps an operation's input to the part that the operation accesses.
pub fn partition<I, O, K: Ord>(
    history: impl IntoIterator<Item = Operation<I, O>>,
    part: impl Fn(&I) -> K,
) -> BTreeMap<K, Vec<Operation<I, O>>> {
    let mut parts: BTreeMap<K, Vec<_>> = BTreeMap::new();
    for operation in history {
        parts
            .entry(part(&operation.input))
            .or_default()
            .push(operation);
    }
    parts
}

/// An event in a history: an invocation, which holds the index of its operation, or a return.
#[derive(Clone, Copy)]
enum HistoryEvent {
    Call(usize),
    Return,
}

/// The index of the sentinel in the circular list of events. It comes before the first event and after the last.
const SENTINEL: usize = 0;

/// The state of the Wing and Gong backtracking search, which advances by one event at a time.
struct LinearizationSearch<'h, M: Object> {
    object: &'h M,
    history: &'h [Operation<M::Input, M::Output>],
    /// All events in order of time, starting at index 1. Index 0 is the sentinel.
    events: Vec<HistoryEvent>,
    /// The forward links of a circular doubly linked list of events, whose backward links are in `previous`. The list
    /// holds the events of the operations that are not yet linearized.
    next: Vec<usize>,
    previous: Vec<usize>,
    /// A map from each operation's index to two indices into `events`: the operation's invocation and its return. The
    /// second index is [`SENTINEL`] if the operation never returned.
    event_indices: Vec<(usize, usize)>,
    /// The object's state after the operations that are linearized so far.
    state: M::State,
    /// A bit set of the operations that are linearized so far.
    done: Vec<u64>,
    /// The linearized operations in order, each with the object's state before it, for backtracking.
    stack: Vec<(usize, M::State)>,
    /// The memo table that keeps the search from repeating work. A key is a bit set of linearized operations, like
    /// `done`. Its value lists the states of the object that the search has reached by linearizing those operations in
    /// different orders.
    seen: HashMap<Vec<u64>, Vec<M::State>, FixedState>,
    /// The number of completed operations in the history that the search has yet to place in its sequential order.
    remaining_count: usize,
    /// The index of the event to examine next.
    cursor: usize,
    /// The longest valid prefix of a linearization found so far.
    longest: Vec<usize>,
}

impl<'h, M: Object> LinearizationSearch<'h, M> {
    fn new(object: &'h M, history: &'h [Operation<M::Input, M::Output>]) -> Self {
        // At equal times, invocations sort before returns, so that such operations count as concurrent.
        let mut times = Vec::new();
        for (n, operation) in history.iter().enumerate() {
            times.push((operation.called, false, n));
            times.extend(operation.returned.as_ref().map(|(_, at)| (*at, true, n)));
        }
        times.sort_unstable();
        let mut events = vec![HistoryEvent::Return];
        let mut event_indices = vec![(SENTINEL, SENTINEL); history.len()];
        for (_, returns, n) in times {
            if returns {
                event_indices[n].1 = events.len();
                events.push(HistoryEvent::Return);
            } else {
                event_indices[n].0 = events.len();
                events.push(HistoryEvent::Call(n));
            }
        }
        let count = events.len();
        let mut search = Self {
            object,
            history,
            next: (1..=count).map(|n| n % count).collect(),
            previous: (0..count).map(|n| (n + count - 1) % count).collect(),
            events,
            event_indices,
            state: object.initial(),
            done: vec![0; history.len().div_ceil(64)],
            stack: Vec::new(),
            seen: HashMap::default(),
            remaining_count: history
                .iter()
                .filter(|operation| operation.returned.is_some())
                .count(),
            cursor: SENTINEL,
            longest: Vec::new(),
        };
        search.cursor = search.next[SENTINEL];
        search
    }

    fn order(&self) -> Vec<usize> {
        self.stack.iter().map(|(operation, _)| *operation).collect()
    }

    /// Advances the search for a linearization by examining the event at `cursor`. Returns `Some(true)` if a
    /// linearization is found, `Some(false)` if none exists, and `None` if the search must continue.
    fn step(&mut self) -> Option<bool> {
        if self.remaining_count == 0 {
            return Some(true);
        }
        match self.events[self.cursor] {
            HistoryEvent::Call(operation) => {
                if !self.try_linearize(operation) {
                    self.cursor = self.next[self.cursor];
                }
                None
            }
            // No later operation can be linearized before the one that returns here, so backtrack.
            HistoryEvent::Return => (!self.backtrack()).then_some(false),
        }
    }

    /// Tries to make `operation` the next operation in the linearization, and returns `true` on success.
    ///
    /// Returns `false` and changes nothing if the sequential specification does not allow the operation's output here.
    /// Does the same if the search has already reached the resulting state with the same set of operations.
    fn try_linearize(&mut self, operation: usize) -> bool {
        let Operation {
            input, returned, ..
        } = &self.history[operation];
        let output = returned.as_ref().map(|(output, _)| output);
        let Some(state) = self.object.apply(&self.state, input, output) else {
            return false;
        };
        self.done[operation / 64] |= 1 << (operation % 64);
        let seen = self.seen.entry_ref(&self.done[..]).or_default();
        if seen.contains(&state) {
            self.done[operation / 64] &= !(1 << (operation % 64));
            return false;
        }
        seen.push(state.clone());
        self.stack
            .push((operation, std::mem::replace(&mut self.state, state)));
        self.remaining_count -= usize::from(returned.is_some());
        let (call, return_) = self.event_indices[operation];
        self.unlink(call);
        if return_ != SENTINEL {
            self.unlink(return_);
        }
        self.cursor = self.next[SENTINEL];
        true
    }

    /// Removes the last operation from the linearization. The search then resumes at the event after that operation's
    /// invocation. Returns `false` if the linearization is empty.
    fn backtrack(&mut self) -> bool {
        if self.stack.len() > self.longest.len() {
            self.longest = self.order();
        }
        let Some((operation, state)) = self.stack.pop() else {
            return false;
        };
        self.state = state;
        self.done[operation / 64] &= !(1 << (operation % 64));
        self.remaining_count += usize::from(self.history[operation].returned.is_some());
        let (call, return_) = self.event_indices[operation];
        if return_ != SENTINEL {
            self.link(return_);
        }
        self.link(call);
        self.cursor = self.next[call];
        true
    }

    fn unlink(&mut self, event: usize) {
        let next = self.next[event];
        let previous = self.previous[event];
        self.next[previous] = next;
        self.previous[next] = previous;
    }

    /// Undoes `unlink` during backtracking, by putting `event` back into the linked list of events that are not yet
    /// linearized. Events must be restored in the reverse order of their removal, as in Knuth's dancing links.
    fn link(&mut self, event: usize) {
        let next = self.next[event];
        let previous = self.previous[event];
        self.next[previous] = event;
        self.previous[next] = event;
    }
}

/// A human-readable report on a history and its [`Verdict`], formatted through `Display`.
///
/// If the history is not linearizable, the report shows the end of the longest valid prefix and the operations that
/// could have come next.
#[derive(Clone, Copy, Debug)]
pub struct Explained<'h, I, O>(pub &'h [Operation<I, O>], pub &'h Verdict);

/// The maximum number of operations in each list of a report.
const MAX_SHOWN_OPERATIONS: usize = 12;

impl<I: Debug, O: Debug> Display for Explained<'_, I, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(history, verdict) = self;
        let order = match verdict {
            Verdict::Linearizable(order) => {
                return write!(
                    f,
                    "linearizable: {} of {} operations take effect",
                    order.len(),
                    history.len()
                );
            }
            Verdict::Unknown => return write!(f, "unknown: the search reached its time limit"),
            Verdict::NotLinearizable(order) => order,
        };
        writeln!(
            f,
            "not linearizable: the {} operations have no valid order",
            history.len()
        )?;
        writeln!(
            f,
            "the longest valid prefix has length {} and ends with:",
            order.len()
        )?;
        for at in &order[order.len().saturating_sub(MAX_SHOWN_OPERATIONS)..] {
            writeln!(f, "  {}", OperationLine(&history[*at]))?;
        }
        writeln!(f, "one of these operations had to come next:")?;
        let rest: Vec<_> = (0..history.len())
            .filter(|n| !order.contains(n))
            .map(|n| &history[n])
            .collect();
        let first_return = rest
            .iter()
            .filter_map(|o| Some(o.returned.as_ref()?.1))
            .min()
            .unwrap_or(Duration::MAX);
        for operation in rest
            .iter()
            .filter(|o| o.called <= first_return)
            .take(MAX_SHOWN_OPERATIONS)
        {
            writeln!(f, "  {}", OperationLine(operation))?;
        }
        Ok(())
    }
}

/// A wrapper that formats an operation as one line of a report.
struct OperationLine<'h, I, O>(&'h Operation<I, O>);

impl<I: Debug, O: Debug> Display for OperationLine<'_, I, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operation {
            client,
            input,
            called,
            returned,
        } = self.0;
        write!(f, "client {client}: {input:?}, called at {called:?}, ")?;
        match returned {
            Some((output, at)) => write!(f, "returned {output:?} at {at:?}"),
            None => write!(f, "never returned"),
        }
    }
}
