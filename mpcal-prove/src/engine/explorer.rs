//! The queries of the search for lemmas. Their answers only guide that search, and prove nothing.

mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use foldhash::{HashMap, HashSet};
use mpcal_eval::spec::Term;

use self::session::{Outcome, Session};
use super::obligations::Obligation;
use super::observation::{Assignment, Observer};
use super::portfolio::Portfolio;
use super::schedule::{PROBE, Schedule};
use super::{Engine, Settings, Summary, Witness};
use crate::encode::System;
use crate::problem::Problem;
use crate::smt::Formula;
use crate::smt::cardinality::Strength;
use crate::smt::print::Script;
use crate::solver::Solvers;

/// The number of targets after which a session is cleared, because their formulas slow it down.
const TARGETS_PER_SESSION: usize = 8;

/// The index of a lemma, or `None` for the claim that no step fails and that the properties hold.
pub(crate) type Target = Option<usize>;

/// The question whether a target holds in all instances within a bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Query {
    pub(crate) target: Target,
    pub(crate) bound: usize,
    /// `true` to ask about the initial states instead of the steps.
    pub(crate) is_initial: bool,
}

/// The answer to a [`Query`].
pub(crate) enum Reply {
    /// The target follows from these lemmas.
    Holds(BTreeSet<usize>),
    /// A counterexample, with the variables on which the violation depends. For a lemma that fails initially, its state
    /// is that initial state.
    Fails(Witness, BTreeSet<usize>),
    Unknown,
}

/// The bounded encodings of a problem with a growing list of lemmas.
pub(crate) struct Explorer<'p> {
    problem: &'p Problem,
    portfolio: Portfolio<'p>,
    /// The invariants of the problem, followed by the candidates.
    pub(crate) lemmas: Vec<&'p Term>,
    systems: BTreeMap<usize, Option<System<'p>>>,
    /// The clauses of a lemma before the step, by bound and lemma.
    clauses: HashMap<(usize, usize), Vec<Formula>>,
    violations: HashMap<Query, Vec<Formula>>,
    /// The session for each bound, with the targets that it has seen.
    sessions: BTreeMap<usize, (Session, BTreeSet<Target>)>,
}

impl<'p> Explorer<'p> {
    pub(crate) fn new(problem: &'p Problem, settings: &'p Settings, solvers: &'p Solvers) -> Self {
        Self {
            problem,
            portfolio: Portfolio { settings, solvers },
            lemmas: problem
                .spec
                .invariants
                .iter()
                .map(|invariant| &invariant.term)
                .collect(),
            systems: BTreeMap::new(),
            clauses: HashMap::default(),
            violations: HashMap::default(),
            sessions: BTreeMap::new(),
        }
    }

    fn system(&mut self, bound: usize) -> Option<&mut System<'p>> {
        let encode = || {
            System::new(self.problem, Some(bound))
                .ok()
                .filter(|system| !system.state.is_empty())
        };
        self.systems.entry(bound).or_insert_with(encode).as_mut()
    }

    fn clauses(&mut self, bound: usize, lemma: usize) -> Option<Vec<Formula>> {
        if !self.clauses.contains_key(&(bound, lemma)) {
            let term = self.lemmas[lemma];
            let system = self.system(bound)?;
            let claim = system.claim(term, &system.state.clone()).ok()?;
            self.clauses.insert(
                (bound, lemma),
                claim.clauses.iter().map(|clause| clause.0).collect(),
            );
        }
        self.clauses.get(&(bound, lemma)).cloned()
    }

    /// Returns the condition under which each path violates the target.
    fn encode_violations(&mut self, query: Query) -> Option<Vec<Formula>> {
        let assumes_checks = self.portfolio.settings.assumes_no_failures;
        let term = query.target.map(|lemma| self.lemmas[lemma]);
        let assumed: HashSet<_> = match query.target {
            Some(lemma) if !query.is_initial => {
                self.clauses(query.bound, lemma)?.into_iter().collect()
            }
            Some(_) | None => HashSet::default(),
        };

        let system = self.system(query.bound)?;
        let relation = if query.is_initial {
            &system.initial
        } else {
            &system.next
        };
        let Some(term) = term else {
            let mut violations: Vec<_> = relation
                .failures
                .iter()
                .map(|failure| failure.guard & !failure.check.condition)
                .collect();
            violations.extend(property_violations(
                system,
                query.is_initial,
                assumes_checks,
            )?);
            return Some(violations);
        };

        let mut violations = Vec::new();
        for (path, after) in relation.paths.clone() {
            let clauses = system
                .claim(term, &after)
                .ok()?
                .clauses
                .into_iter()
                .map(|clause| clause.0);
            let conclusion = Formula::all(clauses.filter(|clause| !assumed.contains(clause)));
            let passed = Formula::all(path.passed.iter().copied().filter(|_| assumes_checks));
            violations.push(path.guard() & passed & !conclusion);
        }
        Some(violations)
    }

    /// Answers `query`, assuming that `lemmas` hold before the step.
    pub(crate) fn ask(&mut self, query: Query, lemmas: &BTreeSet<usize>) -> Reply {
        self.try_ask(query, lemmas).unwrap_or(Reply::Unknown)
    }

    fn try_ask(&mut self, query: Query, lemmas: &BTreeSet<usize>) -> Option<Reply> {
        if !self.violations.contains_key(&query) {
            let violations = self.encode_violations(query)?;
            self.violations.insert(query, violations);
        }
        let violations = self.violations[&query].clone();
        let denial = Formula::any(violations.iter().copied());
        if denial.is_false() {
            return Some(Reply::Holds(BTreeSet::new()));
        }

        let hypothesis =
            |lemma: &usize| Formula::all(self.clauses(query.bound, *lemma).unwrap_or_default());
        let tracked: Vec<_> = lemmas.iter().map(hypothesis).collect();
        let system = self.systems[&query.bound].as_ref()?;
        let cx = &system.cx;

        let mut observer = Observer::default();
        let constants: Vec<_> = system
            .constants()
            .iter()
            .map(|constant| observer.layout(cx, constant))
            .collect();
        let states: Vec<&[_]> = match (query.is_initial, query.target) {
            (false, _) => vec![&system.state],
            (true, Some(_)) => system
                .initial
                .paths
                .iter()
                .map(|(_, state)| &state[..])
                .collect(),
            (true, None) => Vec::new(),
        };
        let states: Vec<Vec<_>> = states
            .iter()
            .map(|state| {
                state
                    .iter()
                    .map(|variable| observer.layout(cx, variable))
                    .collect()
            })
            .collect();
        let selectors: Vec<_> = violations
            .iter()
            .map(|violation| observer.observe(*violation))
            .collect();

        let mut assertions = [
            &[denial],
            &system.assumptions[..],
            &observer.fits,
            &cx.constant_fits.borrow(),
        ]
        .concat();
        let formulas = [&assertions[..], &tracked, &observer.terms].concat();
        assertions.extend(cx.theory.axioms(&formulas, Strength::Basic));
        observer.observe_literals(&formulas);

        let script = Script {
            assertions: &assertions,
            tracked: &tracked,
            observed: &observer.terms,
        };
        let (session, targets) = self.sessions.entry(query.bound).or_default();
        if targets.insert(query.target) && targets.len() > TARGETS_PER_SESSION {
            session.clear();
            *targets = [query.target].into();
        }
        let output = match session.solve(&script, &self.portfolio)? {
            Outcome::Model(output) => output,
            Outcome::Core(are_needed) => {
                let needed = lemmas
                    .iter()
                    .zip(are_needed)
                    .filter(|(_, is_needed)| *is_needed);
                return Some(Reply::Holds(needed.map(|(lemma, _)| *lemma).collect()));
            }
        };

        let mut assignment = Assignment::parse(&observer, &output)?;
        let violated = selectors
            .iter()
            .position(|selector| assignment.holds(*selector))?;
        let mut values = |layouts: &[_]| {
            layouts
                .iter()
                .map(|layout| assignment.value(layout, "element"))
                .collect::<Option<Vec<_>>>()
        };
        let state = states.get(if query.is_initial { violated } else { 0 });
        let witness = Witness {
            constants: values(&constants)?,
            state: state.and_then(|layouts| values(layouts)),
        };

        // The search takes a witness without a state for a failure of the initial predicate.
        if witness.state.is_none() && !query.is_initial {
            return None;
        }
        Some(Reply::Fails(
            witness,
            variables_in(system, violations[violated]),
        ))
    }
}

/// Returns the condition under which each initial path, or else each step, violates each property.
fn property_violations(
    system: &mut System<'_>,
    is_initial: bool,
    assumes_checks: bool,
) -> Option<Vec<Formula>> {
    let mut properties = system.properties();
    properties.retain(|property| property.is_initial == is_initial);

    let mut violations = Vec::new();
    for property in properties {
        for (path, after) in system.paths_for(property) {
            let claim = system.property_claim(property, &after).ok()?;
            let conclusion = Formula::all(claim.clauses.iter().map(|clause| clause.0));
            let passed = Formula::all(path.passed.iter().copied().filter(|_| assumes_checks));
            violations.push(path.guard() & passed & !conclusion);
        }
    }
    Some(violations)
}

/// Returns the state variables on which `formula` depends.
fn variables_in(system: &System<'_>, formula: Formula) -> BTreeSet<usize> {
    let theory = &system.cx.theory;
    let support = theory.support(formula);
    let occurs = |index: &usize| {
        let mut observer = Observer::default();
        observer.layout(&system.cx, &system.state[*index]);
        observer
            .terms
            .iter()
            .any(|term| !theory.support(*term).is_disjoint(&support))
    };
    (0..system.state.len()).filter(occurs).collect()
}

impl Engine<'_> {
    /// Returns `true` if the first attempt proves each obligation before `deadline`.
    pub(crate) fn is_evidently_inductive(&mut self, deadline: Instant) -> bool {
        let Ok(obligations) = self.obligations(&mut Summary::default()) else {
            return false;
        };

        let attempts = Schedule::new(self.settings.timeout, self.is_large).first;
        obligations.into_iter().all(|obligation| {
            Instant::now() < deadline
                && (self.is_cached(&obligation)
                    || self.discharge(vec![obligation], attempts).is_empty())
        })
    }

    /// Returns the targets with an obligation that resists short attempts, without trying those in `skipped`.
    /// A doubtful target gets fewer attempts. After `deadline`, one result is enough.
    pub(crate) fn resisting_targets(
        &mut self,
        skipped: &BTreeSet<Target>,
        is_doubtful: &dyn Fn(Target) -> bool,
        deadline: Instant,
    ) -> BTreeSet<Target> {
        let schedule = Schedule::new(self.settings.timeout, self.is_large);
        let mut targets = BTreeSet::new();
        for obligation in self
            .obligations(&mut Summary::default())
            .unwrap_or_default()
        {
            if !targets.is_empty() && Instant::now() >= deadline {
                break;
            }

            let target = obligation.lemma;
            if skipped.contains(&target) || targets.contains(&target) || self.is_cached(&obligation)
            {
                continue;
            }

            let attempts = if is_doubtful(target) {
                PROBE
            } else {
                schedule.second
            };
            let resists = |part| !self.discharge(vec![part], attempts).is_empty();
            let is_open = |obligation: &Obligation| obligation.split().any(resists);
            if self
                .discharge(vec![obligation], schedule.first)
                .iter()
                .any(is_open)
            {
                targets.insert(target);
            }
        }
        targets
    }
}
