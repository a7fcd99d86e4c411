//! Replay of a variable's deltas without its Rust type.
//!
//! The input is the deltas and the schema that they were written with. The output is the final value. Only that value
//! is resolved against the new type, so a variant that occurs only in overwritten history does not cause an error.
//!
//! Until the end, a function stays a `Value::Function` even if its domain is `1..n`. Converting it back for each delta
//! would take linear time.

use super::resolve::entries;
use crate::base::encoding::stored::decode_dynamic;
use crate::value::changes::Change;
use crate::value::delta::{Delta, DeltaSource};
use crate::value::{Data, Function, Schema, Seq, Set, Value};
use crate::wal::entry::{EncodedParts, take_framed};

type EncodedDelta<'b> = Delta<EncodedParts<'b>>;

/// Reconstructs a stored variable from its logged `changes`. Returns `None` if they do not match `schema`.
///
/// A record field that the log has never stored keeps its value from `initial`, as it does when the Rust type is known.
pub(in crate::wal) fn replay<'c>(
    schema: &Schema,
    changes: impl IntoIterator<Item = &'c [u8]>,
    initial: &Value,
) -> Option<Value> {
    let mut value = initial.clone();
    for change in changes {
        apply_all(&mut value, schema, EncodedParts::One(change))?;
    }

    keep_stored_fields(&mut value, schema)?;
    Some(canonical(&value))
}

fn apply_all(value: &mut Value, schema: &Schema, deltas: EncodedParts<'_>) -> Option<()> {
    deltas.for_each(&mut |delta| apply(value, schema, delta))
}

fn apply(value: &mut Value, schema: &Schema, delta: EncodedDelta<'_>) -> Option<()> {
    match (schema, delta) {
        (_, Delta::Flat(Change::Whole(whole))) => {
            *value = decode_dynamic(schema, whole.bytes())?;
            Some(())
        }
        (Schema::Value, delta) => value.apply_delta(delta),
        (Schema::Seq(item), delta) => apply_to_seq(as_seq(value)?, item, delta),
        (Schema::Set(element), delta) => apply_to_set(as_set(value)?, element, delta),
        (Schema::Function(both), delta) => apply_to_function(as_function(value)?, both, delta),
        (Schema::OneOf(variants), Delta::Part(index, deltas)) => {
            apply_all(value, variants.get(index)?, deltas)
        }
        (Schema::Tuple(items), delta @ Delta::Part(index, _)) => {
            apply_to_seq(as_seq(value)?, items.get(index)?, delta)
        }
        (Schema::Record(fields, _), Delta::Part(index, deltas)) => {
            apply_to_field(value, fields.get(index)?, deltas)
        }
        (Schema::Record(fields, _), Delta::Flat(Change::Field { name, change })) => {
            let field = fields.iter().find(|(field, _)| *field == name)?;
            apply_to_field(value, field, change)
        }
        _ => None,
    }
}

fn apply_to_field(
    record: &mut Value,
    (name, schema): &(String, Schema),
    deltas: EncodedParts<'_>,
) -> Option<()> {
    let record = as_function(record)?;
    let name = Value::Str(name.as_str().into());
    if record.get(&name).is_none() {
        record.insert(name.clone(), Value::DEFAULT_INIT);
    }
    apply_all(record.get_mut(&name)?, schema, deltas)
}

fn apply_to_seq(items: &mut Seq<Value>, item: &Schema, delta: EncodedDelta<'_>) -> Option<()> {
    let push_all = |items: &mut Seq<Value>, mut bytes: &[u8]| {
        while !bytes.is_empty() {
            items.push(decode_dynamic(item, take_framed(&mut bytes)?)?);
        }
        Some(())
    };

    match delta {
        Delta::Flat(Change::Items {
            dropped,
            kept,
            added,
        }) => {
            items.take_in(Change::Items {
                dropped,
                kept,
                added: EncodedParts::Framed(&[]),
            })?;
            push_all(items, added.bytes())
        }
        Delta::Insertion(position, added) => {
            (position <= items.len()).then_some(())?;
            let rest = items.part(position, items.len());
            *items = items.part(0, position);
            push_all(items, added.bytes())?;
            items.append(&rest);
            Some(())
        }
        Delta::Part(position, deltas) => {
            let index = i64::try_from(position).ok()?.checked_add(1)?;
            apply_all(items.at_mut(index).ok()?, item, deltas)
        }
        Delta::Ranges(_) => items.apply_delta(delta),
        Delta::Flat(_) | Delta::ValueAt(..) | Delta::Element(..) => None,
    }
}

fn apply_to_set(set: &mut Set<Value>, schema: &Schema, delta: EncodedDelta<'_>) -> Option<()> {
    if let Delta::Element(position, deltas) = delta {
        let mut element = set.iter().nth(position)?.clone();
        set.remove(&element);
        apply_all(&mut element, schema, deltas)?;
        set.insert(element);
        return Some(());
    }

    let Delta::Flat(Change::Entries { anew, changed }) = delta else {
        return None;
    };
    if anew {
        *set = Set::new();
    }
    let mut bytes = changed.bytes();
    while !bytes.is_empty() {
        let element = decode_dynamic(schema, take_framed(&mut bytes)?)?;
        match take_framed(&mut bytes)? {
            [] => set.remove(&element),
            [_] => set.insert(element),
            _ => return None,
        }
    }
    Some(())
}

fn apply_to_function(
    function: &mut Function<Value, Value>,
    (key_schema, value_schema): &(Schema, Schema),
    delta: EncodedDelta<'_>,
) -> Option<()> {
    if let Delta::ValueAt(key, deltas) = delta {
        let key = decode_dynamic(key_schema, key.bytes())?;
        return apply_all(function.get_mut(&key)?, value_schema, deltas);
    }

    let Delta::Flat(Change::Entries { anew, changed }) = delta else {
        return None;
    };
    if anew {
        *function = Function::new();
    }
    let mut bytes = changed.bytes();
    while !bytes.is_empty() {
        let key = decode_dynamic(key_schema, take_framed(&mut bytes)?)?;
        match take_framed(&mut bytes)? {
            [] => function.remove(&key),
            [_, value @ ..] => function.insert(key, decode_dynamic(value_schema, value)?),
        }
    }
    Some(())
}

// The initial value has the new type. Where that is another kind of value, the next three functions start empty.

fn as_seq(value: &mut Value) -> Option<&mut Seq<Value>> {
    if !matches!(value, Value::Seq(_)) {
        *value = Value::Seq(Seq::new());
    }
    let Value::Seq(items) = value else {
        return None;
    };
    Some(items)
}

fn as_set(value: &mut Value) -> Option<&mut Set<Value>> {
    if !matches!(value, Value::Set(_)) {
        *value = Value::Set(Set::new());
    }
    let Value::Set(set) = value else { return None };
    Some(set)
}

fn as_function(value: &mut Value) -> Option<&mut Function<Value, Value>> {
    if !matches!(value, Value::Function(_)) {
        let pairs = entries(value).map(|(key, value)| (key, value.clone()));
        *value = Value::Function(pairs.collect());
    }
    let Value::Function(function) = value else {
        return None;
    };
    Some(function)
}

/// Removes the record fields that only the new type has, which came from the initial value. Returns `None` if a field
/// of the stored type has no value.
fn keep_stored_fields(value: &mut Value, schema: &Schema) -> Option<()> {
    let Schema::Record(fields, _) = schema else {
        return Some(());
    };

    let mut stored = Function::new();
    for (name, schema) in fields {
        let name = Value::Str(name.as_str().into());
        let mut field = as_function(value)?.get(&name)?.clone();
        keep_stored_fields(&mut field, schema)?;
        stored.insert(name, field);
    }
    *value = Value::Function(stored);
    Some(())
}

/// Returns `value` with each function on `1..n` as a sequence.
fn canonical(value: &Value) -> Value {
    match value {
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => value.clone(),
        Value::Set(set) => Value::Set(set.iter().map(canonical).collect()),
        Value::Seq(items) => Value::Seq(items.iter().map(canonical).collect()),
        Value::Function(function) => {
            // Updating a clone keeps the field names that records share.
            let mut result = function.clone();
            for (key, value) in function
                .iter()
                .filter(|(_, value)| value.address().is_some())
            {
                result.insert(key, canonical(value));
            }
            Value::function(result)
        }
    }
}
