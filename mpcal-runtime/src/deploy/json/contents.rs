//! The JSON form of the contents of opaque values.
//!
//! Contents pass through MessagePack, whose maps have keys of any type and which has byte strings. As in serde_json,
//! such a key becomes a string, and bytes become an array of numbers.

use std::fmt;

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value as Json};

use crate::value::Value;
use crate::value::opaque::{self, readable};

/// Returns `true` if `value` is an opaque value.
pub(super) fn is_opaque(value: &Value) -> bool {
    opaque::set_of(value).is_some()
}

/// Returns the contents of an opaque value in [`readable`] form, or `None` for any other value.
pub(super) fn of(value: &Value) -> Option<Json> {
    readable::unwrap(value).map(|Contents(json)| json)
}

/// Returns an opaque value that has the first of `candidates` that suits its Rust type.
pub(super) fn wrap(candidates: &[&Json]) -> Result<Value, String> {
    let mut forms = Vec::new();
    for &json in candidates {
        forms.push(Form(json, Keys::Strings));
        if has_parsable_key(json) {
            forms.push(Form(json, Keys::Parsed));
        }
    }
    readable::wrap_any(&forms).map_err(|error| error.to_string())
}

/// Returns `true` if the key `text` does not stand for the opaque string `text`, which must therefore be quoted.
///
/// Such a key is the form of bytes that are not UTF-8, as in `[255]`, or is the quoted form of another such key.
pub(super) fn is_reserved_key(text: &str) -> bool {
    if text.starts_with('"') {
        return serde_json::from_str::<String>(text).is_ok_and(|inner| is_reserved_key(&inner));
    }
    text.starts_with('[')
        && serde_json::from_str(text).is_ok_and(|bytes| String::from_utf8(bytes).is_err())
}

/// Returns the value whose JSON text is `key`, unless that is a string.
fn parse_key(key: &str) -> Option<Json> {
    serde_json::from_str(key)
        .ok()
        .filter(|json: &Json| !json.is_string())
}

fn has_parsable_key(json: &Json) -> bool {
    match json {
        Json::Array(items) => items.iter().any(has_parsable_key),
        Json::Object(entries) => entries
            .iter()
            .any(|(key, value)| parse_key(key).is_some() || has_parsable_key(value)),
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => false,
    }
}

/// The meaning of keys such as `"3"`.
#[derive(Clone, Copy)]
enum Keys {
    Strings,
    Parsed,
}

/// JSON that is serialized with one meaning of its keys.
struct Form<'j>(&'j Json, Keys);

impl Serialize for Form<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let parsed = |json| Form(json, Keys::Parsed);
        match *self {
            Self(Json::Array(items), Keys::Parsed) => {
                serializer.collect_seq(items.iter().map(parsed))
            }
            Self(Json::Object(entries), Keys::Parsed) => {
                serializer.collect_map(entries.iter().map(|(text, value)| {
                    let key = parse_key(text).unwrap_or_else(|| text.as_str().into());
                    (key, parsed(value))
                }))
            }
            Self(json, Keys::Strings | Keys::Parsed) => json.serialize(serializer),
        }
    }
}

/// JSON that can be deserialized from any MessagePack.
#[derive(Serialize)]
struct Contents(Json);

impl<'de> Deserialize<'de> for Contents {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ContentsVisitor).map(Self)
    }
}

struct ContentsVisitor;

impl<'de> Visitor<'de> for ContentsVisitor {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(text.into())
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Json, E> {
        Ok(bytes.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Json, A::Error> {
        let mut array = Vec::new();
        while let Some(Contents(item)) = items.next_element()? {
            array.push(item);
        }
        Ok(Json::Array(array))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Json, A::Error> {
        let mut object = Map::new();
        while let Some((Contents(key), Contents(value))) = entries.next_entry()? {
            let text = match key {
                Json::String(text) => text,
                other => other.to_string(),
            };
            object.insert(text, value);
        }
        Ok(Json::Object(object))
    }
}
