//! A flow-insensitive analysis of core terms: the strings and the reads of `pc` of which a value may consist.
//!
//! It tells a label from a message tag of the same spelling, also through operators, instances and the configuration.

use std::collections::{HashMap, HashSet};

use crate::base::operators::{self, Op};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::modules::program::{EntityId, EntityKind, Program, bindings};
use crate::ir::resolved::{BoundId, Expr, ExprKind, Literal};

/// A name whose value comes from other terms.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Node {
    Entity(EntityId),
    Local(BoundId),
}

/// The terms that a set of formulas reaches, and the flow of values between them.
pub(super) struct Flow<'p> {
    program: &'p Program<'p>,
    /// The test for the entities that the translation declares. Their definitions are not followed.
    is_translated: &'p dyn Fn(EntityId) -> bool,
    /// The formulas, followed by the definitions and substitutions that they reach.
    pub(super) bodies: Vec<&'p Expr>,
    /// The terms that supply each name: a body, a substitution, an argument, or the set of a quantifier.
    inputs: HashMap<Node, Vec<&'p Expr>>,
    parameters: HashMap<Node, &'p [BoundId]>,
    reached: HashSet<EntityId>,
}

/// The possible parts of a value.
#[derive(Default)]
pub(super) struct Parts<'p> {
    pub strings: Vec<(Symbol, Span)>,
    /// The process in each read of `pc` or `stack`, or `None` for a read of the whole variable.
    pub control_reads: Vec<Option<&'p Expr>>,
}

impl<'p> Flow<'p> {
    /// Analyses `formulas`. `replacements` has a use of the replacement of each overridden entity.
    pub(super) fn new(
        program: &'p Program<'p>,
        formulas: &'p [Expr],
        replacements: &'p [(EntityId, Expr)],
        is_translated: &'p dyn Fn(EntityId) -> bool,
    ) -> Self {
        let mut flow = Self {
            program,
            is_translated,
            bodies: formulas.iter().collect(),
            inputs: HashMap::new(),
            parameters: HashMap::new(),
            reached: HashSet::new(),
        };
        for (declaration, value) in program
            .instances
            .iter()
            .flat_map(|instance| &instance.substitutions)
        {
            flow.supply(Node::Entity(*declaration), &value.body);
        }
        for (replaced, replacement) in replacements {
            flow.supply(Node::Entity(program.path(*replaced).1), replacement);
        }

        let mut next = 0;
        while let Some(body) = flow.bodies.get(next).copied() {
            flow.connect(body);
            next += 1;
        }

        // Only now is it known which operators each operator parameter stands for.
        for body in flow.bodies.clone() {
            flow.connect_passed_operators(body);
        }
        flow
    }

    fn supply(&mut self, node: Node, value: &'p Expr) {
        self.inputs.entry(node).or_default().push(value);
    }

    fn connect(&mut self, e: &'p Expr) {
        for binding in bindings(e).into_iter().flat_map(|(all, _)| all) {
            for name in &binding.names {
                self.supply(Node::Local(*name), &binding.set);
            }
        }
        if let ExprKind::Let(definitions, _) = &e.kind {
            for definition in definitions {
                let node = Node::Local(definition.bound);
                self.supply(node, &definition.body);
                self.parameters.insert(node, &definition.parameters);
            }
        }

        let node = self.node(e);
        if let Some(Node::Entity(entity)) = node {
            self.reach(entity);
        }
        if let ExprKind::Call(_, arguments) | ExprKind::CallBound(_, arguments) = &e.kind {
            let mut parameters = Vec::new();
            if let ExprKind::Call(entity, _) = e.kind {
                for instance in self.program.path(entity).0 {
                    parameters.extend_from_slice(&self.program.instances[instance].parameters);
                }
            }
            parameters.extend_from_slice(self.parameters_of(node));

            for (parameter, argument) in parameters.into_iter().rev().zip(arguments.iter().rev()) {
                self.supply(Node::Local(parameter), argument);
            }
        }
        e.each_child(&mut |child| self.connect(child));
    }

    /// Supplies the parameters of the operators that the calls in `e` apply indirectly.
    fn connect_passed_operators(&mut self, e: &'p Expr) {
        e.each_child(&mut |child| self.connect_passed_operators(child));
        let (ExprKind::Call(_, arguments)
        | ExprKind::CallBound(_, arguments)
        | ExprKind::Builtin(_, arguments)) = &e.kind
        else {
            return;
        };

        let callees = self.inputs_of(e).to_vec();
        if callees.is_empty() {
            // A native operator such as `SelectSeq` may pass on a part of any operand.
            for parameter in self.passed_parameters(arguments.iter().collect()).concat() {
                for argument in arguments {
                    self.supply(Node::Local(parameter), argument);
                }
            }
        }
        for parameters in self.passed_parameters(callees) {
            for (parameter, argument) in parameters.iter().zip(arguments) {
                self.supply(Node::Local(*parameter), argument);
            }
        }
    }

    /// Returns the parameters of each operator for which one of the terms in `pending` may stand.
    fn passed_parameters(&self, mut pending: Vec<&'p Expr>) -> Vec<&'p [BoundId]> {
        let mut found = Vec::new();
        let mut visited = HashSet::new();
        while let Some(e) = pending.pop() {
            if let ExprKind::Lambda(names, _) = &e.kind {
                found.push(names.as_slice());
            } else if self.lacks_arguments(e) && visited.insert(self.node(e)) {
                found.push(self.parameters_of(self.node(e)));
                pending.extend_from_slice(self.inputs_of(e));
            }
        }
        found
    }

    fn lacks_arguments(&self, e: &Expr) -> bool {
        if let ExprKind::Call(entity, arguments) = &e.kind {
            return arguments.len() < self.program.entity(*entity).parameters.len();
        }
        matches!(&e.kind, ExprKind::CallBound(id, arguments) if arguments.len() < self.program.arity(*id))
    }

    fn reach(&mut self, entity: EntityId) {
        if !self.reached.insert(entity) {
            return;
        }

        let node = Node::Entity(entity);
        if let EntityKind::Defined(definition) = &self.program.entity(entity).kind {
            self.supply(node, &definition.body);
            self.parameters.insert(node, &definition.parameters);
        }
        self.bodies
            .extend(self.inputs.get(&node).into_iter().flatten());
    }

    fn node(&self, e: &Expr) -> Option<Node> {
        if let ExprKind::Bound(id) | ExprKind::CallBound(id, _) = e.kind {
            return Some(Node::Local(id));
        }
        self.callee(e)
            .filter(|entity| !(self.is_translated)(*entity))
            .map(Node::Entity)
    }

    fn callee(&self, e: &Expr) -> Option<EntityId> {
        let ExprKind::Call(entity, _) = e.kind else {
            return None;
        };
        Some(self.program.path(entity).1)
    }

    fn parameters_of(&self, node: Option<Node>) -> &'p [BoundId] {
        node.and_then(|node| self.parameters.get(&node).copied())
            .unwrap_or_default()
    }

    /// Returns the terms that supply the name `e`. There are none if `e` is no name.
    pub(super) fn inputs_of(&self, e: &Expr) -> &[&'p Expr] {
        self.node(e)
            .and_then(|node| self.inputs.get(&node))
            .map_or(&[], Vec::as_slice)
    }

    /// Returns the name of the translation that `e` uses, with or without a prime.
    pub(super) fn translated_name(&self, e: &Expr) -> Option<Symbol> {
        if let Some((Op::Prime, [operand])) = self.operation(e) {
            return self.translated_name(operand);
        }
        let entity = self
            .callee(e)
            .filter(|entity| (self.is_translated)(*entity))?;
        Some(self.program.entity(entity).name)
    }

    /// Returns the operator and the operands of `e`, if it applies a built-in or standard operator.
    pub(super) fn operation<'e>(&self, e: &'e Expr) -> Option<(Op, &'e [Expr])> {
        if let ExprKind::Builtin(operator, operands) = &e.kind {
            return Some((operator.id, &operands[..]));
        }
        let ExprKind::Call(entity, operands) = &e.kind else {
            return None;
        };
        let operator = operators::named(&self.program.entity(*entity).name)?;
        self.program
            .is_native(*entity)
            .then_some((operator.id, &operands[..]))
    }

    /// Returns the two sides of `e` if it compares them, or their elements, for equality.
    pub(super) fn comparison<'e>(&self, e: &'e Expr) -> Option<[&'e Expr; 2]> {
        let (operator, [left, right]) = self.operation(e)? else {
            return None;
        };
        let is_set_operation = matches!(operator, Op::Intersection | Op::Difference);
        (is_relation(operator) || is_set_operation).then_some([left, right])
    }

    /// Returns the possible parts of the value of `e`.
    pub(super) fn parts(&self, e: &'p Expr) -> Parts<'p> {
        let is_control = |e: &Expr| {
            self.translated_name(e)
                .is_some_and(|name| name == "pc" || name == "stack")
        };
        let mut parts = Parts::default();
        let mut visited = HashSet::new();
        let mut pending = vec![e];
        let mut fields = Vec::new();
        let mut takes_domain = false;

        while let Some(e) = pending.pop() {
            if let Some(node) = self.node(e).filter(|node| visited.insert(*node)) {
                // The arguments are visited as children, so those of the operator's other calls stay out.
                visited.extend(
                    self.parameters_of(Some(node))
                        .iter()
                        .copied()
                        .map(Node::Local),
                );
                pending.extend(self.inputs_of(e));
            }

            takes_domain |= matches!(self.operation(e), Some((Op::Domain, _)));
            if let ExprKind::Record(entries) = &e.kind {
                fields.extend(entries.iter().map(|(name, _)| (*name, e.span)));
            }

            match &e.kind {
                ExprKind::Str(text) => parts.strings.push((*text, e.span)),
                ExprKind::Call(entity, _)
                    if let EntityKind::Value(value) = &self.program.entity(*entity).kind =>
                {
                    add_strings(value, e.span, &mut parts);
                }
                ExprKind::Call(..) if is_control(e) => parts.control_reads.push(None),
                ExprKind::Index(function, process) if is_control(function) => {
                    parts.control_reads.push(Some(process))
                }
                ExprKind::Index(value, _) | ExprKind::Let(_, value) => pending.push(value),
                ExprKind::Builtin(operator, _) if is_relation(operator.id) => {}
                _ => e.each_child(&mut |child| pending.push(child)),
            }
        }

        if takes_domain {
            parts.strings.append(&mut fields);
        }
        parts
    }
}

/// Returns `true` for the comparisons whose result is a Boolean.
fn is_relation(operator: Op) -> bool {
    matches!(
        operator,
        Op::Equal | Op::NotEqual | Op::In | Op::NotIn | Op::SubsetEq | Op::BagIn
    )
}

fn add_strings(value: &Literal, span: Span, parts: &mut Parts<'_>) {
    match value {
        Literal::Str(text) => parts.strings.push((*text, span)),
        Literal::Set(elements) => elements
            .iter()
            .for_each(|element| add_strings(element, span, parts)),
        Literal::Bool(_) | Literal::Int(_) | Literal::Model(_) => {}
    }
}
