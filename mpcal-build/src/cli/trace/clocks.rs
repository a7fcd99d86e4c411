//! Vector clocks for recorded steps, inferred from the values that the steps read and write.
//!
//! Step logs contain no clocks. A read of a value at an index is assumed to come from the latest write of that value at
//! the same index, so the resulting happens-before relation is a heuristic.

use std::collections::{BTreeMap, HashMap};

use mpcal_check::trace::Step;

/// A vector clock: for each process, the number of its steps that happened before or at an event.
pub(super) type VectorClock = BTreeMap<String, usize>;

/// A tracker that infers a vector clock for each recorded step, by matching the values that steps read with earlier
/// writes. Steps must be added in order of time.
#[derive(Default)]
pub(super) struct VectorClocks {
    /// The current vector clock of each process.
    current: HashMap<String, VectorClock>,
    /// The latest write of each value, used to guess which step a later read got its value from.
    ///
    /// The key is `(index, value)`, where the index is the subscript of the write, such as `i` in `net[i] := v`. The
    /// entry holds the writing process and its vector clock at the time of the write.
    last_writes: HashMap<(String, String), (String, VectorClock)>,
}

impl VectorClocks {
    /// Updates the vector clock of `process` for its next step, and returns the new clock.
    ///
    /// The process's own entry is incremented. For each value that `step` reads, the clock of the step that wrote the
    /// value is merged in.
    pub(super) fn advance(&mut self, process: &str, step: &Step) -> &VectorClock {
        let accesses = step.accesses();
        let clock = self.current.entry(process.to_owned()).or_default();
        *clock.entry(process.to_owned()).or_default() += 1;
        for access in accesses.iter().filter(|access| !access.is_write) {
            let key = access
                .value
                .as_ref()
                .map(|value| (access.index.to_string(), value.to_string()));
            let last_write = key
                .and_then(|key| self.last_writes.get(&key))
                .filter(|(writer, _)| writer != process);
            for (other, count) in last_write.iter().flat_map(|(_, known)| known) {
                let known = clock.entry(other.clone()).or_default();
                *known = (*known).max(*count);
            }
        }
        for access in accesses.iter().filter(|access| access.is_write) {
            if let Some(value) = &access.value {
                let key = (access.index.to_string(), value.to_string());
                self.last_writes
                    .insert(key, (process.to_owned(), clock.clone()));
            }
        }
        clock
    }
}
