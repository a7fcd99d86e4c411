//! A prediction of how TLC compares values: the pairs that it refuses to compare, and those whose order depends on how
//! it orders names.
//!
//! TLC orders strings, model values and record fields by their first occurrence in its input. This module assumes that
//! any such order is possible, so its answers are conservative. All values must be forced.

use std::cmp::Ordering;

use super::{Kind, Store, ValueId};
use crate::difference::Difference;

impl Store {
    /// Returns the type of a typed model value, which is the `T` in `T_name`, or `None` for any other value.
    #[inline]
    pub(crate) fn model_type(&self, value: ValueId) -> Option<u8> {
        let is_candidate = value.kind() == Kind::Model && self.names.has_typed_model_values();
        is_candidate.then(|| super::names::model_type(self.name(value)))?
    }

    /// Returns `true` if `test` holds for `value` or for any value that is nested in it.
    pub(crate) fn any_part(&self, value: ValueId, test: &mut dyn FnMut(ValueId) -> bool) -> bool {
        let has_keys = value.is_function() && !self.is_sequence(value);
        test(value)
            || has_keys
                && self
                    .items(self.shape(value))
                    .iter()
                    .any(|key| self.any_part(*key, test))
            || value.is_collection()
                && self
                    .items(value)
                    .iter()
                    .any(|item| self.any_part(*item, test))
    }

    /// Returns the reason why TLC may refuse to compare two values, or `None` if it can compare them.
    #[inline]
    pub(crate) fn refusal(&self, one: ValueId, other: ValueId) -> Option<Difference> {
        if one == other || one.is_same_scalar_kind(other) && one.kind() != Kind::Model {
            return None;
        }
        self.refusal_of_unequal(one, other)
    }

    fn refusal_of_unequal(&self, one: ValueId, other: ValueId) -> Option<Difference> {
        let pairs = || {
            self.items(one)
                .iter()
                .copied()
                .zip(self.items(other).iter().copied())
        };
        match (one.kind(), other.kind()) {
            (Kind::Model, Kind::Model) => (self.model_type(one)? != self.model_type(other)?)
                .then_some(Difference::TypedModelValue),
            (Kind::Model, _) | (_, Kind::Model) => self
                .model_type(one)
                .or(self.model_type(other))
                .map(|_| Difference::TypedModelValue),
            (Kind::Symbolic, _) | (_, Kind::Symbolic) => None,
            (kind, other_kind) if kind != other_kind => Some(Difference::Incomparable),
            _ if !one.is_collection() || self.len(one) != self.len(other) => None,
            _ if self.shape(one) != self.shape(other) => {
                let keys = (0..self.len(one))
                    .map(|at| [one, other].map(|value| self.key(self.shape(value), at)));
                keys.into_iter()
                    .find(|[a, b]| a != b)
                    .and_then(|[a, b]| self.refusal(a, b))
            }
            // TLC stops at the first pair of unequal parts. In a record, any pair may come first.
            _ if one.is_set() || self.is_sequence(one) => pairs()
                .find(|(a, b)| a != b)
                .and_then(|(a, b)| self.refusal(a, b)),
            _ => pairs().find_map(|(a, b)| self.refusal(a, b)),
        }
    }

    /// Returns the reason why TLC may refuse to sort a set.
    ///
    /// Each element is compared with its predecessor. Functions with the same domain need not be adjacent, so a function
    /// is also compared with the nearest earlier one that has its domain.
    pub(crate) fn refusal_in(&self, set: ValueId) -> Option<Difference> {
        let mut other_shapes: Vec<ValueId> = Vec::new();
        self.items(set).windows(2).find_map(|pair| {
            let previous = pair[0];
            let element = pair[1];
            self.refusal(previous, element).or_else(|| {
                if !previous.is_function()
                    || !element.is_function()
                    || self.shape(previous) == self.shape(element)
                {
                    return None;
                }
                let alike = other_shapes
                    .iter()
                    .position(|earlier| self.shape(*earlier) == self.shape(element));
                let alike = alike.map(|at| other_shapes.swap_remove(at));
                other_shapes.extend(self.is_record(previous).then_some(previous));
                self.refusal(alike?, element)
            })
        })
    }

    /// Returns the order in which TLC sorts two values, or `None` if it depends on TLC's version or on the order of names.
    pub(crate) fn certain_order(&self, one: ValueId, other: ValueId) -> Option<Ordering> {
        let is_sorted = |set| {
            self.items(set)
                .is_sorted_by(|a, b| self.certain_order(*a, *b).is_some())
        };
        match one.kind() {
            _ if one == other => return Some(Ordering::Equal),
            kind if kind != other.kind() => {}
            Kind::String | Kind::Model => return None,
            Kind::Set | Kind::Function if self.len(one) == self.len(other) => {
                let pairs = self
                    .items(one)
                    .iter()
                    .zip(self.items(other))
                    .filter(|(a, b)| a != b);
                let mut orders = pairs.map(|(a, b)| self.certain_order(*a, *b));
                let first = (self.shape(one) == self.shape(other)).then(|| orders.next())???;
                let is_certain = if one.is_set() {
                    is_sorted(one) && is_sorted(other)
                } else {
                    // If the order of the keys is unknown, all entries that differ must agree on the result.
                    self.is_sequence(one)
                        || is_sorted(self.shape(one))
                        || orders.all(|order| order == Some(first))
                };
                return is_certain.then_some(first);
            }
            _ => {}
        }
        Some(self.compare(one, other))
    }
}
