//! The obligations of an inductive proof: each path establishes each lemma, and passes each of its checks.

mod properties;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use foldhash::HashSet;
use mpcal_eval::spec::{Location, NamedTerm};

use super::{Goal, Open, Settings};
use crate::encode::{Claim, Failure, Path, System};
use crate::problem::Problem;
use crate::smt::{clauses, Formula, Symbol};
use crate::symbolic::{Symbolic, Unsupported};

/// The number of checks in one obligation.
const CHECKS_PER_OBLIGATION: usize = 16;

/// A clause of an assumption, or of a lemma before the step.
pub(super) struct Hypothesis {
    pub(super) clause: Formula,
    pub(super) lemma: Option<usize>,
    /// The parts of the state that the clause is about.
    pub(super) support: HashSet<Rc<Symbol>>,
}

/// One conjunct of an obligation's conclusion.
#[derive(Clone)]
pub(super) struct Conjunct {
    formula: Formula,
    /// Further facts that are assumed once the conjunct is an obligation of its own.
    passed: Rc<[Formula]>,
    goal: Goal,
    location: Location,
    step_location: Location,
}

/// The claim that the hypotheses, `guard` and `passed` imply each of `conjuncts`.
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
    /// The lemma that the step must establish, if any.
    pub(super) lemma: Option<usize>,
    conjuncts: Vec<Conjunct>,
    /// `true` if a solver has found a model of the negation. The model may be spurious.
    pub(super) is_doubtful: bool,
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
            lemma: None,
            conjuncts,
            is_doubtful: false,
            reason: "it was not attempted".into(),
        }
    }

    /// Returns the claim that `formula` cannot hold.
    pub(super) fn denial(formula: Formula, is_initial: bool) -> Self {
        let location = Location::default();
        let conjunct = Conjunct {
            formula: !formula,
            passed: Rc::default(),
            goal: Goal::NoFailure(""),
            location,
            step_location: location,
        };
        Self::new(&"".into(), is_initial, vec![conjunct])
    }

    pub(super) fn conclusion(&self) -> Formula {
        Formula::all(self.conjuncts.iter().map(|conjunct| conjunct.formula))
    }

    /// Returns the conclusion with shared free variables for the leading quantifiers of its conjuncts.
    pub(super) fn open_conclusion(&self) -> Formula {
        let mut pool = Vec::new();
        Formula::all(
            self.conjuncts
                .iter()
                .map(|conjunct| clauses::open_with(conjunct.formula, &mut pool)),
        )
    }

    /// Returns the formula that the hypotheses must imply.
    pub(super) fn key(&self) -> Formula {
        (self.guard & Formula::all(self.passed.iter().copied())).implies(self.conclusion())
    }

    /// Returns an obligation for each conjunct.
    pub(super) fn split(&self) -> impl Iterator<Item = Self> + '_ {
        self.conjuncts.iter().map(|conjunct| Self {
            conjuncts: vec![Conjunct {
                passed: Rc::default(),
                ..conjunct.clone()
            }],
            passed: [&self.passed[..], &conjunct.passed[..]].concat(),
            is_doubtful: false,
            ..self.clone()
        })
    }

    /// Describes the first conjunct.
    pub(super) fn open(&self) -> Open {
        let Conjunct {
            goal,
            location,
            step_location,
            ..
        } = self.conjuncts[0].clone();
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
    /// Each hypothesis that a proof has used, with the lemma that the proof was for.
    pub(super) used: RefCell<HashSet<(Option<usize>, Formula)>>,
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
            .map(|clause| (*clause, None))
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
                    .map(|(clause, _)| (*clause, Some(index))),
            );
            lemmas.push((lemma, claim));
        }

        let mut clauses = HashSet::default();
        let distinct = sources
            .into_iter()
            .filter(|(clause, _)| clauses.insert(*clause));
        let hypotheses = distinct
            .map(|(clause, lemma)| Hypothesis {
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
            used: RefCell::default(),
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
    ) -> impl Iterator<Item = &'e Hypothesis> {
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
        let selects = |names: &[String], name: &str| {
            names.is_empty() || names.iter().any(|selected| selected == name)
        };

        let mut goals: Vec<_> = (0..self.lemmas.len())
            .filter(|index| selects(&settings.only_lemmas, &self.lemmas[*index].0.name))
            .filter(|index| !is_corollary(*index))
            .map(Some)
            .collect();
        if settings.only_lemmas.is_empty() {
            goals.push(None);
        }

        let mut obligations = Vec::new();
        for is_initial in [true, false] {
            for goal in &goals {
                obligations.extend(self.for_goal(is_initial, *goal, &|step, _| {
                    selects(&settings.only_steps, step)
                })?);
            }
        }
        obligations.extend(self.for_properties(settings)?);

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
            formula,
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
