//! [`Blocker`], the latest reason why an arm of an `either` was disabled.
//!
//! A sampled step tries dozens of arms, most of which are disabled by the same few slots as in the previous state.
//! Comparing those slots is much cheaper than a lookup in the arm's memo table.

use super::Site;
use crate::machine::{Eval, Layout, Machine, NOW, ReadSet};
use crate::value::ValueId;

/// The largest number of registers in a blocker.
const MAX_REGISTERS: usize = 8;

/// The values under which a site has no solution.
#[derive(Clone)]
pub(super) struct Blocker {
    locals: [ValueId; Site::MAX_LOCALS],
    reads: ReadSet,
    registers: [(u32, ValueId); MAX_REGISTERS],
    register_count: usize,
}

impl Machine {
    /// Samples `arm`, the code of `site`, unless it is still blocked. The arm must have no effects, every variable
    /// must count as assigned, and the trail must be empty.
    #[inline(always)]
    pub(crate) fn unless_blocked(
        &mut self,
        site: &Site,
        arm: impl FnOnce(&mut Self) -> Eval<bool>,
    ) -> Eval<bool> {
        let known = self.memo.blockers.get(site.table).and_then(Option::as_ref);
        if let Some(blocker) = known.filter(|blocker| self.is_blocked_by(blocker, site)) {
            self.state.reads = self.state.reads.union(blocker.reads);
            return Ok(false);
        }

        let outer = std::mem::replace(&mut self.state.reads, ReadSet::EMPTY);
        let open_count = self.sampler.open_count;
        let result = arm(self);

        // A pruned arm is not disabled, and a hit would skip the differences from TLC that are yet to be recorded.
        if result.is_ok() && self.sampler.open_count == open_count && self.withheld == 0 {
            self.record_blocker(site);
        }
        self.state.reads = self.state.reads.union(outer);
        result
    }

    #[inline(always)]
    fn is_blocked_by(&self, blocker: &Blocker, site: &Site) -> bool {
        let mut registers = blocker.registers[..blocker.register_count].iter();
        let mut locals = site.locals.iter().zip(&blocker.locals);
        registers.all(|(register, value)| self.state.values[*register as usize] == *value)
            && locals.all(|(local, value)| self.locals[*local as usize] == *value)
    }

    /// Makes the current reads the blocker of `site`, unless they are too many or not exactly known.
    fn record_blocker(&mut self, site: &Site) {
        // An early return keeps the previous blocker. It says only that the arm is disabled under its own values, which
        // stays true until values are renumbered, and that clears all blockers.
        if self.state.layout.slot_count > Layout::MAX_EXACT_SLOTS {
            return;
        }

        let mut locals = [ValueId::NONE; Site::MAX_LOCALS];
        for (value, local) in locals.iter_mut().zip(&site.locals) {
            *value = self.locals[*local as usize];
        }

        // The arm began with an empty trail, so each slot that it has read in the next state was either its own write
        // or a copy of the current state.
        let mut blocker = Blocker {
            locals,
            reads: self
                .state
                .reads
                .on_side(NOW)
                .intersection(self.state_registers()),
            registers: [(0, ValueId::NONE); MAX_REGISTERS],
            register_count: 0,
        };
        for register in blocker.reads.bits() {
            let entry = blocker.registers.get_mut(blocker.register_count);
            let Some((entry, value)) = entry.zip(self.state.values.get(register)) else {
                return;
            };
            *entry = (register as u32, *value);
            blocker.register_count += 1;
        }

        let blockers = &mut self.memo.blockers;
        if blockers.len() <= site.table {
            blockers.resize(site.table + 1, None);
        }
        blockers[site.table] = Some(blocker);
    }
}
