//! A list of disjoint sets of states that can be looked up by any member. It takes 4 bytes per state of the graph, and
//! 4 bytes per set.

use super::state_set::StateSet;

/// Disjoint sets of states, each stored as a ring in increasing order.
pub(super) struct Regions {
    /// For each state, the next state of its ring plus 1, or 0 if it is in no region.
    next: Vec<u32>,
    /// The least state of each region.
    pub(super) heads: Vec<u32>,
}

impl Regions {
    pub(super) fn new(state_count: u32) -> Self {
        Self {
            next: vec![0; state_count as usize],
            heads: Vec::new(),
        }
    }

    /// Adds a region, unless `states` is empty.
    pub(super) fn add(&mut self, states: &StateSet) {
        let Some(head) = states.iter().next() else {
            return;
        };
        self.heads.push(head);
        let successors = states.iter().skip(1).chain([head]);
        states
            .iter()
            .zip(successors)
            .for_each(|(state, next)| self.next[state as usize] = next + 1);
    }

    #[inline]
    pub(super) fn contains(&self, state: u32) -> bool {
        self.next[state as usize] != 0
    }

    /// Returns the states in the region of `state`, which must be in one.
    pub(super) fn of(&self, state: u32) -> StateSet {
        let after = |state: u32| self.next[state as usize] - 1;
        let ascend = |first| {
            std::iter::successors(Some(first), |state| {
                Some(after(*state)).filter(|next| next > state)
            })
        };
        ascend(after(ascend(state).last().unwrap_or(state))).collect()
    }
}
