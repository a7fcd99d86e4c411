//! The opening of a set of mailboxes: the recovery of its stored messages, and the start of its tasks.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::endpoint::Endpoint;
use super::erased::AnyMailboxes;
use super::inbox::Inbox;
use super::incarnations::Incarnations;
use super::index::{AddressBook, AnyIndex, Index};
use super::inflow::Inflows;
use super::meter::LinkMeter;
use super::payload::{ByteLimits, MAX_MESSAGE};
use super::persistence::MailboxWal;
use super::routes::{RouteOptions, Routes};
use super::senders::Senders;
use super::status::InboxStalls;
use super::types::MailboxTypes;
use super::unread::UnreadBytes;
use super::versions::{UpgradeOptions, Versions};
use super::{Delivery, MailboxConfig};
use crate::base::shard_name;
use crate::host::{self, Listener};
use crate::measure;
use crate::resource::local::queue::AnyQueue;
use crate::resource::net::peers::Peers;
use crate::txn::section::hash_process;
use crate::value::Value;
use crate::value::opaque::renaming::SetDescription;
use crate::wal::Wal;

/// A function that starts the tasks of recovered mailboxes.
type Starter = Box<dyn FnOnce() -> io::Result<Arc<AnyMailboxes>>>;

/// The settings of mailboxes that are about to be opened. [`MailboxesBuilder`](super::MailboxesBuilder) documents those
/// that a program can change.
pub(crate) struct MailboxSettings {
    types: MailboxTypes,
    /// The name of the link in metrics and problems, or `None` for that of its channel.
    pub(super) name: Option<String>,
    pub(super) config: MailboxConfig,
    pub(crate) listener: Option<Listener>,
    local: BTreeSet<AnyIndex>,
    pub(crate) peers: Arc<dyn AddressBook>,
    log: Option<MailboxWal>,
    upgrades: UpgradeOptions,
    pub(super) routes: RouteOptions,
    pub(super) has_bulk: bool,
    /// The ids of this node's processes that use a standard link. Each gets its own queues.
    pub(crate) senders: BTreeSet<String>,
    /// The number of processes in the cluster that use that link.
    pub(crate) member_count: usize,
    /// The smallest bound that a write will have. Receivers acknowledge messages before a sender reaches it.
    pub(crate) smallest_bound: Option<usize>,
    /// The mailboxes that accept messages although their nodes are not in the cluster yet.
    pub(crate) absent: Vec<AnyIndex>,
    /// The mailboxes that accept messages although no process reads them.
    pub(crate) unread: BTreeSet<AnyIndex>,
    /// The sets whose elements are revised inside dynamic values.
    pub(crate) opaque_sets: Arc<[SetDescription]>,
}

impl MailboxSettings {
    pub(crate) fn new(types: MailboxTypes, config: &MailboxConfig) -> Self {
        Self {
            types,
            name: None,
            config: config.clone(),
            listener: None,
            local: BTreeSet::new(),
            peers: Arc::new(Peers::<AnyIndex>::new()),
            log: None,
            upgrades: UpgradeOptions::default(),
            routes: RouteOptions::default(),
            has_bulk: false,
            senders: BTreeSet::new(),
            member_count: 0,
            smallest_bound: None,
            absent: Vec::new(),
            unread: BTreeSet::new(),
            opaque_sets: Arc::default(),
        }
    }

    pub(crate) fn add_local(&mut self, index: AnyIndex) {
        self.local.insert(index);
    }

    pub(crate) fn durable(&mut self, wal: &Wal, name: &str) {
        self.config.delivery = Delivery::Durable;
        self.log = Some(MailboxWal {
            wal: wal.clone(),
            name: name.to_owned(),
            process: None,
            outline: None,
        });
    }

    /// Makes the log and the handshake compare the `outline` of the message type, if that has no schema.
    pub(super) fn trace_messages(&mut self, outline: fn() -> crate::wal::Outline) {
        self.upgrades.outline = Some(outline);
        if let Some(log) = &mut self.log {
            log.outline = Some(outline);
        }
    }

    /// Makes a step commit only once its message is in the receiver's inbox.
    pub(crate) fn synchronous(&mut self) {
        self.routes.is_synchronous = true;

        // A send that exceeds the receiver's window must block before its message is queued.
        self.config.outbox_capacity = self.config.outbox_capacity.min(self.config.inbox_capacity);
    }

    pub(crate) fn model_name(&mut self, name: String) {
        self.upgrades.model_name = Some(name);
    }

    pub(crate) fn accept_other_versions(&mut self, accepts: bool) {
        self.upgrades.accepts_other_versions = accepts;
    }

    /// Sets the limits in bytes for a link of a generated node, whose setting `max_message` is `configured` or 0.
    ///
    /// A model can repeat and combine requests that it has acknowledged, so no limit on requests bounds its messages.
    /// A step that failed for a message's size would fail again after each restart.
    pub(crate) fn link_limits(&mut self, configured: usize) {
        // Messages of the configured size can always fill the link's capacity, as they can in the model.
        let usual_size = configured.max(self.config.max_frame);
        let queue_bytes = usual_size
            .saturating_mul(self.config.outbox_capacity)
            .max(MAX_MESSAGE);

        self.routes.limits = ByteLimits {
            max_message: Some(configured.max(MAX_MESSAGE)),
            max_queued: Some(queue_bytes),
            max_unread: Some(queue_bytes),
            always_holds: true,
        };
    }

    /// Lets all mailboxes but the `fixed` ones leave for good: their outboxes are freed, and messages to unlisted
    /// mailboxes are dropped. Delivery must be relaxed.
    pub(crate) fn transient_peers(&mut self, fixed: BTreeSet<Value>) {
        self.routes.fixed = Some(fixed);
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

    /// Returns the settings of the endpoint through which only the process `id` sends.
    fn for_process(&self, id: String) -> Self {
        let process = Some(id);
        let log = |log: &MailboxWal| MailboxWal {
            wal: log.wal.clone(),
            name: log.name.clone(),
            process: process.clone(),
            outline: log.outline,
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
            ..Self::new(self.types, &self.config)
        }
    }

    /// Opens the mailboxes, without waiting for any peer.
    pub(crate) fn open(mut self) -> io::Result<Arc<AnyMailboxes>> {
        if let Some(listener) = &self.listener {
            self.config.check_listener(listener)?;
        }

        self.upgrades.gate = self.listener.as_ref().and_then(Listener::gate);
        self.upgrades.fence = self.listener.as_ref().and_then(Listener::fence);
        let port = self.listener.as_ref().and_then(Listener::port);

        let mailboxes = self.recover(None)?()?;
        if let Some(port) = port {
            port.attach(Arc::<AnyMailboxes>::downgrade(&mailboxes));
        }
        Ok(mailboxes)
    }

    /// Returns the name of the link. All shards use the same one, so that their counters add up.
    fn link_name(&self) -> String {
        let channel = self.listener.as_ref().and_then(Listener::channel_name);
        let channel = channel.as_deref().unwrap_or_default();
        let unsharded = shard_name::unqualify(channel).unwrap_or(channel);
        self.name.as_deref().unwrap_or(unsharded).to_owned()
    }

    /// Recovers the stored messages of the node and of its processes, and returns the function that starts their
    /// endpoints. Starting writes to the log, so it comes after everything that can refuse stored messages.
    /// The endpoint of a process shares the node's `meter`.
    fn recover(self, meter: Option<Arc<LinkMeter>>) -> io::Result<Starter> {
        let mut versions = Versions::new(self.types, &self.config, self.upgrades.clone());
        let schema = versions.schema.as_ref().map(|message| &message.schema);
        let meter = meter.unwrap_or_else(|| LinkMeter::new(self.link_name(), schema));

        let mut separate = Vec::new();
        for id in self.separate_processes() {
            separate.push((
                hash_process(&id),
                self.for_process(id).recover(Some(meter.clone()))?,
            ));
        }

        let Self {
            types,
            mut config,
            listener,
            mut local,
            peers,
            log,
            routes: options,
            has_bulk,
            opaque_sets,
            ..
        } = self;
        let process = options.process.as_deref().map(hash_process);
        let send_limit = config
            .outbox_capacity
            .min(self.smallest_bound.unwrap_or(usize::MAX));
        let has_large_outboxes = options.limits.max_queued >= Some(MAX_MESSAGE);
        let has_distinct_senders = self.member_count > 0;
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
        if options.is_synchronous && delivery != Delivery::Reliable {
            let message = format!("synchronous mailboxes need reliable delivery, not {delivery}");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        if has_bulk && delivery.is_reliable() {
            let message = format!(
                "bulk messages may be dropped, but delivery is {delivery}: use relaxed delivery"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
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

        let routes = Arc::new(Routes::new(
            types,
            peers,
            local.clone(),
            log,
            options,
            meter.clone(),
        ));
        let book = routes.book();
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
            let inbox = open_inbox(&types, &*index, &config, &routes)?;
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
            let receiving_end = |(index, queue): &(AnyIndex, Arc<AnyQueue>)| {
                let queue = queue.clone();
                let opaque_sets = opaque_sets.clone();
                (
                    index.encode(),
                    Arc::new(Inbox {
                        queue,
                        types,
                        opaque_sets,
                    }),
                )
            };
            let endpoint = Arc::new(Endpoint {
                session: host::unique()?,
                process,
                send_limit,
                has_large_outboxes,
                has_distinct_senders,
                inboxes: inboxes.iter().map(receiving_end).collect(),
                links: Mutex::default(),
                inflows: Inflows::default(),
                members: Arc::default(),
                sessions: Mutex::default(),
                incarnations,
                message_count: Arc::default(),
                unread,
                meter,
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
                    .spawn(host::boxed_task(endpoint.clone().listen(listener)));
            }
            let follow = routes
                .clone()
                .follow(endpoint.clone(), Arc::downgrade(&tasks));
            tasks.lock().spawn(host::boxed_task(follow));
            Ok(Arc::new(AnyMailboxes {
                types,
                inboxes,
                routes,
                address,
                sender,
                delivery,
                senders,
                dead_letters: OnceLock::new(),
                inbox_stalls: InboxStalls::default(),
                endpoint: Some(endpoint),
                tasks,
            }))
        }))
    }
}

fn open_inbox(
    types: &MailboxTypes,
    index: &dyn Index,
    config: &MailboxConfig,
    routes: &Routes,
) -> io::Result<Arc<AnyQueue>> {
    let name = index.as_value().to_string();
    let length = measure::inbox(&routes.meter.name, name.clone());
    let queue = AnyQueue::new(types.new_buffer, config.inbox_capacity, length);
    let Some(log) = routes.log() else {
        return Ok(Arc::new(queue));
    };

    log.claim(types, &format!("at {name}"), |store, recovered| {
        let mut messages = Vec::new();
        for (sender, stored) in recovered.messages {
            for bytes in stored {
                let slot = (types.decode_boxed)(&bytes).ok_or_else(|| other_message_type(&name))?;
                messages.push((sender, slot, bytes));
            }
        }
        Ok(queue.with_store(store, recovered.taken, messages))
    })
}

fn other_message_type(name: &str) -> io::Error {
    let message =
        format!("the log holds messages of another type for mailbox {name}: add a migration");
    io::Error::new(io::ErrorKind::InvalidData, message)
}
