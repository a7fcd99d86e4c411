//! Broadcast of statements signed with Ed25519, for protocols that tolerate Byzantine faults.
//!
//! A statement leaves the node and cannot be taken back, so the durability class is `External`. In a model, the
//! resource stands for a mapping macro over a variable that maps each topic to a function from processes to their
//! statements. A write makes this process's statement on a topic, and a read returns the statements received so far.
//! For an honest process, the read returns what that process wrote. A Byzantine process may appear with any value, and
//! may equivocate by sending different values to different processes.
//!
//! Guarantees:
//!
//! - No process can forge a statement of another process.
//! - The first statement that arrives from a process on a topic is final.
//! - This process's statements reach every live process once there is a stable connection.
//! - Memory use is bounded by the number of topics, whatever Byzantine processes send. A statement with a bad
//!   signature, an unknown topic or a conflicting value costs only the time to check it.
//!
//! A statement or a certificate has at most [`MailboxConfig::max_frame`] bytes, which bounds the memory that a Byzantine
//! process can take for each topic. A larger statement fails no step: it waits with a warning, and so do the later ones
//! to that receiver.
//!
//! Statements are lost when the process stops. The resource needs reliable mailboxes of its own. It assumes fresh keys
//! for each execution of the system, because a statement can be replayed wherever its key is valid.
//!
//! [`Signed::certified`] also collects statements into quorum [`Certificates`].

mod certificates;

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;

use ed25519_dalek::{Signature, Signer};
pub use ed25519_dalek::{SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};
use tokio::task::AbortHandle;

pub use self::certificates::Certificates;
use super::mailbox::{Delivery, MailboxConfig, Mailboxes};
use super::peers::Peers;
use crate::base::encoding::encode;
use crate::base::error::{Error, StepResult};
use crate::host::{self, Listener};
use crate::resource::local::queue::Queue;
use crate::resource::local::shared::Shared;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::{Data, Eval, Function, Schema, Seq, Str, Value};

/// A signed message in which the process `from` declares its `value` for a `topic`, for example its vote in one round
/// of a protocol.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Statement<K, T, V> {
    /// The process that makes the statement.
    pub from: K,
    /// The question that the statement answers, for example a round of voting. A receiver keeps only the first
    /// statement from each process on a topic.
    pub topic: T,
    /// The value that the process states for the topic.
    pub value: V,
    /// The Ed25519 signature of the other fields, in hexadecimal. Receivers ignore the statement unless `from` signed
    /// it.
    pub signature: Str,
}

impl<K: Data, T: Data, V: Data> Data for Statement<K, T, V> {
    fn to_value(&self) -> Value {
        (
            self.from.clone(),
            self.topic.clone(),
            self.value.clone(),
            self.signature.clone(),
        )
            .to_value()
    }

    fn schema() -> Option<Schema> {
        <(K, T, V, Str)>::schema()
    }

    fn from_value(value: &Value) -> Eval<Self> {
        let (from, topic, value, signature) = Data::from_value(value)?;
        Ok(Self {
            from,
            topic,
            value,
            signature,
        })
    }
}

impl<K: Data, T: Data, V: Data> Statement<K, T, V> {
    /// Creates a statement and signs it with `key`.
    pub fn new(from: K, topic: T, value: V, key: &SigningKey) -> Self {
        let signature = key
            .sign(&encode(&(&from, &topic, &value)))
            .to_string()
            .into();
        Self {
            from,
            topic,
            value,
            signature,
        }
    }

    fn is_signed(&self, key: &VerifyingKey) -> bool {
        let signature = Signature::from_str(self.signature.as_str());
        let payload = encode(&(&self.from, &self.topic, &self.value));
        signature.is_ok_and(|signature| key.verify_strict(&payload, &signature).is_ok())
    }
}

/// The content of one network message: a list of signed statements. The list is either a single statement or a
/// certificate, in which a quorum of processes state the same value.
type Statements<K, T, V> = Seq<Statement<K, T, V>>;

type Network<K, T, V> = Mailboxes<K, Statements<K, T, V>>;

/// The signed values that this process has received so far. For each topic, the table maps each signing process to the
/// value that it stated.
type StatementTable<K, T, V> = BTreeMap<T, Shared<Function<K, V>>>;

/// A resource that broadcasts signed statements, for protocols that tolerate Byzantine faults.
///
/// Each process `K` may state one value `V` on each topic `T`. A write signs and sends this process's value. A read
/// returns the values with valid signatures that have arrived so far, by process. Clones share the same state.
///
/// # Examples
/// ```
/// use std::collections::BTreeMap;
/// use std::net::SocketAddr;
///
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::host::Listener;
/// use mpcal_runtime::resource::{MailboxConfig, Signed, SigningKey};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// let key = SigningKey::from_bytes(&[1; 32]); // Use random bytes in production.
/// let listener = Listener::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await?;
/// let processes = BTreeMap::from([(1, (listener.local_addr()?, key.verifying_key()))]);
/// let config = MailboxConfig::default();
/// let mut votes = Signed::<i64, i64, bool>::open(1, key, listener, &processes, [7], &config)?;
///
/// // Process 1 votes `true` on topic 7.
/// commit(|section| votes.write(section, &7, true)).await.unwrap();
/// let received = commit(|section| votes.read(section, &7)).await.unwrap();
/// assert_eq!(received.get(&1), Some(&true));
/// # Ok(())
/// # }
/// ```
pub struct Signed<K: Data, T: Data, V: Data> {
    own: K,
    key: SigningKey,
    /// The processes that this process sends its statements to.
    recipients: Arc<[K]>,
    table: Arc<StatementTable<K, T, V>>,
    network: Network<K, T, V>,
    _listener_task: Arc<ListenerTask>,
}

/// The processes that exchange signed statements, as seen by one of them.
pub(crate) struct Signers<K> {
    pub(crate) own: K,
    /// The signing key of `own`.
    pub(crate) key: SigningKey,
    /// The public key of every process.
    pub(crate) keys: BTreeMap<K, VerifyingKey>,
    pub(crate) peers: Peers<K>,
}

impl<K: Data> Signers<K> {
    fn new(own: K, key: SigningKey, processes: &BTreeMap<K, (SocketAddr, VerifyingKey)>) -> Self {
        let keys = processes
            .iter()
            .map(|(process, (_, key))| (process.clone(), *key))
            .collect();
        let peers = processes
            .iter()
            .map(|(process, (address, _))| (process.clone(), (*address).into()))
            .collect();
        Self {
            own,
            key,
            keys,
            peers,
        }
    }

    fn others(&self) -> impl Iterator<Item = K> + '_ {
        self.keys
            .keys()
            .filter(|process| **process != self.own)
            .cloned()
    }
}

struct ListenerTask(AbortHandle);

impl Drop for ListenerTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl<K: Data, T: Data, V: Data> Clone for Signed<K, T, V> {
    fn clone(&self) -> Self {
        Self {
            own: self.own.clone(),
            key: self.key.clone(),
            recipients: self.recipients.clone(),
            table: self.table.clone(),
            network: self.network.clone(),
            _listener_task: self._listener_task.clone(),
        }
    }
}

impl<K: Data, T: Data, V: Data> Signed<K, T, V> {
    /// Opens the signed broadcast resource of one process. `own` is the id of that process, and `key` is its signing
    /// key.
    ///
    /// `processes` gives the address and the public key of every process, and `topics` lists all valid topics.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(
        own: K,
        key: SigningKey,
        listener: impl Into<Listener>,
        processes: &BTreeMap<K, (SocketAddr, VerifyingKey)>,
        topics: impl IntoIterator<Item = T>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        Self::open_among(
            Signers::new(own, key, processes),
            listener.into(),
            topics,
            config,
        )
    }

    /// Opens the resource like [`open`](Self::open), with addresses that may change later.
    pub(crate) fn open_among(
        signers: Signers<K>,
        listener: Listener,
        topics: impl IntoIterator<Item = T>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        let receiver = StatementReceiver::open(&signers, listener, topics, config)?;
        let others = signers.others().collect();
        Ok(Self::start(
            signers.own,
            signers.key,
            others,
            &receiver,
            receiver.clone().listen(),
        ))
    }

    /// Creates the resource, and spawns `listen`, the future that receives other processes' statements. The spawned
    /// task is aborted when the last clone of the resource is dropped.
    fn start(
        own: K,
        key: SigningKey,
        recipients: Arc<[K]>,
        receiver: &StatementReceiver<K, T, V>,
        listen: impl Future<Output = ()> + Send + 'static,
    ) -> Self {
        let table = receiver.table.clone();
        let network = receiver.network.clone();
        Self {
            own,
            key,
            recipients,
            table,
            network,
            _listener_task: Arc::new(ListenerTask(host::spawn(listen))),
        }
    }

    /// Returns the underlying mailboxes.
    ///
    /// Pass them to [`Node::drain`](crate::Node::drain) so that statements made just before shutdown are still
    /// delivered.
    #[must_use]
    pub fn mailboxes(&self) -> &Mailboxes<K, Seq<Statement<K, T, V>>> {
        &self.network
    }

    fn table_for(&self, topic: &T) -> StepResult<&Shared<Function<K, V>>> {
        let missing = || {
            Error::Resource(format!(
                "unknown topic {}: list it when opening `Signed`",
                crate::value::abridged(topic)
            ))
        };
        Ok(self.table.get(topic).ok_or_else(missing)?)
    }
}

/// The receiving side of [`Signed`], which verifies and records the statements of other processes.
#[derive(Clone)]
struct StatementReceiver<K: Data, T: Data, V: Data> {
    inbox: Queue<Statements<K, T, V>>,
    keys: Arc<BTreeMap<K, VerifyingKey>>,
    table: Arc<StatementTable<K, T, V>>,
    network: Network<K, T, V>,
}

impl<K: Data, T: Data, V: Data> StatementReceiver<K, T, V> {
    fn open(
        Signers {
            own, keys, peers, ..
        }: &Signers<K>,
        listener: Listener,
        topics: impl IntoIterator<Item = T>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        let table: StatementTable<K, T, V> = topics
            .into_iter()
            .map(|topic| (topic, Shared::new(Function::new())))
            .collect();
        // The outbox holds a statement and a certificate for every topic, so a process that never reads cannot block a
        // sender.
        let outbox_capacity = (2 * table.len()).max(config.outbox_capacity);
        let config = MailboxConfig {
            delivery: Delivery::Reliable,
            outbox_capacity,
            ..config.clone()
        };

        // Each receiver announces its own limit on messages, with which a Byzantine one could otherwise fail a step.
        let network = Mailboxes::builder(&config)
            .hold_oversized()
            .max_message(0)
            .listener(listener)
            .local([own.clone()])
            .peers(peers)
            .open()?;
        let inbox = network.local_inbox(own).ok_or(io::ErrorKind::NotFound)?;
        Ok(Self {
            inbox,
            keys: Arc::new(keys.clone()),
            table: Arc::new(table),
            network,
        })
    }

    /// Receives, verifies and records statements forever.
    async fn listen(self) {
        loop {
            self.inbox
                .take()
                .await
                .iter()
                .for_each(|statement| self.verify_and_record(statement));
        }
    }

    /// Stores the value of a received statement in this node's table of statements, if its signature is valid. Only a
    /// signer's first value on each topic is kept, so later statements on that topic are ignored.
    fn verify_and_record(&self, statement: &Statement<K, T, V>) {
        // Check for an earlier statement first, which avoids the cost of verifying the signature.
        let is_new = |table: &Shared<Function<K, V>>| table.load().get(&statement.from).is_none();
        if self.table.get(&statement.topic).is_some_and(is_new) && self.is_signed(statement) {
            self.record(statement);
        }
    }

    /// Returns `true` if `statement` is authentic and relevant. Its signature must be valid for the process in
    /// `statement.from`, and its topic must be one that this node tracks.
    fn is_signed(&self, statement: &Statement<K, T, V>) -> bool {
        let key = self
            .keys
            .get(&statement.from)
            .filter(|_| self.table.contains_key(&statement.topic));
        key.is_some_and(|key| statement.is_signed(key))
    }

    /// Stores the value of `statement` in this node's table of statements. The caller must have verified the signature.
    /// Only a signer's first value on each topic is kept, so later statements on that topic are ignored.
    fn record(&self, statement: &Statement<K, T, V>) {
        if let Some(table) = self.table.get(&statement.topic) {
            let from = statement.from.clone();
            let value = statement.value.clone();
            table.update(move |table| with_first_value(table, &from, &value));
        }
    }
}

/// Returns a copy of `table` that maps the process `from` to `value`. Returns `None` if `table` already has a value for
/// that process, because a process's first statement on a topic is final.
fn with_first_value<K: Data, V: Data>(
    table: &Function<K, V>,
    from: &K,
    value: &V,
) -> Option<Function<K, V>> {
    let mut table = table.get(from).is_none().then(|| table.clone())?;
    table.insert(from.clone(), value.clone());
    Some(table)
}

impl<K: Data, T: Data, V: Data> MappingMacro for Signed<K, T, V> {
    type Index = T;
    type Read = Function<K, V>;
    type Write = V;

    fn read(&mut self, section: &mut Section, topic: &T) -> StepResult<Function<K, V>> {
        Ok(self.table_for(topic)?.get(section).clone())
    }

    fn write(&mut self, section: &mut Section, topic: &T, value: V) -> StepResult<()> {
        let table = self.table_for(topic)?.get_mut(section);
        let Some(changed) = with_first_value(table, &self.own, &value) else {
            let signer = crate::value::abridged(&self.own);
            let topic = crate::value::abridged(topic);
            let message = format!(
                "process {signer} has already signed a statement on topic {topic}: write each topic once"
            );
            return Err(Error::Resource(message).into());
        };
        *table = changed;
        let statement = Seq::from([Statement::new(
            self.own.clone(),
            topic.clone(),
            value,
            &self.key,
        )]);
        for recipient in &*self.recipients {
            self.network.write(section, recipient, statement.clone())?;
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
