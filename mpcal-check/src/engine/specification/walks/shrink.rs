//! The shrinking of a counterexample, by delta debugging and then by local search on its [script](super::script).
//!
//! Edits seldom turn one scenario into another, so [retries] follow. The shortest result is then improved by a
//! [breadth-first search](breadth_first) if that is affordable, and otherwise by [annealing].

mod annealing;
mod breadth_first;
mod retries;

use fastrand::Rng;
use foldhash::HashMap;
use mpcal_eval::sampling::{ChoicePath, Guide};
use mpcal_values::EvalError;

use super::lasso;
use super::script::{TOLERANCE, edit};
use super::session::{Lane, Session};
use super::walker::{Fault, Finding, Walk, Walker};
use crate::search::limits::ProgressReporter;

/// The least and the largest number of steps for the edits of a walk. In between, they get as many as the search took.
const MIN_BUDGET: u64 = 40_000;
const MAX_BUDGET: u64 = 400_000;

/// The budget of the breadth-first search, and that for other initial states, divided by the square of the walk's length.
const SEARCH_FACTOR: u64 = 120;

/// The limit on those budgets.
const MAX_SEARCH_STEPS: u64 = 40_000;

const WALKS_PER_INITIAL_STATE: usize = 4;

/// The number of fruitless edits for each step of the walk, after which the local search ends.
const EDITS_PER_STEP: usize = 16;

/// The number of fruitless steps that end the annealing of a confirmed length, for each step of the search. They mostly
/// hit the memo tables, so both take a similar time.
const ANNEALING_FACTOR: u64 = 10;

/// The largest number of those steps, divided by the cube of the walk's length, and regardless of that length.
const ANNEALING_LENGTH_FACTOR: u64 = 24;
const MAX_ANNEALING_STEPS: u64 = 1_000_000;

/// The chance that a random step follows a script, if the fault does not need one. That step cannot be memoized.
const EXTRA_STEP_PERCENT: u8 = 25;

/// The distances up to which a step imitates a path: none, other numbers, and other actors.
const TOLERANCES: [u32; 3] = [0, TOLERANCE, 9];

struct Shrinker<'w, 's> {
    session: &'s Session<'s>,
    walker: &'w mut Walker<'s>,
    reporter: &'w ProgressReporter<'s>,
    rng: Rng,
    walk: Walk,
    fault: Fault,
    /// The number of steps that remain.
    budget: u64,
}

/// Returns a finding of the same kind with a walk that is no longer. Both have shared ids.
pub(super) fn shrink<'s>(
    session: &'s Session<'s>,
    finding: Finding,
    search_steps: u64,
) -> Result<Finding, EvalError> {
    // All phases share one walker, so that its memo tables stay warm.
    let lane = &mut Lane::new(session, 0, 1)?;
    lane.rng = lane.rng.fork();
    lane.walker.evaluator().mute(true);

    let edited = shrink_by_edits(lane, finding, search_steps);
    let (mut best, is_confirmed) = retries::retry(lane, edited, search_steps);

    let squared_len = length(&best).unwrap_or(0).saturating_pow(2);
    let budget = MAX_SEARCH_STEPS.min(squared_len.saturating_mul(SEARCH_FACTOR));
    let mut is_shortest = false;
    best = with_shrinker(lane, best, budget, |shrinker| {
        is_shortest = shrinker.search_breadth_first();
    });

    // The search merges states across levels, which hides walks if a step reads the level.
    if is_shortest && session.system.has_deterministic_walks() {
        return Ok(best);
    }
    best = with_shrinker(lane, best, budget, |shrinker| shrinker.try_initial_states());

    // A confirmed length is probably the least, so it is not worth more time than the search.
    let mut budget = annealing_budget(length(&best).unwrap_or(0));
    if is_confirmed {
        budget = budget.min(ANNEALING_FACTOR * search_steps);
    }
    Ok(with_shrinker(lane, best, budget, |shrinker| {
        shrinker.anneal()
    }))
}

/// Returns the number of fruitless steps that end the annealing of a walk of this length.
fn annealing_budget(len: u64) -> u64 {
    len.saturating_pow(3)
        .saturating_mul(ANNEALING_LENGTH_FACTOR)
        .min(MAX_ANNEALING_STEPS)
}

/// Returns the number of steps of a finding, or `None` if it has no walk.
fn length(finding: &Finding) -> Option<u64> {
    finding.walk.as_ref().map(|walk| walk.steps.len() as u64)
}

fn shrink_by_edits(lane: &mut Lane<'_>, finding: Finding, search_steps: u64) -> Finding {
    let budget = search_steps.clamp(MIN_BUDGET, MAX_BUDGET);
    with_shrinker(lane, finding, budget, |shrinker| {
        shrinker.erase_loops();
        shrinker.delete_chunks();
        shrinker.search_locally();
        shrinker.erase_loops();
    })
}

/// Applies `passes` to `finding`, which has shared ids.
fn with_shrinker(
    lane: &mut Lane<'_>,
    finding: Finding,
    budget: u64,
    passes: impl FnOnce(&mut Shrinker<'_, '_>),
) -> Finding {
    let Finding {
        walk: Some(mut walk),
        fault,
    } = finding
    else {
        return finding;
    };

    let walker = &mut lane.walker;
    for state in walk.states_mut() {
        let private = walker.import(state);
        state.copy_from_slice(&private);
    }

    let mut shrinker = Shrinker {
        session: lane.session,
        walker,
        reporter: &lane.reporter,
        rng: lane.rng.fork(),
        walk,
        fault,
        budget,
    };
    passes(&mut shrinker);

    shrinker.walker.export(&mut shrinker.walk);
    Finding::new(shrinker.walk, shrinker.fault)
}

impl Shrinker<'_, '_> {
    fn len(&self) -> usize {
        self.walk.steps.len()
    }

    /// Reports progress if that is due. Returns `false` once the budget or the time is spent.
    fn may_continue(&self) -> bool {
        self.budget > 0 && self.len() > 0 && self.session.poll(self.reporter)
    }

    /// Returns the paths from the step `start` on, including that of a failing step.
    fn script(&self, start: usize) -> Vec<ChoicePath> {
        let mut script: Vec<_> = self.walk.steps[start..]
            .iter()
            .map(|step| step.path.clone())
            .collect();
        if let Fault::Step(_, path) = &self.fault {
            script.push(path.clone());
        }
        script
    }

    /// Deletes the steps between any two visits of a state. Chunks of a fixed size seldom match such a loop.
    fn erase_loops(&mut self) {
        if self.session.deadline.stops(self.session.system) {
            return;
        }

        // The last step stays even if it closes a loop, since it may be the one that violates a property.
        let paths = self.script(0);
        let width = self.session.system.program().width();
        let sources = self
            .walk
            .states()
            .take(paths.len())
            .map(|state| &state[..width]);
        let last_visits: HashMap<&[u32], usize> = sources.zip(0..).collect();

        let mut script = Vec::new();
        let mut at = 0;
        while at < paths.len() {
            let last_visit = last_visits[&self.walk.state(at)[..width]];
            script.push(paths[last_visit].clone());
            at = last_visit + 1;
        }

        if script.len() < paths.len() {
            self.try_script(0, &script, 0);
        }
    }

    fn delete_chunks(&mut self) {
        let mut size = self.len() / 2;
        while size > 0 {
            let mut end = self.len();
            while end > 0 && self.may_continue() {
                let start = end.saturating_sub(size);
                self.try_script(start, &self.script(end), TOLERANCE);
                end = start.min(self.len());
            }
            size /= 2;
        }
    }

    /// Tries random edits. It keeps those that leave the length as it is too, because they enable others.
    fn search_locally(&mut self) {
        let mut failure_count = 0;
        while failure_count < EDITS_PER_STEP * self.len() && self.may_continue() {
            let len = self.len();
            let start = self.rng.usize(..len);
            let mut script = self.script(start);
            edit(&mut script, &mut self.rng);

            let tolerance = TOLERANCES[self.rng.usize(..TOLERANCES.len())];
            self.try_script(start, &script, tolerance);
            failure_count = if self.len() < len {
                0
            } else {
                failure_count + 1
            };
        }
    }

    /// Looks for a shorter walk from other initial states, such as smaller inputs. Edits never change the first state.
    fn try_initial_states(&mut self) {
        let initial = &self.session.initial;
        for _ in 0..WALKS_PER_INITIAL_STATE * (initial.states().len() - 1) {
            if !self.may_continue() {
                break;
            }
            self.walker.collect_garbage(self.walk.states_mut());
            self.budget = self.budget.saturating_sub(self.len() as u64);

            let len = self.len();
            let script = if self.rng.bool() {
                self.script(0)
            } else {
                vec![ChoicePath::default(); len]
            };
            let mut walk = Walk::new(self.walker.import(initial.choose(&mut self.rng)));
            if let Err(fault) = self.imitate(&mut walk, &script, TOLERANCE) {
                self.accept(walk, fault, len);
            }
            if self.len() < len {
                self.delete_chunks();
            }
        }
    }

    /// Imitates `script` after the first `start` steps, and keeps the result if it still has the fault.
    fn try_script(&mut self, start: usize, script: &[ChoicePath], tolerance: u32) {
        self.walker.collect_garbage(self.walk.states_mut());
        let mut walk = self.prefix(start);
        self.budget = self.budget.saturating_sub(script.len() as u64);

        if let Err(fault) = self.imitate(&mut walk, script, tolerance) {
            self.accept(walk, fault, self.len());
        }
    }

    /// Copies the first `len` steps of the walk, and charges the budget for that.
    fn prefix(&mut self, len: usize) -> Walk {
        self.budget = self.budget.saturating_sub(1 + len as u64 / 16);
        Walk {
            first: self.walk.first.clone(),
            steps: self.walk.steps[..len].to_vec(),
        }
    }

    /// Makes `walk` the current one, if it has the same kind of fault and at most `max_len` steps.
    fn accept(&mut self, walk: Walk, fault: Fault, max_len: usize) {
        let is_abandoned = self.session.deadline.is_abandoned(self.session.system);
        if fault.is_like(&self.fault) && walk.steps.len() <= max_len && !is_abandoned {
            self.walk = walk;
            self.fault = fault;
        }
    }

    fn imitate(
        &mut self,
        walk: &mut Walk,
        script: &[ChoicePath],
        tolerance: u32,
    ) -> Result<(), Fault> {
        for path in script {
            let guide = Guide::Imitating(path.choices.clone(), tolerance);
            self.walker.advance(walk, &guide, self.rng.u64(..))?;
        }
        self.conclude(walk)
    }

    /// Checks for the faults that show only at the end of a walk.
    fn conclude(&mut self, walk: &mut Walk) -> Result<(), Fault> {
        if matches!(self.fault, Fault::Check(_)) && self.rng.u8(..100) >= EXTRA_STEP_PERCENT {
            return Ok(());
        }

        // One more step reveals a deadlock, and may complete another violation.
        self.walker
            .advance(walk, &Guide::Uniform, self.rng.u64(..))?;
        if matches!(self.fault, Fault::Liveness(..)) {
            lasso::check(self.walker, walk)?;
        }
        Ok(())
    }
}
