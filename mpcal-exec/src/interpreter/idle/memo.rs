//! [`StepMemo`], which keeps the results of a process's steps by the global variables that they have accessed.
//!
//! A search has many idle states, but their witnesses consist of few distinct steps. The memo table only saves time, so
//! a state's verdict does not depend on the states that were tested before it.

use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::{PoisonError, RwLock};

use foldhash::HashMap;
use foldhash::fast::FixedState;
use mpcal_values::Value;

use crate::interpreter::program::{Process, State};

/// The total weight of the results at which the table starts again.
const MAX_WEIGHT: usize = 1 << 16;

/// A table of results of the type `T`, which also depend on an argument of the type `A`. All threads share it.
pub(super) struct StepMemo<A, T>(RwLock<Entries<A, T>>);

struct Entries<A, T> {
    /// The lists of global variables that the steps of each process have accessed.
    access_lists: HashMap<usize, Vec<Vec<u16>>>,
    by_hash: HashMap<u64, Entry<A, T>>,
    weight: usize,
}

struct Entry<A, T> {
    process: Process,
    argument: A,
    /// The index and the value of each accessed global variable.
    globals: Vec<(u16, Value)>,
    result: T,
}

/// A result with what is needed to store it.
pub(super) struct Computed<T> {
    pub(super) result: T,
    /// The global variables that the computation has accessed.
    pub(super) touched: Vec<u16>,
    /// The number of transitions in the result.
    pub(super) weight: usize,
}

impl<A, T> Default for Entries<A, T> {
    fn default() -> Self {
        Self {
            access_lists: HashMap::default(),
            by_hash: HashMap::default(),
            weight: 0,
        }
    }
}

impl<A, T> Default for StepMemo<A, T> {
    fn default() -> Self {
        Self(RwLock::default())
    }
}

impl<A: Eq + Hash, T: Clone> StepMemo<A, T> {
    /// Returns the result of `compute` for the process with this `index` in `state`.
    pub(super) fn get(
        &self,
        state: &State,
        index: usize,
        argument: A,
        compute: impl FnOnce() -> Computed<T>,
    ) -> T {
        let process = &state.processes[index];
        let global = |at: u16| &state.globals[usize::from(at)];
        let process_hash = FixedState::default().hash_one((process, &argument));
        let hash = |touched: &[u16]| {
            let mut hasher = FixedState::with_seed(process_hash).build_hasher();
            for at in touched {
                (at, global(*at)).hash(&mut hasher);
            }
            hasher.finish()
        };

        let entries = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let is_match = |entry: &&Entry<A, T>| {
            entry.argument == argument
                && entry.process == *process
                && entry.globals.iter().all(|(at, old)| global(*at) == old)
        };
        let mut lists = entries.access_lists.get(&index).into_iter().flatten();
        if let Some(entry) =
            lists.find_map(|list| entries.by_hash.get(&hash(list)).filter(is_match))
        {
            return entry.result.clone();
        }
        drop(entries);

        let Computed {
            result,
            touched,
            weight,
        } = compute();
        let key = hash(&touched);
        let entry = Entry {
            process: process.clone(),
            argument,
            globals: touched
                .iter()
                .map(|at| (*at, global(*at).clone()))
                .collect(),
            result: result.clone(),
        };

        let mut entries = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if entries.weight > MAX_WEIGHT {
            *entries = Entries::default();
        }
        entries.weight += 1 + weight;
        entries.by_hash.insert(key, entry);
        let lists = entries.access_lists.entry(index).or_default();
        if !lists.contains(&touched) {
            lists.push(touched);
        }
        result
    }
}
