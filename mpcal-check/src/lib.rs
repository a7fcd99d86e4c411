//! Explores every state of a model, by running the code that is generated from it or the model as it is written.
//!
//! ```ignore
//! #[test]
//! fn one_leader_at_most() {
//!     let checker = mpcal_check::checker::<raft::Variables>(raft::Constants::checked());
//!     let report = checker.invariant("one leader", |v| v.leaders.len() <= 1).threads(2).run();
//!     report.expect("it has initial states").expect_no_violation();
//! }
//! ```
//!
//! What it counts is what TLC counts. It takes each state as it was when its step began, so it finds what sections do
//! wrong; what drivers, resources and networks do wrong is for the tests of these.
//!
//! * [`System`]: what can be explored. A state is a row of numbers, one for each of its components: a variable, or all
//!   that a process has for itself. What a number stands for is known to the system alone.
//! * `Compiled`, of the feature `runtime`: the system that generated code is.
//! * `Interpreted`, of the feature `interpret`: the system that a model is as it is written, with what its configuration asks.
//!   Given the generated `Code`, it lets that code take the steps.
//! * [`check`]: explores a system and looks at its properties.
//! * `replay`, of the feature `runtime`: whether generated code can take the steps of a counterexample.
//! * `trace`, of the feature `interpret`: whether a behaviour of a model explains what was recorded of a running system.
//! * `simulation`, of the feature `runtime`: nodes as they are deployed, in a world where a seed decides everything.
//! * `kit`, of the feature `runtime`: whether a resource does what the mapping macro says that it stands for.
//! * [`linearizability`]: whether what clients of a running system saw has an order.
//! * [`liveness`]: what must happen at some time, on the [`Graph`] of all states.
//! * [`breadth_first`]: every state, level by level, so that a counterexample is as short as can be. [`depth_first`] and [`random_walks`] look where there are
//!   too many; with [`ByHand`] somebody chooses the steps.

mod breadth_first;
mod by_hand;
#[cfg(feature = "runtime")]
mod checker;
mod checkpoint;
#[cfg(feature = "interpret")]
mod code;
#[cfg(feature = "runtime")]
mod compiled;
mod depth_first;
mod dump;
mod effects;
mod expansion;
mod graph;
#[cfg(any(feature = "runtime", feature = "interpret"))]
mod interner;
#[cfg(feature = "interpret")]
mod interpreted;
mod key;
#[cfg(feature = "runtime")]
pub mod kit;
mod level;
mod limits;
pub mod linearizability;
pub mod liveness;
#[cfg(any(feature = "runtime", feature = "interpret"))]
mod memories;
mod pool;
#[cfg(feature = "runtime")]
mod replay;
mod report;
mod runs;
mod scratch;
mod search;
mod sieve;
#[cfg(feature = "runtime")]
pub mod simulation;
mod system;
mod table;
#[cfg(feature = "interpret")]
pub mod trace;
mod visited;
mod walks;

pub use crate::{
    breadth_first::{breadth_first, Counterexample, Explored},
    by_hand::{ByHand, End},
    depth_first::depth_first,
    expansion::{Expanded, Expansion},
    graph::{Edge, Graph},
    key::Key,
    limits::{Limits, Phase, Progress},
    report::{Report, State, Verdict},
    search::{check, Error, Keep, Search, Spill, Way},
    system::{Action, Component, Failure, Fairness, Held, Row, Standing, System, Worker},
    walks::{random_walks, Walks},
};
#[cfg(feature = "runtime")]
pub use crate::{
    checker::{checker, Checker},
    compiled::Compiled,
    replay::{replay, Replayed},
};
#[cfg(feature = "interpret")]
pub use crate::{code::Code, interpreted::Interpreted};
