//! The storage of a queue's messages, which is compiled for each message type.
//!
//! A message enters and leaves a buffer through a *slot*: an `Option` of its type, passed as `&mut dyn Any`. The
//! slot of a send or a receive is on the caller's stack, so its message is neither boxed nor converted.

use std::any::Any;
use std::collections::VecDeque;

/// A function that creates an empty buffer for one message type.
pub(in crate::resource) type NewBuffer = fn() -> Box<dyn Buffer>;

/// A sequence of messages of one type. The methods panic if a slot has another type.
pub(in crate::resource) trait Buffer: Any + Send {
    /// Moves the message in `slot` to the back.
    fn push(&mut self, slot: &mut dyn Any);

    /// Moves the first message to `slot`.
    fn pop(&mut self, slot: &mut dyn Any);

    /// Puts a copy of the message at `position` into `slot`.
    fn copy(&self, position: usize, slot: &mut dyn Any);

    /// Returns a slot on the heap with a copy of the message at `position`.
    fn boxed(&self, position: usize) -> Box<dyn Any + Send>;

    fn empty_slot(&self) -> Box<dyn Any>;

    /// Drops the message at `position`.
    fn discard(&mut self, position: usize);

    /// Moves all messages of `other` to the back.
    fn append(&mut self, other: &mut dyn Buffer);

    fn clear(&mut self);
}

pub(in crate::resource) fn new_buffer<M: Clone + Send + 'static>() -> Box<dyn Buffer> {
    Box::new(VecDeque::<M>::new())
}

/// Returns the message in `slot`.
pub(in crate::resource) fn message_in<M: 'static>(slot: &dyn Any) -> &M {
    let message = slot.downcast_ref().and_then(Option::as_ref);
    message.expect("the slot has a message of the queue's type")
}

fn typed<M: 'static>(slot: &mut dyn Any) -> &mut Option<M> {
    slot.downcast_mut()
        .expect("a slot has the type of its queue")
}

impl<M: Clone + Send + 'static> Buffer for VecDeque<M> {
    fn push(&mut self, slot: &mut dyn Any) {
        self.push_back(typed(slot).take().expect("the slot has a message"));
    }

    fn pop(&mut self, slot: &mut dyn Any) {
        *typed(slot) = self.pop_front();
    }

    fn copy(&self, position: usize, slot: &mut dyn Any) {
        *typed(slot) = Some(self[position].clone());
    }

    fn boxed(&self, position: usize) -> Box<dyn Any + Send> {
        Box::new(Some(self[position].clone()))
    }

    fn empty_slot(&self) -> Box<dyn Any> {
        Box::new(None::<M>)
    }

    fn discard(&mut self, position: usize) {
        // `remove` compiles to ten times the code, and the caller has scanned the earlier messages anyway.
        for earlier in (0..position).rev() {
            self.swap(earlier, earlier + 1);
        }
        self.pop_front();
    }

    fn append(&mut self, other: &mut dyn Buffer) {
        let other = (other as &mut dyn Any).downcast_mut::<Self>();
        let other = other.expect("the buffers of a queue have one type");
        while let Some(message) = other.pop_front() {
            self.push_back(message);
        }
    }

    fn clear(&mut self) {
        Self::clear(self);
    }
}

/// The messages that a critical section has sent to one queue. The buffer is created with the first of them.
#[derive(Default)]
pub(super) struct StagedMessages {
    buffer: Option<Box<dyn Buffer>>,
    count: usize,
}

impl StagedMessages {
    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) fn push(&mut self, new_buffer: NewBuffer, slot: &mut dyn Any) {
        self.buffer.get_or_insert_with(new_buffer).push(slot);
        self.count += 1;
    }

    pub(super) fn copy(&self, position: usize, slot: &mut dyn Any) {
        let buffer = self
            .buffer
            .as_ref()
            .expect("the section has sent a message");
        buffer.copy(position, slot);
    }

    /// Moves all messages to the back of `queued`.
    pub(super) fn move_to(&mut self, queued: &mut dyn Buffer) {
        if let Some(buffer) = &mut self.buffer {
            queued.append(&mut **buffer);
        }
        self.count = 0;
    }

    pub(super) fn clear(&mut self) {
        if let Some(buffer) = self.buffer.as_mut().filter(|_| self.count > 0) {
            buffer.clear();
        }
        self.count = 0;
    }
}
