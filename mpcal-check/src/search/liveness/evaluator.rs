//! Lazy evaluation of conditions on the states and edges of the graph. Each predicate is evaluated at most once for
//! each state or edge.

use std::io;
use std::sync::Arc;

use foldhash::HashMap;

use super::behaviours::reader::{GraphReader, Step};
use super::formulas::{Atom, FormulaId, Formulas, Node, Quantifier, TooComplex};
use crate::model::system::{Failure, Worker};

/// The reason why a liveness check ends without a verdict.
#[derive(Debug)]
pub(super) enum Halt {
    /// A limit was reached.
    Stopped,
    /// An evaluation has failed. A predicate's failure has the index of the state in which or from which it occurred.
    Failed(Box<Failure>, Option<u32>),
    TooComplex,
    /// Spilled data cannot be written or read.
    Io(io::Error),
}

impl Halt {
    pub(super) fn failed(failure: Failure, state: Option<u32>) -> Self {
        Self::Failed(Box::new(failure), state)
    }
}

impl From<io::Error> for Halt {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<TooComplex> for Halt {
    fn from(_: TooComplex) -> Self {
        Self::TooComplex
    }
}

/// The number of 64-bit words in a page of a [`TruthTable`].
const PAGE_WORDS: usize = 64;

/// A partial map from indices to truth values, with two bits for each index. Pages are allocated on first use.
#[derive(Clone, Default)]
pub(super) struct TruthTable(Vec<Option<Box<[u64; PAGE_WORDS]>>>);

impl TruthTable {
    #[inline]
    pub(super) fn get(&self, index: impl Into<u64>) -> Option<bool> {
        let index: u64 = index.into();
        let word = (index / 32) as usize;
        let bits = self.0.get(word / PAGE_WORDS)?.as_ref()?[word % PAGE_WORDS] >> (index % 32 * 2);
        (bits & 2 != 0).then_some(bits & 1 != 0)
    }

    /// Records a value. Once an index is `true`, it stays `true`.
    #[inline]
    pub(super) fn set(&mut self, index: impl Into<u64>, value: bool) {
        let index: u64 = index.into();
        let word = (index / 32) as usize;
        let page =
            grown(&mut self.0, word / PAGE_WORDS).get_or_insert_with(|| Box::new([0; PAGE_WORDS]));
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
    pub(super) graph: &'a GraphReader<'a>,
    pub(super) valuation: &'a mut Valuation,
    worker: &'a mut W,
    should_stop: &'a dyn Fn() -> bool,
    work: u32,
    /// The index and the contents of the state that was decoded last.
    loaded: Option<u32>,
    row: Vec<u32>,
    next: Vec<u32>,
}

impl<'a, W: Worker> Evaluator<'a, W> {
    pub(super) fn new(
        graph: &'a GraphReader<'a>,
        valuation: &'a mut Valuation,
        worker: &'a mut W,
        should_stop: &'a dyn Fn() -> bool,
    ) -> Self {
        Self {
            graph,
            valuation,
            worker,
            should_stop,
            work: 0,
            loaded: None,
            row: Vec::new(),
            next: Vec::new(),
        }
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
    pub(super) fn holds(
        &mut self,
        formulas: &Formulas,
        id: FormulaId,
        step: Step,
    ) -> Result<bool, Halt> {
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
    pub(super) fn all_hold(
        &mut self,
        formulas: &Formulas,
        conditions: &[FormulaId],
        step: Step,
    ) -> Result<bool, Halt> {
        for condition in conditions {
            if !self.holds(formulas, *condition, step)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the name of a constraint that drops a step from `state`, if there is one.
    pub(super) fn cutting_constraint(&mut self, state: u32) -> Result<Option<Arc<str>>, Halt> {
        self.load(state)?;
        let name = self.worker.cutting_constraint(&self.row);
        self.tick(WORK_PER_POLL).map(|()| name)
    }

    /// Decodes `state` into `row`.
    #[inline]
    fn load(&mut self, state: u32) -> io::Result<()> {
        if self.loaded != Some(state) {
            self.graph.row(state, &mut self.row)?;
            self.loaded = Some(state);
        }
        Ok(())
    }

    #[inline]
    pub(super) fn atom(&mut self, atom: Atom, step: Step) -> Result<bool, Halt> {
        let graph = self.graph;
        let (predicate, is_edge) = match atom {
            // This reads the whole graph, and not the subgraph under test. Otherwise an action that leaves a cycle
            // would seem disabled, and a cycle that starves it would seem fair.
            Atom::Enabled(n) => {
                return Ok(graph
                    .steps(step.from)?
                    .any(|step| graph.fair(step).contains(&n)));
            }
            Atom::Taken(n) => return Ok(graph.fair(step).contains(&n)),
            Atom::State(predicate) => (predicate, false),
            Atom::Step(predicate) => (predicate, !step.is_stutter()),
        };
        let (table, index) = if is_edge {
            (1, graph.edge_index(step))
        } else {
            (0, step.from.into())
        };
        if let Some(value) = self
            .valuation
            .predicates
            .get(&predicate)
            .and_then(|tables| tables[table].get(index))
        {
            return Ok(value);
        }
        self.load(step.from)?;
        let value = if is_edge {
            graph.successor(step, &mut self.next)?;
            self.worker.holds_on_step(&self.row, &self.next, predicate)
        } else if matches!(atom, Atom::Step(_)) {
            self.worker.holds_on_step(&self.row, &self.row, predicate)
        } else {
            self.worker.holds(&self.row, predicate)
        };
        let value = value.map_err(|failure| Halt::failed(failure, Some(step.from)))?;
        self.valuation.predicates.entry(predicate).or_default()[table].set(index, value);
        self.tick(WORK_PER_CALL)?;
        Ok(value)
    }
}
