//! A channel that holds only its latest value, and wakes its receivers in the order in which they began to wait.
//!
//! It has the interface of `tokio::sync::watch`, which wakes its receivers in random order. That would keep a seed from
//! determining a simulation.

use std::pin::pin;
use std::sync::Arc;

use tokio::sync::Notify;
use tokio::sync::watch::error::RecvError;
use tokio::sync::watch::{self, Ref};

/// Creates a channel that holds `value`.
pub fn channel<T>(value: T) -> (Sender<T>, Receiver<T>) {
    let sender = Sender::new(value);
    let receiver = sender.subscribe();
    (sender, receiver)
}

/// The sending half of a channel.
#[derive(Clone, Default)]
pub struct Sender<T> {
    // This field is dropped first, so that the receivers find the channel closed when `waiters` wakes them.
    value: watch::Sender<T>,
    waiters: NotifyOnDrop,
}

#[derive(Clone, Default)]
struct NotifyOnDrop(Arc<Notify>);

impl Drop for NotifyOnDrop {
    fn drop(&mut self) {
        self.0.notify_waiters();
    }
}

impl<T> Sender<T> {
    pub fn new(value: T) -> Self {
        Self {
            value: watch::Sender::new(value),
            waiters: NotifyOnDrop::default(),
        }
    }

    pub fn subscribe(&self) -> Receiver<T> {
        Receiver {
            value: self.value.subscribe(),
            waiters: self.waiters.0.clone(),
        }
    }

    pub(crate) fn has_receivers(&self) -> bool {
        self.value.receiver_count() > 0
    }

    pub fn borrow(&self) -> Ref<'_, T> {
        self.value.borrow()
    }

    /// Stores `value`, wakes the receivers, and returns the previous value.
    pub fn send_replace(&self, value: T) -> T {
        let previous = self.value.send_replace(value);
        self.waiters.0.notify_waiters();
        previous
    }

    /// Calls `modify` on the value. Wakes the receivers and returns `true` if `modify` returns `true`.
    pub fn send_if_modified(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let is_modified = self.value.send_if_modified(modify);
        if is_modified {
            self.waiters.0.notify_waiters();
        }
        is_modified
    }
}

/// The receiving half of a channel.
#[derive(Clone)]
pub struct Receiver<T> {
    value: watch::Receiver<T>,
    waiters: Arc<Notify>,
}

impl<T> Receiver<T> {
    /// Returns the latest value, and marks it as seen. Holding the reference blocks the sender.
    pub fn borrow_and_update(&mut self) -> Ref<'_, T> {
        self.value.borrow_and_update()
    }

    /// Waits for a value that this receiver has not seen, and marks it as seen. This method is cancel safe.
    ///
    /// # Errors
    /// Fails once all senders have been dropped.
    pub async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            // A `Notified` receives the notifications from its creation on, so none is missed during the check.
            let notified = pin!(self.waiters.notified());
            if self.value.has_changed()? {
                self.value.mark_unchanged();
                return Ok(());
            }
            notified.await;
        }
    }

    /// Waits until the latest value satisfies `condition`, and returns that value. This method is cancel safe.
    ///
    /// # Errors
    /// Fails if all senders have been dropped and the last value does not satisfy `condition`.
    pub async fn wait_for(&mut self, mut condition: impl FnMut(&T) -> bool) -> Result<T, RecvError>
    where
        T: Clone,
    {
        let mut last_change = Ok(());
        loop {
            let value = self.borrow_and_update().clone();
            if condition(&value) {
                return Ok(value);
            }
            last_change?;
            last_change = self.changed().await;
        }
    }
}
