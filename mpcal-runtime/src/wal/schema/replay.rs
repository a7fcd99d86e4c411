//! Replay of a variable's deltas without its Rust type.
//!
//! The input is the deltas and the schema that they were written with. The output is the final value. Only that value
//! is resolved against the new type, so a variant that occurs only in overwritten history does not cause an error.

use std::collections::{BTreeMap, VecDeque};

use super::resolve::{entries, field};
use crate::base::encoding::decode_dynamic;
use crate::value::{Schema, Value};
use crate::wal::content::ResourceContent;
use crate::wal::entry::{
    items_of, take_framed, take_name, ALL_ENTRIES, ENTRIES, FIELD, ITEMS, RECORD, WHOLE,
};

/// Reconstructs a stored variable without its Rust type, by applying the logged deltas in `content`. Returns `None` if
/// the deltas do not match `schema`.
///
/// A record field that the log has never stored keeps its value from `initial`, as it does when the Rust type is known.
pub(super) fn replay(schema: &Schema, content: &ResourceContent, initial: &Value) -> Option<Value> {
    let mut state = ReplayState::Whole(Some(initial.clone()));
    content.is_intact().then_some(())?;
    content
        .changes()
        .try_for_each(|change| state.apply(schema, change))?;
    state.finish(schema)
}

/// The intermediate value of a variable while its deltas are replayed. The representation lets each delta be applied in
/// time proportional to the delta's size.
enum ReplayState {
    /// A value that is held in one piece. The other variants break a value into its parts, so that deltas can update
    /// those parts.
    ///
    /// Holds `None` for a record field that has no value, because neither the log nor the variable's initial value
    /// provides one.
    Whole(Option<Value>),
    Items(VecDeque<Value>),
    /// The entries of a TLA+ function, by key. A set is represented in the same way, with its elements as the keys.
    Entries(BTreeMap<Value, Value>),
    Fields(BTreeMap<String, ReplayState>),
}

impl ReplayState {
    fn apply(&mut self, schema: &Schema, change: &[u8]) -> Option<()> {
        let (&kind, mut rest) = change.split_first()?;
        if kind == WHOLE {
            *self = Self::Whole(Some(decode_dynamic(schema, rest)?));
            return Some(());
        }
        self.expand(schema);
        match (self, schema, kind) {
            (Self::Fields(_), _, RECORD) => {}
            (Self::Fields(states), Schema::Record(fields, _), FIELD) => {
                let name = take_name(&mut rest)?;
                let (_, schema) = fields.iter().find(|(field, _)| field == name)?;
                states.get_mut(name)?.apply(schema, rest)?;
            }
            (Self::Items(items), Schema::Seq(item), ITEMS) => {
                let (dropped, kept, mut added) = items_of(rest)?;
                let dropped = usize::try_from(dropped).ok()?;
                let kept = usize::try_from(kept).ok()?;
                if kept > 0 {
                    (dropped.checked_add(kept)? <= items.len()).then_some(())?;
                    items.drain(..dropped);
                }
                items.truncate(kept);
                while !added.is_empty() {
                    items.push_back(decode_dynamic(item, take_framed(&mut added)?)?);
                }
            }
            (Self::Entries(map), Schema::Set(element), ENTRIES | ALL_ENTRIES) => {
                apply_entries(map, (element, &Schema::Tuple(Vec::new())), kind, rest)?;
            }
            (Self::Entries(map), Schema::Function(both), ENTRIES | ALL_ENTRIES) => {
                apply_entries(map, (&both.0, &both.1), kind, rest)?;
            }
            _ => return None,
        }
        Some(())
    }

    /// Converts a value that is held in one piece into a form that a delta can update in place: a list of items, a map
    /// of entries or a map of fields. `schema` determines the form.
    fn expand(&mut self, schema: &Schema) {
        let Self::Whole(value) = self else { return };
        let pairs = || {
            value
                .iter()
                .flat_map(entries)
                .map(|(key, value)| (key, value.clone()))
        };
        *self = match (schema, &*value) {
            (Schema::Seq(_), _) => Self::Items(pairs().map(|(_, item)| item).collect()),
            (Schema::Set(_), Some(Value::Set(set))) => {
                Self::Entries(set.iter().map(|e| (e.clone(), e.clone())).collect())
            }
            (Schema::Set(_) | Schema::Function(_), _) => Self::Entries(pairs().collect()),
            (Schema::Record(fields, _), _) => {
                let state = |name| {
                    Self::Whole(
                        value
                            .as_ref()
                            .and_then(|record| field(record, name))
                            .cloned(),
                    )
                };
                Self::Fields(
                    fields
                        .iter()
                        .map(|(name, _)| (name.clone(), state(name)))
                        .collect(),
                )
            }
            _ => return,
        };
    }

    fn finish(self, schema: &Schema) -> Option<Value> {
        match (self, schema) {
            (Self::Whole(value), _) => value,
            (Self::Items(items), _) => Some(Value::Seq(items.into_iter().collect())),
            (Self::Entries(map), Schema::Set(_)) => Some(Value::Set(map.into_keys().collect())),
            (Self::Entries(map), _) => Some(Value::function(map.into_iter().collect())),
            (Self::Fields(mut states), Schema::Record(fields, _)) => {
                let finish = |(name, schema): &(String, Schema)| {
                    Some((
                        Value::Str(name.as_str().into()),
                        states.remove(name)?.finish(schema)?,
                    ))
                };
                fields
                    .iter()
                    .map(finish)
                    .collect::<Option<_>>()
                    .map(Value::function)
            }
            (Self::Fields(_), _) => None,
        }
    }
}

fn apply_entries(
    map: &mut BTreeMap<Value, Value>,
    (key, value): (&Schema, &Schema),
    kind: u8,
    mut bytes: &[u8],
) -> Option<()> {
    if kind == ALL_ENTRIES {
        map.clear();
    }
    while !bytes.is_empty() {
        let key = decode_dynamic(key, take_framed(&mut bytes)?)?;
        match take_framed(&mut bytes)?.split_first() {
            Some((_, bytes)) => map.insert(key, decode_dynamic(value, bytes)?),
            None => map.remove(&key),
        };
    }
    Some(())
}
