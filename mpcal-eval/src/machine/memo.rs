//! Memo tables for terms and actions, keyed by the bound names and the state slots that an evaluation reads.
//!
//! The slots that an evaluation will read are not known in advance, so each table *predicts* them from earlier
//! evaluations. An entry is stored only under a set of slots that includes all that were read. A wrong prediction
//! therefore costs a miss and never gives a wrong result.
//!
//! A table is a lossy cache that grows with its use. It compares the work that its hits save with the cost of its
//! lookups, and switches itself off for a while if it does not pay.
//!
//! An entry stores a 96-bit universal hash of its key, not the key.
//!
//! **Every read is recorded.** Any other cache in the machine must also store the reads behind its value, and report
//! them on a hit. Otherwise the key of an enclosing table would miss a slot.

mod blockers;
mod by_value;

use foldhash::HashMap;

use self::blockers::Blocker;
pub(super) use self::by_value::RowHash;
pub(crate) use self::by_value::{Input, Source, ValueSite};
use super::{Eval, Machine, NEXT, NOW, ReadSet};
use crate::value::ValueId;

/// A place in the code whose results are memoized.
pub(crate) struct Site {
    /// The index of the site's table.
    pub(crate) table: usize,
    /// The locals that the code reads.
    pub(crate) locals: Box<[u32]>,
}

/// The memo tables of all sites on one thread.
#[derive(Clone, Default)]
pub(crate) struct MemoTables {
    tables: Vec<Table>,
    /// The blocker of the site with each table.
    blockers: Vec<Option<Blocker>>,
    /// The sets of registers that occur in keys. Set 0 is empty.
    key_sets: Vec<KeySet>,
    key_set_ids: HashMap<ReadSet, u16>,
    /// The random multiplier for each register.
    factors: Vec<u128>,
    /// The registers that are part of a state.
    state_registers: Option<ReadSet>,
    /// The encoded results of actions, to which table entries refer by their offsets.
    pub(crate) outcomes: Vec<u32>,
    /// The encoded results of the actions that are being evaluated, innermost last.
    pub(crate) pending: Vec<u32>,
    /// The number of bytes in all tables.
    bytes: usize,
    /// `true` to bypass the tables of actions.
    pub(crate) is_tracing: bool,
}

#[derive(Clone)]
struct KeySet {
    reads: ReadSet,
    registers: Box<[u32]>,
    /// The term of the hash that distinguishes this set from the others.
    salt: u128,
    /// `true` if a register belongs to the next state, which makes the set of assigned variables part of the key.
    reads_next: bool,
}

#[derive(Clone, Default)]
struct Table {
    /// The number of evaluations that bypass the table before it is tried again.
    pause: u32,
    /// The entries, in pairs: the high 96 bits of the key's hash, and the result.
    entries: Vec<[u128; 2]>,
    predictor: Option<Box<Predictor>>,
    /// The number of insertions since the table last grew.
    insertions: usize,
    /// The machine's [work](Machine::work) at the latest insertion.
    written_at: u64,
    /// The number of periods in a row in which the table did not pay.
    strikes: u32,
    /// The hits and misses of the current period, and the work of those misses.
    hits: u32,
    misses: u32,
    miss_work: u64,
}

/// The prediction of the registers that an evaluation will read.
///
/// The first stage finds the registers that all evaluations with the same locals have read, such as `pc[self]`. Their
/// values select the prediction in the second stage.
#[derive(Clone)]
struct Predictor {
    /// For each hash of the locals, up to two registers that select the prediction.
    selectors: [[u16; 2]; SELECTOR_COUNT],
    /// For each hash of the locals, the key set that every evaluation has read, or [`UNSEEN`].
    common: [u16; SELECTOR_COUNT],
    predictions: [u16; PREDICTION_COUNT],
}

const SELECTOR_COUNT: usize = 64;
const PREDICTION_COUNT: usize = 1024;
/// The marker for a missing register or key set.
const UNSEEN: u16 = u16::MAX;
/// The id of the key set with every register of a state, which [`Machine::state_registers`] creates.
const ALL_REGISTERS: u16 = 1;

/// The number of entry pairs in a new table.
const MIN_PAIRS: usize = 16;
/// The largest number of entry pairs in one table, and the largest size of all tables in bytes.
const MAX_PAIRS: usize = 1 << 19;
const MAX_BYTES: usize = 192 << 20;
/// The number of entry pairs beyond which a lookup probably misses the processor's cache.
const CACHED_PAIRS: usize = 1 << 12;
/// The estimated costs of using a table, in units of [work](Machine::work).
const LOOKUP_WORK: u64 = 5;
const CACHE_MISS_WORK: u64 = 8;
const INSERTION_WORK: u64 = 12;
/// The number of misses after which a table checks whether it pays.
const PERIOD: u32 = 256;

/// The part of a key that does not depend on the prediction.
#[derive(Clone, Copy)]
pub(crate) struct Lookup {
    hash: u128,
    work: u64,
    reads: ReadSet,
}

/// Returns a pseudo-random multiplier that depends only on `seed`.
///
/// Keys are sums of multiples, so any simple relation between multipliers makes keys collide. Shifts and multiplications
/// often commute with doubling, which the addition in each round prevents.
const fn factor(seed: u64) -> u128 {
    let mut x = seed as u128;
    let mut round = 0;
    while round < 5 {
        x = x.wrapping_add(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
        x = x.wrapping_mul(0xd6e8_feb8_6659_fd93_2545_f491_4f6c_dd1d);
        x ^= x >> 61;
        round += 1;
    }
    x | 1
}

/// The multipliers for the parts of a key other than registers: the side, the assigned variables and the locals.
const FACTORS: [u128; 3 + Site::MAX_LOCALS] = {
    let mut factors = [0; 3 + Site::MAX_LOCALS];
    let mut at = 0;
    while at < factors.len() {
        factors[at] = factor((1 << 40) + at as u64);
        at += 1;
    }
    factors
};

impl Site {
    /// The largest number of locals in a key.
    pub(crate) const MAX_LOCALS: usize = 12;
}

impl Predictor {
    /// Returns the indices of the selector and of the prediction for a key.
    #[inline(always)]
    fn locate(&self, hash: u128, values: &[ValueId]) -> (usize, usize) {
        let high = (hash >> 64) as u64;
        let selector = (high >> 58) as usize % SELECTOR_COUNT;
        let value = |register: u16| {
            values
                .get(usize::from(register))
                .map_or(0, |value| u64::from(value.0))
        };
        let [first, second] = self.selectors[selector].map(value);
        (
            selector,
            ((high ^ (first << 32 | second)).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 54) as usize
                % PREDICTION_COUNT,
        )
    }
}

impl Table {
    #[inline(always)]
    fn pair(&self, hash: u128) -> usize {
        (((hash >> 96) as u64 * self.entries.len() as u64) >> 32) as usize
    }

    /// Counts down a pause, and returns `true` while it lasts.
    #[inline(always)]
    fn skips(&mut self) -> bool {
        let is_paused = self.pause > 0;
        self.pause -= u32::from(is_paused);
        is_paused
    }

    /// Returns the result for `key`, and counts the hit.
    #[inline(always)]
    fn find(&mut self, key: u128) -> Option<u32> {
        let matches = |entry: u128| (entry ^ key) >> 32 == 0;
        let [first, second] = *self.entries.get(self.pair(key))?;
        let entry = if matches(first) { first } else { second };
        if !matches(entry) {
            return None;
        }

        self.hits = self.hits.saturating_add(1);
        Some(entry as u32)
    }

    /// Counts a miss whose evaluation took `work`, and whose key took `key_work`.
    #[inline]
    fn count_miss(&mut self, work: u64, key_work: u64) {
        self.misses += 1;
        self.miss_work += work;
        if self.misses >= PERIOD {
            self.review(key_work);
        }
    }

    fn insert(&mut self, entry: u128) {
        let at = self.pair(entry);
        self.entries[at] = [entry, self.entries[at][0]];
    }

    /// Ends a period: pauses the table if its hits have saved less work than its lookups have cost.
    #[cold]
    fn review(&mut self, key_work: u64) {
        let hits = u64::from(self.hits);
        let misses = u64::from(self.misses);
        let lookup = LOOKUP_WORK
            + key_work
            + if self.entries.len() > CACHED_PAIRS {
                CACHE_MISS_WORK
            } else {
                0
            };
        if hits * self.miss_work / misses >= (hits + misses) * lookup + misses * INSERTION_WORK {
            self.strikes = self.strikes.saturating_sub(1);
        } else {
            self.pause = (self.hits.min(1 << 16) + self.misses) << self.strikes;
            self.strikes = (self.strikes + 1).min(12);
        }
        (self.hits, self.misses, self.miss_work) = (0, 0, 0);
    }
}

impl MemoTables {
    /// Adds a table and returns its index.
    pub(crate) fn add_table(&mut self) -> usize {
        self.tables.push(Table::default());
        self.tables.len() - 1
    }

    /// Stores a result, and grows the table if it is crowded. `work` is the machine's current [work](Machine::work).
    #[inline]
    fn insert(&mut self, table: usize, key: u128, result: u32, work: u64) {
        let table = &mut self.tables[table];
        table.insertions += 1;
        table.written_at = work;

        let len = table.entries.len();
        let max_len = if table.strikes > 1 {
            CACHED_PAIRS / 4
        } else {
            MAX_PAIRS
        };
        if len == 0 {
            table.entries = vec![[0; 2]; MIN_PAIRS];
        } else if table.insertions > len && len < max_len && self.bytes < MAX_BYTES {
            let old = std::mem::replace(&mut table.entries, vec![[0; 2]; 2 * len]);
            for entry in old.as_flattened().iter().rev().filter(|entry| **entry != 0) {
                table.insert(*entry);
            }
            table.insertions = 0;
            self.bytes += size_of_val(&old[..]);
        }
        table.insert(key >> 32 << 32 | u128::from(result));
    }

    /// Copies the pending results from `start` on to the outcomes, and returns their offset, or 0 if there are none.
    pub(crate) fn store_pending(&mut self, start: usize) -> u32 {
        if self.pending.len() == start {
            return 0;
        }

        // Offset 0 means that the action is disabled, so no list may start there.
        self.outcomes.resize(self.outcomes.len().max(1), 0);
        let offset = self.outcomes.len() as u32;
        self.outcomes.push((self.pending.len() - start) as u32);
        self.outcomes.extend_from_slice(&self.pending[start..]);
        offset
    }

    /// Empties the tables if the outcomes have grown too large. No action may be running.
    #[inline]
    pub(crate) fn limit_outcomes(&mut self) {
        if size_of_val(&self.outcomes[..]) > MAX_BYTES / 2 {
            self.clear();
        }
    }

    /// Empties each table that has had an insertion since the machine had done this much `work`.
    pub(super) fn forget_since(&mut self, work: u64) {
        self.blockers.clear();
        for table in self
            .tables
            .iter_mut()
            .filter(|table| table.written_at >= work && !table.entries.is_empty())
        {
            self.bytes -= size_of_val(&table.entries[MIN_PAIRS..]);
            table.entries = vec![[0; 2]; MIN_PAIRS];
            table.insertions = 0;
        }
    }

    /// Moves the outcomes into the buffer of `old`.
    pub(crate) fn recycle(&mut self, mut old: Self) {
        old.outcomes.clone_from(&self.outcomes);
        self.outcomes = old.outcomes;
    }

    /// Removes all entries and predictions.
    pub(crate) fn clear(&mut self) {
        *self = Self {
            tables: vec![Table::default(); self.tables.len()],
            ..Self::default()
        };
    }
}

impl Machine {
    /// Returns `true` if the site's table is paused, so that the evaluation must bypass it.
    #[inline(always)]
    pub(crate) fn skips(&mut self, site: &Site) -> bool {
        self.memo.tables[site.table].skips()
    }

    /// Returns the result of `compute` at this site, from the memo table if possible.
    #[inline(always)]
    pub(crate) fn memoized(
        &mut self,
        site: &Site,
        compute: impl FnOnce(&mut Self) -> Eval,
    ) -> Eval {
        if self.skips(site) {
            return compute(self);
        }
        match self.look_up(site, false) {
            Ok(result) => Ok(ValueId(result)),
            Err(hash) => {
                let lookup = self.begin(hash);
                let result = compute(self);
                self.end(
                    site,
                    lookup,
                    result.as_ref().ok().map(|value| value.0),
                    false,
                );
                result
            }
        }
    }

    #[inline(always)]
    fn assigned_hash(&self) -> u128 {
        self.state.unassigned.iter().fold(0, |hash: u128, word| {
            let low = FACTORS[1].wrapping_mul(u128::from(*word as u32));
            hash.wrapping_mul(const { factor(3 << 40) })
                .wrapping_add(low)
                .wrapping_add(FACTORS[2].wrapping_mul(u128::from(word >> 32)))
        })
    }

    #[inline(always)]
    fn key_hash(&self, hash: u128, set: &KeySet) -> u128 {
        // The slot of an unassigned variable holds its current value, so the values alone do not show whether reading
        // it in the next state would fail.
        let start = hash.wrapping_add(set.salt).wrapping_add(if set.reads_next {
            self.assigned_hash()
        } else {
            0
        });
        set.registers.iter().fold(start, |hash, register| {
            let value = self.state.values[*register as usize];
            hash.wrapping_add(
                self.memo.factors[*register as usize].wrapping_mul(u128::from(value.0)),
            )
        })
    }

    /// Returns the site's stored result for the current locals and state. On a miss, returns the argument for
    /// [`begin`](Self::begin). The result of an action also depends on the variables that are assigned already.
    pub(crate) fn look_up(&mut self, site: &Site, is_action: bool) -> Result<u32, u128> {
        // Under a prime, the same code reads other registers.
        let mut hash = if self.state.side == NEXT {
            FACTORS[0]
        } else {
            0
        };
        for (local, factor) in site.locals.iter().zip(&FACTORS[3..]) {
            hash =
                hash.wrapping_add(factor.wrapping_mul(u128::from(self.locals[*local as usize].0)));
        }
        if is_action {
            hash = hash.wrapping_add(self.assigned_hash());
        }

        self.work += LOOKUP_WORK;
        let table = &self.memo.tables[site.table];
        let Some(predictor) = &table.predictor else {
            return Err(hash);
        };

        let set = &self.memo.key_sets
            [usize::from(predictor.predictions[predictor.locate(hash, &self.state.values).1])];
        let key = self.key_hash(hash, set);
        let result = self.memo.tables[site.table].find(key).ok_or(hash)?;

        // An enclosing site stores its result under the registers that were read. Without these, it would reuse that
        // result in states that differ only in what this site depends on.
        self.state.reads = self.state.reads.union(set.reads);
        Ok(result)
    }

    /// Starts to record the reads and the work of an evaluation that missed.
    #[inline]
    pub(crate) fn begin(&mut self, hash: u128) -> Lookup {
        Lookup {
            hash,
            work: self.work,
            reads: std::mem::replace(&mut self.state.reads, ReadSet::EMPTY),
        }
    }

    /// Ends the evaluation that [`begin`](Self::begin) started, and stores its result if it has one.
    ///
    /// An action starts with an empty trail. What it reads in the next state is therefore either its own write or a copy
    /// of the current state.
    pub(crate) fn end(
        &mut self,
        site: &Site,
        lookup: Lookup,
        result: Option<u32>,
        is_action: bool,
    ) {
        // The reads of a failed evaluation count too, because a caller may catch the error and store a result.
        let reads = self.state.reads;
        self.state.reads = lookup.reads.union(reads);

        // A hit would skip the differences from TLC that the callers have yet to record.
        let Some(result) = result.filter(|_| self.withheld == 0) else {
            return;
        };

        let work = self.work - lookup.work;
        let set = self.predict(
            site,
            lookup.hash,
            if is_action { reads.on_side(NOW) } else { reads },
        );
        let key = self.key_hash(lookup.hash, &self.memo.key_sets[set]);
        let key_len = self.memo.key_sets[set].registers.len();
        self.memo.insert(site.table, key, result, self.work);
        self.memo.tables[site.table].count_miss(work, key_len as u64 / 4);
        self.work += INSERTION_WORK;
    }

    /// Updates the site's predictor with the `reads` of an evaluation, and returns the key set that it now predicts.
    fn predict(&mut self, site: &Site, hash: u128, reads: ReadSet) -> usize {
        let reads = reads.intersection(self.state_registers());
        let mut predictor = self.memo.tables[site.table]
            .predictor
            .take()
            .unwrap_or_else(|| {
                let selectors = [[UNSEEN; 2]; SELECTOR_COUNT];
                let common = [UNSEEN; SELECTOR_COUNT];
                Box::new(Predictor {
                    selectors,
                    common,
                    predictions: [0; PREDICTION_COUNT],
                })
            });

        let (selector, _) = predictor.locate(hash, &self.state.values);
        let known = self
            .memo
            .key_sets
            .get(usize::from(predictor.common[selector]))
            .map(|set| set.reads);
        if known != Some(reads) {
            let common = known.map_or(reads, |known| known.intersection(reads));
            if known != Some(common) {
                predictor.common[selector] = self.key_set(common);
            }
            // While all evaluations read the same registers, there is nothing to select.
            let registers = &self.memo.key_sets[usize::from(predictor.common[selector])].registers;
            let is_selective = known.is_some() && registers.len() <= 3;
            let register = |at: usize| {
                registers
                    .get(at)
                    .filter(|_| is_selective)
                    .map_or(UNSEEN, |r| *r as u16)
            };
            predictor.selectors[selector] = [register(0), register(1)];
        }

        // The choice of a prediction affects only speed. Widening it to cover `reads` is what makes the entry correct.
        let (_, at) = predictor.locate(hash, &self.state.values);
        let predicted = self.memo.key_sets[usize::from(predictor.predictions[at])].reads;
        if predicted.union(reads) != predicted {
            predictor.predictions[at] = self.key_set(predicted.union(reads));
        }
        let set = predictor.predictions[at];
        self.memo.tables[site.table].predictor = Some(predictor);
        usize::from(set)
    }

    /// Returns the registers that are part of a state, and prepares the tables for the layout on first use.
    fn state_registers(&mut self) -> ReadSet {
        if let Some(all) = self.memo.state_registers {
            return all;
        }
        let slots = self.state.layout.value_slots();
        let now = slots.fold(ReadSet::EMPTY, |all, slot| {
            all.union(ReadSet::of_slots(slot..slot + 1))
        });
        let all = now.union(now.on_side(NEXT));
        self.memo.state_registers = Some(all);
        self.memo.factors = (0..self.state.values.len() as u64).map(factor).collect();

        // These are the first two sets. A new predictor relies on the id 0, and `key_set` on `ALL_REGISTERS`.
        self.key_set(ReadSet::EMPTY);
        self.key_set(all);
        all
    }

    /// Returns the id of a set of registers. If there are too many sets, returns that of all registers.
    fn key_set(&mut self, reads: ReadSet) -> u16 {
        let MemoTables {
            key_sets,
            key_set_ids,
            ..
        } = &mut self.memo;
        if let Some(id) = key_set_ids.get(&reads) {
            return *id;
        }

        let Some(id) = u16::try_from(key_sets.len())
            .ok()
            .filter(|id| *id != UNSEEN)
        else {
            // A key with too many registers only causes misses.
            return ALL_REGISTERS;
        };

        let all = self
            .state
            .layout
            .value_slots()
            .flat_map(|slot| [2 * slot, 2 * slot + 1]);
        let registers: Box<[u32]> = all
            .filter(|register| reads.contains(*register as usize))
            .collect();
        let reads_next = registers
            .iter()
            .any(|register| *register as usize % 2 == NEXT);

        // Without a salt, a register whose value has the id 0 would hash like one that is not in the set. A key without
        // any input would be 0, which matches an empty entry.
        key_sets.push(KeySet {
            reads,
            registers,
            salt: factor((2 << 40) + u64::from(id)),
            reads_next,
        });
        key_set_ids.insert(reads, id);
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_combinations_of_multipliers_do_not_collide() {
        let salts = (0..32).map(|id| (2 << 40) + id);
        let factors: Vec<_> = (0..256).chain(salts).map(factor).chain(FACTORS).collect();

        let mut hashes = Vec::new();
        for (at, one) in factors.iter().enumerate() {
            hashes.extend((1..=64).map(|value| one.wrapping_mul(value)));
            hashes.extend(factors[..at].iter().map(|other| one.wrapping_add(*other)));
        }

        hashes.sort_unstable();
        assert!(hashes.windows(2).all(|pair| pair[1] - pair[0] > 1 << 64));
    }
}
