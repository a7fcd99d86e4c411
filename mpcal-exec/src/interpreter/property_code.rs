//! [`PropertyCode`], the compiled formulas over states and steps, and the loading of a state into the evaluator.
//!
//! Each variable of the evaluator has a [`Source`] in the state. A variable that several processes have is a function
//! over their identifiers, as in the PlusCal translation, and the evaluator reports which of its entries were read.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::ir::resolved::{ConstantId, Expr, Observation, VariableId};
use mpcal_eval::embedded::{Builder, Expressions, Handle, Session, Settings};
use mpcal_eval::spec::{Builtin, Spec, Term, TermKind};
use mpcal_values::Value;

use super::fault::{Eval, Fault};
use super::inputs::{Input, Inputs};
use super::predicate::{Evaluation, Part, StateView};
use super::program::{Process, Program, VariableLocation};
use crate::interpreter::lowering::lower::{Lowering, Target};
use crate::terms::term;

/// Compiled formulas over the states of a model with a fixed list of processes.
#[derive(Debug)]
pub(crate) struct PropertyCode {
    pub(crate) expressions: Expressions,
    /// The source of each of the evaluator's variables.
    sources: Vec<Source>,
}

/// The part of a state from which a variable of the evaluator is loaded.
#[derive(Debug)]
enum Source {
    /// The global variable with this index.
    Global(usize),
    /// The elements of an opaque set that occur anywhere in the current or next state. They count as constant.
    OpaqueSet(ConstantId),
    /// A variable of the translation, or the whole local states for [`Observation::Everything`].
    Processes {
        observation: Observation,
        /// The indices of the processes that contribute, in the order of their identifiers.
        owners: Vec<usize>,
        /// The set of those identifiers, or `None` if the value is not a function over them.
        domain: Option<Value>,
        parts: Vec<Part>,
    },
}

/// The evaluator's variables for the expressions of one [`PropertyCode`].
pub(crate) struct Variables<'p> {
    program: &'p Program,
    inputs: Inputs<'p>,
    sources: Vec<Source>,
    names: Vec<String>,
    /// The term for each variable of the model that the expressions mention.
    terms: HashMap<VariableId, TermKind>,
}

impl<'p> Variables<'p> {
    /// Chooses the variables for `expressions`, in the states that have these processes.
    pub(crate) fn new(program: &'p Program, processes: &[&Process], expressions: &[&Expr]) -> Self {
        let inputs = Inputs::new(&program.model, Input::of);
        let mentioned: BTreeSet<_> = expressions.iter().flat_map(|e| inputs.of(e)).collect();
        let mut this = Self {
            program,
            inputs,
            sources: Vec::new(),
            names: Vec::new(),
            terms: HashMap::new(),
        };
        for id in &program.observed_sets {
            this.sources.push(Source::OpaqueSet(*id));
            this.names
                .push(program.model.constants[id.index()].name.to_string());
        }
        for input in mentioned {
            if let Input::Variable(id) = input {
                this.add(id, processes);
            }
        }
        this
    }

    fn add(&mut self, id: VariableId, processes: &[&Process]) -> TermKind {
        if let Some(known) = self.terms.get(&id) {
            return known.clone();
        }
        let program = self.program;
        let name = self.program.model.variable(id).name;
        let mut variable = |source| {
            self.sources.push(source);
            self.names.push(name.to_string());
            TermKind::Variable(self.sources.len() - 1)
        };
        let kind = match program.location(id) {
            VariableLocation::Global(at) => variable(Source::Global(at.into())),
            VariableLocation::Local => {
                TermKind::Unsupported(format!("variable {name} is not in scope").into())
            }
            VariableLocation::Observed(Observation::Identifiers) => TermKind::Literal(Value::Set(
                processes.iter().map(|process| process.id.clone()).collect(),
            )),
            // This tuple differs from TLC's `vars`, so it is only good for comparing two states.
            VariableLocation::Observed(observation @ Observation::Everything) => {
                let locals = variable(Source::of(program, observation, processes));
                let parts = program
                    .model
                    .globals
                    .iter()
                    .map(|global| self.add(*global, processes))
                    .chain([locals]);
                TermKind::Builtin(
                    Builtin::Tuple,
                    parts.map(|part| term(part, Span::default())).collect(),
                )
            }
            VariableLocation::Observed(observation) => {
                variable(Source::of(program, observation, processes))
            }
        };
        self.terms.insert(id, kind.clone());
        kind
    }

    /// Returns the translator for the expressions. `is_stuttering` is `true` if no step changes a variable.
    pub(crate) fn lowering(&self, is_stuttering: bool) -> Lowering<'_> {
        Lowering::new(
            self.program,
            &self.inputs,
            Target::Property {
                variables: &self.terms,
                is_stuttering,
            },
        )
    }

    /// Returns the value of each of the evaluator's variables in `state`, if it has one.
    pub(crate) fn values(&self, state: &StateView<'_>) -> Vec<Option<Value>> {
        let empty = Builder::new(&Spec::default(), Settings::default()).finish(&[]);
        let mut session = empty.session();
        let mut entries = Vec::new();
        let value = |source: &Source| {
            let handle = source.load(self.program, (state, None), &mut session, &mut entries)?;
            session.export(handle).ok()
        };
        self.sources.iter().map(value).collect()
    }

    /// Adds the variables to the result of a [`lowering`](Self::lowering).
    pub(crate) fn declare(&self, spec: Spec) -> Spec {
        Spec {
            variables: self.names.iter().map(|name| name.as_str().into()).collect(),
            ..spec
        }
    }

    /// Returns a compiler for the terms of the [declared](Self::declare) specification `spec`.
    pub(crate) fn builder<'s>(&self, spec: &'s Spec) -> Builder<'s> {
        let mut settings = Settings::default();
        settings.is_watching = self.program.watch.is_some();
        Builder::new(spec, settings)
    }

    /// Ends the compilation. The variables of processes are tracked entry by entry, and then as many global functions
    /// as possible.
    pub(crate) fn finish(self, builder: Builder<'_>) -> Arc<PropertyCode> {
        let first = self
            .program
            .sample_initial()
            .ok()
            .and_then(|(first, _)| first);
        let mut samples = Vec::new();
        let mut globals = Vec::new();
        for (variable, source) in self.sources.iter().enumerate() {
            match source {
                Source::Processes {
                    domain: Some(Value::Set(ids)),
                    ..
                } => {
                    samples.push((
                        variable,
                        Value::function(ids.iter().map(|id| (id.clone(), id.clone())).collect()),
                    ));
                }
                Source::Processes { .. } | Source::OpaqueSet(_) => {}
                Source::Global(at) => globals.extend(
                    first
                        .iter()
                        .map(|state| (variable, state.globals[*at].clone())),
                ),
            }
        }
        let expressions = builder.finish(&[samples, globals].concat());
        let code = Arc::new(PropertyCode {
            expressions,
            sources: self.sources,
        });
        self.program
            .watch
            .iter()
            .for_each(|watch| watch.add_properties(code.clone()));
        code
    }
}

impl Source {
    fn of(program: &Program, observation: Observation, processes: &[&Process]) -> Self {
        let mut owners: Vec<_> = (0..processes.len())
            .filter(|at| observation.involves(processes[*at].declaration))
            .collect();
        // The evaluator takes and reports entries by their position in the domain. Another order would attribute
        // values and reads to the wrong process.
        owners.sort_by_key(|at| &processes[*at].id);
        let ids = owners.iter().map(|at| processes[*at].id.clone());
        let domain = program
            .is_indexed(observation)
            .then(|| Value::Set(ids.collect()));
        let parts = match observation {
            Observation::OfProcess(_, id) => vec![Part::Variable(id)],
            Observation::Everything => {
                let variables = processes
                    .iter()
                    .flat_map(|process| process.locals.keys().copied().map(Part::Variable));
                variables
                    .chain([Part::Control])
                    .collect::<BTreeSet<_>>()
                    .into_iter()
                    .collect()
            }
            _ => vec![Part::Control],
        };
        Self::Processes {
            observation,
            owners,
            domain,
            parts,
        }
    }

    /// Calls `visit` on each component of `state` that contributes to the variable, or to its entry at this position.
    fn each_component(
        &self,
        state: &StateView<'_>,
        entry: Option<usize>,
        visit: &mut dyn FnMut(usize),
    ) {
        match self {
            Self::Global(at) => visit(*at),
            Self::OpaqueSet(_) => {}
            Self::Processes { owners, .. } => {
                let owners = entry.map_or(&owners[..], |at| &owners[at..=at]);
                owners
                    .iter()
                    .for_each(|owner| visit(state.globals.len() + owner));
            }
        }
    }

    fn is_stale(&self, state: &StateView<'_>) -> bool {
        let mut is_stale = false;
        if !state.stale.is_empty() {
            self.each_component(state, None, &mut |component| {
                is_stale |= state.stale.contains(&component)
            });
        }
        is_stale
    }

    /// Returns the variable's value in `state`, or `None` if it has none. `other` is the other state of a step, and
    /// `entries` is scratch space.
    fn load(
        &self,
        program: &Program,
        (state, other): (&StateView<'_>, Option<&StateView<'_>>),
        session: &mut Session<'_>,
        entries: &mut Vec<Handle>,
    ) -> Option<Handle> {
        let (observation, owners, domain) = match self {
            _ if self.is_stale(state) => return None,
            Self::Global(at) => return Some(session.import(state.globals.get(*at)?)),
            Self::OpaqueSet(id) => {
                return Some(session.import(&program.observed_set(*id, &[Some(state), other])));
            }
            Self::Processes {
                observation: Observation::HasEnded,
                ..
            } => {
                return Some(session.import(&Value::Bool(
                    state.processes.iter().all(|process| process.has_ended()),
                )));
            }
            Self::Processes {
                observation,
                owners,
                domain,
                ..
            } => (*observation, owners, domain),
        };
        entries.clear();
        for owner in owners {
            entries.push(
                session.import(
                    &*program
                        .observe_one(observation, state.processes.get(*owner)?)
                        .ok()?,
                ),
            );
        }
        let Some(domain) = domain else {
            return entries.first().copied();
        };
        let domain = session.import(domain);
        Some(session.function(domain, entries))
    }
}

impl PropertyCode {
    /// Returns the index of the global variable that the evaluator's `variable` stands for, if any.
    pub(crate) fn global_of(&self, variable: usize) -> Option<usize> {
        match self.sources[variable] {
            Source::Global(at) => Some(at),
            Source::OpaqueSet(_) | Source::Processes { .. } => None,
        }
    }

    /// Starts a session in which `variables` have their values from `now` and `next`.
    pub(crate) fn load(
        &self,
        program: &Program,
        variables: &[usize],
        now: &StateView<'_>,
        next: Option<&StateView<'_>>,
    ) -> Session<'_> {
        let mut session = self.expressions.session();
        let mut entries = Vec::with_capacity(now.processes.len());
        for variable in variables {
            let value =
                self.sources[*variable].load(program, (now, next), &mut session, &mut entries);
            // `None` is loaded too, because a session starts with the values of this thread's previous one.
            session.load(*variable, value);
        }
        for (next, variable) in next
            .into_iter()
            .flat_map(|next| variables.iter().map(move |at| (next, *at)))
        {
            let value =
                self.sources[variable].load(program, (next, Some(now)), &mut session, &mut entries);
            session.load_next(variable, value);
        }
        session
    }

    /// Returns `holds` together with the parts of the state that `session` has read among the loaded `variables`.
    pub(crate) fn evaluation(
        &self,
        mut session: Session<'_>,
        variables: &[usize],
        now: &StateView<'_>,
        mut holds: Eval<bool>,
    ) -> Evaluation {
        let mut touched = Vec::with_capacity(now.width());
        let mut parts = Vec::new();
        session.reads(variables, &mut |variable, entry, is_next| {
            let source = &self.sources[variable];
            let offset = if is_next { now.width() } else { 0 };
            let is_stale = source.is_stale(now);
            if is_stale {
                holds = Err(Fault::from(
                    "the predicate reads a state component that is out of date",
                ));
            }
            source.each_component(now, entry.filter(|_| !is_stale), &mut |at| {
                touched.push((offset + at) as u16)
            });
            if let Source::Processes {
                parts: observed, ..
            } = source
            {
                observed
                    .iter()
                    .for_each(|part| parts.extend((!parts.contains(part)).then_some(*part)));
            }
        });
        touched.sort_unstable();
        touched.dedup();
        Evaluation {
            holds,
            touched,
            parts,
        }
    }
}

/// Returns the variables of `spec` that the terms in `pending` may read, in ascending order.
pub(crate) fn mentioned_variables<'s>(spec: &'s Spec, mut pending: Vec<&'s Term>) -> Vec<usize> {
    let mut is_mentioned = vec![false; spec.variables.len()];
    let mut is_visited = vec![false; spec.definitions.len()];

    while let Some(term) = pending.pop() {
        match term.kind {
            TermKind::Variable(at) => is_mentioned[at] = true,
            // A variable that is missed here is neither loaded nor reported as read, so it would keep an old value.
            TermKind::Call(id, _) if !std::mem::replace(&mut is_visited[id.0 as usize], true) => {
                pending.push(&spec.definitions[id.0 as usize].body);
            }
            _ => {}
        }
        term.each_child(|child| pending.push(child));
    }
    (0..spec.variables.len())
        .filter(|at| is_mentioned[*at])
        .collect()
}
