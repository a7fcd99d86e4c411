//! The obligations of an inductive proof: each path establishes each lemma, and passes each of its checks.

mod properties;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashSet;
use mpcal_eval::spec::{Location, NamedTerm};

use super::{Goal, Open, Settings};
use crate::encode::{Claim, Failure, Path, System};
use crate::problem::Problem;
use crate::smt::{Formula, Symbol, clauses};
use crate::symbolic::{Symbolic, Unsupported};

/// The number of checks in one obligation.
const CHECKS_PER_OBLIGATION: usize = 16;

/// The least time for an obligation, which allows one attempt by each method.
const MIN_SECONDS: u64 = 2;

/// A clause of an assumption, or of a lemma before the step.
pub(super) struct Hypothesis {
    pub(super) clause: Formula,
    pub(super) lemma: Option<usize>,
    pub(super) location: Location,
    /// The parts of the state that the clause is about.
    pub(super) support: HashSet<Rc<Symbol>>,
}

/// One conjunct of an obligation's conclusion.
#[derive(Clone)]
pub(super) struct Conjunct {
    /// The condition under which `formula` must hold, besides the obligation's guard.
    pub(super) guard: Formula,
    pub(super) formula: Formula,
    /// Further facts that are assumed once the conjunct is an obligation of its own.
    passed: Rc<[Formula]>,
    goal: Goal,
    pub(super) location: Location,
    step_location: Location,
}

/// The claim that the hypotheses, `guard`, `passed` and `properties` imply each of `conjuncts`.
#[derive(Clone)]
pub(super) struct Obligation {
    pub(super) step: Arc<str>,
    /// `true` if there is no state before the step, so that no lemma is a hypothesis.
    pub(super) is_initial: bool,
    /// The lemmas that are not hypotheses.
    excluded: Vec<usize>,
    pub(super) guard: Formula,
    /// The checks that are assumed.
    pub(super) passed: Vec<Formula>,
    /// The facts about the step that other obligations establish.
    pub(super) properties: Vec<Formula>,
    /// The lemma that the step must establish, if any.
    pub(super) lemma: Option<usize>,
    pub(super) conjuncts: Vec<Conjunct>,
    /// `true` if a solver has found a model of the negation. The model may be spurious.
    pub(super) is_doubtful: bool,
    /// The seconds that the attempts so far were given.
    spent: u64,
    /// The reason why the last attempt failed.
    pub(super) reason: String,
}

impl Obligation {
    fn new(step: &Arc<str>, is_initial: bool, conjuncts: Vec<Conjunct>) -> Self {
        Self {
            step: Arc::clone(step),
            is_initial,
            excluded: Vec::new(),
            guard: true.into(),
            passed: Vec::new(),
            properties: Vec::new(),
            lemma: None,
            conjuncts,
            is_doubtful: false,
            spent: 0,
            reason: "it was not attempted".into(),
        }
    }

    /// Returns the claim that `formula` cannot hold.
    pub(super) fn denial(formula: Formula, is_initial: bool) -> Self {
        let location = Location::default();
        let conjunct = Conjunct {
            guard: formula,
            formula: false.into(),
            passed: Rc::default(),
            goal: Goal::NoFailure(""),
            location,
            step_location: location,
        };
        Self::new(&"".into(), is_initial, vec![conjunct])
    }

    pub(super) fn conclusion(&self) -> Formula {
        Formula::all(
            self.conjuncts
                .iter()
                .map(|conjunct| conjunct.guard.implies(conjunct.formula)),
        )
    }

    /// Returns the conclusion with shared free variables for the leading quantifiers of its conjuncts.
    pub(super) fn open_conclusion(&self) -> Formula {
        let mut pool = Vec::new();
        Formula::all(self.conjuncts.iter().map(|conjunct| {
            conjunct
                .guard
                .implies(clauses::open_with(conjunct.formula, &mut pool))
        }))
    }

    /// Returns the formula that the hypotheses must imply.
    pub(super) fn key(&self) -> Formula {
        let facts = self.passed.iter().chain(&self.properties).copied();
        (self.guard & Formula::all(facts)).implies(self.conclusion())
    }

    /// Records that a solver has found a model of the negation.
    pub(super) fn doubt(&mut self) {
        self.is_doubtful = true;
        self.reason = "the solver found a model, but no small counterexample was confirmed".into();
    }

    /// Takes up to `seconds` from the obligation's share of `timeout`. Returns `None` if nothing is left.
    pub(super) fn spend(&mut self, seconds: u64, timeout: Duration) -> Option<u64> {
        let granted = seconds.min(timeout.as_secs().max(MIN_SECONDS) - self.spent);
        self.spent += granted;
        (granted > 0).then_some(granted)
    }

    /// Returns seconds that an attempt has not used.
    pub(super) fn refund(&mut self, seconds: u64) {
        self.spent -= seconds;
    }

    /// Returns the obligation for one conjunct.
    pub(super) fn part(&self, conjunct: &Conjunct) -> Self {
        Self {
            conjuncts: vec![Conjunct {
                passed: Rc::default(),
                ..conjunct.clone()
            }],
            passed: [&self.passed[..], &conjunct.passed[..]].concat(),
            is_doubtful: false,
            ..self.clone()
        }
    }

    /// Splits off the first conjunct, which has resisted the attempts so far. The others have not been tried.
    pub(super) fn take_first(&mut self) -> Self {
        let first = self.conjuncts.remove(0);
        let part = self.part(&first);
        self.renew();
        part
    }

    /// Forgets the attempts so far.
    fn renew(&mut self) {
        self.spent = 0;
        self.is_doubtful = false;
    }

    /// Returns an obligation for each conjunct.
    pub(super) fn split(&self) -> impl Iterator<Item = Self> + '_ {
        self.conjuncts.iter().map(|conjunct| self.part(conjunct))
    }

    /// Describes the first conjunct.
    pub(super) fn open(&self) -> Open {
        self.describe(&self.conjuncts[0])
    }

    pub(super) fn describe(&self, conjunct: &Conjunct) -> Open {
        let Conjunct {
            goal,
            location,
            step_location,
            ..
        } = conjunct.clone();
        Open {
            step: self.step.to_string(),
            step_location,
            goal,
            location,
            reason: self.reason.clone(),
        }
    }
}

/// A system with its lemmas.
pub(super) struct Encoding<'p> {
    pub(super) system: System<'p>,
    lemmas: Vec<(&'p NamedTerm, Claim)>,
    hypotheses: Vec<Hypothesis>,
    clauses: HashSet<Formula>,
}

impl<'p> Encoding<'p> {
    pub(super) fn new(problem: &'p Problem, bound: Option<usize>) -> Result<Self, Unsupported> {
        Self::with_lemmas(System::new(problem, bound)?, &problem.spec.invariants)
    }

    fn with_lemmas(
        mut system: System<'p>,
        invariants: &'p [NamedTerm],
    ) -> Result<Self, Unsupported> {
        let state = system.state.clone();
        let mut sources: Vec<_> = system
            .assumptions
            .iter()
            .map(|clause| (*clause, None, Location::default()))
            .collect();

        // Without an initial state, the variables have no shapes.
        let has_state = !system.initial.paths.is_empty();
        let mut lemmas = Vec::new();
        for (index, lemma) in invariants.iter().enumerate().filter(|_| has_state) {
            let claim = system.claim(&lemma.term, &state)?;
            sources.extend(
                claim
                    .clauses
                    .iter()
                    .map(|(clause, location)| (*clause, Some(index), *location)),
            );
            lemmas.push((lemma, claim));
        }

        let mut clauses = HashSet::default();
        let distinct = sources
            .into_iter()
            .filter(|(clause, ..)| clauses.insert(*clause));
        let hypotheses = distinct
            .map(|(clause, lemma, location)| Hypothesis {
                location,
                clause,
                lemma,
                support: system.cx.theory.support(clause),
            })
            .collect();
        Ok(Self {
            system,
            lemmas,
            hypotheses,
            clauses,
        })
    }

    /// Returns a bounded encoding of only the assumptions and the initial predicate.
    pub(super) fn initial(problem: &'p Problem, bound: usize) -> Result<Self, Unsupported> {
        Self::with_lemmas(System::initial(problem, Some(bound))?, &[])
    }

    /// Returns the hypotheses that `obligation` may use.
    pub(super) fn hypotheses<'e>(
        &'e self,
        obligation: &'e Obligation,
    ) -> impl Iterator<Item = &'e Hypothesis> + use<'e> {
        let is_usable = |lemma| !obligation.is_initial && !obligation.excluded.contains(&lemma);
        self.hypotheses
            .iter()
            .filter(move |hypothesis| hypothesis.lemma.is_none_or(is_usable))
    }

    /// Returns the obligations that `settings` select, except for those that hold by their form.
    pub(super) fn obligations(
        &mut self,
        settings: &Settings,
        is_corollary: &dyn Fn(usize) -> bool,
    ) -> Result<Vec<Obligation>, Unsupported> {
        let mut goals: Vec<_> = (0..self.lemmas.len())
            .filter(|index| settings.selects_lemma(&self.lemmas[*index].0.name))
            .filter(|index| !is_corollary(*index))
            .map(Some)
            .collect();
        if settings.only_lemmas.is_empty() {
            goals.push(None);
        }

        let mut obligations = Vec::new();
        for is_initial in [true, false] {
            for goal in &goals {
                obligations.extend(
                    self.for_goal(is_initial, *goal, &|step, _| settings.selects_step(step))?,
                );
            }
        }

        // Each claim may add to the contracts, so this must come after the last one.
        if settings.only_lemmas.is_empty() && settings.only_steps.is_empty() {
            obligations.splice(..0, for_failures(self.system.contracts(), true));
        }

        if !settings.assumes_no_failures {
            obligations
                .iter_mut()
                .for_each(|obligation| obligation.passed.clear());
        }
        Ok(obligations)
    }

    /// Returns the obligations of the selected paths for `lemma`, or else for their checks.
    pub(super) fn for_goal(
        &mut self,
        is_initial: bool,
        lemma: Option<usize>,
        selects: &dyn Fn(&str, Location) -> bool,
    ) -> Result<Vec<Obligation>, Unsupported> {
        let relation = if is_initial {
            &self.system.initial
        } else {
            &self.system.next
        };
        let Some(lemma) = lemma else {
            let failures = relation
                .failures
                .iter()
                .filter(|failure| selects(&failure.step, failure.location));
            return Ok(for_failures(failures, is_initial));
        };

        let paths = relation
            .paths
            .iter()
            .filter(|(path, _)| selects(&path.step, path.location));
        let mut obligations = Vec::new();
        for (path, after) in paths.cloned().collect::<Vec<_>>() {
            obligations.extend(self.for_path(is_initial, lemma, path, &after)?);
        }
        Ok(obligations)
    }

    fn for_path(
        &mut self,
        is_initial: bool,
        index: usize,
        path: Path,
        after: &[Symbolic],
    ) -> Result<Option<Obligation>, Unsupported> {
        let (lemma, before) = &self.lemmas[index];
        let is_unchanged =
            |variable: &usize| self.system.state[*variable].is_same(&after[*variable]);
        if !is_initial && before.reads.iter().all(is_unchanged) {
            return Ok(None);
        }

        // A clause that the step leaves unchanged is one of the hypotheses. An initial state may not assume the lemmas.
        let mut seen = HashSet::default();
        let mut claim = self.system.claim(&lemma.term, after)?;
        claim.clauses.retain(|(clause, _)| {
            seen.insert(*clause) && (is_initial || !self.clauses.contains(clause))
        });
        if claim.clauses.is_empty() {
            return Ok(None);
        }

        let plain = Obligation::new(
            &path.step,
            is_initial,
            conjuncts(lemma, &claim, path.location),
        );
        Ok(Some(Obligation {
            guard: path.guard(),
            passed: path.passed,
            properties: path.properties,
            lemma: Some(index),
            ..plain
        }))
    }

    /// Returns the claim that a lemma follows from the others in the same state, apart from those in `excluded`.
    pub(super) fn corollary(&self, index: usize, mut excluded: Vec<usize>) -> Obligation {
        let (lemma, claim) = &self.lemmas[index];
        // The lemma would otherwise prove itself.
        excluded.push(index);
        Obligation {
            excluded,
            ..Obligation::new(
                &lemma.name,
                false,
                conjuncts(lemma, claim, lemma.term.location),
            )
        }
    }
}

fn conjuncts(lemma: &NamedTerm, claim: &Claim, step_location: Location) -> Vec<Conjunct> {
    let conjunct = |&(formula, location)| Conjunct {
        guard: true.into(),
        formula,
        passed: Rc::default(),
        goal: Goal::Lemma(Arc::clone(&lemma.name)),
        location,
        step_location,
    };
    claim.clauses.iter().map(conjunct).collect()
}

fn for_failures<'f>(
    failures: impl Iterator<Item = &'f Failure>,
    is_initial: bool,
) -> Vec<Obligation> {
    let mut obligations: Vec<Obligation> = Vec::new();
    for Failure {
        step,
        location,
        guard,
        passed,
        check,
    } in failures
    {
        let formula = guard.implies(check.condition);
        let conjunct = Conjunct {
            guard: *guard,
            formula: check.condition,
            passed: Rc::clone(passed),
            goal: Goal::NoFailure(check.claim),
            location: check.location,
            step_location: *location,
        };

        match obligations.last_mut() {
            _ if formula.is_true() => {}
            Some(last) if last.step == *step && last.conjuncts.len() < CHECKS_PER_OBLIGATION => {
                last.conjuncts.push(conjunct)
            }
            Some(_) | None => obligations.push(Obligation::new(step, is_initial, vec![conjunct])),
        }
    }
    obligations
}
