//! Compile-time scopes: the meaning of each local name, and the unfolding of calls and `LET`s.
//!
//! An argument or a `LET` definition is a *thunk*: a term with its own scope. A thunk that is used repeatedly gets a
//! cell, which caches its value at run time. Inside a prime or an `ENABLED` the same term may have another value, so
//! these start a new *epoch*, in which the thunks of earlier epochs are compiled again and do not use their cells.

use std::rc::Rc;
use std::sync::Arc;

use super::analysis::{Level, Summary, address};
use super::{Compiler, share};
use crate::machine::{Code, ReadSet};
use crate::spec::{Definition, DefinitionId, LocalId, Location, Term, TermKind};
use crate::value::ValueId;

/// The names that are visible at a term: one more than the index of the innermost entry, or 0 for none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scope(u32);

/// A term with the scope of its free names.
#[derive(Clone, Copy)]
pub(crate) struct Scoped<'s> {
    pub(super) term: &'s Term,
    pub(super) scope: Scope,
}

impl<'s> Scoped<'s> {
    /// Returns a term that has no free names.
    pub(crate) fn closed(term: &'s Term) -> Self {
        Self {
            term,
            scope: Scope::default(),
        }
    }

    pub(crate) fn location(self) -> Location {
        self.term.location
    }

    pub(super) fn with(self, term: &'s Term) -> Self {
        Self {
            term,
            scope: self.scope,
        }
    }
}

/// The summary of a term in its scope, with the run-time locals and the cells that it may use.
#[derive(Clone, Default)]
pub(super) struct Facts {
    pub(super) summary: Summary,
    pub(super) locals: Vec<u32>,
    pub(super) cells: Vec<u32>,
}

/// The number of thunks with cells that one membership test or assignment may unfold.
pub(super) const MAX_UNFOLDED_CELLS: u32 = 8;

/// The meaning of a local name.
#[derive(Clone)]
pub(super) enum Binding<'s> {
    /// A value that is assigned at run time to the local with this index. If it was computed from the state, it is only
    /// valid below this number of primes.
    Local(u32, Option<u32>),
    Value(ValueId),
    Thunk(Thunk<'s>),
    Operator(Callee<'s>),
}

#[derive(Clone)]
pub(super) struct Thunk<'s> {
    pub(super) body: Scoped<'s>,
    /// `true` if an action binds the name, as the translation of a `with` statement does.
    is_statement: bool,
    epoch: u32,
    cell: Option<u32>,
    code: Option<Arc<Code>>,
}

/// An operator that can be called: a definition, a `LET` operator or a `LAMBDA`.
#[derive(Clone)]
pub(super) struct Callee<'s> {
    pub(super) definition: Option<&'s Definition>,
    pub(super) parameters: Rc<[LocalId]>,
    pub(super) body: Scoped<'s>,
    pub(super) is_recursive: bool,
}

/// The arena of all scopes and bindings of a compilation.
#[derive(Default)]
pub(super) struct Scopes<'s> {
    /// For each entry: the name, the index of its binding and the enclosing scope.
    entries: Vec<(LocalId, usize, Scope)>,
    bindings: Vec<(Binding<'s>, Option<Rc<Facts>>)>,
    /// The thunks with cells whose scopes are being compiled, innermost last.
    open: Vec<usize>,
    pub(super) epoch: u32,
    epoch_count: u32,
    /// The number of primes around the term that is being compiled.
    pub(super) prime_depth: u32,
    /// The substitutions whose next values the innermost `ENABLED` quantifies over, and the prime depth of that `ENABLED`.
    pub(super) quantified: (Vec<DefinitionId>, u32),
}

impl<'s> Scopes<'s> {
    pub(super) fn find(&self, id: LocalId, mut scope: Scope) -> usize {
        loop {
            let at = scope
                .0
                .checked_sub(1)
                .expect("the front end binds every name");
            let (name, binding, parent) = self.entries[at as usize];
            if name == id {
                return binding;
            }
            scope = parent;
        }
    }

    pub(super) fn binding(&self, index: usize) -> &Binding<'s> {
        &self.bindings[index].0
    }

    /// Returns `scope` with `id` as a name for the existing binding with this index.
    pub(super) fn alias(&mut self, id: LocalId, index: usize, scope: Scope) -> Scope {
        self.entries.push((id, index, scope));
        Scope(self.entries.len() as u32)
    }

    pub(super) fn bind(&mut self, id: LocalId, binding: Binding<'s>, scope: Scope) -> Scope {
        self.bindings.push((binding, None));
        self.alias(id, self.bindings.len() - 1, scope)
    }
}

impl<'s> Compiler<'s> {
    /// Binds `id` to a new run-time local, and returns the local's index with the new scope.
    pub(super) fn bind_local(&mut self, id: LocalId, scope: Scope) -> (u32, Scope) {
        let local = self.new_local();
        (
            local,
            self.scopes.bind(id, Binding::Local(local, None), scope),
        )
    }

    /// Runs `compile` in a new epoch, below one more prime if `is_primed` is `true`.
    pub(super) fn in_new_epoch<T>(
        &mut self,
        is_primed: bool,
        compile: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let outer = (self.scopes.epoch, self.scopes.prime_depth);
        self.scopes.epoch_count += 1;
        (self.scopes.epoch, self.scopes.prime_depth) =
            (self.scopes.epoch_count, outer.1 + u32::from(is_primed));
        let result = compile(self);
        (self.scopes.epoch, self.scopes.prime_depth) = outer;
        result
    }

    pub(super) fn summary(&mut self, t: Scoped<'s>) -> Summary {
        let term_facts = self.analysis.term(self.spec, t.term);
        term_facts.free.iter().fold(term_facts.summary, |all, id| {
            all.join(self.binding_facts(self.scopes.find(*id, t.scope)).summary)
        })
    }

    pub(super) fn facts(&mut self, t: Scoped<'s>) -> Facts {
        self.facts_without(t, &[])
    }

    /// Returns the facts about a term, ignoring the free names in `parameters`.
    fn facts_without(&mut self, t: Scoped<'s>, parameters: &[LocalId]) -> Facts {
        let term_facts = self.analysis.term(self.spec, t.term);
        let mut facts = Facts {
            summary: term_facts.summary,
            ..Facts::default()
        };
        for id in term_facts.free.iter().filter(|id| !parameters.contains(id)) {
            facts.add(&self.binding_facts(self.scopes.find(*id, t.scope)));
        }
        facts
    }

    fn binding_facts(&mut self, index: usize) -> Rc<Facts> {
        if let Some(facts) = &self.scopes.bindings[index].1 {
            return facts.clone();
        }
        let facts = Rc::new(match self.scopes.binding(index).clone() {
            Binding::Local(local, _) => Facts {
                summary: Summary {
                    has_locals: true,
                    ..Summary::default()
                },
                locals: vec![local],
                cells: Vec::new(),
            },
            Binding::Value(_) => Facts::default(),
            Binding::Thunk(thunk) => {
                let mut facts = self.facts(thunk.body);
                facts.cells.extend(thunk.cell);
                facts
            }
            Binding::Operator(callee) => self.facts_without(callee.body, &callee.parameters),
        });
        self.scopes.bindings[index].1.insert(facts).clone()
    }

    /// Returns the auxiliary variable that `t` stands for if `t` is a primed, substituted variable inside `ENABLED`.
    pub(super) fn auxiliary_variable(&self, t: Scoped<'s>) -> Option<usize> {
        let (TermKind::Call(id, _), (quantified, depth)) = (&t.term.kind, &self.scopes.quantified)
        else {
            return None;
        };
        let at = self.analysis.substitutions.binary_search(id).ok()?;
        (self.scopes.prime_depth > *depth && quantified.contains(id))
            .then_some(self.spec.variables.len() + at)
    }

    /// Returns the operator that `t` calls with its arguments, or `None` if `t` is not a call.
    pub(super) fn callee(&self, t: Scoped<'s>) -> Option<(Callee<'s>, &'s [Term])> {
        match &t.term.kind {
            TermKind::Call(id, arguments) if self.auxiliary_variable(t).is_none() => {
                let definition = &self.spec.definitions[id.0 as usize];
                Some((
                    callee_of(
                        definition,
                        Scope::default(),
                        self.analysis.is_recursive(*id),
                    ),
                    arguments,
                ))
            }
            TermKind::Local(id, arguments) => {
                match self.scopes.binding(self.scopes.find(*id, t.scope)) {
                    Binding::Operator(callee) => Some((callee.clone(), arguments)),
                    Binding::Local(..) | Binding::Value(_) | Binding::Thunk(_) => None,
                }
            }
            _ => None,
        }
    }

    /// Returns the index of the binding that `argument` merely passes on: a name, or `LAMBDA a : F(a)` for a local `F`.
    pub(super) fn passed_binding(&self, argument: Scoped<'s>) -> Option<usize> {
        let (names, body) = match &argument.term.kind {
            TermKind::Lambda(names, body) => (&names[..], &**body),
            _ => (&[][..], argument.term),
        };
        let TermKind::Local(id, operands) = &body.kind else {
            return None;
        };
        let is_name = |(term, name): (&Term, &LocalId)| matches!(&term.kind, TermKind::Local(id, _) if id == name);
        let is_passed = operands.len() == names.len()
            && operands.iter().zip(names).all(is_name)
            && !names.contains(id);
        is_passed.then(|| self.scopes.find(*id, argument.scope))
    }

    /// Returns a value that is equal for two operator arguments only if they are the same operator.
    pub(super) fn operator_identity(&mut self, mut argument: Scoped<'s>) -> Vec<usize> {
        let mut parameters: Rc<[LocalId]> = Rc::new([]);
        match self
            .passed_binding(argument)
            .map(|index| self.scopes.binding(index))
        {
            Some(Binding::Operator(callee)) => {
                (argument, parameters) = (callee.body, callee.parameters.clone())
            }
            _ => {
                if let TermKind::Lambda(names, body) = &argument.term.kind {
                    (argument, parameters) = (argument.with(body), names[..].into());
                }
            }
        }
        let facts = self.analysis.term(self.spec, argument.term);
        let free = facts.free.iter().filter(|id| !parameters.contains(id));
        [address(argument.term)]
            .into_iter()
            .chain(free.map(|id| self.scopes.find(*id, argument.scope)))
            .collect()
    }

    /// Binds the parameter `id` to an unevaluated argument. Only an argument below the level `uncached` gets a cell.
    pub(super) fn bind_by_name(
        &mut self,
        id: LocalId,
        argument: Scoped<'s>,
        scope: Scope,
        uncached: Level,
    ) -> Scope {
        match (self.passed_binding(argument), &argument.term.kind) {
            (Some(index), TermKind::Lambda(..)) => self.scopes.alias(id, index, scope),
            (None, TermKind::Lambda(names, body)) => {
                let parameters = names[..].into();
                let body = argument.with(body);
                self.scopes.bind(
                    id,
                    Binding::Operator(Callee {
                        definition: None,
                        parameters,
                        body,
                        is_recursive: false,
                    }),
                    scope,
                )
            }
            (Some(index), _)
                if !matches!(
                    self.scopes.binding(index),
                    Binding::Thunk(Thunk { cell: None, .. })
                ) =>
            {
                self.scopes.alias(id, index, scope)
            }
            _ => {
                let inner = self.scopes.bind(id, Binding::Value(ValueId::NONE), scope);
                self.make_thunk(self.scopes.bindings.len() - 1, id, argument, uncached);
                inner
            }
        }
    }

    /// Replaces the binding with this index by a thunk for the name `id`.
    fn make_thunk(&mut self, index: usize, id: LocalId, body: Scoped<'s>, uncached: Level) {
        let is_trivial = matches!(body.term.kind, TermKind::Literal(_) | TermKind::Variable(_));
        let is_cached = self.analysis.is_reused(id)
            && !is_trivial
            && (uncached == Level::Temporal
                || uncached > Level::Constant && self.level(body) < uncached);
        let cell = is_cached.then(|| self.new_cell());
        self.scopes.open.extend(cell.map(|_| index));
        self.scopes.bindings[index].0 = Binding::Thunk(Thunk {
            body,
            is_statement: uncached == Level::Action,
            epoch: self.scopes.epoch,
            cell,
            code: None,
        });
    }

    fn bind_definitions(
        &mut self,
        definitions: &'s [(LocalId, Definition)],
        outer: Scope,
        uncached: Level,
    ) -> Scope {
        let first = self.scopes.bindings.len();
        let scope = definitions.iter().fold(outer, |scope, (id, _)| {
            self.scopes.bind(*id, Binding::Value(ValueId::NONE), scope)
        });
        let facts: Vec<_> = definitions
            .iter()
            .map(|(_, d)| self.analysis.term(self.spec, &d.body))
            .collect();
        let uses = |at: usize| {
            let free = &facts[at].free;
            (0..definitions.len())
                .filter(move |used| free.binary_search(&definitions[*used].0).is_ok())
        };
        // Only a `RECURSIVE` operator or a function refers to itself or to a later definition.
        let is_cyclic = (0..definitions.len()).any(|at| uses(at).any(|used| used >= at));
        let reachable = |from: usize| {
            let mut seen = vec![false; definitions.len()];
            let mut stack = uses(from).collect::<Vec<_>>();
            while let Some(at) = stack.pop().filter(|_| is_cyclic) {
                if !std::mem::replace(&mut seen[at], true) {
                    stack.extend(uses(at));
                }
            }
            seen
        };
        let reached: Vec<_> = (0..definitions.len()).map(reachable).collect();
        let is_thunk = |at: usize| definitions[at].1.parameters.is_empty() && !reached[at][at];
        // The facts about a recursive definition cannot be found by following names, so they are collected here.
        for (at, (_, definition)) in definitions
            .iter()
            .enumerate()
            .filter(|(at, _)| !is_thunk(*at))
        {
            self.scopes.bindings[first + at].0 =
                Binding::Operator(callee_of(definition, scope, reached[at][at]));
            if reached[at][at] {
                let mut all = Facts {
                    summary: Summary {
                        has_loop: true,
                        ..Summary::default()
                    },
                    ..Facts::default()
                };
                for (_, used) in definitions
                    .iter()
                    .zip(&reached[at])
                    .filter(|(_, is)| **is)
                    .map(|(used, _)| used)
                {
                    let hidden = used
                        .parameters
                        .iter()
                        .map(|p| p.id)
                        .chain(definitions.iter().map(|(id, _)| *id));
                    all.add(&self.facts_without(
                        Scoped {
                            term: &used.body,
                            scope,
                        },
                        &hidden.collect::<Vec<_>>(),
                    ));
                }
                self.scopes.bindings[first + at].1 = Some(Rc::new(all));
            }
        }
        let cells = self.machine.cells.len() as u32;
        let thunks = definitions
            .iter()
            .enumerate()
            .filter(|(at, _)| is_thunk(*at))
            .map(|(at, (id, definition))| {
                let term = &definition.body;
                (first + at, *id, Scoped { term, scope })
            });
        if is_cyclic {
            // A thunk may refer to a later one, so each must exist before the level of any is computed.
            for (index, id, body) in thunks.clone() {
                self.make_thunk(index, id, body, Level::Constant);
            }
        }
        for (index, id, body) in thunks {
            self.make_thunk(index, id, body, uncached);
        }
        if is_cyclic {
            let cells = Facts {
                cells: (cells..self.machine.cells.len() as u32).collect(),
                ..Facts::default()
            };
            for facts in self.scopes.bindings[first..][..definitions.len()]
                .iter_mut()
                .filter_map(|(_, f)| f.as_mut())
            {
                Rc::make_mut(facts).add(&cells);
            }
        }
        scope
    }

    /// Returns the body of `callee` with its parameters bound by name.
    pub(super) fn inline(
        &mut self,
        callee: &Callee<'s>,
        call: Scoped<'s>,
        arguments: &'s [Term],
        uncached: Level,
    ) -> Scoped<'s> {
        let bind = |scope, (id, argument): (&LocalId, &'s Term)| {
            self.bind_by_name(*id, call.with(argument), scope, uncached)
        };
        Scoped {
            term: callee.body.term,
            scope: callee
                .parameters
                .iter()
                .zip(arguments)
                .fold(callee.body.scope, bind),
        }
    }

    /// Replaces a `LET`, a thunk or a call of a non-recursive operator by its body. Returns `None` for any other term.
    ///
    /// The caller must be inside [`with_cells`](Self::with_cells). New thunks at or above the level `uncached` get no
    /// cell, because an action may change their values.
    pub(super) fn unfold(&mut self, t: Scoped<'s>, uncached: Level) -> Option<Scoped<'s>> {
        if let Some((callee, arguments)) = self.callee(t) {
            return (!callee.is_recursive).then(|| self.inline(&callee, t, arguments, uncached));
        }
        match &t.term.kind {
            TermKind::Let(definitions, term) => Some(Scoped {
                term,
                scope: self.bind_definitions(definitions, t.scope, uncached),
            }),
            TermKind::Local(id, _) => match self.scopes.binding(self.scopes.find(*id, t.scope)) {
                Binding::Thunk(thunk) => Some(thunk.body),
                Binding::Local(..) | Binding::Value(_) | Binding::Operator(_) => None,
            },
            _ => None,
        }
    }

    /// Returns the body of the thunk that `t` names, unless `t` is another term or the thunk has a cell.
    pub(super) fn uncached_body(&self, t: Scoped<'s>) -> Option<Scoped<'s>> {
        let Binding::Thunk(thunk) = self.scopes.binding(self.passed_binding(t)?) else {
            return None;
        };
        thunk.cell.is_none().then_some(thunk.body)
    }

    /// Unfolds a term until its form is visible. Stops at a term that must be evaluated as a whole because of its effects.
    pub(super) fn head(&mut self, t: Scoped<'s>) -> Scoped<'s> {
        self.unfold_until(t, &mut { u32::MAX }, |_, _| false)
    }

    /// Unfolds a term like [`head`](Self::head), for code that uses only the term's form. A thunk with a cell is compiled
    /// again each time that it is unfolded, so this happens only a few times for each `budget`. An
    /// [opaque call](Self::is_opaque_call) is not unfolded.
    pub(super) fn head_within(&mut self, t: Scoped<'s>, budget: &mut u32) -> Scoped<'s> {
        self.unfold_until(t, budget, Self::is_opaque_call)
    }

    /// Implements [`head_within`](Self::head_within), and stops at the first term for which `is_final` holds.
    pub(super) fn unfold_until(
        &mut self,
        mut t: Scoped<'s>,
        budget: &mut u32,
        is_final: fn(&mut Self, Scoped<'s>) -> bool,
    ) -> Scoped<'s> {
        loop {
            if is_final(self, t) {
                return t;
            }

            let binding = match &t.term.kind {
                TermKind::Local(id, _) => Some(self.scopes.binding(self.scopes.find(*id, t.scope))),
                _ => None,
            };
            // A node computes the whole value of a `with` binding, however the name is used.
            if self.machine.is_strict
                && matches!(binding, Some(Binding::Thunk(thunk)) if thunk.is_statement)
            {
                return t;
            }
            if matches!(binding, Some(Binding::Thunk(Thunk { cell: Some(_), .. }))) {
                let Some(left) = budget.checked_sub(1) else {
                    return t;
                };
                *budget = left;
            }
            let is_shared = match &t.term.kind {
                TermKind::Call(id, arguments) => {
                    arguments.is_empty() && self.analysis.definition(*id).is_impure
                }
                TermKind::Local(_, arguments) => arguments.is_empty() && self.summary(t).is_impure,
                _ => false,
            };
            match (!is_shared)
                .then(|| self.unfold(t, Level::Temporal))
                .flatten()
            {
                Some(inner) => t = inner,
                None => return t,
            }
        }
    }

    /// Runs `compile`, and returns its result with the cells that it has bound and used. The code must empty these cells
    /// each time that it starts.
    pub(super) fn with_cells<T>(&mut self, compile: impl FnOnce(&mut Self) -> T) -> (T, Vec<u32>) {
        let depth = self.scopes.open.len();
        let result = compile(self);
        let Scopes { open, bindings, .. } = &mut self.scopes;
        let used = |index: usize| match &bindings[index].0 {
            Binding::Thunk(Thunk {
                cell,
                code: Some(code),
                ..
            }) if matches!(**code, Code::Function(_)) => *cell,
            _ => None,
        };
        (result, open.drain(depth..).filter_map(used).collect())
    }

    /// Runs `compile` like [`with_cells`](Self::with_cells), and makes the resulting code empty its cells.
    pub(super) fn scoped(&mut self, compile: impl FnOnce(&mut Self) -> Code) -> Code {
        let (code, cells) = self.with_cells(compile);
        emptying(cells, code)
    }

    /// Compiles a use of the thunk with this index.
    pub(super) fn thunk(&mut self, index: usize, thunk: Thunk<'s>) -> Code {
        let Some(cell) = thunk
            .cell
            .filter(|_| thunk.epoch == self.scopes.epoch)
            .map(|cell| cell as usize)
        else {
            return self.value(thunk.body);
        };
        let code = thunk
            .code
            .clone()
            .unwrap_or_else(|| Arc::new(self.value(thunk.body)));
        self.scopes.bindings[index].0 = Binding::Thunk(Thunk {
            code: Some(code.clone()),
            ..thunk
        });
        if !matches!(*code, Code::Function(_)) {
            return share(&code);
        }
        Code::new(move |m| {
            if m.cells[cell].value == ValueId::NONE {
                let outer = std::mem::replace(&mut m.state.reads, ReadSet::EMPTY);
                let value = code.run(m);
                m.cells[cell].reads = m.state.reads;
                m.state.reads = m.state.reads.union(outer);
                m.cells[cell].value = value?;
            } else {
                m.state.reads = m.state.reads.union(m.cells[cell].reads);
            }
            Ok(m.cells[cell].value)
        })
    }
}

/// Returns code that empties `cells` and then runs `code`.
pub(super) fn emptying(cells: Vec<u32>, code: Code) -> Code {
    if cells.is_empty() || !matches!(code, Code::Function(_)) {
        return code;
    }
    Code::new(move |m| {
        m.empty_cells(&cells);
        code.run(m)
    })
}

fn callee_of(definition: &Definition, scope: Scope, is_recursive: bool) -> Callee<'_> {
    let parameters = definition
        .parameters
        .iter()
        .map(|parameter| parameter.id)
        .collect();
    Callee {
        definition: Some(definition),
        parameters,
        body: Scoped {
            term: &definition.body,
            scope,
        },
        is_recursive,
    }
}

impl Facts {
    fn add(&mut self, other: &Self) {
        self.summary = self.summary.join(other.summary);
        for (indices, others) in [
            (&mut self.locals, &other.locals),
            (&mut self.cells, &other.cells),
        ] {
            indices.extend(others);
            indices.sort_unstable();
            indices.dedup();
        }
    }
}
