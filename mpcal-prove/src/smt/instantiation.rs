//! Model-guided instantiation of quantifiers, for a solver that sees only quantifier-free formulas.
//!
//! A [`Search`] starts with the denial of a goal. After each model, it adds the instances of hypotheses that the model
//! violates, and a few that bring in new terms. Hypotheses that are not needed thus never reach the solver. See Reynolds,
//! Tinelli and de Moura, "Finding Conflicting Instances of Quantified Formulas in SMT" (2014).
//!
//! The choice of instances cannot cause a false proof. Each is a rule's body with ground terms for its variables, and is
//! assumed only while its [`Premise`] is available.

mod circuit;
mod estimate;
mod ground;
mod library;
mod matching;
mod model;
mod rule;

use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use self::circuit::GateId;
use self::ground::Ground;
pub(crate) use self::library::Library;
pub(crate) use self::matching::Weights;
use self::matching::{Candidate, Coverage, Selection, Source};
use self::model::{Generation, Model};
use super::Formula;
use super::theory::Theory;

/// The highest penalty of the facts that are matched in every round.
const MAX_LIKELY: u32 = 1;
/// The number of rounds after which all facts are matched, even if the likely ones make progress.
const FULL_MATCH_INTERVAL: u32 = 3;
/// The number of instances with new terms that a round may add, which grows by one in each round.
const MIN_EXTENSIONS: usize = 8;
/// The cost up to which an instance with new terms counts as progress.
const LOW_COST: u32 = 3;
/// The highest cost of an instance with new terms.
const MAX_COST: u32 = 24;
/// The largest number of times that one model is matched.
const MAX_PASSES: usize = 50;
/// The largest number of conflicts that one round adds.
const MAX_CONFLICTS: usize = 40;

/// The reason why an instance holds.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Premise {
    /// It follows from this formula of the task.
    Fact(Formula),
    /// It has the form `quantifier => body`.
    Quantifier(Formula),
    /// It is true in the standard interpretation.
    Axiom,
}

/// A ground consequence of a premise.
#[derive(Clone)]
pub(crate) struct Instance {
    pub(crate) premise: Premise,
    pub(crate) formula: Formula,
    /// The body of the rule, and the terms for its variables.
    body: Formula,
    terms: Vec<Formula>,
    /// The terms without which the instance is irrelevant.
    pub(crate) parents: Vec<Formula>,
    pub(crate) generation: Generation,
}

/// An instance with the gates of its formulas.
struct Assertion {
    instance: Instance,
    root: GateId,
    terms: Vec<GateId>,
    parents: Vec<GateId>,
}

/// A set of closed formulas that is to be refuted.
pub(crate) struct Task {
    pub(crate) denial: Formula,
    /// The facts that are asserted at once.
    pub(crate) guards: Vec<Formula>,
    /// The facts that are instantiated on demand, each with a penalty that delays it.
    pub(crate) facts: Vec<(Formula, u32)>,
}

/// The instances in one scope of a solver, which serves a series of similar tasks.
#[derive(Default)]
pub(crate) struct Search {
    ground: Ground,
    assertions: Vec<Assertion>,
    positions: HashMap<(Premise, Formula), usize>,
    /// The formulas of the current task.
    available: HashSet<Formula>,
    round: u32,
    /// The number of gates that matching may still compute for the current task.
    pub(crate) fuel: usize,
}

impl Search {
    /// Returns the number of terms, with which the cost of a round grows.
    pub(crate) fn size(&self) -> usize {
        self.ground.circuit.gates.len()
    }

    /// Starts on `task`, with those of `hints` whose premises it has.
    pub(crate) fn start(&mut self, task: &Task, hints: &[Instance], library: &mut Library) {
        self.round = 0;
        self.available = task.facts.iter().map(|(fact, _)| *fact).collect();

        for &formula in task.guards.iter().chain([&task.denial]) {
            self.available.insert(formula);
            let root = Instance {
                premise: Premise::Fact(formula),
                formula,
                body: formula,
                terms: Vec::new(),
                parents: Vec::new(),
                generation: Generation::from(formula != task.denial),
            };
            self.assert(root, library);
        }
        for hint in hints {
            if self.is_available(hint) {
                self.assert(hint.clone(), library);
            }
        }
    }

    fn is_available(&self, instance: &Instance) -> bool {
        match instance.premise {
            Premise::Fact(fact) => self.available.contains(&fact),
            Premise::Quantifier(_) | Premise::Axiom => true,
        }
    }

    /// Asserts `instance`, or renews its parents if it is known. Returns its gate.
    fn assert(&mut self, instance: Instance, library: &mut Library) -> GateId {
        let mut gates = |terms: &[Formula]| -> Vec<_> {
            terms
                .iter()
                .map(|term| self.ground.term(*term, &mut library.heads))
                .collect()
        };
        let terms = gates(&instance.terms);
        let parents = gates(&instance.parents);

        let count = self.assertions.len();
        let position = *self
            .positions
            .entry((instance.premise, instance.formula))
            .or_insert(count);
        let root = match self.assertions.get(position) {
            Some(known) => known.root,
            None => self.ground.assert(instance.formula, position, library),
        };

        let assertion = Assertion {
            instance,
            root,
            terms,
            parents,
        };
        match self.assertions.get_mut(position) {
            Some(known) => *known = assertion,
            None => self.assertions.push(assertion),
        }
        root
    }

    /// Returns the commands that add the new instances and check satisfiability.
    pub(crate) fn check_request(&mut self) -> String {
        // The denial and the guards of an earlier task stay in the scope, and must not be assumed.
        let mut request = std::mem::take(&mut self.ground.commands) + "(check-sat-assuming (";
        for (position, assertion) in self.assertions.iter().enumerate() {
            if self.is_available(&assertion.instance) {
                request += &format!("a{position} ");
            }
        }
        request + "))"
    }

    pub(crate) fn model_request(&self) -> String {
        self.ground.model_request()
    }

    /// Returns the instances that the `output` of `get-unsat-core` lists, or `None` if it is incomplete.
    pub(crate) fn core(&self, output: &str) -> Option<Vec<Instance>> {
        let names = output.trim().strip_prefix('(')?.strip_suffix(')')?;
        let instance = |name: &str| {
            let position: usize = name.strip_prefix('a')?.parse().ok()?;
            Some(self.assertions.get(position)?.instance.clone())
        };
        names.split_whitespace().map(instance).collect()
    }

    /// Returns the relevant part of the model in `output`, and the instances that belong to it.
    fn model(&self, output: &str) -> Option<(Model, Coverage)> {
        let mut model = Model::new(self.ground.values(output)?);
        let mut coverage = Coverage::default();

        let mut pending: Vec<_> = self.assertions.iter().collect();
        pending.retain(|assertion| self.is_available(&assertion.instance));
        pending.sort_by_key(|assertion| assertion.instance.generation);

        // An instance for another case of the proof would only breed further instances.
        for _ in 0..2 {
            pending.retain(
                |Assertion {
                     instance,
                     root,
                     terms,
                     parents,
                 }| {
                    let is_relevant = parents.iter().all(|id| model.generations[*id].is_some());
                    if is_relevant {
                        model.justify(&self.ground, *root, instance.generation);
                        coverage
                            .entry(instance.body)
                            .or_default()
                            .insert(terms.iter().map(|id| model.values[*id]).collect());
                    }
                    !is_relevant
                },
            );
        }
        Some((model, coverage))
    }

    /// Adds instances that the model in `output` does not satisfy. Returns `false` if it finds none.
    pub(crate) fn refine(
        &mut self,
        task: &Task,
        output: &str,
        weights: Weights,
        library: &mut Library,
        theory: &Theory,
    ) -> bool {
        let Some((mut model, mut coverage)) = self.model(output) else {
            return false;
        };
        self.round += 1;

        let known_count = self.assertions.len();
        for _ in 0..MAX_PASSES {
            let mut selection = Selection {
                conflicts: Vec::new(),
                extensions: Vec::new(),
                capacity: MIN_EXTENSIONS + self.round as usize,
                weights,
                max_cost: MAX_COST,
                fuel: self.fuel,
            };
            for source in library.local_sources(&model, theory) {
                matching::find(&source, &model, &coverage, &mut selection);
            }

            let candidates = self.select(task, &model, &coverage, library, selection);
            if candidates.is_empty() {
                return false;
            }

            // The model already satisfies an instance that was only irrelevant, so that needs no new model.
            for candidate in candidates {
                let instance = self.instance(&candidate);
                coverage
                    .entry(instance.body)
                    .or_default()
                    .insert(candidate.values);
                let root = self.assert(instance, library);
                if self.assertions.len() == known_count {
                    model.justify(&self.ground, root, candidate.generation);
                }
            }
            if self.assertions.len() > known_count {
                return true;
            }
        }
        false
    }

    /// Completes `selection` with the facts of `task`, and returns the candidates that are worth adding.
    fn select(
        &mut self,
        task: &Task,
        model: &Model,
        coverage: &Coverage,
        library: &mut Library,
        mut selection: Selection,
    ) -> Vec<Candidate> {
        // A conflict is progress, but a long series of them must not starve the extensions.
        let patience = LOW_COST + self.round / 2;
        for is_likely in [true, false] {
            let facts = task
                .facts
                .iter()
                .filter(|(_, penalty)| (*penalty <= MAX_LIKELY) == is_likely);
            for &(fact, penalty) in facts {
                for rule in library.rules(fact).iter() {
                    let source = Source {
                        rule: Rc::clone(rule),
                        premise: Premise::Fact(fact),
                        parents: [None; 2],
                        generation: 0,
                        penalty,
                    };
                    matching::find(&source, model, coverage, &mut selection);
                }
            }

            let is_promising = !selection.conflicts.is_empty()
                || selection
                    .extensions
                    .first()
                    .is_some_and(|best| best.cost <= LOW_COST);
            if is_promising && !self.round.is_multiple_of(FULL_MATCH_INTERVAL) {
                break;
            }
        }

        self.fuel = selection.fuel;
        let Selection {
            mut conflicts,
            mut extensions,
            ..
        } = selection;
        extensions.retain(|candidate| conflicts.is_empty() || candidate.cost <= patience);
        conflicts.sort_by_key(|candidate| candidate.cost);
        conflicts.truncate(MAX_CONFLICTS);
        extensions.extend(conflicts);
        extensions
    }

    fn instance(&self, candidate: &Candidate) -> Instance {
        let Source { rule, premise, .. } = &candidate.source;
        let terms = candidate.terms(&self.ground.circuit);
        let body = rule.body.replace(&rule.circuit.variables, &terms);
        let parents = candidate.parents().into_iter();
        Instance {
            premise: *premise,
            formula: match premise {
                Premise::Quantifier(quantifier) => quantifier.implies(body),
                Premise::Fact(_) | Premise::Axiom => body,
            },
            body: rule.body,
            terms,
            parents: parents
                .map(|id| self.ground.circuit.gates[id].formula)
                .collect(),
            generation: candidate.generation,
        }
    }
}
