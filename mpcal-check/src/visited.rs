//! The states that were found: of each, the first 88 bits of its key and 38 bits of that of the one that it was found from.
//!
//! A shard is a table with linear probing, in the order of the keys: it grows by moving everything once, front to
//! back. So a state takes 21 to 27 bytes.
//!
//! Where that is more than there is room for, all states go to a file, and the tables are empty again. What is found from
//! then on may be there already, which [`Visited::settle`] finds out for all of a level at once: the file is read from
//! front to back, and not at a place for each state. Until then such a state counts as new; when it is to be explored, it
//! is [left out](Visited::is_double).

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use parking_lot::Mutex;

use crate::key::Key;
use crate::runs::Run;

/// This many threads can add states at a time.
const SHARDS: usize = 64;

/// How many states a shard has room for at first.
const FIRST: usize = 64;

/// Less room is taken for so many bytes: files would be many and short.
const LEAST: u64 = 1 << 20;

/// How many ways to a state are looked at, where parts of keys do not tell which one it was found on.
const MOST_WAYS: usize = 1000;

/// A state that was found: 88 bits of its key, 38 of that of the one that it was found from, one that says that it is in a file,
/// too, and one that says that there is a state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Found(pub(crate) u128);

/// The bits behind those of the key, and the last two of them.
const REST: u32 = 40;
const TAG: u32 = 2;
const IS_DOUBLE: u128 = 2;
const IS_STATE: u128 = 1;

impl Found {
    /// A state; nothing comes before an initial one.
    #[inline]
    pub(crate) fn new(key: Key, from: Option<Key>) -> Self {
        let from = from.map_or(0, |key| (key.bits() >> (u128::BITS - REST + TAG)).max(1));
        Self(key.bits() >> REST << REST | from << TAG | IS_STATE)
    }

    /// A state as a file has it, which may be any number.
    pub(crate) fn kept(number: u128) -> Self {
        Self(number >> TAG << TAG | IS_STATE)
    }

    fn is_double(self) -> bool {
        self.0 & IS_DOUBLE != 0
    }

    fn is_none(self) -> bool {
        self.0 == 0
    }

    /// Whether both are one state.
    pub(crate) fn is(self, other: Self) -> bool {
        (self.0 ^ other.0) >> REST == 0
    }

    /// The beginning of its key: states are in the order of these.
    pub(crate) fn start(&self) -> u64 {
        (self.0 >> 64) as u64
    }

    /// Where the keys of the states begin that it may have been found from; nothing for an initial one.
    fn before(self) -> Option<(u64, u64)> {
        let (from, known) = ((self.0 as u64) << (u64::BITS - REST), u64::MAX << (u64::BITS - REST + TAG));
        (from & known != 0).then_some((from & known, from | !known))
    }
}

/// The states that were found.
pub(crate) struct Visited {
    shards: [Mutex<Shard>; SHARDS],
    /// The bytes of all tables.
    taken: AtomicU64,
    /// How many they may be, and where states go that do not fit.
    most: u64,
    directory: PathBuf,
    runs: Vec<Run>,
    /// How many states are in a table and in a file.
    doubles: u64,
    /// Whether some states of the level that is explored are to be left out.
    has_doubles: bool,
    /// States of the level that is explored, and of the next, that were there before, and how often they are in it too much.
    again: [Mutex<Again>; 2],
}

/// Keys as those of [`Found`], without what stands behind them.
type Again = HashMap<u128, u32, FixedState>;

/// Lists of places, one for each shard, to be used again and again by a thread that adds states.
#[derive(Debug)]
pub(crate) struct Places([Vec<u32>; SHARDS]);

impl Default for Places {
    fn default() -> Self {
        Self([const { Vec::new() }; SHARDS])
    }
}

impl Visited {
    /// No states. They may take so many bytes of memory; those that do not fit go to a directory.
    pub(crate) fn new(most: u64, directory: &Path) -> Self {
        let shards = [const { Mutex::new(Shard { states: Vec::new(), count: 0, open: Vec::new() }) }; SHARDS];
        let (taken, most, directory) = (AtomicU64::new(0), most.max(LEAST), directory.to_owned());
        Self {
            shards,
            taken,
            most,
            directory,
            runs: Vec::new(),
            doubles: 0,
            has_doubles: false,
            again: Default::default(),
        }
    }

    /// Adds states; gives the places of those that are new, in order.
    pub(crate) fn add(&self, found: &[Found], places: &mut Places, new: &mut Vec<u32>) {
        new.clear();
        let Places(places) = places;
        places.iter_mut().for_each(Vec::clear);
        (0..).zip(found).for_each(|(at, found)| places[shard(found.start())].push(at));
        for (shard, places) in self.shards.iter().zip(&*places).filter(|(_, places)| !places.is_empty()) {
            let mut shard = shard.lock();
            self.taken.fetch_add(shard.reserve(places.len()), Ordering::Relaxed);
            shard.fetch(places.iter().map(|at| found[*at as usize].start()));
            let known = new.len();
            new.extend(places.iter().filter(|at| shard.add(found[**at as usize])));
            if !self.runs.is_empty() {
                shard.open.extend(new[known..].iter().map(|at| found[*at as usize]));
                self.taken.fetch_add(((new.len() - known) * size_of::<Found>()) as u64, Ordering::Relaxed);
            }
        }
        new.sort_unstable();
    }

    /// How many there are: too many while some of a level are not settled.
    pub(crate) fn len(&self) -> u64 {
        let in_memory: usize = self.shards.iter().map(|shard| shard.lock().count).sum();
        self.runs.iter().map(|run| run.len() as u64).sum::<u64>() + in_memory as u64 - self.doubles
    }

    /// Whether it is time to [spill](Self::spill).
    pub(crate) fn is_full(&self) -> bool {
        self.taken.load(Ordering::Relaxed) > self.most
    }

    /// Moves all states to a file.
    pub(crate) fn spill(&mut self) -> io::Result<()> {
        self.settle()?;
        let mut run = Run::new(&self.directory)?;
        for shard in &mut self.shards {
            let mut all: Vec<_> = std::mem::take(shard.get_mut()).alone().collect();
            all.sort_unstable();
            run.extend(&all)?;
        }
        self.runs.push(run);
        (*self.taken.get_mut(), self.doubles) = (0, 0);
        Ok(())
    }

    /// Finds out which of the states that were added since the last time are in a file.
    pub(crate) fn settle(&mut self) -> io::Result<()> {
        let mut readers: Vec<_> = self.runs.iter().map(Run::reader).collect();
        if readers.is_empty() {
            return Ok(());
        }
        let again = self.again[1].get_mut();
        for shard in self.shards.iter_mut().map(Mutex::get_mut) {
            let mut open = std::mem::take(&mut shard.open);
            *self.taken.get_mut() -= (open.len() * size_of::<Found>()) as u64;
            open.sort_unstable();
            for state in open {
                let mut is_double = false;
                for reader in &mut readers {
                    is_double = is_double || reader.has(state)?;
                }
                if let Some(at) = shard.find(state).ok().filter(|_| is_double) {
                    shard.states[at].0 |= IS_DOUBLE;
                    self.doubles += 1;
                    let left = again.entry(state.0 >> REST).or_default();
                    *left = left.saturating_add(1);
                }
            }
        }
        Ok(())
    }

    /// Goes on to the next level, when all is settled.
    pub(crate) fn advance(&mut self) {
        let [this, next] = &mut self.again;
        *this.get_mut() = std::mem::take(next.get_mut());
        self.has_doubles = !this.get_mut().is_empty();
    }

    /// Whether a state of the level that is explored was there before, or is there once more.
    pub(crate) fn is_double(&self, key: Key) -> bool {
        if !self.has_doubles {
            return false;
        }
        match self.again[0].lock().get_mut(&(key.bits() >> REST)) {
            Some(left) if *left > 0 => {
                *left -= 1;
                true
            }
            _ => false,
        }
    }

    /// What [`is_double`](Self::is_double) knows, of this level and of the next: keys, and behind them how often they are left out.
    pub(crate) fn again(&self) -> [Vec<u128>; 2] {
        [0, 1].map(|at| self.again[at].lock().iter().map(|(key, left)| key << REST | u128::from(*left)).collect())
    }

    /// Takes in what [`again`](Self::again) gave.
    pub(crate) fn leave_out(&mut self, again: [Vec<u128>; 2]) {
        let known = |all: Vec<u128>| all.into_iter().map(|state| (state >> REST, state as u32)).collect();
        self.again = again.map(|all| Mutex::new(known(all)));
        self.has_doubles = !self.again[0].get_mut().is_empty();
    }

    /// All states, in parts.
    pub(crate) fn each(&self, mut show: impl FnMut(Vec<Found>) -> io::Result<()>) -> io::Result<()> {
        self.shards.iter().try_for_each(|shard| show(shard.lock().alone().collect()))?;
        self.runs.iter().flat_map(Run::pages).try_for_each(|page| show(page?))
    }

    /// The ways to a state from an initial one, both included. It was found on one of them; there is hardly ever another, which
    /// the few bits that are kept of a key cannot tell from it.
    pub(crate) fn ways_to(&self, state: Key) -> io::Result<Vec<Vec<Found>>> {
        let last =
            self.within([state.start(); 2].into())?.into_iter().filter(|found| found.is(Found::new(state, None)));
        let (mut open, mut ways): (Vec<_>, _) = (last.map(|found| vec![found]).collect(), Vec::new());
        while let Some(way) = open.pop().filter(|_| ways.len() < MOST_WAYS) {
            match way.last().and_then(|first| first.before()) {
                Some(before) => {
                    let mut before = self.within(before)?;
                    // In a file that somebody else has written, ways may go round in circles.
                    before.retain(|found| !way.iter().any(|known| known.is(*found)));
                    open.extend(before.into_iter().map(|found| [&way[..], &[found]].concat()));
                }
                None => ways.push(way.into_iter().rev().collect()),
            }
        }
        Ok(ways)
    }

    /// The states whose keys begin with something between these.
    fn within(&self, range: (u64, u64)) -> io::Result<Vec<Found>> {
        let mut found: Vec<Found> = self.shards[shard(range.0)].lock().within(range).collect();
        self.runs.iter().try_for_each(|run| run.reader().within(range, &mut found))?;
        Ok(found)
    }
}

/// The shard of a state, by the start of its key: all of them together are in the order of the keys, too.
fn shard(start: u64) -> usize {
    (start >> (u64::BITS - SHARDS.ilog2())) as usize
}

/// A table: where a state would be is the start of its key, scaled to the room that there is.
#[derive(Default)]
struct Shard {
    states: Vec<Found>,
    count: usize,
    /// Those that were not looked up in files yet.
    open: Vec<Found>,
}

impl Shard {
    fn place(&self, start: u64) -> usize {
        // All keys of a shard begin with the same bits.
        ((u128::from(start << SHARDS.ilog2()) * self.states.len() as u128) >> 64) as usize
    }

    /// Makes room for this many states, so that a quarter of the table stays empty; says how many bytes it takes more.
    fn reserve(&mut self, more: usize) -> u64 {
        let before = self.states.len();
        if (self.count + more) * 4 <= before * 3 {
            return 0;
        }
        let room = ((self.count + more) * 5 / 3).max(FIRST);
        for state in std::mem::replace(&mut self.states, vec![Found::default(); room]) {
            if !state.is_none() {
                let at = self.find(state).unwrap_or_else(|free| free);
                self.states[at] = state;
            }
        }
        ((room - before) * size_of::<Found>()) as u64
    }

    /// Looks at where keys that start like this would be. The processor waits for all of these places together, and not for one
    /// after the other.
    fn fetch(&self, starts: impl Iterator<Item = u64>) {
        std::hint::black_box(starts.fold(0, |seen, start| seen ^ self.states[self.place(start)].0 as u64));
    }

    /// The place of a state, or the free one where it belongs.
    fn find(&self, state: Found) -> Result<usize, usize> {
        let mut at = self.place(state.start());
        while !self.states[at].is_none() {
            if self.states[at].is(state) {
                return Ok(at);
            }
            at = if at + 1 == self.states.len() { 0 } else { at + 1 };
        }
        Err(at)
    }

    /// Adds a state; whether it is new.
    fn add(&mut self, state: Found) -> bool {
        let Err(at) = self.find(state) else { return false };
        self.states[at] = state;
        self.count += 1;
        true
    }

    /// The states whose keys start with something between these.
    fn within(&self, (first, last): (u64, u64)) -> impl Iterator<Item = Found> + '_ {
        let (len, end) = (self.states.len(), self.place(last));
        let from = (self.place(first)..self.place(first) + len)
            .take_while(move |at| *at <= end || !self.states[at % len].is_none());
        let found = from.map(move |at| self.states[at % len]).filter(|state| !state.is_none() && !state.is_double());
        found.filter(move |state| (first..=last).contains(&state.start()))
    }

    /// The states that are in no file.
    fn alone(&self) -> impl Iterator<Item = Found> + '_ {
        self.states.iter().copied().filter(|state| !state.is_none() && !state.is_double())
    }
}
