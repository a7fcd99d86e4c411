//! Memoization of invariants, constraints and properties, keyed by the values of the variables that they read.
//!
//! A predicate usually reads only a few parts of a process's local state, such as the local variables `role` and
//! `term`. Many local states have the same values in those parts. The value of each part is therefore interned
//! separately, and the cache key is made of the resulting ids. The predicate is evaluated once for each combination of
//! those ids.
//!
//! A predicate's read set is discovered dynamically and only grows. Results are cached at two levels: a thread looks in
//! its own cache, then in a cache that all threads share, and only then evaluates the predicate.

use std::collections::BTreeSet;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use mpcal_compiler::eval::{Evaluation, Part};
use mpcal_values::Value;
use parking_lot::{Mutex, MutexGuard};

use super::engine::Engine;
use super::{ModelContext, NamedPredicate, PredicateKind};
use crate::collections::interner::Interner;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, StateVector};

/// The number of cache misses between two checks of a predicate's hit rate. If the rate is too low, caching is turned
/// off for that predicate.
const HIT_RATE_INTERVAL: u64 = 1 << 16;

/// The maximum number of predicate results in a cache, which bounds its memory.
///
/// Each thread has a cache of this size for each predicate. The cache that all threads share has this size in total,
/// divided evenly among its shards. A thread's cache or a shard is cleared when it is full.
const CAPACITY: usize = 1 << 18;

/// The number of separately locked shards of [`SharedResults`]. Up to this many threads can use it at the same time.
const SHARDS: usize = 16;

/// The part of the predicate cache that all threads share.
#[derive(Default)]
pub(super) struct SharedResults {
    /// The table that assigns ids to the values that predicates read from inside a process, such as the value of one
    /// local variable. Cache keys are built from these ids.
    parts: Interner<Option<Value>>,
    /// The cached results, keyed by [`PredicateMemo::key`].
    results: [Mutex<HashMap<Fingerprint, bool, FixedState>>; SHARDS],
}

impl SharedResults {
    fn shard(&self, key: Fingerprint) -> MutexGuard<'_, HashMap<Fingerprint, bool, FixedState>> {
        self.results[key.high_bits() as usize % SHARDS].lock()
    }

    fn insert(&self, key: Fingerprint, holds: bool) {
        let mut results = self.shard(key);
        if results.len() == CAPACITY / SHARDS {
            results.clear();
        }
        results.insert(key, holds);
    }
}

/// One thread's cache of predicate results.
pub(super) struct PredicateCache {
    memo: Vec<PredicateMemo>,
    columns: Vec<Projection>,
}

/// One thread's cache for one predicate, such as an invariant. It records which variables the predicate reads, the
/// predicate's results for their values, and the hit rate.
#[derive(Default)]
struct PredicateMemo {
    /// The indices of the global variables and processes that the predicate has read, accumulated over all its
    /// evaluations. Together with `parts`, this is the predicate's read set.
    touched: BTreeSet<u16>,
    /// The items inside a process that the predicate has read, such as the label or a local variable. The set
    /// accumulates over all evaluations of the predicate.
    parts: BTreeSet<Part>,
    /// The inputs of the predicate, as locations in a state vector. They cover everything that any evaluation has read
    /// so far. The values at these locations make up the cache key.
    dependencies: Vec<Dependency>,
    /// A hash that is mixed into every cache key of this predicate. It covers the predicate's index and the set of
    /// variables that the predicate is known to read.
    ///
    /// This keeps the keys of different predicates apart. It also separates one predicate's keys from before and after
    /// that set grows.
    key_prefix: Fingerprint,
    /// The id of the value of each of the predicate's inputs (`dependencies`) at the previous lookup. Consecutive
    /// states differ little, so these ids are often unchanged and the previous result can be reused.
    numbers: Vec<u32>,
    /// The predicate's result at the previous lookup, or `None` if it is not known. It stays valid as long as the
    /// predicate's inputs, recorded in `numbers`, do not change.
    last: Option<bool>,
    results: HashMap<Fingerprint, bool, FixedState>,
    hit_count: u64,
    miss_count: u64,
    /// `true` if this predicate bypasses the cache and is evaluated every time. Caching is turned off when the
    /// predicate's inputs rarely repeat, so that most lookups miss.
    is_disabled: bool,
}

/// One input of a cached predicate, such as a variable that the predicate reads. It says where to find that input in a
/// state vector.
struct Dependency {
    is_primed: bool,
    component: usize,
    /// If the predicate reads only a part of a process's local state, such as one variable, the index of the
    /// [`Projection`] that extracts that part. `None` if the predicate reads the whole state-vector element.
    column: Option<usize>,
}

/// A table for reading one part of a process, such as a local variable, without decoding the process's whole local
/// state. It maps the id of a local state to the id of that part's value, and is filled on demand.
struct Projection {
    process: usize,
    part: Part,
    /// The lookup table. Its index is the id of a local state of `process`. The element is the id of the value that
    /// `part` has in that local state.
    numbers: Vec<u32>,
}

/// The placeholder that the predicate cache stores in place of a value's id until it has computed that id, for example
/// in an unfilled entry of a `Projection` table.
const UNKNOWN: u32 = u32::MAX;

impl PredicateCache {
    pub(super) fn new(shared: &ModelContext) -> Self {
        Self {
            memo: shared
                .predicates
                .iter()
                .map(|_| PredicateMemo::default())
                .collect(),
            columns: Vec::new(),
        }
    }

    /// Evaluates `predicates` in order, using cached results where possible. Returns the index of the first one that is
    /// false, or `None` if all are true.
    ///
    /// `states` holds a state and its successor. Only action predicates read the successor.
    pub(super) fn first_false(
        &mut self,
        shared: &ModelContext,
        engine: &Engine,
        predicates: &[usize],
        states: [&StateVector; 2],
    ) -> Result<Option<usize>, Failure> {
        for index in predicates.iter().copied() {
            let memo = &mut self.memo[index];
            if memo.read_dependencies(shared, engine, &mut self.columns, states) {
                memo.last = memo.lookup(&shared.predicate_results);
            }
            let holds = match memo.last {
                Some(holds) => {
                    memo.hit_count += 1;
                    holds
                }
                None => self.evaluate(shared, engine, index, states)?,
            };
            if !holds {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    /// Evaluates the predicate with index `test` after a cache miss, and caches the result.
    fn evaluate(
        &mut self,
        shared: &ModelContext,
        engine: &Engine,
        test: usize,
        states: [&StateVector; 2],
    ) -> Result<bool, Failure> {
        let NamedPredicate { name, kind } = &shared.predicates[test];
        let likely = &self.memo[test].touched;
        let Evaluation {
            holds,
            touched,
            parts,
        } = match kind {
            PredicateKind::State(p) => {
                engine.evaluate(states[0], likely, |seen| shared.program.evaluate(p, seen))
            }
            PredicateKind::Idle => engine.evaluate(states[0], likely, |seen| {
                shared.program.allows_stuttering(seen)
            }),
            PredicateKind::Step(a, v) => engine.with_step(states, |now, next| {
                shared.program.evaluate_step(a, v.as_ref(), now, next)
            }),
        };
        let holds = holds.map_err(|fault| shared.evaluation_failure(name, &fault))?;
        let known = &mut self.memo[test];
        known.miss_count += 1;
        // An evaluation costs much more than a lookup, so caching stays on down to one hit for every eight misses.
        if known.miss_count.is_multiple_of(HIT_RATE_INTERVAL)
            && 8 * known.hit_count < known.miss_count
        {
            *known = PredicateMemo {
                is_disabled: true,
                ..PredicateMemo::default()
            };
        }
        if known.is_disabled {
            return Ok(holds);
        }
        // If the read set has grown, the keys have a new layout and the old results can no longer be found.
        if known.widen(touched, parts) {
            known.key_prefix = Fingerprint::of_value(&(test, &known.touched, &known.parts));
            known.results.clear();
            known.dependencies = known.find_dependencies(shared, engine, &mut self.columns);
            known.numbers = vec![UNKNOWN; known.dependencies.len()];
            known.read_dependencies(shared, engine, &mut self.columns, states);
        }
        known.insert(known.key(), holds);
        shared.predicate_results.insert(known.key(), holds);
        known.last = Some(holds);
        Ok(holds)
    }
}

/// Extracts one part, such as a local variable, from a process's local state, and returns the id of that part's value.
///
/// `state` is the id of the local state. `columns` holds the tables that cache such extractions, and `columns[target]`
/// selects the process and the part. The tables for the process's other parts are filled in as well, so the local state
/// is decoded only once.
#[cold]
fn project(
    pool: &SharedResults,
    engine: &Engine,
    columns: &mut [Projection],
    target: usize,
    state: u32,
) -> u32 {
    let n = columns[target].process;
    let at = state as usize;
    let needs_variables = columns
        .iter()
        .any(|column| column.process == n && column.part != Part::Control);
    let process = if needs_variables {
        engine.process(n, state)
    } else {
        engine.control(n, state)
    };
    for Projection { part, numbers, .. } in columns.iter_mut().filter(|column| column.process == n)
    {
        numbers.resize(numbers.len().max(at + 1), UNKNOWN);
        numbers[at] = pool.parts.number(&process.part(*part));
    }
    columns[target].numbers[at]
}

impl PredicateMemo {
    /// Returns the cache key, a hash of the predicate and of the current values that it reads. All threads compute the
    /// same key for the same values.
    fn key(&self) -> Fingerprint {
        self.key_prefix
            .changed(Fingerprint::of_numbers(&self.numbers))
    }

    /// Returns the predicate's cached result for the current values of its inputs, if there is one. Tries this thread's
    /// cache first, and then `pool`, the cache that all threads share.
    fn lookup(&mut self, pool: &SharedResults) -> Option<bool> {
        let key = self.key();
        self.results.get(&key).copied().or_else(|| {
            let holds = *pool.shard(key).get(&key)?;
            self.insert(key, holds);
            Some(holds)
        })
    }

    fn insert(&mut self, key: Fingerprint, holds: bool) {
        if self.results.len() == CAPACITY {
            self.results.clear();
        }
        self.results.insert(key, holds);
    }

    /// Fetches the current values of the predicate's inputs from `states`, and stores their ids in `numbers`. Returns
    /// `true` if any input has changed since the previous call.
    fn read_dependencies(
        &mut self,
        shared: &ModelContext,
        engine: &Engine,
        columns: &mut [Projection],
        states: [&StateVector; 2],
    ) -> bool {
        let mut has_changed = false;
        for (dependency, last) in self.dependencies.iter().zip(&mut self.numbers) {
            let whole = states[usize::from(dependency.is_primed)][dependency.component];
            let number = dependency.column.map_or(whole, |column| {
                match columns[column].numbers.get(whole as usize) {
                    None | Some(&UNKNOWN) => {
                        project(&shared.predicate_results, engine, columns, column, whole)
                    }
                    Some(id) => *id,
                }
            });
            has_changed |= std::mem::replace(last, number) != number;
        }
        has_changed
    }

    /// Records the inputs that one evaluation of the predicate has read, so that cache keys can cover them. Returns
    /// `true` if any input is new.
    ///
    /// `touched` holds the indices of global variables and processes. `parts` holds the items that were read inside a
    /// process, such as local variables.
    fn widen(&mut self, touched: Vec<u16>, parts: Vec<Part>) -> bool {
        let before = self.touched.len() + self.parts.len();
        self.touched.extend(touched);
        self.parts.extend(parts);
        self.touched.len() + self.parts.len() > before
    }

    fn find_dependencies(
        &self,
        shared: &ModelContext,
        engine: &Engine,
        columns: &mut Vec<Projection>,
    ) -> Vec<Dependency> {
        let width = shared.globals.len() + shared.processes.len();
        let mut dependencies = Vec::new();
        for place in self.touched.iter().copied().map(usize::from) {
            let is_primed = place >= width;
            let place = place % width;
            let Some(process) = place.checked_sub(shared.globals.len()) else {
                dependencies.push(Dependency {
                    is_primed,
                    component: place,
                    column: None,
                });
                continue;
            };
            for part in self
                .parts
                .iter()
                .copied()
                .filter(|part| shared.first[process].part(*part).is_some())
            {
                dependencies.push(match engine.cell(process, part) {
                    Some(component) => Dependency {
                        is_primed,
                        component,
                        column: None,
                    },
                    None => Dependency {
                        is_primed,
                        component: shared.component(process),
                        column: Some(projection_index(process, part, columns)),
                    },
                });
            }
        }
        dependencies
    }
}

/// Returns the index in `columns` of the table that extracts `part`, such as a local variable, from the local states of
/// `process`. Adds an empty table if there is none yet.
fn projection_index(process: usize, part: Part, columns: &mut Vec<Projection>) -> usize {
    columns
        .iter()
        .position(|column| (column.process, column.part) == (process, part))
        .unwrap_or_else(|| {
            columns.push(Projection {
                process,
                part,
                numbers: Vec::new(),
            });
            columns.len() - 1
        })
}
