//! The state graph in memory, as adjacency lists in one array. Liveness checking needs it because it visits states
//! repeatedly.

pub(crate) mod builder;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use mpcal_values::EvalError;

use self::builder::GraphBuilder;
use crate::model::system::{Action, Failure, StateVector, System, Worker};

/// The reachable states of a system and the transitions between them, without the steps that change nothing.
///
/// States are numbered from 0, with the initial states first. States with the same [key](Worker::key) are one state of
/// the graph, which the first of them represents.
pub struct Graph {
    width: usize,
    rows: Vec<u32>,
    initial: u32,
    /// For each state, the start and the end of its outgoing edges in `edges`, or [`UNEXPANDED`].
    spans: Vec<[u32; 2]>,
    edges: Vec<Edge>,
    /// The interned labels, to which edges refer by index. The first one is empty.
    labels: Vec<Arc<EdgeLabel>>,
}

/// The span of a state whose successors are not known yet, or which a constraint excludes. No behaviour passes through
/// such a state.
const UNEXPANDED: [u32; 2] = [u32::MAX; 2];

/// An outgoing transition of a state in a [`Graph`]. It leads to a different state, unless it changes only what
/// [`Worker::key`] ignores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The index of the target state.
    pub to: u32,
    /// An index into `Graph::labels`.
    label: u32,
}

/// The facts about a transition other than its two states.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct EdgeLabel {
    /// The conditions whose action the transition is a step of, as indices into [`System::fairness`].
    fair: Vec<u16>,
    /// The components, with their values, in which the successor differs from the state that represents it.
    patch: Vec<[u32; 2]>,
}

/// An initial state and the steps from it, each with the state that it leads to.
pub(crate) type Path = (Vec<u32>, Vec<(Action, Vec<u32>)>);

/// Converts an error in the initial states to a failure.
pub(crate) fn initial_failure(error: EvalError) -> Failure {
    Failure::Evaluation("the initial state".into(), error)
}

impl Graph {
    /// Builds the state graph of `system`. A state takes 8 bytes, 4 bytes per component and 8 bytes per outgoing edge.
    ///
    /// # Errors
    ///
    /// Returns the first failure in a state or in one of its steps.
    pub fn of<S: System>(system: &S) -> Result<Self, Failure> {
        let graph = Self::of_cancellable(system, |_| false)?;
        Ok(graph.expect("the exploration is never cancelled"))
    }

    /// Builds the state graph like [`of`](Self::of), but can be cancelled.
    ///
    /// Before each state is expanded, `should_stop` is called with the number of states found so far. If it returns
    /// `true`, the result is `Ok(None)`.
    ///
    /// # Errors
    ///
    /// Returns the first failure in a state or in one of its steps.
    pub fn of_cancellable<S: System>(system: &S, should_stop: impl Fn(u32) -> bool) -> Result<Option<Self>, Failure> {
        let (mut worker, mut builder) = (system.worker().map_err(initial_failure)?, GraphBuilder::new(system, true));
        let is_complete = builder.add_all_initial(system, &mut worker, &should_stop)?
            && builder.explore(&mut worker, &should_stop)?;
        Ok(is_complete.then(|| builder.finish()))
    }

    /// Returns the number of states.
    #[must_use]
    pub fn len(&self) -> u32 {
        self.spans.len() as u32
    }

    /// Returns `true` if the graph has no states.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Returns the number of initial states. They have the lowest indices.
    #[must_use]
    pub fn initial(&self) -> u32 {
        self.initial
    }

    /// Returns the state vector of the state with index `state`.
    #[must_use]
    #[inline]
    pub fn row(&self, state: u32) -> &StateVector {
        &self.rows[state as usize * self.width..][..self.width]
    }

    /// Returns the outgoing edges of the state with index `state`.
    #[must_use]
    #[inline]
    pub fn steps(&self, state: u32) -> &[Edge] {
        let Range { start, end } = self.edge_range(state);
        self.edges.get(start as usize..end as usize).unwrap_or_default()
    }

    /// Returns the fairness conditions for which `edge` counts as a step of the fair action. Each is given by its index
    /// in [`System::fairness`].
    #[must_use]
    #[inline]
    pub fn fair(&self, edge: Edge) -> &[u16] {
        &self.labels[edge.label as usize].fair
    }

    /// Returns an action that produces `edge` from the state with index `from`. Edges do not store their actions, so
    /// this computes the state's successors again.
    ///
    /// # Errors
    ///
    /// Returns `Err` if computing the successors fails or does not produce the edge.
    pub fn action(&self, worker: &mut impl Worker, from: u32, edge: Edge) -> Result<Action, Failure> {
        let (row, mut all, mut buffer, mut fair) = (self.row(from), Vec::new(), Vec::new(), Vec::new());
        worker.steps(row, &mut |action, next| all.push((action, next.to_vec())))?;
        let successor = self.successor(edge, &mut buffer);
        let key = worker.key(successor);
        all.retain(|(action, next)| {
            fair.clear();
            worker.fair(row, *action, &mut fair);
            fair == self.fair(edge) && worker.key(next).is_same_state(key)
        });
        let unknown = || {
            let why = EvalError("the system no longer produces this edge of the state graph".to_owned());
            Failure::Evaluation(Arc::from("a step"), why)
        };
        let found = all.iter().find(|(_, next)| next == successor).or(all.first()).map(|(action, _)| *action);
        found.or_else(|| worker.unrepeatable_action()).ok_or_else(unknown)
    }

    /// Returns `true` if the successors of `state` are known, and no constraint excludes it.
    #[inline]
    pub(crate) fn is_expanded(&self, state: u32) -> bool {
        self.spans[state as usize] != UNEXPANDED
    }

    /// Returns the indices of the outgoing edges of `state`.
    #[inline]
    pub(crate) fn edge_range(&self, state: u32) -> Range<u32> {
        let [start, end] = self.spans[state as usize];
        start..end
    }

    #[inline]
    pub(crate) fn edge(&self, index: u32) -> Edge {
        self.edges[index as usize]
    }

    /// Returns the state that the transition `edge` really produces, which may differ from the representative of its
    /// target. `buffer` is scratch space.
    #[inline]
    pub(crate) fn successor<'a>(&'a self, edge: Edge, buffer: &'a mut Vec<u32>) -> &'a StateVector {
        let patch = &self.labels[edge.label as usize].patch;
        if patch.is_empty() {
            return self.row(edge.to);
        }
        self.row(edge.to).clone_into(buffer);
        patch.iter().for_each(|[at, value]| buffer[*at as usize] = *value);
        buffer
    }

    /// Returns the initial state and the steps by which `state` was discovered.
    pub(crate) fn path_to(&self, worker: &mut impl Worker, mut state: u32) -> Result<Path, Failure> {
        // A state is discovered from one with a lower index.
        let mut parents = vec![None; state as usize + 1];
        for (from, edge) in (0..state).flat_map(|from| self.steps(from).iter().map(move |edge| (from, *edge))) {
            if let Some(parent) =
                parents.get_mut(edge.to as usize).filter(|_| edge.to > from && edge.to >= self.initial)
            {
                parent.get_or_insert((from, edge));
            }
        }
        let mut steps = Vec::new();
        while let Some((from, edge)) = parents[state as usize] {
            steps.push((self.action(worker, from, edge)?, self.row(state).to_vec()));
            state = from;
        }
        steps.reverse();
        Ok((self.row(state).to_vec(), steps))
    }

    /// Returns the fairness conditions whose action has an edge.
    pub(crate) fn fair_actions(&self) -> BTreeSet<u16> {
        self.labels.iter().flat_map(|label| &label.fair).copied().collect()
    }
}
