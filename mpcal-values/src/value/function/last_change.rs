//! The position of a function's latest change. A value behind a `&mut` can only be examined later, which two tasks do:
//!
//! * `a (-) b` drops every entry of `a` whose count is not positive, even if `b` lacks its key. It need not scan a bag
//!   whose values are known to be positive.
//! * A changed value may hold a large collection, whose deferred edits are applied after the commit.

use super::Function;
use crate::Data;

/// A position with two flags, packed to keep [`Value`](crate::Value) small.
#[derive(Clone, Copy, Default)]
pub(super) struct LastChange(u32);

impl LastChange {
    /// The flag that all values at other positions are positive.
    const OTHERS_ARE_POSITIVE: u32 = 1 << 31;
    /// The flag that the value at the position may have deferred edits.
    const IS_EDITED: u32 = 1 << 30;

    fn position(self) -> usize {
        (self.0 % Self::IS_EDITED) as usize
    }
}

impl<K: Data, V: Data> Function<K, V> {
    /// Returns `true` if all values are known to be positive.
    pub(crate) fn is_known_positive(&self) -> bool {
        if self.last_change.0 & LastChange::OTHERS_ARE_POSITIVE == 0 {
            return false;
        }
        let value = self.value_tree().get::<V>(self.last_change.position());
        value.is_none_or(|value| value.ordinal() > Some(0))
    }

    /// Records that the caller has found all values to be positive.
    pub(crate) fn assume_positive(&mut self) {
        self.last_change.0 |= LastChange::OTHERS_ARE_POSITIVE;
    }

    /// Prepares for a change at the position `at`. `is_edit` is `true` if the value there is changed through a `&mut`.
    pub(super) fn track_change(&mut self, at: usize, is_edit: bool) {
        let is_positive = self.is_known_positive();
        self.last_change = LastChange::default();
        if at < LastChange::IS_EDITED as usize {
            self.last_change.0 = at as u32
                | (u32::from(is_positive) * LastChange::OTHERS_ARE_POSITIVE)
                | (u32::from(is_edit) * LastChange::IS_EDITED);
        }
    }

    /// Returns the position of the value that was edited last, unless an earlier call has.
    pub(super) fn take_edited(&mut self) -> Option<usize> {
        let is_edited = self.last_change.0 & LastChange::IS_EDITED != 0;
        self.last_change.0 &= !LastChange::IS_EDITED;
        is_edited.then(|| self.last_change.position())
    }
}
