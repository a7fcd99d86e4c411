//! Sort inference, in one pass of unification over the graph.
//!
//! Afterwards every term is *equivariant*: permuting the state permutes the term's value by the term's sort. That holds
//! for each permutation that respects the restrictions and maps each constant to itself.

use super::folds;
use super::signatures::{self, Pattern, Signature, VARIABLE_COUNT};
use super::sorts::{Child, Restriction, SortId, Sorts};
use crate::graph::{Binding, Form, Graph, NodeId};
use crate::spec::{Builtin, Location};
use crate::value::{Store, ValueId};

/// A term `variable + offset`, where the variable only ever moves in one direction.
///
/// The term never again has a value that it has passed, so the ids that it has issued can be permuted.
///
/// The test for an idle state breaks that rule: it raises a shrinking counter, to look for a run with further requests.
/// It uses only values above some bound, though. A permutation that moves no id which the term has for those values maps
/// each such run to another, so a state is idle only if all of its permutations are.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Counter {
    pub(super) variable: usize,
    pub(super) offset: i64,
    /// 1 if the variable grows, and -1 if it shrinks.
    pub(super) direction: i64,
}

impl Counter {
    /// Returns `true` if the term has passed `id` once its variable has this `value`.
    pub(super) fn has_passed(self, value: i64, id: i64) -> bool {
        (value + self.offset - id) * self.direction > 0
    }

    /// Returns `true` if the term can have the value `id` after its variable has been raised to `least` or more.
    pub(super) fn may_reissue(self, least: i64, id: ValueId) -> bool {
        let is_below = |id: i64| id < least.saturating_add(self.offset);
        self.direction < 0 && !id.as_small().is_some_and(is_below)
    }
}

pub(super) struct Inference {
    pub(super) sorts: Sorts,
    pub(super) variables: Vec<SortId>,
    /// The values that a permutation must map to themselves.
    pub(super) constants: Vec<(SortId, ValueId, Location)>,
    /// The constant keys with which functions are built or applied, each after the sort of its function.
    pub(super) fields: Vec<(SortId, ValueId, Location)>,
    pub(super) counters: Vec<(SortId, Counter)>,
    /// The sums, each after the sort whose order it follows.
    pub(super) sums: Vec<(SortId, Location)>,
}

struct Pass<'g> {
    graph: &'g Graph,
    found: Inference,
    /// The direction of each variable that is a counter.
    directions: &'g [Option<i64>],
    recursive_folds: Vec<folds::Fold>,
    /// The location of the current node.
    location: Location,
}

impl Inference {
    pub(super) fn of(graph: &Graph, store: &Store, directions: &[Option<i64>]) -> Self {
        let nodes = 0..graph.nodes.len();
        let mut sorts = Sorts::new(nodes.len());
        let variables = directions.iter().map(|_| sorts.fresh()).collect();
        let mut pass = Pass {
            graph,
            found: Self {
                sorts,
                variables,
                constants: Vec::new(),
                fields: Vec::new(),
                counters: Vec::new(),
                sums: Vec::new(),
            },
            directions,
            recursive_folds: nodes
                .clone()
                .filter_map(|node| folds::recursive(graph, node, store.empty_set))
                .collect(),
            location: Location::default(),
        };

        // A report quotes `self = 1`, not just `1`.
        let mut quoted: Vec<_> = graph.nodes.iter().map(|node| node.location).collect();
        for node in graph
            .nodes
            .iter()
            .filter(|node| matches!(node.form, Form::Builtin(_)))
        {
            for operand in node
                .operands
                .iter()
                .filter(|operand| graph.scalar(**operand).is_some())
            {
                if node.location != Location::default() {
                    quoted[*operand] = node.location;
                }
            }
        }

        for node in nodes {
            pass.location = quoted[node];
            pass.node(node);
        }
        for (name, location) in &graph.temporal_names {
            let sorts = &mut pass.found.sorts;
            sorts.restrict(*name, Restriction::Temporal, *location);
        }
        pass.found
    }
}

impl Pass<'_> {
    fn unify(&mut self, one: SortId, other: SortId) {
        self.found.sorts.unify(one, other);
    }

    fn unify_part(&mut self, whole: SortId, child: Child, part: SortId) {
        let known = self.found.sorts.child(whole, child);
        self.unify(known, part);
    }

    fn unify_field(&mut self, function: SortId, key: ValueId, value: SortId) {
        self.unify_part(function, Child::Field(key.0), value);
        self.found.fields.push((function, key, self.location));
    }

    fn restrict(&mut self, sort: SortId, restriction: Restriction) {
        self.found.sorts.restrict(sort, restriction, self.location);
    }

    fn counter(&self, node: NodeId) -> Option<Counter> {
        let (term, offset) = self.graph.increment(node).unwrap_or((node, 0));
        let Form::Variable(variable) = self.graph[term].form else {
            return None;
        };
        Some(Counter {
            variable,
            offset,
            direction: self.directions[variable]?,
        })
    }

    fn node(&mut self, node: NodeId) {
        if let Some(counter) = self.counter(node) {
            return self.found.counters.push((node, counter));
        }

        let (form, operands) = self.graph.view(node);
        match form {
            Form::Name | Form::Failure | Form::Lambda | Form::Evaluate => {}
            Form::Constant(value) => self.found.constants.push((node, *value, self.location)),
            Form::Variable(variable) => self.unify(node, self.found.variables[*variable]),
            Form::Builtin(builtin) => self.builtin(node, *builtin, operands),
            Form::Binding(binding) => self.binding(node, *binding, operands),
            Form::Assign | Form::Bind => self.unify(operands[0], operands[1]),
            Form::Pick => self.unify_part(operands[1], Child::Element, operands[0]),
            Form::Record(keys) => {
                for (key, value) in keys.iter().zip(operands) {
                    self.unify_field(node, *key, *value);
                }
            }
            Form::RecordSet(keys) => {
                let record = self.found.sorts.child(node, Child::Element);
                for (key, set) in keys.iter().zip(operands) {
                    let value = self.found.sorts.child(*set, Child::Element);
                    self.unify_field(record, *key, value);
                }
            }
            Form::Except => {
                self.unify(node, operands[0]);
                self.unify(operands[1], operands[2]);
            }
            Form::Recursion => {
                self.unify(node, operands[0]);
                // The body has no partner, and is the result.
                for pair in operands[1..].chunks(2) {
                    self.unify(pair[0], pair.get(1).copied().unwrap_or(node));
                }
            }
            Form::Ordered => {
                self.unify(node, operands[0]);
                self.restrict(node, Restriction::Order);
            }
        }
    }

    fn binding(&mut self, node: NodeId, binding: Binding, operands: &[NodeId]) {
        let (&body, bounds) = operands.split_last().expect("a binding has a body");
        for bound in bounds.chunks(2) {
            self.unify_part(bound[1], Child::Element, bound[0]);
        }

        match binding {
            Binding::ForAll | Binding::Exists => {}
            Binding::Filter => self.unify(node, bounds[1]),
            Binding::Map => self.unify_part(node, Child::Element, body),
            Binding::Choose => {
                self.unify(node, bounds[0]);
                let fold = self
                    .recursive_folds
                    .iter()
                    .find(|fold| fold.element == node);
                self.enumerate(node, fold.copied());
            }
            Binding::Function => {
                self.unify_part(node, Child::Value, body);
                let key = self.found.sorts.child(node, Child::Key);
                if let [pattern, _] = bounds {
                    return self.unify(key, *pattern);
                }
                for (position, bound) in (1..).zip(bounds.chunks(2)) {
                    self.unify_field(key, ValueId::index(position), bound[0]);
                }
            }
        }
    }

    fn builtin(&mut self, node: NodeId, builtin: Builtin, operands: &[NodeId]) {
        let graph = self.graph;
        let second = operands.get(1).and_then(|second| graph.scalar(*second));
        match (builtin, second, second.and_then(ValueId::as_small)) {
            (Builtin::Set, ..) => operands
                .iter()
                .for_each(|element| self.unify_part(node, Child::Element, *element)),
            (Builtin::Negate, ..) => {
                self.unify(node, operands[0]);
                self.restrict(node, Restriction::Negation);
            }
            (Builtin::Apply, Some(key), _) => self.unify_field(operands[0], key, node),
            (Builtin::Less | Builtin::GreaterOrEqual, _, Some(limit)) => {
                self.restrict(operands[0], Restriction::Threshold(limit))
            }
            (Builtin::Greater | Builtin::LessOrEqual, _, Some(limit)) => {
                self.restrict(operands[0], Restriction::Threshold(limit + 1))
            }
            _ => match signatures::signature(builtin) {
                Some(signature) => self.apply(node, signature),
                None => self.opaque(node),
            },
        }
    }

    fn apply(&mut self, node: NodeId, signature: Signature) {
        let graph = self.graph;
        let operands = &graph[node].operands;
        let mut variables = [None; VARIABLE_COUNT];
        for (sort, pattern) in operands.iter().chain([&node]).zip(signature) {
            self.require(*sort, *pattern, &mut variables);
        }

        let is_fold = graph
            .native_name(node)
            .is_some_and(signatures::is_unordered_fold);
        if let Some(ordered) = variables[0].filter(|_| is_fold) {
            self.enumerate(ordered, folds::native(graph, operands[0]));
        }
    }

    /// Records that the current node takes the values of `sort` in their order, which matters unless it is part of a `fold`.
    fn enumerate(&mut self, sort: SortId, fold: Option<folds::Fold>) {
        match fold {
            None => self.restrict(sort, Restriction::Order),
            Some(fold) if fold.is_sum => self.found.sums.push((sort, self.location)),
            Some(_) => {}
        }
    }

    fn require(&mut self, sort: SortId, pattern: Pattern, variables: &mut [Option<SortId>]) {
        let mut require_part = |pass: &mut Self, child, pattern: &Pattern| {
            if !matches!(pattern, Pattern::Any) {
                let part = pass.found.sorts.child(sort, child);
                pass.require(part, *pattern, variables);
            }
        };

        match pattern {
            Pattern::Any => {}
            Pattern::Number => self.restrict(sort, Restriction::Arithmetic),
            Pattern::Variable(index) => self.unify(*variables[index].get_or_insert(sort), sort),
            Pattern::Set(element) => require_part(self, Child::Element, element),
            Pattern::Map(key, value) => {
                require_part(self, Child::Key, key);
                require_part(self, Child::Value, value);
            }
            Pattern::Seq(item) => {
                require_part(self, Child::Value, item);
                let index = self.found.sorts.child(sort, Child::Key);
                self.restrict(index, Restriction::Position);
                self.restrict(sort, Restriction::Text);
            }
            Pattern::Operator(signature) => {
                for (operand, pattern) in self.graph[sort].operands.iter().zip(signature) {
                    self.require(*operand, *pattern, variables);
                }
            }
        }
    }

    /// Forbids permuting anything that enters or leaves the operator of `node`.
    fn opaque(&mut self, node: NodeId) {
        self.restrict(node, Restriction::Operator);
        for operand in &self.graph[node].operands {
            match self.graph[*operand].form == Form::Lambda {
                true => self.opaque(*operand),
                false => self.restrict(*operand, Restriction::Operator),
            }
        }
    }
}
