//! Finds the states that lie on a fair cycle which meets an acceptance condition.
//!
//! A tour of a whole strongly connected component (SCC) is the best cycle for each `<>C` in an acceptance condition. If
//! the tour fails only because of some `[]C`, the steps that violate `C` are removed, and the rest is split into SCCs
//! again. Fairness conditions, weak or strong, never need a case distinction, so their cost is linear in their number.
//!
//! Sources: Emerson and Lei, *Modalities for model checking*; Baier et al., *Generic emptiness check for fun and
//! profit*.

use foldhash::HashMap;

use super::evaluator::{Evaluator, Halt, Step, TruthTable};
use super::formulas::Quantifier::{All, Any};
use super::formulas::{FormulaId, Formulas, Node, TRUE};
use super::tarjan::{Partition, Tarjan};
use crate::model::system::Worker;

/// A part of the state graph, and the conjuncts of the acceptance condition that a cycle in it must meet.
#[derive(Clone)]
pub(super) struct Subgraph {
    /// The states, in increasing order.
    pub(super) states: Vec<u32>,
    /// The conditions that a step must satisfy to belong to the subgraph.
    pub(super) filters: Vec<FormulaId>,
    pub(super) clauses: Vec<FormulaId>,
}

/// The places in which a fair, accepting cycle exists.
#[derive(Default)]
pub(super) struct Accepting {
    /// States in which stuttering is such a cycle. A state of one of the `components` may be missing.
    stuttering: Vec<u32>,
    /// Strongly connected subgraphs of which a complete tour is such a cycle. They may overlap.
    pub(super) components: Vec<Subgraph>,
}

/// The result of testing an acceptance condition on a strongly connected subgraph.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// A tour of the whole subgraph meets the condition.
    Met,
    /// No cycle in the subgraph meets the condition.
    Impossible,
    /// The tour does not meet the condition, and a smaller cycle does so exactly if it meets this simpler one.
    Open(FormulaId),
}

/// The index in [`CycleFinder::region_of`] of a state that is in no region.
const NO_REGION: u32 = u32::MAX;

/// The search for fair cycles in one state graph.
pub(super) struct CycleFinder<'a, W> {
    pub(super) formulas: &'a mut Formulas,
    pub(super) evaluator: Evaluator<'a, W>,
    /// The conjuncts of the acceptance condition that makes a cycle fair. A conjunct that rules out a state moves to
    /// the front, because it is likely to rule out the next state too.
    fairness: Vec<FormulaId>,
    /// The conjunct that most recently ruled out a component.
    last_refutation: FormulaId,
    /// For each SCC of the graph that has fair cycles of edges, the states on those cycles.
    regions: Vec<Vec<u32>>,
    region_of: Vec<u32>,
    /// The states outside all regions in which stuttering is fair.
    stuttering: Vec<u32>,
    /// For each acceptance condition, the states of the regions that lie on a fair cycle which meets it.
    on_cycle: HashMap<FormulaId, TruthTable>,
    has_cycle: HashMap<FormulaId, bool>,
    /// For each state, `true` if it is in the component that is being tested.
    is_inside: Vec<bool>,
    tarjan: Tarjan,
    /// The *traps*: the SCCs that no edge leaves and that have no fair cycle. Those without a cycle are listed apart.
    traps: Partition,
    /// `true` if the regions are the traps, and only a complete tour of a dead end counts as a fair cycle.
    pub(super) is_touring_traps: bool,
}

impl<'a, W: Worker> CycleFinder<'a, W> {
    /// Finds the cycles among the expanded states of the graph that meet the acceptance condition `fairness`. All later
    /// searches look only at those.
    pub(super) fn new(
        formulas: &'a mut Formulas,
        evaluator: Evaluator<'a, W>,
        fairness: FormulaId,
    ) -> Result<Self, Halt> {
        let graph = evaluator.graph;
        let mut own = Self {
            fairness: formulas.operands(All, fairness),
            formulas,
            evaluator,
            last_refutation: TRUE,
            regions: Vec::new(),
            region_of: vec![NO_REGION; graph.len() as usize],
            stuttering: Vec::new(),
            on_cycle: HashMap::default(),
            has_cycle: HashMap::default(),
            is_inside: vec![false; graph.len() as usize],
            tarjan: Tarjan::new(graph.len()),
            traps: Partition::default(),
            is_touring_traps: false,
        };
        let states: Vec<_> = (0..graph.len()).filter(|state| graph.is_expanded(*state)).collect();
        let Partition { acyclic, cyclic } = own.tarjan.partition(&mut own.evaluator, own.formulas, &states, &[])?;
        for state in acyclic {
            if own.may_stutter(state)? {
                own.stuttering.push(state);
            } else if graph.steps(state).iter().all(|edge| !graph.is_expanded(edge.to)) {
                own.traps.acyclic.push(state);
            }
        }
        for states in cyclic {
            let (mut accepting, mut todo) = (Accepting::default(), Vec::new());
            let whole = states.clone();
            let component = Subgraph { states, filters: Vec::new(), clauses: own.fairness.clone() };
            own.test_component(component, &mut accepting, &mut todo)?;
            own.refine(todo, TRUE, &mut accepting)?;
            if accepting.components.is_empty() && accepting.stuttering.is_empty() && own.is_closed(&whole) {
                own.traps.cyclic.push(whole);
            }
            let mut region: Vec<_> = accepting.components.into_iter().flat_map(|component| component.states).collect();
            region.sort_unstable();
            region.dedup();
            region.iter().for_each(|state| own.region_of[*state as usize] = own.regions.len() as u32);
            own.stuttering
                .extend(accepting.stuttering.iter().filter(|state| own.region_of[**state as usize] == NO_REGION));
            own.regions.extend(Some(region).filter(|region| !region.is_empty()));
        }
        Ok(own)
    }

    /// Returns `true` if no edge leads from `states` to another expanded state.
    fn is_closed(&mut self, states: &[u32]) -> bool {
        let graph = self.evaluator.graph;
        states.iter().for_each(|state| self.is_inside[*state as usize] = true);
        let mut edges = states.iter().rev().flat_map(|state| graph.steps(*state));
        let is_closed = edges.all(|edge| self.is_inside[edge.to as usize] || !graph.is_expanded(edge.to));
        states.iter().for_each(|state| self.is_inside[*state as usize] = false);
        is_closed
    }

    /// Makes all later searches look at [dead ends](super::dead_ends) instead of fair cycles. Returns `false` if there
    /// can be none.
    pub(super) fn switch_to_traps(&mut self) -> bool {
        let Partition { acyclic, cyclic } = std::mem::take(&mut self.traps);
        self.regions = acyclic.into_iter().map(|state| vec![state]).chain(cyclic).collect();
        self.region_of.fill(NO_REGION);
        for (region, states) in (0..).zip(&self.regions) {
            states.iter().for_each(|state| self.region_of[*state as usize] = region);
        }
        (self.stuttering, self.on_cycle, self.has_cycle) = Default::default();
        self.is_touring_traps = true;
        !self.regions.is_empty()
    }

    /// Returns the states in the region of `state`, which must be in one.
    pub(super) fn region(&self, state: u32) -> &[u32] {
        &self.regions[self.region_of[state as usize] as usize]
    }

    /// Returns `true` if stuttering forever in `state` is fair.
    fn may_stutter(&mut self, state: u32) -> Result<bool, Halt> {
        if let Some(known) = self.evaluator.valuation.may_stutter.get(state) {
            return Ok(known);
        }
        let mut is_fair = true;
        for at in 0..self.fairness.len() {
            if !self.evaluator.holds(self.formulas, self.fairness[at], Step::stutter(state))? {
                self.fairness[..=at].rotate_right(1);
                is_fair = false;
                break;
            }
        }
        self.evaluator.valuation.may_stutter.set(state, is_fair);
        Ok(is_fair)
    }

    /// Returns `true` if stuttering forever in `state` is fair and meets `acceptance`.
    pub(super) fn accepts_stuttering(&mut self, acceptance: FormulaId, state: u32) -> Result<bool, Halt> {
        Ok(self.may_stutter(state)? && self.evaluator.holds(self.formulas, acceptance, Step::stutter(state))?)
    }

    /// Returns `true` if some fair cycle meets `acceptance`.
    pub(super) fn has_cycle(&mut self, acceptance: FormulaId) -> Result<bool, Halt> {
        if let Some(known) = self.has_cycle.get(&acceptance) {
            return Ok(*known);
        }
        let mut found = false;
        for at in 0..self.stuttering.len() {
            found = found || self.accepts_stuttering(acceptance, self.stuttering[at])?;
        }
        for region in 0..self.regions.len() {
            found = found || self.search_region(acceptance, region)?;
        }
        self.has_cycle.insert(acceptance, found);
        Ok(found)
    }

    /// Returns `true` if a fair cycle through `state` meets `acceptance`.
    pub(super) fn is_on_cycle(&mut self, acceptance: FormulaId, state: u32) -> Result<bool, Halt> {
        let region = self.region_of[state as usize];
        if region == NO_REGION {
            // A state in which stuttering is fair lies on a fair cycle, so `new` has either put it into a region or
            // recorded that.
            let is_fair = !self.is_touring_traps && self.evaluator.valuation.may_stutter.get(state) == Some(true);
            return Ok(is_fair && self.accepts_stuttering(acceptance, state)?);
        }
        let known = |own: &Self| own.on_cycle.get(&acceptance)?.get(state);
        if known(self).is_none() {
            self.search_region(acceptance, region as usize)?;
        }
        Ok(known(self) == Some(true))
    }

    /// Records which states of a region lie on a fair cycle that meets `acceptance`. Returns `true` if any does.
    fn search_region(&mut self, acceptance: FormulaId, region: usize) -> Result<bool, Halt> {
        let table = self.on_cycle.entry(acceptance).or_default();
        if table.get(self.regions[region][0]).is_some() {
            return Ok(self.regions[region].iter().any(|state| table.get(*state) == Some(true)));
        }
        if self.is_touring_traps {
            let is_accepted = self.is_accepting_dead_end(acceptance, self.regions[region].clone())?;
            let table = self.on_cycle.entry(acceptance).or_default();
            self.regions[region].iter().for_each(|state| table.set(*state, is_accepted));
            return Ok(is_accepted);
        }
        let Accepting { stuttering, components } = self.accepting_near(acceptance, self.regions[region][0])?;
        let table = self.on_cycle.entry(acceptance).or_default();
        self.regions[region].iter().for_each(|state| table.set(*state, false));
        let states = components.iter().flat_map(|component| &component.states).chain(&stuttering);
        states.for_each(|state| table.set(*state, true));
        Ok(!stuttering.is_empty() || !components.is_empty())
    }

    /// Returns the fair cycles that meet `acceptance` in the region of `state`, which must be in a region.
    pub(super) fn accepting_near(&mut self, acceptance: FormulaId, state: u32) -> Result<Accepting, Halt> {
        let states = self.region(state).to_vec();
        let clauses = [self.formulas.operands(All, acceptance), self.fairness.clone()].concat();
        let mut accepting = Accepting::default();
        self.refine(vec![Subgraph { states, filters: Vec::new(), clauses }], acceptance, &mut accepting)?;
        Ok(accepting)
    }

    /// Adds the accepting cycles of all subgraphs in `todo` to `accepting`. The clauses of each subgraph derive from
    /// fairness and from `acceptance`.
    fn refine(
        &mut self,
        mut todo: Vec<Subgraph>,
        acceptance: FormulaId,
        accepting: &mut Accepting,
    ) -> Result<(), Halt> {
        while let Some(Subgraph { states, mut filters, clauses: all }) = todo.pop() {
            let (mut clauses, mut invariants, mut kept) = (Vec::new(), Vec::new(), Vec::new());
            for clause in all {
                match self.formulas.node(clause) {
                    Node::Temporal(All, condition) if self.formulas.reads_step(*condition) => filters.push(*condition),
                    Node::Temporal(All, condition) => invariants.push(*condition),
                    Node::Literal(..) | Node::Junction(..) | Node::Temporal(Any, _) => clauses.push(clause),
                }
            }
            for state in states {
                if self.evaluator.all_hold(self.formulas, &invariants, Step::stutter(state))? {
                    kept.push(state);
                }
            }
            let partition = self.tarjan.partition(&mut self.evaluator, self.formulas, &kept, &filters)?;
            for state in partition.acyclic {
                if self.accepts_stuttering(acceptance, state)? {
                    accepting.stuttering.push(state);
                }
            }
            for states in partition.cyclic {
                let component = Subgraph { states, filters: filters.clone(), clauses: clauses.clone() };
                self.test_component(component, accepting, &mut todo)?;
            }
        }
        Ok(())
    }

    /// Adds the strongly connected `component` to `accepting` if a tour of it meets its clauses. Otherwise adds the
    /// cases in which a smaller cycle might meet them to `todo`.
    fn test_component(
        &mut self,
        mut component: Subgraph,
        accepting: &mut Accepting,
        todo: &mut Vec<Subgraph>,
    ) -> Result<(), Halt> {
        if let Some(at) = component.clauses.iter().position(|clause| *clause == self.last_refutation) {
            component.clauses.swap(0, at);
        }
        let (mut met, mut open, mut is_possible) = (Vec::new(), Vec::new(), true);
        self.mark(&component, true);
        for clause in &component.clauses {
            match self.test(*clause, &component)? {
                Outcome::Met => met.push(*clause),
                Outcome::Open(rest) => open.extend(self.formulas.operands(All, rest)),
                Outcome::Impossible => {
                    (self.last_refutation, is_possible) = (*clause, false);
                    break;
                }
            }
        }
        // An open conjunction may have conjuncts that are met. Only the others lead to a smaller subgraph.
        let mut unmet = Vec::new();
        for clause in open.into_iter().filter(|_| is_possible) {
            if self.test(clause, &component)? == Outcome::Met { &mut met } else { &mut unmet }.push(clause);
        }
        self.mark(&component, false);
        if !is_possible {
            return Ok(());
        }
        if unmet.iter().any(|clause| matches!(self.formulas.node(*clause), Node::Temporal(All, _))) {
            todo.push(Subgraph { clauses: [unmet, met].concat(), ..component });
        } else if let Some((disjunction, others)) = unmet.split_first() {
            for case in self.formulas.operands(Any, *disjunction) {
                let clauses = [&self.formulas.operands(All, case), others, &met].concat();
                todo.push(Subgraph { clauses, ..component.clone() });
            }
        } else {
            accepting.components.push(component);
        }
        Ok(())
    }

    /// Selects or deselects the component to which [`test`](Self::test) and [`contains`](Self::contains) refer.
    pub(super) fn mark(&mut self, component: &Subgraph, is_inside: bool) {
        component.states.iter().for_each(|state| self.is_inside[*state as usize] = is_inside);
    }

    /// Returns `true` if `step`, which leads to the state `to`, belongs to the marked `component`.
    pub(super) fn contains(&mut self, component: &Subgraph, step: Step, to: u32) -> Result<bool, Halt> {
        Ok(self.is_inside[to as usize] && self.evaluator.all_hold(self.formulas, &component.filters, step)?)
    }

    /// Tests an acceptance condition on the marked `component`.
    pub(super) fn test(&mut self, acceptance: FormulaId, component: &Subgraph) -> Result<Outcome, Halt> {
        Ok(match self.formulas.node(acceptance).clone() {
            Node::Temporal(All, condition) if self.has_step(condition, false, component)? => Outcome::Open(acceptance),
            Node::Temporal(Any, condition) if !self.has_step(condition, true, component)? => Outcome::Impossible,
            Node::Temporal(..) => Outcome::Met,
            Node::Junction(quantifier, parts) => {
                let (mut rest, mut is_open) = (Vec::new(), false);
                for part in parts.iter() {
                    match (quantifier, self.test(*part, component)?) {
                        (All, decisive @ Outcome::Impossible) | (Any, decisive @ Outcome::Met) => return Ok(decisive),
                        (All, Outcome::Met) => rest.push(*part),
                        (Any, Outcome::Impossible) => {}
                        (_, Outcome::Open(simpler)) => {
                            rest.push(simpler);
                            is_open = true;
                        }
                    }
                }
                match quantifier {
                    _ if is_open => Outcome::Open(self.formulas.junction(quantifier, &rest)),
                    All => Outcome::Met,
                    Any => Outcome::Impossible,
                }
            }
            Node::Literal(..) => unreachable!("an acceptance condition has no atom outside a temporal operator"),
        })
    }

    /// Returns `true` if `condition` has the given `value` on some step of the marked `component`.
    fn has_step(&mut self, condition: FormulaId, value: bool, component: &Subgraph) -> Result<bool, Halt> {
        let (graph, reads_step) = (self.evaluator.graph, self.formulas.reads_step(condition));
        for state in component.states.iter().copied() {
            if !reads_step {
                if self.evaluator.holds(self.formulas, condition, Step::stutter(state))? == value {
                    return Ok(true);
                }
                continue;
            }
            for (step, to) in Step::all_from(graph, state).chain([(Step::stutter(state), state)]) {
                if self.contains(component, step, to)? && self.evaluator.holds(self.formulas, condition, step)? == value
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
