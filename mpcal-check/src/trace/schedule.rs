//! The order in which the search tries recorded events: a topological sort that prefers earlier timestamps.
//!
//! A *lane* is a sequence of events that stay in order: the steps of one process, or the merges of one CRDT replica.
//! The lanes of processes come first, and have the indices of those processes in the model.

/// A step or a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    lane: u32,
    index: u32,
}

impl Event {
    pub(super) fn new(lane: usize, index: usize) -> Self {
        Self { lane: lane as u32, index: index as u32 }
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
    let mut ranks: Vec<Vec<usize>> = times.iter().map(|lane| Vec::with_capacity(lane.len())).collect();
    // For each lane, the index of the first dependency of an event that has no rank yet.
    let mut starts: Vec<_> =
        (0..times.len()).map(|lane| dependencies.partition_point(|own| own.event.lane() < lane)).collect();
    for rank in 0.. {
        let pending = |lane: usize| {
            let head = Event::new(lane, ranks[lane].len());
            dependencies[starts[lane]..].iter().take_while(move |own| own.event == head)
        };
        let key = |lane: usize| {
            let unmet = pending(lane).filter(|own| ranks[own.after.lane()].len() <= own.after.index());
            Some((unmet.map(|own| !own.is_preference).max(), *times[lane].get(ranks[lane].len())?, lane))
        };
        let Some((.., lane)) = (0..times.len()).filter_map(key).min() else { break };
        starts[lane] += pending(lane).count();
        ranks[lane].push(rank);
    }
    ranks
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dependency((lane, index): (usize, usize), after: (usize, usize), is_preference: bool) -> Dependency {
        Dependency { event: Event::new(lane, index), after: Event::new(after.0, after.1), is_preference }
    }

    #[test]
    fn dependencies_override_timestamps() {
        let times = [vec![1, 2], vec![8, 9]];
        assert_eq!(ranks(&times, Vec::new()), [[0, 1], [2, 3]]);
        assert_eq!(ranks(&times, vec![dependency((0, 1), (1, 0), false)]), [[0, 2], [1, 3]]);
    }

    #[test]
    fn a_cycle_is_broken_at_a_preference() {
        let cycle = vec![dependency((0, 0), (1, 0), false), dependency((1, 0), (0, 0), true)];
        assert_eq!(ranks(&[vec![1], vec![2]], cycle), [[1], [0]]);
    }
}
