//! The proof by induction: obligations, the order in which solvers try them, and the search for counterexamples.
//!
//! Only `unsat` for a query of the exact encoding discharges an obligation. A bounded encoding is inexact, so its
//! counterexamples count only after the evaluator has replayed them.

mod cache;
pub(crate) mod explorer;
mod obligations;
mod observation;
mod portfolio;
mod pruning;
mod query;
mod schedule;
mod vacuity;
mod witnesses;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;
use std::time::Duration;

use mpcal_eval::spec::Location;
use mpcal_values::Value;

use self::cache::Cache;
use self::obligations::{Encoding, Obligation};
use self::portfolio::Portfolio;
use self::schedule::Attempt;
pub(crate) use self::vacuity::{Contradiction, Vacuity};
use crate::problem::Problem;
use crate::solver::Solvers;
pub(crate) use crate::symbolic::Unsupported;

/// The number of obligations after which those that resist are searched for counterexamples.
const BATCH_SIZE: usize = 24;

/// The largest number of open clauses that are reported for one step and lemma.
const MAX_REPORTS: usize = 2;

/// The limits and options of a proof.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// The solvers' time for one obligation.
    pub(crate) timeout: Duration,
    pub(crate) memory_mib: u64,
    pub(crate) threads: usize,
    pub(crate) seed: u64,
    /// The directory of the cache.
    pub(crate) cache: Option<PathBuf>,
    /// `true` to assume the checks of the steps instead of proving them.
    pub(crate) assumes_no_failures: bool,
    /// The only lemmas to prove, unless the list is empty.
    pub(crate) only_lemmas: Vec<String>,
    /// The only steps to consider, unless the list is empty.
    pub(crate) only_steps: Vec<String>,
    /// The directory for the queries of open obligations.
    pub(crate) dump: Option<PathBuf>,
    pub(crate) stop: Arc<AtomicBool>,
}

/// The conclusion of an obligation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// The invariant with this name holds after the step.
    Lemma(Arc<str>),
    /// The initial state or the step satisfies the property with this name.
    Property(Arc<str>),
    /// The step's evaluation does not fail, because this condition holds.
    NoFailure(&'static str),
}

/// An obligation that is not proved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Open {
    pub(crate) step: String,
    pub(crate) step_location: Location,
    pub(crate) goal: Goal,
    /// The conjunct of the lemma, or the term that may fail.
    pub(crate) location: Location,
    pub(crate) reason: String,
}

/// A candidate counterexample, which only the evaluator can confirm.
#[derive(Clone, Debug)]
pub(crate) struct Witness {
    /// The value of each symbolic constant. That of an operator is a function of argument tuples.
    pub(crate) constants: Vec<Value>,
    /// The state before the step, or `None` for the initial predicate.
    pub(crate) state: Option<Vec<Value>>,
}

/// The result of [`Engine::prove`]. It is a proof if it is complete, and nothing is open or unsupported.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    pub(crate) total: usize,
    pub(crate) cached: usize,
    pub(crate) open: Vec<Open>,
    pub(crate) unsupported: Vec<Unsupported>,
    /// `true` unless a filter or an interrupt has skipped obligations.
    pub(crate) is_complete: bool,
    pub(crate) assumptions: Vec<String>,
}

/// The prover for one problem. It needs a thread of its own, with a large stack.
pub(crate) struct Engine<'p> {
    problem: &'p Problem,
    settings: &'p Settings,
    portfolio: Portfolio<'p>,
    exact: Encoding<'p>,
    /// The bounded encodings that have been tried, by their bound.
    bounded: BTreeMap<usize, Option<Encoding<'p>>>,
    cache: Cache,
    /// The lemmas that were tested for following from others in the same state, each with the result.
    corollaries: BTreeMap<usize, bool>,
}

impl<'p> Engine<'p> {
    pub(crate) fn new(
        problem: &'p Problem,
        settings: &'p Settings,
        solvers: &'p Solvers,
    ) -> Result<Self, Unsupported> {
        Ok(Self {
            problem,
            settings,
            portfolio: Portfolio { settings, solvers },
            exact: Encoding::new(problem, None)?,
            bounded: BTreeMap::new(),
            cache: Cache::new(settings.cache.clone()),
            corollaries: BTreeMap::new(),
        })
    }

    fn is_stopped(&self) -> bool {
        self.settings.stop.load(Ordering::Relaxed)
    }

    /// Tries all obligations. `progress` receives the numbers of finished and of all obligations. `refute` receives
    /// candidate counterexamples, and ends the proof by returning `true`.
    pub(crate) fn prove(
        &mut self,
        progress: &mut dyn FnMut(usize, usize),
        refute: &mut dyn FnMut(&Open, &Witness) -> bool,
    ) -> Summary {
        let mut summary = Summary::default();
        let is_large = self.is_large();
        let first = if is_large {
            self.prune();
            schedule::LARGE
        } else {
            schedule::FIRST
        };

        let is_corollary = |lemma| self.corollaries.get(&lemma) == Some(&true);
        let mut pending = match self.exact.obligations(self.settings, &is_corollary) {
            Ok(obligations) => obligations,
            Err(reason) => {
                return Summary {
                    unsupported: vec![reason],
                    ..summary
                }
            }
        };
        self.list_caveats(&mut summary);

        summary.total = pending.len();
        pending.retain(|obligation| !self.is_cached(obligation));
        summary.cached = summary.total - pending.len();

        let mut done = summary.cached;
        let mut hard = Vec::new();
        let mut searches = witnesses::Searches::default();

        // In small batches, each query profits from the hypotheses that the earlier ones have used.
        let batch_size = if is_large {
            2 * self.settings.threads.max(1)
        } else {
            BATCH_SIZE
        };
        for batch in pending.chunks(batch_size) {
            progress(done, summary.total);
            let resisting = self.discharge(batch.to_vec(), first);
            let (doubtful, resisting): (Vec<_>, Vec<_>) = resisting
                .into_iter()
                .partition(|obligation| obligation.is_doubtful);

            // A solver's model is a good sign of a counterexample, so these come before further attempts.
            let mut refuted = self.refute(&doubtful, &mut searches, refute);
            if refuted.is_none() {
                let mut parts = self.split([doubtful, resisting].concat());
                if is_large {
                    parts = self.discharge(parts, first);
                }
                let parts = self.discharge(parts, schedule::SECOND);

                // A bounded encoding of a large system takes longer than the remaining attempts.
                if !is_large {
                    refuted = self.refute(&parts, &mut searches, refute);
                }
                done += batch.len().saturating_sub(parts.len());
                hard.extend(parts);
            }

            if refuted.is_some() || self.is_stopped() {
                summary.open.extend(refuted);
                for open in hard.iter().filter(|_| self.is_stopped()) {
                    self.report(open, &mut summary);
                }
                return summary;
            }
        }

        for batch in hard.chunks(self.settings.threads.max(1)) {
            progress(done.min(summary.total), summary.total);
            for open in self.discharge(batch.to_vec(), &schedule::last(self.settings.timeout)) {
                if is_large {
                    if let Some(refuted) =
                        self.refute(std::slice::from_ref(&open), &mut searches, refute)
                    {
                        summary.open.push(refuted);
                        return summary;
                    }
                }
                self.report(&open, &mut summary);
            }
            done += batch.len();
        }

        let is_filtered =
            !(self.settings.only_lemmas.is_empty() && self.settings.only_steps.is_empty());
        summary.is_complete = !is_filtered && !self.is_stopped();
        summary
    }

    fn list_caveats(&self, summary: &mut Summary) {
        if self.settings.assumes_no_failures {
            summary
                .assumptions
                .push("no assertion or evaluation fails in a step of the model, nor in an unused element of a collection that \
                 it builds, however large (`--assume-no-failures`)".into());
        } else {
            summary.unsupported = self.exact.system.gaps();
        }

        // Simplification can remove a comparison that the checker makes, so this cannot depend on the encoding.
        summary.assumptions.push("in collections and membership tests, values of different kinds are unequal (`verify` and TLC may refuse to compare them)".into());
    }

    fn report(&self, obligation: &Obligation, summary: &mut Summary) {
        let mut open = obligation.open();
        if self.is_stopped() {
            open.reason = "the proof was interrupted before all attempts were made".into();
        }

        // A lemma has many clauses, which mostly fail together.
        let is_alike = |known: &&Open| known.step == open.step && known.goal == open.goal;
        let is_repeated = !matches!(open.goal, Goal::NoFailure(_))
            && summary.open.iter().filter(is_alike).count() >= MAX_REPORTS;
        if is_repeated || summary.open.contains(&open) {
            return;
        }

        if let Some(directory) = &self.settings.dump {
            let path = directory.join(format!("open{}.smt2", summary.open.len() + 1));
            let (text, _) = query::query(&self.exact, obligation, query::Form::PLAIN);
            if let Err(error) = fs::create_dir_all(directory).and_then(|()| fs::write(&path, text))
            {
                open.reason += &format!("; cannot write {}: {error}", path.display());
            }
        }
        summary.open.push(open);
    }

    fn is_cached(&self, obligation: &Obligation) -> bool {
        let is_known = |part: &Obligation| {
            self.cache.contains(part.key(), || {
                self.exact
                    .hypotheses(part)
                    .map(|hypothesis| hypothesis.clause)
            })
        };
        self.cache.is_enabled()
            && (is_known(obligation) || obligation.split().all(|part| is_known(&part)))
    }

    /// Makes `attempts` on each obligation, and returns those that remain open.
    fn discharge(&self, mut obligations: Vec<Obligation>, attempts: &[Attempt]) -> Vec<Obligation> {
        obligations.retain(|obligation| !self.is_settled(obligation));
        self.portfolio.discharge(
            &self.exact,
            obligations,
            attempts,
            &mut |obligation, core| {
                self.cache.insert(obligation.key(), core);
                self.exact
                    .used
                    .borrow_mut()
                    .extend(core.iter().map(|clause| (obligation.lemma, *clause)));
            },
        )
    }

    /// Returns `true` if the obligation's lemma is a corollary, which needs no induction.
    fn is_settled(&self, obligation: &Obligation) -> bool {
        obligation
            .lemma
            .is_some_and(|lemma| self.corollaries.get(&lemma) == Some(&true))
    }

    /// Splits obligations into their conjuncts, after testing whether their lemmas are corollaries.
    fn split(&mut self, obligations: Vec<Obligation>) -> Vec<Obligation> {
        for lemma in obligations.iter().filter_map(|obligation| obligation.lemma) {
            if self.corollaries.contains_key(&lemma) {
                continue;
            }

            // A corollary must not rest on an earlier one, which may rest on it.
            let earlier = self
                .corollaries
                .iter()
                .filter(|(_, holds)| **holds)
                .map(|(index, _)| *index);
            let claim = self.exact.corollary(lemma, earlier.collect());
            let holds = self.is_cached(&claim)
                || self.discharge(vec![claim], schedule::COROLLARY).is_empty();
            self.corollaries.insert(lemma, holds);
        }

        let parts = obligations.iter().flat_map(Obligation::split);
        parts.filter(|part| !self.is_cached(part)).collect()
    }
}
