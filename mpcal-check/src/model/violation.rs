//! The violations that a search reports without stopping, as with TLC's flag `-continue`.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::model::system::{Action, Failure};

/// A violation in a state, or on a step from it.
pub(crate) struct Violation {
    pub(crate) failure: Failure,
    pub(crate) state: Vec<u32>,
    /// The violating step and its successor, or `None` if `state` itself is the violation.
    pub(crate) step: Option<(Action, Vec<u32>)>,
}

/// The violations that workers have recorded instead of failing, and that the search has yet to report.
#[derive(Default)]
pub(crate) struct ViolationQueue {
    pub(crate) pending: Mutex<Vec<Violation>>,
    is_past_initial_states: AtomicBool,
}

impl ViolationQueue {
    /// Returns `true` until the violations of the initial states have been taken.
    pub(crate) fn is_at_initial_states(&self) -> bool {
        !self.is_past_initial_states.load(Ordering::Relaxed)
    }

    /// Removes and returns all violations. The first call returns those of the initial states.
    pub(crate) fn take(&self) -> Vec<Violation> {
        self.is_past_initial_states.store(true, Ordering::Relaxed);
        std::mem::take(&mut self.pending.lock())
    }
}
