//! The model values that mean "no value", such as `Nil` and `NoVal`.
//!
//! Each is a variant beside the other values of a type, even if those are model values too.

use std::collections::BTreeSet;

use crate::base::symbol::Symbol;
use crate::ir::resolved::{ConstantId, Literal, Model, OperatorId};
use crate::ir::types::Tag;

/// The customary names, in lower case.
const NAMES: [&str; 8] = [
    "bottom",
    "nil",
    "nobody",
    "none",
    "nothing",
    "null",
    "undef",
    "undefined",
];

/// Returns the model's placeholders. An element of a configured set is an ordinary value, whatever its name.
pub(super) fn find(model: &Model) -> BTreeSet<Symbol> {
    let constants = (0..)
        .zip(&model.constants)
        .filter_map(|(id, _)| model.constant_tag(ConstantId(id)));
    let definitions = (0..)
        .zip(&model.operators)
        .filter_map(|(id, _)| model.tag_of(OperatorId(id)));
    let is_element = |name: Symbol| {
        let mut values = model
            .constants
            .iter()
            .filter_map(|constant| constant.given.as_ref());
        values.any(|value| has_element(value, name))
    };

    constants
        .chain(definitions)
        .chain([Tag::nil()])
        .filter(|tag| matches!(tag, Tag::Model(_)))
        .map(|tag| *tag.text())
        .filter(|name| is_placeholder_name(name) && !is_element(*name))
        .collect()
}

/// Returns `true` if `name` is customary for a value that means "no value".
pub(crate) fn is_placeholder_name(name: &str) -> bool {
    let is_negation = name
        .strip_prefix("No")
        .is_some_and(|noun| noun.starts_with(char::is_uppercase));
    is_negation || NAMES.contains(&name.to_lowercase().as_str())
}

fn has_element(value: &Literal, name: Symbol) -> bool {
    let holds_name = |item: &Literal| *item == Literal::Model(name) || has_element(item, name);
    matches!(value, Literal::Set(items) if items.iter().any(holds_name))
}
