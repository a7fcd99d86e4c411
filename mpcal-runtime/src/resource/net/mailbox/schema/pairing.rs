//! The correspondence between two versions of a message type.
//!
//! [`compare`] decides whether the versions can communicate at all, and [`project`] removes the fields that the
//! receiver lacks from a message. The versions *conflict* where a field without a default exists in only one of them,
//! or where their types have no value in common. A variant that exists in only one version is no conflict: only the
//! messages that contain it cannot be translated.

use std::fmt;
use std::mem::discriminant;

use super::MAX_SCHEMA;
use crate::value::{Function, Schema, Value};
use crate::wal::resolve::{entries, field, fits_exactly, has_kind, is_tag, resolve_bounded};

/// The maximum number of record variants in a union. Pairing them takes cubic time.
const MAX_VARIANTS: usize = 256;

/// The reason why two versions of a type cannot communicate.
pub(super) struct Conflict {
    path: String,
    problem: String,
}

impl Conflict {
    fn new(problem: String) -> Self {
        Self {
            path: String::new(),
            problem,
        }
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "at `{}`, ", self.path)?;
        }
        f.write_str(&self.problem)
    }
}

/// Checks that two versions of a type do not conflict. The verdict does not depend on their order.
pub(super) fn compare(ours: &Schema, theirs: &Schema) -> Result<(), Conflict> {
    let left = alternatives(ours);
    let right = alternatives(theirs);
    if ours == theirs || left.is_empty() || right.is_empty() {
        return Ok(());
    }
    let count = |all: &[&Schema], like: &Schema| {
        all.iter()
            .filter(|s| discriminant(**s) == discriminant(like))
            .count()
    };
    if [&left, &right]
        .iter()
        .any(|all| count(all, &Schema::record(Vec::new())) > MAX_VARIANTS)
    {
        return Err(Conflict::new(format!(
            "a type with more than {MAX_VARIANTS} record variants has changed"
        )));
    }
    let mut overlaps = false;
    for a in &left {
        let is_only = count(&left, a) == 1 && count(&right, a) == 1;
        for b in &right {
            overlaps |= match (a, b) {
                (Schema::Record(..), Schema::Record(..)) => {
                    let is_paired =
                        (left.len(), right.len()) == (1, 1) || are_paired(a, b, &left, &right);
                    is_paired && compare_parts(a, b)?
                }
                _ if is_only => compare_parts(a, b)?,
                _ => compare_parts(a, b).unwrap_or(false),
            };
        }
    }
    match overlaps {
        true => Ok(()),
        false => Err(Conflict::new(format!(
            "one node has the type {ours}, the other {theirs}: keep the old type"
        ))),
    }
}

/// Compares two types that are not unions. Returns `false` if they are of different kinds.
fn compare_parts(a: &Schema, b: &Schema) -> Result<bool, Conflict> {
    let within = |selector: &str, a, b| {
        compare(a, b).map_err(|conflict| Conflict {
            path: format!("{selector}{}", conflict.path),
            ..conflict
        })
    };
    match (a, b) {
        (Schema::Record(..), Schema::Record(..)) => {
            if let Some(name) = required_extra_field(a, b).or_else(|| required_extra_field(b, a)) {
                return Err(Conflict::new(format!(
                    "only one node has the field `{name}`: add `\\* @default: {name} = ...;` to the model that has it"
                )));
            }
            common_fields(a, b).try_for_each(|(name, a, b)| within(&format!(".{name}"), a, b))?;
        }
        (Schema::Seq(a), Schema::Seq(b)) => within("[_]", a, b)?,
        (Schema::Set(a), Schema::Set(b)) => within("{_}", a, b)?,
        (Schema::Function(a), Schema::Function(b)) => {
            within("[_]", &a.0, &b.0)?;
            within("[_]", &a.1, &b.1)?;
        }
        (Schema::Tuple(a), Schema::Tuple(b)) if a.len() == b.len() => {
            (1..)
                .zip(a.iter().zip(b))
                .try_for_each(|(index, (a, b))| within(&format!("[{index}]"), a, b))?;
        }
        _ => return Ok(a == b || may_hold(a, b) || may_hold(b, a)),
    }
    Ok(true)
}

/// Returns `true` if `wide` may hold values of `narrow`, a type of another kind.
fn may_hold(wide: &Schema, narrow: &Schema) -> bool {
    match (wide, narrow) {
        (_, Schema::Constant(constant)) => has_kind(wide, constant),
        (Schema::Value, _) | (Schema::Seq(_), Schema::Tuple(_)) => true,
        (Schema::Function(_), Schema::Seq(_) | Schema::Tuple(_) | Schema::Record(..)) => true,
        _ => false,
    }
}

/// Removes the record fields that `reader` lacks from `value`, whose type is `writer`. Returns `None` if two arguments
/// of a function become equal.
///
/// A part that has no counterpart in `reader` stays as it is, for the resolver to reject.
pub(super) fn project(writer: &Schema, reader: &Schema, value: &Value) -> Option<Value> {
    if !matches!(value, Value::Set(_) | Value::Seq(_) | Value::Function(_)) || writer == reader {
        return Some(value.clone());
    }
    let Some((from, to)) = counterparts(writer, reader, value) else {
        return Some(value.clone());
    };
    if let (Schema::Set(from), Schema::Set(to), Value::Set(set)) = (from, to, value) {
        return set
            .iter()
            .map(|element| project(from, to, element))
            .collect::<Option<_>>()
            .map(Value::Set);
    }
    let mut function = Function::new();
    let mut count = 0;
    for (key, entry) in entries(value) {
        let entry = match (entry_type(from, &key), entry_type(to, &key)) {
            (Some(from), Some(to)) => project(from, to, entry)?,
            (Some(_), None) if matches!((from, to), (Schema::Record(..), Schema::Record(..))) => {
                continue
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
    (function.len() == count).then(|| Value::function(function))
}

/// Returns the alternative of `writer` that holds `value`, and the corresponding alternative of `reader`. Returns
/// `None` if there is none, or if either is dynamic and so names no fields.
fn counterparts<'s>(
    writer: &'s Schema,
    reader: &'s Schema,
    value: &Value,
) -> Option<(&'s Schema, &'s Schema)> {
    let writers = alternatives(writer);
    let readers = alternatives(reader);
    let is_structured = |schema: &Schema| !matches!(schema, Schema::Value | Schema::Constant(_));
    let from = *writers
        .iter()
        .find(|from| is_structured(from) && fits_exactly(from, value))?;
    let corresponds = |to: &Schema| match (from, to) {
        (Schema::Record(..), Schema::Record(fields, _)) => {
            let mut tags = fields.iter().filter(|(_, schema)| is_tag(schema));
            tags.all(|(name, tag)| field(value, name).is_none_or(|value| fits_exactly(tag, value)))
                && are_paired(from, to, &writers, &readers)
        }
        _ => is_structured(to) && has_kind(to, value),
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
        (Schema::Record(..), Value::Str(name)) => field_type(schema, name.as_str()),
        _ => None,
    }
}

/// The difference between the fields of two record types. Smaller differences sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    SameFields,
    /// Every field that only one record has has a default.
    Defaulted,
    Conflicting,
}

/// Returns `true` if the records `a` and `b` are two versions of one variant. `left` and `right` are the alternatives
/// of the unions that contain them.
///
/// Tags decide where there are any. Otherwise a variant belongs to its closest match, so that a new variant with an
/// extra field is not taken for an old variant that has gained that field.
fn are_paired(a: &Schema, b: &Schema, left: &[&Schema], right: &[&Schema]) -> bool {
    let Some(own) = distance(a, b) else {
        return false;
    };
    if own == Distance::SameFields {
        return true;
    }
    let mut has_rival = false;
    for (record, siblings, other) in [(a, left, b), (b, right, a)] {
        for rival in siblings
            .iter()
            .filter(|sibling| distance(sibling, other).is_some_and(|theirs| theirs < own))
        {
            if !have_disjoint_tags(rival, record) {
                return false;
            }
            has_rival = true;
        }
    }
    own == Distance::Defaulted
        || !has_rival
        || common_fields(a, b).any(|(_, a, b)| is_tag(a) && is_tag(b))
}

/// Returns `None` unless both types are records whose tags can agree.
fn distance(a: &Schema, b: &Schema) -> Option<Distance> {
    let (Schema::Record(left, _), Schema::Record(right, _)) = (a, b) else {
        return None;
    };
    if have_disjoint_tags(a, b) {
        None
    } else if left.len() == right.len() && common_fields(a, b).count() == left.len() {
        Some(Distance::SameFields)
    } else if required_extra_field(a, b)
        .or_else(|| required_extra_field(b, a))
        .is_none()
    {
        Some(Distance::Defaulted)
    } else {
        Some(Distance::Conflicting)
    }
}

fn have_disjoint_tags(a: &Schema, b: &Schema) -> bool {
    common_fields(a, b).any(|(_, a, b)| {
        is_tag(a) && is_tag(b) && {
            let others = alternatives(b);
            !alternatives(a).iter().any(|tag| others.contains(tag))
        }
    })
}

/// Returns a field of `record` that `other` lacks and that has no default.
fn required_extra_field<'s>(record: &'s Schema, other: &Schema) -> Option<&'s str> {
    let is_required = |name, schema| {
        field_type(other, name).is_none() && default_of(record, name, schema).is_none()
    };
    fields(record)
        .iter()
        .find(|(name, schema)| is_required(name, schema))
        .map(|(name, _)| name.as_str())
}

/// Returns the default of the field `name` of `record`, if it is a value of the field's type, `schema`.
pub(super) fn default_of<'s>(record: &'s Schema, name: &str, schema: &Schema) -> Option<&'s Value> {
    record
        .default_of(name)
        .filter(|value| resolve_bounded(schema, value, MAX_SCHEMA).is_ok())
}

fn common_fields<'s>(
    a: &'s Schema,
    b: &'s Schema,
) -> impl Iterator<Item = (&'s str, &'s Schema, &'s Schema)> {
    fields(a)
        .iter()
        .filter_map(move |(name, schema)| Some((name.as_str(), schema, field_type(b, name)?)))
}

fn field_type<'s>(record: &'s Schema, name: &str) -> Option<&'s Schema> {
    fields(record)
        .iter()
        .find(|(field, _)| field == name)
        .map(|(_, schema)| schema)
}

fn fields(schema: &Schema) -> &[(String, Schema)] {
    if let Schema::Record(fields, _) = schema {
        fields
    } else {
        &[]
    }
}

/// Returns the alternatives of a union, with nested unions flattened. Any other type is its own only alternative.
fn alternatives(schema: &Schema) -> Vec<&Schema> {
    if let Schema::OneOf(variants) = schema {
        variants.iter().flat_map(alternatives).collect()
    } else {
        vec![schema]
    }
}
