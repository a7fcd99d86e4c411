//! The builder that opens a set of mailboxes and starts its tasks.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::endpoint::Endpoint;
use super::incarnations::Incarnations;
use super::inflow::Inflows;
use super::payload::{MAX_MESSAGE, MAX_RETRANSMITTED};
use super::persistence::MailboxWal;
use super::routes::{RouteOptions, Routes};
use super::senders::Senders;
use super::unread::UnreadBytes;
use super::versions::{UpgradeOptions, Versions};
use super::{wire, Delivery, MailboxConfig, Mailboxes, MailboxesInner, Message};
use crate::host::{self, Channels, Listener};
use crate::measure;
use crate::resource::local::queue::Queue;
use crate::resource::net::peers::Peers;
use crate::txn::section::hash_process;
use crate::value::{Data, Value};
use crate::wal::Wal;

/// A function that starts the tasks of recovered mailboxes.
type Starter<K, M> = Box<dyn FnOnce() -> io::Result<Mailboxes<K, M>>>;

/// A builder for [`Mailboxes`]. Created by [`Mailboxes::builder`].
#[must_use]
pub struct MailboxesBuilder<K, M> {
    config: MailboxConfig,
    listener: Option<Listener>,
    local: BTreeSet<K>,
    peers: Peers<K>,
    log: Option<MailboxWal>,
    upgrades: UpgradeOptions,
    routes: RouteOptions,
    is_bulk: Option<fn(&M) -> bool>,
    /// The ids of this node's processes that use a standard link.
    senders: BTreeSet<String>,
    /// The number of processes in the cluster that use that link.
    member_count: usize,
    smallest_bound: Option<usize>,
    absent: Vec<K>,
    unread: BTreeSet<K>,
}

impl<K: Data, M: Message> MailboxesBuilder<K, M> {
    pub(super) fn new(config: &MailboxConfig) -> Self {
        let local = BTreeSet::new();
        let peers = Peers::new();
        Self {
            config: config.clone(),
            listener: None,
            local,
            peers,
            log: None,
            upgrades: UpgradeOptions::default(),
            routes: RouteOptions::default(),
            is_bulk: None,
            senders: BTreeSet::new(),
            member_count: 0,
            smallest_bound: None,
            absent: Vec::new(),
            unread: BTreeSet::new(),
        }
    }

    /// Sets the listener through which peers connect to this node. By default, the node accepts no connections.
    ///
    /// The listener's address may differ from the address under which the other nodes list this one.
    pub fn listener(self, listener: impl Into<Listener>) -> Self {
        self.optional_listener(Some(listener))
    }

    pub(crate) fn optional_listener(mut self, listener: Option<impl Into<Listener>>) -> Self {
        self.listener = listener.map(Into::into);
        self
    }

    /// Listens on the channel `name` of `port`, and reaches every peer on the channel of that name at its address.
    ///
    /// Several sets of mailboxes, each with its own message type, can thus share one port and one address book.
    pub fn channel(mut self, port: &Channels, name: &str) -> Self {
        self.routes.channel = Some(name.to_owned());
        self.listener(port.listener(name))
    }

    /// Allows messages of up to `bytes` bytes, even if they exceed [`MailboxConfig::max_frame`]. Both nodes must allow
    /// a message's size. The default is 1 GiB, unless delivery is relaxed or `max_frame` has been changed.
    ///
    /// A message that does not fit in a frame is sent in chunks, which take turns with the messages to other mailboxes.
    /// Each node holds one serialized copy. If the connection breaks, the message starts again from its first chunk or,
    /// with relaxed delivery, is lost. A node of wire version 5 accepts no chunks.
    pub fn max_message(mut self, bytes: usize) -> Self {
        self.routes.limits.max_message = Some(bytes);
        self
    }

    /// Lets later messages overtake each message for which `is_bulk` returns `true`, such as a snapshot that would
    /// otherwise hold up heartbeats. This needs relaxed delivery, and [`max_message`](Self::max_message) on the
    /// receiver.
    ///
    /// While one bulk message is under way to a mailbox, further ones to that mailbox are dropped without being
    /// serialized. The model's mapping macro must allow both the reordering and the loss.
    pub fn bulk(mut self, is_bulk: fn(&M) -> bool) -> Self {
        self.is_bulk = Some(is_bulk);
        self
    }

    /// Treats an outbox as full while its serialized messages exceed `bytes` bytes. By default, only
    /// [`MailboxConfig::outbox_capacity`] limits an outbox.
    pub fn max_queued_bytes(mut self, bytes: usize) -> Self {
        self.routes.limits.max_queued = Some(bytes);
        self
    }

    /// Drops arriving messages of more than 16 KiB while those that this node has yet to consume exceed `bytes` bytes.
    /// By default, only [`MailboxConfig::inbox_capacity`] limits an inbox.
    ///
    /// This applies only to relaxed delivery. Otherwise a message stays in its outbox until it is consumed, so the
    /// sender's [`max_queued_bytes`](Self::max_queued_bytes) limits the receiver too.
    pub fn max_unread_bytes(mut self, bytes: usize) -> Self {
        self.routes.limits.max_unread = Some(bytes);
        self
    }

    /// Lets a reliable message wait in its outbox, rather than fail its step, even if it exceeds a configured limit.
    pub(crate) fn hold_oversized(mut self) -> Self {
        self.routes.limits.always_holds = true;
        self
    }

    /// Sets the limits in bytes for a link of a generated node, whose setting `max_message` is `configured` or 0.
    ///
    /// A model can repeat and combine requests that it has acknowledged, so no limit on requests bounds its messages.
    /// A step that failed for a message's size would fail again after each restart.
    pub(crate) fn link_limits(self, configured: usize) -> Self {
        // Messages of the configured size can always fill the link's capacity, as they can in the model.
        let usual_size = configured.max(self.config.max_frame);
        let queue_bytes = usual_size
            .saturating_mul(self.config.outbox_capacity)
            .max(MAX_MESSAGE);

        self.hold_oversized()
            .max_message(configured.max(MAX_MESSAGE))
            .max_queued_bytes(queue_bytes)
            .max_unread_bytes(queue_bytes)
    }

    /// Sets the limits in bytes for a protocol that sends whole values with relaxed delivery, and retransmits them.
    pub(crate) fn replica_limits(self) -> Self {
        self.max_message(MAX_MESSAGE)
            .max_queued_bytes(MAX_RETRANSMITTED)
            .max_unread_bytes(MAX_RETRANSMITTED)
    }

    /// Adds mailboxes whose inboxes are on this node.
    pub fn local(mut self, indices: impl IntoIterator<Item = K>) -> Self {
        self.local.extend(indices);
        self
    }

    /// Sets the address book of the remote mailboxes, which may change later. Entries for local mailboxes are ignored.
    pub fn peers(mut self, peers: &Peers<K>) -> Self {
        self.peers = peers.clone();
        self
    }

    /// Selects durable delivery, which records sent and consumed messages in `wal` under names that begin with `name`.
    ///
    /// All other nodes must use durable mailboxes too.
    pub fn durable(mut self, wal: &Wal, name: &str) -> Self {
        self.config.delivery = Delivery::Durable;
        self.log = Some(MailboxWal {
            wal: wal.clone(),
            name: name.to_owned(),
            process: None,
        });
        self
    }

    /// Sets the name by which different versions of one model recognize each other. Set it in every version: a node
    /// without a name is never taken for another version of a model.
    ///
    /// The name has no effect unless one of two nodes calls [`accept_other_versions`](Self::accept_other_versions).
    pub fn model_name(mut self, name: impl Into<String>) -> Self {
        self.upgrades.model_name = Some(name.into());
        self
    }

    /// Accepts peers whose model has another hash, if they have the same [`model_name`](Self::model_name), the same
    /// constants and a compatible message type. Default: `false`.
    ///
    /// It suffices that one of two nodes accepts the other, so the nodes of the old version need no restart before a
    /// rolling upgrade. Compatible types do not prove that the versions behave compatibly.
    pub fn accept_other_versions(mut self, accepts: bool) -> Self {
        self.upgrades.accepts_other_versions = accepts;
        self
    }

    /// Calls [`MailboxConfig::allow_wire_5`] if `allows` is `true`, to talk to nodes of release 0.1.1.
    pub fn allow_wire_5(mut self, allows: bool) -> Self {
        if allows {
            self.config = self.config.allow_wire_5();
        }
        self
    }

    /// Gives each of the `local` processes its own queues. The link has `member_count` processes in the whole cluster.
    pub(crate) fn senders(self, local: BTreeSet<String>, member_count: usize) -> Self {
        Self {
            senders: local,
            member_count,
            ..self
        }
    }

    /// Declares the smallest bound that a write will have, so that receivers do not delay its acknowledgement.
    pub(crate) fn smallest_bound(self, smallest_bound: Option<usize>) -> Self {
        Self {
            smallest_bound,
            ..self
        }
    }

    /// Accepts messages for the mailboxes whose nodes are still `absent`, and for those that no process reads.
    pub(crate) fn unreachable(self, absent: Vec<K>, unread: BTreeSet<K>) -> Self {
        Self {
            absent,
            unread,
            ..self
        }
    }

    /// Lets all mailboxes but the `fixed` ones leave for good: their outboxes are freed, and messages to unlisted
    /// mailboxes are dropped. Delivery must be relaxed.
    pub(crate) fn transient_peers(mut self, fixed: impl IntoIterator<Item = Value>) -> Self {
        self.routes.fixed = Some(fixed.into_iter().collect());
        self
    }

    /// Returns the ids of the processes that get an endpoint of their own.
    fn separate_processes(&self) -> BTreeSet<String> {
        if self.senders.is_empty() {
            return BTreeSet::new();
        }

        // The outboxes of an earlier layout may still hold messages.
        let mut processes: BTreeSet<_> = self
            .log
            .iter()
            .flat_map(MailboxWal::stored_processes)
            .collect();

        // Receivers recognize the node's own endpoint by its log or by its inboxes.
        let is_anonymous = self.log.is_none() && self.local.is_empty();
        let has_peers = self.member_count > self.senders.len();
        if has_peers && (self.senders.len() > 1 || is_anonymous) {
            let limit = self
                .config
                .max_connections
                .max(MailboxConfig::default().max_connections)
                / 4;
            processes.extend(self.senders.iter().take(limit).cloned());

            let count = self.senders.len();
            if count > limit {
                host::log_warning(&format!(
                    "only {limit} of this node's {count} processes on a link get their own connections, so a rejected \
                     message can hold back those of the others: set `max_connections` to {}, or use more nodes",
                    4 * count
                ));
            }
        }
        processes
    }

    /// Returns a builder for the endpoint through which only the process `id` sends.
    fn for_process(&self, id: String) -> Self {
        let process = Some(id);
        let log = |log: &MailboxWal| MailboxWal {
            wal: log.wal.clone(),
            name: log.name.clone(),
            process: process.clone(),
        };
        Self {
            local: self.local.clone(),
            peers: self.peers.clone(),
            log: self.log.as_ref().map(log),
            upgrades: self.upgrades.clone(),
            routes: RouteOptions {
                process,
                ..self.routes.clone()
            },
            smallest_bound: self.smallest_bound,
            absent: self.absent.clone(),
            ..Self::new(&self.config)
        }
    }

    /// Opens the mailboxes. This call does not wait for any peer or for the resolution of its name.
    ///
    /// # Errors
    /// Fails if the listener's address cannot be read, if there are too many local mailboxes to fit in the handshake,
    /// if delivery is durable and there is no log, if the log holds other data under the mailboxes' names, or if there
    /// are bulk messages and delivery is not relaxed.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(mut self) -> io::Result<Mailboxes<K, M>> {
        self.upgrades.gate = self.listener.as_ref().and_then(Listener::gate);
        self.recover()?()
    }

    /// Recovers the stored messages of the node and of its processes, and returns the function that starts their
    /// endpoints. Starting writes to the log, so it comes after everything that can refuse stored messages.
    fn recover(self) -> io::Result<Starter<K, M>> {
        let mut separate = Vec::new();
        for id in self.separate_processes() {
            separate.push((hash_process(&id), self.for_process(id).recover()?));
        }

        let Self {
            mut config,
            listener,
            mut local,
            peers,
            log,
            upgrades,
            routes: options,
            is_bulk,
            ..
        } = self;
        let process = options.process.as_deref().map(hash_process);
        let send_limit = config
            .outbox_capacity
            .min(self.smallest_bound.unwrap_or(usize::MAX));
        config.max_connections = config
            .max_connections
            .max(self.member_count.saturating_mul(2));
        let mut senders = Senders {
            is_alone: self.senders.len() == 1,
            unread: self
                .unread
                .into_iter()
                .map(|index| (index, OnceLock::new()))
                .collect(),
            capacity: config.inbox_capacity,
            ..Senders::default()
        };

        let delivery = config.delivery;
        if delivery == Delivery::Durable && log.is_none() {
            let message = "durable mailboxes need a log: open them with `Mailboxes::durable`";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        if is_bulk.is_some() && delivery.is_reliable() {
            let message = format!(
                "bulk messages may be dropped, but delivery is {delivery}: use relaxed delivery"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        let mut versions = Versions::new::<K, M>(&config, upgrades);
        let chunked_size = options.limits.chunked_size(&config);
        if chunked_size > 0 {
            versions.own.max_message = chunked_size.max(config.max_frame) as u64;
        }
        let unread = UnreadBytes::new(
            options
                .limits
                .max_unread
                .filter(|_| !delivery.is_reliable()),
        );

        let book = peers.to_map();
        let routes = Arc::new(Routes::new::<M>(peers, local.clone(), log, options));
        routes.open_outboxes(&book, &config)?;
        self.absent
            .into_iter()
            .try_for_each(|index| routes.open_absent(index, &config))?;

        // The inboxes belong to the node's own endpoint.
        if process.is_some() {
            local.clear();
        }
        let mut inboxes = Vec::new();
        for index in local {
            let inbox = open_inbox::<K, M>(&index, &config, routes.log())?;
            if !self.senders.is_empty() {
                inbox.separate_senders();
            }
            inboxes.push((index, inbox));
        }

        Ok(Box::new(move || {
            for (process, start) in separate {
                senders.add_endpoint(process, start()?);
            }

            let incarnations = routes.log().map(Incarnations::next).transpose()?;
            let endpoint = Arc::new(Endpoint {
                session: host::unique()?,
                process,
                send_limit,
                inboxes: inboxes
                    .iter()
                    .map(|(index, inbox)| (wire::encode(index), inbox.clone() as _))
                    .collect(),
                links: Mutex::default(),
                inflows: Inflows::default(),
                members: Arc::default(),
                sessions: Mutex::default(),
                incarnations,
                message_count: Arc::default(),
                unread,
                accepted: AtomicUsize::new(0),
                warnings: host::Warnings::default(),
                versions,
                config,
            });
            endpoint.check_size()?;

            let sender = endpoint.info(true).sender();
            let address = listener.as_ref().map(Listener::local_addr).transpose()?;
            let tasks = Arc::new(Mutex::new(JoinSet::new()));
            routes.link(&book, &endpoint, &tasks);
            if let Some(listener) = listener {
                listener.reserve_for(&endpoint.members);
                tasks
                    .lock()
                    .spawn(host::task(endpoint.clone().listen(listener)));
            }
            let follow = routes
                .clone()
                .follow(endpoint.clone(), Arc::downgrade(&tasks));
            tasks.lock().spawn(host::boxed_task(follow));
            Ok(Mailboxes::new(MailboxesInner {
                inboxes,
                routes,
                address,
                sender,
                delivery,
                is_bulk,
                senders,
                dead_letters: OnceLock::new(),
                endpoint: Some(endpoint),
                tasks,
            }))
        }))
    }
}

fn open_inbox<K: Data, M: Message>(
    index: &K,
    config: &MailboxConfig,
    log: Option<&MailboxWal>,
) -> io::Result<Arc<Queue<M>>> {
    let name = index.to_value().to_string();
    let capacity = config.inbox_capacity;
    let length = measure::inbox(name.clone());
    match log {
        None => Ok(Arc::new(Queue::measured(capacity, length))),
        Some(log) => log.claim::<M, _>(&format!("at {name}"), |store, recovered| {
            let mut messages = Vec::new();
            for (sender, stored) in recovered.messages {
                for bytes in stored {
                    let Some(message) = wire::decode(&bytes) else {
                        return Err(other_message_type(&name));
                    };
                    messages.push((sender, message, bytes));
                }
            }

            Ok(Queue::with_store(
                capacity,
                length,
                Some(store),
                recovered.taken,
                messages,
            ))
        }),
    }
}

fn other_message_type(name: &str) -> io::Error {
    let message =
        format!("the log holds messages of another type for mailbox {name}: add a migration");
    io::Error::new(io::ErrorKind::InvalidData, message)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::conformance::commit;
    use crate::host::Address;
    use crate::value::Str;
    use crate::MappingMacro;

    type Texts = Mailboxes<i64, Str>;
    type Builder = MailboxesBuilder<i64, Str>;

    async fn receiver(builder: Builder, peers: &Peers<i64>) -> io::Result<Texts> {
        let listener = Listener::bind(([127, 0, 0, 1], 0).into()).await?;
        peers.insert(1, Address::from(listener.local_addr()?));
        builder.listener(listener).local([1]).open()
    }

    async fn next_size(receiver: &mut Texts) -> usize {
        loop {
            match commit(|section| receiver.read(section, &1)).await {
                Ok(text) => return text.len(),
                Err(_) => host::sleep(Duration::from_millis(1)).await,
            }
        }
    }

    #[tokio::test]
    async fn a_link_holds_a_large_message_until_its_receiver_is_upgraded() -> io::Result<()> {
        assert_holds(|builder| builder.link_limits(0)).await
    }

    #[tokio::test]
    async fn default_mailboxes_hold_a_large_message_too() -> io::Result<()> {
        assert_holds(|builder| builder).await
    }

    /// The first receiver accepts no chunks, like a node of 0.1.3.
    async fn assert_holds(configure: fn(Builder) -> Builder) -> io::Result<()> {
        let builder = || Texts::builder(&MailboxConfig::default());
        let peers = Peers::new();
        let mut old = receiver(builder().max_message(0), &peers).await?;
        let mut sender = configure(builder()).peers(&peers).open()?;
        let mut send = async |size| {
            let text = Str::from("x".repeat(size));
            let step = commit(|section| sender.write(section, &1, text.clone()));
            assert!(step.await.is_ok());
        };

        let run = async {
            send(1).await;
            send(2_000_000).await;
            assert_eq!(next_size(&mut old).await, 1);
            send(2_000_001).await;
            drop(old);

            // The first message comes again if its acknowledgement was lost.
            let mut new = receiver(configure(builder()), &peers).await?;
            while next_size(&mut new).await != 2_000_000 {}
            assert_eq!(next_size(&mut new).await, 2_000_001);
            Ok(())
        };
        host::timeout(Duration::from_secs(60), run)
            .await
            .map_err(io::Error::other)?
    }
}
