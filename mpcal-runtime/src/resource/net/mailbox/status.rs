//! The state of a set of mailboxes, for a node's status and its problems.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::erased::AnyMailboxes;
use super::outbox::Outbox;
use super::{Mailboxes, Message};
use crate::health::{DropCause, GRACE_TIME, LinkStatus, OutboxStatus};
use crate::host;
use crate::value::{Data, Value};

/// The outboxes that a status lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Listing {
    All,
    /// Those with messages or a failure. A node with thousands of shards cannot describe all others every second.
    Busy,
}

/// For the position of each inbox with messages, its number of consumed ones, and the time of the first observation that
/// found that number. The observer keeps the time, so that readers pay nothing.
#[derive(Default)]
pub(super) struct InboxStalls(Mutex<BTreeMap<usize, (u64, Instant)>>);

/// An inbox with messages, none of which has been read for longer than a burst explains.
pub(crate) struct StalledInbox {
    pub(crate) index: Value,
    pub(crate) message_count: usize,
    pub(crate) stalled_for: Duration,
}

impl<K: Data, M: Message> Mailboxes<K, M> {
    /// Returns the state of the queues and connections. An outbox counts as stalled from the first call that finds it so.
    #[doc(hidden)]
    #[must_use]
    pub fn status(&self) -> LinkStatus {
        self.erased().status(Listing::All)
    }

    /// Counts a message that the caller has dropped, before or after these mailboxes.
    #[doc(hidden)]
    pub fn count_drop(&self, cause: DropCause) {
        self.erased().routes.meter.count_drops(cause, 1);
    }
}

impl AnyMailboxes {
    pub(crate) fn status(&self, listing: Listing) -> LinkStatus {
        let meter = &self.routes.meter;
        let mut status = LinkStatus {
            name: meter.name.clone(),
            drops: meter.drops(),
            ..LinkStatus::default()
        };

        for (position, (index, _)) in self.inboxes.iter().enumerate() {
            let (count, _) = self.observe_inbox(position);
            if listing == Listing::All || count > 0 {
                status.inboxes.push((index.as_value().to_string(), count));
            }
        }
        for endpoint in self.endpoints() {
            endpoint.list_outboxes(listing, &mut status);
        }
        status
    }

    /// Returns the inboxes that have not moved between the calls of this method and of [`status`](Self::status).
    pub(crate) fn stalled_inboxes(&self) -> Vec<StalledInbox> {
        let mut stalled = Vec::new();
        for (position, (index, _)) in self.inboxes.iter().enumerate() {
            let (message_count, stalled_for) = self.observe_inbox(position);
            if stalled_for >= GRACE_TIME {
                stalled.push(StalledInbox {
                    index: index.as_value(),
                    message_count,
                    stalled_for,
                });
            }
        }
        stalled
    }

    /// Returns the number of messages in the inbox at `position`, and the time for which none has been seen to leave.
    fn observe_inbox(&self, position: usize) -> (usize, Duration) {
        let (_, inbox) = &self.inboxes[position];
        let message_count = inbox.message_count();
        let taken_count = inbox.taken_count();

        let mut stalls = self.inbox_stalls.0.lock();
        let earlier = stalls.remove(&position);
        if message_count == 0 {
            return (0, Duration::ZERO);
        }

        let now = host::now();
        let unchanged = earlier.filter(|(count, _)| *count == taken_count);
        let since = unchanged.map_or(now, |(_, since)| since);
        stalls.insert(position, (taken_count, since));
        (message_count, now - since)
    }

    fn list_outboxes(&self, listing: Listing, status: &mut LinkStatus) {
        let Some(endpoint) = &self.endpoint else {
            return;
        };

        let links = endpoint.links.lock().clone();
        for link in links {
            let peer = &link.peer;
            let connection = peer.status();
            status.outbox_count += peer.outboxes.len();

            for (_, outbox) in &peer.outboxes {
                let stall = outbox.observe_stall();
                if listing == Listing::All || stall.is_some() || connection.failure.is_some() {
                    status.outboxes.push(OutboxStatus {
                        address: peer.address.without_channel().to_string(),
                        is_connected: connection.is_connected,
                        failure: connection.failure.clone(),
                        failure_age: connection.failure_age,
                        ..outbox.status(stall)
                    });
                }
            }
        }

        status
            .outboxes
            .extend(self.routes.unlisted().iter().filter_map(absent));
    }
}

/// Describes the outbox of a mailbox without an address, if messages wait in it.
fn absent(outbox: &Arc<Outbox>) -> Option<OutboxStatus> {
    let stall = outbox.observe_stall()?;
    Some(OutboxStatus {
        failure: Some((stall, "the cluster lists no address for it".to_owned())),
        ..outbox.status(Some(stall))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance::commit;
    use crate::host::Listener;
    use crate::resource::{Delivery, MailboxConfig, Peers};
    use crate::{Abort, MappingMacro};

    type Numbers = Mailboxes<i64, i64>;

    fn config(delivery: Delivery) -> MailboxConfig {
        MailboxConfig {
            delivery,
            inbox_capacity: 2,
            outbox_capacity: 8,
            ..MailboxConfig::default()
        }
    }

    fn drops(mailboxes: &Numbers) -> Vec<(DropCause, u64)> {
        let drops = mailboxes.status().drops;
        drops.iter().map(|drop| (drop.0, drop.1)).collect()
    }

    async fn until(condition: impl Fn() -> bool) {
        let waiting = async {
            while !condition() {
                host::sleep(Duration::from_millis(2)).await;
            }
        };
        host::timeout(Duration::from_secs(30), waiting)
            .await
            .unwrap();
    }

    #[tokio::test]
    async fn every_message_of_a_relaxed_link_arrives_or_is_counted() {
        let config = config(Delivery::Relaxed);
        let listener = Listener::bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let peers = Peers::from_iter([(1, listener.local_addr().unwrap().into())]);
        let receiver = Numbers::builder(&config).listener(listener).local([1]);
        let receiver = receiver.open().unwrap();
        let mut sender = Numbers::builder(&config).peers(&peers).open().unwrap();

        for is_blocked in [true, false] {
            let step = commit(|section| {
                (0..11).try_for_each(|number| sender.write(section, &1, number))?;
                is_blocked.then_some(Abort::Retry).map_or(Ok(()), Err)
            });
            assert_eq!(step.await.is_err(), is_blocked);
        }
        assert_eq!(drops(&sender), [(DropCause::FullOutbox, 3)]);

        until(|| drops(&receiver) == [(DropCause::FullInbox, 6)]).await;
        assert_eq!(receiver.status().inboxes, [("1".to_owned(), 2)]);

        assert!(sender.try_send(&9, &0));
        assert_eq!(drops(&sender)[1], (DropCause::UnknownRecipient, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn an_inbox_is_stalled_until_a_message_is_read() {
        let builder = Numbers::builder(&config(Delivery::Reliable));
        let mut mailboxes = builder.local([1]).open().unwrap();
        let sent = commit(|section| (0..2).try_for_each(|it| mailboxes.write(section, &1, it)));
        sent.await.unwrap();
        let stalled_count = || mailboxes.erased().stalled_inboxes().len();

        assert_eq!(stalled_count(), 0);
        host::sleep(GRACE_TIME).await;
        assert_eq!(stalled_count(), 1);
        mailboxes.receive(&1).await;
        assert_eq!(stalled_count(), 0);
    }

    #[tokio::test]
    async fn a_failure_lasts_until_the_peer_answers() {
        let config = config(Delivery::Reliable);
        let address = mpcal_test_support::free_address();
        let peers = Peers::from_iter([(1, address.into())]);
        let sender = Numbers::builder(&config).peers(&peers).open().unwrap();
        let outbox = || sender.status().outboxes.remove(0);

        while sender.try_send(&1, &0) {}
        until(|| outbox().failure.is_some()).await;
        assert!(outbox().full_for.is_some() && !outbox().is_connected);
        assert_eq!(
            (outbox().queued, outbox().address),
            (8, address.to_string())
        );

        let listener = Listener::bind(address).await.unwrap();
        let receiver = Numbers::builder(&config).listener(listener).local([1]);
        let _receiver = receiver.open().unwrap();
        until(|| outbox().is_connected).await;
        assert_eq!(outbox().failure, None);
    }
}
