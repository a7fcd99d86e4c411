//! The middle end: the passes between name resolution and the back ends.
//!
//! `normalize` splits bodies into critical sections, which all back ends read. For Rust output, these passes follow:
//!
//! 1. `assertions` turns process-local invariants into `assert` steps, and `erase` removes the history variables.
//! 2. `specialize` makes all operators first-order. The interpreter also runs this form.
//! 3. `annotations` collects the `@type` and `@rust` comments.
//! 4. `monomorphize` copies operators that are used at several types.
//! 5. `infer` assigns a type to every expression.
//! 6. `fingerprint` computes `MODEL_HASH`.
//! 7. `plan` rewrites expressions so that they build and scan less, and `cost` states what remains.
//!
//! `environment` adds the environment's steps for the checker and the translations.
//! `unassigned` adds the checker's assertions that a variable has a value where a node needs one.
//! `operator_reads` turns the reads of global variables by operators into steps, for `normalize` and `specialize`.
//! `strictness` finds the lazy names that are always evaluated, for `plan` and the Rust back end.
//! `instants` checks that no step and no property depends on the value that `Now` yields.
//! `blockers` finds the elements of a `with` that the runtime may skip.
//! `recorded` is a separate pass over the normal form that prepares a model for trace validation with TLC.

pub mod annotations;
pub(crate) mod assertions;
pub(crate) mod blockers;
pub(crate) mod cost;
pub(crate) mod environment;
pub(crate) mod erase;
pub(crate) mod fingerprint;
pub mod infer;
pub(crate) mod instants;
pub(crate) mod monomorphize;
pub(crate) mod normalize;
pub(crate) mod operator_reads;
pub(crate) mod plan;
pub mod readers;
pub mod recorded;
pub mod specialize;
pub(crate) mod strictness;
pub(crate) mod unassigned;
