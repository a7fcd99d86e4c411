//! Names and calls. Arguments and `LET` definitions are evaluated where they are used, as in TLC.

use std::cell::RefCell;
use std::iter::successors;
use std::rc::Rc;

use mpcal_eval::spec::{Definition, LocalId, Term, TermKind};

use super::{Encoder, Evaluation};
use crate::symbolic::Symbolic;

/// The largest depth to which a recursion is unrolled while its conditions are decided.
const MAX_UNROLLED: usize = 64;

/// The local names around a term, and the calls that led to it.
#[derive(Clone, Default)]
pub(super) struct Scope<'p> {
    frames: Option<Rc<Frame<'p>>>,
    callers: Option<Rc<Caller<'p>>>,
}

struct Frame<'p> {
    bindings: Vec<(LocalId, Binding<'p>, RefCell<Option<Evaluation>>)>,
    outer: Option<Rc<Frame<'p>>>,
}

pub(super) enum Binding<'p> {
    Value(Symbolic),
    Argument(&'p Term, Scope<'p>),
    /// A `LET` definition, whose scope starts at its own frame.
    Definition(&'p Definition),
}

struct Caller<'p> {
    definition: &'p Definition,
    guard_depth: usize,
    outer: Option<Rc<Caller<'p>>>,
}

impl<'p> Scope<'p> {
    pub(super) fn with(&self, bindings: impl IntoIterator<Item = (LocalId, Binding<'p>)>) -> Self {
        let bindings = bindings
            .into_iter()
            .map(|(id, binding)| (id, binding, RefCell::default()))
            .collect();
        Self {
            frames: Some(Rc::new(Frame {
                bindings,
                outer: self.frames.clone(),
            })),
            callers: self.callers.clone(),
        }
    }

    pub(super) fn with_value(&self, id: LocalId, value: &Symbolic) -> Self {
        self.with([(id, Binding::Value(value.clone()))])
    }

    fn find(&self, id: LocalId) -> (&Rc<Frame<'p>>, &Binding<'p>, &RefCell<Option<Evaluation>>) {
        successors(self.frames.as_ref(), |frame| frame.outer.as_ref())
            .find_map(|frame| {
                let (_, binding, cache) =
                    frame.bindings.iter().rfind(|(bound, ..)| *bound == id)?;
                Some((frame, binding, cache))
            })
            .expect("the resolver has bound every local name")
    }

    pub(super) fn binds(&self, id: LocalId) -> bool {
        successors(self.frames.as_ref(), |frame| frame.outer.as_ref())
            .any(|frame| frame.bindings.iter().any(|(bound, ..)| *bound == id))
    }

    /// Returns the body and scope of the local operator or function `id`, or `None` if the name has another value.
    pub(super) fn operator(&self, id: LocalId) -> Option<(&'p Term, Self)> {
        match self.find(id) {
            (frame, &Binding::Definition(definition), _) => {
                let is_function = matches!(definition.body.kind, TermKind::Function(..));
                let scope = Self {
                    frames: Some(Rc::clone(frame)),
                    callers: self.callers.clone(),
                };
                (is_function || !definition.parameters.is_empty())
                    .then_some((&definition.body, scope))
            }
            (_, Binding::Argument(argument, outer), _) => {
                matches!(argument.kind, TermKind::Lambda(..)).then(|| (*argument, outer.clone()))
            }
            (_, Binding::Value(_), _) => None,
        }
    }

    /// Returns the `LET` definition `id` with the names around it, or `None` if the name has another value.
    pub(super) fn definition(&self, id: LocalId) -> Option<(&'p Definition, Self)> {
        let (frame, &Binding::Definition(definition), _) = self.find(id) else {
            return None;
        };
        let home = Self {
            frames: Some(Rc::clone(frame)),
            callers: None,
        };
        Some((definition, home))
    }

    /// Returns the definitions in the innermost frame.
    pub(super) fn definitions(&self) -> Vec<(LocalId, &'p Definition)> {
        let mut definitions = Vec::new();
        for (id, binding, _) in self.frames.iter().flat_map(|frame| &frame.bindings) {
            if let Binding::Definition(definition) = binding {
                definitions.push((*id, *definition));
            }
        }
        definitions
    }

    pub(super) fn has_same_names(&self, other: &Self) -> bool {
        self.frames.as_ref().map(Rc::as_ptr) == other.frames.as_ref().map(Rc::as_ptr)
    }

    /// Returns the argument for `Op` if `operator` is `LAMBDA x : Op(x)`, and otherwise `operator` itself.
    pub(super) fn original_operator(&self, operator: &'p Term) -> (&'p Term, Self) {
        self.forwarded_operator(operator)
            .unwrap_or_else(|| (operator, self.clone()))
    }

    fn forwarded_operator(&self, operator: &Term) -> Option<(&'p Term, Self)> {
        let TermKind::Lambda(names, body) = &operator.kind else {
            return None;
        };
        let TermKind::Local(id, arguments) = &body.kind else {
            return None;
        };

        let mut pairs = names.iter().zip(arguments);
        let is_forwarded = names.len() == arguments.len()
            && pairs.all(|(name, argument)| matches!(argument.kind, TermKind::Local(used, _) if used == *name));
        let (_, Binding::Argument(argument, outer), _) = is_forwarded.then(|| self.find(*id))?
        else {
            return None;
        };
        Some(outer.original_operator(argument))
    }

    fn pass(&self, arguments: &'p [Term]) -> Vec<Binding<'p>> {
        arguments
            .iter()
            .map(|term| Binding::Argument(term, self.clone()))
            .collect()
    }
}

impl<'p> Encoder<'p> {
    /// Returns the term that a call, a name or a `LET` stands for. Returns `None` for any other term, for a symbolic
    /// constant, and for a recursive call that is not unrolled.
    pub(super) fn unfold(
        &self,
        term: &'p Term,
        scope: &Scope<'p>,
    ) -> Option<(&'p Term, Scope<'p>)> {
        if let TermKind::Let(definitions, body) = &term.kind {
            let bindings = definitions
                .iter()
                .map(|(id, definition)| (*id, Binding::Definition(definition)));
            return Some((body, scope.with(bindings)));
        }

        if let TermKind::Call(id, arguments) = &term.kind {
            if self.constant(*id).is_some() || self.is_summarizing(*id) {
                return None;
            }
            return self.enter(
                &self.problem.spec.definitions[id.0 as usize],
                None,
                arguments,
                scope,
            );
        }

        let TermKind::Local(id, arguments) = &term.kind else {
            return None;
        };
        match scope.find(*id) {
            (_, Binding::Value(_), _) => None,
            (frame, Binding::Definition(definition), _) => {
                self.enter(definition, Some(Rc::clone(frame)), arguments, scope)
            }
            (_, Binding::Argument(argument, outer), _) if arguments.is_empty() => {
                Some((argument, outer.clone()))
            }
            (_, Binding::Argument(operator, outer), _) => {
                self.apply_operator(operator, outer, scope.pass(arguments))
            }
        }
    }

    /// Unfolds `term` as often as possible without losing the checks of an [eager call](Self::is_eager_call).
    pub(super) fn resolve(&self, term: &'p Term, scope: &Scope<'p>) -> (&'p Term, Scope<'p>) {
        let mut resolved = (term, scope.clone());
        while let Some(next) = self.unfold(resolved.0, &resolved.1) {
            if self.is_eager_call(resolved.0, &resolved.1) {
                break;
            }
            resolved = next;
        }
        resolved
    }

    /// Returns the body of an operator argument, applied to `arguments`.
    pub(super) fn apply_operator(
        &self,
        operator: &'p Term,
        scope: &Scope<'p>,
        arguments: Vec<Binding<'p>>,
    ) -> Option<(&'p Term, Scope<'p>)> {
        let TermKind::Lambda(names, body) = &operator.kind else {
            return None;
        };
        Some((body, scope.with(names.iter().copied().zip(arguments))))
    }

    fn enter(
        &self,
        definition: &'p Definition,
        frames: Option<Rc<Frame<'p>>>,
        arguments: &'p [Term],
        site: &Scope<'p>,
    ) -> Option<(&'p Term, Scope<'p>)> {
        let callers = successors(site.callers.as_ref(), |caller| caller.outer.as_ref());
        let repeats: Vec<_> = callers
            .filter(|caller| std::ptr::eq(caller.definition, definition))
            .collect();
        let undecided_count = repeats
            .iter()
            .filter(|caller| caller.guard_depth != self.guard_depth)
            .count();
        if repeats.len() > MAX_UNROLLED || undecided_count > self.cx.bound.unwrap_or(0) {
            return None;
        }

        let caller = Caller {
            definition,
            guard_depth: self.guard_depth,
            outer: site.callers.clone(),
        };
        let scope = Scope {
            frames,
            callers: Some(Rc::new(caller)),
        };
        if !arguments.is_empty() && self.is_inductive(definition, &scope) {
            return None;
        }

        let names = definition.parameters.iter().map(|parameter| parameter.id);
        Some((
            &definition.body,
            scope.with(names.zip(site.pass(arguments))),
        ))
    }

    /// Evaluates a call, a name or a `LET`. A name without arguments is evaluated once.
    pub(super) fn reference(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        let mut local = None;
        let mut global = None;
        if let TermKind::Local(id, arguments) = &term.kind {
            let (_, binding, cache) = scope.find(*id);
            if let Binding::Value(value) = binding {
                if self.is_primed
                    && self
                        .evaluated_arguments()
                        .iter()
                        .any(|argument| argument.is_same(value))
                {
                    return self.cx.reject(
                        "cannot prime a parameter of a recursive operator",
                        "prime only the variable, as in `f'[i]`",
                    );
                }
                return value.clone();
            }
            local = arguments.is_empty().then_some(cache);
        } else if let TermKind::Call(id, arguments) = &term.kind {
            // A result inside a summary may depend on a shape that is still growing.
            global = (arguments.is_empty() && self.summaries.is_empty()).then_some(*id);
        }

        let known = match local {
            Some(cache) => cache.borrow().clone(),
            None => global.and_then(|id| self.definitions.get(&id).cloned()),
        };
        if let Some(known) =
            known.filter(|evaluation| !self.is_primed && evaluation.applies_to(&self.next))
        {
            self.checks.extend(known.checks);
            self.entry_checks = known.entry_checks;
            self.next_reads.extend(known.assignments.keys());
            return known.value;
        }

        let start = self.checks.len();
        let first_read = self.next_reads.len();
        let guess_count = self.guess_count;
        let value = self.expand(term, scope);
        let checks = self.take_checks(start);
        self.checks.extend(&checks);

        let reads = self.next_reads[first_read..].iter();
        let assignments = reads
            .map(|index| Some((*index, self.next[*index].clone()?)))
            .collect();
        let is_valid = self.cx.rejection.borrow().is_none()
            && !self.is_primed
            && guess_count == self.guess_count;
        if let (Some(assignments), true) = (assignments, is_valid) {
            let evaluation = Evaluation {
                value: value.clone(),
                checks,
                entry_checks: self.entry_checks.clone(),
                assignments,
            };
            if let Some(cache) = local {
                cache.replace(Some(evaluation));
            } else if let Some(id) = global {
                if evaluation.assignments.is_empty() {
                    self.cx.note_universe(&value);
                }
                self.definitions.insert(id, evaluation);
            }
        }
        value
    }

    fn expand(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        if let Some((body, inner)) = self.unfold(term, scope) {
            if self.is_eager_call(term, scope) {
                self.check_operands(term, scope);
            }
            return self.value(body, &inner);
        }

        if let Some(value) = self.recursive_call(term, scope) {
            self.entry_checks = None;
            return value;
        }

        let TermKind::Call(id, arguments) = &term.kind else {
            return self.reject_recursion("a recursive `LET` definition");
        };
        let arguments = self.values(arguments, scope);
        let value = match self.constant(*id) {
            Some(constant) => self.apply_constant(constant, arguments),
            None => self.summarize(*id, &arguments),
        };
        self.entry_checks = None;
        value
    }
}
