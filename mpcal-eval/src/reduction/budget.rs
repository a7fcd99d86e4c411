//! Budgets whose steps change nothing else, such as the number of crashes of nodes that keep all of their state.
//!
//! A budget of `n` gives `n + 1` copies of every state. The search needs only the copy in which it is 0, if:
//!
//! 1. Some alternatives of the next-state relation, the *counted steps*, have the conjuncts `b # 0` and `b' = b - 1`.
//!    No other step and no observer reads or changes `b`.
//! 2. No other step changes a variable that a counted step reads or writes.
//! 3. A counted step from an initial state changes only `b`, and leads to another initial state.
//! 4. Setting `b` to 0 in an initial state yields an initial state.
//! 5. The search evaluates no action on each step. Such an action could fail on a counted step alone.
//!
//! By 2 and 3, a counted step changes only `b` in every reachable state, and a behaviour has finitely many. Leave them
//! out of a behaviour, and set `b` to 0. By 1 and 4, the result is a behaviour too, and the observers see the same, apart
//! from stuttering. No action is enabled in it that was not before, so it keeps a deadlock, and stays fair.
//!
//! This module checks the first two conditions. The program evaluates the others.

use std::collections::BTreeMap;

use super::flow::{Flow, Usage};
use crate::graph::{Binding, Form, Graph, NodeId};
use crate::spec::Builtin;
use crate::value::{Store, ValueId};

/// A budget that meets all conditions.
pub(crate) struct Budget {
    pub(crate) variable: usize,
    /// The labels of the counted steps, which the search then never takes.
    pub(crate) labels: Vec<u32>,
}

/// Returns the variables that meet the first two conditions.
pub(super) fn candidates(graph: &Graph, store: &Store, variable_count: usize) -> Vec<usize> {
    let mut alternatives = BTreeMap::<_, Vec<_>>::new();
    let mut pending = vec![graph.next];
    while let Some(node) = pending.pop() {
        match graph.view(node) {
            (Form::Builtin(Builtin::Or), arms) => pending.extend(arms),
            _ => alternatives
                .entry(budget_of(graph, node))
                .or_default()
                .push(node),
        }
    }

    let is_candidate = |budget: usize| {
        let others = alternatives.iter().filter(|(key, _)| **key != Some(budget));
        let others: Vec<_> = others.flat_map(|(_, steps)| steps).copied().collect();
        let flow = |steps: &[NodeId], observers: &[NodeId]| {
            Flow::of(graph, steps, observers, store, variable_count, None)
        };
        let counted = flow(&alternatives[&Some(budget)], &[])?.variables;
        let rest = flow(&others, &graph.observers)?.variables;

        let is_used = |usage: &Usage| !usage.reads.is_empty() || !usage.changes.is_empty();
        let is_separate = counted
            .iter()
            .zip(&rest)
            .all(|(counted, rest)| !is_used(counted) || rest.changes.is_empty());
        Some(is_separate && !is_used(&rest[budget]))
    };
    let budgets = alternatives.keys().flatten().copied();
    budgets
        .filter(|budget| is_candidate(*budget) == Some(true))
        .collect()
}

/// Returns the variable that counts the steps of `alternative`.
fn budget_of(graph: &Graph, mut alternative: NodeId) -> Option<usize> {
    while let (Form::Binding(Binding::Exists), &[.., body]) = graph.view(alternative) {
        alternative = body;
    }
    let (Form::Builtin(Builtin::And), conjuncts) = graph.view(alternative) else {
        return None;
    };

    let variable = |term: NodeId, is_primed: bool| {
        let part = graph.part(term)?;
        (part.keys.is_empty() && part.is_primed == is_primed).then_some(part.variable)
    };
    let tested = |conjunct: &NodeId| match graph.view(*conjunct) {
        (Form::Builtin(Builtin::NotEqual), &[left, zero]) => {
            variable(left, false).filter(|_| graph.constant(zero) == Some(ValueId::index(0)))
        }
        _ => None,
    };
    let decremented = |conjunct: &NodeId| match graph.view(*conjunct) {
        (Form::Builtin(Builtin::Equal), &[left, right]) => {
            let (old, _) = graph.increment(right).filter(|(_, step)| *step == -1)?;
            variable(left, true).filter(|budget| variable(old, false) == Some(*budget))
        }
        _ => None,
    };

    let mut budgets = conjuncts.iter().filter_map(tested);
    budgets.find(|budget| {
        conjuncts
            .iter()
            .any(|other| decremented(other) == Some(*budget))
    })
}
