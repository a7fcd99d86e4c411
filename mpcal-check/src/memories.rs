//! What the sections of every process led to, as one thread knows it.

mod exchange;

use std::ops::Range;
use std::sync::Arc;

pub(crate) use self::exchange::Exchange;
use self::exchange::Member;
use crate::key::{Hashed, Key};
use crate::memory::{Known, Lookups, Memory, Outcomes, Remembered};
use crate::system::{select, Row};

/// What one thread knows.
#[derive(Default)]
pub(crate) struct Memories {
    of_process: Vec<Memory>,
    member: Member,
    /// The states that are prepared, one after the other, with their keys and what is known of each process in each.
    rows: Vec<u32>,
    width: usize,
    keys: Vec<Key>,
    known: Vec<Known>,
    /// The one that is explored, the processes that may be able to do something in it, and how many of them have had their turn.
    current: usize,
    active: Vec<u32>,
    turn: usize,
    /// Room for preparing.
    hashed: Hashed,
    changed: Vec<u32>,
    lookups: Lookups,
}

impl Memories {
    /// Knows nothing yet of the processes whose states are in these components.
    pub(crate) fn new(processes: Range<usize>, all: &Arc<Exchange>) -> Self {
        Self { of_process: processes.map(Memory::new).collect(), member: Member::join(all), ..Self::default() }
    }

    /// What each process has led to.
    pub(crate) fn of_process(&self) -> &[Memory] {
        &self.of_process
    }

    /// Looks up the states that are explored next.
    pub(crate) fn prepare(&mut self, states: &[&Row]) {
        let (Some(first), count) = (states.first(), self.of_process.len()) else { return };
        (self.width, self.current) = (first.len(), 0);
        for news in self.member.trade() {
            news.findings().for_each(|(n, finding)| self.of_process[n].prefetch(finding.key));
            news.findings().for_each(|(n, finding)| _ = self.of_process[n].learn(finding, None));
        }
        self.rows.clear();
        self.keys.clear();
        self.changed.clear();
        for state in states {
            let (key, changed) = self.hashed.set(state);
            self.rows.extend_from_slice(state);
            self.keys.push(key);
            self.changed.push(changed);
        }
        self.changed[0] = u32::MAX;
        self.known.resize(states.len() * count, Known::NOT);
        for (n, memory) in self.of_process.iter_mut().enumerate() {
            memory.limit();
            if let [only] = states {
                self.known[n] = memory.find(only);
                continue;
            }
            let found = memory.find_all(states, &self.changed, &mut self.lookups);
            self.known.chunks_exact_mut(count).zip(found).for_each(|(known, found)| known[n] = found);
        }
    }

    /// Goes to a state, if it is among those that are prepared.
    #[inline]
    fn enter(&mut self, state: &Row) -> bool {
        let found = (self.current..self.keys.len()).find(|at| self.rows[at * self.width..][..self.width] == *state);
        self.current = found.unwrap_or(self.current);
        found.is_some()
    }

    /// The key of a state.
    #[inline]
    pub(crate) fn key(&mut self, state: &Row) -> Key {
        match self.enter(state) {
            true => self.keys[self.current],
            false => self.hashed.set(state).0,
        }
    }

    /// Begins to go through the processes in a state. Says whether those that [`next`](Self::next) skips have all ended.
    #[inline]
    pub(crate) fn begin(&mut self, state: &Row) -> bool {
        if !self.enter(state) {
            self.prepare(&[state]);
        }
        let known = &self.known[self.current * self.of_process.len()..][..self.of_process.len()];
        select(known.iter().map(|known| !matches!(*known, Known::BLOCKED | Known::ENDED)), &mut self.active);
        self.turn = 0;
        known.iter().fold(true, |all, known| all & (*known != Known::BLOCKED))
    }

    /// The next process, and what it can do. If that is not known, `run` gives the variables that it touches and what that comes to.
    #[inline(always)]
    pub(crate) fn next(&mut self, run: impl FnOnce(usize) -> (Vec<u16>, Outcomes)) -> Option<(u32, Remembered<'_>)> {
        let n = *self.active.get(self.turn)? as usize;
        self.turn += 1;
        let known = match self.known[self.current * self.of_process.len() + n] {
            Known::NOT => self.find_out(n, run),
            known => known,
        };
        Some((n as u32, self.of_process[n].take(&self.rows[self.current * self.width..], known)))
    }

    #[inline(never)]
    fn find_out(&mut self, n: usize, run: impl FnOnce(usize) -> (Vec<u16>, Outcomes)) -> Known {
        let (memory, state) = (&mut self.of_process[n], &self.rows[self.current * self.width..]);
        // An earlier one of the prepared states may have found it out.
        let known = memory.find(state);
        if known != Known::NOT {
            return known;
        }
        let (mut touched, outcomes) = run(n);
        let row = outcomes.row();
        let finding = memory.finding(state, &mut touched, &row);
        if outcomes.failure.is_none() {
            self.member.news.push(n, finding);
        }
        memory.learn(finding, outcomes.failure)
    }
}
