//! The conversion of a dynamic value to JSON that reads back as that value, guided by the [`Schema`] of its type.

use serde_json::Value as Json;

use super::contents;
use super::marks::{Mark, has_strings, null_value, variants};
use super::reader::Reader;
use crate::value::opaque::readable;
use crate::value::{Function, Schema, Str, Value};

/// Converts `value`, which `schema` describes. Opaque values must be in their [`readable`] form.
pub(super) fn write(value: &Value, schema: &Schema) -> Json {
    match value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::Str(text) => text.as_str().into(),
        Value::Model(name) => model_value(value, name, schema),
        Value::Set(items) => {
            let variant = variant_of(value, schema);
            let array = items.iter().map(|item| write(item, part(variant, None)));
            let reads_arrays = |variant: &Schema| {
                use Schema::{Function, Seq, Tuple, Value};
                matches!(variant, Value | Seq(_) | Tuple(_) | Function(_))
            };
            match variants(schema).into_iter().any(reads_arrays) {
                true => Mark::Set.around(array.collect()),
                false => array.collect(),
            }
        }
        Value::Seq(items) => {
            let variant = variant_of(value, schema);
            let item = |(index, item)| write(item, part(variant, Some(&Value::Int(index))));
            (1..).zip(items.iter()).map(item).collect()
        }
        Value::Function(entries) => function(entries, variant_of(value, schema)),
    }
}

fn model_value(value: &Value, name: &Str, schema: &Schema) -> Json {
    let variants = variants(schema);
    let has_opaque = variants.iter().any(|variant| readable::is_opaque(variant));
    if let Some(json) = has_opaque.then(|| contents::of(value)).flatten() {
        let is_plain = variants.len() == 1
            || (Mark::of(&json).is_none() && Reader::reads_opaque(&json, schema));
        return if is_plain {
            json
        } else {
            Mark::Opaque.around(json)
        };
    }

    let is_string = |variant: &&Schema| {
        has_strings(variant)
            || matches!(variant, Schema::Constant(Value::Str(text)) if text == name)
    };
    if null_value(&variants).as_ref() == Some(value) {
        Json::Null
    } else if variants.iter().any(is_string) {
        Mark::Model.around(name.as_str().into())
    } else {
        name.as_str().into()
    }
}

/// Converts a function to an object, or to marked pairs if an object would be read as another value.
fn function(entries: &Function<Value, Value>, variant: &Schema) -> Json {
    let keys = match variant {
        Schema::Function(types) => &types.0,
        _ => &Schema::Value,
    };
    let key_variants = variants(keys);

    let mut pairs = Vec::with_capacity(entries.len());
    let mut texts = Vec::with_capacity(entries.len());
    for (key, value) in entries.iter() {
        let json = write(&key, keys);
        texts.push(key_text(&key, &json, &key_variants));
        pairs.push([json, write(value, part(variant, Some(&key)))]);
    }

    let looks_marked = |text: &String| entries.len() == 1 && text.starts_with('#');
    let texts: Option<Vec<String>> = texts.into_iter().collect();
    match texts.filter(|texts| !texts.iter().any(looks_marked)) {
        Some(texts) => {
            let values = pairs.into_iter().map(|[_, value]| value);
            texts.into_iter().zip(values).collect()
        }
        None => Mark::Map.around(pairs.into_iter().map(Json::from_iter).collect()),
    }
}

/// Returns the text for `key`, whose form is `json`, as the key of an object. Returns `None` if that would be read as
/// another value of the key's `variants`, because the reader prefers a string to the value that it spells.
fn key_text(key: &Value, json: &Json, variants: &[&Schema]) -> Option<String> {
    let is_opaque = contents::is_opaque(key) && Mark::of(json).is_none();
    let text = match json {
        Json::String(text) if !(is_opaque && contents::is_reserved_key(text)) => {
            return Some(text.clone());
        }
        other => other.to_string(),
    };

    let takes_text = |variant: &&Schema| match variant {
        _ if readable::is_opaque(variant) => !is_opaque,
        Schema::Constant(Value::Str(name) | Value::Model(name)) => name.as_str() == text,
        other => matches!(other, Schema::Str | Schema::Model | Schema::Value),
    };
    (!variants.iter().any(takes_text)).then_some(text)
}

/// Returns the variant of `schema` that describes the collection `value`.
fn variant_of<'s>(value: &Value, schema: &'s Schema) -> &'s Schema {
    let Schema::OneOf(alternatives) = schema else {
        return schema;
    };
    let variant = alternatives.iter().find(|it| describes(it, value));
    variant.map_or(&Schema::Value, |variant| variant_of(value, variant))
}

/// Returns the schema of a set's elements, or of the part at `key` of a sequence, a function or a record.
fn part<'s>(variant: &'s Schema, key: Option<&Value>) -> &'s Schema {
    let part = match (variant, key) {
        (Schema::Set(item) | Schema::Seq(item), _) => Some(&**item),
        (Schema::Function(types), _) => Some(&types.1),
        (Schema::Tuple(items), Some(Value::Int(index))) => {
            usize::try_from(index - 1).ok().and_then(|at| items.get(at))
        }
        (Schema::Record(fields, _), Some(Value::Str(key))) => {
            let field = fields.iter().find(|(name, _)| name == key.as_str());
            field.map(|(_, schema)| schema)
        }
        _ => None,
    };
    part.unwrap_or(&Schema::Value)
}

/// Returns `true` if `value` is a value of `schema`.
fn describes(schema: &Schema, value: &Value) -> bool {
    match (schema, value) {
        (Schema::OneOf(variants), _) => variants.iter().any(|variant| describes(variant, value)),
        (_, Value::Model(_)) if readable::is_opaque(schema) => true,
        (Schema::Constant(constant), _) => constant == value,
        (Schema::Value, _)
        | (Schema::Bool, Value::Bool(_))
        | (Schema::Int, Value::Int(_))
        | (Schema::Str, Value::Str(_))
        | (Schema::Model, Value::Model(_)) => true,
        (Schema::Set(item), Value::Set(items)) => items.iter().all(|it| describes(item, it)),
        (Schema::Seq(item), Value::Seq(items)) => items.iter().all(|it| describes(item, it)),
        (Schema::Tuple(parts), Value::Seq(items)) => {
            let mut pairs = parts.iter().zip(items.iter());
            parts.len() == items.len() && pairs.all(|(part, item)| describes(part, item))
        }
        (Schema::Function(types), Value::Seq(items)) => (1..)
            .zip(items.iter())
            .all(|(key, item)| describes(&types.0, &Value::Int(key)) && describes(&types.1, item)),
        (Schema::Function(types), Value::Function(entries)) => entries
            .iter()
            .all(|(key, item)| describes(&types.0, &key) && describes(&types.1, item)),
        (Schema::Record(fields, _), Value::Function(entries)) => {
            let has_field = |(name, field): &(String, Schema)| {
                let item = entries.get(&Value::Str(name.as_str().into()));
                item.is_some_and(|item| describes(field, item))
            };
            fields.len() == entries.len() && fields.iter().all(has_field)
        }
        _ => false,
    }
}
