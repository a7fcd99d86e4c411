//! [`Graph`], the steps and properties of a specification in a form for static analysis.
//!
//! Every call is inlined and every constant term is evaluated, so an analysis needs no scopes. Actions and critical
//! sections share one set of forms. Nodes may be shared, but each use of a constant or a variable has its own node.

use std::collections::BTreeSet;
use std::ops::Index;

use foldhash::HashSet;

use crate::library;
use crate::spec::{Builtin, Location};
use crate::value::ValueId;

/// An index into [`Graph::nodes`]. The operands of a node have smaller indices than the node.
pub(crate) type NodeId = usize;

#[derive(Default)]
pub(crate) struct Graph {
    pub(crate) nodes: Vec<Node>,
    /// The next-state relation.
    pub(crate) next: NodeId,
    /// The invariants, properties and constraints, and the parts of the fairness conditions that `next` does not cover.
    pub(crate) observers: Vec<NodeId>,
    /// The patterns for each of whose values a liveness check has separate predicates, each with its quantifier.
    pub(crate) temporal_names: Vec<(NodeId, Location)>,
    /// The patterns of the quantifiers around fairness conditions, if those constrain only the final cycle of a behaviour.
    pub(crate) fair_names: Vec<NodeId>,
    /// `true` if `\cdot` or a recursion may assign variables in a way that the nodes do not show.
    pub(crate) has_hidden_writes: bool,
}

#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) form: Form,
    pub(crate) operands: Vec<NodeId>,
    pub(crate) location: Location,
    /// `true` for a statement, and for a term with a prime outside `ENABLED`.
    pub(crate) is_action: bool,
    /// `true` for a formula that contains `[]`, `<>` or `~>`.
    pub(crate) is_temporal: bool,
}

/// The form of a node. Each variant lists its operands.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Form {
    /// An explicit value.
    Constant(ValueId),
    Variable(usize),
    /// A bound name. All of its uses share the node.
    Name,
    /// A term or statement that always fails.
    Failure,
    Builtin(Builtin),
    /// A record or tuple with these keys: the values.
    Record(Vec<ValueId>),
    /// A set of records or tuples with these keys: the sets.
    RecordSet(Vec<ValueId>),
    /// One clause of an `EXCEPT`: the function, its application to the path, and the new value.
    Except,
    /// A pattern and a set for each bound, and then the body.
    Binding(Binding),
    /// The operator argument of a native operator: the parameters, and then the body.
    Lambda,
    /// A call of a recursive operator: the name of its result, and each parameter with its argument. The outermost call
    /// ends with the body.
    Recursion,
    /// A set that is searched in order, so that an early element can hide the failure of a later one: the set.
    Ordered,
    /// An assignment statement: the part of a variable, and its new value.
    Assign,
    /// A statement that binds a name: the name, and the value. Only a load has a prime.
    Bind,
    /// A statement that binds a name to each element of a set: the name, and the set.
    Pick,
    /// A statement that only raises the errors of a term: the term.
    Evaluate,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Binding {
    ForAll,
    Exists,
    Choose,
    Filter,
    Map,
    Function,
}

/// A term of the form `variable[key][key]…`, in which the variable may have a prime.
pub(crate) struct Part {
    pub(crate) variable: usize,
    pub(crate) is_primed: bool,
    pub(crate) keys: Vec<NodeId>,
}

impl Index<NodeId> for Graph {
    type Output = Node;

    fn index(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }
}

impl Graph {
    pub(crate) fn add(&mut self, form: Form, operands: Vec<NodeId>, location: Location) -> NodeId {
        use Builtin::{
            ActionAndChange, ActionOrStutter, Always, Eventually, LeadsTo, Prime, Unchanged,
        };

        let has_action = operands.iter().any(|operand| self[*operand].is_action);
        let is_action = has_action && form != Form::Builtin(Builtin::Enabled)
            || matches!(
                form,
                Form::Builtin(Prime | Unchanged | ActionOrStutter | ActionAndChange)
            );
        let is_temporal = matches!(form, Form::Builtin(Always | Eventually | LeadsTo))
            || operands.iter().any(|operand| self[*operand].is_temporal);

        self.nodes.push(Node {
            form,
            operands,
            location,
            is_action,
            is_temporal,
        });
        self.nodes.len() - 1
    }

    /// Returns the form and the operands of a node, for pattern matching.
    pub(crate) fn view(&self, id: NodeId) -> (&Form, &[NodeId]) {
        (&self[id].form, &self[id].operands)
    }

    pub(crate) fn constant(&self, id: NodeId) -> Option<ValueId> {
        let Form::Constant(value) = self[id].form else {
            return None;
        };
        Some(value)
    }

    /// Returns the value of a constant whose id is the same in every store.
    pub(crate) fn scalar(&self, id: NodeId) -> Option<ValueId> {
        self.constant(id).filter(|value| value.is_immediate())
    }

    /// Returns the name of the native operator that a node applies.
    pub(crate) fn native_name(&self, id: NodeId) -> Option<&'static str> {
        let Form::Builtin(Builtin::Native(native)) = self[id].form else {
            return None;
        };
        Some(library::native(native).name)
    }

    /// Splits `term + number` or `term - number` into the term and the signed number.
    pub(crate) fn increment(&self, id: NodeId) -> Option<(NodeId, i64)> {
        let (sign, term, number) = match self.view(id) {
            (Form::Builtin(Builtin::Add), &[term, number]) => (1, term, number),
            (Form::Builtin(Builtin::Subtract), &[term, number]) => (-1, term, number),
            _ => return None,
        };
        Some((term, sign * self.constant(number)?.as_small()?))
    }

    /// Returns a flag for each node that is `true` if the node only describes the set of membership tests.
    pub(crate) fn tested_sets(&self) -> Vec<bool> {
        use Builtin::{In, NotIn, SubsetOrEqual};

        let mut is_used = vec![false; self.nodes.len()];
        let mut is_tested = vec![true; self.nodes.len()];
        for (id, node) in self.nodes.iter().enumerate().rev() {
            is_tested[id] &= is_used[id];

            // With a prime on its left, `\in` chooses an element.
            let is_test =
                matches!(node.form, Form::Builtin(In | NotIn | SubsetOrEqual)) && !node.is_action;
            for (position, operand) in node.operands.iter().enumerate() {
                is_used[*operand] = true;
                is_tested[*operand] &= is_tested[id] || is_test && position == 1;
            }
        }
        is_tested
    }

    /// Returns the variables of a subscript, or `None` if it has any other part.
    pub(crate) fn listed_variables(&self, subscript: NodeId) -> Option<BTreeSet<usize>> {
        let mut variables = BTreeSet::new();
        let mut pending = vec![subscript];
        while let Some(node) = pending.pop() {
            match self.view(node) {
                (Form::Record(_), items) => pending.extend(items),
                (Form::Variable(variable), _) => variables.extend([*variable]),
                _ => return None,
            }
        }
        Some(variables)
    }

    /// Calls `visit` once for each node of `term`, and goes on to its operands if the result is `true`. This skips the
    /// subscripts and the operands of `UNCHANGED` that only list variables.
    pub(crate) fn walk_without_frames(&self, term: NodeId, mut visit: impl FnMut(NodeId) -> bool) {
        use Builtin::{ActionAndChange, ActionOrStutter, Unchanged};

        let mut seen = HashSet::default();
        let mut pending = vec![term];
        while let Some(node) = pending.pop() {
            match self.view(node) {
                _ if !seen.insert(node) => {}
                (
                    Form::Builtin(Unchanged | ActionAndChange | ActionOrStutter),
                    [action @ .., frame],
                ) if self.listed_variables(*frame).is_some() => {
                    pending.extend(action);
                }
                (_, operands) if visit(node) => pending.extend(operands),
                _ => {}
            }
        }
    }

    pub(crate) fn part(&self, mut id: NodeId) -> Option<Part> {
        let mut keys = Vec::new();
        while let (Form::Builtin(Builtin::Apply), &[function, key]) = self.view(id) {
            keys.insert(0, key);
            id = function;
        }

        let is_primed = self[id].form == Form::Builtin(Builtin::Prime);
        if is_primed {
            id = self[id].operands[0];
        }
        let Form::Variable(variable) = self[id].form else {
            return None;
        };
        Some(Part {
            variable,
            is_primed,
            keys,
        })
    }
}
