//! Removal of nested deltas, because a byte-level hook converts only complete items, entries and values.
//!
//! A value or record field that has nested deltas is replayed with its stored schema. It is then encoded in the same kind
//! of [parts](super::Part) as its first change.

use std::collections::BTreeMap;

use crate::base::encoding::encode_into;
use crate::value::changes::Change;
use crate::value::delta::Delta;
use crate::value::{Schema, Value};
use crate::wal::content::ResourceContent;
use crate::wal::entry::{ALL_ENTRIES, ENTRIES, Entry, FIELD, ITEMS, RECORD, SEVERAL, WHOLE};
use crate::wal::entry::{
    bundle_parts, frame, is_nested, parse_delta, parse_intention, supersedes_earlier,
};
use crate::wal::schema::resolve::{entries, resolve};
use crate::wal::schema::{payload_schema, replay};

/// Removes the nested deltas from all `resources`, which must be loaded.
pub(in crate::wal) fn flatten_all(
    resources: &mut BTreeMap<String, ResourceContent>,
) -> Result<(), String> {
    let mut replacements = Vec::new();
    for (name, content) in &*resources {
        let change = match content.changes().last() {
            Some(last) if content.intended().is_some() => flatten_intention(last, resources),
            _ if content.changes().any(is_nested) => flatten_resource(content, &[]),
            _ => continue,
        };
        replacements.push((name.clone(), change));
    }

    // Each replacement supersedes the changes from which it was made.
    for (name, change) in replacements {
        change
            .and_then(|change| resources.get_mut(&name)?.add(&change))
            .ok_or_else(|| {
                format!("the stored changes of `{name}` do not match its stored type")
            })?;
    }
    Ok(())
}

/// Replaces each tentative write that has nested deltas by the value to which it leads.
fn flatten_intention(
    intention: &[u8],
    resources: &BTreeMap<String, ResourceContent>,
) -> Option<Vec<u8>> {
    let (proposal_id, writes) = parse_intention(intention)?;
    let mut entries = Vec::new();
    for (target, write) in writes {
        let changes: Vec<_> = bundle_parts(write).collect::<Option<_>>()?;
        entries.push(match changes.iter().copied().any(is_nested) {
            true => Entry::of(target, &flatten_resource(resources.get(target)?, &changes)?),
            false => Entry::of(target, write),
        });
    }
    Some(Entry::intended(&"".into(), proposal_id, &entries).change)
}

/// Returns a bundle of flat changes that has the effect of `content` followed by `pending`.
fn flatten_resource(content: &ResourceContent, pending: &[&[u8]]) -> Option<Vec<u8>> {
    let schema = payload_schema(content.descriptor.as_deref()?)?;
    let changes: Vec<_> = content.changes().chain(pending.iter().copied()).collect();

    let mut bundle = vec![SEVERAL];
    flatten(&schema, &changes, &mut |change| frame(&mut bundle, change))?;
    Some(bundle)
}

fn flatten(schema: &Schema, changes: &[&[u8]], emit: &mut dyn FnMut(&[u8])) -> Option<()> {
    if !changes.iter().copied().any(is_nested) {
        changes.iter().for_each(|change| emit(change));
        return Some(());
    }

    let base = changes[0];
    if let (Schema::Record(fields, _), [RECORD | FIELD, ..]) = (schema, base) {
        return flatten_fields(fields, changes, emit);
    }

    supersedes_earlier(base)?.then_some(())?;
    let value = replay(schema, changes.iter().copied(), &Value::DEFAULT_INIT)?;
    encode_parts(schema, &value, *base.first()?, emit)
}

fn flatten_fields(
    fields: &[(String, Schema)],
    changes: &[&[u8]],
    emit: &mut dyn FnMut(&[u8]),
) -> Option<()> {
    let mut histories = vec![Vec::new(); fields.len()];
    for change in changes {
        if **change == [RECORD] {
            emit(change);
            continue;
        }

        let (index, deltas) = match parse_delta(change)? {
            Delta::Part(index, deltas) => (index, deltas),
            Delta::Flat(Change::Field { name, change }) => {
                (fields.iter().position(|(field, _)| *field == name)?, change)
            }
            Delta::Flat(_)
            | Delta::ValueAt(..)
            | Delta::Element(..)
            | Delta::Ranges(_)
            | Delta::Insertion(..) => return None,
        };
        // Only the outermost record has a tag of its own.
        for delta in bundle_parts(deltas.bytes()).filter(|delta| !matches!(delta, Some([RECORD]))) {
            histories.get_mut(index)?.push(delta?);
        }
    }

    for ((name, schema), history) in fields.iter().zip(histories) {
        let mut path = vec![FIELD];
        frame(&mut path, name.as_bytes());
        flatten(schema, &history, &mut |change| {
            emit(&[&path, change].concat())
        })?;
    }
    Some(())
}

/// Encodes `value` as a change with the given tag, followed by one change for each of its parts.
fn encode_parts(
    schema: &Schema,
    value: &Value,
    tag: u8,
    emit: &mut dyn FnMut(&[u8]),
) -> Option<()> {
    let encode = |schema: &Schema, value: &Value| resolve(schema, value, None).ok();
    let entry = |key: &[u8], value: &[u8]| {
        let mut change = vec![ENTRIES];
        frame(&mut change, key);
        frame(&mut change, &[&[1], value].concat());
        change
    };

    match (tag, schema, value) {
        (WHOLE, _, _) => emit(&[vec![WHOLE], encode(schema, value)?].concat()),
        (ITEMS, Schema::Seq(schema), Value::Seq(items)) => {
            emit(&[ITEMS, 0, 0]);
            for (kept, item) in items.iter().enumerate() {
                let mut change = vec![ITEMS, 0];
                encode_into(&mut change, &kept);
                frame(&mut change, &encode(schema, item)?);
                emit(&change);
            }
        }
        (ALL_ENTRIES, Schema::Set(schema), Value::Set(set)) => {
            emit(&[ALL_ENTRIES]);
            for element in set.iter() {
                emit(&entry(&encode(schema, element)?, &[]));
            }
        }
        (ALL_ENTRIES, Schema::Function(both), _) => {
            emit(&[ALL_ENTRIES]);
            for (key, value) in entries(value) {
                emit(&entry(&encode(&both.0, &key)?, &encode(&both.1, value)?));
            }
        }
        _ => return None,
    }
    Some(())
}
