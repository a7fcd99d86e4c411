//! The gathering of requests before a turn.
//!
//! tokio runs a woken task ahead of the others that are ready. If those are about to submit requests, each would get
//! a turn of its own, with its own write to a socket and its own fsync. A woken driver therefore goes to the back of the
//! queue first. That wakes another worker, so the driver backs off while such yields gain nothing.

use std::future::poll_fn;
use std::task::Poll;

use crate::txn::wait_list::WatchSet;

/// The greatest number of wake-ups between two yields.
const MAX_BACKOFF: u32 = 63;

/// The backoff below which a driver still yields at each wake-up. Even under load, some yields gain nothing.
const BACKOFF_THRESHOLD: u32 = 8;

/// The greatest number of yields before a turn. Callers that another worker has stolen submit after the first yield, and
/// a batch that is split then stays split, with an fsync for each part.
const MAX_YIELDS: u32 = 4;

/// The state of a driver's exponential backoff.
#[derive(Default)]
pub(super) struct Gathering {
    /// A number that doubles with each useless yield, and that a useful one resets.
    backoff: u32,
    /// The number of wake-ups until the next yield.
    countdown: u32,
}

impl Gathering {
    /// Lets the tasks that are ready add to the `watched` cells, unless that has been of no use lately.
    pub(super) async fn wait(&mut self, watched: &WatchSet) {
        if let Some(left) = self.countdown.checked_sub(1) {
            self.countdown = left;
            return;
        }

        let count_before = watched.change_count();
        for _ in 0..MAX_YIELDS {
            let count = watched.change_count();
            requeue().await;
            if watched.change_count() == count {
                break;
            }
        }

        self.backoff = if watched.change_count() == count_before {
            MAX_BACKOFF.min(2 * self.backoff + 1)
        } else {
            0
        };
        if self.backoff >= BACKOFF_THRESHOLD {
            self.countdown = self.backoff;
        }
    }
}

/// Moves the task to the back of its worker's queue. Unlike `yield_now`, this lets other workers steal the task.
async fn requeue() {
    let mut is_requeued = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut is_requeued, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
