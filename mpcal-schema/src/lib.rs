//! Schema matching: the rules by which two versions of a type correspond.
//!
//! The write-ahead log and the mailboxes apply the rules to one value at a time. `mpcal-build diff`
//! predicts the results by applying them to all values of a type at once. The runtime and the
//! compiler each have their own description of types, which implements [`Type`].
//!
//! | question | function |
//! | --- | --- |
//! | Which variant of the reader's type holds a value? | [`choose`] |
//! | Are two records versions of the same message? | [`are_paired`] |
//! | Can nodes with these two message types communicate? | [`check_compatible`] |
//!
//! This crate is internal to mpcal. Applications do not need it.
//!
//! It has no dependencies, because build scripts compile it. It therefore sees types and values only through traits.

#![warn(unnameable_types, unreachable_pub)]

mod choice;
mod conflict;
mod pairing;
mod shape;

pub use choice::{Choice, Fit, Input, choose, fit};
pub use conflict::{Conflict, check_compatible};
pub use pairing::{are_paired, have_disjoint_tags};
pub use shape::{Kind, Shape, Type};
