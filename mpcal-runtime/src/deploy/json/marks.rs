//! The parts of the JSON form on which the reader and the writer must agree: `null`, and *marked* values.
//!
//! A marked value is an object with one key, as in `{"#set": [1, 2]}`. It names the kind of a value whose plain form would be
//! read as another value of the same type. The keys are those of the Informal Trace Format, where that has one.

use serde_json::Value as Json;

use crate::value::opaque::readable;
use crate::value::{Schema, Str, Value};

/// The model value that `null` stands for.
pub(super) const NIL: Value = Value::Model(Str::literal("Nil"));

/// The kind of a marked value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    /// A model value, given by its name.
    Model,
    /// A set, given by an array.
    Set,
    /// A function, given by an array of pairs.
    Map,
    /// An opaque value, given by its serde form.
    Opaque,
}

impl Mark {
    const ALL: [Self; 4] = [Self::Model, Self::Set, Self::Map, Self::Opaque];

    fn key(self) -> &'static str {
        match self {
            Self::Model => "#model",
            Self::Set => "#set",
            Self::Map => "#map",
            Self::Opaque => "#opaque",
        }
    }

    /// Returns the mark and the contents of `json`, if it is a marked value.
    pub(super) fn of(json: &Json) -> Option<(Self, &Json)> {
        let object = json.as_object().filter(|object| object.len() == 1)?;
        let mut marks = Self::ALL.into_iter();
        marks.find_map(|mark| Some((mark, object.get(mark.key())?)))
    }

    pub(super) fn around(self, contents: Json) -> Json {
        Json::from_iter([(self.key(), contents)])
    }
}

/// Returns the variants of `schema` and of the unions inside it, or `schema` itself if it is no union.
pub(super) fn variants(schema: &Schema) -> Vec<&Schema> {
    match schema {
        Schema::OneOf(alternatives) => alternatives.iter().flat_map(variants).collect(),
        other => vec![other],
    }
}

/// Returns `true` if any string is the plain form of a value of `variant` that is no model value.
pub(super) fn has_strings(variant: &Schema) -> bool {
    matches!(variant, Schema::Str | Schema::Value) || readable::is_opaque(variant)
}

/// Returns the model value that `null` stands for among `variants`. That is `Nil`, or else the only placeholder of a type
/// in which its name is a string.
pub(super) fn null_value(variants: &[&Schema]) -> Option<Value> {
    let mut placeholders = Vec::new();
    for variant in variants {
        match variant {
            Schema::Value | Schema::Model => return Some(NIL),
            Schema::Constant(value) if *value == NIL => return Some(NIL),
            Schema::Constant(value @ Value::Model(_)) if !readable::is_opaque(variant) => {
                placeholders.push(value);
            }
            _ => {}
        }
    }

    let [placeholder] = placeholders[..] else {
        return None;
    };
    let has_strings = variants.iter().any(|variant| has_strings(variant));
    has_strings.then(|| placeholder.clone())
}
