//! The interpreter: executes the critical sections of a model, and evaluates its properties.
//!
//! It runs only the statements itself, and leaves expressions to `mpcal-eval`. The tests use it as an oracle for the back
//! ends, and the checker uses it to explain and display steps. Each result lists the variables that it depends on, so
//! that the checker can memoize it.

pub(super) mod branches;
pub(super) mod channels;
pub(super) mod context;
pub(super) mod coverage;
mod environment;
mod explanation;
pub(super) mod exploration;
pub(super) mod fault;
pub(super) mod generated;
pub(super) mod idle;
mod inboxes;
mod initial;
pub(super) mod inputs;
mod limitation;
pub(super) mod lints;
pub(super) mod lowering;
mod mirrors;
pub(super) mod obligations;
mod observation;
pub(super) mod paths;
pub(super) mod predicate;
mod process_encoding;
pub(super) mod process_map;
pub(super) mod program;
pub(super) mod property_code;
pub(super) mod section;
mod section_code;
pub(super) mod validation;
