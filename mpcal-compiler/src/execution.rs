//! The parts of the compiler that run a model, given as a [`Program`] with values for its constants.
//!
//! The other crates import these items through the deprecated module `eval`.

mod interpreter;
mod lints;
mod lowering;
mod validation;

pub use self::interpreter::branches::{Arm, Branch};
pub use self::interpreter::coverage::Coverage;
#[allow(deprecated, reason = "`mpcal-build` wraps these functions")]
pub use self::interpreter::exploration::{ExplorationSummary, coverage, explore};
pub use self::interpreter::fault::Fault;
pub use self::interpreter::generated::{BackingVariable, Ref};
#[doc(hidden)]
pub use self::interpreter::idle::{Deadlock, IdleTest};
pub use self::interpreter::obligations::{ConfiguredProperty, Obligation, Temporal};
pub use self::interpreter::paths::{Decision, Path, PathAccess, PathFinder};
pub use self::interpreter::predicate::{Evaluation, Part, Predicate, StateView};
#[doc(hidden)]
pub use self::interpreter::process_map::ProcessMap;
pub use self::interpreter::program::{Process, Program, State};
pub use self::interpreter::section::{Successors, Transition};
#[doc(hidden)]
pub use self::lints::survey::{Survey, SurveyedClaim};
pub use self::lints::suspects::Suspects;
pub use self::lints::untaken::UntakenBranch;
pub use self::lints::warnings::difference_warning;
#[doc(hidden)]
pub use self::lowering::system::{ProcessSystem, StateLayout};
#[doc(hidden)]
pub use self::validation::crashes::{
    AccessKind, CrashEvidence, CrashState, Crashes, CutQueue, QueueFate,
};
pub use self::validation::effects::{EffectCost, Effects};
pub use self::validation::isolation::{Isolated, IsolatedStep};
pub use crate::ir::resolved::Role;
#[doc(hidden)]
pub use crate::ir::storage::crash::CrashEffect;
pub use crate::syntax::ast::Fairness;
