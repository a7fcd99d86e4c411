//! The end of a node's mailboxes: their last acknowledgements, and the messages that remain.

use super::connection::ACK_DELAY;
use super::{Delivery, Mailboxes, Message};
use crate::host;
use crate::value::Data;

impl<K: Data, M: Message> Mailboxes<K, M> {
    /// Waits until this node has acknowledged every message that it has consumed from a connected sender.
    pub(crate) async fn acknowledged(&self) {
        let Some(endpoint) = &self.inner.endpoint else {
            return;
        };
        while endpoint.sessions.lock().owe_acknowledgements() {
            host::sleep(ACK_DELAY).await;
        }
    }

    /// Returns the indices of the mailboxes whose reliable messages wait for a receiver that is not known to have exited.
    pub(crate) fn unconfirmed(&self) -> Vec<K> {
        let mut indices = Vec::new();
        for endpoint in self.endpoints() {
            for (index, outbox) in endpoint.inner.routes.outboxes() {
                indices.extend(outbox.has_unconfirmed().then_some(index));
            }
        }
        indices
    }

    /// Returns the index and the length of each durable outbox that is not empty.
    ///
    /// Also logs the acknowledgements so far, so that a restarted node does not take those messages for undelivered.
    pub(crate) fn settle(&self) -> Vec<(K, usize)> {
        if self.inner.delivery != Delivery::Durable {
            return Vec::new();
        }

        let mut unsettled = Vec::new();
        for endpoint in self.endpoints() {
            for (index, outbox) in endpoint.inner.routes.outboxes() {
                let count = outbox.log_watermark();
                if count > 0 {
                    unsettled.push((index, count));
                }
            }
        }
        unsettled
    }
}
