//! Mailboxes over TCP. Each index names an inbox on some node, and messages from one sender arrive in FIFO order.
//!
//! An inbox is lost in a crash. A message to another node is an external effect, which cannot be undone.
//!
//! In a model, mailboxes stand for a mapping macro that reads with `await Len($variable) > 0` and takes the head, and
//! writes by appending. Messages from different senders are ordered by arrival. With relaxed delivery, the write may
//! also drop the message.
//!
//! # Reliable delivery
//!
//! While both processes are alive, a committed message is delivered exactly once and in order per sender, whatever
//! happens to the connection. A message is sent once the state that its critical section depends on is durable. The
//! message is acknowledged once a section of the receiver has consumed it and that section's effects are durable. The
//! sender keeps the message until then, and a full outbox blocks `write` (backpressure).
//!
//! If the receiver crashes, its unconsumed messages are retransmitted after it restarts. Messages that it consumed just
//! before the crash may be delivered twice, so a model that allows crashes must tolerate duplicates. If the sender
//! crashes, its unacknowledged messages are lost.
//!
//! # Synchronous sends
//!
//! Reliable delivery keeps only each sender's order: a message can be overtaken by one that it has caused, through a
//! third process. With [`MailboxesBuilder::synchronous`], a step commits only once its message is in the receiver's
//! inbox, so the mailboxes stand for a mapping macro with a single queue for all senders.
//!
//! # Durable delivery
//!
//! With [`Mailboxes::durable`], a message is delivered exactly once and in order per sender even if either or both
//! processes crash and restart with their write-ahead logs. The sending section logs the message, which stays in the
//! log until it is acknowledged. The consuming section logs the sender and the sequence number, and the message is
//! acknowledged once that record is on disk. A restarted sender resumes from the sequence number that the receiver
//! reports.
//!
//! Each restart increments the node's epoch. A peer is refused if it has an older epoch, an old copy of its log, or
//! mailboxes that are not durable. A sender whose log lacks messages that its receiver has fails that log for good.
//! A generated node also stops if its log lacks messages that it has acknowledged. Durable delivery assumes that each
//! node has one log, which is never lost.
//!
//! In the model, durable mailboxes are a variable that a crash leaves unchanged. The observed length of an inbox may
//! shrink after a crash, because messages from other nodes have to be retransmitted.
//!
//! If the message type changes, a log migration can convert the stored messages. The migration receives each message as
//! [`Part::Result`](crate::wal::Part::Result). It must not change any other data that is stored under the mailboxes'
//! name.
//!
//! # Relaxed delivery
//!
//! A message is delivered at most once and in order per sender, and `write` never blocks. Messages are dropped while
//! the receiver is unreachable, or while the inbox or the outbox is full.
//!
//! # Connections
//!
//! A node connects to a peer when it has something to send, and reconnects with exponential backoff. The peer sends its
//! own messages over the same connection, provided that the connection comes from the IP address that the address book
//! lists for the connecting node. A peer that is silent for three heartbeat intervals is considered dead. Mailboxes in
//! the same process are reached without a socket.
//!
//! A peer's name is resolved for every connection, and again whenever the peer leaves data unanswered for a second. If
//! the name has moved, the node reconnects without waiting for missed heartbeats. [`Peers`](super::peers::Peers)
//! describes what happens to queued messages when the address book changes.
//!
//! Bad input from the network never stops the process. If a frame is malformed or oversized, or a peer is silent or
//! unauthorized, the node logs the problem and closes only that connection. Frames, queues, connections, sessions and
//! the duration of a handshake are all bounded.
//!
//! With a [`secret`](MailboxConfig::secret), both sides authenticate before exchanging any other data. Every later
//! frame is authenticated too, so a modified, replayed or reordered frame closes the connection. The secret does not
//! encrypt messages; use TLS (feature `tls`) for that.
//!
//! # Large messages
//!
//! Up to [`MailboxesBuilder::max_message`], a message that does not fit in a frame travels in chunks, and holds up only
//! the later messages to its own mailbox. With [`MailboxesBuilder::bulk`], it does not even hold up those.
//!
//! # Different message types
//!
//! If a peer has another version of the message type, each message is converted by the names of its fields and
//! variants. A message that the peer's type cannot hold waits, with all later messages to that mailbox, until the peer
//! is upgraded. With relaxed delivery, it is dropped instead.

mod arrivals;
mod builder;
mod connection;
mod control;
mod credentials;
mod dead_letters;
mod endpoint;
mod erased;
mod handshake;
mod inbox;
mod incarnations;
mod index;
mod inflow;
mod kinds;
mod link;
mod meter;
mod mismatch;
mod notify;
mod opening;
mod outbox;
mod payload;
mod peer;
pub(in crate::resource) mod persistence;
mod read_budget;
mod routes;
mod schema;
mod senders;
mod session;
mod shutdown;
mod status;
#[cfg(feature = "tls")]
mod tls;
mod transport;
mod trial;
mod types;
mod unread;
mod versions;
mod wire;

pub use self::builder::MailboxesBuilder;
pub use self::schema::Conversion;
#[cfg(feature = "tls")]
pub use self::tls::{Tls, TlsMarking, TlsProfile, TlsValidity, TlsVerifiers};

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(crate) use self::control::Control;
pub(crate) use self::erased::AnyMailboxes;
use self::erased::Write;
pub(crate) use self::index::AnyIndex;
pub(crate) use self::opening::MailboxSettings;
pub(crate) use self::outbox::DrainGoal;
pub(crate) use self::status::{Listing, StalledInbox};
#[cfg(feature = "deploy")]
pub(crate) use self::trial::LinkTrial;
pub(crate) use self::types::{MailboxTypes, ToValue};
use super::credentials::AcceptedCredentials;
use super::secret::Secret;
use crate::base::error::{Error, StepResult};
use crate::base::identity::Identity;
use crate::host::Listener;
use crate::resource::WithWriteType;
use crate::resource::local::queue::{AnyQueue, Queue};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Data;
use crate::wal::{FlushBarrier, Wal};

/// The delivery guarantee of a set of [`Mailboxes`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Delivery {
    /// Exactly-once delivery, in order per sender, as long as both processes are alive.
    #[default]
    Reliable,
    /// At-most-once delivery, in order per sender. A write never blocks.
    Relaxed,
    /// Exactly-once delivery, in order per sender, even if processes crash and restart with their write-ahead logs.
    Durable,
}

impl Delivery {
    fn is_reliable(self) -> bool {
        self != Self::Relaxed
    }
}

impl fmt::Display for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Reliable => "reliable",
            Self::Relaxed => "relaxed",
            Self::Durable => "durable",
        })
    }
}

/// Settings for [`Mailboxes`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MailboxConfig {
    /// The delivery guarantee, which must be the same on all nodes. Default: [`Delivery::Reliable`].
    ///
    /// Use [`Mailboxes::durable`] to open durable mailboxes.
    pub delivery: Delivery,
    /// The flow control window: the maximum number of messages that an inbox holds from one remote sender. Default:
    /// 1024.
    ///
    /// A local sender is limited by the total number of messages in the inbox instead, except on a standard link. A
    /// sender at the limit blocks until the receiver consumes messages.
    pub inbox_capacity: usize,
    /// The maximum number of unacknowledged messages that a sender keeps for one remote mailbox. Default: 1024.
    ///
    /// The receiver acknowledges consumed messages in batches. The batch size is the smallest of three numbers: a
    /// quarter of this capacity, a quarter of the receiver's inbox capacity, and 32. An incomplete batch is
    /// acknowledged after at most 5 ms. Small capacities therefore cause more acknowledgements.
    pub outbox_capacity: usize,
    /// The maximum number of messages from other nodes in all inboxes together. Default: 65,536.
    ///
    /// A peer that exceeds the limit is disconnected, and retries later.
    pub max_messages: usize,
    /// The maximum size of a frame in bytes. Default: 1 MiB.
    ///
    /// With the default on both nodes, a message of up to 1 GiB travels in chunks, and a larger one waits in its outbox
    /// with a warning. Any other value also limits messages: a larger one is an error in the sending critical section.
    /// With relaxed delivery, a message that exceeds a frame is instead dropped and logged when it is due to be sent.
    /// [`MailboxesBuilder::max_message`] allows larger messages.
    pub max_frame: usize,
    /// The maximum number of authenticated inbound connections. Default: 1024.
    ///
    /// Connections that are still in the handshake have separate limits: 256 for each address in the address book, and
    /// 256 for all other addresses together, with at most 64 from any one of them. A connection beyond these limits
    /// evicts a randomly chosen pending connection.
    pub max_connections: usize,
    /// The time that a new connection has to complete its handshake. Default: 5 s.
    pub handshake_timeout: Duration,
    /// The idle time after which a connection sends a heartbeat. Default: 5 s.
    pub heartbeat: Duration,
    /// The initial delay before reconnecting. The delay doubles after each failure, up to 64 times this value. Default:
    /// 20 ms.
    pub reconnect_after: Duration,
    /// The identity of this node's model and constants, as returned by `identity` on the generated `Constants`.
    pub model: Identity,
    /// The hashes of other models that are compatible with this one. A node that runs one of these models may connect,
    /// whatever the values of its constants. It suffices that one of two nodes lists the other.
    pub compatible: Vec<u64>,
    /// The shared secret that authenticates peers and frames. Default: `None`.
    ///
    /// Use [`also_accept`](Self::also_accept) to change the secret of a running cluster.
    pub secret: Option<Secret>,
    /// `true` if the node may listen beyond the loopback interface without a secret or TLS, although anyone who can reach
    /// its port can then pose as a peer. Default: `false`, with which such mailboxes do not open.
    pub no_secret: bool,
    /// The mutual TLS settings, which encrypt connections and admit only peers with a valid certificate. Default:
    /// `None`.
    #[cfg(feature = "tls")]
    pub tls: Option<Tls>,
    /// The credentials that admit a peer besides the node's own.
    pub(crate) accepted: AcceptedCredentials,
}

impl MailboxConfig {
    mpcal_values::setters! {
        with_delivery => delivery: Delivery,
        with_inbox_capacity => inbox_capacity: usize,
        with_outbox_capacity => outbox_capacity: usize,
        with_max_messages => max_messages: usize,
        with_max_frame => max_frame: usize,
        with_max_connections => max_connections: usize,
        with_handshake_timeout => handshake_timeout: Duration,
        with_heartbeat => heartbeat: Duration,
        with_reconnect_after => reconnect_after: Duration,
        with_model => model: Identity,
        with_compatible => compatible: Vec<u64>,
        with_secret => secret: Option<Secret>,
        with_no_secret => no_secret: bool,
        #[cfg(feature = "tls")] with_tls => tls: Option<Tls>,
    }
}

impl Default for MailboxConfig {
    fn default() -> Self {
        Self {
            delivery: Delivery::Reliable,
            inbox_capacity: 1024,
            outbox_capacity: 1024,
            max_messages: 1 << 16,
            max_frame: payload::DEFAULT_FRAME,
            max_connections: 1024,
            handshake_timeout: Duration::from_secs(5),
            heartbeat: Duration::from_secs(5),
            reconnect_after: Duration::from_millis(20),
            model: Identity::default(),
            compatible: Vec::new(),
            secret: None,
            no_secret: false,
            #[cfg(feature = "tls")]
            tls: None,
            accepted: AcceptedCredentials::new(),
        }
    }
}

/// A type that can be sent through [`Mailboxes`]. Implemented for every serializable, cloneable, thread-safe type.
pub trait Message: Clone + Serialize + DeserializeOwned + Send + Sync + 'static {}

impl<T: Clone + Serialize + DeserializeOwned + Send + Sync + 'static> Message for T {}

/// A set of mailboxes, indexed by `K`, that carry messages of type `M` within a node or over TCP.
///
/// A read takes the next message from an inbox on this node, and blocks while the inbox is empty. A write sends a
/// message to a local or remote mailbox, with the guarantee that [`Delivery`] selects. Clones share the same mailboxes.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{MailboxConfig, Mailboxes};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut network = Mailboxes::<i64, i64>::local([1, 2], &MailboxConfig::default());
/// commit(|section| network.write(section, &2, 42)).await.unwrap();
/// assert_eq!(commit(|section| network.read(section, &2)).await.unwrap(), 42);
/// # }
/// ```
pub struct Mailboxes<K: Data, M: Message> {
    inner: Arc<MailboxesInner<K, M>>,
}

impl<K: Data, M: Message> Clone for Mailboxes<K, M> {
    fn clone(&self) -> Self {
        Self {
            inner: self.inner.clone(),
        }
    }
}

struct MailboxesInner<K, M> {
    /// The indices of the inboxes of `erased`, in the same order.
    local: Vec<K>,
    /// The test for messages that later ones may overtake.
    is_bulk: Option<fn(&M) -> bool>,
    erased: Arc<AnyMailboxes>,
}

impl<K: Data, M: Message> Mailboxes<K, M> {
    /// Returns a builder for mailboxes whose peers may have host names, and may be added and removed later.
    ///
    /// # Examples
    /// ```
    /// use mpcal_runtime::host::Address;
    /// use mpcal_runtime::resource::{MailboxConfig, Mailboxes, Peers};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let listener = "127.0.0.1:0".parse::<Address>()?.listen().await?;
    /// let peers = Peers::new();
    /// let builder = Mailboxes::<i64, i64>::builder(&MailboxConfig::default());
    /// let network = builder.listener(listener).local([1]).peers(&peers).open()?;
    /// peers.insert(2, "localhost:7002".parse()?);
    /// # Ok(())
    /// # }
    /// ```
    pub fn builder(config: &MailboxConfig) -> MailboxesBuilder<K, M> {
        MailboxesBuilder::new(config)
    }

    /// Opens an inbox for each index in `local`, and an outbox for every other index in `addresses`.
    ///
    /// Peers connect to this node through `listener`.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret), if `local` has too
    /// many indices to fit in the handshake, or if `config` asks for durable delivery, which needs
    /// [`durable`](Self::durable).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(
        listener: Option<impl Into<Listener>>,
        local: impl IntoIterator<Item = K>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        Self::builder(config)
            .optional_listener(listener)
            .local(local)
            .peers(&addresses.into())
            .open()
    }

    /// Opens durable mailboxes, which record sent and consumed messages in `wal` under names that begin with `name`.
    ///
    /// The other arguments are those of [`open`](Self::open). All other nodes must use durable mailboxes too.
    ///
    /// # Errors
    /// Fails if the log holds other data or messages of another type under these names, or for the same reasons as
    /// [`open`](Self::open).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn durable(
        listener: Option<impl Into<Listener>>,
        local: impl IntoIterator<Item = K>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &MailboxConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        Self::builder(config)
            .optional_listener(listener)
            .local(local)
            .peers(&addresses.into())
            .durable(wal, name)
            .open()
    }

    /// Creates volatile mailboxes that are all on this node, without opening a socket.
    #[must_use]
    pub fn local(indices: impl IntoIterator<Item = K>, config: &MailboxConfig) -> Self {
        let mut local = Vec::new();
        for index in indices {
            local.push(AnyIndex::new(index));
        }
        Self::of(
            AnyMailboxes::local(MailboxTypes::of::<K, M>(), local, config),
            None,
        )
    }

    /// Wraps mailboxes that were opened for the types `K` and `M`.
    pub(crate) fn of(erased: Arc<AnyMailboxes>, is_bulk: Option<fn(&M) -> bool>) -> Self {
        let mut local = Vec::new();
        for (index, _) in &erased.inboxes {
            local.push(index::typed::<K>(&**index).clone());
        }

        let inner = Arc::new(MailboxesInner {
            local,
            is_bulk,
            erased,
        });
        Self { inner }
    }

    pub(crate) fn erased(&self) -> &Arc<AnyMailboxes> {
        &self.inner.erased
    }

    /// Returns the address that this node listens on, or `None` if there is no listener.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.erased().address
    }

    /// Returns the delivery guarantee of these mailboxes.
    #[must_use]
    pub fn delivery(&self) -> Delivery {
        self.erased().delivery
    }

    /// Returns a read-only resource that reports the number of messages in each local inbox.
    #[must_use]
    pub fn lengths(&self) -> MailboxLengths<K, M> {
        MailboxLengths(self.clone())
    }

    /// Waits until every message committed so far has been acknowledged by its receiver.
    ///
    /// With relaxed delivery, waits until every message has been sent or dropped. Messages to peers that were
    /// removed from the address book are not waited for.
    ///
    /// # Cancel safety
    /// This method is cancel safe. Wrap it in a timeout, because a dead receiver never acknowledges.
    pub async fn flushed(&self) {
        self.erased().reach(DrainGoal::Empty).await;
    }

    /// Queues a message for a mailbox on another node, from outside a critical section. The message does not wait for
    /// the write-ahead log, is not logged, and is lost if the mailbox is not in the address book.
    ///
    /// Returns `false` if the message was dropped because it is too large or the outbox is full.
    pub fn try_send(&self, index: &K, message: &M) -> bool {
        self.post(index, message, &FlushBarrier::default())
    }

    /// Returns `true` while a bulk message to the mailbox `index` is being serialized or written to its connection.
    #[doc(hidden)]
    pub fn is_sending_bulk(&self, index: &K) -> bool {
        self.erased().is_sending_bulk(index)
    }

    /// Returns the last time at which an incomplete message grew on an open connection with the host of the mailbox
    /// `index`. A recent time means that the peer's later messages are waiting for the link.
    #[doc(hidden)]
    pub fn last_partial_read(&self, index: &K) -> Option<tokio::time::Instant> {
        self.erased().last_partial_read(index)
    }

    /// Queues a message for a remote mailbox. The message is sent once the log positions in `marks` are on disk. This
    /// method is for code that runs outside critical sections.
    ///
    /// Returns `false` if the message was dropped because it is too large or the outbox is full.
    pub(crate) fn post(&self, index: &K, message: &M, marks: &FlushBarrier) -> bool {
        self.erased().post(index, &|| wire::encode(message), marks)
    }

    /// Waits for the next message in a local inbox, and never completes if `index` is not local. This method is for
    /// code that runs outside critical sections.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn receive(&self, index: &K) -> M {
        match self.local_inbox(index) {
            Some(inbox) => inbox.take().await,
            None => std::future::pending().await,
        }
    }

    pub(in crate::resource) fn local_inbox(&self, index: &K) -> Option<Queue<M>> {
        self.find_inbox(index).cloned().map(Queue::of)
    }

    fn find_inbox(&self, index: &K) -> Option<&Arc<AnyQueue>> {
        let position = self.inner.local.binary_search(index).ok()?;
        Some(&self.erased().inboxes[position].1)
    }

    fn inbox(&self, index: &K) -> StepResult<&Arc<AnyQueue>> {
        self.find_inbox(index)
            .ok_or_else(|| erased::not_local(index))
    }

    /// Gives each sender its own capacity in the local inboxes.
    pub(crate) fn separate_senders(&self) {
        self.erased().separate_senders();
    }

    /// Reads the oldest message of any one sender.
    pub(crate) fn read_any(&self, section: &mut Section, index: &K) -> StepResult<M> {
        let mut slot = None;
        self.erased()
            .read_any(section, self.inbox(index)?, index, &mut slot)?;
        Ok(slot.expect("a receive fills its slot"))
    }

    /// Appends `message` to the queue from the running process to the inbox `index`. Blocks the section while that
    /// queue has `bound` messages.
    pub(crate) fn write_own(
        &self,
        section: &mut Section,
        index: &K,
        message: M,
        bound: usize,
    ) -> StepResult<()> {
        self.erased()
            .write_own(section, self.write_to(index, &mut Some(message)), bound)
    }

    /// Sends `messages` like [`write_own`](Self::write_own). Only a queue that was full before the section blocks them.
    pub(crate) fn write_batch(
        &self,
        section: &mut Section,
        index: &K,
        messages: impl Iterator<Item = M>,
    ) -> StepResult<()> {
        for message in messages {
            let mut slot = Some(message);
            let write = Write {
                is_batched: true,
                ..self.write_to(index, &mut slot)
            };
            self.erased().write_own(section, write, usize::MAX)?;
        }
        Ok(())
    }

    /// Describes the write of the message in `slot` to the mailbox `index`.
    fn write_to<'a>(&'a self, index: &'a K, slot: &'a mut Option<M>) -> Write<'a> {
        let inbox = self.find_inbox(index);
        let is_bulk = match (inbox, self.inner.is_bulk, &*slot) {
            (None, Some(is_bulk), Some(message)) => is_bulk(message),
            _ => false,
        };
        Write {
            index,
            inbox,
            message: slot,
            is_bulk,
            is_batched: false,
        }
    }
}

impl<K: Data, M: Data> MappingMacro for Mailboxes<K, M> {
    type Index = K;
    type Read = M;
    type Write = M;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<M> {
        let mut slot = None;
        self.erased()
            .read(section, self.inbox(index)?, index, &mut slot)?;
        Ok(slot.expect("a receive fills its slot"))
    }

    fn write(&mut self, section: &mut Section, index: &K, value: M) -> StepResult<()> {
        self.erased()
            .write(section, self.write_to(index, &mut Some(value)))
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

/// A read-only resource that reports the number of messages in each inbox on this node.
///
/// Created by [`Mailboxes::lengths`].
pub struct MailboxLengths<K: Data, M: Message>(Mailboxes<K, M>);

impl<K: Data, M: Message> MailboxLengths<K, M> {
    /// Gives the resource the write type that a parameter requires. Every write still fails.
    #[must_use]
    pub fn with_write_type<W>(self) -> WithWriteType<Self, W> {
        WithWriteType::new(self)
    }
}

impl<K: Data, M: Message> Clone for MailboxLengths<K, M> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Data, M: Data> MappingMacro for MailboxLengths<K, M> {
    type Index = K;
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<i64> {
        let inbox = self.0.inbox(index)?;
        if self.0.erased().is_synchronous() {
            section.queue_order.record_local();
        }
        Ok(inbox.length(section.stage(inbox)))
    }

    fn write(&mut self, _: &mut Section, index: &K, _: i64) -> StepResult<()> {
        let message = format!(
            "cannot write the length of mailbox {}: it is read-only",
            crate::value::abridged(index)
        );
        Err(Error::Resource(message).into())
    }
}
