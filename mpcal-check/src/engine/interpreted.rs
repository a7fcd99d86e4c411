//! The transition system of an interpreted model, with the invariants and properties that its TLC configuration names.
//!
//! The model becomes a [`Specification`] whose successors come from its critical sections. The specification checks the
//! properties, applies the reductions and runs the search. This module adds the reports by process and label.
//!
//! Generated code can compute the successors instead, but the predicates are always interpreted. There are two reasons
//! not to compile them. Adding them to the generated code could change its inferred types, so the checked code would
//! differ from the deployed code. Compiled predicates would also share any bugs of the generated code.

mod batches;
pub(crate) mod checkpoint;
mod diagnosis;
pub(crate) mod display;
pub(crate) mod engine;
mod generated;
mod idleness;
#[cfg(feature = "runtime")]
pub(crate) mod observer;
pub(crate) mod scenario;
pub(crate) mod sections;
mod setup;
pub(crate) mod trace_state;
pub(crate) mod view;
mod warnings;

use std::sync::Arc;

use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::eval::{Fault, Predicate, Process, Program, StateView};
use mpcal_compiler::{Compilation, Sources, Span};
use mpcal_values::EvalError;

use self::engine::Archetypes;
use self::idleness::Idleness;
#[cfg(feature = "distributed")]
use crate::distributed::{self, Cluster, Usage};
use crate::engine::code::Code;
use crate::engine::specification::{SetupError, Specification};
use crate::model::report::Report;
use crate::model::system::{Component, ComponentValue, Failure};
use crate::search::limits::Progress;
use crate::search::liveness::Property;
use crate::search::{Error, SearchOptions};

/// A [`System`](crate::System) that interprets a model and checks the invariants and properties that its TLC configuration names.
///
/// # Crashes
///
/// If the model has a positive `@crashes`, searches explore its TLA+ translation with those crashes, as `verify` does.
/// A search fails if the crashes cannot be added, as after [`with_code`](Self::with_code).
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
    /// The system of the archetypes' steps. The private variants for recordings and simulations have none.
    specification: Option<Specification>,
    /// The system that replaces `specification` if nodes crash, or the reason why it cannot be built.
    translation: Option<Result<Box<Specification>, String>>,
    /// `true` if the caller has asked for [`warnings`](Self::warnings).
    warns: bool,
    property_names: Vec<String>,
    /// The source locations of the assumptions that could not be evaluated.
    skipped: Vec<String>,
    /// `true` if the model is checked with node crashes.
    pub(crate) has_node_crashes: bool,
    /// The variant of a model with opaque types that simulations use, or the reason why it cannot be built.
    #[cfg(feature = "runtime")]
    simulated: std::sync::OnceLock<Result<Box<Interpreted>, String>>,
}

/// A model with its source text, as searches, simulations and trace validation share it.
pub(crate) struct ModelContext {
    pub(crate) program: Program,
    pub(crate) sources: Sources,
    /// The test for idle states, if the model uses `Requests`.
    pub(crate) idleness: Option<Idleness>,
    /// The local state of each process in the first initial state.
    first: Vec<Process>,
    /// The invariants and action properties, for the states of a running system.
    predicates: Vec<NamedPredicate>,
    /// The indices of the invariants in `predicates`.
    invariants: Vec<usize>,
    /// The indices of the action properties `[][A]_v` in `predicates`.
    steps: Vec<usize>,
}

/// A predicate, with the name of the invariant or property that it comes from.
struct NamedPredicate {
    name: Arc<str>,
    kind: PredicateKind,
}

#[cfg_attr(
    not(feature = "runtime"),
    allow(dead_code, reason = "only simulations check steps")
)]
enum PredicateKind {
    /// A predicate on one state.
    State(Predicate),
    /// A condition on a step from one state to the next, written `[A]_v` in TLA+: either the action `A` holds, or `v`
    /// is unchanged. The fields are `A` and the optional `v`.
    Step(Predicate, Option<Predicate>),
}

impl Interpreted {
    /// Creates the system for a model, with the constants and properties from its TLC configuration.
    ///
    /// # Errors
    ///
    /// Returns the rendered error report if the model or its configuration is invalid or unsupported.
    pub fn new(compilation: &Compilation) -> Result<Self, String> {
        Self::of(Program::of(compilation)?, compilation, None, false)?.finish(compilation)
    }

    /// Creates the system like [`new`](Self::new), but computes successors with `code`, the code generated from the
    /// model.
    ///
    /// # Errors
    ///
    /// Returns the rendered error report if the model is invalid, or if the initial states of `code` differ from the
    /// model's.
    pub fn with_code(compilation: &Compilation, code: Code) -> Result<Self, String> {
        Self::of(Program::of(compilation)?, compilation, Some(code), false)?.finish(compilation)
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
        Self::of(Program::watching(compilation)?, compilation, code, true)?.finish(compilation)
    }

    /// Creates the system like [`with_warnings`](Self::with_warnings), unless its search may reach a feature that only a
    /// [`Specification`] supports.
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
                .finish(compilation)
                .map_err(SetupError::Configuration),
        }
    }

    /// Returns warnings about expressions that TLC may evaluate differently than this checker did. There is one warning
    /// for each such source location that a search has reached, in source order.
    ///
    /// The list is empty unless the system was created by [`with_warnings`](Self::with_warnings).
    #[must_use]
    pub fn warnings(&self) -> Vec<Diagnostic> {
        if let Some(translation) = self.translation().filter(|_| self.warns) {
            let mut warnings = translation.warnings();
            for warning in &mut warnings {
                let span = warning.primary.span;
                warning.primary.span =
                    view::written_span(span, translation.sources(), &self.shared.sources);
            }
            return warnings;
        }

        self.without_crashes().warnings()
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
    pub fn alias(self, on: bool) -> Self {
        self.specification().show_alias(on);
        self
    }

    /// Sets whether the coverage report counts branches in addition to labels. Counting branches is slow, because the
    /// interpreter must then run every critical section in every state.
    #[must_use]
    pub fn count_branches(self, on: bool) -> Self {
        if !self.specification().count_branches(on) {
            let reason = "the interpreter cannot repeat its steps to count their branches";
            return Self {
                translation: Some(Err(reason.to_owned())),
                ..self
            };
        }
        self
    }

    /// Returns the names of the invariants and properties that are checked, each once. Constraints are not included.
    #[must_use]
    pub fn property_names(&self) -> Vec<&str> {
        self.property_names.iter().map(String::as_str).collect()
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
    /// Fails in the same cases as [`check`](crate::check), and if the [crashes](Self#crashes) cannot be checked.
    pub fn check(
        &self,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Report, Error> {
        self.searchable()?.check(search, on_progress)
    }

    /// Runs this process's part of a breadth-first search on all processes of `cluster`, each of which must call this
    /// method for the same model. Process 0 gets the report of [`check`](Self::check), and the others `None`.
    ///
    /// The threads, the memory budget and the time limit in `search` apply to this process. An interrupt of any process
    /// stops all, and sets the interrupt flag of process 0.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`check`](Self::check), if generated code computes the successors, if the processes
    /// cannot connect or differ, and if one of them is lost.
    #[cfg(feature = "distributed")]
    pub fn check_distributed(
        &self,
        cluster: &Cluster,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Option<(Report, Usage)>, distributed::Error> {
        self.searchable()
            .map_err(Error::from)?
            .check_distributed(cluster, search, on_progress)
    }

    /// Returns the liveness properties that the configuration names.
    #[must_use]
    pub fn properties(&self) -> &[Property] {
        self.specification().properties()
    }

    /// Returns `true` if random walks are guided by coverage, and check the liveness properties too.
    #[doc(hidden)]
    #[must_use]
    pub fn guides_walks(&self) -> bool {
        self.specification().guides_walks()
    }

    /// Returns the [growing variables](Specification::growing_variables) of the latest search.
    #[doc(hidden)]
    #[must_use]
    pub fn growing_variables(&self) -> Vec<(String, [u64; 2])> {
        self.specification().growing_variables()
    }

    /// Returns the system that searches explore.
    ///
    /// # Errors
    ///
    /// Fails if the [crashes](Self#crashes) cannot be checked.
    #[doc(hidden)]
    pub fn into_specification(self) -> Result<Specification, String> {
        match self.translation {
            Some(translation) => translation.map(|system| *system),
            None => Ok(self
                .specification
                .expect("every public constructor prepares a search")),
        }
    }

    /// Returns the system that searches explore.
    fn specification(&self) -> &Specification {
        self.translation().unwrap_or(self.without_crashes())
    }

    fn without_crashes(&self) -> &Specification {
        self.specification
            .as_ref()
            .expect("every public constructor prepares a search")
    }

    fn archetypes(&self) -> &Archetypes {
        self.without_crashes()
            .archetypes()
            .expect("the specification was built from archetypes")
    }
}

impl ModelContext {
    /// Creates a context without predicates.
    fn new(program: Program, sources: Sources, first: Vec<Process>) -> Self {
        Self {
            idleness: Idleness::new(&program),
            program,
            sources,
            first,
            predicates: Vec::new(),
            invariants: Vec::new(),
            steps: Vec::new(),
        }
    }

    /// Returns the failure of the next step of `process`.
    fn step_failure(&self, process: &Process, message: &str) -> Failure {
        let advice = self.advice(message);
        Failure::Step(
            format!(
                "{} at {}: {message}{advice}",
                self.name(process),
                process.label()
            )
            .into(),
        )
    }

    /// Returns the text to append to a step's error `message`. It is empty unless the step has compared two process ids
    /// of different kinds, which a standard macro does out of the user's sight.
    pub(crate) fn advice(&self, message: &str) -> &'static str {
        let ids = || self.first.iter().filter_map(Process::id);
        let compares_ids =
            message
                .split_once(" cannot be compared")
                .is_some_and(|(operands, _)| {
                    ids()
                        .filter_map(|right| operands.strip_suffix(&format!(" and {right}")))
                        .any(|rest| ids().any(|left| rest.ends_with(&format!(" {left}"))))
                });

        if !compares_ids {
            return "";
        }
        "\nhelp: both values are process ids, which a standard macro compares if the processes share it, as the senders \
         to one inbox do; use ids of one kind, or a constant that the configuration makes a model value"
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

    /// Returns the failure for an evaluation error in the invariant or property `name`.
    fn evaluation_failure(&self, name: &Arc<str>, fault: &Fault) -> Failure {
        Failure::Evaluation(
            name.clone(),
            EvalError(describe_fault(&self.sources, fault)),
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
