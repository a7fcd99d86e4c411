//! [`ViolationWatch`], which tells another thread that a search is about to report a violation.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

thread_local! {
    /// The watch of the innermost call of [`ViolationWatch::observe`] on this thread.
    static CURRENT: RefCell<Option<ViolationWatch>> = const { RefCell::new(None) };
}

/// A flag that a search sets as soon as it has found a violation or an error, before it builds the counterexample.
///
/// Building a counterexample can take long. A watchdog that ends an overdue search reads the flag first, so that it
/// does not discard a violation. Clones share the flag.
#[derive(Clone, Debug, Default)]
pub struct ViolationWatch(Arc<AtomicBool>);

impl ViolationWatch {
    /// Calls `run`, and observes the searches that it starts on this thread. Clears the flag when `run` returns.
    pub fn observe<T>(&self, run: impl FnOnce() -> T) -> T {
        let outer = CURRENT.replace(Some(self.clone()));
        let result = run();
        CURRENT.set(outer);
        self.0.store(false, Ordering::Release);
        result
    }

    /// Returns `true` if an observed search has found a violation or an error.
    #[must_use]
    pub fn has_violation(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }

    /// Returns the watch for a search that starts on this thread.
    pub(crate) fn current() -> Self {
        CURRENT.with_borrow(Clone::clone).unwrap_or_default()
    }

    pub(crate) fn set(&self) {
        self.0.store(true, Ordering::Release);
    }
}
