//! The search for small counterexamples, in bounded encodings of growing size.

use std::sync::Arc;

use mpcal_eval::spec::Location;

use super::obligations::{Encoding, Obligation};
use super::observation::{Assignment, Observer};
use super::{Engine, Goal, Open, Witness};
use crate::smt::cardinality::Strength;
use crate::smt::print::Script;
use crate::smt::{Formula, Sort, term_count};
use crate::solver::{Answer, Tactic};

/// The bounds of the encodings.
pub(super) const BOUNDS: [usize; 6] = [1, 2, 3, 4, 5, 7];
/// The largest number of searches for obligations with a model, and for those without one.
const MAX_DOUBTFUL: usize = 12;
const MAX_OTHER: usize = 5;
/// The number of new terms after which a search tries no larger bound.
const MAX_GROWTH: usize = 400_000;
/// The number of terms that are encoded in about a second.
const TERMS_PER_SECOND: usize = 100_000;
/// The size of a query that a solver cannot answer in time.
const MAX_QUERY_BYTES: usize = 8 << 20;
/// The time limit of one query.
const SECONDS: u64 = 4;

/// The steps and goals that have been searched.
#[derive(Default)]
pub(super) struct Searches {
    known: Vec<(Arc<str>, Option<Location>, Option<Goal>)>,
    doubtful_count: usize,
    other_count: usize,
}

/// The result of a search at one bound.
pub(super) enum Finding {
    /// A candidate, with the index of the obligation that it violates.
    Candidate(usize, Witness),
    Nothing,
    /// The solver has reached a limit, so a larger bound is hopeless.
    TooLarge,
}

impl<'p> Engine<'p> {
    fn bounded(&mut self, bound: usize) -> Option<&mut Encoding<'p>> {
        self.bounded
            .entry(bound)
            .or_insert_with(|| Encoding::new(self.problem, Some(bound)).ok())
            .as_mut()
    }

    /// Returns the first of `obligations` for which `confirm` accepts a witness.
    pub(super) fn refute(
        &mut self,
        obligations: &[Obligation],
        searches: &mut Searches,
        confirm: &mut dyn FnMut(&Open, &Witness) -> bool,
    ) -> Option<Open> {
        obligations.iter().find_map(|obligation| {
            // One search covers all checks of a step.
            let open = obligation.open();
            let is_claim = !matches!(open.goal, Goal::NoFailure(_));
            let branch = is_claim.then_some(open.step_location);
            let key = (
                Arc::clone(&obligation.step),
                branch,
                is_claim.then_some(open.goal),
            );
            let (count, limit) = if obligation.is_doubtful {
                (&mut searches.doubtful_count, MAX_DOUBTFUL)
            } else {
                (&mut searches.other_count, MAX_OTHER)
            };
            if *count >= limit || self.is_stopped() || searches.known.contains(&key) {
                return None;
            }

            *count += 1;
            searches.known.push(key);
            self.search(obligation, branch, confirm)
        })
    }

    fn search(
        &mut self,
        target: &Obligation,
        branch: Option<Location>,
        confirm: &mut dyn FnMut(&Open, &Witness) -> bool,
    ) -> Option<Open> {
        let keeps_checks = self.settings.assumes_no_failures;
        let goal = target.open().goal;
        let property = self.problem.properties().into_iter().find(|property| {
            property.is_initial == target.is_initial
                && goal == Goal::Property(Arc::clone(property.name))
        });

        for bound in BOUNDS {
            // A bounded encoding costs about as much as the exact one for each of its slots.
            let seconds = (self.size * bound / TERMS_PER_SECOND) as u64;
            if self.is_large && seconds > self.settings.timeout.as_secs() {
                break;
            }

            let start = term_count();
            let encoding = self.bounded(bound)?;

            // The paths of a bounded encoding can differ from the exact ones.
            let mut paths = encoding.system.next.paths.iter();
            let branch = branch.filter(|location| {
                !target.is_initial && paths.any(|(path, _)| path.location == *location)
            });
            let selects = |step: &str, location| {
                *step == *target.step && branch.is_none_or(|wanted| wanted == location)
            };
            let whole = match property {
                Some(property) => encoding.for_property(property, &selects),
                None => encoding.for_goal(target.is_initial, target.lemma, &selects),
            }
            .ok()?;

            let mut parts: Vec<_> = whole.iter().flat_map(Obligation::split).collect();
            parts
                .iter_mut()
                .for_each(|part| part.passed.retain(|_| keeps_checks));

            // Small numbers make a counterexample readable, and keep intervals within their slots.
            for is_tight in [true, false] {
                match self.find(self.bounded[&bound].as_ref()?, &parts, is_tight) {
                    Finding::Candidate(index, witness)
                        if confirm(&parts[index].open(), &witness) =>
                    {
                        return Some(parts[index].open());
                    }
                    Finding::Candidate(..) | Finding::Nothing => {}
                    Finding::TooLarge => return None,
                }
            }
            if term_count() - start > MAX_GROWTH || self.is_stopped() {
                break;
            }
        }
        None
    }

    /// Looks for a violation of one of `obligations`, which belong to the bounded `encoding` and share their
    /// hypotheses. If `is_tight` is `true`, all integers are small.
    pub(super) fn find(
        &self,
        encoding: &Encoding<'_>,
        obligations: &[Obligation],
        is_tight: bool,
    ) -> Finding {
        let (Some(bound), Some(first)) = (encoding.system.cx.bound, obligations.first()) else {
            return Finding::Nothing;
        };
        let system = &encoding.system;

        let mut observer = Observer::default();
        let constants: Vec<_> = system
            .constants()
            .iter()
            .map(|constant| observer.layout(&system.cx, constant))
            .collect();
        let constant_term_count = observer.terms.len();
        let variables = system.state.iter().filter(|_| !first.is_initial);
        let state: Vec<_> = variables
            .map(|variable| observer.layout(&system.cx, variable))
            .collect();

        let mut assertions: Vec<_> = encoding
            .hypotheses(first)
            .map(|hypothesis| hypothesis.clause)
            .collect();
        assertions.extend(
            observer.fits.iter().chain(
                system
                    .cx
                    .constant_fits
                    .borrow()
                    .iter()
                    .filter(|_| is_tight || bound > 3),
            ),
        );
        for (index, term) in observer.terms.iter().enumerate() {
            if is_tight && term.sort() == Sort::Int && term.symbol().is_some() {
                let limit = if index < constant_term_count {
                    bound
                } else {
                    bound + 1
                };
                assertions.push(term.between(
                    Formula::int(if bound == 1 { 0 } else { -1 }),
                    Formula::count(limit),
                ));
            }
        }

        let selectors: Vec<_> = obligations
            .iter()
            .map(|_| Formula::fresh(Sort::Bool))
            .collect();
        assertions.push(Formula::any(selectors.iter().copied()));
        assertions.extend(
            selectors
                .iter()
                .zip(obligations)
                .map(|(selector, obligation)| selector.implies(!obligation.key())),
        );
        let selectors: Vec<_> = selectors
            .into_iter()
            .map(|selector| observer.observe(selector))
            .collect();

        assertions.extend(system.cx.theory.axioms(
            &[&assertions[..], &observer.terms].concat(),
            Strength::Basic,
        ));
        observer.observe_literals(&assertions);
        let script = Script {
            assertions: &assertions,
            tracked: &[],
            observed: &observer.terms,
        };
        let text = script.text();
        if text.len() > MAX_QUERY_BYTES {
            return Finding::TooLarge;
        }

        let output = match self.portfolio.solve(&text, Tactic::Default, SECONDS) {
            Answer::Satisfiable(output) => output,
            Answer::Unsatisfiable(_) => return Finding::Nothing,
            Answer::Unknown(_) => return Finding::TooLarge,
        };

        let decode = || {
            let mut assignment = Assignment::parse(&observer, &output)?;
            let index = selectors
                .iter()
                .position(|selector| assignment.holds(*selector))?;

            let definitions = &self.problem.spec.definitions;
            let stems = self.problem.constants.iter().map(|constant| {
                definitions[constant.definition.0 as usize]
                    .name
                    .to_lowercase()
            });
            let constants = constants
                .iter()
                .zip(stems)
                .map(|(layout, stem)| assignment.value(layout, &stem))
                .collect::<Option<_>>()?;
            let state = state
                .iter()
                .map(|layout| assignment.value(layout, "other"))
                .collect::<Option<_>>()?;
            Some(Finding::Candidate(
                index,
                Witness {
                    constants,
                    state: (!first.is_initial).then_some(state),
                },
            ))
        };
        decode().unwrap_or(Finding::Nothing)
    }
}
