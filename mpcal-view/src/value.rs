//! The JSON encoding of TLA+ values in a run document, and their short form for captions.

use std::fmt::{self, Display, Write};

use mpcal_values::Value;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

/// The largest integer that a JavaScript number holds exactly.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// A TLA+ value that serializes in the encoding of the run document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Json(pub Value);

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Borrowed(&self.0).serialize(serializer)
    }
}

struct Borrowed<'v>(&'v Value);

impl Serialize for Borrowed<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Bool(b) => serializer.serialize_bool(*b),
            Value::Int(n) if n.unsigned_abs() <= MAX_SAFE_INTEGER => serializer.serialize_i64(*n),
            Value::Int(n) => tagged(serializer, "text", &n.to_string()),
            Value::Str(text) => serializer.serialize_str(text.as_str()),
            Value::Model(name) => tagged(serializer, "model", &name.as_str()),
            Value::Seq(items) => serializer.collect_seq(items.iter().map(Borrowed)),
            Value::Set(set) => tagged(
                serializer,
                "set",
                &set.iter().map(Borrowed).collect::<Vec<_>>(),
            ),
            Value::Function(function) => {
                let entries: Vec<_> = function
                    .iter()
                    .map(|(key, value)| (Json(key), Borrowed(value)))
                    .collect();
                tagged(serializer, "map", &entries)
            }
        }
    }
}

fn tagged<S: Serializer>(
    serializer: S,
    tag: &str,
    content: &impl Serialize,
) -> Result<S::Ok, S::Error> {
    let mut map = serializer.serialize_map(Some(1))?;
    map.serialize_entry(tag, content)?;
    map.end()
}

/// Formats `text`, and cuts it off with an ellipsis after `limit` characters. The rest is never formatted.
#[must_use]
pub fn abbreviate(text: &dyn Display, limit: usize) -> String {
    struct Bounded(String, usize);
    impl Write for Bounded {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            text.chars().try_for_each(|c| {
                self.1 = self.1.checked_sub(1).ok_or(fmt::Error)?;
                self.0.write_char(c)
            })
        }
    }
    let mut out = Bounded(String::new(), limit);
    if write!(out, "{text}").is_err() {
        out.0.push('…');
    }
    out.0
}

/// Returns the keys and values of a function or sequence. Any other value has none.
pub(crate) fn entries(value: &Value) -> Vec<(Value, &Value)> {
    match value {
        Value::Seq(items) => (1..).map(Value::Int).zip(items.iter()).collect(),
        Value::Function(function) => function.iter().collect(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) | Value::Set(_) => {
            Vec::new()
        }
    }
}

/// Returns `value[key]`, or `None` if there is no such entry.
pub(crate) fn entry<'v>(value: &'v Value, key: &Value) -> Option<&'v Value> {
    match (value, key) {
        (Value::Seq(items), Value::Int(index)) if (1..=items.len() as i64).contains(index) => {
            items.at(*index).ok()
        }
        (Value::Function(function), _) => function.get(key),
        _ => None,
    }
}

pub(crate) fn is_scalar(value: &Value) -> bool {
    matches!(
        value,
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_)
    )
}

pub(crate) fn is_record(value: &Value) -> bool {
    matches!(value, Value::Function(function) if function.keys().all(|key| matches!(key, Value::Str(_))))
}

/// Formats a name with the keys that select a part of it, such as `network[2].queue`.
pub(crate) fn place(name: &str, keys: &[Value]) -> String {
    let is_field = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let key = |key: &Value| match key {
        Value::Str(field) if is_field(field.as_str()) => format!(".{}", field.as_str()),
        key => format!("[{}]", abbreviate(key, 40)),
    };
    std::iter::once(name.to_owned())
        .chain(keys.iter().map(key))
        .collect()
}
