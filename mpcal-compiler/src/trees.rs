//! The types that [`Compilation`](crate::Compilation) returns when asked for an intermediate representation.
//!
//! They are meant for reading. Later releases may add fields and variants, and a major one will make them private.

pub use crate::base::operators::{Fixity, Function, Op, Operator, Runtime};
pub use crate::base::symbol::Symbol;
pub use crate::front::configuration::Configuration;
pub use crate::ir::normal::{Block, Body, End, Jump, MappingBody, Normal, Section, Step};
pub use crate::ir::opaque::OpaqueType;
pub use crate::ir::resolved::*;
pub use crate::ir::translated::{ProcedureCopy, RefArgument, TranslatedNames};
pub use crate::ir::trees::{CheckableModel, Trees};
pub use crate::ir::types::{KindEnum, Record, Shape, Tag, TagEnum, Type};
pub use crate::middle::infer::{MappingUse, OperatorType, RefType, TypedModel, Types};
pub use crate::syntax::ast::{Fairness, Quantifier, SeamEnd};
#[doc(hidden)]
pub use crate::syntax::contract::Contract;
