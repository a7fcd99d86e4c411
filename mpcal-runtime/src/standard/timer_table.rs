//! The timers that one process has on one variable, for any number of indices.
//!
//! The table stores only running timers, and one task removes them as they expire. That loses nothing, because an
//! expired timer reads like one that has run since the start of the process.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::LeaseConfig;
use crate::base::error::{Abort, Error, StepResult};
use crate::host;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::txn::subscription::{Subscriber, Subscriptions};
use crate::value::Data;

/// The mapping macro that a table implements.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// `Timer` or `Timeout`.
    Countdown,
    /// `Lease`.
    Holder,
    /// `LeaseGrant`.
    Grantor,
}

/// A timer for each index of the type `K`. Clones share the timers.
#[derive(Clone)]
pub(crate) struct TimerTable<K>(Arc<TableCell<K>>);

struct TableCell<K> {
    header: Arc<CellHeader>,
    this: Weak<Self>,
    role: Role,
    durations: Range<Duration>,
    schedule: Mutex<Schedule<K>>,
}

/// One run of a timer.
#[derive(Clone, Copy)]
struct Period {
    duration: Duration,
    deadline: Instant,
}

impl Period {
    fn from_now(duration: Duration) -> Self {
        Self {
            duration,
            deadline: host::after(duration),
        }
    }
}

struct Schedule<K> {
    /// The period of all timers that no step has started, until it expires.
    initial: Option<Period>,
    running: BTreeMap<K, Period>,
    by_deadline: BTreeSet<(Instant, K)>,
    subscriptions: Subscriptions<K>,
    /// The task that expires timers, and the time at which it wakes up.
    alarm: Option<(Instant, AbortHandle)>,
}

/// A step's uncommitted change to one timer.
#[derive(Clone, Copy)]
enum Change {
    /// A restart at the commit. `has_fired` is the answer to the step's further reads.
    Restart {
        has_fired: bool,
    },
    /// A lease that has already started.
    Hold(Period),
    Stop,
}

impl<K: Data> Schedule<K> {
    /// Returns the period of the timer at `index`, or `None` if it has expired or is stopped.
    fn period(&self, index: &K) -> Option<Period> {
        self.running.get(index).copied().or(self.initial)
    }

    fn set(&mut self, index: K, period: Option<Period>) {
        if let Some(previous) = self.running.remove(&index) {
            self.by_deadline.remove(&(previous.deadline, index.clone()));
        }
        if let Some(period) = period {
            self.by_deadline.insert((period.deadline, index.clone()));
            self.running.insert(index, period);
        }
    }

    /// Returns the earliest deadline. No timer expires before the initial period, whose duration a restart reuses.
    fn next_deadline(&self) -> Option<Instant> {
        let initial = self.initial.map(|period| period.deadline);
        initial.or_else(|| self.by_deadline.first().map(|(deadline, _)| *deadline))
    }

    /// Removes the timers that are due at `now`. Returns `true` if there were any.
    fn expire(&mut self, now: Instant) -> bool {
        let mut has_expired = self
            .initial
            .take_if(|period| period.deadline <= now)
            .is_some();
        if has_expired {
            self.subscriptions.wake_all();
        }

        while let Some((_, index)) = self
            .by_deadline
            .first()
            .filter(|(deadline, _)| *deadline <= now)
        {
            // The subscriber needs the schedule's lock, so it cannot see the timer before its removal.
            self.subscriptions.wake(index);
            self.set(index.clone(), None);
            has_expired = true;
        }
        has_expired
    }
}

impl<K> Drop for Schedule<K> {
    fn drop(&mut self) {
        if let Some((_, task)) = &self.alarm {
            task.abort();
        }
    }
}

impl<K: Data> TimerTable<K> {
    /// Creates running timers, each of which draws a new duration from `durations` when it has fired.
    pub(crate) fn countdowns(durations: Range<Duration>) -> Self {
        Self::new(Role::Countdown, durations)
    }

    /// Creates the stopped timers of a lease's holder.
    pub(crate) fn holders(config: &LeaseConfig) -> Self {
        let duration = config.duration / config.drift_percent.saturating_add(100) * 100;
        Self::new(Role::Holder, duration..duration)
    }

    /// Creates the running timers of a lease's grantor.
    pub(crate) fn grantors(config: &LeaseConfig) -> Self {
        Self::new(Role::Grantor, config.duration..config.duration)
    }

    fn new(role: Role, durations: Range<Duration>) -> Self {
        let initial = (role != Role::Holder).then(|| Period::from_now(host::between(&durations)));
        let schedule = Schedule {
            initial,
            running: BTreeMap::new(),
            by_deadline: BTreeSet::new(),
            subscriptions: Subscriptions::new(),
            alarm: None,
        };
        let cell = Arc::new_cyclic(|this| TableCell {
            header: CellHeader::new(),
            this: this.clone(),
            role,
            durations,
            schedule: Mutex::new(schedule),
        });

        cell.set_alarm(&mut cell.schedule.lock());
        Self(cell)
    }
}

impl<K: Data> TableCell<K> {
    /// Makes a task wake up no later than the next deadline.
    fn set_alarm(&self, schedule: &mut Schedule<K>) {
        let Some(deadline) = schedule.next_deadline() else {
            return;
        };
        match &schedule.alarm {
            Some((wakes_at, _)) if *wakes_at <= deadline => return,
            Some((_, task)) => task.abort(),
            None => {}
        }

        let table = self.this.clone();
        let task = host::spawn_beside_steps(async move {
            host::sleep_until(deadline).await;
            if let Some(table) = table.upgrade() {
                table.on_alarm();
            }
        });
        schedule.alarm = Some((deadline, task));
    }

    fn on_alarm(&self) {
        let _guard = self.header.outside_change();
        let mut schedule = self.schedule.lock();
        if schedule.expire(host::now()) {
            self.header.changed();
        }

        schedule.alarm = None;
        self.set_alarm(&mut schedule);
    }
}

impl<K: Data> Cell for TableCell<K> {
    type Staged = BTreeMap<K, Change>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn commit(&self, staged: &mut Self::Staged) {
        if staged.is_empty() {
            return;
        }

        let mut schedule = self.schedule.lock();
        for (index, change) in std::mem::take(staged) {
            let period = match change {
                Change::Restart { .. } => {
                    let current = schedule.period(&index).map(|period| period.duration);
                    Some(Period::from_now(
                        current.unwrap_or_else(|| host::between(&self.durations)),
                    ))
                }
                Change::Hold(period) => Some(period),
                Change::Stop => None,
            };
            schedule.set(index, period);
        }

        self.set_alarm(&mut schedule);
        self.header.changed();
    }
}

impl<K: Data> MappingMacro for TimerTable<K> {
    type Index = K;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<bool> {
        let staged = section.stage(&self.0);
        let period = match staged.get(index) {
            Some(Change::Restart { has_fired }) => return Ok(*has_fired),
            Some(Change::Hold(period)) => Some(*period),
            Some(Change::Stop) => None,
            None => self.0.schedule.lock().period(index),
        };

        match self.0.role {
            // The alarm may be late, and a lease must not last longer for that.
            Role::Holder => Ok(period.is_some_and(|period| host::now() < period.deadline)),
            Role::Countdown if period.is_none() => {
                staged.insert(index.clone(), Change::Restart { has_fired: true });
                Ok(true)
            }
            Role::Countdown | Role::Grantor => Ok(period.is_none()),
        }
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &K) -> bool {
        // Staged changes do not matter, because a step can only postpone these timers.
        let schedule = self.0.schedule.lock();
        schedule.subscriptions.add(index, subscriber);
        self.0.role != Role::Holder && schedule.period(index).is_some()
    }

    fn write(&mut self, section: &mut Section, index: &K, start: bool) -> StepResult<()> {
        let change = match (self.0.role, start) {
            // The lease counts from now and not from the commit, during which the request may already leave the node.
            (Role::Holder, true) => Change::Hold(Period::from_now(self.0.durations.start)),
            (Role::Holder, false) => Change::Stop,
            (Role::Countdown | Role::Grantor, true) => Change::Restart { has_fired: false },
            (Role::Countdown | Role::Grantor, false) => return Err(cannot_stop()),
        };

        section.stage(&self.0).insert(index.clone(), change);
        Ok(())
    }
}

/// Returns the error for a write of `FALSE` to a timer.
pub(super) fn cannot_stop() -> Abort {
    let message = "cannot write FALSE to a standard timer, which never stops: remove the write";
    Error::Resource(message.to_owned()).into()
}
