//! Random walks through a [`Specification`], for state spaces that are too large to exhaust.
//!
//! Each thread walks on its own, with a private evaluator and its own seed. The violation that took the fewest steps to
//! find is reported, so the result does not depend on the threads' speeds. It is then shrunk, and replayed in a new
//! evaluator.

mod archive;
mod cells;
mod dependence;
mod guided;
mod lasso;
mod origin;
mod policy;
mod script;
mod session;
mod shrink;
mod snapshots;
mod trail;
mod uniform;
mod walker;

use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use mpcal_values::EvalError;

pub(super) use self::dependence::Dependence;
use self::session::{Lane, Session};
use self::uniform::TlcWalks;
use self::walker::{Fault, Finding, Walker};
use super::{Specification, terms};
use crate::model::report::{Report, State, Verdict};
use crate::model::system::{Failure, System, Worker};
use crate::search::breadth_first::merge_coverage;
use crate::search::limits::Progress;
use crate::search::pool::WorkerPool;
use crate::search::walks::Walks;
use crate::search::{Details, Error, SearchOptions};

/// A callback for a finished walk, with the index of its thread. It breaks to end that thread's walks.
type WalkSink<'s> = &'s (dyn Fn(usize, &[State]) -> ControlFlow<()> + Sync);

fn unrepeatable(fault: &Fault) -> EvalError {
    EvalError(format!(
        "internal error: a random walk has found a violation that does not recur in its replay: {fault:?}"
    ))
}

impl Specification {
    /// Returns `true` if random walks are guided by coverage, and their counterexamples shrunk.
    #[doc(hidden)]
    #[must_use]
    pub fn guides_walks(&self) -> bool {
        self.samples_steps() && self.walk_dependence() != Dependence::Effects
    }

    /// Returns `true` if guided walks check liveness. A repeated state starts a cycle only if it determines its steps.
    #[doc(hidden)]
    #[must_use]
    pub fn has_deterministic_walks(&self) -> bool {
        self.can_replay_walks() && self.walk_dependence() == Dependence::Variables
    }

    fn can_replay_walks(&self) -> bool {
        self.guides_walks() && self.program().used_seed().is_none()
    }

    fn walk_dependence(&self) -> Dependence {
        // TLC's walks may evaluate the alias between two walks, and their levels count the deleted stuttering steps.
        if !self.program().is_repeatable() && self.context.walks_as_tlc.load(Ordering::Relaxed) {
            return Dependence::Effects;
        }
        self.dependence
    }

    pub(super) fn samples_steps(&self) -> bool {
        let is_evaluated = self
            .archetypes()
            .is_none_or(|archetypes| !archetypes.runs_generated_code());
        is_evaluated && !self.context.counts_branches()
    }

    /// Takes `walks` with the distribution of TLC's `-simulate`, or of its `-generate` if `is_generating` is `true`.
    /// The specification must have been created [for a simulation](super::SpecificationOptions::is_simulation).
    ///
    /// # Errors
    ///
    /// Fails if an initial state cannot be evaluated.
    #[doc(hidden)]
    pub fn simulate_as_tlc(
        &self,
        search: &SearchOptions,
        walks: Walks,
        is_generating: bool,
        on_walk: Option<WalkSink<'_>>,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        let style = TlcWalks {
            is_generating,
            on_walk,
        };
        self.context.walks_as_tlc.store(true, Ordering::Relaxed);
        let report = self.take_walks(search, walks, Some(style), on_progress);
        self.context.walks_as_tlc.store(false, Ordering::Relaxed);
        report
    }

    /// Takes guided walks.
    pub(super) fn simulate(
        &self,
        search: &SearchOptions,
        walks: Walks,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        let mut report = self.take_walks(search, walks, None, on_progress)?;

        // Walks can refute a liveness property, but cannot decide it.
        report.incomplete |=
            matches!(report.verdict, Verdict::Holds) && !self.properties.is_empty();
        Ok(report)
    }

    fn take_walks(
        &self,
        search: &SearchOptions,
        walks: Walks,
        as_tlc: Option<TlcWalks<'_>>,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        let mut session = Session::new(self, search, walks, on_progress);
        let mut finding = session.list_initial_states()?;
        let mut taken = vec![self.worker()?.taken()];

        if finding.is_none() && !session.initial.is_empty() {
            // Registers and files would make the threads interfere, and `TLCGet("config").worker` is always 1.
            let may_read_workers =
                self.program().is_stateful() && terms::may_read_workers(&self.spec);
            let thread_count = if may_read_workers || self.walk_dependence() == Dependence::Effects
            {
                1
            } else {
                search.thread_count()
            };
            let lanes = WorkerPool::new(thread_count - 1).map(0..thread_count, |index| {
                let mut lane = Lane::new(&session, index, thread_count)?;
                let found = match &as_tlc {
                    Some(style) => style.search(&mut lane),
                    None => guided::search(&mut lane),
                };
                Ok::<_, EvalError>(lane.finish(found))
            });

            let findings: Vec<_>;
            (findings, taken) = lanes.into_iter().collect::<Result<_, _>>()?;
            if let Some((step_count, first)) = findings
                .into_iter()
                .flatten()
                .min_by_key(|(step_count, _)| *step_count)
            {
                finding = Some(match as_tlc.is_none() && self.guides_walks() {
                    true => shrink::shrink(&session, first, step_count)?,
                    false => first,
                });
            }
        }

        let is_stopped = finding.is_none() && session.deadline.stops(self);
        let mut report = Report {
            verdict: Verdict::Holds,
            generated: session.generated.load(Ordering::Relaxed),
            distinct: 0,
            depth: session.depth.load(Ordering::Relaxed),
            incomplete: is_stopped,
            is_by_walks: true,
            taken: merge_coverage(taken.into_iter()),
            standstill: Vec::new(),
            unkept: None,
            elapsed: session.deadline.elapsed(),
        };
        *self.details.lock() = Details::default();
        match finding {
            Some(finding) => self.report_finding(&session, finding, &mut report)?,
            None => report
                .standstill
                .extend(session.deadline.reason.into_inner()),
        }
        Ok(report)
    }

    /// Replays `finding`, whose states have shared ids, and makes it the verdict of `report`.
    fn report_finding(
        &self,
        session: &Session<'_>,
        finding: Finding,
        report: &mut Report,
    ) -> Result<(), EvalError> {
        session.deadline.watch.set();
        let mut states = Vec::new();
        if let Some(walk) = &finding.walk {
            let mut walker = Walker::new(self, &walk.first, session.checks_deadlock)?;
            walker.evaluator().mute(true);

            if self.can_replay_walks()
                && !walker.confirms(walk, &finding.fault)
                && self.stop_reason().is_none()
            {
                return Err(unrepeatable(&finding.fault));
            }
            states = walker.describe(walk);

            if matches!(finding.fault, Fault::Deadlock | Fault::Liveness(_, None)) {
                report.standstill = self.worker()?.standstill(walk.last());
            }
            let mut details = self.details.lock();
            details.states = walk.states().map(<[u32]>::to_vec).collect();
            if let Fault::Check(Failure::Invariant(name)) = &finding.fault {
                details.violated = Some(name.clone());
            }
        } else if self.stop_reason().is_none() {
            return Err(unrepeatable(&finding.fault));
        }

        report.incomplete = states.is_empty();
        report.verdict = match finding.fault {
            Fault::Deadlock => Verdict::Violated(None, states),
            Fault::Check(failure) | Fault::Step(failure, _) => {
                Verdict::Violated(Some(failure), states)
            }
            Fault::Liveness(name, back_to) => Verdict::Unmet(name, states, back_to),
        };
        Ok(())
    }
}
