//! The interpreter for archetypes: executes the critical sections of a model, and evaluates its properties.
//!
//! The input is a compiled model with values for its constants, as a [`Program`]. The interpreter runs only the
//! statements itself. Every expression and formula is translated to a term, which `mpcal-eval` compiles and evaluates.
//! Trace validation tries a shortcut first, which suits large collections. There are two uses:
//!
//! * Tests use it as an oracle: the PlusCal translation and the generated Rust must both agree with it.
//! * The model checker (`mpcal-build verify`) explores and validates traces with it. Each result lists the variables
//!   that it depends on, so that the checker can memoize it.
//!
//! Temporal properties are decomposed into [predicates](Predicate) over one state or one step. A program that was
//! created by [`Program::watching`] also records where its evaluation may differ from TLC's.

mod accesses;
mod branches;
mod choices;
mod context;
mod contracts;
mod coverage;
mod crashes;
mod direct;
mod effects;
mod environment;
mod explanation;
mod fault;
mod generated;
mod ghost;
mod idle;
mod initial;
mod inputs;
mod isolation;
mod limitation;
mod lower;
mod mirrors;
mod mismatch;
mod obligations;
mod observation;
mod opaque;
mod open_sets;
mod paths;
mod predicate;
mod private_macros;
mod process_encoding;
mod process_map;
mod program;
mod property_code;
mod pruning;
mod replies;
mod request_ids;
mod section;
mod section_code;
mod step_matching;
mod survey;
mod suspects;
mod system;
mod unchecked;
mod untaken;
mod warnings;

use std::collections::{BTreeSet, HashMap};

use mpcal_values::Value;

pub use self::branches::{Arm, Branch};
pub use self::coverage::Coverage;
#[doc(hidden)]
pub use self::crashes::{AccessKind, CrashEvidence, CrashState, Crashes, CutQueue, QueueFate};
pub use self::effects::{EffectCost, Effects};
pub use self::fault::Fault;
pub use self::generated::{BackingVariable, Ref};
#[doc(hidden)]
pub use self::idle::{Deadlock, IdleTest};
pub use self::isolation::{Isolated, IsolatedStep};
pub use self::obligations::{ConfiguredProperty, Obligation, Temporal};
pub use self::paths::{Decision, Path, PathAccess, PathFinder};
pub use self::predicate::{Evaluation, Part, Predicate, StateView};
#[doc(hidden)]
pub use self::process_map::ProcessMap;
pub use self::program::{Process, Program, State};
pub use self::section::{Successors, Transition};
#[doc(hidden)]
pub use self::survey::{Survey, SurveyedClaim};
pub use self::suspects::Suspects;
#[doc(hidden)]
pub use self::system::{ProcessSystem, StateLayout};
pub use self::untaken::UntakenBranch;
pub use self::warnings::difference_warning;
use crate::base::stack::with_stack;
use crate::compilation::Compilation;
use crate::front::configuration::Configuration;
use crate::ir::normal::Normal;
pub use crate::ir::resolved::Role;
use crate::ir::resolved::{Expr, Model};
#[doc(hidden)]
pub use crate::ir::storage::crash::CrashEffect;
use crate::ir::trees::Trees;
use crate::middle::infer::TypedModel;
pub use crate::syntax::ast::Fairness;

/// The result of exploring all reachable states of a model with [`explore`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExplorationSummary {
    /// The number of distinct reachable states.
    pub states: usize,
    /// The final states, in which all processes have terminated. Each entry lists the values of the global variables in
    /// declaration order.
    pub ends: BTreeSet<Vec<Value>>,
    /// The number of deadlocks: states that have no successor although some process has not terminated.
    pub stuck: usize,
}

/// Explores all reachable states of a model by depth-first search, without checking invariants or properties.
///
/// The values in `constants` add to those of the TLC configuration, and take precedence over them.
///
/// # Errors
/// Returns an error report if the model does not compile, if an assertion or an evaluation fails, or if there are more
/// than `limit` states.
///
/// # Examples
/// ```
/// use std::collections::HashMap;
///
/// use mpcal_compiler::{eval, Compilation, Options, Source};
/// use mpcal_values::Value;
///
/// let model = "--mpcal M { variables n = 0; process (p = 1) { add: n := n + 1; } }";
/// let compilation = Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());
/// let summary = eval::explore(&compilation, &HashMap::new(), 100)?;
/// assert_eq!(summary.states, 2);
/// assert!(summary.ends.contains(&vec![Value::Int(1)]));
/// # Ok::<(), String>(())
/// ```
pub fn explore(
    compilation: &Compilation,
    constants: &HashMap<String, Value>,
    limit: usize,
) -> Result<ExplorationSummary, String> {
    let Some(Trees { model, normal }) = compilation.specialized() else {
        return Err(compilation.report(false));
    };
    if compilation.crash_count().is_some_and(|count| count > 0) {
        return Err("error: `explore` cannot check the crashes that `@crashes` asks for\n\
             help: use `mpcal_check::Interpreted`, or call `Config::crashes(0)` to explore without crashes".to_owned());
    }

    let constants: HashMap<_, _> = configured_constants(compilation)
        .chain(constants.clone())
        .collect();
    with_stack(|| explore_states(model, normal, &constants, limit))
        .map_err(|fault| format!("error: {}", fault.message))
}

/// Measures how much of a model's execution is statically typed, along a reproducible random walk of `steps` steps.
///
/// # Errors
/// Returns an error report if the model does not compile, or if an assertion or an evaluation fails.
pub fn coverage(compilation: &Compilation, steps: usize) -> Result<Coverage, String> {
    let Some(TypedModel {
        model,
        normal,
        types,
    }) = compilation.typed()
    else {
        return Err(compilation.report(false));
    };
    let describe = |e: &Expr| {
        let file = compilation.sources().file(e.span);
        format!(
            "{}:{}: {}",
            file.path,
            file.line(e.span.start),
            file.slice(e.span)
        )
    };
    with_stack(|| {
        let mut program = Program::new(
            model.clone(),
            normal.clone(),
            &configured_constants(compilation).collect(),
        )?;
        program.is_counting = true;
        coverage::coverage(&program, types, steps, &describe)
    })
    .map_err(|fault| format!("error: {}", fault.message))
}

/// Returns the names and values of the constants that the TLC configuration assigns.
fn configured_constants(compilation: &Compilation) -> impl Iterator<Item = (String, Value)> + '_ {
    compilation
        .configuration()
        .into_iter()
        .flat_map(Configuration::values)
}

fn explore_states(
    model: &Model,
    normal: &Normal,
    constants: &HashMap<String, Value>,
    limit: usize,
) -> Result<ExplorationSummary, Fault> {
    let program = Program::new(model.clone(), normal.clone(), constants)?;
    let mut seen: BTreeSet<State> = BTreeSet::new();
    let mut stack = program.initial()?;
    let mut ends = BTreeSet::new();
    let mut stuck = 0;
    while let Some(state) = stack.pop() {
        if !seen.insert(state.clone()) {
            continue;
        }
        if seen.len() > limit {
            return Err(format!(
                "the model has more than {limit} states; use smaller constants or a higher limit"
            )
            .into());
        }
        if state.has_ended() {
            ends.insert(state.globals.clone());
        }
        let next = program.successors(&state)?;
        stuck += usize::from(next.is_empty() && !state.has_ended());
        stack.extend(next);
    }
    Ok(ExplorationSummary {
        states: seen.len(),
        ends,
        stuck,
    })
}
