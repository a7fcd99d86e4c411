//! The order in which the search tries recorded events: a topological sort that prefers earlier timestamps.
//!
//! A *lane* is a sequence of events that stay in order: the steps of one process, or the merges of one CRDT replica.
//! The lanes of processes come first, and have the indices of those processes in the model.

use std::collections::BTreeSet;

/// A step or a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Event {
    lane: u32,
    index: u32,
}

impl Event {
    pub(super) fn new(lane: usize, index: usize) -> Self {
        Self {
            lane: lane as u32,
            index: index as u32,
        }
    }

    pub(super) fn lane(self) -> usize {
        self.lane as usize
    }

    /// Returns the position of the event in its lane.
    pub(super) fn index(self) -> usize {
        self.index as usize
    }
}

/// The fact that `event` happened after an event of another lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Dependency {
    pub(super) event: Event,
    pub(super) after: Event,
    /// `true` if only some models need this order. A cycle is broken at such a dependency first.
    pub(super) is_preference: bool,
}

/// Returns the position of each event in an order that respects the `dependencies`, as far as they have no cycle.
/// `times` holds the timestamps of each lane's events.
pub(super) fn ranks(times: &[Vec<i64>], mut dependencies: Vec<Dependency>) -> Vec<Vec<usize>> {
    dependencies.sort_unstable();
    let mut by_cause = dependencies.clone();
    by_cause.sort_unstable_by_key(|dependency| dependency.after);
    let lanes = (0..times.len()).map(|lane| Lane {
        ranks: Vec::with_capacity(times[lane].len()),
        dependencies: &dependencies
            [dependencies.partition_point(|dependency| dependency.event.lane() < lane)..],
        dependents: &by_cause
            [by_cause.partition_point(|dependency| dependency.after.lane() < lane)..],
        unmet: [0; 2],
    });
    let mut sort = Sort {
        times,
        lanes: lanes.collect(),
        heads: BTreeSet::new(),
    };
    (0..times.len()).for_each(|lane| sort.admit_head(lane));
    for rank in 0.. {
        let Some((.., lane)) = sort.heads.pop_first() else {
            break;
        };
        sort.assign(lane, rank);
    }
    sort.lanes.into_iter().map(|lane| lane.ranks).collect()
}

/// The state of the topological sort. The *head* of a lane is its first event without a rank.
struct Sort<'s> {
    times: &'s [Vec<i64>],
    lanes: Vec<Lane<'s>>,
    /// The [key](Self::key) of each head.
    heads: BTreeSet<([bool; 2], i64, usize)>,
}

struct Lane<'s> {
    ranks: Vec<usize>,
    /// The dependencies of the events after the head, followed by those of other lanes.
    dependencies: &'s [Dependency],
    /// The dependencies on the head and on later events, followed by those on other lanes.
    dependents: &'s [Dependency],
    /// The numbers of necessary and of preferred dependencies that the head still waits for.
    unmet: [usize; 2],
}

/// Removes the leading dependencies that satisfy `test` from `list`, and returns them.
fn take_while<'s>(
    list: &mut &'s [Dependency],
    test: impl Fn(&Dependency) -> bool,
) -> &'s [Dependency] {
    let taken;
    (taken, *list) = list.split_at(
        list.iter()
            .take_while(|dependency| test(dependency))
            .count(),
    );
    taken
}

impl Sort<'_> {
    fn head(&self, lane: usize) -> Event {
        Event::new(lane, self.lanes[lane].ranks.len())
    }

    /// Returns the sort key of the head of `lane`, unless the lane has ended.
    fn key(&self, lane: usize) -> Option<([bool; 2], i64, usize)> {
        let [necessary, preferred] = self.lanes[lane].unmet;
        Some((
            [necessary > 0, necessary + preferred > 0],
            *self.times[lane].get(self.head(lane).index())?,
            lane,
        ))
    }

    /// Counts the unmet dependencies of a new head, and adds it to `heads`.
    fn admit_head(&mut self, lane: usize) {
        let head = self.head(lane);
        let mut unmet = [0; 2];
        for dependency in take_while(&mut self.lanes[lane].dependencies, |dependency| {
            dependency.event == head
        }) {
            unmet[usize::from(dependency.is_preference)] +=
                usize::from(self.head(dependency.after.lane()) <= dependency.after);
        }
        self.lanes[lane].unmet = unmet;
        self.heads.extend(self.key(lane));
    }

    /// Gives `rank` to the head of `lane`, which has been removed from `heads`.
    fn assign(&mut self, lane: usize, rank: usize) {
        let event = self.head(lane);
        for dependency in take_while(&mut self.lanes[lane].dependents, |dependency| {
            dependency.after == event
        }) {
            let other = dependency.event.lane();
            if let Some(key) = self
                .key(other)
                .filter(|_| other != lane && self.head(other) == dependency.event)
            {
                self.heads.remove(&key);
                self.lanes[other].unmet[usize::from(dependency.is_preference)] -= 1;
                self.heads.extend(self.key(other));
            }
        }
        self.lanes[lane].ranks.push(rank);
        self.admit_head(lane);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dependency(
        (lane, index): (usize, usize),
        after: (usize, usize),
        is_preference: bool,
    ) -> Dependency {
        Dependency {
            event: Event::new(lane, index),
            after: Event::new(after.0, after.1),
            is_preference,
        }
    }

    #[test]
    fn dependencies_override_timestamps() {
        let times = [vec![1, 2], vec![8, 9]];
        assert_eq!(ranks(&times, Vec::new()), [[0, 1], [2, 3]]);
        assert_eq!(
            ranks(&times, vec![dependency((0, 1), (1, 0), false)]),
            [[0, 2], [1, 3]]
        );
    }

    #[test]
    fn a_cycle_is_broken_at_a_preference() {
        let cycle = vec![
            dependency((0, 0), (1, 0), false),
            dependency((1, 0), (0, 0), true),
        ];
        assert_eq!(ranks(&[vec![1], vec![2]], cycle), [[1], [0]]);
    }

    /// A sort that scans the dependencies of each head for each rank is quadratic on this input.
    #[test]
    fn an_event_can_wait_for_many_others() {
        const COUNT: usize = 200_000;
        let waits = (0..COUNT)
            .map(|at| dependency((0, 0), (1, at), false))
            .collect();
        assert_eq!(ranks(&[vec![0], vec![1; COUNT]], waits)[0], [COUNT]);
    }
}
