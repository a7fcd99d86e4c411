//! The search for the instances of a rule that a model does not satisfy.
//!
//! Terms match if their values are equal, so `f(i + c)` matches any call of `f`, which E-matching cannot do.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use super::circuit::{Circuit, GateId, Value};
use super::estimate::{Estimator, Novelty};
use super::model::{Generation, Model};
use super::rule::{Rule, Trigger};
use super::{MAX_LIKELY, Premise};
use crate::smt::Formula;

/// The largest number of bindings that are tried for one rule in one round.
const MAX_BINDINGS: usize = 20_000;
/// The largest number of conflicts from one rule in one round.
const MAX_CONFLICTS: usize = 4;

/// The parts of an instance's cost that differ between attempts.
#[derive(Clone, Copy)]
pub(crate) struct Weights {
    /// The generations that an instance at the end of a range adds. Few proofs need one.
    limit_generations: Generation,
    /// The number of a rule's instances that raise the cost of its next one by 1.
    instances_per_penalty: u32,
}

impl Weights {
    /// The weights for a proof that uses many hypotheses a few times each.
    pub(crate) const BROAD: Self = Self {
        limit_generations: 3,
        instances_per_penalty: 4,
    };
    /// The weights for a proof that uses a few hypotheses many times, such as the overlap of quorums.
    pub(crate) const DEEP: Self = Self {
        limit_generations: 6,
        instances_per_penalty: 16,
    };
}

/// A rule with the reason why it holds.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) rule: Rc<Rule>,
    pub(super) premise: Premise,
    /// The gates that made the rule relevant.
    pub(super) parents: [Option<GateId>; 2],
    pub(super) generation: Generation,
    pub(super) penalty: u32,
}

/// The origin of a variable's value.
#[derive(Clone, Copy)]
enum Origin {
    /// An argument of a ground call, minus a gate of the rule.
    Argument {
        call: GateId,
        position: usize,
        offset: Option<GateId>,
    },
    /// A gate of the rule.
    Limit(GateId),
    /// A ground constant.
    Constant(GateId),
}

impl Origin {
    fn of(trigger: &Trigger, call: GateId) -> Self {
        Self::Argument {
            call,
            position: trigger.position,
            offset: trigger.offset,
        }
    }
}

/// An instance that has not been built yet.
pub(super) struct Candidate {
    pub(super) source: Source,
    pub(super) values: Vec<Value>,
    pub(super) generation: Generation,
    pub(super) cost: u32,
    origins: Vec<Origin>,
}

impl Candidate {
    /// Returns a ground term for each variable.
    pub(super) fn terms(&self, ground: &Circuit) -> Vec<Formula> {
        let Circuit {
            gates, variables, ..
        } = &self.source.rule.circuit;
        let mut terms = Vec::new();
        for origin in &self.origins {
            let bound = |id: GateId| gates[id].formula.replace(&variables[..terms.len()], &terms);
            terms.push(match *origin {
                Origin::Limit(term) => bound(term),
                Origin::Constant(id) => ground.gates[id].formula,
                Origin::Argument {
                    call,
                    position,
                    offset,
                } => {
                    let argument = ground.gates[ground.gates[call].operands[position]].formula;
                    offset.map_or(argument, |offset| argument - bound(offset))
                }
            });
        }
        terms
    }

    /// Returns the gates without which the instance is irrelevant.
    pub(super) fn parents(&self) -> Vec<GateId> {
        let calls = self.origins.iter().map(|origin| match origin {
            Origin::Argument { call: id, .. } | Origin::Constant(id) => Some(*id),
            Origin::Limit(_) => None,
        });
        calls.chain(self.source.parents).flatten().collect()
    }
}

/// The best candidates of one round.
pub(super) struct Selection {
    /// The instances that are false in the model.
    pub(super) conflicts: Vec<Candidate>,
    /// The instances with new terms. They are sorted by cost.
    pub(super) extensions: Vec<Candidate>,
    pub(super) weights: Weights,
    pub(super) capacity: usize,
    /// The highest cost of an extension.
    pub(super) max_cost: u32,
    /// The number of gates that matching may still compute.
    pub(super) fuel: usize,
}

impl Selection {
    fn extend(&mut self, candidate: Candidate) {
        self.max_cost = self.max_cost.min(candidate.cost + 1);
        let position = self
            .extensions
            .partition_point(|other| other.cost <= candidate.cost);
        self.extensions.insert(position, candidate);

        let count = self
            .extensions
            .partition_point(|other| other.cost <= self.max_cost);
        self.extensions.truncate(count.min(self.capacity));
    }

    fn admits(&self, cost: u32) -> bool {
        let last = self.extensions.get(self.capacity - 1);
        cost <= self.max_cost && last.is_none_or(|last| cost < last.cost)
    }
}

/// The values of the relevant instances, by the body of their rule.
pub(super) type Coverage = HashMap<Formula, HashSet<Vec<Value>>>;

/// Adds the candidates from `source` to `selection`.
pub(super) fn find(source: &Source, model: &Model, coverage: &Coverage, selection: &mut Selection) {
    let mut matcher = Matcher {
        source,
        model,
        covered: coverage.get(&source.rule.body),
        selection,
        estimator: Estimator::new(&source.rule.circuit, model),
        origins: Vec::new(),
        binding_count: 0,
        conflict_count: 0,
    };
    matcher.descend(Novelty {
        generation: source.generation,
        ..Novelty::default()
    });

    let step_count = matcher.estimator.step_count;
    selection.fuel = selection.fuel.saturating_sub(step_count);
}

/// A backtracking search over the variables of a rule.
struct Matcher<'a> {
    source: &'a Source,
    model: &'a Model,
    covered: Option<&'a HashSet<Vec<Value>>>,
    selection: &'a mut Selection,
    estimator: Estimator<'a>,
    origins: Vec<Origin>,
    binding_count: usize,
    conflict_count: usize,
}

impl Matcher<'_> {
    fn cost(&self, novelty: Novelty) -> u32 {
        let calls = novelty.new_calls.count_ones();

        // An unlikely hypothesis about functions that the query lacks is probably irrelevant.
        let size = match self.source.penalty {
            ..=MAX_LIKELY => calls.min(3),
            _ => calls + novelty.new_functions.count_ones(),
        };

        // A rule that feeds itself would otherwise crowd out the others.
        let fatigue = self.covered.map_or(0, HashSet::len) as u32
            / self.selection.weights.instances_per_penalty;
        novelty.generation + size + self.source.penalty + fatigue
    }

    fn descend(&mut self, mut novelty: Novelty) {
        let rule = &self.source.rule;
        let index = self.origins.len();
        for violation in &rule.violations[index] {
            let estimate = self.estimator.estimate(*violation);
            if estimate.value == Some(0) {
                return;
            }
            novelty = novelty.join(estimate.novelty);
        }

        // A definition is as close to the goal as its call, whatever terms it mentions.
        if rule.triggers.is_empty() && self.source.premise == Premise::Axiom {
            novelty.generation = self.source.generation;
        }
        if novelty.new_calls != 0 && !self.selection.admits(self.cost(novelty)) {
            return;
        }
        if index == rule.triggers.len() {
            return self.offer(novelty);
        }

        for (value, origin, added) in self.values(index) {
            self.binding_count += 1;
            if self.binding_count > MAX_BINDINGS
                || self.conflict_count >= MAX_CONFLICTS
                || self.estimator.step_count > self.selection.fuel
            {
                return;
            }

            self.estimator.bind(index, value);
            self.origins.push(origin);
            self.descend(novelty.join(added));
            self.origins.pop();
        }
    }

    /// Returns the distinct values for the variable `index`, in the order of their generations.
    fn values(&mut self, index: usize) -> Vec<(Value, Origin, Novelty)> {
        let rule = &self.source.rule;
        let mut found: Vec<(Value, Origin, Novelty)> = Vec::new();
        let mut add =
            |value, origin, novelty: Novelty| match found.iter_mut().find(|known| known.0 == value)
            {
                Some(known) if known.2.generation <= novelty.generation => {}
                Some(known) => *known = (value, origin, novelty),
                None => found.push((value, origin, novelty)),
            };

        for trigger in &rule.triggers[index] {
            let operands = &rule.circuit.gates[trigger.call].operands;
            for entry in self.model.table(trigger.head) {
                // An argument without a value may turn out to be equal.
                let fits = operands.iter().zip(&entry.arguments).all(|(id, argument)| {
                    rule.circuit.gates[*id].level > index
                        || self
                            .estimator
                            .estimate(*id)
                            .value
                            .is_none_or(|value| value == *argument)
                });
                let offset = trigger
                    .offset
                    .map_or(Some(0), |id| self.estimator.estimate(id).value);
                if let (true, Some(offset)) = (fits, offset) {
                    let novelty = Novelty {
                        generation: entry.generation,
                        ..Novelty::default()
                    };
                    add(
                        entry.arguments[trigger.position].wrapping_sub(offset),
                        Origin::of(trigger, entry.gate),
                        novelty,
                    );
                }
            }
        }

        // A call under an inner quantifier may appear only once the instance exists, so it is a poor trigger.
        let is_nested =
            |trigger: &Trigger| rule.circuit.gates[trigger.call].level > rule.triggers.len();
        let lacks_trigger = rule.triggers[index].iter().all(is_nested);
        for &(id, sort, generation) in self.model.constants.iter().filter(|_| lacks_trigger) {
            if sort == rule.circuit.variables[index].sort() {
                let novelty = Novelty {
                    generation,
                    ..Novelty::default()
                };
                add(self.model.values[id], Origin::Constant(id), novelty);
            }
        }

        for limit in &rule.limits[index] {
            let mut estimate = self.estimator.estimate(limit.term);
            if !limit.is_equation && !rule.triggers[index].is_empty() {
                estimate.novelty.generation += self.selection.weights.limit_generations;
            }
            if let Some(value) = estimate.value {
                add(value, Origin::Limit(limit.term), estimate.novelty);
            }
        }
        found.sort_by_key(|(_, _, novelty)| novelty.generation);
        found
    }

    /// Returns an origin for the variable `index` in a call that matches as a whole. A term from another call may
    /// have the same value by coincidence, which the next model would undo.
    fn exact_origin(&mut self, index: usize) -> Option<Origin> {
        let rule = &self.source.rule;
        rule.triggers[index].iter().find_map(|trigger| {
            let entry = self.estimator.entry(trigger.call, trigger.head)?;
            let offset = trigger
                .offset
                .map_or(Some(0), |id| self.estimator.estimate(id).value)?;
            let value = entry.arguments[trigger.position].wrapping_sub(offset);
            (value == self.estimator.bindings[index]).then(|| Origin::of(trigger, entry.gate))
        })
    }

    fn offer(&mut self, novelty: Novelty) {
        if self
            .covered
            .is_some_and(|known| known.contains(&self.estimator.bindings))
        {
            return;
        }

        let indices = 0..self.origins.len();
        let candidate = Candidate {
            origins: indices
                .map(|index| self.exact_origin(index).unwrap_or(self.origins[index]))
                .collect(),
            source: self.source.clone(),
            values: self.estimator.bindings.clone(),
            // The witness of an unlikely hypothesis would start a chain of instances that are even less likely.
            generation: novelty.generation
                + 1
                + 2 * Generation::from(
                    self.source.penalty > 2 && self.source.rule.body.node().height > 0,
                ),
            cost: self.cost(novelty),
        };
        if novelty.new_calls == 0 {
            self.conflict_count += 1;
            self.selection.conflicts.push(candidate);
        } else {
            self.selection.extend(candidate);
        }
    }
}
