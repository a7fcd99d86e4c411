//! All that a process can do in a state, as it is found out and as it is remembered.

use std::ops::Range;

use crate::expansion::{Effect, Effects};
use crate::key::Key;
use crate::system::{Failure, Row};

/// What came of running every path of a section.
#[derive(Debug)]
pub(crate) struct Outcomes {
    pub(crate) ways: Vec<Way>,
    pub(crate) failure: Option<Failure>,
    /// Whether the process has ended.
    pub(crate) is_done: bool,
}

/// A step.
#[derive(Debug)]
pub(crate) struct Way {
    /// The components that it changes, the state of the process among them.
    pub(crate) changes: Vec<[u32; 2]>,
    /// By how much it changes the key of the state.
    by: Key,
}

impl Way {
    /// The step from a state that gives these values to components.
    pub(crate) fn new(state: &Row, mut changes: Vec<[u32; 2]>) -> Self {
        changes.retain(|[at, value]| state[*at as usize] != *value);
        Self { by: Key::of_changes(state, &changes), changes }
    }

    pub(super) fn effect(&self) -> Effect<'_> {
        Effect { changes: &self.changes, by: self.by }
    }
}

/// Outcomes in one word: the first of their effects and how many there are, or their place among the unusual ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Known(pub(super) u32);

/// The low bits of a [`Known`] are one more than the number of effects, or 0 if it is not usual.
const COUNT_BITS: u32 = 5;
const COUNT: u32 = (1 << COUNT_BITS) - 1;

impl Known {
    /// They have to be found out. It is less than all others.
    pub(super) const NOT: Self = Self(0);
    const BLOCKED: Self = Self(1);
    pub(super) const ENDED: Self = Self(1 << COUNT_BITS | 1);

    /// The first effect and their number, if they are known, few, and nothing is wrong.
    #[inline(always)]
    pub(super) fn usual(self) -> Option<(u32, u32)> {
        Some((self.0 >> COUNT_BITS, (self.0 & COUNT).checked_sub(1)?))
    }
}

/// Whether a process has ended, or what is wrong with the step after those that it can take.
pub(crate) type End = Result<bool, Failure>;

/// What each [`Known`] stands for.
#[derive(Default)]
pub(super) struct Store {
    pub(super) effects: Effects,
    unusual: Vec<(Range<u32>, End)>,
}

impl Store {
    pub(super) fn push<'e>(&mut self, effects: impl Iterator<Item = Effect<'e>>, end: End) -> Known {
        let first = self.effects.len();
        effects.for_each(|effect| self.effects.push(effect));
        match (self.effects.len() - first, end) {
            (0, Ok(false)) => Known::BLOCKED,
            (0, Ok(true)) => Known::ENDED,
            (count @ ..COUNT, Ok(false)) if first.leading_zeros() >= COUNT_BITS => {
                Known(first << COUNT_BITS | (count + 1))
            }
            (count, end) => {
                self.unusual.push((first..first + count, end));
                Known(u32::try_from(self.unusual.len() << COUNT_BITS).expect("they are forgotten long before"))
            }
        }
    }

    /// The numbers of the effects, and what comes after them.
    #[inline]
    pub(super) fn get(&self, known: Known) -> (Range<u32>, End) {
        match known.usual() {
            Some((first, count)) => (first..first + count, Ok(known == Known::ENDED)),
            None => self.unusual[(known.0 >> COUNT_BITS) as usize - 1].clone(),
        }
    }

    /// Copies outcomes from another store.
    pub(super) fn copy(&mut self, other: &Self, known: Known) -> Known {
        let (effects, end) = other.get(known);
        self.push(effects.map(|effect| other.effects.get(effect)), end)
    }
}
