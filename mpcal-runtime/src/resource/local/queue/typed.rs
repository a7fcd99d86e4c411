//! The typed handle of a queue.

use std::marker::PhantomData;
use std::sync::Arc;

use super::{AnyQueue, new_buffer};
use crate::base::error::StepResult;
use crate::txn::section::Section;

/// A handle to a queue whose messages have the type `M`. Clones share the queue.
pub(in crate::resource) struct Queue<M> {
    pub(in crate::resource) erased: Arc<AnyQueue>,
    message: PhantomData<fn(M) -> M>,
}

impl<M> Clone for Queue<M> {
    fn clone(&self) -> Self {
        Self::of(self.erased.clone())
    }
}

impl<M> Queue<M> {
    /// Wraps a queue that was created for the type `M`.
    pub(in crate::resource) fn of(erased: Arc<AnyQueue>) -> Self {
        Self {
            erased,
            message: PhantomData,
        }
    }
}

impl<M: Clone + Send + Sync + 'static> Queue<M> {
    pub(in crate::resource) fn new(capacity: usize) -> Self {
        Self::of(AnyQueue::volatile(new_buffer::<M>, capacity))
    }

    /// Receives the next message on behalf of `section`. Blocks the section if there is no message.
    pub(in crate::resource) fn receive(&self, section: &mut Section) -> StepResult<M> {
        let mut slot = None;
        self.erased.receive(section, &mut slot)?;
        Ok(slot.expect("a receive fills its slot"))
    }

    /// Sends `message` on behalf of `section`. Blocks the section if the queue is full.
    pub(in crate::resource) fn deliver(&self, section: &mut Section, message: M) -> StepResult<()> {
        self.erased.deliver(section, &mut Some(message))
    }

    /// Sends a message from outside a critical section, waiting while the queue is full.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the message was not sent.
    pub(in crate::resource) async fn send(&self, message: M) {
        self.erased.push_waiting(&mut Some(message)).await;
    }

    /// Sends a message from outside a critical section, or returns it as `Err` if the queue is full.
    pub(in crate::resource) fn try_push(&self, message: M) -> Result<(), M> {
        let mut slot = Some(message);
        self.erased.try_push(&mut slot);
        slot.map_or(Ok(()), Err)
    }

    /// Receives the first message outside a critical section, waiting until there is one.
    ///
    /// The method also waits until the write-ahead log records that the message depends on are on disk. The caller
    /// therefore never sees a message that a crash could undo.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, no message was received.
    pub(in crate::resource) async fn take(&self) -> M {
        let mut slot = None;
        self.erased.take_waiting(&mut slot).await;
        slot.expect("a receive fills its slot")
    }

    /// Receives the first message outside a critical section. Returns `None` if the queue is empty, or if the message
    /// depends on log records that are not on disk yet.
    pub(in crate::resource) fn try_take(&self) -> Option<M> {
        let mut slot = None;
        self.erased.try_take(&mut slot);
        slot
    }
}
