//! Constructors of typed expressions.

use super::terms::builtin;
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

pub(super) fn set_of(element: Type) -> Type {
    Type::Set(Box::new(element))
}

pub(super) fn function_of(key: Type, value: Type) -> Type {
    Type::Function(Box::new(key), Box::new(value))
}

pub(super) fn binding(name: BoundId, set: Expr) -> Binding {
    Binding {
        names: vec![name],
        tuple: false,
        set: Box::new(set),
    }
}

/// Stores `ty` at `index` in a table that may be too short.
pub(super) fn record_type(table: &mut Vec<Type>, index: usize, ty: Type) {
    if table.len() <= index {
        table.resize(index + 1, Type::Value);
    }
    table[index] = ty;
}

impl Planner<'_> {
    pub(super) fn ty(&self, e: &Expr) -> Type {
        self.types.borrow().of(e.id).clone()
    }

    pub(super) fn bound_type(&self, name: BoundId) -> Type {
        let types = self.types.borrow();
        types
            .bounds
            .get(name.index())
            .cloned()
            .unwrap_or(Type::Value)
    }

    /// Returns the type that `e` has if it is not a placeholder such as `Nil`.
    pub(super) fn payload_type(&self, e: &Expr) -> Type {
        match self.ty(e) {
            Type::Optional(_, payload) => *payload,
            other => other,
        }
    }

    /// Returns the element type of `set`, or `None` if its type is not that of a set.
    pub(super) fn element_type(&self, set: &Expr) -> Option<Type> {
        let Type::Set(element) = self.payload_type(set) else {
            return None;
        };
        Some(*element)
    }

    /// Returns the key and value types of a function or sequence.
    pub(super) fn entry_types(&self, function: &Expr) -> Option<(Type, Type)> {
        match self.payload_type(function) {
            Type::Function(key, value) => Some((*key, *value)),
            Type::Seq(item) => Some((Type::Int, *item)),
            _ => None,
        }
    }

    pub(super) fn is_comparable(&self, ty: &Type) -> bool {
        ty.is_comparable(&self.written.types.records)
    }

    pub(super) fn node(&self, kind: ExprKind, ty: Type) -> Expr {
        let e = self.model.borrow_mut().expr(kind, self.span.get());
        record_type(&mut self.types.borrow_mut().exprs, e.id.index(), ty);
        e
    }

    /// Returns `e` with another type. Other copies of the node keep theirs.
    pub(super) fn retyped(&self, mut e: Expr, ty: Type) -> Expr {
        self.model.borrow_mut().renumber(&mut e);
        record_type(&mut self.types.borrow_mut().exprs, e.id.index(), ty);
        e
    }

    pub(super) fn declare(&self, text: impl Into<Symbol>, ty: Type) -> BoundId {
        let name = self.model.borrow_mut().new_bound(text, self.span.get(), 0);
        record_type(&mut self.types.borrow_mut().bounds, name.index(), ty);
        name
    }

    pub(super) fn name(&self, name: BoundId) -> Expr {
        self.node(ExprKind::Bound(name), self.bound_type(name))
    }

    pub(super) fn boolean(&self, value: bool) -> Expr {
        self.node(ExprKind::Bool(value), Type::Bool)
    }

    pub(super) fn integer(&self, value: i64) -> Expr {
        self.node(ExprKind::Int(value), Type::Int)
    }

    pub(super) fn apply(&self, op: Op, operands: Vec<Expr>, ty: Type) -> Expr {
        self.node(ExprKind::Builtin(op.row(), operands), ty)
    }

    pub(super) fn intrinsic(&self, intrinsic: Intrinsic, operands: Vec<Expr>, ty: Type) -> Expr {
        self.node(ExprKind::Builtin(intrinsic.row(), operands), ty)
    }

    /// Applies a Boolean infix operator.
    pub(super) fn test(&self, left: Expr, op: Op, right: Expr) -> Expr {
        self.apply(op, vec![left, right], Type::Bool)
    }

    /// Applies an infix operator whose result has the type of `left`.
    pub(super) fn infix(&self, left: Expr, op: Op, right: Expr) -> Expr {
        let ty = self.payload_type(&left);
        self.apply(op, vec![left, right], ty)
    }

    pub(super) fn or_else(&self, attempt: Expr, fallback: Expr) -> Expr {
        let ty = self.ty(&fallback);
        self.intrinsic(Intrinsic::Try, vec![attempt, fallback], ty)
    }

    /// Returns the negation of `e`, moved inward as far as the comparisons. Operands keep their order of evaluation.
    pub(super) fn not(&self, e: &Expr) -> Expr {
        const OPPOSITES: [(Op, Op); 4] = [
            (Op::Equal, Op::NotEqual),
            (Op::In, Op::NotIn),
            (Op::Less, Op::GreaterEqual),
            (Op::Greater, Op::LessEqual),
        ];
        let mut pairs = OPPOSITES.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]);
        if let Some((op, operands)) = builtin(e)
            && let Some((_, opposite)) = pairs.find(|pair| pair.0 == op)
        {
            return self.apply(opposite, operands.to_vec(), Type::Bool);
        }

        if let Some((Intrinsic::Try, [attempt, fallback])) = Intrinsic::of(e) {
            return self.or_else(self.not(attempt), self.not(fallback));
        }

        let negate_all = |operands: &[Expr]| operands.iter().map(|e| self.not(e)).collect();
        match (&e.kind, builtin(e)) {
            (ExprKind::Bool(value), _) => self.boolean(!value),
            (ExprKind::And(operands), _) => self.or(negate_all(operands)),
            (ExprKind::Or(operands), _) => self.and(negate_all(operands)),
            (_, Some((Op::Not, [operand]))) => self.cast(operand.clone(), &Type::Bool),
            (_, Some((Op::Implies, [premise, conclusion]))) => {
                self.and(vec![premise.clone(), self.not(conclusion)])
            }
            _ => self.apply(Op::Not, vec![e.clone()], Type::Bool),
        }
    }

    pub(super) fn not_if(&self, is_negated: bool, e: Expr) -> Expr {
        if is_negated { self.not(&e) } else { e }
    }

    pub(super) fn and(&self, operands: Vec<Expr>) -> Expr {
        self.junction(operands, true, ExprKind::And)
    }

    pub(super) fn or(&self, operands: Vec<Expr>) -> Expr {
        self.junction(operands, false, ExprKind::Or)
    }

    fn junction(
        &self,
        mut operands: Vec<Expr>,
        unit: bool,
        kind: fn(Vec<Expr>) -> ExprKind,
    ) -> Expr {
        operands.retain(|e| !matches!(e.kind, ExprKind::Bool(value) if value == unit));

        // A remaining literal decides the result, so later operands are never evaluated.
        let is_literal = |e: &Expr| matches!(e.kind, ExprKind::Bool(_));
        if let Some(deciding) = operands.iter().position(is_literal) {
            operands.truncate(deciding + 1);
        }
        match operands.len() {
            0 => self.boolean(unit),
            1 => self.cast(operands.remove(0), &Type::Bool),
            _ => self.node(kind(operands), Type::Bool),
        }
    }

    /// Returns a conditional of the type of `otherwise`.
    pub(super) fn branch(&self, condition: Expr, then: Expr, otherwise: Expr) -> Expr {
        let ty = self.ty(&otherwise);
        self.node(
            ExprKind::If(condition.into(), then.into(), otherwise.into()),
            ty,
        )
    }

    pub(super) fn definition(&self, name: BoundId, value: Expr) -> LetDefinition {
        LetDefinition {
            bound: name,
            parameters: Vec::new(),
            body: self.cast(value, &self.bound_type(name)),
        }
    }

    /// Adds a lazy definition of `value` to `definitions`, and returns a use of it.
    pub(super) fn define(
        &self,
        text: &str,
        value: Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> Expr {
        let name = self.declare(text, self.ty(&value));
        self.note_definition(name, &value);
        definitions.push(self.definition(name, value));
        self.name(name)
    }

    pub(super) fn let_in(&self, definitions: Vec<LetDefinition>, body: Expr) -> Expr {
        if definitions.is_empty() {
            return body;
        }
        let ty = self.ty(&body);
        self.node(ExprKind::Let(definitions, body.into()), ty)
    }

    pub(super) fn lambda(&self, names: Vec<BoundId>, body: Expr) -> Expr {
        self.node(ExprKind::Lambda(names, body.into()), Type::Value)
    }

    pub(super) fn tuple(&self, items: Vec<Expr>) -> Expr {
        let types = items.iter().map(|item| self.ty(item)).collect();
        self.node(ExprKind::Tuple(items), Type::Tuple(types))
    }

    pub(super) fn index(&self, whole: &Expr, key: Expr, ty: Type) -> Expr {
        self.node(ExprKind::Index(whole.clone().into(), key.into()), ty)
    }

    /// Returns the items of `tuple`, or `None` if its type has no fixed length.
    pub(super) fn items(&self, tuple: &Expr) -> Option<Vec<Expr>> {
        if let ExprKind::Tuple(items) = &tuple.kind {
            return Some(items.clone());
        }
        let Type::Tuple(types) = self.ty(tuple) else {
            return None;
        };
        let item = |(position, ty)| self.index(tuple, self.integer(position), ty);
        Some((1..).zip(types).map(item).collect())
    }

    pub(super) fn field(&self, record: &Expr, field: Symbol) -> Option<Expr> {
        let Type::Record(id) = self.ty(record) else {
            return None;
        };
        let ty = self.written.types.records[id].fields.get(&field)?;
        Some(self.node(ExprKind::Field(record.clone().into(), field), ty.clone()))
    }

    pub(super) fn domain(&self, function: &Expr) -> Option<Expr> {
        let (key, _) = self.entry_types(function)?;
        Some(self.apply(Op::Domain, vec![function.clone()], set_of(key)))
    }

    pub(super) fn cardinality(&self, set: Expr) -> Expr {
        self.apply(Op::Cardinality, vec![set], Type::Int)
    }

    pub(super) fn filter(&self, name: BoundId, set: Expr, predicate: Expr) -> Expr {
        let kind = ExprKind::Filter(binding(name, set), predicate.into());
        self.node(kind, set_of(self.bound_type(name)))
    }

    pub(super) fn image(&self, name: BoundId, set: Expr, value: Expr) -> Expr {
        let ty = set_of(self.ty(&value));
        self.node(ExprKind::Map(value.into(), vec![binding(name, set)]), ty)
    }

    pub(super) fn function(&self, name: BoundId, set: Expr, value: Expr, ty: Type) -> Expr {
        self.node(
            ExprKind::Function(vec![binding(name, set)], value.into()),
            ty,
        )
    }

    pub(super) fn choose(&self, name: BoundId, set: Expr, predicate: Expr) -> Expr {
        let kind = ExprKind::Choose(binding(name, set), predicate.into());
        self.node(kind, self.bound_type(name))
    }

    pub(super) fn quantified(
        &self,
        quantifier: Quantifier,
        name: BoundId,
        set: Expr,
        predicate: Expr,
    ) -> Expr {
        let kind = ExprKind::Quantified(quantifier, vec![binding(name, set)], predicate.into());
        self.node(kind, Type::Bool)
    }
}
