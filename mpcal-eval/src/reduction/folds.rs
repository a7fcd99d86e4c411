//! The recognition of folds whose result and errors do not depend on the order of the elements, such as
//!
//! ```text
//! Sum(f, S) == IF S = {} THEN 0 ELSE LET x == CHOOSE x \in S : TRUE IN f[x] + Sum(f, S \ {x})
//! ```
//!
//! `/\` and `\/` do not qualify, because they can skip an element that fails.

use std::collections::BTreeSet;

use crate::graph::{Binding, Form, Graph, NodeId};
use crate::spec::Builtin;
use crate::value::ValueId;

/// A fold whose result does not depend on the order.
#[derive(Clone, Copy)]
pub(super) struct Fold {
    /// The name or the `CHOOSE` that stands for the next element.
    pub(super) element: NodeId,
    /// `true` if the fold adds, so that a partial result may overflow in only some orders.
    pub(super) is_sum: bool,
}

/// One step of a fold.
struct Step<'g> {
    graph: &'g Graph,
    element: NodeId,
    /// The result for the other elements.
    partial: NodeId,
    /// The names that change from one step to the next.
    changing: Vec<NodeId>,
    operator: Option<Builtin>,
}

/// Returns the nodes from `first` on that `root` uses, without looking into `opaque`.
fn descendants(
    graph: &Graph,
    root: NodeId,
    first: NodeId,
    opaque: Option<NodeId>,
) -> BTreeSet<NodeId> {
    let mut found = BTreeSet::new();
    let mut pending = vec![root];
    while let Some(node) = pending.pop() {
        if node >= first && Some(node) != opaque && found.insert(node) {
            pending.extend(&graph[node].operands);
        }
    }
    found
}

impl Step<'_> {
    /// Returns the fold whose next partial result is `term`, unless the order matters.
    fn into_fold(mut self, term: NodeId) -> Option<Fold> {
        self.commutes(term).then(|| Fold {
            element: self.element,
            is_sum: self.operator == Some(Builtin::Add),
        })
    }

    fn is_independent(&self, term: NodeId) -> bool {
        let first = self.changing.iter().copied().min().unwrap_or_default();
        let used = descendants(self.graph, term, first, Some(self.element));
        !self.changing.iter().any(|name| used.contains(name))
    }

    /// Returns `true` if `term` applies only one associative and commutative operator to the partial result.
    fn commutes(&mut self, term: NodeId) -> bool {
        use Builtin::{Add, If, Intersection, Union};

        match self.graph.view(term) {
            _ if term == self.partial => true,
            (Form::Builtin(If), &[condition, then, otherwise]) => {
                self.is_independent(condition) && self.commutes(then) && self.commutes(otherwise)
            }
            (&Form::Builtin(operator @ (Add | Union | Intersection)), &[left, right]) => {
                *self.operator.get_or_insert(operator) == operator
                    && match self.is_independent(left) {
                        true => self.commutes(right),
                        false => self.is_independent(right) && self.commutes(left),
                    }
            }
            _ => false,
        }
    }
}

/// Recognizes the operator argument of a native fold.
pub(super) fn native(graph: &Graph, lambda: NodeId) -> Option<Fold> {
    let (Form::Lambda, &[element, partial, body]) = graph.view(lambda) else {
        return None;
    };
    Step {
        graph,
        element,
        partial,
        changing: vec![partial],
        operator: None,
    }
    .into_fold(body)
}

/// Recognizes the outermost call of a recursive fold.
pub(super) fn recursive(graph: &Graph, node: NodeId, empty_set: ValueId) -> Option<Fold> {
    let (Form::Recursion, &[result, ref bindings @ .., body]) = graph.view(node) else {
        return None;
    };
    let (Form::Builtin(Builtin::If), &[test, base, step], 0) = (
        &graph[body].form,
        &graph[body].operands[..],
        bindings.len() % 2,
    ) else {
        return None;
    };
    let (Form::Builtin(Builtin::Equal), &[set, empty]) = graph.view(test) else {
        return None;
    };

    let is_call =
        |node: &NodeId| graph[*node].form == Form::Recursion && graph[*node].operands[0] == result;
    let call = descendants(graph, step, result, None)
        .into_iter()
        .rfind(is_call)?;
    let changed = graph[call].operands[1..]
        .chunks(2)
        .filter(|binding| binding[0] != binding[1]);
    let (rest, accumulators): (Vec<_>, Vec<_>) = changed.partition(|binding| binding[0] == set);
    let element = removed_element(graph, rest.first()?[1], set)?;

    let (partial, combined) = match accumulators[..] {
        [] => (call, step),
        [&[accumulator, next]] if step == call => (accumulator, next),
        _ => return None,
    };
    let is_base_case = graph.constant(empty) == Some(empty_set)
        && !descendants(graph, base, result, None).contains(&result);
    let step = Step {
        graph,
        element,
        partial,
        changing: vec![result, set, partial],
        operator: None,
    };
    step.into_fold(combined).filter(|_| is_base_case)
}

/// Returns the `CHOOSE` if `rest` is `set \ {CHOOSE x \in set : TRUE}`.
fn removed_element(graph: &Graph, rest: NodeId, set: NodeId) -> Option<NodeId> {
    let (Form::Builtin(Builtin::Difference), &[whole, removed]) = graph.view(rest) else {
        return None;
    };
    let (Form::Builtin(Builtin::Set), &[element]) = graph.view(removed) else {
        return None;
    };
    let (Form::Binding(Binding::Choose), &[_, candidates, condition]) = graph.view(element) else {
        return None;
    };
    (whole == set && candidates == set && graph.constant(condition) == Some(ValueId::TRUE))
        .then_some(element)
}
