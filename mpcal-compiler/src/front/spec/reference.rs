//! Name resolution for uses of operators: applications, qualified names, and operators that are passed as arguments.

use mpcal_eval::spec::{Builtin, LocalId, Term, TermKind};
use mpcal_values::Value;

use super::modules::Resolver;
use super::program::{forward, location, term, EntityId};
use crate::base::diagnostic::{count_of, Diagnostic};
use crate::base::operators;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Expr, ExprKind, Name};

/// The meaning of a name in an expression.
#[derive(Clone, Copy)]
pub(super) enum Target {
    Entity(EntityId),
    Local(LocalId),
    /// An operator of TLA+ itself, with its arity.
    Builtin(Builtin, usize),
    Boolean(bool),
    /// The operator `-+->`.
    Guarantees,
}

/// Returns the meaning of a name that is built into TLA+.
pub(super) fn built_in(name: &str) -> Option<Target> {
    let (builtin, arity) = match name {
        "TRUE" | "FALSE" => return Some(Target::Boolean(name == "TRUE")),
        "-+->" => return Some(Target::Guarantees),
        "BOOLEAN" => (Builtin::Booleans, 0),
        "STRING" => (Builtin::Strings, 0),
        "~" => (Builtin::Not, 1),
        "'" => (Builtin::Prime, 1),
        "[]" => (Builtin::Always, 1),
        "<>" => (Builtin::Eventually, 1),
        "DOMAIN" => (Builtin::Domain, 1),
        "ENABLED" => (Builtin::Enabled, 1),
        "SUBSET" => (Builtin::PowerSet, 1),
        "UNCHANGED" => (Builtin::Unchanged, 1),
        "UNION" => (Builtin::BigUnion, 1),
        "/\\" => (Builtin::And, 2),
        "\\/" => (Builtin::Or, 2),
        "=>" => (Builtin::Implies, 2),
        "<=>" => (Builtin::Equivalent, 2),
        "=" => (Builtin::Equal, 2),
        "#" => (Builtin::NotEqual, 2),
        "\\in" => (Builtin::In, 2),
        "\\notin" => (Builtin::NotIn, 2),
        "\\subseteq" => (Builtin::SubsetOrEqual, 2),
        "\\cup" => (Builtin::Union, 2),
        "\\cap" => (Builtin::Intersection, 2),
        "\\" => (Builtin::Difference, 2),
        "\\X" => (Builtin::Product, 2),
        "\\cdot" => (Builtin::Compose, 2),
        "~>" => (Builtin::LeadsTo, 2),
        _ => return None,
    };
    Some(Target::Builtin(builtin, arity))
}

/// Returns `true` if `name` is built into TLA+.
pub(super) fn is_reserved(name: Symbol) -> bool {
    built_in(&name).is_some()
}

/// Returns the spelling of an operator that symbol tables use. Negation is `-.`.
pub(super) fn canonical(name: Symbol) -> Symbol {
    match &*name {
        "prefix -" => Symbol::from("-."),
        "ℝ" => Symbol::from("Real"),
        text if text.starts_with(|c: char| c.is_ascii_alphanumeric()) => name,
        text => {
            let lookups = [
                operators::infix,
                operators::prefix,
                operators::postfix,
                operators::call,
            ];
            let operator = lookups.into_iter().find_map(|lookup| lookup(text));
            operator
                .filter(|operator| operator.name != text)
                .map_or(name, |operator| Symbol::from(operator.name))
        }
    }
}

/// Returns the canonical spelling of an operator that is declared or defined with `arity` parameters.
pub(super) fn declared(name: &Name, arity: usize) -> Symbol {
    if name.text == "-" && arity == 1 {
        return Symbol::from("-.");
    }
    canonical(name.text)
}

impl Resolver<'_> {
    /// Returns the meaning of a canonical name in the current scope.
    pub(super) fn lookup(&self, name: Symbol) -> Option<Target> {
        let local = self
            .scope
            .iter()
            .rev()
            .find(|(known, ..)| *known == name)
            .map(|(.., target)| *target);
        local
            .or_else(|| built_in(&name))
            .or_else(|| self.global(name).map(Target::Entity))
    }

    /// Returns the meaning of `name`, or reports that it has none.
    fn target(&mut self, name: &Name) -> Option<Target> {
        let text = canonical(name.text);
        let target = self.lookup(text);
        if target.is_none() && !self.lacks_module && !self.is_saturated() {
            self.report(self.unknown(text, name.span));
        }
        target
    }

    fn unknown(&self, name: Symbol, span: Span) -> Diagnostic {
        if let Some(operator) =
            mpcal_eval::library::operators().find(|operator| name == operator.name)
        {
            return Diagnostic::error(
                "unknown-operator",
                span,
                format!("`{name}` is not defined here"),
            )
            .because(format!(
                "it is an operator of the module `{}`",
                operator.module
            ))
            .help(format!("add `{}` to `EXTENDS`", operator.module));
        }
        let error = Diagnostic::error(
            "unknown-name",
            span,
            format!("`{name}` is not defined here"),
        );
        if name == self.defining {
            return error.help(format!(
                "to define it recursively, declare it first with `RECURSIVE {name}`"
            ));
        }
        let global = self.program.modules[self.module].names.keys();
        let known = self.scope.iter().map(|(known, ..)| known).chain(global);
        error
            .help("a name must be declared or defined before it is used")
            .suggest(&name, known.map(|known| &**known))
    }

    /// Returns the arity of each parameter of `target`.
    pub(super) fn parameters_of(&self, target: Target) -> Vec<usize> {
        match target {
            Target::Entity(entity) => self.program.entity(entity).parameters.clone(),
            Target::Local(id) => self.program.locals[id.0 as usize].clone(),
            Target::Builtin(_, arity) => vec![0; arity],
            Target::Boolean(_) => Vec::new(),
            Target::Guarantees => vec![0; 2],
        }
    }

    /// Resolves the application of the operator `name` to `arguments`.
    pub(super) fn apply(&mut self, name: &Name, arguments: &[&Expr], span: Span) -> Term {
        let mut terms = Vec::new();
        let call = self.target(name).and_then(|target| {
            self.arguments(name, &self.parameters_of(target), arguments, &mut terms)?;
            self.call(target, terms, 0, span)
        });
        call.unwrap_or_else(|| placeholder(span))
    }

    /// Resolves the arguments of `name` for parameters with the given `arities`, and appends them to `terms`.
    pub(super) fn arguments(
        &mut self,
        name: &Name,
        arities: &[usize],
        arguments: &[&Expr],
        terms: &mut Vec<Term>,
    ) -> Option<()> {
        if arities.len() != arguments.len() {
            let message = format!(
                "`{}` takes {}, but is given {}",
                name.text,
                count_of(arities.len(), "argument"),
                arguments.len()
            );
            self.report(Diagnostic::error("arity", name.span, message));
            return None;
        }
        for (argument, arity) in arguments.iter().zip(arities) {
            terms.push(if *arity == 0 {
                self.expr(argument)
            } else {
                self.argument(argument, *arity)
            });
        }
        Some(())
    }

    /// Resolves an expression if `arity` is 0, and otherwise an operator with that many parameters, as a lambda.
    pub(super) fn argument(&mut self, e: &Expr, arity: usize) -> Term {
        let resolved = match &e.kind {
            ExprKind::Name(text) => self.reference(
                &[(
                    Name {
                        text: *text,
                        span: e.span,
                    },
                    Vec::new(),
                )],
                arity,
                e.span,
            ),
            ExprKind::Qualified(parts) | ExprKind::Subexpression(parts) => {
                self.reference(parts, arity, e.span)
            }
            ExprKind::Lambda(names, body) if names.len() == arity => {
                let outer = self.scope.len();
                let kind = TermKind::Lambda(self.bind_all(names), Box::new(self.expr(body)));
                self.scope.truncate(outer);
                Some(term(kind, e.span))
            }
            _ if arity == 0 => Some(self.expr(e)),
            _ => Some(self.invalid(expected_operator(arity, e.span))),
        };
        resolved.unwrap_or_else(|| placeholder(e.span))
    }

    /// Resolves a name that may be qualified by instances and followed by subexpression selectors.
    fn reference(&mut self, parts: &[(Name, Vec<Expr>)], arity: usize, span: Span) -> Option<Term> {
        let mut target = self.target(&parts.first()?.0)?;
        let mut terms = Vec::new();
        let mut seen = 0;
        for (at, (name, arguments)) in parts.iter().enumerate() {
            let arities = self.parameters_of(target);
            // An operator that is passed as an argument has no arguments of its own.
            if arity == 0 || !arguments.is_empty() {
                let arguments: Vec<_> = arguments.iter().collect();
                let missing = if terms.len() == seen {
                    &arities[seen..]
                } else {
                    &[]
                };
                self.arguments(name, missing, &arguments, &mut terms)?;
            }
            seen = arities.len();
            let Some((next, _)) = parts.get(at + 1) else {
                break;
            };
            let instance = match target {
                Target::Entity(entity) => self
                    .program
                    .instantiated(entity)
                    .map(|module| (entity, module)),
                Target::Local(_)
                | Target::Builtin(..)
                | Target::Boolean(_)
                | Target::Guarantees => None,
            };
            let Some((instance, module)) = instance else {
                return self.select(target, terms, &parts[at + 1..], arity, span);
            };
            let Some(member) = self.program.member(instance, canonical(next.text)) else {
                let module = &self.program.modules[module];
                let message = format!(
                    "module `{}` exports no definition `{}`",
                    module.name, next.text
                );
                let error = Diagnostic::error("unknown-name", next.span, message);
                self.report(error.suggest(&next.text, module.names.keys().map(|known| &**known)));
                return None;
            };
            target = Target::Entity(member);
        }
        self.call(target, terms, arity, span)
    }

    /// Applies `target` to `arguments`. If `arity` is not 0, returns a lambda that takes the remaining arguments.
    pub(super) fn call(
        &mut self,
        target: Target,
        mut arguments: Vec<Term>,
        arity: usize,
        span: Span,
    ) -> Option<Term> {
        let arities = self.parameters_of(target);
        if arities.len() != arguments.len() + arity
            || arities[arguments.len()..].iter().any(|arity| *arity > 0)
        {
            self.report(expected_operator(arity, span));
            return None;
        }
        let names: Vec<_> = (0..arity).map(|_| self.program.local(Vec::new())).collect();
        arguments.extend(
            names
                .iter()
                .map(|id| term(TermKind::Local(*id, Vec::new()), span)),
        );
        let kind = match target {
            Target::Entity(entity) if self.program.instantiated(entity).is_some() => {
                let name = self.program.entity(entity).name;
                let error = Diagnostic::error(
                    "unknown-name",
                    span,
                    format!("`{name}` is an instance, not an operator"),
                );
                self.report(error.help(format!("name one of its definitions, as in `{name}!Op`")));
                return None;
            }
            Target::Entity(entity) => {
                if let Some((instance, _)) = self.program.imported(entity) {
                    let captured = self.program.instances[instance].captured.clone();
                    let pass =
                        |local| forward(local, location(span), || self.program.local(Vec::new()));
                    arguments.splice(0..0, captured.into_iter().map(pass));
                }
                TermKind::Call(entity, arguments)
            }
            Target::Local(id) => TermKind::Local(id, arguments),
            Target::Builtin(builtin, _) => TermKind::Builtin(builtin, arguments),
            Target::Boolean(value) => TermKind::Literal(Value::Bool(value)),
            Target::Guarantees => {
                TermKind::Unsupported("cannot check a formula with `-+->`".into())
            }
        };
        let call = term(kind, span);
        Some(if names.is_empty() {
            call
        } else {
            term(TermKind::Lambda(names, Box::new(call)), span)
        })
    }
}

/// Returns the term that stands in for an expression whose error has been reported.
fn placeholder(span: Span) -> Term {
    term(
        TermKind::Unsupported("this expression is invalid".into()),
        span,
    )
}

fn expected_operator(arity: usize, span: Span) -> Diagnostic {
    if arity == 0 {
        return Diagnostic::error("arity", span, "expected an expression, found an operator");
    }
    Diagnostic::error(
        "arity",
        span,
        format!(
            "expected an operator with {}",
            count_of(arity, "ordinary parameter")
        ),
    )
    .help("pass the name of such an operator, or a `LAMBDA`")
}
