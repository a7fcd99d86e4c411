//! Variables that are replicated on a fixed set of nodes with Paxos.
//!
//! A node's copy is lost in a crash unless it is stored in a write-ahead log. In a model, replicated variables stand
//! for plain variables that all of these nodes share.
//!
//! # Guarantees
//!
//! Critical sections that use the variables are strictly serializable across all nodes. A section commits once a
//! majority has accepted its writes or confirmed its reads, so no later section acts on older values. A minority of the
//! nodes may be down or partitioned away. Committed changes are preserved despite messages from dead incarnations of
//! nodes, and despite message loss, delay, duplication and reordering.
//!
//! * *Volatile*: a restarted node copies the state from its peers before it votes. Nothing is lost as long as at most a
//!   minority is down or has not rejoined yet. If a majority crashes at once, the member with the smallest id waits
//!   until all members are up, and the set continues from the latest state that any member knows. A change may then be
//!   lost.
//! * *Durable* ([`ReplicatedSet::durable`]): nothing is lost in any number of crashes, as long as the logs survive. A
//!   section that also writes other durable state in the same log, such as a `Durable` or a durable archetype's state,
//!   commits both changes atomically. The section logs an intent record before it contacts its peers. A node that
//!   crashes before it learns the outcome asks its peers at startup. Until a majority answers, `durable` waits and the
//!   in-doubt resources cannot be opened.
//!
//! # Assumptions
//!
//! At most one process at a time runs as each member, and all nodes list the same members. All members must be up
//! together once, to bootstrap the set.
//!
//! # Blocking
//!
//! While a section waits for a majority to accept its writes, the local node no longer controls the outcome. Other
//! sections on that node therefore wait before they commit to anything that the section has touched. A proposal that
//! has not been sent is withdrawn after [`patience`](ReplicatedConfig::patience), and retried once a majority is
//! reachable. A proposal that has been sent waits for a majority indefinitely.
//!
//! A read returns the local copy, which a majority confirms when the section commits or fails. An attempt that does not
//! commit may therefore see stale values, even if it has received a message that was sent after a newer value was
//! written.
//!
//! A section may use several variables of one set. It may read variables of two different sets together, but not write
//! them.

mod cell;
mod driver;
mod log;
mod protocol;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use parking_lot::Mutex;

use self::cell::SetCell;
use self::driver::{DriverTimers, Message};
use self::log::{ACCEPTOR_LAYOUT, AcceptorLog, IntentId, intent_name};
use self::protocol::AcceptorState;
use self::values::Values;
use super::net::mailbox::{Delivery, MailboxConfig, Mailboxes};
use super::net::peers::Peers;
use crate::base::encoding::{decode, encode};
use crate::base::error::{Error, StepResult};
use crate::host::{self, Listener};
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::{Data, check_nesting};
use crate::wal::{Outline, ResourceTypes, Wal, name_in_use};

/// The start of the name under which a variable's descriptor is replicated beside its value. No model has such a name.
const DESCRIPTOR_PREFIX: char = '\0';

/// The start of the name under which the outline of a type without a schema is replicated. It is apart from the descriptor,
/// which release 0.1.5 could otherwise not read.
const OUTLINE_PREFIX: &str = "\0\0";

/// Settings for replicated variables.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReplicatedConfig {
    /// The time that a critical section waits for a majority before it tries its other `either` or `with` choices.
    /// Default: 1 s.
    pub patience: Duration,
    /// The timeout after which a member retransmits a request, or takes over an unfinished decision. Default: 50 ms.
    ///
    /// The timeout doubles while there is no progress, up to 32 times this value.
    pub retry: Duration,
    /// The interval at which members exchange version numbers to detect missed updates. Default: 1 s.
    pub heartbeat: Duration,
    /// Settings for the connections between members. Delivery is always relaxed, so the `delivery` field is ignored.
    pub mailbox: MailboxConfig,
}

impl ReplicatedConfig {
    mpcal_values::setters! {
        with_patience => patience: Duration,
        with_retry => retry: Duration,
        with_heartbeat => heartbeat: Duration,
        with_mailbox => mailbox: MailboxConfig,
    }
}

impl Default for ReplicatedConfig {
    fn default() -> Self {
        Self {
            patience: Duration::from_secs(1),
            retry: Duration::from_millis(50),
            heartbeat: Duration::from_secs(1),
            mailbox: MailboxConfig::default(),
        }
    }
}

/// One node's replica of a group of variables that are replicated together with Paxos. The replicas on all the nodes
/// are called the *members* of the set.
///
/// [`Replicated`] says when to prefer a replicated log.
///
/// A critical section can update several variables of the same set atomically. Clones refer to the same replica.
pub struct ReplicatedSet<K: Data>(Arc<SetCell<K>>);

impl<K: Data> Clone for ReplicatedSet<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Data> ReplicatedSet<K> {
    /// Opens a volatile member as node `me`. `addresses` must list every member, including `me`.
    ///
    /// The member's state is lost when the process stops.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(
        me: K,
        listener: impl Into<Listener>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &ReplicatedConfig,
    ) -> io::Result<Self> {
        Self::open_with_peers(me, listener, &addresses.into(), config)
    }

    /// Opens a volatile member like [`open`](Self::open), with addresses that may be names and may change later.
    ///
    /// The members are the entries that `peers` has now. Later changes to `peers` only affect where they are reached.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open_with_peers(
        me: K,
        listener: impl Into<Listener>,
        peers: &Peers<K>,
        config: &ReplicatedConfig,
    ) -> io::Result<Self> {
        let cell = SetCell::new(
            &me,
            peers,
            config,
            AcceptorState::new(host::unique()?),
            |_| None,
        )?;
        Self::start(Arc::new(cell), me, listener, peers, config)
    }

    /// Opens a durable member like [`open`](Self::open), with its Paxos state stored in `wal` under `name`.
    ///
    /// If the previous process crashed while a critical section was in doubt, this call waits until a majority reports
    /// the outcome, and then applies or discards that section's writes. Open the set before any durable resource that
    /// sections write together with its variables.
    ///
    /// # Errors
    /// Fails if `name` is used by another resource, if the stored state cannot be decoded, or if the listener's address
    /// cannot be read.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the set is not opened.
    pub async fn durable(
        me: K,
        listener: impl Into<Listener>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &ReplicatedConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        Self::durable_with_peers(me, listener, &addresses.into(), config, wal, name).await
    }

    /// Opens a durable member like [`durable`](Self::durable), with an address book as in
    /// [`open_with_peers`](Self::open_with_peers).
    ///
    /// # Errors
    /// Fails for the same reasons as [`durable`](Self::durable).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the set is not opened.
    pub async fn durable_with_peers(
        me: K,
        listener: impl Into<Listener>,
        peers: &Peers<K>,
        config: &ReplicatedConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        let set = Self::recover(me, listener, peers, config, wal, name)?;
        set.resolve_intent().await?;
        Ok(set)
    }

    /// Opens a durable member, which votes at once. No section may use it before
    /// [`resolve_intent`](Self::resolve_intent) has returned.
    pub(crate) fn recover(
        me: K,
        listener: impl Into<Listener>,
        peers: &Peers<K>,
        config: &ReplicatedConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        let other = || not_a_set(name);
        let types = Self::stored_types(wal, name);
        let (cell, is_new) = wal.claim_typed(name, &types, |content, converter| {
            let acceptor = match content {
                Some(content) => {
                    let stored = content.bytes().ok_or_else(other)?;
                    let converted = converter
                        .map(|c| c.structure(ACCEPTOR_LAYOUT, stored))
                        .transpose()?;
                    decode(converted.as_deref().unwrap_or(stored)).ok_or_else(other)?
                }
                None => AcceptorState::new(host::unique()?),
            };
            SetCell::new(&me, peers, config, acceptor, |core| {
                Some(AcceptorLog::new(wal, name, core))
            })
            .map(Arc::new)
        })?;
        if !is_new {
            return Err(name_in_use(name));
        }
        Self::start(cell, me, listener, peers, config)
    }

    fn stored_types(wal: &Wal, name: &str) -> ResourceTypes {
        // Each variable carries its own descriptor, so only the members' ids have a type here.
        wal.types(name, vec![None, K::schema()])
    }

    /// Applies or discards the writes of the section that a crash left in doubt, if there is one. That needs a majority.
    pub(crate) async fn resolve_intent(&self) -> io::Result<()> {
        let Some(log) = self.0.log.get() else {
            return Ok(());
        };
        let wal = log.wal();
        let intent = intent_name(log.name());

        let is_committed = match wal.pending_intention(&intent) {
            Some(id) => {
                self.outcome(decode(&id).ok_or_else(|| not_a_set(log.name()))?)
                    .await
            }
            None => false,
        };
        let position = wal.resolve_intention(&intent, is_committed)?;
        self.0.state.lock().marks.add(wal, position);
        wal.claim(&intent, |_| Ok(log.intent().clone())).map(drop)
    }

    /// Makes a volatile member durable under `name`, which must be new in `wal`. Does nothing to a durable member.
    ///
    /// The member may have voted already. If it crashes before its state is on disk, it returns as a new incarnation,
    /// like any volatile member.
    pub(crate) fn store(&self, wal: &Wal, name: &str) -> io::Result<()> {
        if self.is_durable() {
            return Ok(());
        }
        let cell = &self.0;
        let (_, is_new) =
            wal.claim_typed(
                name,
                &Self::stored_types(wal, name),
                |content, _| match content {
                    Some(_) => Err(name_in_use(name)),
                    None => Ok(cell.clone()),
                },
            )?;
        if !is_new {
            return Err(name_in_use(name));
        }

        // The lock keeps the driver from sending a vote that is in neither this record nor a later one.
        let mut state = cell.state.lock();
        let log = cell
            .log
            .get_or_init(|| AcceptorLog::new(wal, name, &cell.core));
        let position = wal.append(&[log.entry(state.member.acceptor_state())]);
        state.marks.add(wal, position);
        drop(state);

        wal.claim(&intent_name(name), |_| Ok(log.intent().clone()))
            .map(drop)
    }

    /// Stops a durable member as a crash would, and closes its log. A section that is in doubt stays so for recovery.
    pub(crate) fn halt(&self) {
        let Some(log) = self.0.log.get() else {
            return;
        };
        if let Some(task) = self.0.task.lock().take() {
            task.abort();
        }
        log.close();
    }

    pub(crate) fn is_durable(&self) -> bool {
        self.0.log.get().is_some()
    }

    /// Returns the names of the variables that have been written, as far as this member knows.
    pub(crate) fn written_variables(&self) -> Vec<String> {
        variable_names(self.0.state.lock().member.acceptor_state())
    }

    /// Asks the peers for their versions, and fails the set's log with `error` if one of them ever belongs to a rival
    /// history.
    pub(crate) fn watch_history(&self, error: String) {
        let mut state = self.0.state.lock();
        state.rival_error = Some(error);
        state.needs_peer_version = true;
        state.member.request_versions();
        self.0.work.notify_one();
    }

    /// Returns the former members that still count towards the size of a majority.
    pub(crate) fn departed_voters(&self) -> Vec<K> {
        self.0.state.lock().member.departed_voters()
    }

    fn start(
        cell: Arc<SetCell<K>>,
        me: K,
        listener: impl Into<Listener>,
        peers: &Peers<K>,
        config: &ReplicatedConfig,
    ) -> io::Result<Self> {
        let mailbox = MailboxConfig {
            delivery: Delivery::Relaxed,
            ..config.mailbox.clone()
        };
        let links = Mailboxes::<K, Message<K>>::builder(&mailbox)
            .replica_limits()
            .listener(listener)
            .local([me.clone()])
            .peers(peers)
            .open()?;
        let timers = DriverTimers::new(config.retry, config.heartbeat);
        let task = host::spawn_beside_steps(driver::run(
            Arc::downgrade(&cell),
            cell.work.clone(),
            links,
            me,
            timers,
        ));
        *cell.task.lock() = Some(task);
        Ok(Self(cell))
    }

    /// Finds out whether a critical section committed, after this node crashed while the replicas were deciding on it.
    /// Waits until the replicas' decision is known, and returns `true` if the section committed.
    async fn outcome(&self, (base, attempt): IntentId) -> bool {
        self.0.state.lock().member.require_successor(base);
        self.0.work.notify_one();
        poll_fn(|cx| {
            let mut state = self.0.state.lock();
            match state.member.outcome(attempt, base) {
                Some(is_committed) => Poll::Ready(is_committed),
                None => {
                    state.waiting.push((cx.waker().clone(), None));
                    Poll::Pending
                }
            }
        })
        .await
    }

    /// Returns a handle to the replicated variable `name` in this set. `initial` must be the same on all nodes.
    ///
    /// The stored value may have been written with a type other than `T`. A read then converts the value, either by
    /// matching up the names of its fields and variants, or with a registered [migration](Wal::migrate).
    pub fn variable<T: Data>(&self, name: &str, initial: T) -> Replicated<K, T> {
        let types = self.0.log.get().map_or_else(
            || ResourceTypes::new(name, vec![T::schema()]),
            |log| log.types_of::<T>(name),
        );
        self.variable_with_types(name, initial, types)
    }

    /// Returns the [variable](Self::variable) `name`, which has the migrations in `types`.
    pub(crate) fn variable_with_types<T: Data>(
        &self,
        name: &str,
        initial: T,
        types: ResourceTypes,
    ) -> Replicated<K, T> {
        let descriptor_name = format!("{DESCRIPTOR_PREFIX}{name}").into();
        let set = self.0.clone();
        let types = Arc::new(types);

        // Only a type with a hand-written part lacks excerpts. The constant keeps the tracer out of generated programs.
        let outline = if T::HAS_EXCERPTS {
            None
        } else {
            T::schema().is_none().then(|| Arc::new(Outline::of::<T>()))
        };
        Replicated {
            outline,
            set,
            name: name.into(),
            descriptor_name,
            types,
            initial,
            decoded: Arc::default(),
        }
    }
}

/// Returns the names of the variables that have a value in `acceptor`.
fn variable_names<K: Data>(acceptor: &AcceptorState<K, Values>) -> Vec<String> {
    let names: BTreeSet<_> = acceptor.states().flat_map(Values::names).collect();
    names
        .into_iter()
        .filter(|name| !name.starts_with(DESCRIPTOR_PREFIX))
        .cloned()
        .collect()
}

/// Fails if a type with this `outline` would misread the variable `name` in `values`.
fn check_outline(name: &str, outline: &Outline, values: &Values) -> io::Result<()> {
    let stored = values.get(&format!("{OUTLINE_PREFIX}{name}"));
    let stored = stored.and_then(decode::<Outline>);
    let Some(conflict) = stored.and_then(|stored| outline.conflict(&stored)) else {
        return Ok(());
    };

    let message = format!(
        "cannot read the replicated variable `{name}`: its hand-written type has changed: {conflict}\n  help: keep the \
         old type, or copy the value to a variable with another name"
    );
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

fn not_a_set(name: &str) -> io::Error {
    let message =
        format!("log entry `{name}` does not hold replicated variables: use another name");
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// A variable that is replicated with Paxos and remains available while a majority of its nodes is up.
///
/// To replicate a service's state, prefer the mapping macro `ReplicatedLog` of the crate `mpcal-raft`: every process
/// reads the same durable sequence of entries. Use `Replicated` if one step must read and write a variable that several
/// nodes share. Each such step waits for a majority.
///
/// Critical sections that use the variable are strictly serializable across all nodes. Clones share the same variable.
///
/// # Examples
/// ```
/// use std::collections::BTreeMap;
/// use std::net::SocketAddr;
///
/// use mpcal_runtime::host::Listener;
/// use mpcal_runtime::resource::{Replicated, ReplicatedConfig};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// // A real cluster lists three or more members, and opens the variable on each of them.
/// let listener = Listener::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await?;
/// let members = BTreeMap::from([(1, listener.local_addr()?)]);
/// let counter = Replicated::<i64, i64>::open(1, listener, &members, 0, &ReplicatedConfig::default())?;
/// assert_eq!(counter.load(), 0);
/// # Ok(())
/// # }
/// ```
pub struct Replicated<K: Data, T: Data> {
    set: Arc<SetCell<K>>,
    name: Arc<str>,
    descriptor_name: Arc<str>,
    types: Arc<ResourceTypes>,
    /// The outline of `T`, if that has no schema.
    outline: Option<Arc<Outline>>,
    initial: T,
    /// A cache of the most recently decoded value, with its version number.
    decoded: Arc<Mutex<Option<(u64, T)>>>,
}

impl<K: Data, T: Data> Clone for Replicated<K, T> {
    fn clone(&self) -> Self {
        let set = self.set.clone();
        let name = self.name.clone();
        let decoded = self.decoded.clone();
        let descriptor_name = self.descriptor_name.clone();
        let types = self.types.clone();
        Self {
            set,
            name,
            descriptor_name,
            types,
            outline: self.outline.clone(),
            initial: self.initial.clone(),
            decoded,
        }
    }
}

impl<K: Data, T: Data> Replicated<K, T> {
    /// Opens a volatile variable in a set of its own; see [`ReplicatedSet::open`].
    ///
    /// The initial value must be the same on all nodes.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(
        me: K,
        listener: impl Into<Listener>,
        addresses: &BTreeMap<K, SocketAddr>,
        initial: T,
        config: &ReplicatedConfig,
    ) -> io::Result<Self> {
        Self::open_with_peers(me, listener, &addresses.into(), initial, config)
    }

    /// Opens a volatile variable in a set of its own; see [`ReplicatedSet::open_with_peers`].
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open_with_peers(
        me: K,
        listener: impl Into<Listener>,
        peers: &Peers<K>,
        initial: T,
        config: &ReplicatedConfig,
    ) -> io::Result<Self> {
        Ok(ReplicatedSet::open_with_peers(me, listener, peers, config)?.variable("", initial))
    }

    /// Returns this node's copy of the value, which may be stale. This method is for code that runs outside critical
    /// sections.
    ///
    /// # Panics
    /// Panics if the stored value does not fit this type. [`try_load`](Self::try_load) returns an error instead.
    #[must_use]
    pub fn load(&self) -> T {
        self.try_load().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns this node's copy of the value, which may be stale. This method is for code that runs outside critical
    /// sections.
    ///
    /// # Errors
    /// Fails if the stored value does not fit this type.
    pub fn try_load(&self) -> io::Result<T> {
        let values = self
            .set
            .state
            .lock()
            .member
            .version()
            .map(|version| version.state.clone());
        self.decode(&values.unwrap_or_default())
    }

    fn decode(&self, values: &Values) -> io::Result<T> {
        let Some(bytes) = values.get(&self.name) else {
            return Ok(self.initial.clone());
        };
        let descriptor = values.get(&self.descriptor_name);
        let log = self.set.log.get().filter(|_| descriptor.is_none());
        let declared = log
            .map(|log| log.declared_descriptor(&self.name, &self.types))
            .transpose()?;
        let converter = self.types.converter(descriptor.or(declared.as_deref()))?;
        if let Some(outline) = self.outline.as_deref().filter(|_| converter.is_none()) {
            check_outline(&self.name, outline, values)?;
        }

        let convert = || {
            self.types.revised(|| match converter {
                Some(converter) => converter.whole(bytes, &self.initial),
                None => decode(bytes).ok_or_else(|| self.types.undecodable()),
            })
        };
        match self.set.log.get() {
            Some(log) => log.wal().with_opaque_sets(&self.name, &self.types, convert),
            None => convert(),
        }
    }
}

impl<K: Data, T: Data> MappingMacro for Replicated<K, T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        let staged = section.stage(&self.set);
        self.set.pin_version(staged)?;
        if let Some(bytes) = staged.written.get(&*self.name) {
            return Ok(decode(bytes)
                .ok_or_else(|| Error::Resource(self.types.undecodable().to_string()))?);
        }
        let version = staged.version.unwrap_or_default();
        let mut decoded = self.decoded.lock();
        if let Some((_, value)) = decoded.as_ref().filter(|(cached, _)| *cached == version) {
            return Ok(value.clone());
        }
        let value = self
            .decode(&staged.values)
            .map_err(|error| Error::Resource(error.to_string()))?;
        *decoded = Some((version, value.clone()));
        Ok(value)
    }

    fn write(&mut self, section: &mut Section, (): &(), value: T) -> StepResult<()> {
        let staged = section.stage(&self.set);
        self.set.pin_version(staged)?;
        let encoded = check_nesting(|| encode(&value))?;
        staged.written.insert(self.name.to_string(), encoded);
        staged.written.insert(
            self.descriptor_name.to_string(),
            self.types.descriptor().to_vec(),
        );
        if let Some(outline) = self.outline.as_deref() {
            let name = format!("{OUTLINE_PREFIX}{}", self.name);
            staged.written.insert(name, encode(outline));
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        if self.set.log.get().is_some() {
            Durability::Durable
        } else {
            Durability::Volatile
        }
    }
}

impl<K: Data, T: Data> PlainVariable for Replicated<K, T> {}
