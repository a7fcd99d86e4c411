//! The conversion of JSON to a dynamic value, guided by the [`Schema`] of its type.

use serde_json::{Map, Value as Json};

use super::marks::{Mark, NIL, null_value, variants};
use super::{contents, write};
use crate::deploy::error::{Error, Result, list};
use crate::value::opaque::readable;
use crate::value::{Eval, Function, Schema, Value};

/// One way to read JSON. A schema does not describe an opaque type's contents, so any JSON may be an opaque value.
#[derive(Clone, Copy)]
pub(super) struct Reader {
    /// `true` to read a string as a model value even if the type has an opaque variant, whose Rust type may refuse it.
    is_opaque_last: bool,
}

impl Reader {
    /// Passes the values that `json` may stand for to `convert`, until that accepts one.
    pub(super) fn read(
        json: &Json,
        schema: Option<Schema>,
        convert: &mut dyn FnMut(&Value) -> Eval<()>,
    ) -> Result<()> {
        let schema = schema.unwrap_or(Schema::Value);
        let mut attempt = |is_opaque_last| -> Result<()> {
            let reader = Self { is_opaque_last };
            let value = reader.value(json, &schema).map_err(Error::new)?;
            Ok(convert(&value)?)
        };
        attempt(false).or_else(|error| attempt(true).map_err(|_| error))
    }

    /// Returns `true` if `json` is read as the opaque variant of `schema`, provided that its Rust type accepts it.
    pub(super) fn reads_opaque(json: &Json, schema: &Schema) -> bool {
        let reader = Self {
            is_opaque_last: false,
        };
        let value = reader.value(json, schema);
        value.is_ok_and(|value| contents::is_opaque(&value))
    }

    /// Converts `json` to a value that `schema` describes, or returns the reason why it is none.
    fn value(self, json: &Json, schema: &Schema) -> Result<Value, String> {
        if readable::is_opaque(schema) {
            return contents::wrap(&[json]);
        }
        if let Schema::OneOf(_) = schema {
            return self.variant(json, schema);
        }
        if let Some((mark, contents)) = Mark::of(json) {
            let value = self.marked(mark, contents, schema);
            return value.unwrap_or_else(|| Err(mismatch(schema, json)));
        }

        let items = |items: &[Json], schema| {
            items
                .iter()
                .map(|item| self.value(item, schema))
                .collect::<Result<Vec<_>, _>>()
        };
        Ok(match (schema, json) {
            (Schema::Model | Schema::Value, Json::Null) => NIL,
            (Schema::Constant(value), Json::Null) if *value == NIL => NIL,
            (Schema::Bool | Schema::Value, Json::Bool(truth)) => Value::Bool(*truth),
            (Schema::Int | Schema::Value, Json::Number(number)) => Value::Int(
                number
                    .as_i64()
                    .ok_or_else(|| format!("expected a 64-bit integer, found {number}"))?,
            ),
            (Schema::Str | Schema::Value, Json::String(text)) => Value::Str(text.as_str().into()),
            (Schema::Model, Json::String(name)) => Value::Model(name.as_str().into()),
            (Schema::Constant(value), json) if write(value) == *json => value.clone(),
            (Schema::Set(item), Json::Array(array)) => {
                Value::Set(items(array, item)?.into_iter().collect())
            }
            (Schema::Seq(item), Json::Array(array)) => {
                Value::Seq(items(array, item)?.into_iter().collect())
            }
            (Schema::Value, Json::Array(array)) => {
                Value::Seq(items(array, schema)?.into_iter().collect())
            }
            (Schema::Function(types), Json::Array(array)) => {
                Value::Seq(items(array, &types.1)?.into_iter().collect())
            }
            (Schema::Tuple(parts), Json::Array(array)) if parts.len() == array.len() => Value::Seq(
                array
                    .iter()
                    .zip(parts)
                    .map(|(item, part)| self.value(item, part))
                    .collect::<Result<_, _>>()?,
            ),
            (Schema::Function(types), Json::Object(object)) => {
                self.function(object, &types.0, &types.1)?
            }
            (Schema::Value, Json::Object(object)) => self.function(object, &Schema::Str, schema)?,
            (Schema::Record(fields, _), Json::Object(object)) if has_keys(object, fields) => {
                let field = |(name, schema): &(String, Schema)| {
                    let value = self
                        .value(&object[name], schema)
                        .map_err(|reason| format!("in `{name}`: {reason}"))?;
                    Ok((Value::Str(name.as_str().into()), value))
                };
                Value::function(fields.iter().map(field).collect::<Result<_, String>>()?)
            }
            _ => return Err(mismatch(schema, json)),
        })
    }

    /// Converts `json` to a value of the first suitable variant of the union `schema`.
    fn variant(self, json: &Json, schema: &Schema) -> Result<Value, String> {
        let mut variants = variants(schema);
        if let Some(placeholder) = json.is_null().then(|| null_value(&variants)).flatten() {
            return Ok(placeholder);
        }
        if let Some((Mark::Opaque, contents)) = Mark::of(json)
            && variants.iter().any(|variant| readable::is_opaque(variant))
        {
            return contents::wrap(&[contents]);
        }

        // The writer marks a value wherever an earlier variant would take its plain form.
        variants.sort_by_key(|variant| match variant {
            _ if readable::is_opaque(variant) => 3 + 2 * u8::from(self.is_opaque_last),
            Schema::Model | Schema::Constant(Value::Model(_)) if json.is_string() => 4,
            Schema::Set(_) => 2,
            Schema::Constant(_) => 0,
            _ => 1,
        });
        let found = variants
            .into_iter()
            .find_map(|variant| self.value(json, variant).ok());
        found.ok_or_else(|| mismatch(schema, json))
    }

    /// Converts the contents of a marked value. Returns `None` if `schema` has no value of that kind.
    fn marked(self, mark: Mark, contents: &Json, schema: &Schema) -> Option<Result<Value, String>> {
        let set = |array: &[Json], item: &Schema| {
            let items = array.iter().map(|json| self.value(json, item));
            items.collect::<Result<_, _>>().map(Value::Set)
        };
        let function = |pairs: &[Json], keys: &Schema, values: &Schema| {
            let entry = |pair: &Json| match pair.as_array().map(Vec::as_slice) {
                Some([key, value]) => Ok((self.value(key, keys)?, self.value(value, values)?)),
                _ => Err(format!("expected a key and a value, found {pair}")),
            };
            let entries = pairs.iter().map(entry);
            entries.collect::<Result<_, String>>().map(Value::function)
        };

        Some(match (mark, contents, schema) {
            (Mark::Model, Json::String(name), Schema::Model | Schema::Value) => {
                Ok(Value::Model(name.as_str().into()))
            }
            (Mark::Model, Json::String(name), Schema::Constant(value @ Value::Model(own)))
                if own.as_str() == name =>
            {
                Ok(value.clone())
            }
            (Mark::Set, Json::Array(array), Schema::Set(item)) => set(array, item),
            (Mark::Set, Json::Array(array), Schema::Value) => set(array, schema),
            (Mark::Map, Json::Array(pairs), Schema::Function(types)) => {
                function(pairs, &types.0, &types.1)
            }
            (Mark::Map, Json::Array(pairs), Schema::Value) => function(pairs, schema, schema),
            _ => return None,
        })
    }

    fn function(
        self,
        object: &Map<String, Json>,
        keys: &Schema,
        values: &Schema,
    ) -> Result<Value, String> {
        let entry =
            |(key, value): (&String, &Json)| Ok((self.key(key, keys)?, self.value(value, values)?));
        object
            .iter()
            .map(entry)
            .collect::<Result<Function<_, _>, String>>()
            .map(Value::function)
    }

    /// Converts the key of an object, which is a string itself or the JSON text of another value.
    fn key(self, text: &str, schema: &Schema) -> Result<Value, String> {
        let string = Json::from(text);
        let as_string = self.value(&string, schema);
        let Ok(parsed) = serde_json::from_str::<Json>(text) else {
            return as_string;
        };

        let as_parsed = self.value(&parsed, schema);
        match (as_string, as_parsed) {
            (Ok(first), Ok(second)) if contents::is_opaque(&first) => {
                if !contents::is_opaque(&second) {
                    Ok(if self.is_opaque_last { second } else { first })
                } else if contents::is_reserved_key(text) {
                    contents::wrap(&[&parsed, &string])
                } else {
                    contents::wrap(&[&string, &parsed])
                }
            }
            (as_string, as_parsed) => as_string.or(as_parsed),
        }
    }
}

fn mismatch(schema: &Schema, json: &Json) -> String {
    format!("expected {}, found {json}", describe(schema))
}

fn has_keys(object: &Map<String, Json>, fields: &[(String, Schema)]) -> bool {
    object.len() == fields.len() && fields.iter().all(|(name, _)| object.contains_key(name))
}

/// Describes the JSON values that `schema` accepts.
fn describe(schema: &Schema) -> String {
    match schema {
        Schema::Value => "a value".to_owned(),
        Schema::Bool => "true or false".to_owned(),
        Schema::Int => "an integer".to_owned(),
        Schema::Str | Schema::Model => "a string".to_owned(),
        Schema::Seq(_) | Schema::Set(_) => "an array".to_owned(),
        Schema::Tuple(parts) => format!("an array of {} items", parts.len()),
        Schema::Function(_) => "an object".to_owned(),
        Schema::Record(fields, _) => {
            let field = |(name, schema): &(String, Schema)| format!("{name}: {}", describe(schema));
            format!("an object with {}", list(fields.iter().map(field)))
        }
        Schema::OneOf(variants) => variants
            .iter()
            .map(describe)
            .collect::<Vec<_>>()
            .join(" or "),
        Schema::Constant(_) if readable::is_opaque(schema) => "a value of its Rust type".to_owned(),
        Schema::Constant(value) if *value == NIL => "null".to_owned(),
        Schema::Constant(value) => write(value).to_string(),
    }
}
