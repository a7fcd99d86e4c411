//! The liveness check of one walk.
//!
//! A walk contains infinite behaviours: it may stutter forever in any state, or loop between two visits of a state. On such
//! a *lasso*, a temporal formula can be evaluated directly. A fair lasso that falsifies a property is a real
//! counterexample, whatever the rest of the state space is.

use std::iter::once;

use foldhash::HashMap;
use mpcal_eval::Temporal;

use super::walker::{Fault, Walk, Walker};
use crate::engine::specification::worker::SpecificationWorker;
use crate::model::system::{Failure, Worker};

/// The number of states at which lassos end before they are spaced out, which keeps a long walk's cost nearly linear.
const DENSE_ENDS: usize = 128;

/// The fairness conditions of processes that are enabled in a state, and those that cover the walk's step from it.
#[derive(Default)]
struct Conditions {
    enabled: Vec<u16>,
    taken: Vec<u16>,
}

/// A failure, with the length of the walk that shows it.
type Evaluated<T> = Result<T, (Failure, usize)>;

struct LassoChecker<'w, 's> {
    walker: &'w mut Walker<'s>,
    walk: &'w Walk,
    /// The positions of the first and the last state of the cycle. They are equal if the behaviour stutters.
    start: usize,
    end: usize,
    /// For each predicate and position, its value on a stuttering step and on the walk's step.
    values: Vec<Vec<[Option<bool>; 2]>>,
    conditions: HashMap<usize, Conditions>,
    /// For each `[]F` by its address, the position from which it holds on the current lasso.
    thresholds: HashMap<*const Temporal, usize>,
}

/// Fails if `walk`, which starts in an initial state, contains a violation of a liveness property, and then cuts it short.
pub(super) fn check(walker: &mut Walker<'_>, walk: &mut Walk) -> Result<(), Fault> {
    let program = walker.system.program();
    if program.checks().liveness.is_empty() {
        return Ok(());
    }
    walk.remove_stuttering(program.width());

    let was_muted = walker.evaluator().is_muted();
    walker.evaluator().mute(true);
    let mut checker = LassoChecker {
        walker,
        walk,
        start: 0,
        end: 0,
        values: Vec::new(),
        conditions: HashMap::default(),
        thresholds: HashMap::default(),
    };
    let found = program.preserving_registers(|| checker.search());
    walker.evaluator().mute(was_muted);

    let (fault, step_count) = match found {
        Ok(None) => return Ok(()),
        Ok(Some(violation)) => violation,
        Err((failure, step_count)) => (Fault::Check(failure), step_count),
    };
    walk.steps.truncate(step_count);
    Err(fault)
}

impl LassoChecker<'_, '_> {
    /// Returns the violation with the shortest lasso, and its number of steps.
    fn search(&mut self) -> Evaluated<Option<(Fault, usize)>> {
        let program = self.walker.system.program();
        let mut visits = HashMap::default();
        let mut next_end = 0;

        for (at, state) in self.walk.states().enumerate() {
            let [first, latest] = visits.entry(&state[..program.width()]).or_insert([at; 2]);
            let previous = std::mem::replace(latest, at);
            if at < next_end && at < self.walk.steps.len() {
                continue;
            }
            next_end = at + 1 + at / DENSE_ENDS;

            // The shortest cycle avoids the most states, and the longest is the most likely to be fair.
            let cycles = [
                (previous < at).then_some(previous),
                (*first < previous).then_some(*first),
            ];
            for back_to in once(None).chain(cycles.into_iter().filter(Option::is_some)) {
                self.start = back_to.unwrap_or(at);
                self.end = at - usize::from(back_to.is_some());
                self.thresholds.clear();

                for (name, formula) in &program.checks().liveness {
                    if self.holds(formula, 0)? {
                        continue;
                    }
                    if self.is_fair()? {
                        return Ok(Some((Fault::Liveness(name.clone(), back_to), at)));
                    }
                    break;
                }
            }
        }
        Ok(None)
    }

    fn holds(&mut self, formula: &Temporal, at: usize) -> Evaluated<bool> {
        match formula {
            Temporal::Predicate(predicate) => self.value(*predicate, at),
            Temporal::Not(inner) => Ok(!self.holds(inner, at)?),
            Temporal::All(parts) => {
                for part in parts {
                    if !self.holds(part, at)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            // Every state of the cycle comes after every other.
            Temporal::Always(inner) => Ok(self.threshold(inner)? <= at.min(self.start)),
        }
    }

    /// Returns the position after the last one at which `formula` is false.
    fn threshold(&mut self, formula: &Temporal) -> Evaluated<usize> {
        let address = std::ptr::from_ref(formula);
        if let Some(known) = self.thresholds.get(&address) {
            return Ok(*known);
        }

        let mut threshold = self.end + 1;
        match formula {
            // `[]<>F` depends only on the cycle.
            Temporal::Not(inner) if matches!(**inner, Temporal::Always(_)) => {
                if self.holds(formula, self.start)? {
                    threshold = 0;
                }
            }
            _ => {
                while threshold > 0 && self.holds(formula, threshold - 1)? {
                    threshold -= 1;
                }
            }
        }
        self.thresholds.insert(address, threshold);
        Ok(threshold)
    }

    fn value(&mut self, predicate: usize, at: usize) -> Evaluated<bool> {
        let is_step = self.walker.system.program().is_step_predicate(predicate);
        let stutters = self.start == self.end && at == self.end;
        let stride = usize::from(is_step && !stutters);

        if self.values.len() <= predicate {
            self.values.resize(predicate + 1, Vec::new());
        }
        let values = &mut self.values[predicate];
        values.resize(self.walk.steps.len() + 1, [None; 2]);
        if let Some(known) = values[at][stride] {
            return Ok(known);
        }

        let worker = &mut self.walker.worker;
        let state = self.walk.state(at);
        let value = match is_step {
            true => worker.holds_on_step(state, self.walk.state(at + stride), predicate),
            false => worker.holds(state, predicate),
        };
        let value =
            value.map_err(|failure| (failure, self.end + usize::from(self.start < self.end)))?;
        Ok(*values[at][stride].insert(value))
    }

    fn is_fair(&mut self) -> Evaluated<bool> {
        for assumption in &self.walker.system.program().checks().fairness {
            if !self.holds(assumption, 0)? {
                return Ok(false);
            }
        }

        let mut enabled_counts = HashMap::<u16, usize>::default();
        let cycle = self.start..self.end + 1;
        for at in cycle.clone() {
            for condition in &self.conditions_at(at)?.enabled {
                *enabled_counts.entry(*condition).or_default() += 1;
            }
        }
        for at in cycle.clone().filter(|_| cycle.len() > 1) {
            for condition in &self.conditions_at(at)?.taken {
                enabled_counts.remove(condition);
            }
        }

        // The weak conditions have the even indices: see `fairness_of`.
        Ok(enabled_counts
            .iter()
            .all(|(condition, count)| condition % 2 == 0 && *count < cycle.len()))
    }

    fn conditions_at(&mut self, at: usize) -> Evaluated<&Conditions> {
        if !self.conditions.contains_key(&at) {
            let conditions = self
                .compute_conditions(at)
                .map_err(|failure| (failure, at))?;
            self.conditions.insert(at, conditions);
        }
        Ok(&self.conditions[&at])
    }

    fn compute_conditions(&mut self, at: usize) -> Result<Conditions, Failure> {
        let mut conditions = Conditions::default();
        let SpecificationWorker {
            engine: Some(engine),
            actions,
            evaluator,
            ..
        } = &mut self.walker.worker
        else {
            return Ok(conditions);
        };

        let context = &self.walker.system.context;
        let state = self.walk.state(at);
        context.load(evaluator, state);
        engine.compute_successors(context, evaluator, state, actions)?;

        for (index, action) in actions.iter().enumerate() {
            let mut next = state[..context.program.width()].to_vec();
            for [component, id] in evaluator.changes(index) {
                next[*component as usize] = *id;
            }

            if !state.starts_with(&next) {
                engine.fair(evaluator, state, *action, &mut conditions.enabled);
            }
            if self
                .walk
                .steps
                .get(at)
                .is_some_and(|step| step.state.starts_with(&next))
            {
                engine.fair(evaluator, state, *action, &mut conditions.taken);
            }
        }
        conditions.enabled.sort_unstable();
        conditions.enabled.dedup();
        Ok(conditions)
    }
}
