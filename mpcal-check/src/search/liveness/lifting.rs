//! Fairness under a symmetry that exchanges processes.
//!
//! Each state of the quotient graph stands for an *orbit*, and an edge may rename the processes. A cycle of the quotient
//! thus does not say which process takes a step. Emerson and Sistla, *Utilizing symmetry when model-checking under
//! fairness assumptions* (1997), label each edge with its permutation, and trace the processes through each strongly
//! connected component (SCC). Here an edge has its real successor in place of a permutation, and an SCC is replaced by
//! its *lift*: the states that real steps reach inside its orbits, told apart by their [pinned keys](Worker::pinned_key).
//! The ordinary check then runs on the result, and has the verdict of the full graph:
//!
//! * The symmetry keeps each predicate of the properties. It exchanges fairness conditions, but keeps their conjunction,
//!   which depends only on the cycle in which a behaviour ends.
//! * So a path to the cycle may pass through any state of an orbit, and any state decides whether stuttering is fair.
//! * Any other cycle stays inside the orbits of one SCC. The group is finite, so the lift is strongly connected, has a
//!   state of each of those orbits, and contains an image of the cycle.
//!
//! A graph without cycles needs no lift. One that is a single SCC gains nothing from the symmetry of its processes.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use foldhash::HashMap;

use super::behaviours::BehaviourGraph;
use super::behaviours::page::{Key, key_of};
use super::behaviours::reader::GraphReader;
use super::evaluator::{Evaluator, Halt};
use super::paths::{moves, row};
use super::product::Behaviour;
use super::recorder::Recorder;
use super::replay::mismatch;
use super::state_set::StateSet;
use super::tarjan::Tarjan;
use super::{Lasso, LivenessChecker};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Worker, each_difference};
use crate::search::graph::too_large;
use crate::search::pool::WorkerPool;

/// The index that stands for all orbits through which no behaviour of a lifted graph may pass. Edges to them still show
/// that their actions are enabled.
const OUTSIDE: u32 = u32::MAX;

/// An orbit that the steps of a lift can reach.
struct Orbit {
    /// The index of its state in the quotient.
    index: u32,
    is_initial: bool,
    /// The number of its states in the lift so far, or `None` if it does not belong to the lift.
    state_count: Option<u32>,
}

/// Returns the name of a state in a lifted graph. Edges from outside a lift lead to an orbit's state with the number 0.
fn name(orbit: u32, number: u32) -> Fingerprint {
    Fingerprint::of(&[orbit, number])
}

fn orbit_key(graph: &GraphReader<'_>, worker: &mut impl Worker, state: u32) -> Result<Key, Halt> {
    Ok(key_of(worker.key(&row(graph, state)?)))
}

/// Returns the first of the `states` of `graph` that is in the orbit with this `key`.
fn find_in_orbit(
    graph: &GraphReader<'_>,
    worker: &mut impl Worker,
    states: impl Iterator<Item = u32>,
    key: Key,
) -> Result<u32, Halt> {
    for state in states {
        if orbit_key(graph, worker, state)? == key {
            return Ok(state);
        }
    }
    Err(mismatch())
}

/// The writer of a lifted graph.
struct Lifter<'l, W> {
    graph: BehaviourGraph,
    recorder: Recorder,
    worker: &'l mut W,
    should_stop: &'l dyn Fn() -> bool,
    changes: Vec<[u32; 2]>,
}

impl<'l, W: Worker> Lifter<'l, W> {
    fn new(
        checker: &LivenessChecker,
        worker: &'l mut W,
        should_stop: &'l dyn Fn() -> bool,
    ) -> Self {
        let graph = BehaviourGraph::new(checker.width, true, checker.spill.as_ref());
        Self {
            recorder: Recorder::new(&graph, true),
            graph,
            worker,
            should_stop,
            changes: Vec::new(),
        }
    }

    fn push_edge(&mut self, state: &[u32], next: &[u32], target: Fingerprint, fair: &[u16]) {
        self.changes.clear();
        each_difference(state, next, |at| self.changes.push([at as u32, next[at]]));
        self.recorder.push_edge(target, fair, &self.changes);
    }

    fn push_state(
        &mut self,
        name: Fingerprint,
        state: &[u32],
        is_initial: bool,
    ) -> Result<(), Halt> {
        if (self.should_stop)() {
            return Err(Halt::Stopped);
        }
        Ok(self.recorder.push_state(name, state, is_initial, true)?)
    }

    /// Adds a `state` of the quotient that is on no cycle.
    fn copy(&mut self, quotient: &GraphReader<'_>, state: u32) -> Result<(), Halt> {
        let source = row(quotient, state)?;
        let mut next = Vec::new();
        for step in quotient.steps(state)? {
            let target = if quotient.is_expanded(step.to) {
                step.to
            } else {
                OUTSIDE
            };
            quotient.successor(step, &mut next)?;
            self.push_edge(&source, &next, name(target, 0), quotient.fair(step));
        }
        self.push_state(name(state, 0), &source, quotient.initial().contains(state))
    }

    /// Adds the lift of an SCC of the quotient.
    fn lift_component(
        &mut self,
        quotient: &GraphReader<'_>,
        states: &StateSet,
    ) -> Result<(), Halt> {
        let mut indices = Vec::from_iter(states.iter());
        let root = row(quotient, indices[0])?;
        for state in states.iter() {
            let targets = quotient.steps(state)?.map(|step| step.to);
            indices.extend(targets.filter(|to| quotient.is_expanded(*to) && !states.contains(*to)));
        }
        indices.sort_unstable();
        indices.dedup();

        let mut orbits = HashMap::default();
        for index in indices {
            let orbit = Orbit {
                index,
                is_initial: quotient.initial().contains(index),
                state_count: states.contains(index).then_some(0),
            };
            orbits.insert(orbit_key(quotient, self.worker, index)?, orbit);
        }
        self.lift(root, orbits)
    }

    /// Adds the states that steps reach from `root` without leaving those `orbits` that belong to the lift.
    fn lift(&mut self, root: Vec<u32>, mut orbits: HashMap<Key, Orbit>) -> Result<(), Halt> {
        let mut names = HashMap::default();
        let mut locate = |worker: &mut W, state: &[u32], queue: &mut VecDeque<_>| {
            let Some(orbit) = orbits.get_mut(&key_of(worker.key(state))) else {
                return name(OUTSIDE, 0);
            };
            let Some(count) = &mut orbit.state_count else {
                return name(orbit.index, 0);
            };

            match names.entry(key_of(worker.pinned_key(state))) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(unknown) => {
                    let name = *unknown.insert(name(orbit.index, *count));
                    queue.push_back((name, state.to_vec(), orbit.is_initial && *count == 0));
                    *count += 1;
                    name
                }
            }
        };

        let mut queue = VecDeque::new();
        let mut fair = Vec::new();
        locate(self.worker, &root, &mut queue);
        while let Some((name, state, is_initial)) = queue.pop_front() {
            for (action, next) in moves(self.worker, &state)? {
                let target = locate(self.worker, &next, &mut queue);
                fair.clear();
                self.worker.fair(&state, action, &mut fair);
                self.push_edge(&state, &next, target, &fair);
            }
            self.push_state(name, &state, is_initial)?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<BehaviourGraph, Halt> {
        let nothing = vec![0; self.graph.storage.width];
        self.recorder
            .push_state(name(OUTSIDE, 0), &nothing, false, false)?;
        self.recorder.flush()?;
        self.recorder.hand_over(&mut self.graph);

        if self.graph.is_too_large() {
            return Err(Halt::failed(too_large(), None));
        }
        match self
            .graph
            .link_all(true, &WorkerPool::new(0), self.should_stop)?
        {
            true => Ok(self.graph),
            false => Err(Halt::Stopped),
        }
    }
}

impl LivenessChecker {
    /// Returns `quotient` with a lift in place of each SCC, or `None` if it can be checked as it is.
    pub(super) fn lift_cycles(
        &mut self,
        quotient: &GraphReader<'_>,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
    ) -> Result<Option<BehaviourGraph>, Halt> {
        if !self.lifts_cycles {
            return Ok(None);
        }

        let mut evaluator = Evaluator::new(quotient, &mut self.valuation, worker, should_stop);
        let states = (0..quotient.len()).filter(|state| quotient.is_expanded(*state));
        let mut partition = Tarjan::new(&mut evaluator)?.partition(
            &mut evaluator,
            &self.formulas,
            &states.collect(),
            &[],
        )?;
        let Some(first) = partition.next_cyclic()? else {
            return Ok(None);
        };

        let mut lifter = Lifter::new(self, worker, should_stop);
        for state in partition.acyclic.iter() {
            lifter.copy(quotient, state)?;
        }
        lifter.lift_component(quotient, &first)?;
        while let Some(states) = partition.next_cyclic()? {
            lifter.lift_component(quotient, &states)?;
        }
        lifter.finish().map(Some)
    }

    /// Returns a counterexample from `lifted`, which is the result of [`lift_cycles`](Self::lift_cycles) for `quotient`.
    pub(super) fn lifted_counterexample(
        &mut self,
        quotient: &GraphReader<'_>,
        lifted: &GraphReader<'_>,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
        at: &mut usize,
    ) -> Result<Option<Lasso>, Halt> {
        let behaviour = match self.search_once(lifted, worker, should_stop, on_violation, at) {
            Ok(Some(behaviour)) => behaviour,
            Ok(None) => return Ok(None),
            Err(Halt::Failed(failure, Some(state))) => {
                let key = orbit_key(lifted, worker, state)?;
                let states = (0..quotient.len()).filter(|state| quotient.is_expanded(*state));
                let state = find_in_orbit(quotient, worker, states, key)?;
                return Err(Halt::Failed(failure, Some(state)));
            }
            Err(halt) => return Err(halt),
        };

        // Only the quotient has the real initial states, which need not be symmetric.
        let key = orbit_key(lifted, worker, behaviour.first())?;
        let first = find_in_orbit(quotient, worker, quotient.initial().iter(), key)?;
        let first = row(quotient, first)?;
        if behaviour.cycle.iter().all(|step| step.is_stutter()) {
            return self.lasso(*at, first, behaviour, lifted, worker).map(Some);
        }

        // The real prefix leads to an unknown image of the cycle, which lies in the lift of the behaviour's own orbits.
        let mut orbits = HashMap::default();
        for step in behaviour.prefix.iter().chain(&behaviour.cycle) {
            let orbit = Orbit {
                index: step.from,
                is_initial: orbits.is_empty(),
                state_count: Some(0),
            };
            orbits
                .entry(orbit_key(lifted, worker, step.from)?)
                .or_insert(orbit);
        }
        let mut lifter = Lifter::new(self, worker, should_stop);
        lifter.lift(first.clone(), orbits)?;
        let exact = lifter.finish()?;
        let exact = GraphReader::new(&exact, true);

        match self.search_once(&exact, worker, should_stop, on_violation, at) {
            Ok(Some(behaviour)) => self.lasso(*at, first, behaviour, &exact, worker).map(Some),
            Ok(None) => Err(mismatch()),
            Err(Halt::Failed(failure, _)) => Err(Halt::Failed(failure, None)),
            Err(halt) => Err(halt),
        }
    }

    /// Runs [`search`](Self::search) on a graph to which the cached values of the predicates do not belong.
    fn search_once(
        &mut self,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
        at: &mut usize,
    ) -> Result<Option<Behaviour>, Halt> {
        let valuation = std::mem::take(&mut self.valuation);
        let found = self.search(graph, worker, should_stop, on_violation, at);
        self.valuation = valuation;
        found
    }
}
