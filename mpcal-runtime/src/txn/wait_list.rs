//! Wait lists: putting a blocked archetype to sleep, and waking it when a cell changes.
//!
//! An ordinary change wakes every waiter. A cell that offers consumable items, such as messages or free slots for
//! messages, wakes only as many waiters as it has items.
//!
//! A waiter that is woken for an item holds a *permit* until its next attempt ends, whether it consumes the item,
//! blocks on something else or is cancelled. When the permit is released, another waiter is woken if there are more
//! items than outstanding permits. This prevents both lost wake-ups and a thundering herd.

use std::collections::HashMap;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};

use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use smallvec::SmallVec;

use crate::txn::cell::CellHeader;

/// The kind of change to a cell that can unblock a waiting archetype.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Awaits {
    /// The archetype waits for any change to the cell.
    Change,
    /// The archetype waits for a message to arrive in the cell's queue.
    Message,
    /// Free capacity in a queue, so that a message can be sent.
    Space,
}

impl Awaits {
    /// Returns the index into the counter arrays of a [`WaitList`]: 0 for messages, and 1 for free space in a queue.
    /// Returns `None` for `Change`, which has no counter.
    fn item_kind(self) -> Option<usize> {
        match self {
            Self::Change => None,
            Self::Message => Some(0),
            Self::Space => Some(1),
        }
    }
}

/// The numbers of consumable items in a cell: the messages that can be received, and the free capacity for further
/// messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Availability {
    pub(crate) messages: usize,
    pub(crate) space: usize,
}

/// A reusable wake-up signal for one archetype.
#[derive(Debug, Default)]
pub(crate) struct Notifier {
    /// The number of cells that have notified the archetype during its current sleep.
    notified_count: AtomicUsize,
    waker: AtomicWaker,
}

impl Notifier {
    /// Wakes the sleeping task, without counting as a notification from a cell.
    pub(crate) fn wake_task(&self) {
        self.waker.wake();
    }

    fn notify(&self) {
        self.notified_count.fetch_add(1, Ordering::AcqRel);
        self.waker.wake();
    }

    fn poll(&self, cx: &Context<'_>) -> Poll<()> {
        if self.notified_count.load(Ordering::Acquire) == 0 {
            self.waker.register(cx.waker());
            // Check again: a notification may have arrived before the waker was registered.
            if self.notified_count.load(Ordering::Acquire) == 0 {
                return Poll::Pending;
            }
        }
        Poll::Ready(())
    }
}

/// The archetypes that are blocked on one cell.
#[derive(Debug, Default)]
pub(crate) struct WaitList {
    /// The waiters, in first-in, first-out order.
    waiters: Mutex<Vec<Waiter>>,
    /// The length of `waiters`, readable without the lock.
    count: AtomicUsize,
    /// The number of messages that the cell's queue holds, and the number of further messages that fit. These limit how
    /// many waiters are woken. The array is indexed by [`Awaits::item_kind`].
    available: [AtomicUsize; 2],
    /// The number of waiters that have been woken to receive a message (index 0) or to send one (index 1), and have not
    /// finished retrying. A further waiter is woken only if there are more messages, or more free places, than such
    /// waiters.
    permit_counts: [AtomicUsize; 2],
}

/// A blocked archetype's entry in the wait list of one cell.
#[derive(Debug)]
struct Waiter {
    notifier: Arc<Notifier>,
    /// The version of the cell that the archetype read before it blocked. While the cell still has this version, the
    /// archetype would only block again, so it is not woken.
    seen: u64,
    awaits: Awaits,
}

impl WaitList {
    /// Records how many messages the cell's queue holds and how many more fit, which limits the number of waiters to
    /// wake. Call this before incrementing the cell's version.
    pub(crate) fn set_available(&self, available: Availability) {
        self.available[0].store(available.messages, Ordering::Release);
        self.available[1].store(available.space, Ordering::Release);
    }

    /// Wakes the waiters that the cell's current version may unblock.
    pub(crate) fn wake(&self, version: &AtomicU64) {
        // A waiter updates `count` before it reads the version, so at least one side sees the other's write.
        if self.count.load(Ordering::SeqCst) > 0 {
            self.wake_locked(&mut self.waiters.lock(), version);
        }
    }

    fn wake_locked(&self, waiters: &mut Vec<Waiter>, version: &AtomicU64) {
        let version = version.load(Ordering::SeqCst);
        let count = waiters.len();
        waiters.retain(|waiter| {
            if waiter.seen == version {
                return true;
            }
            if let Some(kind) = waiter.awaits.item_kind() {
                if self.permit_counts[kind].load(Ordering::SeqCst)
                    >= self.available[kind].load(Ordering::Acquire)
                {
                    return true;
                }
                self.permit_counts[kind].fetch_add(1, Ordering::SeqCst);
            }
            waiter.notifier.notify();
            false
        });
        if waiters.len() < count {
            self.count.store(waiters.len(), Ordering::SeqCst);
        }
    }
}

impl CellHeader {
    /// Adds a waiter to the wait list, and wakes it at once if the cell has already changed in a way that can unblock
    /// it.
    fn add_waiter(&self, waiter: Waiter) {
        let mut asleep = self.wait_list.waiters.lock();
        asleep.push(waiter);
        self.wait_list.count.store(asleep.len(), Ordering::SeqCst);
        self.wait_list
            .wake_locked(&mut asleep, self.version_counter());
    }

    /// Removes the waiting archetype that `notifier` wakes from this cell's wait list. Returns `true` if the archetype
    /// was no longer on the list, because the cell had already woken it.
    fn remove_waiter(&self, notifier: &Arc<Notifier>) -> bool {
        let mut waiters = self.wait_list.waiters.lock();
        let index = waiters
            .iter()
            .position(|waiter| Arc::ptr_eq(&waiter.notifier, notifier));
        if let Some(index) = index {
            waiters.remove(index);
            self.wait_list.count.store(waiters.len(), Ordering::SeqCst);
        }
        index.is_none()
    }

    /// Releases a woken waiter's claim (permit) on one message or on the space for one message, as selected by `kind`.
    /// Wakes another waiter if the cell still has an unclaimed item of that kind.
    fn release_permit(&self, kind: usize) {
        // A waiter updates `count` before it reads the permit count, so at least one side sees the other's write.
        self.wait_list.permit_counts[kind].fetch_sub(1, Ordering::SeqCst);
        self.wait_list.wake(self.version_counter());
    }
}

/// A woken archetype's claim on one message in a queue, or on the space for one message. No other waiter is woken for
/// that message or space until the permit is dropped, which avoids a thundering herd.
#[derive(Debug)]
pub(crate) struct WakePermit {
    header: Arc<CellHeader>,
    item_kind: usize,
}

impl Drop for WakePermit {
    fn drop(&mut self) {
        self.header.release_permit(self.item_kind);
    }
}

/// The claims that a woken archetype holds on the queues that woke it. Each claim is for one message, or for the space
/// to send one message. The claims keep a queue from waking more archetypes than it can serve.
#[derive(Debug, Default)]
pub(crate) struct WakePermits(SmallVec<WakePermit, 2>);

impl WakePermits {
    /// Runs `attempt`, a woken archetype's retry of its critical section. As soon as the retry completes or has to
    /// wait, releases the archetype's claims on messages and queue space, so that other waiters can be woken for them.
    pub(crate) async fn release_after<T>(
        &mut self,
        mut attempt: Pin<&mut impl Future<Output = T>>,
    ) -> T {
        poll_fn(|cx| {
            let polled = attempt.as_mut().poll(cx);
            self.0.clear();
            polled
        })
        .await
    }
}

/// The cells that a blocked archetype waits on, with the version at which it read each cell.
#[derive(Debug, Default)]
pub(crate) struct WatchSet {
    cells: Vec<WatchedCell>,
    /// A lookup table that finds a watched cell without a linear scan. It maps a cell's id to its index in `cells`, and
    /// is filled only when more than [`LINEAR_SCAN_LIMIT`] cells are watched.
    index_by_id: HashMap<u64, usize>,
}

#[derive(Debug)]
struct WatchedCell {
    core: Arc<CellHeader>,
    seen: u64,
    awaits: Awaits,
}

/// The largest size at which a `WatchSet` finds a cell by scanning its list. A larger set uses a lookup table.
const LINEAR_SCAN_LIMIT: usize = 16;

impl WatchSet {
    pub(crate) fn add(&mut self, core: &Arc<CellHeader>, seen: u64, awaits: Awaits) {
        let Some(at) = self.index_of(core.id) else {
            return self.cells.push(WatchedCell {
                core: core.clone(),
                seen,
                awaits,
            });
        };
        let cell = &mut self.cells[at];
        // Keep the oldest version: any later change may enable the path that read it.
        cell.seen = cell.seen.min(seen);
        if cell.awaits != awaits {
            cell.awaits = Awaits::Change;
        }
    }

    fn index_of(&mut self, id: u64) -> Option<usize> {
        if self.cells.len() <= LINEAR_SCAN_LIMIT {
            return self.cells.iter().position(|cell| cell.core.id == id);
        }
        let known = self.index_by_id.len();
        let ids = self.cells.iter().map(|cell| cell.core.id);
        self.index_by_id.extend(ids.zip(0..).skip(known));
        self.index_by_id.get(&id).copied()
    }

    #[inline]
    pub(crate) fn clear(&mut self) {
        self.cells.clear();
        self.index_by_id.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.cells.is_empty()
    }

    /// Sleeps until one of the cells changes in a way that may unblock the archetype.
    ///
    /// Returns a flag that is `true` if the task actually yielded, and the archetype's wake-up permits. Each permit is
    /// a claim on one message, or on the space for one message.
    ///
    /// # Cancel safety
    /// Dropping the future only loses the archetype's position in the wait lists.
    pub(crate) async fn sleep(&self, notifier: &Arc<Notifier>) -> (bool, WakePermits) {
        let mut registration = WaitRegistration {
            watch_set: self,
            notifier,
            permits: WakePermits::default(),
            is_registered: true,
        };
        for WatchedCell { core, seen, awaits } in &self.cells {
            core.add_waiter(Waiter {
                notifier: notifier.clone(),
                seen: *seen,
                awaits: *awaits,
            });
        }
        let mut polls = 0;
        poll_fn(|cx| {
            polls += 1;
            notifier.poll(cx)
        })
        .await;
        registration.deregister();
        (polls > 1, std::mem::take(&mut registration.permits))
    }
}

/// A guard for a sleeping archetype, which is registered in the wait list of every cell that could unblock it. Dropping
/// the guard removes the archetype from those lists.
struct WaitRegistration<'w> {
    watch_set: &'w WatchSet,
    notifier: &'w Arc<Notifier>,
    permits: WakePermits,
    is_registered: bool,
}

impl WaitRegistration<'_> {
    /// Removes the archetype from every wait list. A cell that woke the archetype may have set a message or queue space
    /// aside for it. Those claims are stored in `permits`, so that they are released later.
    fn deregister(&mut self) {
        if !std::mem::take(&mut self.is_registered) {
            return;
        }
        let cells = &self.watch_set.cells;
        // If every cell has notified the archetype, it is in no wait list, and no lock is needed.
        let is_removed = self.notifier.notified_count.load(Ordering::Acquire) == cells.len();
        for WatchedCell { core, awaits, .. } in cells {
            if let (true, Some(kind)) = (
                is_removed || core.remove_waiter(self.notifier),
                awaits.item_kind(),
            ) {
                self.permits.0.push(WakePermit {
                    header: core.clone(),
                    item_kind: kind,
                });
            }
        }
        self.notifier.notified_count.store(0, Ordering::Release);
    }
}

impl Drop for WaitRegistration<'_> {
    fn drop(&mut self) {
        self.deregister();
    }
}
