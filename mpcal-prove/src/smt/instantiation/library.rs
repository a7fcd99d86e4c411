//! [`Library`], the rules for hypotheses, quantifiers and defined functions, which all searches share.

use std::rc::Rc;

use foldhash::HashMap;

use super::Premise;
use super::circuit::{Circuit, GateId, Heads, Value};
use super::estimate::Estimator;
use super::matching::Source;
use super::model::{Generation, Model};
use super::rule::Rule;
use crate::smt::cardinality::CountedSet;
use crate::smt::theory::Theory;
use crate::smt::{Formula, Op, clauses};

/// The largest number of sets whose sizes are compared in one round.
const MAX_SETS: usize = 10;

/// The memo tables of instantiation.
#[derive(Default)]
pub(crate) struct Library {
    pub(super) heads: Heads,
    rules: HashMap<Formula, Rc<[Rc<Rule>]>>,
    /// The axioms of each call of a defined function.
    definitions: HashMap<Formula, Option<Formula>>,
    sets: HashMap<Formula, Option<Rc<CountedSet>>>,
    /// The fact about each list of sizes. Repetitions tell the facts about the same sets apart.
    comparisons: HashMap<Vec<Formula>, Rc<Rule>>,
    witnesses: HashMap<Formula, Formula>,
}

/// A set whose size has a value in the model.
struct Measure {
    set: Rc<CountedSet>,
    size: Value,
    gate: Option<GateId>,
    generation: Generation,
}

impl Library {
    /// Returns a rule for each clause of the closed `formula`.
    pub(super) fn rules(&mut self, formula: Formula) -> Rc<[Rc<Rule>]> {
        let rules = self.rules.entry(formula).or_insert_with(|| {
            let clauses = clauses::split(formula).into_iter();
            clauses
                .map(|clause| Rc::new(Rule::new(clause, &mut self.heads)))
                .collect()
        });
        Rc::clone(rules)
    }

    /// Returns the body of `quantifier` at constants that stand for a counterexample, if it has one.
    ///
    /// The constants are newer than the quantifier and belong to it alone, so their definitions have no cycle.
    pub(super) fn at_witness(&mut self, quantifier: Formula) -> Formula {
        *self
            .witnesses
            .entry(quantifier)
            .or_insert_with(|| quantifier.open_all().0)
    }

    /// Returns the rules of the true quantifiers and of the defined functions that are relevant in `model`.
    pub(super) fn local_sources(&mut self, model: &Model, theory: &Theory) -> Vec<Source> {
        let mut sources = Vec::new();
        let mut measures = Vec::new();
        for &(gate, term, generation) in &model.lookups {
            let (formula, premise) = if term.node().op == Op::ForAll && model.values[gate] != 0 {
                (term, Premise::Quantifier(term))
            } else if let Some(axioms) = *self
                .definitions
                .entry(term)
                .or_insert_with(|| theory.definition(term))
            {
                let set = self
                    .sets
                    .entry(term)
                    .or_insert_with(|| theory.counted(term).map(Rc::new));
                measures.extend(set.clone().map(|set| Measure {
                    set,
                    size: model.values[gate],
                    gate: Some(gate),
                    generation,
                }));
                (axioms, Premise::Axiom)
            } else {
                continue;
            };

            sources.extend(self.rules(formula).iter().map(|rule| Source {
                rule: Rc::clone(rule),
                premise,
                parents: [Some(gate), None],
                generation,
                penalty: u32::from(generation > 0),
            }));
        }

        if !measures.is_empty() {
            measures.sort_by_key(|measure| measure.generation);
            measures.truncate(MAX_SETS);
            self.add_universes(model, theory, &mut measures);
            self.compare(&measures, &mut sources);
        }
        sources
    }

    /// Adds the constant ranges, whose sizes are not calls.
    fn add_universes(&mut self, model: &Model, theory: &Theory, measures: &mut Vec<Measure>) {
        for set in theory.universes() {
            let is_listed = measures.iter().any(|measure| measure.set.size == set.size);
            if is_listed || set.size.is_literal() {
                continue;
            }

            let mut circuit = Circuit::default();
            let root = circuit.add(set.size, &mut self.heads);
            if let Some(size) = Estimator::new(&circuit, model).estimate(root).value {
                measures.push(Measure {
                    set: Rc::new(set),
                    size,
                    gate: None,
                    generation: 0,
                });
            }
        }
    }

    /// Adds the facts by which the sizes in the model call for an element: one that a smaller set lacks, or one that
    /// two large sets share. The sets of the goal get more facts, as for the quorums of two similar configurations.
    fn compare(&mut self, measures: &[Measure], sources: &mut Vec<Source>) {
        let mut add = |operands: &[&Measure], fact: &dyn Fn() -> Formula| {
            let sizes = operands.iter().map(|measure| measure.set.size).collect();
            let rule = self
                .comparisons
                .entry(sizes)
                .or_insert_with(|| Rc::new(Rule::new(fact(), &mut self.heads)));
            let generations = operands.iter().map(|measure| measure.generation);
            sources.push(Source {
                rule: Rc::clone(rule),
                premise: Premise::Axiom,
                parents: [0, 1].map(|index| operands.get(index)?.gate),
                generation: generations.max().unwrap_or(0) + 1,
                penalty: 1,
            });
        };

        for (index, one) in measures.iter().enumerate() {
            let is_alike = |other: &&Measure| other.set.sorts() == one.set.sorts();
            if one.gate.is_some() {
                add(&[one], &|| one.set.threshold(1));
                if one.generation == 0 {
                    add(&[one, one], &|| one.set.threshold(2));
                }
            }
            for other in measures
                .iter()
                .filter(is_alike)
                .filter(|other| other.size < one.size)
            {
                // Each witness against another set of the same family may index a further one.
                if one.set.size.symbol() == other.set.size.symbol()
                    && one.generation + other.generation > 1
                {
                    continue;
                }

                add(&[one, other], &|| one.set.monotonicity(&other.set));
                if one.generation == 0 && other.generation == 0 {
                    add(&[one, other, other], &|| one.set.surplus(&other.set));
                }
            }

            for other in measures[..index].iter().filter(is_alike) {
                for whole in measures.iter().filter(is_alike) {
                    let is_third = ![one.set.size, other.set.size].contains(&whole.set.size);
                    if is_third
                        && (whole.set.size.is_constant()
                            || [one, other, whole]
                                .iter()
                                .all(|measure| measure.generation == 0))
                        && one.size.saturating_add(other.size) > whole.size
                    {
                        add(&[one, other, whole], &|| {
                            whole.set.bounds_disjoint(&one.set, &other.set)
                        });
                    }
                }
            }
        }
    }
}
