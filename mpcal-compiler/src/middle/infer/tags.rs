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
    /// The union-find parent pointer. If this type was merged into another `TagRow`, this is the other row's index in
    /// `Solver::tags`.
    pub(super) link: Option<usize>,
}

impl TagRow {
    /// Returns `true` if this type allows at least one string.
    pub(super) fn has_strings(&self) -> bool {
        self.any_string || self.names.iter().any(|t| matches!(t, Tag::Str(_)))
    }

    /// Returns `true` if this set of values includes no strings.
    ///
    /// Only model values can be the `None`-like cases of an optional type. TLC can compare a model value with a value
    /// of any kind, but it cannot do so for a string.
    pub(super) fn only_models(&self) -> bool {
        !self.has_strings()
    }

    /// Splits this type in two, and returns `(model values, strings)`. If this is an optional type, the type of its
    /// other values (`payload`) is in neither result.
    pub(super) fn split(&self) -> (Self, Self) {
        let of = |strings: bool| Self {
            names: self
                .names
                .iter()
                .filter(|t| matches!(t, Tag::Str(_)) == strings)
                .cloned()
                .collect(),
            any_string: strings && self.any_string,
            any_model: !strings && self.any_model,
            compared: self.compared,
            ..Self::default()
        };
        (of(false), of(true))
    }

    /// Returns `true` if this type allows no string and no model value. It may still allow other values through
    /// `payload`.
    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty() && !self.any_string && !self.any_model
    }

    /// Returns `true` if this type and `other` can be merged into one type. An optional type, such as "`Nil` or an
    /// integer", cannot be merged with a type that allows strings.
    pub(super) fn can_merge(&self, other: &Self) -> bool {
        !(self.has_strings() && other.payload.is_some()
            || other.has_strings() && self.payload.is_some())
    }

    /// Returns `true` if this type and `other` allow exactly the same strings and model values.
    pub(super) fn same_names(&self, other: &Self) -> bool {
        self.names == other.names
            && self.any_string == other.any_string
            && self.any_model == other.any_model
    }

    /// Extends this type with the strings and model values that `other` allows. The field `other.payload` is not
    /// merged.
    pub(super) fn absorb(&mut self, other: Self) {
        self.names.extend(other.names);
        self.any_string |= other.any_string;
        self.any_model |= other.any_model;
        self.compared |= other.compared;
    }
}
