//! The transfer functions of expressions, apart from the built-in operators.

use super::analysis::Analysis;
use super::misuse::Misuse;
use super::taint::{Part, Taint};
use crate::base::source::Span;
use crate::ir::resolved::{Binding, BoundId, ConstantId, Expr, ExprKind, Literal, PathStep};
use crate::middle::infer::is_placeholder_name;

impl<'m> Analysis<'m> {
    /// Returns the taint of `e`, and reports the misuses inside it.
    pub(super) fn expr(&mut self, e: &'m Expr) -> Taint {
        let taint = self.evaluate(e);
        self.check_type(&taint, |types| types.exprs.get(e.id.index()), e.span);
        taint
    }

    pub(super) fn exprs(&mut self, list: &'m [Expr]) -> Vec<Taint> {
        list.iter().map(|e| self.expr(e)).collect()
    }

    fn evaluate(&mut self, e: &'m Expr) -> Taint {
        match &e.kind {
            ExprKind::Bool(_)
            | ExprKind::Str(_)
            | ExprKind::ModelValue(_)
            | ExprKind::DefaultInit => Taint::default(),
            ExprKind::Int(_) | ExprKind::SelfId | ExprKind::BuiltinRef(_) => Taint::clean(),
            ExprKind::Opaque(text, _) => {
                self.opaque.insert(e.span, *text);
                Taint::clean()
            }

            ExprKind::Variable(id) => self.variable(*id),
            ExprKind::Read(parameter, indices) => self.read(*parameter, indices, e.span),
            ExprKind::Bound(id) => self.call_bound(*id, &[]),
            ExprKind::MappedVariable => {
                let access = self.access.as_ref();
                access.map_or_else(Taint::clean, |access| access.variable.clone())
            }
            ExprKind::MappedValue => {
                let access = self.access.as_ref();
                access.map_or_else(Taint::clean, |access| access.value.clone())
            }

            ExprKind::Constant(id) => self.constant(*id, &[], e.span),
            ExprKind::CallConstant(id, arguments) => self.constant(*id, arguments, e.span),
            ExprKind::Call(id, arguments) => {
                let arguments = self.exprs(arguments);
                self.call(*id, arguments, e.span)
            }
            ExprKind::CallBound(id, arguments) => self.call_bound(*id, arguments),
            ExprKind::Builtin(operator, operands) => self.builtin(operator.id, operands, e.span),

            // Specialization has left this operator to a callee that the analysis cannot follow. That callee may not
            // pass it an instant, and may not get one from it.
            ExprKind::OperatorRef(id) => {
                let arity = self.model.operators[id.index()].parameters.len();
                self.escape(e, arity)
            }
            ExprKind::Lambda(names, _) => self.escape(e, names.len()),

            ExprKind::And(operands) | ExprKind::Or(operands) => {
                for operand in operands {
                    self.inspect(operand, Misuse::Inspection);
                }
                Taint::default()
            }
            ExprKind::If(condition, then, otherwise) => {
                self.inspect(condition, Misuse::Inspection);
                self.expr(then).join(self.expr(otherwise))
            }
            ExprKind::Case(arms, other) => {
                let mut result = Taint::default();
                for (guard, value) in arms {
                    self.inspect(guard, Misuse::Inspection);
                    result.absorb(self.expr(value));
                }
                result.join(other.iter().map(|value| self.expr(value)).collect())
            }
            ExprKind::Let(definitions, body) => {
                for definition in definitions {
                    if definition.parameters.is_empty() {
                        let value = self.expr(&definition.body);
                        self.bind(definition.bound, value);
                    } else {
                        self.let_operators.insert(definition.bound, definition);
                    }
                }
                self.expr(body)
            }

            ExprKind::Index(function, key) => {
                let function = self.expr(function);
                function.part(self.key(key))
            }
            ExprKind::Field(record, name) => self.expr(record).part(Part::Field(*name)),
            ExprKind::Tuple(items) => (1..)
                .zip(items)
                .map(|(position, item)| self.expr(item).inside(&[Part::Position(position)]))
                .collect(),
            ExprKind::Record(fields) => fields
                .iter()
                .map(|(name, value)| self.expr(value).inside(&[Part::Field(*name)]))
                .collect(),
            ExprKind::Function(bindings, value) => self.function(bindings, value),
            ExprKind::Except(base, updates) => {
                let mut result = self.expr(base);
                for update in updates {
                    let path = self.path(&update.path);
                    self.bind(update.at, result.part_at(&path));
                    result = result.except(&path, self.expr(&update.value));
                }
                result
            }

            ExprKind::Set(elements) => elements.iter().map(|e| self.singleton(e)).collect(),
            ExprKind::Map(element, bindings) => {
                self.bind_all(bindings);
                self.singleton(element)
            }
            ExprKind::Filter(binding, condition) => {
                let element = self.bind_element(binding);
                self.inspect(condition, Misuse::Inspection);
                element.inside(&[Part::Element])
            }
            ExprKind::Quantified(_, bindings, condition) => {
                self.bind_all(bindings);
                self.inspect(condition, Misuse::Inspection);
                Taint::default()
            }
            ExprKind::Choose(binding, condition) => {
                let element = self.bind_element(binding);
                self.forbid(&element, Misuse::Choose, binding.set.span);
                self.inspect(condition, Misuse::Inspection);
                element
            }
            ExprKind::RecordSet(_) | ExprKind::FunctionSet(..) => {
                e.each_child(&mut |set| _ = self.inspect(set, Misuse::Inspection));
                Taint::clean()
            }
        }
    }

    /// Returns the part that the index `key` selects.
    pub(super) fn key(&mut self, key: &'m Expr) -> Part {
        self.inspect(key, Misuse::Key);
        Part::at(key)
    }

    pub(super) fn path(&mut self, path: &'m [PathStep]) -> Vec<Part> {
        let part = |step: &'m PathStep| match step {
            PathStep::Index(key) => self.key(key),
            PathStep::Field(name) => Part::Field(*name),
        };
        path.iter().map(part).collect()
    }

    /// Binds the names of `binding`, and returns the taint of an element of its set.
    pub(super) fn bind_element(&mut self, binding: &'m Binding) -> Taint {
        let element = self.expr(&binding.set).part(Part::Element);
        for (position, name) in (1..).zip(&binding.names) {
            let value = match binding.tuple {
                true => element.part(Part::Position(position)),
                false => element.clone(),
            };
            self.bind(*name, value);
        }
        element
    }

    fn bind_all(&mut self, bindings: &'m [Binding]) {
        for binding in bindings {
            self.bind_element(binding);
        }
    }

    /// Returns the result of `operator`, which is an argument of another operator.
    pub(super) fn apply(&mut self, operator: &'m Expr, arguments: Vec<Taint>) -> Taint {
        if let ExprKind::Lambda(names, body) = &operator.kind {
            for (name, argument) in names.iter().zip(arguments) {
                self.bind(*name, argument);
            }
            return self.expr(body);
        }
        if let ExprKind::OperatorRef(id) = operator.kind {
            return self.call(id, arguments, operator.span);
        }

        let arguments: Taint = arguments.into_iter().collect();
        self.forbid(&arguments, Misuse::Inspection, operator.span);
        self.expr(operator)
    }

    fn escape(&mut self, operator: &'m Expr, arity: usize) -> Taint {
        let result = self.apply(operator, vec![Taint::clean(); arity]);
        self.forbid(&result, Misuse::Inspection, operator.span);
        Taint::clean()
    }

    fn singleton(&mut self, element: &'m Expr) -> Taint {
        let span = element.span;
        let element = self.expr(element);
        if !self.is_outcome(&element, &[]) {
            self.forbid(&element, Misuse::SetElement, span);
        }
        element.inside(&[Part::Element])
    }

    fn function(&mut self, bindings: &'m [Binding], value: &'m Expr) -> Taint {
        let is_unary = matches!(bindings, [binding] if binding.tuple || binding.names.len() == 1);
        let key_path: &[Part] = match is_unary {
            true => &[Part::Key],
            false => &[Part::Key, Part::Entry],
        };

        let mut result = Taint::default();
        for binding in bindings {
            let key = self.bind_element(binding);
            if key.has_instant() {
                self.forbid(&key, Misuse::Key, binding.set.span);
                result.absorb(key.inside(key_path));
            }
        }
        result.join(self.expr(value).inside(&[Part::Entry]))
    }

    /// Returns the value of a bound name, or the result of a `LET` operator.
    fn call_bound(&mut self, id: BoundId, arguments: &'m [Expr]) -> Taint {
        if let Some(definition) = self.let_operators.get(&id).copied() {
            let arguments = self.exprs(arguments).into_iter();
            let arguments = arguments.chain(std::iter::repeat_with(Taint::clean));
            for (parameter, argument) in definition.parameters.iter().zip(arguments) {
                self.bind(*parameter, argument);
            }

            // Specialization lifts recursive definitions, except in an operator for which it has run out of copies.
            self.let_operators.remove(&id);
            let result = self.expr(&definition.body);
            self.let_operators.insert(id, definition);
            return result;
        }

        for argument in arguments {
            self.inspect(argument, Misuse::Inspection);
        }
        self.bounds.get(&id).cloned().unwrap_or_else(Taint::clean)
    }

    fn constant(&mut self, id: ConstantId, arguments: &'m [Expr], span: Span) -> Taint {
        // A program implements a constant operator in Rust, where it can do anything with an instant.
        let arguments = arguments
            .iter()
            .map(|argument| self.inspect(argument, Misuse::Inspection));
        let arguments: Vec<_> = arguments.collect();

        let constant = &self.model.constants[id.index()];
        if let Some(replacement) = constant.replaced {
            let arity = self.model.operators[replacement.index()].parameters.len();
            let result = self.call(replacement, vec![Taint::clean(); arity], span);
            return result.join(Taint::clean());
        }

        // The name decides, because a model is also translated without its configuration.
        let is_placeholder = arguments.is_empty()
            && is_placeholder_name(&constant.name)
            && matches!(constant.given, None | Some(Literal::Model(_)));
        match is_placeholder {
            true => Taint::default(),
            false => Taint::clean(),
        }
    }
}
