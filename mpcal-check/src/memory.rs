//! What the sections of a process led to, by the state of the process and the values that they touched.
//!
//! Looking it up is most of what a check does, and most of that is waiting for memory. So, like a state, these values are known by
//! a key alone, many states are looked up at once, and all that they lead to lies together in one row of numbers:
//!
//! ```text
//! end and ways, (changes, key (3), (component, value) …) for each …
//! ```

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use prefetch_index::prefetch_index;

use crate::key::{bit, factor, Key};
use crate::system::{Failure, Row};
use crate::table::{Table, OCCUPIED, PAYLOAD_BITS};

/// All that a process can do in a state.
#[derive(Debug)]
pub(crate) struct Outcomes {
    pub(crate) ways: Vec<Way>,
    pub(crate) failure: Option<Failure>,
    /// Whether the process has ended.
    pub(crate) is_done: bool,
}

impl Outcomes {
    /// The row that they become.
    pub(crate) fn row(&self) -> Vec<u32> {
        let end = match self.failure {
            None if self.is_done => ENDED,
            None => GOES_ON,
            Some(_) => FAILS,
        };
        let mut row = Vec::with_capacity(1 + self.ways.iter().map(|way| 4 + 2 * way.changes.len()).sum::<usize>());
        row.push(end | self.ways.len() as u32);
        for Way { changes, by } in &self.ways {
            row.push(changes.len() as u32);
            row.extend(by.words());
            row.extend(changes.as_flattened());
        }
        row
    }
}

/// A step.
#[derive(Debug)]
pub(crate) struct Way {
    /// The components that it changes, the state of the process among them.
    pub(crate) changes: Vec<[u32; 2]>,
    /// By how much it changes the key of the state.
    pub(crate) by: Key,
}

impl Way {
    /// The step from a state that gives these values to components.
    pub(crate) fn new(state: &Row, mut changes: Vec<[u32; 2]>) -> Self {
        changes.retain(|[at, value]| state[*at as usize] != *value);
        let change = |[at, value]: &[u32; 2]| Key::change(*at, state[*at as usize], *value);
        Self { by: changes.iter().map(change).fold(Key::default(), Key::changed), changes }
    }
}

/// What came of running a section.
#[derive(Clone, Copy)]
pub(crate) struct Finding<'f> {
    /// The state of the process.
    pub(crate) process: u32,
    /// The components that it depends on, and the key of their values.
    pub(crate) touched: &'f [u16],
    pub(crate) key: u128,
    /// Its [outcomes](Outcomes::row).
    pub(crate) row: &'f [u32],
}

/// Where outcomes are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Known(u32);

impl Known {
    /// They have to be found out.
    pub(crate) const NOT: Self = Self(0);
    /// The process can do nothing, as in most states.
    pub(crate) const BLOCKED: Self = Self(1);
    pub(crate) const ENDED: Self = Self(2);

    #[inline(always)]
    fn of(entry: u128) -> Self {
        Self((entry >> 1) as u32)
    }
}

/// Outcomes as they are remembered.
pub(crate) struct Remembered<'m> {
    pub(crate) ways: Ways<'m>,
    /// Whether the process has ended, or what is wrong with the step after these.
    pub(crate) has_ended: Result<bool, &'m Failure>,
}

/// What the sections of one process led to.
pub(crate) struct Memory {
    /// The component that has its state.
    component: usize,
    sets: Vec<Touched>,
    by_process: Vec<Own>,
    /// A [`Known`] for each key of what was touched.
    places: Table,
    rows: Rows,
    failures: HashMap<Known, Failure, FixedState>,
}

/// Components that a section has touched, the state of the process among them.
struct Touched {
    /// Each with a random factor.
    components: Box<[(u16, u128)]>,
    bits: u32,
}

impl Touched {
    fn new(components: &[u16]) -> Self {
        let bits = components.iter().fold(0, |bits, at| bits | bit(usize::from(*at)));
        Self { components: components.iter().map(|at| (*at, factor(*at))).collect(), bits }
    }

    /// The key of their values: the upper bits of a random linear combination are a universal hash (Dietzfelbinger, 1996).
    #[inline(always)]
    fn key(&self, state: &Row) -> u128 {
        let term = |(at, factor): &(u16, u128)| factor.wrapping_mul(u128::from(state[usize::from(*at)]) + 1);
        let key = self.components.iter().map(term).fold(0, u128::wrapping_add) >> PAYLOAD_BITS << PAYLOAD_BITS;
        // Consecutive values would lie in the table at regular distances.
        key ^ key << 64
    }
}

/// Room for looking up many states at once.
#[derive(Default)]
pub(crate) struct Lookups {
    /// The states that differ from the one before in something that the process touches.
    differing: Vec<u32>,
    /// The keys of those, each with its place in `differing`, and what they lead to.
    keys: Vec<(u32, u128)>,
    found: Vec<Known>,
    /// For each state, the place in `differing` of the last one up to it.
    sources: Vec<u32>,
}

/// What is known of a state of the process.
#[derive(Clone, Copy, Default)]
struct Own {
    /// Which sets were touched from it, for that may depend on values: set `n` has bit `n % 32`.
    sets: u32,
    /// The [`bit`]s of the components in any of them.
    bits: u32,
    /// How many steps were taken from it.
    taken: u64,
}

/// Most numbers that are kept, and most sets. What was known is found out again then: most of it has not been asked for for long.
const MOST: usize = 1 << 25;
const MOST_SETS: usize = 1 << 16;

/// Rows of numbers, one after the other.
struct Rows {
    chunks: Vec<Vec<u32>>,
    len: usize,
}

/// Numbers in a chunk, if no row is longer.
const CHUNK: usize = 1 << 16;

impl Rows {
    /// The rows of the constants of [`Known`].
    fn new() -> Self {
        Self { chunks: vec![vec![FAILS, GOES_ON, ENDED]], len: 0 }
    }

    /// A row, and what is behind it.
    #[inline]
    fn at(&self, Known(at): Known) -> &[u32] {
        &self.chunks[at as usize / CHUNK][at as usize % CHUNK..]
    }

    fn push(&mut self, row: &[u32]) -> Known {
        if self.chunks.last().is_none_or(|chunk| chunk.len() + row.len() > CHUNK) {
            self.chunks.push(Vec::with_capacity(CHUNK.max(row.len())));
        }
        let last = self.chunks.len() - 1;
        let at = last * CHUNK + self.chunks[last].len();
        self.chunks[last].extend_from_slice(row);
        self.len += row.len();
        Known(u32::try_from(at).expect("there are fewer numbers"))
    }
}

/// How a process goes on.
const GOES_ON: u32 = 0;
const ENDED: u32 = 1 << 30;
const FAILS: u32 = 2 << 30;
const END: u32 = 3 << 30;

impl Memory {
    pub(crate) fn new(component: usize) -> Self {
        Self {
            component,
            sets: Vec::new(),
            by_process: Vec::new(),
            places: Table::default(),
            rows: Rows::new(),
            failures: HashMap::default(),
        }
    }

    /// Forgets all outcomes if they have become too many. That makes every [`Known`] meaningless.
    pub(crate) fn limit(&mut self) {
        if self.rows.len + 4 * self.places.len() > MOST || self.sets.len() > MOST_SETS {
            self.by_process.iter_mut().for_each(|own| (own.sets, own.bits) = (0, 0));
            *self = Self { by_process: std::mem::take(&mut self.by_process), ..Self::new(self.component) };
        }
    }

    #[inline(always)]
    fn own(&self, state: &Row) -> Own {
        self.by_process.get(state[self.component] as usize).copied().unwrap_or_default()
    }

    /// Shows the key of each set that the process has touched from its state.
    #[inline(always)]
    fn keys(&self, state: &Row, mut show: impl FnMut(u128)) {
        let mut left = self.own(state).sets;
        while left != 0 {
            let mut set = left.trailing_zeros() as usize;
            while let Some(touched) = self.sets.get(set) {
                show(touched.key(state));
                set += u32::BITS as usize;
            }
            left &= left - 1;
        }
    }

    /// Looks up many states. `changed` has the [`bit`]s in which each differs from the one before it, and all bits for the first.
    /// Each loop starts to load what the next one needs.
    pub(crate) fn find_all<'r>(
        &self,
        states: &[&Row],
        changed: &[u32],
        room: &'r mut Lookups,
    ) -> impl Iterator<Item = Known> + 'r {
        let Lookups { differing, keys, found, sources } = room;
        differing.resize(states.len(), 0);
        sources.resize(states.len(), 0);
        let mut count = 0;
        for (at, ((state, changed), source)) in states.iter().zip(changed).zip(&mut *sources).enumerate() {
            differing[count as usize] = at as u32;
            count += u32::from((self.own(state).bits | bit(self.component)) & changed != 0);
            *source = count - 1;
        }
        keys.clear();
        for (source, at) in (0..count).zip(&*differing) {
            self.keys(states[*at as usize], |key| {
                self.prefetch(key);
                keys.push((source, key));
            });
        }
        found.clear();
        found.resize(count as usize, Known::NOT);
        for (source, key) in keys.iter() {
            let (known, best) = (Known::of(self.places.get(*key)), &mut found[*source as usize]);
            prefetch_index(self.rows.at(known), 0);
            prefetch_index(self.rows.at(known), 8);
            *best = known.max(*best);
        }
        sources.iter().map(|source| found[*source as usize])
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, key: u128) {
        self.places.prefetch(key);
    }

    /// Looks up one state.
    pub(crate) fn find(&self, state: &Row) -> Known {
        let mut best = Known::NOT;
        self.keys(state, |key| best = best.max(Known::of(self.places.get(key))));
        best
    }

    /// Counts the steps of some outcomes as taken, and shows them.
    #[inline(always)]
    pub(crate) fn take(&mut self, state: &Row, known: Known) -> Remembered<'_> {
        let row = self.rows.at(known);
        let ways = Ways { left: row[0] & !END, rest: &row[1..] };
        self.by_process[state[self.component] as usize].taken += u64::from(ways.left);
        let has_ended = match row[0] & END {
            FAILS => Err(&self.failures[&known]),
            end => Ok(end == ENDED),
        };
        Remembered { ways, has_ended }
    }

    /// What a section that has touched these variables of a state has found. Adds the state of the process to them.
    pub(crate) fn finding<'f>(&mut self, state: &Row, touched: &'f mut Vec<u16>, row: &'f [u32]) -> Finding<'f> {
        touched.push(self.component as u16);
        let set = self.set(touched);
        Finding { process: state[self.component], touched, key: self.sets[set].key(state), row }
    }

    /// The number of a set of components, which is new or not.
    fn set(&mut self, touched: &[u16]) -> usize {
        let is_it = |Touched { components, .. }: &Touched| {
            components.len() == touched.len() && components.iter().map(|(at, _)| at).eq(touched)
        };
        self.sets.iter().position(is_it).unwrap_or_else(|| {
            self.sets.push(Touched::new(touched));
            self.sets.len() - 1
        })
    }

    /// Takes in what was found out, and what is wrong with it.
    pub(crate) fn learn(
        &mut self,
        Finding { process, touched, key, row }: Finding<'_>,
        failure: Option<Failure>,
    ) -> Known {
        let set = self.set(touched);
        self.by_process.resize(self.by_process.len().max(process as usize + 1), Own::default());
        let own = &mut self.by_process[process as usize];
        own.sets |= bit(set);
        own.bits |= self.sets[set].bits;
        // Two threads may have found out the same.
        let known = Known::of(self.places.get(key));
        if known != Known::NOT {
            return known;
        }
        let known = match row {
            [GOES_ON] => Known::BLOCKED,
            [ENDED] => Known::ENDED,
            row => self.rows.push(row),
        };
        self.places.reserve(1);
        self.places.insert(key | u128::from(known.0) << 1 | OCCUPIED);
        if let Some(failure) = failure {
            self.failures.insert(known, failure);
        }
        known
    }

    /// How many steps were taken from each state of the process.
    pub(crate) fn taken(&self) -> impl Iterator<Item = (u32, u64)> + '_ {
        (0..).zip(&self.by_process).map(|(process, own)| (process, own.taken))
    }
}

/// The ways of a process.
pub(crate) struct Ways<'m> {
    left: u32,
    rest: &'m [u32],
}

impl<'m> Iterator for Ways<'m> {
    /// The components that it changes, and by how much the key.
    type Item = (&'m [[u32; 2]], Key);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let [count, a, b, c, rest @ ..] = self.rest else { return None };
        let (changes, rest) = rest.split_at_checked(2 * *count as usize)?;
        self.rest = rest;
        Some((changes.as_chunks().0, Key::from_words([*a, *b, *c])))
    }
}
