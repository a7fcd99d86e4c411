//! The detection of [differences](Difference) from TLC.
//!
//! An operation *notices* a difference without knowing its location. The innermost enclosing term then records it, in
//! the same way as it locates an error. A difference inside a bundled module, or in a term that is being folded, is
//! *withheld* instead: it is recorded at the user's call, or when the search evaluates the term.
//!
//! A cache must not hide a difference that has yet to be recorded, so the memo tables store nothing while one is
//! withheld.

use super::{ErrorKind, Eval, Machine, NEXT, NOW, Operation};
use crate::difference::Difference;
use crate::spec::{ChoiceOrder, Location};
use crate::value::{Kind, ValueId};

/// The [work](Machine::work) after which a [prediction](Machine::predict_failure) is abandoned.
const PREDICTION_BUDGET: u64 = 1 << 16;

/// The work that all predictions may do before they are limited to a sixteenth of the total.
const PREDICTION_ALLOWANCE: u64 = 1 << 20;

impl Machine {
    #[cold]
    pub(crate) fn notice(&mut self, difference: Difference) {
        self.noticed = self.noticed.or(self.is_watching.then_some(difference));
    }

    /// Records or withholds a difference at `location`.
    #[cold]
    pub(crate) fn attribute(&mut self, difference: Difference, location: Location) {
        if self.work_limit != u64::MAX || self.run.is_in_library(location) {
            self.withheld |= 1 << difference as u32;
        } else if self.recorded.insert((location, difference)) {
            self.run.differences.lock().insert((location, difference));
        }
    }

    /// Ends the evaluation of the term at `location`, which has failed or has noticed a difference.
    #[cold]
    pub(super) fn conclude(&mut self, result: Eval, location: Location) -> Eval {
        if let Some(difference) = self.noticed.take().filter(|_| result.is_ok()) {
            self.attribute(difference, location);
        }
        result.map_err(|failed| self.locate(failed, location))
    }

    /// Runs `work`, and attributes the differences that it withholds to `location`.
    #[inline]
    pub(crate) fn attributing(
        &mut self,
        location: Location,
        work: impl FnOnce(&mut Self) -> Eval,
    ) -> Eval {
        let outer = std::mem::take(&mut self.withheld);
        let result = work(self);
        let withheld = std::mem::replace(&mut self.withheld, outer);
        if withheld != 0 && result.is_ok() {
            let found = Difference::NAMES
                .iter()
                .filter(|(difference, _)| withheld >> *difference as u32 & 1 != 0);
            found.for_each(|(difference, _)| self.attribute(*difference, location));
        }
        result
    }

    /// Runs `work`, which only predicts an error of TLC and so must not end the search. Returns `Some(true)` if it
    /// fails, and `None` if it is too costly or returns `false`.
    pub(crate) fn predict_failure(
        &mut self,
        work: impl FnOnce(&mut Self) -> Eval<bool>,
    ) -> Eval<Option<bool>> {
        let is_over_share = self.predicted_work > PREDICTION_ALLOWANCE + self.work / 16;
        // Nested predictions would double the cost at each level of a recursion.
        if self.is_predicting || is_over_share || !self.is_watching {
            return Ok(None);
        }

        let depth = self.stack.len();
        let differences = (self.noticed, self.withheld);
        let outer_limit = self.work_limit;
        let start = self.work;
        let limit = outer_limit.min(start + PREDICTION_BUDGET);

        self.work_limit = limit;
        self.is_predicting = true;
        let result = work(self);
        self.is_predicting = false;
        self.predicted_work += self.work.saturating_sub(start);
        self.work_limit = outer_limit;
        (self.noticed, self.withheld) = differences;

        let error = match result {
            Ok(has_run) => return Ok(has_run.then_some(false)),
            Err(failed) => self.take_error(failed),
        };
        if error.kind == ErrorKind::Stopped && !(limit..outer_limit).contains(&self.work) {
            return Err(self.raise(error));
        }

        self.stack.truncate(depth);
        let is_abandoned = matches!(error.kind, ErrorKind::Stopped | ErrorKind::Recursion);
        Ok((!is_abandoned).then_some(true))
    }

    /// Notices the difference that `find` returns for two values. Only the answer `None` is cached.
    #[inline]
    fn watch(
        &mut self,
        operation: Operation,
        pair: [ValueId; 2],
        find: impl FnOnce(&Self) -> Option<Difference>,
    ) {
        let _ = self.cached(operation, pair, |m| {
            find(m)
                .into_iter()
                .for_each(|difference| m.notice(difference));
            Ok(ValueId::TRUE)
        });
    }

    /// Returns `true` if TLC can compare any two values of the kind of `one`, and `other` is of that kind.
    #[inline]
    fn are_alike_scalars(&self, one: ValueId, other: ValueId) -> bool {
        one.is_same_scalar_kind(other)
            && (one.kind() != Kind::Model || !self.store.names.has_typed_model_values())
    }

    /// Notices a difference if TLC may refuse to sort the explicit set `set`, and returns the set.
    #[inline]
    pub(crate) fn watched_set(&mut self, set: ValueId) -> ValueId {
        if self.is_watching
            && matches!(*self.store.items(set), [a, .., b] if !self.are_alike_scalars(a, b))
        {
            self.watch(Operation::Sortable, [set; 2], |m| m.store.refusal_in(set));
        }
        set
    }

    /// Notices a difference if TLC may refuse to compare the forced value `element` with those of the explicit set `set`.
    #[inline]
    pub(super) fn watch_absence(&mut self, set: ValueId, element: ValueId) {
        if self.is_watching
            && self
                .store
                .items(set)
                .last()
                .is_some_and(|last| !self.are_alike_scalars(*last, element))
        {
            self.watch(Operation::Absent, [set, element], |m| {
                m.store
                    .items(set)
                    .iter()
                    .find_map(|member| m.store.refusal(element, *member))
            });
        }
    }

    /// Records a difference at `property` if TLC cannot tell whether the step changes the first `variable_count`
    /// variables, as it must for a fairness condition. TLC stops at the first change.
    pub(crate) fn watch_change(&mut self, variable_count: usize, property: Location) {
        let state = &self.state;
        let sides = |slot: u32| [NOW, NEXT].map(|side| state.values[2 * slot as usize + side]);
        let is_changed = |slot: &u32| matches!(sides(*slot), [old, new] if old != new);
        let first = state.trail.iter().copied().filter(is_changed).min();

        let end = state.layout.nodes[variable_count].slots.start;
        let Some([old, new]) = first.filter(|slot| *slot < end).map(sides) else {
            return;
        };
        if !old.is_lazy() && !new.is_lazy() && self.store.incomparable_parts(old, new).is_some() {
            self.attribute(Difference::ChangedKind, property);
        }
    }

    /// Returns `true` if differences are detected, and TLC may enumerate the explicit set `set` in another order.
    #[inline]
    pub(crate) fn depends_on_names(&self, set: ValueId) -> bool {
        self.is_watching
            && !self
                .store
                .items(set)
                .is_sorted_by(|a, b| self.store.certain_order(*a, *b).is_some())
    }

    /// Returns the first reason why TLC may be unable to build the forced value `value`.
    pub(crate) fn difference_in(&self, value: ValueId) -> Option<Difference> {
        let store = &self.store;
        let mut found = None;
        store.any_part(value, &mut |part| {
            found = match part.kind() {
                Kind::Integer => store
                    .as_integer(part)
                    .filter(|n| i32::try_from(*n).is_err())
                    .map(|_| Difference::LargeInteger),
                Kind::Set => store.refusal_in(part),
                Kind::Function if !store.is_sequence(part) => store.refusal_in(store.shape(part)),
                _ => None,
            };
            found.is_some()
        });
        found
    }

    /// Notices a difference if TLC may try another element of `set` before `chosen`, and that element does not fail the
    /// test `holds`. `chosen` is the first element that passes it.
    pub(crate) fn watch_choice(
        &mut self,
        order: ChoiceOrder,
        [set, chosen]: [ValueId; 2],
        holds: &dyn Fn(&mut Self, ValueId) -> Eval<bool>,
    ) -> Eval<()> {
        let is_unsorted = match order {
            ChoiceOrder::Irrelevant => return Ok(()),
            ChoiceOrder::Sorted => false,
            ChoiceOrder::Unsorted => true,
            ChoiceOrder::UnsortedSubsets => chosen.is_set() && self.store.len(chosen) > 1,
        };
        let is_ordered = matches!(chosen.kind(), Kind::Integer | Kind::Boolean);
        if is_ordered && !is_unsorted || !set.is_set() && self.size(set).is_large() {
            return Ok(());
        }
        let mut is_later = false;
        let is_rival = |m: &mut Self, other| {
            let is_candidate =
                is_later && (is_unsorted || m.store.certain_order(chosen, other).is_none());
            is_later |= other == chosen;
            Ok(is_candidate && m.catch(|m| holds(m, other))?.unwrap_or(true))
        };
        if self.any(set, is_rival)? {
            self.notice(Difference::ChooseOrder);
        }
        Ok(())
    }
}
