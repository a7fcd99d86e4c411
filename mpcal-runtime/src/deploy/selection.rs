//! An index from the items of a node's list of processes to the processes that they select.
//!
//! It keeps the placement of a cluster fast even if the model has many thousands of processes.

use std::collections::BTreeMap;

use crate::value::Value;

/// The positions of a plan's processes, by id and by the name of their declaration.
#[derive(Default)]
pub(super) struct Selection<'p> {
    by_id: BTreeMap<&'p Value, Vec<usize>>,
    by_name: BTreeMap<&'p str, Vec<usize>>,
}

impl<'p> Selection<'p> {
    /// Indexes `processes`, each of which is the name of a declaration and an id.
    pub(super) fn new(processes: impl Iterator<Item = (&'p str, &'p Value)>) -> Self {
        let mut index = Self::default();
        for (position, (name, id)) in processes.enumerate() {
            index.by_id.entry(id).or_default().push(position);
            index.by_name.entry(name).or_default().push(position);
        }
        index
    }

    /// Returns the processes that an item of [`NodeSpec::processes`](super::NodeSpec::processes) selects.
    pub(super) fn select(&self, item: &Value) -> Vec<usize> {
        if let Some(found) = self.by_id.get(item) {
            return found.clone();
        }
        let Value::Str(text) = item else {
            return Vec::new();
        };
        let printed = self.by_id.iter().filter(|(id, _)| id.to_string() == **text);
        let found: Vec<_> = printed
            .flat_map(|(_, positions)| positions)
            .copied()
            .collect();
        match self.by_name.get(text.as_str()) {
            Some(instances) if found.is_empty() => instances.clone(),
            _ => found,
        }
    }
}
