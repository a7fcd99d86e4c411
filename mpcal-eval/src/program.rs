//! [`Program`], a compiled specification, which all threads of a check share.

mod budget;
mod digests;
mod distribution;
mod evaluator;
mod reducing;
mod refutation;
mod splitting;
mod traces;
mod trial;
mod view;

use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use mpcal_values::Value;

use self::digests::Permutations;
pub use self::evaluator::{Abstraction, Evaluator, Successor};
pub use self::reducing::ProgramSource;
use self::view::View;
use crate::compile::{
    Action, Compiler, FairnessChecks, Goal, Label, Obligation, Observer, Predicate, ProcessCode,
    Scoped, Temporal,
};
use crate::difference::Difference;
use crate::machine::{Code, Error, Machine, Options, Statistics};
use crate::probe::Probes;
use crate::processes::{Encoding, Processes};
use crate::reduction::Reduction;
use crate::spec::{Behaviour, Dialect, Location, NamedTerm, Spec};
use crate::value::ValueId;

/// The reason why a specification cannot be checked.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum SetupError {
    /// The assumption at this location is false.
    FalseAssumption(Location),
    /// An assumption cannot be evaluated.
    Assumption(Error),
    /// A formula that the configuration names has an unsupported form, or a constant part of it has no value.
    Formula(Error),
    /// A property quantifies over an empty set or is trivially true, so that there is nothing to check.
    Tautology(Error),
}

/// A predicate of a [`Program`], with the name of the configuration entry that it comes from.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Check {
    /// The name of the invariant, property or constraint.
    pub name: Arc<str>,
    /// The index of the predicate, for [`Evaluator::holds`] and related methods.
    pub predicate: usize,
}

/// The formulas that a search of a [`Program`] evaluates. Each property is split into its conjuncts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Checks {
    /// The predicates that must hold in each initial state.
    pub initial: Vec<Check>,
    /// The predicates that must hold in each state.
    pub invariants: Vec<Check>,
    /// The actions that each step must satisfy.
    pub steps: Vec<Check>,
    /// The predicates that bound the states to explore.
    pub constraints: Vec<Check>,
    /// The actions that bound the steps to explore.
    pub action_constraints: Vec<Check>,
    /// The constant formulas that must hold after the search.
    pub postconditions: Vec<Check>,
    /// The predicates and actions that some state or step must satisfy.
    pub possibilities: Vec<Check>,
    /// The temporal conjuncts of the specification. They are compiled only if there is a liveness property.
    pub fairness: Vec<Temporal>,
    /// The predicates of those conjuncts that must be evaluated in each state, because TLC reports their errors.
    #[doc(hidden)]
    pub fairness_guards: Vec<usize>,
    /// The actions of those conjuncts that must be evaluated on each step, each after a state predicate that is true
    /// where that is unnecessary.
    #[doc(hidden)]
    pub fairness_actions: Vec<(Option<usize>, usize)>,
    /// The liveness properties, each with its name.
    pub liveness: Vec<(Arc<str>, Temporal)>,
}

/// A compiled specification whose assumptions hold.
///
/// A state is a vector of [`width`](Self::width) ids. Each id stands for the value of a variable, or of one entry of a
/// function in a variable. Equal states have equal vectors on every thread.
pub struct Program {
    /// The machine from which each evaluator starts. It holds the values of the constants.
    prototype: Machine,
    /// The initial predicate and the next-state relation.
    behaviour: Option<(Action, Action)>,
    /// The critical sections that take the place of `behaviour`.
    processes: Option<ProcessCode>,
    encoding: Option<Encoding>,
    labels: Vec<Label>,
    predicates: Vec<Predicate>,
    checks: Checks,
    view: Option<View>,
    /// The slots that a digest covers, or `None` if the view must be evaluated.
    digested_slots: Option<Vec<u32>>,
    alias: Option<Code>,
    permutations: Permutations,
    reduction: OnceLock<Reduction>,
    probes: Probes,
    observers: Vec<Observer>,
    uses_host: bool,
    is_stateful: bool,
    is_impure: bool,
}

/// Compiles the initial predicate and the next-state relation, and returns them with the remaining temporal conjuncts.
fn behaviour<'s>(
    compiler: &mut Compiler<'s>,
    behaviour: &'s Behaviour,
) -> Result<(Action, Action, Vec<Scoped<'s>>), Error> {
    let mut initial = Vec::new();
    let mut next = Vec::new();
    let mut temporal = Vec::new();
    let name = match behaviour {
        Behaviour::InitAndNext(init, relation) => {
            initial.push(Scoped::closed(&init.term));
            next.push(Scoped::closed(&relation.term));
            &relation.name
        }
        Behaviour::Specification(NamedTerm { name, term }) => {
            let error = |message: &str| {
                Err(Error::new(
                    format!("the specification {name} {message}"),
                    Some(term.location),
                ))
            };
            for obligation in compiler.obligations(Scoped::closed(term))? {
                match obligation {
                    Obligation::Initially(t) => initial.push(t),
                    Obligation::Steps { action, .. } => next.push(action),
                    Obligation::Temporal(t) => temporal.push(t),
                    Obligation::Invariant(_) => {
                        return error(
                            "has a conjunct `[]P`: add `P` and `P'` to its other conjuncts instead",
                        );
                    }
                }
            }
            match (initial.len(), next.len()) {
                (0, _) => return error("has no initial predicate"),
                (_, 0) => return error("has no conjunct of the form `[][Next]_vars`"),
                (_, 1) => name,
                _ => return error("has more than one conjunct of the form `[][Next]_vars`"),
            }
        }
    };
    Ok((
        compiler.initial_predicate(name, &initial),
        compiler.relation(name, &next, Goal::Successors),
        temporal,
    ))
}

fn checks<'s>(
    compiler: &mut Compiler<'s>,
    spec: &'s Spec,
    fairness: Vec<Scoped<'s>>,
) -> Result<Checks, Error> {
    let mut list = |entries: &'s [NamedTerm]| {
        let check = |entry: &'s NamedTerm| Check {
            name: entry.name.clone(),
            predicate: compiler.predicate(Scoped::closed(&entry.term)),
        };
        entries.iter().map(check).collect()
    };
    let mut checks = Checks {
        invariants: list(&spec.invariants),
        constraints: list(&spec.constraints),
        action_constraints: list(&spec.action_constraints),
        postconditions: list(&spec.postconditions),
        possibilities: list(&spec.possibilities),
        ..Checks::default()
    };

    let mut trivial = None;
    for NamedTerm { name, term } in &spec.properties {
        compiler.watch_property(Scoped::closed(term));
        let obligations = compiler.obligations(Scoped::closed(term))?;
        trivial = trivial.or(compiler
            .has_vanished(Scoped::closed(term), &obligations)
            .then_some(term.location));

        for obligation in obligations {
            let (list, t) = match obligation {
                Obligation::Initially(t) => (&mut checks.initial, t),
                Obligation::Invariant(t) => (&mut checks.invariants, t),
                Obligation::Steps { whole, .. } => (&mut checks.steps, whole),
                Obligation::Temporal(t) => {
                    trivial = trivial.or(Some(t.location()));
                    checks
                        .liveness
                        .push((name.clone(), compiler.temporal(t, 0)?));
                    continue;
                }
            };
            list.push(Check {
                name: name.clone(),
                predicate: compiler.predicate(t),
            });
        }
    }
    if let Some(location) = trivial.filter(|_| {
        checks
            .liveness
            .iter()
            .all(|(_, formula)| formula.is_trivially(true))
    }) {
        compiler.machine.attribute(Difference::Tautology, location);
    }

    if !checks.liveness.is_empty() {
        compiler.fairness_checks = Some(FairnessChecks::default());
        checks.fairness = fairness
            .into_iter()
            .map(|t| compiler.temporal(t, 0))
            .collect::<Result<_, _>>()?;

        let FairnessChecks {
            guards, actions, ..
        } = compiler.fairness_checks.take().unwrap_or_default();
        checks.fairness_guards = guards;
        checks.fairness_actions = actions;
    }
    Ok(checks)
}

/// Implements [`Program::check_assumptions`].
fn assumptions<'s>(
    compiler: &mut Compiler<'s>,
    spec: &'s Spec,
) -> Result<(), (usize, Option<Error>)> {
    for (index, NamedTerm { term, .. }) in spec.assumptions.iter().enumerate() {
        let code = compiler.expression(Scoped::closed(term));
        let holds = compiler.machine.enter(|m| {
            code.truth(m)
                .map_err(|failed| m.locate(failed, term.location))
        });
        if !holds.map_err(|error| (index, Some(error)))? {
            return Err((index, None));
        }
    }
    Ok(())
}

/// Returns a property that TLC refuses because no liveness formula is left once the constant parts are evaluated.
fn tautology<'s>(spec: &'s Spec, checks: &Checks) -> Option<&'s NamedTerm> {
    let (name, _) = checks
        .liveness
        .first()
        .filter(|_| spec.dialect == Dialect::Tlc)?;
    let is_trivial = checks
        .liveness
        .iter()
        .all(|(_, formula)| formula.is_trivially(true));
    let has_safety_part = checks
        .initial
        .iter()
        .chain(&checks.invariants)
        .chain(&checks.steps)
        .any(|c| c.name == *name);

    spec.properties
        .iter()
        .find(|property| property.name == *name)
        .filter(|_| is_trivial && !has_safety_part)
}

impl Program {
    /// Compiles `spec` and checks its assumptions.
    ///
    /// This function and the methods of an [`Evaluator`] recurse, and need a stack of 128 MiB to report a runaway
    /// recursion as an error.
    ///
    /// # Errors
    /// Fails if an assumption does not hold, or if the specification or a property has an unsupported form.
    pub fn new(spec: &Spec, options: Options) -> Result<Self, SetupError> {
        let mut compiler = Compiler::new(spec, Machine::new(spec, spec.dialect, options));
        compiler.machine.is_replaying = compiler.machine.run.options.mutes_setup;
        if compiler.machine.run.options.has_probes {
            spec.invariants
                .iter()
                .for_each(|NamedTerm { name, term }| compiler.probe_implications(name, term));
        }
        assumptions(&mut compiler, spec).map_err(|(index, error)| match error {
            Some(error) => SetupError::Assumption(error),
            None => SetupError::FalseAssumption(spec.assumptions[index].term.location),
        })?;

        for NamedTerm { name, term } in spec
            .properties
            .iter()
            .filter(|_| spec.dialect == Dialect::Tlc)
        {
            if let Some(location) = compiler.empty_quantifier(Scoped::closed(term)) {
                let message = format!(
                    "the property {name} quantifies over an empty set, so there is nothing to check"
                );
                return Err(SetupError::Tautology(Error::new(message, Some(location))));
            }
        }

        let program = Self::compile(compiler, spec, None).map_err(SetupError::Formula)?;
        if let Some(NamedTerm { name, term }) = tautology(spec, program.checks()) {
            let message = format!(
                "the constants alone make the property {name} true, so there is nothing to check"
            );
            return Err(SetupError::Tautology(Error::new(
                message,
                Some(term.location),
            )));
        }
        Ok(program)
    }

    /// Evaluates only the assumptions of `spec`, in order. This needs the stack of [`new`](Self::new).
    ///
    /// # Errors
    /// Returns the index of the first assumption that does not hold, with its error unless it is false.
    #[doc(hidden)]
    pub fn check_assumptions(spec: &Spec, options: Options) -> Result<(), (usize, Option<Error>)> {
        let mut compiler = Compiler::new(spec, Machine::new(spec, spec.dialect, options));
        assumptions(&mut compiler, spec)
    }

    /// Compiles the properties of `spec` for the steps of `processes`. With an `encoding`, state vectors are those of the
    /// caller. `is_watching` is `true` to collect the [`differences`](Self::differences) from TLC.
    ///
    /// # Errors
    /// Fails if a property has an unsupported form.
    #[doc(hidden)]
    pub fn of_processes(
        spec: &Spec,
        processes: &Processes,
        encoding: Option<Encoding>,
        is_watching: bool,
    ) -> Result<Self, Error> {
        let mut machine = Machine::new(spec, Dialect::Rust, Options::default());
        machine.is_watching = is_watching;

        let mut compiler = Compiler::new(spec, machine);
        compiler.labels.push(Label {
            name: "Next".into(),
            location: Location::default(),
            is_innermost: false,
        });
        for NamedTerm { name, term } in &spec.invariants {
            compiler.probe_implications(name, term);
        }

        let program = Self::compile(compiler, spec, Some(processes))?;
        Ok(Self {
            encoding,
            ..program
        })
    }

    fn compile<'s>(
        mut compiler: Compiler<'s>,
        spec: &'s Spec,
        processes: Option<&'s Processes>,
    ) -> Result<Self, Error> {
        // A program of processes is compiled before its search is chosen.
        let may_simulate = processes.is_some() || compiler.machine.run.options.is_simulation;
        compiler.may_simulate = may_simulate;

        // As in TLC, an incomplete specification is ignored if there is nothing to assign or to check.
        let is_needed = !(spec.variables.is_empty()
            && spec.invariants.is_empty()
            && spec.properties.is_empty());
        let compiled = spec
            .behaviour
            .as_ref()
            .map(|source| behaviour(&mut compiler, source));
        let (behaviour, fairness) = match compiled
            .filter(|compiled| is_needed || compiled.is_ok())
            .transpose()?
        {
            Some((initial, next, fairness)) => (Some((initial, next)), fairness),
            None => (None, Vec::new()),
        };

        compiler.input_visit_count = 0;
        let checks = checks(&mut compiler, spec, fairness)?;
        let view = spec
            .view
            .as_ref()
            .map(|view| compiler.components(Scoped::closed(&view.term)));

        // States are displayed one at a time, so an alias with primes would show the values of a stuttering step.
        let alias = spec
            .alias
            .as_ref()
            .filter(|alias| compiler.is_state_function(Scoped::closed(&alias.term)));
        let mut expression =
            |entry: &'s NamedTerm| compiler.expression(Scoped::closed(&entry.term));
        let alias = alias.map(&mut expression);
        let symmetry = spec.symmetry.as_ref().map(&mut expression);
        let mut process_code = processes.map(|processes| compiler.processes(processes));
        if let (Some(code), Some((name, _))) = (&mut process_code, checks.liveness.first()) {
            let property = spec.properties.iter().find(|entry| entry.name == *name);
            code.watched_property = property
                .filter(|_| compiler.machine.is_watching)
                .map(|entry| entry.term.location);
        }
        if compiler.is_too_large() {
            return Err(Error::new(
                "the specification is too large once its definitions are expanded",
                None,
            ));
        }

        let observed = spec.invariants.iter().filter(|_| may_simulate);
        let observers = observed
            .filter_map(|invariant| compiler.observer(&invariant.term))
            .collect();

        let Compiler {
            mut machine,
            labels,
            predicates,
            probes,
            update_depths,
            is_stateful,
            is_impure,
            ..
        } = compiler;
        let permutations = match (&spec.symmetry, symmetry) {
            (Some(entry), Some(code)) => machine.enter(|m| {
                Permutations::generated_by(m, &code)
                    .map_err(|failed| m.locate(failed, entry.term.location))
            })?,
            _ => Permutations::identity(),
        };
        if let Some((symmetry, processes)) = spec.symmetry.as_ref().zip(processes) {
            let ids = processes.instances.iter().map(|(id, _)| id.clone());
            let ids = machine.store.intern_value(&Value::Set(ids.collect()));
            if !permutations.fix(&machine.store, ids) {
                return Err(Error::new(
                    "`SYMMETRY` maps a process id to a value that is not a process id",
                    Some(symmetry.term.location),
                ));
            }
        }

        let view = view.map(|code| View::new(code, spec, &permutations, &mut machine.store));
        machine.is_replaying = false;

        // Choosing a layout evaluates the initial predicate, and a command cannot be muted.
        if let Some((initial, _)) = behaviour
            .as_ref()
            .filter(|_| !compiler.starts_with_commands)
        {
            splitting::choose_layout(&mut machine, initial, &update_depths, &permutations);
        }
        if let Some(Processes { sample, .. }) = processes {
            let first: Vec<_> = sample
                .iter()
                .map(|value| machine.store.intern_value(value))
                .collect();
            splitting::split(&mut machine, &first, &update_depths, &permutations);

            // A decoder writes single entries, so the variables need values to begin with.
            machine.enter(|m| m.write_variables(sample))?;
            machine.state.commit();
        }

        let layout = &machine.state.layout;
        let digested_slots = view
            .as_ref()
            .map_or_else(|| Some(layout.slots.clone()), |view| view.slots(layout));

        Ok(Self {
            digested_slots,
            prototype: machine,
            processes: process_code,
            encoding: None,
            behaviour,
            labels,
            predicates,
            checks,
            view,
            alias,
            permutations,
            reduction: OnceLock::new(),
            probes,
            observers,
            uses_host: compiler.uses_host,
            is_stateful,
            is_impure,
        })
    }

    /// Returns the formulas that a search must evaluate.
    #[must_use]
    pub fn checks(&self) -> &Checks {
        &self.checks
    }

    /// Returns the probes, of which there are none unless [`Options::has_probes`] is `true`.
    #[must_use]
    pub fn probes(&self) -> &Probes {
        &self.probes
    }

    /// Returns `true` if the configuration names a specification, and `false` if it only asks for the assumptions.
    #[must_use]
    pub fn has_behaviour(&self) -> bool {
        self.behaviour.is_some()
    }

    /// Returns the number of ids in a state.
    #[must_use]
    #[inline]
    pub fn width(&self) -> usize {
        match &self.encoding {
            Some(encoding) => encoding.width,
            None => self.prototype.state.layout.slots.len(),
        }
    }

    /// Returns the name of each variable, with the positions of its ids in a state.
    #[doc(hidden)]
    #[must_use]
    pub fn variable_components(&self) -> Vec<(Arc<str>, Vec<usize>)> {
        let layout = &self.prototype.state.layout;
        let variables = layout.variables[..layout.state_count]
            .iter()
            .zip(&layout.nodes);
        let components = |slots: &Range<u32>| {
            let all = (0..layout.slots.len()).filter(|at| slots.contains(&layout.slots[*at]));
            all.collect()
        };
        variables
            .map(|(name, node)| (name.clone(), components(&node.slots)))
            .collect()
    }

    /// Returns `true` if the predicate with this index is an action.
    #[must_use]
    pub fn is_step_predicate(&self, predicate: usize) -> bool {
        self.predicates[predicate].is_step
    }

    /// Returns `true` if the specification uses `TLCGet` or `TLCSet`. Its search must then use one thread, and must give
    /// the evaluator the [level](Evaluator::set_level) of each state.
    #[must_use]
    pub fn is_stateful(&self) -> bool {
        self.is_stateful
    }

    /// Returns `true` if the steps from a state depend on nothing else but random operators.
    #[doc(hidden)]
    #[must_use]
    pub fn is_repeatable(&self) -> bool {
        !self.is_stateful && !self.uses_host
    }

    /// Returns `true` if a `VIEW`, a `SYMMETRY` or an inferred reduction identifies different states. Only
    /// [`Evaluator::digest`] respects them.
    #[must_use]
    pub fn identifies_states(&self) -> bool {
        self.view.is_some() || self.permutations.len() > 1 || self.reduction.get().is_some()
    }

    /// Returns `true` once the specification has asked to end the search, with `TLCSet("exit", TRUE)`.
    #[must_use]
    pub fn is_exiting(&self) -> bool {
        self.prototype.run.is_exiting.load(Ordering::Relaxed)
    }

    /// Returns the name and location of each action. [`Successor::label`] is an index into this list.
    pub fn labels(&self) -> impl ExactSizeIterator<Item = (&str, Location)> {
        self.labels
            .iter()
            .map(|label| (&*label.name, label.location))
    }

    /// Returns `true` if the action with this index in [`labels`](Self::labels) is not a mere choice between others.
    #[must_use]
    pub fn is_innermost_label(&self, label: usize) -> bool {
        self.labels[label].is_innermost
    }

    /// Changes the statistics that the specification reads with `TLCGet`.
    pub fn update_statistics(&self, update: impl FnOnce(&mut Statistics)) {
        update(&mut self.prototype.run.statistics.lock());
    }

    /// Runs `work`, which repeats an evaluation, and then undoes its calls of `TLCSet`.
    #[doc(hidden)]
    pub fn preserving_registers<T>(&self, work: impl FnOnce() -> T) -> T {
        if !self.is_stateful {
            return work();
        }

        let saved = self.prototype.run.registers.lock().clone();
        let result = work();
        *self.prototype.run.registers.lock() = saved;
        result
    }

    /// Stores `value` in the register `name`, as `TLCSet(name, value)` does.
    pub fn set_register(&self, name: &str, value: Value) {
        self.prototype
            .run
            .registers
            .lock()
            .insert(Value::Str(name.into()), value);
    }

    /// Returns the terms for which TLC may have had another result so far, in source order. Most kinds need
    /// [`Dialect::Rust`].
    #[must_use]
    pub fn differences(&self) -> Vec<(Location, Difference)> {
        self.prototype.run.differences()
    }

    /// Returns a text that is the same for two programs only if their state vectors have the same layout.
    #[must_use]
    pub fn layout_description(&self) -> String {
        let Machine { state, store, .. } = &self.prototype;
        let domain = |shape| {
            if shape == ValueId::SEQUENCE {
                String::new()
            } else {
                store.text(shape)
            }
        };
        let split = state
            .layout
            .nodes
            .iter()
            .enumerate()
            .filter(|(_, node)| node.child_count > 0);
        split
            .map(|(at, node)| format!("{at} {} {}\n", node.child_count, domain(node.shape)))
            .collect()
    }

    /// Returns the seed, if an operator has made a random choice so far.
    #[doc(hidden)]
    #[must_use]
    pub fn used_seed(&self) -> Option<u64> {
        let run = &self.prototype.run;
        run.has_drawn
            .load(Ordering::Relaxed)
            .then_some(run.options.seed)
    }

    /// Records that a resumed search has [used](Self::used_seed) `seed`. Returns `false` if this program has another.
    #[doc(hidden)]
    #[must_use]
    pub fn resume_seed(&self, seed: u64) -> bool {
        self.prototype.run.has_drawn.store(true, Ordering::Relaxed);
        self.used_seed() == Some(seed)
    }

    /// Returns the names and values to which the ids of the states so far refer, and the registers of `TLCSet`, for a
    /// checkpoint.
    #[must_use]
    pub fn save_values(&self) -> Vec<u8> {
        let mut values = Vec::new();
        let Ok(()) = self.each_value_block(|block| {
            values.extend_from_slice(block);
            Ok::<_, std::convert::Infallible>(())
        });
        self.save_names_with(&values)
    }

    /// Returns the result of [`save_values`](Self::save_values) without the [values](Self::each_value_block).
    #[doc(hidden)]
    #[must_use]
    pub fn save_names(&self) -> Vec<u8> {
        self.save_names_with(&[])
    }

    /// Passes the values of all states to `write`, a block at a time.
    #[doc(hidden)]
    pub fn each_value_block<E>(&self, write: impl FnMut(&[u32]) -> Result<(), E>) -> Result<(), E> {
        self.prototype.shared.store.save(write)
    }

    /// Restores the next [block](Self::each_value_block). Returns `false` if it does not belong to this program.
    #[doc(hidden)]
    #[must_use]
    pub fn restore_value_block(&self, block: &[u32]) -> bool {
        self.prototype.shared.store.restore(block).is_some()
    }

    fn save_names_with(&self, values: &[u32]) -> Vec<u8> {
        let Machine { store, run, .. } = &self.prototype;
        let names: Vec<_> = store.names.all().collect();
        postcard::to_vec(&(names, values, &*run.registers.lock()))
            .expect("serializing to memory cannot fail")
    }

    /// Restores the result of [`save_values`](Self::save_values) before any state is computed. Returns `false` if it does
    /// not belong to this program.
    #[must_use]
    pub fn restore_values(&self, saved: &[u8]) -> bool {
        let Machine {
            shared, store, run, ..
        } = &self.prototype;
        let Ok((names, values, registers)) =
            postcard::from_bytes::<(Vec<&str>, Vec<u32>, _)>(saved)
        else {
            return false;
        };
        *run.registers.lock() = registers;
        (0..)
            .zip(names)
            .all(|(index, name)| store.names.intern(name) == index)
            && shared.store.restore(&values).is_some()
    }
}
