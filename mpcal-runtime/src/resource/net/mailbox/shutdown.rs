//! The end of a node's mailboxes: their last acknowledgements, and the messages that remain.

use std::collections::BTreeSet;

use super::Delivery;
use super::connection::ACK_DELAY;
use super::erased::AnyMailboxes;
use crate::host;
use crate::value::Value;

impl AnyMailboxes {
    /// Waits until this node has acknowledged every message that it has consumed from a connected sender.
    pub(crate) async fn acknowledged(&self) {
        let Some(endpoint) = &self.endpoint else {
            return;
        };
        while endpoint.sessions.lock().owe_acknowledgements() {
            host::sleep(ACK_DELAY).await;
        }
    }

    /// Returns the indices of the mailboxes whose reliable messages wait for a receiver that is not known to have exited.
    pub(crate) fn unconfirmed(&self) -> Vec<Value> {
        let mut indices = Vec::new();
        for endpoint in self.endpoints() {
            for (index, outbox) in endpoint.routes.outboxes() {
                indices.extend(outbox.has_unconfirmed().then(|| index.as_value()));
            }
        }
        indices
    }

    /// Drops the messages that wait for the mailbox `index`, whose receiver has finished.
    pub(crate) fn abandon(&self, index: &Value) {
        for endpoint in self.endpoints() {
            for (other, outbox) in endpoint.routes.outboxes() {
                if other.as_value() == *index {
                    outbox.abandon();
                }
            }
        }
    }

    /// Returns the id by which peers recognize this run of the node, or 0 if all mailboxes are local.
    pub(crate) fn session(&self) -> u64 {
        self.endpoint
            .as_ref()
            .map_or(0, |endpoint| endpoint.session)
    }

    /// Lets synchronous sends to the mailboxes `indices` commit once the run `session` of their node has exited.
    pub(crate) fn expect_exit(&self, indices: &BTreeSet<Value>, session: u64) {
        for endpoint in self.endpoints() {
            for (index, outbox) in endpoint.routes.outboxes() {
                if indices.contains(&index.as_value()) {
                    outbox.expect_exit(session);
                }
            }
        }
    }

    /// Consumes the messages of the inbox `index` forever. Returns at once if that inbox is not on this node.
    pub(crate) async fn discard_messages(&self, index: &Value) {
        let mut inboxes = self.inboxes.iter();
        if let Some((_, inbox)) = inboxes.find(|(other, _)| other.as_value() == *index) {
            inbox.discard_messages().await;
        }
    }

    /// Returns the index and the length of each durable outbox that is not empty.
    ///
    /// Also logs the acknowledgements so far, so that a restarted node does not take those messages for undelivered.
    pub(crate) fn settle(&self) -> Vec<(Value, usize)> {
        if self.delivery != Delivery::Durable {
            return Vec::new();
        }

        let mut unsettled = Vec::new();
        for endpoint in self.endpoints() {
            for (index, outbox) in endpoint.routes.outboxes() {
                let count = outbox.log_watermark();
                if count > 0 {
                    unsettled.push((index.as_value(), count));
                }
            }
        }
        unsettled
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use tokio::net::TcpListener;

    use super::super::{DrainGoal, MailboxConfig, Mailboxes};
    use super::*;

    #[tokio::test]
    async fn a_rejected_handshake_is_not_an_exit() {
        // The port stays open while the receiver restarts.
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        port.set_nonblocking(true).unwrap();
        let start_receiver = |delivery| {
            let listener = TcpListener::from_std(port.try_clone().unwrap()).unwrap();
            let config = MailboxConfig {
                delivery,
                ..MailboxConfig::default()
            };
            Mailboxes::<i64, i64>::open(Some(listener), [1], &BTreeMap::new(), &config).unwrap()
        };

        let receiver = start_receiver(Delivery::Reliable);
        let book = BTreeMap::from([(1, port.local_addr().unwrap())]);
        let config = MailboxConfig::default();
        let sender = Mailboxes::<i64, i64>::open(None::<TcpListener>, [0], &book, &config).unwrap();
        assert!(sender.try_send(&1, &7));
        let limit = Duration::from_secs(60);
        let handed_over = sender.erased().reach(DrainGoal::HandedOver);
        assert!(host::timeout(limit, handed_over).await.is_ok());

        drop(receiver);
        let misconfigured = start_receiver(Delivery::Relaxed);
        let handed_over = sender.erased().reach(DrainGoal::HandedOver);
        let wait = host::timeout(Duration::from_secs(2), handed_over).await;
        assert!(wait.is_err(), "the sender stopped waiting");
        assert_eq!(sender.erased().unconfirmed(), [Value::Int(1)]);

        drop(misconfigured);
        let corrected = start_receiver(Delivery::Reliable);
        let message = host::timeout(limit, corrected.receive(&1)).await;
        assert_eq!(message.ok(), Some(7));
    }
}
