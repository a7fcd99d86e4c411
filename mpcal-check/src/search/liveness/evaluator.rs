//! Lazy evaluation of conditions on the states and edges of the graph. Each predicate is evaluated at most once for
//! each state or edge.

use std::sync::Arc;

use foldhash::HashMap;

use super::formulas::{Atom, FormulaId, Formulas, Node, Quantifier, TooComplex};
use crate::model::system::{Failure, Worker};
use crate::search::graph::{Edge, Graph};

/// The reason why a liveness check ends without a verdict.
#[derive(Debug)]
pub(super) enum Halt {
    /// A limit was reached.
    Stopped,
    /// A predicate cannot be evaluated in the state with this index, or on a step from it.
    Failed(Failure, u32),
    TooComplex,
}

impl From<TooComplex> for Halt {
    fn from(_: TooComplex) -> Self {
        Self::TooComplex
    }
}

/// A step of a behaviour: an edge of the graph, or the stuttering step that every state has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) from: u32,
    /// The index of the edge in the graph, or `u32::MAX` for stuttering.
    edge: u32,
}

impl Step {
    pub(super) fn stutter(from: u32) -> Self {
        Self { from, edge: u32::MAX }
    }

    pub(super) fn along(from: u32, edge: u32) -> Self {
        Self { from, edge }
    }

    /// Returns the steps along the outgoing edges of `from`, each with its target.
    pub(super) fn all_from(graph: &Graph, from: u32) -> impl Iterator<Item = (Self, u32)> + '_ {
        graph.edge_range(from).map(move |edge| (Self { from, edge }, graph.edge(edge).to))
    }

    /// Returns the step's edge, or `None` for stuttering.
    pub(super) fn edge(self, graph: &Graph) -> Option<Edge> {
        (self.edge != u32::MAX).then(|| graph.edge(self.edge))
    }

    pub(super) fn to(self, graph: &Graph) -> u32 {
        self.edge(graph).map_or(self.from, |edge| edge.to)
    }
}

/// The number of 64-bit words in a page of a [`TruthTable`].
const PAGE_WORDS: usize = 64;

/// A partial map from indices to truth values, with two bits for each index. Pages are allocated on first use.
#[derive(Clone, Default)]
pub(super) struct TruthTable(Vec<Option<Box<[u64; PAGE_WORDS]>>>);

impl TruthTable {
    #[inline]
    pub(super) fn get(&self, index: u32) -> Option<bool> {
        let word = index as usize / 32;
        let bits = self.0.get(word / PAGE_WORDS)?.as_ref()?[word % PAGE_WORDS] >> (index % 32 * 2);
        (bits & 2 != 0).then_some(bits & 1 != 0)
    }

    /// Records a value. Once an index is `true`, it stays `true`.
    #[inline]
    pub(super) fn set(&mut self, index: u32, value: bool) {
        let word = index as usize / 32;
        let page = grown(&mut self.0, word / PAGE_WORDS).get_or_insert_with(|| Box::new([0; PAGE_WORDS]));
        page[word % PAGE_WORDS] |= (2 | u64::from(value)) << (index % 32 * 2);
    }
}

/// Returns the element of `all` at `index`, after extending `all` with default values if it is too short.
#[inline]
fn grown<T: Default>(all: &mut Vec<T>, index: usize) -> &mut T {
    if all.len() <= index {
        all.resize_with(index + 1, T::default);
    }
    &mut all[index]
}

/// The results that stay valid while the graph grows.
#[derive(Default)]
pub(super) struct Valuation {
    /// For each predicate, its values on the stuttering steps (by state) and on the other steps (by edge).
    predicates: HashMap<usize, [TruthTable; 2]>,
    /// For each state, `true` if stuttering there forever is fair.
    pub(super) may_stutter: TruthTable,
}

/// The amount of work between two checks of the limits. Visiting a state or an edge counts as 1.
const WORK_PER_POLL: u32 = 1024;
/// The amount of work that evaluating a predicate counts as.
const WORK_PER_CALL: u32 = 128;

/// An evaluator of conditions on steps, which also keeps a liveness check within its limits.
pub(super) struct Evaluator<'a, W> {
    pub(super) graph: &'a Graph,
    pub(super) valuation: &'a mut Valuation,
    worker: &'a mut W,
    should_stop: &'a dyn Fn() -> bool,
    work: u32,
    next: Vec<u32>,
}

impl<'a, W: Worker> Evaluator<'a, W> {
    pub(super) fn new(
        graph: &'a Graph,
        valuation: &'a mut Valuation,
        worker: &'a mut W,
        should_stop: &'a dyn Fn() -> bool,
    ) -> Self {
        Self { graph, valuation, worker, should_stop, work: 0, next: Vec::new() }
    }

    /// Counts `work`, and returns `Err` if a limit has been reached.
    #[inline]
    pub(super) fn tick(&mut self, work: u32) -> Result<(), Halt> {
        self.work += work;
        if self.work < WORK_PER_POLL {
            return Ok(());
        }
        self.work = 0;
        if (self.should_stop)() {
            return Err(Halt::Stopped);
        }
        Ok(())
    }

    /// Evaluates the formula `id` on the behaviour that repeats `step` forever, from left to right. For a condition,
    /// this is its value on `step`.
    pub(super) fn holds(&mut self, formulas: &Formulas, id: FormulaId, step: Step) -> Result<bool, Halt> {
        self.tick(1)?;
        match formulas.node(id) {
            Node::Literal(atom, value) => Ok(self.atom(*atom, step)? == *value),
            Node::Temporal(_, inner) => self.holds(formulas, *inner, step),
            Node::Junction(quantifier, parts) => {
                let decisive = *quantifier == Quantifier::Any;
                for part in parts.iter() {
                    if self.holds(formulas, *part, step)? == decisive {
                        return Ok(decisive);
                    }
                }
                Ok(!decisive)
            }
        }
    }

    /// Returns `true` if all `conditions` hold on `step`.
    #[inline]
    pub(super) fn all_hold(&mut self, formulas: &Formulas, conditions: &[FormulaId], step: Step) -> Result<bool, Halt> {
        for condition in conditions {
            if !self.holds(formulas, *condition, step)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the name of a constraint that drops a step from `state`, if there is one.
    pub(super) fn cutting_constraint(&mut self, state: u32) -> Result<Option<Arc<str>>, Halt> {
        let name = self.worker.cutting_constraint(self.graph.row(state));
        self.tick(WORK_PER_POLL).map(|()| name)
    }

    #[inline]
    fn atom(&mut self, atom: Atom, step: Step) -> Result<bool, Halt> {
        let graph = self.graph;
        let (predicate, edge) = match atom {
            Atom::Enabled(n) => return Ok(graph.steps(step.from).iter().any(|edge| graph.fair(*edge).contains(&n))),
            Atom::Taken(n) => return Ok(step.edge(graph).is_some_and(|edge| graph.fair(edge).contains(&n))),
            Atom::State(predicate) => (predicate, None),
            Atom::Step(predicate) => (predicate, step.edge(graph)),
        };
        let (table, index) = if edge.is_some() { (1, step.edge) } else { (0, step.from) };
        let table = &mut self.valuation.predicates.entry(predicate).or_default()[table];
        if let Some(value) = table.get(index) {
            return Ok(value);
        }
        let state = graph.row(step.from);
        let value = match edge {
            Some(edge) => self.worker.holds_on_step(state, graph.successor(edge, &mut self.next), predicate),
            None if matches!(atom, Atom::Step(_)) => self.worker.holds_on_step(state, state, predicate),
            None => self.worker.holds(state, predicate),
        };
        let value = value.map_err(|failure| Halt::Failed(failure, step.from))?;
        table.set(index, value);
        self.tick(WORK_PER_CALL)?;
        Ok(value)
    }
}
