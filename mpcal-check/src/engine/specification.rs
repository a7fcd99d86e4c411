//! The transition system of any TLA+ specification, with the checks that its TLC configuration names.
//!
//! The successors come from the next-state relation, or from the [`FastPath`] of an MPCal model. Everything else is
//! the same for both.
//!
//! `mpcal-eval` compiles and evaluates the formulas. A state vector is the evaluator's, followed by the state's level if
//! a check needs it. Fingerprints ignore the level.

mod checkpoint;
mod checks;
mod continuation;
mod coverage;
mod diagnosis;
#[cfg(feature = "distributed")]
mod distribution;
mod exclusion;
pub(crate) mod fast_path;
mod growth;
mod history;
mod inputs;
mod processes;
mod queue;
mod records;
mod reduction;
mod repetition;
mod stack;
mod terms;
mod walks;
pub(crate) mod worker;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::{Sources, Span};
use mpcal_eval::spec::{Location, Spec};
use mpcal_eval::{Check, ErrorKind, Evaluator, Host, Program, Temporal};
use mpcal_exec::SpecCompilation;
use mpcal_values::{EvalError, Value};
use parking_lot::Mutex;

use self::coverage::ActionCounters;
use self::exclusion::EXCLUDED;
use self::fast_path::FastPath;
use self::growth::Growth;
use self::history::SearchTree;
use self::inputs::RecordingHost;
use self::queue::QueueTracker;
use self::worker::SpecificationWorker;
use crate::engine::context::view::ProcessView;
use crate::engine::excerpt::span;
use crate::model::fingerprint::Fingerprint;
use crate::model::formula::Formula;
use crate::model::report::{Report, State, Verdict};
use crate::model::system::{Failure, Fairness, StateVector, System};
use crate::model::violation::ViolationQueue;
use crate::search::breadth_first::Continuation;
use crate::search::limits::{Limits, Progress};
use crate::search::liveness::Property;
use crate::search::{Details, Error, SearchOptions, Strategy, check_continuing};

/// The options of a [`Specification`].
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct SpecificationOptions {
    /// The seed for `RandomElement` and the module `Randomization`.
    pub seed: u64,
    /// The limits whose time and interrupt also stop a single long evaluation. The time counts from the creation of the
    /// specification.
    pub limits: Limits,
    /// The number of bytes that values may take. The search stops when they exceed it.
    pub memory: Option<u64>,
    /// The specification's access to files, commands and the terminal. Without a host, it has none.
    pub host: Option<Arc<dyn Host>>,
    /// `true` to display each state as the value of the configuration's `ALIAS`.
    pub alias: bool,
    /// `true` if the search will take random walks.
    pub is_simulation: bool,
    /// `true` to record what [`Specification::vacuity`] needs.
    pub finds_vacuity: bool,
    /// `true` if the assumptions and constants must print and write nothing, because another process of a distributed
    /// search does that, or because the search resumes from a checkpoint.
    #[doc(hidden)]
    pub mutes_setup: bool,
    /// `true` to replace the queue of breadth-first search by a stack, as TLC's `StateDeque` does. The search then uses
    /// one thread, keeps its states in memory, and neither saves nor resumes a checkpoint.
    #[doc(hidden)]
    pub uses_stack: bool,
    /// `true` to count the states that each action generates and discovers.
    #[doc(hidden)]
    pub counts_actions: bool,
    /// `true` if `TLCGet("action")` names the action in every search. As in TLC, it otherwise does so only on walks.
    #[doc(hidden)]
    pub names_actions: bool,
    /// The system properties that `TLCGet("-Dname")` reads, by name.
    #[doc(hidden)]
    pub system_properties: BTreeMap<String, String>,
}

/// The reason why a system cannot be created. Each message includes the source location, if there is one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum SetupError {
    /// The assumption with this span is false.
    FalseAssumption(Span, String),
    /// An assumption cannot be evaluated.
    Assumption(String),
    /// The specification did not compile, or the configuration names a formula that cannot be checked.
    Configuration(String),
    /// The model is valid, but needs a feature that [`Interpreted`](crate::Interpreted) lacks. A [`Specification`] can
    /// check its translation.
    Unsupported(String),
    /// The initial predicate cannot be evaluated.
    Initial(String),
    /// A property quantifies over an empty set or is trivially true, so that there is nothing to check.
    Tautology(String),
    /// An evaluation was abandoned because of the time limit, an interrupt or the memory budget.
    Stopped(String),
}

impl fmt::Display for SetupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::FalseAssumption(_, message)
        | Self::Assumption(message)
        | Self::Configuration(message)
        | Self::Unsupported(message)
        | Self::Initial(message)
        | Self::Tautology(message)
        | Self::Stopped(message)) = self;
        f.write_str(message)
    }
}

impl std::error::Error for SetupError {}

/// A [`System`] for any TLA+ specification. It finds the states and verdicts that TLC finds.
///
/// Evaluation recurses, so create and check a specification inside [`mpcal_compiler::with_stack`].
///
/// # Examples
///
/// ```
/// use mpcal_check::{SearchOptions, Specification, SpecificationOptions};
/// use mpcal_compiler::Source;
/// use mpcal_exec::{SpecCompilation, SpecOptions};
///
/// let module = r"---- MODULE clock ----
/// EXTENDS Naturals
/// VARIABLE hour
/// Tick == hour' = (hour + 1) % 24
/// Spec == hour = 0 /\ [][Tick]_hour /\ WF_hour(Tick)
/// Noon == []<>(hour = 12)
/// ====";
/// let mut options = SpecOptions::default();
/// options.configuration = Some(Source::new("clock.cfg", "SPECIFICATION Spec PROPERTY Noon"));
/// let compilation = SpecCompilation::new(Source::new("clock.tla", module), &|_| Ok(None), options);
///
/// let system = Specification::new(&compilation, SpecificationOptions::default())?;
/// let report = system.check(&SearchOptions::default(), &|_| {})?;
/// report.expect_no_violation();
/// assert_eq!(report.distinct, 24);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Specification {
    context: Arc<SpecificationContext>,
    properties: Vec<Property>,
    /// `true` once the initial states have been enumerated, after which their output is suppressed.
    has_started: AtomicBool,
    spec: Arc<Spec>,
    host: Option<Arc<RecordingHost>>,
    /// The system properties that the specification names.
    named_properties: BTreeMap<String, String>,
    /// The descriptions of the inferred reductions that the fingerprints depend on.
    reductions: Vec<String>,
    details: Mutex<Details>,
    dependence: walks::Dependence,
    finds_vacuity: bool,
    /// `true` if the search has resumed from a checkpoint that lacks the flags of the probes.
    has_lost_flags: AtomicBool,
}

/// The data that all workers of a specification share.
pub(crate) struct SpecificationContext {
    program: Arc<Program>,
    /// The source of the initial states and the successors, if the program has no next-state relation.
    archetypes: Option<Arc<dyn FastPath>>,
    /// The processes behind the states, if the next-state relation is the translation of a model.
    view: OnceLock<ProcessView>,
    /// `true` to count how often each branch of a model is taken.
    counts_branches: AtomicBool,
    /// `false` during a search that allows deadlocks, and so need not tell them from idle states.
    checks_deadlock: AtomicBool,
    /// `true` once a state has been found idle.
    has_idled: AtomicBool,
    /// `true` if the engine's memo table can pass successors to the search without building them. Constraints are then
    /// checked when a state is expanded.
    is_batched: bool,
    sources: Sources,
    /// The largest level that a state vector records, or `None` if state vectors have no level. Most checks only need to
    /// tell initial states from others.
    max_level: Option<u32>,
    /// `true` if the search identifies states by a `VIEW`.
    has_view: bool,
    /// `true` if the level of a state that a constraint excludes has the flag [`EXCLUDED`].
    marks_excluded: bool,
    /// For each initial state of a stateful specification, `true` if it has that flag. A constraint could have another
    /// value when the states are listed again for a trace.
    initial_exclusions: Mutex<Vec<bool>>,
    shows_alias: AtomicBool,
    /// `true` during a breadth-first search, in which `Worker::steps` only repeats steps that `Worker::expand` has taken.
    is_breadth_first: AtomicBool,
    /// `true` during a search that may [check successors early](Evaluator::compute_until).
    looks_ahead: AtomicBool,
    /// The states whose successors have ended at one that has failed such a check.
    failed_ahead: Mutex<Vec<Vec<u32>>>,
    /// `true` during a depth-first search of a specification with side effects, which may expand a state repeatedly.
    mutes_revisits: AtomicBool,
    /// The states that such a search has expanded.
    expanded: Mutex<foldhash::HashSet<Fingerprint>>,
    /// For each entry of `_POSSIBLE`, the number of generated states or steps that have satisfied it.
    witness_counts: Vec<AtomicU64>,
    /// The source of `TLCGet("queue")`, if the specification may read it.
    queue: Option<Mutex<QueueTracker>>,
    stop_reason: OnceLock<String>,
    /// `true` if violations of invariants and action properties go to `violations`, and do not stop the search.
    is_continuing: AtomicBool,
    violations: ViolationQueue,
    /// `true` during walks that follow TLC's simulation, which skips the initial conditions of properties.
    walks_as_tlc: AtomicBool,
    uses_stack: bool,
    /// The source of `Trace` and `TLCGet("action")`, if the specification may read one of them.
    history: Option<Arc<SearchTree>>,
    /// The counters of each label. There are none unless they were requested.
    coverage: Vec<ActionCounters>,
    growth: Mutex<Growth>,
    /// The location of each evaluation error so far, by its message.
    errors: Mutex<BTreeMap<String, Location>>,
}

/// The text with which the evaluator begins the message of a failed `Assert`.
const ASSERTION: &str = "assertion failed: ";

/// The register in which a postcondition finds the number of witnesses of each entry of `_POSSIBLE`.
const WITNESS_REGISTER: &str = "s:_possible";

/// Formats a message with the file, line and column of its location.
fn located(sources: &Sources, location: Option<Location>, message: &str) -> String {
    let Some(at) = location.map(span) else {
        return message.to_owned();
    };
    let (file, at) = sources.origin(at);
    let (line, column) = file.line_column(at.start);
    format!("{}:{line}:{column}: {message}", file.path)
}

fn formula(temporal: &Temporal) -> Formula {
    match temporal {
        Temporal::Predicate(predicate) => Formula::Holds(*predicate),
        Temporal::Not(inner) => !formula(inner),
        Temporal::All(parts) => Formula::All(parts.iter().map(formula).collect()),
        Temporal::Always(inner) => formula(inner).always(),
    }
}

/// Returns `true` if `temporal`, or its negation unless `is_positive` is `true`, has no action and no negated `[]`.
fn is_safety(program: &Program, temporal: &Temporal, is_positive: bool) -> bool {
    match temporal {
        Temporal::Predicate(predicate) => !program.is_step_predicate(*predicate),
        Temporal::Not(inner) => is_safety(program, inner, !is_positive),
        Temporal::All(parts) => parts
            .iter()
            .all(|part| is_safety(program, part, is_positive)),
        Temporal::Always(inner) => is_positive && is_safety(program, inner, true),
    }
}

impl SpecificationContext {
    /// Returns `true` during a search that checks each state when it discovers it, and not when it expands it.
    #[inline]
    fn is_stack_search(&self) -> bool {
        self.uses_stack && self.is_breadth_first.load(Ordering::Relaxed)
    }

    /// Returns the text of an evaluation error. If the evaluation was abandoned, also tells the search to stop.
    #[cold]
    pub(crate) fn message(&self, error: &mpcal_eval::Error) -> String {
        if error.kind == ErrorKind::Stopped {
            self.stop_reason.get_or_init(|| error.message.clone());
        }
        if let (Some(_), Some(at)) = (&self.archetypes, error.location) {
            // The reports on archetypes name lines, as the messages of generated code do.
            let file = self.sources.file(span(at));
            return format!("{}:{}: {}", file.path, file.line(at.start), error.message);
        }

        self.errors.lock().extend(
            error
                .location
                .map(|at| (located(&self.sources, Some(at), &error.message), at)),
        );
        located(&self.sources, error.location, &error.message)
    }

    /// Returns the failure for an error in the formula called `name`.
    #[cold]
    pub(crate) fn failure(&self, name: &str, error: &mpcal_eval::Error) -> Failure {
        Failure::Evaluation(name.into(), EvalError(self.message(error)))
    }
}

impl Specification {
    /// Compiles the specification and checks its assumptions.
    ///
    /// # Errors
    ///
    /// Fails if `compilation` has errors or no configuration, if an assumption does not hold, or if the configuration
    /// names a formula that cannot be checked.
    pub fn new(
        compilation: &SpecCompilation,
        options: SpecificationOptions,
    ) -> Result<Self, SetupError> {
        let spec = compilation
            .shared_spec()
            .ok_or_else(|| match compilation.has_errors() {
                true => SetupError::Configuration(compilation.report(false)),
                false => {
                    SetupError::Configuration("the specification has no configuration".to_owned())
                }
            })?;
        let SpecificationOptions {
            seed,
            limits,
            memory,
            host,
            is_simulation,
            finds_vacuity,
            ..
        } = options.clone();
        let recorder = host.map(|host| Arc::new(RecordingHost::new(host, &spec.names)));
        let host = recorder.clone().map(|host| host as Arc<dyn Host>);
        let mut eval_options = mpcal_eval::Options::default();
        (
            eval_options.seed,
            eval_options.memory,
            eval_options.host,
            eval_options.is_simulation,
        ) = (seed, memory, host, is_simulation);
        (eval_options.deadline, eval_options.interrupt) = (
            limits
                .time
                .and_then(|time| Instant::now().checked_add(time)),
            limits.interrupt,
        );
        eval_options.has_probes = finds_vacuity;
        eval_options.mutes_setup = options.mutes_setup;
        let mut named_properties = options.system_properties.clone();
        named_properties.retain(|key, _| {
            spec.names
                .iter()
                .any(|name| name.strip_prefix("-D").unwrap_or(name) == key)
        });
        eval_options
            .properties
            .clone_from(&options.system_properties);
        eval_options.model_values = compilation
            .configuration()
            .map(|parsed| parsed.model_values())
            .unwrap_or_default();
        let sources = compilation.sources();
        let program = Program::new(&spec, eval_options).map_err(|error| {
            let convert =
                |error: mpcal_eval::Error, class: fn(String) -> SetupError| match error.kind {
                    ErrorKind::Stopped => SetupError::Stopped(error.message),
                    _ => class(located(sources, error.location, &error.message)),
                };
            match error {
                mpcal_eval::SetupError::FalseAssumption(at) => SetupError::FalseAssumption(
                    span(at),
                    located(sources, Some(at), "this assumption is false"),
                ),
                mpcal_eval::SetupError::Assumption(error) => convert(error, SetupError::Assumption),
                mpcal_eval::SetupError::Tautology(error) => convert(error, SetupError::Tautology),
                mpcal_eval::SetupError::Formula(error) => convert(error, SetupError::Configuration),
                other => SetupError::Configuration(format!("{other:?}")),
            }
        })?;

        Ok(Self {
            host: recorder,
            named_properties,
            ..Self::of_program(spec, Arc::new(program), sources, &options, None)
        })
    }

    /// Creates the system for the properties of `spec`, compiled as `program`, and the steps of `archetypes`.
    pub(crate) fn of_archetypes(
        spec: Spec,
        program: Arc<Program>,
        sources: &Sources,
        archetypes: Arc<dyn FastPath>,
    ) -> Self {
        let options = SpecificationOptions {
            finds_vacuity: true,
            ..SpecificationOptions::default()
        };
        Self::of_program(Arc::new(spec), program, sources, &options, Some(archetypes))
    }

    fn of_program(
        spec: Arc<Spec>,
        program: Arc<Program>,
        sources: &Sources,
        options: &SpecificationOptions,
        archetypes: Option<Arc<dyn FastPath>>,
    ) -> Self {
        let is_simulation = options.is_simulation;
        let history = SearchTree::attach(
            &spec,
            &program,
            sources,
            is_simulation || options.names_actions,
        );

        let checks = program.checks();
        let property = |(name, temporal): &(Arc<str>, Temporal)| Property {
            name: name.clone(),
            formula: formula(temporal),
        };
        let properties: Vec<Property> = checks.liveness.iter().map(property).collect();

        // The evaluator can drop an excluded successor cheaply, before the search stores it.
        let may_defer_constraints = |archetypes: &dyn FastPath| {
            archetypes.runs_generated_code() || checks.constraints.is_empty()
        };
        let is_batched = archetypes.as_deref().is_some_and(may_defer_constraints)
            && !program.identifies_states()
            && [&checks.initial, &checks.action_constraints, &checks.steps]
                .iter()
                .all(|list| list.is_empty());
        let is_constrained =
            !checks.constraints.is_empty() || !checks.action_constraints.is_empty();
        let marks_excluded = is_constrained && program.identifies_states() && !is_simulation;
        let marks_initial = program.width() == 0
            || marks_excluded
            || [&checks.initial, &checks.constraints, &checks.possibilities]
                .iter()
                .any(|list| !list.is_empty());

        let reads_queue = program.is_stateful() && spec.names.iter().any(|name| &**name == "queue");
        let formulas = properties.iter().map(|property| &property.formula);
        let queue = reads_queue.then(|| {
            Mutex::new(QueueTracker::new(formulas, |at| {
                program.is_step_predicate(at)
            }))
        });

        let context = SpecificationContext {
            archetypes,
            view: OnceLock::new(),
            counts_branches: AtomicBool::new(false),
            checks_deadlock: AtomicBool::new(true),
            has_idled: AtomicBool::new(false),
            is_batched,
            sources: sources.clone(),
            max_level: if program.is_stateful() {
                Some(EXCLUDED - 2)
            } else {
                (marks_initial && !is_batched).then_some(2)
            },
            has_view: spec.view.is_some() && !is_simulation,
            marks_excluded,
            initial_exclusions: Mutex::default(),
            shows_alias: AtomicBool::new(options.alias),
            is_breadth_first: AtomicBool::new(false),
            looks_ahead: AtomicBool::new(false),
            failed_ahead: Mutex::default(),
            mutes_revisits: AtomicBool::new(false),
            expanded: Mutex::default(),
            witness_counts: checks
                .possibilities
                .iter()
                .map(|_| AtomicU64::new(0))
                .collect(),
            queue,
            stop_reason: OnceLock::new(),
            is_continuing: AtomicBool::new(false),
            violations: ViolationQueue::default(),
            walks_as_tlc: AtomicBool::new(false),
            uses_stack: options.uses_stack,
            history,
            coverage: program
                .labels()
                .filter(|_| options.counts_actions)
                .map(|_| ActionCounters::default())
                .collect(),
            growth: Mutex::default(),
            errors: Mutex::default(),
            program,
        };
        Self {
            dependence: walks::Dependence::of(&spec, &context),
            context: Arc::new(context),
            properties,
            has_started: AtomicBool::new(false),
            spec,
            host: None,
            named_properties: BTreeMap::new(),
            reductions: Vec::new(),
            details: Mutex::default(),
            finds_vacuity: options.finds_vacuity,
            has_lost_flags: AtomicBool::new(false),
        }
    }

    pub(crate) fn program(&self) -> &Program {
        &self.context.program
    }

    /// Returns `true` if an operator such as `RandomElement` has drawn a value.
    #[doc(hidden)]
    #[must_use]
    pub fn has_drawn(&self) -> bool {
        self.context.program.used_seed().is_some()
    }

    pub(crate) fn evaluator(&self) -> Evaluator {
        Evaluator::new(self.context.program.clone())
    }

    /// Returns the text of an evaluation error, with its location.
    pub(crate) fn message(&self, error: &mpcal_eval::Error) -> String {
        self.context.message(error)
    }

    pub(crate) fn archetypes(&self) -> Option<&dyn FastPath> {
        self.context.archetypes.as_deref()
    }

    /// Sets whether counterexamples show the `ALIAS` in place of the variables.
    #[doc(hidden)]
    pub fn show_alias(&self, is_shown: bool) {
        self.context.shows_alias.store(is_shown, Ordering::Relaxed);
    }

    /// Returns `false` if the configuration names no behaviours, so that only the assumptions are checked.
    #[must_use]
    pub fn has_behaviour(&self) -> bool {
        self.context.program.has_behaviour() || self.archetypes().is_some()
    }

    /// Model-checks this system with [`check`](crate::check), using the liveness properties from its configuration.
    /// A specification that uses `TLCGet` or `TLCSet` is checked on one thread.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`check`](crate::check).
    pub fn check(
        &self,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        self.search(search, None, on_progress)
    }

    /// Model-checks this system like [`check`](Self::check), but goes on after a violation of an invariant or an action
    /// property, as TLC does with `-continue`. Each such violation is passed to `on_violation` with its trace, and is
    /// not part of the report. The trace is empty if a limit was reached before it could be reconstructed.
    ///
    /// Any other violation or error ends the search. Only breadth-first search can continue.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`check`](Self::check).
    pub fn check_continuing(
        &self,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
        on_violation: &(dyn Fn(&Failure, &[State]) + Sync),
    ) -> Result<Report, Error> {
        let continuation = Continuation {
            queue: &self.context.violations,
            on_violation,
        };
        self.search(
            search,
            matches!(search.way, Strategy::BreadthFirst).then_some(continuation),
            on_progress,
        )
    }

    fn search(
        &self,
        search: &SearchOptions,
        continuation: Option<Continuation<'_>>,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        self.context
            .is_continuing
            .store(continuation.is_some(), Ordering::Relaxed);
        self.context
            .checks_deadlock
            .store(search.limits.deadlock, Ordering::Relaxed);
        if let Some(archetypes) = self.archetypes() {
            archetypes.save_warnings_beside(search.keep.as_ref().map(|keep| &*keep.file));
        }

        let threads = if self.context.program.is_stateful() {
            1
        } else {
            search.threads
        };
        self.context.is_breadth_first.store(
            matches!(search.way, Strategy::BreadthFirst),
            Ordering::Relaxed,
        );

        let has_effects = self.context.program.effective_seed().is_some();
        self.context.mutes_revisits.store(
            has_effects && matches!(search.way, Strategy::DepthFirst(_)),
            Ordering::Relaxed,
        );
        self.context.expanded.lock().clear();

        // A declared view or symmetry can identify a violating successor with a harmless state, which TLC then skips.
        let looks_ahead = matches!(search.way, Strategy::BreadthFirst)
            && !(has_effects || self.context.program.is_stateful() || self.context.uses_stack)
            && continuation.is_none()
            && self.spec.view.is_none()
            && self.spec.symmetry.is_none();
        self.context
            .looks_ahead
            .store(looks_ahead, Ordering::Relaxed);
        self.context.failed_ahead.lock().clear();
        *self.context.growth.lock() = Growth::default();

        if let (Strategy::Walks(walks), true) = (search.way, self.samples_steps()) {
            return Ok(self.with_written_labels(self.simulate(search, walks, on_progress)?));
        }

        let search = SearchOptions {
            threads,
            ..search.clone()
        };
        let (report, details) = match self.context.is_stack_search() {
            true => stack::check(self, &search, continuation, on_progress)?,
            false => check_continuing(self, &self.properties, &search, continuation, on_progress)?,
        };
        *self.details.lock() = details;
        Ok(self.with_written_labels(report))
    }

    /// Checks the configuration's `POSTCONDITION` and `_POSSIBLE` after the search that `report` describes.
    /// After a violation, `CounterExample` has its trace, and `_POSSIBLE` is not checked.
    /// As in TLC, nothing is checked after an evaluation error.
    ///
    /// # Errors
    ///
    /// Returns [`Failure::Invariant`] with the name of an entry that does not hold, or the error of its evaluation.
    pub fn check_postconditions(&self, report: &Report) -> Result<(), Failure> {
        if matches!(
            report.verdict,
            Verdict::Violated(Some(Failure::Evaluation(..) | Failure::Step(_)), _)
        ) {
            return Ok(());
        }

        let SpecificationContext {
            program,
            witness_counts,
            ..
        } = &*self.context;
        let counts = witness_counts
            .iter()
            .map(|count| count.load(Ordering::Relaxed));
        let mut possibilities = program.checks().possibilities.iter().zip(counts);
        if !witness_counts.is_empty() {
            let entry = |(check, count): (&Check, u64)| {
                (Value::Str((*check.name).into()), Value::Int(count as i64))
            };
            program.set_register(
                WITNESS_REGISTER,
                Value::function(possibilities.clone().map(entry).collect()),
            );
        }
        program.update_statistics(|statistics| {
            (statistics.generated, statistics.distinct) = (report.generated, report.distinct);
            (statistics.diameter, statistics.queue) = (report.depth, 0);
        });
        if !program.checks().postconditions.is_empty() {
            program.set_counterexample(self.counterexample(&report.verdict));
        }

        let mut evaluator = Evaluator::new(program.clone());
        for check in &program.checks().postconditions {
            if !evaluator
                .holds(check.predicate)
                .map_err(|error| self.context.failure(&check.name, &error))?
            {
                return Err(Failure::Invariant(check.name.clone()));
            }
        }
        let missing = possibilities
            .find(|(_, count)| *count == 0 && matches!(report.verdict, Verdict::Holds));
        missing.map_or(Ok(()), |(check, _)| {
            Err(Failure::Invariant(check.name.clone()))
        })
    }

    /// Returns the names of the invariants and properties that are checked, each once.
    #[must_use]
    pub fn property_names(&self) -> Vec<&str> {
        let checks = self.context.program.checks();
        let safety = checks
            .invariants
            .iter()
            .chain(&checks.initial)
            .chain(&checks.steps)
            .map(|check| &*check.name);
        let mut names = Vec::new();
        for name in safety.chain(self.spec.properties.iter().map(|property| &*property.name)) {
            names.extend((!names.contains(&name)).then_some(name));
        }
        names
    }

    /// Returns the liveness properties, one for each temporal conjunct of a `PROPERTY`.
    #[must_use]
    pub fn properties(&self) -> &[Property] {
        &self.properties
    }

    /// Returns `true` if a finite behaviour is enough to refute the temporal property `name`: the property only says
    /// that state predicates always hold, as in `[](P => []Q)`, and the specification has no fairness condition.
    #[must_use]
    pub fn is_safety_property(&self, name: &str) -> bool {
        let program = &self.context.program;
        let checks = self.context.program.checks();
        let mut conjuncts = checks
            .liveness
            .iter()
            .filter(|(property, _)| **property == *name);
        checks.fairness.is_empty()
            && conjuncts.all(|(_, conjunct)| is_safety(program, conjunct, true))
    }

    /// Returns a warning for each term for which TLC may have another result.
    #[must_use]
    pub fn warnings(&self) -> Vec<Diagnostic> {
        if let Some(archetypes) = self.archetypes() {
            return archetypes.warnings(self.program());
        }

        // A translation compares its process ids in dozens of places, which would all get the same warning.
        let mut differences = self.context.program.differences();
        if self.context.view.get().is_some() {
            let mut is_first = true;
            differences.retain(|(_, kind)| {
                *kind != mpcal_eval::Difference::Incomparable || std::mem::take(&mut is_first)
            });
        }

        differences
            .into_iter()
            .map(mpcal_exec::difference_warning)
            .collect()
    }

    /// Returns the definition of the action that a counterexample shows as `label`, such as `Send(1)`.
    #[must_use]
    pub fn action_span(&self, label: &str) -> Option<Span> {
        let name = label.split('(').next()?;
        self.context
            .program
            .labels()
            .find(|(known, _)| *known == name)
            .map(|(_, at)| span(at))
    }

    /// Returns `true` if `failure` comes from an `Assert` whose condition is false.
    #[must_use]
    pub fn is_failed_assertion(failure: &Failure) -> bool {
        match failure {
            Failure::Step(message) => message.contains(ASSERTION),
            Failure::Evaluation(_, EvalError(message)) => message.contains(ASSERTION),
            Failure::Invariant(_) | Failure::Property(..) => false,
        }
    }
}

impl System for Specification {
    type Worker = SpecificationWorker;

    fn width(&self) -> usize {
        self.context.program.width() + usize::from(self.context.max_level.is_some())
    }

    fn worker(&self) -> Result<SpecificationWorker, EvalError> {
        SpecificationWorker::new(self.context.clone())
    }

    fn fairness(&self) -> Vec<Fairness> {
        self.archetypes()
            .map_or_else(Vec::new, |archetypes| archetypes.model().fairness())
    }

    fn temporal_assumptions(&self) -> Vec<Formula> {
        self.context
            .program
            .checks()
            .fairness
            .iter()
            .map(formula)
            .collect()
    }

    fn is_step_predicate(&self, predicate: usize) -> bool {
        self.context.program.is_step_predicate(predicate)
    }

    fn has_exact_keys(&self) -> bool {
        !self.context.program.identifies_states() && !self.context.program.is_stateful()
    }

    fn has_bisimilar_keys(&self) -> bool {
        self.context.program.is_reduced()
    }

    fn permutes_fairness(&self) -> bool {
        self.context.program.permutes_fairness()
    }

    fn checks_states_on_discovery(&self) -> bool {
        // Archetypes take their steps in another order than TLC, so its first failure cannot be matched anyway.
        self.archetypes().is_none()
    }

    fn has_slow_deadlocks(&self) -> bool {
        self.may_idle()
    }

    fn finds_cut_offs(&self) -> bool {
        // A view or a declared symmetry adds cycles, and further evaluations could change the registers.
        let has_real_cycles = self.has_exact_keys() || self.has_bisimilar_keys();
        self.finds_vacuity && has_real_cycles && self.has_constrained_liveness()
    }

    fn stop_reason(&self) -> Option<String> {
        let exit = || {
            self.context
                .program
                .is_exiting()
                .then(|| "the specification has called TLCSet(\"exit\", TRUE)".to_owned())
        };
        self.context.stop_reason.get().cloned().or_else(exit)
    }

    fn keep(&self) -> Option<Vec<u8>> {
        self.save()
    }

    fn recall(&self, saved: &[u8], greatest: &StateVector) -> Result<(), String> {
        self.restore(saved, greatest)
    }

    fn keep_blocks(
        &self,
        write: &mut dyn FnMut(&[u32]) -> std::io::Result<()>,
    ) -> std::io::Result<()> {
        self.context.program.each_value_block(write)
    }

    fn recall_block(&self, block: &[u32]) -> bool {
        self.context.program.restore_value_block(block)
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        let mut all = Vec::new();
        self.each_initial(&mut |state| {
            all.extend_from_slice(state);
            ControlFlow::Continue(())
        })?;
        Ok(all)
    }

    fn each_initial(
        &self,
        visit: &mut dyn FnMut(&StateVector) -> ControlFlow<()>,
    ) -> Result<(), EvalError> {
        let mut evaluator = Evaluator::new(self.context.program.clone());
        let mut row = Vec::new();
        let mut count = 0;
        evaluator.mute(self.has_started.swap(true, Ordering::Relaxed));

        let is_reduced = self.context.marks_excluded || self.context.has_view;
        let mut classifier = is_reduced.then(|| Evaluator::new(self.context.program.clone()));
        classifier
            .iter_mut()
            .for_each(|classifier| classifier.mute(evaluator.is_muted()));
        let mut classified = Ok(());

        let mut on_state = |state: &StateVector| {
            row.clear();
            row.extend(
                state
                    .iter()
                    .copied()
                    .chain(self.context.max_level.map(|_| 1)),
            );
            if let Some(classifier) = &mut classifier {
                classified = self
                    .context
                    .classify_initial(classifier, count as usize, &mut row);
                if classified.is_err() {
                    return ControlFlow::Break(());
                }
            }
            count += 1;
            visit(&row)
        };

        let result = match self.archetypes() {
            Some(archetypes) => {
                let _ = archetypes
                    .initial()
                    .chunks(self.program().width())
                    .try_for_each(on_state);
                Ok(())
            }
            None => evaluator.each_initial(&mut on_state),
        };
        self.context
            .program
            .update_statistics(|statistics| statistics.initial = statistics.initial.max(count));
        classified.and(result.map_err(|error| EvalError(self.context.message(&error))))
    }
}
