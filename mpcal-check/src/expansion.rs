//! All steps from a block of states.
//!
//! Most steps lead to a state that is known, so a step is only a pair of numbers: the state it starts from and its [`Effect`].
//! The effect gives the key of the next state; the state itself is put together only if it is new.

use crate::key::Key;
use crate::system::{each_difference, Failure, Row, Standing, Worker};
use crate::table::prefetch_index;

/// What [`Worker::expand`] has found out about some states.
#[derive(Default)]
pub struct Expansion {
    pub(crate) keys: Vec<Key>,
    /// For each state, what it is and how many steps lead from it.
    pub(crate) standings: Vec<(Result<Standing, Failure>, usize)>,
    pub(crate) steps: Steps,
    /// The effects of the steps, unless the worker has them.
    effects: Effects,
}

/// An [`Expansion`], with the effects that its steps refer to.
#[derive(Clone, Copy)]
pub struct Expanded<'e> {
    pub(crate) expansion: &'e Expansion,
    pub(crate) effects: &'e Effects,
}

impl Expansion {
    pub(crate) fn clear(&mut self) {
        self.keys.clear();
        self.standings.clear();
        self.steps.len = 0;
    }

    /// Adds the next state; `list` is given its number and adds its steps.
    #[inline(always)]
    pub(crate) fn push(&mut self, list: impl FnOnce(u32, &mut Steps) -> Result<Standing, Failure>) {
        let before = self.steps.len;
        let standing = list(self.standings.len() as u32, &mut self.steps);
        self.standings.push((standing, self.steps.len - before));
    }

    /// Expands states one by one, by [`Worker::steps`]. It is faster where [`Worker::key`] `is_plain`: that is, [`Key::of`].
    pub fn step_by_step(
        &mut self,
        worker: &mut (impl Worker + ?Sized),
        states: &[&Row],
        is_plain: bool,
    ) -> Expanded<'_> {
        self.clear();
        let (mut effects, mut rows, mut changes) = (Effects::default(), Vec::new(), Vec::new());
        for state in states {
            let key = worker.key(state);
            self.keys.push(key);
            rows.clear();
            let standing = worker.steps(state, &mut |_, next| rows.extend_from_slice(next));
            let first = effects.len();
            for next in rows.chunks_exact(state.len()) {
                changes.clear();
                each_difference(state, next, |at| changes.push([at as u32, next[at]]));
                let by = if is_plain { Key::of_changes(state, &changes) } else { key.distance_to(worker.key(next)) };
                effects.push(Effect { changes: &changes, by });
            }
            self.push(|from, steps| {
                steps.extend(from, [(first, effects.len() - first)]);
                standing
            });
        }
        self.effects = effects;
        Expanded { expansion: self, effects: &self.effects }
    }
}

/// A step from one of the states.
#[derive(Clone, Copy, Default)]
pub(crate) struct Step {
    pub(crate) from: u32,
    pub(crate) effect: u32,
}

/// A list of steps, with spare room behind it.
#[derive(Default)]
pub(crate) struct Steps {
    room: Vec<Step>,
    len: usize,
}

/// A process rarely has more steps. Always writing this many is faster than a loop whose end nobody can predict.
const FEW: usize = 3;

impl Steps {
    /// Adds steps with runs of consecutive effects, each given by its first one and its length.
    #[inline(always)]
    pub(crate) fn extend(&mut self, from: u32, runs: impl IntoIterator<Item = (u32, u32)>) {
        let mut spare = &mut self.room[self.len..];
        for (first, count) in runs {
            match spare.first_chunk_mut::<FEW>().filter(|_| count as usize <= FEW) {
                Some(few) => *few = std::array::from_fn(|n| Step { from, effect: first + n as u32 }),
                None => {
                    let left = spare.len();
                    spare = self.write(self.room.len() - left, from, first, count);
                }
            }
            spare = &mut spare[count as usize..];
        }
        let left = spare.len();
        self.len = self.room.len() - left;
    }

    /// Writes a run of any length at a place; gives all from there on.
    #[cold]
    fn write(&mut self, at: usize, from: u32, first: u32, count: u32) -> &mut [Step] {
        let end = at + count as usize;
        self.room.resize(self.room.len().max(2 * end + FEW), Step::default());
        self.room[at..end].iter_mut().zip(first..).for_each(|(step, effect)| *step = Step { from, effect });
        &mut self.room[at..]
    }

    pub(crate) fn as_slice(&self) -> &[Step] {
        &self.room[..self.len]
    }
}

/// What a step does to any state that it is taken in.
#[derive(Clone, Copy)]
pub(crate) struct Effect<'e> {
    /// Components, each with its new value.
    pub(crate) changes: &'e [[u32; 2]],
    /// By how much it changes the key.
    pub(crate) by: Key,
}

/// What steps do, numbered from 0.
#[derive(Default)]
pub(crate) struct Effects {
    /// By how much each changes the key, and where its changes end.
    heads: Arena<u128>,
    changes: Arena<[u32; 2]>,
}

impl Effects {
    pub(crate) fn len(&self) -> u32 {
        self.heads.end()
    }

    #[cfg(any(feature = "runtime", feature = "interpret"))]
    pub(crate) fn bytes(&self) -> usize {
        self.heads.end() as usize * size_of::<u128>() + self.changes.end() as usize * size_of::<[u32; 2]>()
    }

    pub(crate) fn push(&mut self, Effect { changes, by }: Effect<'_>) {
        self.changes.push(changes);
        self.heads.push(&[by.pack(self.changes.end())]);
    }

    /// Starts to load [`by`](Self::by).
    #[inline(always)]
    pub(crate) fn prefetch(&self, effect: u32) {
        self.heads.prefetch(effect);
    }

    #[inline(always)]
    pub(crate) fn by(&self, effect: u32) -> Key {
        Key::unpack(self.heads.get(effect)).0
    }

    #[inline(always)]
    pub(crate) fn changes(&self, effect: u32) -> &[[u32; 2]] {
        let end = |effect| Key::unpack(self.heads.get(effect)).1;
        self.changes.between(effect.checked_sub(1).map_or(0, end), end(effect))
    }

    #[cfg(any(feature = "runtime", feature = "interpret"))]
    pub(crate) fn get(&self, effect: u32) -> Effect<'_> {
        Effect { changes: self.changes(effect), by: self.by(effect) }
    }
}

/// Short rows of items in chunks, so that growing never needs twice the memory.
#[derive(Default)]
struct Arena<T>(Vec<Vec<T>>);

/// Items in a chunk. No row is longer: see [`System::width`](crate::System::width).
const CHUNK: usize = 1 << 16;

impl<T: Copy> Arena<T> {
    fn push(&mut self, row: &[T]) {
        match self.0.last_mut() {
            Some(chunk) if chunk.len() + row.len() <= CHUNK => chunk.extend_from_slice(row),
            full => {
                assert!(row.len() <= CHUNK, "a step changes at most {CHUNK} components");
                let mut chunk = Vec::with_capacity(if full.is_some() { CHUNK } else { 16 });
                chunk.extend_from_slice(row);
                self.0.push(chunk);
            }
        }
    }

    /// The place after the last item.
    fn end(&self) -> u32 {
        let end = self.0.split_last().map_or(0, |(last, full)| full.len() * CHUNK + last.len());
        u32::try_from(end).expect("there are fewer than 2^32 items")
    }

    #[inline(always)]
    fn get(&self, at: u32) -> T {
        self.0[at as usize / CHUNK][at as usize % CHUNK]
    }

    #[inline(always)]
    fn prefetch(&self, at: u32) {
        prefetch_index(&self.0[at as usize / CHUNK], at as usize % CHUNK);
    }

    /// The row that has moved the [end](Self::end) from one place to another. It may have begun a chunk.
    #[inline(always)]
    fn between(&self, start: u32, end: u32) -> &[T] {
        let chunk = end.saturating_sub(1) as usize / CHUNK;
        &self.0[chunk][(start as usize).saturating_sub(chunk * CHUNK)..end as usize - chunk * CHUNK]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn effects_stay_whole_where_chunks_end() {
        for lengths in [&[0, 4][..], &[3, 0, 7]] {
            let changes = |n: u32| vec![[n, !n]; lengths[n as usize % lengths.len()]];
            let (mut effects, all) = (Effects::default(), 0..2 * CHUNK as u32);
            all.clone().for_each(|n| effects.push(Effect { changes: &changes(n), by: Key::of(&[n]) }));
            assert_eq!(effects.len(), all.end);
            all.for_each(|n| assert_eq!((effects.changes(n), effects.by(n)), (&changes(n)[..], Key::of(&[n]))));
        }
    }
}
