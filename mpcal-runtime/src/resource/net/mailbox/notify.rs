//! Readiness notification for the task that serves a connection, or that waits to open one.

use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Context;

use futures_util::task::AtomicWaker;
use parking_lot::Mutex;

use crate::resource::local::waiters::Waiters;

/// A notifier that tells a connection's task which mailboxes have messages to send or to acknowledge.
///
/// The notifier identifies a mailbox by its *position*, which is an index into the list of local inboxes or into a
/// peer's list of outboxes. The connection's task registers its waker while polling. Other tasks call
/// [`wait_until`](Self::wait_until).
pub(super) struct MailboxNotify {
    ready: Mutex<Vec<u32>>,
    /// One flag for each mailbox, which is `true` while it is listed in `ready`. The flags change under that lock.
    is_listed: Box<[AtomicBool]>,
    connection: AtomicWaker,
    waiters: Waiters,
    wants_reconnect: AtomicBool,
}

impl MailboxNotify {
    /// Creates a notifier for a list of mailboxes. `positions` is the length of that list.
    pub(super) fn new(positions: usize) -> Self {
        Self {
            ready: Mutex::default(),
            is_listed: (0..positions).map(|_| AtomicBool::new(false)).collect(),
            connection: AtomicWaker::new(),
            waiters: Waiters::default(),
            wants_reconnect: AtomicBool::new(false),
        }
    }

    /// Records that a mailbox has messages to send or to acknowledge, and wakes the waiting tasks. `position` is the
    /// mailbox's index in its list of inboxes or outboxes.
    ///
    /// The caller must have changed the mailbox under the lock that the connection takes to inspect it.
    pub(super) fn mark_ready(&self, position: u32) {
        // A connection has been woken for a listed mailbox, and a new one inspects them all. The task that opens a
        // connection must still be woken, because the last one may have closed.
        let is_listed = &self.is_listed[position as usize];
        if is_listed.load(Ordering::SeqCst) {
            return self.waiters.wake();
        }

        let mut ready = self.ready.lock();
        if !is_listed.swap(true, Ordering::SeqCst) {
            ready.push(position);
        }
        drop(ready);
        self.wake();
    }

    /// Wakes the task that serves the connection to the peer, and every task that is blocked in `wait_until`.
    pub(super) fn wake(&self) {
        self.connection.wake();
        self.waiters.wake();
    }

    /// Asks the connection's task to close its connection, so that there is a new handshake.
    pub(super) fn request_reconnect(&self) {
        self.wants_reconnect.store(true, Ordering::SeqCst);
        self.wake();
    }

    /// Returns `true` if [`request_reconnect`](Self::request_reconnect) was called since the last call.
    pub(super) fn take_reconnect_request(&self) -> bool {
        self.wants_reconnect.load(Ordering::SeqCst)
            && self.wants_reconnect.swap(false, Ordering::SeqCst)
    }

    /// Registers the connection's task to be woken when a mailbox has messages to send or to acknowledge. Replaces any
    /// waker that was registered before.
    ///
    /// To avoid a lost wake-up, call `take_ready` after this method.
    pub(super) fn register(&self, cx: &Context<'_>) {
        self.connection.register(cx.waker());
    }

    /// Collects the mailboxes that have reported messages to send or to acknowledge since the last call. Their indices
    /// are appended to `positions`, without duplicates.
    pub(super) fn take_ready(&self, positions: &mut Vec<u32>) {
        let mut ready = self.ready.lock();
        for position in ready.drain(..) {
            self.is_listed[position as usize].store(false, Ordering::SeqCst);
            if !positions.contains(&position) {
                positions.push(position);
            }
        }
    }

    /// Waits until `ready` returns `true`, calling it again after each wake-up.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub(super) async fn wait_until(&self, ready: impl Fn() -> bool) {
        self.waiters.until(|| ready().then_some(())).await;
    }
}
