//! The projection of a message onto the fields that its receiver has.

use mpcal_schema::{Type, are_paired};

use crate::value::{Function, Schema, Value};
use crate::wal::resolve::{entries, field, fits_exactly};

/// Removes the record fields that `reader` lacks from `value`, whose type is `writer`. Fails if that would lose data:
/// if such a field differs from its default, or if two arguments of a function become equal.
///
/// A part that has no counterpart in `reader` stays as it is, for the resolver to reject.
pub(super) fn project(writer: &Schema, reader: &Schema, value: &Value) -> Result<Value, String> {
    if !matches!(value, Value::Set(_) | Value::Seq(_) | Value::Function(_)) || writer == reader {
        return Ok(value.clone());
    }
    let Some((from, to)) = counterparts(writer, reader, value) else {
        return Ok(value.clone());
    };
    if let (Schema::Set(from), Schema::Set(to), Value::Set(set)) = (from, to, value) {
        return set
            .iter()
            .map(|element| project(from, to, element))
            .collect::<Result<_, _>>()
            .map(Value::Set);
    }

    let mut function = Function::new();
    let mut count = 0;
    for (key, entry) in entries(value) {
        let entry = match (entry_type(from, &key), entry_type(to, &key)) {
            (Some(from), Some(to)) => project(from, to, entry)?,
            (Some(_), None) if matches!((from, to), (Schema::Record(..), Schema::Record(..))) => {
                check_default(from, &key, entry)?;
                continue;
            }
            _ => entry.clone(),
        };
        let key = match (from, to) {
            (Schema::Function(from), Schema::Function(to)) => project(&from.0, &to.0, &key)?,
            _ => key,
        };
        function.insert(key, entry);
        count += 1;
    }
    if function.len() != count {
        return Err("two arguments of a function become equal without their new fields".to_owned());
    }
    Ok(Value::function(function))
}

/// Fails unless `value` is the default that `record` has for the field `key`.
fn check_default(record: &Schema, key: &Value, value: &Value) -> Result<(), String> {
    match key {
        Value::Str(name) if record.default_of(name.as_str()) != Some(value) => Err(format!(
            "the field `{}` differs from its default, and the receiver's type lacks it",
            name.as_str()
        )),
        _ => Ok(()),
    }
}

/// Returns the alternative of `writer` that holds `value`, and the corresponding alternative of `reader`. Returns
/// `None` if there is none, or if either is dynamic and so names no fields.
fn counterparts<'s>(
    writer: &'s Schema,
    reader: &'s Schema,
    value: &Value,
) -> Option<(&'s Schema, &'s Schema)> {
    let writers = writer.alternatives();
    let readers = reader.alternatives();
    let is_structured = |schema: &Schema| !matches!(schema, Schema::Value | Schema::Constant(_));
    let from = *writers
        .iter()
        .find(|from| is_structured(from) && fits_exactly(from, value))?;

    let corresponds = |to: &Schema| match (from, to) {
        (Schema::Record(..), Schema::Record(fields, _)) => {
            let mut tags = fields.iter().filter(|(_, schema)| schema.is_tag());
            tags.all(|(name, tag)| field(value, name).is_none_or(|value| fits_exactly(tag, value)))
                && are_paired(from, to, &writers, &readers)
        }
        _ => is_structured(to) && to.holds(value.into()),
    };
    Some((from, *readers.iter().find(|to| corresponds(to))?))
}

/// Returns the type that a sequence, tuple, function or record has at `key`.
fn entry_type<'s>(schema: &'s Schema, key: &Value) -> Option<&'s Schema> {
    match (schema, key) {
        (Schema::Seq(item), _) => Some(item),
        (Schema::Function(both), _) => Some(&both.1),
        (Schema::Tuple(items), Value::Int(index)) => {
            items.get(usize::try_from(*index).ok()?.checked_sub(1)?)
        }
        (Schema::Record(..), Value::Str(name)) => schema.field_type(name.as_str()),
        _ => None,
    }
}
