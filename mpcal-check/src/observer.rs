//! Runtime verification: evaluates a model's invariants and action properties on the nodes of a simulation.
//!
//! The simulator passes in a snapshot of each archetype when it starts and after each of its steps. The observer merges
//! these snapshots into one global state of the model, which amounts to a refinement mapping, and evaluates the
//! predicates with the interpreter.
//!
//! When a node crashes, the merged state keeps the node's last values until the node has restarted and taken a step.
//! This matches what the other nodes see: they cannot distinguish a crashed node from a slow one. The module
//! `lost_disk` resets a node that restarts without its disk.
//!
//! A variable with a mapping macro does not exist on the nodes, because a real resource takes its place. If all its
//! macros are standard ones, the module `ghost` derives its value from the reads and writes of each step. Other such
//! variables cannot be observed, nor can the world of an `Effect`. The module `history_variables` computes the variables
//! that nodes leave out.
//!
//! The observer tracks which variables each predicate reads, and fails the run with
//! `Failure::Unchecked` if one of them is unobservable. A predicate therefore never passes on the basis of values that
//! the nodes did not supply.

mod ghost;
mod history;
mod history_variables;
mod initial;
mod link;
mod lost_disk;
pub(crate) mod progress;
mod source;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::sync::Arc;

use mpcal_compiler::ir::resolved::Standard;
use mpcal_exec::{BackingVariable, Evaluation, Part, Ref, State};
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use mpcal_sim::simulation::{BranchFinder, Failure, Invariants, Observe, SectionSource};
use mpcal_values::steps::Access;
use mpcal_values::{Data, Function, Value};

use self::ghost::{Ghosts, MappedAccess, Operation};
use self::initial::InitialStates;
use crate::engine::context::{ModelContext, NamedPredicate, PredicateKind, describe_fault};
use crate::engine::interpreted::Interpreted;

/// The maximum number of characters of a value in a failure report, which keeps large values from swamping it.
const MAX_VALUE_CHARS: usize = 400;

impl Invariants for Interpreted {
    fn observer(&self) -> Box<dyn Observe> {
        let observer = self
            .simulated()
            .and_then(Observer::new)
            .and_then(Observer::with_predicates);
        Box::new(observer.unwrap_or_else(|why| panic!("{why}")))
    }

    fn sections(&self) -> Vec<SectionSource> {
        source::sections(&self.shared)
    }

    fn branch_finder(&self) -> Option<BranchFinder> {
        let shared = self.simulated().ok()?.shared.clone();
        Some(Box::new(move |steps| {
            mpcal_compiler::with_stack(|| source::branches(&shared, steps))
        }))
    }
}

/// The global state of a model, reconstructed from the snapshots of simulated nodes.
///
/// Processes, global variables and predicates are identified by their indices in the model.
struct Observer {
    shared: Arc<ModelContext>,
    /// The state of the model that corresponds to the running simulation, reconstructed from the values that the
    /// simulated nodes expose. It starts as the model's first initial state.
    state: State,
    initial: InitialStates,
    /// The initial snapshots of processes that have just started or restarted, keyed by process index. Each is paired
    /// with the name of the simulated node that runs the process.
    ///
    /// These snapshots are not part of `state` yet. They are merged into it when their node takes its next step.
    starting: BTreeMap<usize, (String, Inspection)>,
    /// The name of the node that runs each process, keyed by process index. A process is added when it first starts.
    nodes: BTreeMap<usize, String>,
    /// The name of the node that supplies the value of each global variable. Different nodes may own different entries
    /// of one variable. The key is `(variable, Some(i))` for the entry `variable[i]`, and `(variable, None)` for the
    /// whole variable.
    owners: BTreeMap<(usize, Option<Value>), String>,
    /// The model's variables whose values the simulated nodes do not expose. A predicate that reads such a variable
    /// cannot be checked.
    ///
    /// Each variable maps to the explanation for the error message. For example, "is behind a mapping macro" gives the
    /// message "Inv reads x, which is behind a mapping macro".
    hidden: BTreeMap<ObservedVariable, String>,
    /// For each predicate, its most recent evaluation that was true. The evaluation lists the variables that were read,
    /// so an invariant need not be evaluated again until one of them changes.
    evaluations: Vec<Option<Evaluation>>,
    /// Every variable that a predicate has read during the run. At the end of the run, each must have been supplied by
    /// some node. The map's value is the index of the first predicate that read the variable, for the error message.
    accessed: BTreeMap<ObservedVariable, usize>,
    /// The history variables and those behind standard mapping macros. Their values are copied into `state` at each step.
    ghosts: Ghosts,
    /// The reads and writes of the step that is being reported.
    effects: StepEffects,
    /// The upgraded nodes that have not started an observed process again. The flag is `true` if the node has started
    /// another archetype.
    upgraded: BTreeMap<String, bool>,
    /// The nodes that have lost their disks, and have not started a process since.
    wiped: BTreeSet<String>,
    /// The crashed processes whose restart is not part of `state` yet, except those whose model spells out the crash.
    crashed: BTreeSet<usize>,
}

/// The event after which a predicate is evaluated.
#[derive(Clone, Copy)]
enum Cause<'n> {
    /// A step of the process with this index.
    Step(usize),
    /// The restart of this node without its disk.
    LostDisk(&'n str),
}

/// A piece of the model's state that a predicate can read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ObservedVariable {
    /// The global variable with this index.
    Global(usize),
    /// A part of one process's local state: a local variable or the control state. The fields are the index of the
    /// process and the part.
    Of(usize, Part),
}

impl ObservedVariable {
    /// Resolves a `ref` parameter of the process with index `process` to the variable that backs it. That variable is
    /// either global or local to the process.
    fn behind(parameter: &Ref<'_>, process: usize) -> Self {
        match parameter.behind {
            BackingVariable::Global(at) => Self::Global(at.into()),
            BackingVariable::Own(part) => Self::Of(process, part),
        }
    }

    fn value(self, state: &State) -> Option<Value> {
        match self {
            Self::Global(at) => Some(state.globals[at].clone()),
            Self::Of(n, part) => state.processes[n].part(part),
        }
    }

    fn set(self, state: &mut State, value: Value) {
        match self {
            Self::Global(at) => state.globals[at] = value,
            Self::Of(n, part) => state.processes[n].set(part, value),
        }
    }

    /// Returns the variables that a predicate may have read during `evaluation`, primed or unprimed.
    ///
    /// For process-local variables the result is an over-approximation. The interpreter records the processes that were
    /// read and, separately, the parts of a process that were read, such as a local variable. So if a predicate reads
    /// `x` of one process and `y` of another, the result has both `x` and `y` for both processes.
    fn read_by<'j>(
        evaluation: &'j Evaluation,
        state: &State,
    ) -> impl Iterator<Item = Self> + use<'j> {
        let globals = state.globals.len();
        let width = state.globals.len() + state.processes.len();
        // The interpreter numbers the globals, then the processes, then both again for the next state. `% width` maps a
        // primed index to its unprimed one.
        evaluation
            .touched
            .iter()
            .map(move |place| usize::from(*place) % width)
            .flat_map(move |place| {
                let process = place.checked_sub(globals);
                let parts = process
                    .into_iter()
                    .flat_map(|n| evaluation.parts.iter().map(move |part| Self::Of(n, *part)));
                parts.chain(process.is_none().then_some(Self::Global(place)))
            })
    }
}

impl Observer {
    /// Creates an observer. Fails if a property cannot be evaluated on the states of generated code.
    fn new(model: &Interpreted) -> Result<Self, String> {
        let shared = model.shared.clone();
        model.check_compilable()?;
        let states = shared
            .program
            .initial()
            .map_err(|fault| describe_fault(&shared.sources, &fault))?;
        let state = states
            .first()
            .cloned()
            .ok_or("the model has no initial state")?;
        let mut hidden = BTreeMap::new();
        for at in shared.program.world_globals() {
            let why = "is the world of an `Effect`, and a simulation does not show when a call lands: remove the property \
                       from the simulation's configuration, and check the simulated service in Rust";
            hidden.insert(ObservedVariable::Global(at), why.to_owned());
        }

        let mut ghosts = Vec::new();
        for at in shared.program.history_globals() {
            let variable = ObservedVariable::Global(at);
            if states
                .iter()
                .all(|other| other.globals[at] == state.globals[at])
            {
                ghosts.push(variable);
            } else {
                let why = "is a history variable with several initial values, and no node chooses one: give it a single value";
                hidden.insert(variable, why.to_owned());
            }
        }
        for (n, process) in state.processes.iter().enumerate() {
            for parameter in shared
                .program
                .refs(process)
                .filter(|parameter| parameter.is_mapped)
            {
                let variable = ObservedVariable::behind(&parameter, n);
                match shared
                    .program
                    .standard_macro(process, parameter.name)
                    .and(variable.value(&state))
                {
                    Some(_) => ghosts.push(variable),
                    None => _ = hidden.insert(variable, "is behind a mapping macro".to_owned()),
                }
            }
            for (at, name) in shared.program.macro_arguments(process) {
                let why = format!(
                    "only the mapping macro `{name}` changes: a budget bounds the model checker and has no value in a \
                     simulation, so remove the invariant from the simulation's configuration"
                );
                hidden
                    .entry(ObservedVariable::Global(at.into()))
                    .or_insert(why);
            }
        }
        Ok(Self {
            evaluations: shared.predicates.iter().map(|_| None).collect(),
            ghosts: Ghosts::new(shared.clone(), state.clone(), &ghosts),
            shared,
            wiped: BTreeSet::new(),
            crashed: BTreeSet::new(),
            state,
            initial: InitialStates::new(states),
            starting: BTreeMap::new(),
            nodes: BTreeMap::new(),
            owners: BTreeMap::new(),
            hidden,
            accessed: BTreeMap::new(),
            effects: StepEffects::default(),
            upgraded: BTreeMap::new(),
        })
    }

    /// Fails if the TLC configuration names no invariant or action property.
    fn with_predicates(self) -> Result<Self, String> {
        if self.shared.invariants.is_empty() && self.shared.steps.is_empty() {
            return Err("the configuration names no invariant".to_owned());
        }
        Ok(self)
    }

    /// Finds the process of the model that corresponds to an archetype instance running in the simulation, and returns
    /// the process's index. The two correspond if they have the same archetype and process id.
    ///
    /// Returns `Ok(None)` if the archetype belongs to another model. Returns `Err` if this model has the archetype, but
    /// no process with the instance's id.
    fn find(
        &self,
        Inspection {
            name, process: id, ..
        }: &Inspection,
    ) -> Result<Option<usize>, Failure> {
        let all = self.state.processes.iter().enumerate();
        let mut instances = all
            .filter(|(_, process)| self.shared.program.archetype(process) == *name)
            .peekable();
        if instances.peek().is_none() {
            return Ok(None);
        }
        match instances.find(|(_, process)| process.id().is_none_or(|process_id| process_id == id))
        {
            Some((n, _)) => Ok(Some(n)),
            None => Err(Failure::Unchecked(format!(
                "the model has no process {name}({id}): give its configuration the constants of the run"
            ))),
        }
    }

    /// Records that the simulated node `node` is the source of a variable's value. The node is then called the
    /// variable's owner.
    ///
    /// The variable is the one that process `n` receives as the `ref` parameter `parameter`. On the node, a resource is
    /// bound to that parameter. If the resource holds only some entries of the variable, the node owns only those
    /// entries.
    ///
    /// Fails if the variable cannot be observed, and returns the reason. That happens in three cases: the resource does
    /// not expose its value, the resource takes several indices, or another node already owns one of the entries.
    fn register_owner(
        &mut self,
        node: &str,
        n: usize,
        parameter: &Ref<'_>,
        archetype: &Inspection,
    ) -> Result<(), String> {
        let Some(value) = parameter_value(archetype, parameter) else {
            return Err(format!(
                "is bound, as `{}`, to a resource without `MappingMacro::value`",
                parameter.name
            ));
        };
        let entries = match (parameter.index_count, function(value)) {
            (0, _) => vec![None],
            (1, Some(function)) => function.keys().map(Some).collect(),
            _ => {
                return Err(format!(
                    "is bound, as `{}`, to a resource with several indices",
                    parameter.name
                ));
            }
        };
        let ObservedVariable::Global(at) = ObservedVariable::behind(parameter, n) else {
            return Ok(());
        };
        let of_global = self.owners.range((at, None)..(at + 1, None));
        let overlaps = |entry: &Option<Value>| {
            entry.is_none() || entries.contains(&None) || entries.contains(entry)
        };
        if let Some((_, other)) = of_global
            .filter(|(_, owner)| *owner != node)
            .find(|((_, entry), _)| overlaps(entry))
        {
            return Err(format!(
                "is bound on both {other} and {node}: bind each entry on one node only"
            ));
        }
        self.owners.extend(
            entries
                .into_iter()
                .map(|entry| ((at, entry), node.to_owned())),
        );
        Ok(())
    }

    /// Updates the observer's copy of the model's state from `archetype`, a snapshot of the running process `n`.
    ///
    /// This copies the process's label and local variables. It also copies the value behind each `ref` parameter, if
    /// that value can be observed.
    fn update(&mut self, n: usize, archetype: &Inspection) {
        let Self {
            shared,
            state,
            hidden,
            ..
        } = self;
        shared.program.restore(
            &mut state.processes[n],
            archetype.label,
            &archetype.variables,
        );
        for parameter in shared
            .program
            .refs(&shared.first[n])
            .filter(|parameter| !parameter.is_mapped)
        {
            let variable = ObservedVariable::behind(&parameter, n);
            let Some(value) =
                parameter_value(archetype, &parameter).filter(|_| !hidden.contains_key(&variable))
            else {
                continue;
            };
            // A node exposes only its own entries of an indexed variable, so the other entries keep their values.
            let whole = variable.value(state).filter(|_| parameter.index_count > 0);
            let merged = whole
                .and_then(|whole| Some(Value::function(function(value)?.merge(function(&whole)?))));
            variable.set(state, merged.unwrap_or_else(|| value.clone()));
        }
    }

    /// Merges the snapshots of the processes that have started on `node` since its last step.
    fn apply_starts(&mut self, node: &str) {
        self.apply_choices();

        let starting: Vec<_> = self
            .starting
            .extract_if(.., |_, (of, _)| of == node)
            .collect();
        starting
            .iter()
            .for_each(|(n, (_, archetype))| self.update(*n, archetype));

        if !starting.is_empty() {
            self.ghosts.roll_back(node);
        }

        // The calls and leases end together with the labels that waited for them, so no invariant sees only one change.
        let started = starting.iter().map(|(n, _)| *n);
        let restarted: Vec<_> = started.filter(|n| self.crashed.remove(n)).collect();
        if !restarted.is_empty() {
            self.ghosts
                .apply(node, vec![Operation::Restart(restarted)], Vec::new());
        }
        self.update_ghosts();
    }

    /// Merges the snapshot and the effects of a step of process `n`.
    fn apply_step(&mut self, node: &str, n: usize, archetype: &Inspection) {
        let StepEffects {
            accesses,
            unflushed,
            ..
        } = std::mem::take(&mut self.effects);
        let has_history = self.shared.program.history_globals().next().is_some();
        let before = has_history.then(|| self.state.clone());
        self.update(n, archetype);

        let step = before.map(|before| self.observed_step(n, before, archetype, &accesses));
        let operations = accesses
            .into_iter()
            .filter_map(|access| self.operation(n, access))
            .chain(step.map(|step| Operation::Step(Box::new(step))))
            .collect();
        self.ghosts.apply(node, operations, unflushed);
        self.update_ghosts();
    }

    /// Returns the `ref` parameters of process `n` that have a standard mapping macro.
    fn standard_parameters(&self, n: usize) -> impl Iterator<Item = (Ref<'_>, Standard)> {
        let program = &self.shared.program;
        let process = &self.shared.first[n];
        program.refs(process).filter_map(move |parameter| {
            Some((parameter, program.standard_macro(process, parameter.name)?))
        })
    }

    /// Returns the operation on a ghost variable that an `access` by process `n` amounts to, if any.
    fn operation(&self, n: usize, access: Access) -> Option<Operation> {
        let (parameter, _) = self
            .standard_parameters(n)
            .find(|(parameter, _)| *parameter.name == *access.parameter)?;
        let indices = match (parameter.index_count, &access.index) {
            (0, _) => Vec::new(),
            (2.., Value::Seq(several)) => several.iter().cloned().collect(),
            (_, one) => vec![one.clone()],
        };

        // A read without a value has blocked.
        access
            .value
            .is_some()
            .then_some(Operation::Access(MappedAccess {
                process: n,
                variable: ObservedVariable::behind(&parameter, n),
                indices,
                access,
            }))
    }

    fn process_id(&self, n: usize) -> Value {
        self.state.processes[n]
            .id()
            .cloned()
            .unwrap_or(Value::DEFAULT_INIT)
    }

    /// Copies the values of the ghost variables into the model's state, and hides those that have become unknown.
    fn update_ghosts(&mut self) {
        for (variable, value) in self.ghosts.values() {
            match value {
                Ok(value) => variable.set(&mut self.state, value.clone()),
                Err(why) => _ = self.hidden.entry(variable).or_insert_with(|| why.clone()),
            }
        }
    }

    /// Returns the reason why the value of a ghost variable may be wrong: a process that accesses it was not observed.
    fn missing_process(&self, variable: ObservedVariable) -> Option<String> {
        let uses = |n: usize| {
            let mut history = self
                .shared
                .program
                .history_of(&self.shared.first[n])
                .into_iter();
            history.any(|at| ObservedVariable::Global(at) == variable)
                || self
                    .standard_parameters(n)
                    .any(|(parameter, _)| ObservedVariable::behind(&parameter, n) == variable)
        };
        let missing =
            (0..self.state.processes.len()).find(|n| !self.nodes.contains_key(n) && uses(*n))?;
        Some(format!(
            "is also used by {}, a process that no node runs",
            self.shared.name(&self.shared.first[missing])
        ))
    }

    /// Checks the invariant or action property with the given `index`, after the event `cause`.
    ///
    /// `before` is the model's state just before that event. `last` is the model's state at the previous check. The two
    /// differ if processes restarted in between.
    ///
    /// To save time, an invariant is skipped if none of the variables that it read last time has changed since `last`.
    fn check_predicate(
        &mut self,
        index: usize,
        cause: Cause<'_>,
        [last, before]: [&State; 2],
    ) -> Result<(), Failure> {
        let ModelContext {
            program,
            sources,
            predicates,
            ..
        } = &*self.shared;
        let now = &self.state;
        let NamedPredicate { name, kind } = &predicates[index];
        let has_changed = |variable: ObservedVariable| variable.value(last) != variable.value(now);
        let evaluation = match (kind, &self.evaluations[index]) {
            (PredicateKind::State(_), Some(evaluation))
                if !ObservedVariable::read_by(evaluation, now).any(has_changed) =>
            {
                return Ok(());
            }
            (PredicateKind::State(p), _) => program.evaluate(p, &now.view()),
            (PredicateKind::Step(a, v), _) => {
                match program.evaluate_step(a, v.as_ref(), &before.view(), &now.view()) {
                    // `[A]_v` is false, so `v` has changed and `A` is false. Evaluating `A` alone leaves out the variables
                    // that only `v` mentions, which may be unobservable.
                    Evaluation {
                        holds: Ok(false), ..
                    } => program.evaluate_step(a, None, &before.view(), &now.view()),
                    evaluation => evaluation,
                }
            }
        };
        for variable in ObservedVariable::read_by(&evaluation, now) {
            if let Some(why) = self.hidden.get(&variable) {
                return Err(self.unchecked(index, variable, why));
            }
            self.accessed.entry(variable).or_insert(index);
        }
        match &evaluation.holds {
            Ok(true) => self.evaluations[index] = Some(evaluation),
            Ok(false) => {
                return Err(Failure::Invariant(
                    name.to_string(),
                    self.report(cause, before, &evaluation),
                ));
            }
            Err(fault) => {
                let why = describe_fault(sources, fault);
                let report = self.report(cause, before, &evaluation);
                return Err(Failure::Unchecked(format!(
                    "{name} cannot be evaluated: {why}; {report}"
                )));
            }
        }
        Ok(())
    }

    /// Builds the failure which reports that a predicate cannot be checked, because the simulation does not provide the
    /// value of `variable`. `index` identifies the predicate, and `why` gives the reason that the value is missing.
    fn unchecked(&self, index: usize, variable: ObservedVariable, why: &str) -> Failure {
        Failure::Unchecked(format!(
            "{} reads {}, which {why}",
            self.shared.predicates[index].name,
            self.name(variable)
        ))
    }

    /// Returns the text of a failure report about a predicate that was evaluated after `cause`.
    ///
    /// For a step, the text names the process and the label that it executed in the earlier state `before`. It
    /// then lists the variables that the predicate read during `evaluation`, with their current values.
    fn report(&self, cause: Cause<'_>, before: &State, evaluation: &Evaluation) -> String {
        let mut text = match cause {
            Cause::Step(n) => {
                let process = &before.processes[n];
                let name = self.shared.name(process);
                format!("{name} takes {}, and then", process.label())
            }
            Cause::LostDisk(node) => format!("{node} restarts without its disk, and then"),
        };

        let mut variables: Vec<_> = ObservedVariable::read_by(evaluation, &self.state).collect();
        variables.sort_unstable();
        variables.dedup();
        for variable in variables {
            let value = match variable {
                ObservedVariable::Of(n, Part::Control) => {
                    Some(format!("{:?}", self.state.processes[n].label()))
                }
                _ => variable.value(&self.state).map(|value| value.to_string()),
            };
            let Some(value) = value else { continue };
            let _ = write!(
                text,
                "\n    {} = {}",
                self.name(variable),
                shortened(&value)
            );
        }
        text
    }

    fn name(&self, variable: ObservedVariable) -> String {
        let ModelContext { program, first, .. } = &*self.shared;
        match variable {
            ObservedVariable::Global(at) => program
                .globals()
                .nth(at)
                .expect("the index belongs to a global variable of the model")
                .to_owned(),
            ObservedVariable::Of(n, part) => format!(
                "{} of {}",
                program.part_name(part),
                self.shared.name(&first[n])
            ),
        }
    }
}

impl Observe for Observer {
    fn start(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        let Some(n) = self.find(archetype)? else {
            self.upgraded
                .entry(node.to_owned())
                .and_modify(|has_started| *has_started = true);
            return Ok(());
        };
        self.upgraded.remove(node);
        self.check_disk_loss(node)?;

        let shared = self.shared.clone();
        for parameter in shared
            .program
            .refs(&shared.first[n])
            .filter(|parameter| !parameter.is_mapped)
        {
            let variable = ObservedVariable::behind(&parameter, n);
            let registered = match self.ghosts.contains(variable) {
                true => Err(format!(
                    "{} also accesses without a mapping macro",
                    shared.name(&shared.first[n])
                )),
                false => self.register_owner(node, n, &parameter, archetype),
            };
            if let Err(why) = registered {
                self.hidden.entry(variable).or_insert(why);
            }
        }
        if !self.nodes.contains_key(&n) {
            self.initial.note_start(n, archetype);
        }
        if let Some(other) = self
            .nodes
            .insert(n, node.to_owned())
            .filter(|other| other != node)
        {
            return Err(Failure::Unchecked(format!(
                "{other} and {node} both run {}",
                shared.name(&shared.first[n])
            )));
        }
        self.starting
            .insert(n, (node.to_owned(), archetype.clone()));
        Ok(())
    }

    fn step(&mut self, node: &str, archetype: &Inspection) -> Result<(), Failure> {
        let Some(n) = self.find(archetype)? else {
            return Ok(());
        };
        let shared = self.shared.clone();
        let last = self.state.clone();
        // The processes of a node restart together, so all of their snapshots are applied before the node's first step.
        self.apply_starts(node);
        let before = self.state.clone();
        self.apply_step(node, n, archetype);
        // Action properties apply to the step alone, not to a restart. A stuttering step satisfies them trivially.
        let steps = if before == self.state {
            &[][..]
        } else {
            &shared.steps
        };
        shared
            .invariants
            .iter()
            .chain(steps)
            .try_for_each(|index| self.check_predicate(*index, Cause::Step(n), [&last, &before]))
    }

    fn end(&self) -> Result<(), Failure> {
        if self.evaluations.iter().all(Option::is_none) {
            return Err(Failure::Unchecked(format!(
                "no process of {} has taken a step",
                self.shared.program.name()
            )));
        }
        if let Some((node, _)) = self.upgraded.iter().find(|(_, has_started)| **has_started) {
            let model = self.shared.program.name();
            return Err(Failure::Unchecked(format!(
                "since its upgrade, {node} runs no archetype of {model}: keep the archetypes' names in both versions"
            )));
        }
        // Nodes can start at any time, so a variable that no node supplies can be detected only at the end of the run.
        self.accessed.iter().try_for_each(|(variable, index)| {
            let is_owned = |at, entry| self.owners.contains_key(&(at, entry));
            let has_entries = |at| {
                function(&self.state.globals[at])
                    .is_some_and(|all| all.keys().all(|key| is_owned(at, Some(key))))
            };
            let missing = self.missing_process(*variable);
            let why = match *variable {
                _ if let Some(why) = self.hidden.get(variable) => Some(&**why),
                _ if self.ghosts.contains(*variable) => missing.as_deref(),
                ObservedVariable::Global(at) => (!is_owned(at, None) && !has_entries(at))
                    .then_some("is not completely bound on the simulated nodes"),
                ObservedVariable::Of(n, _) => (!self.nodes.contains_key(&n))
                    .then_some("belongs to a process that no node runs"),
            };
            why.map_or(Ok(()), |why| Err(self.unchecked(*index, *variable, why)))
        })
    }

    fn needs_effects(&self) -> bool {
        !self.ghosts.is_empty()
    }

    fn effects(&mut self, _: &str, effects: &StepEffects) {
        self.effects.clone_from(effects);
    }

    fn flush(&mut self, _: &str, last: LogPosition) {
        self.ghosts.settle(last, false);
    }

    fn crash(&mut self, node: &str) {
        let mut operations = Vec::new();
        for (&n, _) in self.nodes.iter().filter(|(_, host)| *host == node) {
            if !self
                .standard_parameters(n)
                .any(|(_, standard)| standard.is_crash())
            {
                self.crashed.insert(n);
            }

            // A real crash stands for the branch in which the process reads `TRUE` from its `Crash`.
            for (parameter, _) in self
                .standard_parameters(n)
                .filter(|(_, standard)| standard.is_crash())
            {
                let variable = ObservedVariable::behind(&parameter, n);
                let indices = vec![self.process_id(n); parameter.index_count];
                let access = Access {
                    parameter: parameter.name.into(),
                    is_write: false,
                    index: self.process_id(n),
                    value: Some(Value::Bool(true)),
                };
                operations.push(Operation::Access(MappedAccess {
                    process: n,
                    variable,
                    indices,
                    access,
                }));
            }
        }
        for operation in &operations {
            if let Operation::Access(crash) = operation {
                self.hide_history_of_crash(crash.process, &crash.access);
            }
        }
        self.ghosts.apply(node, operations, Vec::new());
    }

    fn lose_disk(&mut self, node: &str) {
        self.wiped.insert(node.to_owned());
    }

    fn recover(&mut self, _: &str, last: LogPosition) {
        self.ghosts.settle(last, true);
    }

    fn upgrade(&mut self, node: &str) {
        if self.nodes.values().any(|host| host == node) {
            self.upgraded.insert(node.to_owned(), false);
        }
        self.ghosts.has_upgrades = true;
    }
}

/// Formats a value for a failure report.
fn shortened(value: &impl ToString) -> String {
    let text = value.to_string();
    let more = if text.chars().count() > MAX_VALUE_CHARS {
        " …"
    } else {
        ""
    };
    format!("{text:.MAX_VALUE_CHARS$}{more}")
}

/// Looks up the current value behind a `ref` parameter in `archetype`, a snapshot of a running process. Returns `None`
/// if the resource that implements the parameter does not expose its value.
fn parameter_value<'a>(archetype: &'a Inspection, parameter: &Ref<'_>) -> Option<&'a Value> {
    archetype
        .parameters
        .iter()
        .find(|(name, _)| *name == parameter.name)?
        .1
        .as_ref()
}

fn function(value: &Value) -> Option<Function<Value, Value>> {
    Function::from_value(value).ok()
}
