//! The main method of proof: model-guided instantiation, one conjunct at a time.
//!
//! Formulas belong to one thread, so the searches are futures that take turns while their solvers work. The turns have
//! a fixed order, which keeps the results reproducible.

use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use super::Engine;
use super::cores::Cores;
use super::obligations::Obligation;
use crate::smt::Formula;
use crate::smt::instantiation::{Instance, Library, Search, Task, Weights};
use crate::solver::{CRASH, ELAPSED_FACTOR, IncrementalSolver, TIME_LIMIT, Workload};

/// The work that takes about a second. A round counts once for each term of its query.
const WORK_PER_SECOND: usize = 50_000;
/// The matching that takes a second or two. With nested quantifiers, it can cost far more than the queries.
const FUEL_PER_SECOND: usize = 10_000_000;

/// The work for a claim that is probably false.
const GLANCE: usize = 3_000;
/// The number of terms above which a conjunct gets a new scope, instead of the instances of those before it.
const MAX_SHARED_TERMS: usize = 700;

/// The limit of the search for one conjunct.
#[derive(Clone, Copy, Debug)]
pub(super) enum Effort {
    Glance,
    Seconds(u64),
    /// Seconds with [`Weights::DEEP`].
    DeepSeconds(u64),
}

/// The reason why a conjunct stays open.
enum Failure {
    /// The model satisfies all instances that the search would try after this much work.
    Saturation(usize),
    /// z3 is missing or has ended. A later query falls back to cvc5, or names the cause.
    Solver,
    Limit,
}

/// The state that outlasts an obligation.
#[derive(Default)]
pub(super) struct Guide {
    library: RefCell<Library>,
    cores: RefCell<Cores>,
    idle_solvers: RefCell<Vec<IncrementalSolver>>,
}

/// Polls `futures` in turn until all have finished.
fn interleave(futures: impl Iterator<Item = impl Future<Output = ()>>) {
    let mut context = Context::from_waker(Waker::noop());
    let mut pending: Vec<_> = futures.map(Box::pin).collect();
    while !pending.is_empty() {
        pending.retain_mut(|future| future.as_mut().poll(&mut context).is_pending());
    }
}

/// Lets the other futures of [`interleave`] run once.
async fn pass_turn() {
    let mut has_passed = false;
    poll_fn(|_| {
        if std::mem::replace(&mut has_passed, true) {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    })
    .await;
}

impl Engine<'_> {
    /// Returns the open part of each obligation, or `None` for one that is proved.
    pub(super) fn instantiate(
        &self,
        obligations: &[Obligation],
        effort: Effort,
    ) -> Vec<Option<Obligation>> {
        let results = RefCell::new(obligations.iter().cloned().map(Some).collect::<Vec<_>>());
        let queue = RefCell::new(0..obligations.len());
        let next = || queue.borrow_mut().next().filter(|_| !self.is_stopped());

        let work = || async {
            let solver = self.guide.idle_solvers.borrow_mut().pop();
            let mut worker = Worker {
                engine: self,
                effort,
                seconds: 0,
                solver,
                search: Search::default(),
                is_new_scope: true,
            };
            while let Some(index) = next() {
                let rest = worker.obligation(&obligations[index]).await;
                results.borrow_mut()[index] = rest;
            }
            self.guide.idle_solvers.borrow_mut().extend(worker.solver);
        };
        interleave((0..self.settings.threads.min(obligations.len())).map(|_| work()));
        results.into_inner()
    }
}

/// A solver with the search in its scope.
struct Worker<'e, 'p> {
    engine: &'e Engine<'p>,
    effort: Effort,
    /// The time limit for each conjunct of the current obligation.
    seconds: u64,
    solver: Option<IncrementalSolver>,
    search: Search,
    is_new_scope: bool,
}

impl Worker<'_, '_> {
    fn reset(&mut self) {
        self.search = Search::default();
        self.is_new_scope = true;
    }

    async fn ask(&mut self, commands: &str, deadline: Instant) -> Option<String> {
        let settings = self.engine.settings;
        let start = || {
            self.engine.portfolio.solvers.start(
                Workload::Instances,
                settings.memory_mib,
                settings.seed,
            )
        };
        let solver = self.solver.take().or_else(start)?;

        solver.send(commands, std::mem::take(&mut self.is_new_scope))?;
        pass_turn().await;
        let reply = solver.receive(deadline, self.seconds, &settings.stop)?;
        self.solver = Some(solver);
        Some(reply)
    }

    /// Proves and caches the conjuncts of `obligation` up to the first that resists. Returns that one with the rest.
    async fn obligation(&mut self, obligation: &Obligation) -> Option<Obligation> {
        let mut rest = obligation.clone();
        let granted = match self.effort {
            Effort::Glance => rest.spend(1, self.engine.settings.timeout),
            Effort::Seconds(seconds) | Effort::DeepSeconds(seconds) => {
                rest.spend(seconds, self.engine.settings.timeout)
            }
        };
        let Some(seconds) = granted else {
            return Some(rest);
        };
        self.seconds = seconds;

        // A failure may have dropped the solver, with the declarations of the last search.
        self.reset();

        let mut cores = Vec::new();
        while cores.len() < obligation.conjuncts.len() {
            match self.conjunct(obligation, cores.len()).await {
                Ok(core) => {
                    cores.push(core);
                    continue;
                }
                Err(Failure::Solver) => rest.refund(seconds),
                Err(Failure::Saturation(work)) => {
                    rest.doubt();
                    rest.refund(seconds.saturating_sub((work / WORK_PER_SECOND) as u64));
                }
                Err(Failure::Limit) if rest.is_doubtful || rest.reason.starts_with(CRASH) => {}
                Err(Failure::Limit) => rest.reason = TIME_LIMIT.into(),
            }

            for (conjunct, core) in rest.conjuncts.drain(..cores.len()).zip(cores) {
                self.engine.record(&obligation.part(&conjunct), &core);
            }
            return Some(rest);
        }

        self.engine.record(obligation, &cores.concat());
        None
    }

    /// Proves one conjunct, and returns the hypotheses that it follows from.
    async fn conjunct(
        &mut self,
        obligation: &Obligation,
        index: usize,
    ) -> Result<Vec<Formula>, Failure> {
        let Engine { guide, exact, .. } = self.engine;
        let conjunct = &obligation.conjuncts[index];
        let task = guide.cores.borrow_mut().task(exact, obligation, conjunct);

        let known = guide.cores.borrow().recall(&task);
        let used = match known {
            Some(used) => used,
            None => {
                if self.search.size() > MAX_SHARED_TERMS {
                    self.reset();
                }
                let hints = guide.cores.borrow().hints(obligation, index, &task);
                self.search
                    .start(&task, &hints, &mut guide.library.borrow_mut());

                let core = self.refute(&task).await;
                guide
                    .cores
                    .borrow_mut()
                    .learn(obligation, index, &task, core?)
            }
        };

        let hypotheses = exact
            .hypotheses(obligation)
            .map(|hypothesis| hypothesis.clause);
        Ok(hypotheses.filter(|clause| used.contains(clause)).collect())
    }

    /// Returns instances of the task's formulas that contradict each other.
    async fn refute(&mut self, task: &Task) -> Result<Vec<Instance>, Failure> {
        let Engine { guide, exact, .. } = self.engine;
        let max_work = match self.effort {
            Effort::Glance => GLANCE,
            Effort::Seconds(_) | Effort::DeepSeconds(_) => {
                WORK_PER_SECOND.saturating_mul(self.seconds as usize)
            }
        };
        let deadline = Instant::now() + Duration::from_secs(self.seconds) * ELAPSED_FACTOR;

        let weights = match self.effort {
            Effort::Glance | Effort::Seconds(_) => Weights::BROAD,
            Effort::DeepSeconds(_) => Weights::DEEP,
        };

        self.search.fuel = FUEL_PER_SECOND.saturating_mul(self.seconds as usize);
        let mut work = 0;
        loop {
            work += self.search.size();
            let request = self.search.check_request();
            match self.ask(&request, deadline).await.as_deref().map(str::trim) {
                Some("unsat") => break,
                Some("sat") if work <= max_work && Instant::now() < deadline => {}
                None if Instant::now() < deadline => return Err(Failure::Solver),
                Some(_) | None => return Err(Failure::Limit),
            }

            let request = self.search.model_request();
            let model = self.ask(&request, deadline).await.ok_or(Failure::Limit)?;
            let library = &mut guide.library.borrow_mut();
            let theory = &exact.system.cx.theory;
            let is_refined = self.search.refine(task, &model, weights, library, theory);
            if self.search.fuel == 0 {
                return Err(Failure::Limit);
            }
            if !is_refined {
                return Err(Failure::Saturation(work));
            }
        }

        let names = self.ask("(get-unsat-core)", deadline).await;
        names
            .and_then(|names| self.search.core(&names))
            .ok_or(Failure::Limit)
    }
}
