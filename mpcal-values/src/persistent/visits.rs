//! A count of the items that a thread visits, with which the tests judge costs. Only a debug build counts.

use std::cell::Cell;

thread_local! {
    static COUNT: Cell<usize> = const { Cell::new(0) };
}

#[inline]
pub(super) fn record(item_count: usize) {
    if cfg!(debug_assertions) {
        COUNT.set(COUNT.get().wrapping_add(item_count));
    }
}

/// Returns the number of lookups, plus the number of items in the leaves that iterators have entered.
#[must_use]
pub fn visit_count() -> usize {
    COUNT.get()
}
