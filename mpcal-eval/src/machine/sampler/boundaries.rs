//! *Boundary values*: the elements at the ends of a large set, where off-by-one errors are. A uniform draw would hardly
//! ever reach them, and a large choice has no penalties that could prefer them.

use fastrand::Rng;

use crate::machine::{Eval, Machine};
use crate::sampling::{Guide, combine};
use crate::value::{Symbolic, ValueId};

/// The share of a biased walk's large choices that try a boundary value first.
const BOUNDARY_PERCENT: u64 = 25;

/// The share of the parts of a boundary value that are drawn uniformly.
const UNIFORM_PERCENT: u8 = 25;

/// Returns an index in `0..=last`. Each is half as likely as its neighbour towards the nearer end.
pub(super) fn boundary_index(last: u64, rng: &mut Rng) -> u64 {
    let distance = last.min(rng.u64(..).trailing_zeros().into());
    if rng.bool() {
        distance
    } else {
        last - distance
    }
}

impl Machine {
    /// Returns the seed of the boundary value that the large choice at `site` tries first, if it tries one.
    pub(super) fn boundary_seed(&self, site: u32) -> Option<u64> {
        let is_biased = matches!(self.sampler.request.guide, Guide::Biased(_));
        let seed = combine(self.order_seed(site), u64::MAX);
        (is_biased && seed % 100 < BOUNDARY_PERCENT).then_some(seed)
    }

    /// Returns a random boundary value of a finite, non-empty set.
    pub(super) fn boundary_element(&mut self, value: ValueId) -> Eval {
        self.tick()?;
        let set = self.as_set(value)?;
        match self.store.form(set) {
            Some(Symbolic::Interval) => {
                let low = self.as_integer(self.store.item(set, 0))?;
                let high = self.as_integer(self.store.item(set, 1))?;
                let index = boundary_index(high.abs_diff(low), &mut self.random);
                Ok(self.store.integer(low.wrapping_add_unsigned(index)))
            }
            Some(Symbolic::FunctionSet | Symbolic::Product) => {
                // With one seed for all parts, even a long function can be at the same end everywhere.
                let common_seed = self.random.bool().then(|| self.random.u64(..));
                self.random_function(set, &|m, range| {
                    if let Some(seed) = common_seed {
                        m.random.seed(seed);
                    }
                    if m.random.u8(..100) < UNIFORM_PERCENT {
                        m.random_element(range)
                    } else {
                        m.boundary_element(range)
                    }
                })
            }
            Some(Symbolic::PowerSet) => {
                let base = self.explicit_set(self.store.item(set, 0))?;
                let len = self.store.len(base) as u64;
                let mean_size = boundary_index(len, &mut self.random);
                self.random_subset(base, mean_size as f64 / len.max(1) as f64)
            }
            _ => {
                let set = self.explicit_set(set)?;
                let Some(last) = self.store.len(set).checked_sub(1) else {
                    return Err(self.mismatch("a non-empty set", set));
                };
                let index = boundary_index(last as u64, &mut self.random);
                Ok(self.store.item(set, index as usize))
            }
        }
    }
}
