//! The construction of an [`Interpreted`] system: its predicates, its liveness properties and its initial states.

use std::collections::BTreeSet;
use std::sync::Arc;

use mpcal_compiler::eval::{
    ConfiguredProperty, Fault, Obligation, Program, Role, Suspects, Temporal,
};
use mpcal_compiler::{Compilation, Sources};
use mpcal_values::Value;
use parking_lot::Mutex;

use super::canonicalizer::Canonicalizer;
use super::engine::Engine;
use super::predicate_cache::SharedResults;
use super::{
    describe_fault, file_and_line, DisplayOptions, Interpreted, ModelContext, NamedPredicate,
    PredicateKind,
};
use crate::collections::interner::Interner;
use crate::engine::code::Code;
use crate::search::liveness::{Formula, Property};

const NO_START: &str = "the specification has no initial state, so nothing would be checked";

impl Interpreted {
    pub(super) fn of(
        program: Program,
        compilation: &Compilation,
        code: Option<Code>,
        warns: bool,
    ) -> Result<Self, String> {
        // Generated code has no environment steps.
        let program = if code.is_some() {
            program
        } else {
            program.with_environment(compilation)?
        };
        let suspects = (warns && code.is_some()).then(|| Suspects::of(&program, compilation));
        Self::build(program, compilation.sources().clone(), code, suspects)
    }

    /// Returns the system that a recording is validated against, or `None` if that is this one. It has no environment
    /// steps, and the opaque `values` are added to their sets.
    pub(crate) fn for_recording(
        &self,
        values: impl FnOnce() -> BTreeSet<Value>,
    ) -> Result<Option<Self>, String> {
        let ModelContext {
            program, sources, ..
        } = &*self.shared;
        let values = if program.has_opaque_sets() {
            values()
        } else {
            BTreeSet::new()
        };
        let original = program.without_environment();
        let program = original.as_ref().unwrap_or(program);

        let extended = (!values.is_empty())
            .then(|| program.with_opaque_values(&values))
            .or(original);
        extended
            .map(|program| Self::build(program, sources.clone(), None, None))
            .transpose()
    }

    /// Returns the system whose predicates a simulation evaluates, in which opaque sets have the values of the run.
    #[cfg(feature = "runtime")]
    pub(super) fn simulated(&self) -> Result<&Self, String> {
        let ModelContext {
            program, sources, ..
        } = &*self.shared;
        if !program.has_opaque_sets() && program.environment_variables().next().is_none() {
            return Ok(self);
        }

        let build = || {
            let observed = match program.without_environment() {
                Some(original) if !program.has_opaque_sets() => original,
                original => original
                    .as_ref()
                    .unwrap_or(program)
                    .with_observed_opaque_values(),
            };
            Self::build(observed, sources.clone(), None, None).map(Box::new)
        };
        self.simulated
            .get_or_init(build)
            .as_deref()
            .map_err(Clone::clone)
    }

    fn build(
        program: Program,
        sources: Sources,
        code: Option<Code>,
        suspects: Option<Suspects>,
    ) -> Result<Self, String> {
        let report = |fault: Fault| format!("error: {}", describe_fault(&sources, &fault));
        let skipped = program
            .check_assumptions()
            .map_err(report)?
            .into_iter()
            .map(|at| file_and_line(&sources, at))
            .collect();
        let states = program.initial().map_err(report)?;
        let first = states
            .first()
            .ok_or(format!("error: {NO_START}"))?
            .processes
            .clone();
        let questions = program.properties(&first).map_err(report)?;
        let mut shared = ModelContext {
            globals: program.globals().map(|_| Interner::default()).collect(),
            processes: first.iter().map(|_| Interner::default()).collect(),
            suspects,
            program,
            sources,
            code,
            alias: None,
            stop_reason: std::sync::OnceLock::new(),
            first,
            predicates: Vec::new(),
            predicate_results: SharedResults::default(),
            invariants: Vec::new(),
            initially: Vec::new(),
            constraints: Vec::new(),
            action_constraints: Vec::new(),
            steps: Vec::new(),
            idle: None,
            temporal_predicates: Vec::new(),
            canonicalizer: Canonicalizer::default(),
            initial: Vec::new(),
        };
        if shared.program.has_stuttering_actions() {
            shared.idle = Some(shared.predicates.len());
            shared.predicates.push(NamedPredicate {
                name: "the specification".into(),
                kind: PredicateKind::Idle,
            });
        }
        let mut properties = Vec::new();
        for asked in questions {
            match (asked.role, &asked.claim) {
                (Role::View, Obligation::Always(view)) => {
                    shared.canonicalizer.view = Some(view.clone())
                }
                (Role::Alias, Obligation::Always(alias)) => shared.alias = Some(alias.clone()),
                (Role::Symmetry, Obligation::Always(set)) => {
                    let permuted =
                        shared
                            .canonicalizer
                            .add_symmetry(&shared.program, set, &shared.first);
                    permuted.map_err(|why| format!("error: {why}"))?;
                }
                _ => properties.extend(shared.register(asked)),
            }
        }
        properties
            .iter()
            .try_for_each(Property::check_size)
            .map_err(|why| format!("error: {why}"))?;
        let rows = match &shared.code {
            Some(code) => code.initial.clone(),
            None => states
                .iter()
                .map(|state| shared.row(&state.view()))
                .collect(),
        };
        let mut shared = Arc::new(shared);
        let initial =
            filter_initial_states(&shared, rows).map_err(|why| format!("error: {why}"))?;
        Arc::get_mut(&mut shared)
            .expect("no worker holds a reference yet")
            .initial = initial;
        Ok(Self {
            shared,
            memo: Arc::default(),
            properties,
            skipped,
            display: DisplayOptions::default(),
            warnings_file: Mutex::default(),
            details: Mutex::default(),
            has_lost_flags: false.into(),
            #[cfg(feature = "runtime")]
            simulated: std::sync::OnceLock::new(),
        })
    }

    /// Returns the reason why a liveness property cannot be checked, if the configuration also has a constraint.
    pub(super) fn constrained_liveness(&self) -> Option<String> {
        let constraints = [
            (&self.shared.constraints, "a CONSTRAINT"),
            (&self.shared.action_constraints, "an ACTION_CONSTRAINT"),
        ];
        let (_, keyword) = constraints.into_iter().find(|(list, _)| !list.is_empty())?;
        self.liveness_under(
            keyword,
            "fairness cannot be decided for a behaviour that a constraint cuts off",
        )
    }

    fn liveness_under(&self, reduction: &str, why: &str) -> Option<String> {
        Some(format!(
            "the property {} cannot be checked under {reduction}: {why}",
            self.properties.first()?.name
        ))
    }

    /// Fails if the system has a liveness property, and a constraint, a view or a symmetry.
    pub(super) fn without_unsound_liveness(self) -> Result<Self, String> {
        let reduced = if self.shared.canonicalizer.view.is_some() {
            self.liveness_under(
                "a VIEW",
                "states with the same view may have different successors",
            )
        } else {
            let why = "fairness applies to individual processes, which symmetry reduction does not distinguish";
            self.liveness_under("SYMMETRY", why)
                .filter(|_| self.shared.canonicalizer.is_symmetric())
        };
        self.constrained_liveness()
            .or(reduced)
            .map_or(Ok(self), |reason| Err(format!("error: {reason}")))
    }
}

impl ModelContext {
    /// Adds an invariant, constraint or property from the TLC configuration to the predicates that the search
    /// evaluates.
    ///
    /// A liveness property cannot be decided during the search, so only the state predicates inside its formula are
    /// added. The property is then returned, for the caller to check later. In all other cases the result is `None`.
    fn register(
        &mut self,
        ConfiguredProperty { name, role, claim }: ConfiguredProperty,
    ) -> Option<Property> {
        let name: Arc<str> = (&*name).into();
        let (predicates, kind) = match claim {
            Obligation::Always(p) if role == Role::Constraint => {
                (&mut self.constraints, PredicateKind::State(p))
            }
            Obligation::Always(p) => (&mut self.invariants, PredicateKind::State(p)),
            Obligation::Initially(p) => (&mut self.initially, PredicateKind::State(p)),
            Obligation::Steps(a, v) if role == Role::ActionConstraint => {
                (&mut self.action_constraints, PredicateKind::Step(a, v))
            }
            Obligation::Steps(a, v) => (&mut self.steps, PredicateKind::Step(a, v)),
            Obligation::Temporal(formula) => {
                return Some(Property {
                    formula: self.formula(&name, formula),
                    name,
                })
            }
        };
        predicates.push(self.predicates.len());
        self.predicates.push(NamedPredicate { name, kind });
        None
    }

    /// Converts a temporal formula of the property `name` to the form that the liveness checker uses. Each state
    /// predicate in the formula is moved into `predicates`, and the result refers to it by its index in
    /// `temporal_predicates`.
    fn formula(&mut self, name: &Arc<str>, formula: Temporal) -> Formula {
        match formula {
            Temporal::Holds(p) => {
                self.temporal_predicates.push(self.predicates.len());
                self.predicates.push(NamedPredicate {
                    name: name.clone(),
                    kind: PredicateKind::State(p),
                });
                Formula::Holds(self.temporal_predicates.len() - 1)
            }
            Temporal::Not(inner) => !self.formula(name, *inner),
            Temporal::All(parts) => Formula::All(
                parts
                    .into_iter()
                    .map(|part| self.formula(name, part))
                    .collect(),
            ),
            Temporal::Always(inner) => self.formula(name, *inner).always(),
        }
    }
}

/// Returns the states in which the search starts, concatenated into one vector.
///
/// `rows` holds the states that the algorithm's variable declarations allow. The specification's initial predicate can
/// be stricter, so the states that do not satisfy it are dropped.
fn filter_initial_states(
    shared: &Arc<ModelContext>,
    rows: Vec<Vec<u32>>,
) -> Result<Vec<u32>, String> {
    let engine = Engine::new(shared).map_err(|why| why.0)?;
    let mut all = Vec::new();
    for row in rows {
        if engine
            .with_state(&row, |seen| shared.program.allows_initial_state(seen))
            .map_err(|fault| describe_fault(&shared.sources, &fault))?
        {
            all.extend(
                row.into_iter()
                    .chain(shared.exclusion_component().map(|_| 0)),
            );
        }
    }
    if all.is_empty() && !shared.first.is_empty() {
        return Err(NO_START.to_owned());
    }
    Ok(all)
}
