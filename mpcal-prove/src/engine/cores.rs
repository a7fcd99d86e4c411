//! The unsatisfiable cores of this run, which settle or guide the proofs of similar conjuncts.
//!
//! The paths of a step are combinations of a few branches. Most conjuncts therefore recur, under guards that differ in
//! ways that their proof does not depend on.

use foldhash::{HashMap, HashSet};
use mpcal_eval::spec::Location;

use super::obligations::{Conjunct, Encoding, Obligation};
use crate::smt::instantiation::{Instance, Premise, Task};
use crate::smt::{Formula, clauses};

/// The number of earlier proofs whose instances a search starts with.
const MAX_REPLAYED: usize = 3;

/// A lemma, and the place in it or in a step from which a conjunct comes.
type Topic = (Option<usize>, Location);

#[derive(Default)]
pub(super) struct Cores {
    /// The constants for the leading quantifiers of all conjuncts. They occur in no guard and no fact.
    pool: Vec<Formula>,
    denials: HashMap<Formula, Formula>,
    /// Sets of formulas that contradict each other, under the denial among them, if there is one.
    contradictions: HashMap<Option<Formula>, Vec<Vec<Formula>>>,
    /// The facts that the proofs of each topic have used.
    by_topic: HashMap<Topic, HashSet<Formula>>,
    by_lemma: HashSet<(Option<usize>, Formula)>,
    /// The instances in the proofs of each topic's first, second or later conjunct.
    instances: HashMap<(Topic, usize), Vec<Vec<Instance>>>,
}

/// Returns the topic of a conjunct, and the number of earlier conjuncts that share it.
fn slot(obligation: &Obligation, index: usize) -> (Topic, usize) {
    let location = obligation.conjuncts[index].location;
    let earlier = obligation.conjuncts[..index].iter();
    let rank = earlier.filter(|other| other.location == location).count();
    ((obligation.lemma, location), rank)
}

impl Cores {
    /// Returns the denial of `conjunct` with its premises, which are ranked by their use in similar proofs.
    pub(super) fn task(
        &mut self,
        encoding: &Encoding<'_>,
        obligation: &Obligation,
        conjunct: &Conjunct,
    ) -> Task {
        let familiar = self.by_topic.get(&(obligation.lemma, conjunct.location));
        let penalty = |fact: Formula, default: u32| {
            if familiar.is_some_and(|facts| facts.contains(&fact)) {
                default.min(1)
            } else if self.by_lemma.contains(&(obligation.lemma, fact)) {
                default.min(2)
            } else {
                default
            }
        };

        let passed = obligation
            .passed
            .iter()
            .map(|fact| (*fact, penalty(*fact, 2)));
        let hypotheses = encoding.hypotheses(obligation).map(|hypothesis| {
            // The same conjunct before the step is the likeliest premise, and then the rest of its lemma.
            let default = match (
                hypothesis.lemma == obligation.lemma,
                hypothesis.location == conjunct.location,
            ) {
                (true, true) => 1,
                (true, false) => 2,
                (false, _) => 3,
            };
            (hypothesis.clause, penalty(hypothesis.clause, default))
        });
        let properties = obligation.properties.iter().map(|fact| (*fact, 1));
        let facts = properties.chain(hypotheses).chain(passed).collect();

        let deny = || !clauses::open_with(conjunct.formula, &mut self.pool);
        Task {
            denial: *self.denials.entry(conjunct.formula).or_insert_with(deny),
            guards: [obligation.guard.conjuncts(), conjunct.guard.conjuncts()].concat(),
            facts,
        }
    }

    /// Returns formulas of `task` that are already known to contradict each other.
    pub(super) fn recall(&self, task: &Task) -> Option<Vec<Formula>> {
        let is_available = |formula: &Formula| {
            *formula == task.denial
                || task.guards.contains(formula)
                || task.facts.iter().any(|(fact, _)| fact == formula)
        };
        let lists = [Some(task.denial), None].map(|key| self.contradictions.get(&key));
        let mut known = lists.into_iter().flatten().flatten();
        known.find(|core| core.iter().all(is_available)).cloned()
    }

    /// Returns the instances that proved the same conjunct on the most recent paths, if `task` has their terms.
    pub(super) fn hints(
        &self,
        obligation: &Obligation,
        index: usize,
        task: &Task,
    ) -> Vec<Instance> {
        let mut terms = HashSet::default();
        for root in task.guards.iter().chain([&task.denial]) {
            root.walk(&mut terms, &mut |_| {});
        }

        let proofs = self
            .instances
            .get(&slot(obligation, index))
            .into_iter()
            .flatten();
        let mut hints = Vec::new();
        for instance in proofs.rev().take(MAX_REPLAYED).flatten() {
            if instance.parents.iter().all(|parent| terms.contains(parent)) {
                instance.formula.walk(&mut terms, &mut |_| {});
                hints.push(instance.clone());
            }
        }
        hints
    }

    /// Records the proof of a conjunct, and returns the formulas of `task` that it has used.
    pub(super) fn learn(
        &mut self,
        obligation: &Obligation,
        index: usize,
        task: &Task,
        mut core: Vec<Instance>,
    ) -> Vec<Formula> {
        core.sort_by_key(|instance| instance.generation);
        let mut used = Vec::new();
        for instance in &core {
            match instance.premise {
                Premise::Fact(fact) if !used.contains(&fact) => used.push(fact),
                Premise::Fact(_) | Premise::Quantifier(_) | Premise::Axiom => {}
            }
        }

        let (topic, rank) = slot(obligation, index);
        self.by_topic.entry(topic).or_default().extend(&used);
        self.by_lemma
            .extend(used.iter().map(|fact| (obligation.lemma, *fact)));

        let key = used.contains(&task.denial).then_some(task.denial);
        self.contradictions
            .entry(key)
            .or_default()
            .push(used.clone());

        core.retain(|instance| instance.premise != Premise::Fact(instance.formula));
        self.instances.entry((topic, rank)).or_default().push(core);
        used
    }
}
