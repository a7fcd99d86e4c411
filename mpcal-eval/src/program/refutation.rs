//! The search for evidence that a declared `SYMMETRY` is false.
//!
//! The static analysis only fails to establish a symmetry, as it does for `x = a \/ x = b`. The evidence is a reachable
//! state and a permutation of it that differ in a predicate, or in their successors.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use foldhash::HashSet;

use super::reducing::ADVISORY_BUDGET;
use super::{Evaluator, Program, ProgramSource};
use crate::reduction::{FindingKind, ReductionOptions};
use crate::spec::Location;

/// The largest number of states that are tested, and of permutations for each.
const MAX_STATES: usize = 1_000;
const MAX_PERMUTATIONS: usize = 6;

/// The work after which the search ends even if it has tested fewer states.
const MAX_WORK: u64 = 2_000_000;

/// The features of a state that a true symmetry preserves. `None` stands for an error.
#[derive(PartialEq)]
struct Observation {
    predicates: Vec<Option<bool>>,
    /// The digest of each successor, with the values of the actions that are checked on its step.
    steps: Option<BTreeSet<(u128, Vec<Option<bool>>)>>,
}

#[doc(hidden)]
impl Program {
    /// Returns `true` if the static analysis establishes the declared `SYMMETRY`, or `None` if it cannot run. This needs a
    /// large stack.
    #[must_use]
    pub fn establishes_declared_symmetry(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
    ) -> Option<bool> {
        if self.permutations.len() == 1 || self.reduction.get().is_some() {
            return Some(true);
        }
        let options = ReductionOptions {
            is_advisory: true,
            ..ReductionOptions::default()
        };
        let (_, findings) = self.plan(source, options).ok()?;
        Some(
            findings
                .iter()
                .all(|finding| finding.kind != FindingKind::Declared),
        )
    }

    /// Returns a description of the evidence that the declared `SYMMETRY` is false, with the first expression that keeps
    /// the analysis from establishing it. This sets probes, and needs a large stack.
    #[must_use]
    pub fn refute_declared_symmetry(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
    ) -> Option<(String, Option<Location>)> {
        if self.permutations.len() == 1 || self.reduction.get().is_some() {
            return None;
        }
        let options = ReductionOptions {
            is_advisory: true,
            ..ReductionOptions::default()
        };
        let (_, findings) = self.plan(source, options).ok()?;
        let suspect = findings
            .iter()
            .find(|finding| finding.kind == FindingKind::Declared)?;

        let mut evaluator = Evaluator::bounded(self.clone(), MAX_WORK);
        let mut frontier =
            VecDeque::from(self.first_states(source, MAX_STATES / 4, ADVISORY_BUDGET));
        let mut visited: HashSet<_> = frontier.iter().cloned().collect();
        let mut random = fastrand::Rng::with_seed(0);

        for turn in 0..MAX_STATES {
            // Taking states from both ends covers shallow and deep ones.
            let state = if turn % 2 == 0 {
                frontier.pop_front()?
            } else {
                frontier.pop_back()?
            };
            let original = self.observe(&mut evaluator, source, &state);
            let mut successors = self.allowed_successors(&mut evaluator, &state);
            successors.retain(|successor| visited.insert(successor.clone()));
            random.shuffle(&mut successors);
            frontier.extend(successors);

            let count = self.permutations.len();
            for at in 1..count.min(MAX_PERMUTATIONS + 1) {
                let permutation = if count <= MAX_PERMUTATIONS {
                    at
                } else {
                    random.usize(1..count)
                };
                evaluator.load(&state);
                let image = evaluator.permuted(permutation).ok()?;
                let permuted = self.observe(&mut evaluator, source, &image);
                if let Some(difference) = self.difference(&original, &permuted) {
                    let renaming = self
                        .permutations
                        .describe(&self.prototype.store, permutation);
                    return Some((
                        format!("renaming {renaming} in a reachable state changes {difference}"),
                        suspect.location,
                    ));
                }
            }
        }
        None
    }

    fn observe(
        &self,
        evaluator: &mut Evaluator,
        source: ProgramSource<'_>,
        state: &[u32],
    ) -> Observation {
        let checks = &self.checks;
        evaluator.load(state);
        let predicates = checks.invariants.iter().chain(&checks.constraints);
        let predicates = predicates
            .map(|check| evaluator.holds(check.predicate).ok())
            .collect();

        let computed = source.expand(evaluator);
        let steps = (0..evaluator.successors().len()).map(|at| {
            evaluator.select(at);
            let actions = checks.steps.iter().chain(&checks.action_constraints);
            let values = actions
                .map(|check| evaluator.holds(check.predicate).ok())
                .collect();
            Some((evaluator.digest(Some(at)).ok()?, values))
        });
        Observation {
            predicates,
            steps: computed.ok().and_then(|()| steps.collect()),
        }
    }

    /// Returns the computed successors of `state` that satisfy the constraints.
    pub(super) fn allowed_successors(
        &self,
        evaluator: &mut Evaluator,
        state: &[u32],
    ) -> Vec<Vec<u32>> {
        let checks = &self.checks;
        let mut allowed = Vec::new();
        for at in 0..evaluator.successors().len() {
            evaluator.select(at);
            if checks
                .constraints
                .iter()
                .all(|check| evaluator.holds_next(check.predicate) == Ok(true))
                && checks
                    .action_constraints
                    .iter()
                    .all(|check| evaluator.holds(check.predicate) == Ok(true))
            {
                let mut successor = state.to_vec();
                evaluator
                    .changes(at)
                    .iter()
                    .for_each(|[component, id]| successor[*component as usize] = *id);
                allowed.push(successor);
            }
        }
        allowed
    }

    /// Names the feature in which two observations differ. An error is no evidence, because a limit can cause one.
    fn difference(&self, one: &Observation, other: &Observation) -> Option<String> {
        let checks = self
            .checks
            .invariants
            .iter()
            .chain(&self.checks.constraints);
        for (check, (one, other)) in checks.zip(one.predicates.iter().zip(&other.predicates)) {
            if (*one)? != (*other)? {
                return Some(format!("the value of {}", check.name));
            }
        }
        (one.steps.as_ref()? != other.steps.as_ref()?).then(|| "its steps".to_owned())
    }
}
