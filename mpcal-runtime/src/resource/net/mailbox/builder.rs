//! The builder that opens a set of mailboxes and starts its tasks.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::endpoint::Endpoint;
use super::incarnations::Incarnations;
use super::persistence::MailboxWal;
use super::routes::{RouteOptions, Routes};
use super::unread::UnreadBytes;
use super::versions::{UpgradeOptions, Versions};
use super::{wire, Delivery, MailboxConfig, Mailboxes, MailboxesInner, Message};
use crate::host::{self, Channels, Listener};
use crate::measure;
use crate::resource::local::queue::Queue;
use crate::resource::net::peers::Peers;
use crate::value::Data;
use crate::wal::Wal;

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
}

impl<K: Data, M: Message> MailboxesBuilder<K, M> {
    pub(super) fn new(config: &MailboxConfig) -> Self {
        let (local, peers) = (BTreeSet::new(), Peers::new());
        Self {
            config: config.clone(),
            listener: None,
            local,
            peers,
            log: None,
            upgrades: UpgradeOptions::default(),
            routes: RouteOptions::default(),
            is_bulk: None,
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
    /// a message's size.
    ///
    /// A message that does not fit in a frame is sent in chunks, which take turns with the messages to other mailboxes.
    /// Each node holds one serialized copy. If the connection breaks, the message starts again from its first chunk or,
    /// with relaxed delivery, is lost. A node of wire version 5 accepts no chunks.
    pub fn max_message(mut self, bytes: usize) -> Self {
        self.routes.limits.max_message = bytes;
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
        self.log = Some(MailboxWal { wal: wal.clone(), name: name.to_owned() });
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

    /// Calls [`MailboxConfig::allow_wire_5`] if `allows` is `true`, to talk to nodes of commit b166118.
    pub fn allow_wire_5(mut self, allows: bool) -> Self {
        if allows {
            self.config = self.config.allow_wire_5();
        }
        self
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
    pub fn open(self) -> io::Result<Mailboxes<K, M>> {
        let Self { config, listener, local, peers, log, upgrades, routes: options, is_bulk } = self;
        let delivery = config.delivery;
        if delivery == Delivery::Durable && log.is_none() {
            let message = "durable mailboxes need a log: open them with `Mailboxes::durable`";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        if is_bulk.is_some() && delivery.is_reliable() {
            let message = format!("bulk messages may be dropped, but delivery is {delivery}: use relaxed delivery");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        let mut versions = Versions::new::<K, M>(&config, upgrades);
        if options.limits.max_message > 0 {
            versions.own.max_message = options.limits.max_message.max(config.max_frame) as u64;
        }
        let unread = UnreadBytes::new(options.limits.max_unread.filter(|_| !delivery.is_reliable()));
        let book = peers.to_map();
        let routes = Arc::new(Routes::new::<M>(peers, local.clone(), log, options));
        routes.open_outboxes(&book, &config)?;
        let inbox = |index: K| open_inbox(&index, &config, routes.log()).map(|inbox| (index, inbox));
        let inboxes: Vec<(K, Arc<Queue<M>>)> = local.into_iter().map(inbox).collect::<io::Result<_>>()?;
        // This writes to the log, so it comes after everything that can refuse stored messages.
        let incarnations = routes.log().map(Incarnations::next).transpose()?;
        let endpoint = Arc::new(Endpoint {
            session: host::unique()?,
            inboxes: inboxes.iter().map(|(index, inbox)| (wire::encode(index), inbox.clone() as _)).collect(),
            links: Mutex::default(),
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
            tasks.lock().spawn(host::boxed_task(endpoint.clone().listen(listener)));
        }
        let follow = routes.clone().follow(endpoint, Arc::downgrade(&tasks));
        tasks.lock().spawn(host::boxed_task(follow));
        Ok(Mailboxes::new(MailboxesInner { inboxes, routes, address, sender, delivery, is_bulk, _tasks: tasks }))
    }
}

fn open_inbox<K: Data, M: Message>(
    index: &K,
    config: &MailboxConfig,
    log: Option<&MailboxWal>,
) -> io::Result<Arc<Queue<M>>> {
    let name = index.to_value().to_string();
    let (capacity, length) = (config.inbox_capacity, measure::inbox(name.clone()));
    match log {
        None => Ok(Arc::new(Queue::measured(capacity, length))),
        Some(log) => log.claim::<M, _>(&format!("at {name}"), |store, recovered| {
            let decoded = recovered.messages.into_iter().map(|bytes| wire::decode(&bytes).map(|m| (m, bytes)));
            let other = || {
                let message = format!("the log holds messages of another type for mailbox {name}: add a migration");
                io::Error::new(io::ErrorKind::InvalidData, message)
            };
            let messages: Vec<(M, _)> = decoded.collect::<Option<_>>().ok_or_else(other)?;
            Ok(Queue::with_store(capacity, length, Some(store), recovered.taken, messages))
        }),
    }
}
