//! A resource for the mapping macros `Timer` and `Timeout` that a test fires.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::timer_table::cannot_stop;
use crate::base::error::StepResult;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;

/// A timer that fires only when the program calls [`fire`](Self::fire). Clones refer to the same timer.
///
/// Like a [`Countdown`](super::Countdown), it restarts when a critical section commits that has read `TRUE` or written
/// `TRUE`, and writing `FALSE` is an error. It needs no tokio runtime.
///
/// A liveness check assumes that a timer fires again and again, so use this one in tests or from your own event loop.
#[derive(Clone)]
pub struct ManualTimer(Arc<TimerCell>);

struct TimerCell {
    header: Arc<CellHeader>,
    has_fired: AtomicBool,
}

impl ManualTimer {
    /// Creates a timer that has not fired.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(TimerCell {
            header: CellHeader::new(),
            has_fired: AtomicBool::new(false),
        }))
    }

    /// Makes reads return `TRUE` until the timer restarts, and wakes the archetypes that wait for it.
    ///
    /// # Panics
    /// Panics inside a critical section.
    pub fn fire(&self) {
        let _guard = self.0.header.outside_change();
        self.0.set(true);
    }
}

impl Default for ManualTimer {
    fn default() -> Self {
        Self::new()
    }
}

impl MappingMacro for ManualTimer {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        let restart = section.stage(&self.0);
        if restart.is_none() && self.0.has_fired.load(Ordering::SeqCst) {
            *restart = Some(true);
        }
        Ok(restart.unwrap_or(false))
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        if !start {
            return Err(cannot_stop());
        }
        *section.stage(&self.0) = Some(false);
        Ok(())
    }
}

impl TimerCell {
    fn set(&self, has_fired: bool) {
        self.has_fired.store(has_fired, Ordering::SeqCst);
        self.header.changed();
    }
}

impl Cell for TimerCell {
    /// The result of the section's further reads if it restarts the timer, and otherwise `None`.
    type Staged = Option<bool>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn commit(&self, restart: &mut Option<bool>) {
        if restart.is_some() {
            self.set(false);
        }
    }
}
