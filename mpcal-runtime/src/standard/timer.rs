//! The resource for the mapping macros `Timer` and `Timeout`: a timer that always runs.
//!
//! The macros keep no state, so the checker assumes that a process which waits for a timer is eventually woken. That
//! holds only for a timer that cannot be stopped, and that runs again after a crash.

use std::ops::Range;
use std::time::Duration;

use super::TimerTable;
use crate::base::error::StepResult;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;

/// A timer that runs from its creation. A read returns `TRUE` once the timer has fired.
///
/// The timer restarts when a critical section commits that has read `TRUE` or written `TRUE`. It therefore serves both
/// as a time-out and as a periodic trigger. Writing `FALSE` is an error.
pub struct Countdown(TimerTable<()>);

impl Countdown {
    /// Starts a timer whose duration is `after`.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn new(after: Duration) -> Self {
        Self::random(after..after)
    }

    /// Starts a timer with a random duration in `after`. A new duration is drawn each time that the timer fires.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn random(after: Range<Duration>) -> Self {
        Self(TimerTable::countdowns(after))
    }
}

impl MappingMacro for Countdown {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.0.read(section, &())
    }

    fn is_pending(&self, subscriber: &mut Subscriber, (): &()) -> bool {
        self.0.is_pending(subscriber, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        self.0.write(section, &(), start)
    }
}
