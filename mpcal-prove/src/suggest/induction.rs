//! The choice of lemmas, guided by counterexamples to induction in small instances.
//!
//! This is Houdini with candidates on demand. A counterexample yields the candidates that exclude it. If there are none,
//! no inductive set of candidates excludes its successors either, so these become samples. A candidate must itself be
//! preserved only once an unsatisfiable core needs it.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::Instant;

use mpcal_eval::spec::{Builtin, Spec, Term};
use mpcal_values::Value;

use super::cube::Cube;
use super::expression::{Constants, Expression, State};
use super::separation::separate;
use super::table::{Literal, Table};
use super::{Obstacle, samples};
use crate::engine::explorer::{Explorer, Query, Reply, Target};
use crate::engine::{Engine, Settings, Witness};
use crate::problem::Problem;
use crate::replay::Instance;
use crate::solver::Solvers;
use crate::terms::named;

const MAX_CANDIDATES: usize = 4_000;
/// The range of the bounds on the instances.
const FIRST_BOUND: usize = 2;
const LAST_BOUND: usize = 4;
/// The number of states that are sampled after a counterexample that no candidate excludes.
const EXTRA_SAMPLES: usize = 150;
/// The number of states that are sampled in a counterexample's instance, until there are `MAX_SAMPLES` in all.
const INSTANCE_SAMPLES: usize = 300;
const MAX_SAMPLES: usize = 7_500;
/// The numbers that a walk in such an instance can always choose.
const SAMPLED_NUMBERS: Range<i64> = 0..8;
/// The number of attempts to replace a lemma, and the least number of lemmas that must go with it.
const MAX_REPLACEMENTS: usize = 3;
const MIN_SAVING: usize = 5;

/// The problem and the limits of a search.
#[derive(Clone, Copy)]
pub(super) struct Task<'t> {
    pub(super) problem: &'t Problem,
    pub(super) settings: &'t Settings,
    pub(super) solvers: &'t Solvers,
    pub(super) deadline: Instant,
}

impl Task<'_> {
    pub(super) fn check_limits(&self) -> Result<(), Obstacle> {
        if self.settings.stop.load(Ordering::Relaxed) || Instant::now() >= self.deadline {
            return Err(Obstacle::Stopped);
        }
        Ok(())
    }
}

/// Returns lemmas with which the invariants seem to be inductive.
pub(super) fn strengthen(task: Task<'_>, samples: Table<'_>) -> Result<Vec<Expression>, Obstacle> {
    let terms = vec![OnceCell::new(); MAX_CANDIDATES];
    let mut search = Search {
        task,
        samples,
        explorer: Explorer::new(task.problem, task.settings, task.solvers),
        terms: &terms,
        candidates: BTreeMap::new(),
        known: BTreeSet::new(),
        supports: BTreeMap::new(),
        bounds: BTreeMap::new(),
        undecided: BTreeSet::new(),
        instances: BTreeMap::new(),
        lower_bounds: Vec::new(),
    };

    loop {
        while let Some(target) = search.next_target() {
            task.check_limits()?;
            let sample_count = search.samples.state_count;
            if let Some(witness) = search.advance(target) {
                search.abandon(target, &witness)?;
            }
            if search.samples.state_count > sample_count {
                search.drop_refuted();
            }
        }
        if search.bounds.is_empty() {
            search.replace_costly_lemmas();
        }
        search.minimize();
        if !search.raise_bounds() {
            break;
        }
    }

    let cubes = search
        .needed()
        .into_iter()
        .filter_map(|lemma| search.candidates.get(&lemma));
    Ok(cubes
        .map(|cube| cube.lemma(search.samples.vocabulary))
        .collect())
}

struct Search<'s> {
    task: Task<'s>,
    samples: Table<'s>,
    explorer: Explorer<'s>,
    /// The storage for the terms of the candidates, which the encodings borrow.
    terms: &'s [OnceCell<Term>],
    /// The candidates that are not refuted, by their index among the explorer's lemmas.
    candidates: BTreeMap<usize, Cube>,
    /// All candidates so far.
    known: BTreeSet<Cube>,
    /// The lemmas from which each finished target follows, within its bound.
    supports: BTreeMap<Target, BTreeSet<usize>>,
    /// The bounds that exceed the first one.
    bounds: BTreeMap<Target, usize>,
    /// The targets that are left to the final proof, because bounded queries say no more about them.
    undecided: BTreeSet<Target>,
    /// The constant definitions of each instance that needs no more samples.
    instances: BTreeMap<Vec<Value>, Constants>,
    /// The candidates that are kept although no core has them.
    lower_bounds: Vec<usize>,
}

impl Search<'_> {
    fn invariants(&self) -> Range<usize> {
        0..self.task.problem.spec.invariants.len()
    }

    /// Returns the user's targets, followed by the lemmas on which they rest, in breadth-first order.
    fn targets(&self) -> Vec<Target> {
        self.targets_without(None)
    }

    fn targets_without(&self, omitted: Option<usize>) -> Vec<Target> {
        let checks = self.task.problem.has_checks_to_prove().then_some(None);
        let kept = self
            .lower_bounds
            .iter()
            .filter(|lemma| self.candidates.contains_key(lemma));
        let mut targets: Vec<_> = checks
            .into_iter()
            .chain(self.invariants().chain(kept.copied()).map(Some))
            .collect();

        let mut cursor = 0;
        while let Some(target) = targets.get(cursor) {
            for lemma in self.supports.get(target).into_iter().flatten() {
                if omitted != Some(*lemma) && !targets.contains(&Some(*lemma)) {
                    targets.push(Some(*lemma));
                }
            }
            cursor += 1;
        }
        targets
    }

    fn needed(&self) -> BTreeSet<usize> {
        self.targets().into_iter().flatten().collect()
    }

    fn available(&self) -> BTreeSet<usize> {
        self.invariants()
            .chain(self.candidates.keys().copied())
            .collect()
    }

    fn next_target(&self) -> Option<Target> {
        self.targets()
            .into_iter()
            .find(|target| !self.supports.contains_key(target))
    }

    fn query(&self, target: Target) -> Query {
        let bound = self.bounds.get(&target).copied().unwrap_or(FIRST_BOUND);
        Query {
            target,
            bound,
            is_initial: false,
        }
    }

    /// Finishes `target` or adds candidates for it. Returns a counterexample if no candidate excludes it.
    fn advance(&mut self, target: Target) -> Option<Witness> {
        let query = self.query(target);
        let core = match self.explorer.ask(query, &self.available()) {
            Reply::Holds(core) => core,
            Reply::Fails(witness, relevant) => {
                return self
                    .exclude(&witness, &relevant)
                    .is_none()
                    .then_some(witness);
            }
            Reply::Unknown => {
                self.undecided.insert(target);
                self.supports.insert(target, self.needed());
                return None;
            }
        };

        let initially = Query {
            is_initial: true,
            ..query
        };
        if let Reply::Fails(witness, _) = self.explorer.ask(initially, &BTreeSet::new()) {
            return Some(witness);
        }

        let support = self.shrink(query, core);
        self.supports.insert(target, support);
        None
    }

    /// Returns a core with a minimal set of lemmas that no other target needs yet.
    fn shrink(&mut self, query: Query, mut core: BTreeSet<usize>) -> BTreeSet<usize> {
        let needed = self.needed();

        // Long lemmas go first, because they are the most likely to be false.
        let mut untested = Vec::from_iter(&core - &needed);
        untested.sort_by_cached_key(|lemma| {
            self.candidates[lemma].lemma(self.samples.vocabulary).size()
        });

        // A solver's core can be far from minimal, so each success doubles the number of lemmas that are left out.
        let mut count = 1;
        while !untested.is_empty() && self.task.check_limits().is_ok() {
            let omitted = &untested[untested.len().saturating_sub(count)..];
            let mut others = &core | &needed;
            others.retain(|lemma| !omitted.contains(lemma));

            if let Reply::Holds(smaller) = self.explorer.ask(query, &others) {
                core = smaller;
                untested.retain(|lemma| core.contains(lemma));
                count *= 2;
            } else if omitted.len() == 1 {
                untested.pop();
            } else {
                count = 1;
            }
        }
        core
    }

    fn instance(&self, witness: &Witness) -> Option<(Instance, Constants)> {
        // The numbers of a witness stand for `Nat`. With too few of them, accidents of their order look like laws.
        let mut widened = witness.clone();
        widened
            .state
            .get_or_insert_default()
            .extend(SAMPLED_NUMBERS.map(Value::Int));

        let instance = Instance::of_witness(self.task.problem, &widened)?;
        let ids = self.samples.vocabulary.constants.keys().copied().collect();
        let constants = samples::constants(&instance.spec, &ids);
        Some((instance, constants))
    }

    /// Returns states of `spec` from new random walks, or `None` if one violates an invariant.
    fn walk(&self, spec: &Spec, constants: &Constants, count: usize) -> Option<Vec<State>> {
        let seed = self
            .task
            .settings
            .seed
            .wrapping_add(self.samples.state_count as u64);
        samples::walk(spec, constants, count, seed, self.task.deadline)
    }

    /// Returns the constant definitions for `witness`. Its instance is sampled, or else the cheapest candidates would
    /// only say that it is not the configured one.
    fn visit_instance(&mut self, witness: &Witness) -> Option<Constants> {
        if let Some(constants) = self.instances.get(&witness.constants) {
            return Some(constants.clone());
        }

        let (instance, constants) = self.instance(witness)?;
        let states = (self.samples.state_count < MAX_SAMPLES)
            .then(|| self.walk(&instance.spec, &constants, INSTANCE_SAMPLES))
            .flatten()
            .unwrap_or_default();
        states.iter().for_each(|state| self.samples.add(state));
        if states.len() < INSTANCE_SAMPLES {
            self.instances
                .insert(witness.constants.clone(), constants.clone());
        }
        Some(constants)
    }

    /// Adds candidates that exclude `witness`. Returns `None` if there are none.
    fn exclude(&mut self, witness: &Witness, relevant: &BTreeSet<usize>) -> Option<()> {
        let constants = self.visit_instance(witness)?;
        let state = State {
            constants,
            variables: witness.state.clone()?,
        };
        let cubes = separate(&self.samples, &state, relevant, &self.known);
        if cubes.is_empty() {
            return None;
        }
        cubes.into_iter().try_for_each(|cube| self.add(cube))
    }

    /// Drops `target`, and samples the states after `witness`.
    fn abandon(&mut self, target: Target, witness: &Witness) -> Result<(), Obstacle> {
        let (mut instance, constants) = self.instance(witness).ok_or(Obstacle::NoSamples)?;

        // The solver's constants often differ from the configured ones in a way that the assumptions should forbid.
        let mut states = self
            .walk(&instance.spec, &constants, EXTRA_SAMPLES)
            .ok_or_else(|| Obstacle::violation(&instance))?;
        target
            .and_then(|lemma| self.candidates.remove(&lemma))
            .ok_or(Obstacle::Inexpressible)?;
        if let Some(state) = &witness.state {
            samples::start_at(&mut instance.spec, state);
            states.extend(
                self.walk(&instance.spec, &constants, EXTRA_SAMPLES)
                    .unwrap_or_default(),
            );
        }

        states.iter().for_each(|state| self.samples.add(state));
        self.reopen();
        Ok(())
    }

    /// Drops the candidates that fail in a sample.
    fn drop_refuted(&mut self) {
        self.candidates
            .retain(|_, cube| cube.witness(&self.samples).is_none());
        self.reopen();
    }

    /// Reopens the targets that rest on a dropped candidate.
    fn reopen(&mut self) {
        let available = self.available();
        self.supports
            .retain(|_, support| support.is_subset(&available));
    }

    fn add(&mut self, cube: Cube) -> Option<()> {
        let slot = self.terms.get(self.known.len())?;
        let lemma = cube.lemma(self.samples.vocabulary);

        self.candidates
            .insert(self.explorer.lemmas.len(), cube.clone());
        self.explorer.lemmas.push(slot.get_or_init(|| lemma.term()));
        self.known.insert(cube);
        Some(())
    }

    /// Adds the lower bounds of counters. A bounded encoding can infer one that the exact encoding lacks.
    fn add_lower_bounds(&mut self) {
        for (index, atom) in self.samples.vocabulary.atoms.iter().enumerate() {
            let Some([_, Expression::Literal(Value::Int(0))]) =
                atom.formula.operands_of(Builtin::Less)
            else {
                continue;
            };

            let literal = Literal {
                atom: index,
                truth: true,
                arguments: atom.holes.clone(),
            };
            let cube = Cube {
                literals: vec![literal],
                distinct: Vec::new(),
            }
            .canonical();
            if !self.known.contains(&cube) && cube.witness(&self.samples).is_none() {
                self.lower_bounds.push(self.explorer.lemmas.len());
                self.add(cube);
            }
        }
    }

    /// Tries to do without each needed candidate.
    fn minimize(&mut self) {
        for lemma in self.needed().split_off(&self.invariants().end) {
            let mut others = self.needed();
            others.remove(&lemma);

            while self.task.check_limits().is_ok() {
                let is_user = |target: &Target| self.supports[target].contains(&lemma);
                let user = self.targets().into_iter().find(is_user);
                let Some(user) = user.filter(|target| !self.undecided.contains(target)) else {
                    break;
                };
                let Reply::Holds(core) = self.explorer.ask(self.query(user), &others) else {
                    break;
                };
                self.supports.insert(user, core);
            }
        }
    }

    /// Looks for alternatives to the lemmas that alone need many others, because they say more than is necessary.
    fn replace_costly_lemmas(&mut self) {
        let mut tried = BTreeSet::from_iter(self.invariants());
        for _ in 0..MAX_REPLACEMENTS {
            let count = self.targets().len();
            let untried = (&self.needed() - &tried).into_iter();
            let remainders = untried.map(|lemma| (lemma, self.targets_without(Some(lemma))));
            let worthwhile = remainders.filter(|(_, rest)| rest.len() + MIN_SAVING <= count);
            let Some((lemma, rest)) = worthwhile.min_by_key(|(_, rest)| rest.len()) else {
                return;
            };
            tried.insert(lemma);

            let candidates = self.candidates.clone();
            let supports = self.supports.clone();
            let needed = self.needed();
            let is_kept = |lemma: &usize| {
                rest.contains(&Some(*lemma)) || !(needed.contains(lemma) || tried.contains(lemma))
            };
            self.candidates.retain(|lemma, _| is_kept(lemma));
            self.reopen();

            if !self.finishes_below(count) {
                self.supports = supports;
            }
            self.candidates.extend(candidates);
        }
    }

    /// Returns `true` if a few more queries finish all targets, and these are fewer than `count`.
    fn finishes_below(&mut self, count: usize) -> bool {
        for _ in 0..count {
            let Some(target) = self.next_target() else {
                return true;
            };
            let has_failed = self.task.check_limits().is_err()
                || self.advance(target).is_some()
                || self.undecided.contains(&target);
            if has_failed || self.targets().len() >= count {
                break;
            }
        }
        false
    }

    /// Reopens the targets that resist a proof for all sizes, with a larger bound. Returns `false` if there are none.
    fn raise_bounds(&mut self) -> bool {
        let needed = Vec::from_iter(self.needed());
        let mut problem = self.task.problem.clone();
        problem.spec.invariants = needed
            .iter()
            .map(|lemma| named("", self.explorer.lemmas[*lemma].clone()))
            .collect();
        let Ok(mut engine) = Engine::new(&problem, self.task.settings, self.task.solvers) else {
            return false;
        };

        let original = |target: &Target| target.map(|index| needed[index]);
        let is_final = |target: Target| {
            self.undecided.contains(&target) || self.query(target).bound == LAST_BOUND
        };
        let all = (0..needed.len()).map(Some).chain([None]);
        let skipped = all.filter(|target| is_final(original(target))).collect();

        // A larger bound refutes a false lemma far sooner than the attempts to prove it give up.
        let is_doubtful = |target| self.query(original(&target)).bound == FIRST_BOUND;
        let resisting = engine.resisting_targets(&skipped, &is_doubtful, self.task.deadline);

        for target in resisting.iter().map(original) {
            self.bounds.insert(target, self.query(target).bound + 1);
            self.supports.remove(&target);
        }
        if self.lower_bounds.is_empty() && self.bounds.values().any(|bound| *bound == LAST_BOUND) {
            self.add_lower_bounds();
        }
        !resisting.is_empty()
    }
}
