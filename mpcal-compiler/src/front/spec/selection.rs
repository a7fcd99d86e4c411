//! Subexpression references, such as `Op!2`, `Op!label(a)` and `Op!(a)`.
//!
//! A reference becomes a call of a new definition. Its body is the selected term inside the `LET`s that enclose it, and
//! its parameters are those of `Op`, followed by the bound names that the selectors pass.
//!
//! Rules: *TLA+2: A Preliminary Guide*, section 6.

use mpcal_eval::spec::{Binder, Builtin, Definition, LocalId, Parameter, Term, TermKind};

use super::modules::Resolver;
use super::program::{term, EntityKind, Program};
use super::reference::{canonical, Target};
use crate::base::diagnostic::Diagnostic;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Expr, Name};

/// A position inside the body of a definition.
struct Cursor<'t> {
    term: &'t Term,
    /// The definitions of the `LET`s around `term`, outermost first.
    lets: Vec<&'t [(LocalId, Definition)]>,
}

impl Resolver<'_> {
    /// Resolves the `selectors` that follow the operator `target` and its `arguments`.
    ///
    /// If `arity` is not 0, the result is a lambda with that many parameters.
    pub(super) fn select(
        &mut self,
        target: Target,
        mut arguments: Vec<Term>,
        selectors: &[(Name, Vec<Expr>)],
        arity: usize,
        span: Span,
    ) -> Option<Term> {
        let Some(whole) = self.definition_of(target) else {
            let error = Diagnostic::error(
                "unknown-name",
                span,
                "the name before `!` is neither an instance nor a definition",
            );
            return Some(self.invalid(error));
        };
        let mut cursor = Cursor {
            term: &whole.body,
            lets: Vec::new(),
        };
        let mut parameters = whole.parameters.clone();
        let of_instances = self.parameters_of(target).len() - parameters.len();
        let mut rest = selectors.iter();
        while let Some((selector, given)) = rest.next() {
            if matches!(cursor.term.kind, TermKind::Unsupported(_)) {
                return Some(term(cursor.term.kind.clone(), span));
            }
            let Some(passed) = cursor.advance(&self.program, canonical(selector.text), || {
                rest.next().map(|(next, _)| next.text)
            }) else {
                let message = format!(
                    "`{}` has no subexpression `{}` here",
                    whole.name, selector.text
                );
                return Some(self.invalid(Diagnostic::error(
                    "unknown-name",
                    selector.span,
                    message,
                )));
            };
            if arity == 0 || !given.is_empty() {
                let missing = passed
                    .iter()
                    .filter(|_| arguments.len() == of_instances + parameters.len());
                let arities: Vec<_> = missing.map(|parameter| parameter.arity).collect();
                self.arguments(
                    selector,
                    &arities,
                    &given.iter().collect::<Vec<_>>(),
                    &mut arguments,
                )?;
            }
            parameters.extend(passed);
        }
        if let TermKind::Lambda(names, body) = &cursor.term.kind {
            parameters.extend(ordinary(names));
            cursor.term = body;
        }
        let enclose = |body: Term, definitions: &&[_]| Term {
            location: body.location,
            kind: TermKind::Let(definitions.to_vec(), Box::new(body)),
        };
        let body = cursor.lets.iter().rev().fold(cursor.term.clone(), enclose);
        let name = selectors
            .iter()
            .fold(whole.name.to_string(), |name, (next, _)| {
                format!("{name}!{}", next.text)
            });
        let arities = parameters.iter().map(|parameter| parameter.arity).collect();
        let part = Definition {
            name: name.as_str().into(),
            parameters,
            body,
        };
        let Target::Entity(entity) = target else {
            let id = self.program.local(arities);
            let call = self.call(Target::Local(id), arguments, arity, span)?;
            let enclose = |body| term(TermKind::Let(vec![(id, part)], body), span);
            return Some(match call.kind {
                TermKind::Lambda(names, body) => {
                    term(TermKind::Lambda(names, Box::new(enclose(body))), span)
                }
                kind => enclose(Box::new(term(kind, span))),
            });
        };
        let (path, base) = self.program.path(entity);
        let added = self.program.add(
            Symbol::from(name),
            span,
            self.program.entity(base).module,
            arities,
            EntityKind::Pending,
        );
        self.complete(added, part);
        let added = path.into_iter().rev().fold(added, |inner, instance| {
            self.program.import(instance, inner)
        });
        self.call(Target::Entity(added), arguments, arity, span)
    }

    fn definition_of(&self, target: Target) -> Option<Definition> {
        match target {
            Target::Entity(entity) => {
                let EntityKind::Defined(definition) =
                    &self.program.entity(self.program.path(entity).1).kind
                else {
                    return None;
                };
                Some(definition.clone())
            }
            Target::Local(id) => self
                .lets
                .iter()
                .find(|(known, _)| *known == id)
                .map(|(_, found)| found.clone()),
            Target::Builtin(..) | Target::Boolean(_) | Target::Guarantees => None,
        }
    }
}

impl<'t> Cursor<'t> {
    /// Applies one selector, and returns the names whose scope that enters, or `None` if there is no such part.
    ///
    /// An arm of a `CASE` needs a second selector, which `next` supplies.
    fn advance(
        &mut self,
        program: &Program,
        selector: Symbol,
        next: impl FnOnce() -> Option<Symbol>,
    ) -> Option<Vec<Parameter>> {
        if selector == ":" {
            return Some(Vec::new());
        }
        let is_name =
            !matches!(&*selector, "(" | "@" | "<<" | ">>") && selector.parse::<usize>().is_err();
        if let Some(names) = is_name
            .then(|| self.enter_label(program, selector))
            .flatten()
        {
            return Some(names);
        }
        while let (TermKind::Let(_, body), true) = (
            &self.term.kind,
            program.labels.contains_key(&self.term.location),
        ) {
            self.term = body;
        }
        if is_name {
            return self.enter_definition(selector);
        }
        if matches!(&*selector, "(" | "@") {
            let (names, body) = match &self.term.kind {
                TermKind::Lambda(names, body) => (ordinary(names), &**body),
                _ => binders(self.term).map(|(all, body)| {
                    (all.iter().flat_map(|b| ordinary(&b.names)).collect(), body)
                })?,
            };
            self.term = body;
            return Some(names);
        }
        self.term = match &self.term.kind {
            TermKind::Case(arms, other) => {
                let arms = arms
                    .iter()
                    .map(|(guard, value)| vec![Some(guard), Some(value)]);
                let arms = arms
                    .chain(other.as_deref().map(|value| vec![None, Some(value)]))
                    .collect();
                pick(pick(arms, selector)?, next()?)??
            }
            TermKind::Let(definitions, body) => {
                self.lets.push(definitions);
                pick(vec![&**body], selector)?
            }
            _ => pick(operands(program, self.term), selector)?,
        };
        Some(Vec::new())
    }

    /// Moves to the body of the definition `name`, if the current term is a `LET` that defines it.
    fn enter_definition(&mut self, name: Symbol) -> Option<Vec<Parameter>> {
        let TermKind::Let(definitions, _) = &self.term.kind else {
            return None;
        };
        let (_, found) = definitions
            .iter()
            .find(|(_, definition)| name == *definition.name)?;
        self.lets.push(definitions);
        self.term = &found.body;
        Some(found.parameters.clone())
    }

    /// Moves to the expression with the label `name`, which must not be inside another label or a `LET` definition.
    fn enter_label(&mut self, program: &Program, name: Symbol) -> Option<Vec<Parameter>> {
        let start = self.term;
        let depth = self.lets.len();
        let mut children = Vec::new();
        if let TermKind::Let(definitions, body) = &start.kind {
            match program.labels.get(&start.location) {
                Some((label, names)) if *label == name => {
                    self.term = body;
                    return Some(ordinary(names));
                }
                Some(_) => return None,
                None => self.lets.push(definitions),
            }
            children.push(&**body);
        } else {
            start.each_child(|child| children.push(child));
        }
        for child in children {
            self.term = child;
            if let Some(names) = self.enter_label(program, name) {
                return Some(names);
            }
        }
        self.term = start;
        self.lets.truncate(depth);
        None
    }
}

fn ordinary(names: &[LocalId]) -> Vec<Parameter> {
    names
        .iter()
        .map(|id| Parameter { id: *id, arity: 0 })
        .collect()
}

/// Returns the binders and the body of a term that binds names to the elements of sets.
pub(super) fn binders(term: &Term) -> Option<(&[Binder], &Term)> {
    match &term.kind {
        TermKind::ForAll(all, body)
        | TermKind::Exists(all, body)
        | TermKind::Map(all, body)
        | TermKind::Function(all, body) => Some((all, body)),
        TermKind::Choose(one, body, _) | TermKind::Filter(one, body) => {
            Some((std::slice::from_ref(&**one), body))
        }
        _ => None,
    }
}

/// Returns the operands of `term` as positional selectors count them.
fn operands<'t>(program: &Program, term: &'t Term) -> Vec<&'t Term> {
    let mut operands = Vec::new();
    if let Some((binders, _)) = binders(term) {
        // The form `x, y \in S` has one operand.
        operands.extend(binders.iter().map(|binder| &binder.set));
        operands.dedup_by_key(|set| set.location);
        return operands;
    }
    term.each_child(|child| operands.push(child));
    match &term.kind {
        TermKind::Builtin(Builtin::WeakFairness | Builtin::StrongFairness, _) => operands.reverse(),
        TermKind::Except(..) => operands.truncate(1),
        TermKind::Call(entity, _) => {
            drop(operands.drain(..operands.len() - program.entity(*entity).parameters.len()))
        }
        _ => {}
    }
    operands
}

/// Returns the item that a number counted from 1, `<<` or `>>` selects.
fn pick<T>(items: Vec<T>, selector: Symbol) -> Option<T> {
    let position: usize = match &*selector {
        "<<" => 1,
        ">>" if items.len() == 2 => 2,
        number => number.parse().ok()?,
    };
    items.into_iter().nth(position.checked_sub(1)?)
}
