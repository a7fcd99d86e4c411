//! Trace validation: checks that the recorded steps of a running system are a behaviour of its model.
//!
//! The input is a [`Recording`]: the steps that each process committed, with their times and the values that they read
//! and wrote. [`validate`] searches for an interleaving of these steps that the model allows, and may insert steps of
//! processes that were not recorded. The result is such a behaviour, or the [`Divergence`] at which the search got
//! stuck. Each process's steps stay in order. Timestamps and the recorded causality only decide which interleaving is
//! tried first, so the nodes' clocks need not be synchronized, and wrong causality cannot make a log valid.
//!
//! A recording can also be the client history of a black-box system. Each client operation is then one step, which
//! takes effect at some instant between its invocation and its return, and the model specifies what one step may do.
//! This is a linearizability check, and it does require accurate times.
//!
//! A set that `@rust` binds to a Rust type is extended by the values that occur in the recording. An open set
//! consists of its members that have a log.
//!
//! A crashed process may have committed steps that had not yet reached its write-ahead log on disk. No other process
//! can have observed those steps, so validation may treat the last steps before a crash as undone. The model must
//! still allow them. With a positive `@crashes`, each restart is the checker's crash action, however many there are.
//! Otherwise the model's own steps must explain it.
//!
//! A matching behaviour proves that the model allows the run. The search is bounded, so the verdict is
//! [`Verdict::Unexplained`] only if it has tried everything, if one process's log contradicts the model by itself, or if
//! a step reads a message that was never sent. The second case assumes that a process restarts with the local variables
//! that it had at its crash, apart from those that a crash can reset. The third assumes that a process that stopped
//! cleanly sent nothing afterwards.
//!
//! # Examples
//!
//! ```
//! use mpcal_check::trace::{validate, ProcessLog, Recording, Step, ValidationOptions, Verdict};
//! use mpcal_check::Interpreted;
//! use mpcal_compiler::{Compilation, Options, Source};
//! use mpcal_values::{steps::Access, Seq, Value};
//!
//! let text = r"---- MODULE counter ----
//! EXTENDS Naturals
//! (*
//! --mpcal Counter {
//!   archetype Worker(ref count) { add: count := count + 1; }
//!   variables count = 0;
//!   process (worker \in {1}) == instance Worker(ref count);
//! }
//! \* BEGIN PLUSCAL TRANSLATION
//! \* END PLUSCAL TRANSLATION
//! *)
//! \* BEGIN TRANSLATION
//! \* END TRANSLATION
//! ====";
//! let configuration = Source::new("counter.cfg", "SPECIFICATION Spec CONSTANTS defaultInitValue = defaultInitValue");
//! let options = Options { configuration: Some(configuration), ..Options::default() };
//! let model = Interpreted::new(&Compilation::new(Source::new("counter.tla", text), &|_| None, options))?;
//!
//! // Validates a run in which the worker read 0 and wrote `written`.
//! let verdict = |written: i64| {
//!     let access = |is_write: bool, value: i64| {
//!         let (index, value) = (Value::Seq(Seq::new()), Some(Value::Int(value)));
//!         Access { parameter: "count".into(), is_write, index, value }
//!     };
//!     let steps = vec![Step::new("add", None, 0, &[access(false, 0), access(true, written)])];
//!     let log = ProcessLog { archetype: "Worker".to_owned(), id: Value::Int(1), steps, was_killed: false };
//!     let recording = Recording { processes: vec![log], refusals: Vec::new() };
//!     validate(&model, &recording, &ValidationOptions::default().with_most(1_000), &mut |_| {})
//! };
//! assert!(matches!(verdict(1)?, Verdict::Explained { steps: 1, .. }));
//! assert!(matches!(verdict(2)?, Verdict::Unexplained(_)));
//! # Ok::<(), String>(())
//! ```

mod causality;
mod contradiction;
mod failovers;
mod incarnations;
mod logs;
mod message_sets;
mod messages;
mod outages;
mod recording;
mod replicas;
mod request_ids;
mod rollback;
mod schedule;
mod search;
mod unchecked;
mod worlds;

pub use self::recording::{BlockedStep, ProcessLog, Recording, Step};
use self::search::{HEURISTICS, Outcome, Problem, TraceSearch};
use crate::engine::interpreted::Interpreted;
use crate::model::report::State;
use crate::model::system::Failure;

/// The result of trace validation.
#[derive(Debug)]
pub enum Verdict {
    /// The recording matches a behaviour of the model.
    Explained {
        /// The number of recorded steps.
        steps: usize,
        /// The number of steps in the matching behaviour that are not in the recording, such as crashes and steps of
        /// processes without a log.
        others: usize,
        /// The number of recorded steps whose effects were lost, because the process crashed before their writes
        /// reached the disk.
        undone: usize,
        /// The matching behaviour. It is empty unless [`ValidationOptions::behaviour`] is set.
        behaviour: Vec<State>,
    },
    /// The recording matches a behaviour of the model, but that behaviour violates an invariant.
    Wrong {
        /// The number of recorded steps before the first violation.
        steps: usize,
        /// The violated invariant, or the error in evaluating it.
        failure: Failure,
        /// The matching behaviour. It is empty unless [`ValidationOptions::behaviour`] is set.
        behaviour: Vec<State>,
    },
    /// No behaviour matches the recording.
    Unexplained(Divergence),
    /// The search found no matching behaviour, but one may still exist. The search either reached its limit on visited
    /// states or had to leave some possible steps untried.
    Open(Divergence),
}

/// The position of a step in a [`Recording`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StepId {
    /// The index of the step's process in [`Recording::processes`].
    pub process: usize,
    /// The index of the step in [`ProcessLog::steps`].
    pub step: usize,
}

/// A verdict, with the relation between its behaviour and the recording.
#[derive(Debug)]
#[non_exhaustive]
pub struct Validation {
    /// The result of trace validation.
    pub verdict: Verdict,
    /// For each state of the verdict's behaviour, the recorded step that led to it. The entry is `None` for the initial
    /// state and for an unrecorded step.
    pub origins: Vec<Option<StepId>>,
    /// The step that sent and the step that received each message. A log without causality is paired by equal values.
    /// The list is empty unless [`ValidationOptions::behaviour`] is set.
    pub messages: Vec<(StepId, StepId)>,
    /// Descriptions of the recorded accesses, restarts and invariants that the matching behaviour leaves unchecked.
    pub unchecked: Vec<String>,
}

/// The point at which a recording diverges from the model: the furthest state that trace validation reached.
#[derive(Debug, Default)]
pub struct Divergence {
    /// The number of recorded steps in the longest prefix that matches the model.
    pub explained: usize,
    /// The total number of recorded steps.
    pub all: usize,
    /// The next recorded step of each process that has steps left, with the reason why it does not match. The likeliest
    /// cause comes first. It may be a later step, if that step contradicts the model in every interleaving.
    pub next: Vec<UnmatchedStep>,
    /// The model's state at the divergence, with one human-readable string per global variable or process.
    pub state: Vec<String>,
    /// The sequence of model states that matches the recording up to the point where validation got stuck. It is empty
    /// unless [`ValidationOptions::behaviour`] is set.
    pub behaviour: Vec<State>,
}

/// A recorded step at which trace validation got stuck.
#[derive(Debug)]
pub struct UnmatchedStep {
    /// The name of the process that recorded the step.
    pub process: String,
    /// The label of the step's critical section.
    pub label: String,
    /// The position of the step among the steps of its process, counting from 1.
    pub number: usize,
    /// A human-readable reason why the step does not match the model. If a read, a write or a guard is to blame, the
    /// text starts with its file and line.
    pub why: String,
}

/// A progress report from a running trace validation.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The number of recorded steps in the longest matching prefix found so far.
    pub explained: usize,
    /// The total number of recorded steps.
    pub all: usize,
    /// The number of model states visited by the search that is running. Validation may run several searches in turn,
    /// and each counts from zero.
    pub states: usize,
}

/// The options of trace validation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ValidationOptions<'q> {
    /// The names of the model's global variables that the real system also accesses from code outside the model. Their
    /// values cannot be predicted, so validation accepts any value that a recorded step read from them.
    pub open: &'q [String],
    /// The maximum number of model states that a search may visit before it gives up. Validation may run several
    /// searches in turn, and the limit applies to each separately. A search also gives up after a quarter of that
    /// number without progress, but not before 25,000. Recorded merges do not count. Default: a million.
    pub most: usize,
    /// `true` if the verdict should include the sequence of model states that matches the recording. The search then
    /// keeps all visited states in memory.
    pub behaviour: bool,
}

impl Default for ValidationOptions<'_> {
    fn default() -> Self {
        Self {
            open: &[],
            most: 1_000_000,
            behaviour: false,
        }
    }
}

impl<'q> ValidationOptions<'q> {
    mpcal_values::setters! {
        with_open => open: &'q [String],
        with_most => most: usize,
        with_behaviour => behaviour: bool,
    }
}

/// Searches for a behaviour of `model` that matches `recording`.
///
/// Runs up to four searches with different heuristics, until one succeeds. Calls `on_progress` after every 1,000
/// states or attempted steps, and whenever the match has grown by more than a thousandth of the recording.
///
/// # Errors
/// Fails if the recording or the options name a process, parameter or global variable that the model does not have, or
/// if the model's initial states cannot be computed.
pub fn validate(
    model: &Interpreted,
    recording: &Recording,
    options: &ValidationOptions<'_>,
    on_progress: &mut dyn FnMut(Progress),
) -> Result<Verdict, String> {
    validate_run(model, recording, options, on_progress).map(|validation| validation.verdict)
}

/// Validates a recording like [`validate`], and also returns what is needed to draw the run.
///
/// # Errors
/// Fails for the same reasons as [`validate`].
pub fn validate_run(
    model: &Interpreted,
    recording: &Recording,
    options: &ValidationOptions<'_>,
    on_progress: &mut dyn FnMut(Progress),
) -> Result<Validation, String> {
    let open = options.open;
    if let Some(unknown) = open
        .iter()
        .find(|name| !model.program().globals().any(|global| global == **name))
    {
        return Err(format!("the model has no global variable `{unknown}`"));
    }
    let has_node_crashes = model.has_node_crashes;
    let logs = recording.processes.iter();
    let processes: Vec<_> = logs.map(|log| (log.archetype.as_str(), &log.id)).collect();
    let extended = model.for_recording(&processes, || recording.opaque_values())?;
    let model = extended.as_ref().unwrap_or(model);
    let open: Vec<_> = model
        .program()
        .globals()
        .map(|global| open.iter().any(|name| name == global))
        .collect();

    let mut steps = recording.processes.iter().flat_map(|log| &log.steps);
    let has_restart = steps.any(|step| step.starts_again);
    let mut attempt = |has_node_crashes| -> Result<Validation, String> {
        let problem = Problem::new(model, recording, open.clone(), has_node_crashes)?;
        let mut validation = solve(&problem, options, on_progress)?;
        if has_restart
            && !has_node_crashes
            && matches!(validation.verdict, Verdict::Explained { .. })
        {
            let remark = "the restarts, which lose only what the model's own steps reset";
            validation.unchecked.push(remark.to_owned());
        }
        worlds::qualify(model, recording, &mut validation);
        Ok(validation)
    };

    // A crash branch may reset more than a node crash does, such as the variable of the model's own macro.
    // It cannot overturn a refutation, since a model without such a branch would then keep its volatile variables.
    let validation = attempt(has_node_crashes)?;
    let is_stuck = matches!(validation.verdict, Verdict::Open(_));
    if is_stuck && has_node_crashes && has_restart && model.program().may_have_crash_branches() {
        let with_branches = attempt(false)?;
        if matches!(
            with_branches.verdict,
            Verdict::Explained { .. } | Verdict::Wrong { .. }
        ) {
            return Ok(with_branches);
        }
    }
    Ok(validation)
}

/// Runs a search with each of the heuristics, until one has a final result.
fn solve(
    problem: &Problem<'_>,
    options: &ValidationOptions<'_>,
    on_progress: &mut dyn FnMut(Progress),
) -> Result<Validation, String> {
    let ValidationOptions {
        most: max_states,
        behaviour,
        ..
    } = *options;
    let messages = if behaviour {
        problem.messages()
    } else {
        Vec::new()
    };
    let (mut best, mut is_refuted): (Option<(Divergence, _)>, bool) = (None, false);
    for heuristics in HEURISTICS {
        let (outcome, origins) =
            TraceSearch::new(problem, heuristics, behaviour).run(max_states, on_progress);
        let divergence;
        (divergence, is_refuted) = match outcome {
            Outcome::Matched(verdict, unchecked) => {
                return Ok(Validation {
                    verdict,
                    origins,
                    messages,
                    unchecked,
                });
            }
            Outcome::Stuck {
                divergence,
                is_final,
            } => (divergence, is_final),
        };
        // A search that sends late reorders steps heavily, so the point at which it gets stuck would mislead the user.
        if best
            .as_ref()
            .is_none_or(|(best, _)| divergence.explained > best.explained && !heuristics.sends_late)
        {
            best = Some((divergence, origins));
        }
        if is_refuted {
            break;
        }
    }
    let (divergence, origins) = best.ok_or("internal error: trace validation ran no search")?;
    let verdict = if is_refuted {
        Verdict::Unexplained(divergence)
    } else {
        Verdict::Open(divergence)
    };
    Ok(Validation {
        verdict,
        origins,
        messages,
        unchecked: Vec::new(),
    })
}
