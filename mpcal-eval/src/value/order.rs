//! The total order of values, which is the order of enumeration and `CHOOSE`, and TLC's rules for comparing values.
//!
//! Equal parts of two values have equal ids, so a comparison descends only into the first pair of parts that differ.

use std::cmp::Ordering;

use super::{INTEGER, Kind, Store, ValueId};
use crate::spec::Dialect;

/// The size up to which a linear scan of ids is faster than a binary search that compares values.
const SCAN_LIMIT: usize = 96;

impl Store {
    /// Compares two forced values. Values of different kinds are ordered by their [`Kind`].
    #[inline]
    pub(crate) fn compare(&self, one: ValueId, other: ValueId) -> Ordering {
        if one.tag() == INTEGER && other.tag() == INTEGER {
            return one.0.cmp(&other.0);
        }
        match self.first_difference(one, other, self.dialect) {
            Err(order) => order,
            Ok((one, other)) => match (one.kind(), other.kind()) {
                (Kind::Integer, Kind::Integer) => self.as_integer(one).cmp(&self.as_integer(other)),
                (Kind::String, Kind::String) | (Kind::Model, Kind::Model) => {
                    self.names.compare(one.payload(), other.payload())
                }
                (kind, other_kind) => kind.cmp(&other_kind).then(one.0.cmp(&other.0)),
            },
        }
    }

    /// Returns the innermost pair of unequal parts that decides the order of two forced values. Returns `Err` with the
    /// order if the values are equal, or if the sizes of two collections decide it.
    #[inline]
    fn first_difference(
        &self,
        mut one: ValueId,
        mut other: ValueId,
        order: Dialect,
    ) -> Result<(ValueId, ValueId), Ordering> {
        while one != other {
            if one.tag() != other.tag() || !one.is_collection() {
                return Ok((one, other));
            }
            let left = self.items(one);
            let right = self.items(other);
            if left.len() != right.len() {
                return Err(left.len().cmp(&right.len()));
            }
            (one, other) = if self.shape(one) == self.shape(other) {
                left.iter()
                    .copied()
                    .zip(right.iter().copied())
                    .find(|(a, b)| a != b)
                    .ok_or(Ordering::Equal)?
            } else {
                self.first_different_entry(one, other, order)
            };
        }
        Err(Ordering::Equal)
    }

    /// Returns the pair of keys or values that orders two functions with different domains of the same size. TLC
    /// compares all keys first, and the generated Rust compares entry by entry.
    fn first_different_entry(
        &self,
        one: ValueId,
        other: ValueId,
        order: Dialect,
    ) -> (ValueId, ValueId) {
        let entries = (0..self.len(one)).flat_map(|at| {
            let values =
                (order == Dialect::Rust).then(|| (self.item(one, at), self.item(other, at)));
            [
                Some((
                    self.key(self.shape(one), at),
                    self.key(self.shape(other), at),
                )),
                values,
            ]
        });
        entries
            .flatten()
            .find(|(a, b)| a != b)
            .expect("different shapes have different keys")
    }

    /// Returns `true` if the dialect can compare the two forced values, looking only at their kinds.
    #[inline]
    pub(crate) fn are_comparable_kinds(&self, one: ValueId, other: ValueId) -> bool {
        match (one.kind(), other.kind()) {
            (Kind::Model, _) | (_, Kind::Model) if self.dialect == Dialect::Rust => true,
            (Kind::Model, Kind::Model) => match (self.model_type(one), self.model_type(other)) {
                (Some(a), Some(b)) => a == b,
                _ => true,
            },
            (Kind::Model, _) => self.model_type(one).is_none(),
            (_, Kind::Model) => self.model_type(other).is_none(),
            (a, b) => a == b && a != Kind::Symbolic,
        }
    }

    /// Returns the pair of parts that TLC would refuse to compare while it compares two forced values.
    #[inline]
    pub(crate) fn incomparable_parts(
        &self,
        one: ValueId,
        other: ValueId,
    ) -> Option<(ValueId, ValueId)> {
        self.first_difference(one, other, Dialect::Tlc)
            .ok()
            .filter(|(a, b)| !self.are_comparable_kinds(*a, *b))
    }

    /// Returns the position of the forced value `element` in an explicit set.
    #[inline(always)]
    pub(crate) fn position(&self, set: ValueId, element: ValueId) -> Option<usize> {
        let elements = self.items(set);
        // The elements of an interval, and often those of a set of names, have consecutive ids.
        let guess = element.0.wrapping_sub(elements.first()?.0) as usize;
        if elements.get(guess) == Some(&element) {
            Some(guess)
        } else if elements.len() <= 8 {
            elements.iter().position(|known| *known == element)
        } else {
            self.search(elements, element)
        }
    }

    fn search(&self, elements: &[ValueId], element: ValueId) -> Option<usize> {
        if elements.len() > SCAN_LIMIT {
            return elements
                .binary_search_by(|known| self.compare(*known, element))
                .ok();
        }
        // A loop without an early exit is vectorized.
        let found = (1_u32..).zip(elements).fold(0, |sum, (at, known)| {
            sum | if *known == element { at } else { 0 }
        });
        (found as usize).checked_sub(1)
    }
}
