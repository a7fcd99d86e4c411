//! `with (x \in SUBSET S)`, which builds only the chosen subset.
//!
//! Subsets are numbered in the order of values: by size, and then by their elements. A `Stepper`'s paths therefore
//! agree with the interpreter's.

use super::Section;
use crate::base::error::StepResult;
use crate::value::{Data, EvalError, Set};

/// The size of the largest set whose subsets a step tries in full.
const MAX_SEARCHED_LEN: usize = 20;
const MAX_SUBSETS: usize = 1 << MAX_SEARCHED_LEN;

impl Section {
    /// Implements `with (x \in SUBSET base)`. Returns the chosen subset.
    ///
    /// # Errors
    /// Fails if `base` has more than 20 elements, and this step has already made 2^21 attempts.
    #[doc(hidden)]
    pub fn pick_subset<T: Data>(&mut self, base: &Set<T>) -> StepResult<Set<T>> {
        if base.is_empty() {
            return Ok(Set::new());
        }

        let rank = if base.len() <= MAX_SEARCHED_LEN {
            self.chooser.choose(1 << base.len())
        } else {
            self.truncated_rank().ok_or_else(|| {
                EvalError(format!(
                    "SUBSET is too large to search: the set has {} elements, and only its first {MAX_SUBSETS} \
                     subsets are tried; compute the subset instead of choosing it",
                    base.len()
                ))
            })?
        };

        let element = |position| base.iter().nth(position).cloned();
        Ok(positions(base.len(), rank as u128)
            .into_iter()
            .filter_map(element)
            .collect())
    }

    /// Chooses a rank below [`MAX_SUBSETS`]. Returns `None` if the step needs a later one.
    fn truncated_rank(&mut self) -> Option<usize> {
        // Ending the round would block a step that a later subset may enable. The ranks therefore repeat, so that the
        // limit on attempts comes first. That limit leaves room for all ranks, wherever the round has begun.
        let choice = self.chooser.choose(4 * MAX_SUBSETS);
        let is_exhausted = if self.chooser.is_forced() {
            choice >= MAX_SUBSETS
        } else {
            self.chooser.blocked_count() >= 2 * MAX_SUBSETS
        };
        (!is_exhausted).then_some(choice % MAX_SUBSETS)
    }
}

/// Returns the subset of `0..len` that has the given rank, by the combinatorial number system.
fn positions(len: usize, mut rank: u128) -> Vec<usize> {
    let mut size = 0;
    while rank >= binomial(len, size) {
        rank -= binomial(len, size);
        size += 1;
    }

    // `binomial(n, k)` subsets of size `k` lie within the last `n` positions, so the number of later subsets
    // determines each position in turn.
    let mut later_count = binomial(len, size) - 1 - rank;
    let mut chosen = Vec::with_capacity(size);
    for remaining in (1..=size).rev() {
        let (mut low, mut high) = (0, len);
        while high - low > 1 {
            let middle = low.midpoint(high);
            if binomial(middle, remaining) <= later_count {
                low = middle;
            } else {
                high = middle;
            }
        }

        later_count -= binomial(low, remaining);
        chosen.push(len - 1 - low);
    }
    chosen
}

/// Returns the number of ways to choose `k` of `n` items. It cannot overflow if those for smaller `k` fit in 64 bits.
fn binomial(n: usize, k: usize) -> u128 {
    (0..k).fold(1, |count, taken| {
        count * n.saturating_sub(taken) as u128 / (taken as u128 + 1)
    })
}

#[cfg(test)]
mod tests {
    use mpcal_values::operators::power_set;

    use super::*;

    #[test]
    fn ranks_follow_the_order_of_the_power_set() {
        for len in 0..=8 {
            let all = power_set(&(0..len).collect::<Set<i64>>()).unwrap();
            for (rank, subset) in all.iter().enumerate() {
                let expected: Vec<_> = subset.iter().map(|at| *at as usize).collect();
                assert_eq!(positions(len as usize, rank as u128), expected);
            }
        }
    }

    #[test]
    fn large_ranks_do_not_overflow() {
        let last = u128::from(u64::MAX);
        assert_eq!(positions(1_000_000, 1_000_001), [0, 1]);
        assert_eq!(positions(1_000_000, last).len(), 4);
        assert_eq!(positions(64, last), Vec::from_iter(0..64));
    }
}
