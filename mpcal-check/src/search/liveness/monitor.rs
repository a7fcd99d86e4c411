//! Liveness checking alongside a search: collects the state graph, and checks it periodically and at the end.
//!
//! A counterexample among the states that are expanded so far is a counterexample of the whole system. Periodic checks
//! therefore find violations even in a state space that is too large to finish.

use std::cell::{Cell, OnceCell};
use std::sync::Arc;

use mpcal_values::EvalError;

use super::{CutOff, Lasso, LivenessChecker, Property};
use crate::model::expansion::ExpansionView;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, StateVector, System};
use crate::search::graph::builder::GraphBuilder;
use crate::search::graph::Path;
use crate::search::limits::{Deadline, Phase, Progress, ProgressReporter};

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
    builder: GraphBuilder,
    has_initial: bool,
    /// The number of distinct states at which the next periodic check is due.
    due: u64,
    /// The violation or the failure that has been found, if any.
    outcome: Outcome,
}

impl<'s, S: System> LivenessMonitor<'s, S> {
    pub(crate) fn new(system: &'s S, properties: &[Property]) -> Result<Self, EvalError> {
        let (worker, checker) = (system.worker()?, LivenessChecker::new(system, properties)?);
        let builder = GraphBuilder::new(system, checker.has_step_predicates());
        Ok(Self { system, worker, checker, builder, has_initial: false, due: FIRST_CHECK, outcome: Ok(None) })
    }

    /// Returns `true` if a search that starts from the initial states should pass them and its expansions to this
    /// monitor. Otherwise the monitor explores the system itself.
    pub(crate) fn can_record(&self) -> bool {
        self.builder.can_record()
    }

    pub(crate) fn record_initial(&mut self, key: Fingerprint, state: &StateVector) {
        self.builder.add_initial(key, state);
        self.has_initial = true;
    }

    pub(crate) fn record(&mut self, states: &[&StateVector], view: ExpansionView<'_>) {
        // If the graph is full, the final exploration fails in the same way and reports that.
        let _ = self.builder.record(states, view);
    }

    /// Returns the number of distinct states at which the search should call [`check_partial`](Self::check_partial).
    pub(crate) fn due(&self) -> u64 {
        self.due
    }

    /// Returns the approximate memory use of the graph in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.builder.bytes()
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
    pub(crate) fn check_partial(&mut self, counts: Progress, deadline: &Deadline, on_progress: &dyn Fn(Progress)) {
        self.due = counts.distinct.max(self.due).saturating_mul(GROWTH);
        self.check(false, counts, deadline, on_progress);
    }

    /// Completes the graph and checks it. Returns `false` if a limit has cut this short.
    pub(crate) fn check_all(&mut self, counts: Progress, deadline: &Deadline, on_progress: &dyn Fn(Progress)) -> bool {
        self.check(true, counts, deadline, on_progress)
    }

    fn check(&mut self, is_final: bool, counts: Progress, deadline: &Deadline, on_progress: &dyn Fn(Progress)) -> bool {
        let Self { system, worker, checker, builder, has_initial, .. } = self;
        let (reporter, is_stopped) = (ProgressReporter::new(on_progress, deadline), Cell::new(false));
        let should_stop = |known: u32| {
            let left = counts.distinct.saturating_sub(known.into());
            reporter.tick(|elapsed| Progress { phase: Phase::Behaviours, left, elapsed, ..counts });
            is_stopped.set(is_stopped.get() || deadline.stops(*system));
            is_stopped.get()
        };
        let has_caught_up = |known: u32| should_stop(known) || (!is_final && u64::from(known) >= counts.distinct);
        let mut explored = Ok(true);
        if !*has_initial {
            explored = builder.add_all_initial(*system, worker, &should_stop);
            *has_initial = explored == Ok(true);
        }
        if *has_initial {
            explored = builder.explore(worker, &has_caught_up);
        }
        checker.finds_cut_offs = is_final && system.finds_cut_offs();
        let violated = OnceCell::new();
        let on_violation = |property: &Arc<str>| {
            violated.get_or_init(|| property.clone());
            deadline.watch.set();
        };
        // No limit stops the construction of a counterexample.
        let should_stop = || violated.get().is_none() && should_stop(u32::MAX);
        let outcome = match explored {
            // Before the end, a failure is left to the search, which also finds its trace.
            Err(failure) if is_final => Err((failure, None)),
            _ if is_stopped.get() => Ok(None),
            _ => checker.check(builder.graph(), worker, &should_stop, &on_violation),
        };
        if outcome.is_err() && deadline.is_abandoned(*system) {
            let without_states = |property| Lasso { property, first: Vec::new(), steps: Vec::new(), back_to: None };
            self.outcome = Ok(violated.into_inner().map(without_states));
            return false;
        }
        if outcome.is_err() {
            deadline.watch.set();
        }
        let mut path_to = |state| builder.graph().path_to(worker, state).ok();
        self.outcome = outcome.map_err(|(failure, state)| (failure, state.and_then(&mut path_to)));
        // The search for dead ends starts after the verdict, so a limit that ends it leaves the check complete.
        !is_stopped.get() || checker.cut_offs.is_some()
    }
}
