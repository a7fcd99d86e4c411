//! The model's `heartbeat`, and the early heartbeat that sends the entries which the leader holds back.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::{Input, InputSender};
use mpcal_runtime::{Durability, MappingMacro, Section, StepResult};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The time after which the leader sends held-back entries, although earlier ones are uncommitted. Over slower links,
/// it thus pipelines one batch in each such interval.
const MAX_LINGER: Duration = Duration::from_millis(4);

/// The source of heartbeats. A read returns `true` for a regular one, and `false` for an early one. Writing `true`
/// schedules an early one, and writing `false` cancels that.
///
/// A write takes effect at once. If its step is rolled back, the entries wait for a response or a regular heartbeat.
pub struct Heartbeats {
    beats: Input<bool>,
    linger: Arc<Linger>,
}

#[derive(Default)]
struct Linger {
    deadline: Mutex<Option<Instant>>,
    scheduled: Notify,
}

/// Returns the resource that reads `beats`, and the task that sends its early heartbeats to `beat`.
pub fn start(
    beat: InputSender<bool>,
    beats: Input<bool>,
) -> (Heartbeats, impl Future<Output = ()>) {
    let linger = Arc::<Linger>::default();
    (
        Heartbeats {
            beats,
            linger: linger.clone(),
        },
        async move { linger.run(&beat).await },
    )
}

impl Linger {
    async fn run(&self, beat: &InputSender<bool>) {
        loop {
            let (now, deadline) = (host::now(), *self.deadline.lock());
            match deadline {
                None => self.scheduled.notified().await,
                Some(deadline) if now < deadline => host::sleep(deadline - now).await,
                Some(_) => {
                    *self.deadline.lock() = None;
                    // One pending heartbeat is enough, so a full queue is not an error.
                    let _ = beat.try_send(false);
                }
            }
        }
    }
}

impl MappingMacro for Heartbeats {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.beats.read(section, &())
    }

    fn write(&mut self, _: &mut Section, (): &(), schedules: bool) -> StepResult<()> {
        let mut deadline = self.linger.deadline.lock();
        if !schedules {
            *deadline = None;
        } else if deadline.is_none() {
            *deadline = Some(host::now() + MAX_LINGER);
            self.linger.scheduled.notify_one();
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        self.beats.class()
    }
}
