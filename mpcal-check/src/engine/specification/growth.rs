//! The variables that keep growing in a breadth-first search, which are the likely reason if it does not end.
//!
//! The search measures ever fewer of the states that it expands, so the cost is logarithmic in their number.

use super::Specification;

/// The number of states before which growth says nothing.
const MIN_STATES: u64 = 1000;

/// The factor by which the number of states has grown since the sizes with which the latest are compared.
const WINDOW: u64 = 8;

/// The number of states that are measured while their count grows by a factor of e.
pub(super) const SAMPLING_RATE: u64 = 64;

/// The history of the variables' largest [sizes](mpcal_eval::Evaluator::sizes).
#[derive(Default)]
pub(super) struct Growth {
    /// For each variable, each new maximum, after the number of states at that time.
    maxima: Vec<Vec<(u64, u64)>>,
    /// The largest number of states that a thread has expanded.
    state_count: u64,
}

impl Growth {
    pub(super) fn record(&mut self, state_count: u64, sizes: &[u64]) {
        self.state_count = self.state_count.max(state_count);
        self.maxima.resize(sizes.len(), Vec::new());
        for (maxima, size) in self.maxima.iter_mut().zip(sizes) {
            if maxima.last().is_none_or(|(_, largest)| largest < size) {
                maxima.push((self.state_count, *size));
            }
        }
    }
}

impl Specification {
    /// Returns the variables that were still growing when the latest search stopped, fastest first. Each has its largest
    /// size in the first eighth of the search, and in all of it.
    #[doc(hidden)]
    #[must_use]
    pub fn growing_variables(&self) -> Vec<(String, [u64; 2])> {
        let growth = self.context.growth.lock();
        let mut growing = Vec::new();
        for (name, maxima) in self.spec.variables.iter().zip(&growth.maxima) {
            let early_count =
                maxima.partition_point(|(count, _)| count * WINDOW <= growth.state_count);

            // A variable that has grown only once or twice is more likely a flag or a phase.
            if let (Some((_, early)), [_, _, _, .., (_, latest)]) =
                (maxima[..early_count].last(), &maxima[..])
                && early < latest
                && growth.state_count >= MIN_STATES
            {
                growing.push((name.to_string(), [*early, *latest]));
            }
        }
        growing.sort_by_key(|(_, [early, latest])| std::cmp::Reverse(latest - early));
        growing
    }
}
