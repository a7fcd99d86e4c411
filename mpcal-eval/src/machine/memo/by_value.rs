//! Memo tables that are keyed by the values of a term's inputs, for random walks.
//!
//! The body of `\A a, b \in Servers : P(log[a], log[b])` depends only on two logs. Under that key, all pairs of servers
//! share their results, and it does not matter whether the layout has a slot for each log.
//!
//! Computing the key reads every input, even one that the term would skip. That widens the keys of the enclosing actions,
//! on which an exhaustive search relies, so only a [private](Machine::is_private) machine uses these tables.

use std::collections::{BTreeMap, BTreeSet};

use super::factor;
use crate::machine::{Code, Eval, Machine, NEXT, ReadSet};
use crate::value::ValueId;

/// The number of subterms that count as one unit of [work](Machine::work). Most do not count their own.
const TERMS_PER_WORK: u32 = 4;

const CACHED_ROWS: usize = 64;

/// A name whose value is known before a term is evaluated.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Variable(u32),
    Local(u32),
}

/// A value on which a term depends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Input {
    Whole(Source),
    /// The value of a function at the key in this local.
    Entry(Source, u32),
}

/// Inputs, each with its random multiplier.
type Summands = Vec<(Input, u128)>;

/// A place in the code whose result is a function of its inputs.
pub(crate) struct ValueSite {
    table: usize,
    /// For some locals, their *rows*: the entries of variables at the key in that local.
    rows: Vec<(u32, Summands)>,
    others: Summands,
    key_work: u64,
    uncounted_work: u64,
}

/// The hash of a row, which a loop over pairs needs many times in one state.
#[derive(Clone)]
pub(crate) struct RowHash {
    id: RowId,
    hash: u128,
    reads: ReadSet,
}

#[derive(Clone, PartialEq, Eq)]
struct RowId {
    table: usize,
    local: u32,
    key: ValueId,
    side: usize,
    version: u64,
}

impl ValueSite {
    /// Creates the site of a term with `size` subterms.
    pub(crate) fn new(table: usize, inputs: BTreeSet<Input>, size: u32) -> Self {
        let key_work = inputs.len() as u64;
        let mut rows = BTreeMap::<u32, Summands>::new();
        let mut others = Vec::new();
        for summand in inputs.into_iter().zip((1..).map(factor)) {
            if let (Input::Entry(Source::Variable(_), local), _) = summand {
                rows.entry(local).or_default().push(summand);
            } else {
                others.push(summand);
            }
        }

        // A single row is usually needed only once.
        if rows.len() == 1 {
            others.extend(std::mem::take(&mut rows).into_values().flatten());
        }
        Self {
            table,
            rows: rows.into_iter().collect(),
            others,
            key_work,
            uncounted_work: (size / TERMS_PER_WORK).into(),
        }
    }
}

impl Machine {
    /// Returns the result of `code`, from the table of `site` if possible.
    #[inline]
    pub(crate) fn memoized_by_value(&mut self, site: &ValueSite, code: &Code) -> Eval {
        if !self.is_private || self.memo.tables[site.table].skips() {
            return code.run(self);
        }

        let key = self.value_key(site);
        self.work += site.key_work;
        if let Some(result) = key.and_then(|key| self.memo.tables[site.table].find(key)) {
            return Ok(ValueId(result));
        }

        let start = self.work;
        let result = code.run(self)?;

        // A hit would skip the differences from TLC that the callers have yet to record.
        let is_storable = self.withheld == 0 && self.is_self_contained(result);
        if let Some(key) = key.filter(|_| is_storable) {
            self.memo.insert(site.table, key, result.0, self.work);
        }

        let work = self.work - start + site.uncounted_work;
        self.memo.tables[site.table].count_miss(work, site.key_work);
        Ok(result)
    }

    /// Returns the hash of the inputs, or `None` unless each has an explicit value.
    fn value_key(&mut self, site: &ValueSite) -> Option<u128> {
        let mut hash = self.sum(&site.others)?.wrapping_add(const { factor(0) });
        for (local, row) in &site.rows {
            hash = hash.wrapping_add(self.row_hash(site.table, *local, row)?);
        }
        Some(hash)
    }

    #[inline(always)]
    fn row_hash(&mut self, table: usize, local: u32, row: &Summands) -> Option<u128> {
        // A version does not cover the set of assigned variables.
        let side = self.state.side;
        if side == NEXT && !self.state.is_complete() {
            return self.sum(row);
        }

        let key = self.locals[local as usize];
        let version = self.state.version(side);
        let id = RowId {
            table,
            local,
            key,
            side,
            version,
        };

        // Keys, locals and tables are mostly consecutive, so eight keys and three locals fit without a collision.
        let at = (8 * (local as usize + 3 * table) + key.0 as usize) % CACHED_ROWS;
        let cached = self.state.row_hashes.get(at).and_then(Option::as_ref);
        if let Some(known) = cached.filter(|known| known.id == id) {
            self.state.reads = self.state.reads.union(known.reads);
            return Some(known.hash);
        }

        let outer = std::mem::replace(&mut self.state.reads, ReadSet::EMPTY);
        let hash = self.sum(row);
        let reads = self.state.reads;
        self.state.reads = reads.union(outer);

        self.state.row_hashes.resize(CACHED_ROWS, None);
        self.state.row_hashes[at] = hash.map(|hash| RowHash { id, hash, reads });
        hash
    }

    #[inline]
    fn sum(&mut self, summands: &Summands) -> Option<u128> {
        let mut hash = 0_u128;
        for (input, multiplier) in summands {
            let value = match *input {
                Input::Whole(source) => self.source(source)?,
                Input::Entry(function, key) => {
                    let function = self.source(function)?;
                    self.entry(function, self.locals[key as usize])?
                }
            };
            if !self.is_self_contained(value) {
                return None;
            }
            hash = hash.wrapping_add(multiplier.wrapping_mul(value.0.into()));
        }
        Some(hash)
    }

    #[inline(always)]
    fn is_self_contained(&self, value: ValueId) -> bool {
        // A place or a closure may read the state later, so its id does not determine its value.
        !value.is_lazy() && !self.store.has_nested_closures
    }

    #[inline(always)]
    fn source(&mut self, source: Source) -> Option<ValueId> {
        match source {
            Source::Variable(variable) => self.assigned_variable(variable as usize),
            Source::Local(local) => {
                Some(self.locals[local as usize]).filter(|value| *value != ValueId::NONE)
            }
        }
    }

    /// Returns `function[key]`, if that needs no evaluation.
    #[inline(always)]
    fn entry(&mut self, function: ValueId, key: ValueId) -> Option<ValueId> {
        if key.is_lazy() {
            return None;
        }
        if function.is_function() {
            return self.store.lookup(function, key);
        }

        let place = function.as_place()?;
        let node = &self.state.layout.nodes[place / 2];
        let count = node.child_count as usize;
        let at = self.store.key_position(node.shape, count, key)?;

        // An entry that is split again has no single value.
        let slot = node.is_flat.then_some(node.slots.start + at as u32)?;
        Some(self.read(slot, place % 2))
    }
}
