//! The attempts on an obligation. No single solver, tactic or form of query proves everything, and a proof is usually
//! found quickly or not at all, so many short attempts come before long ones.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::OnceLock;
use std::thread;
use std::time::Duration;

use foldhash::HashSet;

use super::obligations::{Encoding, Hypothesis, Obligation};
use super::Settings;
use crate::smt::cardinality::Strength;
use crate::smt::grounding::Grounder;
use crate::smt::print::Script;
use crate::smt::{clauses, Formula};
use crate::solver::{Answer, Run, Solvers, Tactic};

/// The form of a query. Every form keeps the hypotheses that another proof for the same lemma has used.
#[derive(Clone, Copy)]
pub(super) struct Form {
    /// `true` to keep only the hypotheses whose parts of the state all occur in the step or the goal.
    is_focused: bool,
    /// `true` to leave out the lemmas after the goal's.
    is_ordered: bool,
    has_shifts: bool,
    strength: Strength,
    grounding: Grounding,
}

/// The treatment of the quantifiers over constant sets.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Grounding {
    Off,
    /// Their instances for the goal's variables are added.
    Added,
    /// Those instances replace them.
    Alone,
}

impl Form {
    pub(super) const PLAIN: Self = Self {
        is_focused: false,
        is_ordered: false,
        has_shifts: false,
        strength: Strength::Basic,
        grounding: Grounding::Off,
    };
    const SHIFTED: Self = Self {
        has_shifts: true,
        ..Self::PLAIN
    };
    const FOCUSED: Self = Self {
        is_focused: true,
        ..Self::MINIMAL
    };
    const MINIMAL: Self = Self {
        strength: Strength::Minimal,
        ..Self::SHIFTED
    };
    const GROUND: Self = Self {
        grounding: Grounding::Alone,
        ..Self::MINIMAL
    };
    const SEEDED: Self = Self {
        grounding: Grounding::Added,
        ..Self::MINIMAL
    };
    const PAIRWISE: Self = Self {
        strength: Strength::Pairwise,
        ..Self::SHIFTED
    };
    const UNCOUNTED: Self = Self {
        strength: Strength::Nothing,
        ..Self::PLAIN
    };
    const LEAN: Self = Self {
        is_ordered: true,
        ..Self::UNCOUNTED
    };
    const ORDERED: Self = Self {
        is_ordered: true,
        ..Self::PLAIN
    };
    const COUNTING: Self = Self {
        strength: Strength::Quantified,
        ..Self::ORDERED
    };
    const LEANEST: Self = Self {
        is_focused: true,
        ..Self::LEAN
    };

    const RICH: Self = Self {
        strength: Strength::Rich,
        ..Self::SHIFTED
    };
    const QUANTIFIED: Self = Self {
        strength: Strength::Quantified,
        ..Self::SHIFTED
    };
}

/// A form of query, a tactic, and a time limit in seconds.
pub(super) type Attempt = (Form, Tactic, u64);

/// The attempts on a whole obligation.
pub(super) const FIRST: &[Attempt] = &[
    (Form::FOCUSED, Tactic::Matching, 1),
    (Form::GROUND, Tactic::Default, 1),
    (Form::SHIFTED, Tactic::ModelBased, 1),
];

/// The attempts on each conjunct, before the search for a counterexample.
pub(super) const SECOND: &[Attempt] = &[
    (Form::FOCUSED, Tactic::Matching, 1),
    (Form::SEEDED, Tactic::Matching, 1),
    (Form::GROUND, Tactic::Default, 1),
    (Form::SHIFTED, Tactic::Default, 1),
    (Form::PAIRWISE, Tactic::Default, 1),
    (Form::MINIMAL, Tactic::ModelBased, 1),
];

pub(super) const DEAD_PATH: &[Attempt] = &[(Form::LEANEST, Tactic::Eager, 1)];

pub(super) const EARLY_COROLLARY: &[Attempt] = &[(Form::LEAN, Tactic::Eager, 5)];

/// The attempts that replace [`FIRST`] in a large system, whose full queries are slow.
pub(super) const LARGE: &[Attempt] = &[
    (Form::LEANEST, Tactic::Eager, 10),
    (Form::LEAN, Tactic::Eager, 10),
    (Form::UNCOUNTED, Tactic::Eager, 2),
    (Form::COUNTING, Tactic::Eager, 2),
    (Form::ORDERED, Tactic::Default, 2),
];

pub(super) const COROLLARY: &[Attempt] = &[
    (Form::GROUND, Tactic::Matching, 1),
    (Form::SHIFTED, Tactic::Default, 1),
    (Form::RICH, Tactic::Default, 1),
];

/// Returns attempts with growing limits that add up to at most `timeout`.
pub(super) fn last(timeout: Duration) -> Vec<Attempt> {
    let round = [
        (Form::RICH, Tactic::Default),
        (Form::SEEDED, Tactic::Default),
        (Form::GROUND, Tactic::Enumerative),
        (Form::PAIRWISE, Tactic::Matching),
        (Form::FOCUSED, Tactic::Default),
        (Form::QUANTIFIED, Tactic::Default),
        (Form::PLAIN, Tactic::ModelBased),
        (Form::RICH, Tactic::Matching),
        (Form::RICH, Tactic::Enumerative),
        (Form::QUANTIFIED, Tactic::Matching),
    ];

    let mut attempts = Vec::new();
    let mut remaining = timeout.as_secs();
    for seconds in (0..12).map(|exponent| 3_u64.pow(exponent)) {
        for (form, tactic) in round {
            let Some(rest) = remaining.checked_sub(seconds) else {
                return attempts;
            };
            attempts.push((form, tactic, seconds));
            remaining = rest;
        }
    }
    attempts
}

/// Returns the text of the query that denies `obligation`, and its hypotheses.
pub(super) fn query(
    encoding: &Encoding<'_>,
    obligation: &Obligation,
    form: Form,
) -> (String, Vec<Formula>) {
    let theory = &encoding.system.cx.theory;
    let denial = clauses::skolemize(!obligation.open_conclusion() & obligation.guard);
    let support = theory.support(denial);

    let is_relevant = |own: &&Hypothesis| {
        let is_later = obligation.lemma.is_some() && own.lemma > obligation.lemma;
        let is_omitted =
            (form.is_ordered && is_later) || (form.is_focused && !own.support.is_subset(&support));
        !is_omitted
            || encoding
                .used
                .borrow()
                .contains(&(obligation.lemma, own.clause))
    };
    let hypotheses: Vec<_> = encoding
        .hypotheses(obligation)
        .filter(is_relevant)
        .map(|own| own.clause)
        .collect();
    let passed = obligation
        .passed
        .iter()
        .filter(|check| !form.is_focused || theory.support(**check).is_subset(&support))
        .filter(|check| form.strength != Strength::Nothing || !theory.has_count(**check));

    let prepare = |formula: &Formula| {
        if form.has_shifts {
            clauses::with_shifts(*formula)
        } else {
            *formula
        }
    };

    let mut grounder = Grounder::new(denial, form.grounding == Grounding::Added);
    let mut ground = |formula: &Formula| match form.grounding {
        Grounding::Off => prepare(formula),
        Grounding::Added | Grounding::Alone => prepare(&grounder.apply(*formula)),
    };

    let tracked: Vec<_> = hypotheses.iter().map(&mut ground).collect();
    let mut assertions: Vec<_> = [&denial].into_iter().chain(passed).map(ground).collect();
    assertions.extend(
        theory
            .axioms(&[&assertions[..], &tracked].concat(), form.strength)
            .iter()
            .map(prepare),
    );

    (
        Script {
            assertions: &assertions,
            tracked: &tracked,
            observed: &[],
        }
        .text(),
        hypotheses,
    )
}

/// Returns the hypotheses that the output of `get-unsat-core` lists, or `None` if that output is incomplete.
fn core(output: &str, hypotheses: &[Formula]) -> Option<Vec<Formula>> {
    let names = output
        .trim()
        .strip_prefix('(')?
        .strip_suffix(')')?
        .split_whitespace();
    names
        .map(|name| {
            hypotheses
                .get(name.strip_prefix('h')?.parse::<usize>().ok()?)
                .copied()
        })
        .collect()
}

/// The solvers, with the limits under which they run.
pub(super) struct Portfolio<'p> {
    pub(super) settings: &'p Settings,
    pub(super) solvers: &'p Solvers,
}

impl Portfolio<'_> {
    pub(super) fn solve(&self, script: &str, tactic: Tactic, seconds: u64) -> Answer {
        // A longer run has another seed, or it would first repeat the shorter one.
        let seed = self.settings.seed.wrapping_mul(1_000).wrapping_add(seconds);
        let run = Run {
            tactic,
            seconds,
            memory_mib: self.settings.memory_mib,
            seed,
        };
        self.solvers.solve(script, run, &self.settings.stop)
    }

    /// Solves `scripts` in parallel. An interrupt leaves some without an answer.
    fn solve_all(&self, scripts: &[String], tactic: Tactic, seconds: u64) -> Vec<Option<Answer>> {
        let answers = vec![OnceLock::new(); scripts.len()];
        let cursor = AtomicUsize::new(0);
        let work = || {
            while !self.settings.stop.load(Ordering::Relaxed) {
                let index = cursor.fetch_add(1, Ordering::Relaxed);
                let Some(script) = scripts.get(index) else {
                    break;
                };
                answers[index].get_or_init(|| self.solve(script, tactic, seconds));
            }
        };

        thread::scope(|scope| {
            for _ in 1..self.settings.threads.min(scripts.len()) {
                scope.spawn(work);
            }
            work();
        });
        answers.into_iter().map(OnceLock::into_inner).collect()
    }

    /// Makes `attempts` on each obligation, and returns those that remain open. `proved` receives each of the others,
    /// with the hypotheses that its proof uses.
    pub(super) fn discharge(
        &self,
        encoding: &Encoding<'_>,
        obligations: Vec<Obligation>,
        attempts: &[Attempt],
        proved: &mut dyn FnMut(&Obligation, &[Formula]),
    ) -> Vec<Obligation> {
        let mut open = obligations;
        let mut satisfiable = HashSet::default();
        let mut failed = HashSet::default();
        for &(form, tactic, seconds) in attempts {
            if self.settings.stop.load(Ordering::Relaxed) {
                break;
            }

            let mut scripts = Vec::new();
            let mut tried = Vec::new();
            for obligation in std::mem::take(&mut open) {
                let (script, hypotheses) = query(encoding, &obligation, form);
                if satisfiable.contains(&script)
                    || failed.contains(&(script.clone(), tactic, seconds))
                {
                    open.push(obligation);
                } else {
                    scripts.push(script);
                    tried.push((obligation, hypotheses));
                }
            }

            let answers = self
                .solve_all(&scripts, tactic, seconds)
                .into_iter()
                .zip(&scripts);
            for ((mut obligation, hypotheses), (answer, script)) in tried.into_iter().zip(answers) {
                match answer {
                    Some(Answer::Unsatisfiable(output)) => {
                        proved(
                            &obligation,
                            &core(&output, &hypotheses).unwrap_or(hypotheses),
                        );
                        continue;
                    }
                    Some(Answer::Satisfiable(_))
                        if !form.is_ordered
                            && !matches!(form.strength, Strength::Nothing | Strength::Minimal) =>
                    {
                        satisfiable.insert(script.clone());
                        obligation.is_doubtful = true;
                        obligation.reason =
                            "the solver found a model, but no small counterexample was confirmed"
                                .into();
                    }
                    Some(Answer::Unknown(reason)) if !obligation.is_doubtful => {
                        obligation.reason = reason
                    }
                    Some(Answer::Satisfiable(_) | Answer::Unknown(_)) | None => {}
                }
                failed.insert((script.clone(), tactic, seconds));
                open.push(obligation);
            }
        }
        open
    }
}
