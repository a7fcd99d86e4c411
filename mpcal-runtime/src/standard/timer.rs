//! The resource for the mapping macros `Timer` and `Timeout`: a timer that always runs.
//!
//! The macros keep no state, so the checker assumes that a process which waits for a timer is eventually woken. That
//! holds only for a timer that cannot be stopped, and that runs again after a crash.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::base::error::{Error, StepResult};
use crate::resource::Timer;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;

/// A timer that runs from its creation. A read returns `TRUE` once the timer has fired.
///
/// The timer restarts when a critical section commits that has read `TRUE` or written `TRUE`. It therefore serves both
/// as a time-out and as a periodic trigger. Writing `FALSE` is an error.
pub struct Countdown {
    timer: Timer,
    expiry: Arc<ExpiryCell>,
}

/// A cell without shared state. Its staged flag is set once the critical section has seen the timer fire, so that all
/// reads of that section agree.
struct ExpiryCell(Arc<CellHeader>);

impl Cell for ExpiryCell {
    type Staged = bool;

    fn core(&self) -> &Arc<CellHeader> {
        &self.0
    }

    fn commit(&self, _: &mut bool) {}
}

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
        Self { timer: Timer::random(after).running(), expiry: Arc::new(ExpiryCell(CellHeader::new())) }
    }
}

impl MappingMacro for Countdown {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        if self.timer.read(section, &())? {
            self.timer.write(section, &(), true)?;
            *section.stage(&self.expiry) = true;
        }
        Ok(section.staged(&self.expiry).is_some_and(|has_fired| *has_fired))
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        if let Some(has_fired) = section.staged(&self.expiry) {
            *has_fired = false;
        }
        restart(&mut self.timer, section, start)
    }
}

/// Restarts `timer`, or fails if the model wrote `FALSE` to stop it.
pub(super) fn restart(timer: &mut Timer, section: &mut Section, start: bool) -> StepResult<()> {
    if !start {
        let message = "cannot write FALSE to a standard timer, which never stops: remove the write";
        return Err(Error::Resource(message.to_owned()).into());
    }
    timer.write(section, &(), true)
}
