//! The construction of a [`Graph`] from a specification's steps and properties.
//!
//! The initial predicate is left out: a reduction only has to preserve the future of each state.

mod fairness;
mod statements;

use foldhash::{HashMap, HashSet};

use super::analysis::{Level, address};
use super::scope::{self, Callee, Scope};
use super::{Compiler, Obligation, Scoped, Temporal};
use crate::graph::{Binding, Form, Graph, NodeId};
use crate::library::{self, Effect};
use crate::machine::{Error, ErrorKind, Machine};
use crate::processes::Processes;
use crate::spec::{
    Behaviour, Binder, Builtin, DefinitionId, LocalId, Location, Term, TermKind, Update,
};
use crate::value::{Symbolic, ValueId};

/// The largest number of terms that are visited, counting each inlined copy.
const MAX_TERMS: usize = 2_000_000;

/// The largest amount of work for all constants together.
const MAX_WORK: u64 = 4_000_000;

/// The deepest nesting of terms, which keeps the analyses within the stack.
const MAX_DEPTH: usize = 5_000;

/// The work for one constant, and the size of a symbolic one, beyond which the term is analysed by its parts.
const CONSTANT_BUDGET: u64 = 100_000;
const MAX_BUILT_ELEMENTS: u64 = 256;

/// A node, or the reason why the specification cannot be analysed.
type Outcome<T = NodeId> = Result<T, Error>;

struct Inliner<'c, 's> {
    compiler: &'c mut Compiler<'s>,
    graph: Graph,
    /// The node of each name and of each inlined thunk, by the index of its binding.
    bindings: HashMap<usize, NodeId>,
    /// The nodes of the definitions that read the state and have no parameters.
    definitions: HashMap<DefinitionId, NodeId>,
    /// The bodies of the recursive operators that are being inlined, each with the names of its result and parameters.
    recursions: Vec<(Scoped<'s>, Vec<NodeId>)>,
    /// The definitions that have been checked for effects.
    checked: HashSet<DefinitionId>,
    /// The addresses of the constant terms that have exceeded their budget.
    costly: HashSet<usize>,
    is_in_enabled: bool,
    checks_liveness: bool,
    /// `true` while [plain](fairness) fairness conditions are inlined.
    is_in_plain_fairness: bool,
    term_count: usize,
    depth: usize,
}

impl<'s> Compiler<'s> {
    /// Returns the graph of the specification, whose constants are in the store of this compiler's machine.
    /// `fairness` has the compiled temporal conjuncts of the specification, or is `None` without a liveness check.
    pub(crate) fn graph(
        &mut self,
        processes: Option<&'s Processes>,
        fairness: Option<&[Temporal]>,
    ) -> Outcome<Graph> {
        let spec = self.spec;
        let mut inliner = Inliner {
            compiler: self,
            graph: Graph::default(),
            bindings: HashMap::default(),
            definitions: HashMap::default(),
            recursions: Vec::new(),
            checked: HashSet::default(),
            costly: HashSet::default(),
            is_in_enabled: false,
            checks_liveness: fairness.is_some(),
            is_in_plain_fairness: false,
            term_count: 0,
            depth: 0,
        };
        inliner.graph.next = match processes {
            Some(processes) => inliner.processes(processes)?,
            None => inliner.relation()?,
        };

        let entries = [
            &spec.invariants,
            &spec.properties,
            &spec.constraints,
            &spec.action_constraints,
            &spec.possibilities,
        ];
        let idle = processes.and_then(|processes| processes.idle.as_ref());
        for term in entries
            .into_iter()
            .flatten()
            .map(|entry| &entry.term)
            .chain(idle)
        {
            let observer = inliner.root(Scoped::closed(term))?;
            inliner.graph.observers.push(observer);
        }

        // Definitions are shared, so this must come last: a property has no plain fairness conditions.
        if let Some(compiled) = fairness {
            inliner.fairness(compiled)?;
        }
        Ok(inliner.graph)
    }
}

impl<'s> Inliner<'_, 's> {
    fn relation(&mut self) -> Outcome {
        match &self.compiler.spec.behaviour {
            Some(Behaviour::InitAndNext(_, next)) => return self.root(Scoped::closed(&next.term)),
            Some(Behaviour::Specification(formula)) => {
                self.refuse_effects(&formula.term)?;
                for obligation in self.compiler.obligations(Scoped::closed(&formula.term))? {
                    if let Obligation::Steps { action, .. } = obligation {
                        self.compiler.subactions.relation = Some(action);
                        return self.term(action);
                    }
                }
            }
            None => {}
        }
        Err(Error::new("there is no behaviour to explore", None))
    }

    fn root(&mut self, t: Scoped<'s>) -> Outcome {
        self.refuse_effects(t.term)?;
        self.term(t)
    }

    /// Fails if `term` uses an operator whose result is not a function of its arguments. Even in a constant, the
    /// analysis could get another value than the search.
    fn refuse_effects(&mut self, term: &'s Term) -> Outcome<()> {
        let mut pending = vec![term];
        while let Some(term) = pending.pop() {
            term.each_child(|child| pending.push(child));
            match term.kind {
                TermKind::Call(id, _) if self.checked.insert(id) => {
                    pending.push(&self.compiler.spec.definitions[id.0 as usize].body);
                }
                TermKind::Builtin(Builtin::Native(id), _) => {
                    let native = library::native(id);
                    let is_function = match native.effect {
                        Effect::Cheap | Effect::Pure => {
                            !matches!(native.name, "IOEnv" | "TLCFP" | "TLCCache")
                        }
                        Effect::Impure | Effect::Stateful => {
                            matches!(native.name, "Print" | "PrintT")
                        }
                    };
                    if !is_function {
                        let message =
                            format!("`{}` depends on more than its arguments", native.name);
                        return Err(Error::new(message, Some(term.location)));
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn term(&mut self, t: Scoped<'s>) -> Outcome {
        self.term_count += 1;
        self.depth += 1;
        if self.term_count > MAX_TERMS
            || self.depth > MAX_DEPTH
            || self.compiler.machine.work > MAX_WORK
        {
            return Err(Error::new(
                "the specification is too large to analyse",
                None,
            ));
        }

        let node = match self.evaluate(t) {
            Some(value) => self.leaf(Form::Constant(value), t.location()),
            None => self.form(t)?,
        };
        self.depth -= 1;
        Ok(node)
    }

    fn terms(
        &mut self,
        t: Scoped<'s>,
        terms: impl IntoIterator<Item = &'s Term>,
    ) -> Outcome<Vec<NodeId>> {
        terms
            .into_iter()
            .map(|term| self.term(t.with(term)))
            .collect()
    }

    /// Returns the value of `t` if it is constant, explicit and cheap.
    fn evaluate(&mut self, t: Scoped<'s>) -> Option<ValueId> {
        let source = match &t.term.kind {
            TermKind::Call(id, arguments) if arguments.is_empty() => {
                &self.compiler.spec.definitions[id.0 as usize].body
            }
            _ => t.term,
        };
        if !self.compiler.summary(t).is_constant() || self.costly.contains(&address(source)) {
            return None;
        }

        let code = self.compiler.expression(t);
        let build = |m: &mut Machine| {
            let value = code.run(m)?;
            let is_set = m
                .store
                .form(value)
                .is_some_and(|form| form != Symbolic::Function);
            match is_set && m.size(value).is_at_most(MAX_BUILT_ELEMENTS) {
                true => m.force(value),
                false => Ok(value),
            }
        };
        let machine = &mut self.compiler.machine;
        let outcome = machine.enter_bounded(CONSTANT_BUDGET, build);
        if outcome
            .as_ref()
            .is_err_and(|error| error.kind == ErrorKind::Stopped)
        {
            self.costly.insert(address(source));
        }
        let value = outcome.ok()?;

        let store = &machine.store;
        let is_symbolic =
            value.is_lazy() || store.has_huge_parts && store.any_part(value, &mut ValueId::is_lazy);
        (!is_symbolic).then_some(value)
    }

    fn leaf(&mut self, form: Form, location: Location) -> NodeId {
        self.graph.add(form, Vec::new(), location)
    }

    /// Returns `scope` with `id` as a name for `node`.
    fn bind(&mut self, id: LocalId, node: NodeId, scope: Scope) -> Scope {
        if let Some(value) = self.graph.constant(node) {
            return self
                .compiler
                .scopes
                .bind(id, scope::Binding::Value(value), scope);
        }
        let (_, scope) = self.compiler.bind_local(id, scope);
        self.bindings
            .insert(self.compiler.scopes.find(id, scope), node);
        scope
    }

    /// Binds each of `ids` to a new name in `scope`, and returns the names.
    fn declare(&mut self, ids: &[LocalId], scope: &mut Scope) -> Vec<NodeId> {
        let declare = |id: &LocalId| {
            let name = self.leaf(Form::Name, Location::default());
            *scope = self.bind(*id, name, *scope);
            name
        };
        ids.iter().map(declare).collect()
    }

    fn form(&mut self, t: Scoped<'s>) -> Outcome {
        let (form, operands) = match &t.term.kind {
            TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..) => {
                return self.reference(t);
            }
            TermKind::Builtin(builtin, operands) => return self.builtin(t, *builtin, operands),
            TermKind::Case(arms, other) => return self.case(t, arms, other.as_deref()),
            TermKind::Except(base, updates) => return self.except(t, base, updates),
            TermKind::Literal(value) => (
                Form::Constant(self.compiler.machine.store.intern_value(value)),
                Vec::new(),
            ),
            TermKind::Variable(variable) => (Form::Variable(*variable), Vec::new()),
            TermKind::Unsupported(_) => (Form::Failure, Vec::new()),
            TermKind::Lambda(parameters, term) => {
                let mut scope = t.scope;
                let mut operands = self.declare(parameters, &mut scope);
                operands.push(self.term(Scoped { term, scope })?);
                (Form::Lambda, operands)
            }
            TermKind::Record(fields) | TermKind::RecordSet(fields) => {
                let store = &self.compiler.machine.store;
                let keys = fields.iter().map(|(name, _)| store.string(name)).collect();
                let is_set = matches!(t.term.kind, TermKind::RecordSet(_));
                let form = if is_set {
                    Form::RecordSet(keys)
                } else {
                    Form::Record(keys)
                };
                (form, self.terms(t, fields.iter().map(|(_, value)| value))?)
            }
            TermKind::ForAll(binders, body) => self.binding(t, Binding::ForAll, binders, body)?,
            TermKind::Exists(binders, body) => self.binding(t, Binding::Exists, binders, body)?,
            TermKind::Map(binders, body) => self.binding(t, Binding::Map, binders, body)?,
            TermKind::Function(binders, body) => {
                self.binding(t, Binding::Function, binders, body)?
            }
            TermKind::Choose(binder, body, _) => {
                self.binding(t, Binding::Choose, [&**binder], body)?
            }
            TermKind::Filter(binder, body) => {
                self.binding(t, Binding::Filter, [&**binder], body)?
            }
        };
        Ok(self.graph.add(form, operands, t.location()))
    }

    fn binding(
        &mut self,
        t: Scoped<'s>,
        binding: Binding,
        binders: impl IntoIterator<Item = &'s Binder>,
        body: &'s Term,
    ) -> Outcome<(Form, Vec<NodeId>)> {
        let mut scope = t.scope;
        let mut operands = Vec::new();
        for binder in binders {
            let names = self.declare(&binder.names, &mut scope);
            let pattern = match binder.is_tuple {
                true => self
                    .graph
                    .add(Form::Record(positions(names.len())), names, t.location()),
                false => names[0],
            };
            operands.extend([pattern, self.term(t.with(&binder.set))?]);
            if self.checks_liveness && self.compiler.level(t) == Level::Temporal {
                self.graph.temporal_names.push((pattern, t.location()));
            }
        }

        operands.push(self.term(Scoped { term: body, scope })?);
        Ok((Form::Binding(binding), operands))
    }

    fn builtin(&mut self, t: Scoped<'s>, builtin: Builtin, terms: &'s [Term]) -> Outcome {
        let location = t.location();
        let mut operands = match (builtin, terms) {
            // The other operands of these wrappers only serve warnings.
            (
                Builtin::WithCounter(_) | Builtin::WithDifference(_) | Builtin::LibraryCall,
                [inner, ..],
            )
            | (Builtin::And | Builtin::Or, [inner]) => return self.term(t.with(inner)),

            // Code that the configuration has turned off must not break a symmetry.
            (Builtin::If, [condition, then, otherwise]) => match self.evaluate(t.with(condition)) {
                Some(ValueId::TRUE) => return self.term(t.with(then)),
                Some(ValueId::FALSE) => return self.term(t.with(otherwise)),
                _ => self.terms(t, terms)?,
            },
            (Builtin::And, _) => {
                let is_false = |term| self.evaluate(t.with(term)) == Some(ValueId::FALSE);
                let count = terms
                    .iter()
                    .position(is_false)
                    .map_or(terms.len(), |at| at + 1);
                self.terms(t, &terms[..count])?
            }

            (Builtin::WeakFairness | Builtin::StrongFairness, _) if self.checks_liveness => {
                return self.fairness_condition(t, terms);
            }
            (Builtin::Enabled, [_]) => {
                let outer = std::mem::replace(&mut self.is_in_enabled, true);
                let operands = self.terms(t, terms)?;
                self.is_in_enabled = outer;
                operands
            }
            (Builtin::Enabled, _) => {
                return Err(Error::new(
                    "the analysis does not support `ENABLED` inside an instance",
                    Some(location),
                ));
            }
            _ => self.terms(t, terms)?,
        };

        // `ENABLED (x' \in S /\ P)` stops at the first element that satisfies `P`.
        let is_choice = matches!(builtin, Builtin::In | Builtin::SubsetOrEqual)
            && self.graph[operands[0]].is_action;
        if is_choice && self.is_in_enabled {
            operands[1] = self.graph.add(Form::Ordered, vec![operands[1]], location);
        }
        self.graph.has_hidden_writes |= builtin == Builtin::Compose;

        let form = match builtin {
            Builtin::Tuple => Form::Record(positions(terms.len())),
            Builtin::Product => Form::RecordSet(positions(terms.len())),
            _ => Form::Builtin(builtin),
        };
        Ok(self.graph.add(form, operands, location))
    }

    fn case(
        &mut self,
        t: Scoped<'s>,
        arms: &'s [(Term, Term)],
        other: Option<&'s Term>,
    ) -> Outcome {
        let mut rest = match other {
            Some(other) => self.term(t.with(other))?,
            None => self.leaf(Form::Failure, t.location()),
        };
        for (guard, value) in arms.iter().rev() {
            let mut operands = self.terms(t, [guard, value])?;
            operands.push(rest);
            rest = self
                .graph
                .add(Form::Builtin(Builtin::If), operands, t.location());
        }
        Ok(rest)
    }

    fn except(&mut self, t: Scoped<'s>, base: &'s Term, updates: &'s [Update]) -> Outcome {
        let mut function = self.term(t.with(base))?;
        for update in updates {
            let [old, new] = self.update(function, update, t.scope)?;
            function = self
                .graph
                .add(Form::Except, vec![function, old, new], t.location());
        }
        Ok(function)
    }

    /// Returns the part of `function` that `update` replaces, and its new value.
    fn update(
        &mut self,
        function: NodeId,
        update: &'s Update,
        scope: Scope,
    ) -> Outcome<[NodeId; 2]> {
        let old = self.apply(function, &update.path, scope)?;
        let scope = self.bind(update.old, old, scope);
        Ok([
            old,
            self.term(Scoped {
                term: &update.value,
                scope,
            })?,
        ])
    }

    fn apply(&mut self, function: NodeId, keys: &'s [Term], scope: Scope) -> Outcome {
        keys.iter().try_fold(function, |function, term| {
            let key = self.term(Scoped { term, scope })?;
            Ok(self.graph.add(
                Form::Builtin(Builtin::Apply),
                vec![function, key],
                term.location,
            ))
        })
    }

    /// Inlines a local name, a call or a `LET`.
    fn reference(&mut self, t: Scoped<'s>) -> Outcome {
        let (binding, definition) = match &t.term.kind {
            TermKind::Local(id, arguments) if arguments.is_empty() => {
                (Some(self.compiler.scopes.find(*id, t.scope)), None)
            }
            TermKind::Call(id, arguments) if arguments.is_empty() => (None, Some(*id)),
            _ => (None, None),
        };
        let known = binding
            .and_then(|binding| self.bindings.get(&binding))
            .or_else(|| self.definitions.get(&definition?));

        // An action has other nodes inside `ENABLED`.
        let is_inlined_anew = self.is_in_enabled && self.compiler.level(t) >= Level::Action;
        if let Some(&node) = known.filter(|_| !is_inlined_anew) {
            return Ok(match self.graph[node].form.clone() {
                leaf @ (Form::Constant(_) | Form::Variable(_)) => self.leaf(leaf, t.location()),
                _ => node,
            });
        }

        let Some(body) = self.compiler.unfold(t, Level::Constant) else {
            let unsupported =
                || Error::new("the analysis cannot evaluate this name", Some(t.location()));
            let (callee, arguments) = self.compiler.callee(t).ok_or_else(unsupported)?;
            return self.recursion(t, &callee, arguments);
        };
        let node = self.term(body)?;

        // Sharing a constant such as `Seq(Nat)` would tie unrelated variables together.
        if !self.compiler.summary(t).is_constant() {
            self.bindings.extend(binding.map(|binding| (binding, node)));
            self.definitions
                .extend(definition.map(|definition| (definition, node)));
        }
        Ok(node)
    }

    fn recursion(&mut self, t: Scoped<'s>, callee: &Callee<'s>, arguments: &'s [Term]) -> Outcome {
        if arguments
            .iter()
            .any(|argument| matches!(argument.kind, TermKind::Lambda(..)))
        {
            let message = "the analysis does not support a recursion with an operator argument";
            return Err(Error::new(message, Some(t.location())));
        }
        let arguments = self.terms(t, arguments)?;

        let is_callee = |body: &Scoped<'_>| {
            address(body.term) == address(callee.body.term) && body.scope == callee.body.scope
        };
        let (names, body) = match self.recursions.iter().find(|(body, _)| is_callee(body)) {
            Some((_, names)) => (names.clone(), None),
            None => {
                let mut inner = callee.body;
                let mut names = vec![self.leaf(Form::Name, t.location())];
                names.extend(self.declare(&callee.parameters, &mut inner.scope));
                self.graph.has_hidden_writes |= self.compiler.summary(inner).has_prime;

                self.recursions.push((callee.body, names.clone()));
                let body = self.term(inner)?;
                self.recursions.pop();
                (names, Some(body))
            }
        };

        let mut operands = vec![names[0]];
        operands.extend(
            names[1..]
                .iter()
                .zip(arguments)
                .flat_map(|(name, argument)| [*name, argument]),
        );
        operands.extend(body);
        Ok(self.graph.add(Form::Recursion, operands, t.location()))
    }
}

/// Returns the keys of a tuple.
fn positions(len: usize) -> Vec<ValueId> {
    (1..=len).map(ValueId::index).collect()
}
