//! Admission control for an overloaded server.
//!
//! The branches of the model's `either` take turns, and the inbox yields one message in each turn. A heartbeat or a batch
//! of requests causes a response from every follower. If one of them is ready in each turn, the inbox therefore grows
//! until every request times out. While the inbox is congested, each of these two sources waits after its turn until the
//! messages that were queued then have been handled.
//!
//! The model lets any step be late, so nothing here affects safety, and nothing is undone if a step is rolled back.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::MailboxLengths;
use mpcal_runtime::value::Data;
use mpcal_runtime::{MappingMacro, Section, StepResult};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::peers::Packet;

/// The time without an empty inbox after which the inbox counts as congested.
const CONGESTION_TIME: Duration = Duration::from_millis(100);
/// The time in the inbox from which a message causes a warning.
const WARNING_DELAY: Duration = Duration::from_secs(2);

/// The server's progress through its inbox. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Backlog(Arc<Mutex<InboxReads>>);

#[derive(Clone, Copy, Default)]
struct InboxReads {
    read_count: i64,
    /// The time of the first read after the inbox was last found empty.
    busy_since: Option<Instant>,
}

impl Backlog {
    /// Records a read of the inbox.
    pub(crate) fn record(&self, has_message: bool) {
        let mut reads = self.0.lock();
        if has_message {
            reads.read_count += 1;
            reads.busy_since.get_or_insert_with(host::now);
        } else {
            reads.busy_since = None;
        }
    }

    /// Returns `true` if the server has read a message since it started.
    pub(crate) fn has_received(&self) -> bool {
        self.0.lock().read_count > 0
    }

    /// Returns the number of messages read so far if the inbox is congested, and otherwise `None`.
    fn read_count_if_congested(&self) -> Option<i64> {
        let reads = *self.0.lock();
        let busy_time = host::now().saturating_duration_since(reads.busy_since?);
        (busy_time >= CONGESTION_TIME).then_some(reads.read_count)
    }
}

/// The admission control of one source of work.
pub(crate) struct Admission<M: Data = Packet> {
    id: i64,
    backlog: Backlog,
    lengths: MailboxLengths<i64, M>,
    /// The values of the read count at which the source must wait.
    closed: Range<i64>,
    /// The start of the current wait, unless that wait has been reported.
    closed_at: Option<Instant>,
}

impl<M: Data> Admission<M> {
    /// Creates the admission control for a source of the server `id`.
    pub(super) fn new(id: i64, backlog: Backlog, lengths: MailboxLengths<i64, M>) -> Self {
        Self {
            id,
            backlog,
            lengths,
            closed: 0..0,
            closed_at: None,
        }
    }

    /// Reads the source with `read`, or blocks if the inbox comes first.
    pub(crate) fn admit<T>(
        &mut self,
        section: &mut Section,
        read: impl FnOnce(&mut Section) -> StepResult<T>,
    ) -> StepResult<T> {
        let Some(read_count) = self.backlog.read_count_if_congested() else {
            return read(section);
        };

        // The inbox has a message whenever the source must wait, so the server does not go to sleep.
        let must_wait = self.closed.contains(&read_count);
        if must_wait {
            self.warn_of_delay();
        }
        section.wait_for(!must_wait)?;

        let work = read(section)?;
        let queued_count = self.lengths.read(section, &self.id)?;

        // The wait starts with the next message, so that this step can be repeated after a conflict.
        self.closed = read_count + 1..read_count + queued_count;
        self.closed_at = Some(host::now());
        Ok(work)
    }

    fn warn_of_delay(&mut self) {
        let is_late = |start: &mut Instant| host::now() - *start >= WARNING_DELAY;
        if self.closed_at.take_if(is_late).is_some() {
            tracing::warn!(
                "this server is overloaded: its peers' messages wait for more than {} s; give it more CPU time, or \
                 send fewer requests",
                WARNING_DELAY.as_secs()
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use mpcal_runtime::resource::{MailboxConfig, Mailboxes};
    use mpcal_runtime::value::Value;
    use mpcal_runtime::{Archetype, Driver, Progress};

    use super::*;

    const FOLLOWER_COUNT: usize = 4;

    /// A leader whose next heartbeat is always due. Its state counts the heartbeats and the handled responses.
    struct Leader {
        counts: (usize, usize),
        inbox: Mailboxes<i64, i64>,
        admission: Admission<i64>,
    }

    impl Archetype for Leader {
        type State = (usize, usize);

        fn name(&self) -> &'static str {
            "Leader"
        }

        fn process(&self) -> Value {
            Value::Int(1)
        }

        fn label_of(_: &Self::State) -> &'static str {
            "serve"
        }

        fn is_done(&self) -> bool {
            false
        }

        fn state(&self) -> &Self::State {
            &self.counts
        }

        fn state_mut(&mut self) -> &mut Self::State {
            &mut self.counts
        }

        fn is_local(&self) -> bool {
            false
        }

        fn step(&mut self, section: &mut Section) -> StepResult<()> {
            if section.either(2) == 0 {
                let response = self.inbox.read(section, &1);
                self.admission.backlog.record(response.is_ok());
                response?;
                self.counts.1 += 1;
            } else {
                self.admission.admit(section, |_| Ok(()))?;
                for _ in 0..FOLLOWER_COUNT {
                    self.inbox.write(section, &1, 0)?;
                }
                self.counts.0 += 1;
            }
            Ok(())
        }
    }

    /// Returns the numbers of heartbeats and of unread responses after 500 steps that each take `step_time`.
    async fn run(step_time: Duration) -> (usize, usize) {
        let inbox = Mailboxes::local([1], &MailboxConfig::default());
        let mut driver = Driver::new(Leader {
            counts: (0, 0),
            admission: Admission::new(1, Backlog::default(), inbox.lengths()),
            inbox,
        });
        for _ in 0..500 {
            assert_eq!(driver.step().await.unwrap(), Progress::Committed);
            tokio::time::advance(step_time).await;
        }

        let (heartbeat_count, response_count) = driver.into_state();
        (
            heartbeat_count,
            heartbeat_count * FOLLOWER_COUNT - response_count,
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_leader_keeps_up_with_its_inbox_and_still_sends_heartbeats() {
        let (heartbeat_count, unread_count) = run(Duration::from_millis(10)).await;
        assert!(heartbeat_count >= 100, "{heartbeat_count}");
        assert!(unread_count <= 2 * FOLLOWER_COUNT, "{unread_count}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_short_burst_is_not_throttled() {
        assert_eq!(run(Duration::ZERO).await, (250, 750));
    }
}
