//! Replicas of conflict-free replicated data types (CRDTs). Each node reads and writes its own replica, and the
//! replicas converge.
//!
//! A replica's state is lost in a crash unless the replica has a write-ahead log. In a model, a replica stands for an
//! eventually consistent mapping macro over one variable per node: a read returns the local value, and updates from
//! other nodes arrive at any time and in any order. The model writes ordinary values (`set := set \cup {x}`,
//! `count := count + 1`), and the CRDT operation is the difference between the current value and the written value.
//!
//! Guarantees:
//!
//! - A critical section sees a single state. If a remote update arrives in the meantime, the section is retried.
//! - Every committed update eventually reaches every reachable node, independently of the other nodes. A node that was
//!   offline or has lost its state receives everything that it is missing.
//! - Messages between nodes may be lost, duplicated or reordered without harm.
//! - With a log, committed updates survive a crash, and an update is sent to peers only once it is durable. Without a
//!   log, a crash loses the updates that no peer has received.

mod equal_keys;
mod gossip;
mod lattice;
mod recording;

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use mpcal_values::steps::ReplicaVersion;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::AbortHandle;

pub use self::lattice::{
    AddWinsSet, Crdt, GrowOnlyCounter, LastWriterWinsMap, LastWriterWinsSet, PnCounter, ReplicaId,
};
use self::recording::{ReplicaEvent, ReplicaLog};
use super::net::mailbox::{Delivery, MailboxConfig, Mailboxes};
use super::net::peers::Peers;
use crate::base::encoding::{decode, decode_prefix, encoded_size};
use crate::base::error::{Error, StepResult, panic_text};
use crate::host::{self, Listener};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::{Data, Eval, check_nesting};
use crate::wal::{
    ChangeEmitter, Entry, FlushBarrier, LoggedResource, PAYLOAD, ResourceContent, Wal, name_in_use,
};

/// Settings for a CRDT [`Replica`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CrdtConfig {
    /// The number of recent deltas to keep for incremental updates. Default: 128.
    ///
    /// A peer that is further behind receives the whole state. With 0, only whole states are sent.
    pub deltas: usize,
    /// The timeout after which an unacknowledged update is retransmitted. Default: 200 ms.
    ///
    /// The timeout doubles after each retransmission, up to 64 times this value.
    pub retry: Duration,
    /// Settings for the connections between replicas. Their `delivery` field is ignored, because replicas always use
    /// relaxed (at-most-once) delivery.
    pub mailbox: MailboxConfig,
}

impl CrdtConfig {
    mpcal_values::setters! {
        with_deltas => deltas: usize,
        with_retry => retry: Duration,
        with_mailbox => mailbox: MailboxConfig,
    }
}

impl Default for CrdtConfig {
    fn default() -> Self {
        Self {
            deltas: 128,
            retry: Duration::from_millis(200),
            mailbox: MailboxConfig::default(),
        }
    }
}

/// One node's replica of the CRDT `C`, which critical sections use like a plain variable.
///
/// Reads and writes are local, and a background task gossips the changes to the other replicas. Clones share the same
/// replica.
///
/// # Examples
/// ```
/// use std::collections::BTreeMap;
///
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::host::Listener;
/// use mpcal_runtime::resource::{CrdtConfig, PnCounter, Replica};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// // A replica without peers needs neither a listener nor addresses.
/// let config = CrdtConfig::default();
/// let mut counter = Replica::<PnCounter>::open(1_i64, None::<Listener>, &BTreeMap::new(), &config)?;
/// commit(|section| {
///     let count = counter.read(section, &())?;
///     counter.write(section, &(), count + 5)
/// })
/// .await
/// .unwrap();
/// assert_eq!(counter.load(), Ok(5));
/// # Ok(())
/// # }
/// ```
pub struct Replica<C: Crdt>(Arc<ReplicaCell<C>>);

impl<C: Crdt> Clone for Replica<C> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

struct ReplicaCell<C: Crdt> {
    core: Arc<CellHeader>,
    id: ReplicaId,
    /// The storage of a durable replica: the write-ahead log, and the name under which the log stores the replica's
    /// state. `None` if the replica is kept in memory only.
    durable: Option<(Wal, Arc<str>)>,
    state: Mutex<ReplicaState<C>>,
    /// The maximum number of recent state changes (deltas) that the replica keeps. A peer that is only slightly behind
    /// is sent these deltas instead of the whole state.
    max_deltas: usize,
    /// The notifier that wakes the gossip task after a change.
    notify: Arc<Notify>,
    task: Mutex<Option<AbortHandle>>,
}

struct ReplicaState<C> {
    whole: C,
    /// The random number that identifies this start of the replica to its peers.
    incarnation: u64,
    step_log: ReplicaLog,
    /// A counter of the changes to this replica's state, starting at 1. Peers acknowledge this number to report how up
    /// to date they are.
    version: u64,
    /// The most recent changes to the state (deltas), which are sent to peers that are only slightly behind. Each delta
    /// may be sent only once the write-ahead log records in its barrier are on disk.
    deltas: VecDeque<(C, FlushBarrier)>,
    /// The write-ahead log records that the replica's current state depends on. The state may be sent to peers only
    /// once these records are on disk.
    marks: FlushBarrier,
    /// The message of the panic that stopped the gossip task, if any.
    failed: Option<String>,
}

impl<C> ReplicaState<C> {
    /// Returns the identity in the step log of the state after this number of further `changes`.
    fn version_after(&self, changes: u64) -> ReplicaVersion {
        ReplicaVersion {
            incarnation: self.incarnation as u32,
            version: self.version + changes,
        }
    }
}

impl<C: Crdt> Replica<C> {
    /// Opens a replica that keeps its state in memory only. `me` is the id of this node, and `addresses` has the
    /// address of every node, including this one.
    ///
    /// `listener` is needed if other nodes connect to this node.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open<K: Data>(
        me: K,
        listener: Option<impl Into<Listener>>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &CrdtConfig,
    ) -> io::Result<Self> {
        Self::open_with_peers(me, listener, &addresses.into(), config)
    }

    /// Opens a replica like [`open`](Self::open), with peers that may have names and may be added and removed later.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open_with_peers<K: Data>(
        me: K,
        listener: Option<impl Into<Listener>>,
        peers: &Peers<K>,
        config: &CrdtConfig,
    ) -> io::Result<Self> {
        let id = crate::host::unique()?;
        let cell = Arc::new(ReplicaCell::new(id, None, C::default(), config));
        Self::start(cell, me, listener, peers, config)
    }

    /// Opens a durable replica like [`open`](Self::open), with its state stored in `wal` under `name`.
    ///
    /// # Errors
    /// Fails if the log holds other data under `name`, or for the same reasons as [`open`](Self::open).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn durable<K: Data>(
        me: K,
        listener: Option<impl Into<Listener>>,
        addresses: &BTreeMap<K, SocketAddr>,
        config: &CrdtConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        Self::durable_with_peers(me, listener, &addresses.into(), config, wal, name)
    }

    /// Opens a durable replica like [`durable`](Self::durable), with an address book as in
    /// [`open_with_peers`](Self::open_with_peers).
    ///
    /// # Errors
    /// Fails for the same reasons as [`durable`](Self::durable).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn durable_with_peers<K: Data>(
        me: K,
        listener: Option<impl Into<Listener>>,
        peers: &Peers<K>,
        config: &CrdtConfig,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Self> {
        let (layout, schemas) = C::stored_layout().unzip();
        let types = wal.types(name, schemas.unwrap_or_else(|| vec![C::Content::schema()]));
        let (cell, is_new) = wal.claim_typed(name, &types, |content, converter| {
            let (id, state) = match content {
                None => (crate::host::unique()?, Some(C::default())),
                Some(content) => {
                    let (id, stored) = content
                        .bytes()
                        .and_then(decode_prefix)
                        .ok_or_else(|| types.undecodable())?;
                    match (converter, layout) {
                        (None, _) => (id, decode(stored)),
                        (Some(converter), Some(layout)) => {
                            (id, decode(&converter.structure(layout, stored)?))
                        }
                        (Some(converter), None) => {
                            return Err(converter.unsupported(
                                PAYLOAD,
                                "this CRDT type has no automatic conversion",
                            ));
                        }
                    }
                }
            };
            let state = state.ok_or_else(|| types.undecodable())?;
            Ok(Arc::new(ReplicaCell::new(
                id,
                Some((wal.clone(), name.into())),
                state,
                config,
            )))
        })?;
        if !is_new {
            return Err(name_in_use(name));
        }
        Self::start(cell, me, listener, peers, config)
    }

    fn start<K: Data>(
        cell: Arc<ReplicaCell<C>>,
        me: K,
        listener: Option<impl Into<Listener>>,
        peers: &Peers<K>,
        config: &CrdtConfig,
    ) -> io::Result<Self> {
        let mailbox = MailboxConfig {
            delivery: Delivery::Relaxed,
            ..config.mailbox.clone()
        };
        let links = Mailboxes::builder(&mailbox)
            .replica_limits()
            .optional_listener(listener)
            .local([me.clone()])
            .peers(peers)
            .open()?;
        cell.start_incarnation(host::unique()?);
        let gossip = gossip::run(
            Arc::downgrade(&cell),
            links,
            me,
            peers.clone(),
            config.retry,
            cell.notify.clone(),
        );
        let weak = Arc::downgrade(&cell);
        *cell.task.lock() = Some(host::spawn_beside_steps(async move {
            let ended = AssertUnwindSafe(gossip).catch_unwind().await;
            if let (Err(panic), Some(cell)) = (ended, weak.upgrade()) {
                cell.fail(&*panic);
            }
        }));
        Ok(Self(cell))
    }

    /// Returns the replica's committed content. This method is for code that runs outside critical sections.
    ///
    /// # Errors
    /// Fails if the content does not fit its type, as when a counter overflows `i64`.
    pub fn load(&self) -> Eval<C::Content> {
        self.0.state.lock().whole.content()
    }
}

impl<C: Crdt> Drop for ReplicaCell<C> {
    fn drop(&mut self) {
        if let Some(task) = self.task.lock().take() {
            task.abort();
        }
        if let Some((wal, name)) = &self.durable {
            wal.release(name, || {
                self.entry(&self.state.lock().whole)
                    .map(|(_, entry)| ResourceContent::whole(&entry))
            });
        }
    }
}

impl<C: Crdt> ReplicaCell<C> {
    fn new(id: ReplicaId, durable: Option<(Wal, Arc<str>)>, whole: C, config: &CrdtConfig) -> Self {
        // Start at version 1, so that every peer is initially behind and receives the whole state.
        let state = ReplicaState {
            whole,
            incarnation: 0,
            step_log: ReplicaLog::Pending(Vec::new()),
            version: 1,
            deltas: VecDeque::new(),
            marks: FlushBarrier::default(),
            failed: None,
        };
        Self {
            core: CellHeader::new(),
            id,
            durable,
            state: Mutex::new(state),
            max_deltas: config.deltas,
            notify: Arc::default(),
            task: Mutex::default(),
        }
    }

    fn start_incarnation(&self, incarnation: u64) {
        let state = &mut *self.state.lock();
        state.incarnation = incarnation;
        if self.durable.is_some() {
            let first = state.version_after(0);
            state
                .step_log
                .record(|| ReplicaEvent::digest(first, &state.whole));
        }
    }

    fn entry(&self, whole: &C) -> Option<(Wal, Entry)> {
        let (wal, name) = self.durable.as_ref()?;
        Some((wal.clone(), Entry::whole(name, &(self.id, whole))))
    }

    /// Records a panic of the gossip task, such as in `Crdt::merge`. Later reads and writes fail with its message.
    fn fail(&self, panic: &(dyn Any + Send)) {
        let _guard = self.core.outside_change();
        self.state.lock().failed = Some(format!(
            "CRDT replica stopped replicating: {}",
            panic_text(panic)
        ));
        self.core.changed();
    }

    /// Merges `theirs`, a whole state or a delta that leads to the peer's state `from`, into this replica.
    ///
    /// Returns a barrier for the write-ahead log records that must be on disk before the peer's update is acknowledged.
    fn merge(&self, theirs: C, from: ReplicaVersion) -> FlushBarrier {
        let _guard = self.core.outside_change();
        let state = &mut *self.state.lock();
        if state.whole.merge(&theirs) {
            // The step log must have each change that the write-ahead log has, even if the process is killed here.
            let to = state.version_after(1);
            if self.durable.is_some() {
                state
                    .step_log
                    .record(|| ReplicaEvent::digest(to, &state.whole));
            }
            state.step_log.record(|| ReplicaEvent::Merge(from, to));
            if let Some((wal, entry)) = self.entry(&state.whole) {
                let position = wal.append(&[entry]);
                self.core.add_dependency(&wal, position);
            }
            let marks = self.core.barrier();
            self.changed(state, theirs, marks);
        }
        state.marks.prune();
        state.marks.clone()
    }

    /// Announces that `delta` has been merged into this replica's state. Keeps the delta for sending to peers, and
    /// wakes the gossip task and the blocked critical sections.
    ///
    /// `marks` identifies the write-ahead log records that must be on disk before the delta may be sent.
    fn changed(&self, state: &mut ReplicaState<C>, delta: C, marks: FlushBarrier) {
        state.version += 1;
        state.deltas.push_back((delta, marks.clone()));
        state.marks.merge(&marks);
        if state.deltas.len() > self.max_deltas {
            state.deltas.pop_front();
        }
        self.core.changed();
        self.notify.notify_one();
    }
}

impl<C: Crdt> LoggedResource for ReplicaCell<C> {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        let (_, name) = self.durable.clone()?;
        let id = self.id;
        let whole = self.state.lock().whole.clone();
        Some(Box::new(move |to| {
            Entry::whole(&name, &(id, &whole)).into_emitter()(to)
        }))
    }
}

/// A critical section's uncommitted work on a CRDT replica: the value that it last read or wrote, and the change
/// (delta) to merge when it commits.
pub(super) struct CrdtStaging<C: Crdt> {
    content: Option<C::Content>,
    delta: Option<C>,
    entry: Option<(Wal, Entry)>,
    marks: FlushBarrier,
}

impl<C: Crdt> Default for CrdtStaging<C> {
    fn default() -> Self {
        Self {
            content: None,
            delta: None,
            entry: None,
            marks: FlushBarrier::default(),
        }
    }
}

impl<C: Crdt> Cell for ReplicaCell<C> {
    type Staged = CrdtStaging<C>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn log(&self, staged: &CrdtStaging<C>) -> Option<&Wal> {
        self.durable
            .as_ref()
            .filter(|_| staged.delta.is_some())
            .map(|(wal, _)| wal)
    }

    fn encode(&self, staged: &mut CrdtStaging<C>) {
        let (Some(_), Some(delta)) = (&self.durable, &staged.delta) else {
            return;
        };
        let mut whole = self.state.lock().whole.clone();
        staged.entry = whole.merge(delta).then(|| self.entry(&whole)).flatten();
    }

    fn journal(&self, staged: &mut CrdtStaging<C>) -> Option<(Wal, Entry)> {
        staged.entry.take()
    }

    fn depends(&self, staged: &mut CrdtStaging<C>, marks: &FlushBarrier) {
        staged.marks.clone_from(marks);
    }

    fn commit(&self, staged: &mut CrdtStaging<C>) {
        let Some(delta) = staged.delta.take() else {
            return;
        };
        let mut state = self.state.lock();
        if state.whole.merge(&delta) {
            self.changed(&mut state, delta, std::mem::take(&mut staged.marks));
        }
    }
}

impl<C: Crdt> MappingMacro for Replica<C> {
    type Index = ();
    type Read = C::Content;
    type Write = C::Content;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<C::Content> {
        let staged = section.stage(&self.0);
        if let Some(content) = &staged.content {
            return Ok(content.clone());
        }
        let mut state = self.0.state.lock();
        if let Some(text) = &state.failed {
            return Err(Error::Panic(text.clone()).into());
        }
        let content = state.whole.content()?;
        staged.content = Some(content.clone());
        let found = state.version_after(0);
        state.step_log.record_access(section, false, found);
        Ok(content)
    }

    fn write(&mut self, section: &mut Section, (): &(), content: C::Content) -> StepResult<()> {
        if let Some((wal, _)) = &self.0.durable {
            wal.check()?;
        }
        let is_recorded = section.recorder().is_some();
        let staged = section.stage(&self.0);
        let mut state = self.0.state.lock();
        if let Some(text) = &state.failed {
            return Err(Error::Panic(text.clone()).into());
        }
        let delta = state.whole.delta(self.0.id, &content)?;
        // No peer could decode a state that contains a deeper value.
        check_nesting(|| encoded_size(&delta))?;

        let changed = (is_recorded && self.0.durable.is_some()).then(|| state.whole.clone());
        let changed = changed.and_then(|mut whole| whole.merge(&delta).then_some(whole));
        (staged.delta, staged.content) = (Some(delta), Some(content));
        let found = state.version_after(0);
        let next = state.version_after(1);
        state.step_log.record_access(section, true, found);
        if let Some(whole) = changed {
            state.step_log.record(|| ReplicaEvent::digest(next, &whole));
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        if self.0.durable.is_some() {
            Durability::Durable
        } else {
            Durability::Volatile
        }
    }
}

impl<C: Crdt> PlainVariable for Replica<C> {}
