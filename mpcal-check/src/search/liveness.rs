//! Liveness checking: searches the state graph for a fair behaviour that violates a temporal property.
//!
//! A counterexample is a lasso: a path from an initial state, followed by a cycle that repeats forever. Every state has
//! a stuttering step, which also counts as a cycle.
//!
//! A behaviour is fair if it satisfies the system's [temporal assumptions](System::temporal_assumptions) and every
//! [`Fairness`] condition. A cycle satisfies such a condition if it takes a step of the condition's action. Otherwise
//! the action must be disabled in some state of the cycle (weak fairness) or in all of its states (strong fairness). An
//! action is enabled if it has an edge anywhere in the graph, even one that leaves the cycle. Only steps that change
//! the state count, as in `<<A>>_vars`.
//!
//! The checker first finds the fair cycles, once for all properties. For each conjunct of a property, it then looks
//! among them for cycles on which a violation could end. Only if there are some does it search for a path to one.

mod components;
mod cycle;
mod dead_ends;
mod evaluator;
mod formulas;
pub(crate) mod monitor;
mod product;
mod tarjan;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use mpcal_values::EvalError;

use self::components::CycleFinder;
pub(crate) use self::dead_ends::CutOff;
use self::evaluator::{Evaluator, Halt, Step, Valuation};
use self::formulas::Quantifier::{All, Any};
use self::formulas::{FormulaId, Formulas};
use self::product::Behaviour;
pub use crate::model::formula::Formula;
use crate::model::system::{Action, Failure, Fairness, System, Worker};
use crate::search::graph::{initial_failure, Graph};

/// A named temporal property that every fair behaviour must satisfy.
///
/// A property of the form `P /\ Q` is split into one `Property` for `P` and one for `Q`. Both have the same name.
#[derive(Clone, Debug)]
pub struct Property {
    /// The name of the property, which appears in the report of a violation.
    pub name: Arc<str>,
    /// The temporal formula that must hold.
    pub formula: Formula,
}

impl Property {
    /// Returns `Err` if the property is too complex for the liveness checker, whatever the system.
    #[cfg(feature = "interpret")]
    pub(crate) fn check_size(&self) -> Result<(), EvalError> {
        let mut formulas = Formulas::new();
        let negation = formulas.add(&self.formula, false, &|_| false);
        formulas.necessary(negation).map(|_| ()).map_err(|_| too_complex(&self.name))
    }
}

fn too_complex(name: &str) -> EvalError {
    EvalError(format!(
        "{name} is too complex for liveness checking: its temporal operators combine into too many cases; split it \
         into simpler formulas, or use smaller constants"
    ))
}

/// A counterexample to a liveness property: a finite path that ends in a cycle or in stuttering.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lasso {
    /// The name of the violated property.
    pub property: Arc<str>,
    /// The initial state of the behaviour.
    pub first: Vec<u32>,
    /// The steps of the behaviour, each with the state that it leads to. The last step closes the cycle, unless the
    /// behaviour ends in stuttering.
    pub steps: Vec<(Action, Vec<u32>)>,
    /// The start of the cycle: the zero-based index of the earlier state to which the last step returns. It is `None`
    /// if the behaviour stutters forever in its last state.
    pub back_to: Option<usize>,
}

/// Returns a counterexample to the first of `properties` that some fair behaviour violates, or `None` if they all hold.
///
/// # Errors
///
/// Returns `Err` if a predicate cannot be evaluated, or if the temporal operators of a formula combine into too many
/// cases.
pub fn violated<S: System>(system: &S, graph: &Graph, properties: &[Property]) -> Result<Option<Lasso>, Failure> {
    if properties.is_empty() {
        return Ok(None);
    }
    let mut worker = system.worker().map_err(initial_failure)?;
    let checker = LivenessChecker::new(system, properties);
    let mut checker = checker.map_err(|why| Failure::Evaluation("a temporal formula".into(), why))?;
    checker.check(graph, &mut worker, &|| false, &|_| {}).map_err(|(failure, _)| failure)
}

/// The liveness properties of a system, prepared for checking. It can check a graph repeatedly while the graph grows.
struct LivenessChecker {
    formulas: Formulas,
    valuation: Valuation,
    fairness: Vec<Fairness>,
    /// The acceptance condition for those temporal assumptions on which the prefix of a behaviour has no effect.
    assumed: FormulaId,
    /// For each conjunct of each property, the property's name and the formula that a counterexample satisfies. That
    /// formula includes the other temporal assumptions.
    violations: Vec<(Arc<str>, FormulaId)>,
    /// `true` if a check that finds no violation goes on to look for dead ends.
    finds_cut_offs: bool,
    /// The result of that search, once it has started. A failure there does not affect the verdict.
    cut_offs: Option<Result<Vec<CutOff>, Halt>>,
}

impl LivenessChecker {
    /// Returns `Err` if a property or an assumption is too complex.
    fn new(system: &impl System, properties: &[Property]) -> Result<Self, EvalError> {
        let (mut formulas, is_step) = (Formulas::new(), |predicate| system.is_step_predicate(predicate));
        let assumptions = formulas.add(&Formula::All(system.temporal_assumptions()), true, &is_step);
        formulas.necessary(assumptions).map_err(|_| too_complex("the specification"))?;
        let (on_cycle, on_prefix): (Vec<_>, Vec<_>) =
            formulas.operands(All, assumptions).into_iter().partition(|part| formulas.ignores_prefix(*part));
        let [on_cycle, on_prefix] = [on_cycle, on_prefix].map(|parts| formulas.junction(All, &parts));
        let assumed = formulas.on_cycle(on_cycle).map_err(|_| too_complex("the specification"))?;
        let mut violations = Vec::new();
        for Property { name, formula } in properties {
            let negation = formulas.add(formula, false, &is_step);
            for case in formulas.operands(Any, negation) {
                formulas.necessary(case).map_err(|_| too_complex(name))?;
                violations.push((name.clone(), formulas.junction(All, &[case, on_prefix])));
            }
        }
        Ok(Self {
            formulas,
            valuation: Valuation::default(),
            fairness: system.fairness(),
            assumed,
            violations,
            finds_cut_offs: false,
            cut_offs: None,
        })
    }

    /// Returns `true` if a property or an assumption has a step predicate.
    fn has_step_predicates(&self) -> bool {
        self.formulas.has_step_predicates()
    }

    /// Returns a counterexample that passes only through expanded states of `graph`. Returns `Ok(None)` if there is
    /// none, or as soon as `should_stop` returns `true`. A predicate's failure comes with the index of its state.
    ///
    /// Calls `on_violation` with the name of a violated property before it builds the counterexample.
    fn check(
        &mut self,
        graph: &Graph,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
    ) -> Result<Option<Lasso>, (Failure, Option<u32>)> {
        let mut at = 0;
        let found = self.search(graph, worker, should_stop, on_violation, &mut at);
        let name = || self.violations[at].0.clone();
        match found {
            Ok(Some(behaviour)) => {
                lasso(name(), &behaviour, graph, worker).map(Some).map_err(|failure| (failure, None))
            }
            Ok(None) | Err(Halt::Stopped) => Ok(None),
            Err(Halt::Failed(failure, state)) => Err((failure, Some(state))),
            Err(Halt::TooComplex) => Err((Failure::Evaluation(name(), too_complex("the formula")), None)),
        }
    }

    /// Searches for a fair behaviour that satisfies one of `violations`, and leaves the index of that one in `at`.
    fn search(
        &mut self,
        graph: &Graph,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
        at: &mut usize,
    ) -> Result<Option<Behaviour>, Halt> {
        if self.violations.is_empty() {
            self.cut_offs = self.finds_cut_offs.then(|| Ok(Vec::new()));
            return Ok(None);
        }
        // A condition whose action has no edge is satisfied by every cycle.
        let mut fairness = vec![self.assumed];
        for n in graph.fair_actions() {
            fairness.extend(self.fairness.get(usize::from(n)).map(|own| self.formulas.fairness(n, own.is_strong)));
        }
        let fairness = self.formulas.junction(All, &fairness);
        let evaluator = Evaluator::new(graph, &mut self.valuation, worker, should_stop);
        let mut cycles = CycleFinder::new(&mut self.formulas, evaluator, fairness)?;
        for (index, (name, formula)) in self.violations.iter().enumerate() {
            *at = index;
            if let Some(behaviour) = product::satisfying(&mut cycles, *formula, &|| on_violation(name))? {
                return Ok(Some(behaviour));
            }
        }
        self.cut_offs = self.finds_cut_offs.then(|| dead_ends::cut_offs(cycles, &self.violations));
        Ok(None)
    }
}

/// Converts `behaviour` to states and actions, without its stuttering steps.
fn lasso(property: Arc<str>, behaviour: &Behaviour, graph: &Graph, worker: &mut impl Worker) -> Result<Lasso, Failure> {
    let first = graph.row(behaviour.prefix.first().unwrap_or(&behaviour.cycle[0]).from).to_vec();
    let edges = |steps: &[Step]| steps.iter().filter_map(|step| Some((step.from, step.edge(graph)?))).collect();
    let (mut prefix, mut cycle): (Vec<_>, Vec<_>) = (edges(&behaviour.prefix), edges(&behaviour.cycle));
    // If the prefix ends like the cycle, the same behaviour can enter the cycle earlier.
    while !prefix.is_empty() && prefix.last() == cycle.last() {
        prefix.pop();
        cycle.rotate_right(1);
    }
    let back_to = (!cycle.is_empty()).then_some(prefix.len());
    let mut steps = Vec::new();
    for (from, edge) in prefix.into_iter().chain(cycle) {
        steps.push((graph.action(worker, from, edge)?, graph.row(edge.to).to_vec()));
    }
    Ok(Lasso { property, first, steps, back_to })
}
