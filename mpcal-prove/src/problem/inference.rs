//! Inference of the constants' types from their uses.
//!
//! Each call of an operator is typed separately. The result is printed as an assumption, and the engine checks every
//! use against it, so an imprecise rule can make a proof fail but cannot make it wrong.

use std::collections::HashMap;

use mpcal_eval::spec::{Binder, Builtin, Definition, DefinitionId, LocalId, Spec, Term, TermKind};
use mpcal_values::Value;

use super::types::Type;
use super::unifier::{Node, NodeId, Unifier};

/// The number of types after which calls are no longer expanded.
const MAX_NODES: usize = 1_000_000;

/// The types of the names of a specification.
pub(super) struct Inference<'s> {
    spec: &'s Spec,
    pub(super) types: Unifier,
    /// The parameters and the result of each symbolic constant.
    pub(super) constants: HashMap<DefinitionId, (Vec<NodeId>, NodeId)>,
    /// The constants that each use may compare with another type, with the type at each use.
    pub(super) sentinels: HashMap<DefinitionId, Vec<NodeId>>,
    variables: HashMap<usize, NodeId>,
    locals: HashMap<LocalId, NodeId>,
    local_definitions: HashMap<LocalId, &'s Definition>,
    /// The definitions that are being expanded.
    open: Vec<&'s Definition>,
}

impl<'s> Inference<'s> {
    pub(super) fn new(spec: &'s Spec) -> Self {
        Self {
            spec,
            types: Unifier::default(),
            constants: HashMap::new(),
            sentinels: HashMap::new(),
            variables: HashMap::new(),
            locals: HashMap::new(),
            local_definitions: HashMap::new(),
            open: Vec::new(),
        }
    }

    /// Visits a formula, and returns the type `Bool`.
    pub(super) fn formula(&mut self, formula: &'s Term) -> NodeId {
        let node = self.infer(formula);
        self.operation(&[node], Type::Bool, Type::Bool)
    }

    /// Returns the type of a call of `definition`.
    pub(super) fn expand(&mut self, definition: &'s Definition, arguments: &[NodeId]) -> NodeId {
        let is_recursive = self.open.iter().any(|open| std::ptr::eq(*open, definition));
        if is_recursive || self.types.len() > MAX_NODES {
            return self.types.unknown();
        }

        let parameters = definition.parameters.iter().map(|parameter| parameter.id);
        self.locals
            .extend(parameters.zip(arguments.iter().copied()));

        self.open.push(definition);
        let result = self.infer(&definition.body);
        self.open.pop();
        result
    }

    pub(super) fn infer(&mut self, term: &'s Term) -> NodeId {
        match &term.kind {
            // A value such as `Nil` is compared with values of any type.
            TermKind::Literal(Value::Model(_)) | TermKind::Unsupported(_) => self.types.unknown(),
            TermKind::Literal(value) => self.types.of_value(value),
            TermKind::Variable(index) => *self
                .variables
                .entry(*index)
                .or_insert_with(|| self.types.unknown()),
            TermKind::Local(id, arguments) => self.local(*id, arguments),
            TermKind::Call(id, arguments) => self.call(*id, arguments),
            TermKind::Builtin(Builtin::Apply, operands) => {
                let function = self.infer(&operands[0]);
                self.entry(function, &operands[1])
            }
            TermKind::Builtin(builtin, operands) => {
                let operands = self.all(operands);
                self.builtin(*builtin, &operands)
            }
            TermKind::Lambda(names, body) => {
                self.declare(names);
                self.infer(body)
            }
            TermKind::Let(definitions, body) => {
                for (id, definition) in definitions {
                    self.locals.remove(id);
                    self.local_definitions.insert(*id, definition);
                }
                self.infer(body)
            }
            TermKind::Case(arms, other) => {
                arms.iter().for_each(|(guard, _)| _ = self.formula(guard));
                let values = self.all(arms.iter().map(|(_, value)| value).chain(other.as_deref()));
                self.types.common(&values)
            }
            TermKind::Record(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, value)| (name.clone(), self.infer(value)))
                    .collect();
                self.types.add(Node::Record(fields))
            }
            TermKind::RecordSet(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, set)| (name.clone(), self.element(set)))
                    .collect();
                self.set_of(Node::Record(fields))
            }
            TermKind::Except(base, updates) => {
                let whole = self.infer(base);
                for update in updates {
                    let old = update
                        .path
                        .iter()
                        .fold(whole, |part, key| self.entry(part, key));
                    self.locals.insert(update.old, old);
                    let new = self.infer(&update.value);
                    self.types.unify(old, new);
                }
                whole
            }
            TermKind::ForAll(binders, body) | TermKind::Exists(binders, body) => {
                self.bind_all(binders);
                self.formula(body)
            }
            TermKind::Choose(binder, body, _) => {
                let element = self.bind(binder);
                self.formula(body);
                element
            }
            TermKind::Filter(binder, body) => {
                let element = self.bind(binder);
                self.formula(body);
                self.types.add(Node::Set(element))
            }
            TermKind::Map(binders, body) => {
                self.bind_all(binders);
                let element = self.infer(body);
                self.types.add(Node::Set(element))
            }
            TermKind::Function(binders, body) => {
                let key = self.bind_all(binders);
                let entry = self.infer(body);
                self.types.add(Node::Function(key, entry))
            }
        }
    }

    fn all(&mut self, terms: impl IntoIterator<Item = &'s Term>) -> Vec<NodeId> {
        terms.into_iter().map(|term| self.infer(term)).collect()
    }

    pub(super) fn element(&mut self, set: &'s Term) -> NodeId {
        let set = self.infer(set);
        self.types.element(set)
    }

    fn set_of(&mut self, element: Node) -> NodeId {
        let element = self.types.add(element);
        self.types.add(Node::Set(element))
    }

    fn local(&mut self, id: LocalId, arguments: &'s [Term]) -> NodeId {
        let arguments = self.all(arguments);
        if let Some(known) = self.locals.get(&id) {
            return *known;
        }

        let result = match self.local_definitions.get(&id) {
            Some(definition) => self.expand(definition, &arguments),
            None => self.types.unknown(),
        };
        self.locals
            .extend(arguments.is_empty().then_some((id, result)));
        result
    }

    fn call(&mut self, id: DefinitionId, arguments: &'s [Term]) -> NodeId {
        if let Some(uses) = self.sentinels.get_mut(&id) {
            let used = self.types.unknown();
            uses.push(used);
            return used;
        }

        let arguments = self.all(arguments);
        let Some((parameters, result)) = self.constants.get(&id) else {
            return self.expand(&self.spec.definitions[id.0 as usize], &arguments);
        };

        for (parameter, argument) in parameters.iter().zip(arguments) {
            self.types.unify(*parameter, argument);
        }
        *result
    }

    fn declare(&mut self, names: &[LocalId]) -> Vec<NodeId> {
        let types: Vec<_> = names.iter().map(|_| self.types.unknown()).collect();
        self.locals.extend(names.iter().copied().zip(types.clone()));
        types
    }

    fn bind(&mut self, binder: &'s Binder) -> NodeId {
        let element = self.element(&binder.set);
        let names = self.declare(&binder.names);
        if binder.is_tuple {
            self.types.require(element, Node::Tuple(names));
        } else {
            self.types.unify(element, names[0]);
        }
        element
    }

    /// Binds all names, and returns the type of the argument of a function over them.
    fn bind_all(&mut self, binders: &'s [Binder]) -> NodeId {
        let elements: Vec<_> = binders.iter().map(|binder| self.bind(binder)).collect();
        match elements[..] {
            [only] => only,
            _ => self.types.add(Node::Tuple(elements)),
        }
    }

    /// Returns the type of `function[key]`.
    fn entry(&mut self, function: NodeId, key: &'s Term) -> NodeId {
        let entry = self.types.unknown();
        let form = match (&key.kind, self.types.get(function)) {
            (TermKind::Literal(Value::Str(name)), _) => {
                Node::Record([(name.as_str().into(), entry)].into())
            }
            (TermKind::Literal(Value::Int(position @ 1..)), Node::Tuple(items)) => {
                return items.get(*position as usize - 1).copied().unwrap_or(entry);
            }
            _ => Node::Function(self.infer(key), entry),
        };
        self.types.require(function, form);
        entry
    }

    fn operation(&mut self, operands: &[NodeId], operand: Type, result: Type) -> NodeId {
        for node in operands {
            self.types.require(*node, Node::Scalar(operand.clone()));
        }
        self.types.scalar(result)
    }

    /// Returns the type of the items of `sequence`.
    fn item(&mut self, sequence: NodeId) -> NodeId {
        let item = self.types.unknown();
        self.types.require(sequence, Node::Seq(item));
        item
    }

    fn builtin(&mut self, builtin: Builtin, operands: &[NodeId]) -> NodeId {
        use Builtin as B;

        match (builtin, operands) {
            (B::And | B::Or | B::Not | B::Implies | B::Equivalent, _) => {
                self.operation(operands, Type::Bool, Type::Bool)
            }
            (
                B::Add | B::Subtract | B::Multiply | B::Divide | B::Modulo | B::Power | B::Negate,
                _,
            ) => self.operation(operands, Type::Int, Type::Int),
            (B::Less | B::LessOrEqual | B::Greater | B::GreaterOrEqual, _) => {
                self.operation(operands, Type::Int, Type::Bool)
            }
            (B::Assert, [condition, ..]) => self.operation(&[*condition], Type::Bool, Type::Bool),
            (B::If, [condition, arms @ ..]) => {
                self.types.require(*condition, Node::Scalar(Type::Bool));
                self.types.common(arms)
            }
            (B::Equal | B::NotEqual, _) => {
                self.types.common(operands);
                self.types.scalar(Type::Bool)
            }
            (B::Tuple, []) => self.types.unknown(),
            (B::Tuple, _) => self.types.add(Node::Tuple(operands.to_vec())),
            (B::Length, [sequence]) => {
                self.item(*sequence);
                self.types.scalar(Type::Int)
            }
            (B::Prime | B::WithCounter(_) | B::WithDifference(_) | B::LibraryCall, [first, ..]) => {
                *first
            }
            (B::Native(_), _) => self.native(builtin, operands),
            _ => self.set_operator(builtin, operands),
        }
    }

    fn set_operator(&mut self, builtin: Builtin, operands: &[NodeId]) -> NodeId {
        use Builtin as B;

        let element = match (builtin, operands) {
            (B::In | B::NotIn, [element, set]) => {
                self.types.require(*set, Node::Set(*element));
                return self.types.scalar(Type::Bool);
            }
            (B::SubsetOrEqual, _) => {
                self.set_operator(B::Union, operands);
                return self.types.scalar(Type::Bool);
            }
            (B::Cardinality, [set]) => {
                self.types.element(*set);
                return self.types.scalar(Type::Int);
            }
            (B::Set, _) => Node::Link(self.types.common(operands)),
            (B::Union | B::Intersection | B::Difference, _) => {
                let set = self.types.common(operands);
                Node::Link(self.types.element(set))
            }
            (B::BigUnion, [sets]) => {
                let set = self.types.element(*sets);
                Node::Link(self.types.element(set))
            }
            (B::Domain, [function]) => {
                let key = self.types.unknown();
                let entry = self.types.unknown();
                self.types.require(*function, Node::Function(key, entry));
                Node::Link(key)
            }
            (B::PowerSet, [set]) => Node::Set(self.types.element(*set)),
            (B::Sequences, [set]) => Node::Seq(self.types.element(*set)),
            (B::Product, _) => Node::Tuple(
                operands
                    .iter()
                    .map(|set| self.types.element(*set))
                    .collect(),
            ),
            (B::FunctionSet, [keys, entries]) => {
                Node::Function(self.types.element(*keys), self.types.element(*entries))
            }
            (B::Naturals | B::Integers | B::Interval, _) => {
                Node::Link(self.operation(operands, Type::Int, Type::Int))
            }
            (B::Booleans, _) => Node::Scalar(Type::Bool),
            (B::Strings, _) => Node::Scalar(Type::Str),
            _ => return self.types.unknown(),
        };
        self.set_of(element)
    }

    fn native(&mut self, builtin: Builtin, operands: &[NodeId]) -> NodeId {
        let operator =
            mpcal_eval::library::operators().find(|operator| operator.builtin == builtin);
        match (operator.map_or("", |operator| operator.name), operands) {
            ("Head" | "Last", [sequence]) => self.item(*sequence),
            ("Append", [sequence, item]) => {
                self.types.require(*sequence, Node::Seq(*item));
                *sequence
            }
            ("Tail" | "Front" | "Reverse" | "SubSeq", [sequence, bounds @ ..]) => {
                self.operation(bounds, Type::Int, Type::Int);
                self.item(*sequence);
                *sequence
            }
            ("SelectSeq", [sequence, _]) => {
                self.item(*sequence);
                *sequence
            }
            ("\\o", _) => {
                let sequence = self.types.common(operands);
                self.item(sequence);
                sequence
            }
            ("@@", _) => self.types.common(operands),
            (":>", [key, entry]) => self.types.add(Node::Function(*key, *entry)),
            ("IsFiniteSet", [_]) => self.set_operator(Builtin::SubsetOrEqual, operands),
            ("Max" | "Min" | "SumSet", [set]) => {
                let element = self.types.element(*set);
                self.operation(&[element], Type::Int, Type::Int)
            }
            _ => self.types.unknown(),
        }
    }
}
