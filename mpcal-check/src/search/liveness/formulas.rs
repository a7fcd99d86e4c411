//! Temporal formulas in negation normal form, hash-consed, and the rewrites that liveness checking needs.
//!
//! A formula without temporal operators is a *condition*, which is true or false of a single step. A lasso satisfies a
//! formula exactly if its cycle satisfies the formula that [remains](Formulas::progress) after its prefix. On a cycle
//! that repeats forever, `[]F` and `<>F` have the same value at every position, because there is no next-state
//! operator. Nested operators can therefore be [flattened](Formulas::on_cycle) into an *acceptance condition*: a
//! combination, by `/\` and `\/`, of `[]C` and `<>C` for conditions `C`.
//!
//! Sources: Bacchus and Kabanza, *Using temporal logics to express search control knowledge for planning*, for
//! progression; Sistla and Clarke, *The complexity of propositional linear temporal logics*, on the logic with `<>`
//! alone.

use std::sync::Arc;

use foldhash::{HashMap, HashSet};

use crate::model::formula::Formula;

/// The index of a formula in [`Formulas`]. Formulas with the same structure have the same index.
pub(super) type FormulaId = u32;

pub(super) const TRUE: FormulaId = 0;
pub(super) const FALSE: FormulaId = 1;

/// The number of operands that flattening one formula may create. Flattening can take exponential space.
const MAX_GROWTH: usize = 1 << 19;

/// The error for a formula whose acceptance condition or automaton is too large to build.
#[derive(Debug)]
pub(super) struct TooComplex;

/// An indivisible condition.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Atom {
    /// The system's state predicate with this index holds in the step's first state.
    State(usize),
    /// The system's step predicate with this index holds.
    Step(usize),
    /// The action of this fairness condition is enabled in the step's first state.
    Enabled(u16),
    /// The step is a step of the action of this fairness condition.
    Taken(u16),
}

/// The choice between an operator and its dual: `All` stands for `/\` and `[]`, and `Any` for `\/` and `<>`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Quantifier {
    All,
    Any,
}

use Quantifier::{All, Any};

impl Quantifier {
    fn dual(self) -> Self {
        match self {
            All => Any,
            Any => All,
        }
    }

    /// Returns the operand that decides a junction: `FALSE` for a conjunction and `TRUE` for a disjunction.
    fn decisive(self) -> FormulaId {
        match self {
            All => FALSE,
            Any => TRUE,
        }
    }
}

/// The outermost operator of a formula, with its operands.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Node {
    /// The claim that the atom has this value.
    Literal(Atom, bool),
    /// A conjunction or disjunction. If it has a temporal operand, only its first operand can be a condition.
    Junction(Quantifier, Arc<[FormulaId]>),
    /// `[]F` or `<>F`.
    Temporal(Quantifier, FormulaId),
}

/// The syntactic properties of a formula.
#[derive(Clone, Copy, Default)]
struct Traits {
    is_temporal: bool,
    /// `true` if an atom occurs outside all temporal operators.
    is_anchored: bool,
    /// `true` if such an atom depends on the step's second state.
    reads_step: bool,
    /// For each quantifier, `true` if its temporal operator does not change the formula's meaning.
    absorbs: [bool; 2],
}

/// A table of hash-consed formulas.
#[derive(Clone)]
pub(super) struct Formulas {
    nodes: Vec<(Node, Traits)>,
    ids: HashMap<Node, FormulaId>,
    flattened: HashMap<(Quantifier, FormulaId), FormulaId>,
    /// The total number of nodes and operands.
    size: usize,
}

impl Formulas {
    pub(super) fn new() -> Self {
        let mut formulas = Self {
            nodes: Vec::new(),
            ids: HashMap::default(),
            flattened: HashMap::default(),
            size: 0,
        };
        for quantifier in [All, Any] {
            formulas.intern(Node::Junction(quantifier, Arc::new([])));
        }
        formulas
    }

    pub(super) fn node(&self, id: FormulaId) -> &Node {
        &self.nodes[id as usize].0
    }

    fn traits(&self, id: FormulaId) -> Traits {
        self.nodes[id as usize].1
    }

    pub(super) fn size(&self) -> usize {
        self.size
    }

    /// Returns `true` if the condition `id` depends on the second state of a step.
    pub(super) fn reads_step(&self, id: FormulaId) -> bool {
        self.traits(id).reads_step
    }

    /// Returns `true` if the formula has an atom outside all temporal operators.
    pub(super) fn is_anchored(&self, id: FormulaId) -> bool {
        self.traits(id).is_anchored
    }

    /// Returns `true` if no finite prefix of a behaviour affects the formula, as for `[]<>P` and for fairness.
    pub(super) fn ignores_prefix(&self, id: FormulaId) -> bool {
        self.traits(id).absorbs == [true; 2]
    }

    /// Returns the conjuncts or the disjuncts of a formula. A condition is not split.
    pub(super) fn operands(&self, quantifier: Quantifier, id: FormulaId) -> Vec<FormulaId> {
        match self.node(id) {
            Node::Junction(connective, parts)
                if *connective == quantifier
                    && (self.traits(id).is_temporal || parts.is_empty()) =>
            {
                parts.to_vec()
            }
            Node::Literal(..) | Node::Junction(..) | Node::Temporal(..) => vec![id],
        }
    }

    /// Returns `true` if some formula in the table has a step predicate.
    pub(super) fn has_step_predicates(&self) -> bool {
        self.nodes
            .iter()
            .any(|(node, _)| matches!(node, Node::Literal(Atom::Step(_), _)))
    }

    fn intern(&mut self, node: Node) -> FormulaId {
        if let Some(id) = self.ids.get(&node) {
            return *id;
        }
        let traits = match &node {
            Node::Literal(atom, _) => {
                let reads_step = matches!(atom, Atom::Step(_) | Atom::Taken(_));
                Traits {
                    is_anchored: true,
                    reads_step,
                    ..Traits::default()
                }
            }
            Node::Junction(_, parts) => {
                self.size += parts.len();
                let any =
                    |has: &dyn Fn(Traits) -> bool| parts.iter().any(|part| has(self.traits(*part)));
                Traits {
                    is_temporal: any(&|part| part.is_temporal),
                    is_anchored: any(&|part| part.is_anchored),
                    reads_step: any(&|part| part.reads_step),
                    absorbs: [0, 1].map(|at| !any(&|part| !part.absorbs[at])),
                }
            }
            Node::Temporal(quantifier, inner) => {
                let mut absorbs = self.traits(*inner).absorbs;
                absorbs[*quantifier as usize] = true;
                Traits {
                    is_temporal: true,
                    absorbs,
                    ..Traits::default()
                }
            }
        };
        let id = self.nodes.len() as FormulaId;
        self.size += 1;
        self.nodes.push((node.clone(), traits));
        self.ids.insert(node, id);
        id
    }

    /// Adds `formula`, or its negation if `value` is `false`.
    pub(super) fn add(
        &mut self,
        formula: &Formula,
        value: bool,
        is_step: &dyn Fn(usize) -> bool,
    ) -> FormulaId {
        let quantifier = if value { All } else { Any };
        match formula {
            Formula::Holds(n) => self.literal(
                if is_step(*n) {
                    Atom::Step(*n)
                } else {
                    Atom::State(*n)
                },
                value,
            ),
            Formula::Not(inner) => self.add(inner, !value, is_step),
            Formula::All(parts) => {
                let parts: Vec<_> = parts
                    .iter()
                    .map(|part| self.add(part, value, is_step))
                    .collect();
                self.junction(quantifier, &parts)
            }
            Formula::Always(inner) => {
                let inner = self.add(inner, value, is_step);
                self.temporal(quantifier, inner)
            }
        }
    }

    fn literal(&mut self, atom: Atom, value: bool) -> FormulaId {
        self.intern(Node::Literal(atom, value))
    }

    /// Returns the acceptance condition for the fairness condition with index `n`.
    pub(super) fn fairness(&mut self, n: u16, is_strong: bool) -> FormulaId {
        // Weak fairness excuses an action that is disabled somewhere on the cycle. Strong fairness excuses it only if
        // it is disabled everywhere.
        let disabled = self.literal(Atom::Enabled(n), false);
        let taken = self.literal(Atom::Taken(n), true);
        let parts = [
            self.temporal(if is_strong { All } else { Any }, disabled),
            self.temporal(Any, taken),
        ];
        self.junction(Any, &parts)
    }

    /// Returns the conjunction or disjunction of `parts`. Conditions keep their order, because one may guard the next
    /// against an evaluation error.
    pub(super) fn junction(&mut self, quantifier: Quantifier, parts: &[FormulaId]) -> FormulaId {
        let mut conditions = Vec::new();
        let mut temporal = Vec::new();
        let mut seen = HashSet::default();
        let mut todo: Vec<_> = parts.iter().rev().copied().collect();
        while let Some(part) = todo.pop() {
            match self.node(part) {
                _ if part == quantifier.decisive() => return part,
                Node::Junction(connective, parts) if *connective == quantifier => {
                    todo.extend(parts.iter().rev())
                }
                _ if self.traits(part).is_temporal => temporal.push(part),
                _ => conditions.extend(seen.insert(part).then_some(part)),
            }
        }
        temporal.sort_unstable();
        temporal.dedup();
        let mut join = |parts: &[FormulaId]| match parts {
            [only] => *only,
            _ => self.intern(Node::Junction(quantifier, parts.into())),
        };
        if !conditions.is_empty() {
            temporal.insert(0, join(&conditions));
        }
        join(&temporal)
    }

    /// Returns `[]inner` or `<>inner`.
    fn temporal(&mut self, quantifier: Quantifier, inner: FormulaId) -> FormulaId {
        if self.traits(inner).absorbs[quantifier as usize] {
            return inner;
        }
        let parts = self.operands(quantifier, inner);
        if parts.len() == 1 {
            return self.intern(Node::Temporal(quantifier, inner));
        }
        let parts: Vec<_> = parts
            .into_iter()
            .map(|part| self.temporal(quantifier, part))
            .collect();
        self.junction(quantifier, &parts)
    }

    /// Returns the acceptance condition that a cycle meets exactly if repeating it forever satisfies the formula `id`,
    /// which must not be [anchored](Self::is_anchored).
    pub(super) fn on_cycle(&mut self, id: FormulaId) -> Result<FormulaId, TooComplex> {
        self.flatten(All, id, self.size + MAX_GROWTH)
    }

    /// Returns the acceptance condition for `[]id` or `<>id`. Fails if the table grows beyond `max_size`.
    fn flatten(
        &mut self,
        quantifier: Quantifier,
        id: FormulaId,
        max_size: usize,
    ) -> Result<FormulaId, TooComplex> {
        if let Some(known) = self.flattened.get(&(quantifier, id)) {
            return Ok(*known);
        }
        if self.size > max_size {
            return Err(TooComplex);
        }
        let flat = match self.node(id).clone() {
            Node::Temporal(nested, inner) => self.flatten(nested, inner, max_size)?,
            Node::Junction(connective, parts) if self.traits(id).is_temporal => {
                let (connective, mut parts) = self.distribute(quantifier, connective, &parts);
                for part in &mut parts {
                    *part = self.flatten(quantifier, *part, max_size)?;
                }
                self.junction(connective, &parts)
            }
            Node::Literal(..) | Node::Junction(..) => self.temporal(quantifier, id),
        };
        self.flattened.insert((quantifier, id), flat);
        Ok(flat)
    }

    /// Rewrites a junction of `parts` into one over which the temporal operator `outer` distributes on a cycle.
    ///
    /// `[]` distributes over every conjunction, and over a disjunction in which at most one operand depends on the
    /// position. Other disjunctions are multiplied out by one step. The rules for `<>` are dual.
    fn distribute(
        &mut self,
        outer: Quantifier,
        connective: Quantifier,
        parts: &[FormulaId],
    ) -> (Quantifier, Vec<FormulaId>) {
        let anchored: Vec<_> = (0..parts.len())
            .filter(|at| self.is_anchored(parts[*at]))
            .collect();
        if connective == outer || anchored.len() < 2 {
            return (connective, parts.to_vec());
        }
        // Only the first operand can be a condition, so this one is a junction with a temporal operand.
        let at = anchored[1];
        let mut parts = parts.to_vec();
        let (mut factors, constant): (Vec<_>, Vec<_>) = self
            .operands(outer, parts[at])
            .into_iter()
            .partition(|factor| self.is_anchored(*factor));
        factors.push(self.junction(outer, &constant));
        for factor in &mut factors {
            parts[at] = *factor;
            *factor = self.junction(outer.dual(), &parts);
        }
        (outer, factors)
    }

    /// Returns an acceptance condition that the cycle of every lasso meets if the lasso satisfies the formula `id`.
    pub(super) fn necessary(&mut self, id: FormulaId) -> Result<FormulaId, TooComplex> {
        match self.node(id).clone() {
            // `<>F` may come true in the prefix, so the cycle need not satisfy it. Requiring that would miss
            // violations. The suffix that satisfies `F` has the same cycle, so what `F` needs is still necessary.
            Node::Temporal(Any, inner) if !self.ignores_prefix(id) => self.necessary(inner),
            Node::Temporal(..) => self.on_cycle(id),
            Node::Junction(quantifier, parts) => {
                let parts = parts
                    .iter()
                    .map(|part| self.necessary(*part))
                    .collect::<Result<Vec<_>, _>>()?;
                Ok(self.junction(quantifier, &parts))
            }
            Node::Literal(..) => Ok(TRUE),
        }
    }

    /// Returns the formula that the rest of a behaviour must satisfy after one step, for the whole behaviour to satisfy
    /// the formula `id`. `holds` evaluates a condition on that step. The result is never anchored.
    pub(super) fn progress<E>(
        &mut self,
        id: FormulaId,
        holds: &mut impl FnMut(&Self, FormulaId) -> Result<bool, E>,
    ) -> Result<FormulaId, E> {
        match self.node(id).clone() {
            _ if self.ignores_prefix(id) => Ok(id),
            Node::Temporal(quantifier, inner) => {
                let now = self.progress(inner, holds)?;
                Ok(self.junction(quantifier, &[now, id]))
            }
            Node::Junction(quantifier, parts) if self.traits(id).is_temporal => {
                let mut rests = Vec::with_capacity(parts.len());
                for part in parts.iter() {
                    match self.progress(*part, holds)? {
                        rest if rest == quantifier.decisive() => return Ok(rest),
                        rest => rests.push(rest),
                    }
                }
                Ok(self.junction(quantifier, &rests))
            }
            Node::Literal(..) | Node::Junction(..) => {
                Ok(if holds(self, id)? { TRUE } else { FALSE })
            }
        }
    }

    /// Splits a formula into formulas whose disjunction is equivalent to it.
    ///
    /// Following the alternatives separately avoids a subset construction. A conjunction of several disjunctions is
    /// left whole, because multiplying it out would be exponential as well.
    pub(super) fn alternatives(&mut self, id: FormulaId) -> Vec<FormulaId> {
        let mut todo = self.operands(Any, id);
        let mut all = Vec::new();
        todo.reverse();
        while let Some(id) = todo.pop() {
            let mut parts = self.operands(All, id);
            let is_choice = |part: FormulaId| {
                matches!(self.node(part), Node::Junction(Any, _))
                    && self.traits(part).is_temporal
                    && !self.ignores_prefix(part)
            };
            let choices: Vec<_> = (0..parts.len())
                .filter(|at| is_choice(parts[*at]))
                .collect();
            let [at] = choices[..] else {
                all.push(id);
                continue;
            };
            for choice in self.operands(Any, parts[at]).into_iter().rev() {
                parts[at] = choice;
                todo.push(self.junction(All, &parts));
            }
        }
        all
    }

    /// Returns `true` if the formula waits for something that has to happen only once, like `<>(P /\ []Q)`. A cycle
    /// that satisfies it also leads to a simpler formula, so only that one needs a search for cycles.
    pub(super) fn is_transient(&self, id: FormulaId) -> bool {
        let mut is_waiting = false;
        for part in self
            .operands(All, id)
            .into_iter()
            .filter(|part| !self.ignores_prefix(*part))
        {
            match self.node(part) {
                Node::Temporal(Any, _) => is_waiting = true,
                Node::Temporal(All, inner) if !self.traits(*inner).is_temporal => {}
                Node::Literal(..) | Node::Junction(..) | Node::Temporal(All, _) => return false,
            }
        }
        is_waiting
    }
}
