//! The idle test of a model, with a memory of its latest deadlock.
//!
//! The test is slow where it fails, and a report repeats the last state of its counterexample several times.

use mpcal_exec::{Deadlock, IdleTest, Program, State};
use parking_lot::Mutex;

/// The test that tells idle states from deadlocks.
pub(crate) struct Idleness {
    test: IdleTest,
    latest: Mutex<Option<(State, Deadlock)>>,
}

impl Idleness {
    /// Returns `None` for a model without `Requests`, in which no state is idle.
    pub(super) fn new(program: &Program) -> Option<Self> {
        IdleTest::new(program).map(|test| Self {
            test,
            latest: Mutex::new(None),
        })
    }

    /// Returns a lower bound on the values that the test gives a counter which it has refilled.
    pub(crate) fn least_refill(&self, program: &Program) -> i64 {
        self.test.least_refill(program)
    }

    /// Returns `None` if `state`, which has no step, only waits for further requests.
    pub(crate) fn find_deadlock(&self, program: &Program, state: &State) -> Option<Deadlock> {
        if let Some((_, deadlock)) = self.latest.lock().as_ref().filter(|(at, _)| at == state) {
            return Some(deadlock.clone());
        }

        let deadlock = self.test.find_deadlock(program, state)?;
        *self.latest.lock() = Some((state.clone(), deadlock.clone()));
        Some(deadlock)
    }
}
