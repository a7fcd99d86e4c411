//! A bounded map from the ids of members, which forgets the entry that was set longest ago.

use std::collections::BTreeMap;

use crate::value::Value;

/// The number of ids that a node remembers.
const CAPACITY: usize = 1 << 16;

pub(super) struct History<T> {
    /// The key in `entries` of each id.
    serials: BTreeMap<Value, u64>,
    entries: BTreeMap<u64, (Value, T)>,
}

impl<T> History<T> {
    pub(super) fn new() -> Self {
        Self {
            serials: BTreeMap::new(),
            entries: BTreeMap::new(),
        }
    }

    pub(super) fn get(&self, id: &Value) -> Option<&T> {
        let (_, value) = self.entries.get(self.serials.get(id)?)?;
        Some(value)
    }

    pub(super) fn insert(&mut self, id: Value, value: T) {
        let serial = self
            .entries
            .last_key_value()
            .map_or(0, |(last, _)| last + 1);
        if let Some(previous) = self.serials.insert(id.clone(), serial) {
            self.entries.remove(&previous);
        }
        self.entries.insert(serial, (id, value));

        if self.entries.len() > CAPACITY
            && let Some((_, (oldest, _))) = self.entries.pop_first()
        {
            self.serials.remove(&oldest);
        }
    }

    /// Returns the entries, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(Value, T)> {
        self.entries.values()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_that_was_set_longest_ago_is_forgotten() {
        let mut history = History::new();
        for id in [0, 1, 0].into_iter().chain(2..=CAPACITY as i64) {
            history.insert(Value::Int(id), id);
        }

        assert_eq!(history.get(&Value::Int(0)), Some(&0));
        assert_eq!(history.get(&Value::Int(1)), None);
        assert_eq!(history.iter().count(), CAPACITY);
    }
}
