//! The intermediate representations (IRs) that the compiler's passes share.
//!
//! * `resolved`: the syntax tree after name resolution, in which every name is an id.
//! * `normal`: the normal form, in which each body is a list of critical sections.
//! * `regions`: the statement, branch and macro call from which each step of the normal form comes.
//! * `scenario`: the crashes, layout and link capacities that a translation adds.
//! * `storage`: the node on which each variable lives, and what a crash loses.
//! * `standard`: the table of standard mapping macros.
//! * `message_sets`: the parameters that are mapped via `MessageSet`, and their sends.
//! * `contract`: the facts that mapping macros declare about their resources.
//! * `environment`: the choices that mapping macros leave to the environment.
//! * `history`: the steps and parameters that exist only for history variables.
//! * `observed`: the local variables and labels that mapping macros read.
//! * `operator_reads`: the reads of global variables that operators make for archetypes.
//! * `overrides`: the entries of the configuration that passes after name resolution apply.
//! * `trees`: a resolved model bundled with its normal form.
//! * `types`: the static types that inference assigns.
//! * `layout`: the encodings of those types, for comparing two versions of a model.
//! * `production`: the part of a model that a node evaluates.
//! * `evaluation`: the expressions that a node skips, or does not build.
//! * `open_sets`: the sets of processes whose members join and leave.
//! * `opaque`: the sets whose elements are bound to Rust types.
//! * `translated` and `origins`: maps between the model's names and those of its PlusCal translation.
//! * `terms`: the translation of expressions and operators to those of `mpcal-eval`.
//! * `patterns`: basic patterns of expressions.
//! * `alpha_rename`: capture-avoiding copies of expressions.
//!
//! Names are interned and nodes refer to each other by index, so every tree can be sent to another thread.

pub(crate) mod alarms;
pub mod alpha_rename;
pub mod contract;
pub mod effects;
pub mod environment;
pub mod evaluation;
pub mod history;
pub mod layout;
pub(crate) mod message_sets;
pub mod normal;
pub mod observed;
pub mod opaque;
pub(crate) mod open_sets;
pub(crate) mod operator_reads;
pub mod origins;
pub(crate) mod overrides;
pub mod patterns;
pub mod production;
pub(crate) mod regions;
pub mod requests;
pub mod resolved;
pub mod scenario;
pub mod standard;
pub mod storage;
pub mod translated;
pub mod trees;
pub mod types;
