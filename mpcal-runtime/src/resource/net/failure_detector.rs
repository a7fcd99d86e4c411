//! Eventually perfect failure detectors, based on heartbeats or on SWIM.
//!
//! Suspicions are lost in a crash. In a model, a detector stands for a mapping macro whose read returns `TRUE` for a
//! process that has failed, and may return `TRUE` for a process that is still alive.
//!
//! With heartbeats, each process runs a [`Monitor`], which periodically sends one byte to every connected detector. A
//! detector suspects a process when no heartbeat arrives within the timeout, or as soon as the connection breaks.
//!
//! With SWIM (`FailureDetector::swim`, feature `swim`), the load on each process does not grow with the size of the
//! cluster, but news of a failure takes several protocol periods to spread.
//!
//! Guarantees: a process that has stopped permanently is eventually suspected, and a suspicion ends when the process
//! responds again. A read never blocks, and a critical section that waits for a suspicion to change is woken by the
//! change.
//!
//! The detector assumes nothing about the network. Loss and delay cause temporary false suspicions, which the mapping
//! macro allows.

mod authentication;
mod exit;
#[cfg(feature = "swim")]
mod swim;

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::{BoxFuture, join, select};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, WriteHalf};
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};

use self::authentication::{HeartbeatAuthentication, serve_authenticated};
use self::exit::Consents;
pub(crate) use self::exit::{WatchId, Watcher};
#[cfg(feature = "swim")]
pub use self::swim::SwimConfig;
use super::mailbox::MailboxConfig;
use super::peers::Peers;
use crate::base::error::{Error, StepResult};
use crate::host::{self, Address, Listener, Stream, Warnings, sleep, timeout};
use crate::resource::local::shared::Shared;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::{Data, Value};

/// The time that a connection attempt gets for resolving a name, in addition to the detector's timeout.
const RESOLVE_TIME: Duration = Duration::from_secs(3);

/// The shortest delay between attempts to connect to a name, which limits the load on the name service.
const RESOLVE_RETRY: Duration = Duration::from_millis(250);

/// The heartbeat of a running node.
const ALIVE: u8 = 1;

/// The heartbeat of a node that is about to exit because all its processes have reached `Done`.
const FINISHED: u8 = 2;

/// Settings for heartbeat-based failure detection.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FailureDetectorConfig {
    /// The interval between heartbeats. Default: 100 ms.
    pub interval: Duration,
    /// The time without a heartbeat after which a process is suspected. Default: 500 ms.
    pub timeout: Duration,
    /// The maximum number of detectors that a [`Monitor`] serves at a time. Default: 1024.
    pub max_connections: usize,
}

impl FailureDetectorConfig {
    mpcal_values::setters! {
        with_interval => interval: Duration,
        with_timeout => timeout: Duration,
        with_max_connections => max_connections: usize,
    }
}

impl Default for FailureDetectorConfig {
    fn default() -> Self {
        Self {
            interval: Duration::from_millis(100),
            timeout: Duration::from_millis(500),
            max_connections: 1024,
        }
    }
}

/// A server that sends heartbeats to remote [`FailureDetector`]s, so that they know that this process is alive.
///
/// Dropping the monitor stops the heartbeats.
pub struct Monitor {
    task: AbortHandle,
    state: Arc<MonitorState>,
}

// The state is a flag and a set that only grows, so a panic cannot leave it inconsistent.
impl UnwindSafe for Monitor {}
impl RefUnwindSafe for Monitor {}

#[derive(Default)]
struct MonitorState {
    is_finished: AtomicBool,
    consents: Consents,
}

impl Monitor {
    /// Starts a task that sends heartbeats to the detectors that connect to `listener`.
    ///
    /// If `credentials` has a secret or TLS of its own, the heartbeats are authenticated, and the detectors need these
    /// credentials or [accepted ones](MailboxConfig::also_accept). Such a monitor never serves a detector without any.
    ///
    /// # Errors
    /// Fails if the listener is beyond loopback and [lacks credentials](MailboxConfig::no_secret).
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn serve(
        listener: impl Into<Listener>,
        config: FailureDetectorConfig,
        credentials: &MailboxConfig,
    ) -> io::Result<Self> {
        let listener = listener.into();
        credentials.check_listener(&listener)?;

        let state = Arc::<MonitorState>::default();
        let served = if credentials.connects_with_credentials() {
            serve_authenticated(listener, Arc::default(), config, credentials, state.clone())
        } else {
            serve(listener, config, state.clone())
        };
        let task = host::spawn(served);
        Ok(Self { task, state })
    }

    /// Tells detectors that the coming exit is not a crash, and waits until all `watches` have consented.
    pub(crate) fn finish(
        &self,
        watches: BTreeSet<WatchId>,
        interval: Duration,
    ) -> impl Future<Output = ()> + use<> {
        let state = self.state.clone();
        async move {
            state.is_finished.store(true, Ordering::Relaxed);
            while !state.consents.include(&watches) {
                sleep(interval).await;
            }

            // Allow for one more heartbeat, and for this node's detectors to reach the peers that wait for them.
            sleep(interval.max(RESOLVE_RETRY).saturating_add(interval)).await;
        }
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn serve(
    listener: Listener,
    config: FailureDetectorConfig,
    state: Arc<MonitorState>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let slots = Arc::new(Semaphore::new(config.max_connections));
        let mut connections = JoinSet::new();
        let warnings = Warnings::default();
        loop {
            let Ok(slot) = slots.clone().acquire_owned().await else {
                return;
            };
            match listener.accept().await {
                Ok((stream, _)) => {
                    let state = state.clone();
                    connections.spawn(host::boxed_task(async move {
                        let _slot = slot;
                        serve_detector(stream, config, &state).await;
                    }));
                }
                Err(error) => {
                    warnings.cannot_accept(&listener, &error);
                    sleep(config.interval).await;
                }
            }
            while connections.try_join_next().is_some() {}
        }
    })
}

/// Sends heartbeats to one detector and records its consents, until the connection fails.
async fn serve_detector(stream: Stream, config: FailureDetectorConfig, state: &MonitorState) {
    let (reader, writer) = tokio::io::split(stream);
    let consents = state.consents.receive(reader, config.max_connections);
    select(pin!(consents), pin!(send_heartbeats(writer, config, state))).await;
}

/// Sends heartbeats until a write fails or times out.
async fn send_heartbeats(
    mut stream: WriteHalf<Stream>,
    config: FailureDetectorConfig,
    state: &MonitorState,
) {
    let heartbeat = || {
        if state.is_finished.load(Ordering::Relaxed) {
            FINISHED
        } else {
            ALIVE
        }
    };
    loop {
        let sent = async {
            stream.write_all(&[heartbeat()]).await?;
            stream.flush().await
        };
        let Ok(Ok(())) = timeout(config.timeout, sent).await else {
            return;
        };
        sleep(config.interval).await;
    }
}

/// An eventually perfect failure detector. Reading at a process's index returns `TRUE` if that process is suspected.
///
/// Clones share the same suspicions. Writing to a failure detector is an error.
///
/// # Examples
/// ```
/// use std::collections::BTreeMap;
/// use std::net::SocketAddr;
///
/// use mpcal_runtime::host::Listener;
/// use mpcal_runtime::resource::{FailureDetector, FailureDetectorConfig, MailboxConfig, Monitor};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// let config = FailureDetectorConfig::default();
/// let listener = Listener::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await?;
/// let monitors = BTreeMap::from([(1_i64, listener.local_addr()?)]);
/// let credentials = MailboxConfig::default();
/// let monitor = Monitor::serve(listener, config, &credentials)?;
/// let detector = FailureDetector::watch(&monitors, config, &credentials);
/// assert!(!detector.is_suspected(&1));
///
/// // Process 1 is suspected soon after its monitor stops.
/// drop(monitor);
/// while !detector.is_suspected(&1) {
///     tokio::time::sleep(config.interval).await;
/// }
/// # Ok(())
/// # }
/// ```
pub struct FailureDetector<K: Data> {
    suspected: Arc<Suspicions<K>>,
    /// The detector's background task, which is aborted when the last clone is dropped.
    _task: Arc<Mutex<JoinSet<()>>>,
}

/// A flag for each process that is or was in the address book. The flag is `true` while the process is suspected.
struct Suspicions<K: Data> {
    peers: Peers<K>,
    by_index: Mutex<BTreeMap<K, Shared<bool>>>,
    /// The ids that exist only in the model. It is set if the detector [follows one](FailureDetector::follow_model).
    modelled: OnceLock<BTreeSet<K>>,
    /// The identity of a detector that follows a model.
    watcher: Arc<OnceLock<Watcher>>,
}

impl<K: Data> Suspicions<K> {
    /// Returns the flag of a process, which starts as `false`.
    fn flag(&self, index: &K) -> Shared<bool> {
        self.by_index
            .lock()
            .entry(index.clone())
            .or_insert_with(|| Shared::new(false))
            .clone()
    }

    /// Returns the flag of a process, or `None` if the process has never been in the address book.
    fn get(&self, index: &K) -> Option<Shared<bool>> {
        let known = self.by_index.lock().get(index).cloned();
        known.or_else(|| self.peers.get(index).map(|_| self.flag(index)))
    }

    /// Suspects every process that has left the address book.
    fn suspect_removed(&self) {
        let flags = self.by_index.lock().clone();
        for (_, flag) in flags
            .iter()
            .filter(|(index, _)| self.peers.get(index).is_none())
        {
            flag.update(|is_suspected| (!is_suspected).then_some(true));
        }
    }
}

impl<K: Data> Clone for FailureDetector<K> {
    fn clone(&self) -> Self {
        Self {
            suspected: self.suspected.clone(),
            _task: self._task.clone(),
        }
    }
}

impl<K: Data> FailureDetector<K> {
    /// Creates a detector that receives heartbeats from the [`Monitor`] at each of the given addresses.
    ///
    /// If `credentials` has a secret or TLS, the detector accepts only heartbeats that are authenticated with them.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn watch(
        monitors: &BTreeMap<K, SocketAddr>,
        config: FailureDetectorConfig,
        credentials: &MailboxConfig,
    ) -> Self {
        Self::watch_peers(&monitors.into(), config, credentials)
    }

    /// Creates a detector like [`watch`](Self::watch), for monitors that may have names and may be added and removed
    /// later. A process is suspected while its name does not resolve, and after it has been removed.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn watch_peers(
        monitors: &Peers<K>,
        config: FailureDetectorConfig,
        credentials: &MailboxConfig,
    ) -> Self {
        Self::watch_with(
            monitors,
            config,
            HeartbeatAuthentication::new(credentials, None),
        )
    }

    /// Creates a detector for the monitors of generated nodes, given the addresses of their plain heartbeats.
    pub(crate) fn watch_ports(
        monitors: &Peers<K>,
        config: FailureDetectorConfig,
        credentials: &MailboxConfig,
    ) -> Self {
        let channel = Some(authentication::CHANNEL);
        Self::watch_with(
            monitors,
            config,
            HeartbeatAuthentication::new(credentials, channel),
        )
    }

    fn watch_with(
        monitors: &Peers<K>,
        config: FailureDetectorConfig,
        authentication: Option<HeartbeatAuthentication>,
    ) -> Self {
        Self::start(monitors, |suspected| {
            watch_all(suspected, config, authentication.map(Arc::new))
        })
    }

    fn start<F: Future<Output = ()> + Send + 'static>(
        peers: &Peers<K>,
        run: impl FnOnce(Arc<Suspicions<K>>) -> F,
    ) -> Self {
        let by_index = Mutex::new(
            peers
                .to_map()
                .into_keys()
                .map(|index| (index, Shared::new(false)))
                .collect(),
        );
        let suspected = Arc::new(Suspicions {
            peers: peers.clone(),
            by_index,
            modelled: OnceLock::new(),
            watcher: Arc::default(),
        });
        let mut task = JoinSet::new();
        task.spawn(host::task(host::beside_steps(run(suspected.clone()))));
        Self {
            suspected,
            _task: Arc::new(Mutex::new(task)),
        }
    }

    /// Makes the detector behave like the standard mapping macro, which suspects neither a process that has finished
    /// nor one of the `modelled` ids, which have no real process. A `deployed` process is suspected while no node runs it.
    pub(crate) fn follow_model(
        &self,
        watcher: Watcher,
        deployed: BTreeSet<K>,
        modelled: BTreeSet<K>,
    ) {
        self.suspected.watcher.get_or_init(|| watcher);
        self.suspected.modelled.get_or_init(|| modelled);
        for id in deployed {
            self.suspected.flag(&id);
        }
        self.suspected.suspect_removed();
    }

    /// Returns `true` if the process at `index` is currently suspected, and `false` if it is not suspected or not
    /// watched.
    #[must_use]
    pub fn is_suspected(&self, index: &K) -> bool {
        self.suspected.get(index).is_some_and(|flag| flag.load())
    }
}

/// Runs one task for each monitor in the address book, and replaces the task when the monitor's address changes.
async fn watch_all<K: Data>(
    suspected: Arc<Suspicions<K>>,
    config: FailureDetectorConfig,
    authentication: Option<Arc<HeartbeatAuthentication>>,
) {
    let mut watchers: BTreeMap<K, (Address, JoinSet<()>)> = BTreeMap::new();
    let mut book = suspected.peers.to_map();
    let mut version = 0;
    loop {
        for (index, (address, mut task)) in std::mem::take(&mut watchers) {
            if book.get(&index) == Some(&address) {
                watchers.insert(index, (address, task));
            } else {
                // Wait for the task to end, so that it cannot withdraw the suspicion of a removed process.
                task.shutdown().await;
            }
        }
        suspected.suspect_removed();
        for (index, address) in &book {
            watchers.entry(index.clone()).or_insert_with(|| {
                let mut task = JoinSet::new();
                let flag = suspected.flag(index);
                let watcher = suspected.watcher.clone();
                let watching = watch_monitor(
                    address.clone(),
                    index.to_value(),
                    flag,
                    config,
                    watcher,
                    authentication.clone(),
                );
                task.spawn(host::task(host::beside_steps(watching)));
                (address.clone(), task)
            });
        }
        book = suspected.peers.changed(&mut version).await;
    }
}

/// Keeps `suspected` up to date from the heartbeats of the monitor at `address`, reconnecting forever.
fn watch_monitor(
    address: Address,
    watched: Value,
    suspected: Shared<bool>,
    config: FailureDetectorConfig,
    watcher: Arc<OnceLock<Watcher>>,
    authentication: Option<Arc<HeartbeatAuthentication>>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let set = |value: bool| {
            if suspected.load() != value {
                tracing::debug!(%address, suspected = value, "failure detector changed its suspicion of a process");
                suspected.store(value);
            }
        };
        let (connect_limit, retry) = match address.socket_addr() {
            Some(_) => (config.timeout, config.interval),
            None => (
                config.timeout.saturating_add(RESOLVE_TIME),
                config.interval.max(RESOLVE_RETRY),
            ),
        };
        // The time at which the process is suspected if no connection has delivered a heartbeat.
        let deadline = host::after(config.timeout);
        let has_answered = AtomicBool::new(false);
        let first_heartbeat = async {
            host::sleep_until(deadline).await;
            if !has_answered.load(Ordering::Relaxed) {
                set(true);
            }
        };
        let heartbeats = async {
            let mut first_address = 0usize;
            let mut has_finished = false;
            loop {
                let connecting = async {
                    if let Some(authentication) = &authentication {
                        return authentication.connect(&address, first_address).await;
                    }
                    let (stream, _) =
                        timeout(connect_limit, address.connect_from(first_address)).await??;
                    Ok(stream)
                };

                if let Ok(mut stream) = connecting.await {
                    let mut buffer = [0; 64];
                    let mut sent_consent = None;
                    while let Ok(Ok(length @ 1..)) =
                        timeout(config.timeout, stream.read(&mut buffer)).await
                    {
                        has_finished = buffer[length - 1] == FINISHED;
                        has_answered.store(true, Ordering::Relaxed);
                        set(false);

                        let Some(watcher) = watcher.get() else {
                            continue;
                        };
                        let consents = has_finished || watcher.has_finished();
                        let is_news = sent_consent.replace(consents) != Some(consents);
                        if is_news
                            && watcher
                                .send_consent(&mut stream, &watched, consents)
                                .await
                                .is_err()
                        {
                            break;
                        }
                    }

                    let is_excused = has_finished && watcher.get().is_some();
                    if has_answered.load(Ordering::Relaxed) && !is_excused {
                        set(true);
                    }
                }
                first_address = first_address.wrapping_add(1);
                sleep(retry).await;
            }
        };
        join(first_heartbeat, heartbeats).await;
    })
}

impl<K: Data> MappingMacro for FailureDetector<K> {
    type Index = K;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<bool> {
        match self.suspected.get(index) {
            Some(suspected) => Ok(*suspected.get(section)),
            None if self
                .suspected
                .modelled
                .get()
                .is_some_and(|ids| ids.contains(index)) =>
            {
                Ok(false)
            }
            None => {
                let process = crate::value::abridged(index);
                let message =
                    format!("failure detector does not watch process {process}: add its address");
                Err(Error::Resource(message).into())
            }
        }
    }

    fn write(&mut self, _: &mut Section, index: &K, _: bool) -> StepResult<()> {
        let message = format!(
            "cannot write to the failure detector at index {}: it is read-only",
            crate::value::abridged(index)
        );
        Err(Error::Resource(message).into())
    }
}
