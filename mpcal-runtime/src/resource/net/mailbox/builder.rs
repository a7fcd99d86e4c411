//! The builder that opens a set of mailboxes and starts its tasks.

use std::collections::BTreeSet;
use std::io;
use std::marker::PhantomData;
use std::sync::atomic::AtomicUsize;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::endpoint::Endpoint;
use super::incarnations::Incarnations;
use super::persistence::MailboxWal;
use super::routes::Routes;
use super::versions::{UpgradeOptions, Versions};
use super::{wire, Delivery, MailboxConfig, Mailboxes, MailboxesInner, Message};
use crate::host::{self, Listener};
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
    _messages: PhantomData<fn(M)>,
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
            _messages: PhantomData,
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
    /// if delivery is durable and there is no log, or if the log holds other data under the mailboxes' names.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(self) -> io::Result<Mailboxes<K, M>> {
        let Self { config, listener, local, peers, log, upgrades, .. } = self;
        let delivery = config.delivery;
        if delivery == Delivery::Durable && log.is_none() {
            let message = "durable mailboxes need a log: open them with `Mailboxes::durable`";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        let book = peers.to_map();
        let routes = Arc::new(Routes::new::<M>(peers, local.clone(), log));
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
            accepted: AtomicUsize::new(0),
            warnings: host::Warnings::default(),
            versions: Versions::new::<K, M>(&config, upgrades),
            config,
        });
        endpoint.check_size()?;
        let address = listener.as_ref().map(Listener::local_addr).transpose()?;
        let tasks = Arc::new(Mutex::new(JoinSet::new()));
        routes.link(&book, &endpoint, &tasks);
        if let Some(listener) = listener {
            listener.reserve_for(&endpoint.members);
            tasks.lock().spawn(host::boxed_task(endpoint.clone().listen(listener)));
        }
        let follow = routes.clone().follow(endpoint, Arc::downgrade(&tasks));
        tasks.lock().spawn(host::boxed_task(follow));
        Ok(Mailboxes::new(MailboxesInner { inboxes, routes, address, delivery, _tasks: tasks }))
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
