//! The value types. They are mutually recursive: a dynamic value contains collections, whose elements convert to
//! dynamic values.

pub(crate) mod abridge;
pub(crate) mod atom;
pub mod changes;
pub(crate) mod convert;
pub mod delta;
pub(crate) mod dynamic;
mod field_index;
pub(crate) mod function;
pub(crate) mod nesting;
pub mod opaque;
pub(crate) mod option;
pub(crate) mod print;
pub(crate) mod schema;
pub(crate) mod sequence;
pub(crate) mod set;
pub(crate) mod text;
