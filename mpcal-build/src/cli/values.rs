//! Conversion of TLA+ values to and from the JSON encoding of the [Informal Trace
//! Format](https://apalache-mc.org/docs/adr/015adr-trace.html) (ITF).

use mpcal_values::{Str, Value};
use serde_json::{Map, Value as Json, json};

/// Encodes a TLA+ value as ITF JSON.
///
/// ITF has no model values, so they become strings. If `tag_model_values` is `true`, they are written as
/// `{ "#model": "Nil" }` instead, which keeps them distinct from strings.
pub(super) fn to_json(value: &Value, tag_model_values: bool) -> Json {
    let inner = |value: &Value| to_json(value, tag_model_values);
    match value {
        Value::Bool(b) => json!(b),
        Value::Int(n) => json!({ "#bigint": n.to_string() }),
        Value::Model(name) if tag_model_values => json!({ "#model": name.as_str() }),
        Value::Str(text) | Value::Model(text) => json!(text.as_str()),
        Value::Set(set) => json!({ "#set": set.iter().map(inner).collect::<Vec<_>>() }),
        Value::Seq(items) => items.iter().map(inner).collect(),
        Value::Function(function) => {
            let field = |(key, value): (Value, &Value)| match key {
                // Keys that start with `#` are reserved for the format's own tags, such as `#set`.
                Value::Str(name) if !name.as_str().starts_with('#') => {
                    Some((name.as_str().to_owned(), inner(value)))
                }
                _ => None,
            };
            match function.iter().map(field).collect::<Option<Map<_, _>>>() {
                Some(record) => Json::Object(record),
                None => {
                    let pair = |(key, value): (Value, &Value)| json!([inner(&key), inner(value)]);
                    json!({ "#map": function.iter().map(pair).collect::<Vec<_>>() })
                }
            }
        }
    }
}

/// Decodes a TLA+ value from the encoding of [`to_json`]. Plain JSON integers are accepted, too.
///
/// # Errors
/// Fails on `null`, on a number that is not a 64-bit integer, and on an unknown or malformed `#` tag.
pub(super) fn from_json(json: &Json) -> Result<Value, String> {
    let all = |items: &[Json]| items.iter().map(from_json).collect::<Result<Vec<_>, _>>();
    let invalid = || format!("`{json}` is not a valid TLA+ value in the Informal Trace Format");
    match json {
        Json::Null => Err(invalid()),
        Json::Bool(b) => Ok(Value::Bool(*b)),
        Json::Number(n) => n.as_i64().map(Value::Int).ok_or_else(invalid),
        Json::String(text) => Ok(Value::Str(Str::from(text.as_str()))),
        Json::Array(items) => Ok(Value::Seq(all(items)?.into_iter().collect())),
        Json::Object(fields) => {
            let tagged = if fields.len() == 1 {
                fields.iter().next()
            } else {
                None
            };
            match tagged.map(|(tag, of)| (tag.as_str(), of)) {
                Some(("#bigint", Json::String(n))) => {
                    n.parse().map(Value::Int).map_err(|_| invalid())
                }
                Some(("#model", Json::String(name))) => Ok(Value::Model(Str::from(name.as_str()))),
                Some(("#tup", Json::Array(items))) => {
                    Ok(Value::Seq(all(items)?.into_iter().collect()))
                }
                Some(("#set", Json::Array(items))) => {
                    Ok(Value::Set(all(items)?.into_iter().collect()))
                }
                Some(("#map", Json::Array(pairs))) => {
                    let pair = |pair: &Json| match pair.as_array().map(|pair| &pair[..]) {
                        Some([key, value]) => Ok((from_json(key)?, from_json(value)?)),
                        _ => Err(invalid()),
                    };
                    Ok(Value::function(
                        pairs.iter().map(pair).collect::<Result<_, _>>()?,
                    ))
                }
                Some((tag, _)) if tag.starts_with('#') => Err(invalid()),
                _ => {
                    let field = |(name, value): (&String, &Json)| {
                        Ok((Value::Str(Str::from(name.as_str())), from_json(value)?))
                    };
                    Ok(Value::function(fields.iter().map(field).collect::<Result<
                        _,
                        String,
                    >>(
                    )?))
                }
            }
        }
    }
}
