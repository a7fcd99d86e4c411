//! The accesses of one attempt whose order in a synchronous mailbox other processes can observe.
//!
//! A step with a synchronous send takes effect when its message reaches the receiver's inbox. Any second such access
//! would take effect at another time, so the step would not be atomic.

use crate::base::error::{Error, StepResult};

/// A count of an attempt's sends to synchronous mailboxes, and of its reads of their lengths.
#[derive(Clone, Copy, Default)]
pub(crate) struct QueueOrder {
    access_count: usize,
    has_remote_send: bool,
}

impl QueueOrder {
    /// Records a send to a local inbox, or a read of its length.
    pub(crate) fn record_local(&mut self) {
        self.access_count += 1;
    }

    pub(crate) fn record_remote_send(&mut self) {
        self.access_count += 1;
        self.has_remote_send = true;
    }

    pub(super) fn has_remote_send(self) -> bool {
        self.has_remote_send
    }

    /// Fails if the accesses cannot take effect at one instant.
    #[inline]
    pub(super) fn check(self) -> StepResult<()> {
        if self.has_remote_send && self.access_count > 1 {
            let message = "a step that sends a synchronous message to another node cannot send a second message or \
                           read a mailbox's length atomically: put a label between them, or use reliable delivery";
            return Err(Error::Resource(message.to_owned()).into());
        }
        Ok(())
    }
}
