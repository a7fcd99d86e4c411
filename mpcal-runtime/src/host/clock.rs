//! The node's clock, sleeps and timeouts. They wrap tokio's timers, so that a simulator can make the clock drift.

#![allow(clippy::disallowed_methods, reason = "this module wraps tokio's clock")]

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use futures_util::TryFutureExt;
use tokio::task::coop::unconstrained;
use tokio::time::Instant;

use super::with;

/// Returns the current time on the node's monotonic clock.
///
/// Resources should call this instead of `Instant::now`, so that a simulator can control their time.
#[must_use]
pub fn now() -> Instant {
    with(|host| host.clock(Instant::now()))
}

/// Returns the wall-clock time, which may jump in either direction.
pub(crate) fn time_of_day() -> SystemTime {
    with(|host| host.time_of_day())
}

/// A future that completes at a deadline on the clock of the node that created it. Returned by [`sleep`].
#[derive(Debug)]
pub struct Sleep(Pin<Box<tokio::time::Sleep>>);

impl Sleep {
    /// Moves the deadline to `at`.
    pub fn reset(&mut self, at: Instant) {
        self.0.as_mut().reset(with(|host| host.runtime_clock(at)));
    }

    pub(crate) fn is_elapsed(&self) -> bool {
        self.0.is_elapsed()
    }

    /// Registers the current task to be woken at this timer's deadline.
    ///
    /// The registration lasts until the next `reset`. In the meantime the task can call `is_elapsed` instead of polling
    /// the timer.
    pub(crate) fn wake(&mut self, cx: &mut Context<'_>) {
        // Bypass tokio's cooperative budget: once that is used up, a poll returns without registering the waker.
        if std::pin::pin!(unconstrained(&mut self.0))
            .poll(cx)
            .is_ready()
        {
            cx.waker().wake_by_ref();
        }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(cx)
    }
}

/// Waits until the node's clock reaches `at`.
///
/// # Cancel safety
/// The future can be dropped at any time.
pub(crate) fn sleep_until(at: Instant) -> Sleep {
    Sleep(Box::pin(tokio::time::sleep_until(with(|host| {
        host.runtime_clock(at)
    }))))
}

/// Waits until `duration` has passed on the node's clock.
///
/// # Cancel safety
/// The future can be dropped at any time.
#[must_use]
pub fn sleep(duration: Duration) -> Sleep {
    sleep_until(after(duration))
}

/// Returns the instant that is `duration` from now on the node's clock.
pub(crate) fn after(duration: Duration) -> Instant {
    later(now(), duration)
}

/// Returns the instant that is `duration` after `start`.
pub(crate) fn later(start: Instant, duration: Duration) -> Instant {
    // As in tokio, a deadline that overflows `Instant` becomes one 30 years from now.
    const FAR_FUTURE: Duration = Duration::from_secs(86_400 * 365 * 30);
    start
        .checked_add(duration)
        .unwrap_or_else(|| start + FAR_FUTURE)
}

/// The error that [`timeout`] returns when its time limit has passed.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the operation timed out")]
pub struct TimedOut;

impl From<TimedOut> for std::io::Error {
    fn from(error: TimedOut) -> Self {
        Self::new(std::io::ErrorKind::TimedOut, error)
    }
}

/// Awaits `future` for at most `limit`, measured on the node's clock.
///
/// # Cancel safety
/// This function is cancel safe if `future` is.
///
/// # Errors
/// Returns [`TimedOut`] if `future` does not complete in time.
pub async fn timeout<T>(limit: Duration, future: impl Future<Output = T>) -> Result<T, TimedOut> {
    timeout_at(after(limit), future).await
}

/// Awaits `future` until the node's clock reaches `deadline`.
pub(crate) fn timeout_at<T>(
    deadline: Instant,
    future: impl Future<Output = T>,
) -> impl Future<Output = Result<T, TimedOut>> {
    let deadline = with(|host| host.runtime_clock(deadline));

    // Unlike a `select!` with a timer, this also fires while `future` keeps using up the cooperative budget.
    tokio::time::timeout_at(deadline, future).map_err(|_| TimedOut)
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::pin::pin;

    use tokio::task::coop::consume_budget;

    use super::*;

    #[tokio::test]
    async fn a_timeout_fires_while_its_future_is_busy() {
        let started = Instant::now();
        let busy = async {
            while started.elapsed() < Duration::from_secs(20) {
                consume_budget().await;
            }
        };
        assert!(timeout(Duration::from_millis(10), busy).await.is_err());
    }

    /// Checks that a timer wakes its task even if the task has used up tokio's cooperative scheduling budget. Otherwise
    /// a connection that has just read a lot of data would sleep until its next heartbeat.
    #[tokio::test(start_paused = true)]
    async fn sleep_wakes_a_task_that_has_exhausted_its_budget() {
        let start = now();
        let mut alarm = sleep(Duration::from_millis(5));
        let mut polls = 0;
        let woken = poll_fn(|cx| {
            polls += 1;
            if polls == 1 {
                while pin!(consume_budget()).poll(cx).is_ready() {}
                alarm.wake(cx);
            }
            if alarm.is_elapsed() {
                Poll::Ready(now() - start)
            } else {
                Poll::Pending
            }
        });
        let woken = timeout(Duration::from_secs(1), woken)
            .await
            .expect("the task is woken");
        assert!(woken < Duration::from_millis(10), "after {woken:?}");
    }
}
