//! The outboxes of a set of mailboxes, and the task that keeps their links in step with the address book.
//!
//! An outbox outlives its entry in the address book. The receiver remembers the last sequence number that it has seen,
//! and would take the messages of a new outbox for duplicates. Only the outbox of a *transient* mailbox is freed. Its
//! delivery is relaxed, which allows gaps, so a new outbox starts above the numbers of all freed ones.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use tokio::task::JoinSet;

use super::endpoint::Endpoint;
use super::index::{AddressBook, AnyIndex, Index};
use super::link::Link;
use super::meter::LinkMeter;
use super::outbox::{DrainGoal, Outbox};
use super::payload::ByteLimits;
use super::peer::Peer;
use super::persistence::{LOCAL_SENDER, MailboxWal, RecoveredMailbox};
use super::types::MailboxTypes;
use super::{Delivery, MailboxConfig};
use crate::base::error::{Abort, Error, StepResult};
use crate::health::DropCause;
use crate::host::{self, Address};
use crate::measure::{self, Gauge};
use crate::resource::local::shared::Shared;
use crate::txn::section::Section;
use crate::value::{EvalError, Value};
use crate::wal::FlushBarrier;

pub(super) type Tasks = Mutex<JoinSet<()>>;

/// A snapshot of the address book.
pub(super) type Entries = BTreeMap<AnyIndex, Address>;

/// The table of outboxes, by the index of the remote mailbox.
pub(super) struct Routes {
    peers: Arc<dyn AddressBook>,
    local: BTreeSet<AnyIndex>,
    log: Option<MailboxWal>,
    types: MailboxTypes,
    options: RouteOptions,
    pub(super) meter: Arc<LinkMeter>,
    table: RwLock<BTreeMap<AnyIndex, Route>>,
    /// A counter of the changes to `table`. A section that writes to a peer which was just added waits on it.
    version: Shared<i64>,
    /// An upper bound on the sequence numbers that freed outboxes have sent.
    freed_sequence: AtomicU64,
}

/// The builder's settings for all routes.
#[derive(Clone, Default)]
pub(super) struct RouteOptions {
    /// The id of the process that the outboxes belong to, or `None` if they belong to the node.
    pub(super) process: Option<String>,
    pub(super) limits: ByteLimits,
    /// The channel to select at each address in the address book.
    pub(super) channel: Option<String>,
    /// The mailboxes that are not transient, or `None` if no mailbox is transient.
    pub(super) fixed: Option<BTreeSet<Value>>,
    /// `true` if a step commits only once its message is in the receiver's inbox.
    pub(super) is_synchronous: bool,
}

impl RouteOptions {
    fn is_transient(&self, index: &dyn Index) -> bool {
        let fixed = self.fixed.as_ref();
        fixed.is_some_and(|fixed| !fixed.contains(&index.as_value()))
    }
}

enum Route {
    Listed(Arc<Outbox>),
    /// The outbox of a mailbox that has left the address book.
    Removed(Arc<Outbox>),
    /// The reason why the outbox could not be recovered from the log.
    Failed(String),
}

impl Route {
    fn outbox(&self) -> Option<&Arc<Outbox>> {
        match self {
            Self::Listed(outbox) | Self::Removed(outbox) => Some(outbox),
            Self::Failed(_) => None,
        }
    }
}

impl Routes {
    pub(super) fn new(
        types: MailboxTypes,
        peers: Arc<dyn AddressBook>,
        local: BTreeSet<AnyIndex>,
        log: Option<MailboxWal>,
        options: RouteOptions,
        meter: Arc<LinkMeter>,
    ) -> Self {
        Self {
            peers,
            local,
            log,
            types,
            options,
            meter,
            table: RwLock::default(),
            version: Shared::new(0),
            freed_sequence: AtomicU64::new(0),
        }
    }

    pub(super) fn book(&self) -> Entries {
        let mut book = Entries::new();
        book.extend(self.peers.entries());
        book
    }

    pub(super) fn is_synchronous(&self) -> bool {
        self.options.is_synchronous
    }

    pub(super) fn log(&self) -> Option<&MailboxWal> {
        self.log.as_ref()
    }

    /// Returns the outbox to which `section` writes messages for `index`, or `None` if they are to be dropped.
    pub(super) fn outbox(
        &self,
        section: &mut Section,
        index: &dyn Index,
        delivery: Delivery,
    ) -> StepResult<Option<Arc<Outbox>>> {
        if let Some(Route::Listed(outbox)) = self.table.read().get(index) {
            return Ok(Some(outbox.clone()));
        }
        // Read the version before the table, so that the section cannot miss its wake-up.
        self.version.get(section);
        let is_listed = self.peers.lists(index);
        match self.table.read().get(index) {
            Some(Route::Removed(_)) if !is_listed && !delivery.is_reliable() => Ok(None),
            Some(Route::Listed(outbox) | Route::Removed(outbox)) => Ok(Some(outbox.clone())),
            Some(Route::Failed(reason)) => Err(Error::Resource(reason.clone()).into()),
            None if is_listed => Err(Abort::Retry),
            None if self.options.is_transient(index) => Ok(None),
            None => {
                let message = format!(
                    "mailbox {} has no address: add it to the address book",
                    index.as_value()
                );
                Err(EvalError(message).into())
            }
        }
    }

    /// Queues the result of `encode` from outside a critical section. Returns `false` if the outbox refuses the message.
    ///
    /// A message to a mailbox without a route is lost, like one to an unreachable peer.
    pub(super) fn post(
        &self,
        index: &dyn Index,
        encode: &dyn Fn() -> Vec<u8>,
        marks: &FlushBarrier,
    ) -> bool {
        let outbox = match self.table.read().get(index) {
            Some(Route::Listed(outbox)) => outbox.clone(),
            Some(Route::Removed(_) | Route::Failed(_)) | None => {
                self.meter.count_drops(DropCause::UnknownRecipient, 1);
                return true;
            }
        };
        outbox.post(encode(), marks)
    }

    pub(super) fn outboxes(&self) -> Vec<(AnyIndex, Arc<Outbox>)> {
        let entry =
            |(index, route): (&AnyIndex, &Route)| Some((index.clone(), route.outbox()?.clone()));
        self.table.read().iter().filter_map(entry).collect()
    }

    /// Returns the outboxes of the mailboxes that are not in the address book.
    pub(super) fn unlisted(&self) -> Vec<Arc<Outbox>> {
        let unlisted = |route: &Route| match route {
            Route::Removed(outbox) => Some(outbox.clone()),
            Route::Listed(_) | Route::Failed(_) => None,
        };
        self.table.read().values().filter_map(unlisted).collect()
    }

    /// Waits until every outbox has reached `goal` or has left the address book.
    pub(super) async fn reach(&self, goal: DrainGoal) {
        // Each receipt or refusal can take a second, and all outboxes share the caller's time limit.
        let waits = self
            .outboxes()
            .into_iter()
            .map(|(index, outbox)| async move {
                // A removed peer comes first: `reach` discards a refusal, which no link would renew.
                tokio::select! {
                    biased;
                    () = self.peers.changes().until(|| !self.peers.lists(&*index)) => {}
                    () = outbox.reach(goal) => {}
                }
            });
        join_all(waits).await;
    }

    /// Opens an outbox for each new remote mailbox in `book`. Returns the first error, after trying all of them.
    pub(super) fn open_outboxes(&self, book: &Entries, config: &MailboxConfig) -> io::Result<()> {
        let mut result = Ok(());
        for index in book.keys().filter(|index| !self.local.contains(*index)) {
            if self.table.read().contains_key(index) {
                continue;
            }
            let route = self.open_outbox(&**index, config).map_or_else(
                |error| {
                    let reason = format!(
                        "cannot open the outbox for mailbox {}: {error}",
                        index.as_value()
                    );
                    if result.is_ok() {
                        result = Err(error);
                    }
                    Route::Failed(reason)
                },
                Route::Listed,
            );
            self.table.write().insert(index.clone(), route);
        }
        result
    }

    /// Opens an outbox for a mailbox that has no address yet.
    pub(super) fn open_absent(&self, index: AnyIndex, config: &MailboxConfig) -> io::Result<()> {
        let outbox = self.open_outbox(&*index, config)?;
        self.table.write().insert(index, Route::Removed(outbox));
        Ok(())
    }

    fn open_outbox(&self, index: &dyn Index, config: &MailboxConfig) -> io::Result<Arc<Outbox>> {
        let value = index.as_value();
        let limits = self.options.limits;
        let name = self
            .options
            .process
            .as_ref()
            .map_or_else(|| value.to_string(), |id| format!("{value} from {id}"));

        let mut empty = RecoveredMailbox::default();
        let length = if self.options.is_transient(index) {
            let freed = self.freed_sequence.load(Ordering::Relaxed);
            empty.taken.insert(LOCAL_SENDER, freed);

            // A recorder never forgets a gauge.
            Gauge::noop()
        } else {
            measure::outbox(&self.meter.name, name.clone())
        };
        let metrics = (length, self.meter.clone());

        match &self.log {
            None => {
                let outbox = Outbox::new(config, limits, name, metrics, None, empty);
                Ok(Arc::new(outbox.synchronous(self.is_synchronous())))
            }
            Some(log) => log.claim(&self.types, &format!("to {value}"), |store, recovered| {
                Ok(Outbox::new(
                    config,
                    limits,
                    name,
                    metrics,
                    Some(store),
                    recovered,
                ))
            }),
        }
    }

    /// Groups the outboxes of the mailboxes in `book` by address.
    fn nodes(&self, book: &Entries) -> BTreeMap<Address, Vec<Destination>> {
        let (table, mut nodes) = (self.table.read(), BTreeMap::<_, Vec<_>>::new());
        for (index, address) in book {
            if let Some(outbox) = table.get(index).and_then(Route::outbox) {
                let address = self
                    .options
                    .channel
                    .as_ref()
                    .map_or_else(|| address.clone(), |name| address.channel(name));
                nodes
                    .entry(address)
                    .or_default()
                    .push((index.encode(), outbox.clone()));
            }
        }
        nodes
    }

    /// Starts a link to each address in `book` that has none.
    pub(super) fn link(&self, book: &Entries, endpoint: &Arc<Endpoint>, tasks: &Tasks) {
        let mut nodes = self.nodes(book);
        endpoint.members.set(nodes.keys().cloned());
        endpoint
            .links
            .lock()
            .iter()
            .for_each(|link| _ = nodes.remove(&link.peer.address));
        for (address, outboxes) in nodes {
            let link = Arc::new(Link::new(Peer::new(address, outboxes)));
            endpoint.links.lock().push(link.clone());
            let connection = host::step_pool::io_task(Box::pin(endpoint.clone().connect(link)));
            tasks.lock().spawn(host::task(connection));
        }
    }

    /// Closes the links that `book` no longer describes, and waits until none of their connections is sending.
    async fn unlink(&self, book: &Entries, endpoint: &Endpoint) {
        let nodes = self.nodes(book);
        let is_current = |link: &Arc<Link>| {
            let linked = link.peer.outboxes.iter().map(|(index, _)| index);
            nodes
                .get(&link.peer.address)
                .is_some_and(|listed| listed.iter().map(|(index, _)| index).eq(linked))
        };
        let outdated: Vec<_> = {
            let mut links = endpoint.links.lock();
            let (current, outdated) = links.drain(..).partition(is_current);
            *links = current;
            outdated
        };
        for link in outdated {
            link.close().await;
        }
    }

    /// Records which outboxes are in `book`, and wakes the sections that wait for a new one.
    fn publish(&self, book: &Entries) {
        self.table.write().retain(|index, route| {
            match (route.outbox().cloned(), book.contains_key(index)) {
                (Some(outbox), true) => *route = Route::Listed(outbox),
                (Some(outbox), false) => {
                    outbox.connection_lost();
                    if self.options.is_transient(&**index) {
                        self.freed_sequence
                            .fetch_max(outbox.next_sequence(), Ordering::Relaxed);
                        return false;
                    }
                    *route = Route::Removed(outbox);
                }
                (None, _) => {}
            }
            true
        });
        self.version.update(|version| Some(version + 1));
    }

    /// Applies every change of the address book, and keeps the members' IP addresses fresh.
    pub(super) async fn follow(self: Arc<Self>, endpoint: Arc<Endpoint>, tasks: Weak<Tasks>) {
        let changes = async {
            let mut version = 0;
            loop {
                self.peers.changes().next(&mut version).await;
                let book = self.book();
                if let Err(error) = self.open_outboxes(&book, &endpoint.config) {
                    tracing::error!("cannot open the outbox for a new peer: {error}");
                }
                self.unlink(&book, &endpoint).await;
                let Some(tasks) = tasks.upgrade() else { return };
                while tasks.lock().try_join_next().is_some() {}
                self.link(&book, &endpoint, &tasks);
                self.publish(&book);
            }
        };
        tokio::select! {
            biased;
            () = changes => {}
            () = endpoint.members.keep_fresh() => {}
        }
    }
}

/// The serialized index of a remote mailbox, and its outbox.
type Destination = (Vec<u8>, Arc<Outbox>);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::Peers;

    #[test]
    fn a_transient_outbox_is_freed_and_its_sequence_numbers_are_not_reused() {
        let config = MailboxConfig {
            delivery: Delivery::Relaxed,
            ..MailboxConfig::default()
        };
        let options = RouteOptions {
            fixed: Some(BTreeSet::new()),
            ..RouteOptions::default()
        };
        let types = MailboxTypes::of::<i64, i64>();
        let routes = Routes::new(
            types,
            Arc::new(Peers::<i64>::new()),
            BTreeSet::new(),
            None,
            options,
            LinkMeter::new(String::new(), None),
        );
        let book = BTreeMap::from([(AnyIndex::new(7_i64), "127.0.0.1:1".parse().unwrap())]);

        routes.open_outboxes(&book, &config).unwrap();
        assert!(routes.post(&7_i64, &|| vec![0], &FlushBarrier::default()));
        let first = Arc::downgrade(&routes.outboxes()[0].1);

        routes.publish(&BTreeMap::new());
        assert!(first.upgrade().is_none());

        routes.open_outboxes(&book, &config).unwrap();
        assert!(routes.outboxes()[0].1.next_sequence() > 1);
    }
}
