//! Integration tests of the compiler and its command line: diagnostics, the formatter, and the PlusCal, TLA+ and Rust
//! back ends.

mod algorithms;
mod build_script;
mod command;
mod comments;
mod community;
pub mod compile;
mod configurations;
mod corpus_types;
mod diagnostics;
mod effects;
mod expressions;
mod format;
mod names;
mod node_crashes;
mod oracle;
mod pgo;
mod plain;
mod public;
mod random;
mod rewrites;
mod run;
mod rust_names;
mod syntax;
mod tlc;
mod typed;
mod usage;
