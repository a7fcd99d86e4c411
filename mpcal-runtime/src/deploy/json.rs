//! The JSON form of a model's values, for requests and replies on the console and for constants in a cluster file.
//!
//! Names are spelled as in the model. A set, sequence or tuple is an array, a model value is a string, and a record or
//! function is an object. A value's [`Schema`] tells these apart when it is read. An opaque value has the
//! serde form of its Rust type.

use serde_json::{Map, Value as Json};

use super::error::{list, Error, Result};
use crate::value::opaque::readable;
use crate::value::{Data, Function, Schema, Value};

/// Converts `json` to a value of the type `T`.
pub(super) fn read<T: Data>(json: &Json) -> Result<T> {
    let value =
        to_value(json, &readable::with(T::schema).unwrap_or(Schema::Value)).map_err(Error::new)?;
    Ok(T::from_value(&value)?)
}

/// Converts `value` to JSON. A key that is not a string is written as its JSON text.
///
/// Opaque values must be in their [`readable`] form.
pub(super) fn write(value: &Value) -> Json {
    match value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::Str(text) => Json::from(&**text),
        Value::Model(name) => readable::unwrap(value).unwrap_or_else(|| Json::from(&**name)),
        Value::Set(items) => items.iter().map(write).collect(),
        Value::Seq(items) => items.iter().map(write).collect(),
        Value::Function(entries) => entries
            .iter()
            .map(|(key, value)| (key_text(&key), write(value)))
            .collect(),
    }
}

/// Returns the text of a string or model value, and the JSON text of any other value.
pub(super) fn key_text(key: &Value) -> String {
    match write(key) {
        Json::String(text) => text,
        other => other.to_string(),
    }
}

/// Converts `json` to a value that `schema` describes, or returns the reason why it is none.
fn to_value(json: &Json, schema: &Schema) -> Result<Value, String> {
    let items = |items: &[Json], schema| {
        items
            .iter()
            .map(|item| to_value(item, schema))
            .collect::<Result<Vec<_>, _>>()
    };
    Ok(match (schema, json) {
        (schema, json) if readable::is_opaque(schema) => {
            readable::wrap(json).map_err(|error| error.to_string())?
        }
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
                .map(|(item, part)| to_value(item, part))
                .collect::<Result<_, _>>()?,
        ),
        (Schema::Function(types), Json::Object(object)) => function(object, &types.0, &types.1)?,
        (Schema::Value, Json::Object(object)) => function(object, &Schema::Str, schema)?,
        (Schema::Record(fields, _), Json::Object(object)) if has_keys(object, fields) => {
            let field = |(name, schema): &(String, Schema)| {
                let value = to_value(&object[name], schema)
                    .map_err(|reason| format!("in `{name}`: {reason}"))?;
                Ok((Value::Str(name.as_str().into()), value))
            };
            Value::function(fields.iter().map(field).collect::<Result<_, String>>()?)
        }
        (Schema::OneOf(variants), json) => {
            // A named constant, such as `Nil`, takes precedence over the string that is spelled like it.
            let is_named = |variant: &&Schema| {
                matches!(variant, Schema::Constant(_)) && !readable::is_opaque(variant)
            };
            let (named, others): (Vec<_>, Vec<_>) = variants.iter().partition(is_named);
            let found = named
                .into_iter()
                .chain(others)
                .find_map(|variant| to_value(json, variant).ok());
            found.ok_or_else(|| format!("expected {}, found {json}", describe(schema)))?
        }
        _ => return Err(format!("expected {}, found {json}", describe(schema))),
    })
}

fn has_keys(object: &Map<String, Json>, fields: &[(String, Schema)]) -> bool {
    object.len() == fields.len() && fields.iter().all(|(name, _)| object.contains_key(name))
}

fn function(object: &Map<String, Json>, keys: &Schema, values: &Schema) -> Result<Value, String> {
    let entry = |(key, value): (&String, &Json)| {
        let parsed = |reason| to_value(&serde_json::from_str(key).map_err(|_| reason)?, keys);
        Ok((
            to_value(&key.as_str().into(), keys).or_else(parsed)?,
            to_value(value, values)?,
        ))
    };
    object
        .iter()
        .map(entry)
        .collect::<Result<Function<_, _>, String>>()
        .map(Value::function)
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
        Schema::Constant(value) => write(value).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::value::opaque::{Bytes, Opaque, OpaqueSet, Raw};
    use crate::value::{Atom, Seq, Set, Str};

    #[test]
    fn the_type_decides_what_an_array_or_a_string_is() {
        let json = json!([["b", "a"], ["b", "a"], {"2": true}]);
        let value: (Set<Atom>, Seq<Str>, Function<i64, bool>) = read(&json).unwrap();
        assert_eq!(value.0, Set::from([Atom::new("a"), Atom::new("b")]));
        assert_eq!(value.1.at(1), Ok(&Str::from("b")));
        assert_eq!(value.2.get(&2), Some(&true));
        assert_eq!(
            write(&value.to_value()),
            json!([["a", "b"], ["b", "a"], {"2": true}])
        );
    }

    #[test]
    fn an_opaque_value_has_the_form_of_its_rust_type() {
        enum Payloads {}
        impl OpaqueSet<Bytes> for Payloads {
            const NAME: &'static str = "Payloads";
            type Codec = Raw;
        }
        let payloads: Seq<Opaque<Bytes, Payloads>> = read(&json!(["hi"])).unwrap();
        assert_eq!(**payloads.at(1).unwrap(), "hi");
        assert_eq!(
            write(&readable::with(|| payloads.to_value())),
            json!(["hi"])
        );
    }

    #[test]
    fn a_mismatch_names_both_sides() {
        assert_eq!(
            read::<Set<i64>>(&json!([1, "2"])).unwrap_err().to_string(),
            r#"expected an integer, found "2""#
        );
    }
}
