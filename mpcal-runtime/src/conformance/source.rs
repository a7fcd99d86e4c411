//! The conformance suite for read-only resources that change from outside, such as inboxes, timers and failure
//! detectors.

use std::sync::Arc;
use std::time::Duration;

use crate::host::timeout;

use super::{Behaviour, ReadOutcome, Violation, read_outcome, section, try_commit};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::Data;

/// The time for which a test waits before it concludes that an unwanted event has not happened.
const QUIET_PERIOD: Duration = Duration::from_millis(20);

/// The time for which a test waits for an expected event, such as the wake-up of a blocked critical section, before the
/// test fails.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

/// A conformance test for a resource that critical sections only read and that changes from outside.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::conformance::{Behaviour, Source};
/// use mpcal_runtime::resource::input;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let source = Source {
///     name: "input",
///     make: async || input(8),
///     index: (),
///     change: async |sender, n| {
///         sender.send(n as i64).await;
///         n as i64
///     },
///     behaviour: Behaviour::Queue,
/// };
/// source.check().await.unwrap();
/// # }
/// ```
pub struct Source<R, F, M, C>
where
    R: MappingMacro,
    M: AsyncFn() -> (F, R),
    C: AsyncFn(&mut F, usize) -> R::Read,
{
    /// The name of the resource under test. It identifies the resource in any [`Violation`] that is reported.
    pub name: &'static str,
    /// A function that creates a new resource and returns the pair `(handle, resource)`. The suite passes the handle to
    /// `change` to change the resource from outside. A new queue must be empty.
    pub make: M,
    /// The index that the test suite passes to every read, like the `i` in a model's `resource[i]`. Use `()` for a
    /// resource that has no index.
    pub index: R::Index,
    /// A function with which the suite changes the resource from outside, for example by sending it a message. Its
    /// arguments are the handle from `make` and the number of earlier changes. It must wait until the resource has
    /// received the change.
    ///
    /// The function returns the value that the suite should then read. For a variable, that is the new value, which
    /// must differ from the old one. For a queue, it is the item that was just appended.
    pub change: C,
    /// The expected semantics of the resource: a variable or a queue. This also determines how often a test calls
    /// `change`: once for a variable, and several times for a queue.
    pub behaviour: Behaviour,
}

impl<R, F, M, C> Source<R, F, M, C>
where
    R: MappingMacro,
    M: AsyncFn() -> (F, R),
    C: AsyncFn(&mut F, usize) -> R::Read,
{
    /// Tests the resource against every obligation.
    ///
    /// The tests use the caller's tokio runtime and clock, so they take no real time if the clock is paused.
    ///
    /// # Errors
    /// Returns the first obligation that the resource violates.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn check(&self) -> Result<(), Violation> {
        self.arrival().await?;
        self.dropped().await?;
        self.stale().await?;
        self.wake_up().await
    }

    fn violation(&self, obligation: &'static str, seen: &str) -> Violation {
        Violation::of(self.name, obligation, seen)
    }

    fn expect_outcome(
        &self,
        obligation: &'static str,
        context: &str,
        found: &ReadOutcome,
        expected: &ReadOutcome,
    ) -> Result<(), Violation> {
        Violation::unless_same(self.name, obligation, context, found, expected)
    }

    fn read(&self, reader: &mut R, section: &mut Section) -> ReadOutcome {
        read_outcome(reader.read(section, &self.index))
    }

    /// Reads the resource in a critical section that then aborts.
    fn peek(&self, reader: &mut R) -> ReadOutcome {
        let mut section = section();
        let found = self.read(reader, &mut section);
        section.abort();
        found
    }

    /// Reads the resource in a critical section that then commits.
    async fn take(&self, reader: &mut R) -> Result<ReadOutcome, Violation> {
        let mut section = section();
        let found = self.read(reader, &mut section);
        if !matches!(found, ReadOutcome::Value(_)) {
            section.abort();
        } else if !try_commit(&mut section).await {
            return Err(self.violation(
                "arrival",
                "a section failed to commit although nothing conflicted with it",
            ));
        }
        Ok(found)
    }

    async fn changed(&self, feed: &mut F, number: usize) -> ReadOutcome {
        ReadOutcome::Value((self.change)(feed, number).await.to_value())
    }

    /// Checks that a read returns the new value after the resource is changed from outside. Also checks that a read in
    /// an aborted critical section does not consume the value.
    async fn arrival(&self) -> Result<(), Violation> {
        let (mut feed, mut reader) = (self.make)().await;
        let before = self.peek(&mut reader);
        if self.behaviour == Behaviour::Queue {
            self.expect_outcome(
                "arrival",
                "read of an empty queue",
                &before,
                &ReadOutcome::Blocked,
            )?;
        }
        let first = self.changed(&mut feed, 0).await;
        if before == first {
            return Err(self.violation(
                "arrival",
                &format!("a read already returned {before:?} before the change"),
            ));
        }
        self.expect_outcome("arrival", "first read", &self.peek(&mut reader), &first)?;
        self.expect_outcome(
            "arrival",
            "read after an aborted read",
            &self.take(&mut reader).await?,
            &first,
        )?;
        match self.behaviour {
            Behaviour::Variable => self.expect_outcome(
                "arrival",
                "read once more",
                &self.take(&mut reader).await?,
                &first,
            ),
            Behaviour::Queue => {
                self.expect_outcome(
                    "arrival",
                    "read of the emptied queue",
                    &self.take(&mut reader).await?,
                    &ReadOutcome::Blocked,
                )?;
                let second = self.changed(&mut feed, 1).await;
                let third = self.changed(&mut feed, 2).await;
                self.expect_outcome(
                    "arrival",
                    "second read",
                    &self.take(&mut reader).await?,
                    &second,
                )?;
                self.expect_outcome(
                    "arrival",
                    "third read",
                    &self.take(&mut reader).await?,
                    &third,
                )
            }
        }
    }

    /// Checks that dropping an unfinished critical section does not block later changes and reads of the resource. This
    /// must also hold if the section was already waiting to commit.
    async fn dropped(&self) -> Result<(), Violation> {
        let (mut feed, mut reader) = (self.make)().await;
        for waits in [false, true] {
            let mut section = section();
            self.read(&mut reader, &mut section);
            if waits {
                let poll = |cx: &mut std::task::Context<'_>| {
                    std::task::Poll::Ready(section.poll_pre_commit(cx))
                };
                let _ = std::future::poll_fn(poll).await;
            }
            drop(section);
        }
        let change = timeout(EVENT_TIMEOUT, self.changed(&mut feed, 0)).await;
        let change = change
            .map_err(|_| self.violation("dropped", "a dropped section blocks later changes"))?;
        self.expect_outcome(
            "dropped",
            "read after dropped sections",
            &self.take(&mut reader).await?,
            &change,
        )
    }

    /// Checks that a critical section cannot commit after its read has become stale.
    async fn stale(&self) -> Result<(), Violation> {
        let (mut feed, mut reader) = (self.make)().await;
        let mut slow = section();
        match self.behaviour {
            Behaviour::Variable => {
                self.read(&mut reader, &mut slow);
                self.changed(&mut feed, 0).await;
            }
            Behaviour::Queue => {
                self.changed(&mut feed, 0).await;
                self.read(&mut reader, &mut slow);
                self.take(&mut reader).await?;
            }
        }
        let committed = try_commit(&mut slow).await;
        slow.abort();
        if committed {
            Err(self.violation(
                "stale",
                "a section committed although its read had become stale",
            ))
        } else {
            Ok(())
        }
    }

    /// Checks that a critical section that sleeps after reading the resource is woken when the resource changes. Also
    /// checks that the section stays asleep as long as nothing changes.
    async fn wake_up(&self) -> Result<(), Violation> {
        let (mut feed, mut reader) = (self.make)().await;
        let mut waiting = section();
        self.read(&mut reader, &mut waiting);
        waiting.next_path();
        if waiting.watch_set().is_empty() {
            return Err(self.violation(
                "wake-up",
                "the read staged no cell, so nothing can wake a blocked reader",
            ));
        }
        let alarm = Arc::default();
        let mut sleep = Box::pin(waiting.watch_set().sleep(&alarm));
        if timeout(QUIET_PERIOD, &mut sleep).await.is_ok() {
            return Err(self.violation(
                "wake-up",
                "a blocked reader was woken although nothing changed",
            ));
        }
        let woken = async {
            self.changed(&mut feed, 0).await;
            sleep.await
        };
        let woken = timeout(EVENT_TIMEOUT, woken).await;
        woken
            .map(|_| ())
            .map_err(|_| self.violation("wake-up", "a change did not wake the blocked reader"))
    }
}
