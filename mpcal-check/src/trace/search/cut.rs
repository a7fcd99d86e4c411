//! [`Cut`]: a position in a recording.
//!
//! A cut is persistent, and caches what the search needs to know about all [lanes](crate::trace::schedule) together. In
//! a search with a small window, a step therefore takes logarithmic time in the number of processes.

use std::hash::BuildHasher;
use std::ops::Index;

use foldhash::fast::FixedState;
use imbl::{OrdSet, Vector};

use crate::trace::logs::Logs;
use crate::trace::schedule::Event;

/// The order in which a search tries the recorded events.
pub(super) struct Ranking {
    /// `ranks[n][i]` is the position of event `i` of lane `n`.
    ranks: Vec<Vec<usize>>,
    /// The event at each position.
    events: Vec<Event>,
}

impl Ranking {
    pub(super) fn new(ranks: Vec<Vec<usize>>) -> Self {
        let mut events = vec![Event::new(0, 0); ranks.iter().map(Vec::len).sum()];
        for (lane, lane_ranks) in ranks.iter().enumerate() {
            lane_ranks
                .iter()
                .enumerate()
                .for_each(|(index, rank)| events[*rank] = Event::new(lane, index));
        }
        Self { ranks, events }
    }

    /// Returns the number of events.
    pub(super) fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns the position of the next event of lane `n`, if the lane has events left.
    pub(super) fn next(&self, n: usize, cut: &Cut) -> Option<usize> {
        self.ranks[n].get(cut[n] as usize).copied()
    }
}

/// A property of a process that rarely changes from one cut to the next.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mark {
    /// The next step follows a restart.
    Restarting,
    /// A crash may have undone the next step.
    InDoubt,
    /// The process may take any step, because it has no log or its log has ended. A client history is complete, so this
    /// never applies to a client.
    Free,
}

/// Returns the marks of process `n` after `taken` of its steps.
fn marks(logs: &Logs<'_>, n: usize, taken: usize) -> [(Mark, bool); 3] {
    [
        (
            Mark::Restarting,
            logs.of(n).get(taken).is_some_and(|step| step.starts_again),
        ),
        (Mark::InDoubt, logs.in_doubt_count(n, taken) > 0),
        (
            Mark::Free,
            logs.steps[n].is_none_or(|log| log.len() == taken && !logs.has_calls),
        ),
    ]
}

/// For each lane, the number of its events that have been taken.
#[derive(Clone)]
pub(super) struct Cut {
    taken: Vector<u32>,
    /// A hash of `taken`.
    pub(super) hash: u64,
    /// The number of steps that all processes together have taken.
    pub(super) step_count: usize,
    /// The number of lanes that have events left.
    pub(super) active_count: usize,
    /// The position of the earliest event that has not been taken.
    pub(super) first_rank: usize,
    marks: OrdSet<(Mark, usize)>,
}

impl Cut {
    /// Returns the cut before all events.
    pub(super) fn start(logs: &Logs<'_>, ranking: &Ranking) -> Self {
        let marks_of = |n| {
            marks(logs, n, 0)
                .into_iter()
                .filter(|(_, has)| *has)
                .map(move |(mark, _)| (mark, n))
        };
        Self {
            taken: ranking.ranks.iter().map(|_| 0).collect(),
            hash: 0,
            step_count: 0,
            active_count: ranking.ranks.iter().filter(|lane| !lane.is_empty()).count(),
            first_rank: 0,
            marks: (0..logs.steps.len()).flat_map(marks_of).collect(),
        }
    }

    /// Returns the cut after the next `count` events of lane `n`. `count` must not be 0.
    pub(super) fn after(&self, logs: &Logs<'_>, ranking: &Ranking, n: usize, count: usize) -> Self {
        let mut next = self.clone();
        let from = self[n] as usize;
        let to = from + count;
        let hash = |taken: usize| FixedState::default().hash_one((n, taken));
        next.taken.set(n, to as u32);
        next.hash ^= hash(from) ^ hash(to);
        next.active_count -= usize::from(to == ranking.ranks[n].len());
        while ranking
            .events
            .get(next.first_rank)
            .is_some_and(|event| event.index() < next[event.lane()] as usize)
        {
            next.first_rank += 1;
        }
        if n < logs.steps.len() {
            next.step_count += count;
            for ((mark, had), (_, has)) in marks(logs, n, from).into_iter().zip(marks(logs, n, to))
            {
                match (had, has) {
                    (false, true) => _ = next.marks.insert((mark, n)),
                    (true, false) => _ = next.marks.remove(&(mark, n)),
                    _ => {}
                }
            }
        }
        next
    }

    /// Returns the processes that have `mark`, in ascending order from the index `first`.
    pub(super) fn marked(&self, mark: Mark, first: usize) -> impl Iterator<Item = usize> + '_ {
        let next = move |n| {
            self.marks
                .get_next(&(mark, n))
                .filter(|(found, _)| *found == mark)
                .map(|(_, n)| *n)
        };
        std::iter::successors(next(first), move |n| next(n + 1))
    }

    /// Returns the lanes whose next event is at most `window` positions after the earliest one, in that order.
    pub(super) fn lanes_within(&self, ranking: &Ranking, window: usize) -> Vec<usize> {
        let last = self.first_rank.saturating_add(window);
        if window < self.taken.len() {
            let events = ranking.events[self.first_rank..].iter().take(window + 1);
            return events
                .filter(|event| self[event.lane()] as usize == event.index())
                .map(|event| event.lane())
                .collect();
        }
        let mut heads: Vec<_> = (0..self.taken.len())
            .filter_map(|n| Some((ranking.next(n, self)?, n)))
            .collect();
        heads.sort_unstable();
        heads
            .into_iter()
            .take_while(|(rank, _)| *rank <= last)
            .map(|(_, n)| n)
            .collect()
    }
}

impl Index<usize> for Cut {
    type Output = u32;

    fn index(&self, lane: usize) -> &u32 {
        &self.taken[lane]
    }
}

impl PartialEq for Cut {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash && self.taken == other.taken
    }
}
