//! The foundations that every layer of the compiler uses: source text, diagnostics, interned names and the operator
//! table.

pub mod diagnostic;
pub mod explain;
pub(crate) mod fresh_name;
pub(crate) mod operators;
pub(crate) mod render;
pub(crate) mod source;
pub(crate) mod stable_hash;
pub(crate) mod stack;
pub(crate) mod symbol;
