//! The search for the prefix of a counterexample: a breadth-first search of the product of the state graph and an
//! automaton.
//!
//! A state of the automaton is an *obligation*: the formula that the rest of the behaviour must satisfy. The automaton
//! is built on the fly by [progression](super::formulas::Formulas::progress). The search ends in a state that lies on a
//! fair cycle which satisfies the obligation. It drops an obligation for which the graph has no suitable cycle at all,
//! so many properties are proved without exploring the product.

use std::sync::Arc;

use foldhash::HashMap;

use super::behaviours::reader::{STUTTER, Step};
use super::components::CycleFinder;
use super::evaluator::{Halt, TruthTable};
use super::formulas::FormulaId;
use super::paths::{NO_PARENT, steps_to};
use crate::model::system::Worker;
use crate::store::spill_vec::SpillVec;

/// The maximum number of states of an automaton.
const MAX_OBLIGATIONS: usize = 1 << 16;
/// The maximum number of operands that the obligations of an automaton may add to the table of formulas.
const MAX_GROWTH: usize = 1 << 24;
/// The number of nodes at which the decision trees are discarded and grown again.
const MAX_DECISIONS: usize = 1 << 22;

/// The placeholder for a missing index.
const NONE: u32 = u32::MAX;

/// A behaviour that takes the steps of `prefix` once, and then those of `cycle` forever.
#[derive(Debug)]
pub(super) struct Behaviour {
    pub(super) prefix: Vec<Step>,
    pub(super) cycle: Vec<Step>,
}

impl Behaviour {
    /// Returns the initial state.
    pub(super) fn first(&self) -> u32 {
        self.prefix.first().unwrap_or(&self.cycle[0]).from
    }
}

/// A state of the automaton.
struct Obligation {
    formula: FormulaId,
    /// Two acceptance conditions for a cycle that satisfies `formula`: a necessary one, which many obligations share,
    /// and the exact one. It is `None` if the search need not end with this obligation.
    acceptance: Option<[FormulaId; 2]>,
    /// The root of the decision tree that caches the transitions.
    decision: u32,
    /// The states of the graph that the search has reached with this obligation.
    visited: TruthTable,
}

/// A node of a decision tree, which maps a step to the obligations that can follow it.
enum Decision {
    /// A condition, and the subtrees for `false` and `true`.
    Test(FormulaId, [u32; 2]),
    Leaf(Arc<[u32]>),
}

/// A state of the product: a state of the graph, the index of the entry from which the search first reached it, the
/// [edge](Step::edge) from there, and an obligation.
type Entry = [u32; 4];

struct ProductSearch<'f, 'a, W> {
    cycles: &'f mut CycleFinder<'a, W>,
    obligations: Vec<Obligation>,
    /// The index of the obligation for each formula, or `None` if no fair behaviour can satisfy the formula.
    indices: HashMap<FormulaId, Option<u32>>,
    decisions: Vec<Decision>,
    /// The states of the product in the order of their discovery.
    entries: SpillVec<4>,
    /// The number of entries that the breadth-first order has passed.
    passed: u32,
    /// The unexpanded entries that are [urgent](Self::is_urgent).
    urgent: SpillVec<1>,
    max_size: usize,
    on_found: &'f dyn Fn(),
}

/// Returns a fair behaviour that satisfies `formula`, or `None` if the expanded part of the graph has none.
///
/// Calls `on_found` once there is known to be such a behaviour, before it is built.
pub(super) fn satisfying<W: Worker>(
    cycles: &mut CycleFinder<'_, W>,
    formula: FormulaId,
    on_found: &dyn Fn(),
) -> Result<Option<Behaviour>, Halt> {
    let graph = cycles.evaluator.graph;
    let max_size = cycles.formulas.size() + MAX_GROWTH;
    let (obligations, indices, decisions, passed) = Default::default();
    let entries = SpillVec::new(graph.scratch());
    let urgent = SpillVec::new(graph.scratch());
    let mut search = ProductSearch {
        cycles,
        obligations,
        indices,
        decisions,
        entries,
        passed,
        urgent,
        max_size,
        on_found,
    };
    let Some(obligation) = search.obligation(formula)? else {
        return Ok(None);
    };
    for state in graph.initial().iter() {
        if let Some(found) = search.discover([state, NO_PARENT, STUTTER, obligation])? {
            return Ok(Some(found));
        }
    }
    while let Some((parent, [state, .., obligation])) = search.next_entry()? {
        let mut known = None;
        for step in graph
            .steps(state)?
            .filter(|step| graph.is_expanded(step.to))
        {
            let (targets, reads_step) = match known.take() {
                Some(targets) => (targets, false),
                None => search.targets(obligation, step)?,
            };
            for obligation in targets.iter().copied() {
                if let Some(found) = search.discover([step.to, parent, step.edge, obligation])? {
                    return Ok(Some(found));
                }
            }
            known = (!reads_step).then_some(targets);
        }
    }
    Ok(None)
}

impl<W: Worker> ProductSearch<'_, '_, W> {
    /// Returns `true` if `entry` is expanded depth-first. A path to a [dead end](super::dead_ends) need not be short, and
    /// dead ends lie in the last levels of the graph.
    #[inline]
    fn is_urgent(&self, [.., obligation]: Entry) -> bool {
        self.cycles.is_touring_traps && self.obligations[obligation as usize].acceptance.is_some()
    }

    /// Returns the entry to expand next, with its index.
    #[inline]
    fn next_entry(&mut self) -> Result<Option<(u32, Entry)>, Halt> {
        if let Some([index]) = self.urgent.pop()? {
            return Ok(self
                .entries
                .get(index as usize)?
                .map(|entry| (index, entry)));
        }
        while let Some(entry) = self.entries.get(self.passed as usize)? {
            self.passed += 1;
            if !self.is_urgent(entry) {
                return Ok(Some((self.passed - 1, entry)));
            }
        }
        Ok(None)
    }

    /// Returns the index of the obligation for `formula`, or `None` if no fair behaviour can satisfy it.
    fn obligation(&mut self, formula: FormulaId) -> Result<Option<u32>, Halt> {
        if let Some(known) = self.indices.get(&formula) {
            return Ok(*known);
        }
        if self.indices.len() > MAX_OBLIGATIONS || self.cycles.formulas.size() > self.max_size {
            return Err(Halt::TooComplex);
        }

        // An anchored formula depends on where a cycle is entered, so it has no acceptance condition. The search loses
        // nothing by going on: after one step of progression, no formula is anchored.
        let mut acceptance = None;
        let mut is_possible = true;
        if !self.cycles.formulas.is_anchored(formula) {
            // Only the necessary condition may rule out an obligation. The exact one describes a cycle that starts now,
            // and a longer prefix may still discharge a part of the formula.
            let necessary = self.cycles.formulas.necessary(formula)?;
            is_possible = self.cycles.has_cycle(necessary)?;
            if is_possible && !self.cycles.formulas.is_transient(formula) {
                acceptance = Some([necessary, self.cycles.formulas.on_cycle(formula)?]);
            }
        }

        let index = is_possible.then_some(self.obligations.len() as u32);
        if is_possible {
            self.obligations.push(Obligation {
                formula,
                acceptance,
                decision: NONE,
                visited: TruthTable::default(),
            });
        }
        self.indices.insert(formula, index);
        Ok(index)
    }

    /// Adds `entry` to the search if it is new, together with the entries that stuttering leads to. Stuttering does not
    /// lengthen a counterexample. Returns a behaviour if one of these entries lies on an accepting cycle.
    #[inline]
    fn discover(&mut self, entry: Entry) -> Result<Option<Behaviour>, Halt> {
        let mut parent = self.entries.len();
        self.push(entry)?;
        while let Some([state, .., obligation]) = self.entries.get(parent)? {
            if let Some([necessary, exact]) = self.obligations[obligation as usize].acceptance
                && self.cycles.is_on_cycle(necessary, state)?
                && self.cycles.is_on_cycle(exact, state)?
            {
                (self.on_found)();
                return Ok(Some(Behaviour {
                    prefix: steps_to(
                        self.cycles.evaluator.graph,
                        &mut self.entries,
                        parent as u32,
                    )?,
                    cycle: self.cycles.cycle(exact, state)?,
                }));
            }
            for obligation in self
                .targets(obligation, Step::stutter(state))?
                .0
                .iter()
                .copied()
            {
                self.push([state, parent as u32, STUTTER, obligation])?;
            }
            parent += 1;
        }
        Ok(None)
    }

    #[inline]
    fn push(&mut self, entry @ [state, .., obligation]: Entry) -> Result<(), Halt> {
        let visited = &mut self.obligations[obligation as usize].visited;
        if visited.get(state).is_none() && self.cycles.evaluator.graph.is_expanded(state) {
            visited.set(state, true);
            if self.entries.len() == NO_PARENT as usize {
                return Err(Halt::TooComplex);
            }
            if self.is_urgent(entry) {
                self.urgent.push([self.entries.len() as u32])?;
            }
            self.entries.push(entry)?;
        }
        self.cycles.evaluator.tick(1)
    }

    /// Returns the obligations that can follow `obligation` after `step`. The flag is `false` if they are the same for
    /// all steps from that state.
    fn targets(&mut self, obligation: u32, step: Step) -> Result<(Arc<[u32]>, bool), Halt> {
        let CycleFinder {
            formulas,
            evaluator,
            ..
        } = &mut *self.cycles;
        let mut at = self.obligations[obligation as usize].decision;
        let mut reads_step = false;
        loop {
            match self.decisions.get(at as usize) {
                Some(Decision::Leaf(targets)) => return Ok((targets.clone(), reads_step)),
                Some(Decision::Test(condition, subtrees)) => {
                    reads_step |= formulas.reads_step(*condition);
                    at = subtrees[usize::from(evaluator.holds(formulas, *condition, step)?)];
                }
                None => break,
            }
        }
        self.learn(obligation, step)?;
        self.targets(obligation, step)
    }

    /// Computes the transition of `obligation` for `step`, and adds it to the obligation's decision tree.
    fn learn(&mut self, obligation: u32, step: Step) -> Result<(), Halt> {
        if self.decisions.len() > MAX_DECISIONS {
            self.decisions.clear();
            self.obligations
                .iter_mut()
                .for_each(|obligation| obligation.decision = NONE);
        }
        let CycleFinder {
            formulas,
            evaluator,
            ..
        } = &mut *self.cycles;
        let mut tests = Vec::new();
        let rest = formulas.progress(
            self.obligations[obligation as usize].formula,
            &mut |formulas, condition| {
                evaluator
                    .holds(formulas, condition, step)
                    .inspect(|value| tests.push((condition, *value)))
            },
        )?;
        let mut targets = Vec::new();
        for alternative in formulas.alternatives(rest) {
            targets.extend(self.obligation(alternative)?);
        }
        // Progression is deterministic, so the known part of the path tests the same conditions in the same order.
        let nodes = tests
            .into_iter()
            .map(|(condition, value)| (Decision::Test(condition, [NONE; 2]), value));
        let mut parent: Option<(u32, bool)> = None;
        for (node, value) in nodes.chain([(Decision::Leaf(targets.into()), false)]) {
            let unused = self.decisions.len() as u32;
            let link = match parent.map(|(at, value)| (&mut self.decisions[at as usize], value)) {
                Some((Decision::Test(_, subtrees), value)) => &mut subtrees[usize::from(value)],
                Some((Decision::Leaf(_), _)) => {
                    unreachable!("only the last node of a path is a leaf")
                }
                None => &mut self.obligations[obligation as usize].decision,
            };
            let at = if *link == NONE { unused } else { *link };
            *link = at;
            if at == unused {
                self.decisions.push(node);
            }
            parent = Some((at, value));
        }
        Ok(())
    }
}
