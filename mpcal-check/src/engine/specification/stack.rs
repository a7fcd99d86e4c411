//! The search of TLC's `StateDeque`, which always expands the state that it has discovered last.
//!
//! Trace specifications use it to reach the end of a log without trying every explanation of its beginning. Unlike the
//! depth-bounded search, it checks and marks a state when it discovers it, and expands each state once.

use std::ops::ControlFlow;

use foldhash::HashSet;

use super::Specification;
use super::worker::SpecificationWorker;
use crate::model::expansion::Expansion;
use crate::model::fingerprint::Fingerprint;
use crate::model::report::Report;
use crate::model::system::{Action, Failure, StateStatus, System, Worker};
use crate::model::violation::Violation;
use crate::search::breadth_first::{Continuation, Counterexample, SearchResult, merge_coverage};
use crate::search::dump::Dump;
use crate::search::limits::{Deadline, Phase, Progress, ProgressReporter};
use crate::search::liveness::monitor::LivenessMonitor;
use crate::search::liveness::recorder::Recorder;
use crate::search::pool::WorkerPool;
use crate::search::{Details, Error, SearchOptions, conclude, states};

/// A state with the action that leads to it. The action of an initial state has no meaning.
type Step = (Action, Vec<u32>);

struct StackSearch<'s> {
    system: &'s Specification,
    options: &'s SearchOptions,
    deadline: &'s Deadline,
    continuation: Option<Continuation<'s>>,
    worker: SpecificationWorker,
    expansion: Expansion,
    visited: HashSet<Fingerprint>,
    /// The states that have yet to be expanded, each with the number of states before it on its path.
    pending: Vec<(usize, Step)>,
    /// The path to the state that is being expanded or checked.
    path: Vec<Step>,
    dump: Option<Dump>,
    result: SearchResult,
}

/// Searches `system` on one thread and in memory, and then checks its liveness properties.
pub(super) fn check(
    system: &Specification,
    options: &SearchOptions,
    continuation: Option<Continuation<'_>>,
    on_progress: &(dyn Fn(Progress) + Sync),
) -> Result<(Report, Details), Error> {
    let deadline = options.deadline();
    let monitor = || LivenessMonitor::new(system, &system.properties, options.spill.as_ref());
    let mut liveness = (!system.properties.is_empty()).then(monitor).transpose()?;

    let mut search = StackSearch {
        system,
        options,
        deadline: &deadline,
        continuation,
        worker: system.worker()?,
        expansion: Expansion::default(),
        visited: HashSet::default(),
        pending: Vec::new(),
        path: Vec::new(),
        dump: options.dump.as_deref().map(Dump::create).transpose()?,
        result: SearchResult {
            generated: 0,
            distinct: 0,
            depth: 0,
            failure: None,
            incomplete: false,
            taken: Vec::new(),
            unkept: None,
        },
    };
    search.start()?;
    if !search.is_over() {
        on_progress(Progress {
            depth: 0,
            ..search.progress()
        });
    }
    search
        .run(liveness.as_mut(), on_progress)
        .map_err(|error| options.spill_error(error))?;
    on_progress(search.progress());

    let StackSearch {
        mut result,
        worker,
        dump,
        ..
    } = search;
    result.taken = merge_coverage(std::iter::once(worker.taken()));
    result.unkept = dump
        .and_then(|dump| dump.finish().err())
        .map(|error| error.to_string());
    conclude(system, result, liveness, options, deadline, on_progress)
}

impl StackSearch<'_> {
    fn is_over(&self) -> bool {
        self.result.failure.is_some() || self.result.incomplete
    }

    fn enforce_limits(&mut self) {
        let is_at_limit =
            self.result.distinct > self.options.limits.states || self.deadline.stops(self.system);
        self.result.incomplete |= is_at_limit && self.result.failure.is_none();
    }

    fn progress(&self) -> Progress {
        let SearchResult {
            generated,
            distinct,
            depth,
            ..
        } = self.result;
        let left = self.pending.len() as u64;
        Progress {
            phase: Phase::States,
            generated,
            distinct,
            depth: depth.max(1),
            left,
            elapsed: self.deadline.elapsed(),
        }
    }

    /// Discovers the initial states.
    fn start(&mut self) -> Result<(), Error> {
        let system = self.system;
        let listed = system.each_initial(&mut |state| {
            self.result.generated += 1;
            let key = self.worker.key(state);
            self.discover(key, (Action { process: 0, way: 0 }, state.to_vec()));

            self.enforce_limits();
            match self.is_over() {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        });

        // The queue is empty, but taking it ends the phase of the initial states.
        system.context.violations.take();
        self.enforce_limits();
        Ok(if self.is_over() { Ok(()) } else { listed }?)
    }

    fn run(
        &mut self,
        mut liveness: Option<&mut LivenessMonitor<'_, Specification>>,
        on_progress: &dyn Fn(Progress),
    ) -> std::io::Result<()> {
        let reporter = ProgressReporter::new(on_progress, self.deadline);
        let pool = WorkerPool::new(0);
        let mut recorder = liveness.as_ref().map(|monitor| monitor.recorder());

        while !self.is_over() {
            let Some((depth, step)) = self.pending.pop() else {
                return liveness
                    .zip(recorder.as_mut())
                    .map_or(Ok(()), |(monitor, recorder)| {
                        monitor.finish(&mut [recorder])
                    });
            };
            self.path.truncate(depth);
            self.path.push(step.clone());
            self.expand(&step.1, recorder.as_mut())?;

            if let Some((monitor, recorder)) = liveness.as_mut().zip(recorder.as_mut()) {
                monitor.collect(&mut [recorder], &pool)?;
            }
            self.enforce_limits();
            reporter.tick(|_| self.progress());
        }
        Ok(())
    }

    /// Discovers the successors of `state`, which is the last of the path.
    fn expand(&mut self, state: &[u32], recorder: Option<&mut Recorder>) -> std::io::Result<()> {
        let view = self.worker.expand(&[state], &mut self.expansion);
        let mut successors = Vec::new();
        for step in view.expansion.steps.as_slice() {
            let mut next = state.to_vec();
            view.deltas.changes(step.delta).apply(&mut next);
            successors.push((
                view.expansion.keys[0].changed(view.deltas.fingerprint_delta(step.delta)),
                next,
            ));
        }
        if let Some(recorder) = recorder {
            recorder.stage(view);
            recorder.commit(
                &[state],
                self.path.len() == 1,
                &self.expansion,
                &mut self.worker,
            )?;
        }
        self.report_violations();

        let (status, count) = self.expansion.statuses[0].clone();
        self.result.generated += self.expansion.uncounted;
        if let Some(dump) = self
            .dump
            .as_mut()
            .filter(|_| status != Ok(StateStatus::Excluded))
        {
            dump.push(&self.worker.variables(state));
        }

        let mut new = Vec::new();
        for (at, (key, next)) in (0..).zip(successors) {
            self.result.generated += 1;
            new.extend(
                self.discover(key, (self.worker.action_of(at), next))
                    .then_some(at),
            );
            if self.is_over() {
                break;
            }
        }
        self.worker.count_discoveries(&new);

        match status {
            _ if self.is_over() => {}
            Err(failure) => self.fail(Some(failure)),
            Ok(StateStatus::Goes) if count == 0 && self.options.limits.deadlock => self.fail(None),
            Ok(StateStatus::Goes) => {}
            Ok(StateStatus::MayEnd | StateStatus::Idles) => self.result.generated += 1,
            Ok(StateStatus::Excluded) => self.result.distinct -= 1,
        }
        Ok(())
    }

    /// Checks and stacks the state to which `step` extends the path. Returns `false` if the state is not new.
    fn discover(&mut self, key: Fingerprint, step: Step) -> bool {
        if self
            .visited
            .try_reserve(1)
            .and_then(|()| self.pending.try_reserve(1))
            .is_err()
        {
            let advice = "out of memory: use smaller constants, or breadth-first search, which can spill to disk";
            self.deadline.reason.get_or_init(|| advice.to_owned());
            self.result.incomplete = true;
            return false;
        }
        if !self.visited.insert(key) {
            return false;
        }

        let checked = self.worker.discover(&step.1);
        let depth = self.path.len();
        self.path.push(step);
        self.result.distinct += 1;
        self.result.depth = self.result.depth.max(depth as u64 + 1);

        self.report_violations();
        match checked {
            Ok(()) => self
                .pending
                .extend(self.path.pop().map(|step| (depth, step))),
            Err(failure) => self.fail(Some(failure)),
        }
        true
    }

    /// Ends the search with a failure in the last state of the path. `None` stands for a deadlock.
    fn fail(&mut self, failure: Option<Failure>) {
        if self.system.context.stop_reason.get().is_some() {
            self.result.incomplete = true;
            return;
        }

        let mut steps = std::mem::take(&mut self.path);
        let (_, last) = steps.last().expect("the failing state is on the path");
        steps.extend(
            failure
                .as_ref()
                .and_then(|failure| failure.step(&mut self.worker, last)),
        );

        let (_, first) = steps.remove(0);
        self.result.failure = Some(Counterexample {
            failure,
            first,
            steps,
        });
    }

    /// Reports the violations that do not stop the search. All belong to the last state of the path.
    fn report_violations(&self) {
        let Some(Continuation {
            queue,
            on_violation,
        }) = self.continuation
        else {
            return;
        };

        let violations = std::mem::take(&mut *queue.pending.lock());
        for Violation { failure, step, .. } in violations {
            let steps: Vec<_> = self.path[1..].iter().cloned().chain(step).collect();
            on_violation(&failure, &states(&self.worker, &self.path[0].1, &steps));
        }
    }
}
