//! Liveness checking: searches the state graph for a fair behaviour that violates a temporal property.
//!
//! A counterexample is a lasso: a path from an initial state, followed by a fair cycle that repeats forever. Stuttering
//! in one state also counts as a cycle.
//!
//! A cycle is fair if it satisfies every [`Fairness`](crate::Fairness) condition. It satisfies a condition if it takes
//! a step of the condition's action. Otherwise the action must be disabled in some state of the cycle (weak fairness)
//! or in all of its states (strong fairness). An action is enabled if it has an edge anywhere in the graph, even one
//! that leaves the cycle. Only steps that change the state count, as in `<<A>>_vars`.

mod components;
mod cycle;
mod tableau;

use std::sync::Arc;

use mpcal_values::EvalError;

use self::components::FairComponents;
use self::tableau::{Tableau, MAX_OPERATORS};
pub use crate::model::formula::Formula;
use crate::model::system::{Action, Failure, System};
use crate::search::graph::Graph;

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
    /// Returns `Err` if the property has more temporal operators than the liveness checker supports. The limit exists
    /// because each operator can double the checking time.
    pub(crate) fn check_size(&self) -> Result<(), EvalError> {
        let (name, count) = (&self.name, self.formula.operator_count());
        if count <= MAX_OPERATORS {
            return Ok(());
        }
        Err(EvalError(format!(
            "a conjunct of {name} has {count} temporal operators; at most {MAX_OPERATORS} are supported"
        )))
    }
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

/// The condition under which a cycle in the state graph violates a temporal property (a generalized Büchi condition).
/// The cycle must stay inside `region`. It must also visit at least one state from each of several sets of states, the
/// acceptance sets.
struct AcceptanceCondition {
    /// For each state of the graph, `true` if a cycle that violates the property may pass through that state.
    region: Vec<bool>,
    /// For each state, the acceptance sets to which it belongs, with one bit per set. An acceptance set is a set of
    /// states, one of which a violating cycle has to visit.
    visits: Vec<u16>,
    /// The sets of states that a violating cycle must each visit at least once. The bits have the same meaning as in
    /// `visits`.
    needed: u16,
}

/// Returns a counterexample to the first of `properties` that some fair behaviour violates, or `None` if they all hold.
///
/// # Errors
///
/// Returns `Err` if a predicate cannot be evaluated in a state, or if a formula has more than twelve temporal
/// operators.
pub fn violated<S: System>(system: &S, graph: &Graph, properties: &[Property]) -> Result<Option<Lasso>, Failure> {
    if properties.is_empty() {
        return Ok(None);
    }
    let initial_failure = |error| Failure::Evaluation("the initial state".into(), error);
    let (mut worker, fairness) = (system.worker().map_err(initial_failure)?, system.fairness());
    for property in properties {
        property.check_size().map_err(|why| Failure::Evaluation(property.name.clone(), why))?;
        let tableau = Tableau::new(&property.formula, graph, &mut worker)?;
        let mut ends =
            tableau.violations().map(|(phase, end)| (phase, FairComponents::fair(graph, &fairness, &end), end));
        let Some((phase, components, violation)) = ends.find(|(_, components, _)| !components.is_empty()) else {
            continue;
        };
        let (first, mut path) = tableau.path(phase, |state| components.of(state).is_some());
        let reached = path.last().map_or(first, |edge| edge.to);
        let (from, cycle) = (path.len(), components.cycle(reached, &violation));
        path.extend(&cycle);
        let (mut at, mut steps) = (first, Vec::new());
        for edge in path {
            steps.push((graph.action(&mut worker, at, edge)?, graph.row(edge.to).to_vec()));
            at = edge.to;
        }
        let back_to = (!cycle.is_empty()).then_some(from);
        return Ok(Some(Lasso { property: property.name.clone(), first: graph.row(first).to_vec(), steps, back_to }));
    }
    Ok(None)
}
