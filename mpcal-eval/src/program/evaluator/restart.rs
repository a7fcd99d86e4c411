//! The restart of an [`Evaluator`], which discards its values and memo tables and so bounds a thread's memory.

use super::Evaluator;
use crate::value::ValueId;

/// The growth of a thread's values, in bytes, between two decisions about a restart.
const GROWTH_STEP: u64 = 16 << 20;

/// The growth in bytes after which a thread restarts whatever that costs.
const MAX_GROWTH: u64 = 600 << 20;

/// The growth in bytes up to which a restart reuses the buffers.
const MAX_RECYCLED: u64 = 2 * GROWTH_STEP;

/// The number of loaded states that outweighs refilling the memo tables.
const MIN_LOADS: u64 = 40_000;

/// The growth in bytes for each loaded state below which most values are reused, and so worth keeping.
const MIN_GROWTH_PER_LOAD: u64 = 64;

impl Evaluator {
    /// Restarts if that is necessary or cheap, and sets the size at which to decide again.
    #[cold]
    pub(super) fn limit_growth(&mut self) {
        let initial_bytes = self.program.prototype.store.bytes();
        let memory = self.machine.run.options.memory.unwrap_or(u64::MAX);
        let max_growth = MAX_GROWTH.min(memory / 4);

        let growth = self.machine.store.bytes().saturating_sub(initial_bytes);
        let kept_growth = if growth > max_growth {
            self.restart();
            0
        } else if self.is_restart_cheap(growth) {
            let old = self.restart();
            if growth <= MAX_RECYCLED {
                self.recycle(old);
            }
            0
        } else {
            growth
        };
        self.max_bytes = initial_bytes + max_growth.min(kept_growth + GROWTH_STEP);
    }

    fn is_restart_cheap(&self, growth: u64) -> bool {
        let machine = &self.machine;
        let prototype = &self.program.prototype;

        // A constant that was too expensive to fold would be evaluated again.
        let mut constants = machine.constants.iter().zip(&prototype.constants);
        let loses_constant =
            constants.any(|(current, kept)| *current != ValueId::NONE && current != kept);

        // A restart copies the prototype, and fills a table with an entry for each shared value.
        let rebuilt_bytes = prototype.store.bytes() + machine.shared.store.bytes() / 4;

        !loses_constant
            && rebuilt_bytes <= growth
            && (MIN_LOADS..=growth / MIN_GROWTH_PER_LOAD).contains(&self.load_count)
    }

    /// Replaces this evaluator by a new one, and returns the old one.
    fn restart(&mut self) -> Self {
        let mut fresh = Self::new(self.program.clone());
        fresh.machine.level = self.machine.level;
        fresh.machine.is_replaying = self.machine.is_replaying;
        fresh.machine.random = self.machine.random.clone();
        std::mem::replace(self, fresh)
    }

    /// Takes over the large buffers of `old`. Growing new ones by doubling would fragment the allocator's memory.
    fn recycle(&mut self, old: Self) {
        self.machine.store.recycle(old.machine.store);
        self.machine.shared.recycle(old.machine.shared);
        self.machine.memo.recycle(old.machine.memo);
    }
}
