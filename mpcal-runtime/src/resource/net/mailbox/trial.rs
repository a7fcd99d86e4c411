//! Trial handshakes, which test a link that has no message to send.
//!
//! The sender dials the address in its address book, and performs the link's own handshake. It announces that it sends
//! nothing and hosts nothing, which a real connection never does. The receiver therefore supersedes no connection, and
//! does not take the trial as a return path. Neither side records a session or an epoch.
//!
//! A receiver of release 0.1.5 takes a trial for a connection, and records the sender's true epoch. It warns of a peer
//! that leaves during a handshake, so a trial performs every phase.

use std::io;
#[cfg(feature = "deploy")]
use std::sync::Arc;

use super::endpoint::Endpoint;
use super::handshake::Handshake;
#[cfg(feature = "deploy")]
use super::{AnyMailboxes, handshake::ConnectionRole, link::Link, transport, wire::PeerInfo};
#[cfg(feature = "deploy")]
use crate::host::{self, Address};

impl Endpoint {
    /// Answers the trial of an authenticated peer.
    pub(super) async fn answer_trial(&self, mut handshake: Handshake<'_>) -> io::Result<()> {
        handshake.send_info(&self.info(false)).await?;
        conclude(handshake).await
    }
}

/// Performs the phases that follow the exchange of the nodes' descriptions.
async fn conclude(mut handshake: Handshake<'_>) -> io::Result<()> {
    handshake.resolve_schemas().await?;
    handshake.pass_gate().await?;
    handshake.resume(Vec::new()).await?;
    Ok(())
}

/// The trial of one link to one remote node.
#[cfg(feature = "deploy")]
pub(crate) struct LinkTrial {
    endpoint: Arc<Endpoint>,
    link: Arc<Link>,
}

#[cfg(feature = "deploy")]
impl AnyMailboxes {
    /// Returns a trial for each node in the address book. The endpoints of processes would repeat the same handshakes.
    pub(crate) fn trials(&self) -> Vec<LinkTrial> {
        let Some(endpoint) = &self.endpoint else {
            return Vec::new();
        };

        let trial = |link: &Arc<Link>| LinkTrial {
            endpoint: endpoint.clone(),
            link: link.clone(),
        };
        endpoint.links.lock().iter().map(trial).collect()
    }
}

#[cfg(feature = "deploy")]
impl LinkTrial {
    /// Returns the address that the sender dials, with its channel.
    pub(crate) fn address(&self) -> &Address {
        &self.link.peer.address
    }

    /// Performs the trial, and returns a mailbox that the peer lacks although the address book lists it there.
    ///
    /// An error of the kind `ConnectionRefused` has a message if either node refuses the other.
    pub(crate) async fn run(&self) -> io::Result<Option<String>> {
        let Endpoint { config, .. } = &*self.endpoint;
        let outcome = host::timeout(config.handshake_timeout, self.shake_hands()).await?;
        outcome.map_err(|error| transport::explained(error, config))
    }

    async fn shake_hands(&self) -> io::Result<Option<String>> {
        let endpoint = &*self.endpoint;
        let address = self.address();
        endpoint.wait_until_durable().await;

        let stream = address.connect().await?;
        let transport = transport::connect(stream, address, &endpoint.config).await?;
        let mut handshake = Handshake::begin(
            transport,
            ConnectionRole::Connects,
            address.channel_name(),
            &endpoint.config,
            &endpoint.versions,
        )
        .await?;

        let own = PeerInfo {
            mailboxes: Vec::new(),
            ..endpoint.info(false)
        };
        handshake.send_info(&own).await?;
        let remote = handshake.authenticate().await?;
        conclude(handshake).await?;

        let mut outboxes = self.link.peer.outboxes.iter();
        let missing = outboxes.find(|(index, _)| !remote.mailboxes.contains(index));
        Ok(missing.map(|(_, outbox)| outbox.name.clone()))
    }
}

#[cfg(all(test, feature = "deploy"))]
mod tests {
    use crate::base::identity::Identity;
    use crate::host::Listener;
    use crate::resource::{MailboxConfig, Mailboxes, Peers};
    use crate::value::{Data, Str};

    /// Opens a node that hosts the mailbox 1.
    async fn receiver() -> Mailboxes<i64, i64> {
        let listener = Listener::bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let config = MailboxConfig::default();
        let builder = Mailboxes::builder(&config).listener(listener);
        builder.local([1]).open().unwrap()
    }

    /// Opens a node that expects `mailbox` on `receiver`.
    fn sender<M: Data>(
        config: &MailboxConfig,
        mailbox: i64,
        receiver: &Mailboxes<i64, i64>,
    ) -> Mailboxes<i64, M> {
        let peers = Peers::from_iter([(mailbox, receiver.address().unwrap().into())]);
        Mailboxes::builder(config).peers(&peers).open().unwrap()
    }

    async fn try_link<M: Data>(sender: &Mailboxes<i64, M>) -> Result<Option<String>, String> {
        let outcome = sender.erased().trials()[0].run().await;
        outcome.map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn a_trial_fails_as_a_connection_would() {
        let receiver = receiver().await;
        let config = MailboxConfig::default();
        assert_eq!(
            try_link(&sender::<i64>(&config, 1, &receiver)).await,
            Ok(None)
        );

        let other_model = MailboxConfig {
            model: Identity::new(7, &()),
            ..config.clone()
        };
        let error = try_link(&sender::<i64>(&other_model, 1, &receiver)).await;
        assert!(error.unwrap_err().contains("one node runs model"));

        let error = try_link(&sender::<Str>(&config, 1, &receiver)).await;
        assert!(error.unwrap_err().contains("message types"));

        let missing = try_link(&sender::<i64>(&config, 2, &receiver)).await;
        assert_eq!(missing, Ok(Some("2".to_owned())));
    }

    #[tokio::test]
    async fn a_trial_leaves_the_connection_of_its_link_alone() {
        let receiver = receiver().await;
        let sender = sender::<i64>(&MailboxConfig::default(), 1, &receiver);

        // An unacknowledged message would arrive again if the trial disturbed its stream.
        for number in 0..3 {
            assert!(sender.try_send(&1, &number));
            try_link(&sender).await.unwrap();
            assert_eq!(receiver.receive(&1).await, number);

            let outbox = sender.status().outboxes.remove(0);
            assert!(outbox.is_connected && outbox.failure.is_none());
        }
    }
}
