//! The recording of the behaviour graph during a search. Each thread turns its own expansions into pages, so no state
//! is expanded twice, and the threads share no lock but that of the table of labels.

use std::io;
use std::sync::Arc;

use foldhash::HashMap;

use super::behaviours::page::{
    EXPANDED, INITIAL, MAY_STUTTER, MUST_MOVE, OpenEdge, OpenPage, PAGE, Page, key_of,
};
use super::behaviours::{BehaviourGraph, Storage};
use super::formulas::{Atom, FormulaId, Formulas, Node, Quantifier};
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{StateStatus, StateVector, Worker};

/// The number of a state's edges among which duplicates are detected. Further duplicates only take space.
const MAX_COMPARED_EDGES: usize = 32;

/// One thread's writer of the behaviour graph.
pub(crate) struct Recorder {
    storage: Arc<Storage>,
    has_fairness: bool,
    open: OpenPage,
    /// The finished pages that the graph has yet to take, each with the flags of its states.
    pages: Vec<(Vec<u8>, Page)>,
    /// A cache of the shared table of labels.
    labels: HashMap<Box<[u16]>, u32>,
    /// The test with which this thread decides, ahead of the check, where stuttering is fair.
    pub(super) stutter_test: Option<StutterTest>,
    staged: StagedSteps,
}

/// The transitions of a batch of states, copied from an [`ExpansionView`].
#[derive(Default)]
struct StagedSteps {
    targets: Vec<Fingerprint>,
    /// If the graph keeps exact successors, the changes of transition `n` are `changes[ends[n]..ends[n + 1]]`.
    changes: Vec<[u32; 2]>,
    ends: Vec<usize>,
}

impl Recorder {
    pub(super) fn new(graph: &BehaviourGraph, has_fairness: bool) -> Self {
        let (open, pages, labels, staged) = Default::default();
        Self {
            storage: graph.storage.clone(),
            has_fairness,
            open,
            pages,
            labels,
            stutter_test: None,
            staged,
        }
    }

    /// Returns `true` if the expansions that are recorded should have their [actions](Expansion::actions).
    pub(crate) fn wants_actions(&self) -> bool {
        self.has_fairness
    }

    /// Adds an outgoing edge to the state that is pushed next. `fair` lists the fairness conditions whose action the
    /// edge is a step of. `changes` turns that state into the exact successor, and may be empty unless the graph keeps
    /// successors.
    #[inline]
    pub(crate) fn push_edge(&mut self, target: Fingerprint, fair: &[u16], changes: &[[u32; 2]]) {
        let target = key_of(target);
        let label = if fair.is_empty() { 0 } else { self.label(fair) };
        let open = &mut self.open;
        let changes = if self.storage.keeps_successors {
            changes
        } else {
            &[]
        };
        let is_same = |edge: &OpenEdge| {
            edge.target[2] == target[2]
                && (edge.target, edge.label) == (target, label)
                && open.changes[edge.changes.clone()] == *changes
        };
        if !open.edges[open.next_edge()..]
            .iter()
            .take(MAX_COMPARED_EDGES)
            .any(is_same)
        {
            let start = open.changes.len();
            open.changes.extend_from_slice(changes);
            open.edges.push(OpenEdge {
                target,
                label,
                changes: start..open.changes.len(),
            });
        }
    }

    fn label(&mut self, fair: &[u16]) -> u32 {
        if let Some(label) = self.labels.get(fair) {
            return *label;
        }
        *self
            .labels
            .entry(fair.into())
            .or_insert(self.storage.labels.lock().intern(fair))
    }

    /// Adds a state with the edges that were pushed since the last one. `is_expanded` is `false` if a constraint
    /// excludes the state. States can come in any order.
    pub(crate) fn push_state(
        &mut self,
        key: Fingerprint,
        row: &StateVector,
        is_initial: bool,
        is_expanded: bool,
    ) -> io::Result<()> {
        self.push_flagged(key, row, flags(is_initial, is_expanded))
    }

    #[inline]
    fn push_flagged(
        &mut self,
        key: Fingerprint,
        row: &StateVector,
        mut flags: u8,
    ) -> io::Result<()> {
        let key = key_of(key);
        let open = &mut self.open;
        let start = open.next_edge();
        let mut end = start;
        for at in start..open.edges.len() {
            let OpenEdge {
                target,
                label,
                changes,
            } = &open.edges[at];
            // A step that changes nothing is stuttering, which every state has.
            let is_change = |[component, id]: &[u32; 2]| row[*component as usize] != *id;
            if *target != key || open.changes[changes.clone()].iter().any(is_change) {
                if *label != 0 {
                    flags = flags & !MAY_STUTTER | MUST_MOVE;
                }
                open.edges.swap(end, at);
                end += 1;
            }
        }
        open.edges.truncate(end);
        open.push(key, row, flags);
        if open.len() == PAGE {
            self.flush()?;
        }
        Ok(())
    }

    /// Copies the transitions in `view` for [`commit`](Self::commit), which needs the worker that `view` borrows.
    pub(crate) fn stage(&mut self, ExpansionView { expansion, deltas }: ExpansionView<'_>) {
        let StagedSteps {
            targets,
            changes,
            ends,
        } = &mut self.staged;
        let steps = expansion.steps.as_slice();
        targets.clear();
        targets.extend(steps.iter().map(|step| {
            expansion.keys[step.from as usize].changed(deltas.fingerprint_delta(step.delta))
        }));
        if self.storage.keeps_successors {
            changes.clear();
            *ends = vec![0];
            for step in steps {
                changes.extend(
                    deltas
                        .changes(step.delta)
                        .pairs()
                        .map(|(component, id)| [component as u32, id]),
                );
                ends.push(changes.len());
            }
        }
    }

    /// Adds `states`, with which the staged `expansion` starts. A state that has failed is left out.
    pub(crate) fn commit(
        &mut self,
        states: &[&StateVector],
        is_initial: bool,
        expansion: &Expansion,
        worker: &mut impl Worker,
    ) -> io::Result<()> {
        let staged = std::mem::take(&mut self.staged);
        let mut fair = Vec::new();
        let mut repeated = Vec::new();
        let mut end = 0;
        for ((state, key), (status, count)) in
            states.iter().zip(&expansion.keys).zip(&expansion.statuses)
        {
            let start = end;
            end += count;
            let Ok(status) = status else { continue };
            if *status == StateStatus::Excluded {
                self.push_state(*key, state, is_initial, false)?;
                continue;
            }
            repeated.clear();
            // A worker that adds fairness conditions to one that has none gets no actions from its expansion.
            if self.has_fairness && expansion.actions.len() < end {
                let _ = worker.steps(state, &mut |action, _| repeated.push(action));
            }
            let actions = expansion.actions.get(start..end).unwrap_or(&repeated);
            for at in start..end {
                fair.clear();
                if let Some(action) = actions.get(at - start).filter(|_| self.has_fairness) {
                    worker.fair(state, *action, &mut fair);
                }
                let changes = staged
                    .ends
                    .get(at..at + 2)
                    .map_or(&[][..], |ends| &staged.changes[ends[0]..ends[1]]);
                self.push_edge(staged.targets[at], &fair, changes);
            }
            let stuttering = match self
                .stutter_test
                .as_mut()
                .and_then(|test| test.is_met(state, worker))
            {
                Some(true) => MAY_STUTTER,
                Some(false) => MUST_MOVE,
                None => 0,
            };
            self.push_flagged(*key, state, flags(is_initial, true) | stuttering)?;
        }
        self.staged = staged;
        Ok(())
    }

    /// Finishes the open page, even if it is not full.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        if self.open.len() > 0 {
            self.pages.push(self.open.close(&self.storage)?);
        }
        Ok(())
    }

    /// Moves the finished pages to `graph`.
    pub(super) fn hand_over(&mut self, graph: &mut BehaviourGraph) {
        self.pages
            .drain(..)
            .for_each(|(flags, page)| graph.add(&flags, page));
    }
}

fn flags(is_initial: bool, is_expanded: bool) -> u8 {
    (if is_initial { INITIAL } else { 0 }) | if is_expanded { EXPANDED } else { 0 }
}

/// The test whether stuttering forever in a state meets the temporal assumptions of a system. A check needs the answer
/// for every state that is on no cycle, which is often most of its work.
#[derive(Clone)]
pub(super) struct StutterTest {
    pub(super) formulas: Arc<Formulas>,
    /// The conjuncts of the acceptance condition. One that rules out a state moves to the front.
    pub(super) conjuncts: Vec<FormulaId>,
}

impl StutterTest {
    /// Returns `None` if a predicate cannot be evaluated. The check then reports that, if it needs the predicate.
    fn is_met(&mut self, state: &StateVector, worker: &mut impl Worker) -> Option<bool> {
        for at in 0..self.conjuncts.len() {
            if !self.holds(self.conjuncts[at], state, worker)? {
                self.conjuncts[..=at].rotate_right(1);
                return Some(false);
            }
        }
        Some(true)
    }

    fn holds(&self, id: FormulaId, state: &StateVector, worker: &mut impl Worker) -> Option<bool> {
        match self.formulas.node(id) {
            Node::Literal(Atom::State(predicate), value) => {
                Some(worker.holds(state, *predicate).ok()? == *value)
            }
            Node::Literal(Atom::Step(predicate), value) => {
                Some(worker.holds_on_step(state, state, *predicate).ok()? == *value)
            }
            Node::Literal(Atom::Enabled(_) | Atom::Taken(_), _) => None,
            Node::Temporal(_, inner) => self.holds(*inner, state, worker),
            Node::Junction(quantifier, parts) => {
                let decisive = *quantifier == Quantifier::Any;
                for part in parts.iter() {
                    if self.holds(*part, state, worker)? == decisive {
                        return Some(decisive);
                    }
                }
                Some(!decisive)
            }
        }
    }
}
