//! Liveness checking alongside a search: collects the behaviour graph, and checks it periodically and at the end.
//!
//! A counterexample among the states that are expanded so far is a counterexample of the whole system. Periodic checks
//! therefore find violations even in a state space that is too large to finish.

use std::cell::{Cell, OnceCell};
use std::io;
use std::sync::Arc;

use mpcal_values::EvalError;

use super::behaviours::BehaviourGraph;
use super::behaviours::reader::GraphReader;
use super::components::table_bytes;
use super::recorder::Recorder;
use super::{CutOff, Lasso, LivenessChecker, Property};
use crate::model::system::{Failure, System};
use crate::search::Spill;
use crate::search::graph::{Path, too_large};
use crate::search::limits::{Deadline, Phase, Progress, ProgressReporter};
use crate::search::memory::can_allocate;
use crate::search::pool::WorkerPool;

/// The number of states at which the first periodic check takes place.
const FIRST_CHECK: u64 = 100_000;
/// The factor by which the graph grows between two periodic checks. Together they cost at most 4/3 of the final check,
/// and much less if predicates dominate the cost, because their values are kept.
const GROWTH: u64 = 4;

/// A counterexample if there is one, or else a failure with the path to its state if that is known. A
/// counterexample has no states if the system abandoned an evaluation while it was being built.
type Outcome = Result<Option<Lasso>, (Failure, Option<Path>)>;

/// The liveness properties of a running search, with the graph of the states that it has explored.
pub(crate) struct LivenessMonitor<'s, S: System> {
    system: &'s S,
    worker: S::Worker,
    checker: LivenessChecker,
    pub(crate) graph: BehaviourGraph,
    /// `true` once the graph has all reachable states.
    is_finished: bool,
    /// The number of distinct states at which the next periodic check is due.
    due: u64,
    /// The violation or the failure that has been found, if any.
    outcome: Outcome,
}

impl<'s, S: System> LivenessMonitor<'s, S> {
    pub(crate) fn new(
        system: &'s S,
        properties: &[Property],
        spill: Option<&Spill>,
    ) -> Result<Self, EvalError> {
        let worker = system.worker()?;
        let mut checker = LivenessChecker::new(system, properties)?;
        checker.spill = spill.cloned();

        // Under a view or a symmetry, an edge ends in a representative of the real successor. A step predicate would
        // then be evaluated on a step that the system never takes, and a step to an equivalent state would pass
        // for stuttering.
        let keeps_successors = system.has_bisimilar_keys()
            || checker.formulas.has_step_predicates() && !system.has_exact_keys();
        let graph = BehaviourGraph::new(system.width(), keeps_successors, spill);
        Ok(Self {
            system,
            worker,
            checker,
            graph,
            is_finished: false,
            due: FIRST_CHECK,
            outcome: Ok(None),
        })
    }

    /// Returns `true` if the edges of the graph need their exact successors.
    #[cfg(feature = "distributed")]
    pub(crate) fn keeps_successors(&self) -> bool {
        self.graph.storage.keeps_successors
    }

    pub(crate) fn recorder(&self) -> Recorder {
        Recorder::new(&self.graph, !self.checker.fairness.is_empty())
    }

    /// Returns a recorder for each of `count` threads. If there are several, they take over a part of the check. A
    /// single thread leaves that part to the check, which can skip most states that lie on cycles.
    pub(crate) fn recorders(&self, count: usize) -> Vec<Recorder> {
        let test = (count > 1).then(|| self.checker.stutter_test());
        let mut recorders: Vec<_> = (0..count).map(|_| self.recorder()).collect();
        recorders
            .iter_mut()
            .for_each(|recorder| recorder.stutter_test.clone_from(&test));
        recorders
    }

    /// Takes the finished pages of `recorders`, and links them from time to time.
    pub(crate) fn collect(
        &mut self,
        recorders: &mut [&mut Recorder],
        pool: &WorkerPool,
    ) -> io::Result<()> {
        recorders
            .iter_mut()
            .for_each(|recorder| recorder.hand_over(&mut self.graph));
        if self.graph.is_link_due(pool) {
            self.flush(recorders)?;
            self.graph.link_ahead(pool)?;
        }
        Ok(())
    }

    /// Takes all states that `recorders` have.
    pub(crate) fn flush(&mut self, recorders: &mut [&mut Recorder]) -> io::Result<()> {
        recorders.iter_mut().try_for_each(|recorder| {
            recorder
                .flush()
                .map(|()| recorder.hand_over(&mut self.graph))
        })
    }

    /// Takes the last states of a complete search.
    pub(crate) fn finish(&mut self, recorders: &mut [&mut Recorder]) -> io::Result<()> {
        self.is_finished = true;
        self.flush(recorders)
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// Returns the number of distinct states at which the search should call [`check_partial`](Self::check_partial).
    pub(crate) fn due(&self) -> u64 {
        self.due
    }

    /// Skips the periodic checks that were due before a checkpoint with this number of `distinct` states.
    ///
    /// A search that began with a check would never advance if its time limit were shorter than that check.
    pub(crate) fn skip_past_checks(&mut self, distinct: u64) {
        while self.due < distinct {
            self.due = self.due.saturating_mul(GROWTH);
        }
    }

    pub(crate) fn has_outcome(&self) -> bool {
        !matches!(self.outcome, Ok(None))
    }

    /// Returns the properties that pass only because of a constraint, or `None` if that has not been decided.
    pub(crate) fn take_cut_offs(&mut self) -> Option<Vec<CutOff>> {
        self.checker.cut_offs.take()?.ok()
    }

    pub(crate) fn into_outcome(self) -> Outcome {
        self.outcome
    }

    /// Checks the part of the graph that the search has explored. `counts` are the statistics of the search.
    pub(crate) fn check_partial(
        &mut self,
        recorders: &mut [&mut Recorder],
        pool: &WorkerPool,
        counts: Progress,
        deadline: &Deadline,
        on_progress: &dyn Fn(Progress),
    ) -> io::Result<()> {
        self.due = counts.distinct.max(self.due).saturating_mul(GROWTH);
        self.flush(recorders)?;
        self.check(pool, counts, deadline, on_progress).map(|_| ())
    }

    /// Checks the graph. Returns `Ok(false)` if a limit has cut this short.
    pub(crate) fn check(
        &mut self,
        pool: &WorkerPool,
        counts: Progress,
        deadline: &Deadline,
        on_progress: &dyn Fn(Progress),
    ) -> io::Result<bool> {
        let Self {
            system,
            worker,
            checker,
            graph,
            is_finished,
            ..
        } = self;
        if graph.is_too_large() {
            self.outcome = Err((too_large(), None));
            return Ok(true);
        }
        let reporter = ProgressReporter::new(on_progress, deadline);
        let is_stopped = Cell::new(false);
        let violated = OnceCell::new();
        let should_stop = || {
            reporter.tick(|elapsed| Progress {
                phase: Phase::Behaviours,
                left: 0,
                elapsed,
                ..counts
            });
            // No limit stops the construction of a counterexample.
            is_stopped
                .set(violated.get().is_none() && (is_stopped.get() || deadline.stops(*system)));
            is_stopped.get()
        };
        let on_violation = |property: &Arc<str>| {
            violated.get_or_init(|| property.clone());
            deadline.watch.set();
        };
        if !graph.link_all(*is_finished, pool, &should_stop)? {
            return Ok(false);
        }
        checker.finds_cut_offs = *is_finished && system.finds_cut_offs();
        let graph = GraphReader::new(graph, *is_finished);

        let needed = table_bytes(graph.len(), checker.finds_cut_offs);
        if !can_allocate(needed) {
            deadline.reason.get_or_init(|| {
                format!(
                    "the liveness check cannot get {} MiB of memory for its tables: lower the memory budget for \
                     states, or allow more memory",
                    needed >> 20
                )
            });
            return Ok(false);
        }

        let outcome = checker.check(&graph, worker, &should_stop, &on_violation)?;
        if outcome.is_err() && deadline.is_abandoned(*system) {
            let without_states = |property| Lasso {
                property,
                first: Vec::new(),
                steps: Vec::new(),
                back_to: None,
            };
            self.outcome = Ok(violated.into_inner().map(without_states));
            return Ok(false);
        }
        if outcome.is_err() {
            deadline.watch.set();
        }
        let mut path_to = |state| checker.path_to(&graph, worker, state).ok();
        self.outcome = outcome.map_err(|(failure, state)| (failure, state.and_then(&mut path_to)));
        // The search for dead ends starts after the verdict, so a limit that ends it leaves the check complete.
        Ok(!is_stopped.get() || checker.cut_offs.is_some())
    }
}
