//! The transition system of an interpreted model, with the invariants and properties that its TLC configuration names.
//!
//! The compiler's interpreter runs the critical sections and evaluates the predicates, both with `mpcal-eval`. The
//! results are memoized. The key for a critical section is the process's local state plus the values of the variables
//! that the section accesses. The key for a predicate is the values of the variables that it reads.
//!
//! Generated code can compute the successors instead, but the predicates are always interpreted. There are two reasons
//! not to compile them. Adding them to the generated code could change its inferred types, so the checked code would
//! differ from the deployed code. Compiled predicates would also share any bugs of the generated code.

mod canonicalizer;
mod checkpoint;
mod diagnosis;
#[cfg(feature = "distributed")]
mod distribution;
mod engine;
#[cfg(feature = "runtime")]
pub(crate) mod observer;
mod predicate_cache;
pub(crate) mod sections;
mod setup;
pub(crate) mod trace_state;
mod warnings;

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::eval::{
    self, Fault, Predicate, Process, Program, StateView, Successors, Suspects,
};
use mpcal_compiler::{Compilation, Sources, Span};
use mpcal_values::{EvalError, Value};
use parking_lot::Mutex;

use self::canonicalizer::Canonicalizer;
use self::engine::Engine;
use self::predicate_cache::SharedResults;
use self::sections::Sections;
use crate::collections::interner::Interner;
use crate::engine::code::Code;
use crate::engine::memo::{MemoTable, Outcomes, StateDelta};
use crate::engine::specification::SetupError;
use crate::model::report::Report;
use crate::model::system::{
    fairness_of, Component, ComponentValue, Failure, Fairness, StateVector, System,
};
use crate::search::limits::Progress;
use crate::search::liveness::Property;
use crate::search::{check_continuing, Details, Error, SearchOptions};

/// A [`System`] that interprets a model and checks the invariants and properties that its TLC configuration names.
///
/// # Examples
///
/// ```
/// use mpcal_check::{Interpreted, SearchOptions, Verdict};
/// use mpcal_compiler::{Compilation, Options, Source};
///
/// let model = r"---- MODULE counter ----
/// EXTENDS Naturals
/// (* --mpcal Counter {
///   variables x = 0;
///   process (p = 1) {
///     increment: while (x < 3) { x := x + 1; };
///   }
/// } *)
/// Small == x < 2
/// ====
/// ";
/// let mut options = Options::default();
/// options.configuration = Some(Source::new("counter.cfg", "INVARIANT Small\n"));
/// let compilation = Compilation::new(Source::new("counter.tla", model), &|_| None, options);
///
/// let system = Interpreted::new(&compilation).expect("the model has no errors");
/// let report = system.check(&SearchOptions::default(), &|_| {})?;
/// let Verdict::Violated(Some(failure), _) = &report.verdict else { panic!("{report}") };
/// assert_eq!(failure.to_string(), "invariant Small is violated");
/// # Ok::<(), mpcal_check::Error>(())
/// ```
pub struct Interpreted {
    shared: Arc<ModelContext>,
    memo: Arc<MemoTable>,
    properties: Vec<Property>,
    /// The source locations of the assumptions that could not be evaluated.
    skipped: Vec<String>,
    display: DisplayOptions,
    /// The path of the file that preserves the search's warnings for a resumed run. The file is written along with each
    /// checkpoint.
    warnings_file: Mutex<Option<PathBuf>>,
    details: Mutex<Details>,
    /// `true` if the search has resumed from a checkpoint that does not record branches and implications.
    has_lost_flags: AtomicBool,
    /// The variant of a model with opaque types that simulations use, or the reason why it cannot be built.
    #[cfg(feature = "runtime")]
    simulated: OnceLock<Result<Box<Interpreted>, String>>,
}

/// Options that control how a report shows states and how detailed its coverage is.
#[derive(Clone, Copy, Default)]
struct DisplayOptions {
    /// `true` to display each state as the value of the `ALIAS` expression in the TLC configuration, instead of as the
    /// model's variables.
    alias: bool,
    /// `true` to count how often each branch is taken.
    branches: bool,
}

/// The data that all threads share while they check a model: the model itself, the predicates to evaluate, and the
/// tables that map values to the ids in state vectors.
struct ModelContext {
    program: Program,
    sources: Sources,
    /// The Rust code that was generated from the model, if that code computes the successors instead of the
    /// interpreter. Generated code assigns its own ids to values. State vectors then hold those ids, not ids from the
    /// interners `globals` and `processes`.
    code: Option<Code>,
    /// The critical sections that may need a warning, because TLC may evaluate them differently.
    ///
    /// Only the interpreter produces such warnings. So after generated code has run one of these sections, the
    /// interpreter runs the section again. This field is `None` unless the search uses generated code and collects
    /// warnings.
    suspects: Option<Suspects>,
    /// For each global variable, the table that maps its values to the ids that state vectors store.
    globals: Vec<Interner<Value>>,
    /// For each process, the table that maps its local states to the ids that state vectors store.
    processes: Vec<Interner<Process>>,
    /// The local state in which each process starts. If the model has several initial states, these are taken from the
    /// first.
    first: Vec<Process>,
    /// All predicates that the search evaluates. The `usize` values in the fields below are indices into this list.
    predicates: Vec<NamedPredicate>,
    predicate_results: SharedResults,
    invariants: Vec<usize>,
    /// The predicates that must be true in the initial states.
    initially: Vec<usize>,
    constraints: Vec<usize>,
    /// The action constraints, which are predicates that limit the steps that the search follows.
    ///
    /// If there are any, each state vector gets an extra last component. That component is 1 if the step into the state
    /// violated an action constraint. The search checks the invariants in such a state, but does not explore its
    /// successors.
    action_constraints: Vec<usize>,
    /// The action properties `[][A]_v`, which every step must satisfy.
    steps: Vec<usize>,
    /// The index in `predicates` of the test for an enabled stuttering action, which is an action that changes no
    /// variable. Only a user-defined specification can add such actions. `None` if the specification has none.
    idle: Option<usize>,
    /// The state predicates that occur in liveness properties, as indices into `predicates`. In a liveness formula,
    /// [`Formula::Holds`](crate::search::liveness::Formula::Holds) with the number `i` refers to element `i` of this list.
    temporal_predicates: Vec<usize>,
    canonicalizer: Canonicalizer,
    alias: Option<Predicate>,
    /// The concatenated state vectors of all initial states.
    initial: Vec<u32>,
    /// The message of the first evaluation that ran out of memory.
    stop_reason: OnceLock<String>,
}

/// A predicate that the search evaluates, with the name of the invariant, constraint or property that it comes from.
struct NamedPredicate {
    name: Arc<str>,
    kind: PredicateKind,
}

enum PredicateKind {
    /// A predicate on one state.
    State(Predicate),
    /// A condition on a step from one state to the next, written `[A]_v` in TLA+: either the action `A` holds, or `v`
    /// is unchanged. The fields are `A` and the optional `v`.
    Step(Predicate, Option<Predicate>),
    /// A predicate that is true if the specification explicitly allows a step that changes no variable. Only a
    /// user-defined specification can add such steps.
    Idle,
}

impl Interpreted {
    /// Creates the system for a model, with the constants and properties from its TLC configuration.
    ///
    /// # Errors
    ///
    /// Returns the rendered error report if the model or its configuration is invalid or unsupported.
    pub fn new(compilation: &Compilation) -> Result<Self, String> {
        Self::of(Program::of(compilation)?, compilation, None, false)?.without_unsound_liveness()
    }

    /// Creates the system like [`new`](Self::new), but computes successors with `code`, the code generated from the
    /// model.
    ///
    /// # Errors
    ///
    /// Returns the rendered error report if the model is invalid, or if the initial states of `code` differ from the
    /// model's.
    pub fn with_code(compilation: &Compilation, code: Code) -> Result<Self, String> {
        Self::of(Program::of(compilation)?, compilation, Some(code), false)?
            .without_unsound_liveness()?
            .with_checked_code()
    }

    /// Creates the system like [`new`](Self::new), or like [`with_code`](Self::with_code) if `code` is given, and makes
    /// its searches collect [`warnings`](Self::warnings).
    ///
    /// A search with a checkpoint saves the warnings in a second file, whose name is the checkpoint's plus `.warnings`.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`new`](Self::new) and [`with_code`](Self::with_code).
    pub fn with_warnings(compilation: &Compilation, code: Option<Code>) -> Result<Self, String> {
        let system = Self::of(Program::watching(compilation)?, compilation, code, true)?
            .without_unsound_liveness()?;
        if system.shared.code.is_some() {
            system.with_checked_code()
        } else {
            Ok(system)
        }
    }

    /// Creates the system like [`with_warnings`](Self::with_warnings), unless its search may reach a feature that only a
    /// [`Specification`](crate::Specification) supports.
    ///
    /// # Errors
    ///
    /// Returns [`SetupError::Unsupported`] with that feature, or else the error of [`new`](Self::new).
    pub fn if_supported(compilation: &Compilation) -> Result<Self, SetupError> {
        let program = Program::watching(compilation).map_err(SetupError::Configuration)?;
        if let Some(limitation) = program.limitation() {
            return Err(SetupError::Unsupported(describe_fault(
                compilation.sources(),
                &limitation,
            )));
        }
        let system =
            Self::of(program, compilation, None, true).map_err(SetupError::Configuration)?;
        // Liveness under `SYMMETRY` or `VIEW` can have a wrong verdict, so the user must ask for that.
        match system.constrained_liveness() {
            Some(reason) => Err(SetupError::Unsupported(reason)),
            None => system
                .without_unsound_liveness()
                .map_err(SetupError::Configuration),
        }
    }

    fn with_checked_code(self) -> Result<Self, String> {
        self.check_compilable()?;
        Engine::new(&self.shared)
            .and_then(|engine| engine.check_start())
            .map_err(|why| format!("error: {why}"))?;
        Ok(self)
    }

    /// Returns warnings about expressions that TLC may evaluate differently than this checker did. There is one warning
    /// for each such source location that a search has reached, in source order.
    ///
    /// The list is empty unless the system was created by [`with_warnings`](Self::with_warnings).
    #[must_use]
    pub fn warnings(&self) -> Vec<Diagnostic> {
        self.shared.program.warnings()
    }

    /// Checks that the properties in the TLC configuration can be verified with generated code, without the
    /// interpreter.
    ///
    /// A property can refer to the state of a procedure. The TLA+ translation has that state, but generated code does
    /// not always keep it.
    ///
    /// # Errors
    ///
    /// Returns a message if a property needs procedure state that the generated code does not keep.
    pub fn check_compilable(&self) -> Result<(), String> {
        let program = &self.shared.program;
        let Some((name, why)) = program
            .hidden_procedure()
            .filter(|_| program.observes_procedures())
        else {
            return Ok(());
        };
        Err(format!("error: only the interpreter can check this configuration: it refers to the state of the procedure {name}, which {why}"))
    }

    /// Sets whether counterexamples print the value of the TLC configuration's `ALIAS` expression in place of each
    /// state's variables. This has no effect if the configuration has no `ALIAS`.
    #[must_use]
    pub fn alias(mut self, on: bool) -> Self {
        self.display.alias = on;
        self
    }

    /// Sets whether the coverage report counts branches in addition to labels. Counting branches is slow, because the
    /// interpreter must then run every critical section in every state.
    #[must_use]
    pub fn count_branches(mut self, on: bool) -> Self {
        self.display.branches = on;
        self
    }

    /// Returns the names of the invariants and properties that are checked, each once. Constraints are not included.
    #[must_use]
    pub fn property_names(&self) -> Vec<&str> {
        let all = self.shared.predicates.iter().enumerate();
        let constraints = [
            &self.shared.constraints[..],
            &self.shared.action_constraints,
            self.shared.idle.as_slice(),
        ]
        .concat();
        let asked = all.filter(|(at, _)| !constraints.contains(at));
        let mut names: Vec<_> = asked.map(|(_, predicate)| &*predicate.name).collect();
        names.dedup();
        names
    }

    /// Returns the file and line of each assumption that could not be evaluated.
    #[must_use]
    pub fn skipped_assumptions(&self) -> &[String] {
        &self.skipped
    }

    /// Model-checks this system with [`check`](crate::check), using the liveness properties from its configuration.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`check`](crate::check).
    pub fn check(
        &self,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        *self.warnings_file.lock() = search.keep.as_ref().map(|keep| warnings::path(&keep.file));
        let (report, details) =
            check_continuing(self, &self.properties, search, None, on_progress)?;
        *self.details.lock() = details;
        Ok(report)
    }

    /// Returns the liveness properties that the configuration names.
    #[must_use]
    pub fn properties(&self) -> &[Property] {
        &self.properties
    }
}

impl ModelContext {
    /// Returns the index of the state vector's exclusion flag. The flag is 1 if the step into the state violated an
    /// action constraint. Returns `None` if there are no action constraints, because state vectors then have no such
    /// flag.
    fn exclusion_component(&self) -> Option<usize> {
        (!self.action_constraints.is_empty()).then_some(self.component(self.processes.len()))
    }

    /// Returns the index of the component that holds the local state of `process`.
    ///
    /// A state vector starts with the global variables and ends with the processes. Between them, generated code may
    /// have extra components that each hold one part of a process.
    fn component(&self, process: usize) -> usize {
        self.code
            .as_ref()
            .map_or(self.globals.len(), |code| code.cell_count)
            + process
    }

    /// Encodes `state` as a state vector, by replacing each value with the id that the interpreter's interners give it.
    fn row(&self, state: &StateView<'_>) -> Vec<u32> {
        let globals = self
            .globals
            .iter()
            .zip(&state.globals)
            .map(|(values, value)| values.number(value));
        globals
            .chain(
                self.processes
                    .iter()
                    .zip(&state.processes)
                    .map(|(states, own)| states.number(own)),
            )
            .collect()
    }

    /// Decodes the state vector `row` into the values of the global variables and the local states of the processes.
    ///
    /// The interpreter and generated code assign different ids to values. `row` must hold the interpreter's ids.
    fn seen(&self, row: &StateVector) -> StateView<'_> {
        let (globals, processes) = row.split_at(self.globals.len());
        StateView {
            globals: self
                .globals
                .iter()
                .zip(globals)
                .map(|(values, number)| values.value(*number))
                .collect(),
            processes: self
                .processes
                .iter()
                .zip(processes)
                .map(|(states, number)| states.value(*number))
                .collect(),
            stale: Vec::new(),
        }
    }

    /// Returns the values of the global variables in `state`.
    fn values(&self, state: &StateVector) -> Vec<Value> {
        self.globals
            .iter()
            .zip(state)
            .map(|(values, number)| values.value(*number).clone())
            .collect()
    }

    /// Returns the display name of `process`, such as `Client(1)`, made of the archetype and the process id.
    fn name(&self, process: &Process) -> String {
        let archetype = self.program.archetype(process);
        process
            .id()
            .map_or_else(|| archetype.to_owned(), |id| format!("{archetype}({id})"))
    }

    /// Converts a state to named components for display.
    fn components(
        &self,
        StateView {
            globals, processes, ..
        }: &StateView<'_>,
    ) -> Vec<Component> {
        let globals = self.program.globals().zip(globals);
        let globals = globals.map(|(name, value)| Component {
            name: name.to_owned(),
            value: ComponentValue::Value((*value).clone()),
        });
        let processes = processes.iter().map(|process| {
            let variables = self.program.variables(process);
            let variables = variables
                .map(|(name, value)| (name.to_owned(), value.clone()))
                .collect();
            Component {
                name: self.name(process),
                value: ComponentValue::Process(process.label().to_owned(), variables),
            }
        });
        globals.chain(processes).collect()
    }

    /// Returns the text of an evaluation error. If memory is the cause, also tells the search to stop.
    #[cold]
    fn message(&self, fault: &Fault) -> String {
        let message = describe_fault(&self.sources, fault);
        if fault.message.starts_with("out of memory: ") {
            self.stop_reason.get_or_init(|| message.clone());
        }
        message
    }

    /// Returns the failure for an evaluation error in the invariant or property `name`.
    fn evaluation_failure(&self, name: &Arc<str>, fault: &Fault) -> Failure {
        Failure::Evaluation(name.clone(), EvalError(self.message(fault)))
    }

    /// Interprets the next critical section of process `n` from `state`, with every combination of nondeterministic
    /// choices. Returns the variables that it accessed and its outcomes.
    fn run(&self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        let at = self.globals.len() + n;
        let globals = self.values(state);
        let process = self.processes[n].value(state[at]);
        let Successors {
            touched,
            ways,
            fault,
        } = self.program.run(&globals, process);
        let way = |way: eval::Transition| {
            let globals = way.globals.iter().map(|(place, value)| {
                [
                    u32::from(*place),
                    self.globals[*place as usize].number(value),
                ]
            });
            let own = [at as u32, self.processes[n].number(&way.process)];
            StateDelta::new(state, globals.chain([own]).collect())
        };
        let failure = fault.map(|fault| {
            let name = self.name(process);
            let label = process.label();
            Failure::Step(format!("{name} at {label}: {}", self.message(&fault)).into())
        });
        (
            touched,
            Outcomes {
                transitions: ways.into_iter().map(way).collect(),
                failure,
                is_done: process.has_ended(),
            },
        )
    }
}

/// Formats an evaluation error with its source location.
fn describe_fault(sources: &Sources, fault: &Fault) -> String {
    let place = |span| file_and_line(sources, span);
    match (fault.at.map(place), fault.used_at.map(place)) {
        (Some(at), Some(used_at)) if at != used_at => {
            format!("{at}: {}; used at {used_at}", fault.message)
        }
        (Some(at), _) => format!("{at}: {}", fault.message),
        (None, _) => fault.message.clone(),
    }
}

/// Formats the start of `span` as `file:line`.
fn file_and_line(sources: &Sources, span: Span) -> String {
    let file = sources.file(span);
    format!("{}:{}", file.path, file.line(span.start))
}

impl System for Interpreted {
    type Worker = Sections;

    fn width(&self) -> usize {
        self.shared.component(self.shared.processes.len())
            + usize::from(self.shared.exclusion_component().is_some())
    }

    fn worker(&self) -> Result<Sections, EvalError> {
        Sections::new(self)
    }

    fn fairness(&self) -> Vec<Fairness> {
        let names = self
            .shared
            .first
            .iter()
            .map(|process| self.shared.name(process));
        fairness_of(names, self.shared.program.is_fair())
    }

    fn stop_reason(&self) -> Option<String> {
        self.shared.stop_reason.get().cloned()
    }

    fn keep(&self) -> Option<Vec<u8>> {
        self.warnings_file
            .lock()
            .iter()
            .for_each(|path| warnings::save(&self.shared, path));
        self.save_flags(checkpoint::save(&self.shared)?)
    }

    fn recall(&self, saved: &[u8], greatest: &StateVector) -> Result<(), String> {
        self.restore_flags(checkpoint::restore(&self.shared, saved, greatest)?);
        self.warnings_file
            .lock()
            .iter()
            .for_each(|path| warnings::restore(&self.shared, path));
        Ok(())
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        Ok(self.shared.initial.clone())
    }
}
