//! The detection of outdated records inside a dynamic `Value`, which no schema describes and nothing converts.
//!
//! A generated node stores with such a resource the field names of all records that its model builds. If a later model
//! no longer builds one of those, it would take a stored record for a value that equals none of its own. The resource
//! then opens only if it holds no such record, or after a migration.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::resolve::entries;
use crate::value::{Schema, Value};

/// A set of kinds of records, each given by its field names.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Records(BTreeSet<BTreeSet<String>>);

impl Records {
    pub(crate) fn new(records: &[&[&str]]) -> Self {
        let names = |fields: &&[&str]| fields.iter().map(|name| (*name).to_owned()).collect();
        Self(records.iter().map(names).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the records that occur in `schema`.
    pub(super) fn add_all(&mut self, schema: &Schema) {
        match schema {
            Schema::Seq(item) | Schema::Set(item) => self.add_all(item),
            Schema::Function(both) => {
                self.add_all(&both.0);
                self.add_all(&both.1);
            }
            Schema::Tuple(parts) | Schema::OneOf(parts) => {
                parts.iter().for_each(|part| self.add_all(part));
            }
            Schema::Record(fields, _) => {
                let names = fields.iter().map(|(name, _)| name.clone());
                self.0.insert(names.collect());
                fields.iter().for_each(|(_, field)| self.add_all(field));
            }
            Schema::Value
            | Schema::Bool
            | Schema::Int
            | Schema::Str
            | Schema::Model
            | Schema::Constant(_) => {}
        }
    }

    pub(super) fn without(&self, other: &Self) -> Self {
        Self(&self.0 - &other.0)
    }

    /// Returns the field names of a record of this set that occurs in `value`, if there is one.
    pub(super) fn find_in(&self, value: &Value) -> Option<Vec<&str>> {
        // A stored value may be nested too deeply for a recursion.
        let mut pending = vec![value.clone()];
        while let Some(value) = pending.pop() {
            if let Value::Function(record) = &value {
                let has = |name: &String| record.get(&Value::Str(name.as_str().into())).is_some();
                let mut kinds = self.0.iter().filter(|names| names.len() == record.len());
                if let Some(names) = kinds.find(|names| names.iter().all(has)) {
                    return Some(names.iter().map(String::as_str).collect());
                }
            }

            if let Value::Set(elements) = &value {
                pending.extend(elements.iter().cloned());
            }
            pending.extend(entries(&value).flat_map(|(key, entry)| [key, entry.clone()]));
        }
        None
    }
}
