//! The states and steps of an engine that has its own [`Encoding`], such as generated code.

use std::ops::Range;

use parking_lot::Mutex;

use super::{Evaluator, Successor};
use crate::machine::{Machine, NEXT};
use crate::processes::{Decoder, Encoding};
use crate::value::ValueId;

/// One thread's cache of decoded components.
pub(super) struct Decoding {
    /// The decoder. The mutex is never locked, and only keeps an evaluator `Sync`.
    decoder: Mutex<Decoder>,
    /// For each component and id, the range of its `entries`.
    known: Vec<Vec<Option<Range<u32>>>>,
    /// The variable, the key and the value of each entry.
    entries: Vec<(u32, Option<ValueId>, ValueId)>,
}

impl Decoding {
    pub(super) fn new(encoding: &Encoding) -> Self {
        Self {
            decoder: Mutex::new((encoding.decoder)()),
            known: vec![Vec::new(); encoding.width],
            entries: Vec::new(),
        }
    }

    /// Writes the components in which `next` differs from `current` to the next state.
    #[inline]
    pub(super) fn write_differences(&mut self, m: &mut Machine, current: &[u32], next: &[u32]) {
        for (component, (old, new)) in current.iter().zip(next).enumerate() {
            if old != new {
                self.write(m, component, *new);
            }
        }
    }

    /// Writes the value `id` of `component` to the next state.
    fn write(&mut self, m: &mut Machine, component: usize, id: u32) {
        let known = self.known[component].get(id as usize).cloned().flatten();
        for at in known.unwrap_or_else(|| self.decode(m, component, id)) {
            let (variable, key, value) = self.entries[at as usize];
            let written = match key {
                None => m.write_node(variable as usize, value),
                Some(key) => {
                    let start = m.stack.len();
                    m.stack.push(key);
                    let updated =
                        m.update_variable(variable as usize, [start, start + 1], &|_, _| Ok(value));
                    m.stack.truncate(start);
                    updated
                }
            };
            written.expect("an entry is an explicit value at an existing key");
        }
    }

    #[cold]
    fn decode(&mut self, m: &mut Machine, component: usize, id: u32) -> Range<u32> {
        let start = self.entries.len() as u32;
        for entry in self.decoder.get_mut()(component, id) {
            let key = entry.key.map(|key| m.store.intern_value(&key));
            let value = m.store.intern_value(&entry.value);
            self.entries.push((entry.variable as u32, key, value));
        }

        let known = &mut self.known[component];
        known.resize(known.len().max(id as usize + 1), None);
        known[id as usize]
            .insert(start..self.entries.len() as u32)
            .clone()
    }
}

impl Evaluator {
    /// Adds the step from the current state to `next`, which another engine has computed, to the successors.
    #[doc(hidden)]
    pub fn push_successor(&mut self, next: &[u32]) {
        let found = &mut self.found;
        let first_change = found.changes.len() as u32;
        let pairs = (0..).zip(self.loaded.iter().zip(next));
        let changed = pairs.filter(|(_, (old, new))| old != new);
        found
            .changes
            .extend(changed.map(|(component, (_, new))| [component, *new]));

        self.select_state(next);
        let state = &self.machine.state;
        let found = &mut self.found;
        let first_write = found.writes.len() as u32;
        let written = |slot: &u32| (*slot, state.values[2 * *slot as usize + NEXT]);
        found.writes.extend(state.trail.iter().map(written));

        found.list.push(Successor {
            label: 0,
            weight: 1,
            changes: first_change..found.changes.len() as u32,
            writes: first_write..found.writes.len() as u32,
        });
    }
}
