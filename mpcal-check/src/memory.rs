//! What the sections of a process led to, by the state of the process and the values that they touched.
//!
//! Looking it up is most of what a check does, so all of it lies together in one row of numbers:
//!
//! ```text
//! touched and end, process, values of what was touched …, ways, (changes, key (3), (component, value) …) for each …
//! ```

use std::hash::{BuildHasher, Hasher};

use foldhash::fast::FixedState;
use hashbrown::{HashMap, HashTable};

use crate::key::Key;
use crate::system::{Failure, Row};

/// All that a process can do in a state.
#[derive(Debug)]
pub(crate) struct Outcomes {
    pub(crate) ways: Vec<Way>,
    pub(crate) failure: Option<Failure>,
    /// Whether the process has ended.
    pub(crate) is_done: bool,
}

impl Outcomes {
    /// The row that they become, where nothing is said yet of which variables were touched.
    pub(crate) fn row(&self, process: u32, state: &Row, touched: &[u16]) -> Vec<u32> {
        let end = match self.failure {
            None if self.is_done => ENDED,
            None => GOES_ON,
            Some(_) => FAILS,
        };
        let mut row = Vec::with_capacity(
            HEAD + touched.len() + 1 + self.ways.iter().map(|way| 4 + 2 * way.changes.len()).sum::<usize>(),
        );
        row.extend([end, process]);
        row.extend(touched.iter().map(|variable| state[*variable as usize]));
        row.push(self.ways.len() as u32);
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

/// Where outcomes are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Known(u32);

/// Outcomes as they are remembered.
pub(crate) struct Remembered<'m> {
    pub(crate) ways: Ways<'m>,
    /// Whether the process has ended, or what is wrong with the step after these.
    pub(crate) has_ended: Result<bool, &'m Failure>,
}

/// What the sections of one process led to.
#[derive(Default)]
pub(crate) struct Memory {
    /// The sets of variables that were touched, sorted.
    touched: Vec<Box<[u16]>>,
    /// Those that were touched in a state of the process: which these are may depend on their values.
    by_process: Vec<Own>,
    places: HashTable<Known>,
    rows: Rows,
    failures: HashMap<Known, Failure, FixedState>,
    hasher: FixedState,
}

/// What is known of a state of the process.
#[derive(Clone, Default)]
struct Own {
    /// A bit for each set that was touched; the last one stands for all from there on.
    touched: u32,
    /// The outcomes that were asked for last, if any set was touched: neighbouring states differ in little.
    last: u32,
    /// How many steps were taken from it.
    taken: u64,
}

/// The last bit of [`Own::touched`].
const OTHERS: usize = 31;

/// Most numbers that are kept. What was known is found out again then: most of it has not been asked for for long.
const MOST: usize = 1 << 25;

/// Rows of numbers, one after the other.
#[derive(Default)]
struct Rows {
    chunks: Vec<Vec<u32>>,
    len: usize,
}

/// Numbers in a chunk, if no row is longer.
const CHUNK: usize = 1 << 16;

impl Rows {
    /// A row, and what is behind it.
    #[inline]
    fn at(&self, Known(at): Known) -> &[u32] {
        &self.chunks[at as usize / CHUNK][at as usize % CHUNK..]
    }

    fn push(&mut self, row: &[u32]) -> Known {
        if self.chunks.last().is_none_or(|chunk| chunk.len() + row.len() > CHUNK) {
            // Most processes have little to remember.
            let room = if self.chunks.is_empty() { 0 } else { CHUNK };
            self.chunks.push(Vec::with_capacity(room.max(row.len())));
        }
        let last = self.chunks.len() - 1;
        let at = last * CHUNK + self.chunks[last].len();
        self.chunks[last].extend_from_slice(row);
        self.len += row.len();
        Known(u32::try_from(at).expect("there are fewer numbers"))
    }
}

/// Where the numbers of a row are: which variables were touched, and in the upper half how it ended; the state of the process;
/// the values.
const TOUCHED: usize = 0;
const PROCESS: usize = 1;
const HEAD: usize = 2;

/// Most sets of variables that have a number.
const MOST_SETS: usize = 1 << 16;

/// How a process goes on.
const GOES_ON: u32 = 0;
const ENDED: u32 = 1 << 16;
const FAILS: u32 = 2 << 16;
const END: u32 = 3 << 16;

impl Memory {
    /// What is known of a process in this state, where the variables have these values.
    #[inline]
    pub(crate) fn find(&mut self, process: u32, state: &Row) -> Option<Known> {
        let own = self.by_process.get(process as usize).filter(|own| own.touched != 0)?;
        let (last, row) = (Known(own.last), self.rows.at(Known(own.last)));
        let likely = set(row);
        if is_at(row, &self.touched[likely], state) {
            return Some(last);
        }
        let known = self.look_up(likely, process, state).or_else(|| self.look_up_others(likely, process, state))?;
        self.by_process[process as usize].last = known.0;
        Some(known)
    }

    /// The outcomes in a state, if they are known to touch a set of variables.
    #[inline]
    fn look_up(&self, wanted: usize, process: u32, state: &Row) -> Option<Known> {
        let touched = &self.touched[wanted];
        let is_it = |known: &Known| {
            let row = self.rows.at(*known);
            row[PROCESS] == process && set(row) == wanted && is_at(row, touched, state)
        };
        self.places.find(self.hash(process, touched.iter().map(|v| state[*v as usize])), is_it).copied()
    }

    fn look_up_others(&self, tried: usize, process: u32, state: &Row) -> Option<Known> {
        let sets = self.by_process[process as usize].touched;
        let mut others = (0..self.touched.len()).filter(|set| *set != tried && sets & (1 << (*set).min(OTHERS)) != 0);
        others.find_map(|set| self.look_up(set, process, state))
    }

    /// Counts the steps of some outcomes as taken, and shows them.
    #[inline]
    pub(crate) fn take(&mut self, known: Known) -> Remembered<'_> {
        let row = self.rows.at(known);
        let ways = &row[HEAD + self.touched[set(row)].len()..];
        self.by_process[row[PROCESS] as usize].taken += u64::from(ways[0]);
        let has_ended = match row[TOUCHED] & END {
            FAILS => Err(&self.failures[&known]),
            end => Ok(end == ENDED),
        };
        Remembered { ways: Ways { left: ways[0], rest: &ways[1..] }, has_ended }
    }

    fn hash(&self, process: u32, values: impl Iterator<Item = u32>) -> u64 {
        let mut hasher = self.hasher.build_hasher();
        hasher.write_u32(process);
        values.for_each(|value| hasher.write_u32(value));
        hasher.finish()
    }

    /// Takes in what was found out: a [row](Outcomes::row), the variables that were touched, and what is wrong.
    pub(crate) fn add(&mut self, touched: &[u16], row: &mut [u32], failure: Option<Failure>) -> Known {
        let known = self.learn(touched, row);
        self.failures.extend(failure.map(|failure| (known, failure)));
        known
    }

    /// Takes in what somebody else has found out, where nothing is wrong.
    pub(crate) fn learn(&mut self, touched: &[u16], row: &mut [u32]) -> Known {
        if self.rows.len > MOST || self.touched.len() == MOST_SETS {
            self.by_process.iter_mut().for_each(|own| own.touched = 0);
            *self = Self { by_process: std::mem::take(&mut self.by_process), ..Self::default() };
        }
        let set = self.touched.iter().position(|known| **known == *touched).unwrap_or_else(|| {
            self.touched.push(touched.into());
            self.touched.len() - 1
        });
        row[TOUCHED] |= set as u32;
        let process = row[PROCESS] as usize;
        if self.by_process.len() <= process {
            self.by_process.resize(process + 1, Own::default());
        }
        self.by_process[process].touched |= 1 << set.min(OTHERS);
        let asked = &row[..HEAD + touched.len()];
        let first = self.hash(row[PROCESS], asked[HEAD..].iter().copied());
        let is_it = |known: &Known| self.rows.at(*known).starts_with(asked);
        if let Some(known) = self.places.find(first, is_it) {
            return *known;
        }
        let known = self.rows.push(row);
        self.by_process[process].last = known.0;
        // What hashes looks at all but the table.
        let mut places = std::mem::take(&mut self.places);
        let hash = |known: &Known| {
            let row = self.rows.at(*known);
            let count = self.touched[self::set(row)].len();
            self.hash(row[PROCESS], row[HEAD..][..count].iter().copied())
        };
        places.insert_unique(first, known, hash);
        self.places = places;
        known
    }

    /// How many steps were taken from each state of the process.
    pub(crate) fn taken(&self) -> impl Iterator<Item = (u32, u64)> + '_ {
        (0..).zip(&self.by_process).map(|(process, own)| (process, own.taken))
    }
}

/// The number of the set of variables that were touched.
#[inline]
fn set(row: &[u32]) -> usize {
    (row[TOUCHED] & !END) as usize
}

/// Whether the variables that were touched have the same values in a row and in a state.
#[inline]
fn is_at(row: &[u32], touched: &[u16], state: &Row) -> bool {
    touched.iter().zip(&row[HEAD..]).all(|(v, value)| state[*v as usize] == *value)
}

/// The ways of a process.
pub(crate) struct Ways<'m> {
    left: u32,
    rest: &'m [u32],
}

impl<'m> Iterator for Ways<'m> {
    /// The components that it changes, and by how much the key.
    type Item = (&'m [[u32; 2]], Key);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let [count, a, b, c, rest @ ..] = self.rest else { return None };
        let (changes, rest) = rest.split_at_checked(2 * *count as usize)?;
        self.rest = rest;
        Some((changes.as_chunks().0, Key::from_words([*a, *b, *c])))
    }
}
