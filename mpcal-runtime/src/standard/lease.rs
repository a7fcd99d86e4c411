//! The resources for the mapping macros `Lease` and `LeaseGrant`: the two timers of a lease.
//!
//! The model sends the requests and the grants. The timers send nothing, and guarantee only that a holder's timer that
//! starts before a grantor's timer also ends before it. The holder's timer is shorter, to allow for clock drift.

use std::time::Duration;

use super::TimerTable;
use crate::base::error::StepResult;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;

/// Settings for a lease, which must be the same on all nodes.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct LeaseConfig {
    /// The time for which a grantor keeps its promise. Default: 2 s.
    pub duration: Duration,
    /// The percentage by which one node's clock may run faster than another's. Default: 10.
    ///
    /// A clock that stops, as in a suspended virtual machine, exceeds every limit.
    pub drift_percent: u32,
}

impl Default for LeaseConfig {
    fn default() -> Self {
        Self {
            duration: Duration::from_secs(2),
            drift_percent: 10,
        }
    }
}

/// The holder's timer of a lease. A read returns `TRUE` while the timer runs.
///
/// The timer is initially stopped. Writing `TRUE` restarts it, and writing `FALSE` stops it.
pub struct HolderTimer(TimerTable<()>);

impl HolderTimer {
    /// Creates a stopped timer.
    #[must_use]
    pub fn new(config: &LeaseConfig) -> Self {
        Self(TimerTable::holders(config))
    }
}

impl MappingMacro for HolderTimer {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.0.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        self.0.write(section, &(), start)
    }
}

/// The grantor's timer of a lease. A read returns `TRUE` once the timer has expired, and writing `TRUE` restarts it.
pub struct GrantorTimer(TimerTable<()>);

impl GrantorTimer {
    /// Creates a running timer, because the process may have granted a lease just before it crashed.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn new(config: &LeaseConfig) -> Self {
        Self(TimerTable::grantors(config))
    }
}

impl MappingMacro for GrantorTimer {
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
