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
//!
//! The graph of a reduced search is a quotient. The module `lifting` restores the cycles on which fairness tells
//! symmetric processes apart, and `replay` turns a counterexample into a real behaviour.

mod behaviours;
mod components;
mod cycle;
mod dead_ends;
mod definedness;
mod evaluator;
mod formulas;
mod lifting;
pub(crate) mod monitor;
mod paths;
mod product;
pub(crate) mod recorder;
mod regions;
mod replay;
mod state_set;
mod tarjan;
#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;

use mpcal_values::EvalError;

use self::behaviours::BehaviourGraph;
use self::behaviours::reader::GraphReader;
use self::components::CycleFinder;
pub(crate) use self::dead_ends::CutOff;
use self::definedness::TotalPredicates;
use self::evaluator::{Evaluator, Halt, Valuation};
use self::formulas::Quantifier::{All, Any};
use self::formulas::{FormulaId, Formulas};
use self::product::Behaviour;
use self::recorder::{Recorder, StutterTest};
use self::replay::Replayer;
use crate::model::fingerprint::Fingerprint;
pub use crate::model::formula::Formula;
use crate::model::system::{Action, Failure, Fairness, System, Worker, each_difference};
use crate::search::Spill;
use crate::search::graph::{Graph, Path, initial_failure};
use crate::search::pool::WorkerPool;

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
        formulas
            .necessary(negation)
            .map(|_| ())
            .map_err(|_| too_complex(&self.name))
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
pub fn violated<S: System>(
    system: &S,
    graph: &Graph,
    properties: &[Property],
) -> Result<Option<Lasso>, Failure> {
    if properties.is_empty() {
        return Ok(None);
    }
    let mut worker = system.worker().map_err(initial_failure)?;
    let checker = LivenessChecker::new(system, properties);
    let mut checker =
        checker.map_err(|why| Failure::Evaluation("a temporal formula".into(), why))?;
    let checked = behaviours_of(system, graph).and_then(|graph| {
        checker.check(
            &GraphReader::new(&graph, true),
            &mut worker,
            &|| false,
            &|_| {},
        )
    });
    checked
        .expect("a graph without a memory budget uses no files")
        .map_err(|(failure, _)| failure)
}

/// Converts `graph` to the form that the checker reads. The states keep their indices.
fn behaviours_of(system: &impl System, graph: &Graph) -> io::Result<BehaviourGraph> {
    let mut behaviours = BehaviourGraph::new(system.width(), true, None);
    let mut recorder = Recorder::new(&behaviours, true);
    let mut changes = Vec::new();
    for state in 0..graph.len() {
        let row = graph.row(state);
        for edge in graph.steps(state) {
            let next = graph.successor(*edge);
            changes.clear();
            each_difference(row, &next, |at| changes.push([at as u32, next[at]]));
            recorder.push_edge(Fingerprint::of(&[edge.to]), graph.fair(*edge), &changes);
        }
        recorder.push_state(
            Fingerprint::of(&[state]),
            row,
            state < graph.initial(),
            graph.is_expanded(state),
        )?;
    }
    recorder.flush()?;
    recorder.hand_over(&mut behaviours);
    behaviours.link_all(true, &WorkerPool::new(0), &|| false)?;
    Ok(behaviours)
}

/// A counterexample if there is one, or else a failure with the index of its state if that is known.
type Checked = Result<Option<Lasso>, (Failure, Option<u32>)>;

/// The liveness properties of a system, prepared for checking. It can check a graph repeatedly while the graph grows.
struct LivenessChecker {
    formulas: Formulas,
    valuation: Valuation,
    total: TotalPredicates,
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
    /// The source of real behaviours, if the graph is a quotient.
    replayer: Option<Replayer>,
    /// `true` if the cycles of the graph must be [lifted](lifting).
    lifts_cycles: bool,
    /// The width of a state and the memory budget, for a lifted graph.
    width: usize,
    spill: Option<Spill>,
}

impl LivenessChecker {
    /// Returns `Err` if a property or an assumption is too complex.
    fn new(system: &impl System, properties: &[Property]) -> Result<Self, EvalError> {
        let mut formulas = Formulas::new();
        let is_step = |predicate| system.is_step_predicate(predicate);
        let assumptions =
            formulas.add(&Formula::All(system.temporal_assumptions()), true, &is_step);
        formulas
            .necessary(assumptions)
            .map_err(|_| too_complex("the specification"))?;

        // An assumption that no prefix affects, such as fairness, filters the cycles once for all properties. Any
        // other, such as `<>P`, may be met before the cycle, so it must become a part of each violation's formula.
        let (on_cycle, on_prefix): (Vec<_>, Vec<_>) = formulas
            .operands(All, assumptions)
            .into_iter()
            .partition(|part| formulas.ignores_prefix(*part));
        let [on_cycle, on_prefix] =
            [on_cycle, on_prefix].map(|parts| formulas.junction(All, &parts));
        let assumed = formulas
            .on_cycle(on_cycle)
            .map_err(|_| too_complex("the specification"))?;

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
            total: TotalPredicates::new(system, properties),
            fairness: system.fairness(),
            assumed,
            violations,
            finds_cut_offs: false,
            cut_offs: None,
            replayer: system
                .has_bisimilar_keys()
                .then(|| Replayer::new(system, properties)),
            lifts_cycles: system.permutes_fairness(),
            width: system.width(),
            spill: None,
        })
    }

    fn stutter_test(&self) -> StutterTest {
        StutterTest {
            formulas: Arc::new(self.formulas.clone()),
            conjuncts: self.formulas.operands(All, self.assumed),
        }
    }

    /// Returns a counterexample that passes only through expanded states of `graph`. There is none in the result once
    /// `should_stop` returns `true`.
    ///
    /// Calls `on_violation` with the name of a violated property before it builds the counterexample.
    fn check(
        &mut self,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
    ) -> io::Result<Checked> {
        let mut at = 0;
        let found = self.counterexample(graph, worker, should_stop, on_violation, &mut at);
        let name = || self.violations[at].0.clone();
        Ok(match found {
            Ok(found) => Ok(found),
            Err(Halt::Stopped) => Ok(None),
            Err(Halt::Failed(failure, state)) => Err((*failure, state)),
            Err(Halt::TooComplex) => Err((
                Failure::Evaluation(name(), too_complex("the formula")),
                None,
            )),
            Err(Halt::Io(error)) => return Err(error),
        })
    }

    /// Returns the result of [`search`](Self::search) as states and actions.
    fn counterexample(
        &mut self,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
        should_stop: &dyn Fn() -> bool,
        on_violation: &dyn Fn(&Arc<str>),
        at: &mut usize,
    ) -> Result<Option<Lasso>, Halt> {
        if let Some(lifted) = self.lift_cycles(graph, worker, should_stop)? {
            let lifted = GraphReader::new(&lifted, true);
            return self.lifted_counterexample(
                graph,
                &lifted,
                worker,
                should_stop,
                on_violation,
                at,
            );
        }

        let Some(behaviour) = self.search(graph, worker, should_stop, on_violation, at)? else {
            return Ok(None);
        };
        let first = paths::row(graph, behaviour.first())?;
        self.lasso(*at, first, behaviour, graph, worker).map(Some)
    }

    /// Converts a `behaviour` for the violation with the index `at`. It starts in the initial state `first`, or in an
    /// equivalent state.
    fn lasso(
        &self,
        at: usize,
        first: Vec<u32>,
        behaviour: Behaviour,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
    ) -> Result<Lasso, Halt> {
        let Behaviour { prefix, cycle } = paths::shortened(behaviour);
        let (steps, back_to) = match &self.replayer {
            Some(replayer) => replayer.lasso(graph, worker, &first, &prefix, &cycle)?,
            None => {
                let back_to = (!cycle.is_empty()).then_some(prefix.len());
                (
                    paths::decode(graph, worker, &[prefix, cycle].concat())?,
                    back_to,
                )
            }
        };
        Ok(Lasso {
            property: self.violations[at].0.clone(),
            first,
            steps,
            back_to,
        })
    }

    /// Returns a shortest behaviour that ends in `state`, or in an equivalent state.
    fn path_to(
        &self,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
        state: u32,
    ) -> Result<Path, Halt> {
        let steps = paths::steps_from_start(graph, state)?;
        let first = paths::row(graph, steps.first().map_or(state, |step| step.from))?;
        let steps = match &self.replayer {
            Some(replayer) => replayer.lasso(graph, worker, &first, &steps, &[])?.0,
            None => paths::decode(graph, worker, &steps)?,
        };
        Ok((first, steps))
    }

    /// Searches for a fair behaviour that satisfies one of `violations`, and leaves the index of that one in `at`.
    fn search(
        &mut self,
        graph: &GraphReader<'_>,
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
            fairness.extend(
                self.fairness
                    .get(usize::from(n))
                    .map(|condition| self.formulas.fairness(n, condition.is_strong)),
            );
        }
        let fairness = self.formulas.junction(All, &fairness);
        let mut evaluator = Evaluator::new(graph, &mut self.valuation, worker, should_stop);
        self.total.evaluate(&mut evaluator)?;

        let mut cycles =
            CycleFinder::new(&mut self.formulas, evaluator, fairness, self.finds_cut_offs)?;
        for (index, (name, formula)) in self.violations.iter().enumerate() {
            *at = index;
            if let Some(behaviour) =
                product::satisfying(&mut cycles, *formula, &|| on_violation(name))?
            {
                return Ok(Some(behaviour));
            }
        }
        self.cut_offs = self
            .finds_cut_offs
            .then(|| dead_ends::cut_offs(cycles, &self.violations));
        Ok(None)
    }
}
