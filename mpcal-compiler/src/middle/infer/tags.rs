//! Types of *tags*: the strings and model values that a model mentions by name.
//!
//! Inference tracks the set of tags that each location can hold. Afterwards, sets of tags that the model compares by
//! name become Rust enums, and a tag in a record's discriminant field selects the record's variant.

use std::collections::BTreeSet;

use super::solve::TypeId;
pub(super) use crate::ir::types::Tag;

/// The inferred type of a variable or expression that holds strings or model values. It lists the ones that can occur.
/// An optional type such as "`Nil` or an integer" also has a payload type, here the integer.
#[derive(Clone, Debug, Default)]
pub(super) struct TagRow {
    /// The specific strings and model values that this type allows, such as `"idle"` or `Nil`.
    pub(super) names: BTreeSet<Tag>,
    /// `true` if this type allows any string, not only those listed in `names`.
    pub(super) any_string: bool,
    /// `true` if this type allows any model value, not only those listed in `names`.
    pub(super) any_model: bool,
    /// `true` if the model compares a value of this type with a specific string or model value, as in `state = "idle"`.
    /// A string type is compiled to a Rust enum only if the model has such a comparison.
    pub(super) compared: bool,
    /// The type of the values that are neither strings nor model values, if this is an optional type. For "`Nil` or an
    /// integer", it is the integer type.
    pub(super) payload: Option<TypeId>,
}

impl TagRow {
    /// Returns `true` if this type allows at least one string.
    pub(super) fn has_strings(&self) -> bool {
        self.any_string || self.names.iter().any(|t| matches!(t, Tag::Str(_)))
    }

    /// Returns `true` if this type allows no string and no model value. It may still allow other values through
    /// `payload`.
    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty() && !self.any_string && !self.any_model
    }
}
