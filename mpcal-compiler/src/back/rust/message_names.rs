//! The names of message types.
//!
//! Type inference names a record after a declaration that holds it. A message that only passes through a `ref`
//! parameter has no such declaration, and gets a name like `InboxRead`; one in a variable `m` is called `M`. Such a
//! type is renamed after its role here.

use super::name_allocator::{NameSet, RustNames};
use super::names::pascal;
use crate::ir::resolved::{Model, Variable, VariableId};
use crate::ir::types::{Record, Type};
use crate::middle::infer::Types;
use crate::middle::specialize::plain_parameters;

impl RustNames {
    /// Renames the message types, and the enums that are named after them. `taken` holds the names of all types.
    pub(super) fn rename_messages(&mut self, model: &Model, types: &Types, mut taken: NameSet) {
        let plain = plain_parameters(model);
        let alarms = model.alarm_parameters();
        let channel = |id: usize, record: &Record| {
            let is_alias = model
                .annotations
                .aliases
                .keys()
                .any(|alias| **alias == *record.name);
            let stem = record
                .name
                .strip_suffix("Read")
                .or_else(|| record.name.strip_suffix("Write"));
            let mut variables = (0..)
                .map(VariableId)
                .zip(&model.variables)
                .filter(|(v, _)| !plain.contains(v) && !alarms.contains(v));
            let carries = |(v, variable): &(VariableId, &Variable)| {
                let Some(r) = types.refs.get(v) else {
                    return false;
                };
                let is_letter =
                    record.name.len() == 1 && [&r.read, &r.write].contains(&&Type::Record(id));
                (is_letter || stem == Some(&variable.name))
                    && (!r.indices.is_empty() || record.shapes.len() > 1)
            };
            variables
                .find(carries)
                .filter(|_| !is_alias)
                .map(|(_, variable)| (id, pascal(&variable.name)))
        };
        let messages: Vec<_> = types
            .records
            .iter()
            .enumerate()
            .filter_map(|(id, r)| channel(id, r))
            .collect();
        let archetypes = &self.archetypes;
        let mut claim = |name: &str| {
            // An archetype's module has further names, for its type parameters and stack frames.
            let is_local =
                name.ends_with("Frame") || archetypes.iter().any(|a| a.taken.contains(name));
            (!is_local && !taken.contains(name)).then(|| taken.take(name, ""))
        };
        for (id, channel) in &messages {
            let only = (messages.len() == 1).then(|| claim("Message")).flatten();
            let Some(new) = only.or_else(|| claim(&format!("{channel}Message"))) else {
                continue;
            };
            let old = std::mem::replace(&mut self.records[*id], new.clone());
            for name in self.enums.iter_mut().chain(&mut self.kinds) {
                let rest = name
                    .strip_prefix(&old)
                    .filter(|rest| rest.starts_with(char::is_uppercase));
                if let Some(derived) = rest.and_then(|rest| claim(&format!("{new}{rest}"))) {
                    *name = derived;
                }
            }
        }
    }
}
