//! Schema resolution by name, for stored values and for messages to a node of another version.
//!
//! The input is a dynamic value and the reader's schema. The output is the value in that schema's encoding, or the
//! first part that does not fit. The result equals the input except for added record fields, so no data is lost: a
//! field or variant that the reader lacks is a mismatch.

use std::fmt;
use std::ops::Range;

use mpcal_schema::{Fit, Input, Kind, Type, choose, fit};

use crate::base::encoding::encode_into;
use crate::value::{Atom, Schema, Value};

/// The maximum number of characters of a value that an error message shows.
const SHOWN_LENGTH: usize = 200;

/// An error in converting a stored value to a new type. It says which part of the value does not fit the type, and why.
pub(crate) struct Mismatch {
    /// The location of the offending part within the value, as field accesses and indices, innermost first. An error
    /// message shows them outermost first.
    path: Vec<String>,
    problem: String,
}

impl Mismatch {
    fn new(problem: String) -> Self {
        Self {
            path: Vec::new(),
            problem,
        }
    }

    fn wrong_type(schema: &Schema, value: &Value) -> Self {
        Self::new(format!("{} is not a value of {schema}", shortened(value)))
    }

    fn within(mut self, selector: String) -> Self {
        self.path.push(selector);
        self
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(
                f,
                "at `{}`, ",
                self.path
                    .iter()
                    .rev()
                    .map(String::as_str)
                    .collect::<String>()
            )?;
        }
        f.write_str(&self.problem)
    }
}

fn shortened(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_LENGTH) {
        Some((end, _)) => format!("{} ...", &text[..end]),
        None => text,
    }
}

/// Encodes `value` as `schema` prescribes.
///
/// If a record in `value` lacks a field, the field takes its annotated default. If there is no default, the field is
/// copied from the corresponding record in `initial`.
pub(crate) fn resolve(
    schema: &Schema,
    value: &Value,
    initial: Option<&Value>,
) -> Result<Vec<u8>, Mismatch> {
    let mut out = Output {
        bytes: Vec::new(),
        limit: usize::MAX,
    };
    write(schema, value, initial, &mut out)?;
    Ok(out.bytes)
}

/// Like [`resolve`], but fails as soon as the encoding exceeds `limit` bytes. A peer's defaults could otherwise
/// inflate a small value without bound.
pub(crate) fn resolve_bounded(
    schema: &Schema,
    value: &Value,
    limit: usize,
) -> Result<Vec<u8>, Mismatch> {
    let mut out = Output {
        bytes: Vec::new(),
        limit,
    };
    write(schema, value, None, &mut out)?;
    out.check_size()?;
    Ok(out.bytes)
}

struct Output {
    bytes: Vec<u8>,
    limit: usize,
}

impl Output {
    fn check_size(&self) -> Result<(), Mismatch> {
        if self.bytes.len() > self.limit {
            return Err(Mismatch::new(format!(
                "the converted value exceeds {} bytes",
                self.limit
            )));
        }
        Ok(())
    }
}

fn write(
    schema: &Schema,
    value: &Value,
    initial: Option<&Value>,
    out: &mut Output,
) -> Result<(), Mismatch> {
    out.check_size()?;

    // A union is checked when its variant is chosen.
    let is_union = matches!(schema, Schema::OneOf(_));
    if !is_union && !schema.holds(value.into()) && !is_constant(schema, value) {
        return Err(Mismatch::wrong_type(schema, value));
    }

    match (schema, value) {
        (Schema::Value, _) => encode_into(&mut out.bytes, value),
        (Schema::Constant(_), _) => {}
        (Schema::OneOf(variants), _) => write_variant(schema, variants, value, initial, out)?,
        (Schema::Record(fields, _), _) => write_record(schema, fields, value, initial, out)?,
        (Schema::Bool, Value::Bool(b)) => encode_into(&mut out.bytes, b),
        (Schema::Int, Value::Int(n)) => encode_into(&mut out.bytes, n),
        (Schema::Str, Value::Str(text)) => encode_into(&mut out.bytes, text),
        (Schema::Model, Value::Model(name)) => {
            encode_into(&mut out.bytes, &Atom::new(name.as_str()))
        }
        (Schema::Set(element), Value::Set(set)) => {
            encode_into(&mut out.bytes, &(set.len() as u64));
            let encoded = set.iter().map(|value| write_key(element, value, out));
            let encoded: Vec<_> = encoded
                .collect::<Result<_, _>>()
                .map_err(|m| m.within("{_}".to_owned()))?;
            check_distinct(&encoded, out)?;
        }
        (Schema::Seq(item), _) => {
            encode_into(&mut out.bytes, &(entry_count(value) as u64));
            entries(value)
                .try_for_each(|(key, value)| write_entry(item, &key, value, initial, out))?;
        }
        (Schema::Tuple(items), _) => {
            let mut pairs = items.iter().zip(entries(value));
            pairs.try_for_each(|(item, (key, value))| {
                write_entry(item, &key, value, initial, out)
            })?;
        }
        (Schema::Function(both), _) => {
            encode_into(&mut out.bytes, &(entry_count(value) as u64));
            let mut keys = Vec::new();
            for (key, value) in entries(value) {
                keys.push(write_key(&both.0, &key, out).map_err(|m| m.within("[_]".to_owned()))?);
                write_entry(&both.1, &key, value, initial, out)?;
            }
            check_distinct(&keys, out)?;
        }
        (Schema::Bool | Schema::Int | Schema::Str | Schema::Model | Schema::Set(_), _) => {
            return Err(Mismatch::wrong_type(schema, value));
        }
    }
    Ok(())
}

/// Writes a set's element or a function's key, and returns its location in `out`.
fn write_key(schema: &Schema, key: &Value, out: &mut Output) -> Result<Range<usize>, Mismatch> {
    let start = out.bytes.len();
    write(schema, key, None, out)?;
    Ok(start..out.bytes.len())
}

/// Checks that a migrated set or function has no duplicates. `keys` locates the set's elements or the function's keys
/// in `out`.
///
/// Duplicates can arise because migration fills in missing record fields, which can make two different records equal.
fn check_distinct(keys: &[Range<usize>], out: &Output) -> Result<(), Mismatch> {
    let mut sorted: Vec<_> = keys.iter().map(|key| &out.bytes[key.clone()]).collect();
    sorted.sort_unstable();
    if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err(Mismatch::new(
            "two elements or arguments become equal once their new fields are added".to_owned(),
        ));
    }
    Ok(())
}

fn write_entry(
    schema: &Schema,
    key: &Value,
    value: &Value,
    initial: Option<&Value>,
    out: &mut Output,
) -> Result<(), Mismatch> {
    let initial = initial.and_then(|initial| entry(initial, key));
    write(schema, value, initial, out).map_err(|m| m.within(format!("[{}]", shortened(key))))
}

fn write_record(
    schema: &Schema,
    fields: &[(String, Schema)],
    value: &Value,
    initial: Option<&Value>,
    out: &mut Output,
) -> Result<(), Mismatch> {
    if let Some(name) = removed_field(fields, value) {
        return Err(Mismatch::new(format!(
            "the stored field {name} is not in the new type"
        )));
    }
    for (name, field_schema) in fields {
        let Some(field_value) = field(value, name).or_else(|| filler(schema, name, initial)) else {
            return Err(Mismatch::new(format!(
                "the new field `{name}` has no initial value and no default (`\\* @default: {name} = ...;` in the model)"
            )));
        };
        let initial = initial.and_then(|initial| field(initial, name));
        write(field_schema, field_value, initial, out).map_err(|m| m.within(format!(".{name}")))?;
    }
    Ok(())
}

/// Encodes a stored `value` as the enum type `schema`, by choosing the best match among the enum's `variants`.
///
/// The first variant that matches the value exactly is preferred. Failing that, a record variant can match if the value
/// only lacks some of its fields, which are then filled in. Fails if several record variants match equally well in this
/// way.
fn write_variant(
    schema: &Schema,
    variants: &[Schema],
    value: &Value,
    initial: Option<&Value>,
    out: &mut Output,
) -> Result<(), Mismatch> {
    let Some(choice) = choose(variants, ValueInput { value, initial }) else {
        return Err(Mismatch::wrong_type(schema, value));
    };
    if choice.is_ambiguous() {
        let problem = format!(
            "{} is missing fields of several variants of {schema}",
            shortened(value)
        );
        return Err(Mismatch::new(problem));
    }

    // The choice has seen only the outermost level, so a variant may still reject a part.
    let start = out.bytes.len();
    let mut first_mismatch = None;
    for position in choice.positions {
        out.bytes.truncate(start);
        encode_into(&mut out.bytes, &(position as u32));
        match write(&variants[position], value, initial, out) {
            Ok(()) => return Ok(()),
            Err(mismatch) => _ = first_mismatch.get_or_insert(mismatch),
        }
    }
    first_mismatch.map_or(Ok(()), Err)
}

/// A value to convert, and the part of the resource's initial value that is at the same place.
#[derive(Clone, Copy)]
struct ValueInput<'v> {
    value: &'v Value,
    initial: Option<&'v Value>,
}

impl<'v> ValueInput<'v> {
    fn new(value: &'v Value) -> Self {
        Self {
            value,
            initial: None,
        }
    }
}

impl<'v> Input<'v, Schema> for ValueInput<'v> {
    fn kind(self) -> Kind {
        self.value.into()
    }

    fn is_identical(self, reader: &Schema) -> bool {
        is_constant(reader, self.value)
    }

    fn matches_tag(self, tag: &Schema) -> Option<bool> {
        Some(fits_exactly(tag, self.value))
    }

    fn field_count(self) -> usize {
        entry_count(self.value)
    }

    fn field(self, name: &str) -> Option<Self> {
        field(self.value, name).map(Self::new)
    }

    fn filler(self, reader: &'v Schema, name: &str) -> Option<Self> {
        filler(reader, name, self.initial).map(Self::new)
    }
}

/// Returns `true` if `value` matches `schema` without added fields. Only the outermost level and
/// its tags are compared.
pub(crate) fn fits_exactly(schema: &Schema, value: &Value) -> bool {
    fit(schema, ValueInput::new(value)).is_some_and(|fit| fit <= Fit::Exact)
}

fn is_constant(schema: &Schema, value: &Value) -> bool {
    matches!(schema, Schema::Constant(constant) if constant == value)
}

fn removed_field(fields: &[(String, Schema)], value: &Value) -> Option<String> {
    let is_field = |key: &Value| matches!(key, Value::Str(key) if fields.iter().any(|(name, _)| name == key.as_str()));
    let (key, _) = entries(value).find(|(key, _)| !is_field(key))?;
    Some(if let Value::Str(name) = &key {
        format!("`{}`", name.as_str())
    } else {
        shortened(&key)
    })
}

/// Returns the value for the field `name` of the record `schema` if the stored record lacks it.
fn filler<'v>(schema: &'v Schema, name: &str, initial: Option<&'v Value>) -> Option<&'v Value> {
    schema.default_of(name).or_else(|| field(initial?, name))
}

pub(crate) fn field<'v>(record: &'v Value, name: &str) -> Option<&'v Value> {
    entry(record, &Value::Str(name.into()))
}

/// Returns the value that a TLA+ function or sequence has at `key`, or `None` if `key` is outside its domain.
fn entry<'v>(function: &'v Value, key: &Value) -> Option<&'v Value> {
    match (function, key) {
        (Value::Function(function), _) => function.get(key),
        (Value::Seq(items), Value::Int(index)) => items.at(*index).ok(),
        _ => None,
    }
}

/// Returns the key-value pairs of a function or sequence. The iterator is empty for any other value.
pub(crate) fn entries(value: &Value) -> impl Iterator<Item = (Value, &Value)> {
    let items = if let Value::Seq(items) = value {
        Some((1..).map(Value::Int).zip(items.iter()))
    } else {
        None
    };
    let pairs = if let Value::Function(function) = value {
        Some(function.iter())
    } else {
        None
    };
    items
        .into_iter()
        .flatten()
        .chain(pairs.into_iter().flatten())
}

fn entry_count(value: &Value) -> usize {
    match value {
        Value::Seq(items) => items.len(),
        Value::Function(function) => function.len(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) | Value::Set(_) => 0,
    }
}
