//! Finds the states that lie on a fair cycle which meets an acceptance condition.
//!
//! A tour of a whole strongly connected component (SCC) is the best cycle for each `<>C` in an acceptance condition. If
//! the tour fails only because of some `[]C`, the steps that violate `C` are removed, and the rest is split into SCCs
//! again. Fairness conditions, weak or strong, never need a case distinction, so their cost is linear in their number.
//!
//! Sources: Emerson and Lei, *Modalities for model checking*; Baier et al., *Generic emptiness check for fun and
//! profit*.

use foldhash::HashMap;

use super::behaviours::reader::Step;
use super::evaluator::{Evaluator, Halt, TruthTable};
use super::formulas::Quantifier::{All, Any};
use super::formulas::{FormulaId, Formulas, Node, TRUE};
use super::regions::Regions;
use super::state_set::{StateSet, StateSetBuilder};
use super::tarjan::Tarjan;
use crate::model::system::Worker;

/// A part of the state graph, and the conjuncts of the acceptance condition that a cycle in it must meet.
#[derive(Clone)]
pub(super) struct Subgraph {
    pub(super) states: StateSet,
    /// The conditions that a step must satisfy to belong to the subgraph.
    pub(super) filters: Vec<FormulaId>,
    pub(super) clauses: Vec<FormulaId>,
}

/// The places in which a fair, accepting cycle exists.
struct Accepting {
    /// States in which stuttering is such a cycle. One of the `touring` states may be missing.
    stuttering: StateSetBuilder,
    /// The states of the strongly connected subgraphs of which a complete tour is such a cycle.
    touring: StateSetBuilder,
    /// A state of interest, and the first of those subgraphs that contains it.
    wanted: Option<u32>,
    component: Option<Subgraph>,
}

impl Accepting {
    fn new(state_count: u32, wanted: Option<u32>) -> Self {
        let stuttering = StateSetBuilder::new(state_count);
        let touring = StateSetBuilder::new(state_count);
        Self {
            stuttering,
            touring,
            wanted,
            component: None,
        }
    }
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
    regions: Regions,
    /// The states outside all regions in which stuttering is fair.
    stuttering: StateSet,
    /// For each acceptance condition, the states of the regions that lie on a fair cycle which meets it.
    on_cycle: HashMap<FormulaId, TruthTable>,
    has_cycle: HashMap<FormulaId, bool>,
    /// A bitmap of the states in the component that is being tested.
    inside: Vec<u32>,
    tarjan: Tarjan,
    /// The *traps*: the SCCs that no edge leaves and that have no fair cycle. They are listed only on request.
    traps: Regions,
    /// `true` if the regions are the traps, and only a complete tour of a dead end counts as a fair cycle.
    pub(super) is_touring_traps: bool,
}

/// Returns the size of the tables that [`CycleFinder::new`] allocates, with a byte per state for its sets.
pub(super) fn table_bytes(state_count: u32, lists_traps: bool) -> usize {
    let table_count = 2 + usize::from(lists_traps);
    (state_count as usize).saturating_mul(table_count * size_of::<u32>() + 1)
}

impl<'a, W: Worker> CycleFinder<'a, W> {
    /// Finds the cycles among the expanded states of the graph that meet the acceptance condition `fairness`. All later
    /// searches look only at those. `lists_traps` must be `true` for [`switch_to_traps`](Self::switch_to_traps).
    pub(super) fn new(
        formulas: &'a mut Formulas,
        mut evaluator: Evaluator<'a, W>,
        fairness: FormulaId,
        lists_traps: bool,
    ) -> Result<Self, Halt> {
        let graph = evaluator.graph;
        let tarjan = Tarjan::new(&mut evaluator)?;
        let mut this = Self {
            fairness: formulas.operands(All, fairness),
            formulas,
            evaluator,
            last_refutation: TRUE,
            regions: Regions::new(graph.len()),
            stuttering: StateSet::default(),
            on_cycle: HashMap::default(),
            has_cycle: HashMap::default(),
            inside: vec![0; graph.len().div_ceil(32) as usize],
            tarjan,
            traps: Regions::new(if lists_traps { graph.len() } else { 0 }),
            is_touring_traps: false,
        };

        // A state that is unexplored or excluded has no recorded edges. Its actions would seem disabled, and stuttering
        // there would pass for a fair behaviour.
        let states = (0..graph.len())
            .filter(|state| graph.is_expanded(*state))
            .collect();
        let mut partition =
            this.tarjan
                .partition(&mut this.evaluator, this.formulas, &states, &[])?;

        let mut stuttering = StateSetBuilder::new(graph.len());
        for state in partition.acyclic.iter() {
            if this.may_stutter(state)? {
                stuttering.insert(state);
            } else if lists_traps && graph.steps(state)?.all(|step| !graph.is_expanded(step.to)) {
                this.traps.add(&StateSet::from_iter([state]));
            }
        }

        while let Some(states) = partition.next_cyclic()? {
            let mut accepting = Accepting::new(graph.len(), None);
            let mut todo = Vec::new();
            let component = Subgraph {
                states: states.clone(),
                filters: Vec::new(),
                clauses: this.fairness.clone(),
            };
            this.test_component(component, &mut accepting, &mut todo)?;
            this.refine(todo, TRUE, &mut accepting)?;
            let region = accepting.touring.finish();
            let still = accepting.stuttering.finish();
            if lists_traps && region.is_empty() && still.is_empty() && this.is_closed(&states)? {
                this.traps.add(&states);
            }
            this.regions.add(&region);
            still
                .iter()
                .filter(|state| !this.regions.contains(*state))
                .for_each(|state| stuttering.insert(state));
        }
        this.stuttering = stuttering.finish();
        Ok(this)
    }

    /// Returns `true` if no edge leads from `states` to another expanded state.
    fn is_closed(&mut self, states: &StateSet) -> Result<bool, Halt> {
        let graph = self.evaluator.graph;
        let mut is_closed = true;
        self.mark(states, true);
        for state in states.iter().rev() {
            if graph
                .steps(state)?
                .any(|step| !self.is_inside(step.to) && graph.is_expanded(step.to))
            {
                is_closed = false;
                break;
            }
        }
        self.mark(states, false);
        Ok(is_closed)
    }

    /// Makes all later searches look at [dead ends](super::dead_ends) instead of fair cycles. Returns `false` if there
    /// can be none.
    pub(super) fn switch_to_traps(&mut self) -> bool {
        self.regions = std::mem::replace(&mut self.traps, Regions::new(0));
        (self.stuttering, self.on_cycle, self.has_cycle) = Default::default();
        self.is_touring_traps = true;
        !self.regions.heads.is_empty()
    }

    /// Returns the states in the region of `state`, which must be in one.
    pub(super) fn region(&self, state: u32) -> StateSet {
        self.regions.of(state)
    }

    /// Returns `true` if stuttering forever in `state` is fair.
    fn may_stutter(&mut self, state: u32) -> Result<bool, Halt> {
        if let Some(known) = self.evaluator.valuation.may_stutter.get(state) {
            return Ok(known);
        }
        let is_fair = match self.evaluator.graph.may_stutter(state) {
            Some(recorded) => recorded,
            None => self.is_stuttering_fair(state)?,
        };
        self.evaluator.valuation.may_stutter.set(state, is_fair);
        Ok(is_fair)
    }

    fn is_stuttering_fair(&mut self, state: u32) -> Result<bool, Halt> {
        for at in 0..self.fairness.len() {
            if !self
                .evaluator
                .holds(self.formulas, self.fairness[at], Step::stutter(state))?
            {
                self.fairness[..=at].rotate_right(1);
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns `true` if stuttering forever in `state` is fair and meets `acceptance`.
    pub(super) fn accepts_stuttering(
        &mut self,
        acceptance: FormulaId,
        state: u32,
    ) -> Result<bool, Halt> {
        Ok(self.may_stutter(state)?
            && self
                .evaluator
                .holds(self.formulas, acceptance, Step::stutter(state))?)
    }

    /// Returns `true` if some fair cycle meets `acceptance`.
    pub(super) fn has_cycle(&mut self, acceptance: FormulaId) -> Result<bool, Halt> {
        if let Some(known) = self.has_cycle.get(&acceptance) {
            return Ok(*known);
        }
        let mut found = false;
        let stuttering = std::mem::take(&mut self.stuttering);
        for state in stuttering.iter() {
            found = self.accepts_stuttering(acceptance, state)?;
            if found {
                break;
            }
        }
        self.stuttering = stuttering;
        for region in 0..self.regions.heads.len() {
            found = found || self.search_region(acceptance, self.regions.heads[region])?;
        }
        self.has_cycle.insert(acceptance, found);
        Ok(found)
    }

    /// Returns `true` if a fair cycle through `state` meets `acceptance`.
    pub(super) fn is_on_cycle(&mut self, acceptance: FormulaId, state: u32) -> Result<bool, Halt> {
        if !self.regions.contains(state) {
            // A state in which stuttering is fair lies on a fair cycle, so `new` has either put it into a region or
            // recorded that.
            let is_fair = !self.is_touring_traps
                && self.evaluator.valuation.may_stutter.get(state) == Some(true);
            return Ok(is_fair && self.accepts_stuttering(acceptance, state)?);
        }
        let known = |this: &Self| this.on_cycle.get(&acceptance)?.get(state);
        if known(self).is_none() {
            self.search_region(acceptance, state)?;
        }
        Ok(known(self) == Some(true))
    }

    /// Records which states in the region of `member` lie on a fair cycle that meets `acceptance`. Returns `true` if any
    /// does.
    fn search_region(&mut self, acceptance: FormulaId, member: u32) -> Result<bool, Halt> {
        let region = self.region(member);
        let table = self.on_cycle.entry(acceptance).or_default();
        if table.get(member).is_some() {
            return Ok(region.iter().any(|state| table.get(state) == Some(true)));
        }
        let accepted = if self.is_touring_traps {
            let is_accepted = self.is_accepting_dead_end(acceptance, region.clone())?;
            [
                if is_accepted {
                    region.clone()
                } else {
                    StateSet::default()
                },
                StateSet::default(),
            ]
        } else {
            let Accepting {
                stuttering,
                touring,
                ..
            } = self.accepting_in(acceptance, region.clone(), None)?;
            [stuttering.finish(), touring.finish()]
        };
        let table = self.on_cycle.entry(acceptance).or_default();
        region.iter().for_each(|state| table.set(state, false));
        accepted
            .iter()
            .flat_map(StateSet::iter)
            .for_each(|state| table.set(state, true));
        Ok(accepted.iter().any(|states| !states.is_empty()))
    }

    /// Returns a subgraph with `state` of which a tour is fair and meets `acceptance`. There must be one.
    pub(super) fn accepting_component(
        &mut self,
        acceptance: FormulaId,
        state: u32,
    ) -> Result<Subgraph, Halt> {
        let accepting = self.accepting_in(acceptance, self.region(state), Some(state))?;
        Ok(accepting
            .component
            .expect("the state lies on an accepting cycle"))
    }

    /// Returns the fair cycles among `states` that meet `acceptance`.
    fn accepting_in(
        &mut self,
        acceptance: FormulaId,
        states: StateSet,
        wanted: Option<u32>,
    ) -> Result<Accepting, Halt> {
        let clauses = [
            self.formulas.operands(All, acceptance),
            self.fairness.clone(),
        ]
        .concat();
        let mut accepting = Accepting::new(self.evaluator.graph.len(), wanted);
        self.refine(
            vec![Subgraph {
                states,
                filters: Vec::new(),
                clauses,
            }],
            acceptance,
            &mut accepting,
        )?;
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
        while let Some(Subgraph {
            states,
            mut filters,
            clauses: all,
        }) = todo.pop()
        {
            // A cycle meets `[]C` only if all its steps do, so the states or edges that violate `C` can go.
            let mut clauses = Vec::new();
            let mut invariants = Vec::new();
            let mut kept = StateSet::default();
            for clause in all {
                match self.formulas.node(clause) {
                    Node::Temporal(All, condition) if self.formulas.reads_step(*condition) => {
                        filters.push(*condition)
                    }
                    Node::Temporal(All, condition) => invariants.push(*condition),
                    Node::Literal(..) | Node::Junction(..) | Node::Temporal(Any, _) => {
                        clauses.push(clause)
                    }
                }
            }

            for state in states.iter() {
                if self
                    .evaluator
                    .all_hold(self.formulas, &invariants, Step::stutter(state))?
                {
                    kept.push(state);
                }
            }
            let mut partition =
                self.tarjan
                    .partition(&mut self.evaluator, self.formulas, &kept, &filters)?;

            // The only cycle left in such a state is stuttering. Testing it against `clauses` could report a false
            // violation: they lack the conditions in `filters`, which Tarjan's algorithm applies only to edges, and a
            // stuttering step is no edge. The original condition, with fairness, decides that cycle exactly.
            for state in partition.acyclic.iter() {
                if self.accepts_stuttering(acceptance, state)? {
                    accepting.stuttering.insert(state);
                }
            }

            while let Some(states) = partition.next_cyclic()? {
                let component = Subgraph {
                    states,
                    filters: filters.clone(),
                    clauses: clauses.clone(),
                };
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
        if let Some(at) = component
            .clauses
            .iter()
            .position(|clause| *clause == self.last_refutation)
        {
            component.clauses.swap(0, at);
        }

        let mut met = Vec::new();
        let mut open = Vec::new();
        let mut is_possible = true;
        self.mark(&component.states, true);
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
            if self.test(clause, &component)? == Outcome::Met {
                &mut met
            } else {
                &mut unmet
            }
            .push(clause);
        }
        self.mark(&component.states, false);
        if !is_possible {
            return Ok(());
        }

        // An unmet `[]C` shrinks the subgraph without a case distinction, so it goes first. The clauses in `met` must
        // be tested again, because a smaller subgraph may lack the step that satisfied a `<>C`.
        if unmet
            .iter()
            .any(|clause| matches!(self.formulas.node(*clause), Node::Temporal(All, _)))
        {
            todo.push(Subgraph {
                clauses: [unmet, met].concat(),
                ..component
            });
        } else if let Some((disjunction, others)) = unmet.split_first() {
            for case in self.formulas.operands(Any, *disjunction) {
                let clauses = [&self.formulas.operands(All, case), others, &met].concat();
                todo.push(Subgraph {
                    clauses,
                    ..component.clone()
                });
            }
        } else {
            component
                .states
                .iter()
                .for_each(|state| accepting.touring.insert(state));
            if accepting
                .wanted
                .is_some_and(|state| component.states.contains(state))
            {
                accepting.component.get_or_insert(component);
            }
        }
        Ok(())
    }

    /// Selects or deselects the component to which [`test`](Self::test) and [`contains`](Self::contains) refer.
    pub(super) fn mark(&mut self, states: &StateSet, is_inside: bool) {
        states.words.iter().for_each(|[index, bits]| {
            self.inside[*index as usize] = if is_inside { *bits } else { 0 }
        });
    }

    #[inline]
    fn is_inside(&self, state: u32) -> bool {
        self.inside
            .get(state as usize / 32)
            .is_some_and(|bits| bits >> (state % 32) & 1 == 1)
    }

    /// Returns `true` if `step` belongs to the marked `component`.
    #[inline]
    pub(super) fn contains(&mut self, component: &Subgraph, step: Step) -> Result<bool, Halt> {
        Ok(self.is_inside(step.to)
            && self
                .evaluator
                .all_hold(self.formulas, &component.filters, step)?)
    }

    /// Tests an acceptance condition on the marked `component`.
    pub(super) fn test(
        &mut self,
        acceptance: FormulaId,
        component: &Subgraph,
    ) -> Result<Outcome, Halt> {
        Ok(match self.formulas.node(acceptance).clone() {
            Node::Temporal(All, condition) if self.has_step(condition, false, component)? => {
                Outcome::Open(acceptance)
            }
            Node::Temporal(Any, condition) if !self.has_step(condition, true, component)? => {
                Outcome::Impossible
            }
            Node::Temporal(..) => Outcome::Met,
            Node::Junction(quantifier, parts) => {
                let mut rest = Vec::new();
                let mut is_open = false;
                for part in parts.iter() {
                    match (quantifier, self.test(*part, component)?) {
                        (All, decisive @ Outcome::Impossible) | (Any, decisive @ Outcome::Met) => {
                            return Ok(decisive);
                        }
                        // The tour meets this conjunct, but a smaller cycle may not.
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
            Node::Literal(..) => {
                unreachable!("an acceptance condition has no atom outside a temporal operator")
            }
        })
    }

    /// Returns `true` if `condition` has the given `value` on some step of the marked `component`.
    fn has_step(
        &mut self,
        condition: FormulaId,
        value: bool,
        component: &Subgraph,
    ) -> Result<bool, Halt> {
        let graph = self.evaluator.graph;
        let reads_step = self.formulas.reads_step(condition);
        for state in component.states.iter() {
            if !reads_step {
                if self
                    .evaluator
                    .holds(self.formulas, condition, Step::stutter(state))?
                    == value
                {
                    return Ok(true);
                }
                continue;
            }

            // A behaviour may stutter anywhere on a cycle, although the graph has no edge for that step.
            for step in graph.steps(state)?.chain([Step::stutter(state)]) {
                if self.contains(component, step)?
                    && self.evaluator.holds(self.formulas, condition, step)? == value
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
