//! The resource for the mapping macro `Alarm`: durable deadlines on the wall clock.
//!
//! The log stores each armed index with its deadline, in the record of the step that sets it. A schedule in memory orders
//! the same entries by deadline, and is rebuilt at a restart. One task moves the due entries to the set of fired ones,
//! where they stay until a step consumes or sets them, even if the clock is turned back.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::marker::PhantomData;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::AbortHandle;

use super::wall_clock::unix_millis;
use crate::base::error::{Error, StepResult};
use crate::host;
use crate::resource::Durable;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::txn::subscription::{Subscriber, Subscriptions};
use crate::value::{Data, Function, Value};
use crate::wal::Wal;

/// The longest time between two readings of the wall clock while an alarm waits. A sleep runs on the monotonic clock, which
/// ignores adjustments and may stop while the machine is suspended.
const MAX_SLEEP: Duration = Duration::from_secs(1);

/// The number of alarms that fire under one hold of the schedule's lock.
const FIRING_BATCH: usize = 1024;

/// A time on the wall clock, in milliseconds since the Unix epoch.
type Deadline = i64;

/// The durable alarms of one process, one for each index of the type `I`. `W` is the type that the parameter writes.
///
/// **Guarantees.** A step sets or consumes an alarm atomically with its other writes to the log. An armed alarm keeps its
/// deadline across restarts, and does not fire before the wall clock has reached it. It fires at once if the deadline has
/// passed. Waiting alarms share one task.
///
/// **Assumptions.** An adjustment of the wall clock moves every alarm, including those that were set for a duration.
pub struct Alarms<I: Data, W> {
    deadlines: Durable<Function<I, Deadline>>,
    cell: Arc<ScheduleCell<I>>,
    task: AbortHandle,
    setting: PhantomData<fn(W)>,
}

struct ScheduleCell<I> {
    header: Arc<CellHeader>,
    schedule: Mutex<Schedule<I>>,
    subscriptions: Subscriptions<I>,
    /// The signal to the task that the earliest deadline has moved forward.
    rescheduled: Arc<Notify>,
}

struct Schedule<I> {
    waiting: BTreeSet<(Deadline, I)>,
    fired: BTreeSet<I>,
}

/// A step's uncommitted change to one alarm. `None` stands for an alarm that is not armed.
struct Change {
    committed: Option<Deadline>,
    staged: Option<Deadline>,
}

/// Returns the deadline that `setting` asks for, or `None` if it cancels the alarm.
///
/// The compiler turns each assignment to an alarm into a record with the fields `kind` and `time`.
fn deadline_of(setting: &Value) -> StepResult<Option<Deadline>> {
    let time = i64::from_value(setting.field("time")?)?;
    match setting.field("kind")? {
        Value::Str(kind) if &**kind == "at" => Ok(Some(time)),
        Value::Str(kind) if &**kind == "after" => {
            // Rounding up keeps the alarm from firing before the whole duration has passed.
            let now = unix_millis(host::time_of_day() + Duration::from_nanos(999_999));
            Ok(Some(now.saturating_add(time)))
        }
        Value::Str(kind) if &**kind == "cancel" => Ok(None),
        kind => Err(Error::Resource(format!("{kind} is not a setting of an alarm")).into()),
    }
}

impl<I: Data, W> Alarms<I, W> {
    /// Opens the alarms that `wal` stores under `name`, and starts their task.
    ///
    /// # Errors
    /// Fails if the log holds other data under `name`.
    ///
    /// # Panics
    /// Panics outside a tokio runtime.
    pub fn new(wal: &Wal, name: &str) -> io::Result<Self> {
        let deadlines = Durable::new(wal, name, Function::<I, Deadline>::new())?;
        let stored = deadlines.load();
        let waiting = stored
            .iter()
            .map(|(index, deadline)| (*deadline, I::clone(&index)))
            .collect();

        let cell = Arc::new(ScheduleCell {
            header: CellHeader::new(),
            schedule: Mutex::new(Schedule {
                waiting,
                fired: BTreeSet::new(),
            }),
            subscriptions: Subscriptions::new(),
            rescheduled: Arc::default(),
        });
        let firing = fire_when_due(Arc::downgrade(&cell), cell.rescheduled.clone());

        Ok(Self {
            deadlines,
            cell,
            task: host::spawn_beside_steps(firing),
            setting: PhantomData,
        })
    }

    /// Returns the decoder of the stored deadlines.
    #[cfg(feature = "replicas")]
    pub(crate) fn decoder() -> Option<crate::wal::replicated::Decoder> {
        crate::wal::replicated::Decoder::of(Function::<I, Deadline>::new())
    }

    /// Stages a new deadline for `index`, both in the log and in the schedule.
    fn set(
        &mut self,
        section: &mut Section,
        index: &I,
        staged: Option<Deadline>,
    ) -> StepResult<()> {
        let mut deadlines = self.deadlines.read(section, &())?;
        let previous = deadlines.get(index).copied();
        if previous != staged {
            match staged {
                Some(deadline) => deadlines.insert(index.clone(), deadline),
                None => deadlines.remove(index),
            }
            self.deadlines.write(section, &(), deadlines)?;
        }

        let change = section.stage(&self.cell).entry(index.clone());
        let unchanged = Change {
            committed: previous,
            staged: previous,
        };
        change.or_insert(unchanged).staged = staged;
        Ok(())
    }
}

impl<I: Data, W> Drop for Alarms<I, W> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Fires each alarm of `cell` at its deadline.
async fn fire_when_due<I: Data>(cell: Weak<ScheduleCell<I>>, rescheduled: Arc<Notify>) {
    while let Some(pause) = cell.upgrade().map(|cell| cell.fire_batch()) {
        match pause {
            Some(Duration::ZERO) => tokio::task::yield_now().await,
            Some(pause) => _ = host::timeout(pause.min(MAX_SLEEP), rescheduled.notified()).await,
            None => rescheduled.notified().await,
        }
    }
}

impl<I: Data> ScheduleCell<I> {
    /// Fires some of the alarms that are due. Returns the time until the next deadline, or `None` if no alarm waits.
    fn fire_batch(&self) -> Option<Duration> {
        let now = unix_millis(host::time_of_day());
        let time_until = |deadline: Deadline| {
            Duration::from_millis(deadline.saturating_sub(now).try_into().unwrap_or(0))
        };

        let mut schedule = self.schedule.lock();
        let mut fired_count = 0;
        let pause = loop {
            let first = schedule.waiting.first();
            let pause = first.map(|(deadline, _)| time_until(*deadline));
            if pause != Some(Duration::ZERO) || fired_count == FIRING_BATCH {
                break pause;
            }

            let (_, index) = schedule.waiting.pop_first().expect("an alarm is due");
            // The subscriber needs the schedule's lock, so it cannot test the alarm before it has fired.
            self.subscriptions.wake(&index);
            schedule.fired.insert(index);
            fired_count += 1;
        };
        drop(schedule);

        if fired_count > 0 {
            self.header.changed();
        }
        pause
    }
}

impl<I: Data> Cell for ScheduleCell<I> {
    type Staged = BTreeMap<I, Change>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    /// Returns `true`. The macro allows a read to miss a firing, and only the process itself can undo one.
    fn validate(&self, _: &Self::Staged, _: u64) -> bool {
        true
    }

    fn commit(&self, staged: &mut Self::Staged) {
        if staged.is_empty() {
            return;
        }

        let mut schedule = self.schedule.lock();
        let earliest = |schedule: &Schedule<I>| schedule.waiting.first().map(|(at, _)| *at);
        let awaited = earliest(&schedule);
        for (index, Change { committed, staged }) in std::mem::take(staged) {
            if let Some(deadline) = committed
                && !schedule.fired.remove(&index)
            {
                schedule.waiting.remove(&(deadline, index.clone()));
            }
            if let Some(deadline) = staged {
                schedule.waiting.insert((deadline, index));
            }
        }

        let next = earliest(&schedule);
        if next.is_some_and(|next| awaited.is_none_or(|awaited| next < awaited)) {
            self.rescheduled.notify_one();
        }
        self.header.changed();
    }
}

impl<I: Data, W: Data> MappingMacro for Alarms<I, W> {
    type Index = I;
    type Read = bool;
    type Write = W;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<bool> {
        let is_changed = section.stage(&self.cell).contains_key(index);
        let has_fired = !is_changed && self.cell.schedule.lock().fired.contains(index);
        if has_fired {
            self.set(section, index, None)?;
        }
        Ok(has_fired)
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &I) -> bool {
        // Staged changes do not matter, because an alarm never fires in the step that sets it.
        let schedule = self.cell.schedule.lock();
        self.cell.subscriptions.add(index, subscriber);
        !schedule.fired.contains(index)
    }

    fn write(&mut self, section: &mut Section, index: &I, setting: W) -> StepResult<()> {
        let deadline = deadline_of(&setting.to_value())?;
        self.set(section, index, deadline)
    }

    fn class(&self) -> Durability {
        Durability::Durable
    }
}
