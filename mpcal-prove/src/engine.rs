//! The proof by induction: obligations, the order in which solvers try them, and the search for counterexamples.
//!
//! Only `unsat` for a query of the exact encoding discharges an obligation. A bounded encoding is inexact, so its
//! counterexamples count only after the evaluator has replayed them.

mod cache;
mod cores;
pub(crate) mod explorer;
mod guided;
mod obligations;
mod observation;
mod phases;
mod portfolio;
mod pruning;
mod query;
mod schedule;
mod vacuity;
mod witnesses;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpcal_eval::spec::Location;
use mpcal_values::Value;

use self::cache::Cache;
use self::guided::{Effort, Guide};
use self::obligations::{Encoding, Obligation};
use self::portfolio::Portfolio;
use self::schedule::{Attempt, Method};
pub(crate) use self::vacuity::{Contradiction, Vacuity};
use crate::problem::Problem;
use crate::smt::{Formula, term_count};
use crate::solver::Solvers;
pub(crate) use crate::symbolic::Unsupported;

/// The number of paths from which a system is large, and pruning saves more queries than it takes.
const MIN_LARGE_PATHS: usize = 64;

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

impl Settings {
    fn selects_lemma(&self, name: &str) -> bool {
        self.only_lemmas.is_empty() || self.only_lemmas.iter().any(|selected| selected == name)
    }

    fn selects_step(&self, name: &str) -> bool {
        self.only_steps.is_empty() || self.only_steps.iter().any(|selected| selected == name)
    }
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

/// Returns `true` if `open` would add little to `reported`. A lemma has many clauses, which mostly fail together.
fn is_reported_enough(reported: &[Open], open: &Open) -> bool {
    let alike = || {
        reported
            .iter()
            .filter(|known| known.step == open.step && known.goal == open.goal)
    };
    match open.goal {
        Goal::NoFailure(_) => alike().any(|known| known.location == open.location),
        Goal::Lemma(_) | Goal::Property(_) => {
            alike().count() >= MAX_REPORTS || alike().any(|known| known.location == open.location)
        }
    }
}

/// The prover for one problem. It needs a thread of its own, with a large stack.
pub(crate) struct Engine<'p> {
    problem: &'p Problem,
    settings: &'p Settings,
    portfolio: Portfolio<'p>,
    exact: Encoding<'p>,
    is_large: bool,
    /// The number of terms that the exact encoding has taken.
    size: usize,
    /// The bounded encodings that have been tried, by their bound.
    bounded: BTreeMap<usize, Option<Encoding<'p>>>,
    cache: Cache,
    guide: Guide,
    /// The lemmas that were tested for following from others in the same state, each with the result.
    corollaries: BTreeMap<usize, bool>,
}

impl<'p> Engine<'p> {
    pub(crate) fn new(
        problem: &'p Problem,
        settings: &'p Settings,
        solvers: &'p Solvers,
    ) -> Result<Self, Unsupported> {
        let start = term_count();
        let exact = Encoding::new(problem, None)?;
        Ok(Self {
            problem,
            settings,
            portfolio: Portfolio { settings, solvers },
            is_large: exact.system.next.paths.len() >= MIN_LARGE_PATHS,
            size: term_count() - start,
            exact,
            bounded: BTreeMap::new(),
            cache: Cache::new(settings.cache.clone()),
            guide: Guide::default(),
            corollaries: BTreeMap::new(),
        })
    }

    /// Returns `true` if an unsupported term already rules out a proof.
    pub(crate) fn has_gaps(&self) -> bool {
        !self.settings.assumes_no_failures && !self.exact.system.gaps().is_empty()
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
        if self.is_large {
            self.prune();
        }

        let mut pending = match self.obligations(&mut summary) {
            Ok(obligations) => obligations,
            Err(reason) => {
                return Summary {
                    unsupported: vec![reason],
                    ..summary
                };
            }
        };
        self.list_caveats(&mut summary);

        let count = pending.len();
        pending.retain(|obligation| !self.is_cached(obligation));
        summary.total += count;
        summary.cached += count - pending.len();

        if let Some(refuted) = self.run_phases(pending, &mut summary, progress, refute) {
            summary.open.push(refuted);
            return summary;
        }

        let is_filtered =
            !(self.settings.only_lemmas.is_empty() && self.settings.only_steps.is_empty());
        summary.is_complete = !is_filtered && !self.is_stopped();
        summary
    }

    /// Returns the selected obligations, except for the properties that are proved first, which `summary` counts.
    fn obligations(&mut self, summary: &mut Summary) -> Result<Vec<Obligation>, Unsupported> {
        let properties = self.establish_properties(summary)?;
        let is_corollary = |lemma| self.corollaries.get(&lemma) == Some(&true);
        let lemmas = self.exact.obligations(self.settings, &is_corollary)?;
        Ok([lemmas, properties].concat())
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

        if is_reported_enough(&summary.open, &open) {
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
        if !self.cache.is_enabled() {
            return false;
        }
        if is_known(obligation) {
            return true;
        }

        // The conjuncts up to the last hard one were recorded singly, and the others together.
        let count = obligation.split().take_while(is_known).count();
        let mut rest = obligation.clone();
        rest.conjuncts.drain(..count);
        rest.conjuncts.is_empty() || (count > 0 && is_known(&rest))
    }

    /// Makes `attempts` on each obligation, and returns those that remain open.
    fn discharge(&self, mut obligations: Vec<Obligation>, attempts: &[Attempt]) -> Vec<Obligation> {
        obligations.retain(|obligation| !self.is_settled(obligation));
        for &(method, seconds) in attempts.iter().take_while(|_| !self.is_stopped()) {
            obligations = match method {
                Method::Guided => {
                    let results = self.instantiate(&obligations, Effort::Seconds(seconds));
                    results.into_iter().flatten().collect()
                }
                Method::Deep => {
                    let results = self.instantiate(&obligations, Effort::DeepSeconds(seconds));
                    results.into_iter().flatten().collect()
                }
                Method::Query(form, tactic) => self.portfolio.attempt(
                    &self.exact,
                    obligations,
                    (form, tactic, seconds),
                    &|obligation, core| self.record(obligation, core),
                ),
            };
        }
        obligations
    }

    /// Records that `obligation` follows from the hypotheses in `core`.
    fn record(&self, obligation: &Obligation, core: &[Formula]) {
        self.cache.insert(obligation.key(), core);
    }

    /// Returns `true` if the obligation's lemma is a corollary, which needs no induction.
    fn is_settled(&self, obligation: &Obligation) -> bool {
        obligation
            .lemma
            .is_some_and(|lemma| self.corollaries.get(&lemma) == Some(&true))
    }
}
