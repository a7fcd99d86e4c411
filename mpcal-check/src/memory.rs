//! What the sections of a process led to, by the state of the process and the values that they touched.
//!
//! Looking it up is most of what a check does, and most of that is waiting for memory. So, like a state, these values are known by
//! their [key](Key) alone, and all that they lead to lies together in one row of numbers:
//!
//! ```text
//! end and ways, (changes, key (3), (component, value) …) for each …
//! ```

use foldhash::fast::FixedState;
use hashbrown::{HashMap, HashTable};

use crate::key::{Hashed, Key};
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
    pub(crate) key: [u32; 3],
    /// Its [outcomes](Outcomes::row).
    pub(crate) row: &'f [u32],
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
    /// The sets of components that were touched, the state of the process among them.
    sets: Vec<Box<[u16]>>,
    by_process: Vec<Own>,
    places: HashTable<Place>,
    rows: Rows,
    /// The one row of all states in which the process can do nothing, which are most.
    blocked: Option<Known>,
    /// What was asked for last: neighbouring states differ little.
    last: Option<Place>,
    failures: HashMap<Known, Failure, FixedState>,
}

/// The key of what was touched, and what came of it.
#[derive(Clone, Copy)]
struct Place {
    key: [u32; 3],
    known: Known,
}

/// What is known of a state of the process.
#[derive(Clone, Copy, Default)]
struct Own {
    /// Which sets were touched from it, for that may depend on values: set `n` has bit `n % 32`.
    sets: u32,
    /// The one that was touched last.
    likely: u32,
    /// How many steps were taken from it.
    taken: u64,
}

/// Most numbers that are kept, and most sets. What was known is found out again then: most of it has not been asked for for long.
const MOST: usize = 1 << 25;
const MOST_SETS: usize = 1 << 16;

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

/// How a process goes on.
const GOES_ON: u32 = 0;
const ENDED: u32 = 1 << 30;
const FAILS: u32 = 2 << 30;
const END: u32 = 3 << 30;

impl Memory {
    /// What is known of a process in this state, where the variables have these values.
    #[inline(always)]
    pub(crate) fn find(&mut self, process: u32, state: &Hashed) -> Option<Known> {
        let Own { likely, .. } = *self.by_process.get(process as usize).filter(|own| own.sets != 0)?;
        self.look_up(likely as usize, state).or_else(|| self.look_further(process, state))
    }

    /// The outcomes in a state, if they are known to touch a set of components.
    #[inline(always)]
    fn look_up(&mut self, set: usize, state: &Hashed) -> Option<Known> {
        let key = state.key_of(&self.sets[set]);
        let is_it = |place: &Place| place.key == key.words();
        if !self.last.as_ref().is_some_and(is_it) {
            self.last = Some(*self.places.find(key.start(), is_it)?);
        }
        self.last.map(|place| place.known)
    }

    fn look_further(&mut self, process: u32, state: &Hashed) -> Option<Known> {
        let Own { sets, likely, .. } = self.by_process[process as usize];
        let mut others = (0..self.sets.len()).filter(|set| *set != likely as usize && sets & bit(*set) != 0);
        let (set, known) = others.find_map(|set| Some((set, self.look_up(set, state)?)))?;
        self.by_process[process as usize].likely = set as u32;
        Some(known)
    }

    /// Counts the steps of some outcomes as taken, and shows them.
    #[inline(always)]
    pub(crate) fn take(&mut self, process: u32, known: Known) -> Remembered<'_> {
        let row = self.rows.at(known);
        let ways = Ways { left: row[0] & !END, rest: &row[1..] };
        self.by_process[process as usize].taken += u64::from(ways.left);
        let has_ended = match row[0] & END {
            FAILS => Err(&self.failures[&known]),
            end => Ok(end == ENDED),
        };
        Remembered { ways, has_ended }
    }

    /// Takes in what was found out, and what is wrong with it.
    pub(crate) fn learn(
        &mut self,
        Finding { process, touched, key, row }: Finding<'_>,
        failure: Option<Failure>,
    ) -> Known {
        if self.rows.len + 4 * self.places.len() > MOST || self.sets.len() == MOST_SETS {
            self.by_process.iter_mut().for_each(|own| own.sets = 0);
            *self = Self { by_process: std::mem::take(&mut self.by_process), ..Self::default() };
        }
        let set = self.sets.iter().position(|known| **known == *touched).unwrap_or_else(|| {
            self.sets.push(touched.into());
            self.sets.len() - 1
        });
        self.by_process.resize(self.by_process.len().max(process as usize + 1), Own::default());
        let own = &mut self.by_process[process as usize];
        (own.sets, own.likely) = (own.sets | bit(set), set as u32);
        let hash = |key| Key::from_words(key).start();
        let place = self.places.entry(hash(key), |place| place.key == key, |place| hash(place.key));
        let place = place.or_insert_with(|| match row {
            [GOES_ON] => Place { key, known: *self.blocked.get_or_insert_with(|| self.rows.push(row)) },
            _ => Place { key, known: self.rows.push(row) },
        });
        let known = place.get().known;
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

fn bit(set: usize) -> u32 {
    1 << (set % 32)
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
