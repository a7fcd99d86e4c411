//! Name resolution for expressions: from the syntax tree to terms.

use std::collections::HashSet;
use std::sync::Arc;

use mpcal_eval::spec::{
    Binder, Builtin, ChoiceOrder, Definition, LocalId, Parameter, Term, TermKind, Update,
};
use mpcal_values::Value;

use super::modules::{differs_from_declaration, never_defined, recursive_parameters, Resolver};
use super::program::{location, term, EntityKind};
use super::reference::{declared, Target};
use crate::base::diagnostic::Diagnostic;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{self, Binding, Expr, ExprKind, Name, PathSegment, Quantifier, Unit};

/// The state of the innermost definition or labelled expression, against which a label inside it is checked.
#[derive(Default)]
pub(super) struct LabelScope {
    /// The names that have been bound so far. Those still in scope must be the parameters of a label.
    bound: HashSet<LocalId>,
    labels: HashSet<Symbol>,
}

impl Resolver<'_> {
    pub(super) fn expr(&mut self, e: &Expr) -> Term {
        let name = |text: &str| Name {
            text: Symbol::from(text),
            span: e.span,
        };
        match &e.kind {
            ExprKind::Name(_) | ExprKind::Qualified(_) | ExprKind::Subexpression(_) => {
                self.argument(e, 0)
            }
            ExprKind::Apply(operator, arguments) => {
                self.apply(operator, &arguments.iter().collect::<Vec<_>>(), e.span)
            }
            ExprKind::Prefix("-", operand) => self.apply(&name("-."), &[operand], e.span),
            ExprKind::Prefix(operator, operand) | ExprKind::Postfix(operator, operand) => {
                self.apply(&name(operator), &[operand], e.span)
            }
            ExprKind::Infix(operator, left, right) => {
                self.apply(&name(operator), &[left, right], e.span)
            }
            ExprKind::Product(operands) => self.builtin(Builtin::Product, operands, e.span),
            ExprKind::Junction(true, operands) => self.builtin(Builtin::And, operands, e.span),
            ExprKind::Junction(false, operands) => self.builtin(Builtin::Or, operands, e.span),
            ExprKind::Tuple(items) => self.builtin(Builtin::Tuple, items, e.span),
            ExprKind::Set(items) => self.builtin(Builtin::Set, items, e.span),
            ExprKind::FunctionSet(domain, range) => {
                self.builtin(Builtin::FunctionSet, [&**domain, range], e.span)
            }
            ExprKind::If(condition, then, otherwise) => {
                self.builtin(Builtin::If, [&**condition, then, otherwise], e.span)
            }
            ExprKind::Action(is_box, action, subscript) => {
                let builtin = if *is_box {
                    Builtin::ActionOrStutter
                } else {
                    Builtin::ActionAndChange
                };
                self.builtin(builtin, [&**action, subscript], e.span)
            }
            ExprKind::Fair(is_strong, subscript, action) => {
                let builtin = if *is_strong {
                    Builtin::StrongFairness
                } else {
                    Builtin::WeakFairness
                };
                self.builtin(builtin, [&**action, subscript], e.span)
            }
            _ => {
                let outer = self.scope.len();
                let kind = self.form(e);
                self.scope.truncate(outer);
                term(kind, e.span)
            }
        }
    }

    /// Resolves an expression that is not an operator application. The caller must remove the names that it binds.
    fn form(&mut self, e: &Expr) -> TermKind {
        match &e.kind {
            ExprKind::Number(number) => TermKind::Literal(Value::Int(*number)),
            ExprKind::String(text) => TermKind::Literal(text.value()),
            ExprKind::TooLarge => {
                TermKind::Unsupported("this integer does not fit in 64 bits".into())
            }
            ExprKind::Decimal => TermKind::Unsupported("cannot evaluate a real number".into()),
            ExprKind::Index(function, arguments) => TermKind::Builtin(
                Builtin::Apply,
                vec![self.expr(function), self.key(arguments)],
            ),
            ExprKind::Field(record, field) => {
                let name = term(TermKind::Literal(field.text.value()), e.span);
                TermKind::Builtin(Builtin::Apply, vec![self.expr(record), name])
            }
            ExprKind::Record(fields) => TermKind::Record(self.fields(fields)),
            ExprKind::RecordSet(fields) => TermKind::RecordSet(self.fields(fields)),
            ExprKind::Filter(binding, body) => {
                TermKind::Filter(self.binder(binding, e.span), self.boxed(body))
            }
            ExprKind::Choose(binding, body) => TermKind::Choose(
                self.binder(binding, e.span),
                self.boxed(body),
                ChoiceOrder::Sorted,
            ),
            ExprKind::Map(body, bindings) => {
                TermKind::Map(self.binders(bindings, e.span), self.boxed(body))
            }
            ExprKind::Function(bindings, body) => {
                TermKind::Function(self.binders(bindings, e.span), self.boxed(body))
            }
            ExprKind::Quantified(Quantifier::ForAll, bindings, body) => {
                TermKind::ForAll(self.binders(bindings, e.span), self.boxed(body))
            }
            ExprKind::Quantified(Quantifier::Exists, bindings, body) => {
                TermKind::Exists(self.binders(bindings, e.span), self.boxed(body))
            }
            ExprKind::Temporal(names, body) => {
                // This has the form of an unbounded quantifier, so that a selector can still reach the body.
                let message =
                    "cannot check a formula with `\\EE` or `\\AA`: use a refinement mapping";
                let set = term(TermKind::Unsupported(message.into()), e.span);
                let binder = Binder {
                    names: self.bind_all(names),
                    is_tuple: true,
                    set,
                };
                TermKind::Exists(vec![binder], self.boxed(body))
            }
            ExprKind::Except(base, updates) => TermKind::Except(
                self.boxed(base),
                updates
                    .iter()
                    .map(|(path, value)| self.update(path, value))
                    .collect(),
            ),
            ExprKind::At => match self.old_value {
                Some(old) => TermKind::Local(old, Vec::new()),
                None => {
                    self.invalid(Diagnostic::error(
                        "unknown-name",
                        e.span,
                        "`@` is used outside an `EXCEPT`",
                    ))
                    .kind
                }
            },
            ExprKind::Case(arms, other) => {
                let arms = arms
                    .iter()
                    .map(|(guard, value)| (self.expr(guard), self.expr(value)))
                    .collect();
                TermKind::Case(arms, other.as_ref().map(|other| self.boxed(other)))
            }
            ExprKind::Let(units, body) => self.let_in(units, body),
            ExprKind::Labelled(label, parameters, body) => {
                self.labelled(label, parameters, body, e.span)
            }
            // `expr` has handled all other kinds.
            _ => {
                self.invalid(Diagnostic::error(
                    "arity",
                    e.span,
                    "expected an expression, found an operator",
                ))
                .kind
            }
        }
    }

    fn boxed(&mut self, e: &Expr) -> Box<Term> {
        Box::new(self.expr(e))
    }

    fn builtin<'e>(
        &mut self,
        builtin: Builtin,
        operands: impl IntoIterator<Item = &'e Expr>,
        span: Span,
    ) -> Term {
        let mut terms = Vec::new();
        for operand in operands {
            terms.push(self.expr(operand));
        }
        term(TermKind::Builtin(builtin, terms), span)
    }

    /// Returns the argument of a function application, which is a tuple if several arguments are written.
    fn key(&mut self, arguments: &[Expr]) -> Term {
        match arguments {
            [only] => self.expr(only),
            _ => {
                let span = arguments
                    .iter()
                    .map(|argument| argument.span)
                    .reduce(Span::to)
                    .unwrap_or_default();
                self.builtin(Builtin::Tuple, arguments, span)
            }
        }
    }

    fn fields(&mut self, fields: &[(Name, Expr)]) -> Vec<(Arc<str>, Term)> {
        let mut names: Vec<_> = fields.iter().map(|(name, _)| name).collect();
        names.sort_by_key(|name| name.text);
        for pair in names.windows(2).filter(|pair| pair[0].text == pair[1].text) {
            let error = Diagnostic::error(
                "duplicate-name",
                pair[1].span,
                format!("the field `{}` is given twice", pair[1].text),
            );
            self.report(error.and(pair[0].span, "first given here"));
        }
        fields
            .iter()
            .map(|(name, value)| ((*name.text).into(), self.expr(value)))
            .collect()
    }

    fn update(&mut self, path: &[PathSegment], value: &Expr) -> Update {
        let key = |segment: &PathSegment| match segment {
            PathSegment::Index(arguments) => self.key(arguments),
            PathSegment::Field(field) => field_key(field),
        };
        let path = path.iter().map(key).collect();
        let old = self.program.local(Vec::new());
        let outer = self.old_value.replace(old);
        let value = self.expr(value);
        self.old_value = outer;
        Update { path, old, value }
    }

    /// Brings a new local name into scope. Its parameters have the given arities.
    fn bind(&mut self, name: Symbol, span: Span, parameters: Vec<usize>) -> LocalId {
        self.check_unused(name, span);
        let id = self.program.local(parameters);
        self.program.local_names.push((id, name));
        self.scope.push((name, span, Target::Local(id)));
        id
    }

    /// Brings the bound `names` into scope.
    pub(super) fn bind_all(&mut self, names: &[Name]) -> Vec<LocalId> {
        let ids: Vec<_> = names
            .iter()
            .map(|name| self.bind(name.text, name.span, Vec::new()))
            .collect();
        self.labels.bound.extend(&ids);
        ids
    }

    /// Brings the parameters of an operator or an instance into scope.
    pub(super) fn parameters(&mut self, parameters: &[(Name, usize)]) -> Vec<Parameter> {
        let bind = |(name, arity): &(Name, usize)| Parameter {
            id: self.bind(declared(name, *arity), name.span, vec![0; *arity]),
            arity: *arity,
        };
        parameters.iter().map(bind).collect()
    }

    /// Resolves the sets of `bindings`, and then brings their names into scope.
    fn binders(&mut self, bindings: &[Binding], whole: Span) -> Vec<Binder> {
        let unbounded = || {
            let message = "cannot evaluate a quantifier without a set: write `x \\in S` for each of its names";
            term(TermKind::Unsupported(message.into()), whole)
        };
        let sets: Vec<_> = bindings
            .iter()
            .map(|b| b.set.as_ref().map_or_else(unbounded, |set| self.expr(set)))
            .collect();
        let mut binders = Vec::new();
        for (binding, set) in bindings.iter().zip(sets) {
            let names = self.bind_all(&binding.names);
            if binding.tuple || names.len() == 1 {
                binders.push(Binder {
                    names,
                    is_tuple: binding.tuple,
                    set,
                });
            } else {
                binders.extend(names.into_iter().map(|id| Binder {
                    names: vec![id],
                    is_tuple: false,
                    set: set.clone(),
                }));
            }
        }
        binders
    }

    /// Resolves the binding of a `CHOOSE` or a set filter, and brings its names into scope.
    fn binder(&mut self, binding: &Binding, whole: Span) -> Box<Binder> {
        let set = match &binding.set {
            Some(set) => self.expr(set),
            None => {
                let advice = match self.defining {
                    name if name.is_empty() => "write `CHOOSE x \\in S : …`".to_owned(),
                    name => format!("override `{name}` in the configuration, for example with a model value: `CONSTANT {name} = {name}`"),
                };
                term(
                    TermKind::Unsupported(
                        format!("cannot evaluate a `CHOOSE` without a set: {advice}").into(),
                    ),
                    whole,
                )
            }
        };
        Box::new(Binder {
            names: self.bind_all(&binding.names),
            is_tuple: binding.tuple,
            set,
        })
    }

    /// Resolves the parameters and the body of a definition, in a module or in a `LET`.
    pub(super) fn definition(&mut self, name: Symbol, text: &ast::Definition) -> Definition {
        let outer = self.scope.len();
        let labels = std::mem::take(&mut self.labels);
        let parameters = self.parameters(&text.parameters);
        let body = match &text.domain {
            Some(domain) => term(
                TermKind::Function(self.binders(domain, text.span), self.boxed(&text.body)),
                text.span,
            ),
            None => self.expr(&text.body),
        };
        self.scope.truncate(outer);
        self.labels = labels;
        Definition {
            name: (*name).into(),
            parameters,
            body,
        }
    }

    fn let_in(&mut self, units: &[Unit], body: &Expr) -> TermKind {
        let first = self.lets.len();
        let mut pending = Vec::new();
        for unit in units {
            match unit {
                Unit::Recursive(names) => {
                    for (name, arity) in names {
                        let text = declared(name, *arity);
                        let parameters = recursive_parameters(name, *arity, units);
                        pending.push((text, name.span, self.bind(text, name.span, parameters)));
                    }
                }
                Unit::Definition(text) => self.define_local(text, &mut pending),
                Unit::Instance(text) => {
                    let (Some(instance), Some(name)) = (self.instance(text), &text.name) else {
                        continue;
                    };
                    self.check_unused(name.text, name.span);
                    let arities = text.parameters.iter().map(|(_, arity)| *arity).collect();
                    let entity = self.program.add(
                        name.text,
                        name.span,
                        self.module,
                        arities,
                        EntityKind::Instance(instance),
                    );
                    self.scope
                        .push((name.text, name.span, Target::Entity(entity)));
                }
                Unit::Constants(_) | Unit::Variables(_) | Unit::Assume(_) | Unit::Module(_) => {}
                Unit::Statement(_) | Unit::Opaque => {}
            }
        }
        pending
            .into_iter()
            .for_each(|(name, span, _)| self.report(never_defined(name, span)));
        let body = self.boxed(body);
        TermKind::Let(self.lets.split_off(first), body)
    }

    /// Resolves a definition in a `LET`. `pending` has the `RECURSIVE` declarations that still lack a definition.
    fn define_local(&mut self, text: &ast::Definition, pending: &mut Vec<(Symbol, Span, LocalId)>) {
        let name = declared(&text.name, text.parameters.len());
        let span = text.name.span;
        let arities: Vec<_> = text.parameters.iter().map(|(_, arity)| *arity).collect();
        let mut id = None;
        if let Some(at) = pending.iter().position(|(declared, ..)| *declared == name) {
            let (_, declaration, declared) = pending.remove(at);
            let expected = &self.program.locals[declared.0 as usize];
            if *expected != arities {
                self.report(differs_from_declaration(
                    &text.name,
                    declaration,
                    expected.len(),
                ));
            }
            id = Some(declared);
        } else if text.domain.is_some() {
            id = Some(self.bind(name, span, Vec::new()));
        }
        let definition = self.definition(name, text);
        let id = id.unwrap_or_else(|| self.bind(name, span, arities));
        self.lets.push((id, definition));
    }

    fn labelled(
        &mut self,
        label: &Name,
        parameters: &[Name],
        body: &Expr,
        whole: Span,
    ) -> TermKind {
        let is_bound = |(name, _, target): &(Symbol, Span, Target)| {
            let Target::Local(id) = target else {
                return None;
            };
            self.labels.bound.contains(id).then_some((*name, *id))
        };
        let bound: Vec<_> = self.scope.iter().filter_map(is_bound).collect();
        let find = |parameter: &Name| {
            bound
                .iter()
                .find(|(name, _)| *name == parameter.text)
                .map(|(_, id)| *id)
        };
        let ids: Vec<_> = parameters.iter().filter_map(find).collect();
        if parameters.len() != bound.len() || bound.iter().any(|(_, id)| !ids.contains(id)) {
            let names: Vec<_> = bound.iter().map(|(name, _)| &**name).collect();
            let list = if names.is_empty() {
                String::new()
            } else {
                format!("({})", names.join(", "))
            };
            self.report(
                Diagnostic::error(
                    "arity",
                    label.span,
                    format!("the label `{}` has the wrong parameters", label.text),
                )
                .because(
                    "it must list the names that are bound since the enclosing definition or label",
                )
                .help(format!("write `{}{list}::`", label.text)),
            );
        }
        if !self.labels.labels.insert(label.text) {
            let message = format!("the label `{}` is defined twice", label.text);
            self.report(Diagnostic::error("duplicate-name", label.span, message));
        }
        self.program
            .labels
            .insert(location(whole), (label.text, ids));
        let outer = std::mem::take(&mut self.labels);
        let body = self.boxed(body);
        self.labels = outer;
        TermKind::Let(Vec::new(), body)
    }
}

fn field_key(field: &Name) -> Term {
    term(TermKind::Literal(field.text.value()), field.span)
}
