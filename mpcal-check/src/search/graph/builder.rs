//! Construction of the state graph from the expansions of blocks of states.
//!
//! Breadth-first search passes its own expansions to the builder, so that no state is expanded twice. The builder can
//! also explore the system itself.

use std::ops::ControlFlow;
use std::sync::Arc;

use foldhash::HashMap;
use mpcal_values::EvalError;

use super::{initial_failure, Edge, EdgeLabel, Graph, UNEXPANDED};
use crate::collections::table::{Table, OCCUPIED, PAYLOAD_BITS};
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{each_difference, Failure, StateStatus, StateVector, System, Worker};
use crate::search::limits::Pace;

/// The number of transitions whose table entries are prefetched ahead of their lookup.
const PREFETCH_DISTANCE: usize = 16;

/// The number of outgoing edges among which duplicates are detected. Further duplicates only take space.
const MAX_COMPARED_EDGES: usize = 32;

/// A state graph under construction.
pub(crate) struct GraphBuilder {
    graph: Graph,
    /// The index of each state by its fingerprint. The index is stored above the [`OCCUPIED`] bit.
    indices: Table,
    labels: HashMap<Arc<EdgeLabel>, u32>,
    /// `true` if edges record their exact successors, which step predicates need.
    keeps_successors: bool,
    has_fairness: bool,
    /// The first state that [`explore`](Self::explore) has not yet passed.
    cursor: u32,
    pace: Pace,
    keys: Vec<u128>,
    label: EdgeLabel,
    next: Vec<u32>,
}

/// Makes room for `more` elements. The vector grows by a quarter, because doubling a graph could exhaust the memory.
#[inline]
fn reserve<T>(all: &mut Vec<T>, more: usize) {
    if all.capacity() - all.len() < more {
        all.reserve_exact(more.max(all.len() / 4).max(1 << 10));
    }
}

fn table_key(key: Fingerprint) -> u128 {
    key.bits() >> PAYLOAD_BITS << PAYLOAD_BITS
}

impl GraphBuilder {
    pub(crate) fn new(system: &impl System, keeps_successors: bool) -> Self {
        let (rows, spans, edges, empty) = (Vec::new(), Vec::new(), Vec::new(), Arc::<EdgeLabel>::default());
        Self {
            graph: Graph { width: system.width(), rows, initial: 0, spans, edges, labels: vec![empty.clone()] },
            indices: Table::default(),
            labels: HashMap::from_iter([(empty, 0)]),
            keeps_successors,
            has_fairness: !system.fairness().is_empty(),
            cursor: 0,
            pace: Pace::default(),
            keys: Vec::new(),
            label: EdgeLabel::default(),
            next: Vec::new(),
        }
    }

    pub(crate) fn graph(&self) -> &Graph {
        &self.graph
    }

    pub(crate) fn finish(self) -> Graph {
        self.graph
    }

    /// Returns `true` if [`record`](Self::record) can build the graph. An expansion does not name the actions, which
    /// [`Worker::fair`] needs.
    pub(crate) fn can_record(&self) -> bool {
        !self.has_fairness
    }

    /// Returns the approximate memory use in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let Graph { rows, spans, edges, .. } = &self.graph;
        (size_of_val(&rows[..]) + size_of_val(&spans[..]) + size_of_val(&edges[..]) + self.indices.bytes()) as u64
    }

    /// Adds an initial state. All initial states must be added before any other.
    pub(crate) fn add_initial(&mut self, key: Fingerprint, state: &StateVector) {
        self.indices.grow_to(self.indices.bytes_for(1));
        if self.index(table_key(key)).is_none() {
            self.add(table_key(key), state);
        }
        self.graph.initial = self.graph.len();
    }

    /// Adds all initial states of `system`. Returns `Ok(false)` as soon as `should_stop` returns `true`.
    pub(crate) fn add_all_initial<S: System>(
        &mut self,
        system: &S,
        worker: &mut S::Worker,
        should_stop: &dyn Fn(u32) -> bool,
    ) -> Result<bool, Failure> {
        let (mut count, mut is_complete) = (0_u64, true);
        let added = system.each_initial(&mut |state| {
            self.add_initial(worker.key(state), state);
            count += 1;
            is_complete = !count.is_multiple_of(64) || !should_stop(self.graph.len());
            if is_complete {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        });
        added.map(|()| is_complete).map_err(initial_failure)
    }

    #[inline]
    fn index(&self, key: u128) -> Option<u32> {
        let entry = self.indices.get(key);
        (entry != 0).then_some((entry >> 1) as u32)
    }

    /// Adds a new state and returns its index. The table must have room for it.
    #[inline]
    fn add(&mut self, key: u128, state: &StateVector) -> u32 {
        let index = self.graph.len();
        self.indices.insert(key | u128::from(index) << 1 | OCCUPIED);
        reserve(&mut self.graph.rows, state.len());
        reserve(&mut self.graph.spans, 1);
        self.graph.rows.extend_from_slice(state);
        self.graph.spans.push(UNEXPANDED);
        index
    }

    /// Expands every state that is not expanded yet, including those that this discovers. Before each of them, it calls
    /// `should_stop` with the number of states, and returns `Ok(false)` if the result is `true`.
    pub(crate) fn explore(
        &mut self,
        worker: &mut impl Worker,
        should_stop: &dyn Fn(u32) -> bool,
    ) -> Result<bool, Failure> {
        let (mut rows, mut expansion, mut actions) = (Vec::new(), Expansion::default(), Vec::new());
        // The fairness conditions of transition `n` are `fair[ends[n]..ends[n + 1]]`.
        let (mut fair, mut ends) = (Vec::new(), vec![0]);
        while self.cursor < self.graph.len() {
            let (timer, mut end, width) = (self.pace.start(), self.cursor, self.graph.width);
            rows.clear();
            while end < self.graph.len() && rows.len() < timer.len * width {
                if !self.graph.is_expanded(end) {
                    if should_stop(self.graph.len()) {
                        return Ok(false);
                    }
                    rows.extend_from_slice(self.graph.row(end));
                }
                end += 1;
            }
            let states: Vec<&StateVector> = rows.chunks_exact(width).collect();
            if states.is_empty() {
                self.cursor = end;
                break;
            }
            fair.clear();
            ends.truncate(1);
            for state in states.iter().filter(|_| self.has_fairness) {
                worker.steps(state, &mut |action, _| actions.push(action))?;
                for action in actions.drain(..) {
                    worker.fair(state, action, &mut fair);
                    ends.push(fair.len());
                }
            }
            let view = worker.expand(&states, &mut expansion);
            view.expansion.statuses.iter().try_for_each(|(status, _)| status.clone().map(|_| ()))?;
            let has_fairness = self.has_fairness;
            self.add_edges(&states, view, |at| if has_fairness { &fair[ends[at]..ends[at + 1]] } else { &[] })?;
            self.pace.finish(timer, states.len());
            self.cursor = end;
        }
        Ok(true)
    }

    /// Adds the transitions of `states`, which `view` holds, and their targets. It skips a state that has failed, or
    /// that is not the representative of a known state. [`explore`](Self::explore) can make up for that.
    ///
    /// Returns `Err` if the graph would become too large for 32-bit indices.
    pub(crate) fn record(&mut self, states: &[&StateVector], view: ExpansionView<'_>) -> Result<(), Failure> {
        self.add_edges(states, view, |_| &[])
    }

    /// Implements [`record`](Self::record). `fair` returns the fairness conditions of the transition with a given
    /// index.
    fn add_edges<'f>(
        &mut self,
        states: &[&StateVector],
        ExpansionView { expansion, deltas }: ExpansionView<'_>,
        fair: impl Fn(usize) -> &'f [u16],
    ) -> Result<(), Failure> {
        let steps = expansion.steps.as_slice();
        if self.graph.edges.len().max(self.graph.spans.len()) + steps.len() >= u32::MAX as usize {
            let why = EvalError("it has more than 2^32 states or transitions: use smaller constants".to_owned());
            return Err(Failure::Evaluation("the graph for liveness checking".into(), why));
        }
        self.indices.grow_to(self.indices.bytes_for(steps.len()));
        reserve(&mut self.graph.edges, steps.len());
        expansion.keys.iter().for_each(|key| self.indices.prefetch(table_key(*key)));
        let targets =
            steps.iter().map(|step| expansion.keys[step.from as usize].changed(deltas.fingerprint_delta(step.delta)));
        self.keys.clear();
        self.keys.extend(targets.map(table_key));
        let (mut next, mut end) = (std::mem::take(&mut self.next), 0);
        for ((state, key), (status, count)) in states.iter().zip(&expansion.keys).zip(&expansion.statuses) {
            let transitions = end..end + count;
            end = transitions.end;
            let is_due = |from: &u32| !self.graph.is_expanded(*from) && self.graph.row(*from) == *state;
            let from = self.index(table_key(*key)).filter(is_due);
            let Some(from) = from.filter(|_| matches!(status, Ok(status) if *status != StateStatus::Excluded)) else {
                continue;
            };
            let start = self.graph.edges.len();
            for at in transitions {
                self.keys.get(at + PREFETCH_DISTANCE).into_iter().for_each(|key| self.indices.prefetch(*key));
                let known = self.index(self.keys[at]);
                if known.is_none() || self.keeps_successors {
                    (*state).clone_into(&mut next);
                    deltas.changes(steps[at].delta).apply(&mut next);
                }
                let to = known.unwrap_or_else(|| self.add(self.keys[at], &next));
                self.label.patch.clear();
                if self.keeps_successors && known.is_some() && self.graph.row(to) != next {
                    each_difference(self.graph.row(to), &next, |at| self.label.patch.push([at as u32, next[at]]));
                }
                if to == from && self.label.patch.is_empty() {
                    continue;
                }
                let edge = Edge { to, label: self.intern_label(fair(at)) };
                if !self.graph.edges[start..].iter().take(MAX_COMPARED_EDGES).any(|other| *other == edge) {
                    self.graph.edges.push(edge);
                }
            }
            self.graph.spans[from as usize] = [start as u32, self.graph.edges.len() as u32];
        }
        self.next = next;
        Ok(())
    }

    /// Returns the index of the label that has the conditions `fair` and the patch of `self.label`.
    #[inline]
    fn intern_label(&mut self, fair: &[u16]) -> u32 {
        if fair.is_empty() && self.label.patch.is_empty() {
            return 0;
        }
        fair.clone_into(&mut self.label.fair);
        if let Some(index) = self.labels.get(&self.label) {
            return *index;
        }
        let (label, index) = (Arc::new(self.label.clone()), self.graph.labels.len() as u32);
        self.graph.labels.push(label.clone());
        self.labels.insert(label, index);
        index
    }
}
