//! The execution of a compiled model, and the front end for plain TLA+.
//!
//! A [`Program`] is a model with values for its constants, which the interpreter runs. A [`SpecCompilation`] is a
//! specification or a model's translation in the form that `mpcal-eval` evaluates.
//!
//! Like the compiler, this crate does no IO. It is internal, and any release may change it.

#![warn(unreachable_pub)]

mod constants;
mod front;
mod interpreter;
mod java;
mod spec;
mod terms;

pub use self::constants::{configured_values, set_configured_value};
pub use self::front::bundle::configuration as configuration_part;
pub use self::interpreter::branches::{Arm, Branch};
pub use self::interpreter::channels::Channels;
pub use self::interpreter::coverage::Coverage;
pub use self::interpreter::exploration::{ExplorationSummary, coverage, explore};
pub use self::interpreter::fault::Fault;
pub use self::interpreter::generated::{BackingVariable, Ref};
pub use self::interpreter::idle::{Deadlock, IdleTest};
pub use self::interpreter::lints::contracts::check_contracts;
pub use self::interpreter::lints::replies::check_replies;
pub use self::interpreter::lints::survey::{Survey, SurveyedClaim};
pub use self::interpreter::lints::suspects::Suspects;
pub use self::interpreter::lints::untaken::UntakenBranch;
pub use self::interpreter::lints::verdict_warnings;
pub use self::interpreter::lints::warnings::difference_warning;
pub use self::interpreter::lowering::system::{ProcessSystem, StateLayout};
pub use self::interpreter::obligations::{ConfiguredProperty, Obligation, Temporal};
pub use self::interpreter::paths::{Decision, Path, PathAccess, PathFinder};
pub use self::interpreter::predicate::{Evaluation, Part, Predicate, StateView};
pub use self::interpreter::process_map::ProcessMap;
pub use self::interpreter::program::{Process, Program, State};
pub use self::interpreter::section::{Successors, Transition};
pub use self::interpreter::validation::crashes::{
    AccessKind, CrashEvidence, CrashState, Crashes, CutQueue, QueueFate,
};
pub use self::interpreter::validation::direct::InvariantMonitor;
pub use self::interpreter::validation::effects::{EffectCost, Effects};
pub use self::interpreter::validation::isolation::{Isolated, IsolatedStep};
pub use self::spec::{SpecCompilation, SpecOptions, proof};
pub use mpcal_compiler::ir::resolved::Role;
pub use mpcal_compiler::ir::storage::crash::CrashEffect;
pub use mpcal_compiler::syntax::ast::Fairness;
