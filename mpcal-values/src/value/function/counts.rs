//! Tracking of whether a function's values are positive, so that subtracting from a bag need not scan it.
//!
//! `a (-) b` drops every entry of `a` whose count is not positive, even if `b` lacks its key.

use std::num::NonZeroU32;

use super::Function;
use crate::Data;

impl<K: Data, V: Data> Function<K, V> {
    /// Returns `true` if all values are known to be positive.
    pub(crate) fn is_known_positive(&self) -> bool {
        let Some(exception) = self.positive_except else {
            return false;
        };
        let value = self.value_tree().get::<V>(exception.get() as usize - 1);
        value.is_none_or(|value| value.ordinal() > Some(0))
    }

    /// Records that the caller has found all values to be positive.
    pub(crate) fn assume_positive(&mut self) {
        self.positive_except = Some(NonZeroU32::MIN);
    }

    /// Prepares for a change at the position `at`. A value behind a `&mut` can only be checked later, at the next change.
    pub(super) fn track_change(&mut self, at: usize) {
        let position = u32::try_from(at + 1).ok().and_then(NonZeroU32::new);
        self.positive_except = position.filter(|_| self.is_known_positive());
    }
}
