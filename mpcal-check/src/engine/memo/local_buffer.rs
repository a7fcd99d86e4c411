//! A thread-local buffer of cache entries that have not been published to the shared memo table yet. It stays small, so
//! lookups use linear search.

use std::ops::Range;

use super::outcomes::SuccessorsId;
use crate::model::system::StateVector;

/// The memoized result of running one critical section. The key is the process's local state, plus the values of the
/// variables that the section accessed. The result is `successors`.
#[derive(Clone, Copy)]
pub(super) struct CacheEntry<'f> {
    /// The id of the local state that the process was in before it ran the critical section.
    pub(super) process: u32,
    /// The indices of the variables that the critical section accessed.
    pub(super) touched: &'f [u16],
    /// For each variable in `touched`, the id of the value that it had before the critical section ran.
    pub(super) values: &'f [u32],
    pub(super) successors: SuccessorsId,
}

/// The successors that one thread has computed for one process, but has not yet added to the shared cache. All entries
/// share a few flat arrays, so an entry needs no allocation of its own.
#[derive(Default)]
pub(super) struct LocalBuffer {
    /// The buffered cache entries. Each is a triple:
    ///
    /// 1. The id of the local state from which the process ran.
    /// 2. The range of `touched` and `values` that lists the variables that the process accessed, and their values.
    /// 3. The resulting successors.
    items: Vec<(u32, Range<usize>, SuccessorsId)>,
    touched: Vec<u16>,
    values: Vec<u32>,
}

impl LocalBuffer {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub(super) fn clear(&mut self) {
        self.items.clear();
        self.touched.clear();
        self.values.clear();
    }

    /// Buffers a new cache entry: running a critical section in `state` gave `successors`.
    ///
    /// `touched` lists the variables that the section accessed. `process` is the id of the local state from which the
    /// process ran.
    pub(super) fn push(
        &mut self,
        process: u32,
        state: &StateVector,
        touched: &[u16],
        successors: SuccessorsId,
    ) {
        let start = self.touched.len();
        self.touched.extend_from_slice(touched);
        self.values
            .extend(touched.iter().map(|at| state[usize::from(*at)]));
        self.items
            .push((process, start..self.touched.len(), successors));
    }

    /// Searches this buffer for the successors of a process in `state`. `process` is the id of the process's local
    /// state.
    ///
    /// An entry matches if it has the same local state, and its variables have the same values as in `state`. The
    /// newest entries are tried first, because they are the most likely to match.
    pub(super) fn find(&self, process: u32, state: &StateVector) -> Option<SuccessorsId> {
        let is_match = |finding: &CacheEntry<'_>| {
            finding.process == process
                && finding
                    .touched
                    .iter()
                    .zip(finding.values)
                    .all(|(at, value)| state[usize::from(*at)] == *value)
        };
        self.entries()
            .rfind(is_match)
            .map(|finding| finding.successors)
    }

    pub(super) fn entries(&self) -> impl DoubleEndedIterator<Item = CacheEntry<'_>> {
        self.items
            .iter()
            .map(|(process, at, successors)| CacheEntry {
                process: *process,
                touched: &self.touched[at.clone()],
                values: &self.values[at.clone()],
                successors: *successors,
            })
    }
}
