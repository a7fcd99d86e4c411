//! The relay of a shutdown signal to a future that is compiled without the signal's type.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use futures_util::future::BoxFuture;

/// A stand-in for a signal. A boxed signal would have to be `Send`, which a program's own need not be.
#[derive(Default)]
pub(super) struct Relay {
    /// `true` if the signal is to be polled.
    is_wanted: AtomicBool,
    has_fired: AtomicBool,
}

impl Relay {
    /// Awaits `work`, or returns `None` if the signal fires first. The future registers no waker for the signal, so the
    /// future given to [`run`](Self::run) must poll it directly.
    pub(super) async fn unless_fired<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        poll_fn(|cx| {
            // The signal has been consumed, so it must count even if the work has ended since.
            if self.has_fired.load(Ordering::Relaxed) {
                return Poll::Ready(None);
            }
            let polled = work.as_mut().poll(cx);
            self.is_wanted.store(polled.is_pending(), Ordering::Relaxed);
            polled.map(Some)
        })
        .await
    }

    /// Awaits `running`, and polls `signal` whenever `running` waits in [`unless_fired`](Self::unless_fired).
    pub(super) async fn run<T>(
        &self,
        mut running: BoxFuture<'_, T>,
        signal: impl Future<Output = ()>,
    ) -> T {
        let mut signal = pin!(signal);
        poll_fn(|cx| {
            loop {
                let polled = running.as_mut().poll(cx);
                let is_wanted = self.is_wanted.swap(false, Ordering::Relaxed);
                if polled.is_ready() || !is_wanted || signal.as_mut().poll(cx).is_pending() {
                    return polled;
                }
                self.has_fired.store(true, Ordering::Relaxed);
            }
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_signal_counts_even_if_it_ends_the_work() {
        let (stop, stopped) = tokio::sync::oneshot::channel();
        let relay = Relay::default();
        let running = Box::pin(relay.unless_fired(stopped));

        let outcome = relay.run(running, async { stop.send(()).unwrap() }).await;
        assert_eq!(outcome, None);
    }
}
