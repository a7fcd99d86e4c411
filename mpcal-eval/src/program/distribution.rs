//! The methods of a [`Program`] for a search on several processes, which give different ids to the same values.

use super::Program;
use crate::difference::Difference;
use crate::spec::Location;
use crate::value::ValueCodec;

impl Program {
    /// Makes [`Evaluator::digest`](super::Evaluator::digest) and random choices depend only on the values in a state, so
    /// that they are the same in every process. Evaluators that have already computed a digest must not be used again.
    pub fn make_portable(&self) {
        self.prototype.store.names.make_portable();
    }

    /// Returns `true` if a search must identify states by their [digests](super::Evaluator::digest), not by their ids.
    #[must_use]
    #[inline]
    pub fn needs_digests(&self) -> bool {
        self.identifies_states() || self.prototype.store.names.are_portable()
    }

    /// Returns the random seed, or `None` if the specification has no operator whose result could depend on it.
    #[must_use]
    pub fn effective_seed(&self) -> Option<u64> {
        self.is_impure.then_some(self.prototype.run.options.seed)
    }

    /// Creates a converter for the values of this program's states.
    #[must_use]
    pub fn codec(&self) -> ValueCodec {
        ValueCodec::new(&self.prototype.store, &self.prototype.shared)
    }

    /// Adds to the [`differences`](Self::differences) one that another process has found.
    pub fn add_difference(&self, location: Location, difference: Difference) {
        self.prototype
            .run
            .differences
            .lock()
            .insert((location, difference));
    }
}
