//! The enumeration of large symbolic filters, intersections and differences, which test each element of another set.

use super::symbolic::Visitor;
use super::{Eval, Machine, Operation, Region};
use crate::value::{Symbolic, ValueId};

/// The number of candidates after which the members among them are visited, even if no collection is due.
const MAX_DELAY: usize = 1 << 18;

/// The largest number of candidates that are tested only for errors. TLC would take minutes for each such evaluation.
const MAX_CHECKED_CANDIDATES: u64 = 1 << 28;

impl Machine {
    /// Returns the set from which `set` takes its candidates, and the filters that they must pass, innermost first.
    fn layers(&self, mut set: ValueId) -> (ValueId, Vec<ValueId>) {
        let mut filters = Vec::new();
        while self.is_selection(set) && (filters.is_empty() || self.size(set).is_large()) {
            filters.insert(0, set);
            set = self.store.item(set, 0);
        }
        (set, filters)
    }

    fn is_selection(&self, set: ValueId) -> bool {
        matches!(
            self.store.form(set),
            Some(Symbolic::Filter | Symbolic::Intersection | Symbolic::Difference)
        )
    }

    fn passes(&mut self, filters: &[ValueId], candidate: ValueId) -> Eval<bool> {
        for filter in filters {
            let is_member = match self.store.form(*filter) {
                Some(Symbolic::Filter) => self
                    .call_closure(*filter, candidate)
                    .and_then(|holds| self.as_boolean(holds))?,
                form => {
                    self.contains(self.store.item(*filter, 1), candidate)?
                        == (form == Some(Symbolic::Intersection))
                }
            };
            if !is_member {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Enumerates a symbolic set for [`any_reclaiming`](Self::any_reclaiming).
    pub(super) fn stream_reclaiming(&mut self, set: ValueId, visit: Visitor<'_>) -> Eval<bool> {
        let (candidates, filters) = self.layers(set);
        let mut region = Region::new(self);

        self.any(candidates, |m, candidate| {
            if m.passes(&filters, candidate)? && visit(m, candidate)? {
                return Ok(true);
            }
            region.end_iteration(m);
            Ok(false)
        })
    }

    /// Enumerates a filter, intersection or difference for [`any`](Self::any), and reclaims the rejected candidates.
    ///
    /// `visit` may keep any value, so the members wait on the stack until a collection has given them their final ids.
    pub(super) fn stream_selection(&mut self, set: ValueId, visit: Visitor<'_>) -> Eval<bool> {
        let (candidates, filters) = self.layers(set);
        let mut region = Region::new(self);
        let mut waiting_count = 0;
        let mut delay = 0;

        let is_done = self.any(candidates, |m, candidate| {
            if m.passes(&filters, candidate)? {
                m.stack.push(candidate);
                waiting_count += 1;
            }

            delay += usize::from(waiting_count > 0);
            let is_settled = region.try_collect(m) || !region.is_active();
            if waiting_count == 0 || !is_settled && delay < MAX_DELAY {
                return Ok(false);
            }

            delay = 0;
            let is_done = m.visit_popped(std::mem::take(&mut waiting_count), visit)?;
            region.promote(m);
            Ok(is_done)
        })?;
        Ok(is_done || self.visit_popped(waiting_count, visit)?)
    }

    /// Pops `count` values, and visits them in the order in which they were pushed.
    fn visit_popped(&mut self, count: usize, visit: Visitor<'_>) -> Eval<bool> {
        for member in self.stack.split_off(self.stack.len() - count) {
            if visit(self, member)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns `true` if a test of membership in `set` may run the condition of a filter.
    pub(super) fn has_filter(&self, set: ValueId) -> bool {
        self.store.form(set).is_some_and(|form| {
            form == Symbolic::Filter
                || self
                    .store
                    .items(set)
                    .iter()
                    .any(|item| self.has_filter(*item))
        })
    }

    /// Fails if `set` is a filter whose condition has no value for some candidate.
    ///
    /// TLC builds the set of a quantifier before it tries an element, so this must follow an early end of such a loop.
    #[inline(always)]
    pub(crate) fn check_filter(&mut self, set: ValueId) -> Eval<()> {
        if set.is_set() {
            return Ok(());
        }
        self.test_candidates(set)
    }

    fn test_candidates(&mut self, set: ValueId) -> Eval<()> {
        let is_unchecked =
            self.is_selection(set) && self.has_filter(set) && self.store.forced(set).is_none();
        if !is_unchecked || !self.size(set).is_at_most(MAX_CHECKED_CANDIDATES) {
            return Ok(());
        }

        let test = |m: &mut Self| {
            m.stream_reclaiming(set, &mut |_, _| Ok(false))
                .map(ValueId::boolean)
        };
        if self.store.reads_state(set) {
            return test(self).map(drop);
        }
        self.cached(Operation::Candidates, [set; 2], test).map(drop)
    }
}
