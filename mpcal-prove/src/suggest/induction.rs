//! The choice of lemmas, guided by counterexamples to induction in small instances.
//!
//! This is Houdini with candidates on demand. A counterexample yields the candidates that exclude it. If there are none,
//! no inductive set of candidates excludes its successors either, so these become samples. A candidate must itself be
//! preserved only once an unsatisfiable core needs it.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Instant;

use mpcal_eval::spec::{Spec, Term};

use super::cube::Cube;
use super::expression::{Constants, Expression, State};
use super::separation::separate;
use super::table::Table;
use super::{samples, Obstacle};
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
    };

    loop {
        while let Some(target) = search.next_target() {
            task.check_limits()?;
            if let Some(witness) = search.advance(target) {
                search.abandon(target, &witness)?;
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
}

impl Search<'_> {
    fn invariants(&self) -> std::ops::Range<usize> {
        0..self.task.problem.spec.invariants.len()
    }

    /// Returns the user's targets, followed by the lemmas on which they rest, in breadth-first order.
    fn targets(&self) -> Vec<Target> {
        self.targets_without(None)
    }

    fn targets_without(&self, omitted: Option<usize>) -> Vec<Target> {
        let checks = self.task.problem.has_checks_to_prove().then_some(None);
        let mut targets: Vec<_> = checks
            .into_iter()
            .chain(self.invariants().map(Some))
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
                    .then_some(witness)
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
        for lemma in (&core - &needed).iter().rev() {
            let mut others = &core | &needed;
            if others.remove(lemma) && self.task.check_limits().is_ok() {
                if let Reply::Holds(smaller) = self.explorer.ask(query, &others) {
                    core = smaller;
                }
            }
        }
        core
    }

    fn instance(&self, witness: &Witness) -> Option<(Instance, Constants)> {
        let instance = Instance::of_witness(self.task.problem, witness)?;
        let ids = self.samples.vocabulary.constants.keys().copied().collect();
        let constants = samples::constants(&instance.spec, &ids);
        Some((instance, constants))
    }

    /// Adds candidates that exclude `witness`. Returns `None` if there are none.
    fn exclude(&mut self, witness: &Witness, relevant: &BTreeSet<usize>) -> Option<()> {
        let (_, constants) = self.instance(witness)?;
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

    /// Drops `target`, and the other candidates that fail in the states after `witness`.
    fn abandon(&mut self, target: Target, witness: &Witness) -> Result<(), Obstacle> {
        let (mut instance, constants) = self.instance(witness).ok_or(Obstacle::NoSamples)?;
        let walk = |spec: &Spec| {
            samples::walk(
                spec,
                &constants,
                EXTRA_SAMPLES,
                self.task.settings.seed,
                self.task.deadline,
            )
        };

        // The solver's constants often differ from the configured ones in a way that the assumptions should forbid.
        let mut states = walk(&instance.spec).ok_or_else(|| Obstacle::violation(&instance))?;
        target
            .and_then(|lemma| self.candidates.remove(&lemma))
            .ok_or(Obstacle::Inexpressible)?;
        if let Some(state) = &witness.state {
            samples::start_at(&mut instance.spec, state);
            states.extend(walk(&instance.spec).unwrap_or_default());
        }

        states.iter().for_each(|state| self.samples.add(state));
        self.candidates
            .retain(|_, cube| cube.witness(&self.samples).is_none());
        self.reopen();
        Ok(())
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
        let resisting =
            engine.resisting_targets(&all.filter(|target| is_final(original(target))).collect());

        for target in resisting.iter().map(original) {
            self.bounds.insert(target, self.query(target).bound + 1);
            self.supports.remove(&target);
        }
        !resisting.is_empty()
    }
}
