//! The last phase of shrinking: simulated annealing, at a constant temperature, over the walks that have the fault.
//!
//! Local search ends at a walk from which no step can be deleted. A shorter one often needs another step first, such as a
//! restart that makes an election unnecessary, so this phase also inserts steps and accepts slightly longer walks.

use fastrand::Rng;
use mpcal_eval::sampling::{ChoicePath, Guide, combine};

use super::{Shrinker, TOLERANCES};
use crate::engine::specification::walks::script::{actors, edit};
use crate::engine::specification::walks::walker::{Fault, Walk};

/// The number of steps by which the current walk may exceed the shortest.
const SLACK: usize = 5;

/// The chance that a proposal may be one step longer than the current walk, and then another.
const GROWTH_PERCENT: u8 = 30;

/// The chance that a proposal ends by repeating parts of its script, which may make up for deleted steps.
const REPAIR_PERCENT: u8 = 35;

/// The limit on the steps of the phase, as a multiple of those that it may take without an improvement.
const MAX_EXTENSION: u64 = 2;

/// Returns the first actor of a step, as a bit set. A record that names two actors sets both bits.
fn first_actors(path: &ChoicePath) -> u16 {
    let mut sets = path.choices.iter().map(|choice| choice.actors);
    sets.find(|set| *set != 0).unwrap_or(0)
}

/// Changes `tail`, a non-empty end of a variation of `script`.
fn mutate(tail: &mut Vec<ChoicePath>, script: &[ChoicePath], rng: &mut Rng) {
    let any_path = |rng: &mut Rng| &script[rng.usize(..script.len())];
    let any_actor = |rng: &mut Rng| first_actors(any_path(rng));

    let window_len = rng.usize(1..=tail.len());
    match rng.u8(..17) {
        0..3 => {
            for _ in 0..rng.usize(1..=3) {
                let repeated = rng.bool().then(|| any_path(rng).clone());
                tail.insert(0, repeated.unwrap_or_default());
            }
        }
        3..5 => {
            let actor = any_actor(rng);
            tail.extract_if(..window_len, |path| actors(path) & actor != 0)
                .for_each(drop);
        }
        5 => tail
            .extract_if(..window_len, |_| rng.u8(..4) == 0)
            .for_each(drop),
        6..10 => edit(tail, rng),
        10..14 => {
            // A detour, such as a replica that joins and is wiped, has most actions of one actor and a few of the others.
            let actor = any_actor(rng);
            let seed = rng.u64(..);
            let is_deleted = |path: &mut ChoicePath| {
                let percent = if actors(path) & actor == 0 { 10 } else { 70 };
                combine(seed, path.branches.into()) % 100 < percent
            };
            tail.extract_if(..window_len, is_deleted).for_each(drop);
        }
        _ => {
            // The deleted steps may have handed a role from one of the actors to the other.
            if rng.bool() {
                tail.drain(..window_len / 2);
            }
            let pair = any_actor(rng) ^ any_actor(rng);
            for path in tail {
                path.exchange_actors(pair);
            }
        }
    }
}

impl Shrinker<'_, '_> {
    /// Looks for a shorter walk, until a whole budget has passed without one.
    pub(super) fn anneal(&mut self) {
        let patience = self.budget;
        let mut reserve = (MAX_EXTENSION - 1) * patience;
        let mut shortest = self.walk.clone();
        let mut shortest_fault = self.fault.clone();

        while self.may_continue() {
            let states = self.walk.states_mut().chain(shortest.states_mut());
            self.walker.collect_garbage(states);

            let mut max_len = self.len();
            while max_len < shortest.steps.len() + SLACK && self.rng.u8(..100) < GROWTH_PERCENT {
                max_len += 1;
            }
            self.propose(max_len);

            if self.len() < shortest.steps.len() {
                shortest = self.walk.clone();
                shortest_fault = self.fault.clone();

                let refund = reserve.min(patience - self.budget);
                self.budget += refund;
                reserve -= refund;
            }
        }

        self.walk = shortest;
        self.fault = shortest_fault;
    }

    /// Imitates a variation of the current walk, and keeps it if it has the fault within `max_len` steps.
    fn propose(&mut self, max_len: usize) {
        let original = self.script(0);
        let mut script = original.clone();
        let mut start = self.len();
        for _ in 0..self.rng.u8(1..=3) {
            let Some(at) = self.rng.choice(0..script.len()) else {
                break;
            };
            let at = if self.rng.u8(..3) == 0 { 0 } else { at };

            let mut tail = script.split_off(at);
            mutate(&mut tail, &original, &mut self.rng);
            script.extend(tail);
            start = start.min(at);
        }

        let mut walk = self.prefix(start);
        let result = self.imitate_and_repair(&mut walk, &script[start..], max_len);
        if let Err(fault) = result {
            self.accept(walk, fault, max_len);
        }
    }

    fn imitate_and_repair(
        &mut self,
        walk: &mut Walk,
        script: &[ChoicePath],
        max_len: usize,
    ) -> Result<(), Fault> {
        let tolerance = TOLERANCES[self.rng.usize(..TOLERANCES.len())];
        let mut imitate = |this: &mut Self, path: &ChoicePath| {
            if walk.steps.len() > max_len {
                return Ok(false);
            }
            this.budget = this.budget.saturating_sub(1);
            let guide = Guide::Imitating(path.choices.clone(), tolerance);
            this.walker.advance(walk, &guide, this.rng.u64(..))
        };

        // A step that was disabled in its place gets another chance at the end.
        let mut postponed = Vec::new();
        for path in script {
            if !imitate(self, path)? {
                postponed.push(path);
            }
        }
        if self.rng.bool() {
            postponed.clear();
        }
        if self.rng.u8(..100) < REPAIR_PERCENT {
            for _ in 0..2 {
                postponed.extend(&script[self.rng.usize(..=script.len())..]);
            }
        }
        for path in postponed {
            imitate(self, path)?;
        }
        self.conclude(walk)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::specification::walks::session::with_lane;

    /// Each actor has one step, with its own set and message. The term stays 1, although that is also an actor.
    #[test]
    fn an_exchange_applies_to_actors_in_sets_and_records() {
        let module = r"---- MODULE M ----
            VARIABLE done
            Next == \E a \in {1, 3} : \E peers \in {{a, 2}}, message \in {[from |-> a, term |-> 1]} :
                done' = [done EXCEPT ![a] = <<peers, message>>]
            Spec == done = [a \in {1, 2, 3} |-> <<>>] /\ [][Next]_done
            ====";
        with_lane(module, |lane| {
            let walker = &mut lane.walker;
            let first = walker.import(lane.session.initial.first());
            let steps = walker.expand(first.clone(), 2, || true).unwrap().steps;

            let mut path = steps[0].path.clone();
            path.exchange_actors(0b101);
            let mut walk = Walk::new(first);
            walker
                .advance(&mut walk, &Guide::Imitating(path.choices, 0), 0)
                .unwrap();
            assert_eq!(walk.last(), steps[1].state);
        });
    }
}
